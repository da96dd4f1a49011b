/** The stores that hold the values themselves: a `Map`, and a store of the user's own. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import { BoundedCache } from "../bounded_cache.ts";
import { LruCache } from "../lru.ts";
import { joinKey } from "./_prefixes.ts";
import type { CacheStore } from "./cache_store.ts";
import type { Marks, Tier } from "./tier.ts";

/** For how many keys the lifetime is remembered, if the store cannot tell it. */
const MAX_LIFETIMES = 10_000;

/** The things that a `Map` has no place for. */
interface MapNotes {
  readonly entries: Map<unknown, { value: unknown; marks: Marks; expiresAtMs: number }>;
  /** Those of each prefix. */
  readonly tokens: Map<string, Map<string, string>>;
}

const notesOfMaps = new WeakMap<object, MapNotes>();

function same<V>(value: V): V {
  return value;
}

/** Makes a `Map` a whole store, as tests need one. Expired entries leave when they are read. */
export function mapTier<K, V>(map: Map<unknown, V>, prefix: string): Tier<K, V, V> {
  const notes = getOrInsert(notesOfMaps, map, () => ({ entries: new Map(), tokens: new Map() }));
  const tokens = getOrInsert(notes.tokens, prefix, () => new Map());
  const keyOf = (key: K): unknown =>
    prefix === "" && typeof key !== "string" ? key : joinKey(map, prefix, key);
  const remove = (key: unknown): void => {
    map.delete(key);
    notes.entries.delete(key);
  };

  return {
    holdsReferences: true,
    encode: same,
    decode: same,
    read(given) {
      const key = keyOf(given);
      const value = map.get(key);
      // The program may have written the map itself.
      const note = Object.is(notes.entries.get(key)?.value, value) && notes.entries.get(key);
      const remainingMs = note ? note.expiresAtMs - callerClock.now() : Infinity;
      if (value !== undefined && remainingMs > 0) {
        return Promise.resolve({ ...note && note.marks, value, remainingMs });
      }
      remove(key);
      return Promise.resolve(undefined);
    },
    write(key, entry) {
      if (entry === undefined) return remove(keyOf(key));

      const { content: value, marks, ttlMs } = entry;
      map.set(keyOf(key), value);
      notes.entries.set(keyOf(key), { value, marks, expiresAtMs: callerClock.now() + ttlMs });
    },
    tokens: {
      read: (name) => Promise.resolve(tokens.get(name)),
      create: (name, token) => Promise.resolve(getOrInsert(tokens, name, () => token)),
      write: (name, token) =>
        Promise.resolve(token ? tokens.set(name, token) : tokens.delete(name)),
    },
  };
}

/** Uses a store of the user's own. */
export function ownTier<K, V>(store: CacheStore<K, V>): Tier<K, V, V> {
  const lifetimes = store.remainingMs === undefined
    ? new LruCache<K, true>({ maxEntries: MAX_LIFETIMES })
    : undefined;
  const remainingMsOf = async (key: K): Promise<number | undefined> =>
    await (lifetimes ?? store).remainingMs!(key);

  return {
    holdsReferences: true,
    encode: same,
    decode: same,
    async read(key) {
      const [value, remainingMs] = await Promise.all([store.get(key), remainingMsOf(key)]);
      // Most clients return `null` for a missing key, so it is a value only where the store says so.
      const isValue = value === null ? await store.has?.(key) === true : value !== undefined;
      return isValue ? { value: value as V, remainingMs } : undefined;
    },
    write(key, entry) {
      lifetimes?.delete(key);
      if (entry === undefined) return store.delete(key);

      const { content, ttlMs } = entry;
      lifetimes?.set(key, true, { ttlMs });
      if (store instanceof BoundedCache) return store.set(key, content, { ttlMs } as never);
      return store.set(key, content, ttlMs === Infinity ? undefined : ttlMs);
    },
    clear: store.clear && (() => store.clear!()),
  };
}
