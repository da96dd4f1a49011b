/** The rules of options that several classes of this module take. */
import { checkLimits, type CustomRule, type OptionPolicy } from "../_internal/options.ts";

/** Every fault of a limit is a `RangeError`. */
const LIMITS_POLICY: OptionPolicy = { error: (message) => new RangeError(message) };

/**
 * Fills in the limits that were not given.
 *
 * @throws {RangeError} If a name is unknown or a value is not a positive number.
 */
export function limitsOf<Limits extends Record<keyof Limits, number>>(
  owner: string,
  defaults: Readonly<Limits>,
  given: Partial<Limits> | undefined,
): Limits {
  return checkLimits(`the limits of ${owner}`, defaults, given, LIMITS_POLICY);
}

export const FUNCTIONS: CustomRule = {
  expected: "an array of functions",
  test: (value) => Array.isArray(value) && value.every((item) => typeof item === "function"),
};

export const CODECS: CustomRule = {
  expected: "an array of codecs",
  test: (value) => Array.isArray(value) && value.every((codec) => typeof codec?.name === "string"),
};

export const TRACER: CustomRule = {
  expected: "a Tracer",
  test: (value) => typeof (value as { startSpan?: unknown } | null)?.startSpan === "function",
};

/** The options of a native client on any transport. */
export const BASE_CLIENT_RULES = {
  codecs: CODECS,
  connectTimeoutMs: "positive",
  timeoutMs: "number",
  metadata: "object",
  interceptors: FUNCTIONS,
  maxMessageBytes: "positive",
  keepAliveMs: "positive",
  signal: "signal",
} as const;

/** The options of every native call. */
export const CALL_RULES = { signal: "signal", timeoutMs: "number", metadata: "object" } as const;
