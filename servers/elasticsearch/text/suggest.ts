/** Corrections of misspelt words, from the terms of an index. */
import { checkOptions, integer, oneOf, type OptionRules } from "../../../_internal/options.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import { requiring } from "./_arguments.ts";
import { termField, type Word, wordsOf } from "./_fields.ts";

/** Options of {@linkcode SearchIndex.suggestTerms}. */
export interface TermSuggestOptions {
  /** A text or keyword field. Its terms are the corrections, so one without a stemmer suits best. */
  field: string;
  /** The text that may have typing errors. */
  text: string;
  /** An analyzer in place of the field's. */
  analyzer?: string;
  /** The most corrections for a word. Default 5. */
  limit?: number;
  /**
   * The words to correct: those `missing` from the index (the default), rare ones to more `popular`
   * ones, or rare ones `always`.
   */
  mode?: "missing" | "popular" | "always";
  /** The order of corrections: by `score` (the default) or by `frequency`. */
  order?: "score" | "frequency";
  /** The most edits, 1 or 2. Default 2. */
  maxEdits?: number;
  /** The number of first characters that must be right. Default 1. */
  prefixLength?: number;
  /** Shorter words are left alone. Default 4. */
  minWordLength?: number;
  /** The fewest documents that a correction must be in; below 1, their share. Default 0. */
  minDocuments?: number;
  /** A word in more documents is not rare; below 1, their share. Default 0.01. */
  maxDocuments?: number;
}

/** A term that may have been meant. */
export interface Correction {
  /** The term. */
  text: string;
  /** The share of its characters that need no edit. */
  score: number;
  /** The number of documents that have it. */
  documents: number;
}

/** A word of a text, with its corrections. */
export interface TermSuggestion {
  /** The word, as the analyzer leaves it. */
  text: string;
  /** The offset of its first character. */
  start: number;
  /** The offset after its last character. */
  end: number;
  /** The corrections, best first. */
  corrections: Correction[];
}

/** Options of {@linkcode SearchIndex.didYouMean}. */
export interface PhraseSuggestOptions extends Omit<TermSuggestOptions, "order"> {
  /** The most phrases. Default 5. */
  limit?: number;
  /** The most words that are changed; below 1, their share. Default 2. */
  maxErrors?: number;
  /** The factor by which a phrase must be likelier than the text. With 0, the best ones are given in any case. Default 1. */
  confidence?: number;
  /** The likelihood that a word which is in the index was meant. Default 0.95. */
  realWordLikelihood?: number;
}

/** A phrase that may have been meant. */
export interface PhraseSuggestion {
  /** The text, with the corrections in place of its words. */
  text: string;
  /** Its likelihood, for comparison with the others'. */
  score: number;
  /** The offsets of the corrections in `text`. */
  changes: { start: number; end: number }[];
}

const SHARED_RULES: OptionRules<Omit<TermSuggestOptions, "order">> = {
  field: "string",
  text: "string",
  analyzer: "string",
  limit: integer(1, 1_000),
  mode: oneOf("missing", "popular", "always"),
  maxEdits: integer(1, 2),
  prefixLength: integer(0),
  minWordLength: integer(1),
  minDocuments: "nonNegative",
  maxDocuments: "nonNegative",
};
const TERM_RULES: OptionRules<TermSuggestOptions> = {
  ...SHARED_RULES,
  order: oneOf("score", "frequency"),
};
const PHRASE_RULES: OptionRules<PhraseSuggestOptions> = {
  ...SHARED_RULES,
  maxErrors: "positive",
  confidence: "nonNegative",
  realWordLikelihood: "positive",
};

/** The most words of a text, each of which is a search of the dictionary. */
const MAX_WORDS = 100;
/** The number of similar terms that are considered for a word. */
const MAX_CANDIDATES = 200;
/** The number of partial phrases that are continued. */
const BEAM_WIDTH = 8;
/** The weight of a word's own frequency where it never follows the one before ("stupid backoff", Brants et al. 2007). */
const BACKOFF = 0.4;

function correctionsOf(
  snapshot: SearchSnapshot<unknown>,
  term: string,
  options: TermSuggestOptions,
): Correction[] {
  const { field, mode = "missing", maxEdits = 2, prefixLength = 1, minWordLength = 4 } = options;
  const count = (amount: number) => amount < 1 ? Math.ceil(amount * snapshot.documents) : amount;
  const own = snapshot.documentFrequency(field, term);
  const length = [...term].length;
  if (
    length < minWordLength || own > (mode === "missing" ? 0 : count(options.maxDocuments ?? 0.01))
  ) return [];
  const least = Math.max(count(options.minDocuments ?? 0), mode === "popular" ? own + 1 : 1);
  const byScore = (one: Correction, other: Correction) => other.score - one.score;
  const byFrequency = (one: Correction, other: Correction) => other.documents - one.documents;
  const [first, second] = options.order === "frequency"
    ? [byFrequency, byScore]
    : [byScore, byFrequency];
  return snapshot.similarTerms(field, term, {
    fuzziness: maxEdits,
    prefixLength,
    maxExpansions: MAX_CANDIDATES,
  })
    .map(({ term: text, edits, documents }) => ({
      text,
      score: 1 - edits / Math.min(length, [...text].length),
      documents,
    }))
    .filter(({ text, score, documents }) => text !== term && score >= 0.5 && documents >= least)
    .sort((one, other) =>
      first(one, other) || second(one, other) || (one.text < other.text ? -1 : 1)
    )
    .slice(0, options.limit ?? 5);
}

/** Finds corrections for each word of a text. */
export async function suggestTerms(
  snapshot: SearchSnapshot<unknown>,
  options: TermSuggestOptions,
): Promise<TermSuggestion[]> {
  options = checkOptions("suggestTerms()", options, TERM_RULES, requiring("field", "text"));
  const words = await wordsOf(snapshot, termField(snapshot, options.field), options, MAX_WORDS);
  return words.map(({ term, start, end }) => ({
    text: term,
    start,
    end,
    corrections: correctionsOf(snapshot, term, options),
  }));
}

/** The terms for the first words of a text. */
interface Guess {
  readonly terms: readonly string[];
  readonly errors: number;
  /** The logarithm of its likelihood. */
  readonly score: number;
}

/** Returns the function that gives a term's probability, after the term at some distance before it. */
function languageModel(snapshot: SearchSnapshot<unknown>, field: string, hasPositions: boolean) {
  const pairs = new Map<string, number>();
  const total = snapshot.fieldStatistics(field).length + 1;
  return async (term: string, previous: string | undefined, distance: number): Promise<number> => {
    const own = snapshot.documentFrequency(field, term);
    // A word that the index lacks must be far less likely than one that it has once.
    const alone = (own || 0.01) / total;
    if (previous === undefined) return alone;
    const key = `${distance} ${previous}\0${term}`;
    if (hasPositions && own > 0 && !pairs.has(key)) {
      const terms = [previous, term];
      pairs.set(
        key,
        await snapshot.count({ type: "near", field, terms, distance: distance - 1, ordered: true }),
      );
    }
    const together = pairs.get(key);
    return together ? together / snapshot.documentFrequency(field, previous) : BACKOFF * alone;
  };
}

function rewrite(text: string, words: readonly Word[], { terms, score }: Guess): PhraseSuggestion {
  const suggestion: PhraseSuggestion = { text: "", score: Math.exp(score), changes: [] };
  let copied = 0;
  words.forEach(({ term, start, end }, index) => {
    if (terms[index] === term) return;
    const at = suggestion.text.length + start - copied;
    suggestion.text += text.slice(copied, start) + terms[index];
    suggestion.changes.push({ start: at, end: suggestion.text.length });
    copied = end;
  });
  suggestion.text += text.slice(copied);
  return suggestion;
}

/**
 * Finds phrases that are likelier than a text, by how close their words are to those typed and by how
 * often each follows the one before it in the index.
 */
export async function didYouMean(
  snapshot: SearchSnapshot<unknown>,
  options: PhraseSuggestOptions,
): Promise<PhraseSuggestion[]> {
  options = checkOptions("didYouMean()", options, PHRASE_RULES, requiring("field", "text"));
  const { limit = 5, maxErrors = 2, confidence = 1, realWordLikelihood = 0.95 } = options;
  const field = termField(snapshot, options.field);
  // Of synonyms, shingles and n-grams, only the first token of each stretch of the text counts.
  const words: Word[] = [];
  for (const word of await wordsOf(snapshot, field, options, MAX_WORDS)) {
    const last = words.at(-1);
    if (last === undefined || (word.start >= last.end && word.position > last.position)) {
      words.push(word);
    }
  }
  const mostErrors = maxErrors < 1 ? Math.max(1, Math.round(maxErrors * words.length)) : maxErrors;
  const probability = languageModel(
    snapshot,
    field.name,
    field.type === "text" && field.definition.positions !== false,
  );
  let typed: Guess = { terms: [], errors: 0, score: 0 };
  let guesses: Guess[] = [];
  for (const [index, { term, position }] of words.entries()) {
    const distance = position - (words[index - 1]?.position ?? 0);
    const extend = async (
      { terms, errors, score }: Guess,
      text: string,
      likelihood: number,
    ): Promise<Guess> => ({
      terms: [...terms, text],
      errors: errors + Number(text !== term),
      score: score + Math.log(likelihood * await probability(text, terms.at(-1), distance)),
    });
    const corrections = correctionsOf(snapshot, term, { ...options, limit: 5 });
    const longer: Guess[] = [];
    for (const guess of [typed, ...guesses]) {
      if (guess !== typed) longer.push(await extend(guess, term, realWordLikelihood));
      if (guess.errors >= mostErrors) continue;
      // A second edit is much less likely than the scores, which are close to each other, suggest.
      for (const { text, score } of corrections) longer.push(await extend(guess, text, score ** 8));
    }
    typed = await extend(typed, term, realWordLikelihood);
    guesses = longer.sort((one, other) => other.score - one.score).slice(
      0,
      Math.max(BEAM_WIDTH, Math.min(limit, 50)),
    );
  }
  return guesses.filter(({ score }) => score > typed.score + Math.log(confidence)).slice(0, limit)
    .map((guess) => rewrite(options.text, words, guess));
}
