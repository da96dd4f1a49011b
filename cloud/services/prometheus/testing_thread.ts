/** The thread of `startPrometheus()`. */
import { workerData } from "node:worker_threads";
import {
  createHandler,
  type ImportedSample,
  type MatrixSeries,
  Monitor,
  TimeSeries,
} from "../../../kv/tsdb/mod.ts";
import { requireNothingAfter } from "../../testing/backend.ts";
import { httpDriver } from "../../testing/http_driver.ts";
import { runThread } from "../../testing/thread.ts";
import { PROMETHEUS } from "./definition.ts";

const WRITE_PATH = /^\/api\/v1\/(?:write$|import\/|admin\/tsdb\/delete_series$)/;
const REFUSAL = { status: "error", errorType: "unavailable", error: "the disk is full" };

function* samplesOf(data: readonly MatrixSeries[]): Generator<ImportedSample> {
  for (const { labels, timesMs, values } of data) {
    for (const [index, timeMs] of timesMs.entries()) {
      yield { labels, timeMs, value: values[index]! };
    }
  }
}

async function capture(db: TimeSeries): Promise<MatrixSeries[]> {
  const { headMinMs, headMaxMs } = db.stats();
  if (headMinMs === undefined || headMaxMs === undefined) return [];
  const all = `{__name__!=""}[${headMaxMs - headMinMs + 1}ms]`;
  return (await db.query(all, { timeMs: headMaxMs })).result as MatrixSeries[];
}

const driver = httpDriver<MatrixSeries>({
  limits: { requestLineBytes: 128 * 1024 },
  async open(data, clock) {
    // A test sees its refused writes in the responses.
    const db = await TimeSeries.open(undefined, { clock, log: () => {} });
    await db.import(samplesOf(data));
    const { config: configFile, alertmanager, mounts, addresses } = workerData;
    const source = configFile ? { configFile } : { config: {} };
    const monitor = (configFile ?? alertmanager) &&
      await Monitor.start(db, { ...source, alertmanager, mounts, addresses });
    const handler = createHandler(db, { monitor, admin: true });
    const close = async () => {
      await handler.close();
      await monitor?.close();
      await db.close();
    };
    // It would refuse every new sample of a series as out of order.
    const checkEarlierTime = (timeMs: number) =>
      requireNothingAfter(timeMs, "a sample", db.stats().headMaxMs);
    return { handler, capture: () => capture(db), checkEarlierTime, close };
  },
  refusal: ({ url }) =>
    WRITE_PATH.test(new URL(url).pathname) ? Response.json(REFUSAL, { status: 503 }) : undefined,
});
await runThread(PROMETHEUS, driver);
