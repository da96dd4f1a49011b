import { columnOf } from "./statements/assignments.ts";
import { refuseExtra, rejectAllButOptions } from "./expressions/condition_checks.ts";
import type { DeadlineOptions } from "./base/deadline.ts";
import type { Executor } from "./execution/executor.ts";
import { fieldsOf, type SelectionFields } from "./statements/mapper.ts";
import { type ChangeState, type PreparedChange, RowChange } from "./change.ts";
import { DatabaseError } from "./errors.ts";
import type { ResultOf } from "./query.ts";
import type { Sql } from "./sql.ts";
import type { InferSelect, InferUpdate, TableBase, TableInfo, Written } from "./table.ts";

/**
 * An update. Immutable; it runs when it is awaited. It is refused without `where()` unless `all()` is
 * called.
 *
 * @see {@linkcode Change} for an example.
 *
 * @category Queries
 */
export class Update<T extends TableBase, Row> extends RowChange<Row> {
  /** Programs call `db.update()`. */
  constructor(executor: Executor, info: TableInfo, state?: ChangeState) {
    super(executor, info, "update", state);
  }

  /**
   * Sets the new values. Properties that are `undefined` are skipped. If they include the table's
   * `version`, and the row has a later one or is gone, the update fails with code `stale`. Pass the
   * version that was read: a later one fails with `bad_query`, unless `where()` compares the version.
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
   * const result = await db.update(users).set({ name: "Grace" }).where(eq(users.id, 1)).run();
   * assertEquals(result, 1);
   * ```
   */
  set(values: Written<InferUpdate<T>, T>): Update<T, Row>;
  /** The new values, as names and values in turn. */
  set(name: keyof InferUpdate<T> & string, content: unknown, ...more: unknown[]): Update<T, Row>;
  set(first: Written<InferUpdate<T>, T> | string, ...rest: unknown[]): Update<T, Row> {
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
   *
   * @example
   * ```ts
   * import { alias, gt, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const next = alias(users, "next");
   * const copy = db.update(users).set({ name: next.name }).from(next);
   * assertEquals(await copy.where(gt(next.id, users.id)).run(), 1);
   * ```
   */
  from(source: TableBase): Update<T, Row> {
    refuseExtra("from", arguments, 1);
    return this.withSource(source);
  }

  /**
   * Includes soft-deleted rows, also those of `from()`. To restore a row, set its `softDelete` column
   * to `null`.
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
   * const result = await db.update(notes).set({ deletedAt: null }).all().withDeleted().run();
   * assertEquals(result, 1);
   * ```
   */
  withDeleted(): Update<T, Row> {
    refuseExtra("withDeleted", arguments, 0);
    return this.next({ withDeleted: true });
  }

  /**
   * Updates only the rows that meet this condition and those given before.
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
   * const result = await db.update(users).set({ name: "Grace" }).where(eq(users.id, 1)).run();
   * assertEquals(result, 1);
   * ```
   */
  override where(condition: Sql): this {
    refuseExtra("where", arguments, 1);
    return super.where(condition);
  }

  /**
   * Updates every row.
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
   * assertEquals(await db.update(users).set({ name: "Grace" }).all().run(), 2);
   * ```
   */
  override all(): this {
    refuseExtra("all", arguments, 0);
    return super.all();
  }

  /**
   * Updates the row only if it still has this version; fails with code `stale` otherwise.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", { text: text(), v: integer() }, (t) => ({ version: t.v }));
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   * await db.insert(notes).values({ v: 1 }).run();
   *
   * const save = db.update(notes).set({ text: "Tea" }).all().ifVersion(1);
   * assertEquals(await save.run(), 1);
   * assertEquals(await save.run().catch((error) => error.code), "stale");
   * ```
   */
  override ifVersion(version: number): this {
    return super.ifVersion(version);
  }

  /**
   * Compiles the update for repeated use, with named placeholders open.
   *
   * @example
   * ```ts
   * import { integer, open, placeholder, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const rename = db.update(users).set({ name: placeholder<string>("name") }).all().prepare();
   * assertEquals(await rename.run({ name: "Grace" }), 2);
   * ```
   */
  override prepare(): PreparedChange<Row> {
    return super.prepare();
  }

  /**
   * Runs the update; returns how many rows were updated.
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
   * assertEquals(await db.update(users).set({ name: "Grace" }).all().run(), 2);
   * ```
   */
  override run(options?: DeadlineOptions): Promise<number> {
    return rejectAllButOptions("run", arguments) ?? super.run(options);
  }

  /** Runs the update; returns the updated rows that `returning()` asked for. */
  override find(options?: DeadlineOptions): Promise<Row[]> {
    return rejectAllButOptions("find", arguments) ?? super.find(options);
  }

  /**
   * Makes `find()` and `first()` return the updated rows.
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
   * const change = db.update(users).set({ name: "Grace" }).where(eq(users.id, 1));
   * assertEquals(await change.returning({ id: users.id }).find(), [{ id: 1 }]);
   * ```
   */
  returning(): Update<T, InferSelect<T>>;
  /** Makes `find()` and `first()` return these fields of the updated rows. */
  returning<const F extends SelectionFields>(
    fields: F,
  ): Update<T, ResultOf<F, Record<never, unknown>, true>>;
  returning(fields: SelectionFields = fieldsOf(this.info)): Update<T, unknown> {
    return this.next({ fields }) as unknown as Update<T, unknown>;
  }
}
