import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { PARSE } from "./_option_rules.ts";
import { Builder, isPlain } from "./_builder.ts";
import { FAILED, parseFast } from "./_fast.ts";
import { revive } from "./_revive.ts";
import { checkLength, scanAll } from "./_scan_all.ts";
import { Scanner, type TokenHandler } from "./_scanner.ts";
import { decodeUtf8, encodedLength, encodeInto, paddedCopy } from "./_utf8.ts";

/**
 * The grammar that a text follows: `json` is RFC 8259 to the letter, `jsonc` adds comments and a trailing comma, `json5` is
 * the JSON5 specification 1.0.
 *
 * @category JSON
 */
export type JsonDialect = "json" | "jsonc" | "json5";

/**
 * Options for parsing a JSON text; every field is optional.
 *
 * @category JSON
 */
export interface ParseOptions {
  /** The grammar. @default {"json"} */
  dialect?: JsonDialect;
  /**
   * The handling of a repeated key: the `last` (default) or the `first` value stays, it is an
   * `error`, or `all` values are kept in a `RepeatedMembers`.
   *
   * @default {"last"}
   */
  duplicateKeys?: "last" | "first" | "error" | "all";
  /**
   * The type of parsed numbers: a `bigint` for an integer from 2^53 on and a
   * number otherwise (default), always a `number` (the nearest double, as in `JSON.parse()`), or the
   * `source` text in a `JsonNumber`. As a number, `1e400` is Infinity and `-0` stays -0.
   *
   * @default {"bigint"}
   */
  numbers?: "number" | "bigint" | "source";
  /**
   * The handling of an escaped lone surrogate: `allow` (default) keeps it as RFC 8259 permits,
   * `error` refuses it as I-JSON (RFC 7493) does, `replace` makes it U+FFFD.
   *
   * @default {"allow"}
   */
  loneSurrogates?: "allow" | "error" | "replace";
  /**
   * The handling of a byte order mark at the start: `skip` (default) or `error`. JSON5 always skips
   * it.
   *
   * @default {"skip"}
   */
  bom?: "error" | "skip";
  /**
   * The maximum nesting depth. The parser does not recurse, so deep nesting costs only memory. Set
   * a limit if you pass the value to code that does recurse.
   *
   * @default {Infinity}
   */
  maxDepth?: number;
  /**
   * Called for every value from the inside out, with its key or index as text and the object or
   * array that holds it as `this`; what it returns takes the value's place, undefined removes it.
   * Streams and documents ignore it.
   *
   * @default {none}
   */
  reviver?: (this: unknown, key: string, value: unknown) => unknown;
}

/**
 * Parses a JSON text, from a string or from bytes of UTF-8.
 *
 * Objects are plain objects and `__proto__` is a key like any other. A parsed string of 13 or more
 * UTF-16 units may keep the whole source text in memory.
 *
 * Bytes are decoded once as a whole; invalid UTF-8 is an error at its first byte. An input of more
 * than 536,870,888 bytes may not fit in a string, and fails with the code `too-long`. Parse it as a
 * stream instead.
 *
 * @param input The text.
 * @param options The dialect, limits and conversions.
 * @returns The value.
 * @throws {JsonSyntaxError} If the text is not JSON in the chosen dialect, or an option
 * forbids what it holds. Nothing else is thrown, whatever the text, except by a reviver.
 *
 * @example
 * ```ts
 * import { parse } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(parse('{"key": [1, 2, 3]}'), { key: [1, 2, 3] });
 * assertEquals(parse("9007199254740993"), 9007199254740993n);
 * assertEquals(parse("[1, 3,] // two", { dialect: "jsonc" }), [1, 3]);
 * ```
 *
 * @category Start here
 */
export function parse(input: string | Uint8Array, options: ParseOptions = {}): unknown {
  options = checkOptions("parse()", options, PARSE, POLICY);
  const value = read(input, options);
  return options.reviver === undefined ? value : revive(value, options.reviver);
}

function read(input: string | Uint8Array, options: ParseOptions): unknown {
  const isText = typeof input === "string";
  if (isPlain(options)) {
    const maxDepth = options.maxDepth ?? Infinity;
    const keepsIntegers = options.numbers !== "number";
    let value: unknown = FAILED;
    if (isText) {
      const bytes = encodeInto(input);
      value = parseFast(input, bytes, encodedLength, maxDepth, keepsIntegers);
    } else {
      checkLength(input);
      const text = decodeUtf8(input);
      if (text !== null) {
        value = parseFast(text, paddedCopy(input), input.length, maxDepth, keepsIntegers);
      }
    }
    if (value !== FAILED) return value;
  }
  const builder = new Builder(options);
  builder.scanner = new Scanner(builder, { ...options, byteOffsets: !isText });
  scanAll(builder.scanner, input);
  return builder.value;
}

const IGNORE_TOKENS: TokenHandler = { onToken() {} };

/**
 * Checks a JSON text without building its value.
 *
 * @param input The text.
 * @param options The dialect and limits; `duplicateKeys` and `numbers` concern values only and are ignored.
 * @throws {JsonSyntaxError} Where `parse()` would.
 *
 * @example
 * ```ts
 * import { JsonSyntaxError, validate } from "@groundwork/std/parser";
 * import { assertThrows } from "@std/assert";
 *
 * validate("[1, 2]");
 * assertThrows(() => validate("[1, 2"), JsonSyntaxError);
 * ```
 *
 * @category JSON
 */
export function validate(input: string | Uint8Array, options: ParseOptions = {}): void {
  options = checkOptions("validate()", options, PARSE, POLICY);
  const scanner = new Scanner(IGNORE_TOKENS, {
    ...options,
    byteOffsets: typeof input !== "string",
  });
  scanAll(scanner, input);
}
