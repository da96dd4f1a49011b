import { Mutex } from "../../_internal/sync/mutex.ts";
import { sleep } from "../../_internal/time.ts";
import type { RateLimitStore, RateStateChange } from "./shared_rate_limiter.ts";

/**
 * A Redis client by its shape: ioredis, node-redis, or this package's `RedisClient`.
 *
 * @category Rate limits
 */
export type RedisLike =
  | { call(name: string, ...args: string[]): Promise<unknown> }
  | { sendCommand(words: string[]): Promise<unknown> }
  | { command(name: string, ...args: string[]): Promise<unknown> };

/** A client that lends a connection for `WATCH`, as `RedisClient` does. */
interface SessionLender {
  session(): Promise<
    AsyncDisposable & {
      watch(key: string): Promise<unknown>;
      get(key: string): Promise<unknown>;
      multi(): { command(...words: string[]): { exec(): Promise<unknown> } };
    }
  >;
}

/** A write that happens only if the key still has the expected value, `""` for none. */
interface Swap {
  key: string;
  expected: string;
  value: string;
  ttlMs: string;
}

const SWAP_SCRIPT = `if (redis.call("GET", KEYS[1]) or "") ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[2], "PX", ARGV[3])
return 1`;
const NO_SCRIPTS = /unknown command|NOPERM|no permissions|not supported|disabled/i;
const MAX_ATTEMPTS = 50;

/**
 * A {@linkcode RateLimitStore} for several machines, with the clock of the Redis server. A denial
 * costs one round trip; a grant costs a second one, a compare-and-set by `EVAL`.
 *
 * Where the server has no scripts it uses `WATCH` and `MULTI`. Give it an ioredis or node-redis client
 * of its own then, as any other transaction on the connection ends the watch.
 *
 * @example
 * ```ts
 * import { RedisServer } from "@groundwork/std/cache/redis";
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
  #hasScripts = true;
  readonly #transactions = new Mutex();

  /**
   * Uses a connected client, which stays the caller's to close.
   *
   * @throws {TypeError} If it has none of the known shapes.
   */
  constructor(client: RedisLike) {
    this.#client = client;
    // In this order: each client also has the later methods, with other meanings.
    if ("call" in client) this.#send = (...words) => client.call(...words);
    else if ("sendCommand" in client) this.#send = (...words) => client.sendCommand(words);
    else if ("command" in client) this.#send = (...words) => client.command(...words);
    else {throw new TypeError(
        "Cannot use a Redis client without call(), sendCommand() or command()",
      );}
  }

  /**
   * Applies a change, again with backoff if another machine came between.
   *
   * @throws {Error} The client's errors, and one after 50 conflicts in a row.
   */
  async update(key: string, change: RateStateChange): Promise<void> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const [stored, time] = await Promise.all([this.#send("GET", key), this.#send("TIME")]);
      const [seconds, micros] = (time as unknown[]).map(Number);
      const expected = String(stored ?? "");
      const next = change(expected ? JSON.parse(expected) : undefined, seconds! * 1e6 + micros!);
      if (next === undefined) return;
      const value = JSON.stringify(next.state);
      if (await this.#swap({ key, expected, value, ttlMs: String(next.ttlMs) })) return;
      if (attempt > 0) await sleep(Math.random() * attempt);
    }
    throw new Error(`Cannot update a rate limit in Redis: ${MAX_ATTEMPTS} conflicts in a row`);
  }

  async #swap(swap: Swap): Promise<boolean> {
    if (this.#hasScripts) {
      try {
        const { key, expected, value, ttlMs } = swap;
        return Number(await this.#send("EVAL", SWAP_SCRIPT, "1", key, expected, value, ttlMs)) ===
          1;
      } catch (error) {
        if (!NO_SCRIPTS.test(String(error))) throw error;
        this.#hasScripts = false;
      }
    }
    if ("session" in this.#client) return await swapInSession(this.#client as SessionLender, swap);
    const run = () => this.#swapOnConnection(swap);
    return await this.#transactions.run(run);
  }

  async #swapOnConnection({ key, expected, value, ttlMs }: Swap): Promise<boolean> {
    const send = this.#send;
    const [, current] = await Promise.all([send("WATCH", key), send("GET", key)]);
    if (String(current ?? "") !== expected) return await send("UNWATCH").then(() => false);
    // Sent without a pause, so that no other command lands inside the transaction.
    const replies = [send("MULTI"), send("SET", key, value, "PX", ttlMs), send("EXEC")];
    return (await Promise.all(replies))[2] !== null;
  }
}

async function swapInSession(client: SessionLender, swap: Swap): Promise<boolean> {
  const { key, expected, value, ttlMs } = swap;
  await using session = await client.session();
  const [, current] = await Promise.all([session.watch(key), session.get(key)]);
  return (current ?? "") === expected &&
    await session.multi().command("SET", key, value, "PX", ttlMs).exec() !== null;
}
