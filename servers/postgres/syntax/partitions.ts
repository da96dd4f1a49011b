import { unsupported } from "../sql_error.ts";
import type { Expression, Name, Optional, Sourced } from "./ast.ts";
import { expression } from "./expressions.ts";
import { type Parser, qualifiedName, syntaxError } from "./parser.ts";
import { sourced } from "./table_elements.ts";
import { keyExpression } from "./bare_expressions.ts";

/** The values that belong to a partition. */
export type Bound<Value> =
  | { kind: "default" }
  | { kind: "hash"; modulus: number; remainder: number }
  | { kind: "list"; values: Value[] }
  | { kind: "range"; from: Value[]; to: Value[] };

/** The place of a new table in a hierarchy. */
export type Lineage = Optional<
  {
    parents: Name[];
    /** The composite type that gives a typed table its columns. */
    type: Name;
    bound: Bound<Expression> & { pos: number };
    partitionKey: { strategy: "list" | "range" | "hash"; keys: Sourced<Expression>[] };
  }
>;

export function partitionBound(p: Parser): Bound<Expression> & { pos: number } {
  const pos = p.peek(p.at("default") ? 0 : 2).start + 1;
  return { ...boundValues(p), pos };
}

function boundValues(p: Parser): Bound<Expression> {
  if (p.accept("default")) return { kind: "default" };
  p.expect("for values");
  if (p.accept("with")) {
    const { modulus, remainder } = Object.fromEntries(
      p.tuple(
        () => [
          p.choose("modulus", "remainder") ?? p.fail(),
          /^\d{1,9}$/.test(p.peek().text) ? Number(p.next().text) : p.fail(),
        ],
      ),
    );
    if (modulus !== undefined && remainder !== undefined) {
      return { kind: "hash", modulus, remainder };
    }
    throw syntaxError(
      `${modulus === undefined ? "modulus" : "remainder"} for hash partition must be specified`,
    );
  }
  const values = () => p.tuple(expression);
  return p.accept("in")
    ? { kind: "list", values: values() }
    : { kind: "range", from: p.required("from", values), to: p.required("to", values) };
}

function partitionKey(p: Parser): Sourced<Expression> {
  const key = sourced(p, keyExpression);
  if (p.atIdentifier()) throw unsupported("an operator class in a partition key", p.pos);
  return key;
}

/** The clauses after the columns. `parent` is the table after PARTITION OF. */
export function lineage(p: Parser, parent?: Name): Lineage {
  const place = parent
    ? { parents: [parent], bound: partitionBound(p) }
    : { parents: p.optional("inherits", () => p.tuple(qualifiedName)) };

  return {
    ...place,
    partitionKey: p.optional(
      "partition by",
      () => ({
        strategy: p.choose("list", "range", "hash") ?? p.fail(),
        keys: p.tuple(partitionKey),
      }),
    ),
  };
}
