import { UsageError } from "../_internal/cli/command_line.ts";

const UNITS_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** Reads an option such as `100ms` or `1.5s` as whole milliseconds; `undefined` stays `undefined`. */
export function readDuration(option: string, value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  const match = /^(\d{1,9}(?:\.\d+)?)(ms|s|m|h)$/.exec(value === "0" ? "0s" : value);
  if (match) return Math.round(Number(match[1]) * UNITS_MS[match[2] as keyof typeof UNITS_MS]);
  throw new UsageError(`--${option} needs a duration such as 100ms or 2s, not "${value}".`);
}

/** Constructs something from options; what the library refuses there is a mistake in the arguments. */
export function asUsage<Result>(construct: () => Result): Result {
  try {
    return construct();
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}
