/**
 * The retries, limits and variables of an exporter. The sources are OTLP's "OTLP/HTTP Response" and
 * the specification's "OpenTelemetry Protocol Exporter".
 */

/** The kinds of data that are sent. */
export const SIGNALS = ["traces", "metrics"] as const;

export type Signal = typeof SIGNALS[number];

/** The statuses after which a batch is sent again, as it is after a lost connection. */
export const RETRYABLE_STATUSES: readonly number[] = [429, 502, 503, 504];

/** The redirects that are followed. The others turn a POST into a GET. */
export const REDIRECT_STATUSES: readonly number[] = [307, 308];

export const OTLP_LIMITS = {
  batchSpans: 512,
  retries: 5,
  timeoutMs: 10_000,
  /** The sum of the pauses of a batch that begins after `close()`, so that a program ends soon. */
  closingPausesMs: 2_000,
  redirects: 5,
  replyBytes: 65_536,
  messageLength: 500,
} as const;

/** Each name follows `OTEL_EXPORTER_OTLP_`, or for one signal `OTEL_EXPORTER_OTLP_TRACES_` and so on. */
export const VARIABLES = {
  url: "ENDPOINT",
  headers: "HEADERS",
  timeoutMs: "TIMEOUT",
  compression: "COMPRESSION",
  protocol: "PROTOCOL",
} as const;

/** The variables that have no effect, and so cause a warning. */
export const IGNORED_VARIABLES: readonly string[] = [
  "CERTIFICATE",
  "CLIENT_KEY",
  "CLIENT_CERTIFICATE",
];
