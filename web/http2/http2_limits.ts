import {
  checkLimits,
  checkValue,
  type CustomRule,
  type OptionPolicy,
} from "../../_internal/options.ts";

/** Bounds on what the other end of a connection may make this one hold, do or wait for. */
export interface Http2Limits {
  /** Requests that a client may have open at a time. @default {128} */
  streams: number;
  /** The fields of one message in bytes, each counted with 32 more; a server responds 431 beyond. @default {65536} */
  headerBytes: number;
  /** CONTINUATION frames of one header block. @default {16} */
  continuationFrames: number;
  /** The body of a request that a fetch handler reads, in bytes; 413 beyond. @default {104857600} */
  bodyBytes: number;
  /** Bytes of one stream that are read ahead of the application; 65,535 at least. @default {262144} */
  streamWindowBytes: number;
  /** Bytes of all streams that are read ahead of the application; 65,535 at least. @default {1048576} */
  connectionWindowBytes: number;
  /** Output that waits for a slow peer before its next frames are read, in bytes. @default {262144} */
  outputBytes: number;
  /**
   * Streams that may be reset before their response is complete, whether by the peer or because of
   * its malformed messages.
   *
   * @default {500}
   */
  resets: number;
  /** The rate at which that allowance refills, per second. @default {50} */
  resetsPerSecond: number;
  /**
   * Frames that carry no request or data: PING, SETTINGS, PRIORITY, empty DATA, tiny WINDOW_UPDATE,
   * unknown ones. Each new stream and each frame of data forgives ten.
   *
   * @default {1000}
   */
  idleFrames: number;
  /** The rate at which that allowance refills, per second. @default {100} */
  idleFramesPerSecond: number;
  /** Time for the preface and the first SETTINGS, for the rest of a frame or header block, and for the acknowledgement of SETTINGS, in milliseconds. @default {15000} */
  headTimeoutMs: number;
  /** Time without a stream after which a server sends GOAWAY, in milliseconds. @default {60000} */
  idleTimeoutMs: number;
  /** Time without a byte while a fetch handler awaits a body, in milliseconds; 408 beyond. @default {15000} */
  bodyTimeoutMs: number;
  /** How long the peer may go without reading any output, in milliseconds. @default {30000} */
  writeTimeoutMs: number;
  /**
   * How long a client may go without reading any of a fetch handler's response, in milliseconds.
   *
   * @default {120000}
   */
  stallTimeoutMs: number;
  /**
   * Time without a byte from the peer after which it is pinged, in milliseconds.
   *
   * @default {Infinity}
   */
  keepaliveMs: number;
  /**
   * Time for the reply to a keepalive ping, in milliseconds. After that, the connection is closed.
   *
   * @default {20000}
   */
  keepaliveTimeoutMs: number;
  /**
   * The age at which a server sends GOAWAY on a connection, with 10% jitter, so that clients
   * rebalance.
   *
   * @default {Infinity}
   */
  maxAgeMs: number;
  /**
   * Time for the requests in flight after `maxAgeMs`, in milliseconds. They are then cut off.
   *
   * @default {Infinity}
   */
  maxAgeGraceMs: number;
}

/** The {@linkcode Http2Limits} that hold unless others are given. */
export const DEFAULT_HTTP2_LIMITS: Readonly<Http2Limits> = {
  streams: 128,
  headerBytes: 65_536,
  continuationFrames: 16,
  bodyBytes: 104_857_600,
  streamWindowBytes: 262_144,
  connectionWindowBytes: 1_048_576,
  outputBytes: 262_144,
  resets: 500,
  resetsPerSecond: 50,
  idleFrames: 1_000,
  idleFramesPerSecond: 100,
  headTimeoutMs: 15_000,
  idleTimeoutMs: 60_000,
  bodyTimeoutMs: 15_000,
  writeTimeoutMs: 30_000,
  stallTimeoutMs: 120_000,
  keepaliveMs: Infinity,
  keepaliveTimeoutMs: 20_000,
  maxAgeMs: Infinity,
  maxAgeGraceMs: Infinity,
};

const POLICY: OptionPolicy = { error: (message) => new RangeError(message) };
const WINDOW: CustomRule = {
  expected: "65535 or more",
  test: (value) => value as number >= 65_535,
};

/**
 * Completes limits with the defaults.
 *
 * @throws {RangeError} If one is unknown, no positive number, or a window below 65,535.
 */
export function completeLimits(given: Partial<Http2Limits> = {}): Http2Limits {
  const owner = "the limits of HTTP/2";
  const limits = checkLimits(owner, DEFAULT_HTTP2_LIMITS, given, POLICY);
  for (const name of ["streamWindowBytes", "connectionWindowBytes"] as const) {
    checkValue(owner, name, limits[name], WINDOW, POLICY);
  }
  return limits;
}
