/**
 * A value that has no JSON form.
 *
 * @example
 * ```ts
 * import { JsonValueError, stringify } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const list: unknown[] = [];
 * list.push(list);
 * assertEquals(assertThrows(() => stringify(list), JsonValueError).code, "cycle");
 * ```
 *
 * @category JSON
 */
export class JsonValueError extends TypeError {
  /** Always `"JsonValueError"`. */
  override readonly name = "JsonValueError";
  /**
   * The kind of failure:
   *
   * - `cycle`: the value contains itself;
   * - `not-json`: the value has no JSON form;
   * - `non-finite`: a number is NaN or infinite.
   */
  readonly code: "cycle" | "not-json" | "non-finite";

  /** Made by `stringify()`. */
  constructor(code: "cycle" | "not-json" | "non-finite", message: string) {
    super(message);
    this.code = code;
  }
}
