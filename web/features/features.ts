/**
 * The optional parts of an application. An `App` has all of them. A `CoreApp` imports none, and gets some
 * from middleware, so that its bundle holds only what the program uses.
 */
import type { Compile, RouterOptions } from "../routing/route_set.ts";
import type { RouteTable } from "../routing/route_table.ts";
import type { ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
import type { StreamSource } from "../response/body_writer.ts";
import type { Context, ContextHost, HeaderMode, Middleware, RouteHandler } from "../context.ts";
import type { CookieOptions } from "../cookies.ts";
import type { ConnectionInfo } from "../handler.ts";
import type { SseOptions } from "../sse.ts";
import type { ServeFileOptions } from "../static/types.ts";
import type { WebSocketServerOptions } from "../websocket/types.ts";
import type { WebSocketConnection } from "../websocket/websocket_connection.ts";
import type { Deadline } from "./deadline.ts";

/** Notices a client that leaves before it has the whole response. */
export interface ClientWatch {
  /** Returns a signal that aborts when the client leaves. */
  signalOf(request: Request): AbortSignal;
  /** Returns the response to send in place of the given one. */
  watch(response: Response): Response;
}

/** The private state of a context that a feature needs to make a response. */
export interface Exchange {
  readonly request: Request;
  readonly info: ConnectionInfo;
  /** Aborts when the client is gone, whatever the deadline. */
  signal(): AbortSignal;
  /** The value that `c.header()` gave a header. */
  chosen(name: string): string | undefined;
  report(error: unknown): void;
}

/** Warns of middleware that misses its routes. */
export interface GuardWatch {
  noteUse(table: RouteTable, entry: Middleware, prefix: string): void;
  noteRoute(table: RouteTable, method: string, pattern: string, handler: RouteHandler): void;
  /** Judges what was noted since the last call. Called once the routes are complete. */
  check(table: RouteTable): void;
}

/** A header that was set on a context. */
export interface StagedHeader {
  readonly name: string;
  readonly value: string;
  readonly mode: HeaderMode;
}

/** Reads and writes cookies. The host signs them, unless the jar has keys of its own. */
export interface CookieJar {
  parse(request: Request): Map<string, string>;
  read(
    cookies: Map<string, string>,
    name: string,
    options: CookieOptions,
    host: ContextHost,
  ): string | undefined;
  format(
    name: string,
    value: string,
    options: CookieOptions,
    context: Context,
    host: ContextHost,
  ): string;
  /** Returns a test for the headers that a new `Set-Cookie` does not replace. */
  staysBeside(cookie: string): (header: StagedHeader) => boolean;
  /** The `Set-Cookie` headers of a response. */
  headersOf(response: Response | undefined): StagedHeader[];
}

/**
 * The parts that an application or a request has.
 *
 * @internal
 */
export interface Features {
  // The methods that need these throw without them.
  cookies?: CookieJar;
  parseBody?(request: Request, options: ParseBodyOptions): Promise<ParsedBody>;
  stream?(source: StreamSource, exchange: Exchange): ReadableStream<Uint8Array>;
  sse?(source: Parameters<Context["sse"]>[0], options: SseOptions, exchange: Exchange): Response;
  /** Also finishes `Suspense` and `css`, which an element's `toString()` leaves open. */
  renderHono?(element: { isEscaped: true }): string | Promise<string>;
  contentDisposition?(type: "attachment", filename?: string): string;
  file?(path: string, options: ServeFileOptions | undefined, exchange: Exchange): Promise<Response>;
  closerDeadline?(current: Deadline | undefined, timeoutMs: number): Deadline;
  webSocketRoute?(
    pattern: string,
    handler: (socket: WebSocketConnection, context: Context) => unknown,
    options: WebSocketServerOptions,
  ): RouteHandler;

  // Without these, the core takes a plainer way.
  compilerFor?(strategy?: RouterOptions["matcher"]): Compile;
  /** Applies what a trusted proxy says of the client. */
  forwarded?(request: Request, info: ConnectionInfo): [Request, ConnectionInfo];
  keepBody?(request: Request): Request;
  inflated?(request: Request): Request;
  withUrl?(request: Request, url: string): Request;
  markReplacement?(request: Request, replaced: Request): void;
  watchDisconnect?(info: ConnectionInfo): ClientWatch | undefined;
  guards?: GuardWatch;
  /** Is told of each request that has found its route. */
  onRoute?(context: Context): void;
  finishUpgrade?(context: Context, response: Response): Response;
  /** Finds the length of a body that `HEAD` drops. */
  headOf?(response: Response): Promise<Response> | undefined;
}

/** The features of a context that no application made. Loading `App` fills them in. */
export const handMadeFeatures: Features = {};

/** Throws the error for a method whose feature is missing, with the middleware that adds it. */
export function lacks(method: string, middleware?: string): never {
  const advice = middleware === undefined ? "use App" : `add the middleware ${middleware}()`;
  throw new TypeError(`Cannot use ${method} in a CoreApp: ${advice}`);
}

/** Makes a middleware that gives requests some features. */
export function adding(features: Features): Middleware {
  return (c, next) => {
    c.features = { ...c.features, ...features };
    return next();
  };
}
