// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { LogStore } from "../log_store.ts";

const HOUR = 3_600_000;
const SOURCES = ["api", "web", "debug"];

function retentionMsOf({ options }, source) {
  return options.retentionMsBySource[source] ?? options.retentionMs;
}

function write(store, life, maxAgeMs) {
  const { model, random, clock } = life;
  const source = random.pick(SOURCES);
  const lines = Array.from({ length: 1 + random.below(8) }, () => ({
    line: `${model.written++} user${random.below(9)} ${life.text(random.below(60))}`,
    time: clock.now() - random.below(Math.min(maxAgeMs, retentionMsOf(model, source))),
  }));
  model.lines.push(...lines.map((line) => ({ ...line, source })));
  return store.write({ source, pod: `${random.below(2)}` }, lines);
}

function remove(store, life, filter) {
  const { source, text = "", from = 0 } = filter;
  life.note(`  ${JSON.stringify(filter)}`);
  life.model.lines = life.model.lines.filter((line) =>
    line.source !== (source ?? line.source) || !line.line.includes(text) || line.time < from
  );
  return life.repeatable(store, (store) => store.delete(filter));
}

lifeContract({
  name: "`LogStore`",
  fixtures: { folder: new URL("../testdata/lives/store/", import.meta.url), format: 1 },
  jumpMs: 2 * HOUR,
  begin: ({ random, workload }) => ({
    lines: [],
    written: 0,
    options: {
      retentionMs: workload ? 9 * HOUR : random.pick([9, 40]) * HOUR,
      retentionMsBySource: { debug: workload ? HOUR : random.pick([1, 90]) * HOUR },
      limits: { maxHeadBytes: random.pick([3_000, 100_000]) },
    },
  }),
  async open(life) {
    return await LogStore.open(life.folder, { ...life.model.options, clock: life.clock, log() {} });
  },

  weights: { "write": 10, "write old lines": 5 },
  operations: {
    "write": (store, life) => write(store, life, 10),
    "write old lines": (store, life) => write(store, life, 30 * HOUR),
    "flush": (store) => store.flush(),
    "delete a source": (store, life) => remove(store, life, { source: life.random.pick(SOURCES) }),
    "delete by text": (store, life) => remove(store, life, { text: `user${life.random.below(9)}` }),
    "delete by time"(store, life) {
      const from = life.clock.now() - life.random.below(3 * HOUR);
      return remove(store, life, { source: life.random.pick(SOURCES), from });
    },
  },

  async list(store) {
    const listing = new Map();
    for (const event of (await Array.fromAsync(store.search({ from: 1 }))).flat()) {
      assertEquals(event.type, "line", event.message);
      assert(!listing.has(event.line), `${event.line} is stored twice`);
      listing.set(event.line, `${event.source} ${event.timeMs}`);
    }
    return listing;
  },
  expected(model, { clock }) {
    const isLive = ({ source, time }) => time >= clock.now() - retentionMsOf(model, source);
    const live = model.lines.filter(isLive);
    return new Map(live.map(({ line, source, time }) => [line, `${source} ${time}`]));
  },

  work: { "flush": /^remove .*\.wal$/, "removed segment": /^remove .*\.seg$/ },
  settle: (store) => store.flush(),
  steady: {
    async "streams that come and go"(store, life, round) {
      for (const source of SOURCES) {
        await store.write({ source, pod: `${round}` }, [life.text(900)]);
      }
      await life.clock.advance(2 * HOUR);
    },
  },
});
