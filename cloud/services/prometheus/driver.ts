import { join } from "@std/path";
import { systemClock } from "../../../_internal/time.ts";
import {
  createHandler,
  DEFAULT_TIME_SERIES_HTTP_LIMITS,
  DEFAULT_TIME_SERIES_LIMITS,
  type ImportedSample,
  type MatrixSeries,
  Monitor,
  TimeSeries,
  TimeSeriesError,
  type TimeSeriesHandler,
  type TimeSeriesLimits,
} from "../../../servers/prometheus/mod.ts";
import type { App, RouteHandler } from "../../../web/mod.ts";
import { type DriverContext, requireNothingAfter } from "../../drivers/driver.ts";
import { appOf } from "../../drivers/http_door.ts";
import { type HttpDriver, httpDriver, type HttpStore } from "../../drivers/http_driver.ts";
import { copyFolder } from "../../stack/copy.ts";
import { consoleUrlOf } from "../../stack/defined_service.ts";
import { PROMETHEUS } from "./definition.ts";
import type { OpenPrometheus } from "./page.ts";
import { StackScraper } from "./_stack_scraper.ts";

/** Options of `prometheusService()`. */
export interface PrometheusServiceOptions {
  /** A version of Prometheus to insist on. There is only one, so any other is an error. */
  version?: string | number;
  /** Port that must be free; without it 9090, or the next free one. 0 for any. */
  port?: number;
  /** The path of a `prometheus.yml`, with targets to scrape, rule files and Alertmanagers. */
  config?: string;
  /** The path of an `alertmanager.yml`, by which alerts go to people. */
  alertmanager?: string;
  /** For files that were written for a container: this machine's paths by those of the container. */
  mounts?: Readonly<Record<string, string>>;
  /** Addresses that are dialled in the place of those that the files name, both as `host:port`. */
  addresses?: Readonly<Record<string, string>>;
  /** A path, such as `/prometheus`, below which the API is served too. */
  routePrefix?: string;
  /** The APIs that are off, as in a Prometheus without their `--web.enable-…` flags; none by default. */
  disabledApis?: readonly ("admin-api" | "lifecycle" | "otlp-receiver" | "remote-write-receiver")[];
  /**
   * How many days samples are kept; `Infinity` keeps them all.
   *
   * @default {15}
   */
  retentionDays?: number;
  /** The size beyond which the oldest samples are deleted; none by default. */
  retentionBytes?: number;
  /**
   * Whether the stack's own metrics are stored, every 15 seconds.
   *
   * @default {true}
   */
  scrapeStack?: boolean;
}

/** An open database with its monitor. */
export interface PrometheusStore
  extends HttpStore<MatrixSeries[]>, Omit<OpenPrometheus, "dashboards"> {
  readonly dashboardFolder: string | undefined;
}

type Context = DriverContext<PrometheusServiceOptions, MatrixSeries[]>;

const DEFAULT_RETENTION_DAYS = 15;
const DAY_MS = 86_400_000;
const DASHBOARDS = "dashboards";
const PROBES = ["/-/healthy", "/-/ready"];
const WITHOUT_CONSOLE =
  "Prometheus' API is below /api/v1/. Start the console too for a page with graphs.\n";
/** Memory for the labels and the index entries of a series. */
const SERIES_BYTES = 2_000;
/** Leaves room for the stack's own series, however little memory there is. */
const MIN_MEMORY_BYTES = 4 * 2 ** 20;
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

/** Half of the service's memory is for series, and half for their recent samples. */
function limitsFor(memoryBytes = Infinity): Partial<TimeSeriesLimits> {
  const { maxSeries, maxHeadBytes } = DEFAULT_TIME_SERIES_LIMITS;
  const halfBytes = Math.max(memoryBytes, MIN_MEMORY_BYTES) / 2;
  return {
    maxSeries: Math.min(maxSeries, Math.floor(halfBytes / SERIES_BYTES)),
    maxHeadBytes: Math.min(maxHeadBytes, Math.floor(halfBytes)),
  };
}

/** The door's rules decide who comes in, so the handler gets neither the password nor the address. */
function routesOf(context: Context, handler: TimeSeriesHandler): App {
  const respond: RouteHandler = (c) => handler(c.req);
  const app = appOf(context, PROMETHEUS.name, {
    isQuiet: (path) => PROBES.includes(path),
    beforePassword: (open) => PROBES.forEach((path) => open.all(path, respond)),
  });
  // Alerts link to `/graph?g0.expr=…`, as Prometheus' do.
  const toPage: RouteHandler = (c) => {
    if (context.stack === undefined) return respond(c);
    const console = consoleUrlOf(context.stack.services);
    if (console === undefined) return c.text(WITHOUT_CONSOLE);
    const target = new URL(PROMETHEUS.page.path, console);
    const query = c.url.searchParams.get("g0.expr");
    if (query) target.searchParams.set("query", query);
    return c.redirect(target.href);
  };
  for (const path of ["/", "/graph", "/query"]) app.get(path, toPage);
  app.all("/*", respond);
  return app;
}

/** Counts the samples of each metric, which reads every chunk. */
async function verify(db: TimeSeries): Promise<void> {
  const timeMs = systemClock.now() + DAY_MS;
  for (const name of await db.labelValues("__name__")) {
    const all = `{__name__=${JSON.stringify(name)}}[100y]`;
    await db.query(`sum(count_over_time(${all}))`, { timeMs });
  }
}

async function open(context: Context, externalUrl: string): Promise<PrometheusStore> {
  const { settings, folder, data, clock, stack, log } = context;
  const { config, alertmanager, mounts, addresses, retentionBytes, routePrefix } = settings;
  // A test's clock may jump by more than the usual retention.
  const { retentionDays = folder ? DEFAULT_RETENTION_DAYS : Infinity, scrapeStack = true } =
    settings;
  const retentionMs = retentionDays < Infinity ? Math.ceil(retentionDays * DAY_MS) : undefined;
  const limits = limitsFor(stack?.memoryBytes);

  await using resources = new AsyncDisposableStack();
  const db = resources.use(
    await TimeSeries.open(folder, { retentionMs, retentionBytes, limits, clock, log }),
  );
  if (data !== undefined) await db.import(samplesOf(data));
  const source = config ? { configFile: config } : { config: {} };
  const monitor = resources.use(
    await Monitor.start(db, { ...source, alertmanager, mounts, addresses, externalUrl }),
  );
  const handler = createHandler(db, {
    monitor,
    admin: true,
    routePrefix,
    disabledApis: settings.disabledApis,
  });
  const scraper = stack && scrapeStack ? resources.use(new StackScraper(stack, db)) : undefined;
  const owned = resources.move();

  return {
    db,
    dashboardFolder: folder && join(folder, DASHBOARDS),
    api: (path, init) => handler(new Request(`http://localhost${path}`, init)),
    ruleGroups: () => monitor.rules().groups,
    targets: () => [
      ...scraper ? [scraper.target] : [],
      ...monitor.targets({ state: "active" }).activeTargets,
    ],
    handler: routesOf(context, handler).fetch,
    capture: () => capture(db),
    // It would refuse every new sample of a series as out of order.
    checkEarlierTime: (timeMs) => requireNothingAfter(timeMs, "a sample", db.stats().headMaxMs),
    async check() {
      const { failure } = db.stats();
      await db.flush().catch((error) => {
        // A full disk passes. After a failed sync the database must be opened again.
        if (!(error instanceof TimeSeriesError)) context.ended("failure");
        throw error;
      });
      if (failure !== undefined) throw new Error(failure);
    },
    stats() {
      const { headSeries, headBytes, blockBytes, appendedSamples, refusedSamples } = db.stats();
      return {
        series: headSeries,
        memory_bytes: headBytes,
        disk_bytes: blockBytes,
        samples_appended_total: appendedSamples,
        samples_rejected_total: refusedSamples,
      };
    },
    async backup(target) {
      await db.snapshot(target);
      const isOwn = (path: string) => [DASHBOARDS, "silences.json"].includes(path.split("/")[0]!);
      await copyFolder(folder!, target, isOwn);
    },
    verify: () => verify(db),
    endStreams: () => handler.close(),
    close: () => owned.disposeAsync(),
  };
}

/** The driver of the Prometheus-compatible server. */
export const driver: HttpDriver<PrometheusServiceOptions, MatrixSeries[], PrometheusStore> =
  httpDriver({
    definition: PROMETHEUS,
    door: () => ({
      limits: {
        requestLineBytes: 128 * 1024,
        bodyBytes: DEFAULT_TIME_SERIES_HTTP_LIMITS.maxBodyBytes,
      },
    }),
    open,
    refusal: ({ url }) =>
      WRITE_PATH.test(new URL(url).pathname) ? Response.json(REFUSAL, { status: 503 }) : undefined,
  });
