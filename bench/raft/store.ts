/**
 * The writes of a `ReplicatedStore` beside etcd's. Each has three processes that sync their logs before they
 * acknowledge, and a client in this process that is connected to the leader. Values have 256 bytes, and each
 * put has a new key. The two take turns, and each figure is the median of the rounds. CPU time is that of the
 * three members together, and is read from Linux's `/proc`.
 */
import { fromFileUrl } from "@std/path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RUN_SCRIPT, spawn } from "../../raft/testdata/processes.ts";
import { etcdPath } from "../../raft/testdata/real_etcd.ts";
import { RpcClient } from "../../rpc/mod.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";

const VALUE = crypto.getRandomValues(new Uint8Array(256));
const ROUNDS = 3;
const WARM_UP_PUTS = 10_000;
const LOADS = [{ clients: 200, puts: 10_000 }, { clients: 1, puts: 300 }];
/** The unit of the times in `/proc/PID/stat`. */
const TICK_US = 10_000;
const MEMBER = fromFileUrl(new URL("./_store_member.ts", import.meta.url));

interface Contestant {
  name: string;
  processes: Deno.ChildProcess[];
  put(key: string): Promise<unknown>;
}

await using cleanUp = new AsyncDisposableStack();
const folder = cleanUp.adopt(
  Deno.makeTempDirSync(),
  (path) => Deno.remove(path, { recursive: true }),
);
const freePorts = () => [freePort(), freePort(), freePort()];

function run(command: string[]): Deno.ChildProcess {
  return cleanUp.adopt(spawn(command), async (process) => {
    process.kill("SIGKILL");
    await process.status;
  });
}

async function startStore(): Promise<Contestant[]> {
  const ports = freePorts();
  const peers = freePorts().map((port) => `127.0.0.1:${port}`);
  const processes = ports.map((port, at) =>
    run([
      Deno.execPath(),
      ...RUN_SCRIPT,
      MEMBER,
      `${at + 1}`,
      `${folder}/${at}`,
      `${port}`,
      ...peers,
    ])
  );

  for (const port of ports) {
    const client = cleanUp.use(
      await eventually(() => RpcClient.connect(`tcp://127.0.0.1:${port}`)),
    );
    if (!await client.call("Store.isLeader", [])) continue;
    const put = (key: string) => client.call("Store.put", [key, VALUE]);
    const putOnce = (key: string) =>
      client.call("Store.putOnce", [key, VALUE, crypto.randomUUID()]);
    return [{ name: "groundwork", processes, put }, { name: "with ids", processes, put: putOnce }];
  }
  throw new Error("The store has no leader");
}

async function startEtcd(program: string): Promise<Contestant> {
  const freeUrls = () => freePorts().map((port) => `http://127.0.0.1:${port}`);
  const [urls, peers] = [freeUrls(), freeUrls()];
  const processes = urls.map((url, at) =>
    run([
      ...[program, "--name", `m${at}`, "--data-dir", `${folder}/etcd-${at}`],
      ...["--listen-client-urls", url, "--advertise-client-urls", url],
      ...["--listen-peer-urls", peers[at]!, "--initial-advertise-peer-urls", peers[at]!],
      ...["--initial-cluster", peers.map((peer, other) => `m${other}=${peer}`).join()],
    ])
  );

  for (const url of urls) {
    const client = cleanUp.use(await EtcdClient.connect(url, { timeoutMs: 30_000 }));
    await client.get("ready");
    const { header, leader } = await client.call("Maintenance", "status", {}, {}, true);
    if (header.memberId !== leader) continue;
    return { name: "etcd", processes, put: (key) => client.put(key, VALUE) };
  }
  throw new Error("etcd has no leader");
}

function cpuUs(processes: Deno.ChildProcess[]): number {
  let ticks = 0;
  for (const { pid } of processes) {
    const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ");
    const [user, system] = fields.slice(11, 13).map(Number);
    ticks += user! + system!;
  }
  return ticks * TICK_US;
}

let keys = 0;

async function measure({ processes, put }: Contestant, clients: number, puts: number) {
  const [startMs, startUs] = [performance.now(), cpuUs(processes)];
  const end = keys + puts;
  await Promise.all(Array.from({ length: clients }, async () => {
    while (keys < end) await put(`key${keys++}`);
  }));
  const perSecond = puts * 1000 / (performance.now() - startMs);
  return { perSecond, cpuUs: (cpuUs(processes) - startUs) / puts };
}

function median(values: number[]): number {
  return Math.round(values.toSorted((a, b) => a - b)[values.length >> 1]!);
}

const contestants = await startStore();
if (etcdPath !== undefined) contestants.push(await startEtcd(etcdPath));
for (const contestant of contestants) await measure(contestant, 200, WARM_UP_PUTS);

for (const { clients, puts } of LOADS) {
  const samples = contestants.map(() => [] as { perSecond: number; cpuUs: number }[]);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, contestant] of contestants.entries()) {
      samples[at]!.push(await measure(contestant, clients, puts));
    }
  }

  console.table(contestants.map(({ name }, at) => ({
    name,
    clients,
    "puts a second": median(samples[at]!.map(({ perSecond }) => perSecond)),
    "µs of CPU for each": median(samples[at]!.map(({ cpuUs }) => cpuUs)),
  })));
}
