import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { STRINGIFY } from "./_option_rules.ts";
import { writeAny } from "./_write_any.ts";
import { writeCompact } from "./_write_compact.ts";
import { prepareRoot } from "./_written_form.ts";

export { JsonValueError } from "./_value_error.ts";

const MAX_INDENT = 100;

/**
 * Options for writing a JSON text; every field is optional.
 *
 * @category JSON
 */
export interface StringifyOptions {
  /**
   * Spaces per level (at most 100), or the text that indents one level.
   *
   * @default {none: one line}
   */
  indent?: number | string;
  /**
   * Order of members: `insertion` (default), `sorted` by UTF-16 code units as RFC 8785 sorts, or a
   * comparison of two keys.
   *
   * @default {"insertion"}
   */
  keyOrder?: "insertion" | "sorted" | ((a: string, b: string) => number);
  /**
   * The output for NaN and the infinities: an `error` (default), `null` as in `JSON.stringify()`,
   * or the `literal` that JSON5 has for them.
   *
   * @default {"error"}
   */
  nonFinite?: "null" | "error" | "literal";
}

/**
 * Writes a value as JSON.
 *
 * `toJSON()`, `undefined`, functions, symbols, boxed values and numbers of `JSON.rawJSON()` are treated as by `JSON.stringify`; a `Map`, a `Set`,
 * bytes and the like, which it would empty, are refused. Bigints are
 * written as integers, a `JsonNumber` as it was read (in JSON's notation, if that was JSON5) and a `RepeatedMembers` under its key once for
 * each value. Half a surrogate pair is written as an escape. Levels are limited by memory only.
 *
 * @param value The value.
 * @param options Layout and order.
 * @returns The text.
 * @throws {JsonValueError} For a value that contains itself, or has no JSON form, and
 * for NaN and infinities unless `nonFinite` allows them.
 *
 * @example
 * ```ts
 * import { stringify } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(stringify({ b: 1n, a: [true, null] }), '{"b":1,"a":[true,null]}');
 * assertEquals(stringify({ b: 1, a: 2 }, { indent: 2, keyOrder: "sorted" }), '{\n  "a": 2,\n  "b": 1\n}');
 * ```
 *
 * @category JSON
 */
export function stringify(value: unknown, options: StringifyOptions = {}): string {
  options = checkOptions("stringify()", options, STRINGIFY, POLICY);
  const unit = typeof options.indent === "number"
    ? " ".repeat(Math.min(MAX_INDENT, Math.max(0, Math.floor(options.indent))))
    : options.indent ?? "";
  const order = options.keyOrder ?? "insertion";
  const nonFinite = options.nonFinite ?? "error";

  const root = prepareRoot(value);
  const isCompact = unit === "" && order === "insertion";
  return isCompact ? writeCompact(root, nonFinite) : writeAny(root, nonFinite, unit, order);
}
