// @ts-nocheck: tests need no type annotations
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { listenSockets } from "../../_internal/net/listen.ts";
import { Engine } from "../../servers/postgres/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { projectWith } from "../compose/_test_project.ts";
import { override } from "../testing/projects.ts";
import { startPostgres } from "../testing/start.ts";
import { startDecoys } from "./_test_decoys.ts";
import { copyInPlaceOfInitdb } from "./_test_initdb.ts";
import { testInNamespaces } from "./_test_namespaces.ts";
import { rowsOf, startInstalled, valueOf } from "./_test_programs.ts";

const WARNING = /port 5432 belongs to another server/;
const isSelf = (link) =>
  `SELECT port = current_setting('port') FROM dblink('${link}', 'SHOW port') t (port text)`;
const FILES = {
  "sql/1.sql": "CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw",
  "links.sql": `${isSelf("host=localhost port=5432")};
    ${isSelf("postgres://127.0.0.1:5432")};
    BEGIN;
    CREATE SERVER own FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host 'localhost', port '5432');
    CREATE USER MAPPING FOR PUBLIC SERVER own;
    CREATE FOREIGN TABLE remote (name text, setting text) SERVER own
      OPTIONS (schema_name 'pg_catalog', table_name 'pg_settings');
    SELECT setting = current_setting('port') FROM remote WHERE name = 'port';`,
  "a.test.cjs": `require("node:test")("links", () => {
    const output = require("node:child_process").execSync("psql -qAtf links.sql");
    require("node:assert").equal(String(output), "t\\nt\\nt\\n");
  });`,
};

const test = (title, run) => testInNamespaces(title, run, copyInPlaceOfInitdb);

test("An installed PostgreSQL links to its container's address", async (t) => {
  await using project = projectWith(FILES);
  const runSql = (sql) => project.gw([..."run --real postgres -- psql -c".split(" "), sql]);

  await t.step("a fork reaches itself at the port that the run has", async () => {
    const { code, stdout, stderr } = await project.gw(
      "run --real --parallel=2 postgres --port 5432 --migrations sql -- node --test a.test.cjs",
    );
    assertEquals(code, 0, stdout + stderr);
    assertNotMatch(stderr, WARNING);
  });

  await t.step("so does the fork of a container", async () => {
    const script = `export PGHOST=127.0.0.1 PGUSER=postgres
      docker run -d -p 5432:5432 -e POSTGRES_HOST_AUTH_METHOD=trust -e LANG=C postgres
      until psql -f sql/1.sql; do sleep 0.1; done
      node --test a.test.cjs`;
    const { code, stdout, stderr } = await project.gw([
      ..."run --real --docker --parallel=2 -- sh -ec".split(" "),
      script,
    ]);
    assertEquals(code, 0, stdout + stderr);
    assertNotMatch(stderr, WARNING);
  });

  await t.step("the run warns of another program there, if links are in use", async () => {
    await using other = new AsyncDisposableStack();
    const address = { hostname: "127.0.0.1", port: 5_432 };
    other.adopt(await listenSockets(address, (socket) => socket.destroy()), (door) => door.close());

    assertMatch((await runSql("BEGIN; CREATE EXTENSION postgres_fdw; ROLLBACK")).stderr, WARNING);
    assertMatch((await project.gw("run --real postgres --migrations sql -- true")).stderr, WARNING);
    assertNotMatch((await runSql("SELECT 'dblink'")).stderr, WARNING);
  });

  await t.step("the run explains each link that fails for want of a container", async () => {
    const links = ["localhost port=5432", "postgres", "/var/run/postgresql", "localhost port=1"];
    const { stderr } = await project.gw([
      ..."run --real postgres --migrations sql -- psql".split(" "),
      ...links.flatMap((link) => ["-c", isSelf(`host=${link}`)]),
    ]);
    assertEquals(
      new Set(stderr.match(/(?<=could not link to )\S+(?=,)/g)),
      new Set(["localhost:5432", "postgres", "/var/run/postgresql"]),
    );
    assertNotMatch(stderr, WARNING);
  });

  await t.step("a comma in TMPDIR does not make its socket a list of hosts", async () => {
    mkdirSync("/run/a,b");
    using _variables = { [Symbol.dispose]: override(process.env, { TMPDIR: "/run/a,b" }) };
    await using server = await startInstalled("postgres");
    const sql = `CREATE EXTENSION dblink; ${isSelf("user=postgres")}`;
    assertEquals(await valueOf(server.url, sql), true);
  });
});

test("Our PostgreSQL links as its container would", async (t) => {
  await using decoys = await startDecoys();
  const mark = (link) => `SELECT dblink_exec('${link}', 'INSERT INTO marks DEFAULT VALUES')`;
  const setUp = `CREATE EXTENSION dblink;
    SELECT dblink_exec('host=localhost', 'CREATE TABLE IF NOT EXISTS marks ()')`;
  const count = "SELECT count(*)::int FROM marks";
  await using project = projectWith({ "sql/1.sql": setUp });

  await t.step("in migrations, in a fork and after a reset", async () => {
    await using original = await startPostgres({ migrations: join(project.path, "sql") });
    const fork = await original.fork();
    await original.reset();
    const links = [
      "host=localhost",
      "host=127.0.0.1 port=5432",
      "hostaddr=0.0.0.0",
      "postgres://[::1]:5432",
      "host=127.0.0.1,localhost port=1,5432",
    ];
    for (const { url } of [fork, original]) {
      assertEquals(await valueOf(url, [...links.map(mark), count].join(";")), links.length);
    }

    await valueOf(fork.url, mark(`host=127.0.0.1 port=${original.port}`));
    await valueOf(fork.url, mark(`host=127.0.0.1,localhost port=${original.port},5432`));
    assertEquals(await valueOf(original.url, count), links.length + 2);
  });

  await t.step("under --docker", async () => {
    const script = `docker run -d --name db -e POSTGRES_PASSWORD=x \
        -v "$PWD/sql:/docker-entrypoint-initdb.d" postgres
      docker exec db psql -U postgres -Atc "${mark("host=localhost")}; ${count}"`;
    const { stdout, stderr } = await project.gw([..."run --docker -- sh -ec".split(" "), script]);
    assertMatch(stdout, /^1$/m, stderr);
  });

  await t.step("the default user is postgres, whatever the superuser is called", async () => {
    await using server = await startPostgres({ user: "app" });
    await rowsOf(server.url, "CREATE EXTENSION dblink; CREATE ROLE postgres LOGIN");
    const sql = "SELECT * FROM dblink('dbname=app', 'SELECT current_user') t (name text)";
    assertEquals(await valueOf(server.url, sql), "postgres");
  });
  assertEquals(decoys.visits, []);

  await using alone = await Engine.open();
  await alone.query(
    "CREATE EXTENSION dblink; SELECT dblink_connect('host=127.0.0.1 connect_timeout=0')",
  );
  assertEquals(new Set(decoys.visits), new Set([5_432]), "an engine by itself dials the port");
});

test("A server outside the run refuses an installed PostgreSQL's links", async (t) => {
  const write = (link) => `SELECT dblink_exec('${link}', 'CREATE TABLE astray ()')`;
  const usual = "host=localhost port=5432";
  const isClean = "SELECT to_regclass('astray') IS NULL";
  await using project = projectWith({
    ...FILES,
    "bad/1.sql": `${FILES["sql/1.sql"]}; ${write(usual)}`,
  });
  await using neighbor = await startInstalled("postgres");
  await using outsider = await startInstalled("postgres", { port: 5_432 });
  await rowsOf(outsider.url, "DELETE FROM pg_am WHERE amtype = 't' AND amname <> 'heap'");
  await using server = await startInstalled("postgres", { migrations: join(project.path, "sql") });

  async function assertRefused({ url }, sql) {
    assertMatch(
      (await assertRejects(() => rowsOf(url, sql))).detail,
      /only servers of the test run/,
    );
  }

  await t.step("those of dblink and postgres_fdw, in a fork too", async () => {
    await assertRefused(server, write(usual));
    await assertRefused(await server.fork(), write("postgres://127.0.0.1:5432?sslmode=disable"));
    await assertRefused(server, FILES["links.sql"].split("BEGIN;")[1]);
  });

  await t.step("those of migrations", async () => {
    const { code, stderr } = await project.gw("run --real postgres --migrations bad -- true");
    assertEquals(code, 1);
    assertMatch(stderr, /only servers of the test run/);
    assertEquals(await valueOf(outsider.url, isClean), true);
  });

  await t.step("the run's servers take them, for any role and database", async () => {
    assertEquals(await valueOf(server.url, isSelf("host=localhost")), true);
    await rowsOf(neighbor.url, "CREATE ROLE ann LOGIN");
    await rowsOf(neighbor.url, "CREATE DATABASE ann TEMPLATE template0");
    const sql = `SELECT * FROM dblink('host=localhost port=${neighbor.port} user=ann',
      'SHOW default_table_access_method') t (method text)`;
    assertEquals(await valueOf(server.url, sql), "heap");
  });

  await t.step("empty options reach it on purpose", async () => {
    assertEquals(await valueOf(server.url, isSelf(`${usual} options=''''`)), false);
  });

  await t.step("our own engine on that port refuses them too", async () => {
    await outsider.stop();
    await using ours = await startPostgres({ port: 5_432 });
    await assertRejects(() => rowsOf(server.url, write(usual)));
    assertEquals(await valueOf(ours.url, isClean), true);
  });
});

test("No form of link reaches a server outside the run", async (t) => {
  const usual = "host=localhost port=5432";
  const options = "options=-csearch_path=public";
  const marks = (link) => `SELECT dblink_exec('${link}', 'CREATE TABLE IF NOT EXISTS mark ()')`;
  const isMarked = "SELECT to_regclass('mark') IS NOT NULL";
  await using project = projectWith({
    ...FILES,
    "marks/1.sql": `CREATE EXTENSION dblink; ${marks(`${usual} ${options}`)}`,
  });
  const psql = (flags, ...statements) =>
    project.gw([
      ..."run --real postgres --setting wal_level=logical".split(" "),
      ...flags.split(" "),
      ..."-- psql -qAt".split(" "),
      ...statements.flatMap((sql) => ["-c", sql]),
    ]);

  await using server = await startInstalled("postgres", { migrations: join(project.path, "sql") });

  await t.step("a server that starts later refuses a plain link", async () => {
    await using outsider = await startInstalled("postgres", { port: 5_432 });
    await rowsOf(outsider.url, "DELETE FROM pg_am WHERE amtype = 't' AND amname <> 'heap'");
    await assertRejects(() => rowsOf(server.url, marks(usual)));
    assertEquals(await valueOf(outsider.url, isMarked), false);
  });

  await using decoys = await startDecoys([54_322]);

  await t.step(
    "each spelling of the usual address with options reaches the server itself",
    async () => {
      const fork = await server.fork();
      const links = [
        `${usual} ${options}`,
        `${options} port = ''5432'' hostaddr=127.0.0.1`,
        `host=localhost dbname=' || current_database() || ' port=5432 options=''-c geqo=off''`,
        "postgres://localhost:5432/postgres?options=-cgeqo%3Doff",
        "postgresql://postgres@127.0.0.1/?port=5432&options=%2Dcgeqo%3Doff",
      ];
      for (const link of links) assertEquals(await valueOf(fork.url, isSelf(link)), true, link);

      const foreign = FILES["links.sql"].split("BEGIN;")[1];
      const added = foreign.replace(
        "CREATE USER",
        "ALTER SERVER own OPTIONS (options '-cgeqo=off'); $&",
      );
      for (const sql of [foreign.replace("'5432'", "$&, options '-cgeqo=off'"), added]) {
        assertEquals(await valueOf(fork.url, `BEGIN; ${sql}`), true, sql);
      }

      await using client = await PostgresConnection.connect(fork.url);
      const sql = "SELECT port = current_setting('port') AS own, $2::text AS nothing " +
        "FROM dblink($1, 'SHOW port') t (port text)";
      const { rows } = await client.query(sql, [`${usual} ${options}`, null]);
      assertEquals([rows, decoys.visits], [[{ own: true, nothing: null }], []]);
    },
  );

  await t.step("so does one in migrations or in an init script", async () => {
    for (const flags of ["--migrations marks", "--init-script marks/1.sql"]) {
      const { stdout, stderr } = await psql(flags, isMarked);
      assertEquals([stdout, decoys.visits], ["t\n", []], stderr);
    }
  });

  await t.step(
    "a subscription copies the server's own rows, and other ports are refused",
    async () => {
      const subscribe = (name, link) =>
        `CREATE SUBSCRIPTION ${name} CONNECTION '${link}' PUBLICATION p`;
      const { stdout, stderr } = await psql(
        "--migrations sql",
        "CREATE PUBLICATION p",
        "SELECT FROM pg_create_logical_replication_slot('own', 'pgoutput')",
        `${subscribe("own", usual)} WITH (create_slot = false)`,
        `DO $$ BEGIN
        WHILE NOT (SELECT active FROM pg_replication_slots) AND clock_timestamp() < now() + '1 min' LOOP
          PERFORM pg_sleep(0.05);
        END LOOP;
      END $$`,
        "SELECT active FROM pg_replication_slots",
        subscribe("other", "host=localhost port=54322"),
        subscribe("listed", "postgres://localhost:1,localhost:5432"),
        marks(`host=127.0.0.1 port=54322 ${options}`),
      );
      assertEquals([stdout.trim(), decoys.visits], ["t", []], stderr);
      assertEquals(stderr.match(/invalid integer value "groundwork_links/g)?.length, 3, stderr);
      assertMatch(stderr, /A link of postgres was refused/);
    },
  );

  await t.step("the run's other servers stay in reach, and so does an allowed port", async () => {
    await using neighbor = await startInstalled("postgres");
    await rowsOf(server.url, marks(`host=localhost port=${neighbor.port} ${options}`));
    assertEquals(await valueOf(neighbor.url, isMarked), true);

    await psql("--migrations sql --allow-port 5432", marks(`${usual} ${options}`));
    assertEquals(decoys.visits, [5_432]);
  });
});
