// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { assertEquals } from "@std/assert";
import { Random } from "../../../_internal/random.ts";
import { acrossReleases, releaseOf } from "./releases.ts";

const both = (result) => ({ now: result, "0.5.0": result });

/** Returns a store that has a method of every name, as the client of a remote service has. */
function proxyOf(map, traps) {
  const get = (_, name) => (...args) => Promise.resolve(map[name]?.(...args));
  return new Proxy({}, { get, ...traps });
}

acrossReleases("`TieredCache` takes a proxy as its store", both([["a", 1]]), async (release) => {
  const { LruCache, TieredCache } = await release.load("cache");
  const map = new Map();
  await new TieredCache(new LruCache({ maxEntries: 2 }), proxyOf(map)).set("a", 1);
  return [...map];
});

acrossReleases("`session()` takes a proxy as its store", both([1, 1]), async (release) => {
  const { App, session } = await release.load("web");
  const sizes = [];
  for (const traps of [{}, { has: (_, name) => name !== "getOrLoad" }]) {
    const map = new Map();
    const app = new App().use(session({ store: proxyOf(map, traps) })).get("/", (c) => {
      c.get("session").set("user", "ada");
      return c.text("In");
    });
    await app.request("/");
    sizes.push(map.size);
  }
  return sizes;
});

acrossReleases(
  "`SharedRateLimiter` takes a proxy as its store",
  both(["update"]),
  async (release) => {
    const { SharedRateLimiter, TokenBucket } = await release.load("web");
    const called = [];
    const store = new Proxy({}, {
      get: (_, name) => (_key, change) => {
        called.push(name);
        return Promise.resolve(change(undefined, 0)).then(() => {});
      },
    });
    await new SharedRateLimiter(new TokenBucket({ rate: 1, burst: 1 }), store).take("a");
    return called;
  },
);

acrossReleases(
  "`onEvict` hears of entries that expire together, the last written first",
  both(["a", "b"]),
  async (release) => {
    const { LruCache } = await release.load("cache");
    let nowMs = 0;
    const expired = [];
    const onEvict = (key, _, reason) => reason === "expired" && expired.push(key);
    const cache = new LruCache({ maxEntries: 9, ttlMs: 500, now: () => nowMs, onEvict });

    for (const key of "aba") cache.set(key, 1);
    nowMs = 9_000;
    cache.sweep();
    return expired;
  },
);

/** TTLs within a tick of the timer wheel, and on both sides of the reach of its finest wheel. */
const TTLS_MS = [10, 500, 4_090, 4_100, 262_100, 262_200, Infinity];

async function evictionsOf(release, seed) {
  const { LruCache } = await release.load("cache");
  const random = new Random(seed);
  let nowMs = 0;
  const events = [];
  const cache = new LruCache({
    maxEntries: 6,
    ttlMs: random.pick(TTLS_MS),
    renewOnUse: random.chance(0.5),
    now: () => nowMs,
    onEvict: (...event) => events.push(event.join()),
  });

  for (let step = 0; step < 300; step++) {
    const key = random.pick([..."abcdefgh"]);
    nowMs += random.chance(0.05) ? random.pick([600, 5_000, 300_000]) : random.pick([0, 1, 9]);
    if (random.chance(0.3)) cache.get(key);
    else cache.set(key, step, random.chance(0.5) ? { ttlMs: random.pick(TTLS_MS) } : undefined);
  }
  return events;
}

Deno.test({
  name: "`onEvict` hears of the same entries in the same order as on 0.5.0",
  ignore: releaseOf("0.5.0") === undefined,
  async fn() {
    const releases = [releaseOf("now"), releaseOf("0.5.0")];
    for (let seed = 0; seed < 300; seed++) {
      const [now, before] = await Promise.all(releases.map((each) => evictionsOf(each, seed)));
      assertEquals(now, before, `seed ${seed}`);
    }
  },
});
