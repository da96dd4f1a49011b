// @ts-nocheck: tests need no type annotations
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import { fillDisk } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { projectWith } from "../compose/_test_project.ts";
import { override } from "../testing/projects.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { showsFullDisk } from "./_full_disk.ts";
import { startDecoys } from "./_test_decoys.ts";
import { testInNamespaces } from "./_test_namespaces.ts";
import { PROGRAMS, rowsOf, startInstalled, valueOf } from "./_test_programs.ts";

const FOLDER = "SELECT current_setting('data_directory')";
const ORDER = "SELECT string_agg(x, '' ORDER BY x) FROM unnest('{b,A,a,B}'::text[]) x";
const LINKS = `CREATE EXTENSION dblink;
  CREATE EXTENSION postgres_fdw;
  CREATE PROCEDURE link(name text, host text, port text) LANGUAGE plpgsql AS $$ BEGIN
    EXECUTE format('CREATE SERVER %I FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host %L, port %L)', name, host, port);
    EXECUTE format('CREATE USER MAPPING FOR PUBLIC SERVER %I', name);
  END $$;
  CALL link('usual', 'localhost', '5432');
  CALL link('socket', '/var/run/postgresql', '5432');
  CALL link('asked', '127.0.0.1', current_setting('port'));
  CALL link('other', 'localhost', '1');`;

function withVariables(variables) {
  return { [Symbol.dispose]: override(process.env, variables) };
}

function mountEmpty(path) {
  mkdirSync(path, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=150m", "empty", path]);
  return { [Symbol.dispose]: () => execFileSync("umount", ["--lazy", path]) };
}

function listSharedMemory() {
  return [
    ...readdirSync("/dev/shm"),
    ...readFileSync("/proc/sysvipc/shm", "utf8").split("\n").slice(1, -1),
  ];
}

async function checkLinks(t) {
  await using decoys = await startDecoys();
  using home = folderWith({
    "sql/1_links.sql": LINKS,
    ".pg_service.conf": "[mine]\nhost=127.0.0.1\nport=5432\n",
  });
  chmodSync(home.path, 0o755);
  using _variables = withVariables({ HOME: home.path, DATABASE_URL: "postgres://127.0.0.1:5432" });
  await using original = await startInstalled("postgres", { migrations: join(home.path, "sql") });
  await rowsOf(
    original.url,
    `CALL link('later', 'localhost', '${original.port}');
    CREATE SUBSCRIPTION own CONNECTION 'host=localhost port = ${original.port} dbname=x' PUBLICATION p WITH (connect = false);
    CREATE SUBSCRIPTION usual CONNECTION 'host=localhost port = 5432 dbname=x' PUBLICATION p WITH (connect = false)`,
  );
  const fork = await original.fork();
  const reach = ({ url }, link) =>
    valueOf(url, `SELECT * FROM dblink('${link}', $$${FOLDER}$$) t (folder text)`);

  for (
    const link of [
      "user=postgres",
      "port=5432",
      "host=127.0.0.1",
      "usual",
      "socket",
      "asked",
      "later",
    ]
  ) {
    await t.step(link, async () => {
      for (const server of [original, fork]) {
        assertEquals(await reach(server, link), await valueOf(server.url, FOLDER));
      }
    });
  }
  await t.step("a subscription changes too, and a link to another server does not", async () => {
    const linkOf = (name) =>
      valueOf(fork.url, `SELECT subconninfo FROM pg_subscription WHERE subname = '${name}'`);
    assertEquals(await linkOf("own"), "host=127.0.0.1 dbname=x");
    // It loses its port when it is created, since it could otherwise connect at once.
    assertEquals(await linkOf("usual"), "host=localhost  dbname=x");
    const options = await valueOf(
      fork.url,
      "SELECT srvoptions FROM pg_foreign_server WHERE srvname = 'other'",
    );
    assertEquals(options, ["host=localhost", "port=1"]);
  });
  await t.step("the user's service file and variables are unknown", async () => {
    await assertRejects(() => reach(fork, "service=mine"), Error, "could not establish connection");
    const sql =
      `CREATE TABLE seen (url text); COPY seen FROM PROGRAM 'echo "$DATABASE_URL"'; TABLE seen`;
    assertEquals(await valueOf(fork.url, sql), "");
  });
  assertEquals(decoys.visits, []);

  await rowsOf("postgres://postgres@127.0.0.1:5432?sslmode=disable", "SELECT");
  assertEquals(decoys.visits, [5432], "the decoy notices a client");
}

const DECLARED = { declared: { roles: [], databases: ["unknown"] } };

/** Returns the order of a new database. */
async function orderWith({ url }, options) {
  const name = crypto.randomUUID();
  await rowsOf(url, `CREATE DATABASE "${name}" ${options}`);
  return await valueOf(url.replace(/postgres$/, name), ORDER);
}

async function checkLocale(server) {
  assertEquals(await orderWith(server, "TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'"), "ABab");
  assertEquals(
    await orderWith(server, "TEMPLATE template0 ENCODING 'SQL_ASCII' LOCALE 'C'"),
    "ABab",
  );
  await assertRejects(() => orderWith(server, "LC_COLLATE 'C'"), Error, "incompatible");
  assertEquals(await orderWith(server, ""), "aAbB");
  assertEquals(await valueOf(server.url.replace(/postgres$/, "unknown"), ORDER), "aAbB");
  assertEquals(await valueOf(server.url, `SELECT 'a' < 'B' COLLATE "en_NZ"`), true);
}

testInNamespaces("An installed server is independent of its machine", async (t) => {
  await t.step("a run that is killed during initdb leaves no shared memory", async () => {
    await using project = projectWith({});
    const child = project.spawn("run --real postgres -- cat");
    await until(() => listSharedMemory().length > 0);
    child.kill("SIGKILL");
    await Promise.all([child.stdin.close(), child.output()]);

    const isWorkspace = (entry) => entry.isDirectory() && entry.name.startsWith("groundwork-real-");
    await until(() => !readdirSync("/tmp", { withFileTypes: true }).some(isWorkspace));
    assertEquals(listSharedMemory(), []);
  });

  await t.step("its links to itself reach itself, also in a fork", checkLinks);

  // Few machines have generated it.
  const locale = "en_NZ.utf8";
  await t.step({
    name: "a missing locale is compiled (needs glibc's sources)",
    ignore: !existsSync("/usr/share/i18n/locales/en_NZ"),
    async fn() {
      await using original = await startInstalled("postgres", { locale }, {}, DECLARED);
      const fork = await original.fork();
      await checkLocale(fork);
      assertEquals(await orderWith(fork, `TEMPLATE template0 LC_COLLATE '${locale}'`), "aAbB");
    },
  });

  await t.step({
    name: "without those sources, ICU stands in only for that locale (needs version 15)",
    ignore: parseInt(PROGRAMS.postgres.version) < 15,
    async fn() {
      using _sources = existsSync("/usr/share/i18n") ? mountEmpty("/usr/share/i18n") : undefined;
      await using server = await startInstalled("postgres", { locale }, {}, DECLARED);
      await checkLocale(server);
    },
  });

  await t.step("without ICU either, the error has the flag that works", async () => {
    const initdb = join(dirname(PROGRAMS.postgres.path), "initdb");
    using build = folderWith({ postgres: "" });
    const script = `#!/bin/sh
      case "$*" in *=icu*) echo "ICU is not supported in this build"; exit 1;; esac
      exec "${initdb}" "$@"`;
    writeFileSync(join(build.path, "initdb"), script, { mode: 0o755 });
    const program = { ...PROGRAMS.postgres, path: join(build.path, "postgres") };
    await assertRejects(
      () => startInstalled("postgres", { locale: "xx_XX.utf8" }, { program }),
      Error,
      "--locale C",
    );
  });

  await t.step("a link in a private folder leads to the program", async () => {
    using folder = folderWith({});
    const path = join(folder.path, basename(PROGRAMS.redis.path));
    symlinkSync(PROGRAMS.redis.path, path);
    await using server = await startInstalled("redis", {}, {
      program: { ...PROGRAMS.redis, path },
    });
    await using client = await RedisClient.connect(server.url);
    assertEquals(await client.incr("n"), 1);
  });

  await t.step("a fork on a full disk names TMPDIR and its size", async () => {
    using _disk = mountEmpty("/run/small");
    using _variables = withVariables({ TMPDIR: "/run/small" });
    await using postgres = await startInstalled("postgres");
    await using redis = await startInstalled("redis");
    await using client = await RedisClient.connect(redis.url);
    await client.incr("n");
    await rowsOf(postgres.url, "SELECT");

    for (const server of [postgres, redis]) {
      using _ballast = fillDisk("/run/small");
      const { message } = await assertRejects(() => server.fork());
      assertMatch(message, /in \/run\/small: each fork takes about [1-9]\d* MB.* set TMPDIR/);
    }
    assertEquals(await valueOf((await postgres.fork()).url, "SELECT 1"), 1);
  });

  await t.step("a disk that fills during the tests is named", async () => {
    using _disk = mountEmpty("/run/small");
    await using project = projectWith({});
    using _variables = withVariables({ TMPDIR: "/run/small" });
    const { stderr } = await project.gw([
      ..."run --real postgres -- sh -c".split(" "),
      `cat /dev/zero > /run/small/ballast; psql -c "CREATE TABLE t AS SELECT 1"; echo end >&2`,
    ]);
    assertMatch(
      stderr,
      /end\ngroundwork: postgres has run out of space in \/run\/small\. .*TMPDIR/,
    );
  });

  await t.step("a disk is still full when a server's end has freed a few blocks", () => {
    using _disk = mountEmpty("/run/small");
    const line = "FATAL:  could not write init file";
    writeFileSync("/run/small/postmaster.pid", "1");
    assertEquals(showsFullDisk(line, "/run/small"), false);

    using _ballast = fillDisk("/run/small");
    rmSync("/run/small/postmaster.pid");
    assertEquals(showsFullDisk(line, "/run/small"), true);
  });

  await t.step("a crash is named with the lines that tell its cause", async () => {
    await using project = projectWith({});
    const { stderr } = await project.gw([
      ..."run --real postgres redis".split(" "),
      "--arg=--enable-debug-command yes --crash-memcheck-enabled no",
      ..."-- sh -c".split(" "),
      `redis-cli -u "$REDIS_URL" DEBUG SEGFAULT
      psql -c "COPY (SELECT) TO PROGRAM 'kill -9 \\$PPID'"
      until psql -c SELECT; do sleep 0.1; done`,
    ]);
    assertMatch(stderr, /postgres on port \d+ crashed during the run\. Its last lines:/);
    assertMatch(stderr, /^ {2}.*was terminated by signal 9/m);
    assertMatch(stderr, /^ {2}.*crashed by signal: 11/m);
  });

  await t.step("a server that is killed is named in the last lines", async () => {
    await using project = projectWith({});
    const script = `kill -9 $(psql -Atc "SELECT pg_read_file('postmaster.pid')" | head -1); exit 3`;
    const { code, stderr } = await project.gw([
      "run",
      "--real",
      "postgres",
      "--",
      "sh",
      "-c",
      script,
    ]);
    assertEquals(code, 3);
    assertMatch(
      stderr,
      /postgres on port \d+ was killed by SIGKILL during the run\. Its last lines:\n(?: {2}.*\n)+$/,
    );
    assertMatch(stderr, /^ {2}.*ready to accept connections$/m);
  });
});
