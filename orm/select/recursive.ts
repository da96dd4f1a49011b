/** Recursive common table expressions. */
import { checkOptions } from "../../_internal/options.ts";
import { BAD_QUERY } from "../base/options.ts";
import { join, Sql, type SqlSource } from "../sql.ts";
import { noteSubquery } from "../statements/select_hooks.ts";
import { makeTable, TABLE, type TableInfo } from "../table.ts";
import { hasAmbiguousRows } from "./_equal_rows.ts";
import { difference } from "../values/kinds.ts";
import { fixedScale, SCALES } from "../values/scales.ts";
import { aligned, BY_STORED_VALUES, fieldsBeside } from "./_statement.ts";
import type { ResultOf, Scope, Subquery } from "./row_types.ts";
import { operandOf, type Select } from "./select.ts";

/**
 * A recursive query: the rows of `base`, and then repeatedly the rows that `step` derives from the
 * previous round. Give it to `with()` and select from it. With `all`, duplicate rows are kept.
 * Without it, SQLite tells `1.0` from `1.00` and `P1D` from `PT24H`, and warns where that may
 * matter.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { eq, integer, memory, recursive, table } from "@groundwork/std/orm";
 *
 * const parts = table("parts", { id: integer().primaryKey(), parent: integer() });
 * await using db = memory();
 * await db.createTables(parts);
 * await db.insert(parts).values([{ parent: null }, { parent: 1 }, { parent: 2 }]).run();
 *
 * const chain = recursive(
 *   "chain",
 *   db.select({ id: parts.id, parent: parts.parent }).from(parts).where(eq(parts.id, 3)),
 *   (self) =>
 *     db.select({ id: parts.id, parent: parts.parent }).from(parts)
 *       .innerJoin(self, eq(parts.id, self.parent)),
 * );
 * const rows = await db.with(chain).select({ id: chain.id }).from(chain).find();
 * assertEquals(rows, [{ id: 3 }, { id: 2 }, { id: 1 }]);
 * ```
 *
 * @category Queries
 */
export function recursive<const N extends string, F, S extends Scope, J extends boolean>(
  name: N,
  base: Select<F, S, J>,
  step: (self: Subquery<N, ResultOf<F, S, J>>) => SqlSource,
  options: {
    /** Keeps duplicate rows, with `UNION ALL` in place of `UNION`. @default {false} */
    all?: boolean;
  } = {},
): Subquery<N, ResultOf<F, S, J>> {
  const info: TableInfo = base.as(name)[TABLE];
  const { source: _, ...rest } = info;
  const self = makeTable(rest) as unknown as Subquery<N, ResultOf<F, S, J>>;
  const { all } = checkOptions("recursive()", options, { all: "boolean" }, BAD_QUERY);
  const operator = new Sql([all ? " UNION ALL " : " UNION "]);
  const first = { names: [...info.columns.keys()], expressions: [...info.columns.values()] };
  const start = operandOf(base);
  const bases = fieldsBeside(start, first);
  // If the step keeps these scales, all rows have them.
  for (const [at, column] of first.expressions.entries()) {
    const scale = fixedScale(bases[at]![0]!);
    if (scale !== undefined) SCALES.set(column, scale);
  }
  const next = operandOf(step(self));
  const parts = [aligned(start, first, !all), operator, aligned(next, first, !all)];

  // SQLite lets no subquery into the step, so its rows cannot be grouped by their keys.
  const added = fieldsBeside(next, first);
  const positions = bases.map((fields, at) => [
    ...fields,
    ...added[at]!.filter((field) => field !== first.expressions[at]),
  ]);
  if (!all && hasAmbiguousRows(positions)) {
    const reason = `${BY_STORED_VALUES}; with { all: true } it compares nothing`;
    parts.push(difference(`the distinct rows of ${name}`, reason));
  }
  for (const column of first.expressions) SCALES.delete(column);
  const source = join(parts, "");
  const whole: TableInfo = { ...info, source, recursive: true };
  const compounds = [...start.state!.compounds, { operator: "UNION", ...next }];
  noteSubquery(whole, { ...start.state!, compounds });
  return makeTable(whole) as unknown as Subquery<N, ResultOf<F, S, J>>;
}
