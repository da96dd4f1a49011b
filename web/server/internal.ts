/** The parts of `web/server` that other units of the package use. Users cannot import this file. */
export { lendingStreamOf, streamOf } from "./body_source.ts";
export { LazyRequest } from "./http1_request.ts";
export { responseOwning, withCheckedFields } from "./http1_response.ts";
export { HttpHost } from "./http_host.ts";
export { TakenStream } from "./taken_stream.ts";
export type { HttpServer, ServeConnectionOptions } from "./http1.ts";
export { DEFAULT_HTTP1_LIMITS } from "./http1_limits.ts";
