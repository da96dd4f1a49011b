import { join, resolve } from "@std/path";
import { logEntry } from "../../../_internal/log.ts";
import {
  createHandler,
  DEFAULT_LOG_HTTP_LIMITS,
  type LogHandler,
  LogStore,
} from "../../../kv/logs/mod.ts";
import type { HttpServer, RouteHandler } from "../../../web/mod.ts";
import { upgradeWebSocket } from "../../../web/websocket/mod.ts";
import { logsPage } from "./page.ts";
import { copyFolder } from "../../stack/copy.ts";
import { httpStats, listenHttp } from "../../stack/listen.ts";
import { consoleUrlOf, DefinedService } from "../../stack/defined_service.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { serviceApp } from "../../stack/service_app.ts";
import { logOf } from "../../stack/service_log.ts";
import { readLokiConfig } from "./_config.ts";
import { StackShipper } from "./_stack_shipper.ts";
import { LOKI } from "./definition.ts";

/** Options of {@linkcode logsService}. */
export interface LogsServiceOptions {
  /** A version of Loki to insist on. There is only one, so any other is an error. */
  version?: string | number;
  /** Port that must be free; without it 9000, or the next free one. 0 for any. */
  port?: number;
  /** The path of Loki's configuration file, for its port, limits and retention. The other options override it. */
  config?: string;
  /** The path of a file with alert rules: Loki's, or one with a list `alerts`. */
  alerts?: string;
  /** The path of an `alertmanager.yml`, by which alerts go to people. */
  alertmanager?: string;
  /** Alertmanagers that get all alerts. The stack's Prometheus can be one. */
  alertmanagerUrls?: readonly string[];
  /**
   * How many days lines are kept; `Infinity` keeps them all.
   *
   * @default {15}
   */
  retentionDays?: number;
  /**
   * The size beyond which the oldest lines go, so that logs leave room for the databases.
   *
   * @default {1073741824}
   */
  retentionBytes?: number;
  /**
   * Whether the stack's own log is stored.
   *
   * @default {true}
   */
  shipStack?: boolean;
}

const DEFAULT_RETENTION_DAYS = 15;
const DEFAULT_RETENTION_BYTES = 2 ** 30;
const DAY_MS = 86_400_000;
const PROBE = "/ready";
/** A line for each batch would outnumber the lines of a quiet agent. */
const QUIET = /^\/ready$|\/(?:push|_bulk|v1\/logs|v1\/lines)$/;
const WITHOUT_CONSOLE = "Loki's API is below /loki/api/v1/. Start the console too for a page.\n";

/**
 * A service with the log server's API on a port, and a page in the console. It stores the stack's own
 * log and what agents send, in the folder `logs` of the data folder. Clients give the stack's password
 * with any user name, or as a bearer token.
 */
export function logsService(options: LogsServiceOptions = {}): Service {
  return new LogsService(LOKI, options);
}

interface Running {
  readonly folder: string;
  readonly url: string;
  readonly store: LogStore;
  readonly handler: LogHandler;
  readonly server: HttpServer;
  readonly shipper: StackShipper | undefined;
  readonly parts: AsyncDisposableStack;
}

class LogsService extends DefinedService<LogsServiceOptions> {
  readonly page: ConsolePage = logsPage(() => this.#running);
  #running: Running | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const { retentionDays, shipStack = true, alerts, alertmanager, alertmanagerUrls } =
      this.options;
    const alerting = { alerts, alertmanager, alertmanagerUrls };
    const log = logOf(context, this.name);
    const config = readLokiConfig(this.options.config, (text) => log(logEntry("warn", text, {})));
    const { limits, httpLimits, retentionMs = DEFAULT_RETENTION_DAYS * DAY_MS } = config;
    const folder = join(resolve(context.dataDir), this.name);
    await using parts = new AsyncDisposableStack();
    const store = parts.use(
      await LogStore.open(folder, {
        retentionMs: retentionDays === undefined ? retentionMs : retentionDays * DAY_MS,
        retentionBytes: this.options.retentionBytes ?? DEFAULT_RETENTION_BYTES,
        limits,
        log,
      }),
    );
    const shipper = shipStack ? parts.use(new StackShipper(context, store)) : undefined;
    // The stack's rules decide who comes in, so the handler gets neither the password nor the local address.
    const handler = parts.use(
      createHandler(store, {
        admin: true,
        upgrade: upgradeWebSocket,
        limits: httpLimits,
        ...alerting,
      }),
    );
    const server = await this.#listen(context, config.port, ({ req, info }) => {
      const upgrade = info.upgrade?.bind(info);
      return handler(req, { remoteAddr: info.remoteAddr, ...upgrade && { upgrade } });
    });
    // Tails end first, or the shutdown would wait for them.
    parts.defer(async () => void await Promise.all([handler.close(), server.shutdown()]));
    const endpoints = this.endpointsAt(context, server.addr.port);
    const { url } = endpoints[0]!;
    this.#running = { folder, url, store, handler, server, shipper, parts: parts.move() };
    return endpoints;
  }

  #listen(
    context: ServiceContext,
    port: number | undefined,
    respond: RouteHandler,
  ): Promise<HttpServer> {
    const app = serviceApp(context, this.name, {
      isQuiet: (path) => QUIET.test(path),
      beforePassword: (open) => open.all(PROBE, respond),
    });
    // Elasticsearch's clients ask for the same path, but not for a page.
    app.get("/", (c) => {
      if (!c.req.headers.get("accept")?.includes("text/html")) return respond(c);
      const console = consoleUrlOf(context.services);
      return console ? c.redirect(new URL(this.page.path, console).href) : c.text(WITHOUT_CONSOLE);
    });
    app.all("/*", respond);
    return listenHttp(context, {
      ...this.portChoice(),
      port: this.options.port ?? port,
      bodyBytes: DEFAULT_LOG_HTTP_LIMITS.maxBodyBytes,
    }, app.fetch);
  }

  get #open(): Running {
    if (this.#running === undefined) throw new Error("the log store does not run");
    return this.#running;
  }

  check(): Promise<void> {
    const { isFull, failure } = this.#running?.store.stats() ?? {};
    const problem = failure ?? (isFull ? "the disk is full" : undefined);
    return problem === undefined ? Promise.resolve() : Promise.reject(new Error(problem));
  }

  stats(): Record<string, number> {
    if (this.#running === undefined) return {};
    const { server, store, handler } = this.#running, stats = store.stats();
    return {
      ...httpStats(server),
      lines: stats.lines,
      disk_bytes: stats.storageBytes,
      agents: handler.agents().filter(({ isConnected }) => isConnected).length,
      lines_written_total: stats.linesWritten,
      lines_rejected_total: stats.linesRefused,
    };
  }

  /** After a flush all lines are in segments, which never change in place. */
  async backup(target: string): Promise<void> {
    const { folder, store, shipper } = this.#open;
    await shipper?.flush();
    await store.flush();
    await copyFolder(
      folder,
      target,
      (path) => ["FORMAT", "silences.json"].includes(path) || path.endsWith(".seg"),
    );
  }

  async verify(): Promise<void> {
    for await (const events of this.#open.store.search()) {
      const warning = events.find((event) => event.type === "warning");
      if (warning) throw new Error(warning.message);
    }
  }

  protected override async close(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    await running?.parts.disposeAsync();
  }
}
