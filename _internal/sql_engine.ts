/**
 * Where the ORM finds the SQL engine. The ORM names the engine by a URL, which neither a bundler nor
 * `deno compile` follows, so the engine registers itself here when a program imports it.
 *
 * @module
 */
import type { Duplex } from "node:stream";

/** The server that an engine poses as. */
export interface EngineIdentity {
  database?: string;
  user?: string;
  version?: number;
}

/** The part of an open engine that the ORM uses. */
export interface Engine {
  fork(): Engine;
  socket(): Duplex;
  close(): Promise<void>;
}

/** The engine's class. */
export interface EngineClass {
  open(path?: string, options?: EngineIdentity): Promise<Engine>;
}

/** Holds the engine's class, once the program has imported it. */
export const importedEngine: { Engine?: EngineClass } = {};
