/** The aggregations whose buckets are ranges and intervals. */
import { parseIp } from "../../../../_internal/net/parse_ip.ts";
import { type CalendarUnit, dateRounding } from "../../_dates.ts";
import { compareLongs } from "../../_longs.ts";
import { formatIp, ipTerm } from "../../_values.ts";
import { blockOf } from "../../fields/ranges.ts";
import type { HistogramFacet, RangeFacet } from "../../facet.ts";
import { defined } from "../../query_string/leaves.ts";
import type { QueryValue } from "../../schema.ts";
import {
  type AggregationReader,
  byKey,
  countBucket,
  facetsOf,
  javaDouble,
  pipe,
  renderBucket,
  type RenderContext,
  Source,
  total,
} from "./aggregation.ts";
import { illegal } from "../_failure.ts";
import { dictionary, durationMs, type Json, readAll, type Reader } from "../_reader.ts";
import { compareBuckets, readOrder } from "./terms.ts";

type Facts = Pick<RenderContext, "fields" | "nowMs">;

const CALENDAR: Readonly<Record<CalendarUnit, string>> = {
  second: "1s",
  minute: "1m",
  hour: "1h",
  day: "1d",
  week: "1w",
  month: "1M",
  quarter: "1q",
  year: "1y",
};

function toNumber(value: QueryValue, source: Source, isDate: boolean, context: Facts): number {
  const number = isDate ? source.parseDate(value, context) : Number(value);
  if (Number.isNaN(number)) throw illegal(`the bound [${value}] is not a number`);
  return number;
}

interface GivenRange {
  key: string | undefined;
  from: QueryValue | undefined;
  to: QueryValue | undefined;
}

const LAST_ADDRESS = 2n ** 128n - 1n;

function readRange(reader: Reader, kind: string): GivenRange {
  const key = reader.string("key");
  const mask = kind === "ip_range" ? reader.string("mask") : undefined;
  if (mask === undefined) return { key, from: reader.value("from"), to: reader.value("to") };

  const block = blockOf(mask);
  if (block === undefined) throw illegal(`Expected [ip/prefix] but was [${mask}]`);
  const [first, last] = block.map(BigInt) as [bigint, bigint];
  return {
    key: key ?? mask,
    from: first === 0n ? undefined : formatIp(ipTerm(first)),
    to: last === LAST_ADDRESS ? undefined : formatIp(ipTerm(last + 1n)),
  };
}

const readRanges: AggregationReader = (reader, level) => {
  const source = new Source(reader), isKeyed = reader.boolean("keyed"), kind = reader.owner;
  const given = (reader.array("ranges") ?? []).map((item) =>
    readAll("ranges", item, (range) => readRange(range, kind))
  );
  if (given.length === 0) reader.missing("ranges");
  const isDate = (context: Facts) => kind === "date_range" || source.type(context) === "date";
  const resolve = (context: Facts) => {
    const bound = (value: QueryValue | undefined) =>
      value === undefined || kind === "ip_range"
        ? value?.toString()
        : toNumber(value, source, isDate(context), context);
    const ranges = given.map(({ key, from, to }) => ({ key, from: bound(from), to: bound(to) }));
    const place = (bound: number | string | undefined, open: number) =>
      typeof bound === "string" ? parseIp(bound) ?? open : bound ?? open;
    const gap = (one: number | string | undefined, other: typeof one, open: number) =>
      compareLongs(place(one, open), place(other, open));
    return ranges.sort((a, b) => gap(a.from, b.from, -Infinity) || gap(a.to, b.to, Infinity));
  };
  return {
    facet: (context) => ({
      type: "range",
      ...source.facet(context),
      ranges: resolve(context).map((range, at) =>
        defined<RangeFacet["ranges"][0]>({ ...range, key: `${at}` })
      ),
      facets: facetsOf(level, context),
    }),
    render(parts, context) {
      const shares = byKey(parts),
        print = isDate(context) ? source.datePrinter(context) : source.printer(context);
      const text = (bound: number | string = "*") =>
        typeof bound === "string" ? bound : (print ?? javaDouble)(bound);
      const buckets = resolve(context).map(({ key, from, to }, at) => {
        countBucket(context);
        return defined<Json>({
          key: key ?? `${text(from)}-${text(to)}`,
          from,
          from_as_string: print && from !== undefined ? text(from) : undefined,
          to,
          to_as_string: print && to !== undefined ? text(to) : undefined,
          ...renderBucket(level, shares.get(`${at}`) ?? [], context),
        });
      });
      const piped = pipe(level, buckets, context);
      return {
        buckets: isKeyed ? dictionary(piped.map(({ key, ...rest }) => [`${key}`, rest])) : piped,
      };
    },
  };
};

export function readDateInterval(reader: Reader): number | CalendarUnit {
  const calendar = reader.string("calendar_interval"), fixed = reader.string("fixed_interval");
  if ((calendar === undefined) === (fixed === undefined)) {
    throw reader.error("requires either [calendar_interval] or [fixed_interval]");
  }
  if (fixed !== undefined) return durationMs(fixed, "fixed_interval");
  const unit = Object.entries(CALENDAR).find((names) => names.includes(calendar!))?.[0];
  if (unit) return unit as CalendarUnit;
  throw illegal(`The supplied interval [${calendar}] could not be parsed as a calendar interval.`);
}

export function readOffset(reader: Reader): number | undefined {
  return typeof reader.json.offset === "string"
    ? reader.duration("offset")
    : reader.number("offset");
}

function numberRounding(interval: number, offset: number) {
  const floor = (value: number) => Math.floor((value - offset) / interval) * interval + offset;
  return { floor, next: (key: number) => floor(key + interval * 1.5) };
}

const readHistogram: AggregationReader = (reader, level) => {
  const source = new Source(reader), isDate = reader.owner === "date_histogram";
  const interval = isDate
    ? readDateInterval(reader)
    : reader.number("interval") ?? reader.missing("interval");
  if (typeof interval === "number" && interval < (isDate ? 1 : Number.MIN_VALUE)) {
    throw illegal(`[interval] must be >0 for the aggregation [${reader.owner}]`);
  }
  const offset = (isDate ? readOffset(reader) : reader.number("offset")) ?? 0;
  const minCount = reader.integer("min_doc_count") ?? 0, isKeyed = reader.boolean("keyed");
  const [extended, hard] = ["extended_bounds", "hard_bounds"].map((name) =>
    reader.inner(name, (bounds) => [bounds.value("min"), bounds.value("max")])
  );
  const order = readOrder(reader), { timeZone } = source;
  const { floor, next } = isDate
    ? dateRounding(interval, timeZone, offset)
    : numberRounding(interval as number, offset);
  const keysOf = (found: number[], context: RenderContext) => {
    const [[low, high], [least = -Infinity, most = Infinity]] = [extended, hard].map((bounds) =>
      (bounds ?? []).map((value) =>
        value === undefined ? undefined : floor(toNumber(value, source, isDate, context))
      )
    ) as [(number | undefined)[], (number | undefined)[]];
    found = found.filter((key) => key >= least && (isDate ? key < most : key <= most));
    const ends = [found[0], found.at(-1), low, high].filter((key) => key !== undefined);
    if (minCount > 0 || (found.length === 0 && ends.length < 2)) return found;
    const first = Math.min(found[0] ?? Infinity, low ?? Infinity);
    const last = Math.max(found.at(-1) ?? -Infinity, high ?? -Infinity), keys = new Set(found);
    // One more than the limit is enough to be refused, also where `next` is stuck by rounding.
    for (let key = first, left = context.bucketsLeft; key <= last && left-- >= 0; key = next(key)) {
      keys.add(key);
    }
    return [...keys].sort((one, other) => one - other);
  };
  return {
    // The gaps are filled after merging.
    facet: (context) =>
      defined<HistogramFacet>({
        type: "histogram",
        ...source.facet(context),
        interval,
        offset,
        timeZone,
        minCount: 1,
        facets: facetsOf(level, context),
      }),
    render(parts, context) {
      const shares = byKey(parts), found = [...shares.keys()].map(Number).sort((a, b) => a - b);
      const print = isDate ? source.datePrinter(context) : source.printer(context);
      const buckets = keysOf(found, context).flatMap((key): Json[] => {
        const own = shares.get(key) ?? [];
        if (total(own, "count") < minCount) return [];
        countBucket(context);
        const head = { ...print && { key_as_string: print(key) }, key };
        return [{ ...head, ...renderBucket(level, own, context) }];
      });
      const piped = pipe(level, order ? buckets.sort(compareBuckets(order)) : buckets, context);
      const nameOf = ({ key }: Json) => (print ?? javaDouble)(key as number);
      return { buckets: isKeyed ? dictionary(piped.map((one) => [nameOf(one), one])) : piped };
    },
  };
};

/** The units of `auto_date_histogram`, each with its letter and the multiples that it may take. */
const AUTO_UNITS: readonly [CalendarUnit, string, number[]][] = [
  ["second", "s", [1, 5, 10, 30]],
  ["minute", "m", [1, 5, 10, 30]],
  ["hour", "h", [1, 3, 12]],
  ["day", "d", [1, 7]],
  ["month", "M", [1, 3]],
  ["year", "y", [1, 5, 10, 20, 50, 100]],
];
const GREATEST_MULTIPLE = 30;
const MAX_AUTO_BUCKETS = 2_184;

/** Chooses the finest interval of which at most `most` cover two dates, and lists their starts. */
function autoIntervals(
  min: number,
  max: number,
  most: number,
  units: typeof AUTO_UNITS,
  timeZone?: string,
) {
  for (const [unit, letter, multiples] of units) {
    const { floor, next } = dateRounding(unit, timeZone);
    const limit = most * multiples.at(-1)!;
    const keys: number[] = [];
    for (let key = floor(min); key <= max && keys.length <= limit; key = next(key)) keys.push(key);
    const multiple = multiples.find((one) => keys.length <= most * one);
    if (multiple === undefined) continue;
    return { interval: multiple + letter, starts: keys.filter((_, at) => at % multiple === 0) };
  }
  throw illegal(`the dates do not fit into [${most}] buckets of 100 years`);
}

/** The shards count in a unit that is at least as fine as the final one, and their buckets are merged. */
const readAutoHistogram: AggregationReader = (reader, level) => {
  const source = new Source(reader);
  const { timeZone } = source;
  const most = reader.integer("buckets", 1) ?? 10;
  if (most > MAX_AUTO_BUCKETS) throw illegal(`[buckets] must be less than ${MAX_AUTO_BUCKETS}`);
  const names = AUTO_UNITS.map(([unit]) => unit);
  const units = AUTO_UNITS.slice(
    names.indexOf(reader.choice("minimum_interval", ...names) ?? "second"),
  );
  return {
    facet: (context) =>
      defined<HistogramFacet>({
        type: "histogram",
        ...source.facet(context),
        interval: "auto",
        maxIntervals: most * GREATEST_MULTIPLE + 1,
        timeZone,
        minCount: 1,
        facets: facetsOf(level, { ...context, isMerged: true }),
      }),
    render(parts, context) {
      const ends = parts.flatMap(({ result: { min, max } }) => min == null ? [] : [min, max!]);
      if (ends.length === 0) return { buckets: [], interval: `1${units[0]![1]}` };
      const { interval, starts } = autoIntervals(
        Math.min(...ends),
        Math.max(...ends),
        most,
        units,
        timeZone,
      );
      const groups = Map.groupBy(
        byKey(parts),
        ([key]) => starts.findLast((start) => start <= Number(key)),
      );
      const print = source.datePrinter(context);
      const buckets = starts.map((key) => {
        countBucket(context);
        const shares = groups.get(key)?.flatMap(([, own]) => own) ?? [];
        const inner = renderBucket(level, shares, { ...context, isMerged: true });
        return { key_as_string: print(key), key, ...inner };
      });
      return { buckets: pipe(level, buckets, context), interval };
    },
  };
};

export const RANGE_AGGREGATIONS: Readonly<Record<string, AggregationReader>> = {
  range: readRanges,
  date_range: readRanges,
  ip_range: readRanges,
  histogram: readHistogram,
  date_histogram: readHistogram,
  auto_date_histogram: readAutoHistogram,
};
