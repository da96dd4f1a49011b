// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { mkdirSync } from "node:fs";
import process from "node:process";
import { listenSockets } from "../../_internal/net/listen.ts";
import { projectWith } from "../compose/_test_project.ts";
import { override } from "../testing/projects.ts";
import { testInNamespaces } from "./_test_namespaces.ts";
import { startInstalled, valueOf } from "./_test_programs.ts";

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

testInNamespaces("An installed PostgreSQL links to its container's address", async (t) => {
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
