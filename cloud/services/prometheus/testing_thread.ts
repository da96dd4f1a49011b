/** The thread of `startPrometheus()`. */
import type { Duplex } from "node:stream";
import { dialSocket } from "../../../_internal/net/dial.ts";
import type { Clock } from "../../../_internal/time.ts";
import {
  createHandler,
  type ImportedSample,
  type MatrixSeries,
  TimeSeries,
  type TimeSeriesHandler,
} from "../../../kv/tsdb/mod.ts";
import { type HttpServer, serve } from "../../../web/server/mod.ts";
import type { Backend } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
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

/** The HTTP server outlives each database, so that a reset closes no connection. */
class PrometheusBackend implements Backend<MatrixSeries[]> {
  readonly #clock: Clock;
  readonly #server: HttpServer;
  #open: { db: TimeSeries; handler: TimeSeriesHandler } | undefined;
  #isReadOnly = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    // The handler has its own limit on bodies.
    const limits = { bodyBytes: Infinity, requestLineBytes: 128 * 1024 };
    this.#server = serve({ port: 0, hostname: HOSTNAME, limits }, (request, info) => {
      const isRefused = this.#isReadOnly && WRITE_PATH.test(new URL(request.url).pathname);
      return isRefused
        ? Response.json(REFUSAL, { status: 503 })
        : this.#open!.handler(request, info);
    });
  }

  connect(): Promise<Duplex> {
    return dialSocket({ hostname: HOSTNAME, port: this.#server.port });
  }

  async capture(): Promise<MatrixSeries[]> {
    const { db } = this.#open!, { headMinMs, headMaxMs } = db.stats();
    if (headMinMs === undefined || headMaxMs === undefined) return [];
    const all = `{__name__!=""}[${headMaxMs - headMinMs + 1}ms]`;
    return (await db.query(all, { timeMs: headMaxMs })).result as MatrixSeries[];
  }

  async restore(data: MatrixSeries[]): Promise<void> {
    // A test sees its refused writes in the responses.
    const db = await TimeSeries.open(undefined, { clock: this.#clock, log: () => {} });
    await db.import(samplesOf(data));
    await this.#replace({ db, handler: createHandler(db, { admin: true }) });
  }

  async #replace(next?: { db: TimeSeries; handler: TimeSeriesHandler }): Promise<void> {
    const before = this.#open;
    this.#open = next ?? before;
    await before?.handler.close();
    await before?.db.close();
  }

  setReadOnly(isReadOnly: boolean): Promise<void> {
    this.#isReadOnly = isReadOnly;
    return Promise.resolve();
  }

  async close(): Promise<void> {
    await Promise.all([this.#replace(), this.#server.shutdown()]);
  }
}

await runThread<MatrixSeries[]>(PROMETHEUS, {
  initialData: () => Promise.resolve([]),
  async start(data, clock) {
    const backend = new PrometheusBackend(clock);
    await backend.restore(data);
    return backend;
  },
});
