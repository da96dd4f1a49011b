import { viewTuple } from "../catalog/inherited_tuples.ts";
import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Tuple } from "../storage/versions.ts";
import type { ExecutorContext } from "./context.ts";
import type { Effects } from "./effects.ts";
import { TableTriggers } from "./triggers.ts";

/** Changes the rows of a view by its INSTEAD OF triggers. */
export class ViewWriter {
  readonly triggers: TableTriggers;

  constructor(backend: ExecutorContext, view: Table) {
    this.triggers = new TableTriggers(backend, view);
  }

  prepareInsert(values: Row): Task<Row | undefined> {
    return this.triggers.beforeRow("insert", undefined, values);
  }

  destination(): never {
    throw unsupported("ON CONFLICT on a view with triggers");
  }

  // deno-lint-ignore require-yield
  *insert(_: Effects, prepared: Row): Task<Tuple> {
    return viewTuple(prepared);
  }

  *update(
    _: Effects,
    old: Tuple,
    columns: readonly number[],
    assigned: Row,
  ): Task<Tuple | undefined> {
    const proposed = old.values.map((value, i) =>
      columns.includes(i) ? assigned[columns.indexOf(i)]! : value
    );
    const row = yield* this.triggers.beforeRow("update", old, proposed);
    return row && viewTuple(row);
  }

  *delete(_: Effects, old: Tuple): Task<Tuple | undefined> {
    return (yield* this.triggers.beforeRow("delete", old, undefined)) && old;
  }
}
