// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
/**
 * Runs `.ci/rehearsal/service` on the npm package, as two replicas behind nginx, on PgBouncer,
 * PostgreSQL and Redis. Under load, it migrates the tenants' table, updates the replicas, disturbs
 * each server and fails over.
 */
import { assert, assertEquals } from "@std/assert";
import { basename, join, resolve } from "@std/path";
import { cpSync } from "node:fs";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { findNode, run } from "../_programs.ts";
import { deno, ROOT } from "../_project.ts";
import { writeManifest } from "../build/pack.ts";
import {
  psql,
  Server,
  startNginx,
  startPgBouncer,
  startPostgres,
  startRedis,
} from "./_test_servers.ts";
import { Users } from "./_test_users.ts";

const SECRET = "a secret that only this rehearsal uses";
const PROGRAMS = ["nginx", "pgbouncer", "postgres", "redis-server", "pgrep"];
const RUNTIMES = {
  "Deno": () => [Deno.execPath(), "run", "-A"],
  "Node.js 24": async () => [await findNode("24")],
};

/** The number of migrations that the first release has. */
const OLD_MIGRATIONS = 3;

const VIEW_OPTIONS =
  "SELECT unnest(reloptions) FROM pg_class WHERE relname = 'open_tickets' ORDER BY 1";
const TENANT_LENGTHS = `SELECT table_name, character_maximum_length FROM information_schema.columns
  WHERE column_name = 'tenant' ORDER BY 1`;

let build = setting("GROUNDWORK_BUILD");

/** Installs the package, and two releases of the application. */
async function install(folder) {
  if (build === undefined) {
    const std = STD_FLAGS.filter((flag) => flag.startsWith("--import-map="));
    assert(await deno(["run", "-A", ...std, ".ci/build/pack.ts", "--build", ...std]));
    build = "dist";
  }

  const manifest = { type: "module", dependencies: { "@groundwork/std": "*" } };
  Deno.writeTextFileSync(join(folder, "package.json"), JSON.stringify(manifest));
  const installed = join(folder, "node_modules/@groundwork/std");
  // Other tests run this build meanwhile, and the files of its code cache come and go.
  const codeCache = resolve(ROOT, build, "node_modules/.cache");
  cpSync(resolve(ROOT, build), installed, {
    recursive: true,
    filter: (path) => path !== codeCache,
  });
  writeManifest(installed);

  const example = join(ROOT, ".ci/rehearsal/service");
  const isOld = (path) => !path.endsWith(".sql") || parseInt(basename(path)) <= OLD_MIGRATIONS;
  cpSync(example, join(folder, "old"), { recursive: true, filter: isOld });
  cpSync(example, join(folder, "new"), { recursive: true });
}

/** Lets the tenants have longer names, which drops and creates their view and their policy. */
async function widenTenants(folder, command) {
  const models = join(folder, "old/models.ts");
  Deno.writeTextFileSync(
    models,
    Deno.readTextFileSync(models).replace("varchar(20)", "varchar(40)"),
  );
  await run(join(folder, "old"), [...command, "migrate.ts", "longer_tenants"]);
  cpSync(join(folder, "old/migrations"), join(folder, "new/migrations"), { recursive: true });
}

async function rehearse(runtime) {
  using folder = temporaryFolder();
  Deno.chmodSync(folder.path, 0o755);
  await install(folder.path);

  await using stack = new AsyncDisposableStack();
  const primary = stack.use(await startPostgres(folder.path));
  const standby = stack.use(await startPostgres(folder.path, primary));
  const pooler = stack.use(await startPgBouncer(folder.path, primary));
  const redis = stack.use(await startRedis(folder.path));

  const replicas = [];
  const variables = [
    `DATABASE_URL=postgres://app@127.0.0.1:${pooler.port}/postgres`,
    `REDIS_URL=redis://127.0.0.1:${redis.port}`,
    `JWT_SECRET=${SECRET}`,
  ];
  const command = (port) => ["env", `PORT=${port}`, ...variables, ...runtime, "app.ts"];
  const startReplica = (release) => {
    replicas.push(stack.use(new Server({ cwd: join(folder.path, release), command })));
    return replicas.at(-1).start();
  };

  const old = await Promise.all(["old", "old"].map(startReplica));
  const nginx = stack.use(await startNginx(folder.path, old));
  const users = stack.use(new Users(nginx.port, SECRET));

  /** Disturbs the deployment, and waits until all users are served again. */
  const step = async (name, { mayFail }, disturb) => {
    await disturb();
    await users.advance("rounds", 10);

    const failures = users.failures.splice(0);
    const logs = [nginx, ...replicas].map(({ log }) => log.slice(-2_000)).join("\n");
    assertEquals(users.violations, [], `${name}\n${logs}`);
    if (!mayFail) assertEquals(failures, [], `${name}\n${logs}`);
    console.log(`${name}: ${failures.length} requests failed`);
  };
  const restart = async (server) => {
    await server.stop();
    await users.advance("answers", 2);
    await server.start();
  };

  let current;
  await step("the start", { mayFail: false }, () => {});
  await step("a migration of the tenants' table", { mayFail: false }, async () => {
    // No model and no migration knows this guard.
    await psql(primary, "ALTER VIEW open_tickets SET (security_barrier = true)");
    await widenTenants(folder.path, ["env", ...variables, ...runtime]);
  });
  assertEquals(await psql(primary, VIEW_OPTIONS), [
    "security_barrier=true",
    "security_invoker=true",
  ]);
  assertEquals(await psql(primary, TENANT_LENGTHS), ["open_tickets|40", "tickets|40"]);

  await step("a rolling update", { mayFail: false }, async () => {
    current = await Promise.all(["new", "new"].map(startReplica));
    await nginx.route([...old, ...current]);
    for (const replica of old) {
      await users.advance("rounds", 3);
      assertEquals(await replica.stop("SIGTERM"), 0, replica.log);
    }
    await nginx.route(current);
  });

  const index = "SELECT indisvalid FROM pg_index WHERE indexrelid = 'notes_by_age'::regclass";
  assertEquals(await psql(primary, index), ["t"]);
  const written = [...users.acknowledged.notes];
  await until("the work after each response is done", async () => {
    const events = await psql(primary, "SELECT owner, note, '' FROM events");
    return written.every((note) => events.some((event) => note.startsWith(event)));
  });

  await step("a rollback's start", { mayFail: false }, async () => {
    await (await startReplica("old")).stop();
  });

  // The users must get their answers while these servers are still away.
  for (const [name, server] of Object.entries({ redis, pooler, primary })) {
    const mayFail = server !== redis;
    await step(`a restart of ${name}`, { mayFail }, () => restart(server));
    await step(
      `a pause of ${name}`,
      { mayFail },
      () => server.whilePaused(() => users.advance("answers", 2)),
    );
  }
  for (const [name, server] of Object.entries({ nginx, replica: current[0] })) {
    await step(`a restart of ${name}`, { mayFail: true }, () => restart(server));
    await step(
      `a pause of ${name}`,
      { mayFail: false },
      () => server.whilePaused(() => sleep(500)),
    );
  }

  await step("a failover", { mayFail: true }, async () => {
    const state = "SELECT state FROM pg_stat_replication";
    await until(async () => (await psql(primary, state)).includes("streaming"));
    // A primary that shuts down sends the rest of its log first.
    await primary.stop("SIGINT");
    assertEquals(await psql(standby, "SELECT pg_promote()"), ["t"]);
    await pooler.route([standby]);
  });

  await users[Symbol.asyncDispose]();
  for (const replica of current) assertEquals(await replica.stop("SIGTERM"), 0, replica.log);
  for (const [table, columns] of [["notes", "owner, id, body"], ["tickets", "tenant, id, title"]]) {
    const stored = new Set(await psql(standby, `SELECT ${columns} FROM ${table}`));
    assertEquals(users.acknowledged[table].filter((row) => !stored.has(row)), []);
    console.log(
      `All ${users.acknowledged[table].length} acknowledged writes of ${table} are stored`,
    );
  }
  assertEquals(users.violations, []);
}

const missing = PROGRAMS.find((program) => findProgram(program) === undefined);
for (const [name, findRuntime] of Object.entries(RUNTIMES)) {
  const title = `Two replicas on ${name} survive an update, outages and a failover`;
  Deno.test(
    missing ? `${title} (needs ${missing})` : title,
    { ignore: missing !== undefined },
    async () => {
      await rehearse(await findRuntime());
    },
  );
}
