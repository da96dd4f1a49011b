/**
 * The scorer of clauses of which some must match. Once it has a floor, it skips by block-max WAND
 * (Ding and Suel, "Faster top-k document retrieval using block-max indexes", 2011).
 */
import type { Explanation } from "../request.ts";
import { END } from "../storage/bits.ts";
import { explanation, NOTHING, type Plan, Scorer } from "./scorer.ts";

class Disjunction extends Scorer {
  /** Ordered by their current document. */
  readonly #clauses: Scorer[];
  readonly #required: number;
  /** The share of the others' scores that is added to the best one. */
  readonly #tieBreaker: number;
  #floor = -1;

  constructor(clauses: Scorer[], required: number, tieBreaker: number) {
    super();
    this.#clauses = clauses;
    this.#required = required;
    this.#tieBreaker = tieBreaker;
    let sum = 0;
    let best = 0;
    for (const { cost, least, max } of clauses) {
      this.cost += cost;
      if (required <= 1) this.least = Math.max(this.least, least);
      sum += max;
      best = Math.max(best, max);
    }
    this.max = this.#combine(sum, best);
    if (required <= 1 && clauses.every(({ addTo }) => addTo)) {
      this.addTo = (bits) => clauses.forEach(({ addTo }) => addTo!(bits));
    }
  }

  #combine(sum: number, best: number): number {
    if (this.#tieBreaker === 1 || sum === Infinity) return Math.fround(sum);
    return Math.fround(best + this.#tieBreaker * (sum - best));
  }

  /** Advances a clause and moves it to its place in the order. */
  #move(index: number, target: number): void {
    const clauses = this.#clauses;
    const clause = clauses[index]!;
    const doc = clause.advance(target);
    for (; index + 1 < clauses.length && clauses[index + 1]!.doc < doc; index++) {
      clauses[index] = clauses[index + 1]!;
    }
    clauses[index] = clause;
  }

  advance(target: number): number {
    const clauses = this.#clauses;
    if (this.#floor >= 0 || this.#required > 1) return this.doc = this.#skipTo(target);
    while (clauses[0]!.doc < target) this.#move(0, target);
    return this.doc = clauses[0]!.doc;
  }

  /** The first clause with which those before it could beat the floor; -1 if not even all could. */
  #pivot(): number {
    const clauses = this.#clauses;
    for (let i = 0, sum = 0, best = 0; i < clauses.length; i++) {
      const { max } = clauses[i]!;
      sum += max;
      if (max > best) best = max;
      if (i + 1 >= this.#required && this.#combine(sum, best) > this.#floor) return i;
    }
    return -1;
  }

  #skipTo(target: number): number {
    const clauses = this.#clauses;
    for (;;) {
      let last = this.#pivot();
      if (last < 0) return END;
      target = Math.max(target, clauses[last]!.doc);
      if (target >= END) return END;
      while (last + 1 < clauses.length && clauses[last + 1]!.doc <= target) last++;
      const end = this.#floor < 0 ? END : this.#bound(target, last + 1);
      if (this.blockMax <= this.#floor) {
        target = Math.min(end + 1, last + 1 < clauses.length ? clauses[last + 1]!.doc : END);
        continue;
      }
      if (clauses[0]!.doc === target) return target;
      let lagging = 0;
      for (let i = 1; i <= last && clauses[i]!.doc < target; i++) {
        if (clauses[i]!.max > clauses[lagging]!.max) lagging = i;
      }
      this.#move(lagging, target);
    }
  }

  /** Sets `blockMax` from the first clauses, and returns the end of the range for which it holds. */
  #bound(target: number, count: number): number {
    let end = END;
    let sum = 0;
    let best = 0;
    for (let i = 0; i < count; i++) {
      const clause = this.#clauses[i]!;
      if (clause.doc > end) break;
      const own = clause.shallow(target);
      if (own < end) end = own;
      sum += clause.blockMax;
      if (clause.blockMax > best) best = clause.blockMax;
    }
    this.blockMax = this.#combine(sum, best);
    return end;
  }

  override shallow(target: number): number {
    return this.#bound(target, this.#clauses.length);
  }

  override raise(floor: number): void {
    this.#floor = floor;
    if (this.#tieBreaker === 0) { for (const clause of this.#clauses) clause.raise(floor); }
  }

  score(): number {
    const clauses = this.#clauses;
    let sum = 0;
    let best = 0;
    for (let i = 0; i < clauses.length && clauses[i]!.doc === this.doc; i++) {
      const score = clauses[i]!.score();
      sum += score;
      if (score > best) best = score;
    }
    return this.#combine(sum, best);
  }

  explain(): Explanation {
    const parts = this.#clauses.filter(({ doc }) => doc === this.doc).map((one) => one.explain());
    const others = this.#tieBreaker === 0 ? "" : ` plus ${this.#tieBreaker} times others`;
    return explanation(
      this.score(),
      this.#tieBreaker === 1 ? "sum of:" : `max${others} of:`,
      parts,
    );
  }
}

/** Matches if `required` of the plans do. A `tieBreaker` of 1 adds their scores, and 0 takes the best. */
export function anyOf(plans: readonly Plan[], required = 1, tieBreaker = 1): Plan {
  if (plans.length < required) return NOTHING;
  if (plans.length === 1) return plans[0]!;
  return (live, index) => {
    const clauses = plans.map((plan) => plan(live, index)).filter((one) => one !== undefined);
    if (clauses.length < required) return undefined;
    return clauses.length === 1 ? clauses[0] : new Disjunction(clauses, required, tieBreaker);
  };
}
