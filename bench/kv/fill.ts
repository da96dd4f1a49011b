/**
 * `kv` beside classic-level with default options: random writes in batches of 1,000, how long a batch waits at worst, and
 * cold reads, which are the first read of every key after reopening. Medians of three interleaved rounds
 * over 200,000 entries of 100 bytes. `--cpu` counts the CPU time of all threads, for a machine that others use too.
 *
 *     deno task script bench/kv/fill.ts [--cpu]
 */
import process from "node:process";
import { ClassicLevel } from "npm:classic-level@3.0.0";
import { setting } from "../../_internal/testing/settings.ts";
import { Database } from "../../kv/mod.ts";
import { IS_WHOLE } from "../_only.ts";

const ENTRIES = Number(setting("KV_BENCH_ENTRIES") ?? 200_000);
const BATCH = 1000;
const ROUNDS = Number(setting("KV_BENCH_ROUNDS") ?? 3);

type Put = { type: "put"; key: Uint8Array; value: Uint8Array };

interface Store {
  write(batch: Put[]): Promise<void>;
  getSync(key: Uint8Array): Uint8Array | undefined;
  close(): Promise<void>;
}

const STORES: Record<string, (path: string) => Promise<Store>> = {
  groundwork: (path) => Database.open(path),
  workers: (path) => Database.open(path, { compaction: "worker" }),
  async "classic-level"(path) {
    const encodings = { keyEncoding: "view", valueEncoding: "view" };
    const db = new ClassicLevel<Uint8Array, Uint8Array>(path, encodings);
    await db.open();
    return Object.assign(db, { write: (batch: Put[]) => db.batch(batch) });
  },
};

function now(): number {
  if (!Deno.args.includes("--cpu")) return performance.now();
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function shuffled<T>(items: T[]): T[] {
  return items.map((item) => ({ item, rank: Math.random() })).sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}

function quantile(values: number[], part: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) * part)]!;
}

// Half of each value is random, so that blocks compress to about one half.
const bytes = new Uint8Array(ENTRIES * 116);
const puts = shuffled(Array.from({ length: ENTRIES }, (_, i) => i)).map((number, i): Put => {
  const entry = bytes.subarray(i * 116, (i + 1) * 116);
  new TextEncoder().encodeInto(`${number}`.padStart(16, "0") + "abcdefghij".repeat(5), entry);
  crypto.getRandomValues(entry.subarray(66));
  return { type: "put", key: entry.subarray(0, 16), value: entry.subarray(16) };
});
const keys = shuffled(puts).map(({ key }) => key.slice());

async function round(open: (path: string) => Promise<Store>): Promise<Record<string, number>> {
  const folder = await Deno.makeTempDir();
  let db = await open(folder);
  try {
    const waits: number[] = [];
    for (let at = 0; at < ENTRIES; at += BATCH) {
      const started = now();
      await db.write(puts.slice(at, at + BATCH));
      waits.push(now() - started);
    }
    await db.close();
    db = await open(folder);
    const started = now();
    for (const key of IS_WHOLE ? keys : []) {
      if (db.getSync(key) === undefined) throw new Error("A key is missing");
    }
    return {
      "cold read, µs": (now() - started) * 1000 / ENTRIES,
      "write, µs": waits.reduce((sum, wait) => sum + wait) * 1000 / ENTRIES,
      "batch 99 %, ms": quantile(waits, 0.99),
      "longest batch, ms": quantile(waits, 1),
    };
  } finally {
    await db.close();
    await Deno.remove(folder, { recursive: true });
  }
}

const results: Record<string, Record<string, number>[]> = {};
for (let i = 0; i < ROUNDS; i++) {
  for (const [name, open] of Object.entries(STORES)) (results[name] ??= []).push(await round(open));
}
for (const figure of Object.keys(results["groundwork"]![0]!)) {
  const [name, unit] = `kv: ${figure}`.split(", ");
  const median = (store: string) => quantile(results[store]!.map((each) => each[figure]!), 0.5);
  const peerValue = median("classic-level");
  for (const [store, group] of [["groundwork", name], ["workers", `${name} with workers`]]) {
    const ours = median(store!);
    const row = { group, unit, ours, peer: "classic-level", peerValue, ratio: peerValue / ours };
    console.log(JSON.stringify(row));
  }
}
