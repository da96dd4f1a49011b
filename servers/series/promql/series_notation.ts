/**
 * The notation of series in unit tests of rules, such as `up{job="api"}` with `1 2+3x4 _ stale`:
 * https://prometheus.io/docs/prometheus/latest/configuration/unit_testing_rules/#series
 */
import { parseFloat64, quote } from "../../../_internal/go_text.ts";
import { TimeSeriesError } from "../errors.ts";
import type { HistogramBuckets, NativeHistogram } from "../histogram.ts";
import { EMPTY_HISTOGRAM } from "../histogram_buckets.ts";
import { add, subtract } from "../histogram_math.ts";
import { type LabelList, NO_LABELS, setLabel } from "../labels.ts";
import { parseSelector } from "./parse.ts";

/** A sample, a stale marker, or a step without a sample. */
export type NotedValue = number | NativeHistogram | "stale" | undefined;

const MAX_VALUES = 10_000_000;
const TERM = "\\{\\{[^{}]*\\}\\}|[+-]?(?:[\\d.]+(?:e[+-]?\\d+)?|inf|nan)";
const ITEM = new RegExp(`^(_|stale|${TERM})(?:([+-])(${TERM})(?=x))?(?:x(\\d+))?$`, "i");
const FIELD = /\s*(\w+):\s*(\[[^\]]*\]|\S+)\s*/g;
const FIELDS =
  "schema sum count z_bucket z_bucket_w buckets offset n_buckets n_offset custom_values counter_reset_hint"
    .split(" ");

function refuse(text: string): never {
  throw new TimeSeriesError("bad_data", `unexpected ${quote(text)} in series values`);
}

function numberOf(text = "0"): number {
  return parseFloat64(text) ?? refuse(text);
}

function histogramOf(text: string): NativeHistogram {
  const fields = new Map<string, string>();
  const rest = text.slice(2, -2).replace(FIELD, (field, name: string, value: string) => {
    if (!FIELDS.includes(name) || fields.has(name)) refuse(field);
    fields.set(name, value);
    return "";
  });
  const hint = fields.get("counter_reset_hint") ?? "unknown";
  if (rest.trim() !== "" || !/^(?:unknown|reset|not_reset|gauge)$/.test(hint)) refuse(text);
  const list = (name: string) =>
    fields.get(name)?.match(/[^[\]\s]+/g)?.map((item) => numberOf(item)) ?? [];
  const side = (prefix: string): HistogramBuckets => {
    const counts = list(`${prefix}buckets`), offset = numberOf(fields.get(`${prefix}offset`));
    return { indexes: counts.map((_, i) => offset + i), counts };
  };
  return {
    ...EMPTY_HISTOGRAM,
    schema: numberOf(fields.get("schema")),
    count: numberOf(fields.get("count")),
    sum: numberOf(fields.get("sum")),
    zeroThreshold: numberOf(fields.get("z_bucket_w")),
    zeroCount: numberOf(fields.get("z_bucket")),
    positive: side(""),
    negative: side("n_"),
    customBounds: list("custom_values"),
    resetHint: hint as NativeHistogram["resetHint"],
  };
}

/** @throws {TimeSeriesError} With the code `bad_data`. */
export function parseSeriesValues(text: string): NotedValue[] {
  const values: NotedValue[] = [];
  for (const item of text.match(/(?:\{\{[^{}]*\}\}|\S)+/g) ?? []) {
    const [, first = "", sign, second, times] = ITEM.exec(item) ?? refuse(item);
    const count = first === "_" ? Number(times ?? 1) : Number(times ?? 0) + 1;
    const read = (term: string) => term[0] === "{" ? histogramOf(term) : numberOf(term);
    let value: NotedValue = first === "_" ? undefined : first === "stale" ? first : read(first);
    const step = second === undefined ? undefined : read(second);
    if (
      values.length + count > MAX_VALUES || (step !== undefined && typeof step !== typeof value)
    ) refuse(item);
    for (let i = 0; i < count; i++) {
      values.push(value);
      if (typeof step === "number") value = (value as number) + (sign === "-" ? -step : step);
      else if (step) value = (sign === "-" ? subtract : add)(value as NativeHistogram, step);
    }
  }
  return values;
}

/**
 * Reads the labels of a series, written like a selector with `=` alone.
 *
 * @throws {TimeSeriesError} With the code `bad_data`.
 */
export function parseSeriesLabels(text: string): LabelList {
  return (text.trim() === "" ? [] : parseSelector(text)).reduce(
    (labels, { name, operator, value }) => {
      if (operator === "=") return setLabel(labels, name, value);
      throw new TimeSeriesError("bad_data", `unexpected "${operator}" in label set, expected "="`);
    },
    NO_LABELS,
  );
}
