import { importOutsideContext } from "../../../_internal/async_context.ts";
import { type Log, safeLog } from "../../../_internal/log.ts";
import { checkLimits, checkOptions, either, pickOptions } from "../../../_internal/options.ts";
import type { TlsFiles } from "../../../_internal/net/server_tls.ts";
import { ApiServer, DEFAULT_MAX_CONNECTIONS, LISTEN_RULES } from "../../../web/api/internal.ts";
import type { Handler, TlsOptions } from "../../../web/server/mod.ts";
import { internalsOf } from "../_internals.ts";
import type { Monitor } from "../monitor.ts";
import {
  DEFAULT_TIME_SERIES_LIMITS,
  TIME_SERIES_RULES,
  type TimeSeriesLimits,
  type TimeSeriesOptions,
} from "../options.ts";
import { TimeSeries } from "../time_series.ts";
import { createHandler, type TimeSeriesHandler, type TimeSeriesHandlerStats } from "./handler.ts";
import { DEFAULT_TIME_SERIES_HTTP_LIMITS, type TimeSeriesHttpLimits } from "./limits.ts";
import { API_RULES, SECRETS, type TimeSeriesApiOptions } from "./options.ts";

/** The limits of a server: those of its database, of the API, and on connections. */
export interface TimeSeriesServerLimits extends TimeSeriesLimits, TimeSeriesHttpLimits {
  /** The connections that are open at once; 503 beyond. Default: 4,096. */
  maxConnections: number;
}

/** Options of {@linkcode TimeSeriesServer.start}. Those of a database apply to the one that it opens. */
export interface TimeSeriesServerOptions extends TimeSeriesApiOptions, TimeSeriesOptions {
  /** The port; 0 picks a free one. Default: 9090. */
  port?: number | undefined;
  /** The address to listen on. Default: 127.0.0.1. */
  hostname?: string | undefined;
  /** Closes the server when it aborts. */
  signal?: AbortSignal | undefined;
  /** Serves HTTPS. */
  tls?: TlsOptions | TlsFiles | undefined;
  /** Limits in place of the defaults. */
  limits?: Partial<TimeSeriesServerLimits> | undefined;
  /** Receives refused writes and failures. By default they go to the console. */
  log?: Log | undefined;
  /** The folder of the database to open. Without it and without `db`, the data is in memory. */
  dataDir?: string;
  /** A database that is open already, and stays open when the server closes. */
  db?: TimeSeries;
  /** The path of a `prometheus.yml` with targets to scrape and rules to evaluate. */
  configFile?: string | undefined;
  /** The same as an object or as YAML. */
  config?: object | string | undefined;
  /** The path of an `alertmanager.yml`, or an object with its keys, by which alerts go to people. */
  alertmanager?: string | object | undefined;
}

/** Counts of a running server. */
export interface TimeSeriesServerStats extends TimeSeriesHandlerStats {
  /** The open connections. */
  readonly connections: number;
}

const OWNER = "TimeSeriesServer.start()";
const RULES = {
  ...API_RULES,
  ...TIME_SERIES_RULES,
  ...LISTEN_RULES,
  dataDir: "string",
  db: "object",
  configFile: "string",
  config: either("object", "string"),
  alertmanager: either("string", "object"),
} as const;
const POLICY = {
  guards: [...SECRETS.guards, "dataDir", "db"],
  aliases: { storage: "dataDir", path: "dataDir", host: "hostname" },
};
const DEFAULT_LIMITS: TimeSeriesServerLimits = {
  ...DEFAULT_TIME_SERIES_LIMITS,
  ...DEFAULT_TIME_SERIES_HTTP_LIMITS,
  maxConnections: DEFAULT_MAX_CONNECTIONS,
};
/** Dashboards put long selectors into URLs. */
const REQUEST_LINE_BYTES = 128 * 1024;

/** Refuses the settings of a database beside one that is open, where they would have no effect. */
function checkGivenDatabase(options: TimeSeriesServerOptions): void {
  const given = (object: object, names: string[]) =>
    names.find((name) => Reflect.get(object, name) !== undefined);
  const own = Object.keys(TIME_SERIES_RULES).filter((name) => name !== "log" && name !== "limits");
  const name = given(options, ["dataDir", ...own]) ??
    given(options.limits ?? {}, Object.keys(DEFAULT_TIME_SERIES_LIMITS));
  if (name === undefined) return;
  throw new TypeError(`Cannot use ${OWNER}: "${name}" has no effect on a "db" that is open`);
}

interface Parts {
  server: ApiServer;
  db: TimeSeries;
  monitor: Monitor | undefined;
  handler: TimeSeriesHandler;
}

async function assemble(
  server: ApiServer,
  options: TimeSeriesServerOptions,
  limits: TimeSeriesServerLimits,
): Promise<Parts> {
  const { configFile, alertmanager, config = alertmanager && !configFile ? {} : undefined } =
    options;
  const db = options.db ?? await TimeSeries.open(options.dataDir, {
    ...pickOptions(options, TIME_SERIES_RULES),
    limits: pickOptions(limits, DEFAULT_TIME_SERIES_LIMITS),
  });
  if (!options.db) server.closeLast(() => db.close());
  const { clock } = internalsOf(db);
  const log = safeLog(options.log) ?? internalsOf(db).log;
  const httpLimits = {
    connections: limits.maxConnections,
    requestLineBytes: REQUEST_LINE_BYTES,
    // The handler has its own limit, and responds in the API's format.
    bodyBytes: Infinity,
  };
  // The monitor needs the URL, and the handler needs the monitor.
  let answer: Handler = () => new Response(null, { status: 503 });
  await server.listen(
    { defaultPort: 9090, log, clock, limits: httpLimits },
    (request, info) => answer(request, info),
  );
  let monitor: Monitor | undefined;
  if (configFile !== undefined || config !== undefined) {
    const { Monitor } = await importOutsideContext(() => import("../monitor.ts"));
    const externalUrl = options.externalUrl ?? server.http.url;
    monitor = await Monitor.start(db, { configFile, config, alertmanager, externalUrl, log });
    server.closeFirst(() => monitor?.close());
  }
  const handler = createHandler(db, {
    ...pickOptions(options, API_RULES),
    monitor,
    limits: pickOptions(limits, DEFAULT_TIME_SERIES_HTTP_LIMITS),
    log,
  });
  server.closeFirst(handler.close);
  answer = handler;
  return { server, db, monitor, handler };
}

/**
 * A server that Grafana, Prometheus and their agents take for Prometheus.
 *
 * @example
 * ```ts
 * import { TimeSeriesServer } from "@groundwork/std/servers/prometheus";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await TimeSeriesServer.start({ port: 0 });
 * server.db.append({ __name__: "up" }, Date.now(), 1);
 * const response = await fetch(`${server.url}/api/v1/label/__name__/values`);
 * assertEquals((await response.json()).data, ["up"]);
 * ```
 */
export class TimeSeriesServer implements AsyncDisposable {
  /** Its address on this machine, such as `http://127.0.0.1:9090`. */
  readonly url: string;
  /** The IP address that it listens on. */
  readonly hostname: string;
  /** Its port. */
  readonly port: number;
  /** The database that it serves. */
  readonly db: TimeSeries;
  /** Its scraper and rules, if it has a configuration. */
  readonly monitor: Monitor | undefined;
  /** Resolves when the server has closed. */
  readonly finished: Promise<void>;
  readonly #parts: Parts;

  private constructor(parts: object) {
    this.#parts = parts as Parts;
    const { server, db, monitor } = this.#parts;
    ({ url: this.url, hostname: this.hostname, port: this.port } = server.http);
    this.db = db;
    this.monitor = monitor;
    this.finished = server.finished;
  }

  /**
   * Opens the database, reads the configuration and listens.
   *
   * @throws {ListenError} If the port cannot be bound.
   * @throws {TimeSeriesError} If the folder cannot be opened or the configuration is wrong.
   * @throws {TypeError} If an option is unknown or has the wrong type.
   */
  static async start(options: TimeSeriesServerOptions = {}): Promise<TimeSeriesServer> {
    options = checkOptions(OWNER, options, RULES, POLICY);
    const limits = checkLimits(OWNER, DEFAULT_LIMITS, options.limits);
    if (options.db) checkGivenDatabase(options);
    return new TimeSeriesServer(
      await ApiServer.start(options, (server) => assemble(server, options, limits)),
    );
  }

  /** Counts its work so far. The database has its own `stats()`. */
  stats(): TimeSeriesServerStats {
    const { handler, server } = this.#parts;
    return { ...handler.stats(), connections: server.http.stats().connections };
  }

  /** Stops listening, gives running requests two seconds, and closes what the server has opened. */
  close(): Promise<void> {
    return this.#parts.server.close();
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
