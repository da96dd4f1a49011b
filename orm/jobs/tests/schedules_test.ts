// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { JobQueue } from "../../jobs.ts";
import { jobsTest } from "../_test_jobs.ts";
import { NUMBER } from "../testdata/number_schema.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Returns a queue with a declared and an added schedule, which both note their times. */
async function createQueue(db, clock, cron, run = () => {}) {
  const jobs = new JobQueue({ clock });
  const times = { declared: [], added: [] };
  const note = (name) => (_, job) => {
    run();
    times[name].push(job.runAt.toJSON().slice(5, 13));
  };
  jobs.define("declared", { schedule: { cron }, run: note("declared") });
  await jobs.define("added", { run: note("added") }).schedule(db, { cron });
  await jobs.runDue(db);

  const pass = async (...steps) => {
    for (const stepMs of steps) await clock.advance(stepMs).then(() => jobs.runDue(db));
    assertEquals(times.added.splice(0), times.declared);
    return times.declared.splice(0);
  };
  return { jobs, pass };
}

jobsTest("A schedule skips its times while its last job is unfinished", async (db, _, clock) => {
  let isDown = true;
  const { pass } = await createQueue(db, clock, "@hourly", () => {
    if (isDown) throw new Error("Down");
  });
  await pass(HOUR_MS, HOUR_MS, HOUR_MS);
  isDown = false;
  assertEquals(await pass(HOUR_MS, HOUR_MS), ["03-27T13", "03-27T17"]);
});

jobsTest(
  "After an outage or a pause, a schedule fires for its latest time",
  async (db, _, clock) => {
    const { jobs, pass } = await createQueue(db, clock, "@daily");
    assertEquals(await pass(3 * DAY_MS), ["03-30T00"]);

    for (const name of ["declared", "added"]) await jobs.pause(db, name);
    assertEquals(await pass(DAY_MS, DAY_MS), []);
    for (const name of ["declared", "added"]) await jobs.resume(db, name);
    assertEquals(await pass(0), ["04-01T00"]);
  },
);

jobsTest("A schedule that comes back waits for its next time", async (db, other, clock) => {
  await createQueue(db, clock, "0 9 * * mon");
  other.define("other", { run() {} });
  await clock.advance(89 * DAY_MS);
  await other.runDue(db);

  const { pass } = await createQueue(db, clock, "0 9 * * mon");
  assertEquals(await pass(0, 4 * DAY_MS), ["06-28T09"]);
});

jobsTest("A clock that was ahead does not silence a schedule", async (db, _, clock) => {
  await createQueue(db, new ManualClock(clock.now() + 30 * DAY_MS), "@hourly");
  const { pass } = await createQueue(db, clock, "@hourly");
  assertEquals(await pass(HOUR_MS, HOUR_MS), ["03-27T13", "03-27T14"]);
});

jobsTest("A program adds, changes and ends schedules by their keys", async (db, jobs, clock) => {
  const seen = [];
  const job = jobs.define("report", { input: NUMBER, run: (n) => seen.push(n) });
  const id = await job.schedule(db, { key: "a", cron: "@daily", input: 1 });
  assertEquals(await job.schedule(db, { key: "a", cron: "@hourly", input: 2 }), id);
  await job.schedule(db, { key: "b", cron: "@hourly", input: 3 });
  await job.enqueue(db, 4, { key: "a" });

  assertEquals(await jobs.cancelAll(db, { name: "report" }), 1);
  assertEquals(await jobs.cancelAll(db, { state: "scheduled", key: "b" }), 1);
  assertEquals((await jobs.list(db, { state: "scheduled" })).map(({ key }) => key), ["a"]);
  await clock.advance(HOUR_MS);
  await jobs.runDue(db);
  assertEquals(seen, [2]);
});
