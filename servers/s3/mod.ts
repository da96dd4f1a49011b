/**
 * An object store with the API of Amazon S3: buckets, objects, versions, multipart uploads and
 * Signature Version 4. See {@linkcode S3Server}.
 *
 * @module
 */
export type { S3Stats } from "./handler.ts";
export { DEFAULT_S3_LIMITS, type S3Flavor, type S3Limits, type S3Options } from "./options.ts";
export { S3Server, type S3ServerOptions } from "./server.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { TlsOptions } from "../../web/server/mod.ts";
