// @ts-nocheck: tests need no type annotations
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { TimeSeries } from "../time_series.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const SERIES = 4;
const OLDEST_IMPORT_MS = 6 * DAY;
const FOR_EVER = 9_000 * DAY;

const labelsOf = (id) => ({ __name__: "m", id: `${id}` });
const hourOf = (timeMs) => Math.ceil(timeMs / HOUR) * HOUR;

/** The time before which a series' samples may be gone. Series 0 may have a rule. */
function keptFromMs({ options }, { clock }, id) {
  const rule = id === 0 ? options.retentionRules?.[0] : undefined;
  return clock.now() - (rule?.ttlMs ?? options.retentionMs ?? Infinity);
}

async function openWith(life, options) {
  return await TimeSeries.open(life.folder, { ...options, clock: life.clock, log() {} });
}

/** Adds a sample to the model, unless it has one at that time. */
function addSample(life, id, timeMs) {
  const { samples } = life.model;
  if (samples.some((sample) => sample.id === id && sample.timeMs === timeMs)) return [];

  const value = 1 + life.random.below(999);
  samples.push({ id, timeMs, value });
  life.note(`  series ${id} at ${timeMs} (hour ${hourOf(timeMs)}) is ${value}`);
  return [{ labels: labelsOf(id), timeMs, value }];
}

function drawHistory(life, isWithinRetention) {
  const { random, clock, model } = life;
  return [0, 1, 2].flatMap(() => {
    const id = random.below(SERIES);
    const timeMs = clock.now() - random.below(OLDEST_IMPORT_MS);
    const keptMs = keptFromMs(model, life, id);
    if (isWithinRetention && timeMs <= keptMs) return [];

    // A summary whose samples have expired takes new ones only before its first or after its last.
    const times = model.samples.filter((sample) => sample.id === id)
      .map((sample) => sample.timeMs).filter((other) => hourOf(other) === hourOf(timeMs));
    const isBetween = Math.min(...times) < timeMs && timeMs < Math.max(...times);
    return isBetween && Math.min(...times) <= keptMs ? [] : addSample(life, id, timeMs);
  });
}

async function append({ db }, life, lateMs) {
  const samples = addSample(life, life.random.below(SERIES), life.clock.now() - lateMs);
  try {
    for (const { labels, timeMs, value } of samples) db.append(labels, timeMs, value);
  } catch (error) {
    // A snapshot has even the latest samples in blocks.
    if (error.code !== "out_of_bounds" || samples[0].timeMs > life.model.snapshotMs) throw error;
    life.model.samples.pop();
  }
  await db.flush();
}

function deleteRange(store, life, startMs, endMs) {
  const id = life.random.below(SERIES);
  life.note(`  series ${id} from ${startMs} to ${endMs}`);
  life.model.samples = life.model.samples
    .filter((sample) => sample.id !== id || sample.timeMs < startMs || sample.timeMs > endMs);
  return life.repeatable(store, ({ db }) => db.delete(`m{id="${id}"}`, { startMs, endMs }));
}

function importAll(store, life, samples, run) {
  // Time may pass before the repetition, and only the command's way takes samples of any age.
  let isFirst = true;
  return life.repeatable(store, (store) => {
    const write = isFirst ? run : importOffline;
    isFirst = false;
    return write(store, life, samples);
  });
}

/** Like `groundwork prometheus import`, which knows nothing of the server's settings. */
async function importOffline(store, life, samples) {
  await store.db.close();
  store.db = await openWith(life, {});
  await store.db.import(samples);
  if (life.random.chance(0.3)) await store.db.compact();
  await store.db.close();
  store.db = await openWith(life, life.model.options);
}

function drawOptions({ random, seed }) {
  const common = { packAfterMs: random.pick([8 * HOUR, DAY]), lateWindowMs: HOUR };
  const downsampling = { oneHourTtlMs: FOR_EVER, fiveMinutesTtlMs: 3 * DAY };
  // A long window keeps several segments of the log alive across checkpoints and restarts.
  if (seed % 3 === 2) return { retentionMs: DAY, lateWindowMs: 8 * HOUR };
  if (seed % 3 === 1) return { ...common, retentionMs: random.pick([DAY, 3 * DAY]), downsampling };

  return {
    ...common,
    retentionMs: random.pick([undefined, DAY, 9 * DAY]),
    retentionRules: [{ match: '{id="0"}', ttlMs: random.pick([DAY / 2, 20 * DAY]) }],
    downsampling,
  };
}

lifeContract({
  name: "`TimeSeries`",
  fixtures: { folder: new URL("../testdata/lives/store/", import.meta.url), format: 1 },
  jumpMs: 3 * HOUR,
  restarts: 40,
  operationsPerRun: 12,
  begin(life) {
    const steady = { retentionMs: DAY / 2, downsampling: { oneHourTtlMs: 2 * DAY } };
    return { samples: [], snapshotMs: 0, options: life.workload ? steady : drawOptions(life) };
  },
  open: async (life) => ({
    db: await openWith(life, life.model.options),
    [Symbol.asyncDispose]() {
      return this.db.close();
    },
  }),

  weights: { "append": 8, "append late": 8, "compact": 2, "delete recent samples": 3 },
  operations: {
    "append": (store, life) => append(store, life, 0),
    "append late": (store, life) => append(store, life, life.random.below(50) * MINUTE),
    "compact": ({ db }) => db.compact(),
    "delete recent samples"(store, life) {
      const startMs = life.clock.now() - life.random.below(3 * HOUR);
      return deleteRange(store, life, startMs, startMs + life.random.below(4 * HOUR));
    },
    "delete a series": (store, life) => deleteRange(store, life, 0, life.clock.now()),
    "delete hours"(store, life) {
      const { random, clock } = life;
      const startMs = hourOf(clock.now() - random.below(OLDEST_IMPORT_MS));
      return deleteRange(store, life, startMs + 1, startMs + (1 + random.below(30)) * HOUR);
    },
    "import"(store, life) {
      const samples = drawHistory(life, true);
      return importAll(store, life, samples, ({ db }) => db.import(samples));
    },
    "import while stopped"(store, life) {
      return importAll(store, life, drawHistory(life, false), importOffline);
    },
  },

  async list({ db }, { clock, model }) {
    const listing = new Map();
    const add = (kind, { result }) => {
      for (const { labels, timesMs, values } of result) {
        timesMs.forEach((timeMs, i) => listing.set(`${kind} ${labels.id} ${timeMs}`, values[i]));
      }
    };

    add("sample", await db.query("m[9y]"));
    if (model.options.downsampling) {
      const hours = { startMs: clock.startMs - 7 * DAY, endMs: clock.now() - HOUR, stepMs: HOUR };
      add("hour", await db.queryRange("sum_over_time(m[1h])", hours));
    }
    return listing;
  },
  expected(model, life, found) {
    const listing = new Map();
    for (const { id, timeMs, value } of model.samples) {
      // Ages count from the newest sample, which may be well behind the clock.
      const keptMs = keptFromMs(model, life, id);
      const sample = `sample ${id} ${timeMs}`;
      if (timeMs > keptMs || found.has(sample)) listing.set(sample, value);
      if (!model.options.downsampling || hourOf(timeMs) > life.clock.now() - HOUR) continue;

      // A rule applies to summaries too.
      const hour = `hour ${id} ${hourOf(timeMs)}`;
      const mayBeCut = id === 0 && model.options.retentionRules && hourOf(timeMs) - HOUR <= keptMs;
      if (!mayBeCut) listing.set(hour, (listing.get(hour) ?? 0) + value);
      else if (found.has(hour)) listing.set(hour, found.get(hour));
    }
    return listing;
  },
  isDerived: (key) => key.startsWith("hour"),

  work: {
    "checkpoint": /^rename wal\/checkpoint/,
    "removed segment": /^remove wal\/\d+$/,
    "removed block": /^remove \w{26}$/,
    "packing": /^rename packed.*meta\.json$/,
    "downsampling": /^rename 1h.*meta\.json$/,
    "removed summaries": /^remove 5m\/\w{26}$/,
  },
  settle: ({ db }) => db.compact(),
  backup({ db }, path, { model, clock }) {
    model.snapshotMs = clock.now();
    return db.snapshot(path);
  },
  rounds: 24,
  steady: {
    async "series that come and go"({ db }, { clock }, round) {
      await clock.advance(DAY / 2);
      for (let id = 0; id < 20; id++) db.append(labelsOf(20 * round + id), clock.now(), id);
    },
    "restarts after a late sample"({ db }, { clock }) {
      for (const lateMs of [0, MINUTE]) db.append(labelsOf(0), clock.now() - lateMs, 1);
    },
  },
});
