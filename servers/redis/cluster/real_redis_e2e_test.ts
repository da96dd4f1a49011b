/** `redis-cli --cluster` on our nodes, and on a cluster that mixes them with those of the installed Redis. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { RedisCluster } from "../../../cache/redis_client/mod.ts";
import {
  HAS_REDIS,
  startReal,
  type TestServer,
  WITHOUT_REDIS,
} from "../../../cache/redis_client/servers_test.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Wire } from "../_test_wire.ts";
import { assertInSync, field, startNode } from "../replication/_test_nodes.ts";
import { ask, idOf, meet, session, tell, untilInfo, viewOf } from "./_test_cluster.ts";

const PARAMETERS = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": "2000",
  "repl-diskless-sync-delay": "0",
  "repl-ping-replica-period": "1",
};

function start(kind: string): Promise<TestServer> {
  if (kind === "own") return startNode(PARAMETERS);
  const parameters = { ...PARAMETERS, "cluster-port": String(freePort()) };
  return startReal({
    args: Object.entries(parameters).flatMap(([name, value]) => [`--${name}`, value]),
  });
}

function addressOf({ port }: TestServer): string {
  return `127.0.0.1:${port}`;
}

async function cli(line: string): Promise<{ success: boolean; text: string }> {
  const args = ["--cluster-yes", "--cluster", ...line.split(" ")];
  const { success, stdout } = await new Deno.Command("redis-cli", { args, stdin: "null" }).output();
  return { success, text: new TextDecoder().decode(stdout) };
}

async function mustRun(line: string): Promise<string> {
  const { success, text } = await cli(line);
  assert(success, text);
  return text;
}

async function untilChecked(node: TestServer): Promise<void> {
  await until("the check passes", async () => (await cli(`check ${addressOf(node)}`)).success);
}

for (const kinds of ["own own own", "own real own"]) {
  ifAllowed.test({
    name: `redis-cli creates, reshards, checks and fixes a cluster of ${kinds}${WITHOUT_REDIS}`,
    ignore: !HAS_REDIS,
    async fn() {
      await using stack = new AsyncDisposableStack();
      const nodes: TestServer[] = [];
      for (const kind of kinds.split(" ")) nodes.push(stack.use(await start(kind)));
      const [a, b, c] = nodes as [TestServer, TestServer, TestServer];
      assertStringIncludes(
        await mustRun(`create ${nodes.map(addressOf).join(" ")}`),
        "All 16384 slots covered",
      );
      await untilInfo(nodes, "cluster_state:ok");
      await using redis = await RedisCluster.connect([`redis://${addressOf(a)}`], {
        splitMultiKey: true,
      });
      const keys = Array.from({ length: 3000 }, (_, i) => `key${i}`);
      await redis.mset(Object.fromEntries(keys.map((key) => [key, key])));
      for (const [from, to] of [[b, a], [a, b]] as const) {
        const before = Number(await ask(to, "dbsize"));
        const ends = `--cluster-from ${await idOf(from)} --cluster-to ${await idOf(to)}`;
        await mustRun(`reshard ${addressOf(c)} ${ends} --cluster-slots 40`);
        await untilChecked(c);
        assert(Number(await ask(to, "dbsize")) > before);
      }
      // A migration that has stopped early. `fix` gives the slot to the node with the most keys, and
      // a node that hears by gossip that it has lost a slot deletes its keys there, in Redis too.
      await tell(c, "mset {foo}1 1 {foo}2 2 {foo}3 3");
      await tell(b, `cluster setslot 12182 importing ${await idOf(c)}`);
      await tell(c, `cluster setslot 12182 migrating ${await idOf(b)}`);
      await tell(c, `migrate 127.0.0.1 ${b.port} {foo}1 0 30000`);
      assertStringIncludes(
        (await cli(`check ${addressOf(a)}`)).text,
        "The following slots are open: 12182",
      );
      await mustRun(`fix ${addressOf(a)}`);
      await untilChecked(a);
      assertEquals(await redis.mget("{foo}1", "{foo}2", "{foo}3"), ["1", "2", "3"]);
      assertEquals(await redis.mget(...keys), keys);
    },
  });
}

// Each kind of node is a voter, and is elected by the other kind once.
for (const [primaryKind, replicaKind] of [["real", "own"], ["own", "real"]] as const) {
  ifAllowed.test({
    name:
      `in a mixed cluster, a replica (${replicaKind}) replaces its primary (${primaryKind})${WITHOUT_REDIS}`,
    ignore: !HAS_REDIS,
    async fn() {
      await using own = await start("own");
      await using real = await start("real");
      await using replica = await start(replicaKind);
      await using doomed = new AsyncDisposableStack();
      const primary = doomed.use(await start(primaryKind));
      const nodes = [own, real, primary, replica];
      await tell(own, "cluster addslotsrange 0 4999");
      await tell(real, "cluster addslotsrange 5000 9999");
      await tell(primary, "cluster addslotsrange 10000 16383");
      for (const [at, node] of nodes.entries()) {
        for (const other of nodes.slice(0, at)) await meet(node, other);
      }
      await untilInfo(nodes, "cluster_state:ok");
      const id = await idOf(replica);
      await tell(replica, `cluster replicate ${await idOf(primary)}`);
      await tell(primary, "set foo bar");
      await assertInSync(primary, replica);
      for (const node of nodes) {
        await until(
          "the replica is known",
          async () => (await viewOf(node, id))[2]?.includes("slave"),
        );
      }
      using wire = await Wire.to(replica);
      await wire.call("subscribe", "news");
      await wire.call("ssubscribe", "foo");
      await session(primary, "publish news 1", "spublish foo 2");
      assertEquals([await wire.read(), await wire.read()], [["message", "news", "1"], [
        "smessage",
        "foo",
        "2",
      ]]);
      if (replicaKind === "own") {
        // The way into this server without stopping, and the way out again.
        for (const [next, last] of [[replica, primary], [primary, replica]] as const) {
          await until("the roles are swapped", async () => {
            await ask(next, "cluster failover");
            return await field(last, "role") === "slave" || await field(next, "role") === "master";
          });
          await assertInSync(next, last);
        }
      }
      await doomed.disposeAsync();
      await until("the replica serves", async () => await ask(replica, "get foo") === "bar");
      for (const node of [own, real]) {
        await until(
          "it redirects",
          async () => await ask(node, "get foo") === `-MOVED 12182 ${addressOf(replica)}`,
        );
      }
    },
  });
}
