/** The rules of the options that balanced clients pass on to their parts. */
import { checkOptions, type OptionPolicy, type OptionRules } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";

export const BUDGET_RULES = {
  ratio: "nonNegative",
  minPerSecond: "nonNegative",
  max: "nonNegative",
  now: "function",
} as const;

export const BACKOFF_RULES = {
  baseMs: "nonNegative",
  maxMs: "nonNegative",
  random: "function",
} as const;

export const BREAKER_RULES = {
  failures: "positive",
  openMs: "positive",
  halfOpenCalls: "positive",
  now: "function",
} as const;

/** Any value that a circuit breaker refuses is a `RangeError`. */
export const BREAKER_POLICY: OptionPolicy = {
  error: (message, fault) => fault === "name" ? new TypeError(message) : new RangeError(message),
};

export const OUTLIER_RULES = {
  intervalMs: "nonNegative",
  minCalls: "nonNegative",
  margin: "nonNegative",
  ejectionMs: "nonNegative",
  maxPart: "nonNegative",
  now: "function",
} as const;

/** Checks the options of a part that a client owns, and puts it on the system's clock unless they have a `now`. */
export function partOptions<Options extends { now?: () => number }>(
  owner: string,
  options: Options | undefined,
  rules: NoInfer<OptionRules<Options>>,
  policy?: OptionPolicy,
): Options {
  const checked = checkOptions(owner, options, rules, policy);
  return { ...checked, now: checked?.now ?? systemClock.monotonic } as Options;
}
