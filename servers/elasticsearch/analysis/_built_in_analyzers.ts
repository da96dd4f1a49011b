/** The built-in analyzers, each as the custom analyzer that it equals. */
import type { Factories, Parameters } from "./parameters.ts";

/** The parts of an analyzer: names, or definitions with a `type`. */
export interface Recipe {
  readonly charFilters?: readonly unknown[];
  readonly tokenizer: unknown;
  readonly filters?: readonly unknown[];
}

/** Passes parameters of an analyzer on to one of its parts. */
function part(type: string, parameters: Parameters, ...names: string[]): object {
  return { type, ...Object.fromEntries(names.map((name) => [name, parameters.value(name)])) };
}

function stop(parameters: Parameters, fallback: string): object[] {
  const stopwords = parameters.value("stopwords") ?? fallback;
  return stopwords === "_none_" ? [] : [{ type: "stop", stopwords }];
}

function language(
  name: string,
  stemmer: string,
  first: unknown[] = ["lowercase"],
  last: unknown[] = [],
) {
  return (parameters: Parameters): Recipe => {
    const keywords = parameters.strings("stem_exclusion", []);
    const marker = keywords.length > 0 ? [{ type: "keyword_marker", keywords }] : [];
    const stops = stop(parameters, `_${name}_`);
    return {
      tokenizer: "standard",
      filters: [...first, ...stops, ...marker, ...last, {
        type: "stemmer",
        language: stemmer,
      }],
    };
  };
}

const POSSESSIVE = { type: "stemmer", language: "possessive_english" };

function elision(articles: string): object {
  return { type: "elision", articles: articles.split(" "), articles_case: true };
}

/** The languages whose analyzer only removes stop words and stems. */
const PLAIN_LANGUAGES =
  "armenian basque danish estonian finnish hungarian lithuanian norwegian russian swedish";
const ITALIAN_ARTICLES =
  "c l all dall dell nell sull coll pell gl agl dagl degl negl sugl un m t s v d";
/** The words that the Dutch stemmer gets wrong. */
const DUTCH_STEMS = ["fiets => fiets", "bromfiets => bromfiets", "ei => eier", "kind => kinder"];

export const ANALYZERS: Factories<Recipe> = {
  standard: (parameters) => ({
    tokenizer: part("standard", parameters, "max_token_length"),
    filters: ["lowercase", ...stop(parameters, "_none_")],
  }),
  simple: () => ({ tokenizer: "letter", filters: ["lowercase"] }),
  whitespace: () => ({ tokenizer: "whitespace" }),
  keyword: () => ({ tokenizer: "keyword" }),
  stop: (parameters) => ({
    tokenizer: "letter",
    filters: ["lowercase", ...stop(parameters, "_english_")],
  }),
  pattern: (parameters) => ({
    tokenizer: part("pattern", parameters, "pattern", "flags"),
    filters: [
      ...parameters.boolean("lowercase", true) ? ["lowercase"] : [],
      ...stop(parameters, "_none_"),
    ],
  }),
  fingerprint: (parameters) => ({
    tokenizer: "standard",
    filters: [
      "lowercase",
      "asciifolding",
      ...stop(parameters, "_none_"),
      part("fingerprint", parameters, "separator", "max_output_size"),
    ],
  }),
  cjk: (parameters) => ({
    tokenizer: "standard",
    filters: ["cjk_width", "lowercase", "cjk_bigram", ...stop(parameters, "_cjk_")],
  }),
  snowball(parameters) {
    const language = parameters.string("language", "english").toLowerCase();
    const isEnglish = language === "english" || language === "porter";
    const stops = stop(parameters, isEnglish ? "_english_" : `_${language}_`);
    return {
      tokenizer: "standard",
      filters: ["lowercase", ...isEnglish ? [POSSESSIVE] : [], ...stops, {
        type: "snowball",
        language,
      }],
    };
  },
  english: language("english", "english", ["lowercase", POSSESSIVE]),
  french: language("french", "light_french", ["lowercase", "elision"]),
  german: language("german", "light_german", ["lowercase"], ["german_normalization"]),
  portuguese: language("portuguese", "light_portuguese"),
  spanish: language("spanish", "light_spanish"),
  catalan: language("catalan", "catalan", [elision("d l m n s t"), "lowercase"]),
  dutch: language("dutch", "dutch", ["lowercase"], [{
    type: "stemmer_override",
    rules: DUTCH_STEMS,
  }]),
  irish: language("irish", "irish", [
    { type: "stop", stopwords: ["h", "n", "t"], ignore_case: true },
    elision("d m b"),
    { type: "lowercase", language: "irish" },
  ]),
  italian: language("italian", "light_italian", [elision(ITALIAN_ARTICLES), "lowercase"]),
  romanian: language("romanian", "romanian"),
  turkish: language("turkish", "turkish", ["apostrophe", {
    type: "lowercase",
    language: "turkish",
  }]),
  ...Object.fromEntries(PLAIN_LANGUAGES.split(" ").map((name) => [name, language(name, name)])),
};
