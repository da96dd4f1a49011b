/** The token filters. */
import { readRules } from "./_char_filters.ts";
import {
  foldCase,
  foldDigits,
  foldGerman,
  foldToAscii,
  foldWidth,
  lowerCase,
  upperCase,
} from "./_characters.ts";
import { SNOWBALL_STEMMERS, stemFilter, STEMMERS, stopFilter } from "./_languages.ts";
import type { Factories, Parameters } from "./parameters.ts";
import { matchesOf, readReplacement, replaceMatches } from "./patterns.ts";
import { cjkBigrams, fingerprint, shingles } from "./_shingles.ts";
import { type Analyze, FLATTEN_GRAPH, stackedSynonyms, synonymGraph } from "./_synonyms.ts";
import {
  eachToken,
  type Filter,
  keepTokens,
  mapCharacters,
  mapTerms,
  type Token,
} from "./_token.ts";
import { readGramSizes, scanGrams } from "./_tokenizers.ts";
import { wordDelimiter } from "./_word_delimiter.ts";

export const LOWERCASE: Filter = mapCharacters(lowerCase);

/** Makes a filter that replaces a token with any number of terms at its position. */
function stack(termsOf: (term: string) => string[]): Filter {
  return {
    open(next) {
      let increment = 0;
      return {
        push(token) {
          increment += token.increment;
          for (const term of termsOf(token.term)) {
            next.push({ ...token, term, increment });
            increment = 0;
          }
        },
        finish: (skipped) => next.finish(skipped + increment),
      };
    },
  };
}

function grams(parameters: Parameters, isEdge: boolean): Filter {
  const sizes = readGramSizes(parameters);
  const keepsOriginal = parameters.boolean("preserve_original", false);
  if (isEdge) parameters.pick("side", parameters.string("side", "front"), { front: true });
  return stack((term) => {
    const terms: string[] = [];
    scanGrams(term, sizes, isEdge, (start, end) => terms.push(term.slice(start, end)));
    if (keepsOriginal && !terms.includes(term)) terms.push(term);
    return terms;
  });
}

/** Makes a filter that drops repeated terms, in the whole text or at one position. */
function unique(isPerPosition: boolean): Filter {
  return {
    open(next) {
      const seen = new Set<string>();
      return {
        push(token) {
          if (isPerPosition && token.increment > 0) seen.clear();
          if (seen.has(token.term)) return;
          seen.add(token.term);
          next.push(token);
        },
        finish: (skipped) => next.finish(skipped),
      };
    },
  };
}

/** Reads a list of words, and returns the test for them. */
function readWords(
  parameters: Parameters,
  list: readonly string[],
  caseName: string,
): (term: string) => boolean {
  const fold = parameters.boolean(caseName, false) ? lowerCase : (word: string) => word;
  const words = new Set(list.map(fold));
  return (term) => words.has(fold(term));
}

function markKeywords(mark: (token: Token) => boolean): Filter {
  return eachToken((token, next) => {
    token.isKeyword ||= mark(token);
    next.push(token);
  });
}

const ARTICLES = [
  "l",
  "m",
  "t",
  "qu",
  "n",
  "s",
  "j",
  "d",
  "c",
  "jusqu",
  "quoiqu",
  "lorsqu",
  "puisqu",
];

const LOWERCASE_OF = {
  turkish: mapCharacters((term) => lowerCase(term.replace(/I\u0307|İ/g, "i").replaceAll("I", "ı"))),
  irish: mapCharacters((term) => lowerCase(term.replace(/^[nt](?=[AEIOUÁÉÍÓÚ])/, "$&-"))),
};

export const FILTERS: Factories<Filter, Analyze> = {
  lowercase(parameters) {
    const language = parameters.string("language", "any");
    return parameters.pick("language", language, { any: LOWERCASE, ...LOWERCASE_OF });
  },
  uppercase: () => mapCharacters(upperCase),
  asciifolding(parameters) {
    if (!parameters.boolean("preserve_original", false)) return mapCharacters(foldToAscii);
    return { ...stack((term) => [...new Set([foldToAscii(term), term])]), normalize: foldToAscii };
  },
  icu_normalizer(parameters) {
    const forms = { nfc: "NFC", nfkc: "NFKC", nfkc_cf: "NFKC" };
    const name = parameters.string("name", "nfkc_cf");
    const form = parameters.pick("normal form", name, forms);
    return mapCharacters(name === "nfkc_cf" ? foldCase : (term) => term.normalize(form));
  },
  cjk_width: () => mapCharacters(foldWidth),
  decimal_digit: () => mapCharacters(foldDigits),
  german_normalization: () => mapCharacters(foldGerman),
  trim: () => mapCharacters((term) => term.trim()),
  elision(parameters) {
    const articles = parameters.value("articles") ? parameters.strings("articles") : undefined;
    const isArticle = readWords(parameters, articles ?? ARTICLES, "articles_case");
    return mapCharacters((term) => {
      const at = term.search(/['’]/);
      const head = term.slice(0, at);
      return at >= 0 && isArticle(articles ? head : lowerCase(head)) ? term.slice(at + 1) : term;
    });
  },
  apostrophe: () => mapTerms((term) => term.replace(/['’].*/s, "")),
  reverse: () => mapTerms((term) => [...term].reverse().join("")),
  truncate(parameters) {
    const length = parameters.integer("length", 10, 1);
    return eachToken((token, next) => {
      if (!token.isKeyword) token.term = token.term.slice(0, length).toWellFormed();
      next.push(token);
    });
  },
  length(parameters) {
    const least = parameters.integer("min", 0);
    const most = parameters.integer("max", 0x7fffffff, least);
    return keepTokens(({ term }) => term.length >= least && term.length <= most);
  },
  limit(parameters) {
    const most = parameters.integer("max_token_count", 1, 1);
    parameters.boolean("consume_all_tokens", false);
    return {
      open(next) {
        let count = 0;
        return keepTokens(() => count++ < most).open(next);
      },
    };
  },
  stop: stopFilter,
  keep(parameters) {
    const isKept = readWords(parameters, parameters.strings("keep_words"), "keep_words_case");
    return keepTokens(({ term }) => isKept(term));
  },
  keep_types(parameters) {
    const types = new Set(parameters.strings("types"));
    const keeps = parameters.pick("mode", parameters.string("mode", "include"), {
      include: true,
      exclude: false,
    });
    return keepTokens(({ type }) => types.has(type) === keeps);
  },
  unique: (parameters) => unique(parameters.boolean("only_on_same_position", false)),
  remove_duplicates: () => unique(true),
  stemmer(parameters) {
    const language = parameters.string("language", parameters.string("name", "english"));
    return stemFilter(parameters.pick("stemmer", language.toLowerCase(), STEMMERS));
  },
  snowball(parameters) {
    const language = parameters.string("language", parameters.string("name", "english"));
    return stemFilter(parameters.pick("stemmer", language.toLowerCase(), SNOWBALL_STEMMERS));
  },
  kstem: () => stemFilter(STEMMERS.light_english!),
  porter_stem: () => stemFilter(STEMMERS.porter!),
  keyword_marker(parameters) {
    const isKeyword = readWords(parameters, parameters.strings("keywords"), "ignore_case");
    return markKeywords(({ term }) => isKeyword(term));
  },
  keyword_repeat: () =>
    eachToken((token, next) => {
      next.push({ ...token, isKeyword: true });
      next.push({ ...token, increment: 0 });
    }),
  stemmer_override(parameters) {
    const stems = new Map(
      readRules(parameters, "rules").flatMap(([words, stem]) =>
        words.split(",").map((word) => [word.trim(), stem] as const)
      ),
    );
    return markKeywords((token) => {
      const stem = stems.get(token.term);
      token.term = stem ?? token.term;
      return stem !== undefined;
    });
  },
  synonym: (parameters, analyze) => ({ ...stackedSynonyms(parameters, analyze), addsTokens: true }),
  synonym_graph: (parameters, analyze) => ({
    ...synonymGraph(parameters, analyze),
    addsTokens: true,
  }),
  flatten_graph: () => FLATTEN_GRAPH,
  ngram: (parameters) => grams(parameters, false),
  edge_ngram: (parameters) => grams(parameters, true),
  shingle: shingles,
  cjk_bigram: cjkBigrams,
  fingerprint,
  word_delimiter: (parameters) => wordDelimiter(parameters, false),
  word_delimiter_graph: (parameters) => wordDelimiter(parameters, true),
  async pattern_replace(parameters) {
    const pattern = await parameters.pattern(parameters.string("pattern"));
    const replacement = readReplacement(parameters, pattern);
    if (parameters.boolean("all", true)) {
      return mapCharacters((term) => replaceMatches(pattern, term, replacement));
    }
    return mapCharacters((term) => {
      const match = pattern.exec(term);
      return match ? term.slice(0, match.start) + replacement(match) + term.slice(match.end) : term;
    });
  },
  async pattern_capture(parameters) {
    const patterns = await Promise.all(
      parameters.strings("patterns").map((one) => parameters.pattern(one)),
    );
    const keepsOriginal = parameters.boolean("preserve_original", true);
    return stack((term) => {
      const terms = patterns.flatMap((pattern) => [...matchesOf(pattern, term)])
        .flatMap(({ spans }) => spans.slice(1).filter((span) => span !== undefined))
        .sort(([one], [other]) => one - other).map((span) => term.slice(...span))
        .filter((part) => part !== "" && !(keepsOriginal && part === term));
      return keepsOriginal || terms.length === 0 ? [term, ...terms] : terms;
    });
  },
};
