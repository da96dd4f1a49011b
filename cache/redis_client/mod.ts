/**
 * A client of Redis and its kin, for one server or a cluster.
 *
 * - {@linkcode RedisClient} talks to one server, directly or through Sentinel: pipelining without asking, typed commands, transactions,
 *   subscriptions, blocking commands, reconnection without repeated writes.
 * - {@linkcode RedisCluster} talks to a cluster: slots, redirections, replicas, commands split by slot.
 * - {@linkcode RedisCommands} is the table of typed commands; all clients share it.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect({ port: server.port });
 * await redis.set("visits", 1, { ex: 60 });
 * assertEquals(await redis.incr("visits"), 2);
 * ```
 *
 * @module
 */
export { RedisCachedReads, type RedisCacheOptions, type RedisCacheStats } from "./cached.ts";
export { RedisChannelBackend, type RedisChannelBackendOptions } from "./channel_backend.ts";
export * from "./client.ts";
export * from "./cluster.ts";
export * from "./commands.ts";
export * from "./errors.ts";
export * from "./multi.ts";
export * from "./options.ts";
export * from "./reply.ts";
export * from "./script.ts";
export { RedisSession } from "./session.ts";
export {
  type RedisMessage,
  type RedisSubscribeOptions,
  RedisSubscription,
} from "./subscription.ts";

// The types that the signatures above refer to.
export type { LogChannelBackend } from "../../_internal/channels/log_backend.ts";
export type {
  ChannelBackend,
  ChannelBackendOptions,
  ChannelEntry,
  ChannelHistory,
  ChannelSubscriber,
  ChannelSubscription,
} from "../../_internal/channels/types.ts";
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
