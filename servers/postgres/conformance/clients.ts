/**
 * Runs PostgreSQL's clients and tools, as they are published, against the engine. It needs Node, npm,
 * OpenSSL, PostgreSQL's client programs, and github.com/porsager/postgres in
 * `$GROUNDWORK_SUITES/porsager_postgres`.
 *
 * Usage: `clients.ts [postgres.js] [drizzle-kit] [kysely] [pgbench]`
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { cpSync } from "node:fs";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { run } from "../../../orm/testdata/run.ts";
import { valuesOf } from "../_test_helpers.ts";
import { Engine, EngineServer } from "../mod.ts";

const SUITE = `${SUITES}/porsager_postgres`;
const INSTALL = "npm install --prefix . --silent pg@8.16.3";

/** Runs a command in the working folder, and returns all that it prints. */
function shell(command: string, env: Record<string, string> = {}): Promise<string> {
  return run("sh", ["-c", `${command} 2>&1`], { cwd: folder, env });
}

/** The tests and the driver are unchanged. The suite's runner, which stops at a failure, is replaced. */
async function postgresJs(engine: Engine): Promise<string> {
  cpSync(SUITE, `${folder}/suite`, { recursive: true });
  cpSync(`${folder}/postgres_js_runner.mjs`, `${folder}/suite/tests/test.js`);
  const { cert, key } = makeCertificates();
  const hba = await Deno.readTextFile(`${SUITE}/tests/pg_hba.conf`);
  await using other = await Engine.open();
  await using first = await EngineServer.start({
    engine,
    hba,
    tls: { cert, key },
    socketDirectory: folder,
  });
  await using second = await EngineServer.start({ engine: other, hba });
  const output = await shell("node suite/tests/index.js", {
    PGUSER: "postgres",
    PGHOST: first.hostname,
    PGPORT: String(first.port),
    PGSOCKET: folder,
    SECOND_PORT: String(second.port),
  });
  const summary = output.match(/^(?:failed: |\d+ of ).*/gm)!.join("\n");
  assertMatch(summary, /^258 of 258 pass$/);
  return summary;
}

async function drizzleKit(engine: Engine): Promise<string> {
  await using server = await EngineServer.start({ engine });
  await shell(`${INSTALL} drizzle-kit@0.31.4 drizzle-orm@0.44.5`);
  const kit = (words: string, env = {}) =>
    shell(`npx drizzle-kit ${words} --dialect postgresql --url ${server.url}`, env);
  const push = "push --verbose --schema drizzle_schema.mjs";
  assertMatch(await kit(push), /Changes applied/);
  assertMatch(await kit(push), /No changes detected/);
  await engine.query("insert into users (email) values ('ada@example.com')");
  assertMatch(await kit(push, { REVISED: "1" }), /Changes applied/);
  assertEquals(await valuesOf(engine, "select role, visits from users"), ["reader", 0]);
  await kit("pull");
  assertMatch(await kit("push --verbose --schema drizzle/schema.ts"), /No changes detected/);
  return "pushes a schema and a revision, and pulls a schema that needs no change";
}

async function kysely(engine: Engine): Promise<string> {
  await using server = await EngineServer.start({ engine });
  await shell(`${INSTALL} kysely@0.28.7`);
  await shell("node kysely_migrations.mjs", { DATABASE_URL: server.url });
  return "migrates up from three connections at once, rolls a failure back, and migrates down";
}

async function pgbench(engine: Engine): Promise<string> {
  await using server = await EngineServer.start({ engine });
  await shell(`pgbench -i ${server.url}`);
  for (const mode of ["simple", "extended", "prepared"]) {
    assertMatch(
      await shell(`pgbench -n -c 20 -t 50 -M ${mode} ${server.url}`),
      /processed: 1000\/1000/,
    );
  }
  const sums = await valuesOf(
    engine,
    `select sum(delta) from pgbench_history union select sum(abalance) from pgbench_accounts
    union select sum(tbalance) from pgbench_tellers union select sum(bbalance) from pgbench_branches`,
  );
  assertEquals(sums.length, 1);
  return "3000 of 3000 transactions from 20 clients in three modes, and the balances agree";
}

const CLIENTS = new Map(
  Object.entries({ "postgres.js": postgresJs, "drizzle-kit": drizzleKit, kysely, pgbench }),
);
const folder = await Deno.makeTempDir();
try {
  cpSync(`${import.meta.dirname}/../testdata/clients`, folder, { recursive: true });
  for (const name of Deno.args.length > 0 ? Deno.args : CLIENTS.keys()) {
    assert(CLIENTS.has(name), `The clients are ${[...CLIENTS.keys()].join(", ")}`);
    await using engine = await Engine.open(undefined, { settings: { wal_level: "logical" } });
    console.log(`${name}: ${await CLIENTS.get(name)!(engine)}`);
  }
} finally {
  await Deno.remove(folder, { recursive: true });
}
