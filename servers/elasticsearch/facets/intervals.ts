/** The facets of ranges and of intervals. */
import { checkOptions, either, oneOf } from "../../../_internal/options.ts";
import { dateRounding } from "../_dates.ts";
import type { CompositeSource, HistogramFacet, RangeFacet } from "../facet.ts";
import { INVALID_QUERY, invalidQuery } from "../query/check.ts";
import { IntList } from "../storage/packing.ts";
import { bucket, type FacetScope, type Runner } from "./runner.ts";
import { countDocuments, FieldValues, type Rounding } from "./values.ts";
import { statsFacet } from "./metrics.ts";

export const INTERVAL = either(
  "positive",
  oneOf("second", "minute", "hour", "day", "week", "month", "quarter", "year"),
);
/** The units of the interval `auto`, each with its greatest length. */
const AUTO_UNITS_MS = { second: 1e3, minute: 6e4, hour: 36e5, day: 864e5, month: 31 * 864e5 };
const BOUND = either("number", "string");
const RANGE_RULES = { key: "string", from: BOUND, to: BOUND } as const;

export function rangeFacet(scope: FacetScope, facet: RangeFacet): Runner {
  const values = new FieldValues(scope.context, facet);
  const inner = scope.inner(facet.facets);
  const ranges = facet.ranges.map((given) => {
    const { from, to, key = `${from ?? "*"}-${to ?? "*"}` } = checkOptions(
      "a range",
      given ?? null,
      RANGE_RULES,
      INVALID_QUERY,
    );
    return {
      key,
      bounds: [from, to].map((bound) => bound === undefined ? bound : values.keyOf(bound)),
    };
  });
  return (documents) => {
    scope.countBuckets(ranges.length);
    const read = documents.map((docs, index) => {
      const owners = new IntList(docs.length);
      return { numbers: values.read(index, docs, undefined, owners), owners: owners.values };
    });
    const buckets = ranges.map(({ key, bounds }) => {
      const inside = read.map(({ numbers, owners }, index) => {
        const [from = -Infinity, to = Infinity] = bounds.map((bound) =>
          bound === undefined ? bound : values.numberIn(index, bound)
        );
        const docs = new IntList();
        scope.context.poll(numbers.length >>> 4);
        for (let i = 0, last = -1; i < numbers.length; i++) {
          if (numbers[i]! >= from && numbers[i]! < to && owners[i] !== last) {
            docs.push(last = owners[i]!);
          }
        }
        return docs.view();
      });
      return bucket(key, countDocuments(inside), inner?.(inside));
    });
    return { buckets };
  };
}

interface Intervals {
  readonly floor: Rounding;
  next(start: number): number;
}

export function intervalsOf(
  { interval, offset = 0, timeZone, field }:
    & CompositeSource
    & Required<Pick<CompositeSource, "interval">>,
  values: FieldValues,
): Intervals {
  const isCalendar = typeof interval === "string" || timeZone !== undefined;
  if (values.field ? values.field.type === "date" : isCalendar) {
    const { floor, next } = dateRounding(interval, timeZone, offset);
    // Neighbouring documents tend to share an interval, and calendars are slow.
    let [start, end] = [0, 0];
    return {
      next,
      floor: (ms) => {
        if (ms >= start && ms < end) return start;
        start = floor(ms);
        end = next(start);
        return start;
      },
    };
  }
  if (typeof interval !== "number" || timeZone !== undefined) {
    throw invalidQuery(`a calendar and a time zone need dates, which "${field}" does not hold`);
  }
  return {
    floor: (value) => Math.floor((value - offset) / interval) * interval + offset,
    next: (start) => (Math.round((start - offset) / interval) + 1) * interval + offset,
  };
}

function autoHistogram(scope: FacetScope, facet: HistogramFacet): Runner {
  const { maxIntervals = 100 } = facet;
  const stats = statsFacet(scope, { ...facet, type: "stats" });
  const byYear = histogramFacet(scope, { ...facet, interval: "year" });
  const finer = Object.entries(AUTO_UNITS_MS).map(([unit, lengthMs]) => (
    { lengthMs, run: histogramFacet(scope, { ...facet, interval: unit as "day" }) }
  ));
  return (documents) => {
    const { min = null, max = null } = stats(documents);
    const fitting = finer.find(({ lengthMs }) =>
      (max ?? 0) - (min ?? 0) <= maxIntervals * lengthMs
    );
    return { ...(fitting?.run ?? byYear)(documents), min, max };
  };
}

export function histogramFacet(scope: FacetScope, facet: HistogramFacet): Runner {
  const { minCount = 0, interval } = facet;
  if (interval === "auto") return autoHistogram(scope, facet);
  const values = new FieldValues(scope.context, facet);
  values.requireNumbers("a histogram");
  const extend = checkOptions("a histogram's extend", facet.extend ?? {}, {
    min: "number",
    max: "number",
  }, INVALID_QUERY);
  const { floor, next } = intervalsOf({ ...facet, interval }, values);
  const inner = scope.inner(facet.facets);
  return (documents) => {
    const keys: number[] = [];
    const counts: number[] = [];
    const add = (key: number, count: number): void => {
      scope.countBuckets(1);
      keys.push(key);
      counts.push(count);
    };
    let gap = extend.min === undefined ? Infinity : floor(extend.min);
    const fill = (isDue: (key: number) => boolean): void => {
      for (; minCount === 0 && isDue(gap); gap = next(gap)) add(gap, 0);
    };
    values.count(documents, (key, count) => {
      fill((start) => start < (key as number));
      if (count >= minCount) add(key as number, count);
      gap = next(key as number);
    }, { round: floor });
    fill((start) => start <= (extend.max ?? -Infinity));
    const parts = inner && values.partition(documents, keys, floor);
    return { buckets: keys.map((key, i) => bucket(key, counts[i]!, inner?.(parts![i]!))) };
  };
}
