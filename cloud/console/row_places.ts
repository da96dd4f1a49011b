/** Keeps the rows of a PostgreSQL table without a key in their order, though each edit gives one a new `ctid`. */
import type { DatabaseView } from "./database_view.ts";

/** The edited rows that are remembered for a table. An older one takes the place of its `ctid`. */
const MAX_ROWS = 2_000;

/** A row's `tableoid` and `ctid`. */
type Address = readonly string[];

/** The first `ctid` of each row of one table that the console has edited. */
export class RowPlaces {
  readonly #origins = new Map<string, string>();

  /** Notes that an edit has moved a row. */
  move(from: Address, to: Address): void {
    const origin = this.#origins.get(from.join("")) ?? from[1]!;
    this.#origins.delete(from.join(""));
    this.#origins.set(to.join(""), origin);
    if (this.#origins.size > MAX_ROWS) this.#origins.delete(this.#origins.keys().next().value!);
  }

  /** Returns the terms of a total order that the noted edits have not changed. */
  terms(view: DatabaseView, table: string): string[] {
    const [oid, ctid] = [`${table}.tableoid`, `${table}.ctid`];
    if (this.#origins.size === 0) return [oid, ctid];

    const origins = view.literal(JSON.stringify(Object.fromEntries(this.#origins)));
    const origin = `(${origins}::jsonb ->> (${oid}::text || ${ctid}::text))::tid`;
    // Another row may have taken an old `ctid`.
    return [oid, `coalesce(${origin}, ${ctid})`, ctid];
  }
}
