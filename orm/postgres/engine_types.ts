import type { Duplex } from "node:stream";

/** The server that an engine poses as. */
export interface EngineIdentity {
  database?: string;
  user?: string;
  version?: number;
}

/**
 * The part of the SQL engine that `open("engine:…")` uses. The type checker reads this file in place of
 * the engine's source, while bundlers still follow the import.
 */
export declare class Engine {
  static open(path?: string, options?: EngineIdentity): Promise<Engine>;
  fork(): Engine;
  socket(): Duplex;
  close(): Promise<void>;
}
