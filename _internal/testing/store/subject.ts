/** How a store presents itself to `storeContract()`. */
import type { ErrorKind } from "../../coded_error.ts";
import type { Log } from "../../log.ts";
import type { Fixtures } from "./fixtures.ts";

/** An open store, or a server on a folder together with a client. Its disposal closes both. */
export interface OpenStore extends AsyncDisposable {
  /** Stores a value under a new key, and resolves once that is acknowledged. It does not retry for long. */
  put(key: string, value: string): Promise<unknown>;
  /** Returns a stored value, or `undefined` if there is none. */
  get(key: string): Promise<string | undefined>;
  /** What the health check says. */
  isHealthy(): boolean | Promise<boolean>;
  /** Moves what was written to files of the other kinds: tables, segments, blocks, snapshots. */
  settle?(): Promise<unknown>;
  /**
   * Asks for everything at once, in each way that there is: scans, copies, exports, huge pages. A request
   * may be refused, but one way at least must work. It keeps no response in memory.
   */
  readEverything?(): Promise<unknown>;
  /** Stands in for `put()` during a fill, if that does more than a write. */
  putQuickly?(key: string, value: string): Promise<unknown>;
  /** Writes the snapshot that the start after a fill loads. */
  settleWhenFull?(): Promise<unknown>;
  /** One value that grows piece by piece, such as a list. It takes all of the pieces or none. */
  collection?: { add(pieces: string[]): Promise<unknown>; size(): Promise<number> };
  /** The newest position that a caller can see: a sequence number, revision, offset or index. */
  position?(): number | bigint | Promise<number | bigint>;
  /** Yields the keys that were written after a position, in order. */
  feed?(since: bigint): AsyncIterable<string> | Iterable<string>;
}

/** The short names of the contract's cases. */
export type StoreCaseName =
  | "damage after close"
  | "damage after kill"
  | "nothing gone for good"
  | "damaged JSON"
  | "stored folders"
  | "held folder"
  | "torn tail"
  | "failed replay"
  | "vanished folder"
  | "refused write"
  | "full disk"
  | "bounded reads"
  | "many small values"
  | "one large value";

/** A store, and how to look after its folder. */
export interface StoreSubject {
  /** The store's name, with which the tests' names begin. */
  name: string;
  /** The folders that releases have written through `open()`. */
  fixtures: Fixtures;
  /**
   * Opens the store, and creates the folder if necessary.
   *
   * @param purpose A fill needs files of the usual sizes, and a full disk the most durable setting.
   * A fixture may name ports that are taken.
   */
  open(folder: string, log: Log, purpose?: "fill" | "full disk" | "fixture"): Promise<OpenStore>;
  /** Matches the way to repair in a refusal, such as `/kv repair/`. */
  advice: RegExp;
  /** Follows that advice, given the refusal's message. */
  repair(folder: string, refusal: string): unknown;
  /** Runs the store's `verify` or `check`, if it has one, and tells whether that finds the folder sound. */
  verify?(folder: string): boolean | Promise<boolean>;
  /** Appends the beginning of a record to the file that takes writes; returns its path and how many bytes. */
  tear?(folder: string): { path: string; sizeBytes: number };
  /** Matches the paths of the files that hold no records, which a repair or a start may rewrite. */
  bookkeeping?: RegExp;
  /** Matches the files whose format has no checksum, so that a flipped bit may change a record unnoticed. */
  unchecked?: RegExp;
  /** Matches the error of reading a damaged record that a repair leaves in its file. */
  failsReads?: RegExp;
  /** Matches the error of a server that starts, and refuses each request for the log that it could not replay. */
  refusesLog?: RegExp;
  /** Whether a record that `get()` has returned leaves the store, as the lines of an agent do. */
  handsOver?: boolean;
  /** The kind of the error for a write on a full disk, if it is not `disk_full`. */
  fullDiskKind?: ErrorKind;
  /** The heap for "bounded reads". The test runner fills 80 MiB, so 128 (the default) is full to `heapGuard`. */
  smallHeapMib?: number;
  /** The length of each of "many small values", if writes of 4,000 characters take too long. */
  smallValueLength?: number;
  /** The long cases that also run outside soak tests. */
  alwaysRuns?: StoreCaseName[];
  /** The disk for "refused write" and "full disk", if the store keeps more space free than the usual one has. */
  smallDiskMib?: number;
  /** The cases that cannot apply, each with its reason. They are reported as skipped. */
  notApplicable?: Partial<Record<Exclude<StoreCaseName, "stored folders">, string>>;
}
