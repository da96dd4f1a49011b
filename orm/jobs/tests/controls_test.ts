// @ts-nocheck: tests need no type annotations
/** Keys, limits, and the calls that steer many jobs. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { Metrics } from "../../../web/mod.ts";
import { JobQueue } from "../../jobs.ts";
import { jobsTest } from "../_test_jobs.ts";
import { NUMBER } from "../testdata/number_schema.ts";

jobsTest("Only a job's own handler queues its successor under its key", async (db, jobs, clock) => {
  const ways = [
    (job, next) => next(job.db),
    (_, next) => next(db),
    (job, next) => job.transaction(next),
  ];
  const seen = [];
  const other = jobs.define("other", { run: () => poll.enqueue(db, 9, { key: "poll" }) });
  const poll = jobs.define("poll", {
    input: NUMBER,
    keepMs: 60_000,
    async run(n, job) {
      seen.push(n);
      await other.enqueue(db, undefined, { key: "poll" });
      await ways[n]?.(
        job,
        (session) => poll.enqueue(session, n + 1, { key: "poll", delayMs: 1_000 }),
      );
    },
  });
  await poll.enqueue(db, 0, { key: "poll" });
  for (let step = 0; step < 5; step++) await jobs.runDue(db).then(() => clock.advance(1_000));
  assertEquals(seen, [0, 1, 2, 3]);
});

jobsTest("Cancelling by key ends a chain whose job is running", async (db, jobs, clock) => {
  const ids = [];
  const poll = jobs.define("poll", {
    async run(_, job) {
      await new JobQueue({ clock }).cancelAll(db, { name: "poll", key: "a" });
      for (const replace of [false, true]) {
        ids.push(await poll.enqueue(job.db, undefined, { key: "a", delayMs: 1_000, replace }));
      }
    },
  });
  await poll.enqueue(db, undefined, { key: "a" });
  await jobs.runDue(db);
  assertEquals(ids, [undefined, undefined]);
});

jobsTest("Cancelling by key reaches a job that has passed its key on", async (db, jobs, clock) => {
  const poll = jobs.define("poll", {
    async run(_, job) {
      await poll.enqueue(job.db, undefined, { key: "a", delayMs: 10_000 });
      throw new Error("Down");
    },
  });
  await poll.enqueue(db, undefined, { key: "a" });
  await jobs.runDue(db);
  assertEquals(await jobs.cancelAll(db, { name: "poll", key: "a" }), 2);
  assertEquals((await jobs.list(db)).map(({ key }) => key), ["a", "a"]);

  await clock.advance(60_000);
  assertEquals(await jobs.runDue(db), { done: 0, errors: [] });
});

jobsTest("A worker wakes when the window of a rate opens", async (db, jobs, clock) => {
  const rate = { limit: 2, windowMs: 100 };
  for (const [name, limits] of [["name", { rate }], ["group", { perGroup: { rate } }]]) {
    const job = jobs.define(name, { ...limits, run() {} });
    await job.enqueueMany(db, Array(6).fill({ input: undefined }));

    await using worker = await jobs.start(db, { only: [job], pollMs: 3_600_000 });
    await until(() => worker.stats().done === 2);
    await until(async () => {
      await clock.advance(10);
      return worker.stats().done === 6;
    });
  }
});

jobsTest(
  "`replace` debounces a waiting job, and follows a running one",
  async (db, jobs, clock) => {
    const seen = [];
    const gate = Promise.withResolvers();
    const job = jobs.define("index", {
      input: NUMBER,
      run: (n) => seen.push(n) === 1 && gate.promise,
    });
    const debounce = (n) => job.enqueue(db, n, { key: "a", replace: true, delayMs: 1_000 });
    await debounce(1);
    await clock.advance(999);
    await debounce(2);
    await clock.advance(999);
    assertEquals((await jobs.runDue(db)).done, 0);

    await clock.advance(1);
    const running = jobs.runDue(db);
    await until(() => seen.length === 1);
    assertEquals(await job.enqueue(db, 3, { key: "a" }), undefined);
    await debounce(4);
    gate.reject(new Error("Down"));
    await running;
    await clock.advance(60_000);
    await jobs.runDue(db);
    assertEquals(seen, [2, 4]);
  },
);

jobsTest(
  "`perGroup` limits each group on all workers, and not the others",
  async (db, jobs, clock) => {
    const seen = [];
    const gate = Promise.withResolvers();
    const define = (queue, run) =>
      queue.define("job", { input: NUMBER, perGroup: { concurrency: 1 }, run });
    const job = define(jobs, (n) => seen.push(n) && gate.promise);
    const groups = [..."aaaaab"];
    await job.enqueueMany(db, groups.map((group, input) => ({ input, group })));

    await using worker = await jobs.start(db, { concurrency: 3, shutdownTimeoutMs: 0 });
    await until(() => seen.length === 2);
    const second = new JobQueue({ clock });
    define(second, () => {});
    assertEquals((await second.runDue(db)).done, 0);
    gate.resolve();
    await until(() => worker.stats().done === groups.length);
    assertEquals(seen, [0, 5, 1, 2, 3, 4]);
  },
);

jobsTest("A rate holds in every window, for a name and for a group", async (db, jobs, clock) => {
  const seen = [];
  const job = jobs.define("job", {
    input: NUMBER,
    rate: { limit: 3, windowMs: 1_000 },
    perGroup: { rate: { limit: 2, windowMs: 5_000 } },
    run: (n) => seen.push(n),
  });
  await job.enqueueMany(db, [..."aaabb"].map((group, input) => ({ input, group })));

  for (const [stepMs, started] of [[0, [0, 1, 3]], [999, []], [1, [4]], [4_000, [2]]]) {
    await clock.advance(stepMs);
    await jobs.runDue(db);
    assertEquals(seen.splice(0), started);
  }
});

jobsTest("A handler fails its job for good, or puts it off", async (db, jobs, clock) => {
  const attempts = [];
  await jobs.define("bad", { run: (_, { fail }) => fail("No such address") }).enqueue(db);
  await jobs.define("early", {
    retries: 0,
    run: (_, job) => attempts.push(job.attempt) === 1 && job.snooze(60_000),
  }).enqueue(db);

  assertEquals((await jobs.runDue(db)).errors.map(String), ["Error: No such address"]);
  await clock.advance(59_999);
  assertEquals(await jobs.runDue(db), { done: 0, errors: [] });
  await clock.advance(1);
  await jobs.runDue(db);
  assertEquals(attempts, [1, 1]);
  assertEquals((await jobs.list(db)).map(({ state }) => state), ["failed"]);
});

jobsTest("Jobs are queued, counted, cancelled and retried in bulk", async (db, jobs, clock) => {
  const seen = [];
  const job = jobs.define("job", { input: NUMBER, run: (n) => seen.push(n) });
  const ids = await job.enqueueMany(db, [{ input: 1, key: "a" }, { input: 2, key: "a" }, {
    input: 3,
  }]);
  assertEquals(ids.map(Boolean), [true, false, true]);
  await jobs.pause(db, "job");
  await clock.advance(2_000);
  await jobs.runDue(db);
  assertEquals(await jobs.counts(db), [{
    name: "job",
    state: "ready",
    count: 2,
    oldestAgeMs: 2_000,
  }]);

  const metrics = new Metrics();
  metrics.register(() => jobs.metrics(db));
  const text = await (await metrics.fetch(new Request("http://localhost/"))).text();
  assertStringIncludes(text, 'jobs_oldest_age_seconds{name="job",state="ready"} 2');

  assertEquals(await jobs.cancelAll(db, { name: "job", state: "ready" }), 2);
  await job.enqueue(db, 4, { key: "a" });
  assertEquals(await jobs.cancelAll(db, { key: "a" }), 1);
  assertEquals(await jobs.retryAll(db, { name: "job", state: "cancelled" }), 2);
  assertEquals(await jobs.retryAll(db, { state: "cancelled" }), 0);
  await jobs.resume(db, "job");
  await jobs.runDue(db);
  assertEquals(seen, [3, 4]);
});

jobsTest("One name leaves a place to the others", async (db, jobs) => {
  const gate = Promise.withResolvers();
  const slow = jobs.define("slow", { run: () => gate.promise });
  const mail = jobs.define("mail", { run() {} });
  await slow.enqueueMany(db, Array(12).fill({ input: undefined }));

  await using worker = await jobs.start(db, { concurrency: 4, shutdownTimeoutMs: 0 });
  await until(() => worker.stats().running === 3);
  await mail.enqueue(db);
  await until(() => worker.stats().done === 1);
  gate.resolve();
  await until(() => worker.stats().done === 13);
});

jobsTest("A job keeps its priority after it has lost leases", async (db, jobs) => {
  const seen = [];
  const job = jobs.define("job", { input: NUMBER, run: (n) => seen.push(n) });
  await job.enqueueMany(db, [3, 2, 1, 4].map((input) => ({ input, priority: -input })));
  await db.script("UPDATE groundwork_jobs SET crashes = 4, is_suspect = 1 WHERE priority = -2");
  await jobs.runDue(db);
  assertEquals(seen, [1, 2, 3, 4]);
});
