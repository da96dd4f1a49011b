/** The parts of `web/middleware` that other units of the package use. Users cannot import this file. */
export { basicAuth } from "./basic_auth.ts";
export { bearerAuth } from "./bearer_auth.ts";
export { bodyLimit } from "./body_limit.ts";
export { compress, type CompressOptions } from "./compress.ts";
export { accessLogEntry, formatAccessLog } from "./logger.ts";
export { redirectToHttps } from "./redirect_to_https.ts";
