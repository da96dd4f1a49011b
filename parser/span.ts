import { partitionPoint } from "../_internal/partition_point.ts";

/**
 * A half-open range `[start, end)` of offsets into a source text, in UTF-16 code units.
 *
 * @category Source text and errors
 */
export interface Span {
  /** Offset of the first code unit, 0-based. */
  readonly start: number;
  /** Offset just past the last code unit. */
  readonly end: number;
}

/**
 * A position in a source text, as a line and column.
 *
 * @category Source text and errors
 */
export interface SourcePosition {
  /** Line, 1-based. `\n`, `\r\n` and a lone `\r` each end one line. */
  readonly line: number;
  /** Column, 1-based, in Unicode code points. */
  readonly column: number;
}

/**
 * A position as editors count it: the `Position` of the Language Server Protocol.
 *
 * @category Source text and errors
 */
export interface EditorPosition {
  /** Line, 0-based. */
  readonly line: number;
  /** Offset in the line, 0-based, in UTF-16 code units. */
  readonly character: number;
}

/**
 * A half-open range as editors count it: the `Range` of the Language Server Protocol.
 *
 * @category Source text and errors
 */
export interface EditorRange {
  /** The position of the first code unit. */
  readonly start: EditorPosition;
  /** The position just past the last code unit. */
  readonly end: EditorPosition;
}

const SURROGATE_PAIRS = /[\ud800-\udbff][\udc00-\udfff]/g;

/**
 * A source text with a name, which turns offsets into lines and columns, and back.
 *
 * The text is indexed on first use. After that a lookup is a binary search, however long the line is.
 *
 * @example
 * ```ts
 * import { SourceText } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const source = new SourceText("let a = 1;\r\nlet 🙂 = 2;", "demo.monkey");
 * assertEquals(source.position(19), { line: 2, column: 7 });
 * assertEquals(source.lineText(2), "let 🙂 = 2;");
 * ```
 *
 * @category Source text and errors
 */
export class SourceText {
  /** The whole text. */
  readonly text: string;
  /** The name of the text in diagnostics: a path, or `<input>`. */
  readonly name: string;
  #lineStarts: Uint32Array | undefined;
  #pairOffsets: readonly number[] | undefined;

  /** Wraps `text`; `name` appears in diagnostics. */
  constructor(text: string, name = "<input>") {
    this.text = text;
    this.name = name;
  }

  /** Number of lines, at least 1. A text that ends in a line break has an empty last line. */
  get lineCount(): number {
    return this.#starts().length;
  }

  /**
   * Line and column of an offset; an offset past the end counts as the end.
   *
   * @example
   * ```ts
   * import { SourceText } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new SourceText("a\nbc").position(3), { line: 2, column: 2 });
   * ```
   */
  position(offset: number): SourcePosition {
    const at = clamp(offset, this.text.length);
    const line = this.#lineIndex(at);
    const pointsInLine = this.#pointsBefore(at) - this.#pointsBefore(this.#starts()[line]!);
    return { line: line + 1, column: pointsInLine + 1 };
  }

  /**
   * Offset of a line and column: the inverse of {@linkcode SourceText.position}. A column past the
   * end of its line counts as the end of that line, and a line past the last as the end of the text.
   *
   * @throws {TypeError} If `line` or `column` is not an integer.
   *
   * @example
   * ```ts
   * import { SourceText } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new SourceText("a\n🙂c").offset({ line: 2, column: 2 }), 4);
   * ```
   */
  offset(position: SourcePosition): number {
    const { line, column } = position;
    checkIntegers({ line, column });
    if (line < 1 || line > this.lineCount) return this.lineStart(line);

    const points = this.#pointsBefore(this.lineStart(line)) + Math.max(column - 1, 0);
    const pairs = this.#pairs();
    const pairsBefore = partitionPoint(0, pairs.length, (at) => pairs[at]! - at < points);
    return Math.min(points + pairsBefore, this.#lineEnd(line));
  }

  /**
   * An editor's position of an offset; an offset past the end counts as the end.
   *
   * @example
   * ```ts
   * import { SourceText } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new SourceText("a\n🙂c").editorPosition(4), { line: 1, character: 2 });
   * ```
   */
  editorPosition(offset: number): EditorPosition {
    const at = clamp(offset, this.text.length);
    const line = this.#lineIndex(at);
    // Editors have no position between `\r` and `\n`.
    return { line, character: Math.min(at, this.#lineEnd(line + 1)) - this.#starts()[line]! };
  }

  /**
   * An editor's range of a span, such as that of a diagnostic.
   *
   * @example
   * ```ts
   * import { SourceText } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const { end } = new SourceText("a\nbc").editorRange({ start: 0, end: 3 });
   * assertEquals(end, { line: 1, character: 1 });
   * ```
   */
  editorRange(span: Span): EditorRange {
    return { start: this.editorPosition(span.start), end: this.editorPosition(span.end) };
  }

  /**
   * Offset of an editor's position: the inverse of {@linkcode SourceText.editorPosition}. A position
   * past the end of its line counts as the end of that line, and a line past the last as the end of
   * the text.
   *
   * @throws {TypeError} If `line` or `character` is not an integer.
   *
   * @example
   * ```ts
   * import { SourceText } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new SourceText("a\n🙂c").editorOffset({ line: 1, character: 2 }), 4);
   * ```
   */
  editorOffset(position: EditorPosition): number {
    const { line, character } = position;
    checkIntegers({ line, character });
    const start = this.lineStart(line + 1);
    if (line < 0 || line >= this.lineCount) return start;
    return Math.min(start + Math.max(character, 0), this.#lineEnd(line + 1));
  }

  /** Line (1-based) of an offset. */
  line(offset: number): number {
    return this.#lineIndex(clamp(offset, this.text.length)) + 1;
  }

  /** Offset at which a line (1-based) starts; the length of the text for a line past the end. */
  lineStart(line: number): number {
    return line < 1 ? 0 : this.#starts()[line - 1] ?? this.text.length;
  }

  /** The text of a line (1-based) without its line break; empty for a line that does not exist. */
  lineText(line: number): string {
    if (line < 1 || line > this.lineCount) return "";
    return this.text.slice(this.#starts()[line - 1], this.#lineEnd(line));
  }

  /** Offset at which the break of an existing line (1-based) starts. */
  #lineEnd(line: number): number {
    const starts = this.#starts();
    const start = starts[line - 1]!;
    let end = line < starts.length ? starts[line]! : this.text.length;
    if (end > start && this.text.charCodeAt(end - 1) === 10) end--;
    if (end > start && line < starts.length && this.text.charCodeAt(end - 1) === 13) end--;
    return end;
  }

  /** The number of code points before an offset. Half of a surrogate pair counts as a code point. */
  #pointsBefore(offset: number): number {
    const pairs = this.#pairs();
    return offset - partitionPoint(0, pairs.length, (at) => pairs[at]! + 2 <= offset);
  }

  /** The offsets of the characters that take two code units. */
  #pairs(): readonly number[] {
    return this.#pairOffsets ??= Array.from(
      this.text.matchAll(SURROGATE_PAIRS),
      ({ index }) => index,
    );
  }

  #lineIndex(offset: number): number {
    const starts = this.#starts();
    return partitionPoint(1, starts.length, (at) => starts[at]! <= offset) - 1;
  }

  #starts(): Uint32Array {
    if (this.#lineStarts !== undefined) return this.#lineStarts;
    const text = this.text;
    let starts = new Uint32Array(64);
    let count = 1;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit !== 10 && (unit !== 13 || text.charCodeAt(i + 1) === 10)) continue;
      if (count === starts.length) {
        const grown = new Uint32Array(count * 2);
        grown.set(starts);
        starts = grown;
      }
      starts[count++] = i + 1;
    }
    return this.#lineStarts = starts.slice(0, count);
  }
}

function clamp(offset: number, length: number): number {
  return offset > 0 ? Math.min(offset, length) : 0;
}

/** The two kinds of position are easily mixed up, which would give `NaN`. */
function checkIntegers(fields: Record<string, number>): void {
  for (const [name, value] of Object.entries(fields)) {
    if (Number.isInteger(value)) continue;
    throw new TypeError(`Cannot find the offset: '${name}' must be an integer, but is ${value}`);
  }
}
