import type { TlsFiles } from "../../../_internal/net/server_tls.ts";
import { either, type OptionRules } from "../../../_internal/options.ts";
import { ACCESS_RULES } from "../../../web/api/internal.ts";
import type { ConnectionInfo, TlsOptions } from "../../../web/server/mod.ts";
import type { WebSocketConnection } from "../../../web/websocket/mod.ts";
import type { LogStoreLimits, LogStoreOptions } from "../options.ts";

/** The limits of the HTTP API. */
export interface LogHttpLimits {
  /** The body of a request, before and after decompression; 413 beyond. @default {16777216} */
  maxBodyBytes: number;
  /** The lines of a request; 413 beyond. @default {500000} */
  maxBatchLines: number;
  /** The bodies of all requests that are being handled; 503 beyond. @default {134217728} */
  maxPendingBytes: number;
  /** The searches and exports that are being sent at once; 503 beyond. @default {64} */
  maxLongResponses: number;
  /**
   * The `limit` of a log query in Loki's API, whose response is one JSON document.
   *
   * @default {100000}
   */
  maxLokiLines: number;
}

/** The default {@linkcode LogHttpLimits}. */
export const DEFAULT_LOG_HTTP_LIMITS: Readonly<LogHttpLimits> = {
  maxBodyBytes: 16 * 2 ** 20,
  maxBatchLines: 500_000,
  maxPendingBytes: 128 * 2 ** 20,
  maxLongResponses: 64,
  maxLokiLines: 100_000,
};

/** A query that is evaluated regularly, and whose results are alerts. */
export interface LogAlertRule {
  /** The name, which becomes the label `alertname`. */
  name: string;
  /** A LogQL metric query. Each series that it returns is an alert. */
  query: string;
  /** A URL that receives the alerts as from an Alertmanager's webhook, without grouping. */
  webhook?: string | undefined;
  /** The time between evaluations. Default: one minute. */
  intervalMs?: number | undefined;
  /** The time for which a series must be returned before it fires. Default: 0. */
  forMs?: number | undefined;
  /** Labels to add to each alert. */
  labels?: Readonly<Record<string, string>> | undefined;
  /** Annotations, such as `summary`, beside `query` and `value`. They are templates with `$labels` and `$value`. */
  annotations?: Readonly<Record<string, string>> | undefined;
}

/** The options that the handler and the server share. */
export interface LogApiOptions {
  /** Requires this secret, as a bearer token or as the password of Basic authentication. */
  password?: string;
  /** The same. With a password too, either is enough. */
  token?: string;
  /** A token for each agent, by its name. It can only send lines, and they get that name as `source`. Needs `password` or `token`. */
  agentTokens?: Readonly<Record<string, string>>;
  /** Allows deleting lines. Default: false. */
  admin?: boolean | undefined;
  /** The URL at which users reach the server, if that is through a proxy or a name. */
  externalUrl?: string | undefined;
  /** The origins, such as `https://app.example.com`, whose pages may use the API. */
  allowedOrigins?: readonly string[] | undefined;
  /** The alert rules, or the path of a YAML file with them. */
  alerts?: readonly LogAlertRule[] | string | undefined;
  /** The path of an `alertmanager.yml`, or an object with its keys, by which alerts go to people. */
  alertmanager?: string | object | undefined;
  /** Alertmanagers that get all alerts, such as `http://127.0.0.1:9093`. */
  alertmanagerUrls?: readonly string[] | undefined;
}

/** The options of {@linkcode createHandler}. */
export interface LogHandlerOptions extends LogApiOptions {
  /** Limits in place of {@linkcode DEFAULT_LOG_HTTP_LIMITS}. */
  limits?: Partial<LogHttpLimits> | undefined;
  /** Accepts the WebSocket of Loki's tail, as `upgradeWebSocket()` does. Without it, that path gives 501. */
  upgrade?:
    | ((
      request: Request,
      info: ConnectionInfo,
      onOpen: (socket: WebSocketConnection) => unknown,
    ) => Response)
    | undefined;
}

export const API_RULES: OptionRules<LogApiOptions> = {
  ...ACCESS_RULES,
  agentTokens: {
    expected: "a plain object",
    test: (value) => Object.prototype.toString.call(value) === "[object Object]",
  },
  admin: "boolean",
  alerts: either("array", "string"),
  alertmanager: either("string", "object"),
  alertmanagerUrls: "strings",
};
export const SECRETS: readonly string[] = ["password", "token", "agentTokens"];

/** The limits of a server: those of its store, of the API, and on connections. */
export interface LogServerLimits extends LogStoreLimits, LogHttpLimits {
  /** The connections that are open at once; 503 beyond. Default: 4,096. */
  maxConnections: number;
}

/** The options of `LogServer.start()`. */
export interface LogServerOptions extends LogApiOptions, LogStoreOptions {
  /** The port; 0 picks a free one. Default: 9000. */
  port?: number | undefined;
  /** The address to listen on. Default: 127.0.0.1. */
  hostname?: string | undefined;
  /** Closes the server when it aborts. */
  signal?: AbortSignal | undefined;
  /** Serves HTTPS. */
  tls?: TlsOptions | TlsFiles | undefined;
  /** Limits in place of the defaults. */
  limits?: Partial<LogServerLimits> | undefined;
  /** The folder of the store. Without it, the lines are in memory. */
  dataDir?: string;
  /** Also takes syslog on this port, by UDP and TCP; 0 picks a free one. Syslog has no tokens. */
  syslogPort?: number | undefined;
}
