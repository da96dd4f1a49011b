import { checkLimits } from "../../_internal/options.ts";
import { DEFAULT_HTTP2_LIMITS } from "../http2/http2_limits.ts";

/**
 * Bounds on what the other end of a connection may make this one hold, do or wait for. They have the
 * names and defaults of HTTP/2's. Flow control is the runtime's, and has no limits here.
 */
export interface Http3Limits {
  /** Requests that a client may have open at a time. @default {128} */
  streams: number;
  /** The fields of one message in bytes, each counted with 32 more; a server responds 431 beyond. @default {65536} */
  headerBytes: number;
  /** The body of a request in bytes; 413 beyond. @default {104857600} */
  bodyBytes: number;
  /** Requests that a client may cancel or leave incomplete. @default {500} */
  resets: number;
  /** The rate at which that allowance refills, per second. @default {50} */
  resetsPerSecond: number;
  /** Frames and streams that carry nothing. Each request and each frame of data forgives ten. @default {1000} */
  idleFrames: number;
  /** The rate at which that allowance refills, per second. @default {100} */
  idleFramesPerSecond: number;
  /** Time for a client's handshake, and for the head of a request, in milliseconds. @default {15000} */
  headTimeoutMs: number;
  /** Time without a request after which the connection is closed, in milliseconds. @default {60000} */
  idleTimeoutMs: number;
  /** Time without a byte while a handler awaits a body, in milliseconds; 408 beyond. @default {15000} */
  bodyTimeoutMs: number;
  /**
   * How long a client may go without reading any of a response, in milliseconds.
   *
   * @default {120000}
   */
  stallTimeoutMs: number;
  /** Time without a packet after which the peer is pinged, in milliseconds. QUIC drops a silent connection. @default {10000} */
  keepaliveMs: number;
  /**
   * Time for the reply to a keepalive ping, in milliseconds. After that, the connection is closed.
   *
   * @default {20000}
   */
  keepaliveTimeoutMs: number;
  /**
   * Time after which a server sends GOAWAY, in milliseconds, so that clients rebalance.
   *
   * @default {Infinity}
   */
  maxAgeMs: number;
  /** Time for the requests in flight after `maxAgeMs`, in milliseconds. @default {Infinity} */
  maxAgeGraceMs: number;
  /**
   * Time for a connection's other requests after a response has failed half-way, in milliseconds.
   * Closing the connection is the only way to report that failure. @default {5000}
   */
  failureGraceMs: number;
}

const SHARED = DEFAULT_HTTP2_LIMITS;

/** The {@linkcode Http3Limits} that hold unless others are given. */
export const DEFAULT_HTTP3_LIMITS: Readonly<Http3Limits> = {
  streams: SHARED.streams,
  headerBytes: SHARED.headerBytes,
  bodyBytes: SHARED.bodyBytes,
  resets: SHARED.resets,
  resetsPerSecond: SHARED.resetsPerSecond,
  idleFrames: SHARED.idleFrames,
  idleFramesPerSecond: SHARED.idleFramesPerSecond,
  headTimeoutMs: SHARED.headTimeoutMs,
  idleTimeoutMs: SHARED.idleTimeoutMs,
  bodyTimeoutMs: SHARED.bodyTimeoutMs,
  stallTimeoutMs: SHARED.stallTimeoutMs,
  keepaliveMs: 10_000,
  keepaliveTimeoutMs: SHARED.keepaliveTimeoutMs,
  maxAgeMs: SHARED.maxAgeMs,
  maxAgeGraceMs: SHARED.maxAgeGraceMs,
  failureGraceMs: 5_000,
};

/**
 * Completes limits with the defaults.
 *
 * @throws {RangeError} If one is unknown or not a positive number.
 */
export function completeLimits(given: Partial<Http3Limits> = {}): Http3Limits {
  return checkLimits("the limits of HTTP/3", DEFAULT_HTTP3_LIMITS, given, {
    error: (message) => new RangeError(message),
  });
}
