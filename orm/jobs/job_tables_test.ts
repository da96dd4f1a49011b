import { assertEquals, assertRejects } from "@std/assert";
import {
  checkSchema,
  DatabaseError,
  generateMigration,
  memory,
  migrateUp,
  open,
  raw,
  sql,
} from "../mod.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";
import { JobQueue, jobTables } from "../jobs.ts";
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

databaseTest("The tables of format 1 open whole, and need no migration", async (db) => {
  await db.script(FORMAT_1[db.dialect.name === "sqlite" ? "sqlite" : "postgres"].join(";\n"));
  await db.script(FORMAT_1.rows.join(";\n"));
  assertEquals((await checkSchema(db, jobTables())).statements, []);

  const jobs = new JobQueue();
  const runs: number[][] = [];
  const job = jobs.define("stored", {
    input: NUMBER,
    run: (n, job) => runs.push([n, job.attempt]),
  });
  assertEquals(await job.enqueue(db, 9, { key: "first" }), undefined);
  await jobs.runDue(db);
  assertEquals(runs, [[1, 1], [2, 2], [3, 2]]);
  const left = (await jobs.list(db)).map(({ state, errors }) => [state, ...errors]);
  assertEquals(left, [["failed", "Error: a", "Error: b"], ["cancelled"]]);
});

databaseTest(
  "Tables without the column `shape` ask for a migration, and keep their jobs",
  async (db) => {
    await db.createTables(...jobTables());
    const jobs = new JobQueue();
    const job = jobs.define("stored", { input: NUMBER, run() {} });
    await job.enqueue(db, 1);
    await db.script("ALTER TABLE groundwork_jobs DROP COLUMN shape");
    await assertRejects(() => job.enqueue(db, 2), DatabaseError, "and migrate");
    await assertRejects(() => jobs.runDue(db), DatabaseError, "and migrate");

    await db.script((await checkSchema(db, jobTables())).statements.join(";\n"));
    assertEquals(await jobs.runDue(db), { done: 1, errors: [] });
  },
);

Deno.test("Tables of another format are refused", async () => {
  await using db = memory();
  await db.script(FORMAT_1.sqlite.join(";\n").replaceAll("format = 1", "format = 2"));
  const { jobs, who } = watchedQueue();
  await assertRejects(() => who.enqueue(db), DatabaseError, "not in format 1");
  await assertRejects(() => jobs.start(db), DatabaseError, "not in format 1");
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
