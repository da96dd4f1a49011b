/**
 * Turns what `session({ store })` is given into a `CustomSessionStore`. This module may not import `kv` or
 * `cache`, so their objects are recognised by their methods.
 */
import { DenoKvTable, isDenoKv, refuseUnopened } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { deadline } from "../../_internal/time.ts";
import { RedisSwapper } from "../_redis_swapper.ts";
import { HttpError } from "../http_error.ts";
import type { CustomSessionStore, SessionStore } from "./session.ts";

/**
 * The part of a `Database` or a `Namespace` of `kv` that sessions use. It needs `ttl: true`.
 *
 * @category Cookies and logins
 */
export interface SessionDatabase {
  /** Makes the namespace that holds the sessions. */
  namespace(name: string, options: { keyEncoding: "utf8"; valueEncoding: "utf8" }): {
    get(id: string): Promise<string | undefined>;
    put(id: string, data: string, options: { ttlMs: number }): Promise<void>;
    delete(id: string): Promise<void>;
  };
}

/**
 * The part of an `LruCache` or one of its siblings that sessions use.
 *
 * @category Cookies and logins
 */
export interface SessionCache {
  /** Returns a fresh value. */
  get(id: string): unknown;
  /** Tells a cache from a {@linkcode CustomSessionStore}. */
  sweep(): number;
  /** Stores a value, and returns whether it fitted. */
  set(id: string, data: string, options: { ttlMs: number; sizeBytes: number }): boolean;
  /** Drops a value. */
  delete(id: string): unknown;
}

/**
 * The part of a `RedisClient` or a `RedisCluster` that sessions use.
 *
 * @category Cookies and logins
 */
export interface SessionRedisClient {
  /** Sends a command and resolves to its reply. */
  command(name: string, ...args: (string | number)[]): Promise<unknown>;
  /** Tells this client from others, whose `command()` means Redis's `COMMAND`. */
  session: unknown;
}

/** The name of the namespace, and the beginning of the keys in Redis. */
const NAME = "session";

/**
 * Returns the store, and whether other processes may write to it.
 *
 * @throws {TypeError} If it is none of the known kinds.
 */
export function openStore(given: SessionStore): { store: CustomSessionStore; isShared: boolean } {
  const has = <Kind extends SessionStore>(
    value: SessionStore,
    ...names: (keyof Kind)[]
  ): value is Kind => names.every((name) => typeof Reflect.get(value, name) === "function");

  refuseUnopened("session()", given);
  if (isDenoKv(given)) return { store: inDenoKv(given), isShared: true };
  if (has<SessionCache>(given, "get", "set", "delete", "sweep") && "getOrLoad" in given) {
    return { store: inCache(given), isShared: false };
  }
  // A `TieredCache` does not count: its local copies would outlive a logout.
  const isTiered = Reflect.get(given, Symbol.toStringTag) === "TieredCache";
  if (has<CustomSessionStore>(given, "get", "set", "delete") && !isTiered) {
    return { store: given, isShared: true };
  }
  if (has<SessionDatabase>(given, "namespace")) {
    return { store: inDatabase(given), isShared: false };
  }
  if (has<SessionRedisClient>(given, "command", "session")) {
    return { store: inRedis(given), isShared: true };
  }
  throw new TypeError(
    'Cannot use session(): "store" must be a kv database, a cache such as LruCache, a RedisClient, ' +
      "a Deno.Kv, or an object with get(id), set(id, text, ttlMs) and delete(id)",
  );
}

/** Makes each call of a store fail with 503 if it takes over `timeoutMs`. */
export function withTimeout(store: CustomSessionStore, timeoutMs: number): CustomSessionStore {
  const limit = <Result>(result: Result | Promise<Result>): Promise<Result> =>
    deadline(Promise.resolve(result), timeoutMs, () => {
      const cause = new Error(`The session store did not respond within ${timeoutMs} ms`);
      throw new HttpError(503, undefined, { cause });
    });

  return {
    get: (id) => limit(store.get(id)),
    set: (id, data, ttlMs) => limit(store.set(id, data, ttlMs)),
    delete: (id) => limit(store.delete(id)),
    ...store.compareAndSet && {
      compareAndSet: (...parameters) => limit(store.compareAndSet!(...parameters)),
    },
  };
}

function inCache(cache: SessionCache): CustomSessionStore {
  return {
    get: (id) => cache.get(id) as string | undefined,
    set(id, data, ttlMs) {
      // A string takes up to two bytes for each of its units.
      const sizeBytes = 2 * (id.length + data.length);
      if (cache.set(id, data, { ttlMs, sizeBytes })) return;
      throw new RangeError(
        `Cannot save a session of ${sizeBytes} bytes: raise the cache's maxBytes`,
      );
    },
    delete: (id) => cache.delete(id),
  };
}

function inDatabase(database: SessionDatabase): CustomSessionStore {
  const sessions = database.namespace(NAME, { keyEncoding: "utf8", valueEncoding: "utf8" });
  return {
    get: (id) => sessions.get(id),
    set: (id, data, ttlMs) => sessions.put(id, data, { ttlMs }),
    delete: (id) => sessions.delete(id),
  };
}

function inDenoKv(kv: DenoKv): CustomSessionStore {
  const sessions = new DenoKvTable(kv, NAME);
  return {
    async get(id) {
      const { bytes } = await sessions.read(id);
      return bytes && new TextDecoder().decode(bytes);
    },
    set: (id, data, ttlMs) => sessions.write(id, new TextEncoder().encode(data), ttlMs),
    delete: (id) => sessions.write(id, undefined),
    async compareAndSet(id, expected, data, ttlMs) {
      const stored = await sessions.read(id);
      if (new TextDecoder().decode(stored.bytes) !== expected) return false;
      return await sessions.write(id, new TextEncoder().encode(data), ttlMs, stored) !== undefined;
    },
  };
}

function inRedis(client: SessionRedisClient): CustomSessionStore {
  const swapper = new RedisSwapper(client, (...words) => client.command(...words));
  return {
    get: (id) => client.command("GET", `${NAME}:${id}`) as Promise<string | null>,
    set: (id, data, ttlMs) => client.command("SET", `${NAME}:${id}`, data, "PX", Math.ceil(ttlMs)),
    delete: (id) => client.command("DEL", `${NAME}:${id}`),
    compareAndSet: (id, expected, value, ttlMs) =>
      swapper.swap({ key: `${NAME}:${id}`, expected, value, ttlMs: String(Math.ceil(ttlMs)) }),
  };
}
