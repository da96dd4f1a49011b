/**
 * The messages between the log server and its agents, commands and console page.
 *
 * ## Sending
 *
 * An agent posts Loki's JSON ({@linkcode PushBody}, plain or with `Content-Encoding: gzip`) to
 * {@linkcode PUSH_PATH}, with the {@linkcode HEADERS} and `Authorization: Bearer TOKEN`. Loki ignores
 * the headers. A batch without streams is a heartbeat: an agent counts as connected for
 * {@linkcode AGENT_TIMEOUT_MS} after its last request.
 *
 * | status        | meaning                                                 | the agent              |
 * | ------------- | ------------------------------------------------------- | ---------------------- |
 * | 204           | The batch is on disk, now or from an earlier try.       | goes on                |
 * | 400           | The lines that the text names were refused, for good;   | reports it and goes on |
 * |               | the others are on disk.                                 |                        |
 * | 413           | Nothing was stored: the body is too large.              | splits it, new IDs     |
 * | 401, 403, 421 | Nothing was stored.                                     | reports it and repeats |
 * | 429, 5xx      | Nothing was stored, or it is unknown; see `Retry-After`.| repeats                |
 *
 * No line is lost or doubled because of three rules:
 *
 * 1. The server writes a batch and its ID in one log record, so it has both or neither. It remembers
 *    the last {@linkcode REMEMBERED_BATCHES} IDs of each agent, across restarts.
 * 2. Before the first try, the agent saves the batch's random ID, its body and the file offsets that
 *    follow from it, in one atomic step. It needs the body itself: after a kill, the files may have
 *    been truncated or compressed, and the batch's boundaries would differ.
 * 3. After a restart, the agent first repeats the saved batch under the same ID. It adopts the
 *    offsets when the batch is acknowledged.
 *
 * Equal lines with equal times are all kept, in their order of arrival.
 *
 * ## Reading
 *
 * The endpoints under {@linkcode API_PATH} take `GET`, with the fields of their options as URL
 * parameters (`source` may be repeated). An unknown parameter is an error. A failure has a status of
 * 400 or more and an {@linkcode ErrorBody}. `LogClient` has a method for each endpoint.
 *
 * | path         | parameters                                 | response                               |
 * | ------------ | ------------------------------------------ | -------------------------------------- |
 * | `/search`    | {@linkcode SearchOptions}, `format`        | JSON lines of {@linkcode SearchEvent}  |
 * | `/tail`      | {@linkcode TailOptions}                    | JSON lines of {@linkcode TailEvent}    |
 * | `/export`    | {@linkcode SearchOptions}, `format`        | a gzip file                            |
 * | `/count`     | {@linkcode LogFilter}                      | {@linkcode LogCounts}                  |
 * | `/histogram` | {@linkcode HistogramOptions}               | {@linkcode LogHistogram}               |
 * | `/facets`    | {@linkcode FacetOptions}                   | an array of {@linkcode LogFacet}       |
 * | `/context`   | `id`, {@linkcode ContextOptions}           | an array of {@linkcode LogLine}        |
 * | `/patterns`  | {@linkcode PatternOptions}                 | an array of {@linkcode LogPattern}     |
 * | `/query`     | `query`, {@linkcode MetricOptions}         | {@linkcode MetricResult}               |
 * | `/agents`    |                                            | an array of {@linkcode AgentStatus}    |
 * | `/alerts`    |                                            | an array of {@linkcode AlertStatus}    |
 * | `/stats`     |                                            | {@linkcode LogStoreStats}              |
 * | `/delete`    | {@linkcode LogFilter}, by `POST`           | {@linkcode LogDeletion}                |
 *
 * `format` is `json`, `text` (`[source] time line`) or `raw` (the line alone). Empty lines in a
 * response of JSON lines keep the connection alive and mean nothing.
 *
 * With `cursors=true`, `/tail` ends each group of events with `{ "type": "cursor", "cursor": "…" }`.
 * A client that holds events back until then can reconnect at any moment, also within the history.
 */

/** The path of Loki's push endpoint. */
export const PUSH_PATH = "/loki/api/v1/push";
/** The start of the paths that Loki does not have. */
export const API_PATH = "/logs/v1";
/** The server's default port. */
export const DEFAULT_PORT = 9000;
/** The time after its last request for which an agent counts as connected. */
export const AGENT_TIMEOUT_MS = 30_000;
/** The number of batch IDs that the server remembers for each agent. */
export const REMEMBERED_BATCHES = 64;

/** The headers of an agent's push. All are optional. */
export const HEADERS = {
  /** The agent's name, percent-encoded. With a token of `agentTokens`, it must be that token's name. */
  agent: "x-groundwork-agent",
  /** The batch's ID: up to 128 printable ASCII characters. */
  batch: "x-groundwork-batch",
  /** The bytes of its files that the agent has not sent yet. */
  lagBytes: "x-groundwork-lag-bytes",
  /** The agent's clock in epoch milliseconds. */
  clockMs: "x-groundwork-clock-ms",
} as const;

/** The labels that can name a line's source. The first one that its stream has counts. */
export const SOURCE_LABELS: readonly string[] = [
  "source",
  "host",
  "hostname",
  "instance",
  "service_name",
  "app",
  "application",
  "job",
  "index",
];

/** Loki's JSON push. An agent puts its name into the label `source`, and the path into `filename`. */
export interface PushBody {
  /** The lines, by their labels. */
  streams: {
    /** The labels. Names match `[a-zA-Z_][a-zA-Z0-9_]*`. */
    stream: Record<string, string>;
    /** Epoch nanoseconds in decimal, the line, and its structured metadata. */
    values: [timeNs: string, line: string, metadata?: Record<string, string>][];
    /**
     * Whether the sender has guessed the times. A line that is older than its retention then gets its
     * time of arrival, and is not refused. Loki ignores it.
     */
    guessed_times?: boolean;
  }[];
}

/** A line for `write()`. */
export interface NewLogLine {
  /** The text. */
  line: string;
  /** Its time. Default: now. */
  time?: TimeInput | undefined;
  /** Fields that do not make a stream of their own, as labels do: a trace ID, a user. */
  metadata?: Readonly<Record<string, string>> | undefined;
}

/** A stored line. */
export interface LogLine {
  /** Tells a line from the other events of a search or a tail. */
  readonly type: "line";
  /** Its place in the store: epoch nanoseconds, a hyphen, and its number in the order of arrival. */
  readonly id: string;
  /** Its time in whole epoch milliseconds. */
  readonly timeMs: number;
  /** The value of its stream's `source` label, or else of `host`, `app`, `job` or the like. */
  readonly source: string;
  /** The labels of its stream. */
  readonly labels: Readonly<Record<string, string>>;
  /** The text, which may contain line breaks and terminal escapes. */
  readonly line: string;
  /** Its structured metadata, and the fields that the query's parsers extracted. */
  readonly fields?: Readonly<Record<string, string>>;
  /** Set on a line that is only there as the context of a match. */
  readonly isContext?: true;
}

/**
 * A time: epoch milliseconds, a `Date`, or text such as `"1h ago"`, `"now"`, `"yesterday"`,
 * `"2025-01-10 14:32"` or RFC 3339. Text without a zone is UTC.
 */
export type TimeInput = number | Date | string;

/** Chooses lines. A line must meet all conditions that are given. */
export interface LogFilter {
  /** A LogQL log query, such as `{app="api"} | json | status >= 500`. */
  query?: string | undefined;
  /** The source, or several of them; `*` and `?` are wildcards. */
  source?: string | readonly string[] | undefined;
  /** A regular expression (RE2) that some part of the line matches. */
  pattern?: string | undefined;
  /** Text that the line contains. */
  text?: string | undefined;
  /** Lets `pattern` and `text` ignore case. Default: false. */
  ignoreCase?: boolean | undefined;
  /** The first time that counts. Default: the oldest line. */
  from?: TimeInput | undefined;
  /** The first time that no longer counts. Default: no end. */
  to?: TimeInput | undefined;
  /** Cancels the operation. */
  signal?: AbortSignal | undefined;
}

/** The options of a search. */
export interface SearchOptions extends LogFilter {
  /** The most matches. Default: all. */
  limit?: number | undefined;
  /** Starts with the newest line. Default: false. */
  newestFirst?: boolean | undefined;
  /** The ID of the last line of an earlier search, which this one continues. */
  cursor?: string | undefined;
  /** The lines of the same stream to add before each match. Default: 0. */
  before?: number | undefined;
  /** The lines of the same stream to add after each match. Default: 0. */
  after?: number | undefined;
}

/** The form of lines in a file: `[source] time text`, the text alone, or a {@linkcode LogLine} as JSON. */
export type LogFormat = "text" | "raw" | "json";

/** The options of a tail. Without `from`, `last` and `cursor`, it has no history. */
export interface TailOptions extends Omit<LogFilter, "to"> {
  /** Starts with this many of the newest matches. */
  last?: number | undefined;
  /** The `cursor` of an earlier tail's last `live` event: starts with all that arrived since. */
  cursor?: string | undefined;
}

/** Says that a result is incomplete, as when a chunk is damaged. */
export interface LogWarning {
  /** The kind of event. */
  readonly type: "warning";
  /** The reason. */
  readonly message: string;
}

/** The body of a failed request, and the last event of a response that fails half-way. */
export interface ErrorBody {
  readonly type: "error";
  /** The code of a `LogsError`. */
  readonly code: string;
  readonly message: string;
}

/** An event of `/search`. A response that has no `end` was cut off. */
export type SearchEvent = LogLine | LogWarning | ErrorBody | { readonly type: "end" };

/** An event of a tail. */
export type TailEvent =
  | LogLine
  | LogWarning
  /** The reader was too slow, and this many matching lines were left out here. */
  | { readonly type: "missed"; readonly lines: number }
  /** The tail has caught up: sent after the history, and after each group of new lines. */
  | { readonly type: "live"; readonly cursor: string };

/** The number of matches. */
export interface LogCounts {
  /** The matches in all. */
  readonly lines: number;
  /** The matches of each source that has any. */
  readonly sources: Readonly<Record<string, number>>;
  /** The reasons why the result is incomplete, if it is. */
  readonly warnings?: readonly string[];
}

/** The result of a deletion. */
export interface LogDeletion {
  /** The lines that were deleted. */
  readonly lines: number;
  /** The reasons why the result is incomplete, if it is. */
  readonly warnings?: readonly string[];
}

/** The options of a metric query. Without `from`, it has one value for each series. */
export interface MetricOptions {
  /** The time of that value. Default: now. */
  time?: TimeInput | undefined;
  /** The time of the first value. */
  from?: TimeInput | undefined;
  /** The latest time of a value. Default: now. */
  to?: TimeInput | undefined;
  /** The time between values. Default: whole seconds, for about 250 values. */
  stepMs?: number | undefined;
  /** Cancels the query. */
  signal?: AbortSignal | undefined;
}

/** A series of a metric query. */
export interface LogSeries {
  /** Its labels. */
  readonly labels: Readonly<Record<string, string>>;
  /** The times at which it has a value, in epoch milliseconds. */
  readonly timesMs: readonly number[];
  /** The value at each of those times. */
  readonly values: readonly number[];
}

/** The result of a metric query. */
export interface MetricResult {
  /** The series. */
  readonly series: readonly LogSeries[];
  /** The reasons why the result is incomplete, if it is. */
  readonly warnings?: readonly string[];
}

/** The options of a histogram. Without `from` and `to`, it spans the stored lines. */
export interface HistogramOptions extends LogFilter {
  /** The most buckets. Their width is a round time. Default: 60. */
  buckets?: number | undefined;
}

/** The number of matches over time. */
export interface LogHistogram {
  /** The start of the first bucket, in epoch milliseconds. */
  readonly fromMs: number;
  /** The width of a bucket. */
  readonly stepMs: number;
  /** The matches in each bucket. */
  readonly counts: readonly number[];
  /** The reasons why the result is incomplete, if it is. */
  readonly warnings?: readonly string[];
}

/** The options of facets. */
export interface FacetOptions extends LogFilter {
  /** The number of newest matches to look at. Default: 5,000. */
  sample?: number | undefined;
  /** The most values for each field. Default: 10. */
  limit?: number | undefined;
}

/** The most frequent values of a label or a field. */
export interface LogFacet {
  /** Its name in LogQL. */
  readonly name: string;
  /** Its origin. A query needs `| json` or `| logfmt` before it can filter by those two kinds. */
  readonly kind: "label" | "metadata" | "json" | "logfmt";
  /** The sampled lines that have it. */
  readonly lines: number;
  /** The number of its different values among them. */
  readonly distinct: number;
  /** The most frequent values first. */
  readonly values: readonly { readonly value: string; readonly lines: number }[];
}

/** The options of a line's context. */
export interface ContextOptions {
  /** The lines of its stream before it. Default: 10. */
  before?: number | undefined;
  /** The lines of its stream after it. Default: 10. */
  after?: number | undefined;
}

/** The options of patterns. `from` is 24 hours ago by default. */
export interface PatternOptions extends LogFilter {
  /** The start of the earlier period, which ends at `from`. Default: 24 hours before `from`. */
  baselineFrom?: TimeInput | undefined;
  /** Leaves out the patterns that the earlier period has too. Default: false. */
  onlyNew?: boolean | undefined;
  /** The most patterns. Default: 100. */
  limit?: number | undefined;
}

/** A group of similar lines. */
export interface LogPattern {
  /** Their text with `<_>` for the parts that vary, as LogQL's `|>` takes it. */
  readonly pattern: string;
  /** The number of lines. */
  readonly lines: number;
  /** Whether the earlier period has no such line. */
  readonly isNew: boolean;
  /** The first of the lines. */
  readonly example: string;
  /** The time of the first line, in epoch milliseconds. */
  readonly firstMs: number;
  /** The time of the last line. */
  readonly lastMs: number;
}

/** An agent that has sent something since the server started. */
export interface AgentStatus {
  /** Its name. */
  readonly name: string;
  /** The IP address of its last request; empty if that is unknown. */
  readonly address: string;
  /** Whether it has sent something in the last 30 seconds. */
  readonly isConnected: boolean;
  /** The time of its last request, in epoch milliseconds. */
  readonly lastSeenMs: number;
  /** The lines that were stored for it. */
  readonly lines: number;
  /** The bytes that it had yet to send at its last request. */
  readonly lagBytes: number;
  /** The time by which its clock is ahead of the server's. */
  readonly clockSkewMs: number;
}

/** The state of an alert rule. */
export interface AlertStatus {
  /** The rule's name. */
  readonly name: string;
  /** Its query. */
  readonly query: string;
  /** `pending` means that the query has results, but not yet for `forMs`. */
  readonly state: "inactive" | "pending" | "firing";
  /** The series that the query returns, each with the time since which it does. */
  readonly series: readonly {
    readonly labels: Readonly<Record<string, string>>;
    readonly value: number;
    readonly sinceMs: number;
  }[];
  /** The reason why the last evaluation or notification failed, if it did. */
  readonly error?: string;
}

/** Counts of a log store. */
export interface LogStoreStats {
  /** The stored lines. */
  readonly lines: number;
  /** The streams: the different sets of labels. */
  readonly streams: number;
  /** The compressed chunks. */
  readonly chunks: number;
  /** The size of its files. */
  readonly storageBytes: number;
  /** The lines stored per second, over the last five seconds. */
  readonly linesPerSecond: number;
  /** The lines stored since it was opened. */
  readonly linesWritten: number;
  /** The lines refused for good since then. */
  readonly linesRefused: number;
  /** The lines that were dropped to make room since then. */
  readonly linesEvicted: number;
  /** The repeated batches that were recognized since then. */
  readonly duplicateBatches: number;
  /** The chunks that queries have decompressed since then. */
  readonly chunksRead: number;
  /** The damaged chunks and files that it has met since then. */
  readonly damagedChunks: number;
  /** The open tails. */
  readonly tails: number;
  /** Whether writes are refused for lack of space. */
  readonly isFull: boolean;
  /** Set when the folder was deleted or replaced while in use. All writes fail from then on. */
  readonly failure?: string;
}
