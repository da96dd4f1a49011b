/**
 * HTTP/3 (RFC 9114) and QPACK (RFC 9204) on Deno's QUIC: a server for `serve()`, and a client. It
 * needs Deno's flag `--unstable-net`.
 *
 * @example
 * ```ts ignore
 * import { serve } from "@groundwork/std/web";
 * import { http3 } from "@groundwork/std/web/http3";
 *
 * const tls = { certFile: "cert.pem", keyFile: "key.pem" };
 * serve({ port: 443, tls, http3: http3() }, () => new Response("hello"));
 * ```
 *
 * @module
 */
export type { QuicHost, QuicListener, QuicProtocol } from "../handler.ts";
export {
  Http3Client,
  type Http3ClientOptions,
  type Http3ClientTls,
  type Http3RequestInit,
} from "./client.ts";
export { Http3Error, type Http3ErrorCode, type Http3ErrorOptions } from "./http3_error.ts";
export { DEFAULT_HTTP3_LIMITS, type Http3Limits } from "./http3_limits.ts";
export { http3, type Http3Options } from "./server.ts";

// Types that the signatures above name.
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type {
  Bindings,
  ConnectionInfo,
  ExecutionContext,
  Handler,
  ProtocolHost,
  UpgradedConnection,
} from "../handler.ts";
