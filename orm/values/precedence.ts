/**
 * Puts plain SQL into parentheses where an operator beside it would take it apart. It adds no others,
 * since SQLite's migrations compare definitions by their text.
 *
 * @module
 */
import { tokensOf } from "../sql_text/sql_tokens.ts";
import type { Dialect } from "../dialect.ts";
import { type DialectText, Sql, type SqlChunk } from "../sql.ts";

/** How tightly operators bind, in the order of SQLite's grammar. */
export const BINDING = {
  or: 1,
  not: 2,
  equality: 3,
  order: 4,
  other: 5,
  sum: 6,
  quotient: 7,
  /** Above a quotient, since `a * b * c` is `a * (b * c)`, which a division would not allow. */
  product: 8,
  value: 9,
} as const;

/** The loosest operator that an operand may have outside of parentheses. */
type Least = number | ((dialect: Dialect) => number);

const OPERATORS: readonly (readonly [pattern: RegExp, sqlite: number, postgres: number])[] = [
  [/^(?:OR|AND)$/, BINDING.or, BINDING.or],
  // PostgreSQL does not chain comparisons.
  [
    /^(?:[!=]?=|<>|IS|ISNULL|NOTNULL|IN|BETWEEN|I?LIKE|SIMILAR|GLOB|MATCH|REGEXP)$/,
    BINDING.equality,
    BINDING.not,
  ],
  [/^[<>]=?$/, BINDING.order, BINDING.not],
  [/^(?:[&|#~?@]|<<|>>)$/, BINDING.other, BINDING.other],
  [/^(?:\|\||->>?)$/, BINDING.value, BINDING.other],
  [/^[-+]$/, BINDING.sum, BINDING.sum],
  [/^[/%]$/, BINDING.quotient, BINDING.quotient],
  [/^\*$/, BINDING.product, BINDING.product],
];

/** Parentheses that may be left out. Then what they hold binds tighter than the operator beside them. */
const PARENTHESES = new WeakMap<DialectText, string>();

function textOf(chunk: SqlChunk, dialect: Dialect): string {
  if (typeof chunk === "string") return chunk;
  if (chunk.type === "dialect") return PARENTHESES.get(chunk) ?? chunk.render(dialect);
  return chunk.type === "list" ? " IN (x) " : " x ";
}

/** The loosest operator of an expression outside of parentheses and CASE. */
function loosestOf({ chunks }: Sql, dialect: Dialect): number {
  let loosest: number = BINDING.value;
  let depth = 0;
  let followsValue = false;
  let awaitsAnd = false;
  for (const token of tokensOf(chunks.map((chunk) => textOf(chunk, dialect)).join(""))) {
    const word = token.toUpperCase();
    if (word === "(" || word === "CASE") depth++;
    else if (depth > 0 && (word === ")" || word === "END")) depth--;
    if (depth > 0) continue;

    const operator = OPERATORS.find(([pattern]) => pattern.test(word));
    if (word === "AND" && awaitsAnd) awaitsAnd = false;
    else if (operator && followsValue) {
      loosest = Math.min(loosest, operator[dialect.name === "sqlite" ? 1 : 2]);
    }
    // After another operator, NOT is a part of that, as in IS NOT.
    if (word === "NOT" && !followsValue && loosest > BINDING.equality) loosest = BINDING.not;
    if (word === "BETWEEN") awaitsAnd = true;
    if (word !== "NOT") followsValue = operator === undefined;
  }
  return loosest;
}

/**
 * An expression as an operand: in parentheses if it has an operator that binds looser than `least`.
 * On the right side, a leading NOT needs none.
 */
export function asOperand<T>(expression: Sql<T>, least: Least, side?: "right"): Sql<T> {
  const { chunks, kind, codec } = expression;
  const [first] = chunks;
  if (chunks.length === 1 && typeof first === "object" && first.type !== "dialect") {
    return expression;
  }

  let last: { dialect: Dialect; isLoose: boolean } | undefined;
  const parenthesis = (sign: string): DialectText => {
    const render = (dialect: Dialect) => {
      if (last?.dialect !== dialect) {
        const limit = typeof least === "number" ? least : least(dialect);
        const loosest = loosestOf(expression, dialect);
        const isNegation = side === "right" && loosest === BINDING.not && dialect.name === "sqlite";
        last = { dialect, isLoose: loosest < limit && !isNegation };
      }
      return last.isLoose ? sign : "";
    };
    const chunk: DialectText = { type: "dialect", render };
    PARENTHESES.set(chunk, sign);
    return chunk;
  };
  return new Sql([parenthesis("("), ...chunks, parenthesis(")")], kind, codec);
}

/** An operand of an operator of PostgreSQL's, for which SQLite has a function. */
export function asPostgresOperand<T>(expression: Sql<T>, least: number = BINDING.value): Sql<T> {
  return asOperand(expression, ({ name }) => name === "sqlite" ? BINDING.or : least);
}
