import { columnOf } from "./_assignments.ts";
import { refuseExtra } from "./_conditions.ts";
import type { Executor } from "./_executor.ts";
import { fieldsOf, type SelectionFields } from "./_mapper.ts";
import { type ChangeState, type PreparedChange, RowChange } from "./change.ts";
import { DatabaseError } from "./errors.ts";
import type { ResultOf } from "./query.ts";
import type { Sql } from "./sql.ts";
import type { InferSelect, InferUpdate, OrUndefined, TableBase, TableInfo } from "./table.ts";

/**
 * An update. Immutable; it runs when it is awaited. It is refused without `where()` unless `all()` is
 * called.
 *
 * @see {@linkcode Change} for an example.
 */
export class Update<T extends TableBase, Row> extends RowChange<Row> {
  /** Programs call `db.update()`. */
  constructor(executor: Executor, info: TableInfo, state?: ChangeState) {
    super(executor, info, "update", state);
  }

  /** The new values: an object, or names and values in turn. */
  set(values: OrUndefined<InferUpdate<T>>): Update<T, Row>;
  /** The new values, as names and values in turn. */
  set(name: keyof InferUpdate<T> & string, content: unknown, ...more: unknown[]): Update<T, Row>;
  set(first: OrUndefined<InferUpdate<T>> | string, ...rest: unknown[]): Update<T, Row> {
    if (typeof first !== "string") {
      refuseExtra("set", arguments, 1);
      return this.next({ set: { ...this.state.set, ...first } });
    }
    const pairs = [first, ...rest];
    if (pairs.length % 2 === 1) throw new DatabaseError("bad_query", "A name has no value");
    const set: Record<string, unknown> = { ...this.state.set };
    for (let index = 0; index < pairs.length; index += 2) {
      set[columnOf(this.info, String(pairs[index])).key] = pairs[index + 1];
    }
    return this.next({ set });
  }

  /**
   * Reads another table for the new values and the conditions (`UPDATE … FROM`). Where several of its
   * rows fit one row here, the database takes any of them.
   */
  from(source: TableBase): Update<T, Row> {
    refuseExtra("from", arguments, 1);
    return this.withSource(source);
  }

  /**
   * Includes soft-deleted rows, also those of `from()`. To restore a row, set its `softDelete` column
   * to `null`.
   */
  withDeleted(): Update<T, Row> {
    refuseExtra("withDeleted", arguments, 0);
    return this.next({ withDeleted: true });
  }

  /** Updates only the rows that meet this condition and those given before. */
  override where(condition: Sql): this {
    refuseExtra("where", arguments, 1);
    return super.where(condition);
  }

  /** Updates every row. */
  override all(): this {
    refuseExtra("all", arguments, 0);
    return super.all();
  }

  /** Updates the row only if it still has this version; fails with code `stale` otherwise. */
  override ifVersion(version: number): this {
    return super.ifVersion(version);
  }

  /** Compiles the update for repeated use, with named placeholders open. */
  override prepare(): PreparedChange<Row> {
    return super.prepare();
  }

  /** Runs the update; returns how many rows were updated. */
  override async run(): Promise<number> {
    refuseExtra("run", arguments, 0);
    return await super.run();
  }

  /** Runs the update; returns the updated rows that `returning()` asked for. */
  override async find(): Promise<Row[]> {
    refuseExtra("find", arguments, 0);
    return await super.find();
  }

  /** Gives back the new rows. */
  returning(): Update<T, InferSelect<T>>;
  /** Gives back fields of the new rows. */
  returning<const F extends SelectionFields>(
    fields: F,
  ): Update<T, ResultOf<F, Record<never, unknown>, true>>;
  returning(fields: SelectionFields = fieldsOf(this.info)): Update<T, unknown> {
    return this.next({ fields }) as unknown as Update<T, unknown>;
  }
}
