/** An analyzer made of character filters, a tokenizer and token filters. */
import { lowerCase } from "./_characters.ts";
import { LOWERCASE } from "./_filters.ts";
import type { CharFilter, Filter, FilteredText, Token, Tokenizer, TokenStream } from "./_token.ts";
import { STANDARD_MAX_LENGTH, STANDARD_TOKENIZER } from "./_tokenizers.ts";
import { scanWords } from "./_word_breaks.ts";
import type { Analyzer, TokenSink } from "./analyzer.ts";

export class Chain implements Analyzer {
  readonly #charFilters: readonly CharFilter[];
  readonly #tokenizer: Tokenizer;
  readonly #filters: readonly Filter[];
  /** Lowering the whole text at once gives the same words as lowering each, several times as fast. */
  readonly #lowersFirst: boolean;

  constructor(
    charFilters: readonly CharFilter[],
    tokenizer: Tokenizer,
    filters: readonly Filter[],
  ) {
    this.#charFilters = charFilters;
    this.#tokenizer = tokenizer;
    this.#filters = filters;
    this.#lowersFirst = tokenizer === STANDARD_TOKENIZER && filters[0] === LOWERCASE;
  }

  analyze(text: string, sink: TokenSink): number {
    if (this.#lowersFirst && this.#filters.length === 1 && this.#charFilters.length === 0) {
      return scanWords(lowerCase(text.toWellFormed()), STANDARD_MAX_LENGTH, sink);
    }
    return this.run(
      text,
      ({ term, start, end, length, type }, position) =>
        // As in Elasticsearch, a query takes a shingle for a synonym of its first word, not for a path.
        sink(term, position, start, end, type === "shingle" ? 1 : length),
    );
  }

  normalize(text: string): string {
    text = text.toWellFormed();
    for (const filter of this.#charFilters) if (filter.normalizes) text = filter.apply(text).text;
    for (const filter of this.#filters) text = filter.normalize?.(text) ?? text;
    return text;
  }

  /** Like `analyze()`, with all that is known of each token. The object is reused. */
  run(text: string, receive: (token: Token, position: number) => void): number {
    let position = -1;
    let stream: TokenStream = {
      push: (token) => receive(token, position = Math.max(position + token.increment, 0)),
      finish: (skipped) => void (position += skipped),
    };
    for (let at = this.#filters.length - 1; at >= (this.#lowersFirst ? 1 : 0); at--) {
      stream = this.#filters[at]!.open(stream);
    }
    const edits: FilteredText[] = [];
    text = text.toWellFormed();
    for (const filter of this.#charFilters) {
      edits.unshift(filter.apply(text));
      text = edits[0]!.text;
    }
    const token = {
      term: "",
      increment: 1,
      start: 0,
      end: 0,
      length: 1,
      type: "",
      isKeyword: false,
    };
    this.#tokenizer(
      this.#lowersFirst ? lowerCase(text) : text,
      (term, start, end, type = "word") => {
        for (let at = 0; at < edits.length; at++) {
          start = edits[at]!.original(start);
          end = edits[at]!.original(end);
        }
        token.term = term;
        token.increment = 1;
        token.start = start;
        token.end = end;
        token.length = 1;
        token.type = type;
        token.isKeyword = false;
        stream.push(token);
      },
    );
    stream.finish(0);
    return position + 1;
  }
}
