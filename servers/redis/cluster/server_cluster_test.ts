import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { RedisClient, RedisCluster } from "../../../cache/redis_client/mod.ts";
import { RedisServer } from "../server.ts";
import { ask } from "./_test_cluster.ts";

ifAllowed.test("`startCluster()` resolves with slots and replicas in place on every node", async () => {
  await using cluster = await RedisServer.startCluster();
  const expected = [[0, 5461], [5462, 10_922], [10_923, 16_383]].map((range, at) => [
    ...range,
    cluster.primaries[at]!.port,
    cluster.replicas[at]!.port,
  ]);
  for (const node of cluster.nodes) {
    const rows = await ask(node, "cluster slots") as [number, number, ...number[][]][];
    assertEquals(
      rows.map(([first, last, ...nodes]) => [first, last, ...nodes.map((each) => each[1])]),
      expected,
    );
  }
  assertEquals(await ask(cluster.primaryOf("foo"), "set foo bar"), "OK");
});

ifAllowed.test("a counter loses no increment through `moveSlot()` and `failover()`, and survives `stop()`", async () => {
  await using cluster = await RedisServer.startCluster({ password: "secret" });
  await using redis = await RedisCluster.connect(cluster.urls, { password: "secret" });
  await redis.mset(Object.fromEntries(Array.from({ length: 250 }, (_, i) => [`{counter}${i}`, i])));
  let count = 0;
  let isOver = false;
  const counting = (async () => {
    while (!isOver) assertEquals(await redis.incr("counter"), ++count);
  })();
  try {
    for (let round = 0; round < (IS_SOAK ? 2 : 1); round++) {
      const before = cluster.primaryOf("counter");
      const owner = await cluster.moveSlot("counter");
      const heir = await cluster.failover(owner);
      assert(
        owner !== before && cluster.primaryOf("counter") === heir &&
          cluster.replicas.includes(owner),
      );
      const enough = count + 5;
      await Promise.race([counting, until("it counts", () => count >= enough)]);
    }
  } finally {
    isOver = true;
  }
  await counting;
  {
    // Replication is asynchronous, and the former primary may still be catching up.
    await using primary = await RedisClient.connect(cluster.primaryOf("counter").url, {
      password: "secret",
    });
    await primary.command("INCRBY", "counter", 0);
    await until("the replica has all", async () => await primary.command("WAIT", 1, 100) === 1);
  }
  await cluster.stop(cluster.primaryOf("counter"));
  assertEquals([cluster.primaries.length, cluster.replicas.length], [3, 2]);
  assertEquals(await redis.mget("counter", "{counter}249"), [String(count), "249"]);
  assertEquals(await redis.dbsize(), 251);
});

ifAllowed.test("`startCluster()` and its methods refuse what cannot be done", async () => {
  await assertRejects(
    () => RedisServer.startCluster({ node: 3 } as object),
    Error,
    'Did you mean "nodes"',
  );
  await assertRejects(
    () => RedisServer.startCluster({ nodes: 2, replicas: 2 }),
    RangeError,
    "at least 3 nodes",
  );
  await assertRejects(() => RedisServer.startCluster({ password: "" }), Error, "password");
  await assertRejects(
    () => RedisServer.startCluster({ parameters: { "cluster-enabled": "no" } }),
    TypeError,
    'sets the parameter "cluster-enabled" itself',
  );
  await using other = await RedisServer.start({ port: 0 });
  await assertRejects(
    () => RedisServer.startCluster({ parameters: { replicaof: `127.0.0.1 ${other.port}` } }),
    Error,
    "CLUSTER REPLICATE",
  );
  await using cluster = await RedisServer.startCluster({ nodes: 1 });
  assertThrows(() => cluster.primaryOf(16_384), RangeError);
  await assertRejects(() => cluster.failover(), Error, "there is no replica");
  await assertRejects(() => cluster.moveSlot(0), Error, "another running primary");
  await assertRejects(() => cluster.stop(other), TypeError);
});
