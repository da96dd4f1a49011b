/** The pairs of brackets in a text that may be half typed. */
export class Brackets {
  /** The index of the token that closes each opening bracket, or 0. */
  readonly #closerOf: Uint32Array;
  /** The closing brackets before which no bracket of their kind is open. */
  readonly #strays = new Set<number>();

  /** Pairs the tokens. `closers` has the closing kind for each opening kind. O(tokens). */
  constructor(kinds: Uint16Array, closers: ReadonlyMap<number, number>) {
    this.#closerOf = new Uint32Array(kinds.length);

    // Arrays by kind, since look-ups in the map made a parse with errors a fifth slower.
    const closingKinds: number[] = [];
    const openByCloser: number[][] = [];
    for (const [opener, closer] of closers) {
      closingKinds[opener] = closer;
      openByCloser[closer] = [];
    }

    const open: number[] = [];
    for (let index = 0; index < kinds.length; index++) {
      const kind = kinds[index]!;

      // A bracket first pairs with its own kind, so that the `(` in `{ ( }` does not keep the `{`
      // open. A pair with only whole groups inside takes precedence.
      const ofKind = openByCloser[kind]?.pop();
      if (ofKind !== undefined) this.#closerOf[ofKind] ||= index;
      else if (openByCloser[kind] !== undefined) this.#strays.add(index);
      if (open.length > 0 && closingKinds[kinds[open[open.length - 1]!]!] === kind) {
        this.#closerOf[open.pop()!] = index;
        continue;
      }

      const closer = closingKinds[kind];
      if (closer === undefined) continue;
      open.push(index);
      openByCloser[closer]!.push(index);
    }
  }

  /** Returns the index of the token that closes a bracket, or `undefined` if it never closes. */
  closerOf(index: number): number | undefined {
    return this.#closerOf[index] || undefined;
  }

  /** Whether a closing bracket has nothing to close. */
  isStray(index: number): boolean {
    return this.#strays.has(index);
  }
}
