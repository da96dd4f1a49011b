/** Migrations by an owner who is not a superuser: the rows that they see, views and grants. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as orm from "../../mod.ts";
import { pushSchema } from "../../migrations.ts";
import {
  type Database,
  DatabaseError,
  integer,
  matchesSetting,
  policy,
  raw,
  sql,
  table,
  type TableBase,
  text,
  view,
} from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  type Migration,
} from "../../migrations.ts";
import { postgresTest } from "../../postgres/_test_cluster.ts";
import { EngineDriver, openEngine } from "../../postgres/engine_driver.ts";
import { ownedDatabase } from "./_test_owner.ts";

const productsWith = (more = {}, options: orm.TableOptions = {}) =>
  table("products", { seller: text().notNull(), ...more }, (t) => ({
    forceRowSecurity: true,
    policies: [policy("own", { using: matchesSetting(t.seller, "app.seller") })],
    ...options,
  }));
const BOTH_NAMES = productsWith({ name: text(), title: text() });
const ROWS = "INSERT INTO products (seller, name) VALUES ('a', 'Tea'), ('b', 'Pot')";
const COPY = "UPDATE products SET title = name;";
const IS_FORCED = "SELECT relforcerowsecurity FROM pg_class WHERE relname = 'products'";

async function valuesOf(db: Database, query: string): Promise<unknown[]> {
  return (await db.query<object>(raw(query))).flatMap(Object.values);
}

async function advance(db: Database, history: Migration[], models: TableBase[], renames = {}) {
  history.push((await generateMigration(history, models, "step", renames, db))!);
  await migrateUp(db, history, { allowLoss: true });
}

const COPIES: Record<string, string> = {
  "an update": COPY,
  "a role of its own": `SET LOCAL ROLE plain_owner; ${COPY} RESET ROLE;`,
  "no transaction": `-- no transaction\n${COPY}`,
  "a block without a transaction": `-- no transaction\nDO $$ BEGIN ${COPY} END $$;`,
  "its own commit": `SELECT 1; COMMIT; BEGIN; ${COPY} COMMIT;`,
  "a block with a handler": `DO $$ BEGIN ${COPY} EXCEPTION WHEN OTHERS THEN NULL; END $$;`,
  "a savepoint": `${COPY} SAVEPOINT s; DELETE FROM products; ROLLBACK TO s; RELEASE s;`,
  "a view": "CREATE VIEW v AS TABLE products; UPDATE v SET title = name; DROP VIEW v;",
  "a copy of the table":
    `CREATE TEMP TABLE t ON COMMIT DROP AS TABLE products; DELETE FROM products;
    INSERT INTO products SELECT seller, name, name FROM t;`,
  "a rename": `${COPY} ALTER TABLE products RENAME TO p; ALTER TABLE p RENAME TO products;`,
  "a deferred constraint":
    `ALTER TABLE products ADD CONSTRAINT late UNIQUE (title) INITIALLY DEFERRED;
    UPDATE products SET title = 'same'; ${COPY}`,
};

postgresTest("A migration reaches the rows that forced row-level security hides", async () => {
  await using owned = await ownedDatabase();
  const { db, admin } = owned;
  const history: Migration[] = [];
  await advance(db, history, [BOTH_NAMES]);
  await admin.script(ROWS);
  const titles = () => valuesOf(admin, "SELECT title FROM products ORDER BY seller");

  for (const [way, up] of Object.entries(COPIES)) {
    const all = [...history, { name: "0002_copy", up, down: "UPDATE products SET title = NULL;" }];
    await migrateUp(db, all);
    assertEquals([await titles(), await valuesOf(admin, IS_FORCED)], [["Tea", "Pot"], [true]], way);
    await migrateDown(db, all);
    assertEquals(await titles(), [null, null], way);
    assertEquals(await valuesOf(db, "SELECT name FROM products"), [], way);
  }

  history.push({ name: "0002_copy", up: COPY });
  await advance(db, history, [productsWith({ title: text() })]);
  assertEquals(await titles(), ["Tea", "Pot"]);

  history.push({
    name: "0004_open",
    up: "DELETE FROM products; ALTER TABLE products NO FORCE ROW LEVEL SECURITY;",
  });
  await migrateUp(db, history);
  assertEquals([await titles(), await valuesOf(admin, IS_FORCED)], [[], [false]]);
});

postgresTest("A migration can ask for the policies to limit it", async () => {
  await using owned = await ownedDatabase();
  const history: Migration[] = [];
  await advance(owned.db, history, [BOTH_NAMES]);
  await owned.admin.script(ROWS);
  const up = "SET LOCAL row_security = on; SET LOCAL app.seller = 'a'; DELETE FROM products;";
  await migrateUp(owned.db, [...history, { name: "0002_one_seller", up }]);
  assertEquals(await valuesOf(owned.admin, "SELECT name FROM products"), ["Pot"]);
});

postgresTest("A migration fails where it cannot see every row, also on the engine", async () => {
  await using owned = await ownedDatabase();
  await using engine = orm.open("engine::memory:");
  await engine.script("CREATE ROLE plain_tenant");

  for (const [db, admin] of [[owned.db, owned.admin], [engine, engine]] as const) {
    const history: Migration[] = [];
    await advance(db, history, [BOTH_NAMES]);
    await admin.script(`${ROWS}; GRANT ALL ON products TO plain_tenant`);
    const asTenant = `SET LOCAL ROLE plain_tenant; ${COPY}`;
    for (const up of [asTenant, `-- no transaction\nDO $$ BEGIN ${COPY} COMMIT; END $$;`]) {
      const run = () => migrateUp(db, [...history, { name: "0002_copy", up }]);
      const error = await assertRejects(run, DatabaseError, "A migration must see every row");
      assertStringIncludes(error.message, "products");
    }
  }
});

postgresTest("A materialized view that a migration creates again keeps all rows", async () => {
  await using owned = await ownedDatabase();
  const { db, admin } = owned;
  const history: Migration[] = [];
  await advance(db, history, [productsWith({ name: orm.varchar(9) })]);
  await admin.script(ROWS);
  history.push({
    name: "0002_names",
    up: "CREATE MATERIALIZED VIEW names AS SELECT name FROM products;",
  });
  await advance(db, history, [productsWith({ name: text() })]);
  assertEquals(await valuesOf(db, "SELECT name FROM names ORDER BY 1"), ["Pot", "Tea"]);
});

const READABLE = { grants: { plain_tenant: ["select"] } } as const;
const asSeller = (db: Database) =>
  db.actAs({ role: "plain_tenant", settings: { "app.seller": "a" } });

postgresTest("A view over a guarded table shows a tenant only its own rows", async () => {
  const products = productsWith({ name: text() }, { ...READABLE, forceRowSecurity: false });
  const inner = view(
    "inner",
    (q) => q.select({ seller: products.seller }).from(products),
    READABLE,
  );
  const outer = view("outer", (q) => q.select().from(inner), READABLE);
  const plain = view("plain", { seller: text() }, sql`select seller from Products`, READABLE);
  const all = view("all", (q) => q.select().from(products), {
    ...READABLE,
    securityInvoker: false,
  });
  const models = [products, inner, outer, plain, all];
  const ways: ((db: Database) => Promise<unknown>)[] = [
    (db) => advance(db, [], models),
    (db) => pushSchema(db, models),
    async (db) => {
      await db.createTables(products, plain, all);
      await db.createTables(inner);
      await db.createTables(outer);
    },
  ];

  for (const create of ways) {
    await using owned = await ownedDatabase();
    await create(owned.db);
    await owned.admin.script(ROWS);
    const counts = [];
    for (const model of models) counts.push(await asSeller(owned.db).select().from(model).count());
    assertEquals(counts, [1, 1, 1, 1, 2]);
    assertEquals((await checkSchema(owned.db, models)).statements, []);

    await owned.db.script('ALTER VIEW "inner" RESET (security_invoker)');
    const { statements } = await checkSchema(owned.db, models);
    assertEquals(statements, ['ALTER VIEW "inner" SET (security_invoker=true)']);
  }
});

postgresTest("A view over a guarded table is refused before PostgreSQL 15", async () => {
  const driver = new EngineDriver(
    "engine::memory:",
    {},
    () => openEngine(undefined, { version: 14 }),
  );
  await using db = new orm.Database(driver);
  const names = view("names", (q) => q.select().from(BOTH_NAMES));
  await assertRejects(
    () => db.createTables(BOTH_NAMES, names),
    DatabaseError,
    "securityInvoker: false",
  );
  await assertRejects(
    () => pushSchema(db, [BOTH_NAMES, names]),
    DatabaseError,
    "PostgreSQL 15",
  );
});

postgresTest("A view gets `security_invoker` if its table is guarded by hand", async () => {
  await using owned = await ownedDatabase();
  const notes = table("notes", { body: text() });
  const tags = table("tags", { notes: text() });
  const models = [
    notes,
    tags,
    view("bodies", (q) => q.select().from(notes)),
    view("unrelated", (q) => q.select().from(tags)),
  ];
  const history: Migration[] = [];
  await advance(owned.db, history, models);
  history.push({ name: "0002_guard", up: "ALTER TABLE notes ENABLE ROW LEVEL SECURITY;" });
  await advance(owned.db, history, models);
  const invokers = "SELECT relname FROM pg_class WHERE 'security_invoker=true' = ANY (reloptions)";
  assertEquals(await valuesOf(owned.db, invokers), ["bodies"]);
  assertEquals(await generateMigration(history, models, "again", {}, owned.db), undefined);
});

postgresTest("Migrations grant what the models say, and revoke only what they said", async () => {
  await using owned = await ownedDatabase();
  const { db } = owned;
  const notes = (
    name: string,
    grants: orm.Grants,
  ) => [table(name, { n: integer() }, () => ({ grants }))];
  const privileges = () =>
    valuesOf(
      db,
      `SELECT privilege_type FROM pg_class, aclexplode(relacl)
      WHERE grantee = 'plain_tenant'::regrole ORDER BY 1`,
    );

  const history: Migration[] = [];
  await advance(db, history, notes("notes", { plain_tenant: ["select", "insert"] }));
  history.push({ name: "0002_hand", up: "GRANT DELETE ON notes TO plain_tenant;" });
  const later = notes("memos", { plain_tenant: ["select", "update"], public: ["select"] });
  await advance(db, history, later, { tables: { notes: "memos" } });
  assertEquals(await privileges(), ["DELETE", "SELECT", "UPDATE"]);
  assertEquals(await generateMigration(history, later, "again", {}, db), undefined);
  assertEquals((await checkSchema(db, later)).statements, []);

  await db.script("REVOKE UPDATE ON memos FROM plain_tenant");
  assertEquals(await pushSchema(db, later), ['GRANT UPDATE ON "memos" TO "plain_tenant"']);
  await migrateDown(db, history);
  assertEquals(await privileges(), ["DELETE", "INSERT", "SELECT"]);
});

postgresTest("Branches that cannot be tried anywhere are refused", async () => {
  await using owned = await ownedDatabase();
  const history = [
    // The engine leaves this check to the server.
    { name: "0001_start", up: "CREATE TABLE c (n int CHECK (n NOT BETWEEN 1 AND 2));" },
    { name: "0002_a", up: "CREATE TABLE a (n int);" },
    { name: "0002_b", up: "CREATE TABLE b (n int);" },
  ];
  const remedy = "Grant it CREATE on the database, give a shadowDatabase";
  await assertRejects(() => migrateUp(owned.db, history), DatabaseError, remedy);
  assertEquals(await owned.db.hasTable(table("a", { n: integer() })), false);
});

postgresTest("A migration reads committed rows, whatever the default isolation is", async () => {
  await using owned = await ownedDatabase();
  const name = new URL(owned.url).pathname.slice(1);
  await owned.admin.script(
    `ALTER DATABASE ${name} SET default_transaction_isolation = serializable`,
  );
  const up = "CREATE TABLE seen AS SELECT current_setting('transaction_isolation') AS level;";
  await migrateUp(owned.db, [{ name: "0001_seen", up }]);
  assertEquals(await valuesOf(owned.db, "SHOW transaction_isolation"), ["serializable"]);
  assertEquals(await valuesOf(owned.db, "TABLE seen"), ["read committed"]);
});
