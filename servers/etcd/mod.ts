/**
 * A replicated key-value store with etcd's API: `etcdctl` and etcd's clients work with it.
 *
 * {@linkcode EtcdServer} is a member with its ports, {@linkcode EtcdMember} one without, and
 * {@linkcode LocalCluster} three in one process. Left out: the v2 API, the proxies, and clusters mixed with etcd.
 *
 * @example
 * ```ts
 * import { EtcdServer } from "@groundwork/std/servers/etcd";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await EtcdServer.start({ port: 0 });
 * const response = await fetch(`http://127.0.0.1:${server.port}/health`);
 * assertEquals(await response.json(), { health: "true" });
 * ```
 *
 * @module
 */
export * from "./bootstrap.ts";
export * from "./local_cluster.ts";
export * from "./member.ts";
export {
  DEFAULT_ETCD_LIMITS,
  type EtcdAuthOptions,
  type EtcdLimits,
  type EtcdMemberOptions,
  type EtcdOptions,
  type ExternalAuth,
} from "./member_options.ts";
export * from "./repair.ts";
export * from "./restore.ts";
export * from "./server.ts";

// Types that the signatures above name.
export type { LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../../_internal/trace/tracer.ts";
export type { EtcdMessage, KeyValue, WatchEvent } from "./client.ts";
export type {
  ConfChangeSingle,
  ConfChangeType,
  ConfState,
  Disk,
  DiskFile,
  DiskLock,
  MemberChange,
  MemberId,
  NodeLogEntry,
  NodeStatus,
  OperationOptions,
  Outcome,
  Position,
  ProposeOptions,
  RaftNode,
  RaftRepairReport,
  ReadOptions,
  SnapshotPosition,
  Synced,
  Transport,
  TransportHandler,
} from "../../raft/mod.ts";
export type {
  AuthContext,
  CallEvents,
  Metadata,
  MetadataValue,
  PipeDestination,
  ServerCall,
  ServerInterceptor,
} from "../../rpc/grpc/mod.ts";
export type {
  ClientCertificate,
  ERROR_CODES,
  HeaderField,
  Http2ErrorCode,
  Http2Request,
  Http2ServerStream,
  Http2Stream,
} from "../../web/http2/mod.ts";
export type {
  Bindings,
  ConnectionInfo,
  ExecutionContext,
  JwtAlgorithm,
  JwtKey,
  UpgradedConnection,
} from "../../web/middleware/mod.ts";
