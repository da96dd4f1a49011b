import { refuseExtra, rejectAllButOptions } from "./expressions/condition_checks.ts";
import type { DeadlineOptions } from "./base/deadline.ts";
import type { Executor } from "./execution/executor.ts";
import { fieldsOf, type SelectionFields } from "./statements/mapper.ts";
import { type ChangeState, type PreparedChange, RowChange } from "./change.ts";
import type { ResultOf } from "./query.ts";
import type { Sql } from "./sql.ts";
import type { InferSelect, TableBase, TableInfo } from "./table.ts";

/**
 * A delete. Immutable; it runs when it is awaited. It is refused without `where()` unless `all()` is
 * called.
 *
 * @see {@linkcode Change} for an example.
 *
 * @category Queries
 */
export class Delete<T extends TableBase, Row> extends RowChange<Row> {
  /** Programs call `db.delete()`. */
  constructor(executor: Executor, info: TableInfo, state?: ChangeState) {
    super(executor, info, "delete", state);
  }

  /**
   * Deletes rows permanently, even if the table uses soft deletes.
   *
   * @example
   * ```ts
   * import { open, table, timestamp } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", { deletedAt: timestamp() }, (t) => ({ softDelete: t.deletedAt }));
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   * await db.insert(notes).values({ deletedAt: new Date() }).run();
   *
   * await db.delete(notes).all().hard().run();
   * assertEquals(await db.select().from(notes).withDeleted().count(), 0);
   * ```
   */
  hard(): Delete<T, Row> {
    refuseExtra("hard", arguments, 0);
    return this.next({ hard: true });
  }

  /** Reads another table for the conditions (`DELETE … USING`). */
  using(source: TableBase): Delete<T, Row> {
    refuseExtra("using", arguments, 1);
    return this.withSource(source);
  }

  /**
   * Deletes only the rows that meet this condition and those given before.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals(await db.delete(users).where(eq(users.id, 1)).run(), 1);
   * ```
   */
  override where(condition: Sql): this {
    refuseExtra("where", arguments, 1);
    return super.where(condition);
  }

  /**
   * Deletes every row.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals(await db.delete(users).all().run(), 2);
   * ```
   */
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

  /**
   * Runs the delete; returns how many rows were deleted.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals(await db.delete(users).all().run(), 2);
   * ```
   */
  override run(options?: DeadlineOptions): Promise<number> {
    return rejectAllButOptions("run", arguments) ?? super.run(options);
  }

  /**
   * Runs the delete; returns the deleted rows that `returning()` asked for.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const change = db.delete(users).where(eq(users.id, 1));
   * assertEquals(await change.returning().find(), [{ id: 1, name: "Ada" }]);
   * ```
   */
  override find(options?: DeadlineOptions): Promise<Row[]> {
    return rejectAllButOptions("find", arguments) ?? super.find(options);
  }

  /**
   * Makes `find()` and `first()` return the deleted rows.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const change = db.delete(users).where(eq(users.id, 1));
   * assertEquals(await change.returning({ id: users.id }).find(), [{ id: 1 }]);
   * ```
   */
  returning(): Delete<T, InferSelect<T>>;
  /** Makes `find()` and `first()` return these fields of the deleted rows. */
  returning<const F extends SelectionFields>(
    fields: F,
  ): Delete<T, ResultOf<F, Record<never, unknown>, true>>;
  returning(fields: SelectionFields = fieldsOf(this.info)): Delete<T, unknown> {
    return this.next({ fields }) as unknown as Delete<T, unknown>;
  }
}
