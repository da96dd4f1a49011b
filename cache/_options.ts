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

/** Checks the options of one entry. Plainly valid ones skip the general check, which would add a fifth to `set()`. */
export function checkEntryOptions(owner: string, options: LoadOptions): LoadOptions {
  return isPlainlyValid(options)
    ? options
    : checkOptions(owner, options, ENTRY_RULES, CACHE_POLICY);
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
export const RING_RULES = { replicas: integer(1, 10_000), hash: "function" } as const;
