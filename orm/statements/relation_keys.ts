/**
 * The keys of a relation's parents, as the database has them.
 *
 * A row's own properties may not do: a mapping may hide or round a key, and a `Date` has no
 * microseconds. Such a key is read once more, into a helper field that is removed afterwards.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Executor } from "../execution/executor.ts";
import { hasMilliseconds, spelled } from "../values/kinds.ts";
import { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { and, gte, inArray, lte } from "../expressions.ts";
import { Select } from "../query.ts";
import { converted, Sql, sql, withColumn } from "../sql.ts";
import { primaryKeyOf, TABLE, type TableBase } from "../table.ts";

export type Row = Record<string, unknown>;

/** The values of a key's columns: of a plain kind as they are read, otherwise as a driver has them. */
export type Key = readonly unknown[];

/** The kinds that are read without loss. Those of one family can be compared in JavaScript. */
const FAMILIES: Partial<Record<ValueKind, string>> = {
  integer: "whole",
  bigint: "whole",
  text: "text",
  uuid: "text",
  boolean: "boolean",
  blob: "blob",
  date: "date",
};
/** The most rows whose microseconds one statement looks up. */
const MAX_LOOKUPS = 5_000;

/** The family of a plain kind; `undefined` for any other. */
export function familyOf({ kind }: Sql): string | undefined {
  return FAMILIES[kind!];
}

const UNMAPPED = new WeakMap<Column, Column>();

/** A column without its mapping. It stays a column, since a select of columns is laid out only once. */
export function unmapped(column: Sql): Sql {
  if (column.codec === undefined) return column;
  if (!(column instanceof Column)) return new Sql(column.chunks, column.kind);

  return getOrInsert(UNMAPPED, column, () => {
    const { codec: _, ...definition } = column.definition;
    return new Column(column.table, column.key, definition, column.origin);
  });
}

/** A value that is equal for keys that are spelt alike. */
export function identityOf(key: Key): unknown {
  if (key.length === 1) return identityOfPart(key[0]);
  return JSON.stringify(key.map((part) => {
    const identity = identityOfPart(part);
    return typeof identity === "string" ? identity : [String(identity)];
  }));
}

/** Like {@linkcode identityOf}, for the value of one column. */
export function identityOfPart(part: unknown): unknown {
  if (typeof part === "string" || typeof part === "number") return part;
  if (part instanceof Uint8Array) return `\0${part.toHex()}`;
  // A key may be an integer here and a bigint there.
  return typeof part === "bigint" && Number.isSafeInteger(Number(part)) ? Number(part) : part;
}

/** A column as it is stored. PostgreSQL's text and SQLite's cells are exact. */
function exactly(column: Sql, { name }: Dialect): Sql {
  if (familyOf(column) !== undefined) return unmapped(column);
  return name === "sqlite" ? column.reads("dynamic") : sql`CAST(${column} AS text)`.reads("text");
}

/** Reads the keys that a relation starts from. */
export class ParentKeys {
  readonly table: TableBase;
  readonly columns: readonly Column[];
  /** The properties of the columns. A computed field of a subquery does not know its own. */
  readonly properties: readonly string[];
  /** For each column, the name of its helper field, if it needs one. */
  readonly #helpers: readonly (string | undefined)[];

  constructor(table: TableBase, properties: readonly string[]) {
    this.table = table;
    this.properties = properties;
    this.columns = properties.map((property) => table[TABLE].columns.get(property)!);
    this.#helpers = this.columns.map((column, at) =>
      column.codec === undefined && familyOf(column) ? undefined : `\u0001key ${properties[at]}`
    );
  }

  /** The fields that a select must have for the keys, by their names. */
  fields(dialect: Dialect): [string, Sql][] {
    return this.columns.map((column, at) => {
      const helper = this.#helpers[at];
      return helper ? [helper, exactly(column, dialect)] : [this.properties[at]!, column];
    });
  }

  /** The key of each row; `undefined` where a part of it is NULL. */
  of(rows: readonly Row[], dialect: Dialect): (Key | undefined)[] {
    const { length } = this.columns;
    return rows.map((row) => {
      const key = new Array(length);
      for (let at = 0; at < length; at++) key[at] = this.#part(row, at, dialect);
      return key.includes(null) ? undefined : key;
    });
  }

  /** Like {@linkcode of}, for rows that a program passed, which have no helper fields. */
  async ofGiven(session: Executor, rows: readonly Row[]): Promise<(Key | undefined)[]> {
    const keys = this.of(rows, session.dialect);
    if (session.dialect.name === "sqlite") return keys;

    for (const [part, column] of this.columns.entries()) {
      if (!hasMilliseconds(column.kind)) continue;
      const known = keys.flatMap((key, at) => key === undefined ? [] : at);
      for (let start = 0; start < known.length; start += MAX_LOOKUPS) {
        const batch = known.slice(start, start + MAX_LOOKUPS);
        const moments = await this.#withMicroseconds(session, part, batch.map((at) => rows[at]!));
        batch.forEach((at, index) => {
          if (moments[index] !== undefined) keys[at] = keys[at]!.with(part, moments[index]);
        });
      }
    }
    return keys;
  }

  #part(row: Row, at: number, dialect: Dialect): unknown {
    const helper = this.#helpers[at];
    if (helper !== undefined && row[helper] !== undefined) return row[helper];

    const property = this.properties[at]!;
    const given = row[property];
    if (given === undefined) {
      throw new DatabaseError("bad_query", `A row lacks ${property}, which a relation needs`);
    }
    if (helper === undefined || given === null) return given;

    const column = this.columns[at]!;
    try {
      const stored = converted(given, column.codec?.write);
      return familyOf(column) || stored === null ? stored : dialect.encode(column.kind!, stored);
    } catch (error) {
      throw withColumn(error, column);
    }
  }

  /** The moments that the table has for the `Date` of each row; `undefined` if it lacks the row. */
  async #withMicroseconds(
    session: Executor,
    part: number,
    rows: readonly Row[],
  ): Promise<(string | undefined)[]> {
    const { dialect } = session;
    const column = this.columns[part]!;
    const property = this.properties[part]!;
    const names = [property, ...primaryKeyOf(this.table[TABLE]).map(({ key }) => key)]
      .filter((name) => rows.every((row) => row[name] !== undefined));
    const columns = names.map((name) => unmapped(this.table[TABLE].columns.get(name)!));
    const storedOf = (row: Row) =>
      names.map((name) => converted(row[name], this.table[TABLE].columns.get(name)!.codec?.write));
    const identity = (values: readonly unknown[]) =>
      identityOf(
        values.map((one, at) => one === null ? one : dialect.encode(columns[at]!.kind!, one)),
      );

    const given = rows.map(storedOf);
    const dates = given.map(([date]) => date as Date).sort((a, b) => a.valueOf() - b.valueOf());
    const cut = ["date_trunc('milliseconds', ", ")"];
    const where = and(
      // The bounds let an index serve the query.
      gte(columns[0]!, dates[0]),
      lte(columns[0]!, sql`${dates.at(-1)} + interval '1 millisecond'`),
      inArray(spelled({ sqlite: cut, postgres: cut }, [column], "timestamp"), dates),
    );
    const fields = Object.fromEntries([exactly(column, dialect), ...columns].entries());
    const query = new Select(session, { fields, deleted: true }).from(this.table).where(where);
    // Hooks are for the rows that a program reads.
    const statement = query.compile();

    const found = new Map<unknown, Set<string>>();
    for (const [moment, ...cells] of (await session.execute(statement, true, true)).rows) {
      const values = cells.map((cell, at) =>
        cell === null ? cell : dialect.decode(columns[at]!.kind!, cell)
      );
      getOrInsert(found, identity(values), () => new Set()).add(moment as string);
    }
    return given.map((values) => {
      const [moment, other] = found.get(identity(values)) ?? [];
      if (other === undefined) return moment;
      throw new DatabaseError(
        "bad_value",
        `Cannot tell which row of ${this.table[TABLE].name} is meant, since several have this ` +
          `${property} to the millisecond: declare it as instant(), or read the relation by with`,
      );
    });
  }
}
