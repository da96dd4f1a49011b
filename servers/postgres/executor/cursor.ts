import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import type { Task } from "../state/wait.ts";
import { rowBytes } from "../storage/sizes.ts";
import type { Value } from "../types/mod.ts";
import { BATCH_ROWS, type QueryRun } from "./query_run.ts";
import type { ResultField } from "./result.ts";
import { RowStore, Workspace } from "./workspace.ts";
import type { OpenReader } from "../state/transaction.ts";
import type { CompiledQuery } from "./query.ts";

/** How a cursor was declared. */
export interface CursorTraits {
  readonly sql: string;
  readonly hold?: boolean;
  readonly scroll?: boolean;
  readonly binary?: boolean | undefined;
}

/** A cursor computes its rows on demand, and keeps them if it may go back. They are numbered from 1. */
export class OpenCursor implements OpenReader {
  position = 0;
  readonly createdMicros: number;
  /** Whether a loop reads it, which nothing in its body can close. */
  isPinned = false;
  readonly #isLazyInLoop: boolean;
  readonly #readers: Set<OpenReader> | undefined;
  #store: RowStore;
  /** The number of rows before those in the store. */
  #forgotten = 0;

  constructor(
    readonly backend: StateContext,
    readonly fields: readonly ResultField[],
    /** The OIDs of the tables whose row ids follow the fields. */
    readonly tables: number[],
    readonly run: Pick<QueryRun, "isDone" | "fetch" | "close">,
    readonly traits: CursorTraits,
    readonly query: CompiledQuery | undefined = undefined,
  ) {
    this.#isLazyInLoop = query?.isLazyInLoop ?? false;
    this.#readers = query && backend.transaction.readers.add(this);
    this.createdMicros = backend.statementMicros;
    this.#store = new RowStore(new Workspace(backend));
  }

  /** A cursor over rows that have been computed. */
  static ofRows(
    backend: StateContext,
    fields: readonly ResultField[],
    rows: readonly Row[],
  ): OpenCursor {
    const run = {
      isDone: true,
      // deno-lint-ignore require-yield
      *fetch() {
        return [];
      },
      close() {},
    };
    const cursor = new OpenCursor(backend, fields, [], run, { sql: "", scroll: true });
    for (const row of rows) cursor.#store.push(row);
    return cursor;
  }

  get #known(): number {
    return this.#forgotten + this.#store.length;
  }

  /** Returns the number of rows computed so far, which is less than `count` only at the end. */
  *readUpTo(count: number): Task<number> {
    while (this.#known < count && !this.run.isDone) {
      const rows = yield* this.run.fetch(Math.min(BATCH_ROWS, count - this.#known));
      for (const row of rows) this.#store.push(row);
    }
    return this.#known;
  }

  /** Keeps it open for a loop, even beyond the transaction. */
  *pin(): Task {
    if (!this.#isLazyInLoop) yield* this.readUpTo(Infinity);
    this.isPinned = true;
  }

  *readRest(): Task {
    if (this.isPinned) yield* this.readUpTo(Infinity);
  }

  rows(first: number, length: number): Row[] {
    let bytes = 0;
    return Array.from({ length }, (_, i) => {
      const row = this.#at(first + i).slice(0, this.fields.length);
      this.backend.checkMemory(bytes += rowBytes(row));
      return row;
    });
  }

  /** For WHERE CURRENT OF; NULL where an outer join found no row. */
  currentRowId(name: string, table: Table): Value {
    const index = this.tables.indexOf(table.oid);
    if (index < 0 || index !== this.tables.lastIndexOf(table.oid)) {
      throw new SqlError(
        "24000",
        `cursor "${name}" is not a simply updatable scan of table "${table.name}"`,
      );
    }
    if (this.position === 0 || this.position > this.#known) {
      throw new SqlError("24000", `cursor "${name}" is not positioned on a row`);
    }
    return this.#at(this.position)[this.fields.length + index]!;
  }

  #at(position: number): Row {
    return this.#store.at(position - 1 - this.#forgotten)!;
  }

  moveTo(position: number): void {
    this.position = position;
    if (this.traits.scroll || position === 0 || position !== this.#known) return;
    const current = this.#at(position);
    this.#store = new RowStore(this.#store.workspace.clear());
    this.#store.push(current);
    this.#forgotten = position - 1;
  }

  close(): void {
    this.#readers?.delete(this);
    this.run.close();
    this.#store.workspace.clear();
  }
}

/** The cursors of a session by name. Removing one closes it. */
export class Cursors extends Map<string, OpenCursor> {
  #unnamed = 0;

  newName(): string {
    return `<unnamed portal ${++this.#unnamed}>`;
  }

  /** Adds a cursor until the work that opened it is rolled back. */
  open(name: string, cursor: OpenCursor): void {
    this.set(name, cursor);
    cursor.backend.transaction.onRollback(() => this.get(name) === cursor && this.delete(name));
  }

  require(name: string): OpenCursor {
    const cursor = this.get(name);
    if (!cursor) throw new SqlError("34000", `cursor "${name}" does not exist`);
    return cursor;
  }

  override delete(name: string): boolean {
    if (this.get(name)?.isPinned) return false;
    this.get(name)?.close();
    return super.delete(name);
  }

  override clear(): void {
    for (const name of this.keys()) this.delete(name);
  }
}
