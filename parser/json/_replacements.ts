/** Replaces many values of one text, which it reads only once. */
import type { JsonDialect } from "./parse.ts";
import { indexOf } from "./pointer.ts";
import { tokenize } from "./tokenize.ts";

/** The place of a value in the text. */
interface Span {
  readonly start: number;
  end: number;
  /** The members of an object, of a repeated key the last, or the items of an array. */
  readonly inner: Map<string, Span> | Span[] | undefined;
  /** The text that takes its place. */
  replacement?: string;
  hasReplacedPart?: true;
}

/** Only punctuation and a line comment are left of the line. */
const REST_OF_LINE = /[ \t,\]}]*(?:\r?\n|\/\/|$)/y;
/** From here on, the text's indentation and its kind of line end are decided. */
const FIRST_INDENT = /\n[ \t]+\S/;

function readSpans(text: string, dialect: JsonDialect): Span {
  const top: Span[] = [];
  const open: Span[] = [{ start: 0, end: text.length, inner: top }];
  let key = "";
  for (const { kind, isKey, value, offset, end } of tokenize(text, { dialect })) {
    if (isKey) key = value as string;
    else if (kind === "RIGHT_BRACE" || kind === "RIGHT_BRACKET") open.pop()!.end = end;
    else if (kind !== "COMMA" && kind !== "COLON" && kind !== "EOF") {
      const inner = kind === "LEFT_BRACE" ? new Map() : kind === "LEFT_BRACKET" ? [] : undefined;
      const span = { start: offset, end, inner };
      const around = open.at(-1)!.inner!;
      if (Array.isArray(around)) around.push(span);
      else around.set(key, span);
      if (inner !== undefined) open.push(span);
    }
  }
  return top[0]!;
}

/** Collects the replacements that give the same text together as one after the other. */
export class Replacements {
  readonly #text: string;
  readonly #root: Span;
  readonly #settledAt: number;
  readonly #replaced = new Set<Span>();

  /** Takes a well-formed text that has a value. */
  constructor(text: string, dialect: JsonDialect) {
    this.#text = text;
    this.#root = readSpans(text, dialect);
    const indentAt = text.search(FIRST_INDENT);
    this.#settledAt = indentAt < 0 ? Infinity : Math.max(indentAt, text.indexOf("\r\n"));
  }

  /**
   * Replaces the value at a path by what `write` returns for its offset. Returns false, and changes
   * nothing, if the value is missing, overlaps an earlier replacement or would move a later one.
   */
  add(names: readonly string[], write: (start: number) => string): boolean {
    const way = [this.#root];
    for (const name of names) {
      const { inner, replacement } = way.at(-1)!;
      const next = Array.isArray(inner) ? inner[indexOf(name)] : inner?.get(name);
      if (next === undefined || replacement !== undefined) return false;
      way.push(next);
    }
    const span = way.pop()!;
    if (span.hasReplacedPart) return false;

    const replacement = write(span.start);
    const hasLines = replacement.includes("\n") ||
      this.#text.slice(span.start, span.end).includes("\n");
    if (hasLines && !this.#mayChangeLines(span)) return false;

    span.replacement = replacement;
    for (const outer of way) outer.hasReplacedPart = true;
    this.#replaced.add(span);
    return true;
  }

  /** Whether no other value's layout depends on the line breaks of this one. */
  #mayChangeLines({ start, end }: Span): boolean {
    REST_OF_LINE.lastIndex = end;
    return start > this.#settledAt && REST_OF_LINE.test(this.#text);
  }

  /** Returns the text with all replacements. */
  apply(): string {
    let changed = "";
    let at = 0;
    for (
      const { start, end, replacement } of [...this.#replaced].sort((a, b) => a.start - b.start)
    ) {
      changed += this.#text.slice(at, start) + replacement;
      at = end;
    }
    return changed + this.#text.slice(at);
  }
}
