import { assertEquals, assertThrows } from "@std/assert";
import { FixedWindow, Gcra, LeakyBucket, SlidingLog, SlidingWindow, TokenBucket } from "./mod.ts";

Deno.test("A limiter takes its numbers by name", () => {
  const clock = { now: () => 0 };
  const steady = { ...clock, periodMs: 50 };
  const pairs = [
    [new TokenBucket({ rate: 9, burst: 2, ...steady }), new TokenBucket(9, 2, steady)],
    [new Gcra({ rate: 9, burst: 2, ...steady }), new Gcra(9, 2, steady)],
    [new LeakyBucket({ rate: 9, capacity: 2, ...steady }), new LeakyBucket(9, 2, steady)],
    [new FixedWindow({ limit: 2, windowMs: 9, ...clock }), new FixedWindow(2, 9, clock)],
    [new SlidingWindow({ limit: 2, windowMs: 9, ...clock }), new SlidingWindow(2, 9, clock)],
    [new SlidingLog({ limit: 2, windowMs: 9, ...clock }), new SlidingLog(2, 9, clock)],
  ] as const;
  for (const [named, positional] of pairs) {
    assertEquals(named.algorithm.id, positional.algorithm.id);
    assertEquals([1, 2, 3].map(() => named.allow("ada")), [true, true, false]);
  }
  assertEquals(new LeakyBucket({ rate: 9 }).algorithm.limit, 1);
});

Deno.test("A limiter refuses missing names and a mix of both forms", () => {
  assertThrows(() => new TokenBucket({ rate: 1 } as never), Error, "burst");
  assertThrows(() => new SlidingLog({ limit: 1 } as never), Error, "windowMs");
  assertThrows(() => new LeakyBucket({ rate: 1, capacty: 1 } as never), Error, "capacty");
  assertThrows(() => new LeakyBucket({ rate: 1 } as never, 5), TypeError, "one object");
});
