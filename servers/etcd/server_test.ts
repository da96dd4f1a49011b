import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import { EtcdClient } from "./client.ts";
import { etcdPath, RealEtcd } from "../../raft/testdata/real_etcd.ts";
import { restoreBackup } from "./restore.ts";
import {
  bytes,
  connect,
  enableAuth,
  TestCluster,
  withServer,
} from "../../raft/testdata/cluster.ts";
import { bootstrap } from "./bootstrap.ts";

ifAllowed.test("EtcdServer decides nested conditions before any write", () =>
  withServer({}, async (client) => {
    const key = bytes("a");
    const requestTxn = { compare: [{ key, target: "VERSION", result: "EQUAL", version: 0n }] };
    const { responses } = await client.call("KV", "txn", {
      success: [{ requestPut: { key } }, { requestTxn }],
    });
    assertEquals(responses[1].responseTxn.succeeded, true);
  }));

ifAllowed.test("EtcdServer runs or refuses a transaction of any depth, and stays up", () =>
  withServer({}, async (client, server) => {
    const outcomes = new Set<boolean>();
    let request: Record<string, unknown> = { success: [{ requestPut: { key: "YQ==" } }] };
    for (let depth = 0; depth < 55; depth++, request = { success: [{ requestTxn: request }] }) {
      // The server's limit is 40 levels, and protobuf's is reached at 49.
      if (!IS_SOAK && ![0, 40, 41, 48, 49, 54].includes(depth)) continue;
      const response = await fetch(`http://127.0.0.1:${server.port}/v3/kv/txn`, {
        method: "POST",
        body: JSON.stringify(request),
      });
      const text = await response.text();
      assert(response.status < 500, `depth ${depth}: ${text}`);
      outcomes.add(response.ok);
    }
    assertEquals([...outcomes], [true, false]);
    await client.put("still", "here");
  }));

ifAllowed.test("EtcdServer refuses gRPC messages that are cut, malformed or too long", () =>
  withServer({}, async (client, server) => {
    const session = connectHttp2(`http://127.0.0.1:${server.port}`);
    for (
      const body of [[], [0, 0, 0, 0, 9, 10], [0, 0, 0, 0, 3, 10, 100, 97], [0, 127, 0, 0, 0], [
        1,
        0,
        0,
        0,
        1,
        0,
      ]]
    ) {
      const call = session.request({
        ":method": "POST",
        ":path": "/etcdserverpb.KV/Put",
        "content-type": "application/grpc",
      });
      const [headers] = await once(call.end(Uint8Array.from(body)).resume(), "response");
      assert(Number(headers["grpc-status"]) > 0, `${body}`);
    }
    await new Promise<void>((resolve) => session.close(resolve));
    assertEquals(await client.put("first", ""), 2n);
  }));

ifAllowed.test("EtcdServer takes a caller that gave up out of a lock's queue", () =>
  withServer({}, async (client) => {
    await using _ = await client.lock("door", { ttlMs: 600_000 });
    const queueHas = (count: number) =>
      eventually(async () => (await client.list({ prefix: "door/" })).length === count);
    const { ID: lease } = await client.call("Lease", "leaseGrant", { TTL: 600n });
    const cancel = new AbortController();
    const waiting = client.call("Lock", "lock", { name: bytes("door"), lease }, {
      signal: cancel.signal,
    });
    await queueHas(2);
    cancel.abort();
    await assertRejects(() => waiting);
    await queueHas(1);
  }));

ifAllowed.test("EtcdServer keeps revisions, and refuses those that are compacted or to come", () =>
  withServer({}, async (client) => {
    const revisions: bigint[] = [];
    for (const value of ["1", "2", "3"]) revisions.push(await client.put("a", value));
    await client.delete("a");
    await client.put("b", "4");
    const [one, two, three] = revisions as [bigint, bigint, bigint];
    assertEquals([two - one, three - two], [1n, 1n]);
    assertEquals((await client.get("a", { revision: two }))!.text(), "2");
    assertEquals(await client.get("a"), undefined);
    await client.call("KV", "compact", { revision: three });
    assertEquals((await client.get("a", { revision: three }))!.text(), "3");
    const error = await assertRejects(() => client.get("a", { revision: two }), GrpcError);
    assertEquals(error.details, "etcdserver: mvcc: required revision has been compacted");
    await assertRejects(() => client.get("a", { revision: 99n }), GrpcError, "future revision");
  }));

ifAllowed.test("EtcdServer runs transactions whole, or not at all", () =>
  withServer({}, async (client) => {
    await client.put("a", "1");
    const before = (await client.get("a"))!.modRevision;
    const twice = { type: "put", key: "x", value: "1" } as const;
    await assertRejects(
      () => client.transaction({ then: [twice, twice] }),
      GrpcError,
      "duplicate key",
    );
    const lost = client.transaction({
      then: [{ type: "put", key: "a", value: "2" }, {
        type: "put",
        key: "b",
        value: "",
        lease: 5n,
      }],
    });
    await assertRejects(() => lost, GrpcError, "requested lease not found");
    assertEquals((await client.get("a"))!.modRevision, before);
    assertEquals((await client.get("a"))!.text(), "1");
    const { succeeded, revision } = await client.transaction({
      if: [{ key: "nothing", target: "version", is: "=", to: 0n }],
      then: [{ type: "put", key: "a", value: "2" }, { type: "delete", key: { prefix: "b" } }],
    });
    assertEquals([succeeded, revision], [true, before + 1n]);
  }));

ifAllowed.test("EtcdServer.watch gives past and present changes once and in order", () =>
  withServer({}, async (client) => {
    const first = await client.put("k/1", "a");
    await client.put("other", "");
    await client.put("k/2", "b");
    const seen: string[] = [];
    const watching = (async () => {
      for await (const { type, kv } of client.watch({ prefix: "k/" }, { revision: first })) {
        seen.push(`${type} ${kv.name} ${kv.text()}`);
        if (seen.length === 104) return;
      }
    })();
    for (let i = 0; i < 100; i++) await client.put("k/3", String(i));
    assertEquals(await client.delete({ prefix: "k/" }), 3);
    await watching;
    assertEquals(seen.slice(0, 3), ["put k/1 a", "put k/2 b", "put k/3 0"]);
    assertEquals(seen.slice(101), ["put k/3 99", "delete k/1 ", "delete k/2 "]);
  }));

ifAllowed.test("EtcdServer ends leases that nobody renews, and their keys", () =>
  withServer({}, async (client) => {
    const { ID, grantedTTL } = await eventually(async () => {
      const { ID } = await client.call("Lease", "leaseGrant", { TTL: 1n });
      await client.put("mortal", "", { lease: ID });
      const lease = await client.call("Lease", "leaseTimeToLive", { ID, keys: true });
      return lease.keys.length === 1 && lease;
    });
    assertEquals(grantedTTL, 1n);
    await eventually(async () => await client.get("mortal") === undefined);
    assertEquals((await client.call("Lease", "leaseTimeToLive", { ID })).TTL, -1n);
  }));

ifAllowed.test("EtcdServer gives locks in turn, with fencing tokens that rise", () =>
  withServer({}, async (client) => {
    const first = await client.lock("door", { ttlMs: 600_000 });
    const waiting = client.lock("door", { ttlMs: 600_000 });
    await first.put("state", "first");
    await first.close();
    const second = await waiting;
    assert(second.revision > first.revision);
    await assertRejects(() => first.put("state", "late"), Error, "Somebody else");
    await second.close();
    await using _leader = await client.campaign("boss", "me");
    assertEquals((await client.leader("boss"))!.text(), "me");
  }));

ifAllowed.test("EtcdServer checks users and what their roles allow", () =>
  withServer({}, async (client, server) => {
    const call = (method: string, request: Record<string, unknown>) =>
      client.call("Auth", method, request);
    await call("userAdd", { name: "root", password: "r" });
    await call("userGrantRole", { user: "root", role: "root" });
    await call("userAdd", { name: "ada", password: "a" });
    await call("roleAdd", { name: "reader" });
    const key = new TextEncoder().encode("open/");
    const rangeEnd = new TextEncoder().encode("open0");
    await call("roleGrantPermission", {
      name: "reader",
      perm: { permType: "READ", key, rangeEnd },
    });
    await call("userGrantRole", { user: "ada", role: "reader" });
    await client.put("open/a", "1");
    await call("authEnable", {});
    await assertRejects(() => client.get("open/a"), GrpcError, "user name is empty");
    const wrong = { user: { name: "ada", password: "x" } };
    await assertRejects(
      () => connect(server, wrong),
      GrpcError,
      "authentication failed",
    );
    await using ada = await connect(server, { user: { name: "ada", password: "a" } });
    assertEquals((await ada.get("open/a"))!.text(), "1");
    await assertRejects(() => ada.get("closed"), GrpcError, "permission denied");
    await assertRejects(() => ada.put("open/a", "2"), GrpcError, "permission denied");
    await assertRejects(() => ada.call("Auth", "authDisable", {}), GrpcError, "permission denied");
    await using root = await connect(server, {
      user: { name: "root", password: "r" },
    });
    await root.call("Auth", "authDisable", {});
    assertEquals((await client.get("open/a"))!.text(), "1");
  }));

ifAllowed.test("EtcdServer refuses writes over its quota until there is room", () =>
  withServer({ limits: { quotaBytes: 5000 } }, async (client, server) => {
    const value = "x".repeat(1000);
    const fill = async () => {
      for (let i = 0; i < 100; i++) {
        await client.put(`k${i}`, value);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    };
    await assertRejects(fill, GrpcError, "database space exceeded");
    const health = await fetch(`http://127.0.0.1:${server.port}/health`);
    assertEquals([health.status, await health.json()], [503, { health: "false" }]);
    await client.delete({ prefix: "k" });
    const { header } = await client.call("Maintenance", "status", {});
    await client.call("KV", "compact", { revision: header.revision });
    await client.call("Maintenance", "alarm", {
      action: "DEACTIVATE",
      memberID: 1n,
      alarm: "NOSPACE",
    });
    await client.put("k", "fits");
    await assertRejects(
      () => client.put("k", "x".repeat(1.75 * 2 ** 20)),
      GrpcError,
      "request is too large",
    );
  }));

ifAllowed.test("EtcdServer serves JSON, as etcd's gateway does", () =>
  withServer({}, async (client, server) => {
    const post = async (path: string, body: unknown) => {
      const url = `http://127.0.0.1:${server.port}${path}`;
      const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
      return { status: response.status, body: await response.json() };
    };
    await client.put("foo", "bar");
    const { body } = await post("/v3/kv/range", { key: btoa("foo") });
    assertEquals(body.kvs[0].value, btoa("bar"));
    assertEquals([body.count, body.kvs[0].version], ["1", "1"]);
    const { ID } = (await post("/v3/lease/grant", { TTL: 600 })).body;
    const large = { key: btoa("large"), value: btoa("x".repeat(100_000)), lease: ID };
    await post("/v3/kv/put", large);
    for (const _ of ["once", "again"]) {
      assertEquals((await post("/v3/kv/range", large)).body.kvs[0].value, large.value);
      assertEquals((await post("/v3/lease/timetolive", { ID, keys: true })).body.keys, [large.key]);
    }
    const empty = await post("/v3/kv/range", {});
    assertEquals([empty.status, empty.body.message], [400, "etcdserver: key is not provided"]);
    const url = `http://127.0.0.1:${server.port}/v3beta/watch`;
    const create = { create_request: { key: btoa("foo"), start_revision: "2" } };
    const watch = await fetch(url, { method: "POST", body: JSON.stringify(create) });
    const reader = watch.body!.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    while (text.split("\n").length < 3) text += (await reader.read()).value ?? "\n";
    await reader.cancel();
    const [created, event] = text.split("\n").map((line) => line && JSON.parse(line).result);
    assertEquals(created.created, true);
    assertEquals(event.events[0].kv.key, btoa("foo"));
    assertEquals(await post("/v3/nothing", {}).catch(() => "no JSON"), "no JSON");
  }));

ifAllowed.test("three EtcdServers go on without one, and take it back", async () => {
  await using cluster = await TestCluster.start(() => ({ snapshotEntries: 10 }));
  await using client = await EtcdClient.connect(cluster.endpoints, { timeoutMs: 60_000 });
  const lease = await client.lease({ ttlMs: 60_000 });
  await client.put("a", "1", { lease: lease.id });
  const [leader] = await cluster.byRole();
  await leader.close();
  assertEquals((await client.get("a"))!.text(), "1");
  for (let i = 0; i < 25; i++) await eventually(() => client.put(`k${i}`, String(i)));
  await using back = await connect(await cluster.restart(cluster.servers.indexOf(leader)));
  assertEquals(await back.list({ prefix: "" }), await client.list({ prefix: "" }));
  await lease.close();
  assertEquals(await back.get("a"), undefined);
});

const etcdctl = findProgram("etcdctl");
const hasEtcd = etcdPath !== undefined && etcdctl !== undefined;

Deno.test({
  name: `etcdctl restores a backup of ours for real etcd, and we read one of its (e2e)${
    hasEtcd ? "" : " (ignored: no etcd)"
  }`,
  ignore: !hasEtcd,
  fn: () =>
    withServer({}, async (client, server) => {
      const folder = await Deno.makeTempDir();
      const run = async (endpoint: string, ...args: string[]) => {
        const { code, stdout, stderr } = await new Deno.Command(etcdctl!, {
          args: ["--dial-timeout=60s", "--command-timeout=60s", "--endpoints", endpoint, ...args],
          env: { ETCDCTL_API: "3" },
        }).output();
        assertEquals(code, 0, new TextDecoder().decode(stderr));
        return new TextDecoder().decode(stdout);
      };
      for (let i = 0; i < 300; i++) await client.put(`key${i % 200}`, `value ${i}`);
      await client.delete("key7");
      await client.put("big", "x".repeat(20_000));
      const listing = await client.list({ prefix: "" });
      await enableAuth(server);
      await run(
        `127.0.0.1:${server.port}`,
        "--user=root:r",
        "snapshot",
        "save",
        `${folder}/ours.db`,
      );
      assertEquals(await server.member.snapshot(), await Deno.readFile(`${folder}/ours.db`));
      const etcd = new RealEtcd();
      await Deno.remove(etcd.dataDir, { recursive: true });
      await run("", "snapshot", "restore", `${folder}/ours.db`, ...[
        ...["--data-dir", etcd.dataDir, "--name", "real"],
        ...["--initial-cluster", `real=${etcd.peerUrl}`],
        ...["--initial-advertise-peer-urls", etcd.peerUrl],
      ]);
      await etcd.restart();
      await using _etcd = etcd;
      await using real = await EtcdClient.connect(etcd.endpoint, {
        user: { name: "root", password: "r" },
        timeoutMs: 60_000,
      });
      assertEquals(await real.list({ prefix: "" }), listing);
      await real.put("written by", "etcd");
      const user = { name: "ada", password: "hashed by etcd" };
      await real.call("Auth", "userAdd", user);
      await real.call("Auth", "userGrantRole", { user: "ada", role: "root" });
      // After this, no key has the last revision.
      await real.delete("key8");
      await real.call("KV", "compact", { revision: 305n, physical: true });
      await run(etcd.endpoint, "--user=root:r", "snapshot", "save", `${folder}/theirs.db`);
      await restoreBackup(await Deno.readFile(`${folder}/theirs.db`), {
        dataDir: `${folder}/by us`,
      });
      const dataDir = `${folder}/by etcdctl`;
      await run("", "snapshot", "restore", `${folder}/theirs.db`, "--data-dir", dataDir);
      const peerUrls = ["http://localhost:2380"];
      const identity = await bootstrap({
        dataDir,
        name: "default",
        peerUrls,
        initialCluster: new Map([["default", peerUrls]]),
      });
      assertEquals([identity.id, identity.clusterId, identity.join], [
        0x8e9e05c52164694dn,
        0xcdf818194e3a8c32n,
        false,
      ]);
      for (const options of [{ dataDir: `${folder}/by us` }, { dataDir, ...identity }]) {
        await withServer(options, async (_, restored) => {
          await using again = await connect(restored, { user });
          assertEquals(await again.list({ prefix: "" }), await real.list({ prefix: "" }));
          assertEquals(await again.put("next", ""), 306n);
        });
      }
      await Deno.remove(folder, { recursive: true });
    }),
});
