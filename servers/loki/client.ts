import { anySignal } from "../../_internal/any_signal.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import {
  checkOptions,
  checkValue,
  oneOf,
  type OptionPolicy,
  type Rule,
} from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { UNKNOWN_OUTCOME } from "../../_internal/coded_error.ts";
import {
  type ClientTlsOptions,
  HttpClient,
  HttpClientError,
  type HttpClientRequestInit,
  type HttpClientResponse,
} from "../../web/http_client/mod.ts";
import { type ExportOptions, type ExportResult, exportTo } from "./_export.ts";
import { checkNewLines } from "./_new_lines.ts";
import { FORMATS } from "./_output.ts";
import { DELETE_POLICY, POLICY, RULES } from "./_rules.ts";
import { LogsError, type LogsErrorCode } from "./errors.ts";
import { toSafeText } from "./format_line.ts";
import {
  type AgentStatus,
  type AlertStatus,
  API_PATH,
  type ContextOptions,
  type ErrorBody,
  type FacetOptions,
  HEADERS,
  type HistogramOptions,
  type LogCounts,
  type LogDeletion,
  type LogFacet,
  type LogFilter,
  type LogHistogram,
  type LogLine,
  type LogPattern,
  type LogStoreStats,
  type LogWarning,
  type MetricOptions,
  type MetricResult,
  type NewLogLine,
  type PatternOptions,
  PUSH_PATH,
  type SearchEvent,
  type SearchOptions,
  type TailEvent,
  type TailOptions,
} from "./protocol.ts";

/** The options of {@linkcode LogClient.connect}. */
export interface LogClientOptions {
  /** The server's token. An agent's token allows only `write()`. */
  token?: string | undefined;
  /** The certificates to trust and to present. */
  tls?: ClientTlsOptions | undefined;
  /** Cancels connecting. */
  signal?: AbortSignal | undefined;
}

type Rules = Readonly<Record<string, Rule>>;
type WireEvent = SearchEvent | TailEvent | { readonly type: "cursor"; readonly cursor: string };

const CODES: Readonly<Record<number, LogsErrorCode>> = {
  400: "bad_data",
  401: "unauthorized",
  403: "forbidden",
  404: "not_found",
  413: "too_large",
  421: "forbidden",
  429: "rate_limited",
};
const EXPORT_RULES = {
  ...RULES.filter,
  format: oneOf(...FORMATS),
  local: "boolean",
  onProgress: "function",
} as const;
const RECONNECT = { baseMs: 100, maxMs: 2_000 };
/** A count over much data sends nothing until it is done. */
const HEAD_TIMEOUT_MS = 600_000;

function toSearch(options: object): string {
  const search = new URLSearchParams();
  for (const [name, given] of Object.entries(options)) {
    if (name === "signal" || given === undefined || given === Infinity) continue;
    if (Array.isArray(given) && given.length === 0) {
      throw new LogsError("bad_data", `"${name}" is empty`);
    }
    const isTime = /^(?:from|to|time|baselineFrom)$/.test(name) && typeof given !== "string";
    // The point tells milliseconds from seconds.
    for (const value of isTime ? [`${Math.floor(Number(given))}.0`] : [given].flat()) {
      search.append(name, String(value));
    }
  }
  return `?${search}`;
}

/**
 * A client of a {@linkcode LogServer}, with the methods of a {@linkcode LogStore}. Beside their errors,
 * each throws a {@linkcode LogsError} with the code `unavailable`, `unauthorized` or `forbidden`.
 *
 * @example
 * ```ts
 * import { LogClient, LogServer } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await LogServer.start({ port: 0 });
 * await using logs = await LogClient.connect(server.url);
 * await logs.write({ source: "web-01" }, ["ERROR: Connection refused"]);
 * assertEquals((await logs.count({ from: "1h ago", pattern: "ERROR" })).lines, 1);
 * ```
 */
export class LogClient implements AsyncDisposable {
  readonly #url: string;
  readonly #headers: Record<string, string>;
  readonly #http: HttpClient;
  readonly #closing = new AbortController();

  private constructor(url: string, { token, tls }: LogClientOptions) {
    this.#url = url;
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    this.#http = new HttpClient({ ...tls && { tls }, limits: { headTimeoutMs: HEAD_TIMEOUT_MS } });
  }

  /**
   * Connects to a server, such as `https://logs.example.com:9000`. Without a scheme it is HTTP.
   *
   * @throws {LogsError} With the code `unavailable` if the server does not respond.
   */
  static async connect(url: string | URL, options: LogClientOptions = {}): Promise<LogClient> {
    const owner = "LogClient.connect()",
      text = url instanceof URL ? url.href : checkValue(owner, "url", url, "string");
    options = checkOptions(owner, options, { token: "secret", tls: "object", signal: "signal" });
    const full = text.includes("://") ? text : `http://${text}`,
      parsed = URL.canParse(full) ? new URL(full) : undefined;
    if (
      !parsed || !/^https?:$/.test(parsed.protocol) || parsed.username || parsed.password ||
      parsed.search
    ) {
      throw new TypeError(
        `Cannot use ${owner}: it takes a URL such as http://127.0.0.1:9000, and the token as an option`,
      );
    }
    const client = new LogClient(parsed.origin + parsed.pathname.replace(/\/$/, ""), options);
    try {
      await client.#text("/ready", { signal: options.signal });
    } catch (error) {
      await client.close();
      throw error;
    }
    return client;
  }

  /** The error for a request that failed on its way. */
  #failure(error: unknown, signal: AbortSignal | undefined, isWrite = false): unknown {
    if (signal?.aborted) return signal.reason;

    const isUnsent = error instanceof HttpClientError && error.unprocessed;
    const isOutcomeUnknown = isWrite && !isUnsent;
    if (this.#closing.signal.aborted) {
      return new LogsError("closed", "The log client is closed", { isOutcomeUnknown });
    }
    if (error instanceof LogsError) return error;
    const reason = error instanceof SyntaxError
      ? "the response is not that of a log server"
      : (error as Error).message;
    return new LogsError("unavailable", `Cannot reach the log server at ${this.#url}: ${reason}`, {
      cause: error,
      isOutcomeUnknown,
    });
  }

  async #request(path: string, init: HttpClientRequestInit): Promise<HttpClientResponse> {
    const headers = {
      ...this.#headers,
      ...init.headers,
      ...init.body && { "content-type": "application/json" },
    };
    const response = await this.#http.request(this.#url + path, { ...init, headers });
    if (response.status < 300) return response;
    const text = await response.text(),
      body: Partial<ErrorBody> = text.startsWith('{"type":"error"') ? JSON.parse(text) : {};
    const code = body.code as LogsErrorCode ?? CODES[response.status] ?? "unavailable";
    const isPlain = response.headers.get("content-type")?.startsWith("text/plain");
    const message = body.message ??
      (isPlain ? text.trim() : `${this.#url} responded with ${response.status}`);

    // A proxy may give up after the server has acted, and a deletion may fail halfway.
    const isOutcomeUnknown = init.method === "POST" && response.status >= 500;
    const reason = message.slice(0, 10_000).replace(`. ${UNKNOWN_OUTCOME}`, "");
    throw new LogsError(code, toSafeText(reason), { isOutcomeUnknown });
  }

  async #text(path: string, init: HttpClientRequestInit): Promise<string> {
    const mayWrite = init.method === "POST" && !this.#closing.signal.aborted;
    try {
      return await (await this.#request(path, init)).text();
    } catch (error) {
      throw this.#failure(error, init.signal, mayWrite);
    }
  }

  async #get<Result>(
    name: string,
    options: object = {},
    rules: Rules = {},
    extra = {},
    policy: OptionPolicy = POLICY,
  ): Promise<Result> {
    const checked: { signal?: AbortSignal } = checkOptions(`${name}()`, options, rules, policy),
      { signal } = checked;
    const method = name === "delete" ? "POST" : "GET";
    const text = await this.#text(`${API_PATH}/${name}${toSearch({ ...checked, ...extra })}`, {
      method,
      signal,
    });
    try {
      return JSON.parse(text);
    } catch (error) {
      throw this.#failure(error, signal);
    }
  }

  /** Yields the events of a response as they arrive. Its end is a failure: callers stop before it. */
  async *#events(
    name: string,
    options: { signal?: AbortSignal | undefined },
  ): AsyncGenerator<WireEvent[], never> {
    const { signal } = options, decoder = new TextDecoder();
    try {
      using response = await this.#request(`${API_PATH}/${name}${toSearch(options)}`, { signal });
      for (let rest = "", bytes; (bytes = await response.read()) !== null;) {
        const text = decoder.decode(bytes, { stream: true }), end = text.lastIndexOf("\n");
        const whole = end < 0 ? "" : (rest + text.slice(0, end)).trim();
        rest = end < 0 ? rest + text : text.slice(end + 1);
        if (whole === "") continue;
        const events: WireEvent[] = JSON.parse(`[${whole.replace(/\n+/g, ",")}]`),
          last = events.at(-1)!;
        yield last.type === "error" ? events.slice(0, -1) : events;
        if (last.type === "error") throw new LogsError(last.code as LogsErrorCode, last.message);
      }
      throw new Error("the response ended early");
    } catch (error) {
      throw this.#failure(error, signal);
    }
  }

  /** Adds lines to the stream with some labels, and resolves when the server has them on disk. */
  async write(
    labels: Readonly<Record<string, string>>,
    lines: readonly (string | NewLogLine)[],
  ): Promise<void> {
    const values = checkNewLines(labels, lines, systemClock.now())
      .map(({ timeMs, line, metadata }) => [`${Math.max(0, timeMs)}000000`, line, metadata ?? {}]);
    await this.#text(PUSH_PATH, {
      method: "POST",
      // With an ID, the server does not take equal lines for a repeated request.
      headers: { [HEADERS.batch]: crypto.randomUUID() },
      body: JSON.stringify({ streams: [{ stream: labels, values }] }),
    });
  }

  /**
   * Yields the matches, merged by time, in groups. If the connection breaks after some lines, as it
   * does when a reader pauses for long, a search without context asks for the rest.
   */
  search(options: SearchOptions = {}): AsyncGenerator<(LogLine | LogWarning)[], void> {
    return this.#search(checkOptions("search()", options, RULES.search, POLICY));
  }

  async *#search(options: SearchOptions): AsyncGenerator<(LogLine | LogWarning)[], void> {
    for (let { cursor, limit = Infinity } = options;;) {
      const start = cursor;
      try {
        for await (
          const events of this.#events("search", { ...options, cursor, limit } as SearchOptions)
        ) {
          const isLast = events.at(-1)?.type === "end" && events.pop();
          for (const event of events) {
            if (event.type === "line") [cursor, limit] = [event.id, limit - 1];
          }
          if (events.length > 0) yield events as (LogLine | LogWarning)[];
          if (isLast) return;
        }
      } catch (error) {
        const isBroken = error instanceof LogsError && error.code === "unavailable";
        if (!isBroken || cursor === start || options.before || options.after) throw error;
      }
    }
  }

  /**
   * Yields the history that the options ask for, and then new matches, in groups. If the connection
   * breaks, it yields a warning, reconnects and goes on where it was, with no line lost or doubled.
   */
  tail(options: TailOptions = {}): AsyncGenerator<TailEvent[], void> {
    return this.#tail(checkOptions("tail()", options, RULES.tail, POLICY));
  }

  async *#tail(options: TailOptions): AsyncGenerator<TailEvent[], void> {
    using stop = anySignal([this.#closing.signal, ...options.signal ? [options.signal] : []]);
    for (let { cursor } = options, failures = 0, hasStarted = false;;) {
      try {
        let held: TailEvent[] = [];
        for await (
          const events of this.#events("tail", { ...options, cursor, cursors: true } as TailOptions)
        ) {
          for (const event of events) {
            if (event.type !== "cursor") held.push(event as TailEvent);
            else {
              [cursor, failures, hasStarted] = [event.cursor, 0, true];
              yield held;
              held = [];
            }
          }
        }
      } catch (error) {
        const mayPass = error instanceof LogsError &&
          /^(?:unavailable|closed|rate_limited)$/.test(error.code);
        if (!mayPass || !hasStarted || stop.signal.aborted) throw error;
        if (failures === 0) yield [{ type: "warning", message: `${error.message}; reconnecting` }];
        await sleep(backoffMs(failures++, RECONNECT), { signal: stop.signal });
      }
    }
  }

  /**
   * Writes the matches to a file with constant memory, as gzip if its name ends in `.gz`. The file
   * appears when it is complete. After a failure, the same call goes on where that one was.
   *
   * @throws {LogsError} With the code `locked` if another export is writing the file.
   */
  async export(path: string, options: ExportOptions = {}): Promise<ExportResult> {
    checkValue("export()", "path", path, "string");
    options = checkOptions("export()", options, EXPORT_RULES, POLICY);
    return await exportTo((search) => this.search(search), this.#url, path, options);
  }

  /** Counts the matches, in all and for each source. */
  count(filter: LogFilter = {}): Promise<LogCounts> {
    return this.#get("count", filter, RULES.filter);
  }

  /** Counts the matches over time. */
  histogram(options: HistogramOptions = {}): Promise<LogHistogram> {
    return this.#get("histogram", options, RULES.histogram);
  }

  /** Finds the labels and fields of the newest matches, with their most frequent values. */
  facets(options: FacetOptions = {}): Promise<LogFacet[]> {
    return this.#get("facets", options, RULES.facets);
  }

  /** Returns a line with its neighbours in its stream. */
  context(id: string, options: ContextOptions = {}): Promise<LogLine[]> {
    return this.#get("context", options, RULES.context, { id });
  }

  /** Groups similar lines, the largest group first, and marks the groups that are new. */
  patterns(options: PatternOptions = {}): Promise<LogPattern[]> {
    return this.#get("patterns", options, RULES.patterns);
  }

  /** Evaluates a LogQL metric query: now, at `time`, or at each step from `from` on. */
  async query(query: string, options: MetricOptions = {}): Promise<MetricResult> {
    const result = await this.#get<MetricResult>("query", options, RULES.query, { query });
    // JSON has no NaN and no infinities, so they come as text.
    return {
      ...result,
      series: result.series.map((one) => ({ ...one, values: one.values.map(Number) })),
    };
  }

  /** Deletes the matches. It needs a condition, and a server with the option `admin`. */
  delete(filter: LogFilter): Promise<LogDeletion> {
    return this.#get("delete", filter, RULES.filter, {}, DELETE_POLICY);
  }

  /** Lists the agents that have sent something since the server started. */
  agents(): Promise<AgentStatus[]> {
    return this.#get("agents");
  }

  /** Lists the alert rules with their states. */
  alerts(): Promise<AlertStatus[]> {
    return this.#get("alerts");
  }

  /** Counts the contents of the server's store, and its work since it started. */
  stats(): Promise<LogStoreStats> {
    return this.#get("stats");
  }

  /** Closes the connections. Searches and tails that run throw. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#http.close();
  }

  /** Closes the client. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
