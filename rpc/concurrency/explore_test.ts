import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { once } from "node:events";
import process from "node:process";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { sleep } from "../../_internal/time.ts";
import { delay, type Program, RACES, together } from "./_test_races.ts";
import {
  Channel,
  Condition,
  explore,
  ExploreError,
  type ExploreOptions,
  fanIn,
  leaks,
  mark,
  Mutex,
  ReadWriteLock,
  select,
  stage,
  TaskGroup,
  WaitGroup,
} from "./mod.ts";

const CLEAN = { schedules: IS_SOAK ? 200 : 15 };

async function failureOf(test: () => unknown, options?: ExploreOptions): Promise<ExploreError> {
  return await assertRejects(() => explore(test, options), ExploreError) as ExploreError;
}

for (const [name, program] of Object.entries(RACES)) {
  Deno.test(`\`explore()\` finds and replays a race: ${name}`, async () => {
    await explore(() => program(false), { replay: "0" });
    const found = await failureOf(() => program(false));
    assertStringIncludes(found.message, name);
    assertMatch(found.message, /\n {2}1\. .*_test_races\.\w+:\d+\n/);
    const again = await failureOf(() => program(false), { replay: found.schedule });
    assertEquals(again.message.split("Schedule")[1], found.message.split("Schedule")[1]);
    await explore(() => program(true), CLEAN);
  });
}

const both = (first: Mutex, second: Mutex) => first.run(() => second.run(() => {}));

const DEADLOCKS: Record<string, [report: RegExp, program: Program]> = {
  "two locks in opposite orders": [
    /task 1 \(pay\) waits to lock Mutex 2, .*\n +held by task 2 \(refund\) since .*:\d+\n/,
    (isMended) => {
      const [a, b] = [new Mutex(), new Mutex()];
      const pay = () => both(a, b);
      const refund = () => delay(10).then(() => isMended ? both(a, b) : both(b, a));
      return together(pay, refund);
    },
  ],
  "three philosophers": [/(?:held by task \d[^]*){3}/, (isMended) => {
    const forks = [new Mutex(), new Mutex(), new Mutex()];
    const seats = [[0, 1], [1, 2], isMended ? [0, 2] : [2, 0]] as const;
    return together(
      ...seats.map(([left, right], at) => () =>
        delay(at * 5).then(() => both(forks[left]!, forks[right]!))
      ),
    );
  }],
  "a lock taken twice": [/waits to lock Mutex 1, .*\n +held by/, (isMended) => {
    const mutex = new Mutex();
    return both(mutex, isMended ? new Mutex() : mutex);
  }],
  "a read lock taken twice around a writer": [
    /waits to write-lock[^]*waits to read-lock/,
    (isMended) => {
      const lock = new ReadWriteLock();
      return together(async () => {
        using _outer = await lock.read();
        using _inner = isMended ? undefined : await lock.read();
      }, () => delay(5).then(() => lock.write()).then((guard) => guard.release()));
    },
  ],
  "a lock that an error leaves held": [/waits to lock Mutex 1, .*\n +held by/, async (isMended) => {
    const mutex = new Mutex();
    const guard = await mutex.lock();
    await Promise.reject(new Error()).then(
      () => guard.release(),
      () => isMended && guard.release(),
    );
    await mutex.run(() => {});
  }],
  "both send first": [/send on Channel 1[^]*send on Channel 2/, (isMended) => {
    const [a, b] = [new Channel<number>(Number(isMended)), new Channel<number>()];
    return together(
      () => a.send(1).then(() => b.receive()),
      () => b.send(2).then(() => a.receive()),
    );
  }],
  "a channel that is never closed": [/waits to receive from Channel 1/, (isMended) => {
    const jobs = new Channel<number>();
    return together(() => jobs.send(1).then(() => isMended && jobs.close()), async () => {
      for await (const _ of jobs);
    });
  }],
  "a lost notification": [/waits to be notified by Condition 1/, (isMended) => {
    const mutex = new Mutex();
    const condition = new Condition(mutex);
    let isReady = false;
    return together(async () => {
      await mark();
      using lock = await mutex.lock();
      if (!(isMended && isReady)) await condition.wait(lock);
    }, () => delay(5).then(() => mutex.run(() => (isReady = true, condition.notifyAll()))));
  }],
  "a forgotten done()": [/waits to join WaitGroup 1/, async (isMended) => {
    const group = new WaitGroup();
    group.add(2);
    await together(() => group.done(), () => isMended && group.done());
    await group.wait();
  }],
  "a send under the lock that the receiver needs": [
    /waits to lock Mutex 1, .*\n +held by task 1[^]*task 1 waits to send/,
    (isMended) => {
      const [mutex, channel] = [new Mutex(), new Channel<number>()];
      return together(
        () => mutex.run(() => channel.send(1)),
        () => isMended ? channel.receive() : mutex.run(() => channel.receive()),
      );
    },
  ],
};

for (const [name, [report, program]] of Object.entries(DEADLOCKS)) {
  Deno.test(`\`explore()\` names a deadlock: ${name}`, async () => {
    const { code, message } = await failureOf(() => program(false), { patienceMs: 20 });
    assertEquals(code, "deadlock");
    assertMatch(message, report);
    assertMatch(message, /waits to .*, at .*explore_test\.\w+:\d+\n/);
    await explore(() => program(true), CLEAN);
  });
}

/** Correct uses of each primitive, of a size `n`. */
const PIECES: readonly ((n: number) => Promise<unknown>)[] = [
  async (n) => {
    const mutex = new Mutex();
    let count = 0;
    await together(
      ...Array.from(
        { length: n },
        () => () => mutex.run(async () => count = await mark(count) + 1),
      ),
    );
    assertEquals(count, n);
  },
  async (n) => {
    const jobs = new Channel<number>(n - 1);
    let sum = 0;
    const work = async () => {
      for await (const job of jobs) sum += job;
    };
    await together(work, work, async () => {
      using _closing = jobs;
      for (let job = 0; job < n; job++) await jobs.send(1);
    });
    assertEquals(sum, n);
  },
  async (n) =>
    assertEquals(
      await Array.fromAsync(
        stage([1, 2, 3], (x) => delay(9 - x).then(() => x), { concurrency: n }),
      ),
      [1, 2, 3],
    ),
  async (n) => assertEquals((await Array.fromAsync(fanIn([[n], [4, 5]]))).sort(), [n, 4, 5]),
  async (n) => {
    const [a, b] = [new Channel<number>(), new Channel<number>()];
    let sum = 0;
    await together(() => a.send(n), () => b.send(10), async () => {
      for (const _ of [1, 2]) sum += (await select({ a, b })).value!;
    });
    assertEquals(sum, n + 10);
  },
  (n) => assertRejects(() => new Channel().receive({ signal: AbortSignal.timeout(n * 1_000) })),
  (n) =>
    assertRejects(
      () =>
        TaskGroup.run((group) => {
          for (let task = 0; task < n; task++) {
            group.spawn((signal) => new Channel().receive({ signal }));
          }
          group.spawn(() => mark(Promise.reject(new Error("planned"))));
        }),
      Error,
      "planned",
    ),
  async (n) => {
    const lock = new ReadWriteLock();
    let isWriting = false;
    await together(...Array.from({ length: n + 1 }, (_, index) => async () => {
      using _lock = await (index % 2 ? lock.write() : lock.read());
      assert(!isWriting);
      isWriting = index % 2 === 1;
      await mark();
      isWriting = false;
    }));
  },
];

Deno.test("`explore()` and `leaks()` report nothing in 200 clean programs (seeded)", async () => {
  const sized = PIECES.flatMap((piece) => [1, 2, 3].map((n) => () => piece(n)));
  const pairs = sized.flatMap((first, at) =>
    sized.slice(at + 1).map((second) => () => together(first, second))
  );
  const programs = Array.from(
    { length: 200 },
    (_, at) => pairs[Math.floor(at * pairs.length / 200)]!,
  );
  assertEquals(new Set(programs).size, 200);
  for (const seed of drawSeeds(programs.length, { first: 0 })) {
    const program = programs[seed % programs.length]!;
    await explore(async () => {
      await using _check = leaks();
      await program();
    }, { seed, schedules: IS_SOAK ? 50 : 2 });
  }
});

Deno.test("`explore()` shrinks a schedule to the one departure that matters", async () => {
  const { schedule, message } = await failureOf(async () => {
    await Promise.all([mark(), mark(), mark()]);
    assertEquals(await Promise.race([mark("first"), mark("second")]), "first");
  });
  assertEquals(schedule, "0.0.1", message);
});

Deno.test("`explore()` waits for real I/O, has virtual time, and undoes its patches", async () => {
  const real = setTimeout;
  await explore(async () => {
    const startMs = Date.now();
    const startUptimeMs = performance.now();
    assertEquals(await Promise.race([mark(sleep(5)), delay(5_000).then(() => "late")]), undefined);
    await mark(delay(3_600_000));
    assertEquals(Date.now() - startMs, 3_600_000);
    assertEquals([new Date().getTime(), Date(), +new Date(5)], [Date.now(), `${new Date()}`, 5]);
    assertEquals(performance.now() - startUptimeMs, 3_600_000);
    const now = Reflect.get(globalThis, "Temporal")?.Now.instant().epochMilliseconds;
    assertEquals(now ?? Date.now(), Date.now());
  }, { patienceMs: 200 });
  await explore(() => sleep(10));
  assert(setTimeout === real);
});

ifAllowed.test("`explore()` reports an endless test and an unhandled rejection", async () => {
  const endless = () => new Promise(() => setInterval(() => {}, 10));
  assertEquals((await failureOf(endless, { maxSteps: 50 })).code, "too_long");
  const careless = () => (void Promise.reject(new Error("dropped")), delay(1));
  assertStringIncludes((await failureOf(careless)).message, "dropped");
});

Deno.test("`explore()` swaps timers of one delay, except those without any", async () => {
  const inOrder = (delayMs: number) => async () => {
    const order: number[] = [];
    await Promise.all([1, 2].map((n) => delay(delayMs).then(() => order.push(n))));
    assertEquals(order, [1, 2]);
  };
  assertEquals((await failureOf(inOrder(2))).schedule, "1");
  await explore(inOrder(0));
});

Deno.test("`explore()` warns if there was nothing to reorder", async () => {
  await sleep(1); // the warnings of other tests come first
  const warned = once(process, "warning");
  await explore(() => Promise.resolve());
  const [{ code, message }] = await warned;
  assertEquals(code, "GROUNDWORK_ONE_SCHEDULE");
  assertMatch(message, /explore_test\.\w+:\d+ found nothing to reorder/);
});
