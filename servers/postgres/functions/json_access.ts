/** Taking `json` and `jsonb` apart (PostgreSQL 15, tables 9.45 and 9.48). */
import { invalidParameter } from "../types/errors.ts";
import { JsonParser } from "../types/json_parser.ts";
import { type SqlArray, SqlRow, text, type Value } from "../types/mod.ts";
import { BINARY, FLAVORS, followPath, type JsonFlavor } from "./json_flavor.ts";
import type { Library } from "./library.ts";

/** Requires a kind of container; `message` is told whether the value is the other kind. */
function expect(
  flavor: JsonFlavor,
  value: Value,
  kind: "array" | "object",
  message: (isContainer: boolean) => string,
): Value {
  const actual = flavor.kind(value);
  if (actual === kind) return value;
  throw invalidParameter(message(actual === "array" || actual === "object"));
}

function stripNulls(source: string, inArrays = false): string {
  return new JsonParser<string>(source, {
    string: (value) => JSON.stringify(value),
    literal: (literal) => literal,
    array: (items) => `[${items.filter((item) => !inArrays || item !== "null")}]`,
    object: (entries) =>
      `{${
        entries.flatMap(([key, value]) => value === "null" ? [] : `${JSON.stringify(key)}:${value}`)
      }}`,
  }).parse();
}

/** Defines the functions that give JSON, or their twins that give text. */
function defineExtraction(library: Library, flavor: JsonFlavor, asText: boolean): void {
  const type = flavor.type.name;
  const [result, suffix, arrow] = asText ? [text, "_text", ">>"] : [flavor.type, "", ">"];
  const finish = (value: Value = null) => asText && value !== null ? flavor.text(value) : value;
  const get = (value: Value, key: string | number) => finish(flavor.get(value, key));
  library.scalar(`${type} -${arrow} text as ${type}_object_field${suffix} -> ${result.name}`, get);
  library.scalar(`${type} -${arrow} int4 as ${type}_array_element${suffix} -> ${result.name}`, get);
  library.scalar(
    `${type} #${arrow} text[] -> ${result.name}`,
    (value, path: SqlArray) => finish(followPath(flavor, value, path.values)),
  );
  library.scalar(
    `${type}_extract_path${suffix}(${type}, ...text) -> ${result.name}`,
    (value, ...path) => finish(followPath(flavor, value, path)),
  );

  const elements = `${type}_array_elements${suffix}`;
  const notArray = (isObject: boolean) =>
    flavor === BINARY
      ? `cannot extract elements from ${isObject ? "an object" : "a scalar"}`
      : `cannot call ${elements} on a ${isObject ? "non-array" : "scalar"}`;
  library.set(
    `${elements}(${type}) -> (value ${result.name})`,
    () => (value) => flavor.items(expect(flavor, value, "array", notArray)).map(finish),
  );

  const each = `${type}_each${suffix}`;
  const fields = [{ name: "key", type: text, typmod: -1 }, {
    name: "value",
    type: result,
    typmod: -1,
  }];
  const notObject = (isArray: boolean) =>
    flavor === BINARY
      ? `cannot call ${each} on a non-object`
      : `cannot deconstruct ${isArray ? "an array as an object" : "a scalar"}`;
  library.set(
    `${each}(${type}) -> (key text, value ${result.name})`,
    () => (value) =>
      Array.from(
        flavor.entries(expect(flavor, value, "object", notObject)),
        ([key, member]) => new SqlRow(fields, [key, finish(member)]),
      ),
  );
}

export function entriesFor(
  caller: string,
  flavor: JsonFlavor,
  value: Value,
): Iterable<[string, Value]> {
  return flavor.entries(
    expect(
      flavor,
      value,
      "object",
      (isArray) => `cannot call ${caller} on ${isArray ? "an array" : "a scalar"}`,
    ),
  );
}

export function defineJsonAccess(library: Library): void {
  const noLength = (isObject: boolean) =>
    `cannot get array length of a ${isObject ? "non-array" : "scalar"}`;
  for (const flavor of FLAVORS) {
    const type = flavor.type.name;
    defineExtraction(library, flavor, false);
    defineExtraction(library, flavor, true);
    library.scalar(`${type}_typeof(${type}) -> text`, flavor.kind);
    library.scalar(
      `${type}_array_length(${type}) -> int4`,
      (value) => flavor.items(expect(flavor, value, "array", noLength)).length,
    );
    library.set(
      `${type}_object_keys(${type}) -> text`,
      () => (value) => Array.from(entriesFor(`${type}_object_keys`, flavor, value), ([key]) => key),
    );
    library.scalar(
      `${type}_strip_nulls(${type}) -> ${type}`,
      (value) => flavor.fromSource(stripNulls(flavor.toSource(value))),
    );
    library.since(18).scalar(
      `${type}_strip_nulls(target ${type}, strip_in_arrays bool) -> ${type}`,
      (value, inArrays) => flavor.fromSource(stripNulls(flavor.toSource(value), inArrays)),
    );
  }
}
