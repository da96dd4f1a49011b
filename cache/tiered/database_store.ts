import { callerClock } from "../../_internal/time.ts";
import type { CacheStore } from "../tiered_cache.ts";

/**
 * The part of a `Database` of `kv` that a `TieredCache` uses.
 *
 * @category Two tiers
 */
export interface CacheDatabase {
  /** Whether entries can have lifetimes. */
  readonly ttl: boolean;
  /** Returns the epoch milliseconds at which an entry expires. */
  expiresSync(key: Uint8Array): number | undefined;
  /** Makes the namespace that holds the values. */
  namespace(name: string, options: { keyEncoding: "tuple"; valueEncoding: "structured" }): {
    encodeKey(key: [string | number]): Uint8Array;
    get(key: [string | number]): Promise<unknown>;
    has(key: [string | number]): Promise<boolean>;
    put(key: [string | number], value: unknown, options: { ttlMs?: number }): Promise<void>;
    delete(key: [string | number]): Promise<void>;
  };
}

/** Keeps values in a `kv` database, in a form that preserves dates, maps and bytes. */
export function databaseStore<K, V>(database: CacheDatabase, prefix: string): CacheStore<K, V> {
  const name = prefix === "" ? "cache" : `cache:${prefix}`;
  const values = database.namespace(name, { keyEncoding: "tuple", valueEncoding: "structured" });
  const keyOf = (key: K) => [key] as [string | number];

  return {
    get: (key) => values.get(keyOf(key)) as Promise<V | undefined>,
    has: (key) => values.has(keyOf(key)),
    remainingMs(key) {
      if (!database.ttl) return Infinity;
      const expiresMs = database.expiresSync(values.encodeKey(keyOf(key))) ?? 0;
      return Math.max(0, expiresMs - callerClock.now());
    },
    set(key, value, ttlMs = Infinity) {
      if (value === undefined || ttlMs === 0) return values.delete(keyOf(key));
      return values.put(keyOf(key), value, ttlMs === Infinity ? {} : { ttlMs });
    },
    delete: (key) => values.delete(keyOf(key)),
  };
}
