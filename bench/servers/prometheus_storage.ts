/** The time-series database alone: its codec, the memory of 100,000 series, and opening 1,000 blocks. */
import process from "node:process";
import { TimeSeries } from "../../servers/prometheus/mod.ts";
import { Samples } from "../../servers/series/internal.ts";
import { readChunk, toChunks } from "../../servers/prometheus/storage/chunks.ts";

const SCRAPE_MS = 15_000, HOUR_MS = 3_600_000;
const SERIES = 100_000, BLOCKS = 1000;

/** A counter, a gauge with two decimals, or a constant. */
function valueOf(series: number, step: number): number {
  const noise = Math.imul(series * 7919 + step, 2_654_435_761) >>> 24;
  return series % 3 === 0 ? 300 * step + noise : series % 3 === 1 ? (5000 + noise) / 100 : series;
}

function cpuMs(run: () => void): number {
  const before = process.cpuUsage();
  run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

function codec(): void {
  const samples = new Samples(), into = new Samples(), count = 1_200_000;
  for (let i = 0; i < count; i++) {
    samples.push(i * SCRAPE_MS + (i % 7 === 0 ? 3 : 0), valueOf(Math.floor(i / 120), i % 120));
  }
  const chunks = Array.from(
    toChunks(samples),
    ({ encoding, bytes }) => ({ encoding, bytes: Uint8Array.of(...bytes, 0, 0, 0, 0) }),
  );
  const rate = (run: () => void) =>
    (count / 1000 / Math.min(...Array.from({ length: 7 }, () => cpuMs(run)))).toFixed(1);
  const encoded = rate(() =>
    void toChunks(samples).reduce((sum, { bytes }) => sum + bytes.length, 0)
  );
  const decoded = rate(() => {
    into.clear();
    for (const { encoding, bytes } of chunks) readChunk(encoding, bytes, 0, into);
  });
  console.log(`codec: ${encoded} M samples encoded and ${decoded} M decoded in a CPU second`);
}

/** Three hours are the most that the head holds. */
async function memory(folder: string): Promise<void> {
  await using db = await TimeSeries.open(folder);
  const steps = 3 * HOUR_MS / 60_000;
  const all = (i: number) => ({
    __name__: `metric_${i % 200}`,
    job: "node",
    instance: `host-${Math.floor(i / 1000)}:9100`,
    cpu: `${Math.floor(i / 200) % 5}`,
  });
  let peakBytes = 0;
  for (let step = 0; step < steps; step++) {
    for (let i = 0; i < SERIES; i++) db.append(all(i), step * 60_000, valueOf(i, step));
    await db.flush();
    peakBytes = Math.max(peakBytes, Deno.memoryUsage().rss);
  }
  console.log(
    `${db.stats().headSeries} series with ${steps} samples each: at most ${
      Math.round(peakBytes / 1e6)
    } MB resident`,
  );
}

async function opening(folder: string): Promise<void> {
  {
    await using db = await TimeSeries.open(folder);
    for (let i = 0; i < BLOCKS; i++) {
      await db.import([{ labels: { __name__: "up" }, timeMs: 2 * i * HOUR_MS, value: 1 }]);
    }
  }
  const start = performance.now();
  await using db = await TimeSeries.open(folder);
  const elapsedMs = Math.round(performance.now() - start);
  console.log(`${db.stats().blocks} blocks open in ${elapsedMs} ms`);
}

const folder = Deno.makeTempDirSync();
try {
  await memory(`${folder}/memory`);
  await opening(`${folder}/blocks`);
  codec();
} finally {
  Deno.removeSync(folder, { recursive: true });
}
