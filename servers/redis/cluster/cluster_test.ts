import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import { RedisClient, RedisCluster } from "../../../cache/redis_client/mod.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { assertInSync, field, startNode } from "../replication/_test_nodes.ts";
import { RedisServer } from "../server.ts";
import { ask, idOf, meet, session, tell, untilInfo, viewOf } from "./_test_cluster.ts";

const CLUSTER = { "cluster-enabled": "yes" };

ifAllowed.test("nodes learn of each other by gossip, settle their epochs, and forget together", async () => {
  await using a = await startNode(CLUSTER);
  await using b = await startNode(CLUSTER);
  await using c = await startNode({ ...CLUSTER, "cluster-announce-hostname": "c.example" });
  assertEquals(await ask(a, "get foo"), "-CLUSTERDOWN Hash slot not served");
  await tell(a, "cluster addslotsrange 0 8000");
  await tell(b, "cluster addslotsrange 8001 16383");
  await meet(a, b);
  await meet(c, b);
  await untilInfo([a, b, c], "cluster_state:ok");
  const id = await idOf(c);
  await until(
    "the hostname has spread",
    async () => (await viewOf(a, id))[1]?.endsWith(",c.example"),
  );
  await until("the epochs differ", async () => {
    const epochs = await Promise.all(
      [a, b, c].map(async (node) => (await viewOf(node, await idOf(node)))[6]),
    );
    return new Set(epochs).size === 3;
  });
  await tell(c, "cluster reset hard");
  assertNotEquals(await idOf(c), id);
  await tell(a, `cluster forget ${id}`);
  await untilInfo([a, b], "cluster_known_nodes:2");
});

ifAllowed.test("a primary deletes the keys of a slot that a later epoch has given to another", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 2 });
  const [loser, winner] = [cluster.primaryOf("bar"), cluster.primaryOf("foo")];
  await session(loser, "set bar 1", "set b 2");
  await session(winner, "cluster bumpepoch", `cluster setslot 5061 node ${await idOf(winner)}`);
  await until(
    "the slot has moved",
    async () => String(await ask(loser, "get bar")).startsWith("-MOVED"),
  );
  assertEquals(await ask(loser, "keys *"), ["b"]);
});

ifAllowed.test("a replica is elected when its primary fails, which follows it after a restart", async () => {
  using folder = temporaryFolder();
  const parameters = { "cluster-node-timeout": "300", "enable-debug-command": "yes" };
  await using cluster = await RedisServer.startCluster({ nodes: 2, parameters });
  const start = () => startNode({ ...CLUSTER, ...parameters }, { dir: folder.path });
  await using primary = await start();
  await using replica = await startNode({
    ...CLUSTER,
    ...parameters,
    "cluster-replica-validity-factor": "0",
  });
  const all = [...cluster.nodes, primary, replica];
  for (const node of [primary, replica]) await meet(node, cluster.nodes[0]!);
  const id = await idOf(primary);
  for (const node of all) {
    await until("it is known", async () => (await viewOf(node, id)).length > 0);
  }
  await tell(replica, `cluster replicate ${id}`);
  await untilInfo(all, "cluster_known_nodes:4");
  await tell(primary, `cluster setslot 12182 importing ${await idOf(cluster.primaryOf("foo"))}`);
  await tell(primary, `cluster setslot 12182 node ${id}`);
  await untilInfo(all, "cluster_size:3");
  await until("it is written", async () => await ask(primary, "set foo bar") === "OK");
  await assertInSync(primary, replica);
  await primary.close();
  await until("the replica serves", async () => await ask(replica, "append foo !") === 4);
  // It comes back on other ports, and believes that it has the slot.
  await using restarted = await start();
  await assertInSync(replica, restarted);
  await until(
    "it redirects",
    async () => await ask(restarted, "get foo") === `-MOVED 12182 127.0.0.1:${replica.port}`,
  );
});

ifAllowed.test("a primary that is cut off from the majority stops serving, and nobody is elected", async () => {
  const parameters = { "cluster-node-timeout": "200" };
  await using cluster = await RedisServer.startCluster({ parameters });
  const [first, ...others] = cluster.primaries;
  const replica = cluster.replicas[1]!;
  await Promise.all(others.map((node) => node.close()));
  await untilInfo([first!, replica], "cluster_state:fail");
  assertEquals(await ask(first!, "set bar 1"), "-CLUSTERDOWN The cluster is down");
  assertEquals(await field(replica, "role"), "slave");
  await tell(replica, "cluster failover takeover");
  assertEquals(await field(replica, "role"), "master");
});

ifAllowed.test("a node fails when another answers at its address, as after a restart without files", async () => {
  await using cluster = await RedisServer.startCluster({
    nodes: 3,
    parameters: { "cluster-node-timeout": "200" },
  });
  const [a, b, lost] = cluster.nodes as [RedisServer, RedisServer, RedisServer];
  const id = await idOf(lost);
  await tell(lost, "cluster reset hard");
  for (const node of [a, b]) {
    await until("it has failed", async () => (await viewOf(node, id))[2] === "master,fail,noaddr");
  }
});

ifAllowed.test("the bus closes a connection that does not speak its protocol", async () => {
  await using node = await startNode(CLUSTER);
  const port = Number(/@(\d+)/.exec(String(await ask(node, "cluster nodes")))![1]);
  for (const text of ["POST / HTTP/1.1\r\n\r\n", "RCmb\x7f\0\0\0"]) {
    using conn = await Deno.connect({ hostname: "127.0.0.1", port });
    await conn.write(new TextEncoder().encode(text));
    assertEquals(await conn.read(new Uint8Array(1)).catch(() => null), null);
  }
  assertMatch(String(await ask(node, "cluster info")), /cluster_known_nodes:1\r/);
});

ifAllowed.test("with `tls-cluster`, the bus admits only the authority's nodes, and clients get ports of their kind", async () => {
  using folder = temporaryFolder();
  const [own, foreign] = [makeCertificates(), makeCertificates()];
  const warnings: string[] = [];
  const start = (name: string, { cert, key }: typeof own) => {
    const files = Object.entries({ "cert": cert, "key": key, "ca-cert": own.ca }).map(
      ([kind, text]) => {
        Deno.writeTextFileSync(`${folder.path}/${name}-${kind}`, text);
        return [`tls-${kind}-file`, `${folder.path}/${name}-${kind}`];
      },
    );
    const ports = { "tls-port": String(freePort()), "cluster-port": String(freePort()) };
    const tls = { "tls-cluster": "yes", "tls-replication": "yes", "tls-auth-clients": "no" };
    return startNode({ ...CLUSTER, ...ports, ...tls, ...Object.fromEntries(files) }, {
      log: ({ message }) => warnings.push(message),
    });
  };
  await using a = await start("a", own);
  await using b = await start("b", own);
  await using stranger = await start("stranger", foreign);
  await meet(stranger, a);
  await meet(a, stranger);
  await until(
    "the stranger is refused",
    () => warnings.some((line) => line.includes("Cannot open a TLS link")),
  );
  await tell(a, "cluster addslotsrange 0 16383");
  await meet(b, a);
  await untilInfo([b], "cluster_state:ok");
  assertEquals(await viewOf(a, await idOf(stranger)), []);
  assertEquals(await ask(b, "get foo"), `-MOVED 12182 127.0.0.1:${a.port}`);
  const tls = { caCerts: [own.ca] };
  await using secure = await RedisClient.connect({ port: b.tlsPort, tls });
  assertEquals(
    await secure.get("foo").catch((error) => error.message),
    `MOVED 12182 127.0.0.1:${a.tlsPort}`,
  );
  const script = "return redis.call('cluster', 'slots')[1][3][2]";
  assertEquals([await secure.command("EVAL", script, 0), await ask(b, `eval "${script}" 0`)], [
    a.tlsPort,
    a.port,
  ]);
  await using redis = await RedisCluster.connect([`rediss://127.0.0.1:${b.tlsPort}`], { tls });
  await redis.set("foo", "bar");
  await tell(b, `cluster replicate ${await idOf(a)}`);
  await assertInSync(a, b);
  assertEquals(await field(b, "master_port"), String(a.tlsPort));
});
