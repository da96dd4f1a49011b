import { checkOptions } from "./_options.ts";

/** Names as `checkOptions()` takes them. */
export function known(names: readonly string[]): Record<string, true> {
  return Object.fromEntries(names.map((name) => [name, true]));
}

/**
 * Fills in the limits that were not given.
 *
 * @throws {TypeError} If a name is not among the defaults.
 * @throws {RangeError} If a value is not a positive number.
 */
export function withDefaults<Limits extends Record<keyof Limits, number>>(
  owner: string,
  defaults: Readonly<Limits>,
  given: Partial<Limits> = {},
): Limits {
  checkOptions(owner, given, known(Object.keys(defaults)));
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries) {
    if (typeof value === "number" && value > 0) continue;
    throw new RangeError(`Cannot use ${owner}: ${name} must be a positive number, not ${value}`);
  }
  return { ...defaults, ...Object.fromEntries(entries) };
}

/** A timer that may be off. */
export type Timer = ReturnType<typeof setTimeout> | undefined;

/** `setTimeout()` for a limit, which may be `Infinity`: the platform would fire that at once. */
export function startTimer(expire: () => void, timeoutMs: number): Timer {
  return timeoutMs < 2 ** 31 ? setTimeout(expire, timeoutMs) : undefined;
}
