/** The scorer that turns matches in nested objects into matches of what encloses them. */
import type { NestedQuery } from "../query.ts";
import type { Explanation } from "../request.ts";
import { type Bits, END, hasBit, nextBit, previousBit } from "../storage/bits.ts";
import { explanation, Scorer } from "./scorer.ts";

export class NestedScorer extends Scorer {
  readonly #inner: Scorer;
  readonly #objects: Bits;
  readonly #parents: Bits;
  readonly #mode: NonNullable<NestedQuery["scoreMode"]>;
  /** Gives the reason for one object's score. */
  readonly #explainObject: (doc: number) => Explanation;
  #matches: number[] = [];
  #score = 0;

  constructor(
    inner: Scorer,
    levels: { objects: Bits; parents: Bits },
    mode: NonNullable<NestedQuery["scoreMode"]>,
    explainObject: (doc: number) => Explanation,
  ) {
    super();
    this.#inner = inner;
    this.#objects = levels.objects;
    this.#parents = levels.parents;
    this.#mode = mode;
    this.#explainObject = explainObject;
    this.cost = inner.cost;
  }

  /** Moves the inner scorer to its first match from `target` on that is one of the objects. */
  #nextObject(target: number): number {
    const inner = this.#inner;
    let doc = inner.doc < target ? inner.advance(target) : inner.doc;
    while (doc !== END && !hasBit(this.#objects, doc)) doc = inner.advance(doc + 1);
    return doc;
  }

  advance(target: number): number {
    const first = nextBit(this.#parents, target);
    let doc = first === END ? END : this.#nextObject(previousBit(this.#parents, first) + 1);
    if (doc === END) return this.doc = END;
    const parent = nextBit(this.#parents, doc);
    let [sum, min, max] = [0, Infinity, 0];
    for (this.#matches = []; doc < parent; doc = this.#nextObject(doc + 1)) {
      const score = this.#mode === "none" ? 0 : this.#inner.score();
      this.#matches.push(doc);
      sum += score;
      min = Math.min(min, score);
      max = Math.max(max, score);
    }
    this.#score = Math.fround(
      { sum, min, max, avg: sum / this.#matches.length, none: 0 }[this.#mode],
    );
    return this.doc = parent;
  }

  score(): number {
    return this.#score;
  }

  explain(): Explanation {
    const description =
      `${this.#matches.length} nested objects, with the score mode ${this.#mode}:`;
    return explanation(
      this.#score,
      description,
      this.#matches.slice(0, 20).map(this.#explainObject),
    );
  }
}
