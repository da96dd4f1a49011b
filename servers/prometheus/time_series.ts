import { resolve } from "node:path";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { checkOptions, either, integer } from "../../_internal/options.ts";
import {
  checkHeap,
  labelsBytes,
  type NativeHistogram,
  Samples,
  TimeSeriesError,
  toLabelObject,
} from "../series/internal.ts";
import { QueryEngine, type QueryRequest, type QueryResult } from "../series/promql/internal.ts";
import { checkLabels, checkSelectors, checkTime, checkValue, TIME } from "./_arguments.ts";
import { INTERNALS, type Internals } from "./_internals.ts";
import { MetadataTable } from "./_metadata.ts";
import { type TimeSeriesOptions, toSettings } from "./options.ts";
import type { Cardinality, TimeSeriesStats } from "./stats.ts";
import { MAX_TIME_MS } from "./storage/admission.ts";
import { Store } from "./storage/store.ts";

/** The options that all queries take. */
export interface CommonQueryOptions {
  /** A limit on its time, if that is shorter than the database's. */
  timeoutMs?: number | undefined;
  /** How long a sample stays the current value of its series, in place of the database's setting. */
  lookbackMs?: number | undefined;
  /** Cancels the query. */
  signal?: AbortSignal | undefined;
  /** Adds the `plan` to the result. */
  explain?: boolean | undefined;
}

/** Options of {@linkcode TimeSeries.query}. */
export interface QueryOptions extends CommonQueryOptions {
  /** The time to evaluate at, in milliseconds since 1970. Default: now. */
  timeMs?: number | undefined;
}

/** Options of {@linkcode TimeSeries.queryRange}. Times are milliseconds since 1970. */
export interface RangeQueryOptions extends CommonQueryOptions {
  /** The time of the first step. */
  startMs: number;
  /** The latest time of a step. */
  endMs: number;
  /** The time between steps. */
  stepMs: number;
}

/** A period, with both ends. An end that is left out is open. */
export interface TimeRange {
  /** The first time, in milliseconds since 1970. */
  startMs?: number | undefined;
  /** The last time. */
  endMs?: number | undefined;
}

/** Options of {@linkcode TimeSeries.labelNames} and {@linkcode TimeSeries.labelValues}. */
export interface LabelOptions extends TimeRange {
  /** Selectors of which a series must match one. Default: all series. */
  match?: string | readonly string[] | undefined;
}

/** A sample for {@linkcode TimeSeries.import}. */
export interface ImportedSample {
  /** The labels, with the metric's name as `__name__`. */
  readonly labels: Readonly<Record<string, string>>;
  /** Milliseconds since 1970. */
  readonly timeMs: number;
  /** A float, or a histogram with at least `count` and `sum`. */
  readonly value: number | Partial<NativeHistogram>;
}

const COMMON = {
  timeoutMs: "positive",
  lookbackMs: "positive",
  signal: "signal",
  explain: "boolean",
} as const;
const RANGE = { startMs: "number", endMs: "number" } as const;

function intervalOf({ startMs = -Infinity, endMs = Infinity }: TimeRange): [number, number] {
  if (endMs < startMs) {
    throw new TimeSeriesError("bad_data", "end timestamp must not be before start time");
  }
  return [Math.ceil(Math.max(startMs, -MAX_TIME_MS)), Math.floor(Math.min(endMs, MAX_TIME_MS))];
}

function checkFolder(path: string): string {
  if (typeof path === "string" && path !== "") return resolve(path);
  throw new TypeError(
    "Cannot use the folder of a TimeSeries: its path must be a string that is not empty",
  );
}

/**
 * A time-series database with PromQL, in Prometheus' format on disk. Its methods fail with a
 * {@linkcode TimeSeriesError}, or with a `TypeError` for an argument of the wrong type.
 *
 * @example
 * ```ts
 * import { TimeSeries } from "@groundwork/std/servers/prometheus";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await TimeSeries.open();
 * db.append({ __name__: "queue_length", queue: "mail" }, 1000, 7);
 * const { result } = await db.query("sum(queue_length)", { timeMs: 2000 });
 * assertEquals(result, [{ labels: {}, timeMs: 2000, value: 7 }]);
 * ```
 */
export class TimeSeries implements AsyncDisposable {
  /** The absolute path of its folder, unless it is in memory. */
  readonly path: string | undefined;
  readonly #internals: Internals;
  readonly #store: Store;
  readonly #sample = new Samples(1);

  private constructor(path: string | undefined, internals: object) {
    this.path = path;
    INTERNALS.set(this, this.#internals = internals as Internals);
    this.#store = this.#internals.store;
  }

  /**
   * Opens or creates a folder, which may be Prometheus'. Without a path, the data is in memory.
   *
   * @throws {TimeSeriesError} With the code `locked`, `corrupt` or `unsupported`.
   */
  static async open(path?: string, options: TimeSeriesOptions = {}): Promise<TimeSeries> {
    const folder = path === undefined ? undefined : checkFolder(path),
      settings = toSettings(options, path !== undefined);
    const { limits, lookbackMs, clock, log } = settings,
      store = await Store.open(new RealFileSystem(), folder, settings);
    const engine = new QueryEngine({ limits, lookbackMs });
    return new TimeSeries(
      folder,
      { store, engine, clock, log, metadata: new MetadataTable() } satisfies Internals,
    );
  }

  /**
   * Stores a sample, which queries see at once. It reaches the operating system when the calling code
   * next awaits, and the disk with {@linkcode flush}. The same sample twice is not an error.
   *
   * @param labels The labels of its series, with the metric's name as `__name__`.
   * @param timeMs Whole milliseconds since 1970.
   * @param value A float, or a histogram with at least `count` and `sum`.
   * @throws {TimeSeriesError} With the code `bad_data`, `out_of_bounds`, `duplicate_sample`, `too_many_series` or `full`.
   */
  append(
    labels: Readonly<Record<string, string>>,
    timeMs: number,
    value: number | Partial<NativeHistogram>,
  ): void {
    this.#sample.clear();
    this.#sample.push(checkTime(timeMs), checkValue(value));
    const refusal = this.#store.append({ labels: checkLabels(labels) }, this.#sample);
    if (refusal) throw new TimeSeriesError(refusal.code, refusal.message);
  }

  /** Resolves when all samples so far are on disk. Calls that wait at the same time share one sync. */
  flush(): Promise<void> {
    return this.#store.sync();
  }

  /** Evaluates PromQL at one time. */
  async query(query: string, options: QueryOptions = {}): Promise<QueryResult> {
    const { timeMs, ...common } = checkOptions("query()", options, { ...COMMON, timeMs: TIME });
    return await this.#run({
      ...common,
      query,
      startMs: timeMs ?? Math.floor(this.#internals.clock.now()),
    });
  }

  /** Evaluates PromQL at each step of a period. */
  async queryRange(
    query: string,
    options: RangeQueryOptions,
  ): Promise<Extract<QueryResult, { type: "matrix" }>> {
    const checked = checkOptions("queryRange()", options ?? {}, {
      ...COMMON,
      startMs: TIME,
      endMs: TIME,
      stepMs: TIME,
    });
    const missing = (["startMs", "endMs", "stepMs"] as const).find((name) =>
      checked[name] === undefined
    );
    if (missing) throw new TypeError(`Cannot use queryRange(): "${missing}" is missing`);
    return await this.#run({ ...checked, query }) as Extract<QueryResult, { type: "matrix" }>;
  }

  #run(request: QueryRequest): Promise<QueryResult> {
    if (typeof request.query !== "string") {
      throw new TypeError("Cannot run the query: it must be a string");
    }
    return this.#internals.engine.run(this.#store, request);
  }

  /** Lists the labels of the series that match a selector. It may include some whose samples are just outside the range. */
  async series(
    match: string | readonly string[],
    range: TimeRange = {},
  ): Promise<Record<string, string>[]> {
    using view = this.#store.reader();
    return (await view.series(
      checkSelectors(match),
      intervalOf(checkOptions("series()", range, RANGE)),
    )).map((labels) => {
      checkHeap(labelsBytes(labels));
      return toLabelObject(labels);
    });
  }

  /** Lists the names of labels, in order. */
  labelNames(options: LabelOptions = {}): Promise<string[]> {
    return this.#labels(undefined, options);
  }

  /** Lists the values of a label, in order. Those of `__name__` are the metrics. */
  async labelValues(name: string, options: LabelOptions = {}): Promise<string[]> {
    if (typeof name !== "string" || name === "") {
      throw new TypeError("Cannot list values: give the name of a label");
    }
    return await this.#labels(name, options);
  }

  async #labels(name: string | undefined, options: LabelOptions): Promise<string[]> {
    const { match, ...range } = checkOptions("a list of labels", options, {
      ...RANGE,
      match: either("string", "strings"),
    });
    using view = this.#store.reader();
    return await view.labels(
      name,
      match === undefined || match.length === 0 ? undefined : checkSelectors(match),
      intervalOf(range),
    );
  }

  /** Deletes the samples of the matching series, durably. The next compaction frees their space. */
  async delete(match: string | readonly string[], range: TimeRange = {}): Promise<void> {
    const selectors = checkSelectors(match);
    if (selectors.some((matchers) => matchers.every((matcher) => matcher.matches("")))) {
      throw new TimeSeriesError("bad_data", "match[] must contain at least one non-empty matcher");
    }
    await this.#store.delete(selectors, intervalOf(checkOptions("delete()", range, RANGE)));
  }

  /**
   * Stores samples of any age and in any order, durably, and returns how many it was given. They are
   * written in batches of some millions; if one is refused, the batches before its own stay.
   */
  async import(samples: Iterable<ImportedSample> | AsyncIterable<ImportedSample>): Promise<number> {
    if (!(Symbol.iterator in Object(samples) || Symbol.asyncIterator in Object(samples))) {
      throw new TypeError("Cannot import: give an array or another iterable of samples");
    }
    return await this.#store.import(samples, (sample: ImportedSample) => [
      checkLabels(sample?.labels),
      checkTime(sample.timeMs),
      checkValue(sample.value),
    ]);
  }

  /** Does now what runs every minute: writes blocks, downsamples, applies retention, merges and packs. */
  compact(): Promise<void> {
    return this.#store.compact();
  }

  /** Copies the database into a new folder, with hard links where it can. Writes go on meanwhile. */
  async snapshot(folder: string): Promise<void> {
    await this.#store.copyTo(checkFolder(folder), "snapshot");
  }

  /** Writes all samples into a new folder as blocks that Prometheus reads, packed ones included. */
  async export(folder: string): Promise<void> {
    await this.#store.copyTo(checkFolder(folder), "export");
  }

  /** Measures the database. */
  stats(): TimeSeriesStats {
    return this.#store.stats();
  }

  /** Lists the metrics and labels with the most series in memory, up to `limit` of each kind. */
  cardinality(limit = 10): Cardinality {
    checkOptions("cardinality()", { limit }, { limit: integer(1) });
    return this.#store.cardinality(limit);
  }

  /** Waits for running queries, writes what is left, and releases the folder. */
  close(): Promise<void> {
    return this.#store.close();
  }

  /** Closes the database. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
