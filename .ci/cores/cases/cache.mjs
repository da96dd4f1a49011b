import * as caches from "@groundwork/std/cache";

const { HashRing, LruCache } = caches;
const POLICIES = Object.keys(caches).filter((name) =>
  caches[name].prototype instanceof caches.BoundedCache
);

export const CACHE_CASES = [
  ...POLICIES.map((name) => ({
    name: `${name} keeps its bound`,
    run() {
      const cache = new caches[name]({ maxEntries: 10 });
      for (let index = 0; index < 100; index++) cache.set(`key ${index}`, index);
      return [cache.size, cache.get("key 99")];
    },
    is: [10, 99],
  })),
  {
    name: "an entry expires by the host's clock",
    async run() {
      const cache = new LruCache({ maxEntries: 2, ttlMs: 600_000 });
      cache.set("short", 1, { ttlMs: 1 });
      cache.set("long", 2);
      await new Promise((resolve) => setTimeout(resolve, 20));
      return [cache.has("short"), cache.has("long")];
    },
    is: [false, true],
  },
  {
    name: "callers share one load",
    run() {
      const cache = new LruCache({ maxEntries: 2 });
      let loads = 0;
      return Promise.all([1, 2].map(() => cache.getOrLoad("a", () => Promise.resolve(++loads))));
    },
    is: [1, 1],
  },
  {
    name: "a ring gives a key the same owner on each host",
    run() {
      const ring = new HashRing();
      for (const peer of "abc") ring.add(peer);
      return [..."0123456789é😀"].map((key) => ring.get(key)).join("");
    },
    is: "accbbccacbac",
  },
];
