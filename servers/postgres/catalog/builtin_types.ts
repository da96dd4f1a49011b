import { SqlError, unsupported } from "../sql_error.ts";
import { identity } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import { compareText, stringType } from "../types/text.ts";
import { lazy } from "./lazy.ts";
import { recordedTypes } from "./recorded.ts";

/** PostgreSQL's own functions and types have fixed OIDs below this one. */
export const FIRST_ASSIGNED_OID = 10_000;

/** It is kept as its text. */
export const aclitem: t.Type<string> = {
  ...stringType(identity("aclitem", [1033, 1034], "U", -1)),
  parse(text, context) {
    context.objectNames?.parse("aclitem", text);
    return text;
  },
  compare: compareText,
};

/** A type whose values only the server makes. They are kept as their text. */
function internalType(name: string, oid: number): t.Type<string> {
  return {
    ...stringType(identity(name, [oid, 0], "Z", -1)),
    parse(text, context) {
      if (context.readsStored) return text;
      throw new SqlError("0A000", `cannot accept a value of type ${name}`);
    },
    compare: compareText,
  };
}

export const pgNodeTree: t.Type<string> = internalType("pg_node_tree", 194);
/** The types of extended statistics. */
export const STATISTICS_TYPES: readonly t.Type<string>[] = [
  internalType("pg_ndistinct", 3361),
  internalType("pg_dependencies", 3402),
  internalType("pg_mcv_list", 5017),
];

/** The type of a catalog's `anyarray` column, whose elements are held as their text. */
export const catalogArray: t.Type = {
  ...t.arrayOf(t.text),
  ...identity(t.anyarray.name, [t.anyarray.oid, 0], "A", -1),
};

/** The types in which the GiST indexes of extensions keep their keys. They are only listed. */
const KEY_TYPES: t.Type[] = ([
  ["pg_trgm", "gtrgm", 16260, -1],
  ["hstore", "ghstore", 16262, -1],
  ["ltree", "ltree_gist", 16264, -1],
  ["intarray", "intbig_gkey", 16266, -1],
  ["btree_gist", "gbtreekey2", 16268, 2],
  ["btree_gist", "gbtreekey4", 16270, 4],
  ["btree_gist", "gbtreekey8", 16272, 8],
  ["btree_gist", "gbtreekey16", 16274, 16],
  ["btree_gist", "gbtreekey32", 16276, 32],
  ["btree_gist", "gbtreekey_var", 16278, -1],
] as const).map(([extension, name, oid, length]) => ({
  ...stringType(identity(name, [oid, oid + 1], "U", length)),
  extension,
  parse() {
    throw new SqlError("0A000", `cannot accept a value of type ${name}`);
  },
}));

export const systemTypes = lazy(() => {
  const scalars: t.Type[] = [
    ...t.BUILTIN_TYPES,
    aclitem,
    pgNodeTree,
    ...STATISTICS_TYPES,
    ...KEY_TYPES,
  ];
  const all = scalars.flatMap((type) => type.arrayOid ? [type, t.arrayOf(type)] : type);
  return {
    byOid: new Map(all.map((type) => [type.oid, type])),
    byName: new Map(scalars.map((type) => [type.name, type])),
  };
});

/** A type such as `internal`, which the catalogs name but which has no values here. */
export function listedType(oid: number, version: number): t.Type | undefined {
  const row = oid > 0 && oid < FIRST_ASSIGNED_OID && recordedTypes(version).get(oid);
  if (!row) return undefined;
  return {
    ...stringType(identity(row.name, [oid, 0], row.category, row.len, row.sqlName)),
    parse() {
      if (row.category !== "P") throw unsupported(`type "${row.name}"`);
      throw new SqlError("0A000", `cannot accept a value of type ${row.name}`);
    },
  };
}

export function listedTypeNamed(name: string, version: number): t.Type | undefined {
  const row = [...recordedTypes(version).values()].find((row) => row.name === name);
  return row && listedType(row.oid, version);
}
