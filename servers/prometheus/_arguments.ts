/** Checks of what programs pass to a `TimeSeries`. */
import { checkOptions, integer } from "../../_internal/options.ts";
import {
  EMPTY_HISTOGRAM,
  type HistogramBuckets,
  type LabelList,
  type Matcher,
  type NativeHistogram,
  toLabelList,
} from "../series/internal.ts";
import { parseSelector } from "../series/promql/internal.ts";
import { MAX_TIME_MS } from "./storage/admission.ts";

export const TIME = integer(-MAX_TIME_MS, MAX_TIME_MS);

export function checkLabels(labels: Readonly<Record<string, string>>): LabelList {
  if (Object.prototype.toString.call(labels) !== "[object Object]") {
    throw new TypeError('Cannot use the labels: they must be an object such as { __name__: "up" }');
  }
  for (const name in labels) {
    if (typeof labels[name] !== "string") {
      throw new TypeError(`Cannot use the label "${name}": its value must be a string`);
    }
  }
  return toLabelList(labels);
}

export function checkTime(timeMs: number): number {
  if (Number.isInteger(timeMs)) return timeMs + 0;
  throw new TypeError("Cannot use the time of a sample: it must be a whole number of milliseconds");
}

/** Copies a histogram, in which the fields other than `count` and `sum` may be left out. */
export function checkValue(value: number | Partial<NativeHistogram>): number | NativeHistogram {
  if (typeof value === "number") return value;
  if (typeof value?.count !== "number" || typeof value.sum !== "number") {
    throw new TypeError(
      "Cannot use the value of a sample: it must be a number, or a histogram with count and sum",
    );
  }
  const given = checkOptions("a histogram", value, {
    schema: "number",
    count: "any",
    sum: "any",
    zeroThreshold: "number",
    zeroCount: "number",
    positive: "object",
    negative: "object",
    customBounds: "array",
    resetHint: "string",
  });
  const all = {
    ...EMPTY_HISTOGRAM,
    ...Object.fromEntries(Object.entries(given).filter(([, field]) => field !== undefined)),
  };
  const copy = (buckets: HistogramBuckets) => {
    const { indexes = [], counts = [] } = checkOptions("buckets", buckets, {
      indexes: "array",
      counts: "array",
    });
    return { indexes: [...indexes], counts: [...counts] };
  };
  return {
    ...all,
    positive: copy(all.positive),
    negative: copy(all.negative),
    customBounds: [...all.customBounds],
  };
}

export function checkSelectors(match: string | readonly string[]): (readonly Matcher[])[] {
  const list = typeof match === "string" ? [match] : match;
  if (Array.isArray(list) && list.length > 0 && list.every((one) => typeof one === "string")) {
    return list.map(parseSelector);
  }
  throw new TypeError(
    "Cannot select series: give a selector such as 'up{job=\"api\"}', or an array of some",
  );
}
