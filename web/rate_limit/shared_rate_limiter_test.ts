import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  FixedWindow,
  RedisRateLimitStore,
  SharedMemoryRateLimitStore,
  SharedRateLimiter,
  SlidingLog,
} from "../mod.ts";
import { RATE_LIMITERS } from "./rate_limit.ts";

const { allocate } = SharedMemoryRateLimitStore;
const DAY_MS = 86_400_000;

Deno.test("`SharedRateLimiter` runs every algorithm, each with a state of its own", async () => {
  const store = new SharedMemoryRateLimitStore(allocate({ stateLength: 8 }));
  for (const [name, create] of RATE_LIMITERS) {
    const limit = create({ rate: 3, burst: 3, windowMs: DAY_MS });
    const [a, b] = [
      new SharedRateLimiter(limit, store),
      new SharedRateLimiter(limit, store, { prefix: "rate:" }),
    ];
    const allowed = await Promise.all([a, b, a, b, a, b].map((each) => each.allow("key")));
    assertEquals(allowed.filter(Boolean).length, limit.algorithm.limit, name);
    await a.reset("key");
    await a.wait("key");
    assertEquals((await b.status("key")).remaining, limit.algorithm.limit - 1, name);
  }
});

Deno.test("`SharedMemoryRateLimitStore` displaces what expires first, and names its limit", async () => {
  const store = new SharedMemoryRateLimitStore(allocate({ maxKeys: 16 }));
  const daily = new SharedRateLimiter(new FixedWindow(1, DAY_MS), store);
  const brief = new SharedRateLimiter(new FixedWindow(1, 60_000), store);
  await daily.allow("key");
  for (let i = 0; i < 100; i++) assert(await brief.allow(`${i}`));
  const log = new SharedRateLimiter(new SlidingLog(5, DAY_MS), store);
  await assertRejects(() => log.allow("key", 5), RangeError, "stateLength");
  assertEquals(await daily.allow("key"), false);
});

ifAllowed.test("Threads that share a buffer are allowed exactly the limit", async () => {
  const url = new URL("../testdata/rate_limit_worker.ts", import.meta.url);
  const workers = [1, 2].map(() => new Worker(url, { type: "module" }));
  const replies = () =>
    Promise.all(
      workers.map((worker) => new Promise<MessageEvent>((done) => worker.onmessage = done)),
    );
  await replies();
  const buffer = allocate();
  for (const worker of workers) worker.postMessage({ buffer, limit: 20_000 });
  assertEquals((await replies()).reduce((sum, { data }) => sum + data, 0), 20_000);
  for (const worker of workers) worker.terminate();
});

Deno.test("`SharedRateLimiter` refuses equal numbers without a prefix on one store or client", () => {
  const buffer = allocate();
  const client = { command: () => Promise.resolve(null) };
  const own = { update() {} };
  const stores = [
    () => new SharedMemoryRateLimitStore(buffer),
    () => new RedisRateLimitStore(client),
    () => own,
  ];
  for (const store of stores) {
    const make = (limit: number, options = {}) =>
      new SharedRateLimiter(new FixedWindow(limit, DAY_MS), store(), options);
    make(1);
    make(2);
    make(1, { prefix: "login:" });
    make(1, { prefix: "rate:" });
    assertThrows(() => make(1), TypeError, '{ prefix: "rate:" }');
  }
});
