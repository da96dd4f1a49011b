/** Turns tokens into lexemes (PostgreSQL 15, section 12.6). */
import { type Language, stopWords } from "../../common/stemmers/stop_words.ts";
import { SqlError } from "../sql_error.ts";
import { BUILTIN_SEARCH_OBJECTS } from "../types/regconfig.ts";
import { lowerCase } from "../types/text.ts";
import type { CallContext, SearchDefinition } from "../types/type.ts";
import { STEMMERS } from "./stemmers.ts";
import { unaccent } from "./unaccent.ts";

/** PostgreSQL leaves longer tokens as they are; it counts bytes. */
const MAX_STEMMED_LENGTH = 1_000;

export type Dictionary = Extract<SearchDefinition, { kind: "text search dictionary" }>;

export function searchDefinition<Kind extends SearchDefinition["kind"]>(
  context: CallContext,
  kind: Kind,
  oid: number,
): Extract<SearchDefinition, { kind: Kind }> {
  const found = BUILTIN_SEARCH_OBJECTS.get(oid) ?? context.searchDefinition?.(oid);
  if (found?.kind !== kind) throw new SqlError("42704", `${kind} ${oid} does not exist`);
  return found as Extract<SearchDefinition, { kind: Kind }>;
}

/** Arabic, Serbian and Tamil have no stemmer here. They fail only when they are used. */
function stemmerOf(language: string): (word: string) => string {
  const stem = STEMMERS[language];
  if (stem !== undefined) return stem;
  throw new SqlError("0A000", `the stemmer for language "${language}" is not supported`, {
    hint: 'Use the configuration "simple", and compute stored vectors again.',
  });
}

/** The lexeme of a token: "" for a stop word, and `undefined` if the dictionary does not know it. */
export function lexize(
  { template, parameters }: Dictionary,
  token: string,
  version: number,
): string | undefined {
  if (template === "unaccent") {
    const plain = unaccent(token, version);
    return plain === token ? undefined : plain;
  }
  if (template !== "simple" && template !== "snowball") {
    throw new SqlError("0A000", `text search template "${template}" is not supported`);
  }

  const lower = lowerCase(token);
  const { stopwords, language } = parameters;
  if (lower === "" || (stopwords && stopWords(stopwords as Language).has(lower))) return "";
  if (template === "snowball") {
    if (lower.length > MAX_STEMMED_LENGTH) return lower;
    // A word that is all suffix stays as it is.
    return stemmerOf(language!.toLowerCase())(lower) || lower;
  }
  return /^(?:false|off|0)$/i.test(parameters.accept ?? "") ? undefined : lower;
}

/** Asks dictionaries in turn. `unaccent` is a filter: it hands its result to the next one. */
export function lexizeInTurn(
  dictionaries: readonly Dictionary[],
  token: string,
  version: number,
): string | undefined {
  for (const dictionary of dictionaries) {
    const lexeme = lexize(dictionary, token, version);
    if (lexeme === undefined) continue;
    if (dictionary.template !== "unaccent") return lexeme;
    token = lexeme;
  }
}
