import { findJsonLoss, stringifyWhole } from "../_internal/json_loss.ts";
import { checkOptions } from "../_internal/options.ts";
import { warnOnce } from "../_internal/warn_once.ts";
import { sharedLeases } from "./tiered/leases.ts";
import { RedisLeases } from "./tiered/redis_leases.ts";
import type { CacheStore } from "./tiered_cache.ts";

/**
 * The part of a `RedisClient` or a `RedisCluster` that {@linkcode redisStore} uses.
 *
 * @category Two tiers
 */
export interface RedisStoreClient {
  /** Sends a command and resolves to its reply. */
  command(name: string, ...args: (string | number)[]): Promise<unknown>;
}

/**
 * Options of {@linkcode redisStore}.
 *
 * @category Two tiers
 */
export interface RedisStoreOptions {
  /** Put before each key, such as `"users:"`. Default: nothing. */
  prefix?: string;
  /**
   * Restores values as they are read, like the second argument of `JSON.parse()`.
   *
   * @default {none}
   */
  reviver?: (key: string, value: unknown) => unknown;
  /**
   * Refuses a value that holds a `Date`, a `URL` or another object that other processes would get
   * as a string. Otherwise the first such value causes a warning, unless there is a `reviver`.
   *
   * @default {false}
   */
  strict?: boolean;
}

/** The reply of `PTTL` for a key without a lifetime. */
const NO_EXPIRY = -1;

/**
 * Makes the second tier of a `TieredCache` that keeps its values in Redis, as JSON. While a value is being
 * loaded, a key that starts with `groundwork-lease:` holds a lease, which any write or removal revokes.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { LruCache, redisStore, TieredCache } from "@groundwork/std/cache";
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect(server.url);
 * const local = new LruCache<string, { name: string }>({ maxEntries: 100 });
 * const users = new TieredCache(local, redisStore(redis, { prefix: "users:" }));
 * await users.getOrLoad("7", () => ({ name: "Ada" }), { ttlMs: 60_000 });
 * assertEquals(await redis.get("users:7"), '{"name":"Ada"}');
 * ```
 *
 * @throws {TypeError} From the store's methods, for a key that is neither a string nor a number, and for
 * a value that JSON would empty, such as a `Map`, bytes or `NaN`.
 *
 * @category Two tiers
 */
export function redisStore<K extends string | number, V>(
  client: RedisStoreClient,
  options: RedisStoreOptions = {},
): CacheStore<K, V> {
  const { prefix = "", reviver, strict = false } = checkOptions("redisStore()", options, {
    prefix: "string",
    reviver: "function",
    strict: "boolean",
  });
  const warn = warnOnce("GROUNDWORK_STORED_AS_TEXT");
  const textOf = (value: V): string => {
    const text = stringifyWhole("keep the value in Redis", value, { refusesText: strict });
    const change = strict || reviver ? undefined : findJsonLoss(value, { refusesText: true });
    if (change === undefined) return text;
    warn(
      `In a value for redisStore(), ${change}, which other processes get as a string. ` +
        "Restore it with the option reviver, or refuse such values with the option strict.",
    );
    return text;
  };
  const nameOf = (key: K): string => {
    if (typeof key === "string" || typeof key === "number") return prefix + key;
    throw new TypeError(`Cannot use redisStore(): a key must be a string or a number`);
  };
  /** The arguments of `SET` after the key; none for a value that is not kept. */
  const contentOf = (value: V, ttlMs = Infinity): (string | number)[] => {
    const text = textOf(value);
    if (text === undefined || ttlMs === 0) return [];
    return ttlMs === Infinity ? [text] : [text, "PX", Math.ceil(ttlMs)];
  };
  const leases = new RedisLeases(client);

  const store: CacheStore<K, V> = {
    async get(key) {
      const text = await client.command("GET", nameOf(key));
      return text === null ? undefined : JSON.parse(String(text), reviver);
    },
    async remainingMs(key) {
      const reply = Number(await client.command("PTTL", nameOf(key)));
      return reply === NO_EXPIRY ? Infinity : Math.max(0, reply);
    },
    has: async (key) => await client.command("EXISTS", nameOf(key)) === 1,
    set(key, value, ttlMs) {
      const name = nameOf(key);
      const content = contentOf(value, ttlMs);
      if (content.length === 0) return leases.remove(name);

      // The value stops a load too, but it may expire before that load ends.
      const sent = [client.command("SET", name, ...content), leases.revoke(name)];
      // Neither command may still be on its way when the caller hears of a failure.
      return Promise.allSettled(sent).then(() => Promise.all(sent)).then(([reply]) => reply);
    },
    delete: (key) => leases.remove(nameOf(key)),
  };

  sharedLeases.set(store, async (key: K) => {
    const lease = await leases.take(nameOf(key));
    if (lease === undefined) return undefined;
    return {
      fill: (value, ttlMs) => lease.fill(contentOf(value as V, ttlMs)),
      release: lease.release,
    };
  });
  return store;
}
