/** The functions of the extension `hstore` (PostgreSQL 15, appendix F.18). */
import { SqlError } from "../../sql_error.ts";
import { type Hstore, hstoreOf, nullKey, type Pair } from "../../types/hstore.ts";
import { baseOf } from "../../types/identity.ts";
import { parseJsonb } from "../../types/json.ts";
import { parseField } from "../../types/row.ts";
import { text } from "../../types/text.ts";
import { type CallContext, type Field, SqlArray, SqlRow, type Type } from "../../types/type.ts";
import { subscriptError } from "../array_subscripts.ts";
import { Library, NULLABLE } from "../library.ts";

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
export const PAIR_FIELDS: readonly Field[] = ["key", "value"].map((name) => ({
  name,
  type: text,
  typmod: -1,
}));

function keysOf({ values }: SqlArray): string[] {
  return values.filter((key) => key !== null) as string[];
}

function pairOf(key: unknown, value: unknown): Pair {
  if (key === null) throw nullKey();
  return [key as string, value as string | null];
}

function fromFlatArray({ values, lengths }: SqlArray): Hstore {
  if (lengths.length > 2) throw subscriptError("wrong number of array subscripts");
  if (lengths.length === 2 && lengths[1] !== 2) throw subscriptError("array must have two columns");
  if (values.length % 2 !== 0) throw subscriptError("array must have even number of elements");
  return hstoreOf(values.flatMap((key, at) => at % 2 ? [] : [pairOf(key, values[at + 1])]));
}

function fromArrays(keys: SqlArray | null, values: SqlArray | null): Hstore | null {
  if (keys === null) return null;
  if (keys.lengths.length > 1 || (values?.lengths.length ?? 0) > 1) {
    throw subscriptError("wrong number of array subscripts");
  }
  const bounds = (array: SqlArray) => [array.lengths, array.lowerBounds].join();
  if (values && bounds(values) !== bounds(keys)) {
    throw subscriptError("arrays must have same bounds");
  }
  return hstoreOf(keys.values.map((key, at) => pairOf(key, values?.values[at] ?? null)));
}

function fromRow(type: Type, row: SqlRow | null, context: CallContext): Hstore {
  return hstoreOf((row?.fields ?? baseOf(type).fields ?? []).map((field, at) => {
    const value = row?.values[at] ?? null;
    return [field.name, value === null ? null : field.type.format(value, context)];
  }));
}

function populate(
  type: Type,
  row: SqlRow | null,
  pairs: Hstore | null,
  context: CallContext,
): SqlRow | null {
  const fields = row instanceof SqlRow ? row.fields : baseOf(type).fields;
  if (!fields) throw new SqlError("42804", "first argument must be a rowtype");
  if (pairs === null) return row;
  return new SqlRow(
    fields,
    fields.map((field, at) => {
      const text = pairs.get(field.name);
      if (text === undefined) return row?.values[at] ?? null;
      const value = text === null ? null : parseField(field, text, context);
      if (field.type.base) context.checkDomain?.(field.type, value);
      return value;
    }),
  );
}

function without(value: Hstore, isRemoved: (pair: Pair) => boolean): Hstore {
  return new Map([...value].filter((pair) => !isRemoved(pair)));
}

function contains(outer: Hstore, inner: Hstore): boolean {
  return [...inner].every(([key, value]) => outer.get(key) === value);
}

/** The text as JSON. A loose conversion gives numbers and booleans their own types. */
export function hstoreToJson(value: Hstore, isLoose = false): string {
  const member = (text: string | null) => {
    if (isLoose && (text === "t" || text === "f")) return String(text === "t");
    return isLoose && text !== null && JSON_NUMBER.test(text) ? text : JSON.stringify(text);
  };
  return `{${
    Array.from(value, ([key, text]) => `${JSON.stringify(key)}: ${member(text)}`).join(", ")
  }}`;
}

/** The value after `value[key] := text`. */
export function hstoreAssign(
  value: Hstore | null,
  key: string | null,
  text: string | null,
): Hstore {
  if (key === null) throw new SqlError("22004", "hstore subscript in assignment must not be null");
  return hstoreOf([[key, text], ...value ?? []]);
}

function defineConversions(library: Library): void {
  library.scalar(
    "hstore|tconvert(text, text) -> hstore",
    (key, value) => key === null ? null : hstoreOf([[key, value]]),
    NULLABLE,
  );
  library.scalar("hstore(text[]) -> hstore", fromFlatArray);
  library.scalar("hstore(text[], text[]) -> hstore", fromArrays, NULLABLE);
  library.generic(
    "hstore(record) -> hstore",
    ({ args, context }) => (row) => fromRow(args[0]!, row, context),
    NULLABLE,
  );
  library.generic(
    "anyelement #= hstore as populate_record -> anyelement",
    ({ result, context }) => (row, pairs) => populate(result, row, pairs, context),
    NULLABLE,
  );
  for (const suffix of ["", "_loose"]) {
    const json = (value: Hstore) => hstoreToJson(value, suffix !== "");
    library.scalar(`hstore_to_json${suffix}(hstore) -> json`, json);
    library.scalar(`hstore_to_jsonb${suffix}(hstore) -> jsonb`, (value) => parseJsonb(json(value)));
  }
  library.cast("text[] -> hstore", "explicit", fromFlatArray);
  library.cast("hstore -> json", "explicit", (value) => hstoreToJson(value), "hstore_to_json");
  library.cast(
    "hstore -> jsonb",
    "explicit",
    (value) => parseJsonb(hstoreToJson(value)),
    "hstore_to_jsonb",
  );
  library.scalar(
    "%% hstore as hstore_to_array -> text[]",
    (value) => new SqlArray([...value].flat()),
  );
  library.scalar(
    "%# hstore as hstore_to_matrix -> text[]",
    (value) => new SqlArray([...value].flat(), value.size > 0 ? [value.size, 2] : []),
  );
  library.scalar("akeys(hstore) -> text[]", (value) => new SqlArray([...value.keys()]));
  library.scalar("avals(hstore) -> text[]", (value) => new SqlArray([...value.values()]));
  library.set("skeys(hstore) -> text", () => (value) => value.keys());
  library.set("svals(hstore) -> text", () => (value) => value.values());
  library.set(
    "each(hs hstore) -> (key text, value text)",
    () => (value: Hstore) => Array.from(value, (pair) => new SqlRow(PAIR_FIELDS, pair)),
  );
}

export function defineHstore({ registry }: Library): void {
  const library = new Library(registry, "hstore");
  defineConversions(library);
  library.scalar("hstore -> text as fetchval -> text", (value, key) => value.get(key) ?? null);
  library.scalar(
    "hstore -> text[] as slice_array -> text[]",
    (value, { values, lengths, lowerBounds }: SqlArray) =>
      new SqlArray(values.map((key) => value.get(key) ?? null), lengths, lowerBounds),
  );
  library.scalar("hstore || hstore as hs_concat -> hstore", (a, b) => hstoreOf([...b, ...a]));
  library.scalar("hstore ? text as exist|isexists -> bool", (value, key) => value.has(key));
  library.scalar(
    "hstore ?| text[] as exists_any -> bool",
    (value, keys) => keysOf(keys).some((key) => value.has(key)),
  );
  library.scalar(
    "hstore ?& text[] as exists_all -> bool",
    (value, keys) => keysOf(keys).every((key) => value.has(key)),
  );
  library.scalar(
    "defined|isdefined(hstore, text) -> bool",
    (value, key) => typeof value.get(key) === "string",
  );
  library.scalar("hstore @> hstore as hs_contains -> bool", contains);
  library.scalar("hstore <@ hstore as hs_contained -> bool", (a, b) => contains(b, a));
  library.scalar(
    "hstore - text as delete -> hstore",
    (value, gone) => without(value, ([key]) => key === gone),
  );
  library.scalar(
    "hstore - hstore as delete -> hstore",
    (value, gone) => without(value, ([key, text]) => gone.get(key) === text),
  );
  for (
    const [signature, isKept] of [["hstore - text[] as delete", false], [
      "slice(hstore, text[])",
      true,
    ]]
  ) {
    library.scalar(`${signature} -> hstore`, (value, { values }) => {
      const listed = new Set(values);
      return without(value, ([key]) => listed.has(key) !== isKept);
    });
  }
}
