/** The order of hits and their JSON. */
import { shortestFloat32 } from "../../../_internal/float_text.ts";
import { parseIp } from "../../../_internal/net/parse_ip.ts";
import { dateParser, datePrinter } from "../_dates.ts";
import {
  isIntegerText,
  JsonNumber,
  parseExact,
  requireRoomForJson,
  stringifyExact,
} from "../_exact_json.ts";
import { compareLongs, isRounded, longBounds } from "../_longs.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { isInteger } from "../_values.ts";
import { NANOS } from "../fields/encodings.ts";
import { nanosOf, printNanos } from "../fields/nanos.ts";
import { type ComputedField, EMPTY_FIELD } from "../query/context.ts";
import { defined } from "../query_string/leaves.ts";
import type { Hit, Sort } from "../request.ts";
import type { FieldType, FieldValue, QueryValue } from "../schema.ts";
import { Failure, illegal, unsupported } from "./_failure.ts";
import { distanceField } from "./fields/geo.ts";
import { INDEX } from "./_index_field.ts";
import type { QueryContext } from "./_query_context.ts";
import { filterOf } from "./_query_dsl.ts";
import { isObject, type Json, plainValue, readAll, Reader } from "./_reader.ts";
import { scriptField } from "./fields/scripts.ts";
import { filterSource, readSourceFilter, type SourceFilter, withMember } from "./_source.ts";

/** As much of a field as the server that merges results must know. */
export interface FieldFacts {
  type: FieldType;
  format: string | undefined;
  unsigned?: boolean | undefined;
  /** Whether it is a date that is sorted by nanoseconds. */
  nanos?: boolean | undefined;
}

/** The origin of a result. */
export interface ShardFacts {
  readonly index: string;
  /** Whether its hits have a `_type`. */
  readonly hasTypes?: boolean;
  /** The fields that are sorted or aggregated, if the index has them. */
  fields: Record<string, FieldFacts>;
}

export interface ShardContext extends QueryContext, ShardFacts {
  /** Receives the fields that scripts and distances make. */
  readonly computed: Map<string, ComputedField>;
}

export interface ShardHit extends Hit<unknown> {
  /** Further members of its JSON. */
  extra?: Json;
  /** The JSON of the value by which it is collapsed. */
  group?: string;
}

export interface SortKey {
  sort: Sort;
  format: string | undefined;
  mayBeUnmapped: boolean;
  /** The query for the nested objects whose values count. */
  filter?: unknown;
  computed?: ComputedField;
  /** The field of points, if it is by distance. */
  points?: string;
}

export interface HitOptions {
  source: SourceFilter;
  sort: SortKey[];
  tracksScores: boolean;
  hasVersion: boolean;
  hasSequence: boolean;
}

export const BY_SCORE: SortKey = {
  sort: { field: "_score", descending: true },
  format: undefined,
  mayBeUnmapped: false,
};

/** Returns the filter of the innermost level. */
function readNestedSort(reader: Reader): { filter: unknown } {
  if (reader.string("path") === undefined) reader.missing("path");
  const inner = reader.inner("nested", readNestedSort);
  if (inner && reader.any("filter")) {
    throw unsupported("[filter] on an outer level of a nested sort");
  }
  return inner ?? { filter: reader.any("filter") };
}

function readComputedKey(kind: string, reader: Reader): SortKey {
  const descending = reader.choice("order", "asc", "desc") === "desc";
  const mode = reader.choice("mode", "min", "max", "sum", "avg", "median");
  const keyOf = (computed: ComputedField, mayBeUnmapped: boolean): SortKey => ({
    // A document without a point is infinitely far away.
    sort: defined<Sort>({
      field: computed.name,
      descending,
      mode,
      missing: descending ? "first" : "last",
    }),
    format: undefined,
    mayBeUnmapped,
    computed,
  });
  if (kind === "_script") {
    const type = reader.choice("type", "number", "string") ?? reader.missing("type");
    return keyOf(
      scriptField(
        reader.any("script") ?? reader.missing("script"),
        type === "number" ? "double" : "keyword",
      ),
      false,
    );
  }
  const mayBeUnmapped = reader.boolean("ignore_unmapped") ?? false;
  reader.choice("validation_method", "strict", "coerce", "ignore_malformed");
  let points = "";
  const computed = distanceField(reader, () => {
    const entry = reader.only("field");
    [points] = entry;
    return entry;
  });
  return { ...keyOf(computed, mayBeUnmapped), points };
}

function readSortKey(field: string, value: unknown): SortKey {
  if (/^_(?:script|geo_distance)$/.test(field)) {
    return readAll(field, value, (reader) => readComputedKey(field, reader));
  }
  return readAll("sort", isObject(value) ? value : { order: value }, (reader) => {
    const order = reader.choice("order", "asc", "desc"), missing = reader.value("missing");
    const nested = reader.inner("nested", readNestedSort);
    const sort = defined<Sort>({
      nested: nested && {},
      field: field === "_shard_doc" ? "_doc" : field,
      descending: order ? order === "desc" : field === "_score",
      missing: missing === undefined || missing === "_last"
        ? undefined
        : missing === "_first"
        ? "first"
        : { value: missing },
      mode: reader.choice("mode", "min", "max", "sum", "avg", "median"),
    });
    const mayBeUnmapped = reader.string("unmapped_type") !== undefined;
    return { sort, format: reader.string("format"), mayBeUnmapped, filter: nested?.filter };
  });
}

export function readHitOptions(reader: Reader): HitOptions {
  const sort = (reader.list("sort") ?? []).flatMap((item) =>
    typeof item === "string"
      ? [readSortKey(item, {})]
      : Object.entries(new Reader("sort", item).json).map((entry) => readSortKey(...entry))
  );
  const isByScore = sort.length === 1 && sort[0]!.sort.field === "_score" &&
    sort[0]!.sort.descending;
  return {
    source: readSourceFilter(reader.any("_source")) ?? true,
    sort: isByScore ? [] : sort,
    tracksScores: reader.boolean("track_scores") || sort.length === 0 ||
      sort.some((key) => key.sort.field === "_score"),
    hasVersion: reader.boolean("version") ?? false,
    hasSequence: reader.boolean("seq_no_primary_term") ?? false,
  };
}

/** Notes a computed field that is sorted or aggregated, and returns its name. */
export function useComputed(field: ComputedField, context: ShardContext): string {
  context.computed.set(field.name, field);
  useColumn(field.name, context);
  return field.name;
}

/** The type by which a field's sort values are compared. */
function sortTypeOf({ field }: Sort, { fields }: ShardFacts): FieldType | undefined {
  return fields[field]?.nanos ? "long" : fields[field]?.type;
}

/** Notes a field that is sorted or aggregated, and tells whether the index has it. */
export function useColumn(name: string, context: ShardContext): boolean {
  if (name === "_id" || name === INDEX) {
    context.fields[name] = { type: "keyword", format: undefined };
    return true;
  }
  const field = context.computed.get(name) ?? context.mapping.field(name);
  if (!field) return false;
  if (field.type === "text" && !field.definition.column) {
    throw illegal(
      `Fielddata is disabled on [${name}] in [${context.index}]. Text fields cannot be sorted or ` +
        `aggregated: use a keyword field, or set fielddata=true when you create [${name}].`,
    );
  }
  const { format, unsigned, nanos } = field.definition;
  context.fields[name] = { type: field.type, format, unsigned, nanos };
  return true;
}

/** The sort value of an integer field in a document without one: the last or the first `long`. */
function missingLong(sort: Sort, { fields }: ShardFacts): FieldValue {
  const isHighest = (sort.missing === "first") === sort.descending;
  return plainValue(longBounds(fields[sort.field]?.unsigned)[Number(isHighest)]!);
}

/** A `long` can really have that value, so it stands in for a missing one: both must tie in `search_after`. */
function sortsMissingAsLong(sort: Sort, shard: ShardFacts): boolean {
  return sortTypeOf(sort, shard) === "long" && typeof sort.missing !== "object";
}

export function sortFor(keys: SortKey[], context: ShardContext): Sort[] {
  return keys.map(({ sort, mayBeUnmapped, filter, computed, points }) => {
    if (filter !== undefined) sort = { ...sort, nested: { filter: filterOf(filter, context) } };
    const { field } = sort;
    if (points !== undefined && !mayBeUnmapped && !context.mapping.field(points)) {
      throw illegal(`failed to find mapper for [${points}] for geo distance based sort`);
    }
    if (computed) useComputed(computed, context);
    if (field === "_score" || field === "_doc") return sort;
    if (useColumn(field, context)) {
      if (field === INDEX) {
        return { ...sort, field: EMPTY_FIELD.name, missing: { value: context.index } };
      }
      const own = context.fields[field]!.nanos
        ? { ...sort, field: context.mapping.field(field)!.name + NANOS }
        : sort;
      if (!sortsMissingAsLong(sort, context)) return own;
      return { ...own, missing: { value: missingLong(sort, context) } };
    }
    if (mayBeUnmapped) return { missing: "last", ...sort };
    const reason = `No mapping found for [${field}] in order to sort on`;
    throw new Failure(400, "query_shard_exception", reason);
  });
}

/** Turns a value of `search_after` into one of a cursor. */
export function cursorValue(
  given: QueryValue | null,
  { sort, format }: SortKey,
  shard: ShardFacts,
): QueryValue | null {
  const type = sortTypeOf(sort, shard);
  const { nanos, format: usual } = shard.fields[sort.field] ?? {};
  if (nanos && typeof given === "string" && (format || !isIntegerText(given))) {
    return nanosOf(dateParser(format ?? usual)(given), given);
  }
  if (type === "long") {
    // A client in JavaScript rounds the value for a missing one, and so sends it back out of range.
    const [least, most] = longBounds(shard.fields[sort.field]!.unsigned);
    const isMissing = given === null || Math.abs(Number(given)) >= 2 ** 63 &&
        (compareValues(given, least, type) < 0 || compareValues(given, most, type) > 0);
    return isMissing ? missingLong(sort, shard) : given;
  }
  if (given === null || type === "keyword" || type === "text" || type === "ip") return given;
  const value = plainValue(given), magnitude = Math.abs(Number(value));
  const isFloat = type === "float" || type === "double";
  if (isFloat ? magnitude === 2 ** 63 || magnitude === Infinity : magnitude >= 2 ** 63) return null;
  if (type === "date" && typeof value === "string" && format) return dateParser(format)(value);
  if (type === "boolean") return value === "true" || Number(value) === 1;
  return typeof value === "string" && /^-?\d+(?:\.\d+)?$/.test(value) ? Number(value) : value;
}

/** Turns a value of a result into one of a response: a `long` with all digits, and a whole `float` as `10.0`. */
export function jsonValue(value: FieldValue, type: FieldType | undefined): QueryValue {
  if (type === "long") {
    return typeof value === "string" && isIntegerText(value) ? new JsonNumber(value) : value;
  }
  const isFloat = (type === "float" || type === "double") && typeof value === "number";
  return isFloat && isIntegerText(`${value}`) ? new JsonNumber(`${value}.0`) : value;
}

/** Orders values of a field as the index does: strings by code point, and addresses by number. */
export function compareValues(one: QueryValue, other: QueryValue, type?: FieldType): number {
  if (one === other) return 0;
  if (type === "long" || typeof one !== "string" || typeof other !== "string") {
    const exact = (value: QueryValue) =>
      isRounded(Number(value)) && isIntegerText(`${value}`) && type === "long"
        ? BigInt(`${value}`)
        : Number(value);
    return compareLongs(exact(one), exact(other));
  }
  if (type === "ip") return (parseIp(one) ?? 0n) < (parseIp(other) ?? 0n) ? -1 : 1;
  let at = 0;
  while (one[at] === other[at]) at++;
  return (one.codePointAt(at) ?? -1) - (other.codePointAt(at) ?? -1);
}

/** A hit with its origin. Hits that tie are ordered by `tiebreak`. */
export interface RankedHit {
  hit: ShardHit;
  shard: ShardFacts;
  tiebreak: number;
}

export function sortValueOf(
  { hit, shard }: Omit<RankedHit, "tiebreak">,
  sort: Sort,
  at: number,
): FieldValue | null {
  const value = hit.cursor[at] ?? null;
  const mayBeMissing = typeof value === "string" || value === 0;
  const isMissing = mayBeMissing && sortsMissingAsLong(sort, shard) &&
    value === missingLong(sort, shard);
  return isMissing ? null : value;
}

/** @param keepsTies Leaves ties, and the order by `_doc`, as the shards have them. */
export function compareHits(
  keys: SortKey[],
  keepsTies = false,
): (one: RankedHit, other: RankedHit) => number {
  return (one, other) => {
    const tie = keepsTies ? 0 : one.tiebreak - other.tiebreak;
    if (keys.length === 0) return other.hit.score - one.hit.score || tie;
    for (const [at, { sort }] of keys.entries()) {
      if (keepsTies && sort.field === "_doc") break;
      const left = sortValueOf(one, sort, at), right = sortValueOf(other, sort, at);
      if (left === right) continue;
      if (left === null || right === null) {
        return (left === null) === (sort.missing === "first") ? -1 : 1;
      }
      const order = compareValues(left, right, sortTypeOf(sort, one.shard));
      if (order !== 0) return sort.descending ? -order : order;
    }
    return tie;
  };
}

function sortValueJson(value: FieldValue | null, { sort, format }: SortKey, shard: ShardFacts) {
  const type = sortTypeOf(sort, shard) ?? "long";
  if (
    format && shard.fields[sort.field]?.nanos && value !== null &&
    value !== missingLong(sort, shard)
  ) {
    return JSON.stringify(printNanos(BigInt(value), format));
  }
  if (value === null) {
    const isHighest = (sort.missing === "first") === sort.descending;
    if (type === "float" || type === "double") return isHighest ? '"Infinity"' : '"-Infinity"';
    if (!isInteger(type) && type !== "date" && type !== "boolean") return "null";
    return `${missingLong(sort, shard)}`;
  }
  if (type === "date" && format) return JSON.stringify(datePrinter(format)(Number(value)));
  if (type === "float") return `${jsonValue(shortestFloat32(Number(value)), type)}`;
  const shown = jsonValue(value, sortTypeOf(sort, shard));
  if (shown instanceof JsonNumber) return shown.source;
  return JSON.stringify(typeof value === "boolean" ? Number(value) : value);
}

/** Filters the text of a nested object. The patterns begin at its document. */
export function showObjectSource(hit: ShardHit, path: string, source: SourceFilter): void {
  const filtered = hit.text && filterSource(`{${JSON.stringify(path)}:${hit.text}}`, source);
  if (filtered === undefined) delete hit.text;
  else hit.text = stringifyExact(parseExact<Json>(filtered)[path] ?? {});
}

/** Elasticsearch computes scores with 32 bits, and prints no more digits than those have. */
export function scoreJson(score: number | null): number | null {
  return score && shortestFloat32(score);
}

/** With `showsTiebreak`, the sort values end with one that is unique, as those of a point in time do. */
export function hitJson(ranked: RankedHit, options: HitOptions, showsTiebreak = false): string {
  const { hit, shard } = ranked,
    head: Json = { _index: shard.index, ...shard.hasTypes && { _type: "_doc" }, _id: hit.id };
  if (options.hasVersion) head._version = hit.version;
  if (options.hasSequence) Object.assign(head, { _seq_no: hit.sequence, _primary_term: 1 });
  head._score = options.tracksScores ? scoreJson(hit.score) : null;
  if (hit.highlights && Object.keys(hit.highlights).length > 0) head.highlight = hit.highlights;
  if (hit.explanation) head._explanation = hit.explanation;
  if (hit.extra ?? hit.highlights ?? hit.explanation) requireRoomForJson([head, hit.extra]);
  requireRoom(CHARACTER_BYTES * (hit.text?.length ?? 0));
  const source = hit.text && filterSource(hit.text, options.source);
  const json = withMember(stringifyExact(Object.assign(head, hit.extra)), "_source", source);
  if (options.sort.length === 0) return json;
  const values = options.sort.map((key, at) => sortValueJson(hit.cursor[at] ?? null, key, shard));
  if (showsTiebreak) values.push(`${ranked.tiebreak}`);
  return withMember(json, "sort", `[${values}]`);
}
