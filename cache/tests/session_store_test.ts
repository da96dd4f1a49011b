import { assert, assertEquals, assertThrows } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { App, type Session, session, type SessionStore } from "../../web/mod.ts";
import {
  FifoCache,
  LfuCache,
  LruCache,
  S3FifoCache,
  SieveCache,
  TieredCache,
  TinyLfuCache,
} from "../mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient, RedisCluster } from "../redis_client/mod.ts";
import { keysIn, onEachDenoKv } from "./_test_deno_kv.ts";

const TTL_MS = 3_600_000;

/** Logs in, and logs out during a slow request. `checkTtl` gets the id of the live session. */
async function checkStore(
  store: SessionStore,
  checkTtl: (id: string) => unknown,
): Promise<void> {
  let action: (session: Session) => unknown;
  const app = new App<{ session: Session }>().use(session({ store, ttlMs: TTL_MS }))
    .get("/", async (c) => c.json(await action(c.get("session")) ?? null));
  const ask = async (cookie: string, run: typeof action) => {
    action = run;
    const response = await app.request("/", { headers: { cookie } });
    const value = response.ok ? await response.json() : await response.text();
    return {
      status: response.status,
      value,
      cookie: response.headers.getSetCookie()[0]?.split(";")[0],
    };
  };
  const logIn = async () => (await ask("", (own) => own.set("user", "Zoë"))).cookie!;
  const userOf = async (cookie: string) => (await ask(cookie, (own) => own.get("user"))).value;

  const cookie = await logIn();
  assertEquals(await userOf(cookie), "Zoë");
  const slow = await ask(cookie, async (own) => {
    await ask(cookie, (other) => other.destroy());
    own.set("seen", 1);
  });
  assertEquals([slow.status, slow.cookie, await userOf(cookie)], [409, undefined, null]);

  await checkTtl((await logIn()).split("=")[1]!);
}

Deno.test("`session()` keeps sessions in each cache, until their TTL is over", async () => {
  for (const Cache of [LruCache, SieveCache, S3FifoCache, TinyLfuCache, FifoCache, LfuCache]) {
    for (const bound of [{ maxEntries: 100 }, { maxBytes: 100_000 }]) {
      let nowMs = 0;
      using cache = new Cache<string, string>({ ...bound, now: () => nowMs });
      await checkStore(cache, (id) => {
        nowMs = TTL_MS - 1;
        assert(cache.has(id));
        nowMs = TTL_MS + 1;
        assert(!cache.has(id));
      });
    }
  }
});

Deno.test("`session()` keeps sessions in a kv database or namespace, with a TTL", async () => {
  await using db = await Database.open("/db", { ttl: true, fileSystem: new MemoryFileSystem() });
  for (const store of [db, db.namespace("shop")]) {
    await checkStore(store, (id) => {
      const key = store.namespace("session", { keyEncoding: "utf8" }).encodeKey(id);
      const leftMs = db.expiresSync(key)! - Date.now();
      assert(leftMs > 0 && leftMs <= TTL_MS);
    });
  }
});

ifAllowed.test("`session()` keeps sessions in Redis, with a TTL", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  await checkStore(redis, async (id) => {
    const leftMs = await redis.pttl(`session:${id}`);
    assert(leftMs > 0 && leftMs <= TTL_MS);
  });
});

ifAllowed.test("`session()` keeps sessions in a Redis cluster", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 3 });
  await using redis = await RedisCluster.connect(cluster.urls);
  await checkStore(redis, async (id) => assert(await redis.pttl(`session:${id}`) > 0));
});

ifAllowed.test("`session()` keeps sessions in Deno KV, with a TTL (Deno)", async (test) => {
  await onEachDenoKv(test, async (connect) => {
    const kv = await connect();
    await checkStore(kv, async (id) => {
      assert((await keysIn(kv)).some((key) => key.join() === `groundwork,session,${id}`));
    });

    const replicaOn = (store: Deno.Kv) =>
      new App().use(session<{ cart: string }>({ store, ttlMs: TTL_MS }))
        .post("/", (c) => c.json(c.get("session").set("cart", "€".repeat(50_000)) ?? null))
        .get("/", (c) => c.json(c.get("session").get("cart")?.length ?? null));
    const saved = await replicaOn(kv).request("/", { method: "POST" });
    const headers = { cookie: saved.headers.getSetCookie()[0]!.split(";")[0]! };
    const other = replicaOn(await connect());
    assertEquals(await (await other.request("/", { headers })).json(), 50_000);

    const laterMs = Date.now() + TTL_MS + 1;
    using _ = stub(Date, "now", () => laterMs);
    assertEquals(await (await other.request("/", { headers })).json(), null);
  });
});

Deno.test("`session()` refuses a `TieredCache`, whose local copy would outlive a logout", () => {
  const store = new TieredCache(
    new LruCache({ maxEntries: 1, ttlMs: 600_000 }),
    new Map(),
  ) as never;
  assertThrows(() => session({ store }), TypeError, "get(id), set(id, text, ttlMs) and delete(id)");
});
