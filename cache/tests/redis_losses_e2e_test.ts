// @ts-nocheck: tests need no type annotations
/** Three caches on a real Redis that evicts keys and restarts from snapshots: nothing removed comes back. */
import { assert, assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { callerClock } from "../../_internal/time.ts";
import { LruCache, TieredCache } from "../mod.ts";
import { RedisChannelBackend, RedisClient } from "../redis_client/mod.ts";
import { HAS_REDIS, startReal, WITHOUT_REDIS } from "../redis_client/servers_test.ts";

const POLICIES = [
  "noeviction",
  ...["lru", "lfu", "random"].flatMap((order) => [`allkeys-${order}`, `volatile-${order}`]),
  "volatile-ttl",
];
const PATIENT = { connectTimeoutMs: 120_000, commandTimeoutMs: 120_000 };
const KEYS = Array.from({ length: 200 }, (_, index) => `${index}`);

function test(name, fn) {
  Deno.test({ name: name + WITHOUT_REDIS, ignore: !HAS_REDIS, fn });
}

/** The usual rights of an application, which lack `INFO`. */
const WITHOUT_INFO = "--user default on nopass ~* &* +@all -@dangerous +save".split(" ");

async function startRig(policy = "noeviction", rights = []) {
  const resources = new AsyncDisposableStack();
  const args = ["--dir", resources.use(temporaryFolder()).path, "--maxmemory-policy", policy];
  args.push(...rights);
  let server = await startReal({ args });
  resources.defer(() => server[Symbol.asyncDispose]());
  const redis = resources.use(await RedisClient.connect({ port: server.port, ...PATIENT }));

  return {
    redis,
    /** Kills the server, and starts it from its last snapshot. */
    async crash() {
      await server[Symbol.asyncDispose]();
      server = await startReal({ args, port: server.port });
      await until(() => redis.dbsize().then(() => true, () => false));
    },
    /** Fills the memory with other keys, until many keys have been evicted or Redis is full. */
    async crowd() {
      const usedBytes = /used_memory:(\d+)/.exec(await redis.command("INFO", "memory"))[1];
      await redis.command("CONFIG", "SET", "maxmemory", Number(usedBytes) + 50_000);
      for (let index = 0; index < 60; index++) {
        await redis.command("SET", `other:${index}`, "x".repeat(2_000), "EX", 3_600)
          .catch((error) => assert(error.message.includes("OOM"), error));
      }
      await redis.command("CONFIG", "SET", "maxmemory", 0);
      await redis.command("DEL", ...KEYS.map((key) => `other:${key}`));
    },
    replica(options) {
      const local = new LruCache({ maxEntries: 1_000 });
      const cache = new TieredCache(local, redis, { prefix: "p:", ttlMs: 3_600_000, ...options });
      return { local, cache };
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

const WRITES = {
  "delete()": (cache) => cache.delete("tea"),
  "invalidate()": (cache) => cache.invalidate("drinks"),
  "clear()": (cache) => cache.clear(),
  "set()": (cache) => cache.set("tea", 12, { tags: ["drinks"] }),
};

const RESTARTS = Object.entries(WRITES).flatMap(([name, write]) => [
  { name: `\`${name}\``, write, rights: [] },
  { name: `\`${name}\` without the right to INFO`, write, rights: WITHOUT_INFO },
]);

for (const { name, write, rights } of RESTARTS) {
  test(`A restart from a snapshot does not undo ${name}`, async () => {
    await using rig = await startRig("noeviction", rights);
    await using backend = await RedisChannelBackend.connect(rig.redis, { onError() {} });
    const writer = rig.replica({ backend });
    const read = ({ cache }, price) => cache.getOrLoad("tea", () => price, { tags: ["drinks"] });
    await read(writer, 10);
    await rig.redis.command("SAVE");
    await write(writer.cache);

    await rig.crash();
    assertEquals(await rig.redis.exists("p:tea"), 1);
    assertEquals(await read(rig.replica(), 12), 12);
    assertEquals(await read(writer, 13), 12);
  });
}

test("Without INFO, replicas that notice a restart together share entries again", async () => {
  await using rig = await startRig("noeviction", WITHOUT_INFO);
  const caches = [rig.replica().cache, rig.replica().cache];
  await caches[0].set("tea", 10);
  await rig.redis.command("SAVE");
  await caches[1].delete("tea");

  await rig.crash();
  caches.push(rig.replica().cache);
  const readAll = () => Promise.all(caches.map((cache) => cache.get("tea")));
  assertEquals(await readAll(), [undefined, undefined, undefined]);
  await caches[0].set("tea", 12);
  assertEquals(await readAll(), [12, 12, 12]);
});

for (const policy of POLICIES) {
  test(`Under ${policy}, no removed value returns to three replicas (seeded)`, async () => {
    await using rig = await startRig(policy);
    for (const seed of drawSeeds(1)) {
      const random = new Random(seed);
      const prefix = `${seed}:`;
      const replicas = [0, 1, 2].map(() => rig.replica({ prefix }));
      const versions = new Map(KEYS.map((key) => [key, 0]));
      const change = (keys) => keys.forEach((key) => versions.set(key, versions.get(key) + 1));
      const tagOf = (key) => `tag:${key % 3}`;

      const readAll = async () => {
        if (random.chance(0.5)) replicas[random.below(3)] = rig.replica({ prefix });
        const { local, cache } = random.pick(replicas);
        local.clear();
        const values = await Promise.all(
          KEYS.map((key) => cache.getOrLoad(key, () => versions.get(key), { tags: [tagOf(key)] })),
        );
        assertEquals(values, [...versions.values()], `Seed ${seed}`);
      };

      const writes = [
        [KEYS, (cache) => cache.clear()],
        [["7"], (cache) => cache.delete("7")],
        [KEYS.filter((key) => tagOf(key) === "tag:1"), (cache) => cache.invalidate("tag:1")],
      ];
      await readAll();
      for (const mishap of [rig.crowd, rig.crash]) {
        for (const [keys, write] of writes) {
          await rig.redis.command("SAVE");
          change(keys);
          await write(random.pick(replicas).cache);
          await mishap();
          await readAll();
        }
      }
    }

    await rig.crowd();
    const evicted = Number(/evicted_keys:(\d+)/.exec(await rig.redis.command("INFO", "stats"))[1]);
    assertEquals(evicted > 0, policy !== "noeviction");
  });
}

test("A burst of loads reaches Redis a part at a time", async () => {
  await using rig = await startRig();
  const count = IS_SOAK ? 20_000 : 2_000;
  let [running, most] = [0, 0];
  const command = (...words) => {
    most = Math.max(most, ++running);
    return rig.redis.command(...words).finally(() => running--);
  };
  const cache = new TieredCache(new LruCache({ maxEntries: 9, ttlMs: 3_600_000 }), { command });

  // No time passes for the cache, so a busy machine does not look like a stalled store.
  using _ = stub(callerClock, "every", () => ({ cancel() {} }));
  await Promise.all(Array.from({ length: count }, (_, key) => cache.getOrLoad(key, () => key)));
  assertEquals(await rig.redis.dbsize(), count + 1);
  assert(most < 1_000, `${most} commands at once`);
});
