import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import {
  type CommonOptions,
  serverContract,
  type SubjectClient,
} from "../../_internal/testing/server_contract.ts";
import { storeContract, type StoreSubject } from "../../_internal/testing/store_contract.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { Wire } from "./_test_wire.ts";
import { encodeRequest, RedisServer, type RedisServerOptions } from "./mod.ts";

async function call(server: RedisServer, ...args: string[]): Promise<unknown> {
  using wire = await Wire.to(server);
  return await wire.call(...args);
}

async function connect(url: string, ca?: string): Promise<SubjectClient> {
  const tls = ca === undefined ? false : { caCerts: [ca] };
  const redis = await RedisClient.connect(url, { tls, reconnect: false });
  return {
    put: (key, value) => redis.set(key, value),
    get: async (key) => await redis.get(key) ?? undefined,
    [Symbol.asyncDispose]: () => redis.destroy(),
  };
}

serverContract<RedisServer>({
  name: "`RedisServer`",
  // The levels of its log keep Redis' names.
  start: (options) => RedisServer.start(options as Omit<CommonOptions, "log">),
  connect,
  login: (url, password) => connect(password ? url.replace("//", `//:${password}@`) : url),
  smallLimits: { maxBulkBytes: 10_000 },
  provokeLog: (server) => call(server, "EVAL", "redis.log(redis.LOG_WARNING, 'hello')", "0"),
  startOnSocket: (unixsocket) => RedisServer.start({ parameters: { unixsocket, port: "0" } }),
  forgery: { path: "/", body: "SET forged 1\r\n" },
  waitOnServer: async (server) => assertEquals(await call(server, "BLPOP", "none", "0.05"), null),
  async startMinute(server) {
    await call(server, "SET", "minute", "1", "EX", "60");
    return async () => await call(server, "GET", "minute") === null;
  },
  async flood(url, stall) {
    const wire = await Wire.to({ port: Number(new URL(url).port) });
    await wire.call("SET", "large", "x".repeat(2 ** 20));
    stall();
    for (let i = 0; i < 512; i++) await wire.raw(encodeRequest(["GET", "large"]));
    return { [Symbol.asyncDispose]: () => Promise.resolve(wire[Symbol.dispose]()) };
  },
  notApplicable: { digits: "values are bytes, and cjson has Lua's doubles as in Redis" },
  async withFailingCallbacks(fail) {
    using folder = temporaryFolder();
    const aof = join(folder.path, "appendonly.aof");
    await using server = await RedisServer.start({ port: 0, aof, onLoading: fail, log: fail });
    return [String(await call(server, "EVAL", "redis.log(redis.LOG_WARNING, 'hello')", "0"))];
  },
  startOnFolder: (dataDir) => RedisServer.start({ port: 0, dataDir, log: () => {} }),
});

ifAllowed.test("`RedisServer` with `dataDir` syncs every write, and never ignores the snapshot of `dir`", async () => {
  using folder = temporaryFolder();
  {
    await using first = await RedisServer.start({ port: 0, dir: folder.path });
    await call(first, "SET", "saved", "1");
  }
  await assertRejects(
    () => RedisServer.start({ port: 0, dataDir: folder.path }),
    Error,
    "snapshot",
  );
  {
    await using second = await RedisServer.start({ port: 0, dir: folder.path });
    await call(second, "CONFIG", "SET", "appendonly", "yes");
  }
  await using next = await RedisServer.start({ port: 0, dataDir: folder.path });
  assertEquals(await call(next, "GET", "saved"), "1");
  assertEquals(await call(next, "CONFIG", "GET", "appendonly"), ["appendonly", "yes"]);
  assertEquals(await call(next, "CONFIG", "GET", "appendfsync"), ["appendfsync", "always"]);
});

/** Sends a request, and drops its reply as it arrives. */
async function drain({ port }: RedisServer, args: string[]): Promise<void> {
  using conn = await Deno.connect({ hostname: "127.0.0.1", port });
  for (const request of [args, ["QUIT"]]) {
    const bytes = encodeRequest(request);
    for (let at = 0; at < bytes.length;) at += await conn.write(bytes.subarray(at));
  }
  const buffer = new Uint8Array(2 ** 20);
  while (await conn.read(buffer) !== null);
}

/** A server that keeps its data in the append-only file, or else saves after each write. */
function store(name: string, appendonly: "yes" | "no"): Omit<StoreSubject, "fixtures"> {
  const optionsOf = (dir: string): RedisServerOptions => ({ dir, parameters: { appendonly } });
  return {
    name,
    smallHeapMib: 192,
    advice: /redis repair --dir /,
    bookkeeping: /\.manifest$/,
    unchecked: /\.aof$/,
    repair: (dir) => RedisServer.repair(optionsOf(dir)),
    tear(dir) {
      const path = join(dir, "appendonlydir", "appendonly.aof.3.incr.aof");
      const torn = encodeRequest(["SET", "torn", "value"]).subarray(0, 23);
      Deno.writeFileSync(path, torn, { append: true, create: false });
      return { path, sizeBytes: torn.length };
    },
    async open(dir, log, purpose) {
      const server = await RedisServer.start({
        ...optionsOf(dir),
        ...purpose === "full disk" && { appendfsync: "always" },
        port: 0,
        log: (entry) => log({ ...entry, level: "info" }),
      });
      const redis = await RedisClient.connect(server.url, {
        reconnect: false,
        commandTimeoutMs: 300_000,
      });
      const info = async () => String(await call(server, "INFO", "persistence"));
      const inBackground = async (command: string) => {
        await call(server, command);
        await until(command, async () => !/in_progress:1/.test(await info()));
      };
      return {
        async put(key, value) {
          // A write that cannot be synced costs its connection.
          if (purpose === "full disk") assertEquals(await call(server, "SET", key, value), "OK");
          else await redis.set(key, value);
          if (appendonly === "no") assertEquals(await call(server, "SAVE"), "OK");
        },
        get: async (key) => await redis.get(key) ?? undefined,
        isHealthy: async () => (await info()).includes("aof_last_write_status:ok"),
        settle: () => inBackground(appendonly === "yes" ? "BGREWRITEAOF" : "BGSAVE"),
        putQuickly: (key, value) => redis.set(key, value),
        settleWhenFull: () => inBackground(appendonly === "yes" ? "BGREWRITEAOF" : "BGSAVE"),
        collection: {
          add: (pieces) => redis.rpush("collection", ...pieces),
          size: async () => Number(await call(server, "LLEN", "collection")),
        },
        async readEverything() {
          const keys = await call(server, "KEYS", "key*") as string[];
          await drain(server, ["MGET", ...keys, ...keys]);
          await inBackground("BGSAVE");
          await inBackground("BGREWRITEAOF");
          await call(server, "CONFIG", "SET", "appendonly", "no", "save", "");
          const gather = "for _, key in ipairs(KEYS) do local value = redis.call('GETDEL', key) " +
            "redis.call('RPUSH', 'list', value) redis.call('HSET', 'hash', key, value) end";
          await call(server, "EVAL", gather, String(keys.length), ...keys);
          await drain(server, ["LRANGE", "list", "0", "-1"]);
          await drain(server, ["HGETALL", "hash"]);
          await drain(server, ["DUMP", "list"]);
        },
        async [Symbol.asyncDispose]() {
          await redis.destroy();
          await server.close();
        },
      };
    },
  };
}

storeContract({
  ...store("`RedisServer` with an append-only file", "yes"),
  fixtures: { folder: new URL("./testdata/folders/aof/", import.meta.url), format: 1 },
  alwaysRuns: ["one large value"],
});

storeContract({
  ...store("`RedisServer` with snapshots", "no"),
  fixtures: { folder: new URL("./testdata/folders/rdb/", import.meta.url), format: 1 },
  notApplicable: {
    "torn tail": "a snapshot appears whole or not at all",
    "refused write": "a write is acknowledged before it is saved",
    "full disk": "a write is acknowledged before it is saved",
    "bounded reads": "the same as with an append-only file",
  },
});
