/** Channels, the mutex, task groups and the pool beside their npm peers, in alternating slices. */
import { assertEquals } from "@std/assert";
import { Mutex as AsyncMutex } from "npm:async-mutex@0.5.0";
import * as effection from "npm:effection@4.1.1";
import pLimit from "npm:p-limit@7.3.3";
import { Piscina } from "npm:piscina@5.4.0";
import { Tinypool } from "npm:tinypool@2.2.0";
import { Channel, Mutex, TaskGroup, WorkerPool } from "../../rpc/concurrency/mod.ts";
import type { service } from "./_concurrency_worker.ts";
import { bench, takeTurns } from "./_turns.ts";

const COUNT = 1_000;
const NUMBERS = Array.from({ length: COUNT }, (_, index) => index);

/** Adds a group of cases, each of which must return `expected`. The first is ours. */
function compare(group: string, expected: number, cases: Record<string, () => Promise<number>>) {
  for (const [name, run] of Object.entries(cases)) {
    const fn = async () => assertEquals(await run(), expected);
    bench({ name, group, baseline: name === "groundwork", fn });
  }
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
const SUM = sum(NUMBERS);
const task = (n: number) => Promise.resolve(n);

async function throughChannel(capacity: number): Promise<number> {
  const channel = new Channel<number>(capacity);
  void (async () => {
    for (const n of NUMBERS) await channel.send(n);
    channel.close();
  })();
  let total = 0;
  for await (const n of channel) total += n;
  return total;
}

compare("channel: 1,000 values", SUM, {
  groundwork: () => throughChannel(64),
  effection: () =>
    effection.run(function* () {
      const channel = effection.createChannel<number, void>();
      const subscription = yield* channel;
      yield* effection.spawn(function* () {
        for (const n of NUMBERS) yield* channel.send(n);
        yield* channel.close();
      });
      let total = 0;
      for (let next = yield* subscription.next(); !next.done; next = yield* subscription.next()) {
        total += next.value;
      }
      return total;
    }),
});

type Exclusive = (work: () => Promise<number>) => Promise<number>;
const LOCKS: Record<string, () => Exclusive> = {
  groundwork: (mutex = new Mutex()) => (work) => mutex.run(work),
  "async-mutex": (mutex = new AsyncMutex()) => (work) => mutex.runExclusive(work),
  "p-limit": () => pLimit(1),
};
const withEachLock = (run: (exclusive: Exclusive) => Promise<number>) =>
  Object.fromEntries(Object.entries(LOCKS).map(([name, make]) => [name, () => run(make())]));

compare(
  "mutex: 1,000 in turn",
  SUM,
  withEachLock(async (exclusive) => {
    let total = 0;
    for (const n of NUMBERS) total += await exclusive(() => task(n));
    return total;
  }),
);
compare(
  "mutex: 1,000 at once",
  SUM,
  withEachLock((exclusive) => Promise.all(NUMBERS.map((n) => exclusive(() => task(n)))).then(sum)),
);

const inGroup = (limit: number) =>
  TaskGroup.run((group) => Promise.all(NUMBERS.map((n) => group.spawn(() => task(n)))), { limit })
    .then(sum);

compare("task group: 1,000 tasks", SUM, {
  groundwork: () => inGroup(Infinity),
  effection: () =>
    effection.run(() => effection.all(NUMBERS.map((n) => effection.call(() => task(n))))).then(sum),
});
compare("task group: 1,000 tasks, 8 at once", SUM, {
  groundwork: () => inGroup(8),
  "p-limit": () => pLimit(8).map(NUMBERS, task).then(sum),
});

const SIZE = 2;
const peerOptions = {
  filename: new URL("./_concurrency_task.mjs", import.meta.url).href,
  minThreads: SIZE,
  maxThreads: SIZE,
};
const pool = await WorkerPool.start<typeof service>(
  new URL("./_concurrency_worker.ts", import.meta.url),
  { size: SIZE },
);
const [piscina, tinypool] = [new Piscina(peerOptions), new Tinypool(peerOptions)];
const POOLS: Record<string, (n: number) => Promise<number>> = {
  groundwork: pool.service().fibonacci,
  piscina: (n) => piscina.run(n),
  tinypool: (n) => tinypool.run(n),
};
const withEachPool = (calls: number, n: number) =>
  Object.fromEntries(
    Object.entries(POOLS).map(([name, call]) => [
      name,
      () => Promise.all(Array.from({ length: calls }, () => call(n))).then(sum),
    ]),
  );

compare("pool: one empty call", 1, withEachPool(1, 1));
compare("pool: 200 empty calls at once", 200, withEachPool(200, 1));
compare("pool: 20 calls of fibonacci(25)", 20 * 75_025, withEachPool(20, 25));

await takeTurns({ rounds: 30, sliceMs: 25 });
await Promise.all([pool.close(), piscina.destroy(), tinypool.destroy()]);
