/**
 * gRPC in both directions on the project's own HTTP/2: servers, clients and the four patterns of
 * calls, with the names of grpc-js.
 *
 * Left out: xDS, grpclb, the channelz protocol, hedging of streams, and Connect's GET requests.
 *
 * @example
 * ```ts
 * import { grpcClient, GrpcServer } from "@groundwork/std/rpc/grpc";
 * import { parseProto } from "@groundwork/std/rpc/protobuf";
 * import { assertEquals } from "@std/assert";
 *
 * const { Echo } = await parseProto(`syntax = "proto3";
 *   message Note { string text = 1; }
 *   service Echo { rpc Say(Note) returns (Note); }`);
 * await using server = await new GrpcServer().add(Echo, { say: (call) => call.request }).start({ port: 0 });
 * await using echo = grpcClient(Echo, `127.0.0.1:${server.port}`);
 * assertEquals(await echo.say({ text: "hi" }), { text: "hi" });
 * ```
 *
 * @module
 */
export { BalancedChannel, type BalancedChannelOptions } from "./balanced_channel.ts";
export {
  type ConnectivityState,
  type Connector,
  GrpcChannel,
  type GrpcChannelOptions,
  type ServerNameOptions,
} from "./channel.ts";
export {
  type ClientMethod,
  type GrpcClient,
  grpcClient,
  type GrpcClientOptions,
  type Requests,
  type ShapedMethod,
} from "./client.ts";
export type {
  CallOptions,
  ClientDuplexStream,
  ClientInterceptor,
  ClientReadableStream,
  OutgoingCall,
} from "./client_call.ts";
export { HealthImplementation, healthService, type ServingStatus } from "./health.ts";
export type { GrpcCorsOptions } from "./cors_options.ts";
export { DEFAULT_GRPC_LIMITS, GRPC_HTTP2_LIMITS, type GrpcLimits } from "./limits.ts";
export { Metadata, type MetadataInit, type MetadataValue } from "./metadata.ts";
export { ReflectionService, reflectionService, type ReflectionVersion } from "./reflection.ts";
export { type ReflectedServer, reflectServer } from "./reflection_client.ts";
export { type ErrorDetail, errorDetails, errorDetailType, richError } from "./rich_status.ts";
export {
  type Compression,
  GrpcServer,
  type GrpcServerOptions,
  type GrpcStartOptions,
  type ServiceHandlers,
} from "./server.ts";
export type {
  AuthContext,
  CallEvents,
  HandlerResult,
  MethodHandler,
  PipeDestination,
  SendUnaryData,
  ServerCall,
  ServerInterceptor,
} from "./server_call.ts";
export type { IsUntyped, MethodDefinition, Service, ServiceDefinition } from "./service.ts";
export type {
  HedgingPolicy,
  MethodConfig,
  RetryPolicy,
  ServiceConfig,
  StatusName,
} from "./service_config.ts";
export { GrpcError, status, type StatusCode, statusName, type StatusObject } from "./status.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../../_internal/trace/tracer.ts";
export type {
  BalancePolicy,
  Candidate,
  CircuitBreakerOptions,
  EncodeOptions,
  Endpoint,
  OutlierEjectionOptions,
  RpcServerStats,
} from "../internal.ts";
export type { MethodStats, PickContext } from "../internal.ts";
export type {
  DecodeOptions,
  DescriptorProto,
  EnumDescriptorProto,
  EnumType,
  EnumValueDescriptorProto,
  Features,
  FIELD_TYPES,
  FieldDescriptorProto,
  FieldKind,
  FieldType,
  FileDescriptorProto,
  JsonReadOptions,
  JsonValue,
  JsonWriteOptions,
  MessageInit,
  MessageType,
  MethodDescriptorProto,
  MethodShape,
  MethodType,
  NumberRange,
  OneofDescriptorProto,
  OneofType,
  Options,
  ProtoFile,
  ProtoMessage,
  ProtoRegistry,
  ProtoSymbol,
  ServiceDescriptorProto,
  ServiceType,
  TextReadOptions,
  TextWriteOptions,
} from "../protobuf/mod.ts";
export type {
  ClientCertificate,
  ClientCertificateOptions,
  ERROR_CODES,
  ForwardedHeader,
  Handler,
  HeaderField,
  Http1Limits,
  Http2Client,
  Http2ClientStream,
  Http2ClientTls,
  Http2ErrorCode,
  Http2Limits,
  Http2RequestInit,
  Http2Response,
  Http2Stream,
  ProtocolHandler,
  ProtocolHost,
  QuicHost,
  QuicListener,
  QuicProtocol,
  ServeOptions,
  TlsOptions,
  UpgradedRequest,
} from "../../web/http2/mod.ts";
export type {
  Bindings,
  ConnectionInfo,
  ExecutionContext,
  UpgradedConnection,
} from "../../web/server/mod.ts";
