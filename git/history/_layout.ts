/**
 * Widths and wrapping of formatted commits, measured in the columns of a terminal.
 *
 * @module
 */
import { unicodeWidth } from "@std/cli/unicode-width";
import { type ByteString, decodeText, encodeText, splitLines } from "../_bytes.ts";

// deno-lint-ignore no-control-regex
const ESCAPES = /\x1b\[[\d;]*m/g;
// deno-lint-ignore no-control-regex
const TRAILING_BLANKS = /(?: |\x1b\[[\d;]*m)*$/;
/** A colour, a character of UTF-8, or a stray byte. */
// deno-lint-ignore no-control-regex
const GLYPHS = /\x1b\[[\d;]*m|[\xc2-\xf4][\x80-\xbf]+|[^]/g;
const ELLIPSIS = "..";

/** Columns of a byte string without its colours. */
function columnsOf(text: ByteString): number {
  return unicodeWidth(decodeText(text.replace(ESCAPES, "")));
}

/** Replaces tabs by blanks, with a stop every `width` columns. A width of 0 keeps the tabs. */
export function expandTabs(line: ByteString, width: number): ByteString {
  if (width === 0 || !line.includes("\t")) return line;
  let out = "", column = 0;
  for (const c of decodeText(line)) {
    if (c === "\t") {
      const n = width - (column % width);
      out += " ".repeat(n);
      column += n;
    } else {
      out += c;
      column += unicodeWidth(c);
    }
  }
  return encodeText(out);
}

/** Shortens a text to its first `head` and last `tail` columns around `..`; colours stay. */
function elide(text: ByteString, head: number, tail: number): ByteString {
  const tailStart = columnsOf(text) - tail;
  const parts = { head: "", gap: "", tail: "" };
  let part: keyof typeof parts = "head";
  let column = 0;

  for (const glyph of text.match(GLYPHS) ?? []) {
    // An accent has no width, and shares the fate of its letter.
    const width = columnsOf(glyph);
    if (width > 0 && column + width > head) part = column < tailStart ? "gap" : "tail";
    if (part !== "gap" || glyph.startsWith("\x1b")) parts[part] += glyph;
    column += width;
  }
  return parts.head + ELLIPSIS + parts.gap + parts.tail;
}

/** The arguments of `%w()`: a width, or 0 for none, and the indentation of lines. */
export interface Wrapping {
  readonly width: number;
  readonly first: number;
  readonly others: number;
}

/** Fills lines up to a width. A line that begins with a letter or digit continues the one above. */
function wrapText(text: ByteString, { width, first, others }: Wrapping): ByteString {
  const lines: ByteString[] = [];
  const indentation = () => " ".repeat(lines.length === 0 ? first : others);
  if (width === 0) {
    for (const line of splitLines(text)) lines.push(indentation() + line);
    return lines.join("");
  }

  for (const paragraph of text.replace(/(?<=[^\n])\n(?=[A-Za-z0-9])/g, " ").split("\n")) {
    const [opening, ...words] = paragraph.match(/[ \t]+[^ \t]*|[^ \t]+/g) ?? [];
    let line = opening === undefined ? "" : indentation() + opening;
    let columns = columnsOf(line);
    for (const word of words) {
      columns += columnsOf(word.replaceAll("\t", " "));
      if (columns <= width) {
        line += word;
        continue;
      }
      lines.push(line);
      line = indentation() + word.replace(/^[ \t]+/, "");
      columns = columnsOf(line);
    }
    lines.push(line);
  }
  return lines.join("\n");
}

/** The share of the blanks that goes to the left of a text, for each padding directive. */
const BLANKS_ON_LEFT = { "<": 0, "><": 0.5, ">": 1, ">>": 1 };
/** The share of the remaining columns that goes before the `..`, for each kind of truncation. */
const KEPT_ON_LEFT = { trunc: 1, mtrunc: 0.5, ltrunc: 0 };

/** The room that a padding directive gives to a placeholder. */
export interface Cell {
  readonly alignment: keyof typeof BLANKS_ON_LEFT;
  /** The cell's width, or with `isPosition` the column where it ends. */
  readonly columns: number;
  readonly isPosition: boolean;
  readonly truncation: keyof typeof KEPT_ON_LEFT | undefined;
}

/** Pads a text to a width, or cuts it if the cell allows that. */
function fit(text: ByteString, width: number, { alignment, truncation }: Cell): ByteString {
  if (truncation !== undefined && columnsOf(text) > width) {
    const kept = Math.max(0, width - ELLIPSIS.length);
    const head = Math.floor(kept * KEPT_ON_LEFT[truncation]);
    text = elide(text, head, kept - head);
  }

  const blanks = Math.max(0, width - columnsOf(text));
  const left = Math.floor(blanks * BLANKS_ON_LEFT[alignment]);
  return " ".repeat(left) + text + " ".repeat(blanks - left);
}

/** The text of one expansion, and its layout. */
export class Page {
  /** Columns to the left of every line. */
  readonly #margin: number;
  #text: ByteString = "";
  /** The wrapping that is in force, and the offset in the text where it began. */
  #section: { wrapping: Wrapping; start: number } | undefined;

  constructor(margin: number) {
    this.#margin = margin;
  }

  get isEmpty(): boolean {
    return this.#text === "";
  }

  add(text: ByteString, modifier = ""): void {
    if (text !== "") {
      const lead = modifier === "+" ? "\n" : modifier === " " ? " " : "";
      this.#text += lead + text;
    } else if (modifier === "-") this.#trimTo(this.#text.replace(/\n+$/, ""));
  }

  /** Lays a text out in a cell that begins here. A `%>>` cell grows into the blanks before it. */
  fitted(text: ByteString, cell: Cell): ByteString {
    const width = cell.isPosition ? cell.columns - this.#column() : cell.columns;
    const gained = cell.alignment === ">>" ? this.#removeBlanks(columnsOf(text) - width) : 0;
    return fit(text, width + gained, cell);
  }

  wrapFromHere(wrapping: Wrapping): void {
    this.#text = this.finish();
    this.#section = { wrapping, start: this.#text.length };
  }

  finish(): ByteString {
    if (this.#section === undefined) return this.#text;
    const { wrapping, start } = this.#section;
    return this.#text.slice(0, start) + wrapText(this.#text.slice(start), wrapping);
  }

  #column(): number {
    return this.#margin + columnsOf(this.#text.slice(this.#text.lastIndexOf("\n") + 1));
  }

  /** Removes up to `wanted` blanks from the end, but no colours. Returns how many it removed. */
  #removeBlanks(wanted: number): number {
    const start = this.#text.search(TRAILING_BLANKS);
    const betweenBlanks = this.#text.slice(start).split(" ");
    const count = Math.max(0, Math.min(wanted, betweenBlanks.length - 1));
    const closedUp = betweenBlanks.splice(-count - 1).join("");
    this.#trimTo(this.#text.slice(0, start) + [...betweenBlanks, closedUp].join(" "));
    return count;
  }

  #trimTo(text: ByteString): void {
    this.#text = text;
    if (this.#section !== undefined) {
      this.#section.start = Math.min(this.#section.start, text.length);
    }
  }
}
