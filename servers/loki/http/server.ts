import { importOutsideContext } from "../../../_internal/async_context.ts";
import { checkLimits, checkOptions, pickOptions } from "../../../_internal/options.ts";
import { ApiServer, DEFAULT_MAX_CONNECTIONS, LISTEN_RULES } from "../../../web/api/internal.ts";
import { storeOf } from "../_internals.ts";
import { LogStore } from "../log_store.ts";
import { DEFAULT_LOG_STORE_LIMITS, LOG_STORE_RULES } from "../options.ts";
import { DEFAULT_PORT, type LogStoreStats } from "../protocol.ts";
import { SyslogListener } from "../syslog/listener.ts";
import { storeSyslog } from "./_syslog.ts";
import { createHandler, type LogHandler } from "./handler.ts";
import {
  API_RULES,
  DEFAULT_LOG_HTTP_LIMITS,
  type LogServerLimits,
  type LogServerOptions,
  SECRETS,
} from "./options.ts";

/** Counts of a running server. */
export interface LogServerStats extends LogStoreStats {
  /** The agents that have sent something in the last 30 seconds. */
  readonly connectedAgents: number;
  /** The open HTTP connections. */
  readonly connections: number;
}

const OWNER = "LogServer.start()";
const RULES = {
  ...API_RULES,
  ...LOG_STORE_RULES,
  ...LISTEN_RULES,
  dataDir: "string",
  syslogPort: "port",
} as const;
const POLICY = {
  guards: [...SECRETS, "dataDir"],
  aliases: {
    storage: "dataDir",
    path: "dataDir",
    host: "hostname",
    tokens: "agentTokens",
  },
};
const DEFAULT_LIMITS: LogServerLimits = {
  ...DEFAULT_LOG_STORE_LIMITS,
  ...DEFAULT_LOG_HTTP_LIMITS,
  maxConnections: DEFAULT_MAX_CONNECTIONS,
};
/** Queries come in URLs, where most of their characters take three bytes. */
const REQUEST_LINE_BYTES = 128 * 1024;

interface Parts {
  server: ApiServer;
  logs: LogStore;
  handler: LogHandler;
  syslog: SyslogListener | undefined;
}

async function assemble(
  server: ApiServer,
  options: LogServerOptions,
  limits: LogServerLimits,
): Promise<Parts> {
  const { hostname = "127.0.0.1", syslogPort } = options;
  const { upgradeWebSocket: upgrade } = await importOutsideContext(() =>
    import("../../../web/websocket/mod.ts")
  );
  const logs = await LogStore.open(options.dataDir, {
    ...pickOptions(options, LOG_STORE_RULES),
    limits: pickOptions(limits, DEFAULT_LOG_STORE_LIMITS),
  });
  server.closeLast(() => logs.close());
  const store = storeOf(logs);
  const { clock, log } = store.settings;
  const handler = createHandler(logs, {
    ...pickOptions(options, API_RULES),
    limits: pickOptions(limits, DEFAULT_LOG_HTTP_LIMITS),
    upgrade,
  });
  server.closeFirst(handler.close);
  const httpLimits = {
    connections: limits.maxConnections,
    requestLineBytes: REQUEST_LINE_BYTES,
    // The handler has its own limit, and responds in each protocol's format.
    bodyBytes: Infinity,
  };
  await server.listen({ defaultPort: DEFAULT_PORT, log, clock, limits: httpLimits }, handler);
  const syslog = syslogPort === undefined ? undefined : await SyslogListener.start({
    port: syslogPort,
    hostname,
    clock,
    receive: (messages) => storeSyslog(store, messages, server.closing),
    warn: (message, details) => store.contents.report("warn", message, details),
  });
  server.closeFirst(() => syslog?.close());
  return { server, logs, handler, syslog };
}

/**
 * A log server: shippers take it for Loki or Elasticsearch, and Grafana for Loki.
 *
 * @example
 * ```ts
 * import { LogServer } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await LogServer.start({ port: 0 });
 * await fetch(`${server.url}/logs/v1/lines?source=web-01`, { method: "POST", body: "Started" });
 * assertEquals((await server.store.count()).sources, { "web-01": 1 });
 * ```
 */
export class LogServer implements AsyncDisposable {
  /** Its address on this machine, such as `http://127.0.0.1:9000`. */
  readonly url: string;
  /** The IP address that it listens on. */
  readonly hostname: string;
  /** Its port. */
  readonly port: number;
  /** The port on which it takes syslog, if it does. */
  readonly syslogPort: number | undefined;
  /** The store that it serves. */
  readonly store: LogStore;
  /** Resolves when the server has closed. */
  readonly finished: Promise<void>;
  readonly #parts: Parts;

  private constructor(parts: object) {
    this.#parts = parts as Parts;
    const { server, logs, syslog } = this.#parts;
    ({ url: this.url, hostname: this.hostname, port: this.port } = server.http);
    this.syslogPort = syslog?.port;
    this.store = logs;
    this.finished = server.finished;
  }

  /**
   * Opens the store and listens.
   *
   * @throws {ListenError} If a port cannot be bound.
   * @throws {LogsError} If the folder cannot be opened, or the query of an alert is malformed.
   * @throws {TypeError} If an option is unknown or has the wrong type.
   */
  static async start(options: LogServerOptions = {}): Promise<LogServer> {
    options = checkOptions(OWNER, options, RULES, POLICY);
    const limits = checkLimits(OWNER, DEFAULT_LIMITS, options.limits);
    return new LogServer(
      await ApiServer.start(options, (server) => assemble(server, options, limits)),
    );
  }

  /** Counts the store's contents and the server's work so far. */
  stats(): LogServerStats {
    const { handler, server, syslog } = this.#parts;
    const stats = this.store.stats();
    return {
      ...stats,
      linesRefused: stats.linesRefused + (syslog?.dropped ?? 0),
      connectedAgents: handler.agents().filter(({ isConnected }) => isConnected).length,
      connections: server.http.stats().connections,
    };
  }

  /** Stops listening, ends tails, gives running requests two seconds, and closes the store. */
  close(): Promise<void> {
    return this.#parts.server.close();
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
