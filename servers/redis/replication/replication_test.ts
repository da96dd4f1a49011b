import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { startRelay } from "../../../_internal/testing/relay.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { message, Wire } from "../_test_wire.ts";
import { RedisServer } from "../server.ts";
import { assertInSync, call, field, replicaOf, startNode } from "./_test_nodes.ts";
import { History } from "./history.ts";

Deno.test("`History.since()` returns the stream's end while the ring grows, wraps and shrinks", () => {
  let limit = 50_000;
  const history = new History(() => limit);
  const stream = Uint8Array.from({ length: 400_000 }, (_, i) => i % 251);
  history.begin("a", 0);
  for (const size of [1, 16_383, 9_000, 40_000, 7, 120_000, 50_000, 3, 30_000]) {
    if (size === 3) limit = 20_000;
    history.append(stream.subarray(history.offset, history.offset + size));
    const kept = Math.min(history.offset, limit);
    const first = history.offset - kept;
    assertEquals(history.since("a", first + 1)?.join(), stream.slice(first, first + kept).join());
    assertEquals(history.since("a", first), undefined);
    assertEquals(history.since("a", history.offset + 1)?.length, 0);
    assertEquals(history.since("a", history.offset + 2), undefined);
  }
  history.shift("b");
  history.append(stream.subarray(0, 5));
  assertEquals(history.since("a", history.offset - 4)?.length, 5);
  assertEquals(history.since("a", history.offset - 3), undefined);
});

ifAllowed.test("a chain of replicas continues after a cut, and refuses writes", async () => {
  await using primary = await startNode();
  using wire = await Wire.to(primary);
  await wire.call("debug", "populate", IS_SOAK ? "5000" : "100");
  await using middle = await startNode(replicaOf(primary));
  await assertInSync(primary, middle);
  await wire.call("select", "3");
  await wire.call("sadd", "set", "a", "b", "c");
  assertEquals(await wire.call("wait", "1", "0"), 1);
  // This one starts in the middle of a stream that has selected another database.
  await using last = await startNode(replicaOf(middle));
  await assertInSync(primary, middle, last);
  assertEquals(await wire.call("client", "kill", "type", "replica"), 1);
  await wire.call("eval", "redis.call('set', 'x', redis.call('spop', 'set'))", "0");
  await assertInSync(primary, middle, last);
  assertEquals([await field(primary, "sync_full"), await field(primary, "sync_partial_ok")], [
    "1",
    "1",
  ]);
  assertMatch(message(await call(last, "set", "a", "1")), /^READONLY/);
  assertMatch(message(await call(last, "eval", "redis.call('del', 'a')", "0")), /READONLY/);
  // The acknowledgement may take longer than the millisecond below.
  assertEquals(await wire.call("wait", "1", "0"), 1);
  assertEquals(await wire.call("wait", "2", "1"), 1);
});

ifAllowed.test("a replica hides an expired key, and keeps it for its primary's commands", async () => {
  const clock = new ManualClock(Date.now());
  await using primary = await startNode();
  await using replica = await startNode(replicaOf(primary), { clock });
  await call(primary, "set", "n", "1", "ex", "1000");
  await assertInSync(primary, replica);
  await clock.advance(2_000_000);
  assertEquals([await call(replica, "get", "n"), await call(replica, "dbsize")], [null, 1]);
  await call(primary, "incr", "n");
  await call(primary, "persist", "n");
  await assertInSync(primary, replica);
  assertEquals(await call(replica, "get", "n"), "2");
});

ifAllowed.test("FAILOVER swaps the roles without a full resynchronization", async () => {
  await using first = await startNode();
  await using second = await startNode(replicaOf(first));
  await assertInSync(first, second);
  using blocked = await Wire.to(first);
  await blocked.send("blpop", "list", "0");
  await until("the client blocks", async () => await field(first, "blocked_clients") === "1");
  await call(first, "set", "a", "1");
  assertEquals(await call(first, "failover"), "OK");
  assertMatch(message(await blocked.read()), /^UNBLOCKED/);
  await assertInSync(second, first);
  assertEquals(await call(second, "incr", "a"), 2);
  await assertInSync(second, first);
  assertEquals(await field(second, "sync_full"), "0");
  assertEquals(await field(first, "master_failover_state"), "no-failover");
});

ifAllowed.test("a replica continues after a restart, and WAITAOF counts one with a file", async () => {
  using folder = temporaryFolder();
  await using primary = await startNode();
  const start = () => startNode(replicaOf(primary), { dir: folder.path });
  {
    await using replica = await start();
    await call(primary, "set", "a", "1");
    await assertInSync(primary, replica);
  }
  await call(primary, "incr", "a");
  await using replica = await start();
  await assertInSync(primary, replica);
  assertEquals(await field(primary, "sync_partial_ok"), "1");
  assertEquals(await call(primary, "waitaof", "0", "1", "1"), [0, 0]);
  await call(replica, "config", "set", "appendfsync", "always", "appendonly", "yes");
  await call(primary, "incr", "a");
  assertEquals(await call(primary, "waitaof", "0", "1", "0"), [0, 1]);
});

ifAllowed.test("a replica that lags past the output limit is dropped", async () => {
  await using primary = await startNode({ "client-output-buffer-limit": "replica 1mb 0 0" });
  await using relay = await startRelay(primary.port);
  await using replica = await startNode(replicaOf(relay));
  await assertInSync(primary, replica);
  relay.stall();
  await until("it is dropped", async () => {
    assertEquals(await call(primary, "set", "a", "x".repeat(500_000)), "OK");
    return await field(primary, "client_output_buffer_limit_disconnections") === "1";
  });
  await call(replica, "replicaof", "127.0.0.1", String(primary.port));
  await assertInSync(primary, replica);
});

ifAllowed.test("a replica logs in with masterauth, and may refuse reads until then", async () => {
  await using primary = await startNode({ requirepass: "secret" });
  await using replica = await startNode({
    ...replicaOf(primary),
    "replica-serve-stale-data": "no",
  });
  assertMatch(message(await call(replica, "get", "a")), /^MASTERDOWN/);
  await call(replica, "config", "set", "masterauth", "secret");
  await until("it serves", async () => await call(replica, "get", "a") === null);
});

ifAllowed.test("tls-port checks client certificates, also those of replicas", async () => {
  using folder = temporaryFolder();
  const authority = new TestAuthority();
  const own = authority.issue("redis", ["127.0.0.1"]);
  const files: Record<string, string> = {};
  for (const [name, text] of Object.entries({ ...own, "ca-cert": authority.cert })) {
    Deno.writeTextFileSync(files[`tls-${name}-file`] = `${folder.path}/${name}`, text);
  }
  await using primary = await startNode({ ...files, "tls-port": String(freePort()) });
  const connect = (identity = {}) =>
    RedisClient.connect({ port: primary.tlsPort, tls: { caCerts: [authority.cert], ...identity } });
  await assertRejects(() => connect());
  await using trusted = await connect(own);
  await trusted.set("a", "1");
  const link = { ...replicaOf({ port: primary.tlsPort }), "tls-replication": "yes" };
  const byFolder = { "tls-ca-cert-file": "", "tls-ca-cert-dir": folder.path };
  await using replica = await startNode({ ...files, ...byFolder, ...link });
  await assertInSync(primary, replica);
  const refused = await call(primary, "config", "set", "tls-key-file", `${folder.path}/none`);
  assertMatch(message(refused), /Cannot read tls-key-file/);
  const swapped = await call(primary, "config", "set", "tls-key-file", files["tls-cert-file"]!);
  assertMatch(message(swapped), /Cannot use tls-key-file: it is not a private key/);
  const port = freePort();
  await trusted.configSet({ "tls-auth-clients": "optional", "tls-port": port });
  assertEquals(primary.tlsPort, port);
  await using anonymous = await connect();
  assertEquals(await anonymous.get("a"), "1");

  const accepts = (version: "TLSv1.2" | "TLSv1.3"): Promise<boolean> =>
    dial({ hostname: "127.0.0.1", port }, {
      tls: { authorities: [authority.cert], minVersion: version, maxVersion: version },
    }).then((conn) => (conn.close(), true), () => false);
  const PROTOCOLS = [["TLSv1.1 tlsv1.2", true, false], ["TLSv1.3", false, true], ["", true, true]];
  for (const [names, ...expected] of PROTOCOLS as [string, boolean, boolean][]) {
    assertEquals(await call(primary, "config", "set", "tls-protocols", names), "OK");
    assertEquals([await accepts("TLSv1.2"), await accepts("TLSv1.3")], expected, names);
  }
  for (const [names, reason] of [["TLSv1", /needs TLSv1.2/], ["SSLv3", /unknown/]] as const) {
    assertMatch(message(await call(primary, "config", "set", "tls-protocols", names)), reason);
  }
});

ifAllowed.test("a replica continues from a backlog that is larger than its output limit", async () => {
  await using primary = await startNode({
    "repl-backlog-size": "4mb",
    "client-output-buffer-limit": "replica 100kb 0 0",
  });
  await using replica = await startNode(replicaOf(primary));
  await assertInSync(primary, replica);
  await call(primary, "client", "kill", "type", "replica");
  for (const key of "abc") await call(primary, "set", key, "x".repeat(1_000_000));
  await assertInSync(primary, replica);
  assertEquals(await field(primary, "client_output_buffer_limit_disconnections"), "0");
  assertEquals(await field(primary, "sync_full"), "1");
});

ifAllowed.test("`rdb-key-save-delay` holds a snapshot back, and writes meanwhile follow it", async () => {
  await using primary = await startNode({ "rdb-key-save-delay": "1000000000" });
  await call(primary, "set", "before", "1");
  await using replica = await startNode(replicaOf(primary));
  await until("it waits", async () => await field(replica, "master_sync_in_progress") === "1");
  await call(primary, "set", "meanwhile", "1");
  assertMatch(String(await field(primary, "slave0")), /state=wait_bgsave/);
  assertEquals(await call(replica, "dbsize"), 0);
  await call(primary, "config", "set", "rdb-key-save-delay", "0");
  await assertInSync(primary, replica);
  assertEquals(await call(replica, "dbsize"), 2);
});

ifAllowed.test("a Sentinel client follows `failover()` and `stop()` of a replica set", async () => {
  await using set = await RedisServer.startReplicaSet({ password: "secret" });
  const nodes = [{ port: freePort() }, { port: set.sentinel.port }];
  await using redis = await RedisClient.connect({
    sentinel: { name: set.name, nodes },
    password: "secret",
  });
  const first = set.primary;
  assertEquals(await redis.incr("n"), 1);
  const second = await set.failover();
  assertEquals([set.primary === second, set.replicas.includes(first)], [true, true]);
  assertEquals([await redis.get("n"), await redis.incr("n")], ["1", 2]);
  assertEquals(await redis.command("WAIT", 2, 0), 2);
  await set.stop(second);
  assertEquals([await redis.get("n"), await redis.incr("n")], ["2", 3]);
  assertEquals(await redis.command("WAIT", 1, 0), 1);
  await set.stop(set.replicas[0]!);
  await assertRejects(() => set.failover(), Error, "there is no replica");
  const unknown = { sentinel: { name: "other", nodes } };
  await assertRejects(() => RedisClient.connect(unknown), Error, "does not know this name");
});

ifAllowed.test("a Sentinel client leaves a primary that keeps its connections after +switch-master", async () => {
  await using set = await RedisServer.startReplicaSet({ replicas: 0 });
  const { name, sentinel, primary } = set;
  await using redis = await RedisClient.connect({
    sentinel: { name, nodes: [{ port: sentinel.port }] },
  });
  const id = await redis.command("CLIENT", "ID");
  const event = `${name} 127.0.0.1 ${primary.port} 127.0.0.1 ${sentinel.port}`;
  await until("it listens", () => call(sentinel, "publish", "+switch-master", event));
  await until(
    "it has reconnected",
    async () => await redis.command("CLIENT", "ID").catch(() => id) !== id,
  );
});

ifAllowed.test("SLOWLOG leaves out the replay of the append-only file and the stack's own commands", async () => {
  using folder = temporaryFolder();
  const start = () =>
    startNode({ "slowlog-log-slower-than": "0", appendonly: "yes" }, { dir: folder.path });
  {
    await using first = await start();
    await call(first, "set", "a", "1");
  }
  await using server = await start();
  using stack = await Wire.to(server);
  await stack.call("client", "setinfo", "lib-name", "groundwork-stack");
  assertEquals([await stack.call("get", "a"), await stack.call("slowlog", "len")], ["1", 0]);
  await call(server, "get", "a");
  assertEquals(await stack.call("slowlog", "len"), 1);
});

ifAllowed.test("CONFIG SET moves the port, unless the new one is taken", async () => {
  await using server = await startNode();
  await using other = await startNode();
  assertMatch(message(await call(server, "config", "set", "port", String(other.port))), /in use/);
  const port = freePort();
  assertEquals(await call(server, "config", "set", "port", String(port)), "OK");
  assertEquals([server.port, await call({ port }, "ping")], [port, "PONG"]);
  assertMatch(message(await call(server, "config", "set", "port", "0")), /not listen anywhere/);
});

ifAllowed.test("a replica has the position that `XCLAIM LASTID` gives a group, and none from a refused one", async () => {
  await using primary = await startNode();
  await using replica = await startNode(replicaOf(primary));
  await assertInSync(primary, replica);
  for (
    const line of [
      "xadd s 1 f v",
      "xgroup create s g 0",
      "xreadgroup group g c streams s >",
      "xclaim s g c 0 7 lastid 3",
      "xclaim s g c 0 7 lastid 5 nonsense",
      "xdel s 1",
      "xreadgroup group g c streams s 0",
    ]
  ) await call(primary, ...line.split(" "));
  await assertInSync(primary, replica);
  for (const node of [primary, replica]) {
    const [group] = await call(node, "xinfo", "groups", "s") as unknown[][];
    const [pending] = await call(node, "xpending", "s", "g", "-", "+", "1") as unknown[][];
    assertEquals([group![7], pending![3]], ["3-0", 1]);
  }
});
