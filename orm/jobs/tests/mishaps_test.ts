// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { JsonSchema } from "../../../parser/json/mod.ts";
import { JobQueue } from "../../jobs.ts";
import { jobsTest } from "../_test_jobs.ts";
import { NUMBER } from "../testdata/number_schema.ts";

jobsTest("A job that is queued without `await` commits with its transaction", async (db, jobs) => {
  const job = jobs.define("remind", { input: NUMBER, run() {} });
  await db.transaction(async (tx) => {
    await tx.ping();
    job.enqueue(tx, 1);
  });
  assertEquals((await jobs.list(db)).length, 1);
});

jobsTest("A job that is queued past its transaction is refused at once", async (db, jobs) => {
  const job = jobs.define("remind", { input: NUMBER, run() {} });
  let queued;
  const work = db.transaction(() => {
    queued = job.enqueue(db, 1).catch((error) => error.code);
    throw new Error("Out of stock");
  });
  await assertRejects(() => work, Error, "Out of stock");
  assertEquals([await queued, await jobs.list(db)], ["bad_query", []]);
});

jobsTest("A job keeps the large integers and numbers of its input", async (db, jobs) => {
  const inputs = [];
  const job = jobs.define("hook", { input: new JsonSchema(true), run: (got) => inputs.push(got) });
  const event = { id: 1799417841016123456n, wei: [10n ** 22n], size: 2 ** 60, mole: 6.02e23 };
  await job.enqueue(db, event);
  await jobs.runDue(db);
  assertEquals(inputs, [event]);
});

jobsTest("Two releases with different times run a daily job once", async (db, jobs, clock) => {
  const times: string[] = [];
  const releases = [jobs, new JobQueue({ clock })];
  for (const [at, release] of releases.entries()) {
    release.define("daily", {
      schedule: { cron: `0 ${13 + at} * * *` },
      run: (_, job) => times.push(job.runAt.toJSON().slice(8, 13)),
    });
  }
  const pass = async (hours, running) => {
    for (const step of hours) {
      await clock.advance(step * 3_600_000);
      for (const release of running) await release.runDue(db);
    }
  };

  await pass([0, 1, 1, 23, 1], releases);
  assertEquals(times.splice(0), ["27T13", "28T13"]);

  // The release that is left makes up for the time that the other has missed.
  await pass([23, 1, 24], releases.slice(1));
  assertEquals(times.length, 2);
  assertEquals(times[1], "30T14");
});
