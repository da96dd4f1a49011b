import type { Executor } from "../execution/executor.ts";
import type { Column } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import {
  and,
  comparable,
  count,
  eq,
  exists,
  gt,
  inArray,
  lte,
  type Order,
  over,
  rowNumber,
} from "../expressions.ts";
import { type Scope, Select } from "../query.ts";
import { join, Sql, sql, valueFor } from "../sql.ts";
import { TABLE, type TableBase } from "../table.ts";

/** The most parents' keys in one statement; composite ones take a parameter for each part. */
const MAX_KEYS = 5_000;
const MAX_COMPOSITE_KEYS = 500;
/** Names of helper columns: no property of a table is called so. */
const PARENT_KEY = "\u0001parent";
const ROW_NUMBER = "\u0001row";

type Row = Record<string, unknown>;
type Fields = Record<string, Sql>;
type Query = Select<Fields, Scope, boolean>;

/** The related rows to read, for each parent. */
export interface RelatedRows {
  where?: Sql;
  orderBy?: readonly (Sql | Order)[];
  limit?: number;
  offset?: number;
  withDeleted?: boolean | undefined;
}

/** A value that is equal for equal keys. */
function identity(key: unknown): unknown {
  if (key instanceof Uint8Array) return key.toHex();
  if (typeof key === "object") return JSON.stringify(key);
  // A key may be an integer here and a bigint there.
  return typeof key === "bigint" && Number.isSafeInteger(Number(key)) ? Number(key) : key;
}

function identityOf(row: Row, names: readonly string[]): unknown {
  if (names.length === 1) return identity(row[names[0]!]);
  return names.map((name) => row[name] === null ? "" : JSON.stringify(String(identity(row[name]))))
    .join();
}

/** A relation with its names resolved: the queries that follow it. */
export class RelationLink {
  /** The parent's columns. */
  readonly from: readonly Column[];
  readonly #table: TableBase;
  /** The columns that equal the parent's, of the related table or of the one between. */
  readonly #keys: readonly Column[];
  readonly #through: { table: TableBase; on: Sql } | undefined;
  readonly #keyFields: Fields;

  constructor(
    from: readonly Column[],
    table: TableBase,
    keys: readonly Column[],
    through?: { table: TableBase; on: Sql },
  ) {
    this.from = from;
    this.#table = table;
    this.#keys = keys;
    this.#through = through;
    this.#keyFields = Object.fromEntries(keys.map((key, at) => [PARENT_KEY + at, key]));
  }

  #select(session: Executor, fields: Fields, where: Sql | undefined, deleted = false): Query {
    const query = new Select(session, { fields, deleted })
      .from(this.#table).where(where);
    return (this.#through
      ? query.innerJoin(this.#through.table, this.#through.on)
      : query) as Query;
  }

  /** The condition that a parent has a related row which meets another. */
  exists(session: Executor, where: Sql | undefined): Sql<boolean> {
    // Within a query of its own, a table that is related to itself needs no alias.
    const related = this.#select(session, this.#keyFields, where).as("\u0001related");
    const matches = this.from.map((column, at) => eq(related[PARENT_KEY + at]!, column));
    return exists(new Select(session).from(related).where(and(...matches)));
  }

  /** An expression over the rows that are related to a parent. */
  field<T>(session: Executor, expression: Sql<T>): Sql<T | null> {
    // The parent's keys get another name first, which a table that is related to itself cannot hide.
    const keys = Object.fromEntries(this.from.map((column, at) => [PARENT_KEY + at, column]));
    const parent = new Select(session, { fields: keys }).as("\u0001parent");
    const on = and(
      ...this.#keys.map((key, at) => eq(key, parent[TABLE].columns.get(PARENT_KEY + at)!)),
    );
    const rows = new Select(session, { fields: { expression } }).from(this.#table);
    const linked = this.#through ? rows.innerJoin(this.#through.table, this.#through.on) : rows;
    const { chunks } = sql`${linked.innerJoin(parent, on)}`;
    return new Sql(chunks, expression.kind, expression.codec);
  }

  /** How many related rows each parent has. */
  async count(
    session: Executor,
    parents: readonly Row[],
    { where, withDeleted }: RelatedRows,
  ): Promise<number[]> {
    const fields = { rows: count(), ...this.#keyFields };
    const counting = this.#select(session, fields, where, withDeleted).groupBy(
      ...this.#keys,
    );
    const groups = await this.#group(parents, true, (ofParents) => counting.where(ofParents));
    return groups.map(([row]) => (row?.rows ?? 0) as number);
  }

  /** The related rows of each parent; parents with equal keys share one list. */
  read(
    session: Executor,
    parents: readonly Row[],
    fields: Fields,
    wanted: RelatedRows,
  ): Promise<Row[][]> {
    const { where, orderBy = [], limit, offset = 0, withDeleted } = wanted;
    const hasHelpers = !this.#readsKeys(session, fields);
    if (hasHelpers) fields = { ...fields, ...this.#keyFields };

    return this.#group(parents, hasHelpers, (ofParents) => {
      const condition = and(ofParents, where);
      if (limit === undefined && offset === 0) {
        return this.#select(session, fields, condition, withDeleted).orderBy(...orderBy);
      }
      const position = over(rowNumber(), { partitionBy: this.#keys, orderBy });
      const numbered = { ...fields, [ROW_NUMBER]: position };
      const ranked = this.#select(session, numbered, condition, withDeleted).as("ranked");
      const { [ROW_NUMBER]: place, ...outer } = Object.fromEntries(ranked[TABLE].columns);
      return new Select(session, { fields: outer }).from(ranked)
        .where(
          and(gt(place!, offset), limit === undefined ? undefined : lte(place!, offset + limit)),
        )
        .orderBy(place!);
    });
  }

  /**
   * Whether the rows will have their parent's key anyway. A helper column must be deleted from each
   * row, after which V8 keeps that row as a slow dictionary.
   */
  #readsKeys(session: Executor, fields: Fields): boolean {
    return this.#through === undefined && this.#keys.every((key) => fields[key.key] === key) &&
      session.hooks("after", "select", this.#table[TABLE]) === undefined;
  }

  async #group(
    parents: readonly Row[],
    hasHelpers: boolean,
    query: (ofParents: Sql) => { find(): Promise<unknown[]> },
  ): Promise<Row[][]> {
    const here = this.from.map(({ key }) => key);
    const there = hasHelpers ? Object.keys(this.#keyFields) : this.#keys.map(({ key }) => key);
    // Last first: in older versions of V8, that keeps the fast layout.
    const helpers = hasHelpers ? there.toReversed() : [];
    const distinct = new Map<unknown, Row>();
    for (const parent of parents) {
      const missing = here.find((key) => parent[key] === undefined);
      if (missing !== undefined) {
        throw new DatabaseError("bad_query", `A row lacks ${missing}, which a relation needs`);
      }
      if (here.every((key) => parent[key] !== null)) distinct.set(identityOf(parent, here), parent);
    }
    const groups = new Map<unknown, Row[]>();
    const list = [...distinct.values()];
    const step = here.length === 1 ? MAX_KEYS : MAX_COMPOSITE_KEYS;
    for (let at = 0; at < list.length; at += step) {
      for (const row of await query(this.#belongsTo(list.slice(at, at + step))).find() as Row[]) {
        const key = identityOf(row, there);
        for (const name of helpers) delete row[name];
        const group = groups.get(key);
        if (group) group.push(row);
        else groups.set(key, [row]);
      }
    }
    return parents.map((parent) => groups.get(identityOf(parent, here)) ?? []);
  }

  #belongsTo(parents: readonly Row[]): Sql {
    const keys = this.#keys;
    const first = inArray(keys[0]!, parents.map((parent) => parent[this.from[0]!.key]!));
    if (keys.length === 1) return first;
    const tuple = (parts: readonly Sql[]) => sql`(${join(parts.map((part) => comparable(part)))})`;
    const tuples = parents.map((parent) =>
      tuple(this.from.map(({ key }, at) => valueFor(keys[at]!, parent[key])))
    );
    // SQLite uses an index for the first condition only.
    return and(first, sql`${tuple(keys)} IN (${join(tuples)})`);
  }
}
