// The functions of `dblink` that write a statement from a local row.
import { liveColumns, type Table } from "../../catalog/objects.ts";
import { findTable } from "../../catalog/find_table.ts";
import { quoteLiteral } from "../../functions/mod.ts";
import { SqlError } from "../../sql_error.ts";
import { quoteIdentifier } from "../../syntax/quote.ts";
import { invalidParameter } from "../../types/errors.ts";
import type { SqlArray } from "../../types/mod.ts";
import type { SystemContext } from "../context.ts";
import { runQuery } from "../table_functions.ts";
import { dottedName } from "../text_names.ts";

type Text = string | null;

export function readableTable(backend: SystemContext, name: string): Table {
  const table = findTable(backend, dottedName(name, "relation"), "table", "view");
  backend.names.rights.require(table, "select");
  return table;
}

/** A table, and the columns by which its rows are identified. */
export class KeyedTable {
  readonly #name: string;
  readonly #columns: string[];
  /** Places in `#columns`. */
  readonly #keys: number[];

  constructor(readonly backend: SystemContext, name: string, numbers: SqlArray, count: number) {
    const table = readableTable(backend, name);
    this.#name = backend.names.print(table);
    this.#columns = liveColumns(table).map((i) => quoteIdentifier(table.columns[i]!.name));
    if (count <= 0) throw invalidParameter("number of key attributes must be > 0");
    this.#keys = (numbers.values as number[]).slice(0, count).map((number) => {
      if (this.#columns[number - 1]) return number - 1;
      throw invalidParameter(`invalid attribute number ${number}`);
    });
  }

  insert(source: SqlArray, target: SqlArray): string {
    const values = this.#changedRow(source, target).map(quoteLiteral);
    return `INSERT INTO ${this.#name}(${this.#columns}) VALUES(${values})`;
  }

  update(source: SqlArray, target: SqlArray): string {
    const assignments = this.#changedRow(source, target).map((value, i) =>
      `${this.#columns[i]} = ${quoteLiteral(value)}`
    );
    return `UPDATE ${this.#name} SET ${assignments.join(", ")} WHERE ${
      this.#condition(target, "target")
    }`;
  }

  delete(target: SqlArray): string {
    return `DELETE FROM ${this.#name} WHERE ${this.#condition(target, "target")}`;
  }

  #keyValues({ values }: SqlArray, side: string): Text[] {
    if (values.length === this.#keys.length) return values as Text[];
    throw new SqlError("2202E", `${side} key array length must match number of key attributes`);
  }

  #condition(key: SqlArray, side: string): string {
    return this.#keyValues(key, side).map((value, i) =>
      `${this.#columns[this.#keys[i]!]} ${value === null ? "IS NULL" : `= ${quoteLiteral(value)}`}`
    ).join(" AND ");
  }

  /** The row with the key `source`, as text, and with the key `target` instead. */
  #changedRow(source: SqlArray, target: SqlArray): Text[] {
    const sql = `SELECT * FROM ${this.#name} WHERE ${this.#condition(source, "source")}`;
    const key = this.#keyValues(target, "target");
    const { fields, rows: [row, second] } = runQuery(this.backend, sql);
    if (!row) throw new SqlError("21000", "source row not found");
    if (second) throw new SqlError("21000", "source criteria matched more than one record");
    return row.map((value, i) => {
      if (this.#keys.includes(i)) return key[this.#keys.indexOf(i)]!;
      return value === null ? null : fields![i]!.type.format(value, this.backend);
    });
  }
}
