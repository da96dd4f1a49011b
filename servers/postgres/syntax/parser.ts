import { tooDeep } from "../types/errors.ts";
import { memoize } from "../types/memoize.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Expression, Name } from "./ast.ts";
import { type Token, tokenize } from "./lexer.ts";
import { MAX_NESTING, Trampoline } from "./nesting.ts";
import type { Grammar } from "./recursion.ts";

/** The set of the blank-separated words of `text`. */
export function words(text: string): ReadonlySet<string> {
  return new Set(text.trim().split(/\s+/));
}

// PostgreSQL 15, appendix C.
export const RESERVED = words(
  `all analyse analyze and any array as asc asymmetric both case cast check collate
  column constraint create current_catalog current_date current_role current_time current_timestamp
  current_user default deferrable desc distinct do else end except false fetch for foreign from grant
  group having in initially intersect into lateral leading limit localtime localtimestamp not null
  offset on only or order placing primary references returning select session_user some symmetric
  table then to trailing true union unique user using variadic when where window with`,
);
export const FUNCTION_OR_TYPE_ONLY = words(
  `authorization binary collation concurrently cross current_schema
  freeze full ilike inner is isnull join left like natural notnull outer overlaps right similar
  tablesample verbose`,
);

const partsOf = memoize((phrase: string) => phrase.split(" "), 1024);

/** A cursor over the tokens of SQL text. A phrase is keywords or symbols separated by blanks. */
export class Parser {
  readonly #tokens: Token[];
  /** The result of `keyword()` for each token, which the grammar asks for dozens of times. */
  readonly #keywords: string[] = [];
  /** The names that were too long, and that no statement has taken yet. */
  readonly cutNames: Token[] = [];
  /** The first error of `failUnlessStored()`, which the end of a statement throws. */
  deferredError: SqlError | undefined;
  /** The index of the next token. */
  index = 0;
  /** Expressions with their ends, by their starts. An operand in parentheses counts as two levels. */
  readonly nesting = new Trampoline<number, [Expression, number]>(2 * MAX_NESTING);

  /** `version` is the major version of PostgreSQL whose grammar applies. */
  constructor(readonly source: string, readonly grammar: Grammar, readonly version: number) {
    this.#tokens = tokenize(source, version);
    let depth = 0;
    for (const token of this.#tokens) {
      const { kind, text } = token;
      const isKeyword = kind === "word" || kind === "punctuation" || kind === "operator";
      this.#keywords.push(isKeyword ? text : "");
      if (token.uncut) this.cutNames.push(token);
      if (
        kind === "punctuation" && (depth += text === "(" ? 1 : text === ")" ? -1 : 0) > MAX_NESTING
      ) throw tooDeep();
    }
  }

  /** The position of the next token, counted from 1. */
  get pos(): number {
    return this.peek().start + 1;
  }

  peek(ahead = 0): Token {
    return this.#tokens[this.index + ahead] ?? this.#tokens.at(-1)!;
  }

  next(): Token {
    if (this.peek().kind === "end") this.fail();
    return this.#tokens[this.index++]!;
  }

  /** The keyword or symbol ahead, or "" for any other token. */
  keyword(ahead = 0): string {
    return this.#keywords[this.index + ahead] ?? "";
  }

  at(phrase: string, ahead = 0): boolean {
    const first = this.keyword(ahead);
    if (first.length >= phrase.length) return first === phrase;
    return phrase[first.length] === " " && this.#atWords(phrase, ahead);
  }

  #atWords(phrase: string, ahead: number): boolean {
    const parts = partsOf(phrase);
    for (let i = 0; i < parts.length; i++) if (this.keyword(ahead + i) !== parts[i]) return false;
    return true;
  }

  atStatementEnd(): boolean {
    return this.at(";") || this.peek().kind === "end";
  }

  accept(phrase: string): boolean {
    if (!this.at(phrase)) return false;
    this.index += phrase.length === this.keyword().length ? 1 : partsOf(phrase).length;
    return true;
  }

  /** Consumes a phrase that the grammar has from some version on. */
  acceptSince(version: number, phrase: string): boolean {
    return this.version >= version && this.accept(phrase);
  }

  /** Consumes the first of the phrases that matches. */
  choose<const T extends string>(...phrases: readonly T[]): T | undefined {
    for (let i = 0; i < phrases.length; i++) if (this.accept(phrases[i]!)) return phrases[i];
  }

  expect(phrase: string): void {
    if (this.accept(phrase)) return;
    for (const word of phrase.split(" ")) if (!this.accept(word)) this.fail();
  }

  /** Parses a clause if its opening phrase comes next. */
  optional<T>(phrase: string, parse: (p: Parser) => T): T | undefined {
    return this.accept(phrase) ? parse(this) : undefined;
  }

  /** Parses a clause after its opening phrase. */
  required<T>(phrase: string, parse: (p: Parser) => T): T {
    this.expect(phrase);
    return parse(this);
  }

  /** Fails with 0A000 if one of the phrases comes next. */
  refuse(...phrases: string[]): void {
    const found = phrases.find((phrase) => this.at(phrase));
    if (found) throw unsupported(found.toUpperCase(), this.pos);
  }

  /** Like `refuse()`, for phrases that mean little alone. The message has `context` before the phrase. */
  refuseAfter(context: string, ...phrases: string[]): void {
    const found = phrases.find((phrase) => this.at(phrase));
    if (found) throw unsupported(`${context} ${found.toUpperCase()}`, this.pos);
  }

  fail(): never {
    throw this.#unexpected();
  }

  /** For a mistake that is refused in a new query, but that a view in a data folder may have. */
  failUnlessStored(): void {
    this.deferredError ??= this.#unexpected();
  }

  #unexpected(): SqlError {
    const { kind, start, end } = this.peek();
    const place = kind === "end" ? "end of input" : `or near "${this.source.slice(start, end)}"`;
    return syntaxError(`syntax error at ${place}`, start + 1);
  }

  atFunctionName(): boolean {
    const { kind, text } = this.peek();
    return kind === "quoted" || (kind === "word" && !RESERVED.has(text));
  }

  atIdentifier(): boolean {
    return this.atFunctionName() && !FUNCTION_OR_TYPE_ONLY.has(this.keyword());
  }

  list<T>(parse: (p: Parser) => T): T[] {
    const items = [parse(this)];
    while (this.accept(",")) items.push(parse(this));
    return items;
  }

  parenthesized<T>(parse: (p: Parser) => T): T {
    const result = this.required("(", parse);
    this.expect(")");
    return result;
  }

  /** A list in parentheses. */
  tuple<T>(parse: (p: Parser) => T): T[] {
    return this.parenthesized(() => this.list(parse));
  }

  tupleOrEmpty<T>(parse: (p: Parser) => T): T[] {
    return this.accept("( )") ? [] : this.tuple(parse);
  }

  /** The source text from a position through the last consumed token. */
  textFrom(pos: number): string {
    return this.source.slice(pos - 1, this.peek(-1).end);
  }

  /** Parses, or consumes nothing on a syntax error. */
  attempt<T>(parse: (p: Parser) => T | undefined): T | undefined {
    const start = this.index;
    try {
      const result = parse(this);
      if (result !== undefined) return result;
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
    }
    this.index = start;
  }
}

export function syntaxError(message: string, position?: number): SqlError {
  return new SqlError("42601", message, { position });
}

export function identifier(p: Parser): string {
  return p.atIdentifier() ? p.next().text : p.fail();
}

/** An identifier or any keyword. */
export function label(p: Parser): string {
  return p.peek().kind === "word" ? p.next().text : identifier(p);
}

export function stringLiteral(p: Parser): string {
  return p.peek().kind === "string" ? p.next().text : p.fail();
}

export function signedNumber(p: Parser): string {
  const sign = p.choose("-", "+") === "-" ? "-" : "";
  return p.peek().kind === "number" ? sign + p.next().text : p.fail();
}

/** The value of an option or a setting: a word, a string or a number. */
export function optionValue(p: Parser): string {
  return ["word", "quoted", "string"].includes(p.peek().kind) ? p.next().text : signedNumber(p);
}

export function dottedNames(p: Parser): string[] {
  const names = [p.atFunctionName() ? p.next().text : p.fail()];
  while (!p.at("*", 1) && p.accept(".")) names.push(label(p));
  return names;
}

export function toName(names: readonly string[], pos?: number): Name {
  if (names.length > 3) {
    throw syntaxError(`improper qualified name (too many dotted names): ${names.join(".")}`, pos);
  }
  return { database: names.at(-3), schema: names.at(-2), name: names.at(-1)!, pos };
}

export function qualifiedName(p: Parser): Name {
  const { pos } = p;
  return toName(dottedNames(p), pos);
}

export function optionalColumns(p: Parser): string[] | undefined {
  return p.at("(") ? p.tuple(identifier) : undefined;
}

export function cascade(p: Parser): boolean {
  return p.choose("cascade", "restrict") === "cascade";
}

/** Merges options in any order until `parse` finds none. None may be given twice. */
export function distinctOptions<T extends object>(
  p: Parser,
  parse: (p: Parser) => T | undefined,
): Partial<T> {
  const options = {};
  for (let pos = p.pos, option; (option = parse(p)); pos = p.pos) {
    if (Object.hasOwn(options, Object.keys(option)[0]!)) {
      throw syntaxError("conflicting or redundant options", pos);
    }
    Object.assign(options, option);
  }
  return options;
}

/** An operator's symbol, perhaps after a schema. */
export function operatorReference(p: Parser): Name {
  const schema = p.at(".", 1) ? identifier(p) : undefined;
  if (schema) p.next();
  return { schema, name: p.peek().kind === "operator" ? p.next().text : p.fail() };
}
