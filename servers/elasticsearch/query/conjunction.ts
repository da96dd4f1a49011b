/** The scorer of clauses that must match, with others that may and that must not. The rarest leads. */
import type { Explanation } from "../request.ts";
import { END } from "../storage/bits.ts";
import { explanation, type Plan, Scorer } from "./scorer.ts";

class Conjunction extends Scorer {
  /** All that must match, rarest first. */
  readonly #required: readonly Scorer[];
  /** Those whose scores count, if they match. */
  readonly #scoring: readonly Scorer[];
  readonly #excluded: Scorer | undefined;
  #floor = -1;
  #checkedUpTo = -1;

  constructor(required: Scorer[], scoring: Scorer[], excluded: Scorer | undefined) {
    super();
    this.#required = required.sort((a, b) => a.cost - b.cost);
    this.#scoring = scoring;
    this.#excluded = excluded;
    this.cost = required[0]!.cost;
    this.max = Math.fround(scoring.reduce((sum, { max }) => sum + max, 0));
  }

  advance(target: number): number {
    const required = this.#required;
    const excluded = this.#excluded;
    while (target < END) {
      const doc = required[0]!.advance(target);
      if (doc === END) break;
      if (this.#floor >= 0 && doc > this.#checkedUpTo) {
        this.#checkedUpTo = this.shallow(doc);
        target = this.#checkedUpTo + 1;
        if (this.blockMax <= this.#floor) continue;
      }
      target = doc;
      for (let i = 1; i < required.length && target === doc; i++) {
        const clause = required[i]!;
        target = clause.doc < doc ? clause.advance(doc) : clause.doc;
      }
      if (target > doc) continue;
      if (excluded !== undefined && excluded.doc < doc) excluded.advance(doc);
      if (excluded?.doc !== doc) return this.doc = doc;
      target++;
    }
    return this.doc = END;
  }

  override shallow(target: number): number {
    let end = END;
    let sum = 0;
    for (const clause of this.#scoring) {
      end = Math.min(end, clause.shallow(target));
      sum += clause.blockMax;
    }
    this.blockMax = Math.fround(sum);
    return end;
  }

  override raise(floor: number): void {
    this.#floor = floor;
    const [only] = this.#scoring;
    if (this.#scoring.length === 1 && this.#required.includes(only!)) only!.raise(floor);
  }

  score(): number {
    let sum = 0;
    for (const clause of this.#scoring) {
      if (clause.doc < this.doc) clause.advance(this.doc);
      if (clause.doc === this.doc) sum += clause.score();
    }
    return Math.fround(sum);
  }

  explain(): Explanation {
    const score = this.score();
    const parts = this.#scoring.filter(({ doc }) => doc === this.doc).map((one) => one.explain());
    return explanation(
      score,
      parts.length > 0 ? "sum of:" : "a filter, which adds no score",
      parts,
    );
  }
}

export interface Clauses {
  must: readonly Plan[];
  filter?: readonly Plan[];
  optional?: Plan | undefined;
  excluded?: Plan | undefined;
}

/** `must` and `filter` together need at least one plan. */
export function allOf({ must, filter = [], optional, excluded }: Clauses): Plan {
  if (must.length === 1 && filter.length === 0 && !optional && !excluded) return must[0]!;
  const plans = [...must, ...filter];
  return (live, index) => {
    const required: Scorer[] = [];
    for (const plan of plans) {
      const clause = plan(live, index);
      if (clause === undefined) return undefined;
      required.push(clause);
    }
    const scoring = required.slice(0, must.length);
    const extra = optional?.(live, index);
    if (extra !== undefined) scoring.push(extra);
    return new Conjunction(required, scoring, excluded?.(live, index));
  };
}
