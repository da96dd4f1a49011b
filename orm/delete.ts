import { refuseExtra } from "./_conditions.ts";
import type { Executor } from "./_executor.ts";
import { fieldsOf, type SelectionFields } from "./_mapper.ts";
import { type ChangeState, type PreparedChange, RowChange } from "./change.ts";
import type { ResultOf } from "./query.ts";
import type { Sql } from "./sql.ts";
import type { InferSelect, TableBase, TableInfo } from "./table.ts";

/**
 * A delete. Immutable; it runs when it is awaited. It is refused without `where()` unless `all()` is
 * called.
 *
 * @see {@linkcode Change} for an example.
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

  /** Deletes only the rows that meet this condition and those given before. */
  override where(condition: Sql): this {
    refuseExtra("where", arguments, 1);
    return super.where(condition);
  }

  /** Deletes every row. */
  override all(): this {
    refuseExtra("all", arguments, 0);
    return super.all();
  }

  /** Deletes the row only if it still has this version; fails with code `stale` otherwise. */
  override ifVersion(version: number): this {
    return super.ifVersion(version);
  }

  /** Compiles the delete for repeated use, with named placeholders open. */
  override prepare(): PreparedChange<Row> {
    return super.prepare();
  }

  /** Runs the delete; returns how many rows were deleted. */
  override async run(): Promise<number> {
    refuseExtra("run", arguments, 0);
    return await super.run();
  }

  /** Runs the delete; returns the deleted rows that `returning()` asked for. */
  override async find(): Promise<Row[]> {
    refuseExtra("find", arguments, 0);
    return await super.find();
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
