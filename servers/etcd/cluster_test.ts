import { cpSync } from "node:fs";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import { type DiskFile, RaftError, RealDisk } from "../../raft/internal.ts";
import {
  bytes,
  connect,
  temporaryFolder,
  TestCluster,
  withServer,
} from "../../raft/testdata/cluster.ts";
import { pause, RAFT_COMMAND } from "../../raft/testdata/processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Flags, serverOptionsOf } from "./command/flags.ts";
import { EtcdClient } from "./client.ts";
import { LocalCluster } from "./local_cluster.ts";
import { EtcdServer } from "./server.ts";

class FillingDisk extends RealDisk {
  isFull = false;

  override create(path: string): DiskFile {
    const file = super.create(path);
    const write = file.write.bind(file);
    file.write = (data, position) => {
      if (this.isFull) throw new Error("ENOSPC: no space left on device");
      write(data, position);
    };
    return file;
  }
}

ifAllowed.test("a member is added as a learner over TLS, promoted, restarted and removed, by etcd's flags", async () => {
  using folder = temporaryFolder();
  const urls = { a: `https://127.0.0.1:${freePort()}`, b: `https://127.0.0.1:${freePort()}` };
  const start = async (name: "a" | "b", ...more: string[]) =>
    await EtcdServer.start(
      await serverOptionsOf(Flags.parse([
        ...["--name", name, "--data-dir", `${folder.path}/${name}`, "--snapshot-count", "5"],
        ...[
          "--listen-client-urls",
          "http://127.0.0.1:0",
          "--listen-peer-urls",
          urls[name],
          "--peer-auto-tls",
          ...more,
        ],
      ]) as Flags),
    );
  const joining = [`--initial-cluster=a=${urls.a},b=${urls.b}`, "--initial-cluster-state=existing"];
  await using a = await start("a");
  await using client = await connect(a);
  for (let i = 0; i < 20; i++) await client.put("key", String(i));
  await assertRejects(() => start("b", ...joining), RaftError, "add it first");
  const { member: { ID } } = await client.call("Cluster", "memberAdd", {
    peerURLs: [urls.b],
    isLearner: true,
  });
  await assertRejects(() => client.call("Cluster", "memberPromote", { ID }), GrpcError, "in sync");
  {
    await using b = await start("b", ...joining);
    await b.member.published;
    assertEquals(b.stats().revision, 21);
    await eventually(() => client.call("Cluster", "memberPromote", { ID }));
  }
  await assertRejects(
    () => start("b", ...joining, `--data-dir=${folder.path}/lost`),
    RaftError,
    "already been bootstrapped",
  );
  await using b = await start("b");
  await b.member.published;
  await eventually(async () => {
    await client.call("Cluster", "memberRemove", { ID }).catch(() => {});
    return a.member.wasRemoved(ID);
  });
  await b.finished;
  assertEquals(await eventually(() => client.put("key", "alone")), 22n);
});

ifAllowed.test("a change of membership that would cost the quorum is refused", async () => {
  await using cluster = await TestCluster.start();
  const [{ member }, up, down] = await cluster.byRole();
  await down.close();
  await eventually(() => !member.node.isActive(down.status().id));
  await assertRejects(
    () => member.call("Cluster", "memberRemove", { ID: up.status().id }),
    GrpcError,
    "unhealthy cluster",
  );
  await member.call("Cluster", "memberRemove", { ID: down.status().id });
  assertEquals(member.node.status().members.voters.length, 2);
});

ifAllowed.test("a leader that is stopped hands over, and no client's write fails", async () => {
  // No election would begin by itself while the test runs.
  await using cluster = await TestCluster.start(() => ({ electionMs: 600_000 }));
  const [leader, ...followers] = await cluster.byRole();
  await using clients = new AsyncDisposableStack();
  let isStopped = false;
  let written = 0;

  const writeThrough = async ({ port }: EtcdServer) => {
    const endpoints = new Set([`127.0.0.1:${port}`, ...cluster.endpoints]);
    const client = clients.use(await EtcdClient.connect([...endpoints], { timeoutMs: 60_000 }));
    for (; !isStopped; written++) await client.put("key", "value");
  };
  const writing = Promise.all([leader, leader, ...followers].map(writeThrough));
  const stopping = eventually(() => written > 20).then(() => leader.close());
  await Promise.all([writing, stopping.finally(() => isStopped = true)]);

  await followers[0].member.node.readIndex();
  assertEquals(followers[0].stats().revision, written + 1);
});

ifAllowed.test("a write that reaches a member after its stop is refused as one that can be repeated", async () => {
  await using cluster = await TestCluster.start(() => ({ electionMs: 600_000 }));
  const [, follower] = await cluster.byRole();
  await follower.member.node.readIndex();
  await follower.close();

  const request = { key: Uint8Array.of(1), value: Uint8Array.of(2) };
  await assertRejects(() => follower.member.call("KV", "put", request), Error, "no leader");
});

ifAllowed.test("a voter is added by its peer URLs", async () => {
  await using server = await EtcdServer.start({ port: 0 });
  const peerURLs = [`http://127.0.0.1:${freePort()}`];
  const { member } = await server.member.call("Cluster", "memberAdd", { peerURLs });
  assertEquals(server.status().members.voters, [1n, member.ID]);
});

ifAllowed.test("leadership moves to the preferred region, and returns to it", async () => {
  await using cluster = await TestCluster.start((i) => ({
    region: i === 2 ? "west" : "east",
    preferredRegion: "west",
  }));
  const leader = () => cluster.servers[0]!.status().leader;
  await eventually(() => leader() === 3n);
  await cluster.servers[2]!.close();
  await eventually(() => (leader() ?? 3n) !== 3n);
  await cluster.restart(2);
  await eventually(() => leader() === 3n);
});

Deno.test("a partitioned member serves stale reads within their bound only", async () => {
  await using cluster = await LocalCluster.start();
  const { node } = cluster.nodes[2]!.member!;
  const index = await node.readIndex();
  cluster.partition(3n);
  assert(await node.readIndex({ maxStalenessMs: 3_600_000 }) >= index);
  await pause(20);
  await assertRejects(() => node.readIndex({ maxStalenessMs: 10, timeoutMs: 100 }), RaftError);
});

Deno.test("a replaced leader's own proposal is not forwarded to its successor", async () => {
  await using cluster = await LocalCluster.start();
  const old = cluster.serving!;
  await old.published;
  cluster.partition(old.node.id);
  // An InternalRaftRequest that puts the key "a".
  const put = Uint8Array.of(34, 3, 10, 1, 97);
  const proposal = old.node.propose(put, { leaderTerm: old.node.term, timeoutMs: 120_000 }).catch((
    error,
  ) => error.code);
  await eventually(() => cluster.serving!.node.readIndex());
  cluster.partition(old.node.id, false);
  assertEquals([await proposal, old.stats().revision], ["no_leader", 1]);
});

Deno.test("a checkpoint keeps a new leader from extending a lease in full", async () => {
  await using cluster = await LocalCluster.start({ leaseCheckpointMs: 2000 });
  await Promise.all(cluster.nodes.map(({ member }) => member!.published));
  const leader = cluster.serving!;
  const { ID } = await leader.call("Lease", "leaseGrant", { TTL: 1000n });
  const { applied } = leader.node.status();
  await eventually(() =>
    cluster.nodes.every(({ member }) => member!.node.status().applied > applied)
  );
  await cluster.stop(leader.node.id);
  const { TTL } = await eventually(() => cluster.serving!.call("Lease", "leaseTimeToLive", { ID }));
  assert(TTL > 0n && TTL <= 998n, `${TTL}`);
});

ifAllowed.test("a full disk raises the alarm and leaves the store readable, until there is room", async () => {
  using folder = temporaryFolder();
  const disk = new FillingDisk();
  await withServer({ disk, dataDir: folder.path }, async (client, server) => {
    await client.put("a", "1");
    disk.isFull = true;
    const caught = client.put("b", "").catch(() => {});
    await eventually(() => server.status().diskError);
    await assertRejects(() => client.put("a", "2"), GrpcError, "database space exceeded");
    assertEquals((await client.get("a"))!.text(), "1");
    assertEquals((await client.call("Maintenance", "alarm", {})).alarms[0].alarm, 1);
    disk.isFull = false;
    await caught;
    assertEquals(await eventually(() => client.put("a", "3")), 4n);
  });
});

ifAllowed.test("a leader whose disk is full hands over", async () => {
  const disks = [0, 1, 2].map(() => new FillingDisk());
  await using cluster = await TestCluster.start((i) => ({ disk: disks[i]! }));
  const [leader, { member }] = await cluster.byRole();
  disks[cluster.servers.indexOf(leader)]!.isFull = true;
  await eventually(() => member.call("KV", "put", { key: bytes("a") }));
  await eventually(() => ![undefined, leader.status().id].includes(member.node.leader));
  await eventually(() => member.call("KV", "put", { key: bytes("b") }));
});

ifAllowed.test("a client leaves a member whose disk is full, and the others list its alarm", async () => {
  const disk = new FillingDisk();
  await using cluster = await TestCluster.start((i) => i === 0 ? { disk } : {});
  const [full, { member }] = cluster.servers as [EtcdServer, EtcdServer];
  disk.isFull = true;
  await eventually(() => member.call("KV", "put", { key: bytes("a") }));
  await eventually(() => full.status().diskError && (full.status().leader ?? 1n) !== 1n);
  await using client = await EtcdClient.connect(cluster.endpoints, { timeoutMs: 60_000 });
  await client.put("b", "written");
  assertEquals((await client.get("b"))?.text(), "written");
  const alarm = await eventually(async () =>
    (await member.call("Maintenance", "alarm", {})).alarms[0]
  );
  assertEquals([alarm.memberID, alarm.alarm], [1n, 1]);
});

const etcdctl = findProgram("etcdctl");

Deno.test(
  `etcdctl leaves a member whose disk is full${
    etcdctl ? "" : " (ignored: etcdctl is missing)"
  } (e2e)`,
  { ignore: etcdctl === undefined },
  async () => {
    const disk = new FillingDisk();
    await using cluster = await TestCluster.start((i) => i === 0 ? { disk } : {});
    const [full, { member }] = cluster.servers as [EtcdServer, EtcdServer];
    disk.isFull = true;
    await eventually(() => member.call("KV", "put", { key: bytes("a") }));
    await eventually(() => full.status().diskError && (full.status().leader ?? 1n) !== 1n);
    const run = async (...words: string[]) => {
      const limits = ["--dial-timeout=60s", "--command-timeout=60s"];
      const args = ["--endpoints", cluster.endpoints.join(), ...limits, ...words];
      const { success, stdout, stderr } = await new Deno.Command(etcdctl!, { args }).output();
      assert(success, new TextDecoder().decode(stderr));
      return new TextDecoder().decode(stdout);
    };
    // It picks a member by chance, so it is run until the full one has turned it away.
    let metrics = "";
    for (let i = 0; !/grpc_code="Unavailable",grpc_method="Put"/.test(metrics); i++) {
      assert(i < 200, "the full member was never asked");
      assertEquals(await run("put", "b", `${i}`), "OK\n");
      assertEquals(await run("get", "b"), `b\n${i}\n`);
      metrics = await (await fetch(`${full.url}/metrics`)).text();
    }
  },
);

ifAllowed.test("/metrics has the latency histograms of etcd's dashboards", async () => {
  await using cluster = await TestCluster.start();
  const [leader, follower] = await cluster.byRole();
  await using client = await connect(leader);
  await client.put("a", "1");
  const put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  for (
    const line of [
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"} [1-9]',
      'etcd_disk_backend_commit_duration_seconds_bucket{le="8.192"} [1-9]',
      `etcd_network_peer_round_trip_time_seconds_count{To="${follower.status().id}"} [1-9]`,
      `grpc_server_handling_seconds_count{${put}} 1$`,
      `grpc_server_started_total{${put}} 1$`,
    ]
  ) {
    const pattern = new RegExp(`^${line}`, "m");
    await eventually(async () => pattern.test(await (await fetch(`${leader.url}/metrics`)).text()));
  }
});

ifAllowed.test("a member's port is closed until it can serve, so that clients use the others", async () => {
  using folder = temporaryFolder();
  const [reached, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const disk = new RealDisk();
  const syncDirectory = disk.syncDirectory.bind(disk);
  disk.syncDirectory = (path, done) => {
    reached.resolve();
    gate.promise.then(() => syncDirectory(path, done));
  };
  const address = { hostname: "127.0.0.1", port: freePort() };
  const starting = EtcdServer.start({ ...address, disk, dataDir: folder.path });
  await reached.promise;
  await assertRejects(() => Deno.connect(address), Deno.errors.ConnectionRefused);
  gate.resolve();
  await using server = await starting;
  await using client = await connect(server);
  assertEquals(await client.put("a", "1"), 2n);
});

Deno.test("LocalCluster on a manual clock serves while it stands, and elects as it advances", async () => {
  const clock = new ManualClock();
  await using cluster = await LocalCluster.start({ clock });
  const put = async () => (await cluster.serving!.call("KV", "put", { key: bytes("a") })).header;
  const { revision, memberId, raftTerm } = await put();
  await cluster.stop(memberId);
  while (cluster.serving!.node.status().role !== "leader") await clock.advance(100);
  const next = await put();
  assertEquals([next.revision, next.raftTerm > raftTerm], [revision + 1n, true]);
});

ifAllowed.test("LocalCluster restarts a node in its folder after a change of directory (e2e)", async () => {
  using folder = temporaryFolder();
  // In a process of its own, since tests share their working directory.
  Deno.writeTextFileSync(
    `${folder.path}/main.ts`,
    `
    import { LocalCluster } from "${import.meta.resolve("./local_cluster.ts")}";
    await using cluster = await LocalCluster.start({ dataDir: "data" });
    Deno.chdir("data");
    await cluster.restart(1n);
    Deno.exitCode = [...Deno.readDirSync(".")].length;`,
  );
  const args = [...RAFT_COMMAND.slice(1, -1), "main.ts"];
  assertEquals(
    (await new Deno.Command(Deno.execPath(), { args, cwd: folder.path }).output()).code,
    3,
  );
});

ifAllowed.test("--force-new-cluster lets one member go on with its data, and turns the others away", async () => {
  await using cluster = await TestCluster.start(() => ({ snapshotEntries: 4 }));
  const put = ({ member }: EtcdServer) =>
    eventually(() => member.call("KV", "put", { key: bytes("a") }));
  const { header: { revision } } = await put(cluster.servers[0]!);
  await Promise.all(cluster.servers.map((server) => server.close()));
  await serverOptionsOf(
    Flags.parse(["--force-new-cluster", "--data-dir", cluster.dataDir(0)]) as Flags,
  );
  const alone = await cluster.restart(0);
  assert((await put(alone)).header.revision > revision);
  assertEquals(alone.status().members.voters, [1n]);
  await (await cluster.restart(1)).finished;
});

ifAllowed.test("a member whose database is ahead of its log applies no entry twice", async () => {
  using folder = temporaryFolder();
  const put = ({ serving }: LocalCluster) =>
    eventually(() => serving!.call("KV", "put", { key: bytes("a") }));
  {
    await using cluster = await LocalCluster.start({ dataDir: folder.path });
    await Promise.all(cluster.nodes.map(({ member }) => member!.published));
    await cluster.stop(3n);
    for (let i = 0; i < 5; i++) await put(cluster);
  }
  // As after a crash between storing a leader's snapshot and recording it in the log.
  const stateOf = (id: number) => `${folder.path}/node-${id}/member/state`;
  Deno.removeSync(stateOf(3), { recursive: true });
  cpSync(stateOf(1), stateOf(3), { recursive: true });
  await using cluster = await LocalCluster.start({ dataDir: folder.path });
  const { header: { revision } } = await put(cluster);
  const { kvs } = await eventually(() =>
    cluster.nodes[2]!.member!.call("KV", "range", { key: bytes("a") })
  );
  assertEquals([kvs[0].modRevision, kvs[0].version], [revision, revision - 1n]);
});
