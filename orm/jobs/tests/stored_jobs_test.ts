// @ts-nocheck: tests need no type annotations
// Slow: it loads a dump into the SQL engine.
/** The tables of jobs that releases have left, with a job in every state: a SQLite file and a dump. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { execFileSync } from "node:child_process";
import { z } from "npm:zod@4.6.7";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  factsOf,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../../_internal/testing/store/fixtures.ts";
import { JobQueue, jobTables } from "../../jobs.ts";
import { open } from "../../mod.ts";
import { checkSchema } from "../../migrations.ts";
import { cluster, findPrograms, serverTest } from "../../postgres/_test_cluster.ts";
import { migrateJobTables } from "../_test_jobs.ts";
import { FORMAT } from "../job_tables.ts";

const FILES = { folder: new URL("../testdata/folders/sqlite/", import.meta.url), format: FORMAT };
const DUMPS = { folder: new URL("../testdata/folders/postgres/", import.meta.url), format: FORMAT };
const START_MS = Date.parse("2025-03-01T00:00Z");
const HOUR_MS = 3_600_000;
/** The lines of a dump that are for `psql`, or that change the session. */
const SESSION_LINE = /^(?:--|\\|SET |SELECT pg_catalog\.set_config).*\n/gm;

const TYPED = { at: new Date(5), ids: [7n, 2n ** 60n] };

const mailTo = (to) => ({ to, language: "en", copies: [] });

/** The stored jobs, in the order of `list()`. */
const STORED = [
  { name: "mail", state: "done", input: mailTo("done"), key: "kept" },
  { name: "sync", state: "failed", input: 1, errors: ["Error: Down"] },
  { name: "charge", state: "delayed", input: 2, errors: ["Error: Down"] },
  { name: "export", state: "running", input: 3 },
  { name: "export", state: "cancelling", input: 4 },
  { name: "mail", state: "ready", input: mailTo("ready"), key: "waiting" },
  { name: "mail", state: "ready", input: { to: "é", language: "de", copies: ["b"] }, priority: 5 },
  { name: "mail", state: "delayed", input: mailTo("delayed") },
  { name: "mail", state: "cancelled", input: mailTo("cancelled") },
];

/** Returns a queue whose handlers all call `run(name, input, job)`. */
function createQueue(clock, defaultLanguage, run) {
  const jobs = new JobQueue({ clock });
  const define = (name, options) =>
    jobs.define(name, { ...options, run: (input, job) => run(name, input, job) });
  const Mail = z.object({
    to: z.string(),
    language: z.string().default(defaultLanguage),
    copies: z.array(z.string()).default([]),
  });

  define("digest", { schedule: { cron: "30 7 * * *", timeZone: "Europe/Berlin" } });
  return {
    jobs,
    mail: define("mail", { input: Mail, keepMs: 24 * HOUR_MS }),
    sync: define("sync", { input: z.number(), retries: 0 }),
    charge: define("charge", { input: z.number(), backoffMs: HOUR_MS }),
    exporting: define("export", { input: z.number() }),
  };
}

/** Returns a queue for the rows that only format 2 can hold. */
function createTypedQueue(clock, run) {
  const jobs = new JobQueue({ clock });
  const rate = { limit: 1, windowMs: HOUR_MS };
  return { jobs, typed: jobs.define("typed", { input: z.any(), version: 1, rate, run }) };
}

/** Fills the tables, and calls `save(records)` while a worker holds two jobs. */
async function writeJobs(db, save) {
  const started = { 3: Promise.withResolvers(), 4: Promise.withResolvers() };
  const saved = Promise.withResolvers();
  const clock = new ManualClock(START_MS);
  const { jobs, mail, sync, charge, exporting } = createQueue(clock, "en", (name, input) => {
    if (name === "mail") return;
    if (name !== "export") throw new Error("Down");
    started[input].resolve();
    return saved.promise;
  });

  await db.createTables(...jobTables());
  await mail.enqueue(db, { to: "done" }, { key: "kept" });
  await sync.enqueue(db, 1);
  await charge.enqueue(db, 2);
  await jobs.runDue(db);

  const { jobs: typedJobs, typed } = createTypedQueue(clock, () => {});
  await typed.enqueueMany(db, [{ input: 0 }, { input: TYPED, group: "a" }]);
  await typed.schedule(db, { cron: "0 2 * * *", input: TYPED });
  await typedJobs.runDue(db);

  await exporting.enqueue(db, 3);
  const unwanted = await exporting.enqueue(db, 4);
  await using _worker = await jobs.start(db, { only: [exporting] });
  try {
    await Promise.all([started[3].promise, started[4].promise]);
    await jobs.cancel(db, unwanted);

    await mail.enqueue(db, { to: "ready" }, { key: "waiting" });
    await mail.enqueue(db, { to: "é", language: "de", copies: ["b"] }, { priority: 5 });
    await mail.enqueue(db, { to: "delayed" }, { delayMs: 2 * HOUR_MS });
    await jobs.cancel(db, await mail.enqueue(db, { to: "cancelled" }));
    await save(await listJobs(jobs, db));
  } finally {
    saved.resolve();
  }
}

/** Returns the records of the jobs of `createQueue()` as JSON data. */
async function listJobs(jobs, db) {
  return JSON.parse(JSON.stringify((await jobs.list(db)).filter(({ name }) => name !== "typed")));
}

recordFixtures("jobs", async () => {
  // An error is stored with its stack, which would name this machine's files.
  const { stackTraceLimit } = Error;
  using cleanUp = new DisposableStack();
  cleanUp.defer(() => Error.stackTraceLimit = stackTraceLimit);
  Error.stackTraceLimit = 0;

  using folder = temporaryFolder();
  await using file = open(`sqlite:${join(folder.path, "app.db")}`);
  await writeJobs(file, async (records) => {
    await file.script("PRAGMA wal_checkpoint(TRUNCATE)");
    saveFixture(newFixture(FILES), { "app.db": packFolder(folder.path)["app.db"] }, { records });
  });

  const url = await cluster.createDatabase();
  await using server = open(url);
  await writeJobs(server, (records) => {
    const args = ["--column-inserts", "--no-owner", url];
    const dump = execFileSync(join(findPrograms(), "pg_dump"), args, { encoding: "utf8" });
    saveFixture(newFixture(DUMPS), {}, { records, dump: dump.replace(SESSION_LINE, "") });
  });
});

async function checkJobs(db, records) {
  const runs = [];
  const clock = new ManualClock(START_MS);
  // The default has changed, and a stored job keeps the one with which it was queued.
  const { jobs, mail } = createQueue(clock, "fr", (name, input, { attempt, runAt }) => {
    runs.push(name === "digest" ? { name, runAt: runAt.toISOString() } : { name, input, attempt });
  });
  const runAfter = async (delayMs) => {
    await clock.advance(delayMs);
    assertEquals((await jobs.runDue(db)).errors, []);
    return new Set(runs.splice(0));
  };

  assertEquals((await checkSchema(db, jobTables())).statements, []);
  const listed = await listJobs(jobs, db);
  assertEquals(listed, records);
  assertEquals(
    listed.map(({ name, state, input, key, priority, errors }) => (
      { name, state, input: JSON.parse(input), key, priority, errors }
    )),
    STORED.map((job) => ({ key: undefined, priority: 0, errors: [], ...job })),
  );

  assertEquals(await mail.enqueue(db, { to: "again" }, { key: "kept" }), undefined);
  assertEquals(await mail.enqueue(db, { to: "again" }, { key: "waiting" }), undefined);
  assert(await mail.enqueue(db, { to: "new" }, { key: "free" }));
  assertEquals(
    await runAfter(0),
    new Set([
      { name: "mail", input: { to: "é", language: "de", copies: ["b"] }, attempt: 1 },
      { name: "mail", input: mailTo("ready"), attempt: 1 },
      { name: "mail", input: { to: "new", language: "fr", copies: [] }, attempt: 1 },
    ]),
  );

  // The lease of the running job ends, and the cancelled one beside it stays cancelled.
  assertEquals(await runAfter(60_000), new Set([{ name: "export", input: 3, attempt: 2 }]));

  await jobs.retry(db, listed.find(({ state }) => state === "failed").id);
  assertEquals(await runAfter(0), new Set([{ name: "sync", input: 1, attempt: 1 }]));

  assertEquals(
    await runAfter(7 * HOUR_MS),
    new Set([
      { name: "charge", input: 2, attempt: 2 },
      { name: "mail", input: mailTo("delayed"), attempt: 1 },
      { name: "digest", runAt: "2025-03-01T06:30:00.000Z" },
    ]),
  );
  const cancelled = await jobs.list(db, { state: "cancelled" });
  assertEquals(cancelled.map(({ input }) => JSON.parse(input)), [4, mailTo("cancelled")]);
}

/** A new schedule would wait for its next time, so only the stored one fires at the first start. */
async function checkMissedSchedule(db) {
  const times = [];
  const clock = new ManualClock(START_MS + 8 * HOUR_MS);
  const { jobs } = createQueue(clock, "en", (name, _, { runAt }) => {
    if (name === "digest") times.push(runAt.toISOString());
  });
  await jobs.runDue(db);
  assertEquals(times, ["2025-03-01T06:30:00.000Z"]);
}

/** One job waits for the rate's window, and then the added schedule fires. */
async function checkTypedJobs(db) {
  const inputs = [];
  const clock = new ManualClock(START_MS);
  const { jobs } = createTypedQueue(clock, (input) => inputs.push(input));
  for (const expected of [[], [TYPED], [TYPED, TYPED]]) {
    await jobs.runDue(db);
    assertEquals(inputs, expected);
    await clock.advance(HOUR_MS);
  }
}

function listChecks(fixture) {
  const isFirst = fixture.href.includes("/format_1_");
  return [checkJobs, checkMissedSchedule, ...isFirst ? [] : [checkTypedJobs]];
}

ifAllowed.test("the jobs of a stored SQLite file keep their states, and run once", () =>
  checkFixtures(FILES, async (fixture) => {
    for (const check of listChecks(fixture)) {
      using folder = temporaryFolder();
      const { records } = unpackFixture(fixture, folder.path);
      await using db = open(`sqlite:${join(folder.path, "app.db")}`);
      await migrateJobTables(db);
      await check(db, records);
    }
  }));

serverTest(
  "the jobs of a stored dump keep their states, and run once",
  () =>
    checkFixtures(DUMPS, async (fixture) => {
      const { records, dump } = factsOf(fixture);
      for (const check of listChecks(fixture)) {
        await using db = open(await cluster.createDatabase());
        await db.script(dump);
        await migrateJobTables(db);
        await check(db, records);
      }
    }),
);
