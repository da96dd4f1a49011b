/** The parts of `web` that other units of the package use. Users cannot import this file. */
export { unawaited } from "./_callbacks.ts";
export { DEFAULT_PORT, listen, passwordGuard } from "./_command_listen.ts";
export { asUsage } from "./_command_options.ts";
export { compose } from "./_compose.ts";
export { ownResponse } from "./_decoded_response.ts";
export { listOf, markStreaming, trimBlanks } from "./_headers.ts";
export { codingsOf, decode } from "./_inflate.ts";
export { IpRanges } from "./_ip_ranges.ts";
export { mountPrefixOf } from "./_mount.ts";
export { HEADERS, LIMITS, LIST, whole } from "./_options.ts";
export { encodeLocation, normalizePath, pathOf } from "./_path.ts";
export { methodLabel } from "./_request_labels.ts";
export { retryDelayMs } from "./_retry_delay.ts";
export { TrustedProxies } from "./_trusted_proxies.ts";
export { Context, type ContextHost, type Middleware } from "./context.ts";
export { parseCookies } from "./cookies.ts";
export type { ConnectionInfo, Handler, QuicProtocol, UpgradedConnection } from "./handler.ts";
export { HttpError, statusText } from "./http_error.ts";
