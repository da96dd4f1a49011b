/**
 * The iterators that a query becomes in one segment, and those with a constant score.
 *
 * Scores are rounded to 32 bits, as Lucene's are. Sums of them are then exact in any order, so a bound
 * that is a sum of bounds is never below the score.
 */
import type { Explanation } from "../request.ts";
import { type Bits, END, nextBit } from "../storage/bits.ts";
import { type Column, COLUMN_MASK, COLUMN_SHIFT } from "../storage/column.ts";
import type { LiveSegment } from "../storage/live_segment.ts";

export function explanation(
  value: number,
  description: string,
  details: Explanation[] = [],
): Explanation {
  return { value, description, details };
}

/** Walks through matching documents in ascending order, deleted ones included. */
export abstract class Scorer {
  doc = -1;
  /** An estimate of the number of matches. */
  cost = 0;
  /** A number of matches that it is sure to have, deleted documents included. */
  least = 0;
  /** A bound on all scores. */
  max = Infinity;
  /** A bound on the scores in the range that {@linkcode Scorer.shallow} found. */
  blockMax = Infinity;

  /** Moves to the first match from `target` on, which must be behind the current one; `END` if there is none. */
  abstract advance(target: number): number;
  abstract score(): number;
  abstract explain(): Explanation;

  /** Sets `blockMax` for a range that starts at `target`, and returns its last document. */
  shallow(_target: number): number {
    this.blockMax = this.max;
    return END;
  }

  /** Adds all matches to a set, which uses the scorer up. It is present only where that is much faster than a walk. */
  addTo: ((bits: Bits) => void) | undefined;

  /** Allows it to pass over documents that score at most this. */
  raise(_floor: number): void {}
}

/** A compiled query. It returns nothing for a segment without matches. */
export type Plan = (live: LiveSegment, index: number) => Scorer | undefined;

export const NOTHING: Plan = () => undefined;

/** Finds the first match from a document on. */
export type Finder = (target: number) => number;

export class ConstantScorer extends Scorer {
  readonly #find: Finder;
  readonly #description: string;

  constructor(find: Finder, cost: number, score: number, description: string) {
    super();
    this.#find = find;
    this.#description = description;
    this.cost = cost;
    this.max = Math.fround(score);
  }

  advance(target: number): number {
    return this.doc = this.#find(target);
  }

  score(): number {
    return this.max;
  }

  explain(): Explanation {
    return explanation(this.max, this.#description);
  }
}

export function everything(score: number): Plan {
  return ({ segment: { size } }) =>
    new ConstantScorer((target) => target < size ? target : END, size, score, "all documents");
}

export function constant(plan: Plan, score: number, description: string): Plan {
  return (live, index) => {
    const inner = plan(live, index);
    return inner &&
      new ConstantScorer((target) => inner.advance(target), inner.cost, score, description);
  };
}

export function inBits(bits: Bits): Finder {
  return (target) => nextBit(bits, target);
}

/** Finds documents with a value between two bounds, and in a set if one is given. */
export function inColumn(
  column: Column,
  size: number,
  min: number,
  max: number,
  wanted?: ReadonlySet<number>,
): Finder {
  return (target) => {
    for (let doc = target; doc < size;) {
      const end = Math.min(size, (doc | COLUMN_MASK) + 1);
      if (!column.overlaps(doc >>> COLUMN_SHIFT, min, max)) doc = end;
      for (; doc < end; doc++) {
        const count = column.seek(doc);
        for (let i = 0; i < count; i++) {
          const value = column.values[column.start + i]!;
          if (value >= min && value <= max && (wanted === undefined || wanted.has(value))) {
            return doc;
          }
        }
      }
    }
    return END;
  };
}
