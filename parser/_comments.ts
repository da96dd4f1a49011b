/** The comments between the tokens of a text, each of which belongs to one token. */
import { partitionPoint } from "../_internal/partition_point.ts";
import type { TokenBuffer } from "./lexer.ts";
import type { Span } from "./span.ts";

/**
 * A comment that a {@linkcode TokenStream} has kept.
 *
 * @category Lexers and parsers
 */
export interface SourceComment {
  /** Its characters, with the marks that begin and end it. */
  readonly text: string;
  /** Its range in the source. */
  readonly span: Span;
  /** Whether the next token or comment is on a later line, as it always is after `//`. */
  readonly endsLine: boolean;
  /** Whether an empty line separates it from the next token or comment. */
  readonly hasEmptyLineAfter: boolean;
}

const LINE_BREAK = /[\n\r\u2028\u2029]/;
const LINE_BREAKS = /\r\n|[\n\r\u2028\u2029]/g;

export class Comments {
  readonly #text: string;
  readonly #tokens: TokenBuffer;
  readonly #spans: Span[] = [];

  /** The parts of a comment with a mode become one comment. */
  constructor(text: string, tokens: TokenBuffer, skipped: TokenBuffer, kinds: readonly number[]) {
    this.#text = text;
    this.#tokens = tokens;
    for (let index = 0; index < skipped.length; index++) {
      if (!kinds.includes(skipped.kinds[index]!)) continue;

      const start = skipped.starts[index]!;
      const isPart = skipped.inner?.has(index) && this.#spans.at(-1)?.end === start;
      const joined = isPart ? this.#spans.pop() : undefined;
      this.#spans.push({ start: joined?.start ?? start, end: skipped.ends[index]! });
    }
  }

  /** Returns the comments before a token: those that end the previous token's line, and the others. */
  before(index: number): [trailing: SourceComment[], leading: SourceComment[]] {
    const { starts, ends, length } = this.#tokens;
    if (!(index >= 0 && index < length)) return [[], []];

    const from = index === 0 ? 0 : ends[index - 1]!;
    const placeOf = (offset: number): number =>
      partitionPoint(0, this.#spans.length, (place) => this.#spans[place]!.start < offset);
    const spans = this.#spans.slice(placeOf(from), placeOf(starts[index]!));
    const comments = spans.map((span, place): SourceComment => {
      const next = spans[place + 1]?.start ?? starts[index]!;
      // The line break may be the comment's last character, or the next token.
      const endsLine = next === this.#text.length || this.#breaksLine(span.end - 1, next + 1);
      const hasEmptyLineAfter = this.#hasEmptyLine(span.end, next);
      return { text: this.#text.slice(span.start, span.end), span, endsLine, hasEmptyLineAfter };
    });

    const isBesideToken = index > 0 && spans.length > 0 &&
      !this.#breaksLine(from - 1, spans[0]!.start);
    const count = isBesideToken ? comments.findIndex(({ endsLine }) => endsLine) + 1 : 0;
    return [comments.slice(0, count), comments.slice(count)];
  }

  /** Whether an empty line lies between a token and the previous one, each with its comments. */
  hasEmptyLineBefore(index: number): boolean {
    const { starts, ends, length } = this.#tokens;
    if (!(index > 0 && index < length)) return false;

    const [trailing, leading] = this.before(index);
    const start = trailing.at(-1)?.span.end ?? ends[index - 1]!;
    return this.#hasEmptyLine(start, leading[0]?.span.start ?? starts[index]!);
  }

  /** Whether a gap has an empty line. Those at the end of the text separate nothing. */
  #hasEmptyLine(start: number, end: number): boolean {
    if (end === this.#text.length) return false;

    // The first line break may be the last character before the gap.
    const breaks = this.#text.slice(start - 1, end).match(LINE_BREAKS);
    return breaks !== null && breaks.length > 1;
  }

  #breaksLine(start: number, end: number): boolean {
    return LINE_BREAK.test(this.#text.slice(start, end));
  }
}
