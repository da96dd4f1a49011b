/** Plans for terms and phrases, which are scored by their rarity and frequency. */
import type { MappedField } from "../_mapping.ts";
import type { FuzzyOptions } from "../query.ts";
import type { FieldStatistics } from "../storage/live_segment.ts";
import { PostingsCursor } from "../storage/postings.ts";
import type { Segment } from "../storage/segment.ts";
import { invalidQuery } from "./check.ts";
import { isComputed, type QueryContext, type Term } from "./context.ts";
import { anyOf } from "./disjunction.ts";
import { rescored } from "./extensions.ts";
import { matchExactly, matchLoosely, matchNear, PhraseScorer, Slot } from "./phrase_scorer.ts";
import { constant, NOTHING, type Plan } from "./scorer.ts";
import { constantFactorOf, Occurrences, Weight } from "./similarity.ts";
import { type Postings, TermScorer, UnionCursor } from "./term_scorer.ts";

/** A field with the boost of its matches. */
export interface Target {
  readonly field: MappedField;
  readonly boost: number;
  /** Makes a match's score the number of its occurrences. */
  readonly counts?: boolean;
}

/** A place in a phrase, with the terms that may stand there. */
export interface PhraseSlot {
  position: number;
  terms: string[];
}

export function weigh(
  context: QueryContext,
  { field, boost, counts }: Target,
  frequencies: number[],
  statistics: FieldStatistics = context.statistics(field.name),
): Weight {
  const { similarity = "bm25" } = field.definition;
  const scale = context.hasOpenSearch3Scores ? 1 / constantFactorOf(similarity) : 1;
  return new (counts ? Occurrences : Weight)(similarity, statistics, frequencies, scale * boost);
}

function postingsOf(
  segment: Segment,
  index: number,
  field: string,
  terms: readonly Term[],
): Postings | undefined {
  const cursors: PostingsCursor[] = [];
  for (const { ordinals } of terms) {
    if (ordinals[index]! < 0) continue;
    cursors.push(
      new PostingsCursor(segment.file, segment.dictionary(field)!.entry(ordinals[index]!)),
    );
  }
  return cursors.length > 1 ? new UnionCursor(cursors) : cursors[0];
}

/**
 * Several terms count as one, with the frequency of the most common.
 *
 * @param frequency The number of documents to assume instead.
 */
export function termPlan(
  context: QueryContext,
  target: Target,
  terms: readonly Term[],
  frequency?: number,
): Plan {
  context.countClauses(1);
  if (terms.every(({ documents }) => documents === 0)) return NOTHING;

  const { name, type, definition } = target.field;
  const isUnscored = context.hasOpenSearch3Scores && type === "keyword" &&
    definition.similarity === undefined && frequency === undefined;
  const frequencies = [frequency ?? Math.max(...terms.map(({ documents }) => documents))];
  const weight = isUnscored
    ? new Weight("constant", context.statistics(name), frequencies, target.boost)
    : weigh(context, target, frequencies);
  const texts = terms.map(({ text }) => text);
  context.leaves?.push({
    field: name,
    slots: [{ position: 0, terms: texts }],
    slop: 0,
    weight: weight.value,
  });
  const subject = `${name}:${texts.join("|")}`;
  return ({ segment }, index) => {
    const cursor = postingsOf(segment, index, name, terms);
    return cursor && new TermScorer(cursor, weight, segment.norms(name), subject);
  };
}

/** By default all expansions share one frequency, so that a rare misspelling does not outrank the word. */
export function fuzzyPlan(
  context: QueryContext,
  target: Target,
  word: string,
  options: FuzzyOptions,
): Plan {
  if (isComputed(target.field)) {
    throw invalidQuery("a runtime field has no terms to be fuzzy about");
  }
  const terms = context.similar(target.field.name, word, options);
  const { fuzzyScoring = "blended" } = options;
  if (fuzzyScoring === "constant") {
    return constant(termPlan(context, target, terms, 1), target.boost, `${word}~`);
  }

  const shared = Math.max(0, ...terms.map(({ documents }) => documents));
  const plans = terms.map((term) => {
    const boost = target.boost * Math.max(0, term.likeness);
    const frequency = fuzzyScoring === "own" ? term.documents : shared;
    const plan = termPlan(context, { ...target, boost }, [term], frequency);
    return fuzzyScoring === "likeness" ? constant(plan, boost, term.text) : plan;
  });
  return anyOf(plans);
}

/** @param near Makes `slop` the number of other words that may stand between the terms. */
export function phrasePlan(
  context: QueryContext,
  target: Target,
  slots: PhraseSlot[],
  slop: number,
  near?: "ordered" | "unordered",
): Plan {
  const { name, detail } = target.field;
  if (slots.length === 1) {
    return termPlan(context, target, slots[0]!.terms.map((text) => context.term(name, text)));
  }
  if (detail === 0) throw invalidQuery(`"${name}" has no positions, which a phrase needs`);
  context.countClauses(slots.length);
  const terms = slots.map((slot) => slot.terms.map((text) => context.term(name, text)));
  if (terms.some((slot) => slot.every(({ documents }) => documents === 0))) return NOTHING;
  const frequencies = terms.flat().map(({ documents }) => documents).filter((count) => count > 0);
  const weight = weigh(context, target, frequencies);
  context.leaves?.push({ field: name, slots, slop, weight: weight.value, ...near && { near } });
  const match = near
    ? matchNear(slop, near === "ordered")
    : slop > 0
    ? matchLoosely(slop)
    : matchExactly;
  const rivals = match === matchExactly
    ? []
    : slots.map((slot) =>
      slots.flatMap((other, i) =>
        other !== slot && other.terms.some((term) => slot.terms.includes(term)) ? [i] : []
      )
    );
  const subject = `${name}:"${slots.map((slot) => slot.terms.join("|")).join(" ")}"${
    slop > 0 ? `~${slop}` : ""
  }`;
  return ({ segment }, index) => {
    const walks: Slot[] = [];
    for (const [i, slot] of slots.entries()) {
      const cursor = postingsOf(segment, index, name, terms[i]!);
      if (cursor === undefined) return undefined;
      walks.push(new Slot(cursor, near ? 0 : slot.position));
    }
    rivals.forEach((others, i) => walks[i]!.rivals = others.map((other) => walks[other]!));
    return new PhraseScorer(walks, match, weight, segment.norms(name), subject);
  };
}

/** Scores the ways to write one exact phrase as Lucene's spans do: as one term, which is as rare as all words together. */
export function alternativesPlan(
  context: QueryContext,
  target: Target,
  paths: PhraseSlot[][],
): Plan {
  const { name } = target.field;
  const words = new Set(paths.flat().flatMap(({ terms }) => terms));
  const frequencies = Array.from(words, (text) => context.term(name, text).documents);
  const weight = weigh(context, target, frequencies.filter((count) => count > 0));
  const occurrences = anyOf(
    paths.map((slots) => phrasePlan(context, { ...target, counts: true }, slots, 0)),
  );
  return rescored({ context }, occurrences, (_, segment) => {
    const norms = segment.norms(name);
    return (doc, frequency) => weight.score(frequency(), norms?.[doc] ?? 1);
  }, `a phrase with synonyms in ${name}, from:`);
}
