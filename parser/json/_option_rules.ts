/** The options of the JSON functions and classes. */
import { either, oneOf } from "../../_internal/options.ts";

const dialect = oneOf("json", "jsonc", "json5");
const bom = oneOf("error", "skip");
const indent = either("number", "string");
const keyOrder = either(oneOf("insertion", "sorted"), "function");
const STREAM = { multiple: "boolean", maxTokenLength: "nonNegative" } as const;

export const PARSE = {
  dialect,
  bom,
  duplicateKeys: oneOf("last", "first", "error", "all"),
  numbers: oneOf("number", "bigint", "source"),
  loneSurrogates: oneOf("allow", "error", "replace"),
  maxDepth: "nonNegative",
  reviver: "function",
} as const;
export const PARSE_STREAM = { ...PARSE, ...STREAM, select: either("string", "object") } as const;
export const LINES = { ...PARSE, maxLineBytes: "nonNegative", onError: "function" } as const;
export const TOKENIZE = { dialect, bom, comments: "boolean", maxDepth: "nonNegative" } as const;
export const TOKEN_STREAM = { ...TOKENIZE, ...STREAM } as const;
export const STRINGIFY = {
  indent,
  keyOrder,
  nonFinite: oneOf("null", "error", "literal"),
} as const;
export const FORMAT = { dialect, bom, indent, keyOrder, keepTrailingCommas: "boolean" } as const;
export const EDIT = { dialect, indent, insert: "boolean" } as const;
