/**
 * The application with `HttpError` and the types of handlers, for edge runtimes, service workers and
 * other bundles. It needs only Web APIs.
 *
 * @module
 */
export { App, CoreApp, type ErrorHandler } from "../app.ts";
export type { AppOptions, AppOptions as CoreAppOptions } from "../app_options.ts";
export { HttpError, type HttpErrorInit, type HttpErrorOptions } from "../http_error.ts";
export type {
  Context,
  ContextHost,
  HeaderMode,
  HeaderRecord,
  Middleware,
  MiddlewareResult,
  Next,
  PlainResponse,
  ResponseHeaders,
  RouteHandler,
  StatusOrInit,
  StatusResponse,
} from "../context.ts";
export type { Bindings, ConnectionInfo, ExecutionContext } from "../handler.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ForwardedHeader } from "../request/trusted_proxies.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { AppRequest, ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
export type { BodyWriter, StreamSource } from "../response/body_writer.ts";
export type { JsonResponse } from "../response/types.ts";
export type { CookieOptions } from "../cookies.ts";
export type { UpgradedConnection } from "../handler.ts";
export type {
  Flat,
  JoinedPathParams,
  NamedParam,
  PathParams,
  SegmentParams,
  SegmentsParams,
  WithoutConstraints,
} from "../routing/path_params.ts";
export type { RouteGroup } from "../route_group.ts";
export type {
  EitherMiddleware,
  Joinable,
  JoinedPattern,
  JoinedRoutes,
  RouteMethod,
  RouteRecord,
  TypedHandler,
  WithRoute,
} from "../routing/route_types.ts";
export type { RouterOptions } from "../routing/route_set.ts";
export type { SseEvent, SseOptions, SseStream } from "../sse.ts";
export type { CacheRule, CacheRuleFile, ServeFileOptions } from "../static/types.ts";
export type {
  WebSocketCompression,
  WebSocketLimits,
  WebSocketMessage,
  WebSocketServerOptions,
} from "../websocket/types.ts";
export type { WebSocketClosed, WebSocketConnection } from "../websocket/websocket_connection.ts";
