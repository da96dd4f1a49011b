import type { DeadlineOptions } from "../base/deadline.ts";
import { requireRow } from "../statements/outcome.ts";

/**
 * A read with relations that was prepared once and runs often.
 *
 * @example
 * ```ts
 * import { integer, open, Schema, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const notes = table("notes", { id: integer().primaryKey() });
 * await using db = open("sqlite::memory:");
 * await db.createTables(notes);
 *
 * const anyNote = new Schema({ notes }, {}).prepare(db, "notes", { limit: 1 });
 * assertEquals(await anyNote.first(), undefined);
 * ```
 *
 * @category Relations
 */
export class PreparedFind<Row> {
  readonly #read: (
    values: Readonly<Record<string, unknown>>,
    options: DeadlineOptions | undefined,
  ) => Promise<Row[]>;
  readonly #table: string;

  /** Programs call {@linkcode Schema.prepare}. */
  constructor(
    read: (
      values: Readonly<Record<string, unknown>>,
      options: DeadlineOptions | undefined,
    ) => Promise<Row[]>,
    table: string,
  ) {
    this.#read = read;
    this.#table = table;
  }

  /**
   * Returns all rows with their relations, for the values of the named placeholders.
   *
   * @example
   * ```ts
   * import { gt, integer, open, placeholder, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", { id: integer().primaryKey() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   * await db.insert(notes).values([{ id: 1 }, { id: 2 }]).run();
   *
   * const where = gt(notes.id, placeholder<number>("after"));
   * const later = new Schema({ notes }, {}).prepare(db, "notes", { where });
   * assertEquals(await later.find({ after: 1 }), [{ id: 2 }]);
   * ```
   */
  find(values: Readonly<Record<string, unknown>> = {}, options?: DeadlineOptions): Promise<Row[]> {
    return this.#read(values, options);
  }

  /** Returns the first row, or `undefined`. The query itself should say `limit: 1`. */
  async first(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row | undefined> {
    return (await this.#read(values, options))[0];
  }

  /**
   * Returns the first row, which must exist. The query itself should say `limit: 1`.
   *
   * @throws {DatabaseError} With code `not_found` if there is no row.
   */
  async firstOrThrow(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row> {
    return requireRow(await this.first(values, options), this.#table);
  }
}
