/** The differences between templates over Go's values and those over JavaScript's. */
export interface Dialect {
  /** The names that stand for values, such as `true`. */
  readonly constants: ReadonlyMap<string, unknown>;
  /** Whether `{{extends}}` is a keyword. */
  readonly hasLayouts: boolean;
  /**
   * Whether it takes Go's rarer forms: characters in single quotes, fields of a function's result,
   * variables that are set in parentheses, and a second definition of a name.
   */
  readonly hasAllForms: boolean;
  /** Returns the value of a number, or `undefined` if it is malformed. */
  numberOf(text: string): unknown;
  /** Returns the value of a text with its quotes, or `undefined` if it has a bad escape. */
  quotedOf(text: string): unknown;
  /** Throws the error for a mistake at an offset. `isLimit` marks nesting that is too deep. */
  fail(message: string, offset: number, isLimit?: boolean): never;
}
