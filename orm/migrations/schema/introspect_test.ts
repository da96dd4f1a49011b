// Slow: it dumps, migrates or restores whole schemas.
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import {
  type Database,
  DatabaseError,
  integer,
  memory,
  open,
  sql,
  TABLE,
  table,
  text,
} from "../../mod.ts";
import {
  adoptDatabase,
  checkSchema,
  describeMigrations,
  generateMigration,
  introspect,
  migrateUp,
  migrationStatus,
  pushSchema,
} from "../../migrations.ts";
import { fingerprint } from "./introspect.ts";
import { cluster, serverTest, slowServerTest } from "../../postgres/_test_cluster.ts";
import { modelsIn, roundTrip, sourceOf } from "../../testdata/round_trip.ts";

const modelsOf = async (db: Database) => await modelsIn(await sourceOf(db));

/** A value of each built-in type that a column may have. */
const VALUES: Readonly<Record<string, string>> = {
  "bigint": "9223372036854775807",
  "integer": "-5",
  "smallint": "7",
  "numeric": "12345678901234567890.1234567890",
  "numeric(10,2)": "10.50",
  "real": "1.5",
  "double precision": "0.1",
  "boolean": "t",
  "text": "it's",
  "character varying": "x",
  "character varying(40)": "forty",
  "character(4)": "ab  ",
  '"char"': "c",
  "name": "n",
  "bytea": "\\x00ff",
  "date": "0044-03-15 BC",
  "time without time zone": "10:20:30.5",
  "time with time zone": "10:20:30+02",
  "timestamp without time zone": "2025-01-15 10:00:00.123456",
  "timestamp with time zone": "2025-01-15 10:00:00.123456+00",
  "timestamp(3) without time zone": "2025-01-15 10:00:00.123",
  "timestamp(0) with time zone": "2025-01-15 10:00:00+00",
  "interval": "1 year 2 mons -3 days +04:05:06.7",
  "uuid": "00000000-0000-4000-8000-00000000000a",
  "json": '{"a":1}',
  "jsonb": '{"a": 1}',
  "jsonpath": '$."a"',
  "xml": "<a/>",
  "inet": "10.0.0.1/8",
  "cidr": "10.0.0.0/8",
  "macaddr": "08:00:2b:01:02:03",
  "macaddr8": "08:00:2b:01:02:03:04:05",
  "money": "$1,234.50",
  "bit(3)": "101",
  "bit varying": "10",
  "point": "(1,2)",
  "line": "{1,2,3}",
  "lseg": "[(1,2),(3,4)]",
  "box": "(3,4),(1,2)",
  "path": "((1,2),(3,4))",
  "polygon": "((1,2),(3,4))",
  "circle": "<(1,2),3>",
  "tsvector": "'a':1 'b':2",
  "tsquery": "'a' & 'b'",
  "int2vector": "1 2",
  "oidvector": "1 2",
  "oid": "4000000000",
  "pg_lsn": "0/10",
  "regclass": "pg_class",
  "regproc": "now",
  "regprocedure": "now()",
  "regoper": "||/",
  "regoperator": "+(integer,integer)",
  "regtype": "integer",
  "regconfig": "english",
  "regdictionary": "simple",
  "regnamespace": "public",
  "regrole": "pg_monitor",
  "regcollation": '"C"',
  "tid": "(1,2)",
  "xid": "7",
  "xid8": "7",
  "cid": "7",
  "aclitem": "=r/pg_monitor",
  "refcursor": "c",
  "txid_snapshot": "1:2:",
  "pg_snapshot": "1:2:",
  "int8range": "[1,5)",
  "tsrange": "(,)",
  "int4multirange": "{}",
  "nummultirange": "{[1.5,2)}",
  "tsmultirange": "{(,)}",
  "tstzmultirange": "{(,)}",
  "datemultirange": "{[2025-01-01,)}",
  "numeric(3,-2)": "1200",
  "numeric(4,1)": "NaN",
  "float8": "-Infinity",
  "interval year": "2 years",
  "smallint[][]": "{{1,2},{3,4}}",
  "int4range": "[1,5)",
  "numrange": "[1.5,2)",
  "tstzrange": '["2025-01-01 00:00:00+00",)',
  "daterange": "empty",
  "int8multirange": "{[1,3),[5,7)}",
  "integer[]": "{1,NULL,3}",
  "bigint[]": "{9223372036854775807}",
  "text[]": '{"a b",NULL,"c\\"d"}',
  "numeric[]": "{1.50}",
  "boolean[]": "{t,f}",
  "uuid[]": "{00000000-0000-4000-8000-00000000000a}",
  "timestamp with time zone[]": '{"2025-01-15 10:00:00.123456+00"}',
  "date[]": "{2025-01-15}",
  "mood": "ok",
  "mood[]": "{sad,ok}",
  "year": "2025",
  "spot": "(1,x)",
};

serverTest(
  "Models of a PostgreSQL database know every type, and write back what they read (Deno)",
  async () => {
    await using db = open(await cluster.createDatabase());
    const types = Object.keys(VALUES);
    const columns = types.map((type, at) => `c${at} ${type}, a${at} ${type}[]`);
    const values = types.map((type) => `$v$${VALUES[type]}$v$::${type}`).map((one) =>
      `${one}, ARRAY[${one}]`
    );
    await db.script(
      `CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN year AS integer CHECK (VALUE > 1900);
    CREATE TYPE spot AS (x integer, y text);
    CREATE TABLE every (id integer PRIMARY KEY, ${columns.join(", ")});
    INSERT INTO every SELECT 1, ${values.join(", ")};
    INSERT INTO every (id, c10) VALUES (2, NULL);
    CREATE TABLE counted (id serial PRIMARY KEY, n bigserial, far timestamptz DEFAULT 'infinity');
    INSERT INTO counted DEFAULT VALUES;
    CREATE TABLE pairs (a integer, b integer, PRIMARY KEY (a, b), UNIQUE (b, a));
    CREATE TABLE refers (id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY, a integer, b integer,
      CONSTRAINT to_pair FOREIGN KEY (a, b) REFERENCES pairs ON DELETE CASCADE DEFERRABLE)`,
    );
    // The server's own list; types without an array are internal, and gtsvector takes no input.
    assertEquals(
      await db.query(sql`SELECT typname FROM pg_type
      WHERE typtype IN ('b', 'r', 'm') AND typarray <> 0 AND typname <> 'gtsvector'
      AND oid NOT IN (SELECT atttypid FROM pg_attribute WHERE attrelid = 'every'::regclass)`),
      [],
    );
    const [server] = await db.query(
      sql`SELECT current_setting('server_version_num')::int AS version`,
    );
    if (Number(server!.version) >= 180_000) {
      await db.script(
        `CREATE TABLE recent (id int4range, during daterange, span interval DEFAULT 'infinity',
        n int CONSTRAINT given NOT NULL, twice int GENERATED ALWAYS AS (n * 2), token uuid DEFAULT uuidv7(),
        PRIMARY KEY (id, during WITHOUT OVERLAPS), CHECK (n > 5) NOT ENFORCED);
        INSERT INTO recent (id, during, n) VALUES ('[1,2)', '(,)', 1)`,
      );
    }
    await adoptDatabase(db, []);
    await roundTrip(db);
  },
);

slowServerTest(
  "What lives beside the tables of PostgreSQL survives every migration (Deno)",
  async () => {
    const url = await cluster.createDatabase();
    await using db = open(url);
    await db.script(`CREATE EXTENSION IF NOT EXISTS citext;
    CREATE FUNCTION public.start() RETURNS integer IMMUTABLE LANGUAGE sql AS 'SELECT 7';
    CREATE TABLE public.users (id bigserial PRIMARY KEY, email citext, n integer DEFAULT public.start(),
      CONSTRAINT small CHECK (n < public.start() * 10));
    CREATE UNIQUE INDEX "users_email_key" ON users (email);
    CREATE INDEX users_lower ON users (lower(email::text) text_pattern_ops);
    CREATE TABLE events (id bigint, day date NOT NULL, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
    CREATE TABLE events_2025 PARTITION OF events FOR VALUES FROM ('2025-01-01') TO ('2026-01-01');
    CREATE VIEW mails AS SELECT email, n FROM users;
    INSERT INTO users (email) VALUES ('A@b.c'); INSERT INTO events VALUES (1, '2025-05-05')`);
    const tables = await modelsOf(db);
    const before = await introspect(db);
    const migrations = await adoptDatabase(db, []);
    assertEquals(fingerprint(await describeMigrations(migrations, db)), fingerprint(before));
    assertEquals(await generateMigration(migrations, tables, "x", {}, db), undefined);
    const users = table("users", {
      id: integer().databaseType("bigserial").primaryKey(),
      email: text().unique().databaseType("citext"),
      n: integer().databaseType("bigint").notNull().default(sql`start()`),
    }, () => ({ checks: { small: sql`(n < (start() * 10))` } }));
    const events = tables.find((one) => one[TABLE].name === "events")!;
    // A hand-written step that names the schema is tried on a copy, never on the table itself.
    migrations.push({
      name: "0002_hand",
      up: "ALTER TABLE public.users ADD COLUMN note text;",
      down: "",
    });
    const step = await generateMigration(migrations, [users, events], "wider", {}, db);
    assertEquals(step!.up.match(/-- loses: .*/g), ["-- loses: column users.note"]);
    assertEquals((await introspect(db)).tables.get("users")!.columns.length, 3);
    await migrateUp(db, [...migrations, step!], { allowLoss: ["column users.note"] });
    assertEquals((await checkSchema(db, [users, events])).statements, []);
    const after = await introspect(db);
    assertEquals([...after.others.keys()], [...before.others.keys()]);
    assertEquals([...after.tables.get("users")!.indexes.keys()], [
      "users_email_key",
      "users_lower",
    ]);
    assertEquals(await db.query(sql`SELECT * FROM mails`), [{ email: "A@b.c", n: 7 }]);
    // A fresh database gets the same. On the engine, the test of baselines checks that.
    if (cluster.isInProcess) return;
    await using other = open(await cluster.createDatabase());
    await migrateUp(other, [...migrations, step!], { allowLoss: true });
    assertEquals(fingerprint(await introspect(other)), fingerprint(after));
  },
);

serverTest(
  "A change to a parent table leaves foreign keys to its other columns alone",
  async () => {
    await using db = open(await cluster.createDatabase());
    await db.script(`CREATE TABLE parents (id integer PRIMARY KEY, n integer);
    CREATE TABLE children (parent integer CONSTRAINT of_parent REFERENCES parents)`);
    const parents = table(
      "parents",
      { id: integer().databaseType("integer"), n: integer() },
      (t) => ({
        primaryKey: [t.id],
      }),
    );
    const children = table("children", {
      parent: integer().databaseType("integer").references(() => parents.id),
    });
    const { statements, losses } = await checkSchema(db, [parents, children]);
    assertEquals(statements, [
      'ALTER TABLE "parents" ALTER COLUMN "n" TYPE bigint USING "n"::bigint',
    ]);
    assertEquals(losses, []);
  },
);

Deno.test("Models of a SQLite file say what it really holds, and write back what they read (Deno)", async () => {
  await using db = memory();
  await db.script(`CREATE TABLE things (
      id INTEGER PRIMARY KEY, flag BOOLEAN, day DATE, at DATETIME DEFAULT CURRENT_TIMESTAMP, ms DATETIME,
      s TIMESTAMP, iso DATETIME, price DECIMAL(10, 2) DEFAULT 1.5, code VARCHAR(8) COLLATE NOCASE UNIQUE,
      big BIGINT, any_thing, odd INT, data JSON, raw BLOB, twice INT AS (id * 2) STORED,
      "order" TEXT CHECK ("order" <> ''), parent INT REFERENCES things (id) ON DELETE SET NULL
    );
    INSERT INTO things (flag, day, ms, s, iso, price, code, big, any_thing, odd, data, raw, "order", parent)
    VALUES (1, '2025-01-15', 1736935200000, 1736935200, '2025-01-15T10:00:00.123Z', 9.99, 'a',
      9223372036854775807, 'x', 'text', '{"a":1}', x'00ff', 'o', 1), (0, NULL, NULL, NULL, NULL, 3, 'b', 1,
      'y', 5, '[]', x'', NULL, NULL);
    CREATE TABLE pairs (a INT, b TEXT NOT NULL, PRIMARY KEY (a, b)) WITHOUT ROWID;
    CREATE TABLE messy ('all', n, data JSON, at DATETIME, owner REFERENCES things, word TEXT DEFAULT "none");
    INSERT INTO messy ("all", n, data, at) VALUES (1, 1, '{', '0000-00-00 00:00:00'), ('1', 1.0, '{}', NULL),
      (x'01', 9007199254740993, NULL, NULL);
    CREATE TABLE strict_one (id INTEGER PRIMARY KEY AUTOINCREMENT, n INT NOT NULL) STRICT;
    CREATE INDEX things_lower ON things (lower(code));
    CREATE VIRTUAL TABLE words USING fts5(body); INSERT INTO words VALUES ('hello world');
    CREATE VIEW cheap AS SELECT id, code FROM things WHERE price < 5;
    INSERT INTO pairs VALUES (1, 'one'); INSERT INTO strict_one (n) VALUES (3)`);
  await roundTrip(db);
  const tables = await modelsOf(db);
  const migrations = await adoptDatabase(db, []);
  assertEquals(await migrationStatus(db, migrations), [{
    name: "0001_baseline",
    state: "applied",
  }]);
  assertEquals(await generateMigration(migrations, tables, "x"), undefined);
  const next = await generateMigration(migrations, [
    ...tables.filter((one) => one[TABLE].name !== "strict_one"),
    table("strict_one", {
      id: integer().primaryKey(),
      n: integer().databaseType("INT").notNull().default(4),
    }),
  ], "preset");
  await migrateUp(db, [...migrations, next!]);
  assertEquals(await db.query(sql`SELECT body FROM words WHERE words MATCH 'hello'`), [{
    body: "hello world",
  }]);
  assertEquals(await db.query(sql`SELECT code FROM cheap`), [{ code: "b" }]);
  await assertRejects(() => db.script("INSERT INTO strict_one (n) VALUES ('x')"), DatabaseError);
});

Deno.test("`adoptDatabase()` notes migrations that make what is there, and no others", async () => {
  const users = table("users", { id: integer().primaryKey(), name: text() });
  const first = await generateMigration([], [users], "start");
  await using db = memory();
  await db.createTables(users);
  assertEquals(await adoptDatabase(db, [first!]), [first!]);
  assertEquals(await migrateUp(db, [first!]), []);
  await assertRejects(() => adoptDatabase(db, [first!]), DatabaseError, "already");
  await using other = memory();
  await other.script("CREATE TABLE users (id INTEGER PRIMARY KEY)");
  const error = await assertRejects(() => adoptDatabase(other, [first!]), DatabaseError);
  assertStringIncludes(error.message, "another schema");
});

Deno.test("`pushSchema()` names what would be lost, and allows what is named", async () => {
  await using db = memory();
  const full = table("users", { id: integer().primaryKey(), name: text(), age: integer() });
  await pushSchema(db, [full, table("logs", { id: integer().primaryKey() })]);
  await db.insert(full).values({ name: "Ada" });
  const less = table("users", { id: integer().primaryKey(), name: text() });
  await assertRejects(() => pushSchema(db, [less]), DatabaseError, "column users.age; table logs");
  await assertRejects(
    () => pushSchema(db, [less], { allowLoss: ["column users.age"] }),
    DatabaseError,
    "without allowLoss: table logs",
  );
  await pushSchema(db, [less], { allowLoss: ["column users.age", "table logs"] });
  assertEquals(await db.select().from(less).find(), [{ id: 1, name: "Ada" }]);
});
