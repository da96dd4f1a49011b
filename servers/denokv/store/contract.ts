/**
 * Where the two halves of the sharded store meet. This folder cuts the key space into regions,
 * replicates them and routes requests; it treats requests and values as opaque bytes. The folder
 * above gives them their meaning: versions, locks and transactions.
 *
 * A key has any number of rows, which always share a region (see `row_keys.ts`).
 */
import type { Clock } from "../../../_internal/time.ts";

/** Microseconds since 1970, from the scheduler. No two are equal, and they never go back. */
export type Timestamp = number;

/** The keys from `start` up to, not including, `end`. An empty `end` is the end of all keys. */
export interface Span {
  /** The first key. */
  readonly start: Uint8Array;
  /** The first key after the span, or no bytes. */
  readonly end: Uint8Array;
}

/** A region as a client knows it. */
export interface Route extends Span {
  readonly id: number;
  /** Grows with each split and merge: requests with another version are refused. */
  readonly version: number;
}

/** Walks over rows. It must be closed before the command returns. */
export interface RowIterator extends Disposable {
  nextSync(): [row: Uint8Array, value: Uint8Array] | undefined;
  /** Goes to the first row at or after `row`; in reverse, at or before it. */
  seek(row: Uint8Array): void;
}

/** The rows of one region. What it returns must not be changed. */
export interface RegionReader {
  readonly span: Span;
  /** The region has lost versions that only reads before this time need. Splits and merges keep it. */
  readonly safePoint: Timestamp;
  get(row: Uint8Array): Uint8Array | undefined;
  /** The rows from `from` up to, not including, `to`, cut to the region. */
  rows(from: Uint8Array, to: Uint8Array | undefined, reverse?: boolean): RowIterator;
}

/** A command does not see its own writes; the next one does. It hands over the arrays that it passes. */
export interface RegionWriter extends RegionReader {
  put(row: Uint8Array, value: Uint8Array): void;
  delete(row: Uint8Array): void;
  raiseSafePoint(timestamp: Timestamp): void;
}

/**
 * The meaning of requests. Both methods do a bounded amount of work. If one throws, its writes are
 * dropped and the caller gets a `ShardedError` with the code `invalid_argument`.
 */
export interface Commands {
  read(region: RegionReader, request: Uint8Array): Uint8Array;
  /** Runs on every replica, in the order of the log, so it must depend on nothing but its arguments. */
  apply(region: RegionWriter, request: Uint8Array, stamp: Timestamp): Uint8Array;
}

export interface CallOptions {
  signal?: AbortSignal | undefined;
}

export interface RegionReadOptions extends CallOptions {
  /**
   * Lets the nearest replica answer. It does so once it has every write that was stamped at or
   * before this time, and every other write that had finished by then.
   */
  asOf?: Timestamp | undefined;
  /** Waits until the region has moved past this `index` of an earlier response, or for some seconds. */
  after?: number | undefined;
}

export interface RegionWriteOptions extends CallOptions {
  /**
   * Makes the leader take a timestamp for `Commands.apply()`, which otherwise gets 0. It is later
   * than every timestamp that had been handed out when `write()` was called, or when a read of
   * the region that missed this write began: a commit in one round.
   */
  stamp?: boolean | undefined;
  /** Whether the request may run twice. It is then repeated when its outcome is not known. */
  idempotent?: boolean | undefined;
}

/**
 * A cluster, as its clients see it. Calls follow leaders and repeat what is safe to repeat, until
 * their time is up. They reject with a `ShardedError`:
 *
 * - `stale_route`: the region was split or merged and nothing was done (unless the request is
 *   idempotent). Call `locate()` again and divide the keys anew.
 * - `unavailable`, `disk_full`, `too_large`, `invalid_argument`, `unauthorized`, `closed`: nothing was done.
 * - `unknown_outcome`: a write may or may not take effect.
 */
export interface Regions {
  /** For waits and deadlines, so that the simulator can replay them. */
  readonly clock: Clock;
  /** A number from 0 up to, not including, 1. */
  random(): number;
  /** A timestamp later than any that was handed out before the call. Calls share round trips. */
  timestamp(options?: CallOptions): Promise<Timestamp>;
  /** A timestamp that was handed out at most `maxAgeMs` ago. Most calls need no round trip. */
  recentTimestamp(maxAgeMs: number, options?: CallOptions): Promise<Timestamp>;
  /** The region of a key, from the cache if it is there. */
  locate(key: Uint8Array, options?: CallOptions): Promise<Route>;
  /** The region of the last key before `end`, for scans in reverse. An empty `end` is the end of all keys. */
  locateBefore(end: Uint8Array, options?: CallOptions): Promise<Route>;
  /** Runs `Commands.read()`. Without `asOf`, it sees every write that finished or was stamped before the call. */
  read(
    route: Route,
    request: Uint8Array,
    options?: RegionReadOptions,
  ): Promise<{ response: Uint8Array; index: number }>;
  /** Runs `Commands.apply()` once a majority has the request on disk. A request holds at most 8 MiB. */
  write(route: Route, request: Uint8Array, options?: RegionWriteOptions): Promise<Uint8Array>;
  /**
   * Keeps the cluster's safe point at or before `timestamp` for `ttlMs`; 0 ends the hold.
   * Resolves to false if the safe point has passed it already.
   */
  holdSafePoint(name: string, timestamp: Timestamp, ttlMs: number): Promise<boolean>;
  /** Moves the cluster's safe point towards `timestamp`, as far as the holds allow, and returns it. */
  advanceSafePoint(timestamp: Timestamp): Promise<Timestamp>;
}

/** Where the keys with a prefix live. The rule with the longest prefix applies. */
export interface PlacementRule {
  /** The keys that it covers; empty for the default rule. */
  readonly prefix: Uint8Array;
  /** The number of replicas. They are spread over regions first, then over zones. */
  readonly replicas: number;
  /** Allows only stores that were started with one of these values of `--region`. */
  readonly regions?: readonly string[] | undefined;
  /** Keeps leaders on stores with this `--region`. */
  readonly leaderRegion?: string | undefined;
  /** Keeps leaders on stores with this `--zone`. */
  readonly leaderZone?: string | undefined;
}

/** A store, as the scheduler sees it. */
export interface StoreStatus {
  /** Its number, from 1. */
  readonly id: number;
  /** The `host:port` at which others reach it. */
  readonly address: string;
  /** Its `--region`, or an empty string. */
  readonly region: string;
  /** Its `--zone`, or an empty string. */
  readonly zone: string;
  /** A `silent` store has missed heartbeats; the replicas of a `dead` one are being replaced. */
  readonly state: "up" | "silent" | "dead" | "draining" | "drained";
  /** Whether its disk is full. */
  readonly full: boolean;
  /** The number of regions that it has a replica of. */
  readonly replicas: number;
  /** The number of regions that it leads. */
  readonly leaders: number;
  /** The estimated size of its replicas. */
  readonly sizeBytes: number;
}

/** A region, as the scheduler sees it. Stores are given by their ids. */
export interface RegionStatus extends Span {
  /** Its number. */
  readonly id: number;
  /** The store that leads it; 0 if that is not known. */
  readonly leader: number;
  /** The stores that vote. */
  readonly voters: readonly number[];
  /** The stores that are catching up. */
  readonly learners: readonly number[];
  /** Its estimated size. */
  readonly sizeBytes: number;
  /** The step that is under way, such as "add a replica on store 4". */
  readonly move: string | undefined;
  /** How it breaks its placement rule, such as "store 3 may not hold it". Absent if it does not. */
  readonly violations?: readonly string[];
}

/** The state of a cluster. */
export interface ClusterStatus {
  /** The store on which the scheduler runs. */
  readonly scheduler: number;
  /** The stores that have a replica of the scheduler's state. */
  readonly schedulerVoters: readonly number[];
  /** The stores, by id. */
  readonly stores: readonly StoreStatus[];
  /** The regions, in the order of their keys. */
  readonly regions: readonly RegionStatus[];
  /** The placement rules. */
  readonly rules: readonly PlacementRule[];
}

/** An operator's calls. */
export interface Administration {
  status(options?: CallOptions): Promise<ClusterStatus>;
  /** Starts to move everything off a store. Refused if too few stores would remain. */
  drain(store: number): Promise<void>;
  /** Resolves once a region starts at this key. It is not merged with the one before it again. */
  split(key: Uint8Array): Promise<void>;
  setRule(rule: PlacementRule): Promise<void>;
  deleteRule(prefix: Uint8Array): Promise<void>;
}
