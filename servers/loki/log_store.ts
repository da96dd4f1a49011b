import { resolve } from "node:path";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { consoleLog, safeLog } from "../../_internal/log.ts";
import { checkLimits, checkOptions, checkValue } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { toLabelList } from "../series/internal.ts";
import { register } from "./_internals.ts";
import { queryMetric } from "./_metric_query.ts";
import { checkNewLines, refusalError } from "./_new_lines.ts";
import { patternsOf } from "./_patterns.ts";
import { DELETE_POLICY, POLICY, RULES } from "./_rules.ts";
import { contextOf, deleteLines, search } from "./_search.ts";
import { select } from "./_selection.ts";
import { countLines, facetsOf, histogramOf } from "./_summaries.ts";
import { tail, toTailEvents } from "./_tail.ts";
import { toLabelName } from "./logql/fields.ts";
import { DEFAULT_LOG_STORE_LIMITS, LOG_STORE_RULES, type LogStoreOptions } from "./options.ts";
import type {
  ContextOptions,
  FacetOptions,
  HistogramOptions,
  LogCounts,
  LogDeletion,
  LogFacet,
  LogFilter,
  LogHistogram,
  LogLine,
  LogPattern,
  LogStoreStats,
  LogWarning,
  MetricOptions,
  MetricResult,
  NewLogLine,
  PatternOptions,
  SearchOptions,
  TailEvent,
  TailOptions,
} from "./protocol.ts";
import { defaultCodec } from "./storage/chunk.ts";
import { encodeMetadata, Entry } from "./storage/entry.ts";
import { retentionOf } from "./storage/retention.ts";
import { Store } from "./storage/store.ts";

const OWNER = "LogStore.open()";
const IN_MEMORY_BYTES = 256 * 2 ** 20;

/**
 * A store of log lines, in a folder or in memory, with search, tail and LogQL.
 *
 * Every method throws a `TypeError` for an unknown option or a value of the wrong type, and a
 * {@linkcode LogsError} with the code `bad_data` for a malformed query, pattern or time, or `closed`.
 *
 * @example
 * ```ts
 * import { LogStore } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * await using logs = await LogStore.open();
 * await logs.write({ source: "web-01" }, ["INFO: Started", "ERROR: Connection refused"]);
 * assertEquals((await logs.count({ source: "web-*", pattern: "ERROR" })).lines, 1);
 * ```
 */
export class LogStore implements AsyncDisposable {
  readonly #store: Store;

  private constructor(store: object) {
    register(this, this.#store = store as Store);
  }

  /**
   * Opens the store in a folder, which it creates if necessary; without a path, one in memory.
   *
   * @throws {LogsError} With the code `locked` if the folder has an owner, `corrupt` if a file is
   * missing or cut short, and `unsupported` if it holds something else, or is to write zstd on a runtime without it.
   */
  static async open(path?: string, options: LogStoreOptions = {}): Promise<LogStore> {
    if (path !== undefined) checkValue(OWNER, "path", path, "string");
    if (path === "") throw new TypeError(`Cannot use ${OWNER}: the path is empty`);
    options = checkOptions(OWNER, options, LOG_STORE_RULES);
    const { fileSystem, retentionBytes } = options;
    const settings = {
      limits: checkLimits(OWNER, DEFAULT_LOG_STORE_LIMITS, options.limits),
      codec: options.compression ?? defaultCodec(),
      retentionBytes: retentionBytes ?? Infinity,
      capacityBytes: path === undefined && retentionBytes === undefined
        ? IN_MEMORY_BYTES
        : Infinity,
      clock: options.clock ?? systemClock,
      log: safeLog(options.log ?? consoleLog()),
      repair: options.repair ?? false,
      discoverLabels: options.discoverLabels ?? false,
      retentionMsOf: retentionOf(options),
    };
    const folder = path === undefined || fileSystem ? path : resolve(path);
    return new LogStore(await Store.open(fileSystem ?? new RealFileSystem(), folder, settings));
  }

  /**
   * Adds lines to the stream with some labels, and resolves when they are on disk. Calls that wait at
   * the same time share one fsync.
   *
   * @throws {LogsError} With the code `bad_data` if some lines were refused; the others are stored.
   * With `rate_limited` or `full`, none are.
   */
  async write(
    labels: Readonly<Record<string, string>>,
    lines: readonly (string | NewLogLine)[],
  ): Promise<void> {
    const entries = checkNewLines(labels, lines, this.#store.settings.clock.now()).map((it) => {
      const pairs = Object.entries(it.metadata ?? {}).flatMap((
        [name, value],
      ) => [toLabelName(name), value]);
      return new Entry(it.timeMs, 0, it.line, encodeMetadata(pairs));
    });
    const receipt = await this.#store.append({
      runs: [{ labels: toLabelList(labels), entries }],
      agent: "",
      id: "",
      refusesFuture: true,
    });
    if (receipt.refusals.length > 0) throw refusalError(receipt.refusals, entries.length);
  }

  /**
   * Yields the matches that were stored before the call, merged by time, in groups. Its memory does
   * not depend on their number. A warning stands for the lines of a damaged chunk.
   */
  search(options: SearchOptions = {}): AsyncGenerator<(LogLine | LogWarning)[], void> {
    return search(this.#store.contents, checkOptions("search()", options, RULES.search, POLICY));
  }

  /**
   * Yields the history that the options ask for, and then new matches as they arrive, in groups. It
   * ends when the loop is left, and throws when the signal aborts or the store closes.
   *
   * @throws {LogsError} With the code `rate_limited` beyond `maxTails`.
   */
  tail(options: TailOptions = {}): AsyncGenerator<TailEvent[], void> {
    options = checkOptions("tail()", options, RULES.tail, POLICY);
    const groups = tail(this.#store, select(this.#store.contents, options), options);
    return (async function* () {
      for await (const group of groups) yield toTailEvents(group);
    })();
  }

  /** Counts the matches, in all and for each source. */
  async count(filter: LogFilter = {}): Promise<LogCounts> {
    return await countLines(
      this.#store.contents,
      checkOptions("count()", filter, RULES.filter, POLICY),
    );
  }

  /** Counts the matches over time. */
  async histogram(options: HistogramOptions = {}): Promise<LogHistogram> {
    return await histogramOf(
      this.#store.contents,
      checkOptions("histogram()", options, RULES.histogram, POLICY),
    );
  }

  /** Finds the labels and fields of the newest matches, with their most frequent values. */
  async facets(options: FacetOptions = {}): Promise<LogFacet[]> {
    return await facetsOf(
      this.#store.contents,
      checkOptions("facets()", options, RULES.facets, POLICY),
    );
  }

  /**
   * Returns a line with its neighbours in its stream.
   *
   * @throws {LogsError} With the code `not_found`.
   */
  async context(id: string, options: ContextOptions = {}): Promise<LogLine[]> {
    checkValue("context()", "id", id, "string");
    return await contextOf(
      this.#store.contents,
      id,
      checkOptions("context()", options, RULES.context),
    );
  }

  /** Groups similar lines, the largest group first, and marks the groups that are new. */
  async patterns(options: PatternOptions = {}): Promise<LogPattern[]> {
    return await patternsOf(
      this.#store.contents,
      checkOptions("patterns()", options, RULES.patterns, POLICY),
    );
  }

  /**
   * Evaluates a LogQL metric query: now, at `time`, or at each step from `from` on.
   *
   * @throws {LogsError} With the code `timeout`, or `bad_data` if it exceeds another limit or meets a
   * line on which a stage has failed.
   */
  async query(query: string, options: MetricOptions = {}): Promise<MetricResult> {
    checkValue("query()", "query", query, "string");
    return await queryMetric(
      this.#store.contents,
      query,
      checkOptions("query()", options, RULES.query, POLICY),
    );
  }

  /** Deletes the matches. When it resolves, no file has them any more. It needs a condition. */
  async delete(filter: LogFilter): Promise<LogDeletion> {
    return await deleteLines(
      this.#store,
      checkOptions("delete()", filter ?? {}, RULES.filter, DELETE_POLICY),
    );
  }

  /** Compresses the recent lines now. They are durable without it. */
  async flush(): Promise<void> {
    await this.#store.rewrite(() => this.#store.flush());
  }

  /** Counts its contents, and its work since it was opened. */
  stats(): LogStoreStats {
    return this.#store.stats();
  }

  /** Finishes the writes that have begun, compresses the recent lines, and releases the folder. */
  close(): Promise<void> {
    return this.#store.close();
  }

  /** Closes the store. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
