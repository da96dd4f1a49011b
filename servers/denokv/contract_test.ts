import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { serverContract } from "../../_internal/testing/server_contract.ts";
import { ConnectClient, connectSubject, TOKEN } from "../../_internal/testing/kv_connect.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { repairStore, ShardedClient, ShardedCluster, ShardedError, ShardedNode } from "./mod.ts";

serverContract<ShardedNode>({
  ...connectSubject,
  name: "ShardedNode",
  start: (options) => ShardedNode.start({ password: TOKEN, ...options }),
  login: (url, password) => new ConnectClient(url, undefined, password ?? ""),
  // It keeps 128 MiB free.
  smallDiskMib: 256,
  startOnFolder: (path) =>
    ShardedNode.start({
      password: TOKEN,
      port: 0,
      dataDir: path,
      limits: { valueBytes: 200_000 },
      settings: { reserveBytes: 2 ** 20 },
    }),
  notApplicable: {
    ...connectSubject.notApplicable,
    "clock": "the simulator moves its clock",
  },
});

storeContract({
  name: "ShardedNode",
  fixtures: { folder: new URL("./testdata/folders/node/", import.meta.url), format: 1 },
  // It keeps 128 MiB free.
  smallDiskMib: 256,
  async open(path, log) {
    const settings = { reserveBytes: 2 ** 20 };
    const node = await ShardedNode.start({
      password: TOKEN,
      port: 0,
      dataDir: path,
      log,
      settings,
    });
    const client = new ConnectClient(node.url);
    return {
      put: (key, value) => client.put(key, value),
      get: (key) => client.get(key),
      position: () => client.lastVersionstamp,
      isHealthy: () =>
        fetch(`${node.url}/health`).then((one) => one.text(), String).then((text) =>
          text === "ok\n"
        ),
      async readEverything() {
        await Promise.all(Array.from({ length: 16 }, async () => {
          const response = await client.open("/data/snapshot_read", {
            1: { 1: "key", 2: "kez", 3: 200 },
          });
          let sizeBytes = 0;
          for await (const chunk of response) sizeBytes += chunk.length;
          assert(sizeBytes > 200 * 50_000);
        }));
        await using native = await ShardedClient.connect(node.url, { token: TOKEN });
        assert((await native.admin.backup(`${path}.backup`)).entries > 200);
      },
      async [Symbol.asyncDispose]() {
        await client[Symbol.asyncDispose]();
        await node.close();
      },
    };
  },
  advice: /denokv repair/,
  repair: repairStore,
  tear(folder) {
    const path = `${folder}/log/000001.log`;
    fs.appendFileSync(path, new Uint8Array(23).fill(1));
    return { path, sizeBytes: 23 };
  },
  smallHeapMib: 176,
});

async function valueAt(url: string, token: string, value?: Uint8Array): Promise<unknown> {
  await using client = await ShardedClient.connect(url, { token });
  if (value !== undefined) await client.put(Uint8Array.of(1), value);
  return await client.get(Uint8Array.of(1));
}

ifAllowed.test("`repairStore()` keeps what either the log or the rows of a single node have", async () => {
  for (const lost of ["log", "rows"]) {
    using folder = temporaryFolder();
    const start = () => ShardedNode.start({ password: TOKEN, port: 0, dataDir: folder.path });
    {
      await using node = await start();
      await valueAt(node.url, TOKEN, Uint8Array.of(7));
    }
    fs.rmSync(`${folder.path}/${lost}`, { recursive: true });
    await assertRejects(start, ShardedError, ` repair ${folder.path}`);
    await repairStore(folder.path);
    await using node = await start();
    assertEquals(await valueAt(node.url, TOKEN), Uint8Array.of(7));
  }
});

ifAllowed.test("a ShardedCluster outlives the loss of one store's log and of members.json", async () => {
  using folder = temporaryFolder();
  const start = () => ShardedCluster.start({ path: folder.path });
  {
    await using cluster = await start();
    await valueAt(cluster.urls[0]!, cluster.token, Uint8Array.of(7));
  }
  fs.rmSync(`${folder.path}/members.json`);
  await (await start()).close();
  fs.rmSync(`${folder.path}/1/log/000001.log`);
  await assertRejects(start, ShardedError, "000001.log");
  await repairStore(`${folder.path}/1`);
  await using cluster = await start();
  assertEquals(cluster.nodes.map(({ id }) => id), [2, 3, 4]);
  assertEquals(await valueAt(cluster.urls[2]!, cluster.token), Uint8Array.of(7));
});
