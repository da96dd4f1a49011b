/**
 * Refuses unknown options, such as those of other libraries, which would be without effect.
 *
 * @throws {TypeError} If `options` is not an object, or has a name that is not known.
 */
export function checkNames(options: object | undefined, known: readonly string[]): void {
  if (options === undefined) return;
  if (typeof options !== "object") throw new TypeError(`Options must be an object: ${options}`);
  for (const name in options) {
    if (!known.includes(name)) {
      throw new TypeError(`Unknown option "${name}": there are ${known.join(", ")}`);
    }
  }
}
