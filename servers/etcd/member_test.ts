/** Members and servers as they start, meet each other and are repaired. */
import * as fs from "node:fs";
import { promisify } from "node:util";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { encodeConfChange, WriteAheadLog } from "../../raft/_test_internal.ts";
import {
  EMPTY_CONF_STATE,
  type Entry,
  MemoryNetwork,
  RaftError,
  RealDisk,
  SnapshotFiles,
} from "../../raft/internal.ts";
import { bytes, temporaryFolder, withServer } from "../../raft/testdata/cluster.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { encodeMember, initialMember } from "./_cluster_member.ts";
import { DurableState, hasOtherMachine } from "./_durable_state.ts";
import { listen } from "./_listeners.ts";
import { fetchCluster } from "./_peer_client.ts";
import { servePeer } from "./_peer_server.ts";
import { EtcdState } from "./_state.ts";
import { StateFolder } from "./_state_folder.ts";
import { api, outcomeOf, testBackend } from "./_test_backend.ts";
import {
  bootstrap,
  EtcdMember,
  EtcdServer,
  LocalCluster,
  repairEtcd,
  restoreBackup,
} from "./mod.ts";

/** Returns a backup with a key for each letter. */
async function backupOf(keys: string): Promise<Uint8Array> {
  const { call, state } = testBackend();
  for (const key of keys) await call("KV.put", { key });
  return await state.snapshot();
}

async function keysOf(member: EtcdMember): Promise<string> {
  const { kvs } = await member.call("KV", "range", { key: bytes("a"), rangeEnd: bytes("z") });
  return kvs.map(({ key }: { key: Uint8Array }) => String.fromCharCode(...key)).join("");
}

const SEGMENT_BYTES = 2 ** 20;
const PLAIN = { tls: undefined, clock: undefined, http2Options: undefined };
const PEER = "unix://no-such-socket";
const alone = (dataDir: string) => ({
  dataDir,
  name: "a",
  peerUrls: [PEER],
  initialCluster: new Map([["a", [PEER]]]),
});

/** Adds entries that are not committed to the log of a restored backup. */
async function appendTo(dataDir: string, term: number, commands: Uint8Array[]): Promise<void> {
  const log = await promisify(WriteAheadLog.open)(
    new RealDisk(),
    `${dataDir}/member/wal`,
    SEGMENT_BYTES,
  ) as WriteAheadLog;
  const entries = commands.map((data, at): Entry => ({
    term,
    index: at + 2,
    type: "EntryNormal",
    data,
  }));
  log.append({ term, vote: 0n, commit: 1 }, entries);
  log.write();
  await promisify(log.sync.bind(log))();
  log.close();
}

/** Writes what `etcdctl snapshot restore` does: a log with the members, its snapshot, and the database. */
async function restoreLikeEtcdctl(dataDir: string, more: Entry[]): Promise<void> {
  const disk = new RealDisk();
  const log = await promisify(WriteAheadLog.create)(disk, `${dataDir}/member/wal`, {
    memberId: 7n,
    clusterId: 9n,
  }, SEGMENT_BYTES);
  const context = encodeMember(initialMember(7n, PEER));
  const change = encodeConfChange({
    changes: [{ type: "ConfChangeAddNode", nodeId: 7n }],
    context,
    transition: "ConfChangeTransitionAuto",
  });
  const mark = { index: 1 + more.length, term: 1 };
  const confState = { ...EMPTY_CONF_STATE, voters: [7n] };
  log!.append({ term: 1, vote: 7n, commit: mark.index }, [{
    index: 1,
    term: 1,
    type: "EntryConfChangeV2",
    data: change,
  }, ...more]);
  log!.markSnapshot(mark, confState);
  log!.write();
  await promisify(log!.sync.bind(log))();
  log!.close();
  disk.makeDirectory(`${dataDir}/member/snap`);
  const files = new SnapshotFiles(disk, `${dataDir}/member/snap`);
  await promisify(files.save.bind(files))({ ...mark, confState, data: bytes("{}") });
  fs.writeFileSync(`${dataDir}/member/snap/db`, await backupOf("ab"));
}

ifAllowed.test("bootstrap() takes over a folder that etcdctl restored, unless etcd has run in it", async () => {
  using folder = temporaryFolder();
  const [fresh, used] = [`${folder.path}/fresh`, `${folder.path}/used`];
  await restoreLikeEtcdctl(used, [{ index: 2, term: 1, type: "EntryNormal", data: bytes("") }]);
  await assertRejects(() => bootstrap(alone(used)), RaftError, "etcd has run in");
  await restoreLikeEtcdctl(fresh, []);
  assertEquals(hasOtherMachine(fresh), true);
  const identity = await bootstrap(alone(fresh));
  assertEquals(identity, { id: 7n, clusterId: 9n, members: new Map([[7n, PEER]]), join: true });
  assertEquals([fresh, folder.path].map(hasOtherMachine), [false, false]);
  await using member = await EtcdMember.start({ ...identity, dataDir: fresh });
  assertEquals(await keysOf(member), "ab");
});

ifAllowed.test("bootstrap() gives etcd's ids, and founds again only in its own folder", async () => {
  using folder = temporaryFolder();
  const url = "http://localhost:2380";
  const options = {
    dataDir: folder.path,
    name: "default",
    peerUrls: [url],
    initialCluster: new Map([["default", [url]]]),
  };
  const first = await bootstrap(options);
  // Those of an etcd that is started without flags.
  assertEquals([first.id, first.clusterId, first.join], [
    0x8e9e05c52164694dn,
    0xcdf818194e3a8c32n,
    false,
  ]);
  await (await EtcdMember.start({ ...first, dataDir: folder.path })).close();
  assertEquals(await bootstrap(options), first);
  const grown = new Map([...options.initialCluster, ["b", [PEER]]]);
  for (const change of [{ token: "other" }, { initialCluster: grown }, { forceNewCluster: true }]) {
    assertEquals(await bootstrap({ ...options, ...change }), { ...first, join: true });
  }
});

ifAllowed.test("bootstrap() asks the others whether a member without a log has run before", async () => {
  using folder = temporaryFolder();
  let answer!: () => Response;
  const other = await listen("http://127.0.0.1:0", () => answer(), PLAIN);
  await using _other = { [Symbol.asyncDispose]: other.close };
  const options = {
    ...alone(folder.path),
    initialCluster: new Map([["a", [PEER]], ["b", [other.url]]]),
  };
  answer = () => new Response("", { status: 503 });
  const { id } = await bootstrap(options);
  assertEquals(await outcomeOf(fetchCluster(other.url, {})), "status 503");
  const cases: [ID: bigint, hasStarted: boolean, isExisting: boolean, outcome: string][] = [
    [id, false, false, `${id} founds`],
    [id, true, false, "already been bootstrapped"],
    [5n, true, false, `${id} founds`],
    [5n, false, true, "5 joins"],
    [5n, true, true, "already been bootstrapped"],
  ];
  for (const [ID, hasStarted, isExisting, outcome] of cases) {
    const members = [{ ID: `${ID}`, peerURLs: [PEER], clientURLs: hasStarted ? [PEER] : [] }];
    answer = () => Response.json({ header: { clusterId: "9" }, members });
    const found = bootstrap({ ...options, isExisting }).then(({ id, join }) =>
      `${id} ${join ? "joins" : "founds"}`
    );
    assertStringIncludes(`${await outcomeOf(found)}`, outcome);
  }
});

ifAllowed.test("repairEtcd() takes the most recent member, of the whole ones if they are a majority", async () => {
  const members = new Map([1n, 2n, 3n].map((id) => [id, `m${id}:1`]));
  /** Each member has its own key, and a log that ends at this term and index. */
  const cases: [logs: string, key: string][] = [["1.5 2.3 2.4", "c"], ["1.5 2.3 -", "b"], [
    "- 1.3 -",
    "b",
  ]];
  for (const [logs, key] of cases) {
    using folder = temporaryFolder();
    const dataDirs = [..."abc"].map((name) => `${folder.path}/${name}`);
    for (const [at, end] of logs.split(" ").entries()) {
      if (end === "-") continue;
      const [term, last] = end.split(".").map(Number) as [number, number];
      await restoreBackup(await backupOf("abc"[at]!), {
        dataDir: dataDirs[at]!,
        id: BigInt(at + 1),
        members,
        clusterId: 9n,
      });
      await appendTo(dataDirs[at]!, term, Array(last - 1).fill(bytes("")));
    }

    await repairEtcd(dataDirs);
    const { id, clusterId } = await bootstrap(alone(dataDirs[2]!));
    const state = new EtcdState(api);
    await using durable = new DurableState(state, api, { folder: new StateFolder(dataDirs[2]!) });
    await durable.open({ snapshot: undefined, isNew: false });
    assertEquals([id, clusterId, state.store.versionsFrom(0).map(({ key }) => key)], [3n, 9n, [
      key,
    ]], logs);
  }
});

ifAllowed.test("repairEtcd() and restoreBackup() refuse folders that are not theirs", async () => {
  using folder = temporaryFolder();
  const [first, second] = [`${folder.path}/1`, `${folder.path}/2`];
  const backup = await backupOf("a");
  const members = new Map([[1n, "a:1"], [2n, "b:1"]]);
  await restoreBackup(backup, { dataDir: first, members });
  await restoreBackup(backup, { dataDir: second, members, id: 2n, clusterId: 5n });
  for (const given of [first, [first, second]]) {
    await assertRejects(() => repairEtcd(given), RaftError, "repair their directories together");
  }
  await assertRejects(() => restoreBackup(null as never, { dataDir: first }), RaftError, "backup");
  fs.rmSync(`${second}/member/state`, { recursive: true });
  await assertRejects(
    () => restoreBackup(backup, { dataDir: second, members, id: 2n, clusterId: 5n }),
    RaftError,
    "has the data of a member",
  );
});

ifAllowed.test("LocalCluster starts from a backup, and serves from a connected member, the leader first", async () => {
  using folder = temporaryFolder();
  await LocalCluster.restore(await backupOf("ab"), folder.path);
  await using cluster = await LocalCluster.start({
    dataDir: folder.path,
    clock: new ManualClock(),
  });
  await until(() => cluster.serving!.node.leader === 1n);
  assertEquals([await keysOf(cluster.serving!), cluster.serving!.node.id], ["ab", 1n]);
  await cluster.restart(2n);
  cluster.partition(1n);
  cluster.partition(3n);
  assertEquals(cluster.serving!.node.id, 2n);
  cluster.partition(1n, false);
  await cluster.stop(3n);
  assertEquals(
    cluster.nodes.map(({ member, isPartitioned }) => `${member?.node.id} ${isPartitioned}`),
    ["1 false", "2 false", "undefined true"],
  );
  assertEquals(cluster.serving!.node.id, 1n);
  await cluster.close();
  await assertRejects(() => cluster.restart(1n), RaftError, "The cluster is closed");
});

Deno.test("EtcdMember lists its recent events, and dials the addresses that it should", async () => {
  const transport = new MemoryNetwork().transport(1n);
  const addresses = new Map<bigint, string | undefined>();
  transport.setAddress = (id, address) => void addresses.set(id, address);
  await using member = await EtcdMember.start({ transport, members: new Map([[1n, "given:1"]]) });
  await assertRejects(
    () => member.call("Watch", "watch", {}),
    RaftError,
    "no unary method Watch.watch",
  );
  for (const key of "aba") await member.call("KV", "put", { key: bytes(key) });
  await member.call("KV", "deleteRange", { key: bytes("a"), rangeEnd: bytes("z") });
  const recent = (limit: number) =>
    member.recentEvents(limit).map(({ type, kv, previous }) =>
      `${type} ${kv.name}${previous?.modRevision ?? ""}`
    ).join();
  assertEquals([recent(1), recent(4)], ["delete b3", "delete b3,delete a4,put a2,put b"]);
  const { member: { ID } } = await member.call("Cluster", "memberAdd", {
    peerURLs: [PEER],
    isLearner: true,
  });
  assertEquals([addresses.get(ID), addresses.get(1n)], [PEER, "given:1"]);
  await member.call("Cluster", "memberUpdate", { ID: 1n, peerURLs: ["http://moved:1"] });
  assertEquals(addresses.get(1n), "http://moved:1");
});

Deno.test("a member without a leader ends the streams that require one, after three election timeouts", async () => {
  const clock = new ManualClock();
  const member = await EtcdMember.start({
    clock,
    electionMs: 200,
    members: new Map([[1n, ""], [2n, ""]]),
  });
  await using _member = member;
  const watch = async (headers: Record<string, string>) => {
    const request = new Request("http://etcd/v3/watch", {
      method: "POST",
      body: '{"create_request":{}}',
      headers,
    });
    return (await member.fetch(request, {} as never)).body!.pipeThrough(new TextDecoderStream())
      .getReader();
  };
  // It seems to have a leader only while the stream is admitted.
  Object.defineProperty(member.node, "leader", { value: 2n, configurable: true });
  const stream = await watch({ "grpc-metadata-hasleader": "true" });
  Reflect.deleteProperty(member.node, "leader");
  await stream.read();
  const ending = stream.read();
  await clock.advance(600);
  assertEquals(member.stats().watchers, 1);
  await clock.advance(200);
  assertStringIncludes((await ending).value!, "etcdserver: no leader");
  await member.close();
  assertEquals(await member.published, false);
});

Deno.test("servePeer() lets in only a member of its cluster that knows the secret", async () => {
  const known = { "raft-sender": "9 2 b:1", upgrade: "raft" };
  const secret = { peerSecret: "s" };
  const cases: [host: object, headers: object, outcome: string][] = [
    [{}, known, "200 "],
    [{}, { ...known, "raft-sender": "9 4 d:1" }, "200 4 d:1"],
    [secret, { ...known, authorization: `Bearer ${btoa("s")}` }, "200 "],
    [secret, known, "401 the peer secret"],
    [{ peerTls: {} }, known, "200 "],
    [{ peerTls: { allowedCommonName: "m" } }, known, "403 client certificate"],
    [{ peerTls: { allowedHostname: "m" } }, known, "403 client certificate"],
    [{}, { upgrade: "raft" }, "400 this path"],
    [{}, { "raft-sender": "9 2 b:1" }, "400 this path"],
    [{}, { ...known, "raft-sender": "8 2 b:1" }, "412 cluster ID mismatch"],
    [{}, { ...known, "raft-sender": "9 3 c:1" }, "410 the member has been"],
  ];
  for (const [host, headers, outcome] of cases) {
    let learned = "";
    const member = {
      admitsPeers: true,
      node: { clusterId: 9n },
      wasRemoved: (id: bigint) => id === 3n,
    };
    const transport = {
      hasAddress: (id: bigint) => id < 4n,
      setAddress: (id: bigint, address: string) => learned = `${id} ${address}`,
    };
    const info = { remoteAddr: { hostname: "127.0.0.1" }, upgrade: () => new Response(learned) };
    const request = new Request("http://etcd/raft", { headers: { ...headers } });
    const response = await servePeer(
      request,
      info as never,
      { ...host, member, transport } as never,
    );
    assertEquals(
      `${response.status} ${await response.text()}`.slice(0, Math.max(outcome.length, 9)),
      outcome,
    );
  }
});

ifAllowed.test("EtcdServer admits a member by the names in its certificate, and logs each refusal once", async () => {
  const authority = new TestAuthority();
  const tlsFor = (name: string, ...hosts: string[]) => ({
    ...authority.issue(name, ["127.0.0.1", ...hosts]),
    authorities: [authority.cert],
  });
  const url = `https://127.0.0.1:${freePort()}`;
  const logged: string[] = [];
  await using _server = await EtcdServer.start({
    port: 0,
    listenPeerUrls: [url],
    peerTls: { ...tlsFor("m"), allowedCommonName: "m", allowedHostname: "m.test" },
    log: ({ level, message }) => level === "error" && logged.push(message),
  });
  const admitted: boolean[] = [];
  for (const peerTls of [tlsFor("m", "m.test"), tlsFor("x", "m.test"), tlsFor("m", "x.test")]) {
    admitted.push(await fetchCluster(url, { peerTls }).then(() => true, () => false));
  }
  assertEquals([admitted, logged], [[true, false, false], [
    "refused a member: client certificate authentication failed",
  ]]);
});

ifAllowed.test("EtcdServer serves each kind of path only on the listeners that are meant for it", async () => {
  const [clients, peers, metrics] = [0, 1, 2].map(() => `http://127.0.0.1:${freePort()}`) as [
    string,
    string,
    string,
  ];
  await using server = await EtcdServer.start({
    listenClientUrls: [clients],
    listenPeerUrls: [peers],
    listenMetricsUrls: [metrics],
  });
  const served = async (url: string) => {
    const paths = ["/version", "/health", "/raft/members"];
    const responses = await Promise.all(paths.map((path) => fetch(url + path)));
    await Promise.all(responses.map((response) => response.text()));
    return paths.filter((_, at) => responses[at]!.ok).join();
  };
  assertEquals(await Promise.all([clients, peers, metrics].map(served)), [
    "/version,/health",
    "/raft/members",
    "/health",
  ]);
  const { members: [{ peerURLs, clientURLs }] } = await server.member.call(
    "Cluster",
    "memberList",
    {},
  );
  assertEquals([peerURLs, clientURLs], [[peers], [clients]]);
});

ifAllowed.test("EtcdServer.start() refuses options that do not fit together", async () => {
  using folder = temporaryFolder();
  const tls = new TestAuthority().issue("m");
  const cases = {
    "give password or auth.external, not both": { password: "x", auth: { external: {} } },
    "members need peerSecret": { password: "x", join: true },
    "listenClientUrls is empty": { listenClientUrls: [] },
    "peerTls needs listenPeerUrls": { peerTls: tls },
    "allowedHostname is null": { peerTls: { ...tls, allowedHostname: null }, listenPeerUrls: [] },
    "tls takes authorities, not ca": { tls: { certFile: "a", keyFile: "b", ca: "c" } },
    "TLS on a Unix socket": { listenClientUrls: [`unixs://${folder.path}/socket`] },
    "ageMs": { autoCompaction: {} },
    "verificationKey": { auth: { jwt: { algorithm: "HS256" } } },
  };
  for (const [reason, options] of Object.entries(cases)) {
    await assertRejects(
      () => EtcdServer.start({ port: 0, ...options as object }),
      RaftError,
      reason,
    );
  }
});

ifAllowed.test("/metrics counts gRPC calls by their kind and status", () =>
  withServer({}, async (client, { url }) => {
    await client.call("Lease", "leaseRevoke", { ID: 5n }).catch(() => {});
    const stop = new AbortController();
    await client.put("k", "");
    await client.watch("k", { revision: 1n, signal: stop.signal }).next().then(() => stop.abort());
    const handled = await until(async () => {
      const text = await (await fetch(`${url}/metrics`)).text();
      const lines = text.match(/^grpc_server_handled_total.*/gm)!;
      return lines.length === 4 &&
        lines.map((line) => line.match(/(?<=(code|method|type)=")\w+/g)!.join(" "));
    });
    assertEquals(handled.sort(), [
      "Canceled Watch bidi_stream",
      "NotFound LeaseRevoke unary",
      "OK Put unary",
      "OK Status unary",
    ]);
  }));

ifAllowed.test("forceNewCluster keeps entries that were not committed, and goes on in a later term", async () => {
  using folder = temporaryFolder();
  const members = new Map([[1n, PEER], [2n, PEER]]);
  await restoreBackup(await backupOf("a"), { dataDir: folder.path, members });
  await appendTo(folder.path, 5, [
    Uint8Array.from(api.InternalRaftRequest.encode({ put: { key: bytes("b") } })),
  ]);
  const identity = await bootstrap({ ...alone(folder.path), forceNewCluster: true });
  const { term, index } = new SnapshotFiles(new RealDisk(), `${folder.path}/member/snap`).newest()!;
  await using member = await EtcdMember.start({ ...identity, dataDir: folder.path });
  assertEquals([term, index, await keysOf(member), [1n, 2n].map((id) => member.wasRemoved(id))], [
    6,
    3,
    "ab",
    [false, true],
  ]);
  const metrics = await (await member.fetch(new Request("http://etcd/metrics"), {} as never))
    .text();
  assertStringIncludes(metrics, "\netcd_server_leader_changes_seen_total 1\n");
});

ifAllowed.test("EtcdServer logs a peer's refusal but not its failure, and stops when it hears that it was removed", async () => {
  const logged: string[] = [];
  let asked = 0;
  const status = () => asked++ === 0 ? 503 : logged.length === 0 ? 403 : 410;
  const peer = await listen(
    "http://127.0.0.1:0",
    () => new Response("", { status: status() }),
    PLAIN,
  );
  await using _peer = { [Symbol.asyncDispose]: peer.close };
  await using server = await EtcdServer.start({
    ...{ port: 0, heartbeatMs: 5, electionMs: 15, members: new Map([[1n, PEER], [2n, peer.url]]) },
    log: ({ level, message }) => level === "error" && logged.push(message.replace(peer.url, "It")),
  });
  await server.finished;
  assertEquals(logged, [
    "It refuses this member: status 403",
    "It refuses this member: status 410",
  ]);
});

ifAllowed.test("fetchCluster() waits for a response that arrives in pieces", async () => {
  const body = '{"header":{"clusterId":"9"},"members":[]}';
  const pieces = ["HTTP/1.1 200 OK\r\nContent-Len", `gth: ${body.length}\r\n\r\n{`, body.slice(1)];
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const asking = fetchCluster(`http://127.0.0.1:${listener.addr.port}`, {});
  using connection = await listener.accept();
  for (const piece of pieces) await sleep(5).then(() => connection.write(bytes(piece)));
  assertEquals(await asking, { clusterId: 9n, members: [] });
});
