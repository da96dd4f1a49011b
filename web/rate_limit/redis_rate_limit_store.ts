import { callerClock, sleep } from "../../_internal/time.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { hasMethod, isCluster, isRefusal, RedisSwapper } from "../_redis_swapper.ts";
import type { RateLimitStore, RateStateChange } from "./shared_rate_limiter.ts";
import { backings } from "./_default_keys.ts";

/**
 * A Redis client by its shape: ioredis, node-redis, or this package's `RedisClient`.
 *
 * @category Rate limits
 */
export type RedisLike =
  | { call(name: string, ...args: string[]): Promise<unknown> }
  | { sendCommand(words: string[]): Promise<unknown> }
  | { command(name: string, ...args: string[]): Promise<unknown> };

/** In a cluster, a lone `TIME` would go to any node, which may be down or have another time. */
const READ_SCRIPT = `local stored = redis.call("GET", KEYS[1]) or ""
local time = redis.pcall("TIME")
if time.err then return {stored} end
return {stored, time}`;
const MAX_ATTEMPTS = 50;

/**
 * A {@linkcode RateLimitStore} for several machines, with the clock of the Redis server. A denial
 * costs one round trip; a grant costs a second one, a compare-and-set by `EVAL`.
 *
 * If the server refuses `TIME`, it warns and uses this machine's clock.
 *
 * Where the server has no scripts it uses `WATCH` and `MULTI`. Give it an ioredis or node-redis client
 * of its own then, as any other transaction on the connection ends the watch.
 *
 * @example
 * ```ts
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 * import { FixedWindow, RedisRateLimitStore, SharedRateLimiter } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect({ port: server.port });
 * const limiter = new SharedRateLimiter(new FixedWindow(1, 60_000), new RedisRateLimitStore(redis));
 * assertEquals([await limiter.allow("ada"), await limiter.allow("ada")], [true, false]);
 * ```
 *
 * @category Rate limits
 */
export class RedisRateLimitStore implements RateLimitStore {
  readonly #client: RedisLike;
  readonly #send: (name: string, ...args: string[]) => Promise<unknown>;
  readonly #swapper: RedisSwapper;
  #readsByScript = true;
  #hasTime = true;
  readonly #warn = warnOnce("GROUNDWORK_NO_REDIS_TIME");

  /**
   * Uses a connected client, which stays the caller's to close.
   *
   * @throws {TypeError} If it has none of the known shapes.
   */
  constructor(client: RedisLike) {
    this.#client = client;
    // In this order: each client also has the later methods, with other meanings.
    if (hasMethod(client, "call")) this.#send = (...words) => client.call(...words);
    else if (hasMethod(client, "sendCommand")) this.#send = (...words) => client.sendCommand(words);
    else if (hasMethod(client, "command")) this.#send = (...words) => client.command(...words);
    else {throw new TypeError(
        "Cannot use a Redis client without call(), sendCommand() or command()",
      );}
    this.#swapper = new RedisSwapper(client, this.#send);
    backings.set(this, client);
  }

  /**
   * Applies a change, and retries with backoff if another machine changed the state first.
   *
   * @throws {Error} The client's errors, and one after 50 conflicts in a row.
   */
  async update(key: string, change: RateStateChange): Promise<void> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const [stored, time] = await this.#read(key);
      const expected = String(stored ?? "");
      const next = change(expected ? JSON.parse(expected) : undefined, microsOf(time));
      if (next === undefined) return;
      const value = JSON.stringify(next.state);
      if (await this.#swapper.swap({ key, expected, value, ttlMs: String(next.ttlMs) })) return;
      if (attempt > 0) await sleep(Math.random() * attempt);
    }
    throw new Error(`Cannot update a rate limit in Redis: ${MAX_ATTEMPTS} conflicts in a row`);
  }

  /** Returns a key's value and, if the server allows it, the reply of `TIME`. */
  async #read(key: string): Promise<unknown[]> {
    const reply = this.#readsByScript ? await this.#readByScript(key) : undefined;
    if (reply !== undefined) return reply;
    if (!this.#hasTime) return [await this.#send("GET", key)];

    try {
      return await this.#readByCommands(key);
    } catch (error) {
      if (!isRefusal(error)) throw error;

      // This throws if it was the key that the server refused.
      const stored = await this.#send("GET", key);
      this.#hasTime = false;
      this.#warn("Redis refuses TIME, so rate limits use each machine's own clock. Allow TIME");
      return [stored];
    }
  }

  async #readByScript(key: string): Promise<unknown[] | undefined> {
    try {
      const reply = await this.#send("EVAL", READ_SCRIPT, "1", key);
      if (Array.isArray(reply) && reply.length === 2) return reply;
    } catch (error) {
      // After a lost connection, the client retries plain reads but not scripts.
      if ((error as { code?: unknown }).code === "ERR_REDIS_IN_FLIGHT") return undefined;
      if (!isRefusal(error)) throw error;
    }

    this.#readsByScript = false;
    return undefined;
  }

  #readByCommands(key: string): Promise<unknown[]> {
    const client = this.#client;
    if (isCluster(client)) return client.multi().command("GET", key).command("TIME").exec();
    return Promise.all([this.#send("GET", key), this.#send("TIME")]);
  }
}

/** Converts a reply of `TIME`. Without one, it reads this machine's clock. */
function microsOf(time: unknown): number {
  if (time === undefined) return callerClock.now() * 1_000;

  const [seconds, micros] = (time as unknown[]).map(Number);
  return seconds! * 1e6 + micros!;
}
