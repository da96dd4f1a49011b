import { consoleLog, type Log, safeLog } from "../../_internal/log.ts";
import { checkLimits, checkOptions, type OptionRules } from "../../_internal/options.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Matcher } from "../series/internal.ts";
import {
  DEFAULT_QUERY_LIMITS,
  parseSelector,
  type QueryLimits,
} from "../series/promql/internal.ts";

/** The limits of a time-series database. */
export interface TimeSeriesLimits extends QueryLimits {
  /**
   * The series with recent samples. Further ones are refused, and the existing ones go on.
   *
   * @default {1000000}
   */
  maxSeries: number;
  /** The series with recent samples that share one metric name. @default {200000} */
  maxSeriesPerMetric: number;
  /** The labels of one series. @default {128} */
  maxLabels: number;
  /** The characters in all names and values of one series' labels. @default {16384} */
  maxLabelsLength: number;
  /** The memory for recent samples; without a folder, for all samples. @default {2147483648} */
  maxHeadBytes: number;
}

/** The limits of a database whose options name none. */
export const DEFAULT_TIME_SERIES_LIMITS: Readonly<TimeSeriesLimits> = {
  ...DEFAULT_QUERY_LIMITS,
  maxSeries: 1_000_000,
  maxSeriesPerMetric: 200_000,
  maxLabels: 128,
  maxLabelsLength: 16_384,
  maxHeadBytes: 2 ** 31,
};

/** How long the series of a selector are kept. */
export interface RetentionRule {
  /** A selector, such as `{job="debug"}`. */
  match: string;
  /** The age at which their samples and summaries are removed; longer or shorter than `retentionMs`. */
  ttlMs: number;
}

/** The levels of downsampled data to keep. A level without a TTL is not made. */
export interface DownsamplingOptions {
  /** How long summaries of five minutes are kept. */
  fiveMinutesTtlMs?: number | undefined;
  /** How long summaries of one hour are kept. */
  oneHourTtlMs?: number | undefined;
}

/** Options of {@linkcode TimeSeries.open}. Ages count back from the newest sample, or from now if that is earlier. */
export interface TimeSeriesOptions {
  /** The age at which samples are removed. By default they are kept. */
  retentionMs?: number | undefined;
  /** The size of the folder beyond which the oldest blocks are removed. */
  retentionBytes?: number | undefined;
  /** Other ages for some series. The first rule that matches counts. */
  retentionRules?: readonly RetentionRule[] | undefined;
  /** The age, such as a day, at which blocks are packed. Prometheus reads them only after `export()`. */
  packAfterMs?: number | undefined;
  /** Summaries that answer long queries sooner, and that can outlive the samples. */
  downsampling?: DownsamplingOptions | undefined;
  /** How far behind the newest sample one may be that is not the latest of its series. Default: 10 minutes. */
  lateWindowMs?: number | undefined;
  /** How far ahead of the clock a sample may be. Default: 10 minutes. */
  maxFutureMs?: number | undefined;
  /** How long a sample stays the current value of its series. Default: 5 minutes. */
  lookbackMs?: number | undefined;
  /** Gives up missing or damaged parts of the log and of blocks, and logs them, where opening would fail. */
  repair?: boolean | undefined;
  /** Limits in place of {@linkcode DEFAULT_TIME_SERIES_LIMITS}. */
  limits?: Partial<TimeSeriesLimits> | undefined;
  /** Receives the failures of work in the background. By default they go to the console. */
  log?: Log | undefined;
  /** A clock in place of the real one. */
  clock?: Clock | undefined;
}

export const TIME_SERIES_RULES: OptionRules<TimeSeriesOptions> = {
  retentionMs: "positive",
  retentionBytes: "positive",
  retentionRules: "array",
  packAfterMs: "nonNegative",
  downsampling: "object",
  lateWindowMs: "nonNegative",
  maxFutureMs: "nonNegative",
  lookbackMs: "positive",
  repair: "boolean",
  limits: "object",
  log: "log",
  clock: "clock",
};

/** The options, checked and with their defaults. */
export interface Settings {
  readonly retentionMs: number;
  readonly retentionBytes: number;
  readonly rules: readonly { readonly matchers: readonly Matcher[]; readonly ttlMs: number }[];
  readonly packAfterMs: number;
  /** The TTL of each resolution that is kept. */
  readonly levels: ReadonlyMap<number, number>;
  readonly lateWindowMs: number;
  readonly maxFutureMs: number;
  readonly lookbackMs: number | undefined;
  readonly repair: boolean;
  readonly limits: TimeSeriesLimits;
  readonly log: Log;
  readonly clock: Clock;
}

export function toSettings(given: TimeSeriesOptions, hasFolder: boolean): Settings {
  const owner = "TimeSeries.open()", options = checkOptions(owner, given, TIME_SERIES_RULES);
  const needless = (["retentionBytes", "packAfterMs", "downsampling", "repair"] as const).find((
    name,
  ) => options[name] !== undefined);
  if (needless && !hasFolder) {
    throw new TypeError(`Cannot use ${owner}: "${needless}" needs a folder`);
  }
  const { fiveMinutesTtlMs, oneHourTtlMs } = checkOptions(
    "downsampling",
    options.downsampling ?? {},
    {
      fiveMinutesTtlMs: "positive",
      oneHourTtlMs: "positive",
    },
  );
  const levels = new Map<number, number>();
  if (fiveMinutesTtlMs) levels.set(300_000, fiveMinutesTtlMs);
  if (oneHourTtlMs) levels.set(3_600_000, oneHourTtlMs);
  if (options.downsampling && levels.size === 0) {
    throw new TypeError('Cannot use downsampling: give "fiveMinutesTtlMs", "oneHourTtlMs" or both');
  }
  const rules = (options.retentionRules ?? []).map((rule) => {
    const { match, ttlMs } = checkOptions("a retention rule", rule ?? {}, {
      match: "string",
      ttlMs: "positive",
    });
    if (!match || !ttlMs) {
      throw new TypeError('Cannot use a retention rule without "match" and "ttlMs"');
    }
    const matchers = parseSelector(match);
    if (matchers.length === 0) {
      throw new TypeError(
        `Cannot use the retention rule ${match}: it has no matcher. For all series, use "retentionMs"`,
      );
    }
    return { matchers, ttlMs };
  });
  return {
    retentionMs: options.retentionMs ?? Infinity,
    retentionBytes: options.retentionBytes ?? Infinity,
    rules,
    packAfterMs: options.packAfterMs ?? Infinity,
    levels,
    lateWindowMs: options.lateWindowMs ?? 600_000,
    maxFutureMs: options.maxFutureMs ?? 600_000,
    lookbackMs: options.lookbackMs,
    repair: options.repair ?? false,
    limits: checkLimits("the limits of a TimeSeries", DEFAULT_TIME_SERIES_LIMITS, options.limits),
    log: safeLog(options.log ?? consoleLog()),
    clock: options.clock ?? systemClock,
  };
}
