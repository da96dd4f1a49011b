// @ts-nocheck: tests need no type annotations
/** A cache in the process, beside lru-cache. */
import { LRUCache } from "npm:lru-cache@11.5.3";
import { LruCache } from "../../../cache/mod.ts";
import type { Case } from "../case.ts";

const peer = "lru-cache";

/** Makes a case of a program that has the same spelling for both caches, with room for two entries. */
function alike(task, program, result, difference): Case {
  const theirs = () => program(new LRUCache({ max: 2 }));
  const ours = () => program(new LruCache({ maxEntries: 2 }));
  return { task, peer, theirs, ours, result, difference };
}

/** A manual clock, with the options that make each cache read it. lru-cache takes the time 0 for no TTL. */
function createClock() {
  const clock = { nowMs: 1 };
  const now = () => clock.nowMs;
  return Object.assign(clock, { theirs: { perf: { now }, ttlResolution: 0 }, ours: { now } });
}

function fill(cache, ...keys) {
  for (const key of keys) cache.set(key, key.toUpperCase());
  return cache;
}

/** Reads the key "a" after each of some waits. */
function readAfter(cache, clock, ...waitsMs) {
  return waitsMs.map((waitMs) => {
    clock.nowMs += waitMs;
    return cache.get("a");
  });
}

const findNothing = () => Promise.resolve(undefined);
const fail = () => Promise.reject(new Error("The source is down"));

export const cases: Case[] = [
  alike("Evict the least recently used entry", (cache) => {
    fill(cache, "a", "b").get("a");
    return [...fill(cache, "c")];
  }, [["c", "C"], ["a", "A"]]),
  alike("Look at an entry without using it", (cache) => {
    fill(cache, "a", "b");
    return { value: cache.peek("a"), has: cache.has("a"), keys: [...fill(cache, "c").keys()] };
  }, { value: "A", has: true, keys: ["c", "b"] }),
  alike("Delete entries while iterating", (cache) => {
    for (const key of fill(cache, "a", "b").keys()) cache.delete(key);
    return cache.size;
  }, 0),
  alike("Use an object as a key, and cache `null`", (cache) => {
    const key = {};
    cache.set(key, null);
    return [cache.get(key), cache.get({})];
  }, [null, undefined]),
  alike("Change a cached object in place", (cache) => {
    cache.set("a", [2, 1]);
    cache.get("a").sort();
    return cache.get("a");
  }, [1, 2]),
  alike(
    "Set a key to `undefined`",
    (cache) => {
      fill(cache, "a").set("a", undefined);
      return { value: cache.get("a"), has: cache.has("a") };
    },
    { value: undefined, has: false },
    {
      kind: "harmless",
      reason:
        "`undefined` is stored like any value, as in a `Map`. To remove the entry, call `delete()`.",
      result: { value: undefined, has: true },
    },
  ),
  {
    task: "Chain calls of `set()`",
    peer,
    theirs: () => new LRUCache({ max: 2 }).set("a", 1).set("b", 2).size,
    result: 2,
    difference: {
      kind: "missing",
      reason:
        "`set()` returns whether it stored the entry, since one can be too large. Write one statement for each call.",
    },
  },
  {
    task: "Limit the total size",
    peer,
    theirs: () => [
      ...fill(
        new LRUCache({
          maxSize: 4,
          sizeCalculation: (text) => text.length,
        }),
        "aa",
        "bbb",
        "large",
      ).keys(),
    ],
    ours: () => [
      ...fill(new LruCache({ maxBytes: 4, sizeOf: (text) => text.length }), "aa", "bbb", "large")
        .keys(),
    ],
    result: ["bbb"],
  },
  {
    task: "Bound a cache by its TTL alone",
    peer,
    theirs() {
      const cache = fill(new LRUCache({ ttl: 60_000, ttlAutopurge: true }), "a");
      const value = cache.get("a");
      cache.clear();
      return value;
    },
    ours() {
      using cache = fill(new LruCache({ ttlMs: 60_000, sweepIntervalMs: 60_000 }), "a");
      return cache.get("a");
    },
    result: "A",
  },
  {
    task: "Give one entry its own TTL",
    peer,
    theirs(clock = createClock()) {
      const cache = new LRUCache({ max: 2, ttl: 10, ...clock.theirs });
      cache.set("a", "A", { ttl: 100 });
      return [cache.getRemainingTTL("a"), ...readAfter(cache, clock, 60, 60)];
    },
    ours(clock = createClock()) {
      const cache = new LruCache({ maxEntries: 2, ttlMs: 10, ...clock.ours });
      cache.set("a", "A", { ttlMs: 100 });
      return [cache.remainingMs("a"), ...readAfter(cache, clock, 60, 60)];
    },
    result: [100, "A", undefined],
  },
  {
    task: "Restart the TTL at each hit",
    peer,
    theirs(clock = createClock()) {
      const cache = new LRUCache({ max: 2, ttl: 100, updateAgeOnGet: true, ...clock.theirs });
      return readAfter(fill(cache, "a"), clock, 60, 60, 101);
    },
    ours(clock = createClock()) {
      const cache = new LruCache({ maxEntries: 2, ttlMs: 100, renewOnUse: true, ...clock.ours });
      return readAfter(fill(cache, "a"), clock, 60, 60, 101);
    },
    result: ["A", "A", undefined],
  },
  {
    task: "Pass a TTL of 0 for an entry that never expires",
    peer,
    theirs() {
      const cache = new LRUCache({ max: 2, ttl: 100 });
      cache.set("a", "A", { ttl: 0 });
      return cache.has("a");
    },
    ours() {
      const cache = new LruCache({ maxEntries: 2, ttlMs: 100 });
      cache.set("a", "A", { ttlMs: 0 });
      return cache.has("a");
    },
    result: true,
    difference: {
      kind: "harmless",
      reason: "With `ttlMs: 0` the entry expires at once. Write `ttlMs: Infinity` to keep it.",
      result: false,
    },
  },
  {
    task: "Pass an optional setting that is `undefined`",
    peer,
    theirs: () => fill(new LRUCache({ max: 2, ttl: undefined }), "a").get("a"),
    ours: () => fill(new LruCache({ maxEntries: 2, ttlMs: undefined }), "a").get("a"),
    result: "A",
  },
  {
    task: "Release what leaves the cache",
    peer,
    theirs(released = []) {
      fill(new LRUCache({ max: 1, dispose: (value) => released.push(value) }), "a", "b").clear();
      return released;
    },
    ours(released = []) {
      fill(new LruCache({ maxEntries: 1, onEvict: (_, value) => released.push(value) }), "a", "b")
        .clear();
      return released;
    },
    result: ["A", "B"],
  },
  {
    task: "Share one load among concurrent callers",
    peer,
    theirs(loads = 0) {
      const cache = new LRUCache({ max: 2, fetchMethod: () => Promise.resolve(++loads) });
      return Promise.all([cache.fetch("a"), cache.fetch("a")]);
    },
    ours(loads = 0) {
      const cache = new LruCache({ maxEntries: 2 });
      const load = () => Promise.resolve(++loads);
      return Promise.all([cache.getOrLoad("a", load), cache.getOrLoad("a", load)]);
    },
    result: [1, 1],
  },
  {
    task: "Load a row that does not exist",
    peer,
    theirs: async () => [await new LRUCache({ max: 2, fetchMethod: findNothing }).fetch("a")],
    ours: async () => [await new LruCache({ maxEntries: 2 }).getOrLoad("a", findNothing)],
    result: [undefined],
  },
  {
    task: "Serve a stale value while reloading",
    peer,
    theirs(clock = createClock()) {
      const options = {
        max: 2,
        ttl: 10,
        allowStale: true,
        fetchMethod: () => Promise.resolve("new"),
      };
      const cache = fill(new LRUCache({ ...options, ...clock.theirs }), "a");
      clock.nowMs += 20;
      return cache.fetch("a");
    },
    ours(clock = createClock()) {
      const options = { maxEntries: 2, ttlMs: 10, staleWhileRevalidateMs: Infinity };
      const cache = fill(new LruCache({ ...options, ...clock.ours }), "a");
      clock.nowMs += 20;
      return cache.getOrLoad("a", () => Promise.resolve("new"));
    },
    result: "A",
  },
  {
    task: "Serve a stale value if the load fails",
    peer,
    theirs(clock = createClock()) {
      const options = { max: 2, ttl: 10, allowStaleOnFetchRejection: true, fetchMethod: fail };
      const cache = fill(new LRUCache({ ...options, ...clock.theirs }), "a");
      clock.nowMs += 20;
      return cache.fetch("a");
    },
    ours(clock = createClock()) {
      const options = { maxEntries: 2, ttlMs: 10, staleIfErrorMs: 1_000 };
      const cache = fill(new LruCache({ ...options, ...clock.ours }), "a");
      clock.nowMs += 20;
      return cache.getOrLoad("a", fail);
    },
    result: "A",
  },
  {
    task: "Let the loader choose the TTL",
    peer,
    async theirs(clock = createClock()) {
      function fetchMethod(_key, _stale, { options }) {
        options.ttl = 50;
        return Promise.resolve("token");
      }
      const cache = new LRUCache({ max: 2, ttl: 10, fetchMethod, ...clock.theirs });
      await cache.fetch("a");
      return cache.getRemainingTTL("a");
    },
    async ours(clock = createClock()) {
      const cache = new LruCache({ maxEntries: 2, ttlMs: 10, ...clock.ours });
      await cache.getOrLoad("a", () => ({ expiresInMs: 50 }), {
        ttlMs: (token) => token.expiresInMs,
      });
      return cache.remainingMs("a");
    },
    result: 50,
  },
  {
    task: "Dump a cache and load it again",
    peer,
    theirs() {
      const copy = new LRUCache({ max: 2 });
      copy.load(fill(new LRUCache({ max: 2 }), "a").dump());
      return copy.get("a");
    },
    result: "A",
    difference: {
      kind: "missing",
      reason: "There is no `dump()` or `load()`. Copy the entries with their `remainingMs()`.",
    },
  },
];
