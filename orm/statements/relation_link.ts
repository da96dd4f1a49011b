import type { Executor } from "../execution/executor.ts";
import { withValuesOf } from "../values/units.ts";
import type { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import {
  and,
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
import { join, type Sql, sql, valueFor } from "../sql.ts";
import { TABLE, type TableBase } from "../table.ts";
import {
  identityOf,
  identityOfPart,
  type Key,
  type ParentKeys,
  type Row,
  unmapped,
} from "./relation_keys.ts";
import { keysForRelated, pairedInSql, partsMappedApart } from "./relation_mappings.ts";
import {
  isOutOfRange,
  isPadded,
  isPlainPair,
  joinedTypes,
  keyList,
  mayCollide,
  type Side,
  typesOf,
} from "./relation_pairing.ts";

/** The most parents' keys in one statement; composite ones take a parameter for each part. */
export const MAX_KEYS = 5_000;
const MAX_COMPOSITE_KEYS = 500;
/** Names of helper columns: no property of a table is called so. */
const PARENT_KEY = "\u0001parent";
const PARENT_INDEX = "\u0001index";
const ROW_NUMBER = "\u0001row";
const NO_FIELDS: Fields = {};

export type Fields = Record<string, Sql>;
export type Query = Select<Fields, Scope, boolean>;

/** The related rows to read, for each parent. */
export interface RelatedRows {
  where?: Sql;
  orderBy?: readonly (Sql | Order)[];
  limit?: number;
  offset?: number;
  withDeleted?: boolean | undefined;
}

/** The positions of the rows that are read of each parent, counted from 1. */
export interface Range {
  readonly after: number | Sql<number>;
  readonly last: number | Sql<number> | undefined;
}

/** The values of named placeholders. */
export type Values = Readonly<Record<string, unknown>>;

/** How one statement finds the rows of some parents, and tells whose they are. */
export interface Batch {
  /** The helper fields that say whose a row is. */
  readonly fields: Fields;
  /** The expressions in which the rows of one parent agree. */
  readonly owner: readonly Sql[];
  /** Limits a query to the parents' rows. */
  restrict(query: Query): Query;
}

/** Reads related rows. */
interface Reader {
  /** Whether its own fields include the related keys, under their own names. */
  readonly hasKeys: boolean;
  readonly values: Values;
  query(batch: Batch): Query;
}

/** The rows of each key, by its identity. */
type Groups = Map<unknown, Row[]>;

/** A relation with its names resolved: the queries that follow it. */
export class RelationLink {
  /** The parent's side. */
  readonly from: ParentKeys;
  readonly #table: TableBase;
  /** The columns that equal the parent's, of the related table or of the one between. */
  readonly #related: Side;
  /** The same without their mappings. */
  readonly #keys: readonly Sql[];
  /** Those of them that have a mapping. */
  readonly #mapped: readonly Column[];
  readonly #through: { table: TableBase; on: Sql } | undefined;
  readonly #keyFields: Fields;
  /** Whether the models give no reason why equal keys should be spelt differently. */
  readonly #isPlain: boolean;
  #partsApart: readonly number[] | undefined;

  constructor(
    from: ParentKeys,
    table: TableBase,
    keys: readonly Column[],
    through?: { table: TableBase; on: Sql },
  ) {
    this.from = from;
    this.#table = table;
    this.#related = { table: through?.table ?? table, columns: keys };
    this.#keys = keys.map(unmapped);
    this.#mapped = [...new Set(keys)].filter(({ codec }) => codec !== undefined);
    this.#through = through;
    this.#keyFields = Object.fromEntries(this.#keys.map((key, at) => [PARENT_KEY + at, key]));
    this.#isPlain = this.#isPlainWith(from);
  }

  #isPlainWith({ columns }: Side): boolean {
    return this.#related.columns.every((key, at) => isPlainPair(key, columns[at]!));
  }

  /** Found at the first read, since a reference may name a table that is declared later. */
  get #mappedApart(): readonly number[] {
    return this.#partsApart ??= partsMappedApart(this.from, this.#related);
  }

  /** The table between the two, of a many-to-many relation. */
  get between(): TableBase | undefined {
    return this.#through?.table;
  }

  /** The column that equals the parent's, if the key is one number or text that JavaScript can pair. */
  plainKey({ name }: Dialect): Column | undefined {
    const [key, more] = this.#related.columns;
    if (!this.#isPlain || more !== undefined || this.#mappedApart.length > 0) return undefined;

    // Another program may have given SQLite its UUIDs in capitals.
    const kinds = ["integer", "bigint", "text", ...name === "sqlite" ? [] : ["uuid"]];
    return [key!, ...this.from.columns].every(({ kind }) => kinds.includes(kind!))
      ? key
      : undefined;
  }

  #select(session: Executor, fields: Fields, where: Sql | undefined, deleted = false): Query {
    const query = new Select(session, { fields, deleted })
      .from(this.#table).where(where);
    return (this.#through
      ? query.innerJoin(this.#through.table, this.#through.on)
      : query) as Query;
  }

  /** The condition on the stored keys of both sides, which is refused if they are mapped apart. */
  #paired(condition: Sql): Sql {
    return pairedInSql(condition, this.from.columns, this.#related.columns);
  }

  /** The condition that a parent has a related row which meets another. */
  exists(session: Executor, where: Sql | undefined): Sql<boolean> {
    // Within a query of its own, a table that is related to itself needs no alias.
    const related = this.#select(session, this.#keyFields, where).as("\u0001related");
    const matches = this.from.columns.map((column, at) =>
      eq(related[PARENT_KEY + at]!, unmapped(column))
    );
    return exists(new Select(session).from(related).where(this.#paired(and(...matches))));
  }

  /** An expression over the rows that are related to a parent. */
  field<T>(session: Executor, expression: Sql<T>): Sql<T | null> {
    // The parent's keys get another name first, which a table that is related to itself cannot hide.
    const keys = Object.fromEntries(
      this.from.columns.map((column, at) => [PARENT_KEY + at, unmapped(column)]),
    );
    const parent = new Select(session, { fields: keys }).as("\u0001parent");
    const on = and(
      ...this.#keys.map((key, at) => eq(key, parent[TABLE].columns.get(PARENT_KEY + at)!)),
    );
    const rows = new Select(session, { fields: { expression } }).from(this.#table);
    const linked = this.#through ? rows.innerJoin(this.#through.table, this.#through.on) : rows;
    const { chunks } = sql`${linked.innerJoin(parent, this.#paired(on))}`;
    return withValuesOf(expression, chunks);
  }

  /** How many related rows each parent has. */
  async count(
    session: Executor,
    parents: readonly (Key | undefined)[],
    wanted: RelatedRows,
    values: Values,
  ): Promise<number[]> {
    const query = (batch: Batch) => this.countQuery(session, wanted, batch);
    const groups = await this.#group(session, parents, { hasKeys: false, values, query });
    return groups.map(totalOf);
  }

  /** The query that counts the rows of each parent in a batch, into the field `rows`. */
  countQuery(
    session: Executor,
    { where, withDeleted }: RelatedRows,
    { fields, owner, restrict }: Batch,
  ): Query {
    return restrict(this.#select(session, { rows: count(), ...fields }, where, withDeleted))
      .groupBy(...new Set([...owner, ...Object.values(fields)]));
  }

  /** The related rows of each parent; parents whose keys are spelt alike share one list. */
  read(
    session: Executor,
    parents: readonly (Key | undefined)[],
    chosen: Fields,
    wanted: RelatedRows,
    values: Values,
  ): Promise<Row[][]> {
    const hasKeys = this.#readsKeys(session, chosen);
    return hasKeys && this.#mapped.length > 0
      ? this.#readMapped(session, parents, chosen, wanted, values)
      : this.#read(session, parents, chosen, wanted, values, hasKeys);
  }

  /** Reads mapped keys as they are stored, and maps them once the rows are paired. */
  async #readMapped(
    session: Executor,
    parents: readonly (Key | undefined)[],
    chosen: Fields,
    wanted: RelatedRows,
    values: Values,
  ): Promise<Row[][]> {
    const fields = { ...chosen };
    for (const column of this.#mapped) fields[column.key] = unmapped(column);

    const groups = await this.#read(session, parents, fields, wanted, values, true);
    for (const rows of new Set(groups)) {
      for (const { key, codec } of this.#mapped) {
        for (const row of rows) row[key] = codec!.read(row[key]);
      }
    }
    return groups;
  }

  #read(
    session: Executor,
    parents: readonly (Key | undefined)[],
    chosen: Fields,
    wanted: RelatedRows,
    values: Values,
    hasKeys: boolean,
  ): Promise<Row[][]> {
    const { limit, offset = 0 } = wanted;
    const range = limit === undefined && offset === 0
      ? undefined
      : { after: offset, last: limit === undefined ? undefined : offset + limit };
    const query = (batch: Batch) => this.rowsQuery(session, chosen, wanted, range, batch);
    return this.#group(session, parents, { hasKeys, values, query });
  }

  /** The query for the rows of the parents in a batch. */
  rowsQuery(
    session: Executor,
    chosen: Fields,
    { where, orderBy = [], withDeleted }: RelatedRows,
    range: Range | undefined,
    { fields: helpers, owner, restrict }: Batch,
  ): Query {
    const select = (fields: Fields) =>
      restrict(this.#select(session, fields, undefined, withDeleted)).where(where);
    const fields = helpers === NO_FIELDS ? chosen : { ...chosen, ...helpers };
    if (range === undefined) return select(fields).orderBy(...orderBy);

    const position = over(rowNumber(), { partitionBy: owner, orderBy });
    const ranked = select({ ...fields, [ROW_NUMBER]: position }).as("ranked");
    const { [ROW_NUMBER]: place, ...outer } = Object.fromEntries(ranked[TABLE].columns);
    const { after, last } = range;
    return new Select(session, { fields: outer }).from(ranked)
      .where(and(gt(place!, after), last === undefined ? undefined : lte(place!, last)))
      .orderBy(place!) as Query;
  }

  /**
   * Whether the rows will have their parent's key anyway. A helper column must be deleted from each
   * row, after which V8 keeps that row as a slow dictionary.
   */
  #readsKeys(session: Executor, fields: Fields): boolean {
    return this.#through === undefined &&
      this.#related.columns.every((key) => fields[key.key] === key) &&
      session.hooks("after", "select", this.#table[TABLE]) === undefined;
  }

  async #group(
    session: Executor,
    parents: readonly (Key | undefined)[],
    reader: Reader,
  ): Promise<Row[][]> {
    const own = { side: this.from, keys: parents };
    const { side, keys: given } = keysForRelated(
      own,
      this.#related,
      this.#mappedApart,
      session.dialect,
    );

    const distinct = new Map<unknown, Key>();
    const identities = given.map((key) => {
      if (key === undefined) return undefined;
      const identity = identityOf(key);
      distinct.set(identity, key);
      return identity;
    });

    const keys = [...distinct.values()];
    const groups: Groups = new Map();
    const step = this.#keys.length === 1 ? MAX_KEYS : MAX_COMPOSITE_KEYS;
    for (let at = 0; at < keys.length; at += step) {
      const found = await this.#pair(session, side, keys.slice(at, at + step), reader);
      if (keys.length <= step) return identities.map((identity) => found.get(identity) ?? []);
      for (const [identity, rows] of found) groups.set(identity, rows);
    }
    return identities.map((identity) => groups.get(identity) ?? []);
  }

  /** Takes the cheapest way that gives the pairs of a join. Ordinary keys need one statement. */
  async #pair(
    session: Executor,
    parent: Side,
    keys: readonly Key[],
    reader: Reader,
  ): Promise<Groups> {
    const { dialect } = session;
    const isSqlite = dialect.name === "sqlite";
    const mayBeCollated = this.#keys.some(({ kind }) =>
      kind === "text" || (kind === "uuid" && isSqlite)
    );
    const isPlain = this.#isPlainWith(parent) &&
      (isSqlite || !(keys.some((key) => key.some(isPadded)) || isOutOfRange(keys, this.#related)));

    if (isPlain && !(mayBeCollated && mayCollide(keys, dialect))) {
      const groups = await this.#bySpelling(keys, reader, dialect);
      if (groups !== undefined) return groups;
    } else if (isPlain && !isSqlite) {
      // The parent's type matters only if the related one turns out to ignore a difference.
      const { groups, isExact } = await this.#byJoin(
        parent,
        keys,
        reader,
        typesOf(this.#related),
        dialect,
      );
      if (isExact) return groups;
    }

    const types = await joinedTypes(session, parent, this.#related);
    return (await this.#byJoin(parent, keys, reader, types, dialect)).groups;
  }

  /** Pairs in JavaScript. Gives up if the database finds a spelling that no parent has. */
  async #bySpelling(
    keys: readonly Key[],
    { hasKeys, values, query }: Reader,
    dialect: Dialect,
  ): Promise<Groups | undefined> {
    const rows = await query({
      fields: hasKeys ? NO_FIELDS : this.#keyFields,
      owner: this.#keys,
      restrict: (query) => query.where(this.#isAmong(keys, dialect)),
    }).prepare().find(values) as Row[];

    const names = hasKeys
      ? this.#related.columns.map(({ key }) => key)
      : Object.keys(this.#keyFields);
    // Last first: in older versions of V8, that keeps the fast layout.
    const helpers = hasKeys ? [] : names.toReversed();
    const groups: Groups = new Map();
    for (const key of keys) groups.set(identityOf(key), []);
    for (const row of rows) {
      const group = groups.get(identityIn(row, names));
      if (group === undefined) return undefined;
      for (const name of helpers) delete row[name];
      group.push(row);
    }
    return groups;
  }

  /** Lets the database pair. `isExact` says that each row has its parent's spelling. */
  async #byJoin(
    parent: Side,
    keys: readonly Key[],
    { values, query }: Reader,
    types: readonly Sql[],
    dialect: Dialect,
  ): Promise<{ groups: Groups; isExact: boolean }> {
    const { table, on, index } = keyList(keys, parent, this.#related, types, dialect);
    const isPlain = this.#isPlainWith(parent);
    const spellings = isPlain ? this.#keyFields : {};
    const fields = { ...spellings, [PARENT_INDEX]: index };
    const rows = await query({
      fields,
      owner: [index],
      restrict: (query) => query.innerJoin(table, on) as Query,
    }).prepare().find(values) as Row[];

    const names = Object.keys(spellings);
    const helpers = Object.keys(fields).toReversed();
    const identities = keys.map(identityOf);
    const groups: Groups = new Map(identities.map((identity) => [identity, []]));
    let isExact = isPlain;
    for (const row of rows) {
      const identity = identities[row[PARENT_INDEX] as number];
      isExact &&= identity === identityIn(row, names);
      for (const name of helpers) delete row[name];
      groups.get(identity)!.push(row);
    }
    return { groups, isExact };
  }

  #isAmong(keys: readonly Key[], { name }: Dialect): Sql {
    // Another program may have given SQLite its UUIDs in capitals.
    const columns = this.#keys.map((key) =>
      key.kind === "uuid" && name === "sqlite" ? key.reads("text") : key
    );
    const first = inArray(columns[0]!, keys.map((key) => key[0]!));
    if (columns.length === 1) return first;

    const tuples = keys.map((key) =>
      sql`(${join(key.map((part, at) => valueFor(columns[at]!, part)))})`
    );
    // SQLite uses an index for the first condition only.
    return and(first, sql`(${join(columns)}) IN (${join(tuples)})`);
  }
}

/** The number of a parent's related rows, from its rows of a query that counts. */
export function totalOf(counts: readonly Row[]): number {
  return counts.reduce((sum, row) => sum + (row.rows as number), 0);
}

function identityIn(row: Row, names: readonly string[]): unknown {
  return names.length === 1
    ? identityOfPart(row[names[0]!])
    : identityOf(names.map((name) => row[name]));
}
