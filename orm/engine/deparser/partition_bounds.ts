// The bounds of partitions as conditions.
import { type BoundValue, parentsOf } from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import type { ExecutorContext } from "../executor/context.ts";
import { partitionMap } from "../executor/partitions.ts";
import { quoteLiteral } from "../functions/mod.ts";
import { printExpr } from "../plan/print.ts";
import { arrayOf, SqlArray, text } from "../types/mod.ts";

/** The condition that a partition's own bound sets, written with row comparisons. */
function boundCondition(backend: ExecutorContext, parent: Table, { bound }: Table): string {
  const { keys, partitions } = partitionMap(backend, parent);
  const names = keys.map((key) => printExpr(key, backend));
  if (bound?.kind === "hash") {
    return `satisfies_hash_partition('${parent.oid}'::oid, ${bound.modulus}, ${bound.remainder}, ${
      names.join(", ")
    })`;
  }
  if (bound?.kind === "list") {
    const values = bound.values.filter((value) => typeof value === "string");
    const list = arrayOf(text).format(new SqlArray(values), backend);
    const operand = values.length > 1
      ? `ANY (${quoteLiteral(list)})`
      : quoteLiteral(values[0] ?? null);
    const test = values.length > 0 ? [`(${names} = ${operand})`] : [];
    return bound.values.includes(null)
      ? [`(${names} IS NULL)`, ...test].join(" OR ")
      : `(${names} IS NOT NULL) AND ${test}`;
  }
  if (bound?.kind !== "range") {
    const others = partitions.filter(({ points }) => points.length > 0).map(({ table }) =>
      `NOT (${boundCondition(backend, parent, table)})`
    );
    return others.join(" AND ") || "true";
  }
  const limit = (values: BoundValue[], usual: string, afterMaximum: string) => {
    const finite = values.filter((value) => typeof value === "string");
    return finite.length === 0
      ? []
      : `((${names.slice(0, finite.length)}) ${values.includes(1) ? afterMaximum : usual} (${
        finite.map(quoteLiteral)
      }))`;
  };
  return names.map((name) => `(${name} IS NOT NULL)`).concat(
    limit(bound.from, ">=", ">"),
    limit(bound.to, "<", "<="),
  ).join(" AND ");
}

export function partitionConstraint(backend: ExecutorContext, table: Table): string | undefined {
  const [parent] = parentsOf(backend.catalog, table);
  return table.bound &&
    [partitionConstraint(backend, parent!) ?? [], `(${boundCondition(backend, parent!, table)})`]
      .flat().join(" AND ");
}
