import {
  createHandler,
  type LogHandler,
  type LogLine,
  LogStore,
} from "../../../servers/loki/mod.ts";
import type { App, RouteHandler } from "../../../web/mod.ts";
import { upgradeWebSocket } from "../../../web/websocket/mod.ts";
import { type DriverContext, settingsReader } from "../../drivers/driver.ts";
import { appOf } from "../../drivers/http_door.ts";
import { type HttpDriver, httpDriver, type HttpStore } from "../../drivers/http_driver.ts";
import { copyFolder } from "../../stack/copy.ts";
import { consoleUrlOf } from "../../stack/defined_service.ts";
import { type LokiConfig, readLokiConfig } from "./_config.ts";
import { LOKI } from "./definition.ts";
import type { OpenLogs } from "./page.ts";
import { StackShipper } from "./_stack_shipper.ts";

/** Options of `logsService()`. */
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
  /** How many days lines are kept. Without it, only the stack's own log is deleted, after 15 days. */
  retentionDays?: number;
  /** The size beyond which the oldest lines go. Without it, new lines are refused on a full disk. */
  retentionBytes?: number;
  /**
   * Whether the stack's own log is stored.
   *
   * @default {true}
   */
  shipStack?: boolean;
}

interface Store extends HttpStore<LogLine[]> {
  readonly open: OpenLogs;
}

type Context = DriverContext<LogsServiceOptions, LogLine[]>;

const DAY_MS = 86_400_000;
const PROBE = "/ready";
/** A line for each batch would outnumber the lines of a quiet agent. */
const QUIET = /^\/ready$|\/(?:push|_bulk|v1\/logs|v1\/lines)$/;
const WITHOUT_CONSOLE = "Loki's API is below /loki/api/v1/. Start the console too for a page.\n";
/** Loki's queries are the only reads that may be posted. */
const QUERY_PATH = /^\/loki\/api\/v1\/(?!push)/;

const configOf = settingsReader(({ settings, warn }: Context) =>
  readLokiConfig(settings.config, warn)
);

async function capture(store: LogStore): Promise<LogLine[]> {
  const lines: LogLine[] = [];
  for await (const events of store.search()) {
    for (const event of events) if (event.type === "line") lines.push(event);
  }
  return lines;
}

/** The door's rules decide who comes in, so the handler gets neither the password nor the local address. */
function routesOf(context: Context, handler: LogHandler): App {
  const respond: RouteHandler = ({ req, info }) => {
    const upgrade = info.upgrade?.bind(info);
    return handler(req, { remoteAddr: info.remoteAddr, ...upgrade && { upgrade } });
  };
  const app = appOf(context, LOKI.id, {
    isQuiet: (path) => QUIET.test(path),
    beforePassword: (open) => open.all(PROBE, respond),
  });
  // Elasticsearch's clients ask for the same path, but not for a page.
  app.get("/", (c) => {
    const isForPage = c.req.headers.get("accept")?.includes("text/html");
    if (!isForPage || context.stack === undefined) return respond(c);
    const console = consoleUrlOf(context.stack.services);
    return console ? c.redirect(new URL(LOKI.page.path, console).href) : c.text(WITHOUT_CONSOLE);
  });
  app.all("/*", respond);
  return app;
}

async function openStore(context: Context, config: LokiConfig): Promise<LogStore> {
  const { settings: { retentionDays, retentionBytes }, folder, data = [], clock, log } = context;
  const retentionMs = retentionDays === undefined ? config.retentionMs : retentionDays * DAY_MS;
  if (folder !== undefined) {
    return await LogStore.open(folder, { retentionMs, retentionBytes, limits: config.limits, log });
  }

  // A copy must not count as a flood.
  const limits = { ...config.limits, maxSourceBytesPerSecond: Infinity };
  const store = await LogStore.open(undefined, { clock, limits, retentionMs, retentionBytes, log });
  for (const { labels, line, timeMs, fields = {} } of data) {
    await store.write(labels, [{ line, time: timeMs, metadata: fields }]);
  }
  return store;
}

async function open(context: Context, url: string): Promise<Store> {
  const { settings, folder, stack } = context;
  const { shipStack = true, alerts, alertmanager, alertmanagerUrls } = settings;
  const config = configOf(context);
  await using resources = new AsyncDisposableStack();
  const store = resources.use(await openStore(context, config));
  const retention = {
    hasAge: (settings.retentionDays ?? config.retentionMs) !== undefined,
    hasSize: settings.retentionBytes !== undefined,
  };
  const shipper = stack && shipStack
    ? resources.use(new StackShipper(stack, store, retention))
    : undefined;
  const alerting = { alerts, alertmanager, alertmanagerUrls };
  const options = { admin: true, upgrade: upgradeWebSocket, limits: config.httpLimits };
  const handler = resources.use(createHandler(store, { ...options, ...alerting }));
  const owned = resources.move();

  return {
    open: { url, handler },
    handler: routesOf(context, handler).fetch,
    capture: () => capture(store),
    check() {
      const { isFull, failure } = store.stats();
      const problem = failure ?? (isFull ? "the disk is full" : undefined);
      return problem === undefined ? Promise.resolve() : Promise.reject(new Error(problem));
    },
    stats() {
      const stats = store.stats();
      return {
        lines: stats.lines,
        disk_bytes: stats.storageBytes,
        agents: handler.agents().filter(({ isConnected }) => isConnected).length,
        lines_written_total: stats.linesWritten,
        lines_rejected_total: stats.linesRefused,
      };
    },
    // After a flush all lines are in segments, which never change in place.
    async backup(target) {
      await shipper?.flush();
      await store.flush();
      const isKept = (path: string) =>
        ["FORMAT", "silences.json"].includes(path) || path.endsWith(".seg");
      await copyFolder(folder!, target, isKept);
    },
    async verify() {
      for await (const events of store.search()) {
        const warning = events.find((event) => event.type === "warning");
        if (warning) throw new Error(warning.message);
      }
    },
    endStreams: () => handler.close(),
    close: () => owned.disposeAsync(),
  };
}

/** The driver of the log server. */
export const driver: HttpDriver<LogsServiceOptions, LogLine[], Store> = httpDriver({
  definition: LOKI,
  door: (context) => ({
    // The handler has the limit on bodies, which the configuration may raise.
    limits: { requestLineBytes: 128 * 1024, bodyBytes: Infinity },
    configuredPort: configOf(context).port,
  }),
  open,
  refusal({ method, url }) {
    const isWrite = /^P/.test(method) && !QUERY_PATH.test(new URL(url).pathname);
    return isWrite ? new Response("the disk is full\n", { status: 503 }) : undefined;
  },
});
