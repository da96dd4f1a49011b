import { type Expr, familyOf } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import { rowBytes } from "../storage/sizes.ts";
import type { Type } from "../types/mod.ts";
import { KEY_BYTES, KeyTable } from "./key_table.ts";
import type { Workspace } from "./workspace.ts";

/** Many columns have exponentially many patterns of NULLs. Further ones are compared row by row. */
const MAX_TABLES_PER_GROUP = 16;

/** The members that have their NULLs in the same columns. */
interface Group {
  /** The other columns. */
  readonly columns: number[];
  readonly rows: Row[];
  /** Hash tables of the rows, by the columns in which some probe has had values too. */
  readonly tables: Map<string, KeyTable>;
}

function columnsWithValues(row: Row): number[] {
  return [...row.keys()].filter((column) => row[column] !== null);
}

/** The right side of IN, where that has several columns. A test takes a lookup for each pattern of NULLs. */
export class RowSet {
  readonly #types: Type[];
  readonly #complete: KeyTable;
  /** By the list of their columns. */
  readonly #groups = new Map<string, Group>();
  readonly #withoutNulls: Group;
  #hasNulls = false;

  constructor(keys: Expr[], readonly workspace: Workspace) {
    this.#types = keys.map(({ type }) => type);
    this.#complete = new KeyTable(keys);
    this.#withoutNulls = this.#groupFor([...keys.keys()]);
  }

  get isEmpty(): boolean {
    return this.#complete.size === 0 && !this.#hasNulls;
  }

  include(row: Row): void {
    if (row.includes(null)) {
      this.#hasNulls = true;
      this.#groupFor(columnsWithValues(row)).rows.push(row);
    } else if (this.#complete.size === this.#complete.add(row)) {
      this.#withoutNulls.rows.push(row);
    } else return;
    this.workspace.grow(rowBytes(row) + KEY_BYTES * row.length);
  }

  /** NULL if only NULLs keep the row from being equal to a member. */
  test(probe: Row): boolean | null {
    const isComplete = !probe.includes(null);
    if (isComplete && this.#complete.find(probe) >= 0) return true;

    for (const group of this.#groups.values()) {
      if (isComplete && group === this.#withoutNulls) continue;
      if (group.rows.length > 0 && this.#mayHave(group, probe)) return null;
    }
    return false;
  }

  #groupFor(columns: number[]): Group {
    const key = columns.join();
    if (!this.#groups.has(key)) this.#groups.set(key, { columns, rows: [], tables: new Map() });
    return this.#groups.get(key)!;
  }

  /** Whether a row of the group equals the probe in all columns where both have values. */
  #mayHave({ columns, rows, tables }: Group, probe: Row): boolean {
    const { scheduler } = this.workspace.backend;
    const shared = columns.filter((column) => probe[column] !== null);
    const partOf = (row: Row) => shared.map((column) => row[column]!);
    const key = shared.join();
    scheduler.fuel -= tables.has(key) ? 1 : rows.length;
    if (shared.length === 0) return true;

    if (!tables.has(key) && tables.size < MAX_TABLES_PER_GROUP) {
      const table = new KeyTable(shared.map((column) => ({ type: this.#types[column]! })));
      for (const row of rows) table.add(partOf(row));
      this.workspace.grow(table.size * KEY_BYTES * shared.length);
      tables.set(key, table);
    }

    const table = tables.get(key);
    if (table) return table.find(partOf(probe)) >= 0;
    return rows.some((row) =>
      shared.every((column) =>
        familyOf(this.#types[column]!).compare!(row[column]!, probe[column]!) === 0
      )
    );
  }
}
