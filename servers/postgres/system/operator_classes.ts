// The catalogs of operator classes and families.
import { BOOTSTRAP_ROLE } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { mentioning } from "../catalog/mentions.ts";
import { type CatalogObject, PG_CATALOG } from "../catalog/objects.ts";
import type { Index } from "../catalog/objects.ts";
import { recorded } from "../catalog/recorded.ts";
import { derivedClassOid, FIRST_DERIVED_CLASS, indexClasses, keyClass } from "./builtin_classes.ts";
import { addressOf, memberOid, named } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { amongBuiltins, type SystemRow, type SystemTable } from "./system_table.ts";
import { currentOid } from "../catalog/derived_oids.ts";
import { INDEX_METHODS } from "../commands/key_classes.ts";
import { extensionClasses } from "../catalog/extension_classes.ts";

const MEMBER_CATALOGS = { operator: 2602, function: 2603 };
const BUILT_IN = { namespace: PG_CATALOG, owner: BOOTSTRAP_ROLE };

/** The classes of extensions, and stand-ins for any others that indexes and range types use. */
function derivedClasses(backend: SystemContext): SystemRow[] {
  const { catalog } = backend;
  const used = [
    ...mentioning<Index>(catalog, "unusual index").flatMap((index) =>
      indexClasses(backend, index).map((one, i) => ({
        ...one,
        method: INDEX_METHODS.get(index.method),
        default: index.keys[i]!.operatorClass === undefined,
      }))
    ),
    ...catalog.ranges.map(({ subtype }) => ({
      ...keyClass(backend, "btree", catalog.type(subtype)),
      method: INDEX_METHODS.get("btree"),
      default: true,
    })),
  ].filter(({ oid }) => oid >= FIRST_DERIVED_CLASS);
  const added = extensionClasses(catalog).map((entry) => ({
    oid: derivedClassOid(entry),
    name: entry.name,
    namespace: catalog.schemaOf(entry)!,
    method: INDEX_METHODS.get(entry.method),
    intype: entry.type,
    default: entry.isDefault,
  }));
  return [
    ...new Map([...used, ...added].map((row) => [row.oid, { ...BUILT_IN, ...row }])).values(),
  ];
}

function classRows(backend: CatalogContext): SystemRow[] {
  return backend.catalog.ofKind("operator class").map((one) => ({
    ...named(backend, one),
    method: INDEX_METHODS.get(one.method),
    family: one.family,
    intype: one.type,
    default: one.isDefault,
    keytype: one.storage,
  }));
}

/** The rows of `pg_depend` by which dumps find the members of a class. */
export function classDependencies({ catalog }: CatalogContext, one: CatalogObject): SystemRow[] {
  if (one.kind !== "operator class") return [];
  const [refclassid, refobjid] = addressOf(catalog, one);
  return one.members.map(({ kind }, i) => ({
    classid: MEMBER_CATALOGS[kind],
    objid: memberOid(one.oid, i),
    refclassid,
    refobjid,
    deptype: "i",
  }));
}

function memberRows({ catalog }: CatalogContext, wanted: "operator" | "function"): SystemRow[] {
  return catalog.ofKind("operator class").flatMap(({ oid, family, type, method, members }) =>
    members.flatMap((member, i) =>
      member.kind !== wanted ? [] : {
        oid: memberOid(oid, i),
        family,
        lefttype: type,
        righttype: type,
        method: INDEX_METHODS.get(method),
        purpose: "s",
        ...wanted === "operator"
          ? { strategy: member.number, opr: currentOid("regoper", member.oid) }
          : { num: member.number, "": currentOid("regproc", member.oid) },
      }
    )
  );
}

export const OPERATOR_CLASSES: SystemTable = {
  oid: 2616,
  prefix: "opc",
  columns: {
    oid: "oid",
    method: "oid",
    name: "name",
    namespace: "oid",
    owner: "oid",
    family: "oid",
    intype: "oid",
    default: "bool",
    keytype: "oid",
  },
  cachedBy: "definitions",
  hasFixedBuiltins: true,
  builtinRows: ({ version }) =>
    recorded("classes", version).map((row) => ({ ...row, ...BUILT_IN })),
  rows: (backend) => derivedClasses(backend).concat(classRows(backend)),
};

export const CLASS_CATALOGS: Record<string, SystemTable> = {
  pg_amop: {
    oid: MEMBER_CATALOGS.operator,
    prefix: "amop",
    columns: {
      oid: "oid",
      family: "oid",
      lefttype: "oid",
      righttype: "oid",
      strategy: "int2",
      purpose: "char",
      opr: "oid",
      method: "oid",
      sortfamily: "oid",
    },
    keys: { amopfamily: amongBuiltins, amopopr: amongBuiltins },
    hasFixedBuiltins: true,
    builtinRows: ({ version }) => [...recorded("familyOperators", version)],
    rows: (backend) => memberRows(backend, "operator"),
  },
  pg_amproc: {
    oid: MEMBER_CATALOGS.function,
    prefix: "amproc",
    // The last column's name is the prefix alone.
    // The name of the last is the bare prefix.
    columns: {
      oid: "oid",
      family: "oid",
      lefttype: "oid",
      righttype: "oid",
      num: "int2",
      "": "regproc",
    },
    keys: { amprocfamily: amongBuiltins },
    hasFixedBuiltins: true,
    builtinRows: ({ version }) =>
      recorded("familyFunctions", version).map((row) => ({ ...row, "": row.routine })),
    rows: (backend) => memberRows(backend, "function"),
  },
  pg_opfamily: {
    oid: 2753,
    prefix: "opf",
    columns: { oid: "oid", method: "oid", name: "name", namespace: "oid", owner: "oid" },
    builtinRows: ({ version }) =>
      recorded("families", version).map((row) => ({ ...row, ...BUILT_IN })),
    rows: (backend) =>
      backend.catalog.ofKind("operator family").map((one) => ({
        ...named(backend, one),
        method: INDEX_METHODS.get(one.method),
      })),
  },
};
