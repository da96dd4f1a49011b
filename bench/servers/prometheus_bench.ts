/**
 * The time-series server beside `prometheus` and `victoria-metrics`, each as a program of its own: 2,000
 * series with 5.76 million samples by remote write, then four range queries, then the size on disk.
 * Times are the servers' CPU seconds, which Linux has in `/proc`. Writing includes making blocks.
 * It prints one row of `deno task bench` for each figure and peer.
 */
import { join } from "@std/path";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { compress } from "../../servers/series/http/internal.ts";
import { writeInt64, writeLabels } from "../../servers/prometheus/http/protobuf.ts";
import {
  ask,
  missing,
  type Program,
  send,
  startOurs,
  startProgram,
  startPrometheus,
} from "../../servers/prometheus/http/_test_programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { TimeSeries } from "../../servers/prometheus/mod.ts";
import { IS_WHOLE } from "../_only.ts";

const HOSTS = 100, SCRAPES = 2_880, INTERVAL_MS = 15_000, BLOCK_MS = 7_200_000;
const END_MS = BLOCK_MS * Math.floor(Date.now() / BLOCK_MS - 0.1);
const START_MS = END_MS - SCRAPES * INTERVAL_MS;
const RANGE = { start: START_MS / 1000 + 3_600, end: END_MS / 1000, step: 60, nocache: 1 };
/** Each query with its repetitions, which lift it above the 10 ms in which CPU time is counted. */
const QUERIES: Record<string, [query: string, repetitions: number]> = {
  "sum by of rates": ["sum by (mode) (rate(cpu_seconds_total[5m]))", 5],
  "topk of averages over 1 h": ["topk(5, avg_over_time(memory_bytes[1h]))", 5],
  "one host": ['rate(cpu_seconds_total{instance="host-42:9100"}[5m])', 60],
  "quantile": ["histogram_quantile(0.99, sum by (le) (rate(latency_seconds_bucket[5m])))", 5],
};

type Series = { labels: Uint8Array; next(): number };

/** Twenty series for each host: counters in hundredths, gauges in pages and hundredths, and buckets. */
function makeSeries(): Series[] {
  let seed = 1;
  const random = () => (seed = seed * 48_271 % 2_147_483_647) / 2_147_483_647, all: Series[] = [];
  for (let host = 0; host < HOSTS; host++) {
    const add = (name: string, own: string[], next: () => number) => {
      const out = new ProtobufWriter();
      writeLabels(out, ["__name__", name, "instance", `host-${host}:9100`, "job", "node", ...own]);
      all.push({ labels: out.copy(), next });
    };
    ["idle", "user", "system", "iowait", "softirq", "irq", "steal", "nice"].forEach(
      (mode, rank) => {
        let ticks = Math.floor(1e7 * random() / 4 ** rank);
        const next = () => (ticks += Math.floor(1_200 * (0.8 + 0.4 * random()) / 3 ** rank)) / 100;
        add("cpu_seconds_total", ["mode", mode], next);
      },
    );
    ["active", "cached", "free", "total"].forEach((state) => {
      let pages = Math.floor(1e6 * (1 + random()));
      const next = () => 4096 * (pages += state === "total" ? 0 : Math.round(200 * random() - 100));
      add("memory_bytes", ["state", state], next);
    });
    let load = 200, requests = 0;
    add("load1", [], () => (load = Math.abs(load + Math.round(20 * random() - 10))) / 100);
    add("up", [], () => 1);
    ["0.01", "0.05", "0.1", "0.5", "1", "+Inf"].forEach((le, rank) => {
      let count = 0;
      add("latency_seconds_bucket", ["le", le], () => {
        if (rank === 0) requests = 100 + Math.floor(50 * random());
        return count += rank === 5 ? requests : Math.round(requests * (1 - 0.4 ** (rank + 1)));
      });
    });
  }
  return all;
}

/** One request for each scrape, with one sample of each series, as Prometheus sends them. */
function makeBodies(): Uint8Array<ArrayBuffer>[] {
  const series = makeSeries(), out = new ProtobufWriter();
  return Array.from({ length: SCRAPES }, (_, scrape) => {
    out.clear();
    for (const { labels, next } of series) {
      out.tag(10);
      const start = out.begin();
      out.append(labels);
      out.tag(18);
      const sample = out.begin();
      out.tag(9);
      out.double(next());
      writeInt64(out, 2, START_MS + scrape * INTERVAL_MS + 7);
      out.finish(sample);
      out.finish(start);
    }
    return compress(out.view()).slice();
  });
}

function cpuSeconds({ pid }: Program): number {
  const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

function sizeOf(path: string): number {
  const info = Deno.lstatSync(path);
  if (!info.isDirectory) return info.size;
  return [...Deno.readDirSync(path)].reduce((sum, { name }) => sum + sizeOf(join(path, name)), 0);
}

async function text({ url }: Program, path: string): Promise<string> {
  return await (await fetch(url + path)).text();
}

/** Waits until a server has done its work in the background. */
async function settle(server: Program): Promise<void> {
  await until("an idle server", async () => {
    const before = cpuSeconds(server);
    await sleep(500);
    return cpuSeconds(server) - before < 0.025;
  });
}

async function snapshotOf(server: Program, dataDir: string): Promise<string> {
  return join(dataDir, "snapshots", (await ask(server, "admin/tsdb/snapshot")).data.name);
}

interface Subject {
  start(folder: string): Promise<Program>;
  /** Starts the work that the server would otherwise do within a minute. */
  compact(server: Program): Promise<unknown>;
  /** The size of all samples in blocks, without a log; for ours also the packed size. */
  sizes(server: Program, folder: string): Promise<[plain: number, packed: number]>;
}

const SUBJECTS: Record<string, Subject> = {
  groundwork: {
    start: (folder) => startOurs(join(folder, "data")),
    compact: (server) => ask(server, "admin/tsdb/clean_tombstones"),
    async sizes(server, folder) {
      await using copy = await TimeSeries.open(await snapshotOf(server, join(folder, "data")));
      await copy.export(join(folder, "blocks"));
      const plain = sizeOf(join(folder, "blocks"));
      await using packed = await TimeSeries.open(join(folder, "blocks"), { packAfterMs: 0 });
      // Ages count back from the newest sample, so the last block is packed only after a newer one.
      packed.append({ __name__: "up" }, Date.now(), 1);
      await packed.compact();
      return [plain, packed.stats().blockBytes];
    },
  },
  prometheus: {
    start: (folder) => startPrometheus(folder),
    compact: () => Promise.resolve(),
    async sizes(server, folder) {
      const size = sizeOf(await snapshotOf(server, join(folder, "prometheus")));
      return [size, size];
    },
  },
  "victoria-metrics": {
    start(folder) {
      const port = freePort();
      const args = [`-httpListenAddr=127.0.0.1:${port}`, `-storageDataPath=${folder}/data`];
      return startProgram("victoria-metrics", args, port, "/health");
    },
    compact: (server) => text(server, "/internal/force_flush"),
    async sizes(server, folder) {
      await text(server, "/internal/force_merge");
      await settle(server);
      const size = sizeOf(`${folder}/data/data`) + sizeOf(`${folder}/data/indexdb`);
      return [size, size];
    },
  },
};

/** Returns the figures of a server by their names, and reports each as soon as it is known. */
async function measure(
  subject: Subject,
  bodies: Uint8Array<ArrayBuffer>[],
  report: (name: string, value: number, unit: string) => void,
): Promise<Map<string, number>> {
  using folder = temporaryFolder();
  await using server = await subject.start(folder.path);
  const figures = new Map<string, number>(), samples = 20 * HOSTS * SCRAPES;
  const record = (name: string, value: number, unit: string) => {
    figures.set(name, value);
    report(name, value, unit);
  };
  const time = async (name: string, repetitions: number, run: () => Promise<void>) => {
    const before = cpuSeconds(server);
    for (let i = 0; i < repetitions; i++) await run();
    record(name, (cpuSeconds(server) - before) / repetitions, "CPU s");
  };
  await time("remote write", 1, async () => {
    const before = cpuSeconds(server), perHour = 3_600_000 / INTERVAL_MS;
    for (const body of bodies.slice(0, perHour)) await send(server, body);
    record("remote write, first hour", cpuSeconds(server) - before, "CPU s");
    for (const body of bodies.slice(perHour)) await send(server, body);
    await subject.compact(server);
    await settle(server);
  });
  if (!IS_WHOLE) return figures;
  for (const [name, [query, repetitions]] of Object.entries(QUERIES)) {
    const run = async () => {
      const { result } = (await ask(server, "query_range", { query, ...RANGE })).data;
      if (result.length === 0) throw new Error(`Cannot measure ${query}: its result is empty`);
    };
    await run();
    await time(name, repetitions, run);
  }
  const [plain, packed] = await subject.sizes(server, folder.path);
  record("disk", plain / samples, "B/sample");
  record("disk, packed", packed / samples, "B/sample");
  return figures;
}

const bodies = makeBodies(), { groundwork, ...peers } = SUBJECTS;
const installed = Object.entries(peers).filter(([peer]) => {
  if (!IS_WHOLE && peer !== "prometheus") return false;
  if (missing(peer) !== "") console.error(`Left out: ${peer} is not installed`);
  return missing(peer) === "";
});
const own = await measure(groundwork!, bodies, (name, ours, unit) => {
  if (installed.length === 0) console.log(JSON.stringify({ group: `tsdb ${name}`, unit, ours }));
  else console.error(`tsdb ${name}: ${ours.toPrecision(3)} ${unit}`);
});
for (const [peer, subject] of installed) {
  await measure(subject, bodies, (name, peerValue, unit) => {
    const ours = own.get(name)!, ratio = peerValue / ours;
    console.log(JSON.stringify({ group: `tsdb ${name}`, unit, ours, peer, peerValue, ratio }));
  });
}
