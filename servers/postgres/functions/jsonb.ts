/** The operators and casts that only `jsonb` has (PostgreSQL 15, table 9.46). */
import { checkShape } from "../types/array_literal.ts";
import { invalidParameter, raise } from "../types/errors.ts";
import {
  compareJsonb,
  formatJsonb,
  isContainer,
  type Jsonb,
  jsonbObject,
  kindOf,
  parseJsonb,
} from "../types/json.ts";
import * as t from "../types/mod.ts";
import { flatTexts } from "./jsonb_edit.ts";
import { type Library, NULLABLE } from "./library.ts";

const asArray = (value: Jsonb) => Array.isArray(value) ? value : [value];

function includes(whole: Jsonb | undefined, part: Jsonb): boolean {
  if (part instanceof Map) {
    return whole instanceof Map &&
      [...part].every(([key, value]) => includes(whole.get(key), value));
  }
  if (!Array.isArray(part)) return whole !== undefined && compareJsonb(whole, part) === 0;
  return Array.isArray(whole) &&
    part.every((sought) => whole.some((item) => includes(item, sought)));
}

/** Only at the top level does an array contain a bare scalar. */
function contains(whole: Jsonb, part: Jsonb): boolean {
  return includes(whole, Array.isArray(whole) && !isContainer(part) ? [part] : part);
}

function exists(value: Jsonb, key: t.Value): boolean {
  return value instanceof Map ? value.has(key as string) : asArray(value).includes(key as string);
}

function concatenate(a: Jsonb, b: Jsonb): Jsonb {
  if (a instanceof Map && b instanceof Map) return jsonbObject([...a, ...b]);
  checkShape([asArray(a).length + asArray(b).length]);
  return asArray(a).concat(asArray(b));
}

function withoutKeys(value: Jsonb, keys: readonly t.Value[]): Jsonb {
  if (!isContainer(value)) throw invalidParameter("cannot delete from scalar");
  const unwanted = new Set(keys);
  return value instanceof Map
    ? new Map([...value].filter(([key]) => !unwanted.has(key)))
    : value.filter((item) => !unwanted.has(item));
}

function withoutIndex(value: Jsonb, index: number): Jsonb {
  if (Array.isArray(value)) return index < -value.length ? value : value.toSpliced(index, 1);
  throw invalidParameter(
    `cannot delete from ${value instanceof Map ? "object using integer index" : "scalar"}`,
  );
}

export function defineJsonbFunctions(library: Library): void {
  library.scalar("jsonb @> jsonb as jsonb_contains -> bool", contains);
  library.scalar(
    "jsonb <@ jsonb as jsonb_contained -> bool",
    (part, whole) => contains(whole, part),
  );
  library.scalar("jsonb ? text as jsonb_exists -> bool", exists);
  library.scalar(
    "jsonb ?| text[] as jsonb_exists_any -> bool",
    (value, keys: t.SqlArray) => keys.values.some((key) => exists(value, key)),
  );
  library.scalar(
    "jsonb ?& text[] as jsonb_exists_all -> bool",
    (value, keys: t.SqlArray) => keys.values.every((key) => key === null || exists(value, key)),
  );
  library.scalar("jsonb || jsonb as jsonb_concat -> jsonb", concatenate);
  library.scalar(
    "jsonb - text as jsonb_delete -> jsonb",
    (value, key) => withoutKeys(value, [key]),
  );
  library.scalar("jsonb - text[] -> jsonb", (value, keys) => withoutKeys(value, flatTexts(keys)));
  library.scalar(
    "jsonb_delete(from_json jsonb, ...path_elems text) -> jsonb",
    (value, ...keys) => value === null ? null : withoutKeys(value, keys),
    NULLABLE,
  );
  library.scalar("jsonb - int4 as jsonb_delete -> jsonb", withoutIndex);
  library.scalar("jsonb_pretty(jsonb) -> text", (value) => formatJsonb(value, "pretty"));
  library.cast("json -> jsonb", "assignment", parseJsonb);
  library.cast("jsonb -> json", "assignment", (value) => formatJsonb(value));
  for (const target of [t.bool, t.numeric, t.int2, t.int4, t.int8, t.float4, t.float8]) {
    const narrow = library.registry.findCast(t.numeric, target)?.convert ?? ((value) => value);
    const convert = (value: Jsonb, context: t.CallContext) => {
      const kind = kindOf(value).replace("number", "numeric");
      if (kind === "null" && context.version >= 18) return null;
      return kind === (target === t.bool ? "boolean" : "numeric")
        ? narrow(value, context)
        : raise(invalidParameter(`cannot cast jsonb ${kind} to type ${target.sqlName}`));
    };
    library.registry.addCast({ source: t.jsonb, target, context: "explicit", convert });
  }
}
