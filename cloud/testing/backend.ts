import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Clock } from "../../_internal/time.ts";
import { TestServiceError } from "./test_service_error.ts";

/** The clock of a server for tests. */
export interface TestClock extends Clock {
  /** Like `monotonic()`, but it stands still while the clock is frozen. */
  elapsed(): number;
}

/** A running server, behind the port that tests use. `Data` is a copy of its contents. */
export interface Backend<Data> {
  /** For a definition with `hasSecondPort`: that port. Clients reach it directly. */
  readonly secondPort?: number;
  /** Opens a connection for a client. */
  connect(client: Socket): Promise<Duplex>;
  /** Copies the data. The copy can be used any number of times. */
  capture(): Promise<Data>;
  /** Replaces the data, and keeps connections open where it can. */
  restore(data: Data): Promise<void>;
  setReadOnly(isReadOnly: boolean): Promise<void>;
  /** Is told that a function has run the migrations. */
  afterMigrations?(): void;
  /** Is told that its data will go to other threads, which it may prepare while it is idle. */
  expectTransfers?(): void;
  /** Forgets what a restart loses apart from connections. */
  afterRestart?(): Promise<void>;
  /**
   * Sets the clock back to `timeMs` by calling `setClock`, which returns by how much, and adjusts
   * the data in the same step. It rejects instead if the data rules that time out.
   */
  goBack?(timeMs: number, setClock: () => number): Promise<void>;
  /** Waits for the work that a jump of the clock has started. */
  afterJump?(): Promise<void>;
  close(): Promise<void>;
}

/** The way of a driver's data to another thread, where a structured clone of it will not do. */
export interface Transfer<Data, Packed> {
  pack(data: Data): Promise<Packed>;
  /** Runs on the other thread, with a structured clone of what `pack()` has returned. */
  unpack(packed: Packed): Data;
}

/** Takes a client before its server does, and returns it after any handshake of TLS. */
export type Secure = (client: Socket) => Promise<Socket>;

/** A kind of server. A service's definition names the module that runs it. */
export interface Driver<Data> {
  /** Runs first, on each of a service's threads. */
  readSettings?(warn: (message: string) => void): void | Promise<void>;
  /** Returns the data of the first server. Only the first thread asks for it. */
  initialData(): Promise<Data>;
  /** Starts a server that clients reach through `port`. */
  start(data: Data, clock: TestClock, port: number): Promise<Backend<Data>>;
  readonly secure?: Secure | undefined;
  readonly transfer?: Transfer<Data, unknown>;
}

/** Refuses to set a clock back behind the newest of a server's items. */
export function requireNothingAfter(timeMs: number, item: string, newestMs = -Infinity): void {
  if (newestMs <= timeMs) return;

  const [time, newest] = [timeMs, newestMs].map((ms) => new Date(ms).toISOString());
  throw new TestServiceError(
    "bad_time",
    `Cannot set the clock back to ${time}: the server has ${item} from ${newest}. ` +
      "Set the time before you write it.",
  );
}
