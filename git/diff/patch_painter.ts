/**
 * The lines of a patch in colour: headers, hunks, lines with whitespace errors, words, and lines
 * that moved.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  findMovedLines,
  type MovedOptions,
  type MovedStyle,
  type PatchPiece,
} from "./moved_lines.ts";
import { type BlankAtEnd, paintWhitespace, type WhitespaceRule } from "./whitespace.ts";

/** Escape sequences of the parts of a diff. */
export interface DiffColors {
  /** Headers. */
  meta: string;
  /** `@@ … @@` */
  frag: string;
  /** The heading of a hunk. */
  func: string;
  /** Removed lines. */
  old: string;
  /** Added lines. */
  new: string;
  /** Unchanged lines. */
  context: string;
  /** Whitespace errors. */
  whitespace: string;
  /** Ends a colour. */
  reset: string;
  /** Removed lines that were moved; then every other block of them, and both of these dimmed. */
  oldMoved?: readonly string[];
  /** The same for added lines. */
  newMoved?: readonly string[];
}

/** In which lines whitespace errors are shown. */
export interface WhitespaceHighlight {
  /** Removed ones. */
  old: boolean;
  /** Added ones. */
  new: boolean;
  /** Unchanged ones. */
  context: boolean;
}

/** The options of a {@linkcode PatchPainter}. */
export interface PainterOptions {
  /** No colours without these. */
  colors?: DiffColors | undefined;
  /** Shows lines that moved. */
  moved?: MovedOptions | undefined;
  /** Default: in new lines. */
  highlight?: WhitespaceHighlight | undefined;
  /** Characters in front of lines: new, old, context. */
  indicators?: readonly [string, string, string] | undefined;
}

/** Output that is held back until the whole patch is known. */
interface Waiting extends PatchPiece {
  readonly rule?: WhitespaceRule | undefined;
  readonly blankAtEnd?: boolean;
}

const NO_COLORS: DiffColors = {
  meta: "",
  frag: "",
  func: "",
  old: "",
  new: "",
  context: "",
  whitespace: "",
  reset: "",
};

/** The order of {@linkcode PainterOptions.indicators}. */
const INDICATOR_POSITIONS = { new: 0, old: 1, context: 2 } as const;

/** Paints the lines of patches, one after the other. */
export class PatchPainter {
  readonly colors: DiffColors;
  readonly #write: (text: ByteString) => void;
  readonly #highlight: WhitespaceHighlight;
  readonly #indicators: readonly [string, string, string];
  readonly #moved: MovedOptions | undefined;
  readonly #waiting: Waiting[] = [];
  #rule: WhitespaceRule | undefined;
  #blank: BlankAtEnd | undefined;
  #oldLine = 0;
  #newLine = 0;

  /** Paints to `write`. */
  constructor(options: PainterOptions, write: (text: ByteString) => void) {
    this.colors = options.colors ?? NO_COLORS;
    this.#write = write;
    this.#highlight = options.highlight ?? { old: false, new: true, context: false };
    this.#indicators = options.indicators ?? ["+", "-", " "];
    this.#moved = options.colors === undefined ? undefined : options.moved;
  }

  /** Starts the lines of a file. */
  file(rule: WhitespaceRule | undefined, blank: BlankAtEnd | undefined): void {
    this.#rule = rule;
    this.#blank = blank;
    this.#oldLine = this.#newLine = 1;
  }

  /** Text as it is. */
  raw(text: ByteString): void {
    if (text === "") return;
    if (this.#moved === undefined) this.#write(text);
    else this.#waiting.push({ kind: "other", text });
  }

  /** Lines of a header. */
  header(text: ByteString): void {
    const { meta, reset } = this.colors;
    this.raw(meta + reset === "" ? text : text.replace(/[^\n]+/g, `${meta}$&${reset}`));
  }

  /** `--- name` and `+++ name`; a tab after a name with a space tells patch(1) where it ends. */
  labels(before: ByteString, after: ByteString): void {
    const { meta, reset } = this.colors;
    const tab = (name: ByteString): string => (name.includes(" ") ? "\t" : "");
    this.raw(
      `${meta}--- ${before}${reset}${tab(before)}\n${meta}+++ ${after}${reset}${tab(after)}\n`,
    );
  }

  /** The line that starts a hunk, by its parts. */
  hunk(ranges: ByteString, heading: ByteString, oldStart: number, newStart: number): void {
    const { frag, func, context, reset } = this.colors;
    this.#oldLine = oldStart;
    this.#newLine = newStart;
    let out = frag + ranges + reset;
    let text = heading;
    const end = /[\r\n]*$/.exec(text)![0];
    text = text.slice(0, text.length - end.length);
    const space = /^[ \t]*/.exec(text)![0];
    if (space !== "") out += context + space + reset;
    if (text.length > space.length) out += func + text.slice(space.length) + reset;
    this.raw(`${out}\n`);
  }

  /** `@@ -1,2 +1,3 @@` of a file that is shown as rewritten. */
  rewriteHunk(text: ByteString): void {
    const { frag, reset } = this.colors;
    this.raw(`${frag}${text}${reset}\n`);
  }

  /** A line of both texts; `text` is without line feed. */
  context(text: ByteString): void {
    this.#oldLine++;
    this.#newLine++;
    this.raw(this.#line("context", this.colors.context, { text, rule: this.#rule }));
  }

  /** A removed line, without its line feed. */
  old(text: ByteString): void {
    this.#oldLine++;
    this.#changed("old", text, false);
  }

  /** An added line, without its line feed. */
  new(text: ByteString): void {
    this.#newLine++;
    const blank = this.#blank;
    this.#changed(
      "new",
      text,
      blank !== undefined && this.#rule?.blankAtEof === true && blank.before <= this.#oldLine &&
        blank.after <= this.#newLine && !/[^\t\n\r ]/.test(text),
    );
  }

  /** A line in the colour of unchanged ones with nothing in front. */
  plain(text: ByteString): void {
    this.raw(`${this.painted(this.colors.context, text)}\n`);
  }

  /** Text between a colour and its end; the end of a line stays outside. */
  painted(color: string, text: ByteString): ByteString {
    const cut = text.endsWith("\r") ? text.length - 1 : text.length;
    return cut === 0 ? text : color + text.slice(0, cut) + this.colors.reset + text.slice(cut);
  }

  #changed(kind: "old" | "new", text: ByteString, blankAtEnd: boolean): void {
    const one = { kind, text, rule: this.#rule, blankAtEnd };
    if (this.#moved === undefined) this.#write(this.#paint(one));
    else this.#waiting.push(one);
  }

  #paint(one: Waiting, style?: MovedStyle): ByteString {
    if (one.kind === "other") return one.text;
    const { colors } = this;
    const isNew = one.kind === "new";
    const moved = isNew ? colors.newMoved : colors.oldMoved;
    const color = style !== undefined && moved !== undefined
      ? moved[(style.alternate ? 1 : 0) + (style.dimmed ? 2 : 0)]!
      : colors[one.kind];
    return this.#line(one.kind, color, one);
  }

  /** A whole line of a hunk, with the whitespace errors that `rule` finds if its kind shows them. */
  #line(
    kind: keyof WhitespaceHighlight,
    color: string,
    { text, rule, blankAtEnd }: Omit<Waiting, "kind">,
  ): ByteString {
    const { whitespace, reset } = this.colors;
    const mark = this.#indicators[INDICATOR_POSITIONS[kind]];
    const showsErrors = this.#highlight[kind] && whitespace !== "" && rule !== undefined;

    if (showsErrors && !blankAtEnd) {
      const content = paintWhitespace(text, rule, { line: color, whitespace, reset });
      return `${color}${mark}${reset}${content}\n`;
    }
    return `${marked(showsErrors ? whitespace : color, mark, text, reset)}\n`;
  }

  /** Writes what waited for lines that moved to be found. */
  finish(): void {
    if (this.#moved === undefined) return;
    const pieces = this.#waiting.splice(0);
    const styles = findMovedLines(pieces, this.#moved);
    for (const [i, piece] of pieces.entries()) this.#write(this.#paint(piece, styles.get(i)));
  }
}

/** A marked line; a carriage return at its end stays outside the colour. */
export function marked(color: string, mark: string, text: ByteString, reset: string): ByteString {
  const cut = text.endsWith("\r") ? text.length - 1 : text.length;
  return color + mark + text.slice(0, cut) + reset + text.slice(cut);
}

/** How words are marked. */
export type WordDiffStyle = "plain" | "color" | "porcelain";

const WORD_MARKS: Record<
  WordDiffStyle,
  { old: [string, string]; new: [string, string]; context: [string, string]; newline: string }
> = {
  porcelain: { new: ["+", "\n"], old: ["-", "\n"], context: [" ", "\n"], newline: "~\n" },
  plain: { new: ["{+", "+}"], old: ["[-", "-]"], context: ["", ""], newline: "\n" },
  color: { new: ["", ""], old: ["", ""], context: ["", ""], newline: "\n" },
};

/** Marks a text of words, line by line. */
export function markWords(
  text: ByteString,
  kind: "old" | "new" | "context",
  style: WordDiffStyle,
  colors: DiffColors,
): ByteString {
  const { [kind]: [open, close], newline } = WORD_MARKS[style];
  const color = colors[kind];
  const reset = color === "" ? "" : colors.reset;
  return text.split("\n")
    .map((line) => line === "" ? "" : color + open + line + close + reset)
    .join(newline);
}
