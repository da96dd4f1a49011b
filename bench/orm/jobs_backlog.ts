/**
 * How long a page's query waits beside a backlog of 30,000 jobs, with default settings. On PostgreSQL
 * the page shares the worker's pool, and each job's transaction takes 5 s. On SQLite the page is
 * in another process and inserts a row, as each job's transaction does.
 *
 * Usage: `bench/orm/jobs_backlog.ts [CHECKOUT]`. With a folder, it measures the code in that folder.
 */
import { resolve, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { sleep } from "../../_internal/time.ts";
import type { Database } from "../../orm/mod.ts";
import { cluster, unavailable } from "../../orm/postgres/_test_cluster.ts";
import { denoRun } from "../../orm/testdata/deno_run.ts";

const BACKLOG = 30_000;
const MEASURE_MS = 10_000;

const [checkout = resolve(import.meta.dirname!, "../.."), workerUrl] = Deno.args;
const load = (file: string) => import(toFileUrl(resolve(checkout, file)).href);
const { open, raw }: typeof import("../../orm/mod.ts") = await load("orm/mod.ts");
const { JobQueue, jobTables }: typeof import("../../orm/jobs.ts") = await load("orm/jobs.ts");

const INSERT = "INSERT INTO effects VALUES (1)";

async function fill(db: Database, id: string): Promise<void> {
  await db.createTables(...jobTables());
  await db.script(`CREATE TABLE effects (n integer);
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${BACKLOG})
    INSERT INTO groundwork_jobs (id, format, priority, run_at, name, state)
    SELECT ${id}, 1, 0, 0, 'job', 'ready' FROM numbers`);
}

async function startWorker(db: Database, statement: string): Promise<AsyncDisposable> {
  const jobs = new JobQueue();
  jobs.define("job", { run: (_, job) => job.transaction((tx) => tx.run(raw(statement))) });
  return await jobs.start(db);
}

/** Sends a statement every 100 ms while the backlog lasts, and prints its waits. */
async function measure(name: string, db: Database, statement: string): Promise<void> {
  const countLeft = async () =>
    Number(
      (await db.query(raw("SELECT count(*) AS n FROM groundwork_jobs WHERE state = 'ready'")))[0]!
        .n,
    );
  const isBusy = async () => db.dialect.name !== "sqlite" || await countLeft() > 0;
  while (await countLeft() === BACKLOG) await sleep(50);

  const waits: number[] = [];
  for (const endMs = performance.now() + MEASURE_MS; performance.now() < endMs && await isBusy();) {
    const startMs = performance.now();
    await db.run(raw(statement)).catch((error) => console.error(error.message));
    waits.push(performance.now() - startMs);
    await sleep(100);
  }
  const meanMs = waits.reduce((sum, waitMs) => sum + waitMs) / waits.length;
  console.log(
    `${name}: ${waits.length} queries waited ${meanMs.toFixed(1)} ms on average, and at most ` +
      `${Math.max(...waits).toFixed(0)} ms; ${BACKLOG - await countLeft()} jobs started`,
  );
}

async function measureSqlite(): Promise<void> {
  using folder = temporaryFolder();
  const url = `sqlite:${folder.path}/jobs.db`;
  await using db = open(url);
  await fill(db, "printf('00000000-0000-7000-8000-%012d', n)");

  const [program, ...args] = denoRun("./jobs_backlog.ts", import.meta);
  await using _worker = new Deno.Command(program!, { args: [...args, checkout, url] }).spawn();
  await measure("SQLite", db, INSERT);
}

async function measurePostgres(): Promise<void> {
  await using db = open(await cluster.createDatabase());
  await fill(db, "lpad(to_hex(n), 32, '0')::uuid");
  await using _worker = await startWorker(db, "SELECT pg_sleep(5)");
  await measure("PostgreSQL", db, "SELECT 1");
}

if (workerUrl !== undefined) await startWorker(open(workerUrl), INSERT);
else {
  await measureSqlite();
  if (unavailable === undefined) await measurePostgres();
  Deno.exit(0);
}
