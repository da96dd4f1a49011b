/** Making `json` and `jsonb` from SQL values (PostgreSQL 15, table 9.47). */
import { SqlError } from "../sql_error.ts";
import { nest } from "../types/array_literal.ts";
import type { Timestamp } from "../types/calendar.ts";
import { formatDate, formatTimestamp } from "../types/datetime_output.ts";
import { invalidParameter } from "../types/errors.ts";
import type { Hstore } from "../types/hstore.ts";
import { baseOf } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import { sessionZone } from "../types/time_zone.ts";
import { collecting } from "./accumulators.ts";
import { subscriptError } from "./array_subscripts.ts";
import { hstoreToJson } from "./extensions/hstore.ts";
import { BINARY, FLAVORS, type JsonFlavor } from "./json_flavor.ts";
import { type Library, STABLE, STABLE_NULLABLE } from "./library.ts";
import type { Accumulator, CallSite } from "./registry.ts";
import { joinText } from "./sequence.ts";

const NUMBERS = new Set(
  [t.int2, t.int4, t.int8, t.float4, t.float8, t.numeric].map((type) => type.oid),
);

const isJson = (type: t.Type) => type.oid === t.json.oid || type.oid === t.jsonb.oid;
const isStructured = (value: t.Value) => value instanceof t.SqlArray || value instanceof t.SqlRow;

function scalarText(type: t.Type, value: t.Value, context: t.CallContext): string {
  if (type.oid === t.bool.oid) return String(value);
  if (type.oid === t.date.oid) return formatDate(value as number, "XSD");
  if (type.oid === t.timestamp.oid) return formatTimestamp(value as Timestamp, "XSD");
  if (type.oid === t.timestamptz.oid) {
    return formatTimestamp(value as Timestamp, "XSD", sessionZone(context));
  }
  return type.format(value, context);
}

/** The JSON text of a value, with `separator` between its outermost members. */
export function toJson(
  declared: t.Type,
  value: t.Value,
  context: t.CallContext,
  separator = ",",
): string {
  if (value === null) return "null";
  const type = baseOf(declared);
  if (value instanceof t.SqlArray) {
    const items = value.values.map((item) => toJson(type.element!, item, context));
    return nest(
      items,
      value.lengths,
      (group, depth) => `[${joinText(group, depth === 0 ? separator : ",")}]`,
    );
  }
  if (value instanceof t.SqlRow) {
    const members = value.fields.map((field, at) =>
      `${JSON.stringify(field.name)}:${toJson(field.type, value.values[at]!, context)}`
    );
    return `{${joinText(members, separator)}}`;
  }
  if (type.oid === t.hstore.oid) return hstoreToJson(value as Hstore);
  const text = scalarText(type, value, context);
  return type.oid === t.bool.oid || isJson(type) || NUMBERS.has(type.oid) && /\d$/.test(text)
    ? text
    : JSON.stringify(text);
}

/** An argument's type. Those of a spread array share the last. */
const typeAt = ({ args }: CallSite, at: number) => args[at] ?? args.at(-1)!;

function keyText(site: CallSite, at: number, key: t.Value): string {
  if (isStructured(key) || isJson(typeAt(site, at)) || typeAt(site, at).oid === t.hstore.oid) {
    throw invalidParameter("key value must be scalar, not array, composite, or json");
  }
  return JSON.stringify(scalarText(typeAt(site, at), key, site.context));
}

function member(site: CallSite, at: number, key: t.Value, value: t.Value): string {
  return `${keyText(site, at, key)} : ${toJson(typeAt(site, at + 1), value, site.context)}`;
}

export interface MemberRules {
  absentOnNull?: boolean | undefined;
  uniqueKeys?: boolean | undefined;
}

/** Returns a function that gives the text of each member of one object, unless that is left out. */
export function memberWriter(
  flavor: JsonFlavor,
  site: CallSite,
  { absentOnNull, uniqueKeys }: MemberRules,
): (key: t.Value, value: t.Value, at?: number) => string | undefined {
  const seen = uniqueKeys ? new Set<string>() : undefined;
  return (key, value, at = 0) => {
    if (key === null) {
      throw flavor === BINARY || site.context.version < 16
        ? invalidParameter("field name must not be null")
        : new SqlError("22004", "null value not allowed for object key");
    }
    if (seen) {
      const name = keyText(site, at, key);
      const shown = flavor === BINARY ? "" : `: ${name}`;
      if (seen.has(name)) throw new SqlError("22030", `duplicate JSON object key value${shown}`);
      seen.add(name);
    }
    return value === null && absentOnNull ? undefined : member(site, at, key, value);
  };
}

export function objectAggregate(
  flavor: JsonFlavor,
  site: CallSite,
  rules: MemberRules,
): () => Accumulator {
  const finish = (members: readonly string[]) =>
    flavor.fromSource(`{ ${joinText(members.filter(Boolean), ", ")} }`);
  return () => {
    const write = memberWriter(flavor, site, rules);
    return collecting((key, value) => write(key, value) ?? "", finish)();
  };
}

export function arrayAggregate(
  flavor: JsonFlavor,
  { args, context }: CallSite,
  { absentOnNull }: MemberRules,
): () => Accumulator {
  if (flavor === BINARY) {
    // Parsing the whole text at the end would hold up other sessions.
    return collecting(
      (value) =>
        value === null && absentOnNull ? null : flavor.fromSource(toJson(args[0]!, value, context)),
      (items) => items.filter((item) => item !== null),
    );
  }
  return collecting(
    (value) =>
      value === null && absentOnNull
        ? ""
        : (isStructured(value) ? "\n " : "") + toJson(args[0]!, value, context),
    (items) => flavor.fromSource(`[${joinText(items.filter(Boolean), ", ").replace(/^\n /, "")}]`),
  );
}

function nullKey(flavor: JsonFlavor, at: number, version: number): SqlError {
  if (flavor === BINARY) return invalidParameter(`argument ${at + 1}: key must not be null`);
  if (version >= 16) return new SqlError("22004", "null value not allowed for object key");
  return invalidParameter(`argument ${at + 1} cannot be null`, {
    hint: "Each key needs a value other than NULL.",
  });
}

function buildObject(flavor: JsonFlavor, site: CallSite, values: t.Value[]): string {
  if (values.length % 2 !== 0) {
    throw invalidParameter("argument list must have even number of elements", {
      hint: `${flavor.type.name}_build_object() takes pairs: a key, and then its value.`,
    });
  }
  const members: string[] = [];
  for (let at = 0; at < values.length; at += 2) {
    if (values[at] === null) throw nullKey(flavor, at, site.context.version);
    members.push(member(site, at, values[at]!, values[at + 1]!));
  }
  return `{${joinText(members, ", ")}}`;
}

function pairsOf({ values, lengths }: t.SqlArray, second?: t.SqlArray): t.Value[][] {
  if (
    second ? lengths.length > 1 || lengths.length !== second.lengths.length : lengths.length > 2
  ) {
    throw subscriptError("wrong number of array subscripts");
  }
  if (second && second.values.length !== values.length) {
    throw subscriptError("mismatched array dimensions");
  }
  if (second) return values.map((key, at) => [key, second.values[at]!]);
  if (lengths.length === 2 && lengths[1] !== 2) throw subscriptError("array must have two columns");
  if (values.length % 2 !== 0) throw subscriptError("array must have even number of elements");
  return Array.from({ length: values.length / 2 }, (_, at) => values.slice(at * 2, at * 2 + 2));
}

function objectOfTexts(first: t.SqlArray, second?: t.SqlArray): string {
  const pairs = pairsOf(first, second);
  if (pairs.some(([key]) => key === null)) {
    throw new SqlError("22004", "null value not allowed for object key");
  }
  return `{${
    joinText(pairs.map((pair) => pair.map((text) => JSON.stringify(text)).join(" : ")), ", ")
  }}`;
}

function defineBuilders(library: Library, flavor: JsonFlavor): void {
  const { fromSource, type: { name } } = flavor;
  library.generic(
    `to_${name}(anyelement) -> ${name}`,
    ({ args, context }) => (value) => fromSource(toJson(args[0]!, value, context)),
    STABLE,
  );
  for (const list of ["", "...any"]) {
    library.generic(
      `${name}_build_array(${list}) -> ${name}`,
      (site) => (...values) =>
        fromSource(
          `[${
            joinText(values.map((value, at) => toJson(typeAt(site, at), value, site.context)), ", ")
          }]`,
        ),
      STABLE_NULLABLE,
    );
    library.generic(
      `${name}_build_object(${list}) -> ${name}`,
      (site) => (...values) => fromSource(buildObject(flavor, site, values)),
      STABLE_NULLABLE,
    );
  }
  library.scalar(
    `${name}_object(text[] [, text[]]) -> ${name}`,
    (first, second) => fromSource(objectOfTexts(first, second)),
  );
  for (const suffix of ["", "_strict", "_unique", "_unique_strict"]) {
    const owner = suffix ? library.since(16) : library;
    const rules = {
      absentOnNull: suffix.endsWith("strict"),
      uniqueKeys: suffix.includes("unique"),
    };
    owner.aggregate(
      `${name}_object_agg${suffix}(any, any) -> ${name}`,
      (site) => objectAggregate(flavor, site, rules),
      STABLE_NULLABLE,
    );
    if (rules.uniqueKeys) continue;
    owner.aggregate(
      `${name}_agg${suffix}(anyelement) -> ${name}`,
      (site) => arrayAggregate(flavor, site, rules),
      STABLE_NULLABLE,
    );
  }
}

export function defineJsonBuilders(library: Library): void {
  for (const flavor of FLAVORS) defineBuilders(library, flavor);
  for (const call of ["array_to_json(anyarray [, bool])", "row_to_json(record [, bool])"]) {
    library.generic(
      `${call} -> json`,
      ({ args, context }) => (value, pretty) =>
        toJson(args[0]!, value, context, pretty ? ",\n " : ","),
      STABLE,
    );
  }
}
