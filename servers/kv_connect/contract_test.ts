import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import process from "node:process";
import { collectGarbage } from "../../_internal/memory.ts";
import { ConnectClient, connectSubject, TOKEN } from "../../_internal/testing/kv_connect.ts";
import { serverContract } from "../../_internal/testing/server_contract.ts";
import { storeContract, type StoreSubject } from "../../_internal/testing/store_contract.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { main } from "../../kv/cli.ts";
import { Database, exportJsonLines } from "../../kv/mod.ts";
import { KvConnectServer } from "./mod.ts";

serverContract<KvConnectServer>({
  ...connectSubject,
  name: "KvConnectServer",
  start: (options) => KvConnectServer.start({ password: TOKEN, ...options }),
  login: (url, password) => new ConnectClient(url, undefined, password ?? ""),
  startOnFolder: (path) =>
    KvConnectServer.start({
      password: TOKEN,
      port: 0,
      dataDir: path,
      limits: { valueBytes: 200_000 },
    }),
  async startMinute({ url }) {
    await using writer = new ConnectClient(url);
    await writer.put("minute", "1", systemClock.now() + 59_000);
    return async () => {
      await using reader = new ConnectClient(url);
      return await reader.get("minute") === undefined;
    };
  },
});

const encoder = new TextEncoder();

/** Runs `groundwork kv COMMAND --data FOLDER`, and tells whether it succeeded. */
async function command(folder: string, ...words: string[]): Promise<boolean> {
  const streams = { output() {}, error() {}, progress() {}, input: ReadableStream.from([]) };
  return await main([...words, "--data", folder], streams) === 0;
}

const upkeep: Omit<StoreSubject, "name" | "fixtures" | "open"> = {
  advice: /kv repair --data /,
  repair: async (folder, refusal) =>
    assert(await command(folder, "repair", ...refusal.match(/--lifetimes/) ?? [])),
  verify: (folder) => command(folder, "verify"),
  tear(folder) {
    const names = [...Deno.readDirSync(folder)].map(({ name }) => name);
    const path = join(folder, names.filter((name) => name.endsWith(".log")).sort().at(-1)!);
    Deno.writeFileSync(path, new Uint8Array(23).fill(1), { append: true });
    return { path, sizeBytes: 23 };
  },
};

storeContract({
  ...upkeep,
  name: "Database",
  fixtures: { folder: new URL("../../kv/testdata/folders/database/", import.meta.url), format: 1 },
  alwaysRuns: ["full disk"],
  async open(folder, log) {
    const db = await Database.open(folder, { log });
    return {
      put: (key, value) => db.put(encoder.encode(key), encoder.encode(value), { sync: true }),
      async get(key) {
        const value = await db.get(encoder.encode(key));
        return value && new TextDecoder().decode(value);
      },
      isHealthy: () => db.failure === undefined,
      settle: () => db.compactRange(),
      position: () => db.sequence,
      async *feed(since) {
        for await (const { operations } of db.changes({ since: Number(since) })) {
          yield* operations.map(({ key }) => new TextDecoder().decode(key));
        }
      },
      async readEverything() {
        for await (const chunk of exportJsonLines(db)) assert(chunk.length < 2 ** 21);
        assertEquals((await db.verify()).problems, []);
        await db.compactRange();
      },
      [Symbol.asyncDispose]: () => db.close(),
    };
  },
});

storeContract({
  ...upkeep,
  name: "KvConnectServer",
  fixtures: { folder: new URL("./testdata/folders/server/", import.meta.url), format: 1 },
  async open(path, log) {
    const server = await KvConnectServer.start({ password: TOKEN, port: 0, dataDir: path, log });
    const client = new ConnectClient(server.url);
    return {
      put: (key, value) => client.put(key, value),
      get: (key) => client.get(key),
      position: () => client.lastVersionstamp,
      async isHealthy() {
        const response = await fetch(`${server.url}/health`);
        await response.text();
        return response.ok;
      },
      async readEverything() {
        // 16 pages of 25 MB, which stay unread for a while, must not all be in memory.
        const page = { 1: { 1: "key", 2: "kez", 3: 500 } };
        collectGarbage();
        const beforeBytes = process.memoryUsage().external;
        await Promise.all(Array.from({ length: 16 }, async () => {
          const response = await client.open("/data/snapshot_read", page);
          await sleep(100);
          collectGarbage();
          const heldMib = (process.memoryUsage().external - beforeBytes) / 2 ** 20;
          assert(heldMib < 200, `The server holds ${heldMib} MiB`);
          let sizeBytes = 0;
          for await (const chunk of response) sizeBytes += chunk.length;
          assert(sizeBytes > 500 * 50_000);
        }));
      },
      async [Symbol.asyncDispose]() {
        await client[Symbol.asyncDispose]();
        await server.close();
      },
    };
  },
});
