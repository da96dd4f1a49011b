// Slow: it dumps, migrates or restores whole schemas.
/** Migrations of schemas, views, enums and whatever else is not a plain table. */
import { assertEquals, assertRejects } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import {
  type Database,
  DatabaseError,
  enumeration,
  gte,
  integer,
  open,
  sql,
  table,
  type TableBase,
  tableWith,
  text,
  view,
} from "../../mod.ts";
import {
  adoptDatabase,
  checkSchema,
  describeMigrations,
  generateMigration,
  introspect,
  migrateDown,
  migrateUp,
  type Migration,
  pushSchema,
  type Renames,
} from "../../migrations.ts";
import { cluster, serverTest, slowServerTest } from "../../postgres/_test_cluster.ts";
import { databaseTest } from "../../testdata/databases.ts";
import released from "../../testdata/released_migrations.json" with { type: "json" };
import { releasedModels } from "../../testdata/released_models.ts";
import { modelsIn, sourceOf } from "../../testdata/round_trip.ts";

async function assertSettled(
  db: Database,
  history: Migration[],
  models: TableBase[],
): Promise<void> {
  assertEquals((await checkSchema(db, models)).statements, []);
  assertEquals(await generateMigration(history, models, "none", {}, db), undefined);
}

/** Generates and applies the next migration, after which nothing is left to do. */
async function step(
  db: Database,
  history: Migration[],
  models: TableBase[],
  renames: Renames = {},
): Promise<void> {
  history.push((await generateMigration(history, models, "step", renames, db))!);
  await migrateUp(db, history);
  // Replaying a history takes the engine long, so there only the test of the first release does.
  if (cluster?.isInProcess) assertEquals((await checkSchema(db, models)).statements, []);
  else await assertSettled(db, history, models);
}

databaseTest("A database that the first release migrated has no difference", async (db) => {
  const history = released[db.dialect.name as keyof typeof released];
  await migrateUp(db, history);
  await assertSettled(db, history, releasedModels(true));
});

databaseTest(
  "Columns are created in the model's order, and declared views follow their queries",
  async (db) => {
    const users = table("users", { name: text(), age: integer() });
    const modelsFor = (age: number) => {
      const adults = view("adults", (q) => q.select().from(users).where(gte(users.age, age)));
      return [view("names", { name: text() }, sql`SELECT name FROM adults`), adults, users];
    };
    const names = () => db.select().from(view("names", { name: text() })).find();
    const history: Migration[] = [];
    await step(db, history, modelsFor(18));
    await db.script("INSERT INTO users VALUES ('Ada', 36), ('Bob', 20)");
    await step(db, history, modelsFor(21));
    assertEquals(await names(), [{ name: "Ada" }]);
    await step(db, history, [users]);
    assertEquals((await introspect(db)).others.size, 0);
    await migrateDown(db, history, { steps: 2 });
    assertEquals((await names()).length, 2);
    await pushSchema(db, modelsFor(99));
    assertEquals(await names(), []);
  },
  { onEngine: IS_SOAK },
);

slowServerTest(
  "Tables in other schemas are migrated, and their neighbours left alone (Deno)",
  async () => {
    await using db = open(await cluster.createDatabase());
    await db.script("CREATE SCHEMA auth; CREATE TABLE auth.theirs (id bigint PRIMARY KEY)");
    const inAuth = tableWith({ schema: "auth" });
    const theirs = inAuth("theirs", { id: integer().primaryKey() });
    const modelsFor = (name: string, ...roles: string[]) => {
      const accounts = inAuth("users", {
        id: integer().databaseType("bigserial").primaryKey(),
        role: enumeration(...roles).databaseType("auth.role").named(name),
        other: integer().references(() => theirs.id),
      }, (t) => ({ indexes: [{ columns: [t.role] }] }));
      return [accounts, table("users", { account: integer().references(() => accounts.id) })];
    };
    const history: Migration[] = [];
    await step(db, history, modelsFor("role", "b"));
    await db.script("INSERT INTO auth.users (role) VALUES ('b'); INSERT INTO users VALUES (1)");
    const models = modelsFor("rank", "a", "b");
    await step(db, history, models, { columns: { "auth.users.role": "rank" } });
    assertEquals<unknown>(await db.select().from(models[0]!).find(), [{
      id: 1,
      role: "b",
      other: null,
    }]);
    assertEquals(await db.query(sql`SELECT enum_range(NULL::auth.role) AS r`), [{ r: "{a,b}" }]);
    assertEquals(
      (await checkSchema(db, await modelsIn(await sourceOf(db, ["auth"])))).statements,
      [],
    );
    await db.dropTable(models[1]!);
    assertEquals([await db.hasTable(models[0]!), await db.hasTable(models[1]!)], [true, false]);
  },
);

serverTest("A trial of hand-written migrations never reaches the real tables", async () => {
  const url = await cluster.createDatabase();
  await using db = open(`${url}&options=-c lock_timeout=1000`);
  await db.script("CREATE TABLE users AS SELECT 1 AS id");
  await using other = open(url);
  await other.transaction(async (tx) => {
    await tx.run(sql`LOCK users`);
    const up = `BEGIN; SET search_path = public; DROP TABLE IF EXISTS users;
      CREATE TABLE PUBLIC."users" (a int); COMMIT;
      DO $$ BEGIN ALTER TABLE "public".users ADD b int; END $$; TRUNCATE users`;
    const { tables } = await describeMigrations([{ name: "0001", up, down: "" }], db);
    assertEquals(tables.get("users")!.columns.map(({ name }) => name), ["a", "b"]);
  });
  assertEquals(await db.query(sql`TABLE users`), [{ id: 1 }]);
  assertEquals(await db.query(sql`SELECT nspname FROM pg_namespace WHERE nspname ~ '^_'`), []);
});

const ELABORATE = `CREATE EXTENSION pg_trgm;
  CREATE FUNCTION near(a int, b int) RETURNS bool IMMUTABLE RETURN abs(a - b) < 9;
  CREATE OPERATOR <~> (FUNCTION = near, LEFTARG = int, RIGHTARG = int);
  CREATE AGGREGATE glue(text) (SFUNC = textcat, STYPE = text, INITCOND = '');
  CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
  CREATE SEQUENCE tickets START 100;
  CREATE TABLE teams (id int CONSTRAINT team_id PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY,
    during tsrange, EXCLUDE USING gist (during WITH &&));
  CREATE TABLE users (id serial PRIMARY KEY, team int CONSTRAINT in_team REFERENCES teams DEFERRABLE,
    "full name" text COLLATE "POSIX" UNIQUE NULLS NOT DISTINCT, ticket bigint DEFAULT nextval('tickets'),
    state varchar(9) CHECK (state IN ('a', 'b')) CHECK (state LIKE '_'), n int CHECK (n <~> 1));
  CREATE INDEX ON users ("full name") WHERE state IN ('a', 'c');
  CREATE INDEX ON users USING gin (state gin_trgm_ops);
  CREATE TRIGGER same BEFORE UPDATE ON teams FOR EACH ROW EXECUTE FUNCTION pass();
  CREATE TRIGGER same BEFORE UPDATE OF team ON users FOR EACH ROW EXECUTE FUNCTION pass();
  ALTER TABLE users ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON users USING (team > 0);
  CREATE VIEW states WITH (security_barrier) AS SELECT team, glue(state) FROM users GROUP BY 1;
  CREATE TRIGGER written INSTEAD OF INSERT ON states FOR EACH ROW EXECUTE FUNCTION pass();
  CREATE MATERIALIZED VIEW cached AS TABLE states; CREATE UNIQUE INDEX ON cached (team)`;

serverTest(
  "A baseline makes everything again, and a change of type keeps all of it (Deno)",
  async () => {
    await using db = open(await cluster.createDatabase());
    await db.script(`${ELABORATE}; GRANT SELECT ON states TO pg_monitor;
    ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC`);
    const before = await introspect(db);
    const history = await adoptDatabase(db, []);
    await using fresh = open(await cluster.createDatabase());
    await migrateUp(fresh, history);
    assertEquals(await introspect(fresh), before);
    const source = await sourceOf(db);
    if (!cluster.isInProcess) await assertSettled(db, history, await modelsIn(source));
    await step(
      db,
      history,
      await modelsIn(
        source.replaceAll(/(id|team): integer\(\).databaseType\("integer"\)/g, "$1: integer()"),
      ),
    );
    await migrateDown(db, history, { allowLoss: true });
    assertEquals(await introspect(db), before);
    assertEquals(
      await db.query(
        sql`SELECT grantee FROM information_schema.table_privileges WHERE table_name = 'states' AND grantee <> grantor`,
      ),
      [{ grantee: "pg_monitor" }],
    );
    await assertRejects(
      () => migrateDown(db, history, { allowLoss: true }),
      DatabaseError,
      "no way back",
    );
  },
);
