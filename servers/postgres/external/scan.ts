// Reads a foreign table for the executor.
import { liveColumns, type Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Field, Type, Value } from "../types/mod.ts";
import type { ExternalContext } from "./context.ts";
import { formatOf } from "./formats.ts";
import { hostError, scanObjects } from "./objects.ts";
import { canPass, type Operator, ordersAlike, type Request, type Scan } from "./source.ts";

/** The records that are read between two chances for other sessions to run. */
const BATCH_RECORDS = 256;

/** A comparison of a column with a value of `type`. */
export interface PushedFilter {
  column: number;
  operator: Operator;
  value: Value;
  type: Type;
}

/** The type that was guessed for a column, unless the column has had its type changed since. */
function guessedType({ foreign }: Table, { name, type }: Field): string | undefined {
  const guessed = foreign!.guessed?.find(([column]) => column === name)?.[1];
  return guessed === type.name || guessed === type.sqlName ? guessed : undefined;
}

class ForeignScan {
  readonly #request: Request;
  /** The columns to read. Those with filters come first, so that a rejected record costs the least. */
  readonly #columns: number[];
  readonly #ending = new AbortController();

  constructor(
    backend: ExternalContext,
    readonly table: Table,
    read: readonly number[],
    pushed: readonly PushedFilter[],
  ) {
    const fields = table.columns.map((column) => backend.catalog.field(column));
    const live = liveColumns(table);
    const usable = pushed.filter(({ column, type, value }) =>
      value !== null && type.compare && !table.columns[column]!.collation &&
      ordersAlike(type, fields[column]!.type)
    );
    this.#columns = [...new Set([...usable.map(({ column }) => column), ...read])].filter((i) =>
      live.includes(i)
    );
    this.#request = {
      backend,
      options: table.foreign!.options,
      declared: live.map((i) => fields[i]!),
      fields: this.#columns.map((i) => fields[i]!),
      fieldOptions: this.#columns.map((i) => table.columns[i]!.foreignOptions),
      guessed: this.#columns.map((i) => guessedType(table, fields[i]!)),
      filters: usable.map(({ column, operator, value }) => ({
        field: fields[column]!,
        operator,
        value,
      })),
    };
  }

  start(): Iterator<Row[]> | AsyncIterator<Row[]> {
    const request = this.#request;
    if (this.table.foreign!.server === "none") {
      if (request.options.wrapper === "postgres_fdw") {
        throw unsupported("reading a table of postgres_fdw");
      }
      throw new SqlError(
        "55000",
        `foreign-data wrapper "${request.options.wrapper}" has no handler`,
      );
    }
    try {
      const scan: Scan = this.table.foreign!.server === "host"
        ? scanObjects(request, this.#ending.signal)
        : formatOf(request.options).scan(request);
      if (Symbol.iterator in scan.records) return this.#batches(scan, scan.records);
      const rows = this.#singleRows(scan);
      return {
        next: () => rows.next(),
        // A generator that waits hears of its end only through the signal.
        return: () => {
          this.#ending.abort();
          return rows.return(undefined);
        },
      };
    } catch (error) {
      throw this.#failure(error);
    }
  }

  *#batches(scan: Scan, records: Iterable<unknown>): Generator<Row[]> {
    const rows = [];
    let count = 0;
    try {
      for (const record of records) {
        const row = this.#row(scan, record);
        if (row) rows.push(row);
        if (++count % BATCH_RECORDS === 0) yield rows.splice(0);
      }
      yield rows;
    } catch (error) {
      throw this.#failure(error);
    } finally {
      this.#ending.abort();
    }
  }

  /** An asynchronous source may be live, so no row waits for the next. */
  async *#singleRows(scan: Scan): AsyncGenerator<Row[]> {
    try {
      for await (const record of scan.records) {
        const row = this.#row(scan, record);
        yield row ? [row] : [];
      }
    } catch (error) {
      if (!this.#ending.signal.aborted) throw this.#failure(error);
    } finally {
      this.#ending.abort();
    }
  }

  #row(scan: Scan, record: unknown): Row | undefined {
    const { fields, filters } = this.#request;
    const row = new Array<Value>(this.table.columns.length).fill(null);
    let i = 0;
    try {
      for (; i < fields.length; i++) {
        const value = row[this.#columns[i]!] = scan.value(record, i);
        if (filters.some((filter) => filter.field === fields[i] && !canPass(filter, value))) return;
      }
      return row;
    } catch (error) {
      throw this.#failure(error, scan.locate?.(record), `column ${fields[i]!.name}`);
    }
  }

  #failure(caught: unknown, ...places: (string | undefined)[]): unknown {
    const error = this.table.foreign!.server === "host"
      ? hostError(this.#request.backend, caught)
      : caught;
    if (error instanceof SqlError) {
      error.fields.where ??= [`foreign table ${this.table.name}`, ...places].filter(Boolean).join(
        ", ",
      );
    }
    return error;
  }
}

/**
 * Batches, possibly empty, of rows in which `columns` are filled. Rows that fail a filter may be left out.
 * A caller that stops early calls `return()`.
 */
export function scanForeign(
  backend: ExternalContext,
  table: Table,
  columns: readonly number[],
  filters: readonly PushedFilter[],
): Iterator<Row[]> | AsyncIterator<Row[]> {
  return new ForeignScan(backend, table, columns, filters).start();
}
