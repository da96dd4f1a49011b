// Finds the plain literals in a text without parsing it. It need not be right about comments, dollar quotes or
// escapes: a literal is lifted only where the parser has found the same one, and all else must match exactly.

/** Everything up to the next quote or number that is not part of a name. */
const GAP = /(?:[^'"\d]+|"[^"]*"|(?<=[\w.$\x80-\uffff])\d+)*/y;
const STRING = /'[^']*(?:''[^']*)*'/y;
const NUMBER = /\d+(?:\.\d+)?(?![\w.\x80-\uffff])/y;

const MAX_INT4 = 2 ** 31 - 1;

/** A string, an `int4`, an `int8` or a `numeric`. */
type LiteralClass = "s" | "i" | "l" | "n";

/** The class of a number with either sign, unless the sign or its last digits decide that. */
function numberClass(text: string): LiteralClass | undefined {
  if (text.includes(".")) return "n";
  if (text.length < 10) return "i";
  if (text.length > 18 || Number(text) === MAX_INT4 + 1) return undefined;
  return Number(text) <= MAX_INT4 ? "i" : "l";
}

function endOf(pattern: RegExp, sql: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(sql) ? pattern.lastIndex : at;
}

/** Three times as fast as `startsWith()`, which V8 turns into a loop over characters. */
function hasAt(sql: string, part: string, at: number): boolean {
  return sql.slice(at, at + part.length) === part;
}

function contentOf(sql: string, start: number, end: number): string {
  const text = sql.slice(start + 1, end - 1);
  return text.includes("'") ? text.replaceAll("''", "'") : text;
}

/** Whether a text can have a shape. The key of one has NUL in it, and the lexer refuses a lone surrogate. */
export function isPlainText(sql: string): boolean {
  return !sql.includes("\0") && sql.isWellFormed();
}

/** A text, split into its literals and the rest. */
export class Shape {
  /** The text around the literals. */
  readonly parts: string[] = [];
  readonly classes: LiteralClass[] = [];
  /** The content of each literal. */
  readonly texts: string[] = [];
  /** The position of each, counted from 1. */
  readonly positions: number[] = [];
  /** The same for all texts that differ only in their literals. */
  readonly key: string;

  /** With `isExact`, the literals count as part of the rest. */
  constructor(sql: string, isExact = false) {
    let key = "";
    let copied = 0;
    for (let start = isExact ? sql.length : endOf(GAP, sql, 0); start < sql.length;) {
      const isString = sql[start] === "'";
      const end = endOf(isString ? STRING : NUMBER, sql, start);
      const text = isString ? contentOf(sql, start, end) : sql.slice(start, end);
      const kind = end > start && (isString ? "s" : numberClass(text));
      if (kind) {
        this.parts.push(sql.slice(copied, start));
        this.classes.push(kind);
        this.texts.push(text);
        this.positions.push(start + 1);
        key += `${this.parts.at(-1)}\0${kind}`;
        copied = end;
      }
      start = endOf(GAP, sql, Math.max(end, start + 1));
    }

    this.parts.push(sql.slice(copied));
    this.key = key + this.parts.at(-1);
  }

  /** The literals of another text, if it has this shape. This is faster than making and hashing its key. */
  read(sql: string): string[] | undefined {
    const { parts, classes } = this;
    // Most other texts differ in this character, which is cheaper to compare than a slice.
    const probe = (parts[0]!.length * 3) >> 2;
    if (probe > 0 && sql[probe] !== parts[0]![probe]) return undefined;
    if (!hasAt(sql, parts[0]!, 0)) return undefined;

    const texts: string[] = [];
    let at = parts[0]!.length;
    for (let i = 0; i < classes.length; i++) {
      const isString = classes[i] === "s";
      const end = endOf(isString ? STRING : NUMBER, sql, at);
      if (end === at || !hasAt(sql, parts[i + 1]!, end)) return undefined;

      const text = isString ? contentOf(sql, at, end) : sql.slice(at, end);
      if (isString ? !isPlainText(text) : numberClass(text) !== classes[i]) return undefined;
      texts.push(text);
      at = end + parts[i + 1]!.length;
    }
    return at === sql.length ? texts : undefined;
  }
}
