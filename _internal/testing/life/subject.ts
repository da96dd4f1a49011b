/** What a store gives to `lifeContract()`. */
import type { Fixtures } from "../store/fixtures.ts";
import type { ObservedDisk } from "./disk.ts";
import type { Life } from "./life.ts";

type Awaitable<Value> = Value | Promise<Value>;

/** Everything in a store, deadlines included. Values are compared with `===`. */
export type Listing = Map<string, string | number>;

/** The ways in which one run of a store ends. */
export type Ending =
  | "close"
  | "crash"
  | "power cut"
  | "crash, then power cut"
  | "failed removal"
  | "backup"
  | "absence";

/** The members of a cluster, numbered from 0. Each has a folder below `life.folder`. */
export interface Replicas<Store, Model> {
  count: number;
  /** A time that exceeds every retention. */
  absenceMs: number;
  /** Stops a member, and waits until the others take writes. */
  stop(store: Store, member: number, life: Life<Store, Model>): Awaitable<unknown>;
  /** Starts it again. */
  start(store: Store, member: number, life: Life<Store, Model>): Awaitable<unknown>;
  /** Makes it the leader, so that `list()` shows its data. */
  lead(store: Store, member: number, life: Life<Store, Model>): Awaitable<unknown>;
}

/** A store's adapter and its model. */
export interface LifeSubject<Store, Model> {
  /** The store's name, with which the tests' names begin. */
  name: string;
  /** The folders in which releases have left it, unless its members store each other's ports. */
  fixtures: Fixtures | "has stored ports";
  /** Returns the model of an empty store, with any settings that it draws for this life. */
  begin(life: Life<Store, Model>): Awaitable<Model>;
  /** Copies a model. Default: `structuredClone()`. */
  copy?(model: Model): Model;
  /** Opens the store, or a whole cluster, on `life.folder` with `life.clock`. */
  open(life: Life<Store, Model>): Promise<Store & AsyncDisposable>;
  /**
   * The store's writing commands. Each changes `life.model`, and then makes one atomic write and
   * waits until it is durable. For a write that is not atomic, see {@linkcode Life.repeatable}.
   */
  operations: Record<string, (store: Store, life: Life<Store, Model>) => unknown>;
  /** How often an operation is drawn, as a whole number. Default: 1. */
  weights?: Record<string, number>;
  /**
   * For a store that acknowledges writes before they are durable: makes them so. A crash may then
   * take the store back to any operation since.
   */
  sync?(store: Store, life: Life<Store, Model>): Awaitable<unknown>;
  /** Lists the store. */
  list(store: Store, life: Life<Store, Model>): Awaitable<Listing>;
  /** Lists a model as of now. `found` decides only where the store may keep or drop an entry. */
  expected(model: Model, life: Life<Store, Model>, found: Listing): Awaitable<Listing>;
  /** Whether an entry sums up others, so that half of a repeatable write may leave any value. */
  isDerived?(key: string): boolean;
  /** The longest usual jump of the clock. One jump in ten is up to ten times as long. */
  jumpMs: number;
  /**
   * The kinds of background work, each of which must happen. A pattern recognizes its file
   * operation, such as "remove wal/0001". Otherwise the adapter calls `life.count()`.
   */
  work: Record<string, RegExp | "counted">;
  /** Waits for background work that is under way or due. */
  settle?(store: Store, life: Life<Store, Model>): Awaitable<unknown>;
  /** Writes a backup to a path that does not exist. Default: a copy of the closed folder. */
  backup?(store: Store, path: string, life: Life<Store, Model>): Awaitable<unknown>;
  /** Makes `life.folder`, which has been removed, from a backup. Default: a rename. */
  restore?(path: string, life: Life<Store, Model>): Awaitable<unknown>;
  /** Reports the file operations that bypass `RealFileSystem`. */
  observe?(disk: ObservedDisk, life: Life<Store, Model>): Awaitable<Disposable>;
  replicas?: Replicas<Store, Model>;
  /** Workloads that keep the live data level. A call is one round, and needs no model. */
  steady: Record<string, (store: Store, life: Life<Store, Model>, round: number) => unknown>;
  /** The rounds of a steady workload. The folder must level off in the first third. Default: 30. */
  rounds?: number;
  /** The restarts of the short form. Default: 40. */
  restarts?: number;
  /** The most operations before a run begins to end. Default: 20. */
  operationsPerRun?: number;
  /** What cannot apply, each with its reason. */
  notApplicable?: Partial<Record<Ending, string>>;
}
