// @ts-nocheck: tests need no type annotations
/** A local cache in front of Redis, beside BentoCache. Each program gets two replicas. */
import { BentoCache, bentostore } from "npm:bentocache@1.6.1";
import { memoryDriver } from "npm:bentocache@1.6.1/drivers/memory";
import { redisDriver } from "npm:bentocache@1.6.1/drivers/redis";
import { Redis } from "npm:ioredis@5";
import { LruCache, TieredCache } from "../../../cache/mod.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { RedisServer } from "../../../servers/redis/mod.ts";
import type { Case } from "../case.ts";

const TTL_MS = 600_000;

let connection;
let clients;
let prefixCount = 0;

export async function setUp() {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await RedisServer.start({ port: 0 }));
  clients = [
    stack.use(await RedisClient.connect(server.url)),
    stack.use(await RedisClient.connect(server.url)),
  ];
  connection = new Redis({ host: "127.0.0.1", port: server.port });
  stack.defer(() => connection.quit());
  return stack.move();
}

function createBento(prefix) {
  const store = bentostore().useL1Layer(memoryDriver()).useL2Layer(redisDriver({ connection }));
  return new BentoCache({ default: "store", stores: { store }, prefix, ttl: TTL_MS });
}

function createTiered(client, prefix) {
  return new TieredCache(new LruCache({ maxEntries: 100 }), client, { prefix, ttlMs: TTL_MS });
}

function withReplicas({ theirs, ours, ...rest }): Case {
  const prefix = `case${prefixCount++}`;
  return {
    ...rest,
    peer: "BentoCache",
    theirs: () => theirs(createBento(prefix), createBento(prefix)),
    ours: ours && (() => ours(...clients.map((client) => createTiered(client, `ours:${prefix}:`)))),
  };
}

/** A task in which one replica stores a value, and the other reads it. */
function share(task, value, result, difference) {
  return {
    task,
    async theirs(cache, other) {
      await cache.set({ key: "a", value });
      return other.get({ key: "a" });
    },
    async ours(cache, other) {
      await cache.set("a", value);
      return other.get("a");
    },
    result,
    difference,
  };
}

class User {
  name = "Ada";
}

export const cases: Case[] = [
  share("Share a value with another replica", { id: 7, roles: ["admin"] }, {
    id: 7,
    roles: ["admin"],
  }),
  share("Cache an object with an `undefined` property", { id: 7, note: undefined }, { id: 7 }),
  share("Cache a date", { at: new Date(0) }, { at: "1970-01-01T00:00:00.000Z" }, {
    kind: "harmless",
    reason: "A date comes back as a `Date`, not as a string.",
    result: { at: new Date(0) },
  }),
  share("Cache an instance of a class", new User(), { name: "Ada" }, {
    kind: "protective",
    reason:
      "The instance would come back from Redis without its methods, getters and private fields, so it is refused. Store plain data, or give `redisStore()` a `reviver`.",
    error: /would not come back as it is/,
  }),
  {
    task: "Load a value once for all callers and replicas",
    async theirs(cache, other, loads = 0) {
      const read = (replica) => replica.getOrSet({ key: "a", factory: () => ++loads });
      return [...await Promise.all([read(cache), read(cache)]), await read(other)];
    },
    async ours(cache, other, loads = 0) {
      const read = (replica) => replica.getOrLoad("a", () => ++loads);
      return [...await Promise.all([read(cache), read(cache)]), await read(other)];
    },
    result: [1, 1, 1],
  },
  {
    task: "Cache that a row does not exist",
    async theirs(cache, other) {
      await cache.getOrSet({ key: "a", factory: () => null });
      return other.getOrSet({ key: "a", factory: () => "loaded again" });
    },
    async ours(cache, other) {
      await cache.getOrLoad("a", () => null);
      return other.getOrLoad("a", () => "loaded again");
    },
    result: null,
  },
  {
    task: "Sort a loaded list in place",
    theirs: async (cache) => (await cache.getOrSet({ key: "a", factory: () => [2, 1] })).sort(),
    ours: async (cache) => (await cache.getOrLoad("a", () => [2, 1])).sort(),
    result: [1, 2],
    difference: {
      kind: "protective",
      reason:
        "The callers on a replica share one copy, so one request's change would leak into the others' responses, on that replica alone. The value is frozen, and its type is read-only: write `toSorted()`, or copy it.",
      error: /read.only/,
    },
  },
  {
    task: "Delete an entry from both tiers",
    async theirs(cache, other) {
      await cache.set({ key: "a", value: 1 });
      await cache.delete({ key: "a" });
      return [await cache.get({ key: "a" }), await other.get({ key: "a" })];
    },
    async ours(cache, other) {
      await cache.set("a", 1);
      await cache.delete("a");
      return [await cache.get("a"), await other.get("a")];
    },
    result: [undefined, undefined],
  },
  {
    task: "Invalidate the entries with a tag",
    async theirs(cache) {
      await cache.set({ key: "a", value: 1, tags: ["seller"] });
      await cache.set({ key: "b", value: 2 });
      await cache.deleteByTag({ tags: ["seller"] });
      return [await cache.get({ key: "a" }), await cache.get({ key: "b" })];
    },
    async ours(cache) {
      await cache.set("a", 1, { tags: ["seller"] });
      await cache.set("b", 2);
      await cache.invalidate("seller");
      return [await cache.get("a"), await cache.get("b")];
    },
    result: [undefined, 2],
  },
  {
    task: "Clear one namespace",
    async theirs(cache) {
      const [users, posts] = [cache.namespace("users"), cache.namespace("posts")];
      await users.set({ key: "7", value: "Ada" });
      await posts.set({ key: "7", value: "Tea" });
      await users.clear();
      return [await users.get({ key: "7" }), await posts.get({ key: "7" })];
    },
    async ours() {
      const [users, posts] = ["users:", "posts:"].map((prefix) => createTiered(clients[0], prefix));
      await users.set("7", "Ada");
      await posts.set("7", "Tea");
      await users.clear();
      return [await users.get("7"), await posts.get("7")];
    },
    result: [undefined, "Tea"],
  },
  {
    task: "Keep an entry for ever",
    async theirs(cache, other) {
      await cache.setForever({ key: "a", value: 1 });
      return other.get({ key: "a" });
    },
    async ours(cache, other) {
      await cache.set("a", 1, { ttlMs: Infinity });
      return other.get("a");
    },
    result: 1,
  },
  {
    task: "Read the cache inside a loader",
    theirs(cache) {
      const readRow = () => cache.getOrSet({ key: "row", factory: () => "Tea" });
      return cache.getOrSet({ key: "page", factory: async () => `<h1>${await readRow()}` });
    },
    ours(cache) {
      const readRow = () => cache.getOrLoad("row", () => "Tea");
      return cache.getOrLoad("page", async () => `<h1>${await readRow()}`);
    },
    result: "<h1>Tea",
  },
  {
    task: "Read and delete an entry in one call",
    async theirs(cache) {
      await cache.set({ key: "a", value: 1 });
      return [await cache.pull("a"), await cache.has({ key: "a" })];
    },
    result: [1, false],
    difference: {
      kind: "missing",
      reason: "There is no `pull()` or `has()`. Call `get()`, and then `delete()`.",
    },
  },
].map(withReplicas);
