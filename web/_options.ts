/**
 * Refuses options that nobody reads: `deno run` checks no types, and a guard whose condition is
 * misspelt would let everybody in.
 *
 * @throws {TypeError} If `options` is not an object, or has a name that is not among `known`.
 */
export function checkOptions(
  owner: string,
  options: object,
  known: Readonly<Record<string, true>>,
): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`Cannot use ${owner}: its options must be an object`);
  }
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(known, name)) continue;
    throw new TypeError(
      `Cannot use ${owner}: it has no option "${name}", only ${Object.keys(known).join(", ")}`,
    );
  }
}

/**
 * Refuses an option that was given as `undefined`, as an unset environment variable is: its default
 * would be the opposite of what was meant.
 *
 * @throws {TypeError} If one of the names is there without a value.
 */
export function checkGiven(owner: string, options: object, names: readonly string[]): void {
  for (const name of names) {
    if (Object.hasOwn(options, name) && (options as Record<string, unknown>)[name] == null) {
      throw new TypeError(
        `Cannot use ${owner}: its option "${name}" is ${
          (options as Record<string, unknown>)[name]
        }`,
      );
    }
  }
}

/**
 * Returns an option that must be a whole number. `NaN`, as an unset environment variable gives it,
 * fails every comparison and would switch a limit off.
 *
 * @throws {RangeError} If it is not a safe integer of at least `least`.
 */
export function checkInteger(owner: string, name: string, value: number, least: number): number {
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw new RangeError(
    `Cannot use ${owner}: "${name}" must be an integer of at least ${least}, not ${value}`,
  );
}
