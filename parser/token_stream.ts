import { checkOptions } from "../_internal/options.ts";
import { Brackets } from "./_brackets.ts";
import { Comments, type SourceComment } from "./_comments.ts";
import { POLICY } from "./_options.ts";
import type { Diagnostic } from "./diagnostic.ts";
import { END_TOKEN, ERROR_TOKEN, type Lexer, TokenBuffer } from "./lexer.ts";
import { SourceText, type Span } from "./span.ts";

export type { SourceComment };

const OPTION_RULES = {
  maxDiagnostics: "nonNegative",
  pairs: "array",
  describe: "function",
  comments: "strings",
} as const;
const NO_PAIRS: ReadonlyMap<number, number> = new Map();

/**
 * Options of a {@linkcode TokenStream}.
 *
 * @category Lexers and parsers
 */
export interface TokenStreamOptions<K extends string> {
  /** Diagnostics beyond this many are counted and not kept. Default 100. */
  maxDiagnostics?: number;
  /** Brackets that belong together: recovery skips them as a whole. @default {none} */
  pairs?: readonly (readonly [open: K, close: K])[];
  /** The name of a kind in messages. Default: its name in quotes. */
  describe?: (kind: string, text: string) => string;
  /** The skipped kinds to keep as comments; see {@linkcode TokenStream.commentsBefore}. @default {none} */
  comments?: readonly K[];
}

/**
 * The details that {@linkcode TokenStream.error} takes besides the message.
 *
 * @category Lexers and parsers
 */
export interface ErrorDetails {
  /** Stable identifier. Default `"syntax"`. */
  code?: string;
  /** The range of the error. Default: the current token. */
  span?: Span;
  /** Text beside the carets. */
  label?: string;
  /** Other ranges that relate to the error. */
  related?: readonly { span: Span; message: string }[];
  /** Advice on how to fix it. */
  help?: string;
}

/**
 * A place in a {@linkcode TokenStream}, with all that had been reported there.
 *
 * @category Lexers and parsers
 */
export interface TokenMark {
  /** The index of the token that was current. */
  readonly index: number;
}

interface Mark extends TokenMark {
  readonly stream: object;
  readonly panicking: boolean;
  readonly diagnosticCount: number;
  readonly suppressed: number;
  readonly suppressedWarnings: number;
  readonly errorCount: number;
  readonly errorStart: number;
  readonly recoveryCount: number;
}

/**
 * A cursor over the tokens of a text with the helpers of a recursive-descent parser: look, accept, expect, and recover.
 *
 * Recovery is panic mode: after {@linkcode TokenStream.error} nothing is reported until
 * {@linkcode TokenStream.synchronize} has found a place where the grammar can go on, so one mistake
 * is one diagnostic. `synchronize` never stops twice at the same token before the end, so recovery
 * cannot loop forever.
 *
 * Characters that no rule matched are reported once, when the stream is made, and are not in the stream; a parse error
 * right after them is treated as their consequence and not reported. The same holds for a lexer's mode that the text does not close.
 *
 * @example
 * ```ts
 * import { Lexer, TokenStream } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const lexer = new Lexer([
 *   { name: "space", pattern: "\\s+", skip: true },
 *   { name: "word", pattern: "[a-z]+" },
 *   { name: "=", literal: "=" },
 *   { name: ";", literal: ";" },
 * ]);
 * const stream = new TokenStream(lexer, "a = b; c d; e = ; f = g;");
 * const done: string[] = [];
 * while (!stream.atEnd) {
 *   const name = stream.text();
 *   if (stream.expect("word") && stream.expect("=") && stream.expect("word")) done.push(name);
 *   if (stream.panicking || !stream.expect(";")) stream.synchronize([], [";"]);
 * }
 * assertEquals(done, ["a", "f"]);
 * assertEquals(stream.diagnostics.map((d) => d.message), [
 *   "expected '=', found 'd'",
 *   "expected 'word', found ';'",
 * ]);
 * ```
 *
 * @category Start here
 */
export class TokenStream<K extends string = string> {
  /** The text that is parsed. */
  readonly source: SourceText;
  /** The lexer that the kinds belong to. */
  readonly lexer: Lexer<K>;
  /** The diagnostics so far, in the order they were reported. */
  readonly diagnostics: Diagnostic[] = [];
  /** True between an error and the next {@linkcode TokenStream.synchronize}. */
  panicking = false;
  /** The number of diagnostics beyond `maxDiagnostics`. */
  suppressed = 0;
  readonly #kinds: Uint16Array;
  readonly #starts: Uint32Array;
  readonly #ends: Uint32Array;
  readonly #length: number;
  #behindError: Set<number> | undefined;
  readonly #maxDiagnostics: number;
  readonly #closers: ReadonlyMap<number, number>;
  readonly #describe: (kind: string, text: string) => string;
  readonly #comments: Comments | undefined;
  #completions: Set<K> | undefined;
  /** The completions that nobody has read yet. Most parses never do. */
  #offers: (K | (() => K[]))[] | undefined;
  #index = 0;
  #kind = END_TOKEN;
  #brackets: Brackets | undefined;
  /** The token at which each recovery has stopped. */
  readonly #synchronizedAt: number[] = [];
  /** The number of errors, also of those without a diagnostic of their own. */
  #errorCount = 0;
  /** The offset of the error that began the panic mode. */
  #errorStart = Infinity;
  /** The number of warnings and notes among the suppressed diagnostics. */
  #suppressedWarnings = 0;

  /** Lexes `source` and starts at its first token. */
  constructor(
    lexer: Lexer<K>,
    source: SourceText | string,
    options: TokenStreamOptions<K> = {},
  ) {
    options = checkOptions("TokenStream", options, OPTION_RULES, POLICY);
    this.lexer = lexer;
    this.source = typeof source === "string" ? new SourceText(source) : source;
    this.#maxDiagnostics = options.maxDiagnostics ?? 100;
    this.#describe = options.describe ?? quote;
    this.#closers = options.pairs === undefined
      ? NO_PAIRS
      : new Map(options.pairs.map(([open, close]) => [lexer.kind(open), lexer.kind(close)]));

    const { text } = this.source;
    const commentKinds = options.comments?.map((name) => lexer.kind(name));
    const kept = options.comments?.find((name) => !lexer.skips(name));
    if (kept !== undefined) {
      throw new TypeError(`Cannot keep '${kept}' as comments: give its rule skip: true`);
    }
    const skipped = commentKinds && new TokenBuffer();
    const tokens = this.#withoutErrors(lexer["~tokenize"](text, skipped));
    this.#comments = commentKinds && new Comments(text, tokens, skipped!, commentKinds);
    this.#kinds = tokens.kinds;
    this.#starts = tokens.starts;
    this.#ends = tokens.ends;
    this.#length = tokens.length;
    this.#kind = this.#kinds[0]!;
  }

  /**
   * The kinds that the parser asked for at the end of the text. After parsing the text before an editor's cursor, these are
   * the tokens that may come next.
   */
  get completions(): Set<K> {
    return this.#completions ??= new Set(this.#offers?.flatMap(namesOf));
  }

  /**
   * Adds a kind to the completions, or those that a function lists once they are read.
   *
   * @internal
   */
  "~offer"(offer: K | (() => K[])): void {
    if (this.#completions === undefined) (this.#offers ??= []).push(offer);
    else for (const name of namesOf(offer)) this.#completions.add(name);
  }

  /** Index of the current token. */
  get index(): number {
    return this.#index;
  }

  /** Kind of the current token. */
  get kind(): number {
    return this.#kind;
  }

  /** Number of tokens, the end token included. */
  get length(): number {
    return this.#length;
  }

  /** Whether all tokens are consumed. */
  get atEnd(): boolean {
    return this.#kind === END_TOKEN;
  }

  /** Start offset of the current token. */
  get start(): number {
    return this.#starts[this.#index]!;
  }

  /** End offset of the token before the current one; 0 at the beginning. */
  get previousEnd(): number {
    return this.#index === 0 ? 0 : this.#ends[this.#index - 1]!;
  }

  /**
   * Kind of the token `offset` places ahead; the end token past the end.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "name", pattern: /[a-z]+/ }, { name: "=", literal: "=" }]);
   * assertEquals(lexer.nameOf(new TokenStream(lexer, "a=b").peek()), "=");
   * ```
   */
  peek(offset = 1): number {
    return this.#kinds[Math.min(this.#index + offset, this.#length - 1)]!;
  }

  /**
   * Whether the current token is of this kind.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42;");
   * assertEquals([stream.at("number"), stream.at(";")], [true, false]);
   * ```
   */
  at(name: K): boolean {
    if (this.#kind === END_TOKEN && !this.panicking) this["~offer"](name);
    return this.#kind === this.lexer.kind(name);
  }

  /**
   * The characters of a token. Default: the current one.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42;");
   * assertEquals(stream.text(), "42");
   * ```
   */
  text(index: number = this.#index): string {
    return this.source.text.slice(this.startOf(index), this.endOf(index));
  }

  /** Range of a token. Default: the current one. */
  span(index: number = this.#index): Span {
    return { start: this.startOf(index), end: this.endOf(index) };
  }

  /** Start offset of a token. */
  startOf(index: number): number {
    return this.#starts[Math.min(index, this.#length - 1)]!;
  }

  /** End offset of a token. */
  endOf(index: number): number {
    return this.#ends[Math.min(index, this.#length - 1)]!;
  }

  /**
   * Consumes the current token and returns its index; the end token is never passed.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42;");
   * assertEquals(stream.text(stream.advance()), "42");
   * assertEquals(stream.text(), ";");
   * ```
   */
  advance(): number {
    const index = this.#index;
    if (index < this.#length - 1) this.#moveTo(index + 1);
    return index;
  }

  /**
   * Consumes the current token if it is of this kind.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42");
   * assertEquals([stream.accept(";"), stream.accept("number")], [false, true]);
   * ```
   */
  accept(name: K): boolean {
    if (!this.at(name)) return false;
    this.advance();
    return true;
  }

  /**
   * Consumes a token of this kind, or reports the token that is there instead and returns false.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42");
   * assertEquals(stream.expect(";"), false);
   * assertEquals(stream.diagnostics[0]?.message, "expected ';', found '42'");
   * ```
   */
  expect(name: K, details: ErrorDetails = {}): boolean {
    if (this.accept(name)) return true;
    this.unexpected(this.#describe(name, ""), details);
    return false;
  }

  /**
   * Like {@linkcode TokenStream.expect}, but returns the token's text, or `undefined` after an
   * error.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42");
   * assertEquals([stream.expectText("number"), stream.expectText(";")], ["42", undefined]);
   * ```
   */
  expectText(name: K, details: ErrorDetails = {}): string | undefined {
    const index = this.#index;
    return this.expect(name, details) ? this.text(index) : undefined;
  }

  /**
   * Reports a token that is left over. Returns whether the whole text was read without an error.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const stream = new TokenStream(new Lexer([{ name: "number", pattern: /\d+/ }]), "42");
   * stream.expect("number");
   * assertEquals(stream.expectEnd(), true);
   * ```
   */
  expectEnd(): boolean {
    if (!this.atEnd) this.unexpected("the end of the input");
    return !this.panicking && this.suppressed <= this.#suppressedWarnings &&
      this.diagnostics.every(({ severity }) => severity !== "error");
  }

  /** Reports `expected …, found …` at the current token. */
  unexpected(expected: string, details: ErrorDetails = {}): void {
    const found = this.atEnd ? "the end of the input" : describeText(this.text());
    this.error(`expected ${expected}, found ${found}`, details);
  }

  /**
   * Reports an error and starts panicking; silent while panicking already, and if it repeats the
   * last diagnostic at the token where recovery has stopped.
   */
  error(message: string, details: ErrorDetails = {}): void {
    if (this.panicking) return;
    this.panicking = true;
    const { code = "syntax", span = this.span(), ...rest } = details;
    this.#errorStart = span.start;
    const diagnostic: Diagnostic = { severity: "error", code, message, span, ...rest };
    const isConsequence = details.span === undefined && this.#behindError?.has(this.#index);
    if (isConsequence || this.#isRepeated(diagnostic)) this.#errorCount++;
    else this.report(diagnostic);
  }

  /** Whether the parser has met the same mistake again because recovery did not skip it. */
  #isRepeated(diagnostic: Diagnostic): boolean {
    // At the end of the text, each construct that is still open is a mistake of its own.
    if (this.atEnd || this.#synchronizedAt.at(-1) !== this.#index) return false;

    const last = this.diagnostics.at(-1);
    if (last?.span?.start !== diagnostic.span.start) return false;

    // Recovery leaves a closing bracket to the enclosing rule, whose complaint has other words.
    const isClosing = [...this.#closers.values()].includes(this.#kind);
    return isClosing || JSON.stringify(last) === JSON.stringify(diagnostic);
  }

  /** Adds a diagnostic without panicking. */
  report(diagnostic: Diagnostic): void {
    const isError = diagnostic.severity === "error";
    if (isError) this.#errorCount++;

    if (this.diagnostics.length < this.#maxDiagnostics) this.diagnostics.push(diagnostic);
    else {
      this.suppressed++;
      if (!isError) this.#suppressedWarnings++;
    }
  }

  /**
   * Skips to a place where parsing can go on and stops panicking: before a token of `before`, after
   * one of `after`, or before a closing bracket that was opened outside. Bracketed groups are
   * skipped whole, but a bracket without a partner is skipped like any other token, so it hides
   * nothing. To also skip past the brackets that the failed construct left open, pass the
   * index of its first token as `from`. Consumes at least one token if it is called twice in the
   * same place, unless the text is at its end. Otherwise it skips nothing if the parser has read on
   * from the error and has just consumed a token of `after`.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "1;2");
   * if (!stream.expect(";")) stream.synchronize([], [";"]);
   * assertEquals(stream.text(), "2");
   * ```
   */
  synchronize(
    before: readonly K[],
    after: readonly K[] = [],
    from?: number,
  ): void {
    const isPastError = this.panicking && this.#errorStart < this.previousEnd;
    this.panicking = false;
    /** The tokens that would close the brackets that the construct has left open. */
    const left: number[] = [];
    for (let i = from ?? this.#index; i < this.#index; i++) {
      const kind = this.#kinds[i]!;
      const closer = this.#closers.get(kind);
      if (closer !== undefined) left.push(closer);
      else if (left.at(-1) === kind) left.pop();
    }
    const stops = new Set(before.map((name) => this.lexer.kind(name)));
    const ends = new Set(after.map((name) => this.lexer.kind(name)));
    const closing = new Set(this.#closers.values());

    const isStuck = this.#index === this.#synchronizedAt.at(-1);
    if (isStuck) this.advance();
    const hasMoved = isStuck || (isPastError && this.#index !== from);
    const hasEnded = hasMoved && ends.has(this.#kinds[this.#index - 1]!);

    while (!hasEnded && !this.atEnd && !stops.has(this.#kind)) {
      const kind = this.#kind;
      if (ends.has(kind)) {
        this.advance();
        break;
      }
      if (closing.has(kind)) {
        const opened = left.lastIndexOf(kind);
        if (opened >= 0) left.length = opened;
        else if (!this.#pairBrackets().isStray(this.#index)) break;
      }

      const closer = this.#closers.get(kind);
      if (closer !== undefined) {
        const end = this.#pairBrackets().closerOf(this.#index);
        if (end === undefined) left.push(closer);
        else if (!this.#skipTo(end, (inner) => stops.has(inner) && closing.has(inner))) break;
      }
      this.advance();
    }
    this.#synchronizedAt.push(this.#index);
  }

  #pairBrackets(): Brackets {
    return this.#brackets ??= new Brackets(this.#kinds.subarray(0, this.#length), this.#closers);
  }

  /** Moves to the bracket that ends a group. Returns false if an unpaired token stops it before. */
  #skipTo(end: number, isStop: (kind: number) => boolean): boolean {
    const open: number[] = [];
    for (; this.#index < end; this.advance()) {
      if (this.#kind === open.at(-1)) open.pop();
      else if (isStop(this.#kind)) return false;
      const closer = this.#closers.get(this.#kind);
      if (closer !== undefined) open.push(closer);
    }
    return true;
  }

  /**
   * Runs a rule, such as that of a statement. If the rule fails, this calls
   * {@linkcode TokenStream.synchronize} and skips past the brackets that the rule left open, so
   * that the mistake is reported once.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, ";2");
   * stream.recovering(() => stream.expect("number"), [], [";"]);
   * assertEquals([stream.diagnostics.length, stream.text()], [1, "2"]);
   * ```
   */
  recovering<T>(rule: () => T, before: readonly K[], after: readonly K[] = []): T {
    const from = this.#index;
    const result = rule();
    if (this.panicking) this.synchronize(before, after, from);
    return result;
  }

  /**
   * Parses `item (separator item)*` up to a closing token, which it consumes. A separator before the closing token is
   * accepted where `trailing` is set. Stops at the first item that reports an error. Returns whether the list was whole.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer(["a", ",", ";"].map((name) => ({ name, literal: name })));
   * const stream = new TokenStream(lexer, "a,a;");
   * assertEquals(stream.separated(",", ";", () => stream.expect("a")), true);
   * ```
   */
  separated(
    separator: K,
    close: K,
    item: () => void,
    options: {
      /** Allows a separator after the last item. @default {false} */
      trailing?: boolean;
    } = {},
  ): boolean {
    if (this.accept(close)) return true;
    for (;;) {
      const before = this.#index;
      item();
      if (this.panicking) return false;
      if (this.accept(close)) return true;
      if (!this.accept(separator)) {
        this.unexpected(`${this.#describe(separator, "")} or ${this.#describe(close, "")}`);
        return false;
      }
      if (options.trailing === true && this.accept(close)) return true;
      if (this.#index === before) return false;
    }
  }

  /**
   * Tries a rule, and backtracks if it fails: if it returns `false` or `undefined`, or reports an
   * error, even one that it has recovered from. The position, the diagnostics and the panic mode are
   * then exactly as they were, and the result is `undefined`. Attempts may nest.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42");
   * const result = stream.backtracking(() => stream.expect("number") && stream.expect(";"));
   * assertEquals([result, stream.text(), stream.diagnostics], [undefined, "42", []]);
   * ```
   */
  backtracking<T>(rule: () => T | false | undefined): T | undefined {
    const mark = this.#mark();

    // Panic mode would hide the rule's errors.
    this.panicking = false;
    const result = rule();
    const hasFailed = this.panicking || this.#errorCount > mark.errorCount;
    this.panicking = mark.panicking;
    if (!hasFailed && result !== false && result !== undefined) return result;

    this.#restore(mark);
    return undefined;
  }

  /**
   * Notes the current place, for {@linkcode TokenStream.rewind}.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const stream = new TokenStream(new Lexer([{ name: "digit", pattern: /\d/ }]), "42");
   * stream.advance();
   * assertEquals(stream.mark().index, 1);
   * ```
   */
  mark(): TokenMark {
    return this.#mark();
  }

  /**
   * Goes back to a mark. The position, the diagnostics and the panic mode are then exactly as they were.
   *
   * @throws {TypeError} If it is not a mark of this stream.
   * @throws {RangeError} If the stream has gone back to before the mark.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42");
   * const start = stream.mark();
   * if (!(stream.expect("number") && stream.expect(";"))) stream.rewind(start);
   * assertEquals([stream.text(), stream.diagnostics], ["42", []]);
   * ```
   */
  rewind(mark: TokenMark): void {
    const state = mark as Mark | undefined;
    if (state?.stream !== this) {
      throw new TypeError("Cannot rewind: pass the result of this stream's mark()");
    }
    const isAhead = state.index > this.#index || state.errorCount > this.#errorCount ||
      state.diagnosticCount > this.diagnostics.length ||
      state.recoveryCount > this.#synchronizedAt.length;
    if (isAhead) throw new RangeError("Cannot rewind: the stream has gone back to before the mark");
    this.#restore(state);
  }

  /**
   * Returns the comments that lead up to a token, by default the current one. With those of
   * {@linkcode TokenStream.commentsAfter}, each comment belongs to exactly one token. The last ones of a
   * text lead up to the end token.
   *
   * @throws {TypeError} Without the option `comments`.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([
   *   { name: "comment", pattern: /#.*\n?/, skip: true },
   *   { name: "number", pattern: /\d+/ },
   * ]);
   * const stream = new TokenStream(lexer, "# The answer\n42", { comments: ["comment"] });
   * assertEquals(stream.commentsBefore()[0]?.text, "# The answer\n");
   * ```
   */
  commentsBefore(index: number = this.#index): SourceComment[] {
    return this.#keptComments().before(index)[1];
  }

  /**
   * Returns the comments that follow a token and end its line, by default for the last consumed one.
   *
   * @throws {TypeError} Without the option `comments`.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([
   *   { name: "comment", pattern: /#.+/, skip: true },
   *   { name: "number", pattern: /\d+/ },
   * ]);
   * const stream = new TokenStream(lexer, "42# The answer", { comments: ["comment"] });
   * stream.advance();
   * assertEquals(stream.commentsAfter()[0]?.text, "# The answer");
   * ```
   */
  commentsAfter(index: number = this.#index - 1): SourceComment[] {
    return this.#keptComments().before(index + 1)[0];
  }

  /**
   * Whether an empty line separates a token, by default the current one, from the previous token. The
   * comments of both count as parts of them.
   *
   * @throws {TypeError} Without the option `comments`.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([
   *   { name: "space", pattern: /\s+/, skip: true },
   *   { name: "number", pattern: /\d+/ },
   * ]);
   * const stream = new TokenStream(lexer, "1\n2\n\n3", { comments: [] });
   * assertEquals([stream.hasEmptyLineBefore(1), stream.hasEmptyLineBefore(2)], [false, true]);
   * ```
   */
  hasEmptyLineBefore(index: number = this.#index): boolean {
    return this.#keptComments().hasEmptyLineBefore(index);
  }

  #keptComments(): Comments {
    if (this.#comments !== undefined) return this.#comments;
    throw new TypeError("Cannot list comments: name their kinds in the option comments");
  }

  #mark(): Mark {
    return {
      stream: this,
      index: this.#index,
      panicking: this.panicking,
      diagnosticCount: this.diagnostics.length,
      suppressed: this.suppressed,
      suppressedWarnings: this.#suppressedWarnings,
      errorCount: this.#errorCount,
      errorStart: this.#errorStart,
      recoveryCount: this.#synchronizedAt.length,
    };
  }

  #restore(mark: Mark): void {
    this.#moveTo(mark.index);
    this.panicking = mark.panicking;
    this.diagnostics.length = mark.diagnosticCount;
    this.suppressed = mark.suppressed;
    this.#suppressedWarnings = mark.suppressedWarnings;
    this.#errorCount = mark.errorCount;
    this.#errorStart = mark.errorStart;
    this.#synchronizedAt.length = mark.recoveryCount;
  }

  #moveTo(index: number): void {
    this.#index = index;
    this.#kind = this.#kinds[index]!;
  }

  #withoutErrors(tokens: TokenBuffer): TokenBuffer {
    let any = false;
    for (let i = 0; i < tokens.length && !any; i++) any = tokens.kinds[i] === ERROR_TOKEN;
    if (!any) return tokens;
    const kept = new TokenBuffer();
    for (let i = 0; i < tokens.length; i++) {
      const start = tokens.starts[i]!;
      const end = tokens.ends[i]!;
      if (tokens.kinds[i] !== ERROR_TOKEN) {
        kept.push(tokens.kinds[i]!, start, end);
        continue;
      }
      (this.#behindError ??= new Set()).add(kept.length);
      const isUnclosed = start === this.source.text.length;
      const span = isUnclosed ? tokens.unclosed! : { start, end };
      const text = describeText(this.source.text.slice(span.start, span.end));
      const finding = isUnclosed
        ? { code: "unclosed", message: `${text} is never closed` }
        : { code: "unexpected-character", message: `unexpected ${text.replace(/^the /, "")}` };
      this.report({ severity: "error", ...finding, span });
    }
    return kept;
  }
}

function namesOf<K extends string>(offer: K | (() => K[])): K[] {
  return typeof offer === "string" ? [offer] : offer();
}

function quote(kind: string): string {
  return `'${kind}'`;
}

const MAX_QUOTED_LENGTH = 40;

/** Describes a token in one printable line: its start in quotes, with escapes for what cannot be seen. */
function describeText(text: string): string {
  const head = text.slice(0, MAX_QUOTED_LENGTH).replace(
    /[\ud800-\udbff]$/,
    (half) => text.length > MAX_QUOTED_LENGTH ? "" : half,
  );
  if (/^[ \t]*[\r\n]/.test(head)) return "the end of the line";
  const line = head.split(/[\r\n]/, 1)[0]!;
  const shown = line.replace(/\t|(?! )[\p{Cc}\p{Cf}\p{Z}]/gu, (char) => {
    const hex = char.codePointAt(0)!.toString(16).toUpperCase();
    return char === "\t" ? "\\t" : `\\u{${hex}}`;
  });
  return `'${shown}${line.length < text.length ? "…" : ""}'`;
}
