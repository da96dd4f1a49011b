/** The reply codes of AMQP 0-9-1, by the lower-case names of its constants. */
export const REPLY_CODES = {
  no_route: 312,
  connection_forced: 320,
  access_refused: 403,
  not_found: 404,
  resource_locked: 405,
  precondition_failed: 406,
  frame_error: 501,
  syntax_error: 502,
  command_invalid: 503,
  channel_error: 504,
  unexpected_frame: 505,
  resource_error: 506,
  not_allowed: 530,
  not_implemented: 540,
  internal_error: 541,
} as const;

/** The name of an AMQP reply code. */
export type AmqpErrorCode =
  | "no_route"
  | "connection_forced"
  | "access_refused"
  | "not_found"
  | "resource_locked"
  | "precondition_failed"
  | "frame_error"
  | "syntax_error"
  | "command_invalid"
  | "channel_error"
  | "unexpected_frame"
  | "resource_error"
  | "not_allowed"
  | "not_implemented"
  | "internal_error";

/** An operation on a queue or an exchange has failed. A client gets the same code and text. */
export class AmqpError extends Error {
  /** `AmqpError`. */
  override readonly name = "AmqpError";
  /** The protocol's name for the failure, such as `not_found`. */
  readonly code: AmqpErrorCode;

  /** Makes an error. */
  constructor(code: AmqpErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Tells whether an error closes only its channel; the others close the connection. */
export function isChannelError(error: unknown): error is AmqpError {
  return error instanceof AmqpError && REPLY_CODES[error.code] >= 400 &&
    REPLY_CODES[error.code] < 500;
}

/** Names a queue or an exchange as RabbitMQ does, since clients match on its error texts. */
export function describe(kind: string, { vhost, name }: { vhost: string; name: string }): string {
  return `${kind} '${name}' in vhost '${vhost}'`;
}

/** Makes the error for a queue or an exchange that does not exist. */
export function notFound(kind: string, vhost: string, name: string): AmqpError {
  return new AmqpError("not_found", `no ${describe(kind, { vhost, name })}`);
}
