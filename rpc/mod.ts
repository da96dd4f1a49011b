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
export { CborSimple, CborTag, decodeCbor, encodeCbor } from "./cbor.ts";
export * from "./client.ts";
export {
  cborCodec,
  type CodecMessage,
  jsonCodec,
  messagePackCodec,
  type RpcCodec,
  type StandaloneCodec,
  strictCodec,
} from "./codec.ts";
export { classCodec } from "./class_codec.ts";
export * from "./codec_error.ts";
export { CallVariable } from "./call_variable.ts";
export { callContext, type RpcContext } from "./context.ts";
export { HttpRpcClient, type HttpRpcClientOptions } from "./http/client.ts";
export { RpcHandler } from "./http/handler.ts";
export * from "./interceptors.ts";
export { DEFAULT_RPC_SERVER_LIMITS, type RpcServerLimits } from "./limits.ts";
export {
  decodeMessagePack,
  encodeMessagePack,
  type MessagePackDecodeOptions,
  MessagePackExtension,
} from "./message_pack.ts";
export { EventFeed, type EventFeedOptions, type FeedEvent } from "./event_feed.ts";
export { NotHereError } from "./not_here_error.ts";
export { shutdownSignal } from "./shutdown_signal.ts";
export { subscribe, type SubscribeOptions } from "./subscribe.ts";
export * from "./remote.ts";
export { type CallOwner, RpcCall } from "./rpc_call.ts";
export * from "./rpc_error.ts";
export * from "./rpc_target.ts";
export * from "./server.ts";
export * from "./transports.ts";
export * from "./balance.ts";
export * from "./balanced_client.ts";
export * from "./circuit_breaker.ts";
export { type Endpoint, type Resolver } from "./endpoint.ts";
export * from "./outlier_ejection.ts";
export * from "./registry.ts";
export * from "./registry_client.ts";
export { dnsResolver, type DnsResolverOptions, fileResolver, staticResolver } from "./resolvers.ts";
export * from "./retry.ts";
export * from "./protobuf_codec.ts";
export type { EncodeOptions, PreserveOptions } from "./codecs/shared_buffer.ts";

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
export type { App, Context, ErrorHandler } from "../web/app.ts";
export type {
  AppRequest,
  BodyWriter,
  CacheRule,
  CacheRuleFile,
  ContextHost,
  CookieOptions,
  CoreApp,
  EitherMiddleware,
  Flat,
  HeaderMode,
  HeaderRecord,
  Joinable,
  JoinedPathParams,
  JoinedPattern,
  JoinedRoutes,
  JsonResponse,
  Middleware,
  MiddlewareResult,
  NamedParam,
  Next,
  ParseBodyOptions,
  ParsedBody,
  PathParams,
  PlainResponse,
  ResponseHeaders,
  RouteGroup,
  RouteHandler,
  RouteMethod,
  RouteRecord,
  SegmentParams,
  SegmentsParams,
  ServeFileOptions,
  SseEvent,
  SseOptions,
  SseStream,
  StatusOrInit,
  StatusResponse,
  StreamSource,
  TypedHandler,
  WebSocketClosed,
  WebSocketCompression,
  WebSocketLimits,
  WebSocketMessage,
  WebSocketServerOptions,
  WithoutConstraints,
  WithRoute,
} from "../web/core/mod.ts";
export type {
  Bindings,
  ExecutionContext,
  ForwardedHeader,
  Handler,
  Http1Limits,
  ProtocolHandler,
  ProtocolHost,
  QuicHost,
  QuicListener,
  QuicProtocol,
  ServeOptions,
  TlsOptions,
  UpgradedConnection,
  UpgradedRequest,
} from "../web/server/mod.ts";
export type { ConnectionInfo, WebSocketConnection } from "../web/websocket/internal.ts";
