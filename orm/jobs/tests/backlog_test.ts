/** A worker's statements must not read the jobs that wait, whether those are due, delayed or unknown. */
import { assert, assertEquals } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { type Database, type LogEntry, open } from "../../mod.ts";
import { cluster, onEngine, postgresTest } from "../../postgres/_test_cluster.ts";
import { JobQueue, jobTables } from "../../jobs.ts";

const BACKLOG = IS_SOAK ? 1_000_000 : 15_000;
const MAX_PAGES = 100;

function backlogOf(id: string): string {
  return `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${BACKLOG})
    INSERT INTO groundwork_jobs (id, format, priority, run_at, name, state, wake_at)
    SELECT ${id}, 1, n % 3, n, CASE n % 3 WHEN 1 THEN 'unknown' ELSE 'job' END,
      CASE n % 3 WHEN 2 THEN 'delayed' ELSE 'ready' END, CASE n % 3 WHEN 2 THEN 9000000000000 END
    FROM numbers`;
}

/** Runs a worker until its first job, and returns its statements on the table of jobs. */
async function workOnce(db: Database, log: LogEntry[]): Promise<LogEntry[]> {
  const started = Promise.withResolvers<void>();
  const jobs = new JobQueue();
  jobs.define("job", { run: () => started.resolve() });
  jobs.define("limited", { run() {}, concurrency: 1 });

  log.length = 0;
  const worker = await jobs.start(db, { concurrency: 1 });
  await started.promise;
  await worker.close();
  const statements = log.filter(({ text }) => /\bgroundwork_jobs\b/.test(text));
  assert(statements.length >= 4);
  return statements;
}

Deno.test("A worker finds its jobs through indexes (SQLite)", async () => {
  const log: LogEntry[] = [];
  await using db = open("sqlite::memory:", { log: (entry) => log.push(entry) });
  await db.createTables(...jobTables());
  await db.script(backlogOf("printf('00000000-0000-7000-8000-%012d', n)"));

  for (const { text, parameters } of await workOnce(db, log)) {
    const { rows } = await db.execute({ text: `EXPLAIN QUERY PLAN ${text}`, parameters }, false);
    const steps = rows.map((row) => String(row.at(-1)));
    assertEquals(steps.filter((step) => step.startsWith("SCAN groundwork_jobs")), [], text);
  }
});

Deno.test("A slow claim, as beside the snapshot of `pg_dump`, does not shrink the next", async () => {
  const count = 500;
  const slowMs = 100;
  let claims = 0;
  const log = ({ text }: LogEntry) => {
    if (!text.includes("SET state = 'running'")) return;
    claims++;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, slowMs);
  };
  await using db = open("sqlite::memory:", { log });
  await db.createTables(...jobTables());
  const jobs = new JobQueue();
  const job = jobs.define("job", { run() {} });
  await job.enqueueMany(db, Array(count).fill({ input: undefined }));

  await using worker = await jobs.start(db);
  await until(() => worker.stats().done === count);
  // Batches that shrink hardly exceed the ten free places.
  assert(claims > 0 && claims < count / 12, `${claims} claims`);
});

Deno.test("A busy worker on SQLite pauses between its jobs, so that others can write", async () => {
  await using db = open("sqlite::memory:");
  await db.createTables(...jobTables());
  const jobs = new JobQueue();
  let hasWaited = false;
  let timer: Timer | undefined;
  let pauses = 0;
  // Each job outlasts the worker's turn. The timer fires before the next job only after a pause.
  const work = () => {
    if (hasWaited) pauses++;
    timer?.cancel();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
    hasWaited = false;
    timer = systemClock.after(15, () => hasWaited = true);
  };
  const job = jobs.define("job", { run: (_, job) => job.transaction(async () => await work()) });
  await job.enqueueMany(db, Array(6).fill({ input: undefined }));

  await using worker = await jobs.start(db);
  await until(() => worker.stats().done === 6);
  timer?.cancel();
  assertEquals(pauses, 5);
});

if (!onEngine) {
  postgresTest("A worker reads few pages of a backlog, whatever the statistics say", async () => {
    const log: LogEntry[] = [];
    await using db = open(await cluster.createDatabase(), { log: (entry) => log.push(entry) });
    await db.createTables(...jobTables());
    await db.script("ALTER TABLE groundwork_jobs SET (autovacuum_enabled = off)");
    await db.script("VACUUM ANALYZE groundwork_jobs");
    await db.script(backlogOf("lpad(to_hex(n), 32, '0')::uuid"));

    for (const statistics of ["of an empty table", "fresh"]) {
      for (const { text, parameters } of await workOnce(db, log)) {
        const explain = `EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ${text}`;
        const { rows } = await db.execute({ text: explain, parameters }, false);
        const [{ Plan: plan }] = JSON.parse(rows[0]![0] as string);
        const pages = plan["Shared Hit Blocks"] + plan["Shared Read Blocks"];
        assert(pages <= MAX_PAGES, `${pages} pages with statistics ${statistics}: ${text}`);
      }
      await db.script("ANALYZE groundwork_jobs");
    }
  });
}
