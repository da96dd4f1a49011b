/** The warnings and notes that come with a result, in Prometheus' words. */
import { formatGeneral, quote } from "../../../_internal/go_text.ts";
import type { Span } from "../../../parser/mod.ts";
import type { NativeHistogram } from "../histogram.ts";
import { differInBounds } from "../histogram_math.ts";
import { getLabel, type LabelList, METRIC_NAME } from "../labels.ts";
import { positionIn } from "./_tokens.ts";

/** Messages that end in the name of a metric. */
export const MIXED_TYPES = "warning: encountered a mix of histograms and floats for metric name";
export const MIXED_SCHEMAS =
  "warning: vector contains a mix of histograms with exponential and custom buckets schemas for metric name";
export const NOT_COUNTER = "warning: this native histogram metric is not a counter:";
export const NOT_GAUGE = "warning: this native histogram metric is not a gauge:";
export const IGNORED_IN_RANGE =
  "info: ignored histograms in a range containing both floats and histograms for metric name";

const NOT_MONOTONIC =
  "info: input to histogram_quantile needed to be fixed for monotonicity (see https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile)";
/** Further messages are only counted. */
const MAX_SHOWN = 10;
const MAX_KEPT = 10_000;

export type Message = `${"warning" | "info"}: ${string}`;

/** Buckets of a classic histogram whose counts were lower than those before them. */
export interface Repair {
  minBound: number;
  maxBound: number;
  maxDifference: number;
}

function withMetric(message: Message, labels: LabelList): Message {
  const name = getLabel(labels, METRIC_NAME);
  return name === "" ? message : `${message} for metric name ${quote(name)}`;
}

export class Annotations {
  readonly #offsets = new Map<Message, number>();
  readonly #repairs = new Map<Message, Repair & { minMs: number; maxMs: number; count: number }>();
  /** Warnings of the storage, which have no place in the query. */
  readonly plain: Set<string> = new Set();

  add(message: Message, at: Span): void {
    if (this.#offsets.size < MAX_KEPT) this.#offsets.set(message, at.start);
  }

  /** Adds a message that always ends in the metric's name. */
  about(message: Message, labels: LabelList, at: Span): undefined {
    this.add(`${message} ${quote(getLabel(labels, METRIC_NAME))}`, at);
  }

  /** Adds a message, with the metric's name if there is one. */
  maybeAbout(message: Message, labels: LabelList, at: Span): void {
    this.add(withMetric(message, labels), at);
  }

  checkQuantile(quantile: number, at: Span): void {
    if (quantile >= 0 && quantile <= 1) return;
    this.add(
      `warning: quantile value should be between 0 and 1, got ${formatGeneral(quantile)}`,
      at,
    );
  }

  checkBounds(a: NativeHistogram, b: NativeHistogram, operation: string, at: Span): void {
    if (!differInBounds(a, b)) return;
    this.add(`info: mismatched custom buckets were reconciled during ${operation}`, at);
  }

  checkHints(hints: readonly string[], operation: string, at: Span): void {
    if (!hints.includes("reset") || !hints.includes("not_reset")) return;
    this.add(`warning: conflicting counter resets during histogram ${operation}`, at);
  }

  repaired(repair: Repair, labels: LabelList, timeMs: number, at: Span): void {
    const message = withMetric(NOT_MONOTONIC, labels);
    const old = this.#repairs.get(message) ?? { ...repair, minMs: timeMs, maxMs: timeMs, count: 0 };
    this.add(message, at);
    this.#repairs.set(message, {
      minBound: Math.min(old.minBound, repair.minBound),
      maxBound: Math.max(old.maxBound, repair.maxBound),
      maxDifference: Math.max(old.maxDifference, repair.maxDifference),
      minMs: Math.min(old.minMs, timeMs),
      maxMs: Math.max(old.maxMs, timeMs),
      count: old.count + 1,
    });
  }

  #detailsOf(message: Message): string {
    const repair = this.#repairs.get(message);
    if (!repair) return "";
    const time = (ms: number) => new Date(ms).toJSON()?.replace(/\.\d+/, "");
    const difference = formatGeneral(Number(repair.maxDifference.toPrecision(2)));
    return `, from buckets ${formatGeneral(repair.minBound)} to ${formatGeneral(repair.maxBound)}` +
      `, with a max diff of ${difference}, over ${repair.count} samples` +
      ` from ${time(repair.minMs)} to ${time(repair.maxMs)}`;
  }

  list(level: "warning" | "info", query: string): string[] {
    const all = [...this.#offsets].filter(([message]) => message.startsWith(level));
    const shown = all.slice(0, MAX_SHOWN).map(([message, offset]) =>
      `PromQL ${message}${this.#detailsOf(message)} (${positionIn(query, offset)})`
    );
    if (all.length > MAX_SHOWN) {
      shown.push(`${all.length - MAX_SHOWN} more ${level} annotations omitted`);
    }
    return level === "warning" ? [...this.plain, ...shown] : shown;
  }
}
