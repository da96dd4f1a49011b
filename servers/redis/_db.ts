/** One numbered database: keys, expiry, and the hooks that every change passes through. */
import { ArrayValue } from "./data/array.ts";
import { Dict } from "./data/dict.ts";
import { ExpiryQueue } from "./data/expiry_queue.ts";
import type { Client } from "./_client.ts";
import {
  BytesValue,
  HashValue,
  ListValue,
  type ObjectValue,
  SetValue,
  StreamValue,
  typeOf,
  type Value,
  WRONG_TYPE,
  ZSetValue,
} from "./data/values.ts";
import type { Stats } from "./_stats.ts";
import type { Running } from "./_running.ts";

/** Estimated bytes that a key costs beside its characters and its value. */
export const KEY_OVERHEAD = 80;
/** Estimated bytes that an expiry costs. */
export const EXPIRE_OVERHEAD = 64;
/** Expired fields that are deleted in one step, with one event and one HDEL. */
const FIELDS_AT_ONCE = 1_000;

/** Estimated bytes of a value. */
export function sizeOfValue(value: Value): number {
  return typeof value === "string" ? value.length + 24 : value.bytes;
}

/** A point-in-time walk over one database; told of every change before it happens. */
export interface SnapshotObserver {
  /** A key is about to change or go. */
  beforeWrite(db: Db, key: string): void;
  /** A new key was added at this position. */
  added(db: Db, key: string, at: number): void;
  /** The last entry was moved to this position, into the hole that a removal left. */
  moved(db: Db, key: string, at: number): void;
  /** Everything is about to go; the tables may be kept by the observer. */
  beforeClear(db: Db): void;
}

/** The parts of the engine that a database needs. */
export interface DbHost {
  readonly now: number;
  readonly isReplaying: boolean;
  readonly isReplica: boolean;
  readonly running: Running;
  readonly stats: Stats;
  dirty: number;
  readonly snapshot: SnapshotObserver | null;
  readonly access: {
    add(dict: Dict<Value>, at: number): void;
    touch(dict: Dict<Value>, at: number): void;
  };
  readonly blocking: { readonly readyKeys: { db: Db; key: string }[] };
  readonly effects: { readonly expiryDeletion: string; add(db: number, args: string[]): void };
  readonly pause: { readonly isActive: boolean };
  readonly pubsub: {
    readonly notifyFlags: number;
    notify(kind: string, event: string, key: string, db: number, fields?: readonly string[]): void;
  };
  readonly tracking: { readonly active: boolean; invalidate(key: string, by: Client | null): void };
}

/** One numbered database. */
export class Db {
  /** Keys and values. */
  dict: Dict<Value> = new Dict<Value>(true);
  /** Expiry of keys that have one, epoch milliseconds. */
  expires: Dict<number> = new Dict<number>();
  /** The hashes with fields that expire, each by the earliest of these. */
  expiringHashes: ExpiryQueue = new ExpiryQueue();
  /** Clients that wait for a key, in order of arrival. */
  readonly blocked: Map<string, Set<Client>> = new Map<string, Set<Client>>();
  /** Clients that watch a key, each with whether the key was live when it began to. */
  readonly watched: Map<string, Map<Client, boolean>> = new Map<string, Map<Client, boolean>>();
  /** Keys that clients of a writable replica have given a TTL, which no primary will delete. */
  readonly ownExpiries: Set<string> = new Set<string>();
  /** Estimated bytes of all keys. */
  bytes = 0;
  /** Average time to live, as sampled by the expiry cycle. */
  averageTtl = 0;
  /** The index of keys by hash slot, in cluster mode. */
  slotKeys: { add(key: string): void; delete(key: string): void; clear(): void } | null = null;

  /**
   * @param engine The server's state.
   * @param index The number.
   */
  constructor(readonly engine: DbHost, public index: number) {}

  /** Number of keys. */
  get size(): number {
    return this.dict.size;
  }

  /** Whether a key has an expiry that has passed. */
  isExpired(key: string): boolean {
    if (this.expires.size === 0) return false;
    const at = this.expires.get(key);
    return at !== undefined && at <= this.engine.now && !this.engine.isReplaying;
  }

  /** Deletes a key when its time has passed; true when it did. */
  expireIfNeeded(key: string): boolean {
    if (this.expires.size === 0 || !this.isExpired(key)) return false;
    if (this.engine.pause.isActive) return true;
    // A replica hides the key until its primary deletes it, unless a client is about to write there.
    if (this.engine.isReplica && !this.engine.running.writes) return true;
    this.expireNow(key);
    return true;
  }

  /** Deletes a key whose time has passed, tells everybody. */
  expireNow(key: string): void {
    this.remove(key);
    this.engine.stats.expiredKeys++;
    this.engine.effects.add(this.index, [this.engine.effects.expiryDeletion, key]);
    this.engine.pubsub.notify("x", "expired", key, this.index);
    this.changed(key, null);
  }

  /** Deletes the first of the expired fields of a hash, and its key if no field is left; tells everybody. */
  expireFields(key: string): void {
    const { engine } = this;
    const hash = this.dict.get(key) as HashValue;
    const fields = hash.expiries!.due(engine.now, FIELDS_AT_ONCE);
    engine.snapshot?.beforeWrite(this, key);
    for (const field of fields) hash.delete(field);
    engine.stats.expiredFields += fields.length;
    engine.effects.add(this.index, ["HDEL", key, ...fields]);
    engine.pubsub.notify("h", "hexpired", key, this.index, fields);

    if (hash.size > 0) this.#recount(key, hash);
    else {
      this.remove(key);
      engine.pubsub.notify("g", "del", key, this.index);
    }
    this.changed(key, null);
  }

  /** Deletes all expired fields of a key, where {@linkcode Db.expireIfNeeded} would delete an expired key. */
  #expireFieldsIfNeeded(key: string): void {
    const { engine } = this;
    if (engine.isReplaying || engine.pause.isActive || this.isExpired(key)) return;
    if (engine.isReplica && !engine.running.writes) return;
    while ((this.expiringHashes.get(key) ?? Infinity) <= engine.now) this.expireFields(key);
  }

  /** Returns a hash without the expired fields that it still holds on a replica or in a pause; nothing if none is left. */
  visiblePart(hash: HashValue): HashValue | undefined {
    const { now, isReplaying } = this.engine;
    if (hash.expiries === undefined || hash.expiries.earliest > now || isReplaying) return hash;
    const part = hash.clone();
    for (const field of hash.expiries.due(now, Infinity)) part.delete(field);
    return part.size > 0 ? part : undefined;
  }

  /** Notes when the first field of a key's value expires. A command that gives a field a TTL has to call it. */
  trackFields(key: string, value: Value): void {
    const at = value instanceof HashValue ? value.expiries?.earliest ?? Infinity : Infinity;
    if (at !== Infinity) this.expiringHashes.set(key, at);
    else if (this.expiringHashes.earliest !== Infinity) this.expiringHashes.delete(key);
  }

  /** The value of a live key for reading, with hit statistics; `isUse` says whether it counts for eviction. */
  read(key: string, isUse = true): Value | undefined {
    if (this.expiringHashes.earliest <= this.engine.now) this.#expireFieldsIfNeeded(key);
    const at = this.dict.find(key);
    const stats = this.engine.stats;
    if (at < 0 || (this.expires.size > 0 && this.expireIfNeeded(key))) {
      stats.keyspaceMisses++;
      if (this.engine.pubsub.notifyFlags !== 0) {
        this.engine.pubsub.notify("m", "keymiss", key, this.index);
      }
      return undefined;
    }
    stats.keyspaceHits++;
    if (isUse) this.engine.access.touch(this.dict, at);
    return this.dict.values[at];
  }

  /** The value of a live key without statistics or access time. */
  peek(key: string): Value | undefined {
    if (this.expiringHashes.earliest <= this.engine.now) this.#expireFieldsIfNeeded(key);
    if (this.expires.size > 0 && this.expireIfNeeded(key)) return undefined;
    return this.dict.get(key);
  }

  /** The value of a live key, about to be changed in place. */
  write(key: string): Value | undefined {
    if (this.expiringHashes.earliest <= this.engine.now) this.#expireFieldsIfNeeded(key);
    if (this.expires.size > 0 && this.expireIfNeeded(key)) return undefined;
    const at = this.dict.find(key);
    if (at < 0) return undefined;
    if (this.engine.snapshot !== null) this.engine.snapshot.beforeWrite(this, key);
    this.engine.access.touch(this.dict, at);
    return this.dict.values[at];
  }

  /** Sets a key; its expiry goes unless it is to be kept. */
  put(key: string, value: Value, keepExpiry = false): void {
    const { dict, engine } = this;
    const at = dict.find(key);
    const size = sizeOfValue(value);
    if (at >= 0) {
      if (engine.snapshot !== null) engine.snapshot.beforeWrite(this, key);
      const old = dict.values[at]!;
      if (old !== value) {
        this.bytes += size - (typeof old === "string" ? old.length + 24 : old.accounted);
      } else if (typeof value !== "string") this.bytes += size - value.accounted;
      dict.values[at] = value;
      engine.access.touch(dict, at);
      if (!keepExpiry && this.expires.size > 0) this.dropExpiry(key);
      if (typeof old !== "string") this.trackFields(key, value);
      if (!keepExpiry && engine.pubsub.notifyFlags !== 0) this.noteOverwrite(key, old, value);
    } else {
      const added = dict.add(key, value);
      this.bytes += KEY_OVERHEAD + key.length + size;
      engine.access.add(dict, added);
      if (this.slotKeys !== null) this.slotKeys.add(key);
      if (engine.snapshot !== null) engine.snapshot.added(this, key, added);
      if (engine.pubsub.notifyFlags !== 0) engine.pubsub.notify("n", "new", key, this.index);
    }
    if (typeof value === "string") return;
    value.accounted = size;
    this.trackFields(key, value);
  }

  /** Like {@linkcode Db.put}, for a value that does not derive from the old one although it may keep its expiry. */
  replace(key: string, value: Value, keepExpiry: boolean): void {
    const old = keepExpiry ? this.dict.get(key) : undefined;
    this.put(key, value, keepExpiry);
    this.noteOverwrite(key, old, value);
  }

  /** Sends the events for a value that has taken the place of another, if there was one. */
  noteOverwrite(key: string, old: Value | undefined, value: Value): void {
    if (old === undefined) return;
    const { pubsub } = this.engine;
    pubsub.notify("o", "overwritten", key, this.index);
    if (typeOf(old) !== typeOf(value)) pubsub.notify("c", "type_changed", key, this.index);
  }

  /** Removes a key; false when absent. */
  remove(key: string): boolean {
    const { dict, engine } = this;
    const at = dict.find(key);
    if (at < 0) return false;
    if (engine.snapshot !== null) engine.snapshot.beforeWrite(this, key);
    const old = dict.values[at]!;
    this.bytes -= KEY_OVERHEAD + key.length +
      (typeof old === "string" ? old.length + 24 : old.accounted);
    dict.deleteAt(at);
    if (this.expiringHashes.earliest !== Infinity) this.expiringHashes.delete(key);
    if (this.slotKeys !== null) this.slotKeys.delete(key);
    if (engine.snapshot !== null && at < dict.size) engine.snapshot.moved(this, dict.keys[at]!, at);
    if (this.expires.size > 0) this.dropExpiry(key);
    return true;
  }

  /** Expiry of a key in epoch milliseconds, or -1. */
  expiry(key: string): number {
    if (this.expires.size === 0) return -1;
    return this.expires.get(key) ?? -1;
  }

  /** Sets the expiry of a key that exists. */
  setExpiry(key: string, at: number): void {
    if (this.engine.snapshot !== null) this.engine.snapshot.beforeWrite(this, key);
    if (this.expires.set(key, at)) this.bytes += EXPIRE_OVERHEAD;
    if (this.engine.isReplica && !this.engine.isReplaying) this.ownExpiries.add(key);
  }

  /** Drops the expiry of a key; false when it has none. */
  dropExpiry(key: string): boolean {
    const at = this.expires.find(key);
    if (at < 0) return false;
    if (this.engine.snapshot !== null) this.engine.snapshot.beforeWrite(this, key);
    this.expires.deleteAt(at);
    if (this.ownExpiries.size > 0) this.ownExpiries.delete(key);
    this.bytes -= EXPIRE_OVERHEAD;
    return true;
  }

  /** Says that a key changed: watchers, caches of clients, waiting clients, persistence. */
  touch(key: string, value?: Value): void {
    if (value !== undefined && typeof value !== "string") this.#recount(key, value);
    this.engine.dirty++;
    this.changed(key);
  }

  /** The same for a stream's groups and counters, of which watchers and caches hear nothing. */
  touchMetadata(key: string, value: ObjectValue): void {
    this.#recount(key, value);
    this.engine.dirty++;
    this.#markReady(key);
  }

  #recount(key: string, value: ObjectValue): void {
    const size = value.bytes;
    this.bytes += size - value.accounted;
    value.accounted = size;
    if (this.expiringHashes.earliest !== Infinity) this.trackFields(key, value);
  }

  /** The part of {@linkcode Db.touch} that does not count as a change of data by a command. */
  changed(key: string, by: Client | null = this.engine.running.client): void {
    if (this.watched.size > 0 && this.watched.has(key)) this.#failWatchers(key, this.dict.has(key));
    const engine = this.engine;
    if (engine.tracking.active) engine.tracking.invalidate(key, by);
    this.#markReady(key);
  }

  #markReady(key: string): void {
    if (this.blocked.size > 0 && this.blocked.has(key)) {
      this.engine.blocking.readyKeys.push({ db: this, key });
    }
  }

  /** Whether a key has a value that has not expired. Unlike a read, this deletes nothing. */
  isLive(key: string): boolean {
    return this.dict.has(key) && !this.isExpired(key);
  }

  /** Fails the transactions that watch a changed key, unless it had no value and still has none. */
  #failWatchers(key: string, hasValue: boolean): void {
    for (const [client, wasLive] of this.watched.get(key) ?? []) {
      if (wasLive || hasValue) client.markDirty();
    }
  }

  /** Tells watchers that everything goes, or is exchanged for what another database holds. */
  #touchWatched(replacement?: Db): void {
    for (const key of this.watched.keys()) {
      this.#failWatchers(key, replacement?.isLive(key) ?? false);
    }
  }

  /** Lets the clients that wait for any of the present keys try again. */
  #wakeBlocked(): void {
    for (const key of this.blocked.keys()) {
      if (this.dict.has(key)) this.engine.blocking.readyKeys.push({ db: this, key });
    }
  }

  /** Announces that all data leaves, and returns the fields that hold it. */
  #release(replacement?: Db): Partial<Db> {
    this.engine.snapshot?.beforeClear(this);
    this.#touchWatched(replacement);
    const { dict, expires, expiringHashes, bytes, averageTtl } = this;
    return { dict, expires, expiringHashes, bytes, averageTtl };
  }

  /** Exchanges all data with another database. Clients that watch or wait stay where they are. */
  exchangeWith(other: Db): void {
    const arrivals = [[this, other.#release(this)], [other, this.#release(other)]] as const;
    for (const [db, contents] of arrivals) {
      Object.assign(db, contents);
      db.#wakeBlocked();
    }
  }

  /** Removes everything; returns how many keys there were. */
  clear(): number {
    const count = this.dict.size;
    this.#release();
    this.#wakeBlocked();
    this.dict = new Dict<Value>(true);
    this.expires = new Dict<number>();
    this.expiringHashes = new ExpiryQueue();
    this.ownExpiries.clear();
    this.slotKeys?.clear();
    this.bytes = 0;
    this.averageTtl = 0;
    return count;
  }

  /** A live list for reading. @throws the WRONGTYPE reply. */
  readList(key: string): ListValue | undefined {
    const value = this.read(key);
    if (value === undefined || value instanceof ListValue) return value;
    throw WRONG_TYPE;
  }

  /** A live list for writing. @throws the WRONGTYPE reply. */
  writeList(key: string): ListValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof ListValue) return value;
    throw WRONG_TYPE;
  }

  /** A live hash for reading. @throws the WRONGTYPE reply. */
  readHash(key: string): HashValue | undefined {
    const value = this.read(key);
    if (value instanceof HashValue) return value.expiries ? this.visiblePart(value) : value;
    if (value === undefined) return value;
    throw WRONG_TYPE;
  }

  /** A live hash for writing. @throws the WRONGTYPE reply. */
  writeHash(key: string): HashValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof HashValue) return value;
    throw WRONG_TYPE;
  }

  /** A live set for reading. @throws the WRONGTYPE reply. */
  readSet(key: string): SetValue | undefined {
    const value = this.read(key);
    if (value === undefined || value instanceof SetValue) return value;
    throw WRONG_TYPE;
  }

  /** A live set for writing. @throws the WRONGTYPE reply. */
  writeSet(key: string): SetValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof SetValue) return value;
    throw WRONG_TYPE;
  }

  /** A live sorted set for reading. @throws the WRONGTYPE reply. */
  readZSet(key: string): ZSetValue | undefined {
    const value = this.read(key);
    if (value === undefined || value instanceof ZSetValue) return value;
    throw WRONG_TYPE;
  }

  /** A live sorted set for writing. @throws the WRONGTYPE reply. */
  writeZSet(key: string): ZSetValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof ZSetValue) return value;
    throw WRONG_TYPE;
  }

  /** A live stream for reading. @throws the WRONGTYPE reply. */
  readStream(key: string): StreamValue | undefined {
    const value = this.read(key);
    if (value === undefined || value instanceof StreamValue) return value;
    throw WRONG_TYPE;
  }

  /** A live stream for writing. @throws the WRONGTYPE reply. */
  writeStream(key: string): StreamValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof StreamValue) return value;
    throw WRONG_TYPE;
  }

  /** A live array for reading. @throws the WRONGTYPE reply. */
  readArray(key: string): ArrayValue | undefined {
    const value = this.read(key);
    if (value === undefined || value instanceof ArrayValue) return value;
    throw WRONG_TYPE;
  }

  /** A live array for writing. @throws the WRONGTYPE reply. */
  writeArray(key: string): ArrayValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof ArrayValue) return value;
    throw WRONG_TYPE;
  }

  /** A value as a string. @throws the WRONGTYPE reply. */
  readStringOf(value: Value | undefined): string | undefined {
    if (value === undefined || typeof value === "string") return value;
    if (value instanceof BytesValue) return value.toString();
    throw WRONG_TYPE;
  }

  /** A live string for reading. @throws the WRONGTYPE reply. */
  readString(key: string): string | undefined {
    const value = this.read(key);
    if (value === undefined || typeof value === "string") return value;
    if (value instanceof BytesValue) return value.toString();
    throw WRONG_TYPE;
  }

  /** A live string for writing. @throws the WRONGTYPE reply. */
  writeString(key: string): string | undefined {
    const value = this.write(key);
    if (value === undefined || typeof value === "string") return value;
    if (value instanceof BytesValue) return value.toString();
    throw WRONG_TYPE;
  }

  /** A live string as bytes to change in place; made when absent. @throws the WRONGTYPE reply. */
  writeBytes(key: string): BytesValue | undefined {
    const value = this.write(key);
    if (value === undefined || value instanceof BytesValue) return value;
    if (typeof value !== "string") throw WRONG_TYPE;
    const bytes = new BytesValue(value);
    this.put(key, bytes, true);
    return bytes;
  }
}
