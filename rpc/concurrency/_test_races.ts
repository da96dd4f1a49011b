/** Planted races. Each passes in the natural order, and is mended when its argument is true. */
import { assert, assertEquals } from "@std/assert";
import {
  Channel,
  Condition,
  mark,
  Mutex,
  ReadWriteLock,
  select,
  stage,
  TaskGroup,
  WaitGroup,
} from "./mod.ts";

export type Program = (isMended: boolean) => Promise<unknown>;

export const delay = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms));
export const together = (...tasks: (() => unknown)[]): Promise<void> =>
  TaskGroup.run((group) => tasks.forEach((task) => group.spawn(task)));

/** Runs `work` twice, the second time a little later, and under a lock if it is mended. */
function twice(isMended: boolean, work: (index: number) => Promise<unknown>): Promise<void> {
  const mutex = new Mutex();
  const run = (index: number) => isMended ? mutex.run(() => work(index)) : work(index);
  return together(() => run(0), () => delay(10).then(() => run(1)));
}

export const RACES: Readonly<Record<string, Program>> = {
  async "lost update"(isMended) {
    let count = 0;
    await twice(isMended, async () => count = await mark(count) + 1);
    assertEquals(count, 2, "lost update");
  },
  async "overdraft"(isMended) {
    let balance = 100;
    await twice(isMended, async () => {
      if (balance < 80) return;
      await mark();
      balance -= 80;
    });
    assert(balance >= 0, "overdraft");
  },
  async "double initialization"(isMended) {
    let connection: Promise<number> | number | undefined;
    let opened = 0;
    const get = async () => connection ??= isMended ? mark(++opened) : await mark(++opened);
    await twice(false, get);
    assertEquals(opened, 1, "double initialization");
  },
  async "stale response"(isMended) {
    let [shown, latest] = ["", ""];
    await Promise.all(["a", "ab"].map(async (query) => {
      const result = await mark(latest = query);
      if (!isMended || latest === query) shown = result;
    }));
    assertEquals(shown, "ab", "stale response");
  },
  async "stale cache entry"(isMended) {
    let stored = 1;
    let cached: number | undefined;
    await twice(isMended, async (index) => {
      if (index === 0) cached = await mark(stored);
      else [stored, cached] = [2, undefined];
    });
    assert(cached !== 1, "stale cache entry");
  },
  async "use after close"(isMended) {
    let isOpen = true;
    const writing = mark().then(() => assert(isOpen, "use after close"));
    await (isMended ? writing : delay(5));
    isOpen = false;
    await writing;
  },
  async "sleep instead of a wait"(isMended) {
    let isReady = false;
    const starting = delay(10).then(() => isReady = true);
    await (isMended ? starting : delay(30));
    assert(isReady, "sleep instead of a wait");
  },
  async "torn read"(isMended) {
    const lock = new ReadWriteLock();
    let [from, to] = [10, 0];
    await together(async () => {
      using _lock = await lock.write();
      from -= 5;
      await mark();
      to += 5;
    }, async () => {
      await delay(5);
      using _lock = isMended ? await lock.read() : undefined;
      assertEquals(from + to, 10, "torn read");
    });
  },
  async "write under a read lock"(isMended) {
    const lock = new ReadWriteLock();
    let count = 0;
    await twice(false, async () => {
      using _lock = await (isMended ? lock.write() : lock.read());
      count = await mark(count) + 1;
    });
    assertEquals(count, 2, "write under a read lock");
  },
  async "lock released between check and act"(isMended) {
    const mutex = new Mutex();
    let seats = 1;
    await twice(false, async () => {
      if (isMended) return await mutex.run(() => seats > 0 && seats--);
      if (await mutex.run(() => seats > 0)) await mutex.run(() => seats--);
    });
    assertEquals(seats, 0, "lock released between check and act");
  },
  async "two locks for one value"(isMended) {
    const locks = [new Mutex(), new Mutex()];
    let total = 0;
    await twice(
      false,
      (index) => locks[isMended ? 0 : index]!.run(async () => total = await mark(total) + 1),
    );
    assertEquals(total, 2, "two locks for one value");
  },
  async "add after wait"(isMended) {
    const group = new WaitGroup();
    let isDone = false;
    if (isMended) group.add();
    void mark().then(async () => {
      if (!isMended) group.add();
      isDone = await mark(true);
      group.done();
    });
    await delay(1);
    await group.wait();
    assert(isDone, "add after wait");
  },
  async "if instead of while"(isMended) {
    const mutex = new Mutex();
    const filled = new Condition(mutex);
    const items: number[] = [];
    const take = async () => {
      using lock = await mutex.lock();
      if (items.length === 0) await filled.wait(lock);
      while (isMended && items.length === 0) await filled.wait(lock);
      assert(items.pop(), "if instead of while");
    };
    const put = () => mutex.run(() => (items.push(1), filled.notifyOne()));
    await together(
      take,
      () => delay(5).then(put),
      () => delay(10).then(take),
      () => delay(200).then(put),
    );
  },
  async "send on a closed channel"(isMended) {
    const results = new Channel<number>(2);
    const sends = [1, 2].map((n) =>
      mark(n).then((n) =>
        assert(!results.isClosed && results.trySend(n), "send on a closed channel")
      )
    );
    await Promise.all([
      ...sends,
      (isMended ? Promise.all(sends) : sends[1]!).then(() => results.close()),
    ]);
  },
  async "select prefers nothing"(isMended) {
    const [jobs, quit] = [new Channel<number>(1), new Channel<void>()];
    jobs.trySend(1);
    quit.close();
    const chosen = await select({ jobs, quit });
    assert(chosen.case === "jobs" || isMended && jobs.tryReceive(), "select prefers nothing");
  },
  async "results out of order"(isMended) {
    const results = stage([1, 2, 3], (n) => mark(n), { concurrency: 3, ordered: isMended });
    assertEquals(await Array.fromAsync(results), [1, 2, 3], "results out of order");
  },
  async "shared buffer"(isMended) {
    const shared = [0];
    await twice(false, async (index) => {
      const buffer = isMended ? [0] : shared;
      buffer[0] = index;
      await mark();
      assertEquals(buffer[0], index, "shared buffer");
    });
  },
  async "index that has moved"(isMended) {
    const list = ["a", "b", "c"];
    await twice(false, async (index) => {
      const name = "ab"[index]!;
      const at = await mark(list.indexOf(name));
      list.splice(isMended ? list.indexOf(name) : at, 1);
    });
    assertEquals(list, ["c"], "index that has moved");
  },
  async "overlapping ticks"(isMended) {
    let [running, most] = [0, 0];
    const timer = setInterval(async () => {
      if (isMended && running > 0) return;
      most = Math.max(most, ++running);
      await delay(5);
      running--;
    }, 20);
    await delay(200);
    clearInterval(timer);
    assertEquals(most, 1, "overlapping ticks");
  },
  async "reply and timeout both answer"(isMended) {
    let answers = 0;
    const answer = () => isMended && answers > 0 || answers++;
    const timer = setTimeout(answer, 30);
    await delay(10);
    clearTimeout(timer);
    answer();
    assertEquals(answers, 1, "reply and timeout both answer");
  },
};
