import { join, resolve } from "@std/path";
import { systemClock } from "../../../_internal/time.ts";
import {
  createHandler,
  DEFAULT_TIME_SERIES_HTTP_LIMITS,
  DEFAULT_TIME_SERIES_LIMITS,
  Monitor,
  TimeSeries,
  TimeSeriesError,
  type TimeSeriesHandler,
  type TimeSeriesLimits,
} from "../../../kv/tsdb/mod.ts";
import type { HttpServer, RouteHandler } from "../../../web/mod.ts";
import { type OpenPrometheus, prometheusPage } from "./page.ts";
import { httpStats, listenHttp } from "../../stack/listen.ts";
import { consoleUrlOf, DefinedService } from "../../stack/defined_service.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { serviceApp } from "../../stack/service_app.ts";
import { logOf } from "../../stack/service_log.ts";
import { copyFolder } from "../../stack/copy.ts";
import { Dashboards } from "./_dashboards.ts";
import { StackScraper } from "./_stack_scraper.ts";
import { PROMETHEUS } from "./definition.ts";

/** Options of {@linkcode prometheusService}. */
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

/**
 * A service with Prometheus' HTTP API on a port, and a page in the console. It keeps its samples in the
 * folder `prometheus` of the data folder. Clients give the stack's password with any user name, or as a
 * bearer token.
 */
export function prometheusService(options: PrometheusServiceOptions = {}): Service {
  return new PrometheusService(PROMETHEUS, options);
}

interface Running extends OpenPrometheus {
  readonly server: HttpServer;
  readonly parts: AsyncDisposableStack;
}

class PrometheusService extends DefinedService<PrometheusServiceOptions> {
  readonly page: ConsolePage = prometheusPage(() => this.#running);
  /** Absolute, since a restart after `Deno.chdir()` must find the file. */
  readonly #configFile = this.options.config && resolve(this.options.config);
  readonly #alertmanager = this.options.alertmanager && resolve(this.options.alertmanager);
  #running: Running | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const { retentionDays = DEFAULT_RETENTION_DAYS, scrapeStack = true, mounts, addresses } =
      this.options;
    await using parts = new AsyncDisposableStack();
    const db = parts.use(
      await TimeSeries.open(join(resolve(context.dataDir), this.name), {
        retentionMs: retentionDays < Infinity ? Math.ceil(retentionDays * DAY_MS) : undefined,
        retentionBytes: this.options.retentionBytes,
        limits: limitsFor(context.memoryBytes),
        log: logOf(context, this.name),
      }),
    );
    let handler: TimeSeriesHandler | undefined = undefined;
    // The stack's rules decide who comes in, so the handler gets neither the password nor the address.
    const server = await this.#listen(
      context,
      (c) => handler?.(c.req) ?? c.text("Prometheus is starting\n", 503),
    );
    // Live queries end first, or the shutdown would wait for them.
    parts.defer(async () => void await Promise.all([handler?.close(), server.shutdown()]));
    const endpoints = this.endpointsAt(context, server.addr.port);
    const { url } = endpoints[0]!;
    const source = this.#configFile ? { configFile: this.#configFile } : { config: {} };
    const monitor = parts.use(
      await Monitor.start(db, {
        ...source,
        alertmanager: this.#alertmanager,
        mounts,
        addresses,
        externalUrl: url,
      }),
    );
    handler = createHandler(db, { monitor, admin: true, routePrefix: this.options.routePrefix });
    const scraper = scrapeStack ? parts.use(new StackScraper(context, db)) : undefined;
    this.#running = {
      db,
      api: (path, init) => handler(new Request(`http://localhost${path}`, init)),
      dashboards: new Dashboards(join(resolve(context.dataDir), this.name, DASHBOARDS)),
      server,
      parts: parts.move(),
      ruleGroups: () => monitor.rules().groups,
      targets: () => [
        ...scraper ? [scraper.target] : [],
        ...monitor.targets({ state: "active" }).activeTargets,
      ],
    };
    return endpoints;
  }

  #listen(context: ServiceContext, respond: RouteHandler): Promise<HttpServer> {
    const app = serviceApp(context, this.name, {
      isQuiet: (path) => PROBES.includes(path),
      beforePassword: (open) => PROBES.forEach((path) => open.all(path, respond)),
    });
    // Alerts link to `/graph?g0.expr=…`, as Prometheus' do.
    const toPage: RouteHandler = (c) => {
      const console = consoleUrlOf(context.services);
      if (console === undefined) return c.text(WITHOUT_CONSOLE);
      const target = new URL(this.page.path, console);
      const query = c.url.searchParams.get("g0.expr");
      if (query) target.searchParams.set("query", query);
      return c.redirect(target.href);
    };
    for (const path of ["/", "/graph", "/query"]) app.get(path, toPage);
    app.all("/*", respond);
    return listenHttp(context, {
      ...this.portChoice(),
      bodyBytes: DEFAULT_TIME_SERIES_HTTP_LIMITS.maxBodyBytes,
    }, app.fetch);
  }

  get #db(): TimeSeries {
    if (this.#running === undefined) throw new Error("the database does not run");
    return this.#running.db;
  }

  /** A full disk passes. After a failed sync the database must be opened again, which the stack does. */
  async check(): Promise<void> {
    const running = this.#running;
    const failure = running?.db.stats().failure;
    try {
      await running?.db.flush();
    } catch (error) {
      if (error instanceof TimeSeriesError || this.#running !== running) throw error;
      await this.close().catch(() => {});
      this.ended();
      throw error;
    }
    if (failure !== undefined) throw new Error(failure);
  }

  stats(): Record<string, number> {
    if (this.#running === undefined) return {};
    const { headSeries, headBytes, blockBytes, appendedSamples, refusedSamples } = this.#db.stats();
    return {
      ...httpStats(this.#running.server),
      series: headSeries,
      memory_bytes: headBytes,
      disk_bytes: blockBytes,
      samples_appended_total: appendedSamples,
      samples_rejected_total: refusedSamples,
    };
  }

  async backup(folder: string): Promise<void> {
    await this.#db.snapshot(folder);
    const source = join(this.#running!.dashboards.folder, "..");
    await copyFolder(
      source,
      folder,
      (path) => [DASHBOARDS, "silences.json"].includes(path.split("/")[0]!),
    );
  }

  /** Counts the samples of each metric, which reads every chunk. */
  async verify(): Promise<void> {
    const timeMs = systemClock.now() + DAY_MS;
    for (const name of await this.#db.labelValues("__name__")) {
      const all = `{__name__=${JSON.stringify(name)}}[100y]`;
      await this.#db.query(`sum(count_over_time(${all}))`, { timeMs });
    }
  }

  protected override async close(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    await running?.parts.disposeAsync();
  }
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
