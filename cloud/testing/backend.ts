import type { Duplex } from "node:stream";
import type { Clock } from "../../_internal/time.ts";

/** A running server, behind the port that tests use. `Data` is a copy of its contents. */
export interface Backend<Data> {
  /** Opens a connection for a client. */
  connect(): Promise<Duplex>;
  /** Copies the data. The copy can be used any number of times. */
  capture(): Promise<Data>;
  /** Replaces the data, and keeps connections open where it can. */
  restore(data: Data): Promise<void>;
  setReadOnly(isReadOnly: boolean): Promise<void>;
  /** Is told that a function has run the migrations. */
  afterMigrations?(): void;
  /** Forgets what a restart loses apart from connections. */
  afterRestart?(): Promise<void>;
  /** Waits for the work that a jump of the clock has started. */
  afterJump?(): Promise<void>;
  close(): Promise<void>;
}

/** A kind of server. A service's definition names the module that runs it. */
export interface Driver<Data> {
  /** Returns the data of the first server. */
  initialData(): Promise<Data>;
  /** Starts a server that clients reach through `port`. */
  start(data: Data, clock: Clock, port: number): Promise<Backend<Data>>;
}
