/**
 * The shape of aggregations. Each shard turns one into a facet; the server that was asked renders the
 * results of all shards together, so that one shard is just the smallest case of merging.
 */
import { dateParser, datePrinter } from "../../_dates.ts";
import { JsonNumber } from "../../_exact_json.ts";
import type { Facet, FacetResult, Facets, FieldFacet } from "../../facet.ts";
import { javaDouble } from "../../painless/values.ts";
import type { Query } from "../../query.ts";
import type { ComputedField } from "../../query/context.ts";
import type { FieldValue, QueryValue } from "../../schema.ts";
import { Failure, illegal } from "../_failure.ts";
import {
  type FieldFacts,
  type ShardContext,
  type ShardFacts,
  useColumn,
  useComputed,
} from "../_hits.ts";
import { INDEX } from "../_index_field.ts";
import { numberPrinter } from "./number_format.ts";
import { dictionary, isObject, type Json, own, type Reader } from "../_reader.ts";
import { scriptField } from "../fields/scripts.ts";

export { javaDouble };

export interface FacetContext extends ShardContext {
  /** Whether the results of other shards will be merged with this one's. */
  readonly isMerged: boolean;
  /** The filter of the alias that is searched. */
  readonly scope: Query;
}

export interface RenderContext {
  readonly isMerged: boolean;
  readonly nowMs: number;
  readonly fields: Record<string, FieldFacts>;
  /** Receives the type of each result, for `typed_keys`. */
  readonly types: Map<object, string>;
  bucketsLeft: number;
}

/** One shard's share of a result or of a bucket. */
export interface Part {
  shard: ShardFacts;
  result: FacetResult;
}

export interface Aggregation {
  facet(context: FacetContext): Facet;
  /** Without parts, it gives the result of an empty bucket. */
  render(parts: Part[], context: RenderContext): Json;
  /** The name of its result's class in Elasticsearch, if that is not its own. */
  typeName?(context: RenderContext): string;
  /** The property of its facet's result that has a metric, if a `terms` facet can order by it. */
  property?(metric: string | undefined): string | undefined;
}

/** The aggregations of a search, or those inside a bucket. */
export interface Level {
  aggregations: { name: string; kind: string; meta: Json | undefined; inner: Aggregation }[];
  /** The pipelines that add a result beside the others. */
  siblings: ((results: Json, context: RenderContext) => void)[];
  /** The pipelines that work on the list of the enclosing buckets. */
  parents: ((buckets: Json[], context: RenderContext) => Json[])[];
}

export type AggregationReader = (reader: Reader, level: Level) => Aggregation;

/** A size that stands for all values. */
export const ALL_VALUES = 2 ** 31 - 1;

/** Facets are named by their place, as the names of a request may be anything. */
export function facetsOf({ aggregations }: Level, context: FacetContext): Facets {
  for (const { kind } of aggregations) context.dialect?.require("aggregation", kind);
  return Object.fromEntries(aggregations.map(({ inner }, at) => [at, inner.facet(context)]));
}

export function innerParts(parts: Part[], at: number | string): Part[] {
  return parts.flatMap(({ shard, result: { facets } }) =>
    facets?.[at] ? [{ shard, result: facets[at] }] : []
  );
}

export function renderLevel(level: Level, parts: Part[], context: RenderContext): Json {
  const results: Json = dictionary();
  for (const [at, { name, kind, meta, inner }] of level.aggregations.entries()) {
    const result = { ...meta && { meta }, ...inner.render(innerParts(parts, at), context) };
    context.types.set(results[name] = result, inner.typeName?.(context) ?? kind);
  }
  for (const sibling of level.siblings) sibling(results, context);
  return results;
}

export function total(
  parts: Part[],
  name: "count" | "sum" | "sumOfSquares" | "otherCount",
): number {
  return parts.reduce((sum, { result }) => sum + (result[name] ?? 0), 0);
}

export function countBucket(context: RenderContext): void {
  if (--context.bucketsLeft >= 0) return;
  throw new Failure(400, "too_many_buckets_exception", "Trying to create too many buckets");
}

export function renderBucket(level: Level, parts: Part[], context: RenderContext): Json {
  return { doc_count: total(parts, "count"), ...renderLevel(level, parts, context) };
}

/** Collects the shards' shares of each bucket. */
export function byKey(parts: Part[]): Map<FieldValue, Part[]> {
  const groups = new Map<FieldValue, Part[]>();
  for (const { shard, result: { buckets = [] } } of parts) {
    for (const result of buckets) {
      const group = groups.get(result.key);
      if (group) group.push({ shard, result });
      else groups.set(result.key, [{ shard, result }]);
    }
  }
  return groups;
}

export function pipe(level: Level, buckets: Json[], context: RenderContext): Json[] {
  return level.parents.reduce((now, parent) => parent(now, context), buckets);
}

/** Follows a path such as `sales>price.avg` or `_count` from a bucket to a number. */
export function valueAt(bucket: Json, path: string): number | null {
  let value: unknown = bucket;
  for (const step of path.split(">")) {
    const [, name = step, metric] = isObject(value) && !Object.hasOwn(value, step)
      ? /^([^.[]+)[.[]'?([^\]']+)/.exec(step) ?? []
      : [];
    const wanted = name === "_count" ? "doc_count" : name === "_key" ? "key" : name;
    value = isObject(value) ? own(value, wanted) : undefined;
    if (metric === undefined || !isObject(value)) continue;
    const { values, top } = value;
    if (Array.isArray(top)) value = top[0]?.metrics ?? { [metric]: null };
    value = isObject(values) ? values[javaDouble(Number(metric))] : own(value as Json, metric);
  }
  if (isObject(value)) value = "value" in value ? value.value : value.doc_count;
  if (value === "NaN") return null;
  if (value instanceof JsonNumber) return Number(value);
  if (typeof value === "number" || value === null) return value;
  throw illegal(`No aggregation with a single number found for the path [${path}]`);
}

/** The type of a script's values, which the request names or the aggregation implies. */
function scriptTypeOf(reader: Reader): "keyword" | "double" | "long" | "date" {
  const given = reader.string("value_type") ?? "";
  if (given === "date" || reader.owner.includes("date")) return "date";
  // Metrics read a script's numbers as they are.
  const isWhole = /^(?:long|integer|short|byte)$/.test(given);
  if (isWhole && /terms|cardinality/.test(reader.owner)) return "long";
  const isText = given === "string" ||
    given === "" && /terms|cardinality|value_count/.test(reader.owner);
  return isText ? "keyword" : "double";
}

/** The field that an aggregation reads, with the way in which its dates are written. */
export class Source {
  readonly field: string;
  readonly timeZone: string | undefined;
  readonly #missing: QueryValue | undefined;
  readonly #format: string | undefined;
  readonly #computed: ComputedField | undefined;

  constructor(reader: Reader) {
    const script = reader.any("script");
    const field = reader.string("field");
    if (script !== undefined) this.#computed = scriptField(script, scriptTypeOf(reader), field);
    this.field = this.#computed?.name ?? field ?? reader.missing("field");
    this.timeZone = reader.string("time_zone");
    this.#missing = reader.value("missing");
    this.#format = reader.string("format");
  }

  facet(context: FacetContext): FieldFacet {
    const { field } = this, missing = this.#missing;
    if (this.#computed) useComputed(this.#computed, context);
    const isDate = useColumn(field, context) && context.fields[field]!.type === "date";
    if (this.#format !== undefined && /keyword|text|ip/.test(context.fields[field]?.type ?? "")) {
      throw illegal(`Field [${field}] does not support custom formats`);
    }
    if (field === INDEX) return { field, missing: context.index };
    if (missing === undefined) return { field };
    return { field, missing: isDate ? this.parseDate(missing, context) : missing };
  }

  type(context: Pick<RenderContext, "fields">): FieldFacts["type"] | undefined {
    return context.fields[this.field]?.type;
  }

  parseDate(value: QueryValue, context: Pick<RenderContext, "fields" | "nowMs">): number {
    if (typeof value === "number" || value instanceof JsonNumber) return Number(value);
    const format = this.#format ?? context.fields[this.field]?.format;
    const ms = dateParser(format)(`${value}`, { timeZone: this.timeZone, nowMs: context.nowMs });
    if (!Number.isNaN(ms)) return ms;
    throw new Failure(400, "parse_exception", `failed to parse date field [${value}]`);
  }

  datePrinter(context: Pick<RenderContext, "fields">): (ms: number) => string {
    return datePrinter(this.#format ?? context.fields[this.field]?.format, this.timeZone);
  }

  /** Prints dates and booleans, which are numbers only inside, and numbers that have a `format`. */
  printer(context: RenderContext): ((value: number | string) => string) | undefined {
    const type = this.type(context);
    if (type === "boolean") return (value) => `${value !== 0}`;
    if (type === "date") return this.datePrinter(context) as (value: number | string) => string;
    return type === undefined || this.#format === undefined
      ? undefined
      : numberPrinter(this.#format);
  }
}
