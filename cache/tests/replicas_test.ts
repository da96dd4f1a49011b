// @ts-nocheck: tests need no type annotations
/** Replicas of a `TieredCache` on each store: lifetimes, stale values, tags, and what a value is. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { turn } from "../../_internal/event_loop.ts";
import { Random } from "../../_internal/random.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { MemoryChannelBackend } from "../../web/mod.ts";
import { LruCache, TieredCache } from "../mod.ts";
import { RedisClient } from "../redis_client/mod.ts";
import { SharedEntries } from "../tiered/shared_entries.ts";

/** The tests move time by hours, so that the seconds of a slow machine decide nothing. */
const HOUR_MS = 3_600_000;

class Outage extends Error {}

/** Returns an object whose listed methods fail while `rig.isDown`, and whose others are unchanged. */
function failing(rig, target, names) {
  return new Proxy(target, {
    get(_, name) {
      const member = target[name];
      if (typeof member !== "function") return member;
      return (...args) => {
        if (rig.isDown && names.includes(name)) throw new Outage();
        return member.apply(target, args);
      };
    },
  });
}

const openDatabase = (ttl) => async (rig, resources) => {
  const db = await Database.open("/db", { ttl, fileSystem: new MemoryFileSystem() });
  resources.use(db);
  const namespace = (...args) => failing(rig, db.namespace(...args), ["get", "put", "delete"]);
  return { ttl, expiresSync: (key) => db.expiresSync(key), namespace };
};

const STORES = {
  async Redis(rig, resources) {
    const server = resources.use(await RedisServer.start({ port: 0 }));
    const redis = resources.use(await RedisClient.connect(server.url, { commandTimeoutMs: 0 }));
    rig.onPass = async (passedMs) => {
      for (const key of await redis.keys("*")) {
        const leftMs = await redis.pttl(key);
        if (leftMs > 0) await redis.command("PEXPIRE", key, leftMs - passedMs);
      }
    };
    return {
      command: (...words) => rig.isDown ? Promise.reject(new Outage()) : redis.command(...words),
    };
  },
  "kv with lifetimes": openDatabase(true),
  "kv without lifetimes": openDatabase(false),
  "a Map": (rig) => failing(rig, new Map(), ["get", "set"]),
  ...isDeno() && {
    "Deno KV": async (rig, resources) =>
      failing(rig, resources.use(await Deno.openKv(":memory:")), ["getMany", "atomic"]),
  },
};

/** Opens a store, whose clock and that of the local caches `pass()` moves. */
async function openRig(name) {
  const resources = new AsyncDisposableStack();
  let passedMs = 0;
  const rig = {
    isDown: false,
    isRemote: !name.startsWith("kv"),
    now: () => passedMs,
    async pass(hours) {
      passedMs += hours * HOUR_MS;
      if (rig.onPass) await rig.onPass(hours * HOUR_MS);
    },
    replica({ ttlMs, backend, prefix = "p:", loadOnError, ...times } = { ttlMs: 100 * HOUR_MS }) {
      const { copyMs, ...rest } = times;
      const local = new LruCache({ maxEntries: 9, ttlMs: copyMs, now: rig.now, ...rest });
      return resources.use(new TieredCache(local, store, { ttlMs, backend, prefix, loadOnError }));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
  const store = await STORES[name](rig, resources);
  if (rig.onPass === undefined) {
    const { now } = Date;
    resources.use(stub(Date, "now", () => now() + passedMs));
  }
  return rig;
}

const fail = () => Promise.reject(new Outage());

/** Resolves once the loader has been called. It returns the value that `finish()` is given. */
async function startLoad(cache, key, tags) {
  const [started, loaded] = [Promise.withResolvers(), Promise.withResolvers()];
  const result = cache.getOrLoad(key, () => {
    started.resolve();
    return loaded.promise;
  }, { tags });
  await started.promise;

  const finish = (value) => {
    loaded.resolve(value);
    return result;
  };
  return { cache, finish };
}

const CASES = {
  async "the local cache's lifetime counts for the store too"(rig) {
    const prices = rig.replica({ copyMs: HOUR_MS });
    await prices.getOrLoad("tea", () => 1);
    await rig.pass(5);
    assertEquals(await prices.getOrLoad("tea", () => 2), 2);
  },

  async "the cache's lifetime ends a copy that has none"(rig) {
    const [a, b] = [0, 1].map(() => rig.replica({ ttlMs: 2 * HOUR_MS }));
    await a.getOrLoad("tea", () => 1, { ttlMs: Infinity });
    await b.delete("tea");
    await rig.pass(3);
    assertEquals(await a.getOrLoad("tea", () => 2), 2);
  },

  async "`staleIfErrorMs` serves the old value, also where there is no copy"(rig) {
    const [a, b] = [0, 1].map(() => rig.replica({ copyMs: HOUR_MS, staleIfErrorMs: 5 * HOUR_MS }));
    await a.getOrLoad("k", () => 1);
    await rig.pass(2);
    assertEquals([await a.getOrLoad("k", fail), await b.getOrLoad("k", fail)], [1, 1]);
    assertEquals(await b.get("k"), undefined);

    await rig.pass(5);
    for (const cache of [a, b]) await assertRejects(() => cache.getOrLoad("k", fail), Outage);
  },

  async "`staleWhileRevalidateMs` answers at once, also where there is no copy"(rig) {
    const times = { copyMs: HOUR_MS, staleWhileRevalidateMs: 5 * HOUR_MS };
    for (const hasCopy of [true, false]) {
      const [key, writer] = [String(hasCopy), rig.replica(times)];
      await writer.getOrLoad(key, () => 1);
      await rig.pass(2);

      const slow = Promise.withResolvers();
      const reader = hasCopy ? writer : rig.replica(times);
      assertEquals(await reader.getOrLoad(key, () => slow.promise), 1);
      slow.resolve(2);
      await until(async () => await rig.replica(times).get(key) === 2);
    }
  },

  async "`refreshAheadMs` calls the loader before the entry ends, and only then"(rig) {
    const times = { ttlMs: 10 * HOUR_MS, refreshAheadMs: 3 * HOUR_MS };
    const [a, b] = [rig.replica(times), rig.replica(times)];
    for (const cache of [a, b]) await cache.getOrLoad("k", () => 1);
    await rig.pass(8);

    assertEquals(await a.getOrLoad("k", () => 2), 1);
    await until(async () => await a.get("k") === 2);
    await until(async () => await b.getOrLoad("k", () => 3) !== 1);
    assertEquals(await b.get("k"), 2);
  },

  async "each kind of write reaches the copies, and spares other entries"(rig) {
    await using backend = new MemoryChannelBackend();
    const [a, b] = [0, 1].map(() => rig.replica({ backend, ttlMs: Infinity }));
    const other = rig.replica({ backend, ttlMs: Infinity, prefix: "other:" });
    await other.set("tea", 0, { tags: ["drinks"] });
    const readAll = (value) =>
      Promise.all([
        b.getOrLoad("tea", () => value, { tags: ["drinks", "hot"] }),
        b.getOrLoad("soup", () => value, { tags: ["hot"] }),
        b.getOrLoad("bread", () => value),
      ]);

    assertEquals(await readAll(1), [1, 1, 1]);
    await a.invalidate("drinks");
    assertEquals(await readAll(2), [2, 1, 1]);
    await a.invalidate("unused", "hot");
    assertEquals(await readAll(3), [3, 3, 1]);
    await a.delete("bread");
    await a.set("soup", 0, { tags: ["hot"] });
    assertEquals(await readAll(4), [3, 0, 4]);
    await a.clear();
    assertEquals(await readAll(5), [5, 5, 5]);
    assertEquals([await a.get("bread"), await other.get("tea")], [5, 0]);
  },

  async "a slow load undoes neither `invalidate()` nor `clear()`"(rig) {
    await using backend = new MemoryChannelBackend();
    const [a, b] = [0, 1].map(() => rig.replica({ backend, ttlMs: Infinity }));
    for (const write of [() => b.invalidate("t"), () => b.clear()]) {
      await a.getOrLoad("k", () => write().then(() => "old"), { tags: ["t"] });
      assertEquals([await a.get("k"), await b.get("k")], [undefined, undefined]);
    }
  },

  async "replicas that load a key at once leave an entry that each one's tag invalidates"(rig) {
    const groups = [["shop", "seller"], [undefined, "seller"], ["shop", "seller", "buyer"]];
    for (const tags of groups) {
      for (const invalidated of tags.filter((tag) => tag !== undefined)) {
        for (const before of ["missing", "invalid"]) {
          for (const endings of ["in turn", "at once"]) {
            const key = JSON.stringify({ tags, invalidated, before, endings });
            const other = rig.replica();
            if (before === "invalid") await other.set(key, "older", { tags: ["gone"] });
            await other.invalidate("gone");

            const loads = [];
            for (const tag of tags) loads.push(await startLoad(rig.replica(), key, tag && [tag]));
            if (endings === "at once") await Promise.all(loads.map(({ finish }) => finish("old")));
            else for (const { finish } of loads) await finish("old");

            const { cache } = loads[tags.indexOf(invalidated)];
            await cache.invalidate(invalidated);
            assertEquals([await cache.get(key), await other.get(key)], [undefined, undefined], key);
            assertEquals(await cache.getOrLoad(key, () => "new", { tags: [invalidated] }), "new");
          }
        }
      }
    }
  },

  async "the slower of two loads is repeated only if the entry lacks one of its tags"(rig) {
    for (const [tags, loads] of [[["shop"], 1], [["seller"], 2]]) {
      const key = String(tags);
      let count = 0;
      await rig.replica().getOrLoad(key, async () => {
        if (++count === 1) await rig.replica().getOrLoad(key, () => 0, { tags: ["shop"] });
        return count;
      }, { tags });

      assertEquals(count, loads);
      const stored = await rig.replica().getOrLoad(key, fail, { tags: ["shop", ...tags] });
      assertEquals(stored, loads === 1 ? 0 : 2);
    }
  },

  async "a tag is not given to a value that was loaded before its invalidation"(rig) {
    const first = await startLoad(rig.replica(), "k", ["shop"]);
    await rig.replica().invalidate("seller");
    const second = await startLoad(rig.replica(), "k", ["seller"]);
    await first.finish("old");
    await second.finish("new");
    for (const cache of [first.cache, second.cache, rig.replica()]) {
      assertEquals(await cache.getOrLoad("k", fail, { tags: ["seller"] }), "new");
    }
  },

  async "a slow load with tags does not undo a write without them"(rig) {
    let source = "old";
    await rig.replica().getOrLoad("k", async () => {
      const value = source;
      if (value === "old") await rig.replica().set("k", source = "new");
      return value;
    }, { tags: ["t"] });
    assertEquals(await rig.replica().get("k"), "new");
  },

  async "writes of one key keep their order"(rig) {
    const cache = rig.replica();
    await Promise.all([cache.set("k", 1, { tags: ["t"] }), cache.delete("k")]);
    assertEquals(await cache.get("k"), undefined);
    await Promise.all([cache.set("k", 1, { tags: ["u"] }), cache.set("k", 2)]);
    assertEquals(await cache.get("k"), 2);
  },

  async "a row is the same on every replica, with or without tags"(rig) {
    const row = {
      at: new Date(0),
      id: 2n ** 63n,
      png: Uint8Array.of(1, 2, 3, 4),
      vector: Float32Array.of(0.5, 2),
      sets: new Map([[1, new Set(["a"])]]),
      numbers: [NaN, -Infinity, undefined, null],
      json: { $: "Date", of: 0, ["__proto__"]: { $: 1 } },
    };
    for (const options of [{}, { tags: ["t"] }]) {
      const key = JSON.stringify(options);
      for (const load of [() => row, fail]) {
        const read = await rig.replica().getOrLoad(key, load, options);
        assertEquals(read, row);
        assertEquals([read.png.buffer.byteLength, read.vector.buffer.byteLength], [4, 8]);
      }
    }
  },
};

/** Loads on several replicas at once, each with its own tag. Returns how many loaders were called. */
async function loadTogether(replicas) {
  let loads = 0;
  const load = () => turn().then(() => ++loads);
  await Promise.all(replicas.map((cache, at) => cache.getOrLoad("k", load, { tags: [`${at}`] })));
  return loads;
}

const PRODUCT = { tags: ["product"] };

/** The cases of loads that overlap, or that run inside each other. */
const LOAD_CASES = {
  async "replicas with different tags come to share one entry"(rig) {
    for (const count of [3, 8]) {
      const options = { ttlMs: HOUR_MS, prefix: `${count}:` };
      const replicas = () => Array.from({ length: count }, () => rig.replica(options));
      for (let round = 0; round < count; round++) await loadTogether(replicas());
      assertEquals(await loadTogether(replicas()), 0);

      await rig.replica(options).invalidate("1");
      assertEquals(await rig.replica(options).get("k"), undefined);
    }
  },

  async "a loader gets no copy that another replica has invalidated"(rig) {
    const writes = [
      (rows) => rows.invalidate("product"),
      (rows) => rows.delete("row"),
      (rows) => rows.set("row", "new", PRODUCT),
      (rows) => rows.clear(),
    ];
    const reads = [
      (rows) => rows.getOrLoad("row", () => "new", PRODUCT),
      async (rows) => await rows.get("row") ?? "new",
    ];
    let serial = 0;
    const replica = (prefix) => rig.replica({ ttlMs: HOUR_MS, prefix });
    for (const [write, read] of writes.flatMap((write) => reads.map((read) => [write, read]))) {
      for (const held of ["old", undefined, "a running load"]) {
        for (const isOneCache of [true, false]) {
          const prefix = `${++serial}:`;
          const pagePrefix = isOneCache ? prefix : `pages${prefix}`;
          const rows = replica(prefix);
          const pages = isOneCache ? rows : replica(pagePrefix);
          const load = await startLoad(rows, "row", PRODUCT.tags);
          if (held !== "a running load") await load.finish(held);
          await write(replica(prefix));

          await pages.getOrLoad("page", async () => {
            await turn();
            return (await Promise.all([read(rows), load.finish("old")]))[0];
          }, PRODUCT);
          assertEquals(await replica(pagePrefix).get("page"), "new", `${write}, ${read}, ${held}`);
        }
      }
    }
  },

  async "loaders share the load of a key that they all read"(rig) {
    const cache = rig.replica();
    let loads = 0;
    const row = () => cache.getOrLoad("row", () => turn().then(() => ++loads), PRODUCT);
    for (const round of [1, 2]) {
      const pages = ["a", "b", "c"].map((key) => cache.getOrLoad(key, row, PRODUCT));
      assertEquals(await Promise.all(pages), [round, round, round]);
      await rig.replica().invalidate("product");
      for (const key of ["a", "b", "c"]) await cache.delete(key);
    }
  },

  async "the loaders within one load repeat a load of `undefined` only once"(rig) {
    const cache = rig.replica();
    const loads = new Array(10).fill(0);
    const visit = (at) =>
      cache.getOrLoad(`${at}`, async () => {
        loads[at]++;
        if (at >= 2) await visit(at - 1).then(() => visit(at - 2));
      });
    await visit(9);
    assertEquals(Math.max(...loads), 2);
  },

  async "a value is not cached if the store could not confirm a copy in it"(rig) {
    const cache = rig.replica();
    await cache.getOrLoad("row", () => "old");
    const part = async () => {
      rig.isDown = true;
      const row = await cache.getOrLoad("row", fail);
      rig.isDown = false;
      return row;
    };
    assertEquals(await cache.getOrLoad("page", () => cache.getOrLoad("part", part)), "old");
    assertEquals([await cache.get("part"), await cache.get("page")], [undefined, undefined]);
  },

  async "a loader gets a stale value while its source is down"(rig) {
    const cache = rig.replica({ ttlMs: HOUR_MS, staleIfErrorMs: 5 * HOUR_MS });
    await cache.getOrLoad("row", () => "old");
    await rig.pass(2);
    await cache.getOrLoad("page", () => cache.getOrLoad("row", fail));
    assertEquals(await rig.replica().get("page"), "old");
  },
};

/** The cases that a `Map` is spared, since it holds the values themselves. */
const SERIALIZING_CASES = {
  async "a value that would change is refused"(rig) {
    class User {
      name = "Ada";
    }
    class Rows extends Array {}
    const cache = rig.replica({ ttlMs: HOUR_MS, loadOnError: () => true });
    for (const part of [new User(), new Rows(), () => {}, new Error("no"), Promise.resolve()]) {
      await assertRejects(() => cache.set("k", { part }), TypeError, "Cannot keep the value");
      await assertRejects(() => cache.getOrLoad("k", () => [part]), TypeError, "Cannot keep");
    }
  },

  async "`set()` fixes its value at the call"(rig) {
    const cache = rig.replica();
    const row = { bytes: Uint8Array.of(1) };
    const writing = cache.set("k", row);
    row.bytes[0] = 2;
    await writing;
    assertEquals(await cache.get("k"), { bytes: Uint8Array.of(1) });
  },
};

/** Holds notices back while a replica is cut off, and then replays them or reports a gap. */
function unreliable(backend) {
  const link = {
    isCut: false,
    missed: [],
    publish: (...args) => backend.publish(...args),
    subscribe(channel, subscriber) {
      link.mend = (isGap) => {
        link.isCut = false;
        const missed = link.missed.splice(0);
        if (isGap) subscriber.onGap("1-1");
        else missed.forEach((entry) => subscriber.onEntry(entry));
      };
      const onEntry = (entry) => link.isCut ? link.missed.push(entry) : subscriber.onEntry(entry);
      const relay = failing({}, subscriber, []);
      return backend.subscribe(channel, {
        onEntry,
        onReady: relay.onReady,
        onGap: relay.onGap,
        onClose: relay.onClose,
      });
    },
  };
  return link;
}

const KEYS = ["a", "b", "c"];
const TAGS = { a: ["x"], b: ["x", "y"] };

/**
 * The guide's rules. A value is at most as old as its lifetime and the time for stale values. After a
 * write, no replica that has heard of it returns an older value, and no other once its copy has ended.
 */
async function simulate(name, seed) {
  const random = new Random(seed);
  await using rig = await openRig(name);
  await using backend = new MemoryChannelBackend();
  const hasBackend = random.chance(0.5);
  // Each limit is half an hour from any time that the test can reach.
  const drawMs = (...choices) => (random.pick(choices) + 0.5) * HOUR_MS || undefined;
  const copyMs = drawMs(0, 1, 4, NaN);
  const ttlMs = copyMs === undefined ? drawMs(2, 6) : drawMs(2, 6, NaN);
  const staleWhileRevalidateMs = random.pick([0, 0, 2]) * HOUR_MS;
  const staleIfErrorMs = random.pick([0, 0, 3]) * HOUR_MS;
  const staleMs = Math.max(staleWhileRevalidateMs, staleIfErrorMs);
  const loadOnError = random.pick([undefined, (error) => error instanceof Outage]);
  const times = { copyMs, ttlMs, staleWhileRevalidateMs, staleIfErrorMs, loadOnError };

  const replicas = [0, 1, 2].map(() => {
    const link = hasBackend ? unreliable(backend) : undefined;
    return { link, cache: rig.replica({ ...times, backend: link }), writes: [] };
  });
  const history = [JSON.stringify({ name, seed, hasBackend, ...times })];
  const reloads = [];
  let serial = 0;
  const valueOf = (key) => ({ key, serial: ++serial, at: new Date(rig.now()) });

  async function read(replica, key) {
    const load = random.chance(0.2) ? fail : () => valueOf(key);
    const options = { tags: TAGS[key], waitUntil: (work) => reloads.push(work) };
    const reading = random.chance(0.3)
      ? replica.cache.get(key)
      : replica.cache.getOrLoad(key, load, options);
    const value = await reading.catch((error) => assert(error instanceof Outage, error));
    await Promise.all(reloads.splice(0));
    if (value === undefined) return;

    const expect = (isKept, rule) => assert(isKept, `${rule}, after\n${history.join("\n")}`);
    expect(value.key === key && value.at instanceof Date, "The value has changed");
    expect(rig.now() - value.at < (ttlMs ?? copyMs) + staleMs, "The value is too old");
    for (const write of replica.writes) {
      const isKnown = write.isHeard || rig.now() - write.atMs > (copyMs ?? ttlMs) + staleMs;
      const isUndone = write.keys.includes(key) && value.serial < write.serial;
      expect(!isKnown || !isUndone, `The write at ${write.serial} is ignored`);
    }
  }

  async function write(writer, key) {
    const tag = random.pick(["x", "y"]);
    const from = ++serial;
    const [keys, run] = random.pick([
      [[key], (cache) => cache.delete(key)],
      [[key], (cache) => cache.set(key, valueOf(key), { tags: TAGS[key] })],
      [KEYS.filter((each) => TAGS[each]?.includes(tag)), (cache) => cache.invalidate(tag)],
      [KEYS, (cache) => cache.clear()],
    ]);
    history.push(`${from}: ${run}, of ${keys}`);
    try {
      await run(writer.cache);
    } catch (error) {
      return assert(error instanceof Outage, error);
    }
    for (const replica of replicas) {
      const isHeard = replica === writer || !rig.isRemote || replica.link?.isCut === false;
      replica.writes.push({ keys, serial: from, atMs: rig.now(), isHeard });
    }
  }

  function cutOrMend({ link, writes }) {
    if (link?.mend === undefined) return;
    if (!link.isCut) return link.isCut = true;

    link.mend(random.chance(0.5));
    for (const write of writes) write.isHeard = true;
  }

  const pass = () => rig.pass(random.pick([1, 1, 3]));
  const outage = () => rig.isDown = !rig.isDown && random.chance(0.5);
  const actions = [...Array(10).fill(read), write, write, pass, pass, outage, cutOrMend];
  for (let step = 0; step < 120; step++) {
    const [action, at, key] = [random.pick(actions), random.below(3), random.pick(KEYS)];
    history.push(`hour ${rig.now() / HOUR_MS}: ${action.name} of ${key} at ${at}`);
    await action(replicas[at], key);
  }
}

for (const name of Object.keys(STORES)) {
  const cases = { ...CASES, ...LOAD_CASES, ...name !== "a Map" && SERIALIZING_CASES };
  for (const [title, check] of Object.entries(cases)) {
    ifAllowed.test(`On ${name}, ${title}`, async () => {
      await using rig = await openRig(name);
      await check(rig);
    });
  }

  ifAllowed.test(`On ${name}, no read of three replicas is older than the guide allows (seeded)`, async () => {
    for (const seed of drawSeeds(8)) await simulate(name, seed);
  });
}

ifAllowed.test("On Redis, URLs and Temporal values keep their types", async () => {
  await using rig = await openRig("Redis");
  const parts = [
    new URL("https://example.com/a"),
    ...isDeno() ? [Temporal.Now.zonedDateTimeISO()] : [],
  ];
  await rig.replica().set("k", parts);

  const describe = (part) => [part.constructor, String(part)];
  assertEquals((await rig.replica().get("k")).map(describe), parts.map(describe));
});

for (const name of Object.keys(STORES)) {
  ifAllowed.test(`On ${name}, a load keeps the tags of an entry that is stored right after its read`, async () => {
    await using rig = await openRig(name);
    await rig.replica().set("k", "older", { tags: ["gone"] });
    await rig.replica().invalidate("gone");
    const first = await startLoad(rig.replica(), "k", ["shop"]);

    const { read } = SharedEntries.prototype;
    const delayed = stub(SharedEntries.prototype, "read", async function (...args) {
      delayed.restore();
      const found = await read.apply(this, args);
      await first.finish("old");
      return found;
    });
    await rig.replica().getOrLoad("k", () => "old", { tags: ["seller"] });

    await first.cache.invalidate("shop");
    assertEquals(await first.cache.get("k"), undefined);
  });
}
