/**
 * The sharded store against etcd 3.4: three processes each with their logs on disk, values of 256 bytes, and each
 * one's own client. One iteration is 2,000 operations by 200 callers, or 200 by one. A transaction writes one key
 * in each of two regions, and is compared with single-key puts.
 *
 * Without `etcd` in the usual folders only ours takes part.
 */
import { TOKEN } from "../../_internal/testing/kv_connect.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { ShardedClient } from "../../servers/denokv/mod.ts";
import { SHARDED_COMMAND } from "../../servers/denokv/testdata/node_process.ts";
import { spawn } from "../../raft/testdata/processes.ts";
import { etcdPath } from "../../raft/testdata/real_etcd.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import "../_only.ts";

const VALUE = new Uint8Array(256).fill(120);
const bytes = (text: string) => new TextEncoder().encode(text);
const threeUrls = () => [0, 1, 2].map(() => `http://127.0.0.1:${freePort()}`);

const folder = Deno.makeTempDirSync();
const processes: Deno.ChildProcess[] = [];
globalThis.addEventListener("unload", () => {
  for (const process of processes) process.kill("SIGKILL");
  Deno.removeSync(folder, { recursive: true });
});

async function startSharded(): Promise<ShardedClient> {
  Deno.env.set("DENO_KV_ACCESS_TOKEN", TOKEN);
  const urls = threeUrls();
  processes.push(...urls.map((url, i) =>
    spawn([
      ...[
        ...SHARDED_COMMAND,
        "serve",
        "--data",
        `${folder}/store-${i}`,
        "--port",
        new URL(url).port,
      ],
      ...i > 0 ? ["--join", urls[0]!] : [],
    ])
  ));
  const client = await eventually(() => ShardedClient.connect(urls));
  await eventually(async () => (await client.admin.status()).regions[0]?.voters.length === 3);
  await client.admin.split(bytes("m"));
  return client;
}

/** Connects to the leader, as etcd's own benchmarks do. */
async function startEtcd(program: string): Promise<EtcdClient> {
  const [clients, peers] = [threeUrls(), threeUrls()];
  const cluster = peers.map((peer, i) => `m${i}=${peer}`).join();
  processes.push(...peers.map((peer, i) =>
    spawn([
      ...[
        program,
        `--name=m${i}`,
        `--data-dir=${folder}/etcd-${i}`,
        `--initial-cluster=${cluster}`,
      ],
      ...[`--listen-client-urls=${clients[i]}`, `--advertise-client-urls=${clients[i]}`],
      ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    ])
  ));
  let turn = 0;
  return await eventually(async () => {
    const client = await EtcdClient.connect(clients[turn++ % 3]!, { timeoutMs: 30_000 });
    const { header, leader } = await client.call("Maintenance", "status", {}, {}, true);
    return header.memberId === leader ? client : await client.close();
  }) as EtcdClient;
}

const db = await startSharded();
const etcd = etcdPath === undefined ? undefined : await startEtcd(etcdPath);

type Operation = (i: number) => Promise<unknown>;
const put: Operation = (i) => db.put(bytes(`key${i}`), VALUE);
const transaction: Operation = (i) =>
  db.transaction((tx) => {
    tx.put(bytes(`a${i}`), VALUE);
    tx.put(bytes(`z${i}`), VALUE);
  });
const GROUPS: Record<string, Record<string, Operation | undefined>> = {
  "put": { groundwork: put, etcd: etcd && ((i) => etcd.put(`key${i}`, VALUE)) },
  "linearizable read": {
    groundwork: (i) => db.get(bytes(`key${i}`)),
    etcd: etcd && ((i) => etcd.get(`key${i}`)),
  },
  "transaction over two regions": { groundwork: transaction, "single-key put": put },
};

for (const [workload, operations] of Object.entries(GROUPS)) {
  for (const [callers, count] of [[200, 2_000], [1, 200]] as const) {
    for (const [name, run] of Object.entries(operations)) {
      if (run === undefined) continue;
      const group = `${count} times ${workload}, ${callers} at once`;
      Deno.bench({ name, group, baseline: name === "groundwork", n: 10, warmup: 10 }, async () => {
        let next = 0;
        const loop = async () => {
          while (next < count) await run(next++);
        };
        await Promise.all(Array.from({ length: callers }, loop));
      });
    }
  }
}
