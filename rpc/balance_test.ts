import { assert, assertEquals, assertThrows } from "@std/assert";
import { randomFractions } from "../_internal/testing/random.ts";
import { CircuitBreaker } from "./circuit_breaker.ts";
import { OutlierEjection } from "./outlier_ejection.ts";
import { backoffMs, RetryBudget } from "./retry.ts";
import {
  type BalancePolicy,
  type Candidate,
  consistentHash,
  leastLoaded,
  powerOfTwo,
  random,
  roundRobin,
  weighted,
  zoneAware,
} from "./mod.ts";

function candidates(...names: (string | Partial<Candidate["endpoint"]>)[]): Candidate[] {
  return names.map((name) => ({
    active: 0,
    endpoint: typeof name === "string" ? { url: name } : { url: "", ...name },
  }));
}

function count(policy: BalancePolicy, from: Candidate[], calls: number): Record<string, number> {
  const counts: Record<string, number> = {};
  for (let i = 0; i < calls; i++) {
    const { url } = policy(from, {}).endpoint;
    counts[url] = (counts[url] ?? 0) + 1;
  }
  return counts;
}

Deno.test("roundRobin() takes turns, random() gives each about the same", () => {
  const from = candidates("a", "b", "c");
  assertEquals(count(roundRobin(), from, 30), { a: 10, b: 10, c: 10 });
  for (const calls of Object.values(count(random(randomFractions(1)), from, 3_000))) {
    assert(calls > 900 && calls < 1_100, `${calls}`);
  }
});

Deno.test("weighted() mixes evenly, and leaves out a weight of 0", () => {
  const policy = weighted();
  const from = candidates({ url: "a", weight: 5 }, { url: "b", weight: 1 }, {
    url: "c",
    weight: 1,
  });
  const order = Array.from({ length: 7 }, () => policy(from, {}).endpoint.url).join("");
  assertEquals(order, "aabacaa");
  const drained = candidates({ url: "a", weight: 0 }, { url: "b" });
  assertEquals(count(weighted(), drained, 5), { b: 5 });
});

Deno.test("leastLoaded() and powerOfTwo() keep the load even", () => {
  for (const make of [leastLoaded, powerOfTwo]) {
    const policy = make(randomFractions(3));
    const from = candidates("a", "b", "c", "d").map((candidate) => ({ ...candidate }));
    for (let i = 0; i < 400; i++) (policy(from, {}) as { active: number }).active++;
    const loads = from.map(({ active }) => active);
    assert(Math.max(...loads) - Math.min(...loads) <= 4, `${make.name}: ${loads}`);
  }
  const uneven = [{ active: 3, endpoint: { url: "a", weight: 4 } }, {
    active: 1,
    endpoint: { url: "b" },
  }];
  assertEquals(leastLoaded()(uneven, {}).endpoint.url, "a");
  assertEquals(powerOfTwo()(candidates("only"), {}).endpoint.url, "only");
});

Deno.test("consistentHash() keeps keys where they are when an endpoint goes", () => {
  const policy = consistentHash();
  const all = candidates(
    "tcp://10.0.0.1:1",
    "tcp://10.0.0.2:1",
    "tcp://10.0.0.3:1",
    "tcp://10.0.0.4:1",
  );
  const keys = Array.from({ length: 4_000 }, (_, i) => `user-${i}`);
  const before = keys.map((key) => policy(all, { key }).endpoint.url);
  const counts = Map.groupBy(before, (url) => url);
  for (const [url, part] of counts) {
    assert(part.length > 850 && part.length < 1_150, `${url}: ${part.length}`);
  }
  const left = all.slice(1);
  const moved = keys.filter((key, i) => policy(left, { key }).endpoint.url !== before[i]);
  assertEquals(moved.length, counts.get("tcp://10.0.0.1:1")!.length);
});

Deno.test("zoneAware() stays near while enough is left there", () => {
  const from = candidates({ url: "a", zone: "x" }, { url: "b", zone: "y" }, {
    url: "c",
    zone: "x",
  });
  assertEquals(count(zoneAware("x", roundRobin()), from, 4), { a: 2, c: 2 });
  assertEquals(count(zoneAware("x", roundRobin(), 3), from, 3), { a: 1, b: 1, c: 1 });
  assertEquals(count(zoneAware("z", roundRobin()), from, 3), { a: 1, b: 1, c: 1 });
});

Deno.test("CircuitBreaker opens after failures in a row, and lets one call try", () => {
  let nowMs = 0;
  const breaker = new CircuitBreaker({ failures: 3, openMs: 100, now: () => nowMs });
  breaker.failed();
  breaker.failed();
  breaker.succeeded();
  breaker.failed();
  breaker.failed();
  assertEquals(breaker.state, "closed");
  breaker.failed();
  assertEquals([breaker.state, breaker.begin()], ["open", false]);
  nowMs = 100;
  assertEquals([breaker.state, breaker.begin(), breaker.begin()], ["half_open", true, false]);
  breaker.failed();
  assertEquals(breaker.state, "open");
  nowMs = 200;
  assertEquals(breaker.begin(), true);
  breaker.abandoned();
  assertEquals(breaker.begin(), true);
  breaker.succeeded();
  assertEquals([breaker.state, breaker.begin(), breaker.begin()], ["closed", true, true]);
  assertThrows(() => new CircuitBreaker({ failures: 0 }), RangeError);
});

Deno.test("OutlierEjection leaves out the one that fails more than the others, longer each time", () => {
  let nowMs = 0;
  const outliers = new OutlierEjection({
    intervalMs: 100,
    ejectionMs: 1_000,
    maxPart: 0.5,
    now: () => nowMs,
  });
  const round = (failing: string[]) => {
    for (const url of ["a", "b", "c", "d"]) {
      for (let i = 0; i < 20; i++) outliers.add(url, failing.includes(url));
    }
    nowMs += 100;
    outliers.add("a", failing.includes("a"));
  };
  round(["b"]);
  assertEquals(["a", "b"].map((url) => outliers.isEjected(url)), [false, true]);
  nowMs += 1_000;
  assertEquals(outliers.isEjected("b"), false);
  round(["b"]);
  nowMs += 1_500;
  assertEquals(outliers.isEjected("b"), true);
  nowMs += 1_000;
  // Where all fail, none is to blame.
  round(["a", "b", "c", "d"]);
  assertEquals(["a", "b", "c", "d"].some((url) => outliers.isEjected(url)), false);
  outliers.keep(new Set());
  assertEquals(outliers.isEjected("b"), false);
});

Deno.test("RetryBudget allows a part of the calls, and a few in any case", () => {
  let nowMs = 0;
  const budget = new RetryBudget({ ratio: 0.1, minPerSecond: 1, max: 5, now: () => nowMs });
  assertEquals([budget.withdraw(), budget.withdraw()], [true, false]);
  for (let i = 0; i < 21; i++) budget.deposit();
  assertEquals([budget.withdraw(), budget.withdraw(), budget.withdraw()], [true, true, false]);
  nowMs = 60_000;
  assertEquals(Array.from({ length: 6 }, () => budget.withdraw()), [
    true,
    true,
    true,
    true,
    true,
    false,
  ]);
});

Deno.test("backoffMs() doubles its bound up to the longest wait", () => {
  const options = { baseMs: 10, maxMs: 100, random: () => 0.5 };
  assertEquals([0, 1, 2, 3, 4, 1_000].map((attempt) => backoffMs(attempt, options)), [
    5,
    10,
    20,
    40,
    50,
    50,
  ]);
});
