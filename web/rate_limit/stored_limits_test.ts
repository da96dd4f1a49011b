// @ts-nocheck: tests need no type annotations
// Needs Deno: it opens Deno KV.
/** The states of rate limits that releases have left in Deno KV. */
import { assert, assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  factsOf,
  newFixture,
  recordFixtures,
  saveFixture,
} from "../../_internal/testing/store/fixtures.ts";
import {
  FixedWindow,
  Gcra,
  SharedRateLimiter,
  SlidingLog,
  SlidingWindow,
  TokenBucket,
} from "./mod.ts";

const FIXTURES = {
  folder: new URL("../testdata/folders/rate_limits/", import.meta.url),
  format: 2,
};
const START_MS = Date.parse("2025-03-01T00:00Z");
const DAY_MS = 86_400_000;
const DAILY = { limit: 10, windowMs: DAY_MS };
const STEADY = { rate: 10, periodMs: DAY_MS, burst: 10 };
/** Each limit is taken from twice: at the start, and this much later. */
const GAP_MS = 1_000;

/** Each has three units left after both takes. Only a log of over 1,000 times has format 2. */
const LIMITS = [
  { name: "a long log", limit: new SlidingLog({ ...DAILY, limit: 1_203 }), costs: [700, 500] },
  { name: "a short log", limit: new SlidingLog(DAILY), costs: [4, 3] },
  { name: "a fixed window", limit: new FixedWindow(DAILY), costs: [4, 3] },
  { name: "a sliding window", limit: new SlidingWindow(DAILY), costs: [4, 3] },
  { name: "a token bucket", limit: new TokenBucket(STEADY), costs: [4, 3] },
  { name: "a GCRA", limit: new Gcra(STEADY), costs: [4, 3] },
];

const share = ({ name, limit }, kv) => new SharedRateLimiter(limit, kv, { prefix: `${name}:` });

recordFixtures("rate limits", async () => {
  let nowMs = START_MS;
  using _now = stub(Date, "now", () => nowMs);
  using kv = await Deno.openKv(":memory:");
  for (const take of [0, 1]) {
    nowMs = START_MS + take * GAP_MS;
    for (const item of LIMITS) assert(await share(item, kv).allow("ada", item.costs[take]));
  }

  const entries = await Array.fromAsync(
    kv.list({ prefix: [] }),
    ({ key, value }) => ({ key, base64: Buffer.from(value).toString("base64") }),
  );
  saveFixture(newFixture(FIXTURES), {}, entries);
});

ifAllowed.test("stored rate limits in Deno KV keep their quotas and their times (Deno)", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    let nowMs = START_MS + GAP_MS;
    using _now = stub(Date, "now", () => nowMs);
    using kv = await Deno.openKv(":memory:");
    for (const { key, base64 } of factsOf(fixture)) {
      await kv.set(key, new Uint8Array(Buffer.from(base64, "base64")));
    }

    for (const item of LIMITS) {
      const limiter = share(item, kv);
      assertEquals((await limiter.status("ada")).remaining, 3, item.name);
      assertEquals(await limiter.allow("ada", 3), true, item.name);
      assertEquals(await limiter.allow("ada"), false, item.name);
    }

    // Only the first take has left the window of the logs.
    nowMs = START_MS + DAY_MS + GAP_MS / 2;
    for (const item of LIMITS.filter(({ limit }) => limit instanceof SlidingLog)) {
      assertEquals((await share(item, kv).status("ada")).remaining, item.costs[0], item.name);
    }
  }));
