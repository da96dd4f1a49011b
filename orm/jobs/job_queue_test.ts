import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { activeSpan, Tracer } from "../../_internal/trace/tracer.ts";
import { DatabaseError, memory, open, sql } from "../mod.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";
import { effects, effectsIn, jobsTest } from "./_test_jobs.ts";
import { type JobContext, JobQueue, jobTables } from "../jobs.ts";
import { NUMBER } from "./testdata/number_schema.ts";

const HOUR_MS = 3_600_000;
const noop = (): void => {};
const ANYTHING: StandardSchema = {
  "~standard": { version: 1, vendor: "test", validate: (value) => ({ value }) },
};

function record(n: number, job: JobContext): Promise<unknown> {
  return job.transaction((tx) => tx.insert(effects).values({ n }).run());
}

jobsTest("A job exists exactly if its transaction commits", async (db, jobs) => {
  const job = jobs.define("record", { input: NUMBER, run: record });
  await assertRejects(() =>
    db.transaction(async (tx) => {
      await job.enqueue(tx, 1);
      throw new Error("Undo");
    })
  );
  await db.transaction(async (tx) => {
    await job.enqueue(tx, 2);
    await tx.transaction(async (inner) => {
      await job.enqueue(inner, 3);
      throw new Error("Undo");
    }).catch(noop);
    await assertRejects(() => job.enqueue(db, 4), DatabaseError, "Refused to leave");
  });

  assertEquals(await jobs.runDue(db), { done: 1, errors: [] });
  assertEquals([await effectsIn(db), await jobs.list(db)], [[2], []]);
});

jobsTest("Jobs start by priority and then in order, once they are due", async (db, jobs, clock) => {
  const order: number[] = [];
  const run = (n: number) => order.push(n);
  const plain = jobs.define("plain", { input: NUMBER, run });
  const urgent = jobs.define("urgent", { input: NUMBER, run, priority: 5 });
  await plain.enqueue(db, 6, { delayMs: 1_000, priority: 99 });
  await plain.enqueue(db, 7, { runAt: new Date(clock.now() + 1_001) });
  await plain.enqueue(db, 5, { priority: -1 });
  await plain.enqueue(db, 3);
  await urgent.enqueue(db, 4, { priority: 0 });
  await urgent.enqueue(db, 2);
  await plain.enqueue(db, 1, { priority: 6 });

  for (const [stepMs, count] of [[999, 5], [1, 6], [1, 7]] as const) {
    await clock.advance(stepMs);
    await jobs.runDue(db);
    assertEquals(order, [1, 2, 3, 4, 5, 6, 7].slice(0, count));
  }
});

jobsTest(
  "A job is retried with backoff, and then kept with its errors",
  async (db, jobs, clock) => {
    const seen = new Set<string>();
    const job = jobs.define("flaky", {
      retries: 2,
      run: (_, job) =>
        job.transaction(async (tx) => {
          seen.add(job.id);
          await tx.insert(effects).values({ n: job.attempt }).run();
          throw new Error(`Attempt ${job.attempt} \0\ud800`);
        }),
    });
    const id = (await job.enqueue(db))!;

    const steps = [[0, 1], [749, 0], [251, 1], [1_499, 0], [501, 1], [999 * HOUR_MS, 0]] as const;
    for (const [stepMs, attempts] of steps) {
      await clock.advance(stepMs);
      assertEquals((await jobs.runDue(db)).errors.length, attempts);
    }
    const [failed] = await jobs.list(db, { state: "failed", name: "flaky" });
    assertEquals(failed!.errors.map((text) => /Attempt (\d)/.exec(text)?.[1]), ["1", "2", "3"]);
    assertEquals([[...seen], await effectsIn(db)], [[id], []]);

    assertEquals([await jobs.retry(db, id), await jobs.retry(db, id)], [true, false]);
    assertEquals((await jobs.runDue(db)).errors.length, 1);
    assertEquals([await jobs.cancel(db, id), await jobs.cancel(db, id)], ["cancelled", undefined]);
    await clock.advance(7 * 24 * HOUR_MS);
    assertEquals([await jobs.runDue(db), await jobs.list(db)], [{ done: 0, errors: [] }, []]);
  },
);

jobsTest(
  "A key is taken until its job has ended and is no longer kept",
  async (db, jobs, clock) => {
    const kept = jobs.define("kept", { run: noop, keepMs: HOUR_MS });
    const other = jobs.define("other", { run: noop });
    const enqueueBoth = () =>
      db.transaction(async (tx) => [
        await kept.enqueue(tx, undefined, { key: "a" }) !== undefined,
        await other.enqueue(tx, undefined, { key: "a" }) !== undefined,
      ]);

    assertEquals([await enqueueBoth(), await enqueueBoth()], [[true, true], [false, false]]);
    await jobs.runDue(db);
    assertEquals(await enqueueBoth(), [false, true]);
    await clock.advance(HOUR_MS);
    await jobs.runDue(db);
    assertEquals(await enqueueBoth(), [true, true]);
  },
);

jobsTest("A schedule fires once among replicas, also after a pause", async (db, jobs, clock) => {
  const times: string[] = [];
  const replicas = [jobs, new JobQueue({ clock }), new JobQueue({ clock })];
  for (const replica of replicas) {
    replica.define("nightly", {
      input: NUMBER,
      schedule: { cron: "30 2 * * *", timeZone: "Europe/Berlin", input: 7 },
      run: (n, job) => times.push(`${n} ${job.runAt.toJSON().slice(5, 16)}`),
    });
  }

  for (const hours of [13, 1, 1, 24, 72]) {
    await clock.advance(hours * HOUR_MS);
    await Promise.all(replicas.map((replica) => replica.runDue(db)));
  }
  assertEquals(times, ["7 03-28T01:30", "7 03-29T00:30", "7 04-01T00:30"]);
});

jobsTest(
  "A job that this version does not know waits for one that does",
  async (db, jobs, clock) => {
    const newer = new JobQueue({ clock });
    await newer.define("new", { run: noop }).enqueue(db);
    jobs.define("old", { run: noop });
    assertEquals([(await jobs.runDue(db)).done, (await newer.runDue(db)).done], [0, 1]);
  },
);

jobsTest("`concurrency` holds for all workers together", async (db, jobs, clock) => {
  const gate = Promise.withResolvers<void>();
  const counts = { running: 0, most: 0, done: 0 };
  const run = async () => {
    counts.most = Math.max(counts.most, ++counts.running);
    await gate.promise;
    await db.ping();
    counts.running--;
    counts.done++;
  };
  const second = new JobQueue({ clock });
  second.define("limited", { run, concurrency: 2 });
  const job = jobs.define("limited", { run, concurrency: 2 });
  for (let n = 0; n < 12; n++) await job.enqueue(db);

  await using _first = await jobs.start(db, { leaseMs: HOUR_MS });
  await until(() => counts.running === 2);
  assertEquals((await second.runDue(db)).done, 0);
  await using _second = await second.start(db, { leaseMs: HOUR_MS });
  gate.resolve();
  await until(async () => {
    await clock.advance(100);
    return counts.done === 12;
  });
  assertEquals(counts.most, 2);
});

jobsTest("A worker that has lost its lease cannot finish the job", async (db, jobs, clock) => {
  const gate = Promise.withResolvers<void>();
  const frozen = jobs.define("job", { run: (_, job) => gate.promise.then(() => record(1, job)) });
  await frozen.enqueue(db);
  const errors: unknown[] = [];
  await using worker = await jobs.start(db, { log: ({ error }) => errors.push(error) });
  await until(() => worker.stats().running === 1);

  const later = new ManualClock(clock.now() + 29_999);
  const rescuer = new JobQueue({ clock: later });
  rescuer.define("job", { run: (_, job) => record(job.attempt, job) });
  assertEquals((await rescuer.runDue(db)).done, 0);
  await later.advance(1);
  assertEquals((await rescuer.runDue(db)).done, 1);

  gate.resolve();
  await until(() => errors.length > 0);
  assertEquals([(errors[0] as DatabaseError).code, await effectsIn(db)], ["stale", [2]]);
});

jobsTest(
  "A worker renews its lease, and learns that a job is cancelled",
  async (db, jobs, clock) => {
    let signal: AbortSignal | undefined;
    const job = jobs.define("long", {
      run: (_, job) => new Promise((end) => (signal = job.signal).addEventListener("abort", end)),
    });
    await using worker = await jobs.start(db, { pollMs: HOUR_MS });
    const id = (await job.enqueue(db))!;
    await until(() => signal);

    await clock.advance(10_000);
    await until(async () => {
      const [row] = await db.query(sql`SELECT wake_at FROM groundwork_jobs`);
      return Number(row!.wake_at) === clock.now() + 30_000;
    });
    assertEquals(signal!.aborted, false);

    await new JobQueue({ clock }).cancel(db, id);
    await until(() => clock.advance(10_000).then(() => signal!.aborted));
    await worker.close();
    assertEquals((await jobs.list(db))[0]!.state, "cancelled");
  },
);

serverTest("A worker renews its leases while its handlers fill the pool", async () => {
  const url = await cluster.createDatabase();
  await using observer = open(url);
  await using db = open(url, { maxConnections: 1 });
  await db.createTables(...jobTables());
  const clock = new ManualClock();
  const jobs = new JobQueue({ clock });
  const started = Promise.withResolvers<void>();
  const gate = Promise.withResolvers<void>();
  const hold = () => {
    started.resolve();
    return gate.promise;
  };
  await jobs.define("hold", { run: (_, job) => job.db.transaction(hold) }).enqueue(db);

  await using _worker = await jobs.start(db);
  await started.promise;
  await clock.advance(10_000);
  await until(async () => {
    const [row] = await observer.query(sql`SELECT wake_at FROM groundwork_jobs`);
    return Number(row!.wake_at) === clock.now() + 30_000;
  }).finally(gate.resolve);
});

jobsTest("A cancelled job keeps its place until its handler ends", async (db, jobs, clock) => {
  const gate = Promise.withResolvers<void>();
  const signals: AbortSignal[] = [];
  const job = jobs.define("single", {
    concurrency: 1,
    run(_, job) {
      signals.push(job.signal);
      return gate.promise;
    },
  });
  const other = new JobQueue({ clock });
  other.define("single", { concurrency: 1, run: noop });
  const id = (await job.enqueue(db, undefined, { key: "a" }))!;
  await using worker = await jobs.start(db, { shutdownTimeoutMs: 0 });
  await until(() => signals.length === 1);

  const result = await db.transaction((tx) => jobs.cancel(tx, id));
  assert(await job.enqueue(db, undefined, { key: "a" }));
  assertEquals([(await other.runDue(db)).done, signals.length], [0, 1]);
  assertEquals([result, signals[0]!.aborted], ["cancelling", true]);
  assertEquals(await jobs.retry(db, id), false);

  gate.resolve();
  await until(async () => (await jobs.list(db)).length === 1);
  assertEquals([worker.stats().done, (await jobs.list(db))[0]!.state], [2, "cancelled"]);
});

jobsTest("A job that is being cancelled ends as its worker leaves it", async (db, jobs, clock) => {
  const gate = Promise.withResolvers<void>();
  const handlers = {
    succeeds: () => gate.promise,
    throws: () => gate.promise.then(() => Promise.reject(new Error("Late"))),
    writes: (job: JobContext) => gate.promise.then(() => record(1, job)).catch(noop),
    hangs: () => new Promise(noop),
  };
  for (const [name, run] of Object.entries(handlers)) {
    await jobs.define(name, { keepMs: HOUR_MS, run: (_, job) => run(job) }).enqueue(db);
  }
  await using worker = await jobs.start(db, { shutdownTimeoutMs: 0, log: noop });
  await until(() => worker.stats().running === 4);

  const later = new ManualClock(clock.now());
  const other = new JobQueue({ clock: later });
  other.define("hangs", { run: noop });
  for (const { id } of await jobs.list(db)) assertEquals(await other.cancel(db, id), "cancelling");
  gate.resolve();
  await until(async () => (await jobs.list(db, { state: "cancelling" })).length === 1);

  await later.advance(30_000);
  assertEquals([(await other.runDue(db)).done, await effectsIn(db)], [0, []]);
  const states = (await jobs.list(db)).map(({ state }) => state);
  assertEquals(states, ["done", "cancelled", "cancelled", "cancelled"]);
});

jobsTest("A job that was claimed ahead does not start once it is cancelled", async (db, jobs) => {
  const ids: string[] = [];
  const started: number[] = [];
  const job = jobs.define("job", {
    input: NUMBER,
    async run(n) {
      started.push(n);
      if (n % 5 === 3) await jobs.cancel(db, ids[n + 1]!);
    },
  });
  for (let n = 0; n < 40; n++) ids.push((await job.enqueue(db, n))!);

  assertEquals(await jobs.runDue(db), { done: 32, errors: [] });
  assertEquals(started.filter((n) => n % 5 === 4), []);
  assertEquals((await jobs.list(db, { state: "cancelled" })).length, 8);
});

ifAllowed.test("Two handles on one SQLite file do not wait for each other's lock", async () => {
  using folder = temporaryFolder();
  const url = `sqlite:${folder.path}/jobs.db`;
  await using first = open(url, { busyTimeoutMs: 0 });
  await first.createTables(...jobTables());
  await using second = open(url, { busyTimeoutMs: 0 });

  for (const options of [{ concurrency: 2 }, { schedule: { cron: "0 * * * *" } }]) {
    const clock = new ManualClock(0);
    const jobs = new JobQueue({ clock });
    const job = jobs.define(Object.keys(options)[0]!, { ...options, run: noop });
    for (let n = 0; n < 10; n++) await job.enqueue(first);
    await clock.advance(HOUR_MS);

    const [a, b] = await Promise.all([jobs.runDue(first), jobs.runDue(second)]);
    assertEquals(a.done + b.done, "schedule" in options ? 11 : 10);
  }
});

jobsTest("Unrelated serializable transactions cost no attempt", async (db, jobs) => {
  const job = jobs.define("job", {
    input: NUMBER,
    run: (n, job) =>
      job.transaction((tx) => tx.insert(effects).values({ n }).run(), {
        isolation: "serializable",
      }),
  });
  for (let n = 0; n < 40; n++) await job.enqueue(db, n);

  await using worker = await jobs.start(db, { concurrency: 5, log: noop });
  await until(() => worker.stats().done + worker.stats().failed === 40);
  assertEquals([worker.stats().failed, (await effectsIn(db)).length], [0, 40]);
});

jobsTest("A key is free after `keepMs`, though no worker runs", async (db, jobs, clock) => {
  const job = jobs.define("kept", { run: noop, keepMs: HOUR_MS });
  const cancelled = (await job.enqueue(db, undefined, { key: "b" }))!;
  await jobs.cancel(db, cancelled);
  for (const key of ["a", "b"]) await job.enqueue(db, undefined, { key });
  await jobs.runDue(db);

  await clock.advance(HOUR_MS - 1);
  assertEquals(await job.enqueue(db, undefined, { key: "a" }), undefined);
  await assertRejects(() => jobs.retry(db, cancelled), DatabaseError, "another job has its key");
  await clock.advance(1);
  assert(await job.enqueue(db, undefined, { key: "a" }));
  assert(await jobs.retry(db, cancelled));
});

jobsTest("The errors within an `AggregateError` are kept", async (db, jobs) => {
  const cause = new AggregateError([new Error("First"), new AggregateError(["Second"], "Nested")]);
  await jobs.define("any", { run: () => Promise.reject(new Error("Outer", { cause })) })
    .enqueue(db);
  await jobs.runDue(db);
  const [, ...inner] = (await jobs.list(db))[0]!.errors[0]!.split("\nContains: ");
  assertEquals(inner, ["Error: First", "AggregateError: Nested", "Second"]);
});

jobsTest("A timeout fails the attempt, and its late writes with it", async (db, jobs, clock) => {
  const gate = Promise.withResolvers<void>();
  let late: Promise<unknown> | undefined;
  await jobs.define("slow", {
    timeoutMs: 500,
    retries: 0,
    run: (_, job) => late = gate.promise.then(() => record(1, job)),
  }).enqueue(db);

  const result = jobs.runDue(db);
  await until(() => late !== undefined);
  await clock.advance(500);
  assertEquals(((await result).errors[0] as Error).name, "TimeoutError");
  gate.resolve();
  await assertRejects(() => late!, DatabaseError);
  assertEquals([(await jobs.list(db))[0]!.state, await effectsIn(db)], ["failed", []]);
});

jobsTest("A stop waits for running jobs, and hands back the late ones", async (db, jobs, clock) => {
  const gate = Promise.withResolvers<void>();
  const signals: AbortSignal[] = [];
  const job = jobs.define("job", {
    input: NUMBER,
    run(n, job) {
      signals.push(job.signal);
      return n === 1 ? gate.promise : new Promise(noop);
    },
  });
  for (const n of [1, 2, 3]) await job.enqueue(db, n);

  const stop = new AbortController();
  const worker = await jobs.start(db, { concurrency: 2, signal: stop.signal });
  await until(() => signals.length === 2);
  stop.abort();
  gate.resolve();
  await until(() => worker.stats().done === 1);
  await clock.advance(8_000);
  await worker.finished;

  assertEquals(signals.map(({ aborted }) => aborted), [false, true]);
  await until(async () => (await jobs.list(db, { state: "ready" })).length === 2);
  const left = (await jobs.list(db)).map(({ input, errors }) => [input, errors]);
  assertEquals(left, [["2", []], ["3", []]]);
});

jobsTest("Jobs that were claimed ahead go back if the worker slows down", async (db, jobs) => {
  const gate = Promise.withResolvers<void>();
  const job = jobs.define("job", { input: NUMBER, run: (n) => n >= 20 && gate.promise });
  for (let n = 0; n < 60; n++) await job.enqueue(db, n);

  await using _worker = await jobs.start(db, { concurrency: 1 });
  await until(async () => (await jobs.list(db, { state: "ready" })).length === 39);
  gate.resolve();
  await until(async () => (await jobs.list(db)).length === 0);
});

jobsTest("A job that throws after its transaction is not repeated", async (db, jobs, clock) => {
  await jobs.define("twice", { run: (_, job) => record(1, job).then(() => record(2, job)) })
    .enqueue(db);
  assertStringIncludes(String((await jobs.runDue(db)).errors), "Only one transaction");
  await clock.advance(HOUR_MS);
  assertEquals([await jobs.runDue(db), await effectsIn(db)], [{ done: 0, errors: [] }, [1]]);
});

jobsTest("A job continues the trace that queued it, and no other", async (db, jobs) => {
  const traces: unknown[] = [];
  const job = jobs.define("job", { run: () => traces.push(activeSpan()?.traceId) });
  const tracer = new Tracer();
  const traceId = await tracer.run("request", (span) => job.enqueue(db).then(() => span.traceId));
  await job.enqueue(db);

  await tracer.run("another", () => jobs.runDue(db));
  assertEquals(traces, [traceId, undefined]);
});

databaseTest("Jobs need their tables, and run by the database's clock", async (db) => {
  const jobs = new JobQueue();
  const job = jobs.define("job", { run: noop });
  for (const call of [() => job.enqueue(db), () => jobs.start(db), () => jobs.runDue(db)]) {
    await assertRejects(call as () => Promise<unknown>, DatabaseError, "jobTables()");
  }

  await db.createTables(...jobTables());
  await job.enqueue(db, undefined, { delayMs: HOUR_MS });
  await job.enqueue(db, undefined, { delayMs: 5 });
  await using worker = await jobs.start(db, { pollMs: 5 });
  await until(() => worker.stats().done === 1);
  assertEquals((await jobs.list(db, { state: "delayed" })).length, 1);
});

Deno.test("`enqueue()` refuses bad input, and stores nothing", async () => {
  await using db = memory();
  await db.createTables(...jobTables());
  const jobs = new JobQueue();
  const any = jobs.define("any", { input: ANYTHING, run: noop });
  const cycle: unknown[] = [];
  cycle.push(cycle);

  const calls: [() => Promise<unknown>, string][] = [
    [() => jobs.define("n", { input: NUMBER, run: noop }).enqueue(db, "1" as never), "a number"],
    [() => jobs.define("none", { run: noop }).enqueue(db, 1 as never), "it takes none"],
    [() => any.enqueue(db, "ä".repeat(600_000)), "over 1 MiB"],
    [() => any.enqueue({} as never, 1), "a transaction or a database"],
    [() => any.enqueue(db, 1, { delay: 1 } as never), '"delayMs"'],
    [() => any.enqueue(db, 1, { delayMs: Infinity }), '"delayMs"'],
    [() => any.enqueue(db, 1, { delayMs: 1, runAt: new Date(0) }), "not both"],
    [() => any.enqueue(db, 1, { runAt: new Date(NaN) }), "an invalid Date"],
    [() => any.enqueue(db, 1, { key: undefined as never }), '"key" is undefined'],
    [() => any.enqueue(db, 1, { key: "" }), '"key" is empty'],
    [() => any.enqueue(db, 1, { key: "k".repeat(501) }), "over 500 characters"],
    [() => any.enqueue(db, 1, { key: "\0" }), "a NUL"],
    [() => any.enqueue(db, 1, { replace: true }), 'needs a "key"'],
    [() => any.enqueue(db, 1, { group: "" }), '"group" is empty'],
    [() => any.enqueueMany(db, [{ input: 1 }, { input: NaN }]), "Invalid input"],
    [() => any.schedule(db, { cron: "often" }), "five fields"],
    [() => jobs.cancel(db, "7"), "UUID"],
    [() => jobs.cancelAll(db, {}), "give it a"],
    [() => jobs.retryAll(db, { name: undefined as never, state: "failed" }), '"name" is undefined'],
  ];
  for (const input of [{ at: new Date(NaN) }, new Map(), NaN, noop, cycle]) {
    calls.push([() => any.enqueue(db, input), "Invalid input for the job any"]);
  }
  for (const [call, message] of calls) await assertRejects(call, DatabaseError, message);
  assertEquals(await jobs.list(db), []);

  assertThrows(() => jobs.define("any", { run: noop }), DatabaseError, "taken");
  assertThrows(() => jobs.define("a b", { run: noop }), DatabaseError, '"name"');
  await using _worker = await jobs.start(db);
  assertThrows(() => jobs.define("late", { run: noop }), DatabaseError, "before start()");
});

Deno.test("A worker stops when its database is closed", async () => {
  const db = memory();
  await db.createTables(...jobTables());
  const jobs = new JobQueue();
  jobs.define("job", { run: noop });
  const codes: string[] = [];
  const log = ({ error }: { error?: unknown }) => codes.push((error as DatabaseError).code);
  const worker = await jobs.start(db, { pollMs: 1, log });
  await db.close();
  await worker.finished;
  assert(codes.includes("closed"));
});
