import { refuseExtra } from "./_conditions.ts";
import type { Executor } from "./_executor.ts";
import { fieldsOf, type SelectionFields } from "./_mapper.ts";
import { type ChangeState, RowChange } from "./change.ts";
import type { ResultOf } from "./query.ts";
import type { InferSelect, TableBase, TableInfo } from "./table.ts";

/**
 * A delete. Immutable; it runs when it is awaited. It is refused without `where()` unless `all()` is
 * called.
 */
export class Delete<T extends TableBase, Row> extends RowChange<Row> {
  /** Programs call `db.delete()`. */
  constructor(executor: Executor, info: TableInfo, state?: ChangeState) {
    super(executor, info, "delete", state);
  }

  /** Deletes rows permanently, even if the table uses soft deletes. */
  hard(): Delete<T, Row> {
    refuseExtra("hard", arguments, 0);
    return this.next({ hard: true });
  }

  /** Reads another table for the conditions (`DELETE … USING`). */
  using(source: TableBase): Delete<T, Row> {
    refuseExtra("using", arguments, 1);
    return this.withSource(source);
  }

  /** Gives back the deleted rows. */
  returning(): Delete<T, InferSelect<T>>;
  /** Gives back fields of the deleted rows. */
  returning<const F extends SelectionFields>(
    fields: F,
  ): Delete<T, ResultOf<F, Record<never, unknown>, true>>;
  returning(fields: SelectionFields = fieldsOf(this.info)): Delete<T, unknown> {
    return this.next({ fields }) as unknown as Delete<T, unknown>;
  }
}
