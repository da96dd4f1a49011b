/**
 * `raft` against etcd 3.4: three processes with their logs on disk, values of 256 bytes, the same client for
 * both. One iteration is 1,000 operations, by 1 client one after another or by 200 at once. Then the core
 * alone: messages and proposals of three members in memory. Last, a start from a log of 10^6 puts.
 *
 * Without `etcd` in the usual folders only ours takes part.
 */
import { EtcdClient } from "../raft/client.ts";
import { MemoryStorage, type Message, RaftCore } from "../raft/mod.ts";
import { EtcdMember } from "../raft/etcd/mod.ts";
import { RAFT_COMMAND, spawn } from "../raft/testdata/processes.ts";
import { etcdPath, freePort } from "../raft/testdata/real_etcd.ts";

const OPERATIONS = 1000;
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

const clusters = [await start("groundwork", [...RAFT_COMMAND, "etcd"])];
if (etcdPath !== undefined) clusters.push(await start("etcd", [etcdPath]));

const WORKLOADS: Record<string, (client: EtcdClient, i: number) => Promise<unknown>> = {
  "put": (client, i) => client.put(`key${i}`, VALUE),
  "linearizable read": (client, i) => client.get(`key${i}`),
  "serializable read": (client, i) => client.get(`key${i}`, { serializable: true }),
};

for (const [workload, run] of Object.entries(WORKLOADS)) {
  for (const clients of [1, 200]) {
    for (const { name, client } of clusters) {
      Deno.bench({
        name,
        group: `${OPERATIONS} times ${workload}, ${clients} client${clients === 1 ? "" : "s"}`,
        baseline: name === "groundwork",
        n: 10,
        warmup: 2,
        async fn() {
          let next = 0;
          await Promise.all(Array.from({ length: clients }, async () => {
            while (next < OPERATIONS) await run(client, next++);
          }));
        },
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
  const members = new Map(ids.map((id) => {
    const storage = new MemoryStorage();
    storage.applySnapshot({ index: 1, term: 1, confState, data: new Uint8Array() });
    return [id, {
      storage,
      core: new RaftCore({ id, storage, random: () => Number(id), applied: 1 }),
    }];
  }));
  const work = () => {
    for (let messages: Message[] = [], idle = false; !idle;) {
      idle = true;
      const next: Message[] = [];
      for (const { core, storage } of members.values()) {
        while (core.hasReady) {
          idle = false;
          const ready = core.ready();
          if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
          storage.append(ready.entries);
          next.push(...ready.messages);
          core.advance();
        }
      }
      messages = next;
      events += messages.length;
      for (const message of messages) members.get(message.to)!.core.step(message);
      idle &&= messages.length === 0;
    }
  };
  const leader = members.get(1n)!.core;
  leader.campaign();
  work();
  return () => {
    for (events = 0; events < CORE_EVENTS; events++) {
      leader.propose(VALUE);
      work();
    }
    for (const { core, storage } of members.values()) storage.compact(core.committed);
  };
}

// An event is a proposal or a message, with the `ready()` and `advance()` that follow it.
Deno.bench({ name: "groundwork core", group: `${CORE_EVENTS} events`, fn: coreGroup() });

const LOG_ONLY = { dataDir: `${folder}/recovery`, snapshotEntries: 2 * RECOVERED_ENTRIES };
let written: Promise<void> | undefined;

async function writeLog(): Promise<void> {
  await using member = await EtcdMember.start(LOG_ONLY);
  const keys = Array.from({ length: 1000 }, (_, i) => new TextEncoder().encode(`key${i}`));
  for (let count = 0; count < RECOVERED_ENTRIES; count += keys.length) {
    await Promise.all(keys.map((key) => member.call("KV", "put", { key, value: VALUE })));
  }
}

Deno.bench({
  name: "groundwork recovery",
  group: `${RECOVERED_ENTRIES} entries without a snapshot`,
  n: 1,
  warmup: 0,
  async fn(timer) {
    await (written ??= writeLog());
    timer.start();
    await using member = await EtcdMember.start(LOG_ONLY);
    timer.end();
    if (member.stats().revision !== RECOVERED_ENTRIES + 1) throw new Error("Entries are missing");
  },
});
