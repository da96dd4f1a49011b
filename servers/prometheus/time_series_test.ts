// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { turn } from "../../_internal/event_loop.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { exposedPaths, temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Samples } from "../series/internal.ts";
import { internalsOf } from "./_internals.ts";
import { TimeSeries, TimeSeriesError } from "./mod.ts";
import { toSettings } from "./options.ts";
import { Store } from "./storage/store.ts";

const MINUTE = 60_000, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
const UP = { __name__: "up", job: "api" };

function fill(db, labels, untilMs, everyMs = 10 * MINUTE) {
  for (let timeMs = everyMs; timeMs <= untilMs; timeMs += everyMs) {
    db.append(labels, timeMs, timeMs / everyMs);
  }
}

async function valuesOf(db, query, timeMs) {
  return (await db.query(query, { timeMs })).result.map(({ value }) => value);
}

const codeOf = (run) => assertThrows(run, TimeSeriesError).code;

Deno.test("`append()` takes late and repeated samples, and names what it refuses", async () => {
  await using db = await TimeSeries.open(undefined, {
    clock: new ManualClock(HOUR),
    limits: { maxSeriesPerMetric: 2 },
  });
  for (const minute of [1, 60, 55, 55, 1]) db.append(UP, minute * MINUTE, minute);
  assertEquals((await db.query("up[1h]")).result[0].values, [1, 55, 60]);
  assertEquals(codeOf(() => db.append(UP, 55 * MINUTE, 0)), "duplicate_sample");
  assertEquals(codeOf(() => db.append(UP, 49 * MINUTE, 0)), "out_of_bounds");
  assertEquals(codeOf(() => db.append(UP, 71 * MINUTE, 0)), "out_of_bounds");
  assertEquals(codeOf(() => db.append({ job: "api" }, HOUR, 0)), "bad_data");
  assertEquals(
    codeOf(() => db.append({ __name__: "h" }, HOUR, { count: 1, sum: 1, schema: 9 })),
    "bad_data",
  );
  db.append({ ...UP, user: "ada" }, HOUR, 1);
  db.append({ __name__: "other", user: "eve" }, HOUR, 1);
  assertThrows(
    () => db.append({ ...UP, user: "bob" }, HOUR, 1),
    TimeSeriesError,
    'the label "user" has 2 values',
  );
  db.append(UP, 61 * MINUTE, 61);
  for (
    const args of [[new Map(), 1, 1], [{ ...UP, code: 200 }, 1, 1], [UP, new Date(), 1], [
      UP,
      1.5,
      1,
    ], [UP, 1, "1"]]
  ) {
    assertThrows(() => db.append(...args), TypeError);
  }
  await assertRejects(() => db.query("up", { time: 1 }), TypeError, "timeMs");
  await assertRejects(
    () => TimeSeries.open(undefined, { packAfterMs: DAY }),
    TypeError,
    "needs a folder",
  );
});

ifAllowed.test("a folder is private, has one owner, and is not taken over from something else", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/my data`, db = await TimeSeries.open(path);
  fill(db, UP, 4 * HOUR);
  await db.compact();
  assertEquals((await TimeSeries.open(path).catch((error) => error)).code, "locked");
  await db.close();
  assertEquals(codeOf(() => db.append(UP, 5 * HOUR, 1)), "closed");
  assertEquals(exposedPaths(path), []);
  await assertRejects(
    () => TimeSeries.open(folder.path),
    TimeSeriesError,
    "not a time-series database",
  );
  Deno.writeTextFileSync(`${path}/groundwork.json`, '{"version":2}');
  await assertRejects(() => TimeSeries.open(path), TimeSeriesError, "version 2");
});

ifAllowed.test("a torn end of the log is accepted, and damage inside it is named", async () => {
  using folder = temporaryFolder();
  const segment = `${folder.path}/wal/00000000`;
  {
    await using db = await TimeSeries.open(folder.path);
    for (let i = 1; i <= 3; i++) await (db.append(UP, i, i), db.flush());
  }
  const bytes = Deno.readFileSync(segment), logged = [];
  const count = async (options) => {
    await using db = await TimeSeries.open(folder.path, options);
    return await valuesOf(db, "count_over_time(up[1m])", 9);
  };
  Deno.writeFileSync(segment, bytes.subarray(0, -3));
  await assertRejects(count, TimeSeriesError, "00000000: the file has only 136 of its 139 bytes");
  // Without the inventory, nothing says that the last record was ever complete.
  Deno.removeSync(`${folder.path}/INVENTORY`);
  assertEquals(await count({ log() {} }), [2]);
  Deno.writeFileSync(segment, bytes.with(-40, bytes.at(-40) ^ 1));
  await assertRejects(count, TimeSeriesError, "00000000: a record is damaged at byte");
  assertEquals(await count({ repair: true, log: (entry) => logged.push(entry.level) }), [1]);
  assertEquals(logged, ["warn"]);
  assertEquals(await count(), [1]);
});

ifAllowed.test("a damaged chunk fails the queries that read it, by name", async () => {
  using folder = temporaryFolder();
  await using db = await TimeSeries.open(folder.path);
  await db.import(["a", "b"].map((__name__) => ({ labels: { __name__ }, timeMs: 1, value: 1 })));
  const path = `${folder.path}/${
    [...Deno.readDirSync(folder.path)].find(({ name }) => name.length === 26).name
  }/chunks/000001`;
  Deno.writeFileSync(path, Deno.readFileSync(path).with(14, 99));
  await assertRejects(
    () => db.query("a", { timeMs: 1 }),
    TimeSeriesError,
    "000001: a checksum is wrong",
  );
  assertEquals(await valuesOf(db, "b", 1), [1]);
});

Deno.test("on a full disk writes are refused, reads go on, and nothing acknowledged later is lost", async () => {
  const files = new MemoryFileSystem(), settings = toSettings({ log: () => {} }, true);
  const store = await Store.open(files, "/db", settings), ref = { labels: ["__name__", "up"] };
  const append = (timeMs) => {
    const samples = new Samples();
    samples.push(timeMs, 1);
    return store.append(ref, samples)?.code;
  };
  const times = async (from) => {
    using view = from.reader();
    const samples = new Samples();
    (await view.find([], [0, 9]))[0].read(samples);
    return [...samples.times.subarray(0, samples.length)];
  };
  files.fail = ({ name }) => name === "append" ? "short" : undefined;
  append(1);
  assertEquals((await store.sync().catch((error) => error)).code, "full");
  assertEquals([append(2), await times(store)], ["full", [1]]);
  files.fail = undefined;
  assertEquals([append(1), append(3)], [undefined, undefined]);
  await store.sync();
  const reopened = await Store.open(files.crash(() => 0), "/db", settings);
  assertEquals(await times(reopened), [1, 3]);
  await Promise.all([store.close(), reopened.close()]);
});

ifAllowed.test("retention follows the first matching rule, in queries at once and on disk after compaction", async () => {
  using folder = temporaryFolder();
  const retentionRules = [{ match: '{job="debug"}', ttlMs: 3 * HOUR }, {
    match: '{job="bill"}',
    ttlMs: 30 * HOUR,
  }];
  const counts = (db) => valuesOf(db, "count_over_time(up[1y])", 40 * HOUR);
  for (const path of [undefined, folder.path]) {
    await using db = await TimeSeries.open(path, { retentionMs: 10 * HOUR, retentionRules });
    for (const job of ["api", "bill", "debug"]) fill(db, { ...UP, job }, 40 * HOUR, HOUR);
    assertEquals(await counts(db), [11, 31, 4]);
    await db.compact();
    assertEquals(await counts(db), [11, 31, 4]);
  }
  await using db = await TimeSeries.open(folder.path);
  assertEquals(await counts(db), [11, 31, 5]);
});

ifAllowed.test("retention by size removes the oldest blocks", async () => {
  using folder = temporaryFolder();
  await using db = await TimeSeries.open(folder.path, { retentionBytes: 3000 });
  for (let hour = 0; hour < 30; hour++) {
    db.append(UP, hour * HOUR, hour);
    await db.compact();
  }
  const { values } = (await db.query("up[1y]", { timeMs: 30 * HOUR })).result[0];
  assert(db.stats().blockBytes <= 3000 && values[0] > 0);
  assertEquals(values, Array.from({ length: 30 - values[0] }, (_, i) => values[0] + i));
});

ifAllowed.test("summaries outlive the samples, and the coarsest that fits is read", async () => {
  using folder = temporaryFolder();
  const downsampling = { fiveMinutesTtlMs: 9 * DAY, oneHourTtlMs: 90 * DAY };
  await using db = await TimeSeries.open(folder.path, { retentionMs: 30 * HOUR, downsampling });
  fill(db, { __name__: "jobs_total" }, 3 * DAY);
  await db.compact();
  const read = async (query, timeMs) => {
    const { result, plan, warnings } = await db.query(query, { timeMs, explain: true });
    return [result[0]?.value, plan.inputs[0].resolutionMs, warnings.length];
  };
  assertEquals(await read("increase(jobs_total[2h])", DAY), [12, HOUR, 0]);
  assertEquals(await read("max_over_time(jobs_total[30m])", DAY), [144, 5 * MINUTE, 0]);
  assertEquals(await read("increase(jobs_total[2h])", DAY + 1), [undefined, undefined, 1]);
  await db.delete("jobs_total");
  assertEquals([await read("increase(jobs_total[2h])", DAY), await db.labelNames()], [[
    undefined,
    HOUR,
    0,
  ], []]);
  await db.compact();
  assertEquals(db.stats().blocks, 0);
});

ifAllowed.test("a snapshot and an export hold every sample, and a query outlasts a compaction", async () => {
  using folder = temporaryFolder();
  await using db = await TimeSeries.open(`${folder.path}/db`, { packAfterMs: DAY });
  for (let i = 0; i < 20; i++) fill(db, { ...UP, i: `${i}` }, 2 * DAY);
  const query = "sum(sum_over_time(up[1y]))", total = [20 * 288 * 289 / 2];
  const view = internalsOf(db).store.reader(),
    [series] = await view.find([], [0, 2 * DAY]),
    samples = new Samples();
  const compacted = db.compact();
  while (db.stats().blocks === 0) await turn();
  series.read(samples);
  view[Symbol.dispose]();
  await compacted;
  assertEquals(samples.length, 288);
  for (const kind of ["snapshot", "export"]) {
    await db[kind](`${folder.path}/${kind}`);
    await assertRejects(() => db[kind](`${folder.path}/${kind}`), TimeSeriesError, "not empty");
    assertEquals(
      [...Deno.readDirSync(`${folder.path}/${kind}`)].some(({ name }) => name === "packed"),
      kind === "snapshot",
    );
    await using copy = await TimeSeries.open(`${folder.path}/${kind}`);
    assertEquals(await valuesOf(copy, query, 2 * DAY), total);
    assertEquals((await copy.labelValues("i", { match: '{i=~"1.+"}' })).length, 10);
  }
});

ifAllowed.test("A head that refuses every sample for lack of room empties as time passes", async () => {
  for (const limits of [{ maxSeries: 4 }, { maxHeadBytes: 1000 }]) {
    for (const hasFolder of [true, false]) {
      using folder = temporaryFolder();
      const options = { limits, retentionMs: 3 * HOUR, clock: new ManualClock(DAY) };
      await using db = await TimeSeries.open(hasFolder ? folder.path : undefined, options);
      for (const pod of "abcd") db.append({ ...UP, pod }, HOUR, 1);
      // Times beyond the clock prove nothing.
      codeOf(() => db.append(UP, 2 * DAY, 1));
      await db.compact();
      assertEquals(db.stats().headSeries, 4);
      codeOf(() => db.append(UP, 5 * HOUR, 1));
      await db.compact();
      db.append(UP, 5 * HOUR, 2);
      assertEquals(await valuesOf(db, "up", 5 * HOUR), [2]);
    }
  }
});

Deno.test("A retention rule without a matcher and an import of one object are refused", async () => {
  const retentionRules = [{ match: "{}", ttlMs: 1 }];
  await assertRejects(
    () => TimeSeries.open(undefined, { retentionRules }),
    TypeError,
    "no matcher",
  );
  await using db = await TimeSeries.open();
  await assertRejects(() => db.import({ labels: UP, timeMs: 1, value: 1 }), TypeError, "an array");
});

ifAllowed.test("A file in place of a folder is refused as bad data", async () => {
  const path = import.meta.filename;
  await using db = await TimeSeries.open();
  for (const use of [() => TimeSeries.open(path), () => db.snapshot(path), () => db.export(path)]) {
    await assertRejects(use, TimeSeriesError, "it is not a folder");
  }
});

Deno.test("The table of descriptions is bounded, and keeps the newest", async () => {
  await using db = await TimeSeries.open();
  const { metadata } = internalsOf(db);
  for (let i = 0; i <= 20_000; i++) metadata.set(`m${i}`, { type: "gauge", help: "", unit: "" });
  const names = [...metadata.entries()].map(([name]) => name);
  assertEquals([names.length, names[0], names.at(-1)], [18_001, "m2000", "m20000"]);
});
