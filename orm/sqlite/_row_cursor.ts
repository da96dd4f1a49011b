import type { DatabaseSync, StatementSync } from "node:sqlite";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import type { DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { nodeSqlite } from "./node_sqlite.ts";

const v8 = () => requireBuiltIn("node:v8", "set the rows of a stream aside");

type Row = DriverValue[];

/** A batch, or a chunk of copied rows, ends with the row that reaches this size. */
const CHUNK_BYTES = 4 * 2 ** 20;
/** Keeps a query that has no last row from filling the disk. */
const MAX_COPY_BYTES = 16 * 2 ** 30;
/** Roughly what a value takes on the heap, apart from its text or bytes. */
const VALUE_BYTES = 32;

function sizeOf(row: Row): number {
  let bytes = VALUE_BYTES;
  for (const value of row) {
    bytes += VALUE_BYTES;
    if (typeof value === "string" || value instanceof Uint8Array) bytes += value.length;
  }
  return bytes;
}

function take(source: Iterator<Row>, maxRows: number, rows: Row[]): number {
  let bytes = 0;
  while (rows.length < maxRows && bytes < CHUNK_BYTES) {
    const next = source.next();
    if (next.done) break;
    rows.push(next.value);
    bytes += sizeOf(next.value);
  }
  return bytes;
}

/**
 * The rows of a running statement. SQLite does not isolate a statement from the writes of its own
 * connection (https://sqlite.org/isolation.html), so the driver calls {@linkcode detach} before one.
 */
export class RowCursor {
  #source: Generator<Row, void>;
  /** Holds the copied rows, except the last chunk. */
  #copy: { database: DatabaseSync; insert: StatementSync } | undefined;

  constructor(source: Generator<Row, void>) {
    this.#source = source;
  }

  /** Reads the next batch, which is empty after the last row. */
  read(maxRows: number): Row[] {
    const rows: Row[] = [];
    take(this.#source, maxRows, rows);
    return rows;
  }

  /** Copies the remaining rows and ends the statement. An error is kept for the reader. */
  detach(): void {
    let rows: Row[] = [];
    let chunks = 0;
    let failure: { error: unknown } | undefined;
    try {
      for (let copiedBytes = 0;; chunks++) {
        const bytes = take(this.#source, Infinity, rows);
        if (bytes < CHUNK_BYTES) break;
        copiedBytes += bytes;
        if (copiedBytes > MAX_COPY_BYTES) {
          throw new DatabaseError("other", "Cannot copy a stream's rows: they exceed 16 GiB");
        }
        this.#store(chunks, rows);
        rows = [];
      }
    } catch (error) {
      failure = { error };
    }
    this.#source.return();
    this.#source = this.#replay(chunks, rows, failure);
  }

  #store(id: number, rows: Row[]): void {
    if (this.#copy === undefined) {
      // SQLite keeps a temporary table in a file that it deletes itself, and that needs no permission.
      const database = new (nodeSqlite().DatabaseSync)(":memory:");
      database.exec(
        "PRAGMA temp_store = FILE; CREATE TEMP TABLE chunks (id INTEGER PRIMARY KEY, rows)",
      );
      this.#copy = { database, insert: database.prepare("INSERT INTO chunks VALUES (?, ?)") };
    }
    this.#copy.insert.run(id, v8().serialize(rows));
  }

  *#replay(chunks: number, last: Row[], failure?: { error: unknown }): Generator<Row, void> {
    const select = this.#copy?.database.prepare("SELECT rows FROM chunks WHERE id = ?");
    for (let id = 0; id < chunks; id++) {
      for (const row of v8().deserialize(select!.get(id)!.rows as Uint8Array) as Row[]) {
        // Bytes come back as views of the whole chunk.
        yield row.map((value) => value instanceof Uint8Array ? new Uint8Array(value) : value);
      }
    }
    yield* last;
    if (failure !== undefined) throw failure.error;
  }

  /** Ends the statement and deletes the copy. */
  close(): void {
    this.#source.return();
    this.#copy?.database.close();
    this.#copy = undefined;
  }
}
