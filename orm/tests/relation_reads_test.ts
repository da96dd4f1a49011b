// @ts-nocheck: tests need no type annotations
/** The tables that the read of a relation touches, and the rows that it receives. */
import { assertEquals } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { until } from "../../_internal/testing/until.ts";
import * as orm from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";

postgresTest("a read waits for a lock on a relation's table, in its one statement", async () => {
  const users = orm.table("users", { id: orm.integer().primaryKey() });
  const notes = orm.table("notes", { id: orm.integer().primaryKey(), author: orm.integer() });
  const schema = new orm.Schema({ users, notes }, {
    users: { notes: orm.many("notes", { from: "id", to: "author" }) },
  });
  const url = await cluster.createDatabase();
  await using owner = orm.open(url);
  await owner.createTables(users, notes);
  await owner.insert(users).values({ id: 1 }).run();

  let statements = 0;
  await using db = orm.open(url, { log: () => statements++ });
  const [read] = await owner.transaction(async (tx) => {
    await tx.run(orm.sql`LOCK TABLE notes`);
    await tx.insert(notes).values({ id: 5, author: 1 }).run();
    const waiting = orm
      .sql`SELECT 1 FROM pg_locks WHERE NOT granted AND relation = 'notes'::regclass`;
    const read = schema.find(db, "users", { with: { notes: true }, limit: 1 });
    await until(async () => (await tx.query(waiting)).length > 0);
    return [read];
  });
  assertEquals([await read, statements], [[{ id: 1, notes: [{ id: 5, author: 1 }] }], 1]);
});

postgresTest(
  "a relation without parents needs no right to its table, and no setting for its policy",
  async () => {
    const url = await cluster.createDatabase();
    const role = `role_${crypto.randomUUID().slice(0, 8)}`;
    await using owner = orm.open(url);
    await owner.script(`CREATE ROLE ${role};
      CREATE TABLE users (id int PRIMARY KEY);
      CREATE TABLE denied (id int PRIMARY KEY);
      CREATE TABLE guarded (id int PRIMARY KEY);
      GRANT SELECT ON users, guarded TO ${role};
      ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON guarded USING (id = current_setting('app.user')::int)`);

    await using db = orm.open(url, { postgres: { settings: { role } } });
    const tableOf = (name) => orm.table(name, { id: orm.integer().primaryKey() });
    const results = [];
    for (const name of ["denied", "guarded", "missing"]) {
      const keys = { from: "id", to: "id" };
      const schema = new orm.Schema({ users: tableOf("users"), other: tableOf(name) }, {
        users: { one: orm.one("other", keys), many: orm.many("other", keys) },
      });
      results.push(await schema.find(db, "users", { with: { one: true, many: true } }));
    }
    assertEquals(results, [[], [], []]);
  },
);

const TERMS = "The terms of the shop";

const SHOP_ROWS = `INSERT INTO shops VALUES (1, '${TERMS}');
  INSERT INTO notices VALUES (1, 1, '${TERMS}');
  INSERT INTO orders VALUES (1, 1, 1), (2, 1, 1), (3, 1, 1);
  INSERT INTO lines VALUES (1, 1), (2, 2), (3, 3);
  INSERT INTO buyers VALUES (1);
  INSERT INTO links VALUES (1, 1), (2, 1), (3, 1)`;

/** Returns the rows that the driver gives during a read. */
async function receivedDuring(read) {
  const { prototype } = orm.Database;
  const { send } = prototype;
  const received = [];
  prototype.send = async function (...given) {
    const result = await send.apply(this, given);
    received.push(...result.rows);
    return result;
  };

  try {
    await read();
    return received;
  } finally {
    prototype.send = send;
  }
}

/** Counts how often a text that three orders share is received, for each way to reach it. */
async function copiesOfShared(url) {
  const { integer, many, manyThrough, one, table, text } = orm;
  const id = () => integer().primaryKey();
  const tables = {
    shops: table("shops", { id: id(), terms: text() }),
    notices: table("notices", { id: id(), shop: integer().unique(), body: text() }),
    orders: table("orders", { id: id(), shopId: integer(), buyerId: integer() }),
    lines: table("lines", { id: id(), orderId: integer() }),
    buyers: table("buyers", { id: id() }),
    links: table("links", { orderId: integer(), shopId: integer() }),
  };
  const through = { through: "links", throughFrom: "orderId", throughTo: "shopId" };
  const schema = new orm.Schema(tables, {
    shops: {
      notice: one("notices", { from: "id", to: "shop" }),
      notices: many("notices", { from: "id", to: "shop" }),
      orders: many("orders", { from: "id", to: "shopId" }),
    },
    orders: {
      shop: one("shops", { from: "shopId", to: "id" }),
      notices: many("notices", { from: "shopId", to: "shop" }),
      shops: manyThrough("shops", { from: "id", to: "id", ...through }),
    },
    lines: { order: one("orders", { from: "id", to: "id" }) },
    buyers: { orders: many("orders", { from: "id", to: "buyerId" }) },
  });
  await using db = orm.open(url);
  await db.createTables(...Object.values(tables));
  await db.script(SHOP_ROWS);

  const withShop = { with: { shop: true } };
  const shopWith = (below) => ({ columns: ["id"], orderBy: [tables.shops.id], with: below });
  const reads = {
    "to one": ["orders", withShop],
    "in a page": ["orders", { ...withShop, limit: 2 }],
    "below a join": ["lines", { with: { order: withShop } }],
    "below a list": ["buyers", { limit: 1, with: { orders: withShop } }],
    "below a shared row": ["orders", {
      with: { shop: { omit: ["terms"], with: { notice: true } } },
    }],
    "a list below a shared row": ["orders", { with: { shop: shopWith({ notices: true }) } }],
    "a list on a shared key": ["orders", { with: { notices: true } }],
    "below many to many": ["orders", { with: { shops: shopWith({ notice: true }) } }],
    "a parent": ["shops", { with: { orders: true } }],
  };

  const repeated = [];
  for (const [title, [name, options]] of Object.entries(reads)) {
    const rows = await receivedDuring(() => schema.find(db, name, options));
    const copies = rows.flat().filter((cell) => cell === TERMS).length;
    if (copies !== 1) repeated.push(`${title}: ${copies}`);
  }
  return repeated;
}

for (const url of ["sqlite::memory:", "engine::memory:"]) {
  Deno.test(`a shared row is received once from ${url}`, async () => {
    assertEquals(await copiesOfShared(url), []);
  });
}

postgresTest("a shared row is received once from PostgreSQL", async () => {
  assertEquals(await copiesOfShared(await cluster.createDatabase()), []);
});

postgresTest("narrow rows are not received with the width of another table", async () => {
  const names = Array.from({ length: 100 }, (_, at) => `c${at}`);
  const columns = Object.fromEntries(names.map((name) => [name, orm.integer()]));
  const wide = orm.table("wide", { id: orm.integer().primaryKey(), ...columns });
  const narrow = orm.table("narrow", { id: orm.integer() });
  const keys = { from: "id", to: "id" };
  const schema = new orm.Schema({ wide, narrow }, {
    wide: { others: orm.many("narrow", keys) },
    narrow: { others: orm.many("wide", keys) },
  });
  await using db = orm.open(await cluster.createDatabase());
  await db.createTables(wide, narrow);
  await db.script("INSERT INTO wide (id) VALUES (1); INSERT INTO narrow VALUES (1), (1), (1)");

  const wideRows = [];
  for (const name of ["wide", "narrow"]) {
    const rows = await receivedDuring(() => schema.find(db, name, { with: { others: true } }));
    wideRows.push(rows.filter((row) => row.length > names.length).length);
  }
  assertEquals(wideRows, [1, 1]);
});
