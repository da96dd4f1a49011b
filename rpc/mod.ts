/**
 * Remote procedure calls between TypeScript programs. A client needs only the service's type.
 *
 * Begin with these:
 *
 * - {@linkcode RpcServer} serves the methods of your objects.
 * - {@linkcode RpcClient} calls them over one connection.
 * - {@linkcode HttpRpcClient} calls them with one request each, also from a browser.
 * - {@linkcode CallVariable} gives methods a value such as the logged-in user.
 * - {@linkcode RpcError} is a failed call; a method's own error is a {@linkcode RemoteError}.
 *
 * Left out: calls from server to client, compression, and clients in other languages (use `rpc/grpc` for those).
 *
 * @example
 * ```ts
 * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const Text = { upper: (text: string) => text.toUpperCase() };
 * await using server = await RpcServer.start({ port: 0, services: { Text } });
 * await using client = await RpcClient.connect(server.url);
 * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
 * ```
 *
 * @module
 */
export { CborSimple, CborTag } from "./cbor.ts";
export {
  type BaseRpcClient,
  type BaseRpcClientOptions,
  type CallOptions,
  type DialOptions,
  RpcClient,
  type RpcClientOptions,
  type RpcClientStats,
} from "./client.ts";
export {
  cborCodec,
  type CodecMessage,
  jsonCodec,
  messagePackCodec,
  type RpcCodec,
  type StandaloneCodec,
  strictCodec,
} from "./codec.ts";
export { CodecError } from "./codec_error.ts";
export { CallVariable } from "./call_variable.ts";
export { callContext, type RpcContext } from "./context.ts";
export { HttpRpcClient, type HttpRpcClientOptions } from "./http/client.ts";
export { RpcHandler } from "./http/handler.ts";
export {
  logCalls,
  type RpcCallEntry,
  type RpcClientInterceptor,
  type RpcClientRequest,
  type RpcServerInterceptor,
} from "./interceptors.ts";
export { DEFAULT_RPC_SERVER_LIMITS, type RpcServerLimits } from "./limits.ts";
export { MessagePackExtension } from "./message_pack.ts";
export { EventFeed, type EventFeedOptions, type FeedEvent } from "./event_feed.ts";
export { NotHereError } from "./not_here_error.ts";
export { shutdownSignal } from "./shutdown_signal.ts";
export { subscribe, type SubscribeOptions } from "./subscribe.ts";
export type { Remote, RemoteArgument, RemoteObject, RemoteResult } from "./remote.ts";
export type { RequestConnection } from "./request_connection.ts";
export { type CallOwner, RpcCall } from "./rpc_call.ts";
export { RemoteError, RpcError, type RpcErrorCode, type RpcIssue } from "./rpc_error.ts";
export { RpcTarget } from "./rpc_target.ts";
export {
  type ArgumentsSchema,
  type MethodStats,
  type RegisterOptions,
  type RpcListenOptions,
  type RpcLogEntry,
  RpcServer,
  type RpcServerOptions,
  type RpcServerStats,
  type RpcStream,
} from "./server.ts";
export { fromMessagePort, fromWebSocket, type MessageSocket } from "./transports.ts";
export {
  type BalancePolicy,
  type Candidate,
  consistentHash,
  leastLoaded,
  type PickContext,
  powerOfTwo,
  type Random,
  random,
  roundRobin,
  weighted,
  zoneAware,
} from "./balance.ts";
export {
  type BalancedCallOptions,
  BalancedClient,
  type BalancedClientOptions,
  type HedgingOptions,
} from "./balanced_client.ts";
export type { CircuitBreakerOptions } from "./circuit_breaker.ts";
export { type Endpoint, type Resolver } from "./endpoint.ts";
export type { OutlierEjectionOptions } from "./outlier_ejection.ts";
export {
  DEFAULT_RPC_REGISTRY_LIMITS,
  RpcRegistry,
  type RpcRegistryLimits,
  type RpcRegistryOptions,
  type RpcRegistryStats,
  type ServiceEndpoints,
} from "./registry.ts";
export {
  registerEndpoint,
  type RegisterEndpointOptions,
  type Registration,
  type RegistryClientOptions,
  registryResolver,
  type RegistryResolverOptions,
} from "./registry_client.ts";
export { dnsResolver, type DnsResolverOptions, fileResolver, staticResolver } from "./resolvers.ts";
export type { BackoffOptions, RetryBudgetOptions } from "./retry.ts";
export {
  protobufCodec,
  type ProtobufMessageType,
  type ProtobufMethodType,
  type ProtobufServiceType,
} from "./protobuf_codec.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
export type { Log, LogEntry } from "../_internal/log.ts";
export type { ByteStream } from "../_internal/net/byte_stream.ts";
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../_internal/net/server_tls.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "../_internal/standard_schema.ts";
export type { Clock, Timer } from "../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../_internal/trace/tracer.ts";
