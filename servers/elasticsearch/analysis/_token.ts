/** The stages of an analyzer. Tokens are pushed through them one at a time, in a reused object. */

/** A token on its way. A stage may change it, and copies it if it keeps it. */
export interface Token {
  term: string;
  /** The distance from the previous token's position: 0 for a synonym, 2 after a stop word. */
  increment: number;
  start: number;
  end: number;
  /** The number of positions that it spans. */
  length: number;
  /** Lucene's name for its kind, such as `<ALPHANUM>`. */
  type: string;
  /** Protects the term from stemmers. */
  isKeyword: boolean;
}

/** The receiver of one text's tokens. */
export interface TokenStream {
  push(token: Token): void;
  /** Ends the text. `skipped` is the number of empty positions after the last token. */
  finish(skipped: number): void;
}

/** Splits a text, and reports each token with its place in that text. */
export type Tokenizer = (
  text: string,
  emit: (term: string, start: number, end: number, type?: string) => void,
) => void;

/** A token filter. */
export interface Filter {
  /** Makes the stage for one text. */
  open(next: TokenStream): TokenStream;
  /** The filter's effect on a part of a term, if it works on single characters. */
  normalize?(text: string): string;
  /** Leaves the filter out when the rules of a later filter of synonyms are analyzed. */
  readonly addsTokens?: boolean;
}

/** A text after a character filter. */
export interface FilteredText {
  readonly text: string;
  /** Turns an offset in `text` into one in the filter's input. */
  original(offset: number): number;
}

/** A character filter. */
export interface CharFilter {
  apply(text: string): FilteredText;
  /** Whether it also applies to the terms of prefix and wildcard queries. */
  readonly normalizes: boolean;
}

/** Makes a filter that handles each token by itself, and pushes any number of tokens for it. */
export function eachToken(handle: (token: Token, next: TokenStream) => void): Filter {
  return {
    open: (next) => ({
      push: (token) => handle(token, next),
      finish: (skipped) => next.finish(skipped),
    }),
  };
}

/** Makes a filter that replaces each term. */
export function mapTerms(change: (term: string) => string): Filter {
  return eachToken((token, next) => {
    token.term = change(token.term);
    next.push(token);
  });
}

/** Like {@linkcode mapTerms}, for a change that also applies to parts of terms. */
export function mapCharacters(change: (term: string) => string): Filter {
  return { ...mapTerms(change), normalize: change };
}

/** Makes a filter that drops tokens and leaves their positions empty. */
export function keepTokens(keeps: (token: Token) => boolean): Filter {
  return {
    open(next) {
      let dropped = 0;
      return {
        push(token) {
          if (!keeps(token)) return void (dropped += token.increment);
          token.increment += dropped;
          dropped = 0;
          next.push(token);
        },
        finish: (skipped) => next.finish(skipped + dropped),
      };
    },
  };
}

/** Makes a filter that looks ahead, and so gets all tokens of a text at once. */
export function allTokens(
  handle: (tokens: Token[], next: TokenStream, skipped: number) => void,
): Filter {
  return {
    open(next) {
      const tokens: Token[] = [];
      return {
        push: (token) => void tokens.push({ ...token }),
        finish(skipped) {
          handle(tokens, next, skipped);
          next.finish(skipped);
        },
      };
    },
  };
}
