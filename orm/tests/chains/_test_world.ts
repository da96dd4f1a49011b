// @ts-nocheck: tests need no type annotations
/** The tables, handles and hooks that chains run on, each with its plain model. */
import * as orm from "../../mod.ts";

const { integer, table, text, timestamp } = orm;
const per = (factor) => integer().scaled(factor);

export const docs = table("docs", {
  tenant: text().notNull(),
  id: integer().notNull(),
  shop: text(),
  n: integer(),
  price: per(100),
  fee: per(1_000),
  version: integer().notNull().default(1),
  deletedAt: timestamp(),
}, (t) => ({ primaryKey: [t.tenant, t.id], softDelete: t.deletedAt, version: t.version }));

export const tags = table("tags", {
  tenant: text().notNull(),
  n: integer(),
  deletedAt: timestamp(),
}, (t) => ({ softDelete: t.deletedAt }));

export const DELETED = new Date(0);
export const SHOPS = ["a", "b", "c"];
/** Quarters are exact as doubles, so JavaScript's sums need no tolerance. */
export const AMOUNTS = [0.25, 1.5, 2, 19.75];
const TENANTS = ["red", "blue"];

const BUILDERS = ["Select", "PreparedQuery", "Insert", "Update", "Delete", "PreparedChange"];
const PROTECTED = ["constructor", "execute", "returnsRows", "next", "withSource"];

/** Every public method of the builders, as `Class.method`. */
export function allMethods() {
  const methods = new Set();
  for (const name of BUILDERS) {
    for (let at = orm[name].prototype; at !== Object.prototype; at = Object.getPrototypeOf(at)) {
      for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
        if (typeof value === "function" && !PROTECTED.includes(key)) methods.add(`${name}.${key}`);
      }
    }
  }
  return [...methods];
}

/** Draws a row of `docs`. */
export function drawDoc(random, tenant, id) {
  return {
    tenant,
    id,
    shop: random.pick(SHOPS),
    n: random.pick([1, 2, 3, null]),
    price: random.pick(AMOUNTS),
    fee: random.pick(AMOUNTS),
  };
}

/** Databases with two tenants. A handle has a `session`, and the `tenants` whose rows it sees. */
export class World {
  /** The methods that were called. */
  called = new Set();
  deleteHookRuns = 0;
  #removers = [];

  /** Each store is a database, with the tenants that it holds. */
  constructor(stores, handles) {
    this.stores = stores;
    this.handles = handles;
    this.isSqlite = stores[0].session.dialect.name === "sqlite";
  }

  /** SQLite has no policies, so each tenant has a database. */
  static async onSqlite(...databases) {
    for (const db of databases) await db.createTables(docs, tags);
    const stores = databases.map((session, at) => ({ session, tenants: [TENANTS[at]] }));
    return new World(stores, stores);
  }

  static async onPostgres(db) {
    const role = `role_${crypto.randomUUID().slice(0, 8)}`;
    await db.createTables(docs, tags);
    await db.script(`CREATE ROLE ${role}; GRANT ALL ON docs, tags TO ${role}`);
    for (const name of ["docs", "tags"]) {
      await db.script(`ALTER TABLE ${name} ENABLE ROW LEVEL SECURITY;
        CREATE POLICY own ON ${name} USING (tenant = current_setting('app.tenant'))`);
    }

    const owner = { session: db, tenants: TENANTS };
    const handles = TENANTS.map((tenant) => ({
      // A new handle each time: equal rights count, not the same object.
      get session() {
        return db.actAs({ role, settings: { "app.tenant": tenant } });
      },
      tenants: [tenant],
    }));
    return new World([owner], [owner, ...handles]);
  }

  /** Draws the rows with which each chain starts. */
  async fill(random) {
    const drawRows = (draw) =>
      TENANTS.flatMap((tenant) => [1, 2, 3, 4, 5].map((id) => draw(tenant, id)))
        .map((row) => ({ ...row, deletedAt: random.chance(0.25) ? DELETED : null }));
    this.docs = drawRows((tenant, id) => ({ ...drawDoc(random, tenant, id), version: 1 }));
    this.tags = drawRows((tenant) => ({ tenant, n: random.pick([1, 2, 4, null]) }));
    await this.restore(tags, this.tags);
    await this.restore(docs, this.docs);
  }

  async restore(table, rows) {
    this.useHooks(false);
    for (const { session, tenants } of this.stores) {
      await session.delete(table).hard().all();
      await session.insert(table).values(rows.filter((row) => tenants.includes(row.tenant)));
    }
  }

  /** All rows of `docs` in the databases. */
  async storedDocs() {
    this.useHooks(false);
    const reads = this.stores.map(({ session }) =>
      session.select().from(docs).withDeleted().find()
    );
    return (await Promise.all(reads)).flat();
  }

  /** The hooks mark each shop that is written with `#`, and each that is read with `!`. */
  useHooks(areOn) {
    for (const remove of this.#removers.splice(0)) remove();
    this.deleteHookRuns = 0;
    if (!areOn) return;

    const mark = (rows, sign) => {
      for (const row of rows) if (typeof row.shop === "string") row.shop += sign;
    };
    for (const { session } of this.stores) {
      this.#removers.push(
        session.hook("before", "insert", docs, ({ values }) => mark(values, "#")),
        session.hook("before", "update", docs, ({ values }) => mark(values, "#")),
        session.hook("before", "delete", docs, () => void this.deleteHookRuns++),
        session.hook("after", "select", docs, ({ rows }) => mark(rows, "!")),
      );
    }
  }
}

/** The state of one chain: its draws, its calls, and the reasons for which it may be refused. */
export class Chain {
  calls = [];
  excuses = new Set();
  /** The values of its placeholders. */
  values = {};
  #names = 0;

  constructor(world, random) {
    this.world = world;
    this.random = random;
    this.handle = random.pick(world.handles);
    this.isPrepared = random.chance(0.3);
    this.hasHooks = random.chance(0.4);
    world.useHooks(this.hasHooks);
  }

  call(builder, method, ...args) {
    const name = `${BUILDERS.find((name) => builder instanceof orm[name])}.${method}`;
    this.world.called.add(name);
    this.calls.push(name);
    return builder[method](...args);
  }

  /** Whether to steer clear of a step that is always refused, and so tests little. */
  avoidsRefusal() {
    return this.random.chance(0.8);
  }

  newName() {
    return `x${++this.#names}`;
  }

  /** A value, or in a prepared chain mostly a placeholder for it. */
  argument(value) {
    if (!this.isPrepared || this.random.chance(0.2)) return value;
    const name = this.newName();
    this.values[name] = value;
    return orm.placeholder(name);
  }

  /** The handle of a part of a statement, which is seldom another than the chain's. */
  innerHandle() {
    const handle = this.random.chance(0.15) ? this.random.pick(this.world.handles) : this.handle;
    if (handle !== this.handle) this.excuses.add("another handle");
    return handle;
  }

  /** The model's rows that a handle sees. */
  visible(rows, handle, withDeleted = false) {
    return rows.filter((row) =>
      handle.tenants.includes(row.tenant) && (withDeleted || row.deletedAt === null)
    );
  }

  /** Draws a condition on `shop`, `n` and `amount`, as SQL and as a function of a row. */
  condition({ shop, n, amount }) {
    const { random } = this;
    const kind = random.below(5);
    if (kind === 0) {
      const value = random.pick(SHOPS);
      return [orm.ne(shop, this.argument(value)), (row) => row.shop !== null && row.shop !== value];
    }
    if (kind === 1) return [orm.gt(n, this.argument(1)), (row) => row.n > 1];
    if (kind === 2) return [orm.gt(amount, this.argument(1.75)), (row) => row.amount > 1.75];

    const handle = this.innerHandle();
    const tag = orm.alias(tags, this.newName());
    const numbers = handle.session.select({ n: tag.n }).from(tag);
    const found = this.visible(this.world.tags, handle).map((row) => row.n);
    return [
      kind === 3 ? orm.inArray(n, numbers) : orm.exists(numbers.where(orm.eq(tag.n, n))),
      (row) => row.n !== null && found.includes(row.n),
    ];
  }

  /** Draws an expression on mapped columns of `docs`, as SQL and as a function of a row. */
  amount() {
    if (this.random.chance(0.7)) return [docs.price, (row) => row.price];

    this.excuses.add("mixed mappings");
    return this.random.pick([
      [docs.fee, (row) => row.fee],
      [orm.add(docs.price, docs.fee), (row) => row.price + row.fee],
      [orm.add(docs.price, docs.id), (row) => row.price + row.id],
    ]);
  }
}

/** Rows in a form that does not depend on their order, or on the time of a deletion. */
export function unordered(rows) {
  const plain = (row) => row.deletedAt ? { ...row, deletedAt: DELETED } : row;
  return rows.map((row) => JSON.stringify(Object.entries(plain(row)).sort())).sort();
}
