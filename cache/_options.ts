/** The rules and errors that the option checks of this module share. */
import {
  checkOptions,
  integer,
  type OptionPolicy,
  type OptionRules,
} from "../_internal/options.ts";
import type { LoadOptions } from "./cache.ts";

/** Reports a wrong value with this class, and an unknown name or a missing object as a `TypeError`. */
export function valueErrors(ValueError: new (message: string) => Error): OptionPolicy {
  return {
    error: (message, fault) =>
      fault === "type" || fault === "range" ? new ValueError(message) : new TypeError(message),
  };
}

/** The policy of the in-process caches. */
export const CACHE_POLICY: OptionPolicy = {
  .../* @__PURE__ */ valueErrors(RangeError),
  advice: { clock: "Write now: () => clock.monotonic()." },
};

/** The options of `set()` and `getOrLoad()`; one object may be given to both. */
export const ENTRY_RULES: OptionRules<LoadOptions> = {
  ttlMs: "nonNegative",
  sizeBytes: "nonNegative",
  signal: "signal",
  waitUntil: "function",
};

/** The options of `getOrLoad()`. */
export const LOAD_RULES: OptionRules<LoadOptions> = {
  ...ENTRY_RULES,
  ttlMs: {
    expected: "a number of at least 0, or a function that returns one",
    test: (ttlMs: unknown): boolean =>
      typeof ttlMs === "function" || (typeof ttlMs === "number" && ttlMs >= 0),
  },
};

/** Checks the lifetime that was computed from a loaded value. One that has already passed is 0. */
export function checkLoadedTtl(ttlMs: number): number {
  if (typeof ttlMs === "number" && !Number.isNaN(ttlMs)) return Math.max(0, ttlMs);
  throw new RangeError(`Cannot cache the value: the function ttlMs must return a number: ${ttlMs}`);
}

/** Checks the options of one entry. Plainly valid ones skip the general check, which would add a fifth to `set()`. */
export function checkEntryOptions<Options extends object>(
  owner: string,
  options: Options,
  rules = ENTRY_RULES,
): Options {
  return isPlainlyValid(options)
    ? options
    : checkOptions(owner, options as LoadOptions, rules, CACHE_POLICY) as Options;
}

function isPlainlyValid(options: LoadOptions): boolean {
  if (options?.constructor !== Object) return false;
  for (const name in options) {
    if (name === "signal" && options.signal instanceof AbortSignal) continue;
    if (name === "waitUntil" && typeof options.waitUntil === "function") continue;
    if (name !== "ttlMs" && name !== "sizeBytes") return false;
    const value = options[name];
    if (typeof value !== "number" || !(value >= 0)) return false;
  }
  return true;
}

/** The options of a `HashRing`, which a `PeerPool` takes too. */
export const RING_RULES = {
  replicas: /* @__PURE__ */ integer(1, 10_000),
  hash: "function",
} as const;
