/** BM25F as Lucene's `CombinedFieldQuery` has it: several fields are scored as if they were one text. */
import type { Explanation } from "../request.ts";
import { END } from "../storage/bits.ts";
import { decodeNorm, encodeNorm } from "../storage/norms.ts";
import type { PostingsCursor } from "../storage/postings.ts";
import type { QueryContext } from "./context.ts";
import { NOTHING, type Plan, Scorer } from "./scorer.ts";
import type { Weight } from "./similarity.ts";
import { type Target, weigh } from "./term_plans.ts";

interface Part {
  readonly cursors: readonly PostingsCursor[];
  readonly norms: Uint8Array | undefined;
  /** The number of times that its text counts. */
  readonly factor: number;
}

class CombinedScorer extends Scorer {
  readonly #parts: readonly Part[];
  readonly #cursors: readonly PostingsCursor[];
  readonly #weight: Weight;
  readonly #subject: string;

  constructor(parts: readonly Part[], weight: Weight, subject: string) {
    super();
    this.#parts = parts;
    this.#cursors = parts.flatMap(({ cursors }) => cursors);
    this.#weight = weight;
    this.#subject = subject;
    this.cost = this.#cursors.reduce((sum, { cost }) => sum + cost, 0);
  }

  advance(target: number): number {
    let least = END;
    for (const cursor of this.#cursors) {
      least = Math.min(least, cursor.doc < target ? cursor.advance(target) : cursor.doc);
    }
    return this.doc = least;
  }

  #counts(): [frequency: number, norm: number] {
    let frequency = 0;
    let length = 0;
    for (const { cursors, norms, factor } of this.#parts) {
      if (norms) length += factor * decodeNorm(norms[this.doc]!);
      for (const cursor of cursors) {
        if (cursor.doc === this.doc) frequency += factor * cursor.frequency();
      }
    }
    return [frequency, encodeNorm(Math.min(Math.round(length), END)) || 1];
  }

  score(): number {
    return this.#weight.score(...this.#counts());
  }

  explain(): Explanation {
    return this.#weight.explain(this.#subject, ...this.#counts());
  }
}

/**
 * Matches a word, or any of its synonyms, in any of some fields.
 *
 * @param targets Their boosts say how often each field's text counts.
 */
export function combinedPlan(
  context: QueryContext,
  targets: readonly Target[],
  texts: readonly string[],
  boost: number,
): Plan {
  context.countClauses(targets.length);
  const statistics = { documents: 0, length: 0 };
  let frequency = 0;
  for (const { field: { name }, boost: factor } of targets) {
    const { documents, length } = context.statistics(name);
    statistics.documents = Math.max(statistics.documents, documents);
    statistics.length = Math.trunc(statistics.length + factor * length);
    for (const text of texts) frequency = Math.max(frequency, context.term(name, text).documents);
  }
  if (frequency === 0) return NOTHING;

  const weight = weigh(context, { ...targets[0]!, boost }, [frequency], statistics);
  const names = targets.map(({ field }) => field.name);
  const slots = [{ position: 0, terms: [...texts] }];
  for (const field of names) context.leaves?.push({ field, slots, slop: 0, weight: weight.value });
  return ({ segment }) => {
    const parts = targets.map(({ field: { name }, boost: factor }): Part => ({
      cursors: texts.flatMap((text) => segment.postings(name, text) ?? []),
      norms: segment.norms(name),
      factor,
    }));
    if (parts.every(({ cursors }) => cursors.length === 0)) return undefined;
    return new CombinedScorer(parts, weight, `${names.join("+")}:${texts.join("|")}`);
  };
}
