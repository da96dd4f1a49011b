/**
 * A Redis-compatible server, and the protocol it speaks.
 *
 * - {@linkcode RedisServer} runs in this process: `await using redis = await RedisServer.start({ port: 0 })`.
 * - {@linkcode RequestParser}, {@linkcode ReplyParser} and {@linkcode encodeRequest} are the protocol.
 *
 * Left out: modules other than JSON.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect({ port: server.port });
 * assertEquals(await redis.command("EVAL", "return 6 * 7", 0), 42);
 * ```
 *
 * @module
 */
export type { RedisServerCluster, RedisServerClusterOptions } from "./cluster/server_cluster.ts";
export type { RedisLogEntry } from "./_log.ts";
export { DEFAULT_REDIS_LIMITS, type RedisLimits, type RedisServerOptions } from "./options.ts";
export type { RedisReplicaSet, RedisReplicaSetOptions } from "./replication/replica_set.ts";
export {
  encodeRequest,
  type ReplyOptions,
  ReplyParser,
  type RequestLimits,
  RequestParser,
  RespErrorReply,
  RespProtocolError,
  RespPush,
  RespStatus,
  type RespValue,
} from "./resp.ts";
export * from "./server.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
