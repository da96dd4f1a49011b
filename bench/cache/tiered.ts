/**
 * `TieredCache` beside BentoCache, each with a local tier, Redis and notices for other replicas. They
 * take turns, with one caller and with 32 at once. The figures are CPU time, of this process and of Redis.
 */
import "../_optional_variables.ts";
import { BentoCache, bentostore } from "npm:bentocache@1.6.1";
import { memoryDriver } from "npm:bentocache@1.6.1/drivers/memory";
import { redisBusDriver, redisDriver } from "npm:bentocache@1.6.1/drivers/redis";
import "npm:ioredis@5";
import { LruCache, TieredCache } from "../../cache/mod.ts";
import { RedisChannelBackend, RedisClient } from "../../cache/redis_client/mod.ts";
import { type Contests, printContests } from "../_contests.ts";
import { startRedis } from "./_redis_server.ts";

const LOCAL_ENTRIES = 200;
/** Reading so many keys in turn always misses the local tier. */
const SHARED_ENTRIES = 500;
const TTL_MS = 600_000;

interface Contestant {
  read(key: string, tags?: string[]): Promise<unknown>;
  delete(key: string): Promise<unknown>;
}

type Work = (cache: Contestant, call: number) => Promise<unknown>;

const load = (key: string): object => ({ key, name: "Green tea", cents: 450, sizes: [100, 250] });

using server = await startRedis();
await using redis = await RedisClient.connect({ port: server.port });
await using backend = await RedisChannelBackend.connect(redis);

const tiered = new TieredCache(new LruCache<string, object>({ maxEntries: LOCAL_ENTRIES }), redis, {
  prefix: "ours:",
  ttlMs: TTL_MS,
  backend,
});
const ours: Contestant = {
  read: (key, tags) => tiered.getOrLoad(key, load, tags && { tags }),
  delete: (key) => tiered.delete(key),
};

// Without serialization, its local tier keeps references as ours does, which is its faster setting.
const connection = { host: "127.0.0.1", port: server.port };
const store = bentostore()
  .useL1Layer(memoryDriver({ maxItems: LOCAL_ENTRIES, serialize: false }))
  .useL2Layer(redisDriver({ connection }))
  .useBus(redisBusDriver({ connection }));
const bento = new BentoCache({ default: "store", stores: { store }, ttl: TTL_MS });
const theirs: Contestant = {
  read: (key, tags) => bento.getOrSet({ key, factory: () => load(key), ...tags && { tags } }),
  delete: (key) => bento.delete({ key }),
};

const WORKLOADS: Record<string, Work> = {
  "a read of a local copy": (cache, call) => cache.read(`hot:${call % 100}`),
  "a read from Redis": (cache, call) => cache.read(`cold:${call % SHARED_ENTRIES}`),
  "a read from Redis with a tag": (cache, call) =>
    cache.read(`tagged:${call % SHARED_ENTRIES}`, [`t${call % 10}`]),
  "a load": (cache, call) => cache.read(`new:${call}`),
  "a deletion": async (cache, call) => void await cache.delete(`gone:${call}`),
};

const contests: Contests = {};
for (const [title, work] of Object.entries(WORKLOADS)) {
  for (const cache of title.includes("from Redis") ? [ours, theirs] : []) {
    await Promise.all(Array.from({ length: SHARED_ENTRIES }, (_, call) => work(cache, call)));
  }
  const [ourSide, theirSide] = [ours, theirs].map((cache) => {
    let next = 0;
    return (callers: number) => async () => {
      const values = await Promise.all(Array.from({ length: callers }, () => work(cache, next++)));
      return values.filter((value) => value !== undefined).length;
    };
  });
  for (const callers of [1, 32]) {
    contests[`tiered: ${title}, ${callers} at once`] = [ourSide!(callers), theirSide!(callers)];
  }
}

/** Only Linux tells the CPU time of another program, here that of its main thread. */
function redisSeconds(): number {
  if (Deno.build.os !== "linux") return 0;
  return parseInt(Deno.readTextFileSync(`/proc/${server.pid}/schedstat`)) / 1e9;
}

await printContests("BentoCache", contests, redisSeconds);
await bento.disconnectAll();
