/** The collations of text columns, and upserts on an index of an expression. */
import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import {
  checkSchema,
  generateMigration,
  introspect,
  migrateDown,
  migrateUp,
} from "../migrations.ts";
import { DatabaseError, integer, sql, table, text } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";

const customersWith = (name: orm.ColumnBuilder<string | null>) =>
  table("customers", { name }, (t) => ({
    indexes: [{ name: "one_name", columns: [sql`lower(${t.name})`], unique: true }],
  }));

/** The migration that version 0.7.0 generated for `customersWith(text())`. */
const BYTEWISE = {
  name: "0001_start",
  up: `-- declares rules v1: ["customers","index one_name","index one_name = 3aa1852c"]
CREATE TABLE "customers" (
  "name" text COLLATE "C"
);

CREATE UNIQUE INDEX one_name ON customers USING btree (lower(name COLLATE "default") COLLATE "C");`,
  down: "DROP TABLE customers;",
};

async function collationOf(db: orm.Database): Promise<string | undefined> {
  return (await introspect(db)).tables.get("customers")!.columns[0]!.collation;
}

postgresTest("A new text column has the database's collation, or the named one", async () => {
  await using db = orm.postgres(await cluster.createDatabase());
  const cases = [
    ["text", text(), undefined],
    ["varchar", orm.varchar(9), undefined],
    ["named", text().collate("POSIX"), '"POSIX"'],
  ] as const;
  for (const [name, column, expected] of cases) {
    await db.createTables(customersWith(column));
    assertEquals(await collationOf(db), expected, name);
    await db.script("DROP TABLE customers");
  }
});

postgresTest("An existing column keeps its collation, its index and its folding", async () => {
  await using db = orm.postgres(await cluster.createDatabase());
  await migrateUp(db, [BYTEWISE]);
  const customers = customersWith(text());
  assertEquals(await generateMigration([BYTEWISE], [customers], "next", {}, db), undefined);
  assertEquals(await checkSchema(db, [customers]), { statements: [], losses: [] });

  const key = sql`lower(${customers.name})`;
  await db.insert(customers).values([{ name: "Émile" }, { name: "ÉMILE" }])
    .onConflict({ columns: [key] }).run();
  const found = await db.select().from(customers).where(sql`${key} = ${"émile"}`).find();
  assertEquals(found, [{ name: "Émile" }]);
});

postgresTest("Naming a collation alters the column, and the way back restores it", async () => {
  const cases = [
    ["the default", text().collate("default"), undefined],
    ["another", text().collate("POSIX"), '"POSIX"'],
    ["the plain type", text().databaseType("text"), undefined],
    ["in the type", text().databaseType('text COLLATE "POSIX"'), '"POSIX"'],
  ] as const;
  await using db = orm.postgres(await cluster.createDatabase());
  await migrateUp(db, [BYTEWISE]);
  for (const [name, column, expected] of cases) {
    const models = [customersWith(column)];
    assertStringIncludes((await checkSchema(db, models)).statements.join(), "ALTER COLUMN");

    const next = (await generateMigration([BYTEWISE], models, "next", {}, db))!;
    await migrateUp(db, [BYTEWISE, next]);
    assertEquals(await collationOf(db), expected, name);
    assertEquals((await checkSchema(db, models)).statements, [], name);

    await migrateDown(db, [BYTEWISE, next]);
    assertEquals(await collationOf(db), '"C"', name);
  }
});

Deno.test("SQLite takes its own collations, and ignores PostgreSQL's", async () => {
  const first = (await generateMigration([], [customersWith(text())], "start"))!;
  const next = (name: string) =>
    generateMigration([first], [customersWith(text().collate(name))], "next");
  assertEquals(await next("de-x-icu"), undefined);
  assertStringIncludes((await next("NOCASE"))!.up, 'COLLATE "NOCASE"');
  assertThrows(() => integer().collate("C"), DatabaseError, "on a text column");
});

const KEYS = {
  template: (email: orm.Sql<string | null>) => sql`lower(${email})`,
  builder: (email: orm.Sql<string | null>) => orm.lower(email),
};

for (const [name, keyOf] of Object.entries(KEYS)) {
  databaseTest(`An upsert uses an index on an expression (${name})`, async (db) => {
    const logins = table("logins", { email: text(), n: integer() }, (t) => ({
      indexes: [{ name: "one_email", columns: [keyOf(t.email)], unique: true }],
    }));
    await db.createTables(logins);

    await db.insert(logins).values([{ email: "a", n: 1 }, { email: "A", n: 2 }])
      .onConflict({ columns: [keyOf(logins.email)], set: { n: orm.excluded(logins.n) } }).run();
    assertEquals(await db.select().from(logins).find(), [{ email: "a", n: 2 }]);
  });
}

databaseTest("A plain upsert uses the model's index on `lower()`", async (db) => {
  const customers = customersWith(text());
  await db.createTables(customers);
  await db.run(sql`INSERT INTO customers VALUES ('a'), ('A') ON CONFLICT (lower(name)) DO NOTHING`);
  assertEquals(await db.select().from(customers).find(), [{ name: "a" }]);
});

databaseTest("An upsert takes one generated key twice", async (db) => {
  const logins = table("logins", {
    email: text(),
    key: text().generatedAs(sql`lower(email)`, { stored: true }).unique(),
  });
  await db.createTables(logins);

  await db.insert(logins).values([{ email: "a" }, { email: "A" }])
    .onConflict({ columns: [logins.key], set: { email: orm.excluded(logins.email) } }).run();
  assertEquals(await db.select().from(logins).find(), [{ email: "A", key: "a" }]);
});
