/** Runs PromQL queries on a source of series, within limits. */
import { anySignal } from "../../../_internal/any_signal.ts";
import { systemClock, timeoutSignal } from "../../../_internal/time.ts";
import { TimeSeriesError } from "../errors.ts";
import type { SeriesSource } from "../source.ts";
import { type Expr, TYPE_NAMES } from "./_ast.ts";
import { abortError, Evaluation } from "./_evaluation.ts";
import { planOf, valueOf } from "./_results.ts";
import { parseQuery } from "./parse.ts";
import type { QueryResult } from "./result.ts";

/** The limits on queries. */
export interface QueryLimits {
  /** The samples that one query may hold at once. @default {50000000} */
  maxSamples: number;
  /** The steps of a range query after its first. @default {11000} */
  maxPoints: number;
  /** The time that a query may wait and run. @default {120000} */
  queryTimeoutMs: number;
  /** The queries that run at once; further ones wait. @default {20} */
  maxConcurrentQueries: number;
  /** The length of a query's text. @default {1000000} */
  maxQueryLength: number;
}

export const DEFAULT_QUERY_LIMITS: Readonly<QueryLimits> = {
  maxSamples: 50_000_000,
  maxPoints: 11_000,
  queryTimeoutMs: 120_000,
  maxConcurrentQueries: 20,
  maxQueryLength: 1_000_000,
};

export interface EngineOptions {
  readonly limits?: QueryLimits | undefined;
  /** How long a sample stays the latest value of its series. Default: 5 minutes. */
  readonly lookbackMs?: number | undefined;
  /** The step of subqueries that name none. Default: 1 minute. */
  readonly defaultStepMs?: number | undefined;
}

/** A query. Without `stepMs` it is an instant query at `startMs`. All times are whole milliseconds. */
export interface QueryRequest {
  readonly query: string;
  readonly startMs: number;
  readonly endMs?: number | undefined;
  readonly stepMs?: number | undefined;
  readonly lookbackMs?: number | undefined;
  /** Can only shorten the engine's limit. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly explain?: boolean | undefined;
}

function refuse(reason: string): never {
  throw new TimeSeriesError("bad_data", reason);
}

export class QueryEngine {
  readonly #options: EngineOptions;
  readonly #limits: QueryLimits;
  readonly #waiting = new Set<() => void>();
  #running = 0;

  constructor(options: EngineOptions = {}) {
    this.#options = options;
    this.#limits = options.limits ?? DEFAULT_QUERY_LIMITS;
  }

  /** @throws {TimeSeriesError} With the code `bad_data`, `execution`, `timeout` or `canceled`. */
  async run(source: SeriesSource, request: QueryRequest): Promise<QueryResult> {
    const { query, startMs, stepMs = 0 } = request, endMs = request.endMs ?? startMs;
    const expr = this.#parse(request, endMs), calledAt = systemClock.monotonic();
    const { maxSamples, queryTimeoutMs } = this.#limits;
    using timeout = timeoutSignal(Math.min(request.timeoutMs ?? Infinity, queryTimeoutMs));
    using either = request.signal && anySignal([request.signal, timeout.signal]);
    const { signal } = either ?? timeout;
    using _place = await this.#enter(signal);
    const startedAt = systemClock.monotonic();
    using reader = source.reader();
    const lookbackMs = request.lookbackMs ?? this.#options.lookbackMs ?? 300_000;
    const defaultStepMs = this.#options.defaultStepMs ?? 60_000;
    const evaluation = new Evaluation(reader, {
      startMs,
      endMs,
      stepMs,
      lookbackMs,
      defaultStepMs,
      maxSamples,
      signal,
    });
    const count = stepMs > 0 ? Math.floor((endMs - startMs) / stepMs) + 1 : 1;
    const value = await valueOf(evaluation, expr, { startMs, stepMs, count });
    const { annotations, peakSamples } = evaluation, reads = [...evaluation.reads.values()];
    return {
      ...value,
      warnings: annotations.list("warning", query),
      infos: annotations.list("info", query),
      stats: {
        series: reads.reduce((sum, { series }) => sum + series, 0),
        samples: reads.reduce((sum, { samples }) => sum + samples, 0),
        peakSamples,
        queuedMs: startedAt - calledAt,
        elapsedMs: systemClock.monotonic() - startedAt,
      },
      ...request.explain && { plan: planOf(evaluation, expr) },
    };
  }

  #parse({ query, startMs, stepMs }: QueryRequest, endMs: number): Expr {
    const { maxPoints, maxQueryLength } = this.#limits;
    if (query.length > maxQueryLength) {
      refuse(`the query is longer than ${maxQueryLength} characters`);
    }
    if (stepMs === undefined) return parseQuery(query);
    if (endMs < startMs) refuse("end timestamp must not be before start time");
    if (!(stepMs >= 1)) {
      refuse(
        "zero or negative query resolution step widths are not accepted. Give a step such as " +
          "15s",
      );
    }
    if (Math.floor((endMs - startMs) / stepMs) > maxPoints) {
      refuse(
        `exceeded maximum resolution of ${maxPoints.toLocaleString("en-US")} points per ` +
          "timeseries. Give a longer step or a shorter range",
      );
    }
    const expr = parseQuery(query);
    if (expr.type === "scalar" || expr.type === "vector") return expr;
    refuse(
      `invalid expression type "${
        TYPE_NAMES[expr.type]
      }" for range query, must be Scalar or instant Vector`,
    );
  }

  /** Waits for one of the places of running queries. One that ends hands its place on. */
  async #enter(signal: AbortSignal): Promise<Disposable> {
    if (signal.aborted) throw abortError(signal, "query queue");
    if (this.#running < this.#limits.maxConcurrentQueries) this.#running++;
    else {
      await new Promise<void>((resolve, reject) => {
        this.#waiting.add(resolve);
        signal.addEventListener("abort", () => {
          if (this.#waiting.delete(resolve)) reject(abortError(signal, "query queue"));
        });
      });
    }
    return {
      [Symbol.dispose]: () => {
        const [next] = this.#waiting;
        if (next && this.#waiting.delete(next)) next();
        else this.#running--;
      },
    };
  }
}
