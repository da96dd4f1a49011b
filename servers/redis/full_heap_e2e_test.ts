/** One key of each type, with many small members, fills the heap and is loaded again. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { checkFullHeap } from "../../_internal/testing/store/full_heap.ts";
import type { OpenStore } from "../../_internal/testing/store/subject.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { RedisServer } from "./mod.ts";

const MEMBERS_PER_PIECE = 80;

interface KeyType {
  /** Returns the command that adds the members. */
  add(members: string[]): [string, ...string[]];
  size: string;
}

const TYPES: Record<string, KeyType> = {
  list: { add: (members) => ["RPUSH", "key", ...members], size: "LLEN" },
  set: { add: (members) => ["SADD", "key", ...members], size: "SCARD" },
  hash: { add: (members) => ["HSET", "key", ...members.flatMap((it) => [it, "1"])], size: "HLEN" },
  "sorted set": {
    add: (members) => ["ZADD", "key", ...members.flatMap((member) => ["1", member])],
    size: "ZCARD",
  },
  stream: {
    add: (members) => [
      "EVAL",
      "#!lua\nfor _, member in ipairs(ARGV) do redis.call('XADD', 'key', '*', 'field', member) end",
      "0",
      ...members,
    ],
    size: "XLEN",
  },
  "JSON document": {
    add: (members) => [
      "EVAL",
      "#!lua\nredis.call('JSON.SET', 'key', '$', '[]', 'NX') " +
      "redis.call('JSON.ARRAPPEND', 'key', '$', unpack(ARGV))",
      "0",
      ...members.map((member) => JSON.stringify({ tags: [member] })),
    ],
    size: "JSON.ARRLEN",
  },
};

async function open(dir: string, type: KeyType, isRewritten: boolean): Promise<OpenStore> {
  const parameters = { appendonly: "yes", "auto-aof-rewrite-percentage": "0", save: "" };
  const server = await RedisServer.start({ port: 0, dir, parameters, json: true, log() {} });
  const redis = await RedisClient.connect(server.url, {
    reconnect: false,
    commandTimeoutMs: 300_000,
  });
  const info = async () => String(await redis.command("INFO", "persistence"));
  return {
    put: (key, value) => redis.set(key, value),
    get: async (key) => await redis.get(key) ?? undefined,
    isHealthy: () => true,
    collection: {
      add(pieces) {
        const pattern = new RegExp(`.{${pieces[0]!.length / MEMBERS_PER_PIECE}}`, "g");
        return redis.command(...type.add(pieces.flatMap((piece) => piece.match(pattern)!)));
      },
      size: async () => Number(await redis.command(type.size, "key")) / MEMBERS_PER_PIECE,
    },
    async settleWhenFull() {
      if (!isRewritten) return;
      await redis.command("BGREWRITEAOF");
      await until("the rewrite", async () => !/in_progress:1/.test(await info()));
      assertEquals(/aof_last_bgrewrite_status:(\w+)/.exec(await info())![1], "ok");
    },
    async [Symbol.asyncDispose]() {
      await redis.destroy();
      await server.close();
    },
  };
}

for (const [name, type] of Object.entries(TYPES)) {
  for (const file of ["snapshot", "log"]) {
    const title = `A ${name} that fills the heap is loaded from the ${file} (soak)`;
    const subject = { open: (dir: string) => open(dir, type, file === "snapshot") };
    ifAllowed.test(title, () => checkFullHeap(subject, title, "one large value"));
  }
}
