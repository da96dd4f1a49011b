import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import {
  App,
  FixedWindow,
  LeakyBucket,
  OverloadError,
  rateLimit,
  SharedRateLimiter,
  SlidingLog,
  SlidingWindow,
  TokenBucket,
} from "../mod.ts";
import { RATE_LIMITERS, type RateSetting } from "./rate_limit.ts";

/** One key by the textbook definition, in BigInt microseconds. */
interface Model {
  available(now: bigint): bigint;
  take(now: bigint, cost: bigint): void;
}

function bucketModel(rate: bigint, burst: bigint, period: bigint): Model {
  let [tokens, at] = [burst * period, 0n];
  const tokensAt = (now: bigint) => {
    const filled = tokens + (now - at) * rate;
    return filled < burst * period ? filled : burst * period;
  };
  return {
    available: (now) => tokensAt(now) / period,
    take: (now, cost) => void ([tokens, at] = [tokensAt(now) - cost * period, now]),
  };
}

function windowModel(name: string, limit: bigint, window: bigint): Model {
  let taken: { at: bigint; cost: bigint }[] = [];
  let opened = -window;
  /** How much of a unit taken at `at` still counts, in parts of `window`. */
  const weight = (at: bigint, now: bigint): bigint => {
    if (name === "sliding-log") return now - at < window ? window : 0n;
    if (name === "fixed-window") return at >= opened && now < opened + window ? window : 0n;
    return [window, window - now % window][Number(now / window - at / window)] ?? 0n;
  };
  return {
    available: (now) =>
      taken.reduce((left, { at, cost }) => left - cost * weight(at, now), limit * window) / window,
    take(now, cost) {
      if (now >= opened + window) opened = now;
      taken = [...taken.filter(({ at }) => weight(at, now) > 0n), { at: now, cost }];
    },
  };
}

function modelOf(name: string, { rate, burst, windowMs }: RateSetting): Model {
  const window = BigInt(windowMs * 1_000);
  if (/window|log/.test(name)) return windowModel(name, BigInt(rate), window);
  return bucketModel(BigInt(rate), name === "leaky-bucket" ? 1n : BigInt(burst), window);
}

function compareWithModel(name: string, seed: number, events: number): void {
  const pick = randomIntegers(seed);
  const scale = name !== "sliding-log" && pick(4) === 0 ? 100_003 : 1;
  const windowMs = [1, 7, 1_000, 3_001, 86_400_000][pick(5)]!;
  const setting = { rate: (1 + pick(13)) * scale, burst: 1 + pick(9), windowMs };
  let nowUs = pick(1e9);
  const limiter = RATE_LIMITERS.get(name)!(setting, { now: () => nowUs / 1_000 });
  const { limit, windowUs } = limiter.algorithm;
  const models = [0, 1, 2].map(() => modelOf(name, setting));
  for (let event = 0; event < events; event++) {
    const where = `seed ${seed}, event ${event}`;
    const [key, cost] = [pick(3), 1 + pick(pick(3) === 0 || limit > 100 ? limit : 1)];
    const availableIn = (us: number) => Number(models[key]!.available(BigInt(nowUs + us)));
    const isEarliest = (ms: number, units: number, us = Math.round(ms * 1_000)) =>
      availableIn(us) >= units && (us === 0 || availableIn(us - 1) < units);
    const expected = availableIn(0) >= cost;
    if (expected) models[key]!.take(BigInt(nowUs), BigInt(cost));
    const decision = pick(2) === 0 ? limiter.take(`${key}`, cost) : undefined;
    assertEquals(decision?.allowed ?? limiter.allow(`${key}`, cost), expected, where);
    const { remaining, resetInMs } = decision ?? limiter.status(`${key}`);
    assertEquals(remaining, availableIn(0), where);
    assert(isEarliest(resetInMs, limit), where);
    if (decision && !expected) assert(isEarliest(decision.retryAfterMs, cost), where);
    const edgeUs = Math.max(0, Math.round((decision?.retryAfterMs ?? 0) * 1_000) - pick(2));
    const stepUs = Math.floor(windowUs * pick(1_000) / (pick(20) === 0 ? 200 : 9_000));
    nowUs += [0, edgeUs, stepUs][pick(3)]!;
  }
}

for (const name of RATE_LIMITERS.keys()) {
  Deno.test(`${name} equals a BigInt model (seeded)`, () => {
    for (const seed of drawSeeds(40, { first: 0 })) compareWithModel(name, seed, 500);
  });
}

Deno.test("Sliding limiters allow no second burst at a window's edge", () => {
  for (const Limiter of [SlidingWindow, SlidingLog]) {
    let nowMs = 999;
    const limiter = new Limiter(10, 1_000, { now: () => nowMs });
    assert(limiter.allow("a", 10));
    nowMs = 1_001;
    assertEquals(limiter.allow("a"), false);
  }
});

Deno.test("`TokenBucket` takes fractional rates, and gains nothing from a clock that goes back", () => {
  let nowMs = 0;
  const limiter = new TokenBucket(1 / 60, 1, { now: () => nowMs });
  assertEquals(limiter.take("a").resetInMs, 60_000);
  for (nowMs of [-60_000, 0]) assertEquals(limiter.take("a").retryAfterMs, 60_000);
  limiter.reset("a");
  assert(limiter.allow("a"));
});

Deno.test("Limiters evict idle keys, and keep a busy one at `maxKeys`", () => {
  let nowMs = 0;
  const limiter = new TokenBucket(1, 1, { now: () => nowMs, maxKeys: 100 });
  for (let i = 0; i < 1_000; i++) {
    assertEquals([limiter.allow(`${i}`), limiter.allow("busy")], [true, i === 0]);
    assert(limiter.size <= 100);
  }
  nowMs = 10_000;
  limiter.allow("new");
  limiter.status("only read");
  assertEquals(limiter.size, 1);
});

Deno.test("Limiters refuse numbers that would switch them off", () => {
  for (const rate of [NaN, 0, -1, Infinity, 5e-324, "1" as never]) {
    assertThrows(() => new TokenBucket(rate, 1), RangeError);
    assertThrows(() => new FixedWindow(rate, 1), RangeError);
    assertThrows(() => new TokenBucket(1, 5).allow("a", rate), RangeError);
  }
  assertThrows(() => new TokenBucket(1, 5).allow({} as never), TypeError);
  assertThrows(() => rateLimit({ limit: 5 } as never), TypeError);
});

Deno.test("`wait()` serves in order, and an aborted waiter takes nothing", async () => {
  using time = new FakeTime(0);
  const limiter = new LeakyBucket(10, 1, { now: () => Date.now(), maxWaiting: 5 });
  const abort = new AbortController();
  const results = [undefined, abort.signal, undefined, abort.signal, undefined].map((signal) =>
    limiter.wait("a", { signal }).then(() => Date.now(), (reason) => reason)
  );
  await assertRejects(() => limiter.wait("a"), OverloadError, "full");
  await time.tickAsync(50);
  abort.abort("gone");
  for (let step = 0; step < 4; step++) await time.tickAsync(50);
  assertEquals(await Promise.all(results), [0, "gone", 100, "gone", 200]);
});

Deno.test("`rateLimit()` states each policy, and rounds `Retry-After` up", async () => {
  const now = () => 0;
  const app = new App().use(
    rateLimit(new FixedWindow(100, 60_000, { now }), { name: "minute" }),
    rateLimit(new TokenBucket(10, 5, { now }), { cost: () => 3 }),
  ).get("/", (c) => c.text("ok"));
  assertEquals((await app.request("/")).headers.get("retry-after"), null);
  const response = await app.request("/");
  assertEquals([response.status, await response.text()], [429, "Rate limit exceeded"]);
  assertEquals(
    ["retry-after", "ratelimit", "ratelimit-policy"].map((name) => response.headers.get(name)),
    ["1", '"minute";r=98;t=60, "default";r=2;t=1', '"minute";q=100;w=60, "default";q=10;w=1'],
  );
});

Deno.test("`rateLimit()` counts by address, IPv6 by network, where `key` gives none", async () => {
  const app = new App().use(
    rateLimit(new FixedWindow(1, 1, { now: () => 0 }), { key: () => null }),
  );
  const expected = {
    "2001:db8::1": 404,
    "2001:db8::2": 429,
    "2001:db8:0:1::1": 404,
    "::ffff:192.0.2.1": 404,
    "::ffff:192.0.2.2": 404,
    "192.0.2.2": 429,
  };
  for (const [hostname, status] of Object.entries(expected)) {
    const remoteAddr = { transport: "tcp", hostname, port: status } as const;
    assertEquals(
      (await app.fetch(new Request("http://x/"), { remoteAddr })).status,
      status,
      hostname,
    );
  }
});

Deno.test("`rateLimit()` fails closed unless `allowOnError` says otherwise", async () => {
  const limiter = new SharedRateLimiter(new TokenBucket(1, 1), {
    update: () => Promise.reject("down"),
  });
  const statusWith = async (options: object) =>
    (await new App({ logError() {} }).use(rateLimit(limiter, options)).request("/")).status;
  assertEquals(await statusWith({}), 500);
  assertEquals(await statusWith({ allowOnError: () => true }), 404);
  assertEquals(await statusWith({ allowOnError: () => true, cost: () => 2 }), 500);
});
