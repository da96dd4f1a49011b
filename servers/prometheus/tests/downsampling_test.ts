// @ts-nocheck: tests need no type annotations
/** Summaries whose samples have expired, so that they are the only copy. */
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { TimeSeries } from "../time_series.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const HOURLY = { retentionMs: DAY, downsampling: { oneHourTtlMs: 900 * DAY } };

const sample = (__name__, timeMs, value) => ({ labels: { __name__ }, timeMs, value });

/** Writes the first hour of four days: 5 at minute 20, and 7 at minute 40. */
async function openFilled(path, options) {
  const db = await TimeSeries.open(path, options);
  for (let day = 0; day < 4; day++) {
    db.append({ __name__: "cpu" }, day * DAY + 20 * MINUTE, 5);
    db.append({ __name__: "cpu" }, day * DAY + 40 * MINUTE, 7);
  }
  return db;
}

async function writeSummaries(path, options = HOURLY) {
  await using db = await openFilled(path, options);
  await db.compact();
}

/** Returns the value and the number of warnings. */
async function read(db, query, timeMs = HOUR) {
  const { result, warnings } = await db.query(query, { timeMs });
  return [result[0]?.value, warnings.length];
}

ifAllowed.test("an import adds to a day's summaries, and counts nothing twice", async () => {
  using folder = temporaryFolder();
  await writeSummaries(folder.path);
  const imported = [
    sample("other", MINUTE, 1),
    ...[[10, 9], [20, 5], [50, 2]].map(([minute, value]) => sample("cpu", minute * MINUTE, value)),
  ];
  await using plain = await openFilled(undefined, {});
  await plain.import(imported);
  const queries = ["count", "sum", "min", "max", "last"].map((name) => `${name}_over_time(cpu[1h])`)
    .concat("increase(cpu[1h])", "sum_over_time(other[1h])");
  const readAll = (db) => Promise.all(queries.map((query) => read(db, query)));

  for (let round = 0; round < 2; round++) {
    {
      await using withoutSettings = await TimeSeries.open(folder.path);
      await withoutSettings.import(imported);
    }
    await using db = await TimeSeries.open(folder.path, HOURLY);
    assertEquals(await readAll(db), await readAll(plain));
    await db.compact();
    assertEquals(await readAll(db), await readAll(plain));
  }
});

ifAllowed.test("closing during a compaction keeps the samples that have no summaries", async () => {
  using folder = temporaryFolder();
  await writeSummaries(folder.path, { retentionMs: 4 * DAY });

  const interrupted = await TimeSeries.open(folder.path, HOURLY);
  const compaction = assertRejects(() => interrupted.compact(), Error, "closed");
  await Promise.resolve();
  await interrupted.close();
  await compaction;

  await using db = await TimeSeries.open(folder.path, HOURLY);
  await db.compact();
  assertEquals(await read(db, "sum_over_time(cpu[1h])"), [12, 0]);
});

ifAllowed.test("a query warns if only another resolution has its summaries", async () => {
  for (const fiveMinutesTtlMs of [1.5 * DAY, undefined]) {
    using folder = temporaryFolder();
    const settings = (fiveMinutesTtlMs) => (
      { ...HOURLY, downsampling: { ...HOURLY.downsampling, fiveMinutesTtlMs } }
    );
    await writeSummaries(folder.path, settings(fiveMinutesTtlMs));

    await using db = await TimeSeries.open(folder.path, settings(fiveMinutesTtlMs ?? 900 * DAY));
    await db.compact();
    assertEquals(await read(db, "count_over_time(cpu[1h])"), [2, 0]);
    assertEquals(await read(db, "count_over_time(cpu[55m])"), [undefined, 1]);
    assertEquals(await read(db, "count_over_time(cpu[55m])", 2 * DAY + HOUR), [2, 0]);
  }
});
