/** The forms of requests that Elasticsearch 8 has dropped: mapping types, and a date histogram's `interval`. */
import type { Call } from "./_call.ts";
import { illegal } from "./_failure.ts";
import { isObject, type Json } from "./_reader.ts";

const OF_INDEX =
  /^_(?:search|msearch|count|bulk|mget|mtermvectors|mappings?|validate|(?:delete|update)_by_query)$/;
const OF_DOCUMENT = /^_(?:update|create|source|explain|termvectors)$/;
const CALENDAR_INTERVAL = /^(?:1[smhdwMqy]|[a-z]+)$/;

/** Returns the parts of a path without its mapping type. An index has only one, so its name does not matter. */
export function withoutType(parts: string[]): string[] {
  const [index = "_", type = "_", third, fourth, ...rest] = parts;
  if (index[0] === "_" && index !== "_all") return parts;
  if (/^_mappings?$/.test(type) && fourth === undefined) return [index, type];
  if (type[0] === "_" && type !== "_doc") return parts;

  if (third !== undefined && OF_INDEX.test(third)) return parts.toSpliced(1, 1);
  if (fourth !== undefined && OF_DOCUMENT.test(fourth)) return [index, fourth, third!, ...rest];
  return parts.with(1, "_doc");
}

export function includesType({ parameters }: Call): boolean {
  return parameters.boolean("include_type_name") ?? false;
}

/** Takes a mapping out of its type, if the request says that it has one. */
export function untypedMapping(json: Json, call: Call): Json {
  const [[name = "", inner] = [], other] = Object.entries(json);
  if (!includesType(call) || !isObject(inner)) return json;
  if (/^(?:properties|runtime|_(?!doc$).*)$/.test(name)) return json;
  if (other === undefined) return inner;
  throw illegal("Rejecting mapping update as the final mapping would have more than 1 type");
}

/** Does the same for the body that creates an index or a template. */
export function untypedDefinition(json: Json, call: Call): Json {
  return isObject(json.mappings)
    ? { ...json, mappings: untypedMapping(json.mappings, call) }
    : json;
}

/** Replaces each date histogram's `interval`, in the body of a search, by the member that took its place. */
export function renameIntervals(body: Json): void {
  const { aggs, aggregations = aggs, composite, date_histogram: histogram } = body;
  if (isObject(histogram) && histogram.interval !== undefined) {
    const text = `${histogram.interval}`.replace(/^\d+$/, "$&ms");
    histogram[CALENDAR_INTERVAL.test(text) ? "calendar_interval" : "fixed_interval"] = text;
    delete histogram.interval;
  }
  const sources = isObject(composite) && Array.isArray(composite.sources) ? composite.sources : [];
  const inner = [aggregations, ...sources].filter(isObject).flatMap(Object.values);
  inner.filter(isObject).forEach(renameIntervals);
}
