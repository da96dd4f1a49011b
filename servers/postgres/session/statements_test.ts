import { assert, assertEquals, assertRejects } from "@std/assert";
import { systemClock } from "../../../_internal/time.ts";
import { evaluationCount } from "../executor/code_builder.ts";
import { MAX_CACHE_BYTES } from "../executor/plan_cache.ts";
import { LocalSession } from "../local_session.ts";
import { SqlError } from "../sql_error.ts";
import { Cluster } from "./cluster.ts";

const CONFIG = {
  database: "postgres",
  user: "postgres",
  version: 15,
  settings: new Map(),
  maxQueryBytes: Infinity,
  maxDatabaseBytes: Infinity,
  readableFolders: [],
  clock: systemClock,
};

class Fixture {
  readonly session: LocalSession;

  constructor(readonly cluster: Cluster = new Cluster(CONFIG), database?: string) {
    this.session = new LocalSession(database ? cluster.database(database) : cluster.first);
  }

  async rows(sql: string, params: unknown[] = []): Promise<string> {
    const { rows } = await this.session.query<string[]>(sql, params, { raw: true });
    return rows.join(" ");
  }

  /** The rows, or the error with its position. */
  outcome(sql: string): Promise<string> {
    return this.rows(sql).catch(({ code, message, fields }: SqlError) =>
      `${code} ${message} ${fields.position}`
    );
  }

  /** Runs a statement, and checks that nothing had to be compiled for it. */
  async cached(sql: string, params: unknown[] = []): Promise<string> {
    const { plans } = this.cluster.first;
    const before = { ...plans.compilations };
    const rows = await this.rows(sql, params);
    assertEquals(plans.compilations, before, sql);
    return rows;
  }
}

async function shop(): Promise<Fixture> {
  const fixture = new Fixture();
  await fixture.rows(`
    CREATE TABLE item (id int PRIMARY KEY, name varchar(5) CHECK (name <> ''), price numeric(4,1), day date);
    CREATE TABLE log (id int REFERENCES item, pid int DEFAULT pg_backend_pid());
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (new.id); RETURN new; END';
    CREATE TRIGGER note AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION note()`);
  await fixture.rows("INSERT INTO item VALUES (1, 'a', 1.25, '2024-01-02')");
  return fixture;
}

Deno.test("a plan serves other literals, sessions and forks, and outlasts unrelated definitions", async () => {
  const first = await shop();
  await first.rows("SELECT name, price FROM item WHERE id > 0 AND name <> 'x'");
  await first.rows("SELECT pid FROM log WHERE id = $1", [1]);
  await first.rows("CREATE TABLE unrelated (id int PRIMARY KEY)");

  const second = new Fixture(first.cluster);
  const fork = new Fixture(first.cluster.fork());
  await second.cached("INSERT INTO item VALUES (2, 'it''s', 20.0, '2024-03-04')");
  await fork.cached("INSERT INTO item VALUES (3, 'c', 0.5, 'epoch')");

  const query = "SELECT name, price FROM item WHERE id > 1 AND name <> 'a'";
  assertEquals(await first.cached(query), "it's,20.0");
  assertEquals(await fork.cached(query), "c,0.5");
  assertEquals(
    await first.cached("SELECT pid FROM log WHERE id = $1", [2]),
    String(second.session.backend.pid),
  );
});

Deno.test("a plan with literals that depend on settings serves other sessions", async () => {
  const first = await shop();
  await first.rows("CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN code AS text");
  const second = new Fixture(first.cluster);
  const literals = ["interval '1 day'", "date '2024-01-02'", "'ok'::mood", "'a'::code"];
  for (const literal of literals) {
    const query = `SELECT ${literal} FROM item WHERE id = $1`;
    assertEquals(await first.rows(query, [1]), await second.cached(query, [1]));
  }
});

Deno.test("plans outlast the restart of a sequence, and read its new counter", async () => {
  const fixture = new Fixture();
  await fixture.rows("CREATE TABLE t (id serial, own int GENERATED ALWAYS AS IDENTITY)");
  const insert = "INSERT INTO t DEFAULT VALUES RETURNING id, own";
  const read = "SELECT last_value FROM t_id_seq";
  for (const sql of [insert, insert, read]) await fixture.rows(sql);

  await fixture.rows("TRUNCATE t RESTART IDENTITY");
  assertEquals([await fixture.rows(read), await fixture.cached(insert)], ["1", "1,1"]);

  await fixture.rows("BEGIN; ALTER SEQUENCE t_id_seq RESTART 50");
  assertEquals([await fixture.rows(read), await fixture.cached(insert)], ["50", "50,2"]);
  await fixture.rows("ROLLBACK");
  assertEquals([await fixture.rows(read), await fixture.cached(insert)], ["1", "2,3"]);

  await fixture.rows("ALTER SEQUENCE t_id_seq RENAME TO other");
  assertEquals((await fixture.outcome(read)).slice(0, 5), "42P01");
});

Deno.test("a statement has the same outcome whether or not one of its shape came before", async () => {
  const literals = [
    ...["0", "1", "007", "-1", "- 1", "- -1", "-(1)", "1.0", "1e0", "1.", ".5", "999.99", "1x"],
    ...["2147483647", "2147483648", "-2147483648", "2147483649", "9223372036854775808"],
    ...[
      "'1'",
      "''",
      "'a'",
      "'abcdef'",
      "'2024-02-30'",
      "'a'\n'b'",
      "E'\\x31'",
      "$$'1$$",
      "1 /* ' */",
      "'*/ AND false /*'",
    ],
  ];
  const statements = [
    "SELECT id FROM item WHERE id = ? OR price > 1",
    "SELECT id FROM item WHERE name IN ('1', ?) OR day < ?",
    "SELECT id + ? FROM item WHERE ? BETWEEN id AND 5 GROUP BY id + 1 ORDER BY 1 LIMIT ?",
    "UPDATE item SET price = price * ?, name = ? WHERE id = 9",
    "SELECT id FROM item WHERE id > 0 /* ? */ AND name <> ? -- '",
    "UPDATE item SET name = ?::text WHERE id = 1 RETURNING name",
  ];
  const warm = await shop();
  for (const statement of statements) {
    for (const literal of literals) {
      const sql = statement.replaceAll("?", () => literal);
      // The statements of a script are not cached.
      const expected = await warm.outcome(`SET application_name = ''; ${sql}`);
      assertEquals(await warm.outcome(`${" ".repeat(27)}${sql}`), expected, sql);
    }
  }
});

Deno.test("a literal that names the present is read again for each statement", async () => {
  const fixture = await shop();
  await fixture.rows("CREATE TABLE moment (at timestamptz)");
  for (let i = 0; i < 3; i++) {
    assertEquals(await fixture.rows("INSERT INTO moment VALUES ('now') RETURNING at = now()"), "t");
    assertEquals(await fixture.rows("SELECT 'now'::timestamptz = now()"), "t");
  }
});

Deno.test("a plan is not used by a role without its rights", async () => {
  const owner = await shop();
  await owner.rows("CREATE ROLE guest");
  const guest = new Fixture(owner.cluster);
  await guest.rows("SET ROLE guest");
  const query = "SELECT name FROM item WHERE id = 1";

  assertEquals(await owner.rows(query), "a");
  await assertRejects(() => guest.rows(query), SqlError, "permission denied");
  await owner.rows("GRANT SELECT ON item TO guest");
  assertEquals(await guest.rows(query), "a");
  await owner.rows("REVOKE SELECT ON item FROM guest");
  await assertRejects(() => guest.rows(query), SqlError, "permission denied");
});

Deno.test("each statement gives the warning of its analysis once", async () => {
  const { cluster } = await shop();
  const notices: string[] = [];
  const session = new LocalSession(cluster.first, {
    onNotice: ({ code }) => void notices.push(code),
  });
  for (const id of [1, 1, 2]) {
    await session.query(`SELECT day::timestamp(7) FROM item WHERE id = ${id}`);
  }
  assertEquals(notices, ["22023", "22023", "22023"]);
});

Deno.test("a plan notices definitions that leave its own table as it is", async () => {
  const fixture = await shop();
  await fixture.rows(
    `CREATE SCHEMA hidden; CREATE TABLE hidden.t AS SELECT 1 AS id; CREATE TABLE t (id int UNIQUE);
    CREATE TABLE heir AS SELECT 2 AS id; CREATE TABLE child (id int); CREATE ROLE guest;
    GRANT ALL ON t, hidden.t TO guest; SET search_path = hidden, public`,
  );
  const asGuest = async () => {
    await fixture.rows("SET ROLE guest");
    const rows = await fixture.rows("SELECT id FROM t");
    await fixture.rows("RESET ROLE");
    return rows;
  };

  assertEquals(await asGuest(), "");
  await fixture.rows("ALTER TABLE heir INHERIT public.t");
  assertEquals(await asGuest(), "2");
  await fixture.rows("GRANT USAGE ON SCHEMA hidden TO guest");
  assertEquals(await asGuest(), "1");

  await fixture.rows("INSERT INTO public.t VALUES (3), (4); INSERT INTO child VALUES (4)");
  await fixture.rows("DELETE FROM public.t WHERE id = 3");
  await fixture.rows("ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES public.t (id)");
  await assertRejects(
    () => fixture.rows("DELETE FROM public.t WHERE id = 4"),
    SqlError,
    "foreign key",
  );
});

Deno.test("the cache stays within its bytes, and keeps the plans that are in use", async () => {
  const fixture = await shop();
  const { plans } = fixture.cluster.first;
  const query = "SELECT name FROM item WHERE id = 1";
  await fixture.rows(query);

  for (let i = 0; i < 60; i++) {
    await fixture.rows(
      `SELECT left(repeat('${i}', ${Math.floor(MAX_CACHE_BYTES / 64)}) || name, 1) FROM item`,
    );
    assertEquals(await fixture.cached(query), "a");
    assert(plans.sizeBytes <= MAX_CACHE_BYTES);
  }
  assert(plans.sizeBytes > MAX_CACHE_BYTES / 2, "the constants are counted");
});

Deno.test("sessions with temporary tables share a routine, and keep their own plans for those tables", async () => {
  const first = await shop();
  await first.rows(`
    CREATE FUNCTION items() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(name) FROM item); END';
    CREATE FUNCTION notes() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(n) FROM notes); END'`);
  const second = new Fixture(first.cluster), third = new Fixture(first.cluster);
  await second.rows("CREATE TEMP TABLE notes AS SELECT 'second' AS n");
  await third.rows("CREATE TEMP TABLE notes AS SELECT 'third' AS n");

  const { compilations } = first.cluster.first.plans;
  await first.rows("SELECT items()");
  const { uncached } = compilations;
  assertEquals(await second.rows("SELECT items()"), "a");
  assertEquals(compilations.uncached, uncached);

  assertEquals(await second.rows("SELECT notes()"), "second");
  assertEquals(await third.rows("SELECT notes()"), "third");
  assertEquals(await second.cached("SELECT notes()"), "second");
  assertEquals(await third.cached("SELECT notes()"), "third");
  await assertRejects(() => first.rows("SELECT notes()"), SqlError, "does not exist");

  await third.rows("CREATE TEMP TABLE item AS SELECT 'hiding' AS name");
  assertEquals(await second.rows("SELECT items()"), "a");
  assertEquals(await third.rows("SELECT items()"), "hiding");
  assertEquals(await first.rows("SELECT items()"), "a");
});

Deno.test("a function with SECURITY DEFINER is planned once for all callers", async () => {
  const fixture = await shop();
  await fixture.rows(`
    CREATE ROLE ann; CREATE ROLE bob;
    CREATE FUNCTION who() RETURNS text LANGUAGE plpgsql SECURITY DEFINER SET search_path = ''
      AS $$ BEGIN RETURN current_user || ' for ' || current_setting('role'); END $$`);
  assertEquals(await fixture.rows("SET ROLE ann; SELECT who()"), "postgres for ann");

  await fixture.rows("SET ROLE bob");
  const { compilations } = fixture.cluster.first.plans;
  const { uncached } = compilations;
  assertEquals(await fixture.rows("SELECT who(), current_user"), "postgres for bob,bob");
  assertEquals(compilations.uncached, uncached);
});

Deno.test("adding columns and checks to an empty table compiles no writer and no index", async () => {
  const fixture = new Fixture();
  await fixture.rows("CREATE TABLE t (id int PRIMARY KEY, name text UNIQUE)");
  await fixture.cached("ALTER TABLE t ADD n int NOT NULL DEFAULT 7, ADD CHECK (id > 0)");
  assertEquals(await fixture.rows("INSERT INTO t VALUES (1, 'a') RETURNING *"), "1,a,7");
  await assertRejects(() => fixture.rows("INSERT INTO t VALUES (2, 'a')"), SqlError, "duplicate");
});

const SCHEMA = `
  CREATE TABLE team (id serial PRIMARY KEY, name text UNIQUE CHECK (name <> ''));
  CREATE TABLE member (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, team int REFERENCES team ON DELETE CASCADE, day date
  );
  CREATE INDEX ON member (team);
  CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN new.day = (SELECT current_date FROM team WHERE id = new.team); RETURN new; END';
  CREATE TRIGGER stamp BEFORE INSERT ON member FOR EACH ROW EXECUTE FUNCTION stamp()`;

const TEST = [
  "INSERT INTO team (name) VALUES ('a'), ('b')",
  "INSERT INTO member (team) SELECT id FROM team",
  "UPDATE team SET name = 'c' WHERE name = 'b'",
  "DELETE FROM team WHERE name = 'a'",
  "SELECT name FROM member JOIN team ON team.id = member.team WHERE day IS NOT NULL",
];

const CLEAN_UPS: Record<string, { before?: string[]; after: string[] }> = {
  "TRUNCATE": { after: ["TRUNCATE team, member RESTART IDENTITY CASCADE"] },
  "DELETE": { after: ["DELETE FROM member", "DELETE FROM team"] },
  "a rollback": { before: ["BEGIN"], after: ["ROLLBACK"] },
  "restarting sequences": {
    after: [
      "DELETE FROM team",
      "ALTER SEQUENCE team_id_seq RESTART WITH 1",
      "ALTER TABLE member ALTER id RESTART",
      "SELECT setval('team_id_seq', 1, false)",
    ],
  },
  "switching triggers off": {
    after: [
      "ALTER TABLE team DISABLE TRIGGER ALL",
      "ALTER TABLE member DISABLE TRIGGER ALL",
      "DELETE FROM team",
      "DELETE FROM member",
      "ALTER TABLE team ENABLE TRIGGER ALL",
      "ALTER TABLE member ENABLE TRIGGER ALL",
    ],
  },
  "the role of a replica": {
    after: [
      "SET session_replication_role = replica",
      "DELETE FROM team",
      "DELETE FROM member",
      "RESET session_replication_role",
    ],
  },
};

Deno.test("a test that follows a usual clean-up compiles nothing", async (t) => {
  for (const [name, { before = [], after }] of Object.entries(CLEAN_UPS)) {
    await t.step(name, async () => {
      const fixture = new Fixture();
      await fixture.rows(SCHEMA);
      const round = [...before, ...TEST, ...after];
      // A setting that has been reset is not yet the same as one that was never set.
      for (const sql of [...round, ...round]) await fixture.rows(sql);

      for (const sql of [...round, ...round]) {
        const rows = await fixture.cached(sql);
        if (sql === TEST.at(-1)) assertEquals(rows, "c");
      }
    });
  }

  await t.step("dropping the schema gives new OIDs and so new plans, but no new code", async () => {
    const fixture = new Fixture();
    const compiledIn = async (round: string[]) => {
      const before = evaluationCount();
      for (const sql of round) await fixture.rows(sql);
      return evaluationCount() - before;
    };
    const round = [SCHEMA, ...TEST, "DROP SCHEMA public CASCADE", "CREATE SCHEMA public"];
    // The cache of sources starts anew when it is full, which may be during the first round.
    await compiledIn([...round, ...round]);
    assertEquals(await compiledIn(round), 0);
    assertEquals(await compiledIn(["SELECT 1 + $$2$$::int FROM pg_am a, pg_am b OFFSET 77"]), 1);
  });

  await t.step("copying a template", async () => {
    const admin = new Fixture();
    await admin.rows("CREATE DATABASE model");
    await using model = new LocalSession(admin.cluster.database("model"));
    await model.query(SCHEMA);
    await model.close();

    for (const run of ["rows", "cached", "cached"] as const) {
      await admin.rows("CREATE DATABASE test TEMPLATE model");
      const fixture = new Fixture(admin.cluster, "test");
      for (const sql of TEST) await fixture[run](sql);
      await fixture.session.close();
      await admin.rows("DROP DATABASE test");
    }
  });
});

Deno.test("a routine reuses the plans of EXECUTE, and those that do not read a record that has changed", async () => {
  const fixture = await shop();
  await fixture.rows(`
    CREATE FUNCTION price_of(item_id int, columns text) RETURNS numeric LANGUAGE plpgsql AS $$
    DECLARE found_item record;
    BEGIN
      EXECUTE format('SELECT %s FROM item WHERE id = %s', columns, item_id) INTO found_item;
      RETURN (SELECT price FROM item WHERE id = item_id);
    END $$`);
  await fixture.rows("INSERT INTO item VALUES (2, 'b', 2.5, 'epoch')");
  await fixture.rows("SELECT price_of($1, $2)", [1, "name"]);
  await fixture.rows("SELECT price_of($1, $2)", [1, "day, price"]);

  assertEquals(await fixture.cached("SELECT price_of($1, $2)", [2, "name"]), "2.5");
});
