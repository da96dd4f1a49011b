import { assertEquals, assertStringIncludes } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { HAS_REDIS, startReal, WITHOUT_REDIS } from "../../../cache/redis_client/servers_test.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { message, Wire } from "../_test_wire.ts";
import { RedisServer } from "../server.ts";
import { assertInSync, call, field, type Node, replicaOf, startNode } from "./_test_nodes.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";

ifAllowed.test({
  name: `a Redis that follows gets everything, also what changes meanwhile${WITHOUT_REDIS}`,
  ignore: !HAS_REDIS,
  async fn() {
    const parameters = { "enable-debug-command": "yes" };
    await using server = await RedisServer.start({ port: 0, parameters, log: () => {} });
    using wire = await Wire.to(server);
    await wire.call("debug", "populate", "3000");
    await wire.call("xadd", "s", "*", "a", "1");
    const args = ["--enable-debug-command", "yes", "--replicaof", `127.0.0.1 ${server.port}`];
    await using real = await startReal({ args });
    using replica = await Wire.to(real);
    for (let i = 0; i < 500; i++) {
      await wire.call("set", `key:${i * 90}`, "changed", "px", "100000");
      await wire.call("select", String(i % 3));
      await wire.call(
        "eval",
        "redis.call('incr', 'n') redis.call('lpush', 'l', ARGV[1])",
        "0",
        "x",
      );
      await wire.call("select", "0");
    }
    await wire.call("set", "last", "1");
    for (let i = 0; i < 1_000 && await replica.call("get", "last") !== "1"; i++) {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    assertEquals(await replica.call("debug", "digest"), await wire.call("debug", "digest"));
    assertEquals(await wire.call("wait", "1", "0"), 1);
    const [role, , replicas] = await wire.call("role") as [string, number, string[][]];
    assertEquals([role, replicas.map(([ip, port]) => [ip, port])], ["master", [[
      "127.0.0.1",
      String(real.port),
    ]]]);
    assertStringIncludes(
      String(await wire.call("info", "replication")),
      `slave0:ip=127.0.0.1,port=${real.port},state=online,`,
    );
    await wire.call("config", "set", "min-replicas-to-write", "1", "min-replicas-max-lag", "600");
    assertEquals(await wire.call("set", "a", "1"), "OK");
    await wire.call("config", "set", "min-replicas-to-write", "2");
    assertEquals(message(await wire.call("set", "a", "1")).split(" ")[0], "NOREPLICAS");
  },
});

/** Writes every type, with the commands that are propagated as others. */
async function writeAll(node: Node, round: number): Promise<void> {
  using wire = await Wire.to(node);
  for (
    const line of [
      "set s v ex 1000",
      "getex s px 500000",
      "incrbyfloat f 0.1",
      "sadd set a b c 1",
      "spop set",
      "rpush l a b c",
      "blmove l m left right 0",
      "blmpop 0 1 l right",
      "brpoplpush m l 0",
      "hset h a 1",
      "hincrbyfloat h a 0.5",
      "zadd z 1.5 a 2 b",
      "bzpopmin z 0",
      "pfadd p a b",
      "setbit b 99 1",
      "geoadd g 13 52 a",
      "xadd x maxlen ~ 5 * a 1",
      "xgroup create x g 0",
      "xreadgroup group g c streams x >",
      "xautoclaim x g d 0 0",
      "expire h 1000",
    ]
  ) {
    await wire.call("select", String(round));
    await wire.call(...line.split(" "));
  }
}

/** Each comparison hashes all keys. */
const KEYS = IS_SOAK ? 20_000 : 2_000;

for (const diskless of ["yes", "no"]) {
  ifAllowed.test({
    name: `data moves in from Redis and out again, repl-diskless-sync ${diskless}${WITHOUT_REDIS}`,
    ignore: !HAS_REDIS,
    async fn() {
      const args = ["--repl-diskless-sync", diskless, "--repl-diskless-sync-delay", "0"];
      await using real = await startReal({ args });
      await call(real, "debug", "populate", String(KEYS));
      await writeAll(real, 1);
      await using own = await startNode(replicaOf(real));
      await assertInSync(real, own);
      await call(real, "client", "kill", "type", "replica");
      await writeAll(real, 2);
      await assertInSync(real, own);
      assertEquals(await call(real, "failover"), "OK");
      await assertInSync(own, real);
      await writeAll(own, 3);
      await assertInSync(own, real);
      assertEquals(await call(own, "failover"), "OK");
      await assertInSync(real, own);
      for (const node of [own, real]) {
        assertEquals(await field(node, "unexpected_error_replies"), "0");
      }
      assertEquals([await field(real, "sync_full"), await field(own, "sync_full")], ["1", "0"]);
    },
  });
}

ifAllowed.test({
  name: `Redis' Sentinel fails over when the primary stops, and the client follows${WITHOUT_REDIS}`,
  ignore: !HAS_REDIS,
  async fn() {
    using folder = temporaryFolder();
    await using primary = await startNode();
    await using replica = await startNode(replicaOf(primary));
    await assertInSync(primary, replica);
    const sentinel = { port: freePort() };
    const path = `${folder.path}/sentinel.conf`;
    Deno.writeTextFileSync(
      path,
      `bind 127.0.0.1\nport ${sentinel.port}\ndir ${folder.path}\n` +
        `sentinel monitor main 127.0.0.1 ${primary.port} 1\nsentinel down-after-milliseconds main 2000\n` +
        "sentinel failover-timeout main 5000\n",
    );
    await using _ = new Deno.Command("redis-server", { args: [path, "--sentinel"], stdout: "null" })
      .spawn();
    await until(
      "Sentinel knows the replica",
      async () =>
        /master-link-status,ok/.test(
          String(await call(sentinel, "sentinel", "replicas", "main").catch(() => "")),
        ),
    );
    await using redis = await RedisClient.connect({
      sentinel: { name: "main", nodes: [sentinel] },
      commandTimeoutMs: 60_000,
    });
    await redis.set("n", 1);
    assertEquals(await redis.command("WAIT", 1, 0), 1);
    await primary.close();
    assertEquals([await redis.get("n"), await redis.incr("n")], ["1", 2]);
    assertEquals([await field(replica, "role"), await call(replica, "get", "n")], ["master", "2"]);
  },
});
