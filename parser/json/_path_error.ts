/**
 * A JSONPath query that is malformed, or that asks for more than the limits.
 *
 * @example
 * ```ts
 * import { JsonPath, JsonPathError } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * assertEquals(assertThrows(() => new JsonPath("$.books["), JsonPathError).code, "syntax");
 * ```
 *
 * @category JSON queries and patches
 */
export class JsonPathError extends Error {
  /** Always `"JsonPathError"`. */
  override readonly name = "JsonPathError";
  /**
   * The kind of failure:
   *
   * - `syntax`: the text is not a well-typed query of RFC 9535;
   * - `too-large`: the query is too long, or selects more nodes than `maxNodes`;
   * - `not-streamable`: a filter of a stream refers to the whole document.
   */
  readonly code: "syntax" | "too-large" | "not-streamable";
  /** The position of the error in the query, in UTF-16 units from 0; 0 if it has none. */
  readonly offset: number;

  /** Made by `JsonPath`. */
  constructor(code: "syntax" | "too-large" | "not-streamable", offset: number, message: string) {
    super(message);
    this.code = code;
    this.offset = offset;
  }
}
