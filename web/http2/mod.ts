/**
 * HTTP/2 (RFC 9113) and HPACK (RFC 7541) written from scratch: a server for `serve()`, a client, and
 * the streams below both for protocols such as gRPC.
 *
 * @module
 */
export type { ByteStream } from "../byte_stream.ts";
export type {
  ConnectionInfo,
  Handler,
  ProtocolHandler,
  ProtocolHost,
  UpgradedConnection,
  UpgradedRequest,
} from "../handler.ts";
export * from "./acme.ts";
export * from "./client.ts";
export * from "./hpack.ts";
export * from "./http2_error.ts";
export { DEFAULT_HTTP2_LIMITS, type Http2Limits } from "./http2_limits.ts";
export * from "./server.ts";
export * from "./stream.ts";
export * from "./tls_server.ts";
