// The OIDs of built-in functions, and the functions that read and write types.
import { systemTypes } from "../catalog/builtin_types.ts";
import { hashBytes64 } from "../functions/hash.ts";
import type { Signature } from "../functions/mod.ts";
import { encodeUtf8 } from "../types/binary.ts";
import * as t from "../types/mod.ts";
import type { SystemRow } from "./system_table.ts";

const FIRST_BUILTIN_OID = 2 ** 31;

/** Built-in functions and operators are not stored. Their OIDs derive from their names, and so never change. */
export function oidOfName(text: string): number {
  return FIRST_BUILTIN_OID + Number(BigInt.asUintN(31, hashBytes64(encodeUtf8(text), 0n)));
}

/** The input function by which tools recognize array types. */
const ARRAY_IN = 750;

/** The types whose functions are named like `int4in` rather than `date_in`. */
const UNSEPARATED =
  /^(?:bool|bytea|(?:bp|var)?char|name|int[248]|int2vector|oid(?:vector)?|reg\w+|(?:ci)?text|[txc]id8?|float[48]|unknown|tsvector|tsquery|aclitem)$/;
const STEMS: Record<string, string> = {
  money: "cash_",
  polygon: "poly_",
  earth: "cube_",
  refcursor: "text",
};
const GENERIC_STEMS = ["array_", "domain_", "enum_", "record_", "range_", "multirange_"];

function ownStem({ name }: t.Type): string {
  return STEMS[name] ?? (UNSEPARATED.test(name) ? name : `${name}_`);
}

/** The functions that read and write types, which cannot be called. Each has the OID of its name alone. */
export function ioFunctions(): (Signature & { oid: number })[] {
  const own = [...systemTypes().byOid.values()].filter((type) =>
    !type.element || UNSEPARATED.test(type.name)
  );
  const stems = new Map<string, t.Type>([
    ...own.map((type) => [ownStem(type), type] as const).reverse(),
    ...GENERIC_STEMS.map((stem) => [stem, stem === "array_" ? t.anyarray : t.any] as const),
  ]);
  return [...stems].flatMap(([stem, type]) => {
    const input = GENERIC_STEMS.includes(stem) ? [t.oid, t.int4] : [];
    const forms: [string, t.Type[], t.Type][] = [
      ["in", [t.cstring, ...input], type],
      ["out", [type], t.cstring],
      ["recv", [t.bytea, ...input], type],
      ["send", [type], t.bytea],
    ];
    return forms.map(([suffix, args, result]) => {
      const name = stem + suffix, { extension } = type;
      const oid = name === "array_in" ? ARRAY_IN : oidOfName(name);
      return { oid, name, args, result, ...extension && { extension } };
    });
  });
}

function stemOf(type: t.Type, isMultirange: (type: t.Type) => boolean): string {
  if (type.base) return stemOf(type.base, isMultirange);
  if (type.element && !UNSEPARATED.test(type.name) && type.category !== "P") return "array_";
  if (type.fields) return "record_";
  if (type.labels) return "enum_";
  if (type.category === "R") return isMultirange(type) ? "multirange_" : "range_";
  return ownStem(type);
}

/** The columns of `pg_type` by which drivers choose their codecs. */
export function ioColumns(type: t.Type, isMultirange: (type: t.Type) => boolean): SystemRow {
  const writer = stemOf(type, isMultirange);
  const reader = type.base ? "domain_" : writer;
  return {
    input: reader === "array_" ? ARRAY_IN : oidOfName(`${reader}in`),
    output: oidOfName(`${writer}out`),
    receive: type.receive && oidOfName(`${reader}recv`),
    send: type.send && oidOfName(`${writer}send`),
  };
}
