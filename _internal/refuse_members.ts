/**
 * Makes members that another library has, and a class here lacks, throw an error that says what to write.
 * The types do not have them.
 */
export function refuseMembers(
  owner: string,
  prototype: object,
  advice: Readonly<Record<string, string>>,
): void {
  for (const [name, sentence] of Object.entries(advice)) {
    Object.defineProperty(prototype, name, {
      configurable: true,
      get() {
        throw new TypeError(`Cannot use ${owner}.${name}: ${sentence}`);
      },
      // A program may have a property of its own under that name.
      set(value) {
        Object.defineProperty(this, name, {
          value,
          configurable: true,
          enumerable: true,
          writable: true,
        });
      },
    });
  }
}
