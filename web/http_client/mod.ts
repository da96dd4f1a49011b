/**
 * An HTTP client with connection pools, timeouts and limits.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export {
  type ClientTlsOptions,
  DEFAULT_HTTP_CLIENT_LIMITS,
  type Dialer,
  type DialOptions,
  type DialTarget,
  HttpClient,
  HttpClientError,
  type HttpClientErrorCode,
  type HttpClientLimits,
  type HttpClientOptions,
  type HttpClientRequestInit,
  type HttpClientResponse,
  type HttpClientStats,
  type Resolver,
} from "./http_client.ts";

// Types that the signatures above name.
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { UpgradedConnection } from "../handler.ts";
