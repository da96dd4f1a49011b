/** The options of the JSON functions and classes. */
import type { OptionRules } from "../_options.ts";

const dialect = ["json", "jsonc", "json5"];
const bom = ["error", "skip"];
const STREAM: OptionRules = { multiple: "boolean", maxTokenLength: "number" };

export const PARSE: OptionRules = {
  dialect,
  bom,
  duplicateKeys: ["last", "first", "error", "all"],
  numbers: ["number", "bigint", "source"],
  loneSurrogates: ["allow", "error", "replace"],
  maxDepth: "number",
  reviver: "any",
};
export const PARSE_STREAM: OptionRules = { ...PARSE, ...STREAM, select: "any" };
export const LINES: OptionRules = { ...PARSE, maxLineBytes: "number", onError: "any" };
export const TOKENIZE: OptionRules = { dialect, bom, comments: "boolean", maxDepth: "number" };
export const TOKEN_STREAM: OptionRules = { ...TOKENIZE, ...STREAM };
export const STRINGIFY: OptionRules = {
  indent: "any",
  keyOrder: "any",
  nonFinite: ["null", "error", "literal"],
};
export const FORMAT: OptionRules = { dialect, bom, indent: "any", keyOrder: "any" };
export const EDIT: OptionRules = { dialect, indent: "any", insert: "boolean" };
