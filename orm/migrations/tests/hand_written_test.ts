/** A migration removes only what a model once declared. */
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import * as orm from "../../mod.ts";
import { introspect, mergeMigrations, migrationStatus } from "../../migrations.ts";
import {
  type Database,
  DatabaseError,
  desc,
  enumeration,
  integer,
  sql,
  table,
  type TableBase,
  text,
} from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  type Migration,
  pushSchema,
} from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { compareWithModels } from "../check/check_database.ts";

/** Registers a test for SQLite, and one for PostgreSQL. */
function onBoth(name: string, run: (db: Database) => Promise<void>): void {
  Deno.test(name, async () => {
    await using db = orm.memory();
    await run(db);
  });
  postgresTest(name, async () => {
    await using db = orm.open(await cluster.createDatabase());
    await run(db);
  });
}

/** Generates the next migration, adds it to the history, and applies that. */
async function advance(db: Database, history: Migration[], models: TableBase[], renames = {}) {
  const next = (await generateMigration(history, models, "step", renames, db))!;
  history.push(next);
  await migrateUp(db, history);
  return next;
}

const statementsOf = ({ up }: Migration) => up.replaceAll(/^--.*\n/gm, "").trim();
const withoutRecords = (migration: Migration) => ({
  ...migration,
  up: migration.up.replaceAll(/^-- .*declares rules.*\n/gm, ""),
});
const variantsWith = (more = {}) => table("variants", { sku: text(), stock: integer(), ...more });
const insert = (db: Database, sku: string, stock: number) =>
  db.script(`INSERT INTO variants (sku, stock) VALUES ('${sku}', ${stock})`);

const BY_HAND = {
  postgres: [
    "-- no transaction\nCREATE UNIQUE INDEX CONCURRENTLY one_sku ON variants (sku);",
    "ALTER TABLE variants ADD CONSTRAINT no_oversell CHECK (stock >= 0) NOT VALID;",
  ],
  sqlite: [
    "CREATE UNIQUE INDEX one_sku ON variants (sku);",
    `ALTER TABLE variants DROP COLUMN stock;
     ALTER TABLE variants ADD stock INTEGER CONSTRAINT no_oversell CHECK (stock >= 0);`,
  ],
};
const byHand = (db: Database) => BY_HAND[db.dialect.name as keyof typeof BY_HAND];

async function assertRules(db: Database): Promise<void> {
  await insert(db, "a", 1);
  assertEquals((await assertRejects(() => insert(db, "a", 1), DatabaseError)).code, "unique");
  assertEquals((await assertRejects(() => insert(db, "b", -3), DatabaseError)).code, "check");
}

for (const hasRecords of [true, false]) {
  const folder = hasRecords ? "" : ", in a folder without records";
  onBoth(`\`generateMigration()\` keeps rules that were written by hand${folder}`, async (db) => {
    const first = [variantsWith({ size: text().unique().default("m") })];
    const start = (await generateMigration([], first, "start", {}, db))!;
    const history: Migration[] = [
      hasRecords ? start : withoutRecords(start),
      ...byHand(db).map((up, at) => ({ name: `000${at + 2}_hand`, up, down: "" })),
    ];
    const models = [variantsWith({ size: text(), note: text() })];
    await advance(db, history, models);

    await assertRules(db);
    assertEquals(await db.query(sql`SELECT size FROM variants`), [{ size: null }]);
    await db.script("INSERT INTO variants (sku, size) VALUES ('c', 's'), ('d', 's')");
    assertEquals(await generateMigration(history, models, "again", {}, db), undefined);
    assertEquals((await compareWithModels(db, models, {}, history)).statements, []);
  });
}

onBoth("A hand-written rule goes once a model has declared it, and no longer does", async (db) => {
  const history: Migration[] = [];
  await advance(db, history, [variantsWith()]);
  history.push({ name: "0002_hand", up: "CREATE INDEX by_sku ON variants (sku);" });
  const indexed = table("variants", { sku: text(), stock: integer(), note: text() }, (t) => ({
    indexes: [{ name: "by_sku", columns: [t.sku] }],
  }));
  await advance(db, history, [indexed]);
  const last = await advance(db, history, [variantsWith({ note: text() })]);
  assertEquals(statementsOf(last), 'DROP INDEX "by_sku";');
});

onBoth(
  "Without records, a rule that may have been generated goes only with consent",
  async (db) => {
    const indexed = table("variants", { sku: text(), stock: integer() }, (t) => ({
      indexes: [{ name: "by_sku", columns: [t.sku] }],
    }));
    const history: Migration[] = [];
    for (const model of [variantsWith(), indexed]) {
      history.push(withoutRecords((await generateMigration(history, [model], "step", {}, db))!));
    }
    await migrateUp(db, history);
    const run = () => advance(db, history, [variantsWith()]);
    await assertRejects(run, DatabaseError, "rule variants: index by_sku");
  },
);

onBoth("A model's labels replace those of a table that was created by hand", async (db) => {
  const up = "CREATE TABLE tasks (state TEXT NOT NULL CHECK (state IN ('open', 'done')));";
  const tasks = table("tasks", { state: enumeration("open", "done", "lost") });
  await advance(db, [{ name: "0001_tasks", up }], [tasks]);
  assertEquals(await db.insert(tasks).values([{ state: "lost" }, { state: null }]).run(), 2);
});

onBoth("`pushSchema()` names each rule that it would drop", async (db) => {
  await pushSchema(db, [variantsWith()]);
  for (const statement of byHand(db)) await db.script(statement);

  const models = [variantsWith({ note: text() })];
  const losses = ["rule variants: check no_oversell", "rule variants: index one_sku"];
  assertEquals((await checkSchema(db, models)).losses, losses);
  await assertRejects(() => pushSchema(db, models), DatabaseError, losses.join("; "));
  await assertRules(db);

  await pushSchema(db, models, { allowLoss: losses });
  await insert(db, "a", -3);
  assertEquals((await checkSchema(db, models)).statements, []);
});

postgresTest("`pushSchema()` asks nothing about rules that it keeps", async () => {
  await using db = orm.open(await cluster.createDatabase());
  await db.script(`CREATE SCHEMA auth; CREATE TABLE auth.users (id bigint PRIMARY KEY);
    CREATE TABLE notes (id bigserial PRIMARY KEY, author bigint REFERENCES auth.users,
      place bigint UNIQUE DEFERRABLE); CREATE INDEX newest ON notes (id DESC)`);
  const notes = table("notes", { id: integer().primaryKey(), author: integer(), place: integer() });
  assertEquals(await checkSchema(db, [notes]), { statements: [], losses: [] });
});

onBoth("`mergeMigrations()` keeps rules that were written by hand before the fork", async (db) => {
  const sized = (size: string) => [variantsWith({ size: text().default(size) })];
  const history: Migration[] = [];
  await advance(db, history, sized("s"));
  history.push(...byHand(db).map((up, at) => ({ name: `000${at + 2}_hand`, up, down: "" })));
  const branches = [];
  for (const size of ["l", "m"]) {
    branches.push((await generateMigration(history, sized(size), size, {}, db))!);
  }
  history.push(...branches);

  history.push((await mergeMigrations(history, sized("l"), "merge", {}, db))!);
  await migrateUp(db, history);
  await assertRules(db);
});

onBoth("`migrateUp()` names every loss before it applies anything", async (db) => {
  const history: Migration[] = [];
  for (const more of [{ a: text(), b: text() }, { a: text() }, {}]) {
    history.push((await generateMigration(history, [variantsWith(more)], "step", {}, db))!);
  }
  await migrateUp(db, history, { steps: 1 });
  await db.script("INSERT INTO variants (sku, stock) VALUES ('a', 1)");
  const losses = "column variants.b; column variants.a";
  await assertRejects(() => migrateUp(db, history), DatabaseError, losses);
  const states = (await migrationStatus(db, history)).map(({ state }) => state);
  assertEquals(states, ["applied", "pending", "pending"]);
});

onBoth("A migration needs no `down`, and then cannot be reverted", async (db) => {
  const history: Migration[] = [{ name: "0001_notes", up: "CREATE TABLE notes (body TEXT);" }];
  assertEquals(await migrateUp(db, history), ["0001_notes"]);
  await assertRejects(() => migrateDown(db, history), DatabaseError, 'it has no "down" statements');
});

const users = table("users", { id: integer().primaryKey() });
const toUser = () => users.id;
const BORROWED_KEYS: Record<string, TableBase> = {
  own: table("own", { id: integer().notNull().primaryKey().references(toUser), n: text() }),
  wide: table("wide", { id: orm.bigint().references(toUser).primaryKey(), n: text() }),
  listed: table("listed", { id: integer().references(toUser), n: text() }, (t) => ({
    primaryKey: [t.id],
  })),
  foreign: table("foreign", { id: integer().primaryKey(), n: text() }, (t) => ({
    foreignKeys: [{ columns: [t.id], references: () => [users.id] }],
  })),
};

onBoth("A key that refers to another table is not numbered", async (db) => {
  await db.createTables(users, ...Object.values(BORROWED_KEYS));
  await db.insert(users).values({ id: 1 }).run();
  for (const [name, model] of Object.entries(BORROWED_KEYS)) {
    const plain = () => db.script(`INSERT INTO "${name}" (n) VALUES ('a')`);
    const built = () => db.insert(model).values({ n: "a" } as never).run();
    for (const run of [plain, built]) {
      assertEquals((await assertRejects(run, DatabaseError)).code, "not_null", name);
    }
  }
});

onBoth("The next migration takes the numbering from such a key, and keeps the rows", async (db) => {
  const models = [users, BORROWED_KEYS.own!];
  const numbered = db.dialect.name === "sqlite"
    ? "INTEGER PRIMARY KEY AUTOINCREMENT"
    : "bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY";
  const up = `CREATE TABLE users (id ${numbered});
    CREATE TABLE own (id ${numbered} REFERENCES users (id), n TEXT);
    INSERT INTO users VALUES (1), (2); INSERT INTO own VALUES (2, 'kept');`;
  const history: Migration[] = [{ name: "0001_start", up }];
  await migrateUp(db, history);
  const built = () => db.insert(models[1]!).values({ n: "a" } as never).run();
  await assertRejects(built, DatabaseError, "own.id needs a value");

  await advance(db, history, models);
  const plain = () => db.script("INSERT INTO own (n) VALUES ('a')");
  assertEquals((await assertRejects(plain, DatabaseError)).code, "not_null");
  assertEquals(await db.query(sql`SELECT id, n FROM own`), [{ id: 2, n: "kept" }]);
  assertEquals((await checkSchema(db, models)).statements, []);
});

const productsWith = (indexes: (t: Record<string, orm.Column>) => orm.IndexDefinition[]) => [
  table("products", { title: text(), price: integer(), tags: text().array() }, (t) => ({
    indexes: indexes(t),
  })),
];
const INDEXED = productsWith((t) => [
  { name: "one_title", columns: [sql`lower(${t.title})`], unique: true, concurrently: true },
  { columns: [desc(t.price!).nullsLast(), t.title!], include: [t.tags!] },
  { name: "by_tags", columns: [t.tags!], using: "gin", concurrently: true },
]);

onBoth("Models declare indexes with a method, an expression, an order and more", async (db) => {
  const history: Migration[] = [];
  const indexes = async () => [...(await introspect(db)).tables.get("products")!.indexes.values()];
  await advance(db, history, productsWith(() => []));
  const added = (await generateMigration(history, INDEXED, "indexes", {}, db))!;
  history.push(added);
  assertEquals(await migrateUp(db, history, { dryRun: true }), [added.name]);
  await migrateUp(db, history);

  const made = await indexes();
  assertEquals(made.length, 3);
  if (db.dialect.name === "postgres") {
    assertStringIncludes(added.up, "COMMIT;\n\nCREATE UNIQUE INDEX CONCURRENTLY one_title");
    assertStringIncludes(made.join(), "(price DESC NULLS LAST, title) INCLUDE (tags)");
    assertStringIncludes(made.join(), "USING gin (tags)");
  }
  const twice = () => db.script("INSERT INTO products (title) VALUES ('Tea'), ('TEA')");
  assertEquals((await assertRejects(twice, DatabaseError)).code, "unique");
  assertEquals((await checkSchema(db, INDEXED)).statements, []);
  assertEquals(await generateMigration(history, INDEXED, "again", {}, db), undefined);

  await advance(db, history, productsWith(() => []));
  assertEquals(await indexes(), []);
  await migrateDown(db, history);
  assertEquals((await indexes()).sort(), made.sort());
  await migrateDown(db, history);
  assertEquals(await indexes(), []);
});

postgresTest("An index takes an operator class", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const models = productsWith((
    t,
  ) => [{ name: "starts", columns: [sql`${t.title} text_pattern_ops`] }]);
  assertStringIncludes((await advance(db, [], models)).up, "(title text_pattern_ops)");
  assertEquals((await checkSchema(db, models)).statements, []);
});

Deno.test("An index on an expression needs a name, and a grant a known privilege", async () => {
  await using db = orm.memory();
  const [model] = productsWith((t) => [{ columns: [sql`lower(${t.title})`] }]);
  await assertRejects(() => db.createTables(model!), DatabaseError, "needs a name");
  const grants = { app: ["read"] } as never;
  assertThrows(() => table("t", { n: text() }, () => ({ grants })), DatabaseError, "privileges");
});

onBoth("Two indexes with one name are refused", async (db) => {
  const pairs = table("pairs", { key: text(), rank: integer() }, (columns) => ({
    indexes: [
      { columns: [columns.key], unique: true, where: sql`rank = 1` },
      { columns: [columns.key], unique: true, where: sql`rank = 2` },
    ],
  }));
  await assertRejects(() => db.createTables(pairs), DatabaseError, "give one of them another name");
  await assertRejects(() => generateMigration([], [pairs], "step", {}, db), DatabaseError, "name");
});

postgresTest("A privilege that a step changes stays changed on a re-created view", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const modelsWith = (type: string) => {
    const variants = table("variants", { stock: integer().databaseType(type) });
    return [
      variants,
      orm.view("stocks", (q) => q.select({ stock: variants.stock }).from(variants)),
    ];
  };
  const history: Migration[] = [];
  await advance(db, history, modelsWith("integer"));
  await db.script("GRANT SELECT, UPDATE ON stocks TO PUBLIC");

  const next = (await generateMigration(history, modelsWith("bigint"), "x", {}, db))!;
  const up = `${next.up}\nREVOKE UPDATE ON stocks FROM PUBLIC;\nGRANT INSERT ON stocks TO PUBLIC;`;
  await migrateUp(db, [...history, { ...next, up }]);

  const rows = await db.query(sql`SELECT privilege_type AS name FROM pg_class, aclexplode(relacl)
    WHERE relname = 'stocks' AND grantee = 0 ORDER BY 1`);
  assertEquals(rows, [{ name: "INSERT" }, { name: "SELECT" }]);
});

postgresTest("createTables() keeps a view within policies that were made by hand", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const variants = variantsWith();
  const viewOf = (name: string, options = {}) =>
    orm.view(name, (q) => q.select({ sku: variants.sku }).from(variants), options);
  await db.createTables(variants, viewOf("before"));
  await db.script("ALTER TABLE variants ENABLE ROW LEVEL SECURITY");
  await db.createTables(viewOf("after"), viewOf("open", { securityInvoker: false }));

  const rows = await db.query(sql`SELECT relname::text AS name FROM pg_class
    WHERE 'security_invoker=true' = ANY (reloptions)`);
  assertEquals(rows, [{ name: "after" }]);
});

const lossesIn = ({ up }: Migration) => up.match(/(?<=^-- loses: ).*/gm) ?? [];

onBoth("Overwriting a model's rule that was replaced by hand needs consent", async (db) => {
  const modelOf = (least: number, more = {}) =>
    table("variants", { sku: text(), stock: integer(), ...more }, (t) => ({
      checks: { in_stock: orm.gte(t.stock, least) },
      indexes: [{ name: "by_sku", columns: [t.sku] }],
    }));
  const history: Migration[] = [];
  await advance(db, history, [modelOf(0)]);
  assertEquals(lossesIn(await advance(db, history, [modelOf(1)])), []);

  const check = db.dialect.name === "postgres"
    ? `ALTER TABLE variants DROP CONSTRAINT in_stock;
       ALTER TABLE variants ADD CONSTRAINT in_stock CHECK (stock >= 5); DROP INDEX by_sku;`
    : `DROP TABLE variants;
       CREATE TABLE variants (sku TEXT, stock INTEGER, CONSTRAINT in_stock CHECK (stock >= 5));`;
  history.push({ name: "0003_hand", up: `${check} CREATE UNIQUE INDEX by_sku ON variants (sku);` });
  await migrateUp(db, history);

  const next = (await generateMigration(history, [modelOf(1, { note: text() })], "note", {}, db))!;
  assertEquals(lossesIn(next), ["rule variants: check in_stock", "rule variants: index by_sku"]);
  history.push(next);
  await migrateUp(db, history, { allowLoss: true });
  assertEquals(lossesIn(await advance(db, history, [modelOf(2, { note: text() })])), []);
});

onBoth("Dropping a column names the hand-written rules that cover others too", async (db) => {
  const before = table("variants", { sku: text(), stock: integer(), shop: text() }, (t) => ({
    indexes: [{ columns: [t.shop, t.stock] }],
  }));
  const history: Migration[] = [];
  await advance(db, history, [before]);

  const isPostgres = db.dialect.name === "postgres";
  const constraints = `ALTER TABLE variants ADD CONSTRAINT sold CHECK (stock > 0 AND shop > '');
    ALTER TABLE variants ADD CONSTRAINT apart EXCLUDE (stock WITH =, shop WITH =);`;
  const up = `CREATE UNIQUE INDEX one_sku ON variants (shop, sku);
    CREATE INDEX by_shop ON variants (shop); ${isPostgres ? constraints : ""}`;
  history.push({ name: "0002_hand", up });

  const next = (await generateMigration(history, [variantsWith()], "drop", {}, db))!;
  assertEquals(lossesIn(next).sort(), [
    "column variants.shop",
    ...isPostgres ? ["rule variants: check sold", "rule variants: exclusion apart"] : [],
    "rule variants: index one_sku",
  ]);
});
