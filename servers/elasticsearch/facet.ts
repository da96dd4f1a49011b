/** Facets: counts and statistics over all documents that a search matches. */
import type { Query } from "./query.ts";
import type { Hit, Sort } from "./request.ts";
import type { FieldValue, QueryValue } from "./schema.ts";

/** Facets by names of your choice. */
export type Facets = Record<string, Facet>;

/** The part that facets with buckets share. */
export interface BucketFacet {
  /** Facets of each bucket's documents. */
  facets?: Facets;
}

/** The part that facets of a field's values share. A `text` field needs `column`. */
export interface FieldFacet {
  /** The field. */
  field: string;
  /** The value of documents that have none. */
  missing?: QueryValue;
}

/** A bucket for each of the most frequent values. The counts are exact. */
export interface TermsFacet extends BucketFacet, FieldFacet {
  /** The kind of facet. */
  type: "terms";
  /** The number of buckets. Default 10. */
  size?: number;
  /** The least count of a bucket. Default 1; 0 also lists the values of documents that did not match. */
  minCount?: number;
  /**
   * `by` is `count`, `key`, or a path into the bucket's facets, such as `["price", "avg"]` or
   * `["sold", "count"]`. Default: by descending count. Ties are ordered by key.
   */
  order?: { by: "count" | "key" | string[]; descending?: boolean }[];
  /** The values to keep: a list, or a regular expression in Lucene's syntax. */
  include?: QueryValue[] | string;
  /** The values to leave out, likewise. */
  exclude?: QueryValue[] | string;
  /** Keeps the values whose hash leaves the remainder `index` when it is divided by `count`. */
  partition?: { index: number; count: number };
}

/** A bucket for each range of numbers, dates or addresses, in the given order. `to` is exclusive. */
export interface RangeFacet extends BucketFacet, FieldFacet {
  /** The kind of facet. */
  type: "range";
  /** The ranges. A bucket's key is `key`, or else `from-to`. */
  ranges: { key?: string; from?: number | string; to?: number | string }[];
}

/** A bucket for each interval of numbers or dates, by ascending key. The key is the interval's start. */
export interface HistogramFacet extends BucketFacet, FieldFacet {
  /** The kind of facet. */
  type: "histogram";
  /** The width, for dates in milliseconds, or a unit of the calendar. `auto` is the finest unit, from seconds to years, of which the dates span at most `maxIntervals`. */
  interval:
    | number
    | "auto"
    | "second"
    | "minute"
    | "hour"
    | "day"
    | "week"
    | "month"
    | "quarter"
    | "year";
  /** For the interval `auto`. Default 100. */
  maxIntervals?: number;
  /** Shifts the intervals. Default 0. */
  offset?: number;
  /** For dates. Default UTC. */
  timeZone?: string;
  /** The least count of a bucket. Default 0, which fills the gaps. */
  minCount?: number;
  /** Values that the buckets reach even without documents. */
  extend?: { min?: number; max?: number };
}

/** One of the fields of a {@linkcode CompositeFacet}. With an `interval`, its values are the starts of intervals. */
export interface CompositeSource extends FieldFacet, Pick<HistogramFacet, "offset" | "timeZone"> {
  /** The width of the intervals, as in a histogram. */
  interval?: Exclude<HistogramFacet["interval"], "auto">;
  /** Default false. */
  descending?: boolean;
  /** The place of the value null, which documents without a value then have. By default they are left out. */
  absent?: "first" | "last";
}

/** A page of the `combinations` of some fields' values, in their order. There may be any number of them. */
export interface CompositeFacet extends BucketFacet {
  /** The kind of facet. */
  type: "composite";
  /** The fields. */
  sources: CompositeSource[];
  /** The number of combinations. Default 10. */
  size?: number;
  /** Continues behind a combination: its `keys`. */
  after?: (QueryValue | null)[];
}

/** The documents that share a value of each source. */
export interface Combination extends Omit<Bucket, "key"> {
  /** The values. */
  keys: (FieldValue | null)[];
}

/** The count, sum, minimum, maximum, average and sum of squares of a field's values. Of terms, only the count. */
export interface StatsFacet extends FieldFacet {
  /** The kind of facet. */
  type: "stats";
}

/** Exact percentiles of numbers or dates, with linear interpolation. */
export interface PercentilesFacet extends FieldFacet {
  /** The kind of facet. */
  type: "percentiles";
  /** Numbers from 0 to 100. */
  percents: number[];
  /** The size of a `sample` of values at evenly spaced ranks, by which several indexes' results are merged. */
  sampleSize?: number;
}

/** The exact number of different values. */
export interface CardinalityFacet extends FieldFacet {
  /** The kind of facet. */
  type: "cardinality";
  /** The size of a `sample` of the lowest hashes, from 0 to 1, by which several indexes' results are merged. */
  sampleSize?: number;
}

/** One bucket, of the documents that also match a query. */
export interface FilterFacet extends BucketFacet {
  /** The kind of facet. */
  type: "filter";
  /** The query. */
  query: Query;
}

/** One bucket: the documents' `nested` objects, their `parent`s again, or all documents (`global`). */
export interface ScopeFacet extends BucketFacet {
  /** The kind of facet. */
  type: "nested" | "parent" | "global";
  /** The nested field. For `parent` the default is the whole document. */
  path?: string;
}

/** The best documents of a bucket, or inside a `nested` facet its best objects. */
export interface HitsFacet {
  /** The kind of facet. */
  type: "hits";
  /** Default 3. */
  limit?: number;
  /** Default: by score. */
  sort?: Sort[];
}

/** A facet. */
export type Facet =
  | TermsFacet
  | RangeFacet
  | HistogramFacet
  | CompositeFacet
  | StatsFacet
  | PercentilesFacet
  | CardinalityFacet
  | FilterFacet
  | ScopeFacet
  | HitsFacet;

/** The documents that share a value, a range or an interval. */
export interface Bucket {
  /** The value. A date is in epoch milliseconds. */
  key: FieldValue;
  /** The number of documents. */
  count: number;
  /** The results of the inner facets. */
  facets?: Record<string, FacetResult>;
}

/** The result of a facet. Each kind sets its own properties. */
export interface FacetResult {
  /** Of `terms`, `range` and `histogram`. */
  buckets?: Bucket[];
  /** Of `composite`. */
  combinations?: Combination[];
  /** Of `terms`: the sum of the counts of the buckets that `size` cut off. */
  otherCount?: number;
  /** The number of values (`stats`), of different values (`cardinality`), or of documents (facets with one bucket, `hits`). */
  count?: number;
  /** Of `stats`. */
  sum?: number;
  /** Of `stats`. */
  sumOfSquares?: number;
  /** Of `stats`; null without values. */
  min?: number | null;
  /** Of `stats`; null without values. */
  max?: number | null;
  /** Of `stats`; null without values. */
  avg?: number | null;
  /** Of `percentiles` and `cardinality` with a `sampleSize`, in ascending order. It stands for `count` values. */
  sample?: number[];
  /** Of `percentiles`, in the order of `percents`; null without values. */
  values?: (number | null)[];
  /** Of `hits`. */
  hits?: Hit[];
  /** Of facets with one bucket: the results of the inner facets. */
  facets?: Record<string, FacetResult>;
}
