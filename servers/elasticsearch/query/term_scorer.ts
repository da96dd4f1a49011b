/** The scorer of one term, or of several that count as one. */
import type { Explanation } from "../request.ts";
import { END } from "../storage/bits.ts";
import { type ImpactScorer, PostingsCursor } from "../storage/postings.ts";
import { Scorer } from "./scorer.ts";
import type { Weight } from "./similarity.ts";

/** Above any frequency. */
export const MANY = 2 ** 31;

export type Postings = Pick<
  PostingsCursor,
  | "doc"
  | "cost"
  | "positions"
  | "advance"
  | "frequency"
  | "readPositions"
  | "shallow"
  | "blockMax"
  | "max"
>;

/** The occurrences of synonyms, together. */
export class UnionCursor implements Postings {
  doc = -1;
  readonly cost: number;
  positions: Int32Array | undefined;
  readonly #cursors: readonly PostingsCursor[];

  constructor(cursors: readonly PostingsCursor[]) {
    this.#cursors = cursors;
    this.cost = cursors.reduce((sum, { cost }) => sum + cost, 0);
  }

  advance(target: number): number {
    let least = END;
    for (const cursor of this.#cursors) {
      least = Math.min(least, cursor.doc < target ? cursor.advance(target) : cursor.doc);
    }
    return this.doc = least;
  }

  frequency(): number {
    let sum = 0;
    for (const cursor of this.#cursors) if (cursor.doc === this.doc) sum += cursor.frequency();
    return sum;
  }

  readPositions(): number {
    const count = this.frequency();
    if (this.positions === undefined || this.positions.length < count) {
      this.positions = new Int32Array(2 * count);
    }
    let at = 0;
    for (const cursor of this.#cursors) {
      const own = cursor.doc === this.doc ? cursor.readPositions() : 0;
      for (let i = 0; i < own; i++) this.positions[at++] = cursor.positions![i]!;
    }
    if (count > 1) this.positions.subarray(0, count).sort();
    return count;
  }

  shallow(): number {
    return END;
  }

  blockMax(scorer: ImpactScorer): number {
    return this.max(scorer);
  }

  max(scorer: ImpactScorer): number {
    return scorer.score(MANY, 1);
  }
}

export class TermScorer extends Scorer {
  readonly #cursor: Postings;
  readonly #weight: Weight;
  readonly #norms: Uint8Array | undefined;
  readonly #subject: string;
  #blockEnd = -1;
  #blockStart = 0;

  constructor(cursor: Postings, weight: Weight, norms: Uint8Array | undefined, subject: string) {
    super();
    this.#cursor = cursor;
    this.#weight = weight;
    this.#norms = norms;
    this.#subject = subject;
    this.cost = cursor.cost;
    if (cursor instanceof PostingsCursor) {
      this.least = cursor.cost;
      this.addTo = (bits) => cursor.addTo(bits);
    }
    this.max = cursor.max(weight);
  }

  advance(target: number): number {
    return this.doc = this.#cursor.advance(target);
  }

  score(): number {
    const norm = this.#norms === undefined ? 1 : this.#norms[this.doc]!;
    return this.#weight.score(this.#cursor.frequency(), norm);
  }

  override shallow(target: number): number {
    if (target > this.#blockEnd || target < this.#blockStart) {
      this.#blockStart = target;
      this.#blockEnd = this.#cursor.shallow(target);
      this.blockMax = this.#cursor.blockMax(this.#weight);
    }
    return this.#blockEnd;
  }

  explain(): Explanation {
    return this.#weight.explain(
      this.#subject,
      this.#cursor.frequency(),
      this.#norms?.[this.doc] ?? 1,
    );
  }
}
