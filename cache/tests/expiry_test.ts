// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { LruCache } from "../mod.ts";

const KEYS = ["a", "b", "c", 1, 2, NaN, {}, {}];
/** From below a tick of the finest timer wheel to beyond the last wheel. */
const DURATIONS_MS = [0, 0.5, 30, 64, 100, 5_000, 300_000, 2e7, 2e9];

Deno.test("`LruCache` stores without options as it does with them, and serves nothing expired (seeded)", () => {
  for (const seed of drawSeeds(200)) {
    const random = new Random(seed);
    let nowMs = 0;
    const options = {
      maxEntries: random.pick([1, 3, 6]),
      ttlMs: random.pick([...DURATIONS_MS, Infinity]),
      staleIfErrorMs: random.pick([0, 200]),
      renewOnUse: random.chance(0.3),
      now: () => nowMs,
    };
    const subject = new LruCache(options);
    // A listener keeps a cache on its general path.
    const judge = new LruCache({ ...options, onEvict: () => {} });
    const written = new Map();

    for (let step = 0; step < 200; step++) {
      const message = `step ${step} of seed ${seed}`;
      const key = random.pick(KEYS);
      const both = (method, ...args) => {
        const result = subject[method](...args);
        assertEquals(result, judge[method](...args), message);
        return result;
      };
      const set = (given) => {
        const { ttlMs } = given ?? options;
        written.set(key, { value: step, ttlMs, endMs: nowMs + ttlMs });
        both("set", key, step, given);
      };
      const get = () => {
        const value = both("get", key);
        if (value === undefined) return;
        const entry = written.get(key);
        assert(value === entry.value && nowMs < entry.endMs, message);
        if (options.renewOnUse) entry.endMs = nowMs + entry.ttlMs;
      };

      random.pick([
        ...Array(5).fill(set),
        ...Array(4).fill(get),
        () => set({ ttlMs: random.pick([...DURATIONS_MS, Infinity]) }),
        () => both("delete", key),
        () => both("remainingMs", key),
        () => nowMs += random.pick(DURATIONS_MS),
        () => {
          both("sweep");
          assertEquals(subject.size, [...subject.keys()].length, message);
        },
      ])();
      assertEquals([[...subject], subject.stats()], [[...judge], judge.stats()], message);
    }
  }
});

Deno.test("`onEvict` hears of entries that expire together, the last written first", () => {
  let nowMs = 0;
  const expired = [];
  const onEvict = (key, _, reason) => reason === "expired" && expired.push(key);
  const cache = new LruCache({ maxEntries: 9, ttlMs: 500, now: () => nowMs, onEvict });

  for (const key of "aba") cache.set(key, 1);
  nowMs = 9_000;
  cache.sweep();
  assertEquals(expired, ["a", "b"]);
});
