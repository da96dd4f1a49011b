/**
 * Shared channels in Redis. Each log is a stream whose ids are the log's, with the field `text`.
 * The field `end` counts the bytes of all texts so far; an entry without it counts as 0. One Pub/Sub channel announces the appends to all of them.
 */
import {
  type Append,
  type Appended,
  type ChannelLog,
  HOLD_MS,
  type Page,
  PAGE_BYTES,
} from "../../_internal/channels/channel_log.ts";
import { BACKEND_RULES, LogChannelBackend } from "../../_internal/channels/log_backend.ts";
import type { ChannelBackendOptions } from "../../_internal/channels/types.ts";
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

const APPEND = `local key, token, keep, earlier = KEYS[1], ARGV[1], ARGV[2], ARGV[4]
local keepBytes, ttl = tonumber(ARGV[3]), tonumber(ARGV[5])
local function sequenceOf(id) return tonumber(string.match(id, "^%d+")) end
local function endOf(entry) return tonumber(entry[2][4] or 0) end
local function oldest() return redis.call("XRANGE", key, "-", "+", "COUNT", 1)[1] end
local last = redis.call("XREVRANGE", key, "+", "-", "COUNT", 1)[1]
local isLost = last and last[1] ~= earlier and #redis.call("XRANGE", key, earlier, earlier) == 0
  and sequenceOf(oldest()[1]) <= sequenceOf(earlier)
local before, bytes = last and sequenceOf(last[1]) or 0, last and endOf(last) or 0
for index = 8, #ARGV do
  bytes = bytes + #ARGV[index]
  local id = string.format("%.0f-%s", before + index - 7, token)
  redis.call("XADD", key, "MAXLEN", keep, id, "text", ARGV[index], "end", string.format("%.0f", bytes))
end
while bytes > keepBytes do
  local first = oldest()
  if sequenceOf(first[1]) >= before or bytes - endOf(first) <= keepBytes then break end
  redis.call("XDEL", key, first[1])
end
if redis.call("PTTL", key) < ttl then redis.call("PEXPIRE", key, ARGV[5]) end
redis.call("PUBLISH", ARGV[6], ARGV[7])
return {before + #ARGV - 7, isLost and 1 or 0}`;

/** Returns whether there is more, and then each entry's id and text. */
const READ = `local key, from = KEYS[1], ARGV[1]
local ttl = redis.call("PTTL", key)
if ttl == -2 then return {0} end
if ttl < ${HOLD_MS / 2} then redis.call("PEXPIRE", key, ${HOLD_MS}) end
local reply, bytes = {0}, 0
repeat
  local entries = redis.call("XRANGE", key, from, "+", "COUNT", 16)
  for _, entry in ipairs(entries) do
    if bytes >= ${PAGE_BYTES} then reply[1] = 1 return reply end
    local text = #reply > 1 and entry[2][2] or ""
    reply[#reply + 1] = {entry[1], text}
    bytes = bytes + #text
    from = string.format("%.0f", tonumber(string.match(entry[1], "^%d+")) + 1)
  end
until #entries < 16
if #reply > 1 then return reply end
local last = redis.call("XREVRANGE", key, "+", "-", "COUNT", 1)[1]
return {0, last and {last[1], ""}}`;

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
  readonly #closing = new AbortController();

  constructor(redis: RedisClient | RedisCluster, options: RedisChannelBackendOptions) {
    this.#redis = redis;
    this.#prefix = options.prefix ?? "channels:";
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  async append(channel: string, entries: Append): Promise<Appended> {
    const { texts, token, keep, keepBytes, earlierId, ttlMs } = entries;
    const words = [token, keep, keepBytes, earlierId, ttlMs, this.#prefix, channel, ...texts];
    const reply = await this.#redis.command("EVAL", APPEND, 1, this.#prefix + channel, ...words);
    const [sequence, isLost] = reply as [number, number];
    return { sequence: Number(sequence), hasLostEarlier: isLost > 0 };
  }

  async read(channel: string, fromSequence: number): Promise<Page> {
    const reply = await this.#redis.command("EVAL", READ, 1, this.#prefix + channel, fromSequence);
    const [hasMore, ...entries] = reply as [number, ...[string, string][]];
    return { entries: entries.map(([id, payload]) => ({ id, payload })), hasMore: hasMore > 0 };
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
    backend.startPolling();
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
