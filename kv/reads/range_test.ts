import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { Database, MemoryFileSystem, type Snapshot, WriteError } from "../mod.ts";
import { Merge } from "./cursor.ts";

const key = (number: number) => Uint8Array.of(number >> 8, number);
const numberOf = (key: Uint8Array) => key[0]! << 8 | key[1]!;

function open(options = {}): Promise<Database> {
  return Database.open("/db", { fileSystem: new MemoryFileSystem(), ...options });
}

/** Counts the deleted keys that scans step over, until the result is disposed of. */
function countDeletedKeys(): Disposable & { count: number } {
  const { step } = Merge.prototype;
  const counter = { count: 0, [Symbol.dispose]: () => void (Merge.prototype.step = step) };
  Merge.prototype.step = function (): void {
    if (!this.top!.live) counter.count++;
    step.call(this);
  };
  return counter;
}

const QUEUES = [
  { name: "a queue", reverse: false, backlog: 0 },
  { name: "a queue with a backlog", reverse: false, backlog: 50 },
  { name: "a queue in reverse order", reverse: true, backlog: 0 },
  { name: "a queue whose first entry stays", reverse: false, backlog: 1, stuck: 1 },
];

for (const { name, reverse, backlog, stuck = 0 } of QUEUES) {
  Deno.test(`A scan of ${name} visits few deleted keys`, async () => {
    await using db = await open();
    const keyAt = (number: number) => key(reverse ? 1_000 - number : number);
    for (let number = 0; number < backlog; number++) await db.put(keyAt(number), key(0));

    using visited = countDeletedKeys();
    for (let number = backlog; number < 1_000; number++) {
      await db.put(keyAt(number), key(0));
      visited.count = 0;
      await db.transaction((tx) => {
        const taken = [...tx.keys({ limit: stuck + 1, reverse })].at(-1)!;
        assertEquals(taken, keyAt(number - backlog + stuck));
        tx.delete(taken);
      });
      assert(number < 100 || visited.count <= 16, `${visited.count} at entry ${number}`);
    }
  });
}

Deno.test("A scan finds keys that were ingested among deleted ones", async () => {
  await using db = await open();
  for (let number = 0; number < 100; number++) await db.delete(key(number));
  assertEquals([...db.keys()], []);

  await db.ingest([[key(50), key(0)]]);
  assertEquals([...db.keys()], [key(50)]);
});

Deno.test("Scans over many deleted and expired keys agree with a model (seeded)", async () => {
  for (const seed of drawSeeds(2)) {
    const below = randomIntegers(seed);
    const { now } = Date;
    let time = now();
    Date.now = () => time;
    using _clock = { [Symbol.dispose]: () => void (Date.now = now) };

    await using db = await open({ ttl: true, memtableBytes: 100_000 });
    const expiries = new Map<number, number>();
    const liveKeys = () =>
      [...expiries].filter(([, end]) => end > time).map(([number]) => number).sort((a, b) => a - b);
    const snapshots: { snapshot?: Snapshot; keys: number[] }[] = [];
    const checks: (() => void)[] = [];

    for (let step = 0; step < 3_000; step++) {
      const kind = below(20);
      const number = below(400);
      if (kind < 4) {
        const ttlMs = below(2) === 0 ? 1 + below(50) : 1e9;
        await db.put(key(number), key(0), { ttlMs });
        expiries.set(number, time + ttlMs);
      } else if (kind < 6) {
        const numbers = Array.from({ length: below(60) }, (_, at) => number + at);
        await db.write(numbers.map((number) => ({ type: "delete", key: key(number) })));
        for (const number of numbers) expiries.delete(number);
      } else if (kind < 7) time += below(20);
      else if (kind < 8) {
        snapshots.push({ snapshot: db.snapshot(), keys: liveKeys() });
        if (snapshots.length > 3) snapshots.shift()!.snapshot![Symbol.dispose]();
      } else {
        const { snapshot, keys } = snapshots[below(9)] ?? { keys: liveKeys() };
        const [from, to, reverse] = [below(2) * number, number + below(400), below(2) === 0];
        const expected = keys.filter((number) => from <= number && number < to);
        if (reverse) expected.reverse();

        const found = db.keys({ from: key(from), to: key(to), reverse, snapshot });
        checks.push(() =>
          assertEquals([...found].map(numberOf), expected, `seed ${seed}, step ${step}`)
        );
        // Some iterators are read only after further writes.
        if (below(4) > 0) { for (const check of checks.splice(0)) check(); }
      }
    }
  }
});

Deno.test("A scan finds keys whose deletion has failed", async () => {
  const fileSystem = new MemoryFileSystem();
  await using db = await open({ fileSystem });
  const keys = Array.from({ length: 100 }, (_, number) => key(number));
  for (const key of keys) await db.put(key, key);

  fileSystem.fail = ({ name }) => name === "append" ? "ENOSPC" : undefined;
  const deletion = db.write(keys.map((key) => ({ type: "delete", key })));
  const early = db.keys();
  assertEquals([...db.keys()], []);
  await assertRejects(() => deletion, WriteError);
  fileSystem.fail = undefined;

  Array.from(early);
  assertEquals([...db.keys()], keys);
});
