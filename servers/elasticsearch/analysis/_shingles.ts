/** The filters that join neighbouring tokens. */
import type { Parameters } from "./parameters.ts";
import { allTokens, type Filter, type Token, type TokenStream } from "./_token.ts";

const MAX_SHINGLE_SIZE = 16;

/** Makes the filter `shingle`, which adds the sequences of a few words. */
export function shingles(parameters: Parameters): Filter {
  const least = parameters.integer("min_shingle_size", 2, 2, MAX_SHINGLE_SIZE);
  const most = parameters.integer("max_shingle_size", 2, least, MAX_SHINGLE_SIZE);
  const hasUnigrams = parameters.boolean("output_unigrams", true);
  const fallsBack = parameters.boolean("output_unigrams_if_no_shingles", false);
  const separator = parameters.string("token_separator", " ");
  const filler = parameters.string("filler_token", "_");
  return allTokens((tokens, next, skipped) => {
    const words: Token[] = [];
    const fill = (count: number, token: Token, at: number) => {
      for (let left = Math.min(count, most - 1); left > 0; left--) {
        words.push({ ...token, term: filler, start: at, end: at, type: "filler" });
      }
    };
    for (const token of tokens) {
      fill(token.increment - 1, token, token.start);
      words.push(token);
    }
    if (tokens.length > 0) fill(skipped, tokens.at(-1)!, tokens.at(-1)!.end);
    const emitsWords = hasUnigrams || (fallsBack && words.length < least);
    words.forEach((first, at) => {
      let increment = 1;
      let term = "";
      let hasWord = false;
      for (let size = 1; size <= most && at + size <= words.length; size++) {
        const last = words[at + size - 1]!;
        term += size === 1 ? last.term : separator + last.term;
        hasWord ||= last.type !== "filler";
        if (!hasWord || (size === 1 ? !emitsWords : size < least)) continue;
        const length = emitsWords ? size : size - least + 1;
        next.push({
          ...first,
          term,
          increment,
          end: last.end,
          length,
          type: size > 1 ? "shingle" : first.type,
        });
        increment = 0;
      }
    });
  });
}

const SCRIPTS = {
  han: "<IDEOGRAPHIC>",
  hiragana: "<HIRAGANA>",
  katakana: "<KATAKANA>",
  hangul: "<HANGUL>",
};

/** Makes the filter `cjk_bigram`, which turns Chinese, Japanese and Korean into pairs of characters. */
export function cjkBigrams(parameters: Parameters): Filter {
  const types = new Set(Object.values(SCRIPTS));
  for (const name of parameters.strings("ignored_scripts", [])) {
    types.delete(parameters.pick("script", name, SCRIPTS));
  }
  const hasUnigrams = parameters.boolean("output_unigrams", false);
  const open = (next: TokenStream): TokenStream => {
    /** The last character of a run, and whether it is in a pair. */
    let last: Token | undefined;
    let isPaired = false;
    const endRun = () => {
      if (last && (hasUnigrams || !isPaired)) next.push(last);
      last = undefined;
      isPaired = false;
    };
    const add = (character: Token) => {
      if (last) {
        const term = last.term + character.term;
        const stacked = hasUnigrams && { increment: 0, length: 2 };
        if (hasUnigrams) next.push({ ...last });
        next.push({ ...last, ...stacked, term, end: character.end, type: "<DOUBLE>" });
        isPaired = true;
      }
      last = character;
    };
    return {
      push(token) {
        if (!types.has(token.type) || token.start !== last?.end) endRun();
        if (!types.has(token.type)) return next.push(token);
        let start = token.start;
        let left = token.term.length;
        for (const term of token.term) {
          left -= term.length;
          const end = left === 0 ? token.end : Math.min(start + term.length, token.end);
          add({ term, increment: 1, start, end, length: 1, type: "<SINGLE>", isKeyword: false });
          start = end;
        }
      },
      finish(skipped) {
        endRun();
        next.finish(skipped);
      },
    };
  };
  return { open };
}

/** Makes the filter `fingerprint`, which joins a text's distinct terms, sorted, into one. */
export function fingerprint(parameters: Parameters): Filter {
  const separator = parameters.string("separator", " ");
  const maxLength = parameters.integer("max_output_size", 255);
  return allTokens((tokens, next) => {
    const term = [...new Set(tokens.map((token) => token.term))].sort().join(separator);
    if (tokens.length === 0 || term.length > maxLength) return;
    next.push({ ...tokens.at(-1)!, term, increment: 1, start: 0, length: 1, type: "fingerprint" });
  });
}
