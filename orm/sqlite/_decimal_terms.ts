/** Reads the arithmetic within an expression of a table's definition. */
import { DOUBLE_DIGITS, writeDecimal } from "../base/decimal.ts";
import { unquote, writeTokens } from "../sql_text/sql_tokens.ts";
import type { ColumnDefinition } from "../column.ts";
import {
  aligned,
  calculated,
  type Exact,
  exactColumn,
  exactConstant,
  finestScale,
  rounded,
} from "./_exact_decimals.ts";
import { DECIMAL_OPERATORS } from "./_stored_forms.ts";

/** A number that an expression computes. */
export interface Term {
  /** The index of the token after it. */
  readonly end: number;
  /** Its type in PostgreSQL. */
  readonly type: "integer" | "decimal" | "real";
  /** Its value, if SQLite's integers can compute it. */
  readonly exact: Exact | undefined;
  /** Whether it has a decimal that is stored as text, or a function of ours for decimals. */
  readonly hasDecimal: boolean;
  /** Whether it has arithmetic, rather than only choosing among values. */
  readonly isCalculated: boolean;
  /** Whether SQLite's own operators, which work on doubles, may miss its digits. */
  readonly needsIntegers?: boolean;
  /** Its column, if it is nothing else. */
  readonly column?: ColumnDefinition;
  /** Its digits, if it is a constant. */
  readonly constant?: string;
}

/** SQLite's limit for the depth of an expression. */
const MAX_DEPTH = 1_000;
/** A column with more places would overflow for everyday amounts. */
const MAX_SCALE = 9;
const TYPES: Partial<Record<string, Term["type"]>> = {
  integer: "integer",
  bigint: "integer",
  numeric: "decimal",
  real: "real",
};

function combined(parts: readonly Term[], end: number, exact: Exact | undefined): Term {
  const type = (["real", "decimal"] as const).find((type) => parts.some((t) => t.type === type));
  return {
    end,
    type: type ?? "integer",
    exact,
    hasDecimal: parts.some((part) => part.hasDecimal),
    isCalculated: parts.some((part) => part.isCalculated),
    needsIntegers: parts.some((part) => part.needsIntegers),
  };
}

function operation(left: Term, operator: string, right: Term, isDecimal = false): Term {
  const truncates = operator === "/" && left.type === "integer" && right.type === "integer" &&
    !isDecimal;
  const exact = left.exact && right.exact &&
    (truncates
      ? {
        units: `(${left.exact.units} / ${right.exact.units})`,
        scale: 0,
        innerScale: finestScale(left.exact, right.exact),
      }
      : calculated(left.exact, operator, right.exact));

  // Doubles hold whole numbers, and one division by a power of ten gives the nearest double.
  const staysRight = operator === "/"
    ? truncates || (left.exact?.scale === 0 && /^10*\.0+$/.test(right.constant ?? ""))
    : exact?.scale === 0;
  const term = combined([left, right], right.end, exact);
  return { ...term, isCalculated: true, needsIntegers: term.needsIntegers || !staysRight };
}

/** One of several terms, which `write` chooses among their units. */
function choice(parts: readonly Term[], end: number, write: (units: string[]) => string): Term {
  const values = parts.flatMap(({ exact }) => exact ?? []);
  const exact = values.length === parts.length ? aligned(values, write) : undefined;
  const hasOtherScale = exact?.hasOtherScale || values.some(({ scale }) => scale !== exact?.scale);
  return combined(parts, end, exact && { ...exact, hasOtherScale });
}

/** A reader of the terms among the tokens of an expression. */
export class TermReader {
  readonly #tokens: readonly string[];
  readonly #columns: ReadonlyMap<string, ColumnDefinition>;
  readonly #condition: (start: number, end: number) => string;
  readonly #isStrict: boolean;
  #depth = 0;

  /**
   * `columns` are by their names in lower case, and `condition` writes the condition of a WHEN. If
   * `isStrict`, a value that is too long fails.
   */
  constructor(
    tokens: readonly string[],
    columns: ReadonlyMap<string, ColumnDefinition>,
    condition: (start: number, end: number) => string,
    isStrict: boolean,
  ) {
    this.#isStrict = isStrict;
    this.#tokens = tokens;
    this.#columns = columns;
    this.#condition = condition;
  }

  #word(at: number): string {
    return this.#tokens[at]?.toUpperCase() ?? "";
  }

  /** The column that a token names. */
  columnAt(at: number): ColumnDefinition | undefined {
    if (this.#word(at + 1) === "(" || this.#word(at + 1) === ".") return undefined;
    return this.#columns.get(unquote(this.#tokens[at] ?? "").toLowerCase());
  }

  /** Reads a sum of products; `undefined` if any part is something else. */
  read(start: number): Term | undefined {
    return this.#chain(start, ["+", "-"], (at) => this.#chain(at, ["*", "/"], (i) => this.atom(i)));
  }

  #chain(
    start: number,
    operators: readonly string[],
    read: (at: number) => Term | undefined,
  ): Term | undefined {
    let left = read(start);
    while (left !== undefined && operators.includes(this.#word(left.end))) {
      const right = read(left.end + 1);
      left = right && operation(left, this.#word(left.end), right);
    }
    return left;
  }

  /** Reads a term that has no operator outside of parentheses. */
  atom(at: number): Term | undefined {
    if (this.#depth >= MAX_DEPTH) return undefined;
    this.#depth++;
    try {
      const word = this.#word(at);
      if (word === "(") return this.#enclosed(at);
      if (word === "-") return this.#negative(at);
      if (word === "CASE") return this.#case(at);
      return this.#word(at + 1) === "(" ? this.#call(at) : this.#value(at);
    } finally {
      this.#depth--;
    }
  }

  #enclosed(at: number): Term | undefined {
    const inner = this.read(at + 1);
    return inner && this.#word(inner.end) === ")" ? { ...inner, end: inner.end + 1 } : undefined;
  }

  #negative(at: number): Term | undefined {
    const inner = this.atom(at + 1);
    if (inner === undefined) return undefined;
    const exact = inner.exact && { ...inner.exact, units: `(- ${inner.exact.units})` };
    const term = combined([inner], inner.end, exact);
    return inner.constant === undefined
      ? { ...term, isCalculated: true }
      : { ...term, constant: writeDecimal(`-${inner.constant}`) ?? inner.constant.slice(1) };
  }

  #value(at: number): Term | undefined {
    const token = this.#tokens[at] ?? "";
    const plain = { end: at + 1, hasDecimal: false, isCalculated: false };
    const constant = writeDecimal(token.replace(/^'(.*)'$/, "$1"));
    if (constant !== undefined) {
      const type = /^\d+$/.test(token) ? "integer" : "decimal";
      return { ...plain, type, exact: exactConstant(constant), constant };
    }
    if (token.toUpperCase() === "NULL") {
      return { ...plain, type: "integer", exact: { units: "NULL", scale: 0 } };
    }

    const column = this.columnAt(at);
    const type = column && TYPES[column.kind];
    if (column === undefined || type === undefined) return undefined;
    if (type !== "decimal") {
      const exact = type === "integer" ? { units: token, scale: 0 } : undefined;
      return { ...plain, type, exact, column };
    }
    const { precision, scale = 0 } = column;
    const isLong = precision === undefined ||
      (!this.#isStrict && precision > DOUBLE_DIGITS && scale > MAX_SCALE);
    const exact = isLong ? undefined : exactColumn(token, precision, scale, this.#isStrict);
    return { ...plain, type, exact, column, hasDecimal: true };
  }

  #case(start: number): Term | undefined {
    const conditions: [start: number, end: number][] = [];
    const results: Term[] = [];
    let at = start + 1;
    while (this.#word(at) === "WHEN" || (this.#word(at) === "ELSE" && results.length > 0)) {
      const before = this.#word(at) === "WHEN" ? this.#thenAfter(at) : at;
      if (before > at) conditions.push([at + 1, before]);
      const result = this.read(before + 1);
      if (result === undefined) return undefined;
      results.push(result);
      at = result.end;
    }
    if (this.#word(at) !== "END" || results.length === 0) return undefined;

    return choice(results, at + 1, (units) => {
      const branches = units.map((result, index) => {
        const range = conditions[index];
        return range ? `WHEN ${this.#condition(...range)} THEN ${result}` : `ELSE ${result}`;
      });
      return `CASE ${branches.join(" ")} END`;
    });
  }

  #thenAfter(when: number): number {
    let depth = 0;
    let at = when;
    for (; at < this.#tokens.length && !(depth === 0 && this.#word(at) === "THEN"); at++) {
      if (this.#word(at) === "CASE") depth++;
      if (this.#word(at) === "END") depth--;
    }
    return at;
  }

  #call(at: number): Term | undefined {
    const name = this.#word(at).toLowerCase();
    if (name === "cast" && this.#word(at + 2) === "JULIANDAY") return this.#days(at);
    const first = this.read(at + 2);
    if (first === undefined) return undefined;
    if (name === "cast") return this.#cast(first);
    if (name === "json_extract") {
      // The wrapping of a function that can fail.
      const isWrapping = this.#word(at + 2) === "DECIMAL_ROUND";
      return isWrapping ? { ...first, end: first.end + 3 } : undefined;
    }

    const parts = [first];
    while (this.#word(parts.at(-1)!.end) === ",") {
      const next = this.read(parts.at(-1)!.end + 1);
      if (next === undefined) return undefined;
      parts.push(next);
    }
    const close = parts.at(-1)!.end;
    return this.#word(close) === ")" ? applied(name, parts, close + 1) : undefined;
  }

  /** The days between two dates, as the rewriter of times spells them. */
  #days(start: number): Term | undefined {
    let end = start + 2;
    for (let depth = 1; depth > 0 && end < this.#tokens.length; end++) {
      depth += Number(this.#word(end) === "(") - Number(this.#word(end) === ")");
    }
    if (this.#word(end - 2) !== "INTEGER") return undefined;
    const exact = { units: writeTokens(this.#tokens.slice(start, end)), scale: 0 };
    return { end, type: "integer", exact, hasDecimal: false, isCalculated: false };
  }

  /** A cast of an integer or a decimal to a decimal, or of a decimal to an integer, which rounds. */
  #cast(inner: Term): Term | undefined {
    const tail = [0, 1, 2].map((offset) => this.#word(inner.end + offset)).join(" ");
    const end = inner.end + 3;
    if (inner.type === "real") return undefined;
    if (/^AS (?:TEXT|NUMERIC) \)$/.test(tail)) {
      return { ...combined([inner], end, inner.exact), type: "decimal" };
    }
    if (!/^AS (?:INT|INTEGER|BIGINT) \)$/.test(tail) || !inner.hasDecimal) return undefined;
    return { ...roundedTerm(inner, 0, end), type: "integer" };
  }
}

function roundedTerm(inner: Term, digits: number, end: number): Term {
  const term = combined([inner], end, inner.exact && rounded(inner.exact, digits));
  const dropsDigits = digits < (inner.exact?.scale ?? Infinity);
  return { ...term, isCalculated: true, needsIntegers: term.needsIntegers || dropsDigits };
}

function applied(name: string, parts: readonly Term[], end: number): Term | undefined {
  const [first, second] = parts as [Term, Term?];
  const operator = DECIMAL_OPERATORS.find(([own]) => own === name)?.[1];
  if (operator !== undefined && second !== undefined) {
    return { ...operation(first, operator, second, true), end, type: "decimal", hasDecimal: true };
  }

  switch (name) {
    case "unistr":
    case "without_key":
    case "decimal_key":
      return { ...first, end };
    case "coalesce":
      return choice(parts, end, (units) => `coalesce(${units.join(", ")})`);
    case "nullif": {
      const term = choice(parts, end, (units) => `nullif(${units.join(", ")})`);
      return term.hasDecimal ? { ...term, isCalculated: true, needsIntegers: true } : term;
    }
    case "abs":
      return { ...choice([first], end, ([units]) => `abs(${units})`), isCalculated: true };
    case "round":
    case "decimal_round": {
      const digits = Number(second === undefined ? 0 : second.constant);
      if (!Number.isInteger(digits)) return undefined;
      const term = roundedTerm(first, digits, end);
      const hasDecimal = term.hasDecimal || name === "decimal_round";
      return {
        ...term,
        type: term.type === "real" ? "real" : "decimal",
        hasDecimal,
      };
    }
    default:
      return undefined;
  }
}
