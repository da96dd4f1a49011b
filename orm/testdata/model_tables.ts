/**
 * The tables of the model check, and random values and expressions for them. Each expression comes
 * in two forms: for the query builder, and as a function of a plain row.
 */
import {
  add,
  and,
  between,
  boolean,
  coalesce,
  type Column,
  divide,
  eq,
  gt,
  ilike,
  inArray,
  integer,
  isNull,
  json,
  like,
  lower,
  lte,
  ne,
  not,
  notInArray,
  numeric,
  or,
  type Sql,
  subtract,
  table,
  text,
  timestamp,
} from "../mod.ts";

/** A row of the model. A time of deletion is `DELETED`, whenever it was. */
// deno-lint-ignore no-explicit-any
export type Row = Record<string, any>;
export const DELETED = "deleted";

/** The value that `onUpdateWith()` and the update hook write: the number of the current operation. */
export const clock = { tick: 0 };

const columns = () => ({
  id: integer().primaryKey(),
  ownerId: integer(),
  slug: text().unique(),
  title: text(),
  score: integer(),
  price: numeric(12, 2),
  data: json<object>(),
  done: boolean().notNull().default(false),
  touched: integer().onUpdateWith(() => clock.tick),
  hooked: integer(),
  version: integer().notNull().default(1),
  deletedAt: timestamp(),
});

/** The tables have the same columns and different rules. */
export const owners = table("owners", columns(), (t) => ({
  version: t.version,
  softDelete: t.deletedAt,
}));
export type Table = typeof owners;
export const notes = table("notes", {
  ...columns(),
  ownerId: integer().references(() => owners.id, { onDelete: "cascade" }),
}, (t) => ({ version: t.version })) as unknown as Table;
export const tags = table("tags", columns(), (t) => ({
  softDelete: t.deletedAt,
})) as unknown as Table;

export const TABLES: readonly Table[] = [owners, notes, tags];
export const hasVersion = (t: Table): boolean => t !== tags;
export const deletesSoftly = (t: Table): boolean => t !== notes;
export const columnOf = (t: Table, key: string): Column => t[key as "id"] as Column;

/** An expression; `of` gives `null` for SQL's NULL. */
export interface Expression<T = unknown> {
  readonly sql: Sql<T>;
  of(row: Row): T | null;
}

const IDS = 14;
const TITLES = ["Émile", "émile", "ada", "Ada", "a_b", "50%", "it's", "", "日本"];
const DOCUMENTS = [
  { a: 1, b: 2 },
  { b: 2, a: 1 },
  { a: [{ x: 1, y: 2 }] },
  { a: [{ y: 2, x: 1 }] },
  {},
];

/** One text for all values that are equal. */
export function keyOf(value: unknown): string {
  return JSON.stringify(
    value,
    (_key, part) =>
      part?.constructor === Object ? Object.fromEntries(Object.entries(part).sort()) : part,
  );
}

export class Generator {
  constructor(readonly below: (limit: number) => number) {}

  oneIn(times: number): boolean {
    return this.below(times) === 0;
  }

  oneOf<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const rest = [...items];
    return items.map(() => rest.splice(this.below(rest.length), 1)[0]!);
  }

  /** A value of a column, from a small range so that rows collide. */
  value(key: string): Row[string] {
    if (key === "id" || key === "ownerId") return 1 + this.below(IDS);
    if (key === "slug") return `s${this.below(3 * IDS)}`;
    if (key === "title") return this.oneOf(TITLES);
    if (key === "price") return (this.below(12) * 1.25 - 2.5).toFixed(2);
    if (key === "data") return this.oneOf(DOCUMENTS);
    return key === "done" ? this.oneIn(2) : this.below(12) - 3;
  }

  /** Values for some of these columns. */
  values(keys: readonly string[]): Row {
    return Object.fromEntries(
      keys.map((key) => [key, key !== "done" && this.oneIn(6) ? null : this.value(key)]),
    );
  }

  integer(t: Table): Expression<number> {
    const key = this.oneOf(["score", "score", "id", "version"]);
    const column = columnOf(t, key) as Sql<number>;
    const n = 1 + this.below(3);
    const strict = (sql: Sql<number>, of: (value: number) => number) => ({
      sql,
      of: (row: Row) => row[key] === null ? null : of(row[key]),
    });
    return this.oneOf<() => Expression<number>>([
      () => strict(column, (value) => value),
      () => strict(add(column, n), (value) => value + n),
      () => strict(subtract(column, n), (value) => value - n),
      () =>
        strict(divide(column, n, { keepFraction: false }), (value) => Math.trunc(value / n) + 0),
      () => ({ sql: coalesce(column, n), of: (row) => row[key] ?? n }),
    ])();
  }

  /** A condition, with SQL's three truth values. */
  condition(t: Table, depth = 2): Expression<boolean> {
    if (depth === 0 || this.oneIn(2)) return this.#comparison(t);
    const [a, b] = [this.condition(t, depth - 1), this.condition(t, depth - 1)];
    if (this.oneIn(4)) {
      return { sql: not(a.sql), of: (row) => a.of(row) === null ? null : !a.of(row) };
    }
    const isOr = this.oneIn(2);
    return {
      sql: (isOr ? or : and)(a.sql, b.sql),
      of(row) {
        const both = [a.of(row), b.of(row)];
        return both.includes(isOr) ? isOr : both.includes(null) ? null : !isOr;
      },
    };
  }

  #comparison(t: Table): Expression<boolean> {
    const key = this.oneOf(["id", "ownerId", "slug", "title", "score", "price", "data", "done"]);
    const column = columnOf(t, key);
    const value = this.value(key);
    const list = Array.from({ length: this.oneOf([1, 3, 10]) }, () => this.value(key));
    const has = (stored: unknown) => list.map(keyOf).includes(keyOf(stored));
    const on = (key: string, sql: Sql<boolean>, of: (stored: Row[string]) => boolean) => ({
      sql,
      of: (row: Row) => row[key] === null ? null : of(row[key]),
    });
    const n = this.below(8);
    return this.oneOf<() => Expression<boolean>>([
      () => on(key, eq(column, value), (stored) => keyOf(stored) === keyOf(value)),
      () => on(key, ne(column, value), (stored) => keyOf(stored) !== keyOf(value)),
      () => on(key, inArray(column, list), has),
      () => on(key, notInArray(column, list), (stored) => !has(stored)),
      () => ({ sql: isNull(column), of: (row) => row[key] === null }),
      () => on("price", gt(t.price, `${n}.5`), (price) => Number(price) > n + 0.5),
      () => on("score", between(t.score, n - 3, n), (score) => score >= n - 3 && score <= n),
      () => on("title", lte(t.title, "ada"), (title) => title <= "ada"),
      () => on("title", like(t.title, "a_%"), (title) => /^a./.test(title)),
      () => on("title", ilike(t.title, "%A"), (title) => /a$/i.test(title)),
      () => on("title", ilike(t.title, "éM%"), (title) => /^ém/i.test(title)),
      () => on("title", eq(lower(t.title), "ada"), (title) => /^ada$/i.test(title)),
      () => {
        const { sql, of } = this.integer(t);
        return { sql: gt(sql, n), of: (row) => of(row) === null ? null : of(row)! > n };
      },
    ])();
  }
}

/** The content of all tables, and the rules that their declarations promise. */
export class Model {
  #rows = new Map<Table, Row[]>(TABLES.map((t) => [t, []]));

  /** The rows of a table in the order of their keys. Rows are never changed, only replaced. */
  all(t: Table): Row[] {
    return this.#rows.get(t)!;
  }

  visible(t: Table, withDeleted = false): Row[] {
    return this.all(t).filter((row) => withDeleted || row.deletedAt === null);
  }

  replace(t: Table, rows: readonly Row[]): void {
    this.#rows.set(t, rows.toSorted((a, b) => a.id - b.id));
  }

  /** Returns a function that restores the present content. */
  savepoint(): () => void {
    const saved = new Map(this.#rows);
    return () => this.#rows = saved;
  }

  /** Returns a row after an update. */
  updated(t: Table, row: Row, set: Row): Row {
    const version = row.version + (hasVersion(t) ? 1 : 0);
    return { ...row, touched: clock.tick, version, ...set };
  }

  /** The codes of the constraints that a table breaks. */
  violations(t: Table): string[] {
    const rows = this.all(t);
    const repeats = (key: string) => {
      const values = rows.map((row) => row[key]).filter((value) => value !== null);
      return new Set(values).size < values.length;
    };
    const isOrphan = ({ ownerId }: Row) =>
      ownerId !== null && !this.all(owners).some(({ id }) => id === ownerId);
    return [
      ...repeats("id") || repeats("slug") ? ["unique"] : [],
      ...t === notes && rows.some(isOrphan) ? ["foreign_key"] : [],
    ];
  }
}
