/** The interface through which a `TieredCache` uses each kind of store. */

/** The tokens that were current before an entry's value was made. It is valid while they all are. */
export interface Marks {
  /** The token that `clear()` replaces. Only Redis has one before the first `clear()`. */
  readonly generation?: string | undefined;
  /** The runs of the servers that held the entry and its tokens. */
  readonly runs?: string | undefined;
  readonly tags?: readonly (readonly [tag: string, token: string])[] | undefined;
}

/** An entry as it was read. */
export interface Stored<V> extends Marks {
  readonly value: V;
  /** The rest of its time in the store, if that is known. */
  readonly remainingMs: number | undefined;
  /** The entry as the store has it, or its versionstamp, if a lease needs that to replace it. */
  readonly text?: string;
}

/** An entry to write. */
export interface Written<Content> {
  readonly content: Content;
  readonly marks: Marks;
  readonly ttlMs: number;
}

/** A lease that the store itself keeps, so that a write of any process revokes it. */
export interface SharedLease<Content> {
  /**
   * Ends the lease, and stores the entry if there is one. Returns `false` if the lease was revoked.
   *
   * @param old The stale or invalid entry that the load has seen.
   */
  fill(entry: Written<Content> | undefined, old: Stored<unknown> | undefined): Promise<boolean>;
  /** Gives the lease up. It never rejects. */
  release(): Promise<void>;
}

/** Small texts that are kept apart from the entries, by a tag's name or by `GENERATION`. */
export interface Tokens {
  read(name: string): Promise<string | undefined>;
  /** Stores a token unless there is one, and returns the one that counts. */
  create(name: string, token: string, ttlMs: number): Promise<string>;
  /** Stores a token, or removes it. */
  write(name: string, token: string | undefined, ttlMs: number): Promise<unknown>;
}

/** The name of the token that `clear()` replaces. A tag is never empty. */
export const GENERATION = "";
/** The name of the token that every `invalidate()` removes. */
export const ANY_TAG = "\0any";
/** Begins the name of the token that locks a key for one replica's load. */
export const LOCK_PREFIX = "\0lock:";
/** A token that no tag has. An entry with it is invalid, and only there for its tags. */
export const NO_TOKEN = "";

/** The extra checks for a store that can evict a token, or go back to an earlier state. */
export interface LossChecks<K> {
  /** Creates the missing generation for an entry, so that its later loss invalidates the entry. */
  createGeneration(): Promise<string | undefined>;
  /** Identifies the runs of the servers that hold a key, the generation and the tags. */
  readRuns(key: K, tags?: readonly string[]): Promise<string | undefined>;
  /** Whether an entry belongs to the current generation and runs. */
  isCurrent(entry: Marks, current: Marks): boolean;
}

/** A store. `Content` is a value in the store's form. */
export interface Tier<K, V, Content = unknown> {
  /** Whether the values are the program's own objects, and not copies. */
  readonly holdsReferences?: boolean;
  /** Fixes a value, or throws a `TypeError` if others would read something else. */
  encode(value: V): Content;
  /** Returns the value that a reader of this content gets. */
  decode(content: Content): V;
  /** Whether the store takes an entry of this size. Without this method, it takes all. */
  fits?(entry: Written<Content>): boolean;
  read(key: K): Promise<Stored<V> | undefined>;
  /** Stores an entry, or removes it. */
  write(key: K, entry: Written<Content> | undefined): unknown;
  /** A store that only this process writes, or one of the user's own, has no leases. */
  takeLease?(key: K): Promise<SharedLease<Content>>;
  /** A store of the user's own has none. It keeps no marks, and no entries beyond their lifetime. */
  readonly tokens?: Tokens;
  readonly lossChecks?: LossChecks<K>;
  /** Removes all entries of a store without tokens. */
  readonly clear?: (() => unknown) | undefined;
}

/** Whether an entry needs its marks stored. */
export function hasMarks({ generation, runs, tags }: Marks): boolean {
  return generation !== undefined || runs !== undefined || tags !== undefined;
}

/** Returns a random token. */
export function newToken(): string {
  return crypto.randomUUID().slice(-12);
}

/** Returns a key that can be written down. */
export function nameOf(key: unknown): string | number {
  if (typeof key === "string" || (typeof key === "number" && Number.isFinite(key))) return key;
  throw new TypeError("Cannot use this TieredCache: a key must be a string or a number");
}
