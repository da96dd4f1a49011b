/**
 * Calls that each travel as one request: a fetch handler and its typed client. Both use only Web
 * APIs, so they also run in browsers and on Cloudflare Workers.
 *
 * @example
 * ```ts
 * import { RpcHandler } from "@groundwork/std/rpc/http";
 *
 * export default new RpcHandler({ services: { Text: { hello: () => "Hello" } } });
 * ```
 *
 * @module
 */
export { CallVariable } from "../call_variable.ts";
export { cborCodec, jsonCodec, messagePackCodec, strictCodec } from "../codec.ts";
export { CodecError } from "../codec_error.ts";
export { callContext, type RpcContext } from "../context.ts";
export type { RpcLogEntry, RpcServerOptions } from "../core/server_options.ts";
export { logCalls, type RpcClientInterceptor, type RpcServerInterceptor } from "../interceptors.ts";
export { NotHereError } from "../not_here_error.ts";
export type { Remote } from "../remote.ts";
export { RemoteError, RpcError, type RpcErrorCode, type RpcIssue } from "../rpc_error.ts";
export { acceptBatches } from "./accept_batches.ts";
export { HttpRpcClient, type HttpRpcClientOptions } from "./client.ts";
export { RpcHandler } from "./handler.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { LogEntry } from "../../_internal/log.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "../../_internal/standard_schema.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../../_internal/trace/tracer.ts";
export type { CallOptions } from "../calls/caller.ts";
export type { MethodStats, RpcServerStats } from "../calls/latencies.ts";
export type { ArgumentsSchema, RegisterOptions } from "../calls/methods.ts";
export type { CodecMessage, RpcCodec, StandaloneCodec } from "../codec.ts";
export type { RpcCallEntry, RpcClientRequest } from "../interceptors.ts";
export type { RpcServerLimits } from "../limits.ts";
export type { RemoteArgument, RemoteObject, RemoteResult } from "../remote.ts";
export type { RpcCall } from "../rpc_call.ts";
export type { RpcTarget } from "../rpc_target.ts";
