// @ts-nocheck: tests need no type annotations
// Models with stalls, failures and several processes: every wait ends, and no load undoes a later write or removal.
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { InjectedError, Origin, World } from "./_test_world.ts";
import * as cache from "../mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient } from "../redis_client/mod.ts";

const { Group, LruCache, PeerPool, TieredCache } = cache;

const STEPS = 40;
const DAY_MS = 86_400_000;
const KEYS = ["a", "b"];
const LOADS = /^load/;

function* worlds(quickCount) {
  const fates = new Set();
  for (const seed of drawSeeds(quickCount)) {
    const world = new World(seed);
    yield world;
    for (const fate of world.fates) fates.add(fate);
  }
  if (IS_SHORT_FORM) assertEquals([...fates].sort(), ["fails", "passes", "stalls"]);
}

/** Reads the origin at once, and returns that later. Half of the loaders heed their signal. */
function loaderOf(world, origin) {
  return async (key, signal) => {
    const value = origin.read(key);
    const what = `load of ${JSON.stringify(value)}`;
    await world.delay(what, world.random.chance(0.5) ? signal : undefined);
    return value;
  };
}

/** Checks that a read returns its own key's value, and no version older than `floor`. */
async function check(world, key, floor, reading) {
  const value = await reading;
  const isRight = value === undefined || (value.key === key && value.version >= floor);
  const asked = JSON.stringify({ key, floor });
  world.expect(isRight, `a read of ${asked} returns ${JSON.stringify(value)}`);
}

/**
 * Heals the world, and has callers overlap on each key, each until the next has begun. Within a few of
 * them a call must succeed. Then all calls time out, and must be over.
 */
async function checkRecovery(world, keys, { read, passDay }) {
  world.heal();
  await world.settle();
  for (const key of keys) {
    let hasRecovered = false;
    for (let attempt = 0; attempt < 6 && !hasRecovered; attempt++) {
      const earlier = [...world.calls];
      passDay();
      const what = `last read of ${JSON.stringify(key)}`;
      world.start(what, (signal) => read(key, signal).then(() => hasRecovered = true));
      await world.settle();
      for (const call of earlier) world.abort(call);
      await world.settle();
    }
    world.expect(hasRecovered, `the key ${JSON.stringify(key)} stays blocked`);
  }

  for (const call of world.calls) world.abort(call);
  await world.settle();
  for (const { what, isOver } of world.calls) world.expect(isOver, `${what} never ends`);
  await world.settle();
}

const POLICIES = Object.values(cache).filter(({ prototype }) =>
  prototype instanceof cache.BoundedCache
);

function drawTimes({ random }) {
  const names = ["staleWhileRevalidateMs", "staleIfErrorMs", "refreshAheadMs"];
  return Object.fromEntries(names.map((name) => [name, random.pick([0, 200, 600])]));
}

Deno.test("A cache's waits end, and its writes and removals last (seeded)", async () => {
  for (const world of worlds(30)) {
    const { random } = world;
    const origin = new Origin();
    const load = loaderOf(world, origin);
    let nowMs = 0;
    const times = drawTimes(world);
    const Cache = random.pick(POLICIES);
    const subject = new Cache({ maxEntries: 100, ttlMs: 300, ...times, now: () => nowMs });
    world.note(`${Cache.name} with ${JSON.stringify(times)}`);

    const read = (key, signal) =>
      check(world, key, origin.floorOf(key), subject.getOrLoad(key, load, { signal }));
    const write = (what, key, run) => {
      world.note(`${what} of ${key}`);
      origin.announce(key, origin.change(key));
      run();
    };
    const actions = [
      ...Array(3).fill((key) => world.start(`read of ${key}`, (signal) => read(key, signal))),
      ...Array(3).fill(() => world.advance(LOADS)),
      ...Array(2).fill(() => world.note(`time ${nowMs += random.pick([100, 350])}`)),
      () => world.calls.length > 0 && world.abort(random.pick(world.calls)),
      (key) => write("set", key, () => subject.set(key, origin.read(key))),
      (key) =>
        random.chance(0.5)
          ? write("delete", key, () => subject.delete(key))
          : write("clear", key, () => subject.clear()),
      (key) => {
        world.note(`delete of all keys, and a read of ${key}`);
        for (const listed of [...subject.keys()]) subject.delete(listed);
        // Whatever is still stored comes back at once, while a load takes a turn at least.
        const call = world.start(`read of ${key}`, (signal) => read(key, signal));
        return world.settle().then(() => world.expect(!call.isOver, `${key} survives its removal`));
      },
    ];

    for (let step = 0; step < STEPS; step++) {
      await random.pick(actions)(random.pick(KEYS));
      await world.settle();
    }
    await checkRecovery(world, KEYS, { read, passDay: () => nowMs += DAY_MS });
  }
});

/** Runs three `TieredCache`s whose local copies end with `passDay()`. `storeOf` gives each its store, and `peek` reads that at once. */
async function runTiers(world, storeOf, peek, options = {}) {
  const { random } = world;
  const origin = new Origin();
  const load = loaderOf(world, origin);
  let nowMs = 0;
  const passDay = () => nowMs += DAY_MS;
  const processes = [0, 1, 2].map((index) => {
    const local = new LruCache({
      maxEntries: 9,
      ttlMs: 300,
      ...drawTimes(world),
      now: () => nowMs,
    });
    const tiers = new TieredCache(local, storeOf(), { prefix: "", ttlMs: Infinity, ...options });
    // What this process must know by now: its own writes, and all from before its copies expired.
    return { index, tiers, known: new Origin() };
  });
  const writing = new Set();

  const read = (key, signal, { tiers, known } = processes[0]) =>
    check(world, key, known.floorOf(key), tiers.getOrLoad(key, load, { signal }));
  const write = (key, { index, tiers, known }, method) => {
    // Two writes that overlap may end in either order.
    if (writing.has(key)) return;
    writing.add(key);
    const version = origin.change(key);
    world.start(`${method} of ${key} at ${index}`, async () => {
      try {
        await (method === "set" ? tiers.set(key, origin.read(key)) : tiers.delete(key));
        for (const each of [origin, known]) each.announce(key, version);
      } finally {
        writing.delete(key);
      }
    });
  };
  const actions = [
    ...Array(2).fill((key, at) =>
      world.start(`read of ${key} at ${at.index}`, (signal) => read(key, signal, at))
    ),
    // Loads are slower than the store.
    ...Array(12).fill(() => world.advance(LOADS, 0.7)),
    () => world.note(`time ${nowMs += 350}`),
    () => world.calls.length > 0 && world.abort(random.pick(world.calls)),
    (key, at) => write(key, at, random.pick(["set", "delete", "delete"])),
    (key, { index, tiers, known }) =>
      world.start(
        `get of ${key} at ${index}`,
        () => check(world, key, known.floorOf(key), tiers.get(key)),
      ),
  ];

  for (let step = 0; step < 2 * STEPS; step++) {
    random.pick(actions)(random.chance(0.8) ? "a" : "b", random.pick(processes));
    await world.settle();
    if (step % 4 === 0) await check(world, "a", origin.floorOf("a"), peek("a"));
  }

  world.heal();
  await world.settle();
  for (const key of KEYS) processes[0].known.announce(key, origin.floorOf(key));
  await checkRecovery(world, KEYS, { read, passDay });
}

ifAllowed.test("No load of a `TieredCache` undoes another process's write in Redis (seeded)", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  for (const world of worlds(6)) {
    // Commands overtake each other, as they do in a pool of connections. A reply can be lost too.
    const command = async (name, ...args) => {
      // Most commands for tokens pass at once, or few loads would get as far as their values.
      const isForToken = args.some((arg) => String(arg).startsWith("groundwork-tag:"));
      if (isForToken && world.random.chance(0.8)) return world.track(redis.command(name, ...args));

      await world.delay(`${name} to Redis`);
      const reply = await world.track(redis.command(name, ...args));
      if (world.random.chance(0.3)) await world.delay(`reply to ${name}`);
      return reply;
    };
    await redis.command("FLUSHALL");
    const peek = cache.redisStore(redis).get;
    const tolerant = { loadOnError: () => true, timeoutMs: Infinity };
    await runTiers(world, () => ({ command }), peek, world.random.pick([{}, tolerant]));
  }
});

Deno.test("No load of a `TieredCache` undoes another one's write in `kv` (seeded)", async () => {
  for (const world of worlds(6)) {
    await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
    // Each operation takes effect at once, as it does in the database, and its result is late.
    const namespace = (...args) => {
      const values = db.namespace(...args);
      const slowed = (method) => async (...given) => {
        const result = await world.track(values[method](...given));
        await world.delay(`result of ${method}`);
        return result;
      };
      const methods = ["get", "put", "delete"].map((name) => [name, slowed(name)]);
      return { ...Object.fromEntries(methods), getSync: (key) => values.getSync(key) };
    };
    const store = { ttl: false, namespace };
    const values = db.namespace("cache", { keyEncoding: "tuple", valueEncoding: "structured" });
    await runTiers(world, () => store, (key) => values.getSync([key]), { prefix: "" });
  }
});

Deno.test("No load of a `TieredCache` undoes another one's write in a `Map` (seeded)", async () => {
  for (const world of worlds(30)) {
    const map = new Map();
    await runTiers(world, () => map, (key) => map.get(key));
  }
});

Deno.test("No load of a `TieredCache` undoes a write in a store that reorders writes (seeded)", async () => {
  for (const world of worlds(30)) {
    const map = new Map();
    const store = {
      get: (key) => map.get(key),
      set: (key, value) => world.delay(`write of ${key}`).then(() => map.set(key, value)),
      delete: (key) => map.delete(key),
    };
    await runTiers(world, () => store, store.get);
  }
});

/** Draws from what the URL Standard treats specially in a path: its dot segments, every ASCII character, and surrogates. */
function drawKey(random) {
  const part = () =>
    random.pick([
      ".",
      ".",
      "%2e",
      "",
      String.fromCharCode(random.below(128)),
      String.fromCharCode(random.pick([0x24, 0xe4, 0xd800, 0xdc00, 0xfffd])),
    ]);
  return Array.from({ length: random.below(3) }, part).join("");
}

Deno.test("A `Group` gives each key its own value, its waits end, and its removals last (seeded)", async () => {
  let nowMs = 0;
  using _ = stub(performance, "now", () => nowMs);
  for (const world of worlds(10)) {
    const { random } = world;
    const origin = new Origin();
    const load = loaderOf(world, origin);
    const keys = [drawKey(random), drawKey(random)];
    const urls = ["http://a.test", "http://b.test", "http://c.test"];
    const pools = new Map();
    const name = drawKey(random) || "group";
    world.note(`group ${JSON.stringify(name)}`);

    const send = async (request) => {
      const { method, url, signal } = request;
      await world.delay(`${method} ${url}`, signal);
      const response = await new Promise((resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
        pools.get(new URL(url).origin).fetch(request).then(resolve);
      });
      world.expect([200, 204, 500].includes(response.status), `${url} gets ${response.status}`);
      await world.delay(`response to ${method} ${url}`, signal);
      return response;
    };
    const groups = urls.map((self) => {
      const retryMs = random.pick([0, DAY_MS]);
      const pool = new PeerPool({ self, peers: urls, fetch: send, retryMs, timeoutMs: Infinity });
      const group = new Group({
        name,
        maxBytes: 100_000,
        hotQps: random.pick([0, Infinity]),
        hotTtlMs: DAY_MS,
        load: async (key, signal) =>
          new TextEncoder().encode(JSON.stringify(await load(key, signal))),
      });
      pool.register(group);
      pools.set(self, pool);
      return group;
    });

    const read = (key, signal, at = random.below(3)) => {
      const value = groups[at].get(key, signal).then((bytes) =>
        JSON.parse(new TextDecoder().decode(bytes))
      );
      return check(world, key, origin.floorOf(key), value);
    };
    const remove = async (key, at) => {
      const version = origin.change(key);
      await groups[at].remove(key);
      origin.announce(key, version);
    };
    const isUnreachable = ({ errors }) =>
      errors?.every(({ cause }) => cause instanceof InjectedError);
    const actions = [
      ...Array(3).fill((key, at) =>
        world.start(`read of ${JSON.stringify(key)} at ${at}`, (signal) => read(key, signal, at))
      ),
      ...Array(10).fill(() => world.advance(LOADS)),
      () => world.calls.length > 0 && world.abort(random.pick(world.calls)),
      (key, at) =>
        world.start(
          `remove of ${JSON.stringify(key)} at ${at}`,
          () => remove(key, at),
          isUnreachable,
        ),
    ];

    for (let step = 0; step < 2 * STEPS; step++) {
      random.pick(actions)(keys[Number(random.chance(0.2))], random.below(3));
      await world.settle();
    }
    await checkRecovery(world, keys, { read, passDay: () => nowMs += DAY_MS });
  }
});
