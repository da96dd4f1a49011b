/**
 * A value that a codec can't write, or bytes that it can't read.
 *
 * @example
 * ```ts
 * import { cborCodec, CodecError } from "@groundwork/std/rpc";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * assertEquals(
 *   assertThrows(() => cborCodec.decode(Uint8Array.of(0x82, 1)), CodecError).code,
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
   * The kind of failure:
   *
   * - `truncated`: the input ends too early;
   * - `invalid`: the input is malformed;
   * - `too_deep`: values are nested deeper than the limit;
   * - `unsupported`: the format cannot represent a value.
   */
  readonly code: "truncated" | "invalid" | "too_deep" | "unsupported";
  /** Where in the input, in bytes. */
  declare readonly offset?: number;
  /** True if a client could not write the arguments of a call, which therefore was not sent. */
  declare readonly notStarted?: boolean;

  /** Makes an error. */
  constructor(
    code: CodecError["code"],
    message: string,
    options: ErrorOptions & {
      /** The position of the error in the input. @default {none} */
      offset?: number;
    } = {},
  ) {
    super(message, options);
    this.code = code;
    if (options.offset !== undefined) this.offset = options.offset;
  }
}
