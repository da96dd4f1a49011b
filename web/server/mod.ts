/**
 * The HTTP/1.1 server, for any fetch handler.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export {
  HttpServer,
  type HttpServerStats,
  ListenError,
  serve,
  serveConnection,
  type ServeConnectionOptions,
  type ServeOptions,
  type ServeUnixOptions,
  type TlsOptions,
} from "./http1.ts";
export { HttpWorkers, type ServeWorkersOptions } from "./http_workers.ts";
export type { ConnectionInfo, Handler } from "../handler.ts";
export { workerData } from "./worker_data.ts";
export { DEFAULT_HTTP1_LIMITS, type Http1Limits } from "./http1_limits.ts";
export { CertificateError, type TlsFiles } from "../../_internal/net/server_tls.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../../_internal/trace/tracer.ts";
export type {
  Bindings,
  ExecutionContext,
  ProtocolHandler,
  ProtocolHost,
  QuicHost,
  QuicListener,
  QuicProtocol,
  UpgradedConnection,
  UpgradedRequest,
} from "../handler.ts";
export type { ForwardedHeader } from "../request/trusted_proxies.ts";
