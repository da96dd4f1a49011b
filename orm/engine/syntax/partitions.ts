import type { PartitionBound } from "../catalog/inheritance.ts";
import { unsupported } from "../sql_error.ts";
import type { Expression, Name, Optional, Sourced } from "./ast.ts";
import { expression } from "./expressions.ts";
import { type Parser, qualifiedName } from "./parser.ts";
import { sourcedExpression } from "./table_elements.ts";

/** The place of a new table in a hierarchy. */
export type Lineage = Optional<
  {
    parents: Name[];
    bound: PartitionBound<Expression>;
    partitionKey: { strategy: "list" | "range"; keys: Sourced<Expression>[] };
  }
>;

export function partitionBound(p: Parser): PartitionBound<Expression> {
  if (p.accept("default")) return { kind: "default" };
  p.expect("for values");
  if (p.at("with")) throw unsupported("hash partitioning");
  const values = () => p.tuple(expression);
  return p.accept("in")
    ? { kind: "list", values: values() }
    : { kind: "range", from: p.required("from", values), to: p.required("to", values) };
}

/** The clauses after the columns. `parent` is the table after PARTITION OF. */
export function lineage(p: Parser, parent?: Name): Lineage {
  const place = parent
    ? { parents: [parent], bound: partitionBound(p) }
    : { parents: p.optional("inherits", () => p.tuple(qualifiedName)) };
  if (p.at("partition by hash")) throw unsupported("hash partitioning");
  return {
    ...place,
    partitionKey: p.optional(
      "partition by",
      () => ({ strategy: p.choose("list", "range") ?? p.fail(), keys: p.tuple(sourcedExpression) }),
    ),
  };
}
