import { DatabaseError } from "../../errors.ts";
import type { PoolLease } from "../../wire/pool_lease.ts";
import { parameterTexts, RAW_ROWS, rowParser, toPgError } from "./_query.ts";
import type { PgModule, PgRowReader, PgTypes } from "./types.ts";

/**
 * The replacement of `pg-cursor` for {@linkcode asPgPool}. Kysely's `stream()` needs it as the
 * dialect's `cursor`.
 *
 * @see {@linkcode asPgPool} for an example.
 */
export class PgCursor<Row = Record<string, unknown>> implements PgRowReader<Row> {
  readonly #text: string;
  readonly #given: readonly unknown[];
  #values: readonly unknown[];
  #rows: AsyncGenerator<Row, void, void> | undefined;
  /** The count of the first `read()`, which is how many rows are fetched at a time. */
  #batchRows: number | undefined;
  #lastRead: Promise<unknown> = Promise.resolve();

  /** Makes a cursor, to be passed to a client's `query()`. */
  constructor(text: string, values: readonly unknown[] = []) {
    this.#text = text;
    this.#given = values;
    this.#values = parameterTexts(values, undefined);
  }

  /**
   * Binds the cursor to a client's connection.
   *
   * @internal
   */
  start(lease: PoolLease, pg: PgModule | undefined, types?: PgTypes): this {
    if (pg?.defaults?.parseInputDatesAsUTC) this.#values = parameterTexts(this.#given, pg);
    this.#rows = this.#fetch(lease, pg, types);
    return this;
  }

  /** Returns up to `count` rows, and none at the end. */
  read(count: number): Promise<Row[]> {
    const take = () => this.#take(count);
    const rows = this.#lastRead.then(take, take);
    this.#lastRead = rows;
    return rows;
  }

  /** Drops the remaining rows, and frees the connection for other statements. */
  async close(): Promise<void> {
    await this.#rows?.return();
  }

  async #take(count: number): Promise<Row[]> {
    if (this.#rows === undefined) {
      throw new DatabaseError("bad_query", "Cannot read a cursor before it is passed to query()");
    }
    if (!Number.isInteger(count) || count < 1) {
      throw new DatabaseError("bad_query", `Cannot read ${count} rows: give a positive integer`);
    }

    this.#batchRows ??= count;
    const rows: Row[] = [];
    while (rows.length < count) {
      const { done, value } = await this.#rows.next();
      if (done) break;
      rows.push(value);
    }
    return rows;
  }

  async *#fetch(
    lease: PoolLease,
    pg: PgModule | undefined,
    types: PgTypes | undefined,
  ): AsyncGenerator<Row, void, void> {
    const text = this.#text;
    try {
      const { fields } = await lease.connection.describe(text);
      const parse = rowParser<Row>(fields, { text, types }, pg);
      const options = { ...RAW_ROWS, batchRows: this.#batchRows! };
      for await (const batch of lease.cursor(text, this.#values, options)) yield* batch.map(parse);
    } catch (error) {
      throw toPgError(error, pg);
    }
  }
}
