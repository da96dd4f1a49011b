import { DatabaseSync } from "node:sqlite";
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { ShardedClient, ShardedCluster } from "../../../servers/denokv/mod.ts";
import { databasePrefix } from "../../../servers/kv_connect/mod.ts";
import { keySource, parseKey } from "./_keys.ts";

ifAllowed.test("a value that is saved in the console keeps its expiry", async () => {
  using folder = temporaryFolder();
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using client = await ShardedClient.connect(cluster.urls, { token: cluster.token });
  const key = parseKey("token");
  const expires = Date.UTC(2200, 0);
  await client.put(Uint8Array.of(...databasePrefix(""), ...key), Uint8Array.of(3), { expires });

  const source = keySource(client, "");
  await source.write!(key.toHex(), new Map([["Value", '"new"']]));

  assertEquals((await source.get!(key.toHex()))!.cells, ['["token"]', '"new"']);
  await client.admin.exportDenoKv(`${folder.path}/kv.db`);
  using file = new DatabaseSync(`${folder.path}/kv.db`);
  assertEquals(file.prepare("SELECT expiration_ms FROM kv").get()!["expiration_ms"], expires);
});
