import type { Table } from "../catalog/objects.ts";
import { type PushedFilter, scanForeign } from "../external/scan.ts";
import { comparisons, type Expr, hasSubquery } from "../plan/expr.ts";
import { freeSlots, isVolatile, type Plan } from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler } from "./compiler.ts";
import type { Execution } from "./execution.ts";
import type { Row, RowStream } from "../plan/rows.ts";

/** The work that a batch counts for, even if no row of it has passed the filters. */
const BATCH_FUEL = 512;
export const NO_TUPLE = { position: 0, rowId: 0, xmin: 0, values: [] };

/** A row that is not stored, followed by a stand-in for its tuple. */
function withTuple(values: Row): Row {
  return [...values, NO_TUPLE];
}

function* foreignRows(
  x: Execution,
  table: Table,
  columns: number[],
  filters: PushedFilter[],
): RowStream {
  const { backend, backend: { scheduler, replayLog } } = x;
  const batches = scanForeign(backend, table, columns, filters);
  // The statement has its outcome by then, which a source that fails to close does not change.
  x.onClose(() => new Promise((resolve) => resolve(batches.return?.())).catch(() => {}));
  if (table.foreign!.server === "host") replayLog.noteUnrepeatable();
  for (;;) {
    const step = batches.next();
    const { done, value } = step instanceof Promise ? yield* backend.wait(step) : step;
    if (done) return;
    for (const row of value) yield withTuple(row);
    if ((scheduler.fuel -= BATCH_FUEL) < 0) yield* scheduler.pause();
  }
}

/** A stream of a foreign table, which is told the columns to read and their comparisons with fixed values. */
export function foreignStream(
  c: Compiler,
  { table, slots }: Of<Plan, "scan">,
  read: number[],
  conditions: Expr[],
): Code {
  const filters = conditions.flatMap(comparisons).flatMap(({ left, operator, right }) => {
    const column = left.kind === "slot" ? slots.indexOf(left.slot) : -1;
    if (column < 0 || freeSlots(right).length > 0 || isVolatile(right) || hasSubquery(right)) {
      return [];
    }
    return c.js`{ ...${{ column, operator, type: right.type }}, value: ${c.expr(right)} }`;
  });
  const columns = [...table.columns.keys()].filter((i) => read.includes(slots[i]!));
  return c.js`${foreignRows}(x, ${table}, ${columns}, [${filters.join()}])`;
}
