/**
 * Rewrites plain SQL, in a table's definition, so that its days, times and intervals, which
 * SQLite stores as text, compare and calculate as PostgreSQL's do. What was right keeps its text.
 *
 * @module
 */
import { tokensOf, unquote, writeTokens } from "../sql_text/sql_tokens.ts";
import { intervalLength, writeInterval } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { AFTER, ARITHMETIC, BEFORE, COMPARISON } from "./_definition_tokens.ts";
import type { Columns, Definition, Rewritten } from "./_definition_tokens.ts";
import { reasonFor } from "./_differences.ts";
import {
  ADDED_DAYS,
  DAY_NUMBER,
  isEpoch,
  isShortLowerBound,
  isTemporal,
  storedConstant,
  WHOLE_DAYS,
} from "./_stored_forms.ts";

const AS_TEXT = /* @__PURE__ */ reasonFor("timestamp");

/** A column, a constant, or a sum of them. A string has no kind until it meets a column. */
interface Operand extends Rewritten {
  readonly kind: ValueKind | undefined;
}

const stringOf = (token: string) => /^'(?<content>[^']*)'$/.exec(token)?.groups?.content;

/** The microseconds of a stored interval, such as `P1DT2H`. As in PostgreSQL, a month has 30 days. */
function lengthOf(name: string): string {
  const split = `instr(${name} || 'T', 'T')`;
  const [days, clock] = [`substr(${name}, 1, ${split})`, `substr(${name}, ${split})`];
  const count = (part: string, unit: string) => {
    const before = `substr(${part}, 1, instr(${part}, '${unit}') - 1)`;
    return `substr(${before}, length(rtrim(${before}, '-.0123456789')) + 1)`;
  };

  const wholeDays = `${count(days, "Y")} * 360 + ${count(days, "M")} * 30 + ${count(days, "D")}`;
  const minutes = `(${wholeDays}) * 1440 + ${count(clock, "H")} * 60 + ${count(clock, "M")}`;
  return `((${minutes}) * 60000000 + CAST(round(${count(clock, "S")} * 1e6) AS INTEGER))`;
}

/** One side of a comparison of values of a kind; `undefined` if it is something else. */
function comparable(operand: Operand, kind: ValueKind): string | undefined {
  if (operand.kind === kind) return kind === "interval" ? lengthOf(operand.text) : operand.text;
  const content = stringOf(operand.text);
  if (content === undefined) return undefined;
  if (kind !== "interval") return storedConstant(content, kind);
  return intervalLength(writeInterval(content) ?? content)?.toString();
}

/** Adds days to a date, or subtracts days or a date from it. */
function calculated(left: Operand, operator: string, right: Operand): Operand | undefined {
  const { end } = right;
  if (left.kind === "integer" && right.kind === "integer") {
    return { text: `${left.text} ${operator} ${right.text}`, kind: "integer", end };
  }
  if (left.kind === "date" && right.kind === "integer") {
    const text = ADDED_DAYS.join(`${left.text}, (${operator} ${right.text}`);
    return { text, kind: "date", end };
  }

  const days = [left, right].map((operand) => comparable(operand, "date"));
  if (operator !== "-" || (left.kind ?? right.kind) !== "date" || days.includes(undefined)) {
    return undefined;
  }
  const text = WHOLE_DAYS.join(days.map((day) => DAY_NUMBER.join(day)).join(" - "));
  return { text, kind: "integer", end };
}

class Rewriter {
  readonly #tokens: readonly string[];
  readonly #columns: Columns;

  constructor(expression: string, columns: Columns) {
    this.#tokens = tokensOf(expression);
    this.#columns = columns;
  }

  /** The whole expression; `undefined` if a part of it would work on the stored texts. */
  rewrite(): string | undefined {
    const pieces: string[] = [];
    for (let at = 0; at < this.#tokens.length;) {
      const rewritten = this.#comparison(at) ?? this.#calculation(at);
      if (rewritten === undefined && this.#isMisused(at)) return undefined;
      pieces.push(...rewritten ? tokensOf(rewritten.text) : [this.#tokens[at]!]);
      at = rewritten?.end ?? at + 1;
    }
    return writeTokens(pieces);
  }

  #is(pattern: RegExp, at: number): boolean {
    return pattern.test(this.#tokens[at] ?? "");
  }

  #kindAt(at: number): ValueKind | undefined {
    if (this.#tokens[at + 1] === "(") return undefined;
    return this.#columns.get(unquote(this.#tokens[at] ?? "").toLowerCase())?.kind;
  }

  #value(at: number): Operand | undefined {
    const text = this.#tokens[at] ?? "";
    const kind = /^\d+$/.test(text) ? "integer" : this.#kindAt(at);
    const isKnown = kind === "integer" || isTemporal(kind) || stringOf(text) !== undefined;
    return isKnown ? { text, kind, end: at + 1 } : undefined;
  }

  #operand(start: number): Operand | undefined {
    let left = this.#value(start);
    while (left !== undefined && this.#is(/^[-+]$/, left.end)) {
      const right = this.#value(left.end + 1);
      left = right && calculated(left, this.#tokens[left.end]!, right);
    }
    return left;
  }

  #calculation(start: number): Rewritten | undefined {
    const stands = this.#is(BEFORE, start - 1) || this.#is(COMPARISON, start - 1) ||
      this.#is(/^BETWEEN$/i, start - 1);
    const operand = stands ? this.#operand(start) : undefined;
    if (operand === undefined || operand.end === start + 1) return undefined;
    return this.#is(ARITHMETIC, operand.end) ? undefined : operand;
  }

  /** Rewrites `a < b`, `a BETWEEN b AND c` or `a IN (b, c)`. */
  #comparison(start: number): Rewritten | undefined {
    const left = this.#is(BEFORE, start - 1) ? this.#operand(start) : undefined;
    if (left === undefined) return undefined;
    const at = left.end + Number(this.#is(/^NOT$/i, left.end));
    const word = this.#tokens[at]?.toUpperCase() ?? "";
    const isList = word === "IN" && this.#tokens[at + 1] === "(";
    if (!isList && word !== "BETWEEN" && !COMPARISON.test(word)) return undefined;

    const operands = [left];
    let next = at + Number(isList);
    do {
      const right = this.#operand(next + 1);
      if (right === undefined) return undefined;
      operands.push(right);
      next = right.end;
    } while (isList ? this.#tokens[next] === "," : word === "BETWEEN" && operands.length < 3);
    const kind = operands.map(({ kind }) => kind).find(isTemporal);
    if (kind === undefined || !this.#is(isList ? /^\)$/ : AFTER, next)) return undefined;

    const texts = operands.map((operand) => comparable(operand, kind));
    if (texts.includes(undefined)) return undefined;
    const bound = stringOf(operands[1]!.text);
    if (bound !== undefined && isShortLowerBound(word, bound, kind)) texts[1] = operands[1]!.text;

    const [first, ...others] = texts;
    const operator = writeTokens(this.#tokens.slice(left.end, at + 1));
    const rest = isList ? `(${others.join(", ")})` : others.join(" AND ");
    return { text: `${first} ${operator} ${rest}`, end: next + Number(isList) };
  }

  /** Whether a column that was not rewritten meets an operator that would misread its text. */
  #isMisused(at: number): boolean {
    const kind = this.#kindAt(at);
    if (!isTemporal(kind)) return false;

    return [-1, 1].some((side) => {
      if (this.#is(ARITHMETIC, at + side)) return !isEpoch(kind);
      if (!this.#is(COMPARISON, at + side) && !this.#is(/^BETWEEN$/i, at + side)) return false;
      const other = this.#kindAt(at + 2 * side);
      const isOtherKind = isTemporal(other) && other !== kind;
      return kind === "interval" || isOtherKind || this.#is(/^'/, at + 2 * side);
    });
  }
}

/** Translates the days, times and intervals of a check, or of an expression whose value a column stores. */
export function withExactTimes(
  expression: string,
  columns: Columns,
  target?: ValueKind,
): Definition {
  // Moments are read and compared in any format.
  const content = stringOf(expression.trim());
  if (content !== undefined && (target === "interval" || target === "time")) {
    const text = storedConstant(content, target);
    return text ? { text } : { text: expression, doubt: `it cannot read this ${target}` };
  }

  const text = new Rewriter(expression, columns).rewrite();
  if (text === undefined) return { text: expression, doubt: AS_TEXT };
  return { text: text === writeTokens(tokensOf(expression)) ? expression : text };
}
