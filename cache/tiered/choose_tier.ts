/** Finds the kind of a `TieredCache`'s store, and keeps two caches from sharing keys by accident. */
import { isDenoKv, refuseUnopened } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { denoKvTier } from "./_deno_kv_tier.ts";
import { mapTier, ownTier } from "./_own_tiers.ts";
import { claimPrefix } from "./_prefixes.ts";
import type { CacheStore } from "./cache_store.ts";
import { type CacheDatabase, databaseTier } from "./database_tier.ts";
import { type RedisStoreClient, redisTier } from "./redis_tier.ts";
import type { Tier } from "./tier.ts";

/** A tier, and the place of its keys. */
export interface Placed<K, V> {
  readonly tier: Tier<K, V>;
  /** The client, database or store that holds the keys. */
  readonly owner: object;
  readonly prefix: string | undefined;
  /** Whether no other process can open the store. */
  readonly isLocal?: boolean;
}

/**
 * The stores that `redisStore()` has made. This is not a property of the store, since a copy of it with
 * another `set()` must not be filled behind that function's back.
 */
export const redisStores: WeakMap<object, Placed<never, unknown>> = new WeakMap();

/** The first tier of the cache that uses each owner without a prefix. */
const unprefixed = new WeakMap<object, object>();

/** Returns the tier for a store. */
export function chooseTier<K, V>(
  store: CacheStore<K, V> | RedisStoreClient | CacheDatabase | DenoKv,
  prefix: string | undefined,
): Placed<K, V> {
  refuseUnopened("TieredCache", store);
  const place = { owner: store, prefix };
  if (isDenoKv(store)) return { ...place, tier: denoKvTier(store, prefix ?? "") };
  if (store instanceof Map) return { ...place, tier: mapTier(store, prefix ?? "") };
  if ("namespace" in store && !("set" in store)) {
    return { ...place, tier: databaseTier(store, prefix ?? ""), isLocal: true };
  }
  if (!("delete" in store) && "command" in store) {
    return { ...place, tier: redisTier(store, prefix ?? "") };
  }

  if (prefix) {
    throw new TypeError(
      "Cannot use the option prefix: it needs a Redis client, a kv database, a Deno.Kv or a Map",
    );
  }
  const made = redisStores.get(store) as Placed<K, V> | undefined;
  if (made !== undefined) return { ...made, prefix: made.prefix ?? prefix };
  return { ...place, tier: ownTier(store as CacheStore<K, V>) };
}

/** Takes the keys without a prefix for one local cache, and returns a function that gives them back. */
export function claimKeys({ owner, prefix }: Placed<never, unknown>, local: object): () => void {
  const joinsNames = owner instanceof Map || "command" in owner;
  if (prefix && joinsNames) claimPrefix(owner, prefix);
  if (prefix !== undefined) return () => {};

  if ((unprefixed.get(owner) ?? local) !== local) {
    throw new TypeError(
      "Cannot use TieredCache: another one uses this store without a prefix, so the two would " +
        `return each other's values. Pass { prefix: "NAME:" }, or { prefix: "" } to share them`,
    );
  }
  unprefixed.set(owner, local);
  return () => unprefixed.delete(owner);
}
