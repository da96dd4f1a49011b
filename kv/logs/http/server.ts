import { setMaxListeners } from "node:events";
import { checkLimits, checkOptions, pickOptions } from "../../../_internal/options.ts";
import type { HttpServer } from "../../../web/server/mod.ts";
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
  port: "port",
  hostname: "string",
  signal: "signal",
  tls: "object",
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
  maxConnections: 4_096,
};
/** Queries come in URLs, where most of their characters take three bytes. */
const REQUEST_LINE_BYTES = 128 * 1024;
/** Requests that run get this long at a shutdown. Senders repeat a batch that is cut off. */
const SHUTDOWN_TIMEOUT_MS = 2_000;

/** The parts of a server, each from the moment at which it has started. */
class Parts {
  readonly closing = new AbortController();
  handler?: LogHandler;
  http?: HttpServer;
  syslog?: SyslogListener;

  constructor(readonly logs: LogStore) {
    setMaxListeners(0, this.closing.signal);
  }

  async close(): Promise<void> {
    this.closing.abort();
    try {
      await Promise.all([
        this.handler?.close(),
        this.http?.[Symbol.asyncDispose](),
        this.syslog?.close(),
      ]);
    } finally {
      await this.logs.close();
    }
  }
}

/**
 * A log server: shippers take it for Loki or Elasticsearch, and Grafana for Loki.
 *
 * @example
 * ```ts
 * import { LogServer } from "@groundwork/std/kv/logs";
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
  /** Aborting it closes the server. */
  readonly #stop = new AbortController();

  private constructor(started: object, signal: AbortSignal | undefined) {
    const parts = this.#parts = started as Parts, stop = () => this.#stop.abort();
    ({ url: this.url, hostname: this.hostname, port: this.port } = parts.http!);
    this.syslogPort = parts.syslog?.port;
    this.store = parts.logs;
    this.finished = new Promise((resolve) =>
      this.#stop.signal.addEventListener("abort", () => {
        signal?.removeEventListener("abort", stop);
        resolve(parts.close());
      })
    );
    this.finished.catch(() => {});
    signal?.addEventListener("abort", stop);
    if (signal?.aborted) stop();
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
    const { port = DEFAULT_PORT, hostname = "127.0.0.1", tls, signal, syslogPort } = options;
    const limits = checkLimits(OWNER, DEFAULT_LIMITS, options.limits);
    const limitsLike = (defaults: object) =>
      Object.fromEntries(Object.entries(limits).filter(([name]) => name in defaults));
    signal?.throwIfAborted();
    // A program that only opens a store does not load the HTTP server.
    const { serve } = await import("../../../web/server/mod.ts");
    const { upgradeWebSocket: upgrade } = await import("../../../web/websocket/mod.ts");
    const storeOptions = {
      ...pickOptions(options, LOG_STORE_RULES),
      limits: limitsLike(DEFAULT_LOG_STORE_LIMITS),
    };
    const parts = new Parts(await LogStore.open(options.dataDir, storeOptions));
    try {
      const store = storeOf(parts.logs), { clock, log } = store.settings;
      const apiOptions = {
        ...pickOptions(options, API_RULES),
        limits: limitsLike(DEFAULT_LOG_HTTP_LIMITS),
        upgrade,
      };
      parts.handler = createHandler(parts.logs, apiOptions);
      // The handler has its own limit on bodies, and responds in each protocol's format.
      const httpLimits = {
        connections: limits.maxConnections,
        requestLineBytes: REQUEST_LINE_BYTES,
        bodyBytes: Infinity,
      };
      parts.http = serve(
        {
          port,
          hostname,
          log,
          clock,
          ...tls && { tls },
          limits: httpLimits,
          shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS,
        },
        parts.handler,
      );
      if (syslogPort !== undefined) {
        parts.syslog = await SyslogListener.start({
          port: syslogPort,
          hostname,
          clock,
          receive: (messages) => storeSyslog(store, messages, parts.closing.signal),
          warn: (message, details) => store.contents.report("warn", message, details),
        });
      }
    } catch (error) {
      await parts.close();
      throw error;
    }
    return new LogServer(parts, signal);
  }

  /** Counts the store's contents and the server's work so far. */
  stats(): LogServerStats {
    const { handler, http, syslog } = this.#parts, stats = this.store.stats();
    return {
      ...stats,
      linesRefused: stats.linesRefused + (syslog?.dropped ?? 0),
      connectedAgents: handler!.agents().filter(({ isConnected }) => isConnected).length,
      connections: http!.stats().connections,
    };
  }

  /** Stops listening, ends tails, gives running requests two seconds, and closes the store. */
  close(): Promise<void> {
    this.#stop.abort();
    return this.finished;
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
