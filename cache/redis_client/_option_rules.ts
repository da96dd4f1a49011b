/**
 * The options of the client's methods. Values that become words of a request are only checked for
 * their type: the server knows their ranges and keywords.
 */
import { type CustomRule, either, oneOf } from "../../_internal/options.ts";

/** A number, in any form that the server reads as one. */
const NUMBER: CustomRule = {
  expected: "a number",
  test: (value) =>
    typeof value === "number" || typeof value === "bigint" ||
    (typeof value === "string" && /^-?\d+$/.test(value)),
};

/** Anything that can be a word of a request. */
export const WORD: CustomRule = {
  ...either("string", "bytes", "number", "bigint"),
  expected: "a string",
  isRange: false,
};

export const COMMAND_RULES = {
  bytes: "boolean",
  signal: "signal",
  timeoutMs: "nonNegative",
} as const;
export const SESSION_RULES = { signal: "signal" } as const;
export const TRANSACTION_RULES = { maxAttempts: "nonNegative", signal: "signal" } as const;
export const SUBSCRIBE_RULES = {
  bytes: "boolean",
  maxWaiting: "nonNegative",
  maxWaitingSize: "nonNegative",
  signal: "signal",
} as const;
export const CACHE_RULES = { maxEntries: "nonNegative", maxReplySize: "nonNegative" } as const;
export const SCRIPT_RULES = { readOnly: "boolean", decode: "function" } as const;

const EXPIRY_RULES = { ex: NUMBER, px: NUMBER, exat: NUMBER, pxat: NUMBER };
export const SETEX_RULES = { ...EXPIRY_RULES, keepttl: "boolean", only: "string" } as const;
export const COMPARISON_RULES = {
  ifeq: WORD,
  ifne: WORD,
  ifdeq: "string",
  ifdne: "string",
} as const;
export const SET_RULES = { ...SETEX_RULES, ...COMPARISON_RULES } as const;
/** A comparison that is `undefined` must not turn into a write without one. */
export const GUARDED = { guards: Object.keys(COMPARISON_RULES) };
export const GETEX_RULES = { ...EXPIRY_RULES, persist: "boolean" } as const;
export const REPLACE_RULES = { replace: "boolean" } as const;
export const SORT_RULES = {
  by: WORD,
  limit: "array",
  get: "array",
  order: "string",
  alpha: "boolean",
} as const;
export const SCAN_RULES = { match: WORD, count: NUMBER };
export const KEY_SCAN_RULES = { ...SCAN_RULES, type: "string" } as const;

export const ZADD_RULES = { only: "string", compare: "string", changed: "boolean" } as const;
export const RANGE_RULES = {
  by: oneOf("rank", "score", "lex"),
  reverse: "boolean",
  limit: "array",
} as const;
export const COMBINE_RULES = { weights: "array", aggregate: "string" } as const;
export const GEO_RULES = {
  from: either("string", "bytes", "array"),
  within: either("number", "array"),
  unit: "string",
  order: "string",
  count: NUMBER,
  any: "boolean",
} as const;

export const TRIM_RULES = {
  maxlen: NUMBER,
  minid: WORD,
  approximate: "boolean",
  limit: NUMBER,
  policy: "string",
} as const;
export const XADD_RULES = { ...TRIM_RULES, id: WORD, nomkstream: "boolean" } as const;
export const XGROUP_RULES = { mkstream: "boolean" } as const;
export const XREAD_RULES = { count: NUMBER, block: NUMBER };
export const XREADGROUP_RULES = { ...XREAD_RULES, noack: "boolean" } as const;
export const XPENDING_RULES = {
  start: WORD,
  end: WORD,
  count: NUMBER,
  consumer: WORD,
  idleMs: NUMBER,
};
