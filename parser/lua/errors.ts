/** Errors that a host gets. */

/** An error that a program raised and did not catch, or a program that is no Lua. */
export class LuaError extends Error {
  /** Always `"LuaError"`. */
  override readonly name = "LuaError";
  /**
   * An error of a program.
   *
   * @param code `syntax` for a text that is no Lua, `runtime` otherwise.
   * @param message The message, with the place in front: `script:3: attempt to …`.
   * @param value The value that was raised; a string as a rule.
   * @param trace Places of the calls that were open, innermost first.
   * @param incomplete Whether more text could complete the program.
   */
  constructor(
    readonly code: "syntax" | "runtime",
    message: string,
    readonly value: unknown,
    readonly trace: readonly string[] = [],
    readonly incomplete = false,
  ) {
    super(message);
  }
}

/** A program that has reached a limit, or was ended by its host. No `pcall` inside it stops that. */
export class LuaLimitError extends Error {
  /** Always `"LuaLimitError"`. */
  override readonly name = "LuaLimitError";
  /**
   * A limit that was reached.
   *
   * @param code `steps`, `memory`, `time` or `aborted`.
   * @param message What happened.
   * @param options The cause.
   */
  constructor(
    readonly code: "steps" | "memory" | "time" | "aborted",
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
