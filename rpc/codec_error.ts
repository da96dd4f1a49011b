/**
 * A value that a codec can't write, or bytes that it can't read.
 *
 * @example
 * ```ts
 * import { CodecError, decodeCbor } from "@groundwork/std/rpc";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * assertEquals(
 *   assertThrows(() => decodeCbor(Uint8Array.of(0x82, 1)), CodecError).code,
 *   "truncated",
 * );
 * ```
 *
 * @category Codecs
 */
export class CodecError extends Error {
  /** `CodecError`. */
  override readonly name = "CodecError";
  /**
   * `truncated`: the input ends too early. `invalid`: it is not in the format. `too_deep`: values nest deeper than the limit.
   * `unsupported`: the format has no form for a value.
   */
  readonly code: "truncated" | "invalid" | "too_deep" | "unsupported";
  /** Where in the input, in bytes. */
  declare readonly offset?: number;

  /** Makes an error. */
  constructor(
    code: CodecError["code"],
    message: string,
    options: ErrorOptions & { offset?: number } = {},
  ) {
    super(message, options);
    this.code = code;
    if (options.offset !== undefined) this.offset = options.offset;
  }
}
