/**
 * The sharded store's cost at rest, and its time to recover: `deno task script bench/servers/denokv_idle.ts`.
 * It reads processor time from `/proc`, so it needs Linux.
 */
import { TOKEN } from "../../_internal/testing/kv_connect.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { ShardedClient, ShardedCluster } from "../../servers/denokv/mod.ts";
import { SHARDED_COMMAND } from "../../servers/denokv/testdata/node_process.ts";
import { spawn } from "../../raft/testdata/processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

const REGIONS = 1_000;
const IDLE_MS = 20_000;
const TICKS_PER_SECOND = 100;

const keyOf = (i: number) => new TextEncoder().encode(String(i).padStart(4, "0"));

function cpuSeconds({ pid }: Deno.ChildProcess): number {
  const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

for (const turn of ["first", "second", "third"]) {
  const startMs = performance.now();
  await using _cluster = await ShardedCluster.start({ stores: 3 });
  console.log(
    `ShardedCluster.start(), ${turn} time: ${Math.round(performance.now() - startMs)} ms`,
  );
}

Deno.env.set("DENO_KV_ACCESS_TOKEN", TOKEN);
const folder = Deno.makeTempDirSync();
const urls = [0, 1, 2].map(() => `http://127.0.0.1:${freePort()}`);
const stores = urls.map((url, i) =>
  spawn([
    ...[...SHARDED_COMMAND, "serve", "--data", `${folder}/${i}`, "--port", new URL(url).port],
    ...i > 0 ? ["--join", urls[0]!] : [],
  ])
);
try {
  await using db = await eventually(() => ShardedClient.connect(urls));
  await eventually(async () => (await db.admin.status()).regions[0]?.voters.length === 3);
  // Halving keeps all regions busy with a split at the same time.
  for (let step = 512; step >= 1; step /= 2) {
    const starts = Array.from({ length: REGIONS }, (_, i) => i).filter((i) =>
      i % (2 * step) === step
    );
    await Promise.all(starts.map((i) => db.admin.split(keyOf(i))));
  }
  const writeAll = () =>
    Promise.all(Array.from({ length: REGIONS }, (_, i) => db.put(keyOf(i), keyOf(i))));
  await writeAll();
  await sleep(IDLE_MS);

  const before = stores.map(cpuSeconds);
  await sleep(IDLE_MS);
  const shares = stores.map((store, i) => (cpuSeconds(store) - before[i]!) * 100_000 / IDLE_MS);
  const { regions } = await db.admin.status();
  console.log(
    `${regions.length} idle regions: ${shares.map((share) => share.toFixed(2))} % of a core`,
  );

  for (const signal of ["SIGSTOP", "SIGKILL"] as const) {
    const { scheduler, stores: placed } = await db.admin.status();
    const { address, leaders } = placed[scheduler - 1]!;
    const victim = stores[urls.indexOf(`http://${address}`)]!;
    const startMs = performance.now();
    victim.kill(signal);
    await writeAll();
    const tookMs = Math.round(performance.now() - startMs);
    console.log(`${signal} to the scheduler, which led ${leaders}: all written after ${tookMs} ms`);
    if (signal === "SIGKILL") break;
    victim.kill("SIGCONT");
    await sleep(IDLE_MS / 2);
  }
} finally {
  await Promise.allSettled(stores.map(async (store) => {
    store.kill("SIGKILL");
    await store.status;
  }));
  Deno.removeSync(folder, { recursive: true });
}
