// @ts-nocheck: tests need no type annotations
// Slow: it compares many generated steps with a model.
/** Random writes, deletions, imports, compactions and power cuts, beside a plain model. */
import { assert, assertAlmostEquals, assertEquals } from "@std/assert";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { formatHistogram, Matcher, Samples } from "../../series/internal.ts";
import { parseSeriesValues, QueryEngine } from "../../series/promql/internal.ts";
import { toSettings } from "../options.ts";
import { Store } from "./store.ts";

const HOUR = 3_600_000, ALL = [-Infinity, Infinity];
const FLOATS = [0, -0, 1, 1.5, 1e9, 5e-324, Infinity, NaN, 0.1 + 0.2, "stale"];
const HISTOGRAMS = parseSeriesValues(
  "{{count:3 sum:2 buckets:[1 2]}}+{{count:2 sum:1 buckets:[1 0 1] offset:1}}x3 {{count:0.5 sum:1 z_bucket:0.5 z_bucket_w:0.001}} " +
    "{{schema:-53 count:4 sum:9 custom_values:[0.25 1e9] buckets:[1 2 1]}} {{schema:3 count:1 sum:-1 n_buckets:[1] n_offset:-7 counter_reset_hint:gauge}}",
);

const labelsOf = (id) => ["__name__", id < 4 ? "f" : "h", "id", `é${id}`];
const textOf = (value) =>
  typeof value === "object" ? formatHistogram(value) : Object.is(value, -0) ? "-0" : `${value}`;

async function dump(store) {
  using view = store.reader();
  const found = new Map();
  for (const series of await view.find([], ALL)) {
    const samples = new Samples();
    series.read(samples);
    for (let i = 0; i < samples.length; i++) {
      assert(i === 0 || samples.times[i] > samples.times[i - 1]);
      found.set(
        `${series.labels[3].slice(1)} ${samples.times[i]}`,
        textOf(samples.histograms?.[i] ?? (samples.isStale(i) ? "stale" : samples.values[i])),
      );
    }
  }
  return found;
}

async function compareSummaries(store, nowMs) {
  const raw = {
    reader() {
      const view = store.reader();
      return {
        select: (selection) => view.select(selection),
        [Symbol.dispose]: () => view[Symbol.dispose](),
      };
    },
  };
  for (
    const query of ["increase(f[3h])", "count_over_time({id=~'.+'}[25m])", "max_over_time(f[1d])"]
  ) {
    const request = { query, startMs: -48 * HOUR, endMs: nowMs, stepMs: 2 * HOUR };
    const [expected, actual] = await Promise.all(
      [raw, store].map((source) => new QueryEngine().run(source, request)),
    );
    assertEquals(
      actual.result.map(({ timesMs }) => timesMs),
      expected.result.map(({ timesMs }) => timesMs),
      query,
    );
    const [ours, wanted] = [actual, expected].map(({ result }) =>
      result.flatMap(({ values }) => values)
    );
    wanted.forEach((value, i) =>
      Object.is(value, ours[i]) ||
      assertAlmostEquals(ours[i], value, 1e-6 * Math.max(1, Math.abs(value)))
    );
  }
}

async function run(seed) {
  let nowMs = 0, files = new MemoryFileSystem();
  const pick = randomIntegers(seed);
  const options = {
    clock: new ManualClock(),
    maxFutureMs: Infinity,
    packAfterMs: 20 * HOUR,
    lateWindowMs: HOUR,
  };
  const settings = toSettings({
    ...options,
    downsampling: { fiveMinutesTtlMs: Infinity, oneHourTtlMs: Infinity },
  }, true);
  const valueFor = (id) =>
    id >= 4 && pick(9) > 0
      ? HISTOGRAMS[pick(HISTOGRAMS.length)]
      : pick(30) > 0
      ? pick(1000) / 10
      : FLOATS[pick(10)];
  const model = new Map();
  let store = await Store.open(files, "/db", settings), refs = [];
  const append = (id, timeMs) => {
    const value = valueFor(id), samples = new Samples(), key = `${id} ${timeMs}`;
    if (value === "stale") samples.pushStale(timeMs);
    else samples.push(timeMs, value);
    const refusal = store.append(refs[id] ??= { labels: labelsOf(id) }, samples);
    if (timeMs > nowMs - HOUR) {
      assertEquals(
        refusal?.code,
        model.has(key) && model.get(key) !== textOf(value) ? "duplicate_sample" : undefined,
      );
    }
    if (!refusal) model.set(key, textOf(value));
  };
  for (let step = 0; step < 40; step++) {
    const action = pick(10), id = pick(6), changes = files.changes;
    if (action < 4) {
      for (let count = pick(300), gap = 2000 * (1 + pick(200)); count > 0; count--) {
        append(pick(3) > 0 ? id : pick(6), pick(8) > 0 ? nowMs += gap : nowMs - 60_000 * pick(80));
      }
      await store.sync();
    } else if (action === 4) {
      const minMs = pick(nowMs), maxMs = minMs + pick(nowMs / 4);
      await store.delete([[new Matcher("id", "=", `é${id}`)]], [minMs, maxMs]);
      for (const key of model.keys()) {
        if (key[0] === `${id}` && +key.slice(2) >= minMs && +key.slice(2) <= maxMs) {
          model.delete(key);
        }
      }
    } else if (action === 5) {
      const times = new Set(
        Array.from({ length: 20 }, () => 2 * pick((nowMs + 30 * HOUR) / 2) + 1 - 30 * HOUR),
      );
      const items = [...times].filter((time) => !model.has(`${id} ${time}`)).map((
        time,
      ) => [labelsOf(id), time, pick(99)]);
      await store.import(items, (item) => item);
      for (const [, time, value] of items) model.set(`${id} ${time}`, `${value}`);
    } else if (action < 9) await store.compact();
    if (action >= 8) {
      // The power fails at any point of a compaction or of closing.
      await store.close();
      files = files.crash(pick, changes + pick(files.changes - changes + 1));
      [store, refs] = [await Store.open(files, "/db", settings), []];
    }
    if (action >= 4) assertEquals(await dump(store), model, `step ${step}`);
    if (step % 8 === 7) await compareSummaries(store, nowMs);
  }
  await store.close();
  return store.folder.blocks.map(({ parent }) => parent);
}

Deno.test("the store keeps exactly the acknowledged samples, and its summaries answer as they do (seeded)", async () => {
  const shelves = new Set();
  let cases = 0;
  for (const seed of drawSeeds(1)) {
    const used = await run(seed).catch((cause) =>
      Promise.reject(new Error(`seed ${seed}`, { cause }))
    );
    for (const shelf of used) shelves.add(shelf);
    cases++;
  }
  if (IS_SHORT_FORM || cases >= 20) {
    assertEquals([...shelves].sort(), ["/db", "/db/1h", "/db/5m", "/db/packed"]);
  }
});
