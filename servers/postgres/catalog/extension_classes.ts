// The operator classes of the built-in extensions. They are hints.
import type { Type } from "../types/mod.ts";
import { systemTypes } from "./builtin_types.ts";
import type { Catalog } from "./catalog.ts";
import { lazy } from "./lazy.ts";
import type { CatalogObject, IndexKey } from "./objects.ts";

export interface ExtensionClass {
  extension: string;
  method: string;
  name: string;
  /** The OID of the type that it takes. */
  type: number;
  isDefault: boolean;
  /** The first version of PostgreSQL that has it, if that is later than 15. */
  since?: number;
}

// deno-fmt-ignore
const SCALAR_TYPES = [
  "int2", "int4", "int8", "float4", "float8", "numeric", "money", "oid", "bool", "anyenum", "uuid",
  "timestamp", "timestamptz", "time", "timetz", "date", "interval", "text", "bpchar", "bytea",
  "bit", "varbit", "macaddr", "macaddr8", "inet", "cidr",
];
const ISN_TYPES = ["ean13", "isbn", "isbn13", "ismn", "ismn13", "issn", "issn13", "upc"];
const VECTOR_TYPES = ["vector", "halfvec", "sparsevec"];
/** The types that the names of `btree_gist` spell differently. */
const GIST_STEMS: Record<string, string> = { money: "cash", varbit: "vbit", anyenum: "enum" };

function typeNamed(name: string): Type {
  return systemTypes().byName.get(name)!;
}

/** The default class of a type. */
function usual(
  extension: string,
  method: string,
  type: string,
  name = `${type}_ops`,
): ExtensionClass {
  return { extension, method, name, type: typeNamed(type).oid, isDefault: true };
}

/** A class that an index must name. */
function optional(extension: string, method: string, type: string, name: string): ExtensionClass {
  return { ...usual(extension, method, type, name), isDefault: false };
}

function forArrays(ofElements: ExtensionClass): ExtensionClass {
  return { ...ofElements, type: systemTypes().byOid.get(ofElements.type)!.arrayOid };
}

function byDistance(method: string, type: string, distances: string[]): ExtensionClass[] {
  return distances.map((distance) => optional("vector", method, type, `${type}_${distance}_ops`));
}

const allClasses = lazy((): ExtensionClass[] => [
  usual("bloom", "bloom", "int4"),
  usual("bloom", "bloom", "text"),
  ...[...SCALAR_TYPES, "varchar", "char", "name"].map((type) =>
    usual("btree_gin", "gin", type, type === "anyenum" ? "enum_ops" : undefined)
  ),
  ...SCALAR_TYPES.map((type) =>
    usual("btree_gist", "gist", type, `gist_${GIST_STEMS[type] ?? type}_ops`)
  ),
  usual("citext", "btree", "citext"),
  usual("citext", "hash", "citext"),
  optional("citext", "btree", "citext", "citext_pattern_ops"),
  usual("cube", "btree", "cube"),
  usual("cube", "gist", "cube", "gist_cube_ops"),
  ...["btree", "hash", "gin", "gist"].map((method) =>
    usual("hstore", method, "hstore", `${method}_hstore_ops`)
  ),
  forArrays(usual("intarray", "gist", "int4", "gist__int_ops")),
  forArrays(optional("intarray", "gist", "int4", "gist__intbig_ops")),
  forArrays(optional("intarray", "gin", "int4", "gin__int_ops")),
  ...ISN_TYPES.flatMap((type) => [usual("isn", "btree", type), usual("isn", "hash", type)]),
  usual("ltree", "btree", "ltree"),
  { ...usual("ltree", "hash", "ltree", "hash_ltree_ops"), since: 17 },
  usual("ltree", "gist", "ltree", "gist_ltree_ops"),
  forArrays(usual("ltree", "gist", "ltree", "gist__ltree_ops")),
  optional("pg_trgm", "gin", "text", "gin_trgm_ops"),
  optional("pg_trgm", "gist", "text", "gist_trgm_ops"),
  ...VECTOR_TYPES.map((type) => usual("vector", "btree", type)),
  ...VECTOR_TYPES.flatMap((type) => byDistance("hnsw", type, ["l2", "ip", "cosine", "l1"])),
  ...byDistance("hnsw", "bit", ["hamming", "jaccard"]),
  usual("vector", "ivfflat", "vector", "vector_l2_ops"),
  ...byDistance("ivfflat", "vector", ["ip", "cosine"]),
  ...byDistance("ivfflat", "halfvec", ["l2", "ip", "cosine"]),
  ...byDistance("ivfflat", "bit", ["hamming"]),
]);

/** The classes of the installed extensions. */
export function extensionClasses(catalog: Catalog): ExtensionClass[] {
  const installed = catalog.ofKind("extension").map(({ name }) => name);
  return allClasses().filter(({ extension, since = 0 }) =>
    installed.includes(extension) && since <= catalog.builtins.version
  );
}

/** Finds a class, whether or not its extension is installed. */
export function extensionClass(method: string, name: string): ExtensionClass | undefined {
  return allClasses().find((entry) => entry.name === name && entry.method === method);
}

/** The user's class that a key names, or the extension that has it. Nothing stands for PostgreSQL's own. */
export function classOwner(
  catalog: Catalog,
  method: string,
  { operatorClass, classOwner }: IndexKey,
): CatalogObject | undefined {
  if (operatorClass === undefined) return undefined;
  if (classOwner !== undefined) return catalog.find(classOwner);
  return catalog.named(operatorClass).find(({ kind }) => kind === "operator class") ??
    catalog.extension(extensionClass(method, operatorClass)?.extension);
}
