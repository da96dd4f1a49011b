/**
 * An HTTP server and application framework: routing, middleware, files, templates, rate limits,
 * metrics and tracing. HTTP/2 is `@groundwork/std/web/http2`; HTTP/3 is left out.
 *
 * Begin with these:
 *
 * - {@linkcode App} holds the routes and the middleware.
 * - {@linkcode serve} puts it on a port.
 * - {@linkcode Context} is a handler's request, and makes its response.
 * - {@linkcode validate} checks a request against schemas.
 * - {@linkcode HttpError} is an error with a status.
 *
 * @example
 * ```ts
 * import { App, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().get("/hello/:name", (c) => c.text(`Hello, ${c.param("name")}`));
 * await using server = serve({ port: 0 }, app);
 * assertEquals(await (await fetch(`${server.url}/hello/Ada`)).text(), "Hello, Ada");
 * ```
 *
 * @module
 */
export * from "./handler.ts";
export * from "./app.ts";
export type { AppOptions as CoreAppOptions } from "./app_options.ts";
export type * from "./request/app_request.ts";
export type * from "./response/types.ts";
export * from "./context.ts";
export { BodyWriter, type StreamSource } from "./response/body_writer.ts";
export { type ByteStream, fromNodeSocket, streamPair } from "../_internal/net/byte_stream.ts";
export * from "./http_error.ts";
export { statusText } from "./response/status_text.ts";
export * from "./multipart.ts";
export * from "./routing/path_params.ts";
export * from "./route_group.ts";
export * from "./routing/route_types.ts";
export * from "./router.ts";
export * from "./event_channel.ts";
export { MemoryChannelBackend } from "./memory_channel_backend.ts";
export type { LogChannelBackend } from "../_internal/channels/log_backend.ts";
export type { ChannelBackendOptions } from "../_internal/channels/types.ts";
export { formatSseEvent, type SseEvent, type SseOptions, SseStream } from "./sse.ts";
export type * from "./client.ts";
export { client } from "./traced_client.ts";
export { contentDisposition } from "./response/content_disposition.ts";
export { type CookieOptions, formatCookie, parseCookies } from "./cookies.ts";
export {
  consoleLog,
  formatJsonLog,
  formatTextLog,
  type Log,
  type LogEntry,
  type NativeLogEntry,
} from "../_internal/log.ts";
export * from "./failures/unhandled.ts";
export * from "./server/mod.ts";
export * from "./http_client/mod.ts";
export * from "./websocket/mod.ts";
export * from "./middleware/mod.ts";
export * from "./static/mod.ts";
export * from "./template/mod.ts";
export * from "./rate_limit/mod.ts";
export * from "./telemetry/mod.ts";
export * from "./proxy/mod.ts";

// Some of the entries above export only the types of these classes.
export { Context } from "./context.ts";
export { Span, Tracer } from "./telemetry/mod.ts";
