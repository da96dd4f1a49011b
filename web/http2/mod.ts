/**
 * HTTP/2 (RFC 9113) and HPACK (RFC 7541) written from scratch: a server for `serve()`, a client, and
 * the streams below both for protocols such as gRPC. Server push and priorities are left out.
 *
 * @example
 * ```ts
 * import { serve } from "@groundwork/std/web";
 * import { http2, Http2Client } from "@groundwork/std/web/http2";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = serve({ port: 0, http2: http2() }, () => new Response("hello"));
 * await using client = await Http2Client.connect(server.url);
 * assertEquals(await (await client.fetch("/")).text(), "hello");
 * ```
 *
 * @module
 */
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type {
  ConnectionInfo,
  Handler,
  ProtocolHandler,
  ProtocolHost,
  UpgradedConnection,
  UpgradedRequest,
} from "../handler.ts";
export { AcmeClient, AcmeError, type AcmeOptions, LETS_ENCRYPT } from "./acme.ts";
export {
  Http2Client,
  type Http2ClientOptions,
  type Http2ClientTls,
  type Http2RequestInit,
} from "./client.ts";
export {
  type HeaderField,
  HpackDecoder,
  type HpackDecoderOptions,
  HpackEncoder,
  secretField,
} from "./hpack.ts";
export {
  ERROR_CODES,
  errorCodeOf,
  errorNumberOf,
  Http2Error,
  type Http2ErrorCode,
  type Http2ErrorOptions,
} from "./http2_error.ts";
export { DEFAULT_HTTP2_LIMITS, type Http2Limits } from "./http2_limits.ts";
export { http2, type Http2Options } from "./server.ts";
export type {
  Http2ClientStream,
  Http2Request,
  Http2Response,
  Http2ServerStream,
  Http2Stream,
} from "./stream.ts";
export {
  type ClientCertificate,
  clientCertificateOf,
  type ClientCertificateOptions,
  serveTls,
  type ServeTlsOptions,
  type TlsCertificate,
  TlsServer,
} from "./tls_server.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ServerTls, TlsClientChecks, TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../../_internal/trace/tracer.ts";
export type {
  Bindings,
  ExecutionContext,
  QuicHost,
  QuicListener,
  QuicProtocol,
} from "../handler.ts";
export type {
  HttpServerStats,
  ServeConnectionOptions,
  ServeOptions,
  TlsOptions,
} from "../server/http1.ts";
export type { Http1Limits } from "../server/http1_limits.ts";
export type { ForwardedHeader } from "../request/trusted_proxies.ts";
