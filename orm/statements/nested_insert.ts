/** Inserts rows together with the rows of their relations. */
import { isPlainObject } from "../../_internal/records.ts";
import type { Column } from "../column.ts";
import { areTied } from "../columns/references.ts";
import { DatabaseError } from "../errors.ts";
import type { Executor } from "../execution/executor.ts";
import { Insert } from "../insert.ts";
import type { Relation, RelationKey } from "../relations.ts";
import { converted } from "../sql.ts";
import { primaryKeyOf, type TableBase, type TableInfo } from "../table.ts";
import type { Row } from "./relation_keys.ts";
import { checkDepth } from "./relation_options.ts";

/** The part of a schema that a nested insert needs. */
interface Models {
  info(name: string): TableInfo;
  relation(name: string, key: string): Relation | undefined;
}

/** A row's own values, and the rows of its relations. */
interface Parts {
  readonly own: Row;
  readonly nested: readonly { readonly relation: Relation; readonly rows: readonly Row[] }[];
}

/** Whether a table's rows hold the key of a relation's row, which must therefore exist first. */
function refersToTarget(info: TableInfo, { kind, from }: Relation, target: TableInfo): boolean {
  if (kind === "many") return false;

  const keys = [from].flat();
  const primary = primaryKeyOf(info).map(({ key }) => key);
  if (!keys.every((key) => primary.includes(key)) || keys.length < primary.length) return true;

  // The rows share their primary key, so only a foreign key tells which depends on the other.
  const referenced = [
    ...keys.map((key) => info.columns.get(key)!.definition.references?.()),
    ...(info.options.foreignKeys ?? [])
      .filter(({ columns }) => columns.every(({ key }) => keys.includes(key)))
      .flatMap(({ references }) => references()),
  ];
  return referenced.some((column) => column?.table === target.name);
}

/** Converts a key for another column. A foreign key shares the stored value, whatever its mapping. */
function convertKey(content: unknown, from: Column, to: Column): unknown {
  if (from.codec === to.codec || !areTied(from, to)) return content;
  return converted(converted(content, from.codec?.write), to.codec?.read);
}

/** Returns a copy of a row whose columns `to` have the values of the source's `from`. */
function withKey(row: Row, to: readonly Column[], source: Row, from: readonly Column[]): Row {
  const values = from.map((column, at) => convertKey(source[column.key], column, to[at]!));
  const entries = to.map(({ key }, at) => {
    if (values[at] !== null && (row[key] ?? values[at]) === values[at]) return [key, values[at]];
    throw new DatabaseError(
      "bad_query",
      `Cannot insert a related row: its ${key} differs from the other row's key, or that is null`,
    );
  });
  return { ...row, ...Object.fromEntries(entries) };
}

function checkRow(table: string, row: unknown): void {
  if (typeof row === "object" && row !== null && !Array.isArray(row)) return;
  throw new DatabaseError("bad_query", `A row of ${table} must be an object`);
}

/** One call of `Schema.insert()`, within its transaction. */
export class NestedInsert {
  readonly #models: Models;
  readonly #session: Executor;

  constructor(models: Models, session: Executor) {
    this.#models = models;
    this.#session = session;
  }

  /** Inserts rows in their order, and returns them as they are stored. */
  async insert(name: string, rows: readonly Row[], depth: number): Promise<Row[]> {
    const all = rows.map((row) => this.#split(name, row));
    if (all.every(({ nested }) => nested.length === 0)) {
      return await this.#insertPlain(name, all.map(({ own }) => own)).find();
    }

    checkDepth(depth);
    const stored: Row[] = [];
    for (const parts of all) stored.push(await this.#insertTree(name, parts, depth + 1));
    return stored;
  }

  #insertPlain(name: string, rows: readonly Row[]): Insert<TableBase, Row> {
    return new Insert(this.#session, this.#models.info(name)).values(rows as never).returning();
  }

  #columns(name: string, key: RelationKey): Column[] {
    const { columns } = this.#models.info(name);
    return [key].flat().map((property) => columns.get(property)!);
  }

  #split(name: string, row: Row): Parts {
    checkRow(name, row);

    const own = { ...row };
    const nested = Object.entries(row).flatMap(([key, given]) => {
      const relation = this.#models.relation(name, key);
      const column = this.#models.info(name).columns.get(key);
      const isValue = column !== undefined && (column.kind === "json" || !isPlainObject(given));
      if (relation === undefined || isValue) return [];

      delete own[key];
      if (given === undefined || given === null) return [];
      if (relation.kind === "one") return [{ relation, rows: [given as Row] }];
      if (Array.isArray(given)) return [{ relation, rows: given as Row[] }];
      throw new DatabaseError("bad_query", `The rows of ${name}.${key} must be an array`);
    });
    return { own, nested };
  }

  async #insertTree(name: string, { own, nested }: Parts, depth: number): Promise<Row> {
    const info = this.#models.info(name);
    const parents = nested.filter(({ relation }) =>
      refersToTarget(info, relation, this.#models.info(relation.to))
    );
    for (const { relation: { to, from, target }, rows } of parents) {
      const [parent] = await this.insert(to, rows, depth);
      own = withKey(own, this.#columns(name, from), parent!, this.#columns(to, target));
    }

    const stored = await this.#insertPlain(name, [own]).firstOrThrow();
    for (const entry of nested) {
      if (!parents.includes(entry)) {
        await this.#insertChildren(name, stored, entry.relation, entry.rows, depth);
      }
    }
    return stored;
  }

  async #insertChildren(
    name: string,
    parent: Row,
    { to, from, target, through }: Relation,
    rows: readonly Row[],
    depth: number,
  ): Promise<void> {
    for (const row of rows) checkRow(to, row);
    const [parentKey, childKey] = [this.#columns(name, from), this.#columns(to, target)];
    if (through === undefined) {
      await this.insert(to, rows.map((row) => withKey(row, childKey, parent, parentKey)), depth);
      return;
    }

    const link = withKey({}, this.#columns(through.table, through.from), parent, parentKey);
    const linkKey = this.#columns(through.table, through.to);
    const children = await this.insert(to, rows, depth);
    const links = children.map((child) => withKey(link, linkKey, child, childKey));
    await this.#insertPlain(through.table, links).find();
  }
}
