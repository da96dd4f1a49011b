// Recursion that goes deeper than the JavaScript stack.
import { tooDeep } from "../types/errors.ts";

export const MAX_NESTING = 5000;
/** The number of levels that are computed in one go is at most twice this. */
const STRIDE = 100;
/** Each suspension repeats some work. */
const MAX_SUSPENSIONS = 500;

class Step<Key, T> {
  constructor(readonly key: Key, readonly compute: () => T) {}
}

/**
 * When calls nest too deeply, it unwinds them, computes the one halfway down on an empty stack, and starts
 * again with that result known. The calls must therefore be repeatable.
 */
export class Trampoline<Key, T> {
  #depth = 0;
  #suspensions = 0;
  #halfway: Step<Key, T> | undefined;
  #known: Map<Key, T> | undefined;

  /** `finish` may simplify the result of a call that was computed ahead. */
  constructor(
    readonly maxDepth: number,
    readonly finish: (result: T) => T = (result) => result,
  ) {}

  call(key: Key, compute: () => T): T {
    return this.#depth === 0
      ? this.#drive(compute, 0)
      : this.#known?.get(key) ?? this.#enter(key, compute);
  }

  #enter(key: Key, compute: () => T): T {
    if (this.#depth === STRIDE) this.#halfway = new Step(key, compute);
    else if (this.#depth === 2 * STRIDE) throw this.#halfway;
    this.#depth++;
    try {
      return compute();
    } finally {
      this.#depth--;
    }
  }

  #drive(compute: () => T, above: number): T {
    while (true) {
      try {
        this.#depth = 1;
        return compute();
      } catch (step) {
        if (!(step instanceof Step)) throw step;
        if (above + STRIDE >= this.maxDepth || ++this.#suspensions > MAX_SUSPENSIONS) {
          throw tooDeep();
        }
        (this.#known ??= new Map()).set(
          step.key,
          this.finish(this.#drive(step.compute, above + STRIDE)),
        );
      } finally {
        this.#depth = 0;
      }
    }
  }
}
