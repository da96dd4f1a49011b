/**
 * Static files, with ranges and conditional requests.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export type { CacheRule, CacheRuleFile, ServeFileOptions } from "./types.ts";
export { defaultCacheRule } from "./cache_rule.ts";
export { FileChangedError, serveFile } from "./serve_file.ts";
export {
  type Listing,
  type ListingEntry,
  staticFiles,
  type StaticFilesOptions,
  type StaticHandler,
} from "./static.ts";

// Types that the signatures above name.
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { AppRequest, ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
export type { BodyWriter, StreamSource } from "../response/body_writer.ts";
export type {
  Context,
  HeaderMode,
  HeaderRecord,
  Next,
  PlainResponse,
  ResponseHeaders,
  StatusOrInit,
  StatusResponse,
} from "../context.ts";
export type { JsonResponse } from "../response/types.ts";
export type { CookieOptions } from "../cookies.ts";
export type { Bindings, ConnectionInfo, ExecutionContext, UpgradedConnection } from "../handler.ts";
export type { SseEvent, SseOptions, SseStream } from "../sse.ts";
