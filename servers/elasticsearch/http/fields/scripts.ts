/** The places where a request has a script: updates, queries, sorts, fields and aggregations. */
import { getOrInsert } from "../../../../_internal/get_or_insert.ts";
import { parseExact, stringifyExact } from "../../_exact_json.ts";
import type { Long } from "../../_longs.ts";
import type { MappedField } from "../../_mapping.ts";
import { fromIndexed, isInteger } from "../../_values.ts";
import { arcMeters, geohashOf, type GeoPoint, planeMeters, termPoint } from "../../fields/geo.ts";
import { unpackVector } from "../../fields/vectors.ts";
import { DateTime } from "../../painless/dates.ts";
import { compileScript, type HostFunctions } from "../../painless/script.ts";
import {
  asBoolean,
  asDouble,
  asString,
  Budget,
  fromJson,
  HostObject,
  itemsOf,
  ScriptError,
  toJson,
  toText,
  type Value,
} from "../../painless/values.ts";
import type { Query } from "../../query.ts";
import {
  type ComputedField,
  ID_FIELD,
  isComputed,
  type PerDocument,
  type QueryContext,
} from "../../query/context.ts";
import { checked, customQuery, rescored, valuesIn } from "../../query/extensions.ts";
import { everything } from "../../query/scorer.ts";
import { compareTerms } from "../../storage/dictionary.ts";
import type { Segment } from "../../storage/segment.ts";
import { illegal } from "../_failure.ts";
import { isObject, type Json, readAll, type Reader } from "../_reader.ts";
import { readKnnScript } from "./knn.ts";
import { VECTOR_FUNCTIONS, vectorFunctions, VectorValue } from "./vector_functions.ts";

/** A script with its parameters. `extra` gives it further ones, and `values` are those of its variables. */
export type BoundScript = (
  values: Value[],
  extra?: Iterable<[Value, Value]>,
  budget?: Budget,
  host?: HostFunctions,
) => Value;

/**
 * Reads and compiles a script that may use `params` and some other variables and functions.
 *
 * @throws {ScriptError} If it does not compile.
 */
export function readScript(
  json: unknown,
  names: readonly string[],
  functions?: readonly string[],
): BoundScript {
  return readAll("script", isObject(json) ? json : { source: json }, (reader) => {
    reader.choice("lang", "painless");
    reader.inner("options", () => {});
    const source = reader.string("source") ?? reader.string("inline") ?? reader.missing("source");
    const given = reader.object("params") ?? {};
    const script = compileScript(source, ["params", ...names], functions);
    // A script that stores its parameters in a document must not change them for the next one.
    const shared = names.includes("ctx") ? undefined : fromJson(given);
    return (values, extra, budget, host) => {
      const params = (shared ?? fromJson(given)) as Map<Value, Value>;
      return script([extra ? new Map([...params, ...extra]) : params, ...values], budget, host);
    };
  });
}

/** The effect of an update's script: the document's new JSON, null to delete it, or undefined to leave it. */
export function runUpdate(
  json: unknown,
  text: string,
  facts: Json & { op: string },
): { text: string | null | undefined; ctx: Map<Value, Value> } {
  const ctx = fromJson({ ...facts, _source: parseExact(text) }) as Map<Value, Value>;
  readScript(json, ["ctx"])([ctx]);
  const op = ctx.get("op");
  if (op === "none" || op === "noop") return { text: undefined, ctx };
  if (op === "delete") return { text: null, ctx };
  if (op !== "index" && op !== "create") {
    throw new ScriptError(
      `Operation type [${op}] not allowed, only [noop, index, delete] are allowed`,
    );
  }
  return { text: stringifyExact(toJson(ctx.get("_source") ?? null)), ctx };
}

class Point extends HostObject {
  readonly className = "GeoPoint";

  constructor(readonly point: GeoPoint) {
    super();
  }

  call(method: string, parameters: Value[]): Value | undefined {
    const { point } = this;
    if (method === "getLat" || method === "getLon") {
      return method === "getLat" ? point.lat : point.lon;
    }
    if (method === "geohash" || method === "getGeohash") return geohashOf(point, 12);
    if (method !== "arcDistance" && method !== "planeDistance") return undefined;
    const other = { lat: asDouble(parameters[0]), lon: asDouble(parameters[1]) };
    return (method === "arcDistance" ? arcMeters : planeMeters)(point, other);
  }

  override toString(): string {
    return `${this.point.lat}, ${this.point.lon}`;
  }
}

function scriptValue(field: MappedField, indexed: string | Long): Value {
  if (field.type === "geo_point") return new Point(termPoint(indexed as string));
  if (field.type === "date") return new DateTime(indexed as number);
  return isInteger(field.type) ? BigInt(indexed) : fromIndexed(field, indexed);
}

/** The values of `doc['field']`: a list, which also answers for its first value. */
class FieldValues extends Array<Value> {
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }

  call(method: string, parameters: Value[]): Value | undefined {
    const isOfPoint = /^(?:getL(?:at|on)|(?:arc|plane)Distance)$/.test(method);
    if (method !== "getValue" && !isOfPoint) return undefined;
    const [first] = this;
    if (first !== undefined) {
      return isOfPoint ? (first as HostObject).call?.(method, parameters) : first;
    }
    throw new ScriptError(
      "A document doesn't have a value for a field! Read it only where doc[<field>].size() is above 0.",
      "illegal_state_exception",
    );
  }
}

/** The variable `doc`. */
export class Doc extends HostObject {
  readonly className = "LeafDocLookup";

  /** `depth` is the number of runtime fields that wait for the script. */
  constructor(
    readonly find: (name: string) => MappedField | undefined,
    readonly read: (field: MappedField) => readonly (string | Long)[] | Float64Array,
    readonly depth = 0,
  ) {
    super();
  }

  override member(key: Value): Value[] | VectorValue {
    const field = this.find(asString(key));
    if (field === undefined) throw new ScriptError(`No field found for [${key}] in mapping`);
    if (field.type === "vector") {
      const values = this.read(field);
      const pairs = values instanceof Float64Array ? values : Float64Array.from(values, Number);
      return new VectorValue(
        pairs.length > 0 ? unpackVector(pairs, field.definition.dimensions!) : undefined,
      );
    }
    const isOpaque = field.type === "text"
      ? !field.definition.column
      : /range|completion|features/.test(field.type);
    if (isOpaque) throw new ScriptError(`Fielddata is disabled on [${key}]: use a keyword field`);
    const values = new FieldValues();
    for (const indexed of this.read(field)) values.push(scriptValue(field, indexed));
    return values;
  }

  call(method: string, [key = null]: Value[]): Value | undefined {
    if (method === "containsKey") return this.find(asString(key)) !== undefined;
    if (method === "get") return this.member(key);
  }
}

function readerOf(
  context: QueryContext,
  segment: Segment,
  field: MappedField,
  depth: number,
): (doc: number) => ReturnType<Doc["read"]> {
  if (isComputed(field)) {
    const compute = field.compute(context, segment, depth);
    return (doc) => compute(doc, () => 0);
  }
  const column = field.type === "vector" && segment.column(field.name);
  if (!column) return valuesIn(segment, field);
  return (doc) => {
    const count = column.seek(doc);
    return column.values.subarray(column.start, column.start + count);
  };
}

/** Returns a `doc` that moves through the documents of a segment. */
export function segmentDoc(
  context: QueryContext,
  segment: Segment,
  depth = 0,
): { doc: Doc; moveTo(number: number): void } {
  let current = 0;
  const readers = new Map<MappedField, ReturnType<typeof readerOf>>();
  const read = (field: MappedField) =>
    getOrInsert(readers, field, () => readerOf(context, segment, field, depth + 1))(current);
  return {
    doc: new Doc((name) => context.field(name), read, depth),
    moveTo: (number) => void (current = number),
  };
}

export function sourceOf(json: unknown): string {
  return `${isObject(json) ? json.source ?? json.inline : json}`;
}

/** Runs a script for documents of a segment. With `valueField`, it runs for each `_value` of that field. */
function overDocuments(json: unknown, valueField?: string): PerDocument<Value> {
  const script = readScript(json, ["doc", "_score", "_value"], VECTOR_FUNCTIONS);
  const needsScore = sourceOf(json).includes("_score");
  const needsSource = sourceOf(json).includes("_source");
  return (context, segment) => {
    const { doc, moveTo } = segmentDoc(context, segment);
    const functions = vectorFunctions((name) => doc.member(name));
    return (number, score) => {
      moveTo(number);
      const budget = new Budget();
      const source = needsSource && fromJson(parseExact(segment.stored.get(number, true).text));
      const run = (value: Value): Value =>
        script(
          [doc, needsScore ? score() : 0, value],
          source ? [["_source", source]] : undefined,
          budget,
          functions,
        );
      const result = valueField === undefined
        ? run(null)
        : context.field(valueField)
        ? itemsOf(doc.member(valueField), budget).map(run)
        : null;
      context.poll(1 + budget.steps);
      return result;
    };
  };
}

function converted<Result>(
  inner: PerDocument<Value>,
  convert: (value: Value) => Result,
): PerDocument<Result> {
  return (context, segment) => {
    const run = inner(context, segment);
    return (doc, score) => convert(run(doc, score));
  };
}

/** Reads the script of `script_score`. */
export function readScoreScript(reader: Reader): PerDocument<number> {
  const json = reader.any("script") ?? reader.missing("script");
  return readKnnScript(json) ?? converted(overDocuments(json), (value) => {
    const score = asDouble(value);
    if (score >= 0) return score;
    throw illegal(
      `script_score script returned an invalid score [${
        toText(score, new Budget())
      }]. Must be a non-negative score!`,
    );
  });
}

export function readScriptScore(reader: Reader, query: Query): Query {
  const measure = readScoreScript(reader);
  const minScore = reader.number("min_score");
  return customQuery([query], (scope, [inner]) => {
    const boosted = converted(measure, (score) => scope.boost * (score as number));
    const plan = rescored(scope, inner!, boosted, "the result of a script, of:");
    if (minScore === undefined) return plan;
    const kept = checked(scope, plan, () => (_, score) => score() >= minScore);
    // The test is of this query's own score, so an enclosing query must not take it over.
    return (live, index) => kept(live, index);
  });
}

export function readScriptQuery(reader: Reader): Query {
  const test = converted(
    overDocuments(reader.any("script") ?? reader.missing("script")),
    asBoolean,
  );
  return customQuery([], (scope) => checked(scope, everything(scope.boost), test));
}

/** Makes a field for sorting or aggregations. Its name is the same on every server, and no mapping can have it. */
export function computedField(
  description: unknown,
  type: "keyword" | "double" | "long" | "date",
  compute: ComputedField["compute"],
): ComputedField {
  const name = `.${type} ${stringifyExact(description)}`;
  return { ...ID_FIELD, name, type, definition: { type }, compute };
}

/** Makes a field of a script's results, which may be lists. */
export function scriptField(
  json: unknown,
  type: Parameters<typeof computedField>[1],
  valueField?: string,
): ComputedField {
  const compute = converted(overDocuments(json, valueField), (result) => {
    const all = Array.isArray(result) || result instanceof Set ? [...result] : [result];
    const values = all.filter((value) => value !== null);
    if (type === "keyword") {
      return values.map((value) => toText(value, new Budget())).sort(compareTerms);
    }
    const numbers = values.map((value) =>
      value instanceof DateTime
        ? value.ms
        : typeof value === "boolean"
        ? Number(value)
        : asDouble(value)
    );
    return (type === "double" ? numbers : numbers.map(Math.trunc)).sort((a, b) => a - b);
  });
  const needsScores = sourceOf(json).includes("_score");
  return { ...computedField([json, valueField], type, compute), needsScores };
}
