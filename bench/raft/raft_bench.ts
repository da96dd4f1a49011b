/**
 * `raft` against etcd 3.4: three processes with their logs on disk, values of 256 bytes, the same client for
 * both. One iteration is 1,000 operations, by 1 client one after another or by 200 at once. Then the core
 * alone: messages and proposals of three members in memory. Then the checker, and last a start with 10^6 puts.
 *
 * Without `etcd` in the usual folders only ours takes part.
 */
import { promisify } from "node:util";
import { etcdApi } from "../../servers/etcd/_etcd_api.ts";
import { DurableLogStore } from "../../raft/storage/log_store.ts";
import { SEGMENT_BYTES } from "../../raft/storage/wal.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { type Entry, RealDisk } from "../../raft/mod.ts";
import { MemoryStorage, type Message, RaftCore } from "../../raft/protocol/mod.ts";
import { EtcdMember, type EtcdOptions } from "../../servers/etcd/mod.ts";
import { judgeHistories, SUITE } from "../../raft/simulation/testdata/porcupine.ts";
import { RAFT_COMMAND, spawn } from "../../raft/testdata/processes.ts";
import { etcdPath } from "../../raft/testdata/real_etcd.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import "../_only.ts";

const OPERATIONS = 1000;
const CLIENT_WARM_UP_ROUNDS = 6;
const VALUE = new Uint8Array(256).fill(120);
const CORE_EVENTS = 100_000;
const RECOVERED_ENTRIES = 1_000_000;

const folder = Deno.makeTempDirSync();
const processes: Deno.ChildProcess[] = [];
globalThis.addEventListener("unload", () => {
  for (const process of processes) process.kill("SIGKILL");
  Deno.removeSync(folder, { recursive: true });
});

/** Starts three members, and connects to the leader, as etcd's own benchmarks do. */
async function start(
  name: string,
  program: readonly string[],
): Promise<{ name: string; client: EtcdClient }> {
  const urls = () => [0, 1, 2].map(() => `http://127.0.0.1:${freePort()}`);
  const [clients, peers] = [urls(), urls()];
  processes.push(...clients.map((url, i) =>
    spawn([
      ...[...program, "--name", `m${i}`, "--data-dir", `${folder}/${name}-${i}`],
      ...["--listen-client-urls", url, "--advertise-client-urls", url],
      ...["--listen-peer-urls", peers[i]!, "--initial-advertise-peer-urls", peers[i]!],
      ...["--initial-cluster", peers.map((peer, j) => `m${j}=${peer}`).join()],
    ])
  ));
  for (const url of clients) {
    const client = await EtcdClient.connect(url, { timeoutMs: 30_000 });
    await client.get("ready");
    const { header, leader } = await client.call("Maintenance", "status", {}, {}, true);
    if (header.memberId === leader) return { name, client };
    await client.close();
  }
  throw new Error(`${name} has no leader`);
}

type Workload = (client: EtcdClient, i: number) => Promise<unknown>;

const WORKLOADS: Record<string, Workload> = {
  "put": (client, i) => client.put(`key${i}`, VALUE),
  "linearizable read": (client, i) => client.get(`key${i}`),
  "serializable read": (client, i) => client.get(`key${i}`, { serializable: true }),
};

async function runRound(client: EtcdClient, run: Workload, clients: number): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: clients }, async () => {
    while (next < OPERATIONS) await run(client, next++);
  }));
}

/**
 * Runs the client against a cluster that is not measured. Otherwise the server that goes first
 * would pay for compiling the client's code.
 */
async function warmUpClient(): Promise<void> {
  const { client } = await start("warm-up", [...RAFT_COMMAND, "etcd"]);
  for (let round = 0; round < CLIENT_WARM_UP_ROUNDS; round++) {
    for (const run of Object.values(WORKLOADS)) await runRound(client, run, 200);
  }
  await client.close();

  for (const process of processes.splice(0)) {
    process.kill("SIGKILL");
    await process.status;
  }
}

await warmUpClient();
const clusters = [await start("groundwork", [...RAFT_COMMAND, "etcd"])];
if (etcdPath !== undefined) clusters.push(await start("etcd", [etcdPath]));

for (const [workload, run] of Object.entries(WORKLOADS)) {
  for (const clients of [200, 1]) {
    for (const { name, client } of clusters) {
      Deno.bench({
        name,
        group: `${OPERATIONS} times ${workload}, ${clients} client${clients === 1 ? "" : "s"}`,
        baseline: name === "groundwork",
        n: 5,
        warmup: 3,
        // Deno.bench() awaits only a function that is declared async.
        fn: async () => await runRound(client, run, clients),
      });
    }
  }
}

/** Three members whose messages are delivered at once. */
function coreGroup(): () => void {
  let events = 0;
  const ids = [1n, 2n, 3n];
  const confState = {
    voters: ids,
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  const members = ids.map((id) => {
    const storage = new MemoryStorage();
    storage.applySnapshot({ index: 1, term: 1, confState, data: new Uint8Array() });
    return {
      storage,
      core: new RaftCore({ id, storage, random: () => Number(id), applied: 1 }),
    };
  });
  const work = () => {
    for (let isIdle = false; !isIdle;) {
      const messages: Message[] = [];
      for (const { core, storage } of members) {
        while (core.hasReady) {
          const ready = core.ready();
          if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
          storage.append(ready.entries);
          for (const message of ready.messages) messages.push(message);
          core.advance();
        }
      }
      events += messages.length;
      for (const message of messages) {
        members.find(({ core }) => core.id === message.to)!.core.step(message);
      }
      isIdle = messages.length === 0;
    }
  };
  const leader = members[0]!.core;
  leader.campaign();
  work();
  return () => {
    for (events = 0; events < CORE_EVENTS; events++) {
      leader.propose(VALUE);
      work();
    }
    for (const { core, storage } of members) storage.compact(core.committed);
  };
}

// An event is a proposal or a message, with the `ready()` and `advance()` that follow it.
Deno.bench({ name: "groundwork core", group: `${CORE_EVENTS} events`, fn: coreGroup() });

Deno.bench({
  name: "groundwork checker",
  group: "55 of Porcupine's histories",
  ignore: SUITE === undefined,
  fn: () => void judgeHistories(),
});

const NO_SNAPSHOTS = {
  dataDir: `${folder}/recovery`,
  snapshotEntries: 2 * RECOVERED_ENTRIES,
  snapshotBytes: Number.MAX_SAFE_INTEGER,
};
let written: Promise<void> | undefined;

/** Appends committed puts to the log of a new member. Proposing them would take longer than all the rest. */
async function writeLog(): Promise<void> {
  await (await EtcdMember.start(NO_SNAPSHOTS)).close();
  const { InternalRaftRequest } = await etcdApi();
  const puts = Array.from(
    { length: 1000 },
    (_, i) =>
      InternalRaftRequest.encode({
        put: { key: new TextEncoder().encode(`key${i}`), value: VALUE },
      }),
  );
  const store = (await promisify(DurableLogStore.open)({
    disk: new RealDisk(),
    directory: NO_SNAPSHOTS.dataDir,
    metadata: { memberId: 1n, clusterId: 1n },
    segmentBytes: SEGMENT_BYTES,
  }))!;
  const { term, vote } = store.storage.initialState().hardState!;
  for (
    let count = 0, index = store.storage.lastIndex();
    count < RECOVERED_ENTRIES;
    count += puts.length
  ) {
    const entries = puts.map((data): Entry => ({
      term,
      index: ++index,
      type: "EntryNormal",
      data,
    }));
    store.append({ term, vote, commit: index }, entries);
    store.write();
    await promisify(store.sync.bind(store))();
  }
  store.close();
}

async function recover(timer: Deno.BenchContext, options: EtcdOptions): Promise<void> {
  timer.start();
  await using member = await EtcdMember.start(options);
  await member.published;
  timer.end();
  if (member.stats().revision !== RECOVERED_ENTRIES + 1) throw new Error("Entries are missing");
}

const RECOVERY = { name: "groundwork recovery", n: 1, warmup: 0 };

Deno.bench(
  { ...RECOVERY, group: `${RECOVERED_ENTRIES} entries in the log alone` },
  async (timer) => {
    await (written ??= writeLog());
    Deno.removeSync(`${NO_SNAPSHOTS.dataDir}/member/state`, { recursive: true });
    await recover(timer, NO_SNAPSHOTS);
  },
);

// Each start takes snapshots, so that after the warm-up only the last segment of the log is left, as in normal use.
Deno.bench(
  { ...RECOVERY, group: `${RECOVERED_ENTRIES} entries in the database` },
  async (timer) => {
    await (written ??= writeLog());
    await recover(timer, { ...NO_SNAPSHOTS, snapshotEntries: 1 });
  },
);
