import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { Wire } from "../_test_wire.ts";
import { assertInSync, field } from "../replication/_test_nodes.ts";
import { RedisServer } from "../server.ts";
import { ask, idOf, plain, session, tell } from "./_test_cluster.ts";

// The slots of "foo" and "bar" are 12182 and 5061.
const CROSS_SLOT = "-CROSSSLOT Keys in request don't hash to the same slot";
const TRY_AGAIN = "-TRYAGAIN Multiple keys request during rehashing of slot";

function to(kind: string, { port }: RedisServer): string {
  return `-${kind} 12182 127.0.0.1:${port}`;
}

ifAllowed.test("a node redirects keys of other slots, and refuses what spans slots or databases", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 2 });
  const [foo, bar] = [cluster.primaryOf("foo"), cluster.primaryOf("bar")];
  const steps = {
    "get foo": to("MOVED", foo),
    "get x{foo}": to("MOVED", foo),
    "mset {bar}1 1 {bar}2 2": "OK",
    "mget bar b": CROSS_SLOT,
    "cluster countkeysinslot 5061": 2,
    "del {bar}1": 1,
    "cluster getkeysinslot 5061 5": ["{bar}2"],
    "cluster keyslot \xe9": 11_271,
    "select 0": "OK",
    "select 1": "-ERR SELECT is not allowed in cluster mode",
    "copy bar {bar}2 db 1": "-ERR Copying to another database is not allowed in cluster mode",
    "replicaof no one": "-ERR REPLICAOF not allowed in cluster mode.",
    "sort bar by w*": "-ERR BY option of SORT denied in Cluster mode.",
    "sort bar by {bar}* get #": [],
    "flushall": "OK",
    "cluster getkeysinslot 5061 6": [],
  };
  assertEquals(await session(bar, ...Object.keys(steps)), Object.values(steps));
  assertEquals(
    await session(bar, "multi", "set bar 1", "set b 1", "exec", "get bar"),
    ["OK", "QUEUED", "QUEUED", CROSS_SLOT, null],
  );
  assertEquals([await field(bar, "redis_mode"), await field(bar, "cluster_enabled")], [
    "cluster",
    "1",
  ]);
});

ifAllowed.test("a script stays on its node, and in one slot if it declares flags", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 2 });
  const run = async (script: string) =>
    String(await ask(cluster.primaryOf("bar"), `eval "${script}" 1 bar`));
  assertMatch(await run("return redis.call('get', 'foo')"), /non local key/);
  assertEquals(await run("return redis.call('incr', 'b')"), "1");
  assertMatch(await run("#!lua\nreturn redis.call('incr', 'b')"), /do not hash to the same slot/);
  assertEquals(await run("#!lua flags=allow-cross-slot-keys\nreturn redis.call('incr', 'b')"), "2");
  assertMatch(await run("#!lua flags=no-cluster\nreturn 1"), /'no-cluster' flag is set/);
});

ifAllowed.test("a slot that is moving answers with ASK and TRYAGAIN, and ASKING holds for one command", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 2 });
  const [source, target] = [cluster.primaryOf("foo"), cluster.primaryOf("bar")];
  await tell(source, "mset {foo}1 1 {foo}2 2");
  await tell(target, `cluster setslot 12182 importing ${await idOf(source)}`);
  await tell(source, `cluster setslot 12182 migrating ${await idOf(target)}`);
  await tell(source, `migrate 127.0.0.1 ${target.port} {foo}1 0 30000`);
  assertEquals(
    await session(source, "get {foo}1", "get {foo}2", "mget {foo}1 {foo}2"),
    [to("ASK", target), "2", TRY_AGAIN],
  );
  assertEquals(
    await session(target, "asking", "get {foo}1", "get {foo}1", "asking", "mget {foo}1 {foo}2"),
    ["OK", "1", to("MOVED", source), "OK", TRY_AGAIN],
  );
  assertEquals(
    (await session(target, "asking", "multi", "incr {foo}1", "incr {foo}1", "exec", "get {foo}1"))
      .slice(4),
    [[2, 3], to("MOVED", source)],
  );
  assertEquals(
    await session(target, "asking", `eval "return redis.call('get', KEYS[1])" 1 {foo}1`),
    ["OK", "3"],
  );
  assertMatch(
    String(await ask(source, `cluster setslot 12182 node ${await idOf(target)}`)),
    /still hold keys/,
  );
});

ifAllowed.test("a replica serves reads after READONLY, and gets each message once", async () => {
  await using cluster = await RedisServer.startCluster({
    nodes: 2,
    replicas: 1,
    parameters: { "enable-debug-command": "yes" },
  });
  const [primary, replica] = [cluster.primaries[0]!, cluster.replicas[0]!];
  using wire = await Wire.to(replica);
  await wire.call("subscribe", "news");
  await wire.call("ssubscribe", "foo");
  await session(primary, "publish news 1", "spublish foo 2", "set foo bar");
  await assertInSync(primary, replica);
  await ask(primary, "publish news 3");
  assertEquals([await wire.read(), await wire.read(), await wire.read()], [
    ["message", "news", "1"],
    ["smessage", "foo", "2"],
    ["message", "news", "3"],
  ]);
  const moved = to("MOVED", primary);
  assertEquals(
    await session(replica, "get foo", "readonly", "get foo", "del foo", "readwrite", "get foo"),
    [moved, "OK", "bar", moved, "OK", moved],
  );
});

ifAllowed.test("clients that wait for a slot are told when it leaves, or when the cluster goes down", async () => {
  await using cluster = await RedisServer.startCluster({ nodes: 3 });
  const source = cluster.primaryOf("foo");
  using popper = await Wire.to(source);
  using reader = await Wire.to(source);
  using subscriber = await Wire.to(source);
  await subscriber.call("ssubscribe", "foo");
  await tell(source, "xgroup create {foo}s group $ mkstream");
  await popper.send("blpop", "foo", "0");
  await reader.send("xreadgroup", "group", "group", "me", "block", "0", "streams", "{foo}s", ">");
  await until("both wait", async () => await field(source, "blocked_clients") === "2");
  const target = await cluster.moveSlot("foo");
  assertEquals(
    [plain(await popper.read()), plain(await reader.read()), await subscriber.read()],
    [to("MOVED", target), to("ASK", target), ["sunsubscribe", "foo", 0]],
  );
  using waiter = await Wire.to(target);
  await waiter.send("blpop", "foo", "0");
  await until("it waits", async () => await field(target, "blocked_clients") === "1");
  await cluster.stop(source);
  assertEquals(plain(await waiter.read()), "-CLUSTERDOWN The cluster is down");
  assertEquals(
    await session(target, "config set cluster-allow-reads-when-down yes", "get foo", "del foo"),
    ["OK", null, "-CLUSTERDOWN The cluster is down and only accepts read commands"],
  );
  assertEquals(await session(target, "config set cluster-require-full-coverage no", "del foo"), [
    "OK",
    0,
  ]);
});
