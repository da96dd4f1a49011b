import { checkOptions, pickOptions } from "../_internal/options.ts";
import { conditionOf, refuseExtra } from "./expressions/condition_checks.ts";
import type { DeadlineOptions } from "./base/deadline.ts";
import { bounded, DETACHED, type Executor } from "./execution/executor.ts";
import { fieldsOf } from "./statements/mapper.ts";
import { NestedInsert } from "./statements/nested_insert.ts";
import { BAD_QUERY, DEADLINE_RULES } from "./base/options.ts";
import { requireRow } from "./statements/outcome.ts";
import { readTogether } from "./statements/read_together.ts";
import { type Key, ParentKeys, unmapped } from "./statements/relation_keys.ts";
import { RelationLink, type Values } from "./statements/relation_link.ts";
import { pairedInSql } from "./statements/relation_mappings.ts";
import {
  type AnyOptions,
  asked,
  checkDepth,
  FIND_RULES,
  type RelationRead,
} from "./statements/relation_options.ts";
import { attachCounts, attachRows, requireRelated } from "./statements/relation_rows.ts";
import { Column } from "./column.ts";
import type { Dialect } from "./dialect.ts";
import { DatabaseError } from "./errors.ts";
import { and, coalesce, eq, not } from "./expressions.ts";
import type { Page, PageOptions } from "./paging/page.ts";
import { Planner } from "./plans/planner.ts";
import { PreparedFind } from "./plans/prepared_find.ts";
import { type Scope, Select } from "./query.ts";
import { unnamedStatement } from "./select/select_parts.ts";
import { Sql, sql } from "./sql.ts";
import { type InferSelect, primaryKeyOf, TABLE, type TableBase, type TableInfo } from "./table.ts";
import type { Relation, RelationKey, RelationMap, TableMap } from "./relations.ts";
import type {
  Closed,
  FindOptions,
  FindPageOptions,
  Include,
  Loaded,
  LoadedRelations,
  NestedRow,
  PrepareFindOptions,
  RelationNames,
  Spelt,
  TargetOf,
} from "./relation_types.ts";

export { PreparedFind };

const NO_VALUES: Values = {};
/** One deadline covers a query and all of its relations. */
const ROOT_RULES = /* @__PURE__ */ Object.assign({}, FIND_RULES, DEADLINE_RULES);

type AnyRow = Record<string, unknown>;

type Resolved = Relation & { readonly link: RelationLink };

/** The names of the relations that options read or count. */
function followed(options: AnyOptions): string[] {
  const names: string[] = [];
  for (const option of [options.with, options.count]) {
    if (option === undefined) continue;
    for (const [name] of asked(option)) names.push(name);
  }
  return names;
}

/** Rows whose relation is read together. */
interface Batch {
  readonly name: string;
  readonly relation: string;
  readonly options: unknown;
  readonly parents: AnyRow[];
  done: Promise<void>;
}

/**
 * Tables with the relations between them.
 *
 * A relation takes at most one statement for every 5,000 parent rows, and no row is duplicated.
 * {@linkcode Schema.find} plans each form of query once, and reads relations in their parents'
 * statement where that gives the same result.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { desc, integer, many, memory, one, Schema, table, text } from "@groundwork/std/orm";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
 * const posts = table("posts", {
 *   id: integer().primaryKey(),
 *   authorId: integer().notNull().references(() => users.id),
 * });
 * const schema = new Schema({ users, posts }, {
 *   users: { posts: many("posts", { from: "id", to: "authorId" }) },
 *   posts: { author: one("users", { from: "authorId", to: "id" }) },
 * });
 *
 * await using db = memory();
 * await db.createTables(users);
 * await db.createTables(posts);
 * await db.insert(users).values([{ name: "Ada" }, { name: "Bob" }]).run();
 * await db.insert(posts).values([{ authorId: 1 }, { authorId: 1 }]).run();
 * const found = await schema.find(db, "users", {
 *   with: { posts: { orderBy: [desc(posts.id)], limit: 1 } },
 * });
 * assertEquals(found, [
 *   { id: 1, name: "Ada", posts: [{ id: 2, authorId: 1 }] },
 *   { id: 2, name: "Bob", posts: [] },
 * ]);
 * ```
 *
 * @category Start here
 */
export class Schema<T extends TableMap, const R extends RelationMap<T>> {
  readonly #tables: ReadonlyMap<string, TableBase>;
  readonly #relations: ReadonlyMap<string, ReadonlyMap<string, Resolved>>;
  /** What {@linkcode related} has been asked for and has not begun to read. */
  readonly #waiting = new WeakMap<Executor, Batch[]>();
  readonly #planner = new Planner({
    table: (name) => this.#table(name),
    relation: (name, key) => this.#relation(name, key),
    fields: (name, options, dialect) => this.#fields(name, options, dialect),
    readAll: (session, name, options, values) => this.#readAll(session, name, options, values),
    readRelation: (session, read, keys, values) => this.#readRelation(session, read, keys, values),
  });

  /**
   * Checks and keeps the relations.
   *
   * @throws {DatabaseError} With code `bad_query` if a relation names a table or a property that
   * does not exist.
   */
  constructor(tables: T, relations: R) {
    this.#tables = new Map(Object.entries(tables));
    const all = new Map<string, ReadonlyMap<string, Resolved>>();
    for (const [name, own] of Object.entries(relations)) {
      const map = new Map<string, Resolved>();
      for (const [key, relation] of Object.entries((own ?? {}) as Record<string, Relation>)) {
        map.set(key, { ...relation, link: this.#resolve(name, relation) });
      }
      all.set(name, map);
    }
    this.#relations = all;
  }

  #resolve(name: string, { from, to, target, through }: Relation): RelationLink {
    const columns = (table: string, key: RelationKey, other: RelationKey) => {
      const keys = [key].flat();
      if (keys.length === 0 || keys.length !== [other].flat().length) {
        throw new DatabaseError("bad_query", `The keys between ${name} and ${to} differ in length`);
      }
      return keys.map((one) => this.#column(table, one));
    };
    columns(name, from, through?.from ?? target);
    const here = new ParentKeys(this.#table(name), [from].flat());
    const there = columns(to, target, through?.to ?? from);
    if (through === undefined) return new RelationLink(here, this.#table(to), there);
    const links = columns(through.table, through.to, target);
    const matches = links.map((one, at) => eq(unmapped(one), unmapped(there[at]!)));
    const on = pairedInSql(and(...matches), links, there);
    const keys = columns(through.table, through.from, from);
    return new RelationLink(here, this.#table(to), keys, { table: this.#table(through.table), on });
  }

  /**
   * The condition that a row has a related row, or one that meets a condition.
   *
   * @example
   * ```ts
   * import { integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const where = schema.some("people", "staff");
   * assertEquals(await schema.find(db, "people", { columns: ["id"], where }), [{ id: 1 }]);
   * ```
   */
  some<K extends keyof T & string>(
    name: K,
    relation: RelationNames<R, K>,
    where?: Sql,
  ): Sql<boolean> {
    refuseExtra("some", arguments, 3);
    return this.#relation(name, relation).link.exists(DETACHED, where);
  }

  /**
   * The condition that a row has no related row, or none that meets a condition.
   *
   * @example
   * ```ts
   * import { integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const where = schema.none("people", "staff");
   * assertEquals(await schema.find(db, "people", { columns: ["id"], where }), [{ id: 2 }]);
   * ```
   */
  none<K extends keyof T & string>(
    name: K,
    relation: RelationNames<R, K>,
    where?: Sql,
  ): Sql<boolean> {
    refuseExtra("none", arguments, 3);
    return not(this.some(name, relation, where));
  }

  /**
   * The condition that all related rows meet a condition; it holds where there are none.
   *
   * @example
   * ```ts
   * import { gt, integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const where = schema.every("people", "staff", gt(people.id, 2));
   * assertEquals(await schema.find(db, "people", { columns: ["id"], where }), [{ id: 2 }]);
   * ```
   */
  every<K extends keyof T & string>(
    name: K,
    relation: RelationNames<R, K>,
    where: Sql,
  ): Sql<boolean> {
    refuseExtra("every", arguments, 3);
    return this.none(
      name,
      relation,
      not(coalesce(conditionOf(where, "every()").reads("boolean"), false)),
    );
  }

  /**
   * A value of a row's related row, to order or filter by; null where there is none. For a to-many
   * relation, use an aggregate such as `count()`.
   *
   * @example
   * ```ts
   * import { count, integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const size = schema.field("people", "staff", count());
   * const result = await db.select({ size }).from(people).orderBy(people.id).first();
   * assertEquals(result, { size: 1 });
   * ```
   */
  field<K extends keyof T & string, V>(
    name: K,
    relation: RelationNames<R, K>,
    expression: Sql<V>,
  ): Sql<V | null> {
    refuseExtra("field", arguments, 3);
    const { kind, link } = this.#relation(name, relation);
    if (kind === "many" && expression instanceof Column) {
      throw new DatabaseError("bad_query", `${name}.${relation} has many rows: use an aggregate`);
    }
    return link.field(DETACHED, expression);
  }

  /**
   * Reads rows of a table with its relations.
   *
   * @example
   * ```ts
   * import { integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const rows = await schema.find(db, "people", { with: { staff: true }, orderBy: [people.id] });
   * assertEquals(rows.map(({ staff }) => staff.length), [1, 0]);
   * ```
   */
  async find<K extends keyof T & string, const O extends FindOptions<T, R, K> & DeadlineOptions>(
    session: Executor,
    name: K,
    options?: Spelt<O, FindOptions<T, R, K> & DeadlineOptions>,
  ): Promise<Loaded<T, R, K, O>[]> {
    const given = (options === undefined ? {} : options) as AnyOptions & DeadlineOptions;
    checkOptions(`a query of ${name}`, given, ROOT_RULES, BAD_QUERY);
    const { signal, timeoutMs } = given;
    const deadline = (signal ?? timeoutMs) === undefined ? undefined : { signal, timeoutMs };
    const request = this.#planner.request(session, name, given);
    return await this.#planner.read(request, NO_VALUES, deadline) as Loaded<T, R, K, O>[];
  }

  /**
   * Prepares a {@linkcode Schema.find} for repeated use, with named placeholders open. They may stand
   * in any condition, order or computed property, and for the outermost `limit` and `offset`.
   *
   * @throws {DatabaseError} With code `bad_query` if an option, a table, a property or a relation
   * is unknown.
   *
   * @example
   * ```ts
   * import { eq, integer, many, open, placeholder, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const where = eq(people.id, placeholder<number>("id"));
   * const byId = schema.prepare(db, "people", { where, with: { staff: true } });
   * assertEquals((await byId.first({ id: 1 }))?.staff, [{ id: 2, bossId: 1 }]);
   * ```
   */
  prepare<K extends keyof T & string, const O extends PrepareFindOptions<T, R, K>>(
    session: Executor,
    name: K,
    options?: Spelt<O, PrepareFindOptions<T, R, K>>,
  ): PreparedFind<Loaded<T, R, K, O>> {
    const given = (options === undefined ? {} : options) as AnyOptions;
    const request = this.#planner.request(
      session,
      name,
      this.#copied(name, given, session.dialect, 1),
    );
    const read = (values: Values, deadline: DeadlineOptions | undefined) =>
      this.#planner.read(request, values, deadline) as Promise<Loaded<T, R, K, O>[]>;
    return new PreparedFind(read, this.#info(name).name);
  }

  /** Checks the options of every level, and copies them so that later changes have no effect. */
  #copied(name: string, given: AnyOptions, dialect: Dialect, depth: number): AnyOptions {
    this.#fields(name, given, dialect);
    const relations = asked(given.with).map(([key, wanted]) => {
      checkDepth(depth);
      const { to } = this.#relation(name, key);
      return [
        key,
        this.#copied(to, wanted === true ? {} : wanted as AnyOptions, dialect, depth + 1),
      ];
    });

    const { orderBy, columns, omit, count, computed } = given;
    return {
      ...pickOptions(given, FIND_RULES),
      ...orderBy && { orderBy: [...orderBy] },
      ...columns && { columns: [...columns] },
      ...omit && { omit: [...omit] },
      ...count && { count: { ...count } },
      ...computed && { computed: { ...computed } },
      with: Object.fromEntries(relations),
    };
  }

  /** Reads without a plan: one statement for the rows, and one for each relation. */
  async #readAll(
    session: Executor,
    name: string,
    options: AnyOptions,
    values: Values,
  ): Promise<AnyRow[]> {
    const wanted = pickOptions(options, FIND_RULES);
    let query = this.#select(session, name, wanted);
    if (wanted.limit !== undefined) query = query.limit(wanted.limit);
    if (wanted.offset !== undefined) query = query.offset(wanted.offset);
    const rows = await query.prepare().find(values) as AnyRow[];
    await this.#include(session, name, rows, wanted, 1, values);
    return rows;
  }

  /**
   * Reads one page of a table's rows with their relations, as {@linkcode Select.page} does.
   *
   * @throws {DatabaseError} With code `bad_value` if a cursor is damaged or belongs to another order.
   *
   * @example
   * ```ts
   * import { integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const options = { orderBy: [people.id], limit: 1 };
   * const { next } = await schema.page(db, "people", options);
   * const { rows } = await schema.page(db, "people", { ...options, after: next });
   * assertEquals(rows, [{ id: 2, bossId: 1 }]);
   * ```
   */
  async page<K extends keyof T & string, const O extends FindPageOptions<T, R, K>>(
    session: Executor,
    name: K,
    options: Spelt<O, FindPageOptions<T, R, K>>,
  ): Promise<Page<Loaded<T, R, K, O>>> {
    const given = { ...options } as AnyOptions & PageOptions;
    const { limit, after, before, key, signal, timeoutMs, ...wanted } = given;
    session = bounded(session, { signal, timeoutMs });
    if (wanted.offset !== undefined) {
      throw new DatabaseError("bad_query", "A page takes a cursor, not an offset");
    }
    const page = await this.#select(session, name, wanted).page({ limit, after, before, key });
    await this.#include(session, name, page.rows as AnyRow[], wanted, 1, NO_VALUES);
    return page as Page<Loaded<T, R, K, O>>;
  }

  #select(session: Executor, name: string, wanted: AnyOptions): Select<unknown, Scope, boolean> {
    const fields = this.#fields(name, wanted, session.dialect);
    const deleted = wanted.withDeleted === true;
    const query = new Select(session, { fields, deleted }).from(this.#table(name)).where(
      wanted.where,
    );
    return wanted.orderBy ? query.orderBy(...wanted.orderBy) : query;
  }

  /**
   * Reads the first row with its relations; `undefined` where there is none.
   *
   * @example
   * ```ts
   * import { eq, integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const where = eq(people.id, 1);
   * const boss = await schema.first(db, "people", { where, with: { staff: true } });
   * assertEquals(boss?.staff, [{ id: 2, bossId: 1 }]);
   * ```
   */
  async first<K extends keyof T & string, const O extends FindOptions<T, R, K> & DeadlineOptions>(
    session: Executor,
    name: K,
    options?: Spelt<O, FindOptions<T, R, K> & DeadlineOptions>,
  ): Promise<Loaded<T, R, K, O> | undefined> {
    return (await this.find<K, O>(session, name, { ...options, limit: 1 } as O))[0];
  }

  /**
   * Reads the first row, which must exist, with its relations.
   *
   * @throws {DatabaseError} With code `not_found` if there is no row.
   *
   * @example
   * ```ts
   * import { eq, integer, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values({ id: 1 }).run();
   *
   * const schema = new Schema({ users }, {});
   * assertEquals(await schema.firstOrThrow(db, "users", { where: eq(users.id, 1) }), { id: 1 });
   * ```
   */
  async firstOrThrow<
    K extends keyof T & string,
    const O extends FindOptions<T, R, K> & DeadlineOptions,
  >(
    session: Executor,
    name: K,
    options?: Spelt<O, FindOptions<T, R, K> & DeadlineOptions>,
  ): Promise<Loaded<T, R, K, O>> {
    return requireRow(await this.first<K, O>(session, name, options), this.#info(name).name);
  }

  /**
   * Reads the relations of rows that a program has already, and puts them into the rows.
   *
   * @example
   * ```ts
   * import { integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   * await db.insert(people).values([{ bossId: null }, { bossId: 1 }]).run();
   *
   * const [boss] = await schema.load(db, "people", [{ id: 1, bossId: null }], { staff: true });
   * assertEquals(boss?.staff, [{ id: 2, bossId: 1 }]);
   * ```
   */
  async load<K extends keyof T & string, const W extends Include<T, R, K>>(
    session: Executor,
    name: K,
    rows: readonly InferSelect<T[K]>[],
    include: Spelt<W, Include<T, R, K> & Closed>,
    deadline?: DeadlineOptions,
  ): Promise<Loaded<T, R, K, { with: W }>[]> {
    const list = rows as unknown as AnyRow[];
    session = bounded(session, deadline);
    await this.#include(session, name, list, { with: include }, 1, NO_VALUES, true);
    return list as unknown as Loaded<T, R, K, { with: W }>[];
  }

  /**
   * Reads one relation of one row, without changing the row. Calls for the same relation before
   * your next `await` are batched into one statement. A call with a `deadline` is read by itself.
   */
  async related<
    K extends keyof T & string,
    P extends RelationNames<R, K>,
    const O extends true | FindOptions<T, R, TargetOf<R, K, P>> = true,
  >(
    session: Executor,
    name: K,
    row: InferSelect<T[K]>,
    relation: P,
    options?: Spelt<O, true | FindOptions<T, R, TargetOf<R, K, P>>>,
    deadline?: DeadlineOptions,
  ): Promise<LoadedRelations<T, R, K, { readonly [Q in P]: O }>[P]> {
    const { from } = this.#relation(name, relation).link;
    // Only what the relation needs: the caller's row must not get a property more.
    const needed = [...from.properties, ...primaryKeyOf(this.#info(name)).map(({ key }) => key)];
    const parent: AnyRow = Object.fromEntries(needed.map((key) => [key, (row as AnyRow)[key]]));
    session = bounded(session, deadline);
    await this.#join(session, name, relation, parent, options === undefined ? true : options);
    return parent[relation] as LoadedRelations<T, R, K, { readonly [Q in P]: O }>[P];
  }

  /**
   * Inserts a row and the new rows of its relations in one transaction, and fills in the keys
   * between them. Returns the row without its relations. A name that a column and a relation share
   * means the column.
   *
   * @example
   * ```ts
   * import { integer, many, open, Schema, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const people = table("people", { id: integer().primaryKey(), bossId: integer() });
   * const schema = new Schema({ people }, {
   *   people: { staff: many("people", { from: "id", to: "bossId" }) },
   * });
   * await using db = open("sqlite::memory:");
   * await db.createTables(people);
   *
   * const boss = await schema.insert(db, "people", { staff: [{ id: 7 }] });
   * assertEquals(await schema.related(db, "people", boss, "staff"), [{ id: 7, bossId: 1 }]);
   * ```
   */
  insert<K extends keyof T & string>(
    session: Executor,
    name: K,
    row: NestedRow<T, R, K>,
    deadline?: DeadlineOptions,
  ): Promise<InferSelect<T[K]>> {
    const models = {
      info: (table: string) => this.#info(table),
      relation: (table: string, key: string) => this.#relations.get(table)?.get(key),
    };
    return session.atomic(async (inner) => {
      const [stored] = await new NestedInsert(models, inner).insert(name, [row as AnyRow], 1);
      return stored as InferSelect<T[K]>;
    }, deadline);
  }

  /** Puts a row into the batch that is read next. */
  #join(
    session: Executor,
    name: string,
    relation: string,
    parent: AnyRow,
    options: unknown,
  ): Promise<void> {
    const waiting = this.#waiting.get(session) ?? [];
    this.#waiting.set(session, waiting);
    const open = waiting.find((batch) =>
      batch.name === name && batch.relation === relation && batch.options === options
    );
    if (open !== undefined) {
      open.parents.push(parent);
      return open.done;
    }
    const parents = [parent];
    const run = async () => {
      await Promise.resolve();
      waiting.splice(waiting.indexOf(batch), 1);
      const wanted = { with: { [relation]: options } };
      await this.#include(session, name, parents, wanted, 1, NO_VALUES, true);
    };
    const batch: Batch = { name, relation, options, parents, done: Promise.resolve() };
    waiting.push(batch);
    return batch.done = run();
  }

  #table(name: string): TableBase {
    const table = this.#tables.get(name);
    if (table === undefined) throw new DatabaseError("bad_query", `There is no table ${name}`);
    return table;
  }

  #info(name: string): TableInfo {
    return this.#table(name)[TABLE];
  }

  #column(name: string, key: string): Column {
    const column = this.#info(name).columns.get(key);
    if (column === undefined) {
      throw new DatabaseError("bad_query", `Table ${name} has no property ${key}`);
    }
    return column;
  }

  #relation(name: string, key: string): Resolved {
    const relation = this.#relations.get(name)?.get(key);
    if (relation !== undefined) return relation;
    throw new DatabaseError("bad_query", `Table ${name} has no relation ${key}`);
  }

  /** The chosen columns, the computed fields and the keys that relations need; `undefined` for whole rows. */
  #fields(name: string, options: AnyOptions, dialect: Dialect): Record<string, Sql> | undefined {
    options = checkOptions(`a query of ${name}`, options, FIND_RULES, BAD_QUERY);
    const computed = options.computed && this.#computed(name, options.computed);
    const keys = this.#chosenKeys(name, options);
    const helpers = this.#helpers(name, options, dialect);
    if (keys === undefined && computed === undefined && helpers.length === 0) return undefined;

    const chosen = keys?.map((key) => [key, this.#column(name, key)]) ?? this.#info(name).columns;
    return Object.fromEntries([...chosen, ...Object.entries(computed ?? {}), ...helpers]);
  }

  /** The properties that `columns` and `omit` leave; `undefined` for all. */
  #chosenKeys(name: string, { columns, omit }: AnyOptions): readonly string[] | undefined {
    if (omit === undefined) return columns;

    // A misspelt name must fail, or the column that it was meant to hide would be read.
    const omitted = omit.map((key) => this.#column(name, key).key);
    return (columns ?? [...this.#info(name).columns.keys()]).filter((key) =>
      !omitted.includes(key)
    );
  }

  /** The fields that relations need, but that were not chosen. */
  #helpers(name: string, options: AnyOptions, dialect: Dialect): [string, Sql][] {
    const chosen = this.#chosenKeys(name, options);
    const { columns } = this.#info(name);
    const helpers: [string, Sql][] = [];
    for (const relation of followed(options)) {
      for (const field of this.#relation(name, relation).link.from.fields(dialect)) {
        if (!(chosen?.includes(field[0]) ?? columns.has(field[0]))) helpers.push(field);
      }
    }
    return helpers;
  }

  #computed(name: string, given: Readonly<Record<string, unknown>>): Record<string, Sql> {
    for (const [key, expression] of Object.entries(given)) {
      const refuse = (reason: string) => {
        throw new DatabaseError("bad_query", `Cannot compute ${name}.${key}: ${reason}`);
      };
      if (!(expression instanceof Sql)) refuse("it is not an expression, such as sql`…`");
      const isTaken = this.#info(name).columns.has(key) || this.#relations.get(name)?.has(key);
      if (isTaken || key === "_count") refuse("a column, a relation or the counts have that name");
    }
    return given as Record<string, Sql>;
  }

  /** Where PostgreSQL refuses an aggregate beside columns, SQLite returns one row for all. */
  async #refuseAggregates(
    session: Executor,
    name: string,
    computed: AnyRow,
    values: Values,
  ): Promise<void> {
    if (session.dialect.name !== "sqlite" || Object.keys(computed).length === 0) return;

    // Only an aggregate makes a row of none.
    const none = new Select(session, { fields: computed as Record<string, Sql> })
      .from(this.#table(name)).where(sql`1 = 0`);
    const statement = unnamedStatement(none).prepare(session.dialect).bind(values);
    if ((await session.execute(statement, true, true)).rows.length === 0) return;
    throw new DatabaseError(
      "bad_query",
      `Cannot compute an aggregate for each row of ${name}: use count, schema.field() or over()`,
    );
  }

  /** Adds relations and counts to rows. `areGiven` says that the program passed the rows. */
  async #include(
    session: Executor,
    name: string,
    rows: readonly AnyRow[],
    options: AnyOptions,
    depth: number,
    values: Values,
    areGiven = false,
  ): Promise<void> {
    if (options.computed) await this.#refuseAggregates(session, name, options.computed, values);
    const keys = await this.#takeKeys(session, name, rows, options, areGiven);
    const relations = asked(options.with).map(([key, wanted]) => async () => {
      checkDepth(depth);
      const given = wanted === true ? {} : wanted as AnyOptions;
      const step = { name, relation: key, parent: options, given, depth };
      const groups = await this.#readRelation(session, step, keys.get(key)!, values);
      return () => attachRows(rows, key, this.#relation(name, key).kind, groups);
    });
    const counts = asked(options.count).map(([key, wanted]) => async () => {
      const where = wanted === true ? undefined : conditionOf(wanted, "A count");
      const counted = { ...where && { where }, withDeleted: options.withDeleted };
      const { link } = this.#relation(name, key);
      const totals = await link.count(session, keys.get(key)!, counted, values);
      return () => attachCounts(rows, key, totals);
    });

    // The order of a row's properties must not depend on which response comes first.
    for (const attach of await readTogether(session.dialect, [...relations, ...counts])) attach();
  }

  /** The related rows of each parent, with their own relations. */
  async #readRelation(
    session: Executor,
    { name, relation, parent, given, depth }: RelationRead,
    keys: readonly (Key | undefined)[],
    values: Values,
  ): Promise<AnyRow[][]> {
    const { to, link, required } = this.#relation(name, relation);
    const fields = this.#fields(to, given, session.dialect) ?? fieldsOf(this.#info(to));
    const inner = { ...given, withDeleted: given.withDeleted ?? parent.withDeleted };
    const groups = await link.read(session, keys, fields, inner, values);
    if (required) requireRelated(groups, name, relation);
    if (inner.with || inner.count || inner.computed) {
      await this.#include(session, to, [...new Set(groups)].flat(), inner, depth + 1, values);
    }
    return groups;
  }

  /** The rows' keys for each relation. The fields that were read only for them are removed. */
  async #takeKeys(
    session: Executor,
    name: string,
    rows: readonly AnyRow[],
    options: AnyOptions,
    areGiven: boolean,
  ): Promise<Map<string, (Key | undefined)[]>> {
    const { dialect } = session;
    const keys = new Map<string, (Key | undefined)[]>();
    for (const key of followed(options)) {
      const { from } = this.#relation(name, key).link;
      keys.set(key, areGiven ? await from.ofGiven(session, rows) : from.of(rows, dialect));
    }
    if (areGiven) return keys;

    // Last first, and before the rows get their relations: V8 then keeps their fast layout.
    for (const [key] of this.#helpers(name, options, dialect).toReversed()) {
      for (const row of rows) delete row[key];
    }
    return keys;
  }
}
