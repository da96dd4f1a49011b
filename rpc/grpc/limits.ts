import type { Http2Limits } from "../../web/http2/mod.ts";

/** Bounds on the messages of a call. */
export interface GrpcLimits {
  /** A message that is received, in bytes, before and after it is decompressed. @default {4194304} */
  receiveMessageBytes: number;
  /** A message that is sent, in bytes. @default {Infinity} */
  sendMessageBytes: number;
}

/** The {@linkcode GrpcLimits} that hold unless others are given: those of every gRPC library. */
export const DEFAULT_GRPC_LIMITS: Readonly<GrpcLimits> = {
  receiveMessageBytes: 4_194_304,
  sendMessageBytes: Infinity,
};

/** Where gRPC needs other limits than a website does: pass them to `http2()` beside `GrpcServer.onStream`. */
export const GRPC_HTTP2_LIMITS: Readonly<Partial<Http2Limits>> = {
  streams: 1_000,
  idleTimeoutMs: Infinity,
  // Room for the windows of all streams, so that those which nobody reads can't stall the others.
  connectionWindowBytes: 268_435_456,
  // Deadlines and hedging cancel calls as a matter of course.
  resets: 10_000,
  resetsPerSecond: 1_000,
};
