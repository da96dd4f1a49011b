// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database } from "../mod.ts";
import { DATABASE_WORK } from "./_test_small_database.ts";

const SYNC = { sync: true };
const TTL_MS = 60_000;

const bytes = (text) => Buffer.from(text);
const text = (bytes) => Buffer.from(bytes).toString();
const drawKey = ({ random, model }) => `k${1_000 + random.below(model.keyCount)}`;
const drawValue = (life) => life.text(life.random.pick([0, 5, 50, 300, 300, 2_000]));

/** Puts an entry in the model, with or without a lifetime, and returns the operation. */
function put(life, key = drawKey(life), value = drawValue(life)) {
  const { model, random, clock } = life;
  const ttlMs = model.options.ttl && random.chance(0.5) ? 1 + random.below(TTL_MS) : undefined;
  model.entries.set(key, { value, expiresMs: clock.now() + (ttlMs ?? Infinity) });
  life.note(`  put ${key} for ${ttlMs}`);
  return { type: "put", key: bytes(key), value: bytes(value), ttlMs };
}

function remove(life) {
  const key = drawKey(life);
  life.model.entries.delete(key);
  life.note(`  delete ${key}`);
  return { type: "delete", key: bytes(key) };
}

function drawBatch(life) {
  const length = 1 + life.random.below(15);
  return Array.from({ length }, () => life.random.chance(0.7) ? put(life) : remove(life));
}

function addAll(target, operations) {
  for (const { type, key, value, ttlMs } of operations) {
    if (type === "put") target.put(key, value, { ttlMs });
    else target.delete(key);
  }
}

/** Writes a hundred entries in ten batches. */
async function fill(db, life, keyOf, ttlMs) {
  for (let first = 0; first < 100; first += 10) {
    const batch = db.batch();
    for (let index = first; index < first + 10; index++) {
      batch.put(bytes(`${1e6 + keyOf(index)}`), bytes(life.text(200)), { ttlMs });
    }
    await batch.write();
  }
}

lifeContract({
  name: "`Database`",
  fixtures: { folder: new URL("../testdata/lives/database/", import.meta.url), format: 1 },
  jumpMs: TTL_MS / 10,
  begin: ({ random, seed, workload }) => ({
    entries: new Map(),
    keyCount: random.pick([30, 300]),
    options: {
      ttl: workload !== undefined || seed % 2 === 1,
      memtableBytes: workload ? 16_384 : random.pick([4_096, 20_000]),
      retainLogBytes: random.pick([0, 30_000]),
      maxOpenTables: random.pick([4, 1_000]),
      blockBytes: random.pick([256, 4_096]),
      compaction: "thread",
    },
  }),
  async open(life) {
    return await Database.open(life.folder, { ...life.model.options, clock: life.clock });
  },

  weights: { put: 4, delete: 2, write: 3 },
  operations: {
    put(db, life) {
      const { key, value, ttlMs } = put(life);
      return db.put(key, value, { ttlMs, ...SYNC });
    },
    renew(db, life) {
      const [key, entry] = life.random.pick([...life.model.entries]) ?? [];
      return db.write([put(life, key, entry?.value)], SYNC);
    },
    delete: (db, life) => db.delete(remove(life).key, SYNC),
    write: (db, life) => db.write(drawBatch(life), SYNC),
    batch(db, life) {
      const batch = db.batch();
      addAll(batch, drawBatch(life));
      return batch.write(SYNC);
    },
    transaction(db, life) {
      const operations = drawBatch(life);
      return db.transaction((transaction) => addAll(transaction, operations), SYNC);
    },
    deleteRange(db, life) {
      const prefix = drawKey(life).slice(0, -1);
      const { entries } = life.model;
      for (const key of entries.keys()) if (key.startsWith(prefix)) entries.delete(key);
      return db.deleteRange({ prefix: bytes(prefix) }, SYNC);
    },
    ingest(db, life) {
      const keys = new Set(Array.from({ length: 5 }, () => drawKey(life)).sort());
      const run = [...keys].map((key) => [key, drawValue(life)]);
      for (const [key, value] of run) life.model.entries.set(key, { value, expiresMs: Infinity });
      return db.ingest(run.map((entry) => entry.map(bytes)));
    },
    compactRange(db, life) {
      const [gte, lte] = [drawKey(life), drawKey(life)].sort().map(bytes);
      return db.compactRange({ gte, lte });
    },
  },

  list(db, { random }) {
    const listing = new Map();
    for (const [key, value] of db.iterator({ reverse: random.chance(0.5) })) {
      assertEquals(text(db.getSync(key)), text(value));
      listing.set(text(key), `${db.expiresSync(key) ?? Infinity} ${text(value)}`);
    }
    return listing;
  },
  expected({ entries }, { clock }) {
    const live = [...entries].filter(([, { expiresMs }]) => expiresMs > clock.now());
    return new Map(live.map(([key, { expiresMs, value }]) => [key, `${expiresMs} ${value}`]));
  },

  work: DATABASE_WORK,
  settle: (db) => until(() => !db.stats().compaction.running),
  backup: (db, path) => db.checkpoint(path),
  steady: {
    "overwrites": (db, life) => fill(db, life, (index) => index),
    async "ascending keys that expire"(db, life, round) {
      await fill(db, life, (index) => 100 * round + index, TTL_MS);
      await life.clock.advance(TTL_MS / 4);
    },
    async "a queue"(db, life, round) {
      await fill(db, life, (index) => 100 * round + index);
      await db.deleteRange({ lt: bytes(`${1e6 + 100 * (round - 4)}`) });
    },
  },
});
