/** The error codes of RFC 9114, section 8.1, and RFC 9204, section 6. */
const NUMBERS: Partial<Record<Http3ErrorCode, number>> = {
  no_error: 0x100,
  general_protocol_error: 0x101,
  internal_error: 0x102,
  stream_creation_error: 0x103,
  closed_critical_stream: 0x104,
  frame_unexpected: 0x105,
  frame_error: 0x106,
  excessive_load: 0x107,
  id_error: 0x108,
  settings_error: 0x109,
  missing_settings: 0x10a,
  request_rejected: 0x10b,
  request_cancelled: 0x10c,
  request_incomplete: 0x10d,
  message_error: 0x10e,
  connect_error: 0x10f,
  version_fallback: 0x110,
  qpack_decompression_failed: 0x200,
  qpack_encoder_stream_error: 0x201,
  qpack_decoder_stream_error: 0x202,
};

/**
 * Why a request or a connection failed: the protocol's error codes in lower case and without `H3_`,
 * `connection_lost` where there was no code, and `unsupported` where the runtime has no QUIC.
 */
export type Http3ErrorCode =
  | "no_error"
  | "general_protocol_error"
  | "internal_error"
  | "stream_creation_error"
  | "closed_critical_stream"
  | "frame_unexpected"
  | "frame_error"
  | "excessive_load"
  | "id_error"
  | "settings_error"
  | "missing_settings"
  | "request_rejected"
  | "request_cancelled"
  | "request_incomplete"
  | "message_error"
  | "connect_error"
  | "version_fallback"
  | "qpack_decompression_failed"
  | "qpack_encoder_stream_error"
  | "qpack_decoder_stream_error"
  | "connection_lost"
  | "unsupported";

/** Options of an {@linkcode Http3Error}. */
export interface Http3ErrorOptions extends ErrorOptions {
  /** Whether the error came from the peer. */
  remote?: boolean;
}

/** A request or a connection that failed. */
export class Http3Error extends Error {
  /** `Http3Error`. */
  override readonly name = "Http3Error";
  /** The error code. */
  readonly code: Http3ErrorCode;
  /** Whether the peer sent the error, rather than this end found it. */
  readonly remote: boolean;
  /** Whether the server has certainly not acted on the request, so that it can be sent again. */
  readonly unprocessed: boolean;

  /** Makes an error. */
  constructor(code: Http3ErrorCode, message: string, options: Http3ErrorOptions = {}) {
    super(message, options);
    this.code = code;
    this.remote = options.remote ?? false;
    this.unprocessed = code === "request_rejected";
  }
}

/** The code with this number. Unknown ones count as `no_error`: RFC 9114, section 8. */
export function errorCodeOf(number: number): Http3ErrorCode {
  const found = Object.entries(NUMBERS).find(([, known]) => known === number);
  return found?.[0] as Http3ErrorCode | undefined ?? "no_error";
}

/** The number of a code. */
export function errorNumberOf(code: Http3ErrorCode): number {
  return NUMBERS[code] ?? NUMBERS.internal_error!;
}
