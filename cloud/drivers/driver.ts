/**
 * The one interface of a server. A driver opens its server in memory or on a folder, serves the clients
 * that its doors bring, and can capture and restore its state. The threads, ports, clocks, faults and
 * forks around it are the same for all drivers, whether the server is ours or an installed program.
 *
 * @module
 */
import type { Log } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";
import type { ServiceDescription, Settings } from "../stack/definition.ts";
import type { Service, ServiceContext } from "../stack/service.ts";
import type { WithSnapshots } from "../stack/snapshots.ts";
import type { Doors } from "./doors.ts";
import { TestServiceError } from "./test_service_error.ts";

/** The clock of a server. */
export interface ServerClock extends Clock {
  /** For a clock that can be frozen: like `monotonic()`, but it stands still meanwhile. */
  elapsed?(): number;
}

/** All that a driver gets to open a server. `Data` is a copy of a server's contents. */
export interface DriverContext<Options, Data> {
  /** An option that is a function, such as `prepare`, is `true` here. Its caller runs it. */
  readonly settings: Options;
  /** Where it keeps its data. Without a folder, the data ends with the server. */
  readonly folder: string | undefined;
  /** For a fork without a folder: what it starts with, in place of the result of its init scripts. */
  readonly data: Data | undefined;
  readonly clock: ServerClock;
  readonly doors: Doors;
  /** The stack that a server on a folder belongs to, with its password, memory and neighbours. */
  readonly stack: ServiceContext | undefined;
  /** The server's log. Outside a stack, only the warnings of the first start are shown. */
  readonly log: Log;
  /** Takes whole lines that the original server would print. It is missing if nobody reads them. */
  readonly print?: ((text: string) => void) | undefined;
  /** Writes a warning about the settings to that log. */
  warn(message: string): void;
  /** Tells that the server has ended by itself. It is then closed. */
  ended(reason: "shutdown" | "failure"): void;
}

/** An open server. Those of its methods that a {@linkcode Service} has are for a folder. */
export interface Server<Data>
  extends Pick<Service, "check" | "stats" | "backup" | "verify">, Partial<WithSnapshots> {
  /** Settings that it has found in its own files and that clients need, such as a password. */
  readonly foundSettings?: Settings;
  /** Present if it does not follow the clock that it was given: why its time cannot be set. */
  readonly whyNoClock?: string;
  /** Present if `capture()` is too slow to run before each test file: why. */
  readonly whyNoCheckpoint?: string;
  /** Returns how many commands it has run, if they are not HTTP requests. */
  commandCount?(): number;
  /** Copies the data of a server without a folder. The copy can be used any number of times. */
  capture(): Promise<Data>;
  /** Replaces that data, and keeps connections open where it can. */
  restore(data: Data): Promise<void>;
  setReadOnly(isReadOnly: boolean): Promise<void> | void;
  /** Is told that a function has run the migrations. */
  afterMigrations?(): void;
  /** Is told that its data will go to other threads, which it may prepare while it is idle. */
  expectTransfers?(): void;
  /** Forgets what a restart loses apart from connections. */
  afterRestart?(): Promise<void>;
  /** Whether it refuses a client without a secret, which its data may cause as well as its settings. */
  needsLogin?(): boolean;
  /**
   * Sets the clock back to `timeMs` by calling `setClock`, which returns by how much, and adjusts
   * the data in the same step. It rejects instead if the data rules that time out.
   */
  goBack?(timeMs: number, setClock: () => number): Promise<void> | void;
  /** Waits for the work that a jump of the clock has started. */
  afterJump?(): Promise<void>;
  /** Ends its connections, and lets go of everything. Its doors take no client any more. */
  close(): Promise<void>;
}

/** The way of a driver's data to another thread, where a structured clone of it will not do. */
export interface Transfer<Data, Packed = unknown> {
  pack(data: Data): Promise<Packed>;
  /** Runs on the other thread, with a structured clone of what `pack()` has returned. */
  unpack(packed: Packed): Data;
}

/** A kind of server. The module that a definition names exports it as `driver`. */
export interface Driver<Options, Data, Open extends Server<Data> = Server<Data>> {
  readonly definition: ServiceDescription;
  /** When it rejects, it holds nothing but its doors. */
  open(context: DriverContext<Options, Data>): Promise<Open>;
  readonly transfer?: Transfer<Data>;
}

/**
 * Returns a function that reads what the settings name, such as files. On a folder it reads at each start. In
 * memory it reads once, so that forks and resets are quick and do not depend on files that have changed.
 */
export function settingsReader<Context extends DriverContext<object, unknown>, Result>(
  read: (context: Context) => Result,
): (context: Context) => Result {
  const results = new WeakMap<object, Result>();
  return (context) => {
    if (context.folder !== undefined) return read(context);
    if (!results.has(context.settings)) results.set(context.settings, read(context));
    return results.get(context.settings)!;
  };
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

/** Returns a log that shows a test's author the warnings of a server. */
export function warnOnConsole(
  service: string,
): (entry: { level: string; message: string }) => void {
  return ({ level, message }) => {
    if (level === "warn") console.warn(`${service}: ${message}`);
  };
}
