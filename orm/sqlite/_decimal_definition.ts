/**
 * Rewrites the expressions of a table's definition so that its decimals, which SQLite stores as text,
 * compare and calculate as PostgreSQL's do. What was right as it stood keeps its text, since any other
 * would need a migration.
 *
 * @module
 */
import { DOUBLE_DIGITS } from "../base/decimal.ts";
import { tokensOf, unquote, writeTokens } from "../sql_text/sql_tokens.ts";
import type { ColumnDefinition } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import { type Term, TermReader } from "./_decimal_terms.ts";
import { AFTER, ARITHMETIC, BEFORE, COMPARISON } from "./_definition_tokens.ts";
import type { Columns, Definition, Rewritten } from "./_definition_tokens.ts";
import {
  asDouble,
  asInteger,
  asText,
  compared,
  type Exact,
  finestScale,
  INTEGER_DIGITS,
  limited,
  rounded,
} from "./_exact_decimals.ts";

const OWN_CALL = /\b(?:decimal_(?!key)\w+|cast_value)\(/;
/** The start of a generated column that quotes the expression which it computes exactly. */
const QUOTING = /^CASE typeof ?\( ?\((?<quoted>.*?)\) ?\) WHEN 'null' THEN NULL ELSE /is;
/** The start of an exact generated column whose plain expression gives wrong values. */
const CORRECTING = "CASE 'exact' WHEN 'exact' THEN";
/** The digits of PostgreSQL's `integer`. */
const INT4_DIGITS = 10;
const ON_DOUBLES = "it calculates with doubles here, not with decimals";

/** The expression that an exact generated column was made from. */
export function quotedExpression(definition: string): string | undefined {
  return QUOTING.exec(definition)?.groups?.quoted;
}

/** Whether a definition comes from `introspect`, and is exact already. */
export function isTranslated(expression: string): boolean {
  return QUOTING.test(expression) || expression.startsWith(CORRECTING);
}

function refuse(expression: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot calculate with decimals in a schema of SQLite: ${expression.slice(0, 200)}. ` +
      "It can add, subtract, multiply and round columns with a scale, and round their quotient. " +
      "For the arithmetic of doubles, write CAST(column AS REAL).",
  );
}

/** Whether a double holds a plain term exactly enough to compare it. */
function fitsDouble({ constant, column }: Term): boolean {
  if (constant !== undefined) return constant.replace(/\D/g, "").length <= DOUBLE_DIGITS;
  return (column?.precision ?? Infinity) <= DOUBLE_DIGITS;
}

class DecimalRewriter {
  readonly #expression: string;
  readonly #tokens: readonly string[];
  readonly #reader: TermReader;
  /** Our functions for decimals are exact or fail, whereas plain SQL has always run on doubles. */
  readonly #isStrict: boolean;
  /** Whether the expression as it was written gives wrong results. */
  #isCorrected = false;
  #hasChanged = false;
  #doubt: string | undefined;

  constructor(expression: string, columns: Columns) {
    this.#expression = expression;
    // A table's definition can only name its own columns.
    this.#tokens = tokensOf(expression)
      .filter((token, at, all) => token !== "." && all[at + 1] !== ".");
    this.#isStrict = OWN_CALL.test(expression);
    const condition = (start: number, end: number) => this.#range(start, end);
    this.#reader = new TermReader(this.#tokens, columns, condition, this.#isStrict);
  }

  /** The expression as a whole, for the column that stores it. */
  rewrite(target: ColumnDefinition | undefined): Definition {
    const { length } = this.#tokens;
    const root = target && this.#reader.read(0);
    const fitted = root?.end === length ? this.#fitted(root, target!) : undefined;
    let text = fitted ?? this.#range(0, length);
    if (fitted === undefined && target?.precision !== undefined && this.#mayExceed(target)) {
      text = limited(text, target.precision, target.scale ?? 0);
    } else if (fitted === undefined && !this.#hasChanged) {
      return { text: this.#expression, doubt: this.#doubt };
    }

    const doubt = this.#doubt;
    if (target === undefined || this.#isStrict) return { text, doubt };
    if (this.#isCorrected) return { text: `${CORRECTING} ${text} END`, doubt };

    // Tables that have the plain expression need no migration.
    const original = this.#text(0, length);
    return { text: `CASE typeof((${original})) WHEN 'null' THEN NULL ELSE ${text} END`, doubt };
  }

  /** Notes a doubt, and returns true, if plain SQL may overflow with so many digits before the point. */
  #mayOverflow(values: readonly Exact[], wholeDigits: number): boolean {
    if (this.#isStrict || wholeDigits + finestScale(...values) <= INTEGER_DIGITS) return false;
    this.#doubt = `it calculates with doubles once a decimal has more than ${DOUBLE_DIGITS} digits`;
    return true;
  }

  #text(start: number, end: number): string {
    return writeTokens(this.#tokens.slice(start, end));
  }

  #is(pattern: RegExp, at: number): boolean {
    return pattern.test(this.#tokens[at] ?? "");
  }

  /** Whether a column or a constant among the tokens may have more digits than `target` holds. */
  #mayExceed({ precision = Infinity, scale = 0 }: ColumnDefinition): boolean {
    return this.#tokens.some((token, at) => {
      const column = this.#reader.columnAt(at);
      const digits = column === undefined
        ? /^'?-?(\d+)(?:\.\d+)?'?$/.exec(token)?.[1]?.length ?? 0
        : (column.precision ?? Infinity) - (column.scale ?? 0);
      const isNumber = column === undefined ||
        /^(?:numeric|integer|bigint|real|json)$/.test(column.kind);
      return isNumber && digits > precision - scale;
    });
  }

  /** A calculation in the form of the column that stores it. */
  #fitted(term: Term, { kind, precision, scale }: ColumnDefinition): string | undefined {
    const { exact } = term;
    if (!term.isCalculated || term.type !== "decimal") return undefined;
    if (exact === undefined) {
      // Its only decimals are constants, so nothing else looks at it.
      if (kind === "numeric" && !term.hasDecimal) this.#doubt = ON_DOUBLES;
      return undefined;
    }
    const isWhole = term.hasDecimal && (kind === "integer" || kind === "bigint");
    if (kind !== "numeric" && !isWhole) return undefined;
    const original = this.#text(0, term.end);
    const places = isWhole ? 0 : scale ?? exact.scale;
    if (term.needsIntegers || exact.scale > places) this.#isCorrected = true;

    if (isWhole) {
      const whole = rounded(exact, 0);
      const mayOverflow = this.#mayOverflow([whole], INT4_DIGITS);
      return asInteger(whole, mayOverflow ? `round(${original})` : undefined);
    }
    if (precision === undefined || scale === undefined) {
      if (exact.hasOtherScale) refuse(original);
      return asText(exact, undefined, this.#mayOverflow([exact], Infinity) ? original : undefined);
    }
    const value = rounded(exact, scale);
    const wholeDigits = precision > DOUBLE_DIGITS ? Infinity : precision - scale;
    const mayOverflow = this.#mayOverflow([value], wholeDigits);
    return asText(value, precision, mayOverflow ? limited(original, precision, scale) : undefined);
  }

  #range(start: number, end: number): string {
    const pieces: string[] = [];
    for (let at = start; at < end;) {
      const rewritten = this.#comparison(at, end) ?? this.#calculation(at) ?? this.#leftOver(at);
      const { text, end: next } = rewritten ?? { text: this.#tokens[at]!, end: at + 1 };
      if (rewritten !== undefined && text !== this.#text(at, next)) this.#hasChanged = true;
      pieces.push(text);
      at = next;
    }
    return writeTokens(pieces);
  }

  /** Rewrites `a < b`, `a BETWEEN b AND c` or `a IN (b, c)`. */
  #comparison(start: number, limit: number): Rewritten | undefined {
    const left = this.#is(BEFORE, start - 1) ? this.#reader.read(start) : undefined;
    if (left === undefined || left.end >= limit) return undefined;
    const isNegated = this.#is(/^NOT$/i, left.end);
    const at = left.end + Number(isNegated);
    const word = this.#tokens[at]?.toUpperCase() ?? "";
    const isList = word === "IN" && this.#tokens[at + 1] === "(";
    if (!isList && word !== "BETWEEN" && !COMPARISON.test(word)) return undefined;

    const rights: [start: number, term: Term][] = [];
    let next = at + Number(isList);
    do {
      const right = this.#reader.read(next + 1);
      if (right === undefined) return undefined;
      rights.push([next + 1, right]);
      next = right.end;
    } while (isList ? this.#tokens[next] === "," : word === "BETWEEN" && rights.length < 2);
    if (!this.#is(isList ? /^\)$/ : AFTER, next)) return undefined;

    const end = next + Number(isList);
    const terms = [left, ...rights.map(([, term]) => term)];
    if (!terms.some(({ hasDecimal }) => hasDecimal)) return undefined;
    if (terms.some(({ type }) => type === "real")) return undefined;
    // The keys of eq() and the like compare what needs no arithmetic.
    const isKeyed = this.#is(/^decimal_key$/, start);
    if (isKeyed && !terms.some(({ isCalculated }) => isCalculated)) return undefined;

    const conditions = rights.map(([from, right], index) => {
      const operator = isList ? "=" : word === "BETWEEN" ? [">=", "<="][index]! : word;
      return this.#condition([start, left], operator, [from, right]);
    });
    if (conditions[0] === this.#text(start, end)) return { text: conditions[0], end };
    this.#isCorrected = true;
    return {
      text: `(${isNegated ? "NOT " : ""}(${conditions.join(isList ? " OR " : " AND ")}))`,
      end,
    };
  }

  #condition(
    [start, left]: [number, Term],
    operator: string,
    [from, right]: [number, Term],
  ): string {
    const texts = [this.#text(start, left.end), this.#text(from, right.end)];
    const terms = [left, right];
    const join = (wrap: (text: string) => string) => texts.map(wrap).join(` ${operator} `);
    if (terms.some(({ isCalculated }) => isCalculated)) {
      if (left.exact === undefined || right.exact === undefined) refuse(join(String));
      this.#mayOverflow([left.exact, right.exact], 0);
      return compared(left.exact, operator, right.exact);
    }

    // A CASE has conditions of its own.
    const sides = () =>
      [[start, left.end], [from, right.end]].map(([first, end]) =>
        end! - first! === 1 ? this.#tokens[first!] : this.#range(first!, end!)
      );
    if (this.#is(/^decimal_key$/, start)) return sides().join(` ${operator} `);

    // A minus sign sorts before the digits, and a column of integers makes the other a number.
    const asksSign = left.column && right.constant === "0" && ["<", ">="].includes(operator);
    const hasInteger = terms.every(({ column }) => column) &&
      terms.some(({ type }) => type === "integer");
    if (asksSign || hasInteger) return join(String);
    if (terms.every(fitsDouble)) return join((text) => `CAST(${text} AS REAL)`);

    return sides().map((text, at) =>
      `decimal_key(${terms[at]!.constant ?? `CAST(${text} AS TEXT)`})`
    )
      .join(` ${operator} `);
  }

  /** Rewrites arithmetic: SQLite's operators give a double, and our functions a text. */
  #calculation(start: number): Rewritten | undefined {
    const isOwn = this.#is(/^(?:unistr|json_extract)$/, start);
    const stands = this.#is(BEFORE, start - 1) || this.#is(COMPARISON, start - 1);
    const term = isOwn ? this.#reader.atom(start) : stands ? this.#reader.read(start) : undefined;
    if (term === undefined || !term.hasDecimal || !term.isCalculated) return undefined;

    const { exact, end } = term;
    const text = this.#text(start, end);
    if (isOwn) return { text: exact && !exact.hasOtherScale ? asText(exact) : refuse(text), end };
    if (OWN_CALL.test(text) || this.#is(/^(?:%|\|\|)$/, end)) return undefined;
    // The operand of a cast to text is rewritten by itself.
    if (this.#is(/^CAST$/i, start) && this.#is(/^TEXT$/i, end - 2)) return undefined;
    // PostgreSQL calculates with doubles too, once one is among the operands.
    if (term.type === "real") return { text, end };
    if (exact === undefined) {
      if (this.#isStrict) refuse(text);
      // The rest of the expression may still need a correction.
      this.#doubt = ON_DOUBLES;
      return { text, end };
    }

    if (term.needsIntegers) this.#isCorrected = true;
    this.#mayOverflow([exact], 0);
    return { text: term.type === "integer" ? exact.units : asDouble(exact), end };
  }

  /** Handles a decimal beside an operator whose other side is not understood. */
  #leftOver(at: number): Rewritten | undefined {
    if (this.#reader.columnAt(at)?.kind !== "numeric") return undefined;
    const name = this.#tokens[at]!;
    if (this.#is(ARITHMETIC, at - 1) || this.#is(ARITHMETIC, at + 1)) {
      refuse(`${unquote(name)} in ${this.#text(0, this.#tokens.length)}`);
    }

    const isCompared = (side: 1 | -1) =>
      this.#is(COMPARISON, at + side) && this.#reader.columnAt(at + 2 * side)?.kind !== "real" &&
      !this.#is(/^'/, at + 2 * side);
    if (!isCompared(1) && !isCompared(-1) && !this.#is(/^BETWEEN$/i, at + 1)) return undefined;
    this.#isCorrected = true;
    return { text: `CAST(${name} AS REAL)`, end: at + 1 };
  }
}

/**
 * Makes the decimals of a check, or of the expression whose value `target` stores, exact.
 *
 * Plain SQL whose arithmetic SQLite cannot do exactly stays as it is, with a doubt.
 *
 * @throws {DatabaseError} With code `bad_query` for such arithmetic by `add()` and the like.
 */
export function withExactDecimals(
  expression: string,
  columns: Columns,
  target?: ColumnDefinition,
): Definition {
  if (isTranslated(expression)) return { text: expression };

  try {
    return new DecimalRewriter(expression, columns).rewrite(target);
  } catch (error) {
    if (!(error instanceof DatabaseError) || OWN_CALL.test(expression)) throw error;
    return { text: expression, doubt: ON_DOUBLES };
  }
}
