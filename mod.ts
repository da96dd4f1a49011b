/**
 * Eight Deno modules for back ends in the style of `@std`, and servers built on them that run your
 * project's tests unchanged, in parallel and without Docker.
 *
 * Import each module by itself, such as `@groundwork/std/web`. This entry has only the few things
 * that most programs use.
 *
 * @example
 * ```ts
 * import { App, serve } from "@groundwork/std";
 *
 * const app = new App();
 * app.get("/", (c) => c.text("Hello"));
 * await using server = serve({ port: 0, hostname: "127.0.0.1" }, app.fetch);
 * console.log(await (await fetch(server.url)).text());
 * ```
 *
 * @module
 */
export { App, serve } from "./web/mod.ts";
export { CodedError, type ErrorKind } from "./_internal/coded_error.ts";
export { ManualClock } from "./_internal/manual_clock.ts";
export type { Clock, Timer } from "./_internal/time.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "./_internal/log.ts";
export type { ByteStream } from "./_internal/net/byte_stream.ts";
export type { TlsFiles } from "./_internal/net/server_tls.ts";
export type { Attributes, Span, SpanKind } from "./_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "./_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "./_internal/trace/tracer.ts";
export type {
  AppRequest,
  BodyWriter,
  CacheRule,
  CacheRuleFile,
  Context,
  ContextHost,
  CookieOptions,
  ErrorHandler,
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
  WebSocketConnection,
  WebSocketLimits,
  WebSocketMessage,
  WebSocketServerOptions,
  WithoutConstraints,
  WithRoute,
} from "./web/mod.ts";
export type {
  Bindings,
  ConnectionInfo,
  ExecutionContext,
  ForwardedHeader,
  Handler,
  Http1Limits,
  HttpServer,
  HttpServerStats,
  HttpWorkers,
  ProtocolHandler,
  ProtocolHost,
  QuicHost,
  QuicListener,
  QuicProtocol,
  ServeConnectionOptions,
  ServeOptions,
  ServeUnixOptions,
  ServeWorkersOptions,
  TlsOptions,
  UpgradedConnection,
  UpgradedRequest,
} from "./web/server/mod.ts";
