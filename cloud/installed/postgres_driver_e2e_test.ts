// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects } from "@std/assert";
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { until } from "../../_internal/testing/until.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { executableIn } from "./_find_program.ts";
import { needing, PROGRAMS, rowsOf, startInstalled, valueOf } from "./_test_programs.ts";

const SCHEMA = `
  CREATE EXTENSION citext;
  CREATE TYPE mood AS ENUM ('calm');
  CREATE TABLE notes (id bigserial PRIMARY KEY, body citext, mood mood);
  CREATE UNLOGGED TABLE scratch (id serial PRIMARY KEY, body text, place point);
  CREATE INDEX ON scratch USING gist (place);
  CREATE SEQUENCE tickets;
  CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM notes;
  CREATE PUBLICATION changes FOR TABLE notes`;
/** What no dump has. */
const BEYOND_DUMPS = `SELECT
  (SELECT array_agg(gid ORDER BY gid) FROM pg_prepared_xacts) AS prepared,
  (SELECT array_agg(slot_name::text ORDER BY slot_name) FROM pg_replication_slots) AS slots,
  (SELECT count(*) FROM pg_logical_slot_peek_binary_changes('first', NULL, NULL,
    'proto_version', '1', 'publication_names', 'changes')) AS changes,
  (SELECT array_agg(setting) FROM pg_file_settings WHERE name = 'work_mem') AS "workMem"`;

/** Each kind of state, as the statements that add some of it. `n` is unique, and `size` is random. */
const STEPS = {
  rows: (
    n,
    size,
  ) => [`INSERT INTO notes (body) SELECT 'n${n}' || i FROM generate_series(1, ${size}) i`],
  toast: (
    _,
    size,
  ) => [
    `INSERT INTO notes (body) SELECT string_agg(md5(i::text), '') FROM generate_series(1, ${size}) i`,
  ],
  deletion: (n) => [`DELETE FROM notes WHERE id % 7 = ${n % 7}`, "VACUUM notes"],
  unlogged: (n, size) => [
    `INSERT INTO scratch (body, place) SELECT 'u${n}', point(i, ${n}) FROM generate_series(1, ${size}) i`,
    `UPDATE scratch SET body = body || '!' WHERE id % 5 = ${n % 5}`,
  ],
  sequence: (_, size) => [`SELECT nextval('tickets') FROM generate_series(1, ${size % 40 + 1})`],
  view: () => ["REFRESH MATERIALIZED VIEW totals"],
  label: (n) => [`ALTER TYPE mood ADD VALUE 'mood${n}'`],
  largeObject: (_, size) => [`SELECT lo_from_bytea(0, repeat('x', ${size})::bytea)`],
  role: (n) => [
    `CREATE ROLE role${n} LOGIN PASSWORD 'p${n}' CONNECTION LIMIT ${n + 1}`,
    `GRANT SELECT ON notes TO role${n}`,
    `ALTER ROLE role${n} SET search_path = s${n}`,
  ],
  databaseSetting: (n) => [`ALTER DATABASE shop SET app.build = '${n}'`],
  systemSetting: (_, size) => [`ALTER SYSTEM SET work_mem = '${size + 64}kB'`],
  preparedTransaction: (
    n,
  ) => [`BEGIN; INSERT INTO notes (body) VALUES ('p'); PREPARE TRANSACTION 'tx${n}'`],
  slot: (n) => [`SELECT pg_create_physical_replication_slot('slot${n}', true)`],
  tablespace: (
    n,
    size,
  ) => [`CREATE TABLE far${n} TABLESPACE far AS SELECT generate_series(1, ${size}) AS i`],
  rolledBack: () => ["BEGIN; INSERT INTO scratch (body) VALUES ('gone'); ROLLBACK"],
};

function test(name, run) {
  ifAllowed.test({ ...needing(["postgres"], name), fn: run });
}

async function dump({ url, env }) {
  const program = executableIn(dirname(PROGRAMS.postgres.path), "pg_dumpall");
  const { stdout } = await promisify(execFile)(program, ["--dbname", url], {
    env: { PGPASSWORD: env.PGPASSWORD },
    maxBuffer: Infinity,
  });
  // A dump has a random key, and a fork has its tablespaces in its own folder.
  return stdout.replace(/^\\(?:un)?restrict .*$| LOCATION '.*'/gm, "");
}

async function fill(client, random) {
  const outside = `${(await client.query("SHOW data_directory")).rows[0].data_directory}/far`;
  const setUp = [
    SCHEMA,
    "SELECT pg_create_logical_replication_slot('first', 'pgoutput')",
    `COPY (SELECT) TO PROGRAM 'mkdir "${outside}"; cat >/dev/null'`,
    `CREATE TABLESPACE far LOCATION '${outside}'`,
    "CREATE UNLOGGED TABLE remote TABLESPACE far AS SELECT 1 AS i",
    "CREATE DATABASE second",
  ];
  const kinds = Object.values(STEPS);
  const steps = random.shuffled([...kinds, ...kinds.map(() => random.pick(kinds))]);
  const statements = steps.flatMap((step, n) => step(n, random.below(3_000) + 1));
  for (const sql of [...setUp, ...statements]) await client.script(sql);
}

test("A fork of an installed PostgreSQL has all of its state (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    const settings = {
      wal_level: "logical",
      max_prepared_transactions: 20,
      max_replication_slots: 20,
    };
    await using original = await startInstalled("postgres", { database: "shop", settings });
    await using open = await PostgresConnection.connect(original.url);
    await fill(open, new Random(seed));
    await rowsOf(
      original.url.replace(/shop$/, "second"),
      "CREATE UNLOGGED TABLE t AS SELECT 2 AS i",
    );
    await open.script("BEGIN; INSERT INTO notes (body) VALUES ('open'); DELETE FROM scratch");

    const [fork, twin] = await Promise.all([original.fork(), original.fork()]);
    const expected = await dump(original);
    assert(expected.includes("COPY public.scratch"), "the dump has the unlogged table");
    assertEquals(await dump(fork), expected);
    assertEquals(await rowsOf(fork.url, BEYOND_DUMPS), await rowsOf(original.url, BEYOND_DUMPS));
    const next = "SELECT nextval('tickets')";
    assertEquals(await valueOf(twin.url, next), await valueOf(original.url, next));

    // Each goes its own way, also in the tablespace.
    await open.script("COMMIT");
    await rowsOf(twin.url, "INSERT INTO remote VALUES (2); CHECKPOINT");
    const child = await twin.fork();
    const counts = [original, fork, twin, child].map(({ url }) =>
      valueOf(url, "SELECT count(*)::int FROM remote")
    );
    assertEquals(await Promise.all(counts), [1, 1, 2, 2]);
    assertEquals(await valueOf(original.url, "SELECT count(*)::int FROM scratch"), 0);

    // The index on an unlogged table can still grow, and then finds each row once.
    const [{ indexed, all }] = await rowsOf(
      fork.url,
      `
      SET statement_timeout = '3min';
      INSERT INTO scratch (place) SELECT point(i % 3000, i % 30) FROM generate_series(1, 3000) i;
      SET enable_seqscan = off; SET enable_bitmapscan = off;
      SELECT (SELECT count(*) FROM scratch WHERE place <@ box '(-1,-1),(9999,9999)') AS indexed,
        (SELECT count(*) FROM scratch) AS all`,
    );
    assertEquals(indexed, all);
  }
});

test("An installed PostgreSQL serves the methods of a test service", async (t) => {
  using folder = folderWith({
    "migrations/1_accounts.sql":
      `CREATE TABLE logged AS SELECT generate_series(1, 50) AS id, 0 AS n;
      CREATE UNLOGGED TABLE unlogged AS TABLE logged;`,
    "migrations/2_rows.sql": "CREATE TABLE names (name text);\nCOPY names FROM stdin;\nAda\n\\.\n",
    "init/1_role.sh": `echo "max_locks_per_transaction = 77" >> "$PGDATA/postgresql.conf"
      psql -c "CREATE SCHEMA from_shell"`,
  });
  const migrations = join(folder.path, "migrations");
  await using server = await startInstalled(
    "postgres",
    {
      migrations,
      initScripts: join(folder.path, "init"),
    },
    {},
    { declared: { roles: ["app"], databases: ["app_test"] } },
  );
  const workspace = dirname(await valueOf(server.url, "SHOW data_directory"));

  await t.step("it has run the init scripts and the migrations, and syncs nothing", async () => {
    const [row] = await rowsOf(
      server.url,
      `SELECT name, to_regnamespace('from_shell')::text AS schema,
      current_setting('max_locks_per_transaction') AS locks, current_setting('fsync') AS fsync,
      current_setting('listen_addresses') AS address FROM names`,
    );
    assertEquals(row, {
      name: "Ada",
      schema: "from_shell",
      locks: "77",
      fsync: "off",
      address: "127.0.0.1",
    });
  });

  await t.step("it creates the declared names with the migrations, and no others", async () => {
    await rowsOf(server.url, "INSERT INTO names VALUES ('later')");
    const url = `postgres://app:anything@127.0.0.1:${server.port}/app_test`;
    assertEquals(await rowsOf(url, "SELECT name, current_database() AS db FROM names"), [{
      name: "Ada",
      db: "app_test",
    }]);
    await assertRejects(() => rowsOf(url.replace("//app", "//ap"), "SELECT"), Error, 'role "ap"');
    await assertRejects(() => rowsOf(`${url}_typo`, "SELECT"), Error, 'database "app_test_typo"');
  });

  await t.step(
    "a reset keeps a connection with its settings and its prepared statements",
    async () => {
      await using client = await PostgresConnection.connect(server.url);
      const count = async () =>
        (await client.query("SELECT count(*)::int AS n FROM names WHERE $1", [true])).rows[0].n;
      await client.script("SET work_mem = '9MB'");
      assertEquals(await count(), 2);
      await server.reset();
      assertEquals(await count(), 1);
      assertEquals((await client.query("SHOW work_mem")).rows, [{ work_mem: "9MB" }]);

      const sleeping = assertRejects(() => client.query("SELECT pg_sleep(600)"), Error, "cancel");
      await until(() =>
        valueOf(
          server.url,
          "SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
        )
      );
      await client.cancel();
      await sleeping;
    },
  );

  await t.step("messages of any size pass in both directions", async () => {
    await using client = await PostgresConnection.connect(server.url);
    const text = "é".repeat(3_000_000);
    assert((await client.query("SELECT $1::text AS text", [text])).rows[0].text === text);
    assertEquals((await client.query("SELECT generate_series(1, 50000)")).rows.length, 50_000);
  });

  await t.step("a fork of a server that is being written to has whole transactions", async () => {
    await using writer = await PostgresConnection.connect(server.url);
    const write = () => writer.script("UPDATE logged SET n = n + 1; UPDATE unlogged SET n = n + 1");
    await write();
    let isDone = false;
    const forking = server.fork().finally(() => isDone = true);
    while (!isDone) await write();

    await using fork = await forking;
    const rows = await rowsOf(
      fork.url,
      "SELECT n, count(*)::int FROM (TABLE logged UNION ALL TABLE unlogged) t GROUP BY n",
    );
    assertEquals(rows.map(({ n, count }) => [n > 0, count]), [[true, 100]]);
  });

  await t.step("the copies of forks that have ended are deleted", async () => {
    const forkAndCount = async () => {
      await rowsOf(server.url, "SELECT");
      await (await server.fork()).stop();
      return readdirSync(workspace).length;
    };
    assertEquals(await forkAndCount(), await forkAndCount());
  });

  await t.step("it has the faults, and refuses to move its clock", async () => {
    await server.refuseWrites();
    const { sqlState } = await assertRejects(() => rowsOf(server.url, "DELETE FROM names"));
    assertEquals(sqlState, "25006");
    await server.allowWrites();
    await server.restart();
    await rowsOf(server.url, "DELETE FROM names");

    for (
      const move of [
        () => server.advanceTime(1),
        () => server.setTime(0),
        () => server.freezeTime(),
      ]
    ) {
      assertEquals(
        (await assertRejects(move, Error, "follows this machine's clock")).code,
        "unsupported",
      );
    }
  });

  await server.stop();
  assertEquals(existsSync(workspace), false);
});

test("An installed PostgreSQL keeps the connection of a function that migrates it", async () => {
  await using clients = new AsyncDisposableStack();
  let client;
  await using server = await startInstalled(
    "postgres",
    {
      async migrations(url) {
        client = clients.use(await PostgresConnection.connect(url));
        await client.script("CREATE TABLE names AS SELECT 'Ada' AS name");
      },
    },
    {},
    { declared: { roles: [], databases: ["other"] } },
  );

  await client.script("DELETE FROM names");
  assertEquals(await valueOf(server.url.replace(/postgres$/, "other"), "TABLE names"), "Ada");
});

test("An installed PostgreSQL names the line of a migration that fails", async () => {
  using folder = folderWith({ "1_bad.sql": "SELECT 1;\nSELECT nothing;" });
  const start = () => startInstalled("postgres", { migrations: folder.path });
  const { code } = await assertRejects(
    start,
    Error,
    '1_bad.sql:2: column "nothing" does not exist (42703)',
  );
  assertEquals(code, "migration_failed");
});
