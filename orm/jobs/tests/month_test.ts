// @ts-nocheck: tests need no type annotations
/** A month of schedules, outages, releases and crashes, beside a plain model of what should happen. */
import { assertEquals } from "@std/assert";
import { z } from "npm:zod@4.6.7";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { Random } from "../../../_internal/random.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { immediate } from "../../../_internal/time.ts";
import { JobQueue, jobTables } from "../../jobs.ts";
import { open } from "../../mod.ts";

const HOUR_MS = 3_600_000;
const START_MS = Date.parse("2027-03-01T00:00Z");
const HOURS_PER_RELEASE = 5 * 24;
const NEWS_HOUR = 9;
/** More than any job needs to end. */
const MAX_RESTARTS = 60;

const byUser = z.object({ user: z.number() });
/** The releases take turns with these. Each accepts the jobs of the others. */
const SCHEMAS = [
  byUser.extend({ locale: z.string().default("en") }),
  byUser,
  z.union([z.object({ userId: z.number() }), byUser.transform(({ user }) => ({ userId: user }))]),
];

const toHour = (date) => (date - START_MS) / HOUR_MS;

/** Returns a function that is called once an hour, and says whether something is down. */
function createOutages(random, chance, maxHours) {
  let left = 0;
  return () => {
    if (left === 0 && random.fraction() < chance) {
      left = 1 + Math.floor(random.fraction() * maxHours);
    }
    return left > 0 && left-- > 0;
  };
}

/** Runs an export beside thumbnails that kill their process, and restarts that until all have ended. */
async function runCrashes({ JobQueue, open }, url, db, clock, thumbnails) {
  const isOver = async () =>
    (await new JobQueue().list(db, { limit: 1_000 }))
      .every(({ name, state }) => !["export", "thumbnail"].includes(name) || state === "failed");
  let exports = 0;

  for (let restart = 0; restart < MAX_RESTARTS && (restart === 0 || !await isOver()); restart++) {
    const handle = open(url);
    const never = new Promise(() => {});
    let crashed;
    const jobs = new JobQueue({ clock });
    const thumbnail = jobs.define("thumbnail", {
      run: () => (crashed ??= handle.close()).then(() => never),
    });
    const exporting = jobs.define("export", {
      async run(_, job) {
        for (let turn = 0; turn < 20; turn++) await new Promise(immediate);
        if (crashed) await never;
        await job.transaction((tx) => Promise.resolve(tx.afterCommit(() => exports++)));
      },
    });
    if (restart === 0) await exporting.enqueue(db);
    if (restart < thumbnails) await thumbnail.enqueue(db);

    const worker = await jobs.start(handle, { shutdownTimeoutMs: 0, log() {} });
    await until(async () => crashed !== undefined || await isOver());
    await Promise.all([crashed, crashed && worker.close()]);
    await worker.close();
    await handle.close();
    await clock.advance(31_000);
  }

  const jobs = new JobQueue({ clock });
  const failed = await jobs.list(db, { state: "failed", name: "thumbnail" });
  for (const { id } of failed) await jobs.cancel(db, id);
  return { exports, failedThumbnails: failed.length };
}

/**
 * Returns what has happened, and what the model expects. The workers look for jobs once an hour.
 *
 * @param library Has `JobQueue`, `jobTables` and `open`.
 */
export async function simulateMonth(library, url, random) {
  const { JobQueue, jobTables, open } = library;
  await using db = open(url);
  await db.script("PRAGMA synchronous = OFF");
  await db.createTables(...jobTables());
  const clock = new ManualClock(START_MS);
  const actual = { syncs: [], news: [], reminders: [], crashes: [] };
  const expected = structuredClone(actual);
  const nextPartnerOutage = createOutages(random, 0.02, 12);
  const nextWorkerOutage = createOutages(random, 0.01, 40);

  let hour, isPartnerDown, jobs, remind, hasNews;
  function deploy(release) {
    jobs = new JobQueue({ clock });
    jobs.define("sync", {
      schedule: { cron: "@hourly" },
      retries: 1_000,
      maxBackoffMs: 60_000,
      run(_, job) {
        if (isPartnerDown) throw new Error("The partner is down");
        actual.syncs.push(toHour(job.runAt));
      },
    });
    remind = jobs.define("remind", {
      input: SCHEMAS[Math.floor(release / 2)],
      run: ({ user, userId }) => actual.reminders.push(`${user ?? userId} at ${hour}`),
    });
    hasNews = release !== 2;
    if (!hasNews) return;
    jobs.define("news", {
      schedule: { cron: `0 ${NEWS_HOUR} * * *` },
      run: (_, job) => actual.news.push(toHour(job.runAt)),
    });
  }

  const model = { sync: undefined, news: undefined, reminders: [] };
  function stepModel() {
    if (hour > 0) model.sync ??= hour;
    if (model.sync !== undefined && !isPartnerDown) {
      expected.syncs.push(model.sync);
      model.sync = undefined;
    }
    if (model.news !== undefined) expected.news.push(model.news);
    model.news = undefined;
    for (const { user, due } of model.reminders) {
      if (due <= hour) expected.reminders.push(`${user} at ${hour}`);
    }
    model.reminders = model.reminders.filter(({ due }) => due > hour);
  }

  for (hour = 0; hour < 30 * 24; hour++) {
    await clock.advance(START_MS + hour * HOUR_MS + 60_000 - clock.now());
    const isRelease = hour % HOURS_PER_RELEASE === 0;
    if (isRelease) deploy(hour / HOURS_PER_RELEASE);
    isPartnerDown = nextPartnerOutage();
    if (hasNews && hour % 24 === NEWS_HOUR) model.news = hour;
    if (!hasNews) model.news = undefined;

    if (random.fraction() < 0.2) {
      const due = hour + Math.floor(random.fraction() * 100);
      await remind.enqueue(db, { user: hour }, { runAt: new Date(START_MS + due * HOUR_MS) });
      model.reminders.push({ user: hour, due });
    }
    if (!nextWorkerOutage() || isRelease) {
      await jobs.runDue(db);
      stepModel();
    }

    if (hour % 360 === 100) {
      const thumbnails = hour < 360 ? 1 : 5;
      actual.crashes.push(await runCrashes(library, url, db, clock, thumbnails));
      expected.crashes.push({ exports: 1, failedThumbnails: thumbnails });
    }
  }

  for (const { reminders } of [actual, expected]) reminders.sort();
  return { actual, expected };
}

ifAllowed.test("A month of outages, releases and crashes goes as a plain model says", async () => {
  for (let seed = 1; seed <= (IS_SOAK ? 20 : 1); seed++) {
    using folder = temporaryFolder();
    const url = `sqlite:${folder.path}/jobs.db`;
    const library = { JobQueue, jobTables, open };
    const { actual, expected } = await simulateMonth(library, url, new Random(seed));
    assertEquals(actual, expected, `Seed ${seed}`);
  }
});
