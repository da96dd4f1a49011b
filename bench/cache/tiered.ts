/**
 * `TieredCache` beside BentoCache, each with a local tier, Redis and notices for other replicas. They
 * take turns, and 32 callers share each. The figures are CPU time, of this process and of Redis.
 */
import "../_optional_variables.ts";
import process from "node:process";
import { BentoCache, bentostore } from "npm:bentocache@1.6.1";
import { memoryDriver } from "npm:bentocache@1.6.1/drivers/memory";
import { redisBusDriver, redisDriver } from "npm:bentocache@1.6.1/drivers/redis";
import "npm:ioredis@5";
import { formatTable } from "../../_internal/cli/table.ts";
import { LruCache, TieredCache } from "../../cache/mod.ts";
import { RedisChannelBackend, RedisClient } from "../../cache/redis_client/mod.ts";
import { startRedis } from "./_redis_server.ts";

const CALLERS = 32;
const ROUNDS = 5;
const LOCAL_ENTRIES = 1_000;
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

let fresh = 0;
const WORKLOADS: [title: string, calls: number, work: Work][] = [
  ["a read of a local copy", 40_000, (cache, call) => cache.read(`hot:${call % 500}`)],
  ["a read from Redis", 5_000, (cache, call) => cache.read(`cold:${call}`)],
  ["the same, with a tag", 5_000, (cache, call) => cache.read(`tagged:${call}`, [`t${call % 10}`])],
  ["a load", 2_000, (cache) => cache.read(`new:${fresh++}`)],
  ["a deletion", 2_000, (cache, call) => cache.delete(`gone:${call}`)],
];

async function cpuMicroseconds(): Promise<[own: number, redis: number]> {
  const { user, system } = process.cpuUsage();
  const info = String(await redis.command("INFO", "cpu"));
  const seconds = [...info.matchAll(/^used_cpu_(?:sys|user):(?<seconds>[\d.]+)/gm)]
    .reduce((sum, match) => sum + Number(match.groups!["seconds"]), 0);
  return [user + system, seconds * 1e6];
}

async function perCall(cache: Contestant, calls: number, work: Work): Promise<number[]> {
  const before = await cpuMicroseconds();
  let next = 0;
  await Promise.all(Array.from({ length: CALLERS }, async () => {
    while (next < calls) await work(cache, next++);
  }));
  return (await cpuMicroseconds()).map((after, at) => (after - before[at]!) / calls);
}

const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;

const rows = [["µs", "groundwork", "BentoCache", "ratio", "Redis for ours", "for theirs", "ratio"]];
for (const [title, calls, work] of WORKLOADS) {
  const rounds: number[][][] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    rounds.push([await perCall(ours, calls, work), await perCall(theirs, calls, work)]);
  }

  // The first round fills the caches.
  const cells = [0, 1].flatMap((side) => {
    const [our, their] = [0, 1].map((at) =>
      median(rounds.slice(1).map((round) => round[at]![side]!))
    );
    return [our!.toFixed(2), their!.toFixed(2), (their! / our!).toFixed(2)];
  });
  rows.push([title, ...cells]);
}
console.log(formatTable(rows));
await bento.disconnectAll();
