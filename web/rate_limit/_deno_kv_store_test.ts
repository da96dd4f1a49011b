// @ts-nocheck: tests need no type annotations
// Needs Deno: it opens Deno KV.
import { assert, assertEquals, assertThrows } from "@std/assert";
import { DenoKvTable } from "../../_internal/deno_kv/table.ts";
import { decodeState, encodeState, maxLogLimit } from "./_state_bytes.ts";
import { FixedWindow, SharedRateLimiter, SlidingLog } from "./mod.ts";

const DAY_MS = 86_400_000;

Deno.test("a `SlidingLog` of 50,000 a day reaches its limit in Deno KV (Deno)", async () => {
  using kv = await Deno.openKv(":memory:");
  const limiter = new SharedRateLimiter(new SlidingLog(50_000, DAY_MS), kv);
  for (let count = 0; count < 5; count++) assert(await limiter.allow("k", 10_000));
  assertEquals(await limiter.allow("k"), false);

  const tooLong = () => new SharedRateLimiter(new SlidingLog(100_000, DAY_MS), kv);
  assertThrows(tooLong, RangeError, "Use a SlidingWindow");
});

Deno.test("the longest log that is accepted fits, and comes back as it was", () => {
  const windowUs = 60_000_000;
  const nowUs = 1_800_000_000_000_000;
  const length = 2 * maxLogLimit(windowUs, 10_000);
  const times = Array.from({ length }, (_, index) => nowUs - (length - index) * windowUs);
  const state = [nowUs, 2, ...times];

  assert(encodeState(state).length <= 10_000);
  assertEquals(decodeState(encodeState(state)), state);
  assertThrows(() => decodeState(Uint8Array.of(3, 0)), TypeError, "another program or version");
});

Deno.test("a long log that was stored as JSON is read (Deno)", async () => {
  using kv = await Deno.openKv(":memory:");
  const limit = new SlidingLog(2_001, DAY_MS);
  const nowUs = Date.now() * 1_000;
  const stored = new TextEncoder().encode(JSON.stringify([nowUs, 2, ...Array(2_000).fill(nowUs)]));
  await new DenoKvTable(kv, "rate").write(`rate:${limit.algorithm.id}:k`, stored);

  const limiter = new SharedRateLimiter(limit, kv);
  assertEquals([await limiter.allow("k"), await limiter.allow("k")], [true, false]);
});

Deno.test("a far replica gets its turn while a near one keeps writing (Deno)", async () => {
  using kv = await Deno.openKv(":memory:");
  const limit = new FixedWindow(1_000, DAY_MS);
  const near = new SharedRateLimiter(limit, kv);
  const nearCalls = [];

  // During each of the far replica's reads, the near one writes, unless it is made to wait.
  const distant = {
    enqueue() {},
    atomic: () => kv.atomic(),
    async getMany(keys) {
      const entries = await kv.getMany(keys);
      const [turn] = await Array.fromAsync(kv.list({ prefix: ["groundwork", "rate_turn"] }));
      nearCalls.push(near.allow("k"));
      if (turn === undefined) await nearCalls.at(-1);
      return entries;
    },
  };

  assert(await new SharedRateLimiter(limit, distant).allow("k"));
  assertEquals(await Promise.all(nearCalls), nearCalls.map(() => true));
  assertEquals((await near.status("k")).remaining, 1_000 - 1 - nearCalls.length);
});
