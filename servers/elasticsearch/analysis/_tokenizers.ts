/** The tokenizers. */
import type { Re2 } from "../../../parser/regexp/mod.ts";
import { lowerCase } from "./_characters.ts";
import { unescapeRule } from "./_char_filters.ts";
import type { Factories, Parameters } from "./parameters.ts";
import { matchesOf } from "./patterns.ts";
import type { Tokenizer } from "./_token.ts";
import { scanWords, wordType } from "./_word_breaks.ts";

/** Java's white space, which leaves out the no-break spaces. */
const WHITESPACE =
  "\\t-\\r\\x1c-\\x20\\u1680\\u2000-\\u2006\\u2008-\\u200a\\u2028\\u2029\\u205f\\u3000";
const CHARACTER_CLASSES = {
  letter: "\\p{L}",
  digit: "\\p{Nd}",
  whitespace: WHITESPACE,
  punctuation: "\\p{P}",
  symbol: "\\p{S}",
};

function literally(characters: string): string {
  return [...characters].map((one) => `\\u{${one.codePointAt(0)!.toString(16)}}`).join("");
}

export const STANDARD_MAX_LENGTH = 255;
export const STANDARD_TOKENIZER: Tokenizer = standard(STANDARD_MAX_LENGTH);

function readMaxTokenLength(parameters: Parameters): number {
  return parameters.integer("max_token_length", STANDARD_MAX_LENGTH, 1, 1 << 20);
}

/** Makes tokens of the runs of a class of characters. */
function runsOf(characters: string, maxLength: number): Tokenizer {
  const run = new RegExp(`[${characters}]{1,${maxLength}}`, "gu");
  return (text, emit) => {
    for (const { 0: term, index } of text.matchAll(run)) emit(term, index, index + term.length);
  };
}

/** Makes tokens of a group of each match, or, for the group -1, of the text between matches. */
function byPattern(pattern: Re2, group: number): Tokenizer {
  return (text, emit) => {
    const cut = (start: number, end: number) =>
      start < end && emit(text.slice(start, end), start, end);
    let start = 0;
    for (const match of matchesOf(pattern, text)) {
      if (group >= 0) cut(...match.spans[group] ?? [0, 0]);
      else cut(start, match.start);
      start = match.end;
    }
    if (group < 0) cut(start, text.length);
  };
}

/** The most sizes of n-grams, which multiply the size of an index. */
const MAX_GRAM_SIZES = 256;

export function readGramSizes(parameters: Parameters): [least: number, most: number] {
  const least = parameters.integer("min_gram", 1, 1, 1024);
  return [least, parameters.integer("max_gram", 2, least, least + MAX_GRAM_SIZES)];
}

/** Reports the n-grams of a word, which count code points, by their start and then their size. */
export function scanGrams(
  word: string,
  [least, most]: readonly [number, number],
  isEdge: boolean,
  emit: (start: number, end: number) => void,
): void {
  const after = (at: number) => at + (word.codePointAt(at)! > 0xffff ? 2 : 1);
  for (let start = 0; start < (isEdge ? 1 : word.length); start = after(start)) {
    for (let size = 1, end = start; size <= most && end < word.length; size++) {
      end = after(end);
      if (size >= least) emit(start, end);
    }
  }
}

function grams(parameters: Parameters, isEdge: boolean): Tokenizer {
  const sizes = readGramSizes(parameters);
  // Elasticsearch's tokenizer lost this parameter long ago, and passes over it.
  if (isEdge) parameters.value("side");
  const classes = {
    ...CHARACTER_CLASSES,
    custom: literally(parameters.string("custom_token_chars", "")),
  };
  const characters = parameters.strings("token_chars", [])
    .map((name) => parameters.pick("class of characters", name.toLowerCase(), classes));
  if (characters.includes("")) throw parameters.error('"custom_token_chars" is required');
  // A pattern for the words would need a stack as deep as the longest is long.
  const separator = new RegExp(characters.length > 0 ? `[^${characters.join("")}]|$` : "$", "gu");
  return (text, emit) => {
    let from = 0;
    for (const { 0: { length }, index } of text.matchAll(separator)) {
      const word = text.slice(from, index);
      scanGrams(
        word,
        sizes,
        isEdge,
        (start, end) => emit(word.slice(start, end), from + start, from + end),
      );
      from = index + length;
    }
  };
}

function pathHierarchy(parameters: Parameters): Tokenizer {
  const delimiter = parameters.string("delimiter", "/");
  const replacement = parameters.string("replacement", delimiter);
  if (delimiter.length !== 1 || replacement.length !== 1) {
    throw parameters.error("its delimiter and its replacement must be single characters");
  }
  const skip = parameters.integer("skip", 0);
  const isReverse = parameters.boolean("reverse", false);
  parameters.integer("buffer_size", 1024, 1);
  return (text, emit) => {
    if (text === "") return;
    const replaced = text.replaceAll(delimiter, () => replacement);
    // A delimiter belongs to the part after it, or in reverse to the one before it.
    const cuts = [0];
    for (let at = 1; at < text.length; at++) {
      if (text[isReverse ? at - 1 : at] === delimiter) cuts.push(at);
    }
    cuts.push(text.length);
    for (let part = 0; part < cuts.length - 1 - skip; part++) {
      const start = cuts[isReverse ? part : skip]!;
      const end = cuts[isReverse ? cuts.length - 1 - skip : skip + part + 1]!;
      emit(replaced.slice(start, end), start, end);
    }
  };
}

function standard(maxLength: number): Tokenizer {
  return (text, emit) =>
    void scanWords(
      text,
      maxLength,
      (term, _, start, end) => emit(term, start, end, wordType(term)),
    );
}

/** Every repetition is bounded, so that a search takes linear time. */
const URL_OR_EMAIL =
  /(?<![\w.+-])(?:(?:(?:https?|ftp|file):\/\/|www\.)[\w\-.~:/?#[\]@!$&'()*+,;=%]{0,2000}[\w/=#]|([\w.!#$%&'*+/=?^`{|}~-]{1,64}@(?:[a-z\d-]{1,63}\.){1,8}[a-z]{2,63}))/gi;

function urlsAndEmails(parameters: Parameters): Tokenizer {
  const maxLength = readMaxTokenLength(parameters);
  const words = standard(maxLength);
  return (text, emit) => {
    let from = 0;
    const emitWords = (to: number) =>
      words(
        text.slice(from, to),
        (term, start, end, type) => emit(term, from + start, from + end, type),
      );
    for (const { 0: term, 1: email, index } of text.matchAll(URL_OR_EMAIL)) {
      if (term.length > maxLength) continue;
      emitWords(index);
      from = index + term.length;
      emit(term, index, from, email ? "<EMAIL>" : "<URL>");
    }
    emitWords(text.length);
  };
}

export const TOKENIZERS: Factories<Tokenizer> = {
  standard(parameters) {
    const maxLength = readMaxTokenLength(parameters);
    return maxLength === STANDARD_MAX_LENGTH ? STANDARD_TOKENIZER : standard(maxLength);
  },
  uax_url_email: urlsAndEmails,
  keyword(parameters) {
    parameters.integer("buffer_size", 256, 1);
    return (text, emit) => emit(text, 0, text.length);
  },
  whitespace: (parameters) => runsOf(`^${WHITESPACE}`, readMaxTokenLength(parameters)),
  letter: () => runsOf("\\p{L}", 255),
  lowercase() {
    const letters = runsOf("\\p{L}", 255);
    return (text, emit) => letters(lowerCase(text), emit);
  },
  char_group(parameters) {
    const separators = parameters.strings("tokenize_on_chars", []).map((entry) => {
      const character = unescapeRule(entry);
      if ([...character].length === 1) return literally(character);
      return parameters.pick("class of characters", entry, CHARACTER_CLASSES);
    });
    return runsOf(`^${separators.join("")}`, readMaxTokenLength(parameters));
  },
  ngram: (parameters) => grams(parameters, false),
  edge_ngram: (parameters) => grams(parameters, true),
  path_hierarchy: pathHierarchy,
  async pattern(parameters) {
    const pattern = await parameters.pattern(parameters.string("pattern", "\\W+"));
    return byPattern(pattern, parameters.integer("group", -1, -1, pattern.groupCount));
  },
  simple_pattern: async (parameters) =>
    byPattern(await parameters.pattern(parameters.string("pattern"), true), 0),
  simple_pattern_split: async (parameters) =>
    byPattern(await parameters.pattern(parameters.string("pattern"), true), -1),
};
