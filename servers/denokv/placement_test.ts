import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { ShardedCluster } from "./mod.ts";

ifAllowed.test("a rule of regions is refused until the stores that it needs have joined", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  await cluster.add({ region: "eu" });
  const rule = { prefix: new TextEncoder().encode("eu/"), replicas: 2, regions: ["eu"] };
  await assertRejects(() => db.admin.setRule(rule), Error, "2 replicas need 2 stores in eu");
  assertEquals((await db.admin.status()).rules.length, 1);

  await cluster.add({ region: "eu" });
  await db.admin.setRule(rule);

  await until("two replicas in eu", async () => {
    const { stores, regions } = await db.admin.status();
    const range = regions.find(({ start }) => new TextDecoder().decode(start) === "eu/");
    const places = range?.voters.map((id) => stores.find((store) => store.id === id)?.region);
    return places?.join() === "eu,eu";
  });
});
