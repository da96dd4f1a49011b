/**
 * Shared channels in Redis. Each log is a stream whose ids are the log's, with one field, `text`.
 * One Pub/Sub channel announces the appends to all of them.
 */
import type { Append, Appended, ChannelLog } from "../../_internal/channels/channel_log.ts";
import {
  BACKEND_RULES,
  DEFAULT_TTL_MS,
  LogChannelBackend,
} from "../../_internal/channels/log_backend.ts";
import type { ChannelBackendOptions, ChannelEntry } from "../../_internal/channels/types.ts";
import { checkOptions } from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import type { RedisClient } from "./client.ts";
import type { RedisCluster } from "./cluster.ts";
import { RedisConnectionError, RedisUsageError } from "./errors.ts";
import type { RedisSubscription } from "./subscription.ts";

const RULES = { ...BACKEND_RULES, prefix: "string" } as const;

/** How often the subscription is checked for a lost connection. This costs no round trip. */
const WATCH_MS = 200;

const APPEND = `local key, token, keep, earlier, ttl = KEYS[1], ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local hasEarlier = #redis.call("XRANGE", key, earlier, earlier)
local last = redis.call("XREVRANGE", key, "+", "-", "COUNT", 1)[1]
local sequence = last and tonumber(string.match(last[1], "^%d+")) or 0
for index = 7, #ARGV do
  sequence = sequence + 1
  redis.call("XADD", key, "MAXLEN", keep, string.format("%.0f-%s", sequence, token), "text", ARGV[index])
end
redis.call("PEXPIRE", key, ttl)
redis.call("PUBLISH", ARGV[5], ARGV[6])
return {sequence, hasEarlier}`;

const READ = `local key, from = KEYS[1], ARGV[1]
if #redis.call("XRANGE", key, from, from) == 0 then
  local last = redis.call("XREVRANGE", key, "+", "-", "COUNT", 1)[1]
  return last and {{last[1], ""}} or {}
end
local entries = {}
for index, entry in ipairs(redis.call("XRANGE", key, from, "+")) do
  entries[index] = {entry[1], index > 1 and entry[2][2] or ""}
end
return entries`;

/** Options of {@linkcode RedisChannelBackend.connect}. */
export interface RedisChannelBackendOptions extends ChannelBackendOptions {
  /**
   * The start of the keys, and the name of the Pub/Sub channel that announces new messages.
   *
   * @default {"channels:"}
   */
  prefix?: string;
}

class RedisLog implements ChannelLog {
  readonly #redis: RedisClient | RedisCluster;
  readonly #prefix: string;
  readonly #ttlMs: number;
  readonly #closing = new AbortController();

  constructor(redis: RedisClient | RedisCluster, options: RedisChannelBackendOptions) {
    this.#redis = redis;
    this.#prefix = options.prefix ?? "channels:";
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  async append(channel: string, { texts, token, keep, earlierId }: Append): Promise<Appended> {
    const words = [token, keep, earlierId, this.#ttlMs, this.#prefix, channel, ...texts];
    const reply = await this.#redis.command("EVAL", APPEND, 1, this.#prefix + channel, ...words);
    const [sequence, found] = reply as [number, number];
    return { sequence: Number(sequence), hasEarlier: found > 0 };
  }

  async read(channel: string, fromId: string): Promise<ChannelEntry[]> {
    const reply = await this.#redis.command("EVAL", READ, 1, this.#prefix + channel, fromId);
    return (reply as [string, string][]).map(([id, payload]) => ({ id, payload }));
  }

  subscribe(): Promise<RedisSubscription> {
    return this.#redis.subscribe(this.#prefix, { signal: this.closing });
  }

  close(): Promise<void> {
    this.#closing.abort();
    return Promise.resolve();
  }
}

/**
 * Lets the `EventChannel`s and `WebSocketRooms` of several processes share their messages through
 * Redis. Each channel is one stream. All channels use the client's two connections.
 *
 * @example
 * ```ts
 * import { RedisChannelBackend, RedisClient } from "@groundwork/std/cache/redis_client";
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { EventChannel } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect({ port: server.port });
 * await using backend = await RedisChannelBackend.connect(redis);
 *
 * const news = new EventChannel({ backend, name: "news" });
 * news.publish({ data: "Open" });
 * await news.flush();
 * assertEquals(await redis.command("XLEN", "channels:events:news"), 1);
 * ```
 */
export class RedisChannelBackend extends LogChannelBackend {
  /**
   * Starts to listen. The client stays the caller's: close it after the backend.
   *
   * @throws {RedisError} If it cannot subscribe.
   *
   * @example
   * ```ts
   * import { RedisChannelBackend, RedisClient } from "@groundwork/std/cache/redis_client";
   * import { RedisServer } from "@groundwork/std/servers/redis";
   *
   * await using server = await RedisServer.start({ port: 0 });
   * await using redis = await RedisClient.connect({ port: server.port });
   * await using backend = await RedisChannelBackend.connect(redis, { prefix: "shop:" });
   * ```
   */
  static async connect(
    redis: RedisClient | RedisCluster,
    options: RedisChannelBackendOptions = {},
  ): Promise<RedisChannelBackend> {
    options = checkOptions("RedisChannelBackend", options, RULES);
    const log = new RedisLog(redis, options);
    const subscription = await log.subscribe();
    const backend = new RedisChannelBackend(log, options);
    outsideTrace(() => backend.#listen(log, subscription));
    return backend;
  }

  /** Subscribes anew after each break, since only a confirmation says that announcements work again. */
  async #listen(log: RedisLog, first: RedisSubscription): Promise<void> {
    let subscription: RedisSubscription | undefined = first;
    while (!log.closing.aborted) {
      try {
        if (subscription === undefined) {
          subscription = await log.subscribe();
          this.onRestored();
        }
        await this.#readUntilBreak(subscription);
        // Otherwise only the end of the client ends a subscription.
        if (subscription.interruptions === 0) return await this.close();
      } catch (error) {
        this.onFailure(error);
        const isClosed = error instanceof RedisConnectionError
          ? error.code === "ERR_REDIS_CLOSED"
          : error instanceof RedisUsageError && subscription === undefined;
        if (isClosed) return await this.close();

        await sleep(WATCH_MS, { signal: log.closing });
      }
      subscription = undefined;
    }
  }

  async #readUntilBreak(subscription: RedisSubscription): Promise<void> {
    const watch = systemClock.every(WATCH_MS, () => {
      if (subscription.interruptions > 0) subscription.close();
    });
    try {
      for await (const { message } of subscription) this.onAppend(message);
    } finally {
      watch.cancel();
    }
  }
}
