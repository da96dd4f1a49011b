/** Workers and producers in processes of their own, which are killed and frozen. */
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { eventually, until } from "../../../_internal/testing/until.ts";
import { sleep } from "../../../_internal/time.ts";
import { type Database, open, raw, sql } from "../../mod.ts";
import {
  cluster,
  findPrograms,
  identityOf,
  onEngine,
  postgresTest,
} from "../../postgres/_test_cluster.ts";
import { PGBOUNCER, startPgBouncer } from "../../postgres/_test_pgbouncer.ts";
import { directAndPooledTest } from "../../postgres/_test_pooled.ts";
import { denoRun } from "../../testdata/deno_run.ts";
import { run } from "../../testdata/run.ts";
import { JobQueue, jobTables } from "../../jobs.ts";

const JOBS = IS_SOAK ? 20_000 : 300;
/** How often the test itself kills a worker and a producer, and restarts the database. */
const ROUNDS = IS_SOAK ? 4 : 1;
/** Longer than the workers' lease. */
const FREEZE_MS = 2_500;

/** A process that is started again whenever it is killed, and woken some time after it freezes. */
class Supervised implements AsyncDisposable {
  /** Resolves when the process has ended by itself, or has been disposed of. */
  readonly finished: Promise<void>;
  kills = 0;
  freezes = 0;
  #child: Deno.ChildProcess | undefined;
  #isDisposed = false;

  constructor(...args: string[]) {
    this.finished = this.#supervise([...denoRun("../testdata/process.ts", import.meta), ...args]);
  }

  async #supervise([program, ...args]: string[]): Promise<void> {
    while (!this.#isDisposed) {
      const child = new Deno.Command(program!, { args, stdin: "null", stdout: "piped" }).spawn();
      this.#child = child;
      const ended = new AbortController();
      const status = child.status.finally(() => {
        this.#child = undefined;
        ended.abort();
      });

      // The process may not have stopped yet when its line arrives, so it is woken repeatedly.
      let waking: Promise<void> | undefined;
      for await (const _line of child.stdout) {
        this.freezes++;
        waking ??= this.#keepWaking(ended.signal);
      }
      const { signal, code } = await status;
      await waking;
      if (signal !== "SIGKILL") return assertEquals(code, 0);
      this.kills++;
    }
  }

  async #keepWaking(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await sleep(FREEZE_MS, { signal });
      this.send("SIGCONT");
    }
  }

  send(signal: Deno.Signal): void {
    try {
      this.#child?.kill(signal);
    } catch (error) {
      // It has just ended.
      if (!(error instanceof TypeError || error instanceof Deno.errors.NotFound)) throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    this.send("SIGKILL");
    return this.finished;
  }
}

/** Counts rows, after a pause that leaves the processors to the workers. */
async function count(db: Database, rows: string): Promise<number> {
  await sleep(100);
  const [row] = await eventually(() => db.query(sql`SELECT count(*) AS n FROM ${raw(rows)}`));
  return Number(row!.n);
}

/** Without `restart`, all processes are killed at once, which is the restart of SQLite. */
async function runOrders(url: string, restart?: () => Promise<unknown>): Promise<void> {
  using folder = temporaryFolder();
  await using db = open(url);
  await db.createTables(...jobTables());
  await db.script("CREATE TABLE orders (n integer PRIMARY KEY); CREATE TABLE effects (n integer)");

  await using stack = new AsyncDisposableStack();
  const workers = [0, 1, 2].map(() => stack.use(new Supervised("worker", url, folder.path)));
  const producers = [0, JOBS / 2]
    .map((first) => stack.use(new Supervised("producer", url, `${first}`, `${first + JOBS / 2}`)));

  for (let round = 0; round < ROUNDS; round++) {
    await until(async () => await count(db, "effects") > round * JOBS / ROUNDS);
    workers[round % 3]!.send("SIGKILL");
    producers[round % 2]!.send("SIGKILL");
    await until(async () => await count(db, "effects") > (round + 0.2) * JOBS / ROUNDS);
    if (restart) await restart();
    else for (const child of [...workers, ...producers]) child.send("SIGKILL");
  }
  await Promise.all(producers.map(({ finished }) => finished));
  await until(async () => await count(db, "groundwork_jobs WHERE state <> 'failed'") === 0);

  assertEquals(await new JobQueue().list(db), []);
  const all = Array.from({ length: JOBS }, (_, n) => n);
  for (const table of ["orders", "effects"]) {
    const rows = await db.query(sql`SELECT n FROM ${raw(table)} ORDER BY n`);
    assertEquals(rows.map(({ n }) => Number(n)), all, table);
  }
  assert(workers.some(({ kills }) => kills > 0) && workers.some(({ freezes }) => freezes > 0));
}

Deno.test("Every committed job has its effect exactly once (SQLite)", async () => {
  using folder = temporaryFolder();
  await runOrders(`sqlite:${folder.path}/jobs.db`);
});

for (const isPooled of onEngine ? [] : PGBOUNCER === undefined ? [false] : [false, true]) {
  const way = isPooled ? "through PgBouncer" : "PostgreSQL";
  postgresTest(`Every committed job has its effect exactly once (${way})`, async () => {
    await using stack = new AsyncDisposableStack();
    const server = stack.adopt(await cluster.startOther(), (server) => server.stop());
    const url = new URL(cluster.url);
    url.port = String(server.port);
    const settings = { server_round_robin: 1, server_login_retry: 1 };
    const pooler = isPooled ? stack.use(await startPgBouncer(url.href, settings)) : undefined;

    const identity = await identityOf(`${cluster.socketDirectory}/other`);
    const crash = ["-D", "data", "-w", "-s", "-l", "log", "-m", "immediate", "restart"];
    await runOrders(
      pooler?.url ?? url.href,
      () => run(`${findPrograms()}/pg_ctl`, crash, { ...identity, stdout: "null", stderr: "null" }),
    );
  }, { needsPrivate: true });
}

Deno.test("A job that always crashes its worker fails, and those beside it do not", async () => {
  using folder = temporaryFolder();
  const url = `sqlite:${folder.path}/jobs.db`;
  await using db = open(url);
  await db.createTables(...jobTables());
  const jobs = new JobQueue();
  const bystander = jobs.define("bystander", { run() {} });
  await bystander.enqueue(db);
  await jobs.define("poison", { run() {} }).enqueue(db);
  for (let n = 0; n < 8; n++) await bystander.enqueue(db);

  await using worker = new Supervised("worker", url, folder.path);
  await until(async () => await count(db, "groundwork_jobs WHERE state <> 'failed'") === 0);
  const left = (await jobs.list(db)).map(({ name, errors }) => [name, errors.length]);
  assertEquals(left, [["poison", 5]]);
  assert(worker.kills > 0);
});

directAndPooledTest(
  "A worker hears of another process's job without polling",
  async (url, direct) => {
    await using db = open(url);
    await using listenOn = open(direct);
    await db.createTables(...jobTables());
    const jobs = new JobQueue();
    jobs.define("job", { run() {} });
    const job = new JobQueue().define("job", { run() {} });

    await using worker = await jobs.start(db, {
      pollMs: Infinity,
      ...url !== direct && { listenOn },
    });
    for (const done of [1, 2, 3]) {
      await db.transaction((tx) => job.enqueue(tx));
      await until(() => worker.stats().done === done);
    }
  },
);
