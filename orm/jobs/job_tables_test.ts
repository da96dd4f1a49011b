import { assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { DatabaseError, open, raw, sql } from "../mod.ts";
import { checkSchema, generateMigration, migrateUp } from "../migrations.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";
import { JobQueue, jobTables } from "../jobs.ts";
import { migrateJobTables } from "./_test_jobs.ts";
import FORMAT_1 from "./testdata/format_1.json" with { type: "json" };
import { NUMBER } from "./testdata/number_schema.ts";

const WHO = sql`SELECT current_user AS role, current_setting('app.tenant', true) AS tenant`;

function uniqueRole(): string {
  return `role_${crypto.randomUUID().slice(0, 8)}`;
}

/** Returns an insert that is written by hand, as a tenant's SQL could be. */
function forge(role: string, tenant: string, settings: string) {
  return sql`INSERT INTO groundwork_jobs (id, format, priority, run_at, name, state, role, tenant, settings)
    VALUES (gen_random_uuid(), 1, 0, 0, 'who', 'ready', ${role}, ${tenant}, ${settings})`;
}

/** Returns a queue whose job notes as whom its transaction has run. */
function watchedQueue() {
  const jobs = new JobQueue();
  const seen: unknown[] = [];
  const who = jobs.define("who", {
    run: (_, job) => job.transaction(async (tx) => seen.push(...await tx.query(WHO))),
  });
  return { jobs, who, seen };
}

databaseTest("The tables of format 1 ask for a migration, and then open whole", async (db) => {
  await db.script(FORMAT_1[db.dialect.name === "sqlite" ? "sqlite" : "postgres"].join(";\n"));
  await db.script(FORMAT_1.rows.join(";\n"));

  const jobs = new JobQueue();
  const runs: number[][] = [];
  const job = jobs.define("stored", {
    input: NUMBER,
    run: (n, job) => runs.push([n, job.attempt]),
  });
  await assertRejects(() => job.enqueue(db, 9), DatabaseError, "not in format 2");
  await assertRejects(() => jobs.start(db), DatabaseError, "and migrate");

  await migrateJobTables(db);
  assertEquals((await checkSchema(db, jobTables())).statements, []);
  assertEquals(await job.enqueue(db, 9, { key: "first" }), undefined);
  await jobs.runDue(db);
  assertEquals(runs, [[1, 1], [2, 2], [3, 2]]);
  const left = (await jobs.list(db)).map(({ state, errors }) => [state, ...errors]);
  assertEquals(left, [["failed", "Error: a", "Error: b"], ["cancelled"]]);
});

databaseTest("The statements of format 1 work beside those of format 2", async (db) => {
  await db.createTables(...jobTables());
  await db.script(FORMAT_1.rows.join(";\n"));
  const jobs = new JobQueue();
  const anything = new JsonSchema(true);
  await jobs.define("plain", { input: anything, run() {} }).enqueue(db, { n: 1 });
  await jobs.define("typed", { input: anything, run() {} }).enqueue(db, { n: 1n });
  await jobs.define("newer", { version: 1, run() {} }).enqueue(db);

  const claimed = await db.query(sql`UPDATE groundwork_jobs SET state = 'running', format = 1
    WHERE state = 'ready' AND is_suspect IN (0, 1) AND name <> 'stored' RETURNING name, input, shape`);
  assertEquals(claimed, [{ name: "plain", input: '{"n":1}', shape: null }]);
});

serverTest("The tables can be in a schema of their own", async () => {
  await using db = open(await cluster.createDatabase());
  const schema = "Back:ground";
  await migrateUp(db, [(await generateMigration([], jobTables({ schema }), "jobs", {}, db))!]);
  const jobs = new JobQueue({ schema });
  const job = jobs.define("job", { concurrency: 1, run() {} });
  for (const replace of [false, true]) await job.enqueue(db, undefined, { key: "a", replace });

  assertEquals(await jobs.runDue(db), { done: 1, errors: [] });
  await assertRejects(() => new JobQueue().list(db), DatabaseError, "do not exist");
});

serverTest("Without a policy, a tenant's handle still reaches only its own jobs", async () => {
  await using db = open(await cluster.createDatabase());
  const role = uniqueRole();
  await db.createTables(...jobTables());
  await db.script(`CREATE ROLE ${role}; GRANT ALL ON ALL TABLES IN SCHEMA public TO ${role}`);
  const { jobs, who } = watchedQueue();
  const as = (org: string) => db.actAs({ role, settings: { "app.org": org } });
  const id = (await who.enqueue(as("acme"), undefined, { delayMs: 60_000, key: "a" }))!;

  const globex = as("globex");
  assertEquals(await jobs.list(globex), []);
  assertEquals(await jobs.counts(globex), []);
  assertEquals(await jobs.cancel(globex, id), undefined);
  assertEquals(await jobs.retry(globex, id), false);
  assertEquals(await jobs.cancelAll(globex, { name: "who" }), 0);
  assertEquals(await jobs.retryAll(globex, { name: "who" }), 0);
  await assertRejects(() => jobs.pause(globex, "who"), DatabaseError, "all tenants");
  await who.enqueue(globex, undefined, { key: "a", replace: true });

  assertEquals((await jobs.list(as("acme"))).map((job) => job.id), [id]);
  assertEquals((await jobs.list(db)).length, 2);
});

serverTest("Each tenant has its own schedule and its own rate", async () => {
  await using db = open(await cluster.createDatabase());
  const role = uniqueRole();
  await db.script(`CREATE ROLE ${role}`);
  await db.createTables(...jobTables({ tenantRole: role, tenantSetting: "app.tenant" }));
  const clock = new ManualClock(0);
  const jobs = new JobQueue({ clock });
  const seen: unknown[] = [];
  const who = jobs.define("who", {
    perGroup: { rate: { limit: 1, windowMs: 1_000 } },
    run: async (_, job) => seen.push((await job.db.query(WHO))[0]!.tenant),
  });
  const as = (tenant: string, user: number) =>
    db.actAs({ role, settings: { "app.tenant": tenant, "app.user": user } });

  await who.schedule(as("red", 1), { cron: "@daily" });
  await who.schedule(as("red", 2), { cron: "@hourly" });
  await who.schedule(as("blue", 3), { cron: "@hourly" });
  assertEquals((await jobs.list(as("red", 4))).map((job) => job.schedule), ["@hourly UTC"]);

  await clock.advance(3_600_000);
  await who.enqueue(as("red", 5));
  await jobs.runDue(db);
  assertEquals(seen.toSorted(), ["blue", "red"]);
});

serverTest("A tenant queues its own jobs, and can neither read nor forge another's", async () => {
  await using db = open(await cluster.createDatabase());
  const role = uniqueRole();
  await db.script(`CREATE ROLE ${role}`);
  const models = jobTables({ tenantRole: role, tenantSetting: "app.tenant" });
  await migrateUp(db, [(await generateMigration([], models, "jobs", {}, db))!]);
  assertEquals((await checkSchema(db, models)).statements, []);

  const { jobs, who, seen } = watchedQueue();
  const red = db.actAs({ role, settings: { "app.tenant": "red" } });
  const blue = db.actAs({ role, settings: { "app.tenant": "blue" } });
  const id = (await red.transaction((tx) => who.enqueue(tx, undefined, { key: "same" })))!;
  await who.enqueue(blue, undefined, { key: "same" });
  const redUser = red.actAs({ settings: { "app.user": 7 } });
  assertEquals(await who.enqueue(redUser, undefined, { key: "same" }), undefined);

  assertEquals((await jobs.list(blue)).map(({ tenant }) => tenant), ["blue"]);
  assertEquals(await jobs.list(db.actAs({ role })), []);
  assertEquals(await jobs.cancel(blue, id), undefined);
  for (
    const statement of [
      forge(role, "red", '{"app.tenant":"red"}'),
      forge(role, "blue", '{"app.tenant":"red"}'),
      forge(role, "blue", '{"app.tenant":"blue","app.tenant":"red"}'),
      forge(role, "blue", "{}"),
      forge("", "blue", '{"app.tenant":"blue"}'),
      forge("postgres", "blue", '{"app.tenant":"blue"}'),
      sql`UPDATE groundwork_jobs SET settings = '{"app.tenant":"red"}'`,
      sql`UPDATE groundwork_jobs SET role = ''`,
      sql`SELECT * FROM groundwork_job_types`,
    ]
  ) {
    assertEquals((await assertRejects(() => blue.run(statement), DatabaseError)).code, "denied");
  }
  await blue.run(forge(role, "blue", '{"app.tenant":"blue","APP.TENANT":"red"}'));
  await blue.run(forge(role, "blue", '{"app.tenant":"blue","role":"postgres"}'));

  assertEquals((await jobs.runDue(db)).errors.length, 2);
  assertEquals(seen, [{ role, tenant: "red" }, { role, tenant: "blue" }]);
  await assertRejects(() => jobs.start(red), DatabaseError, "actAs()");
});

serverTest("Tenants that keep the owner's role are held apart too", async () => {
  const url = new URL(await cluster.createDatabase());
  const role = uniqueRole();
  await using admin = open(url.href);
  await admin.script(`CREATE ROLE ${role} LOGIN PASSWORD 'postgres'`);
  await admin.run(raw(`GRANT CREATE ON SCHEMA public TO ${role}`));
  url.username = role;
  await using db = open(url.href);
  const models = jobTables({ tenantSetting: "app.tenant" });
  await db.createTables(...models);
  assertEquals((await checkSchema(db, models)).statements, []);

  const { jobs, who, seen } = watchedQueue();
  const blue = db.actAs({ settings: { "app.tenant": "blue" } });
  const id = (await who.enqueue(db.actAs({ settings: { "app.tenant": "red" } })))!;
  await who.enqueue(db, undefined, { delayMs: 3_600_000 });

  const empty = blue.actAs({ settings: { "App.Tenant": "" } });
  assertEquals([await jobs.list(empty), await jobs.cancel(empty, id)], [[], undefined]);
  assertEquals(await empty.transaction((tx) => tx.query(sql`SELECT id FROM groundwork_jobs`)), []);
  assertEquals((await empty.run(sql`DELETE FROM groundwork_jobs`)).changes, 0);
  await assertRejects(() => who.enqueue(empty), DatabaseError, "row-level security");
  assertEquals((await jobs.list(empty.actAs({ settings: { "app.tenant": "red" } }))).length, 1);

  assertEquals(await jobs.list(blue), []);
  await assertRejects(() => blue.run(forge("", "", "{}")), DatabaseError, "row-level security");
  await jobs.runDue(db);
  assertEquals(seen, [{ role, tenant: "red" }]);
});

serverTest("Without declared tenants, a key is not shared between settings", async () => {
  await using db = open(await cluster.createDatabase());
  await db.createTables(...jobTables());
  const { jobs, who, seen } = watchedQueue();
  for (const tenant of ["red", "blue", "red"]) {
    await who.enqueue(db.actAs({ settings: { "app.tenant": tenant } }), undefined, { key: "a" });
  }
  await jobs.runDue(db);
  assertEquals(seen, ["red", "blue"].map((tenant) => ({ role: cluster.user, tenant })));
});
