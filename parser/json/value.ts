const NUMBER =
  /^[+-]?(?:0[xX][0-9a-fA-F]+|Infinity|NaN|(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)$/;

/** JSON's own notation. */
export const JSON_NUMBER: RegExp = /^-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?$/;

/**
 * A number kept as it was written, for `parse(text, { numbers: "source" })`. `stringify()` writes the
 * same characters again.
 *
 * @example
 * ```ts
 * import { type JsonNumber, parse, stringify } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const price = parse("1.10", { numbers: "source" }) as JsonNumber;
 * assertEquals(price.source, "1.10");
 * assertEquals(Number(price), 1.1);
 * assertEquals(stringify(price), "1.10");
 * ```
 *
 * @category JSON
 */
export class JsonNumber {
  /** The characters of the number. */
  readonly source: string;

  /** Wraps a number in JSON's notation; anything else is a `TypeError`. */
  constructor(source: string) {
    if (!NUMBER.test(source)) {
      throw new TypeError("Cannot make a JsonNumber: the text is not a number");
    }
    this.source = source;
  }

  /** The nearest double. */
  valueOf(): number {
    return this.source.startsWith("-") ? -Number(this.source.slice(1)) : Number(this.source);
  }

  /** The characters of the number. */
  toString(): string {
    return this.source;
  }

  /** For `JSON.stringify()` and what uses it: the same characters, or the double for a notation of JSON5. */
  toJSON(): unknown {
    const { rawJSON } = JSON as unknown as { rawJSON?: (text: string) => unknown };
    if (!JSON_NUMBER.test(this.source)) return this.valueOf();
    if (rawJSON) return rawJSON(this.source);
    const digitsOf = (text: string) => text.replace(/e.*|\D/gi, "").replace(/^0+|(?<!0)0+$/g, "");
    if (digitsOf(String(this.valueOf())) === digitsOf(this.source)) return this.valueOf();
    throw new TypeError(
      `Cannot keep the digits of ${this.source} in JSON.stringify(): it needs Deno or Node.js 22. Use stringify()`,
    );
  }
}

/**
 * The values of a member whose key was repeated, in order, for `parse(text, { duplicateKeys: "all" })`.
 * `stringify()` writes the key once for each.
 *
 * @example
 * ```ts
 * import { parse, RepeatedMembers, stringify } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const value = parse('{"a": 1, "a": 2}', { duplicateKeys: "all" });
 * assertEquals<unknown>(value, { a: new RepeatedMembers([1, 2]) });
 * assertEquals(stringify(value), '{"a":1,"a":2}');
 * ```
 *
 * @category JSON
 */
export class RepeatedMembers {
  /** Two or more values. */
  readonly values: unknown[];

  /** Wraps the values of one key. */
  constructor(values: unknown[]) {
    this.values = values;
  }

  /** For `JSON.stringify()`, which can write a key once: the last value, as `parse()` takes it by default. */
  toJSON(): unknown {
    return this.values.at(-1);
  }
}
