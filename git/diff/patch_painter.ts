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
import { paintWhitespace, type WhitespaceRule } from "./whitespace.ts";

/**
 * Escape sequences of the parts of a diff.
 *
 * @category Diffs and merges
 */
export interface DiffColors {
  /** Headers. */
  meta: string;
  /** The line numbers of a hunk: `@@ … @@`. */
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
  /**
   * Four colours for removed lines that have moved: the normal one, the one for alternate blocks,
   * and a dimmed form of each.
   */
  oldMoved?: readonly string[];
  /** The same for added lines. */
  newMoved?: readonly string[];
}

/**
 * In which lines whitespace errors are shown.
 *
 * @category Diffs and merges
 */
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

/** The side that a line or a run of words is on. */
export type LineKind = keyof WhitespaceHighlight;

/** A line of a hunk, with all that its colours depend on. */
interface HunkLine {
  readonly kind: LineKind;
  /** Without its line feed. */
  readonly text: ByteString;
  readonly rule: WhitespaceRule | undefined;
  /** Whether the line as a whole is a whitespace error. */
  readonly isSurplus: boolean;
}

/** Output that is held back until the whole patch is known. */
interface Waiting extends PatchPiece {
  readonly line?: HunkLine;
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

  /** Paints to `write`. */
  constructor(options: PainterOptions, write: (text: ByteString) => void) {
    this.colors = options.colors ?? NO_COLORS;
    this.#write = write;
    this.#highlight = options.highlight ?? { old: false, new: true, context: false };
    this.#indicators = options.indicators ?? ["+", "-", " "];
    this.#moved = options.colors === undefined ? undefined : options.moved;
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

  /** The line that starts a hunk. */
  hunk(ranges: ByteString, heading: ByteString): void {
    const { frag, func, context, reset } = this.colors;
    const title = heading.replace(
      /^([ \t]+)|.+/gs,
      (part, gap) => (gap ? context : func) + part + reset,
    );
    this.raw(`${frag}${ranges}${reset}${title}\n`);
  }

  /** A line inside a hunk. */
  line(line: HunkLine): void {
    const { kind, text } = line;
    if (kind === "context" || this.#moved === undefined) this.raw(this.#paint(line));
    else this.#waiting.push({ kind, text, line });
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

  #paint({ kind, text, rule, isSurplus }: HunkLine, style?: MovedStyle): ByteString {
    const { whitespace, reset, oldMoved, newMoved, [kind]: usual } = this.colors;
    const shades = kind === "new" ? newMoved : oldMoved;
    const line = (style && shades?.[Number(style.alternate) + 2 * Number(style.dimmed)]) ?? usual;
    const checked = this.#highlight[kind] && whitespace !== "" ? rule : undefined;

    // The line is a head in one colour, and a rest in which errors are picked out.
    const cut = checked && !isSurplus ? 0 : text.length;
    const mark = this.#indicators[INDICATOR_POSITIONS[kind]];
    const head = marked(checked && isSurplus ? whitespace : line, mark, text.slice(0, cut), reset);
    const rest = checked
      ? paintWhitespace(text.slice(cut), checked, { line, whitespace, reset })
      : "";
    return `${head}${rest}\n`;
  }

  /** Writes what waited for lines that moved to be found. */
  finish(): void {
    if (this.#moved === undefined) return;
    const pieces = this.#waiting.splice(0);
    const styles = findMovedLines(pieces, this.#moved);
    for (const [i, { line, text }] of pieces.entries()) {
      this.#write(line ? this.#paint(line, styles.get(i)) : text);
    }
  }
}

/** A marked line; a carriage return at its end stays outside the colour. */
export function marked(color: string, mark: string, text: ByteString, reset: string): ByteString {
  const cut = text.endsWith("\r") ? text.length - 1 : text.length;
  return color + mark + text.slice(0, cut) + reset + text.slice(cut);
}

/**
 * How words are marked.
 *
 * @category Diffs and merges
 */
export type WordDiffStyle = "plain" | "color" | "porcelain";

const SIGNS = { old: "-", new: "+", context: " " };

function bracketed(words: ByteString, kind: LineKind): ByteString {
  return kind === "context" ? words : kind === "old" ? `[-${words}-]` : `{+${words}+}`;
}

/** Marks a run of words as git-diff(1) describes under `--word-diff`. No mark spans lines. */
export function markWords(
  text: ByteString,
  kind: LineKind,
  style: WordDiffStyle,
  colors: DiffColors,
): ByteString {
  const paint = (words: ByteString) => colors[kind] ? colors[kind] + words + colors.reset : words;

  if (style === "porcelain") {
    return text.replace(
      /[^\n]+|\n/g,
      (part) => part === "\n" ? "~\n" : paint(`${SIGNS[kind]}${part}\n`),
    );
  }
  return text.replace(
    /[^\n]+/g,
    (words) => paint(style === "plain" ? bracketed(words, kind) : words),
  );
}
