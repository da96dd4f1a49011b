// Finds what the system catalogs list although it is not a stored object: a built-in object, or a part of a user's.
// The search reads the catalogs' own rows, so that a statement finds all that they list.
import { SYSTEM_COLUMNS } from "../../analyzer/system_columns.ts";
import { describeObject } from "../../catalog/dependencies.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  isOfKind,
  isType,
  PUBLIC,
  type Table,
} from "../../catalog/objects.ts";
import { findObject } from "../../commands/catalog_changes.ts";
import type { Builtin } from "../../commands/context.ts";
import { SqlError } from "../../sql_error.ts";
import { nameText } from "../../syntax/ast.ts";
import { quoteIdentifier } from "../../syntax/quote.ts";
import type { ObjectKind, ObjectReference } from "../../syntax/statement_ast.ts";
import type { Value } from "../../types/mod.ts";
import { addressOf, memberOwners, PG_CLASS, PG_TYPE } from "../catalog_rows.ts";
import type { SystemContext } from "../context.ts";
import { extensionClass } from "../../catalog/extension_classes.ts";

/** A catalog, and the prefix of its columns `name`, `namespace` and `method`. */
type NamedList = [catalog: string, prefix: string];
const NAMED_LISTS: Partial<Record<ObjectKind, NamedList>> = {
  "access method": ["pg_am", "am"],
  collation: ["pg_collation", "coll"],
  conversion: ["pg_conversion", "con"],
  language: ["pg_language", "lan"],
  "operator class": ["pg_opclass", "opc"],
  "operator family": ["pg_opfamily", "opf"],
  tablespace: ["pg_tablespace", "spc"],
  "text search parser": ["pg_ts_parser", "prs"],
  "text search template": ["pg_ts_template", "tmpl"],
};

type PartList = [catalog: string, tableColumn: string, nameColumn: string];
const PART_LISTS: Partial<Record<ObjectKind, PartList>> = {
  constraint: ["pg_constraint", "conrelid", "conname"],
  rule: ["pg_rewrite", "ev_class", "rulename"],
  trigger: ["pg_trigger", "tgrelid", "tgname"],
};

/** The kinds of which some objects are built in, but are found as those of users are. */
const PARTLY_BUILT_IN: ObjectKind[] = [
  "table",
  "view",
  "function",
  "routine",
  "schema",
  "extension",
  "text search configuration",
  "text search dictionary",
];
const ONLY_BUILT_IN: ObjectKind[] = [
  "access method",
  "language",
  "tablespace",
  "text search parser",
  "text search template",
];

function systemTable({ catalog }: SystemContext, name: string): Table {
  return catalog.builtins.byName.get(name)![0] as Table;
}

/** The rows of a catalog that have a value in a column. */
function rowsWith(
  backend: SystemContext,
  catalogName: string,
  column: string,
  value: Value,
): Record<string, Value>[] {
  const table = systemTable(backend, catalogName);
  const names = table.columns.map(({ name }) => name);
  const index = names.indexOf(column);
  const relation = backend.systemRows(table)!;

  const { keys = {} } = backend.catalog.builtins.definitions.get(table.oid)!;
  const rows = column in keys ? relation.find(index, [value], []) : relation.all([]);
  return rows.filter((row) => row[index] === value).map((row) =>
    Object.fromEntries(names.map((name, i) => [name, row[i]!]))
  );
}

function isStored({ oid }: CatalogObject): boolean {
  return oid >= FIRST_USER_OID || oid === PUBLIC;
}

/** A row that stands for an object, or for a part of it. */
function rowOf(
  { names }: SystemContext,
  whole: CatalogObject,
  listedIn: number,
  oid: number,
): Builtin {
  return {
    oid,
    listedIn,
    name: whole.name,
    description: describeObject(names, whole),
    extension: undefined,
    privilegeKeys: [],
    ...isStored(whole) && { partOf: whole },
  };
}

/** A built-in object that has only a name, and perhaps a schema and an access method. */
export function findNamedRow(
  backend: SystemContext,
  { kind, name, method }: ObjectReference,
): Builtin | undefined {
  const { names, catalog } = backend;
  const [list, prefix] = NAMED_LISTS[kind]!;
  const methodOid = method && rowsWith(backend, "pg_am", "amname", method)[0]?.oid;
  const rows = rowsWith(backend, list, `${prefix}name`, name.name).filter((row) =>
    row[`${prefix}method`] === methodOid
  );

  // A row without a schema matches the `undefined` at the end.
  const path = name.schema === undefined
    ? [...names.path, undefined]
    : [names.findSchema(name.schema) ?? 0];
  const [found] = path.flatMap((schema) =>
    rows.filter((row) => row[`${prefix}namespace`] === schema)
  );
  if (!found || catalog.find(found.oid as number)?.kind === kind) return undefined;

  return {
    oid: found.oid as number,
    listedIn: systemTable(backend, list).oid,
    name: name.name,
    description: `${kind} ${quoteIdentifier(name.name)}${
      method ? ` for access method ${method}` : ""
    }`,
    extension: method && extensionClass(method, name.name)?.extension,
    privilegeKeys: [],
  };
}

/** A constraint, a rule or a trigger that is implied by something else, such as the rule of a view. */
function findPartRow(
  backend: SystemContext,
  { kind, name, table, ofDomain }: ObjectReference,
): Builtin | undefined {
  const { catalog } = backend;
  const parent = findObject(backend, {
    kind: ofDomain ? "domain" : "table",
    name: { ...table!, pos: undefined },
  });
  const isNamed = (part: CatalogObject) => part.kind === kind && part.name === name.name;
  if (isStored(parent) && catalog.allChildren(parent.oid).some(isNamed)) return undefined;

  const [list, tableColumn, nameColumn] = PART_LISTS[kind]!;
  const found = rowsWith(backend, list, ofDomain ? "contypid" : tableColumn, parent.oid).find((
    row,
  ) => row[nameColumn] === name.name);
  if (!found) return undefined;

  const oid = found.oid as number;
  const key = kind === "trigger" &&
    memberOwners(catalog, oid).find((owner) => owner.kind === "constraint");
  return rowOf(backend, key || parent, systemTable(backend, list).oid, oid);
}

/** A column of a built-in relation, or a system column. */
function findColumnRow(
  backend: SystemContext,
  reference: ObjectReference,
  column: string,
): Builtin | undefined {
  const table = findObject(backend, reference);
  if (isStored(table) && !SYSTEM_COLUMNS.has(column)) return undefined;

  const found = rowsWith(backend, "pg_attribute", "attrelid", table.oid).find(({ attname }) =>
    attname === column
  );
  const columnNumber = Number(found?.attnum);
  if (!found || (isStored(table) && columnNumber > 0)) return undefined;
  return { ...rowOf(backend, table, PG_CLASS, table.oid), columnNumber };
}

/** The type of a relation's rows or of an array, or a built-in domain. */
function findTypeRow(backend: SystemContext, { kind, name }: ObjectReference): Builtin | undefined {
  const { names, catalog } = backend;
  const [named] = names.lookUp(name, isType);
  if (named && isStored(named) && isOfKind(named, "type")) return undefined;

  const type = names.findType(name);
  const owner = type && catalog.typeOwner(type.oid);
  if (!owner || (kind === "domain" && !type.base)) return undefined;
  return rowOf(backend, owner, PG_TYPE, type.oid);
}

/** The row that COMMENT names, unless it is that of a stored object or of one of its columns. */
export function findListedRow(
  backend: SystemContext,
  reference: ObjectReference,
  column: string | undefined,
): Builtin | undefined {
  const { kind } = reference;
  if (column !== undefined) return findColumnRow(backend, reference, column);
  const builtin = backend.findBuiltin(reference);
  if (builtin) return builtin;

  if (kind === "type" || kind === "domain") return findTypeRow(backend, reference);
  if (kind in PART_LISTS) return findPartRow(backend, reference);
  if (ONLY_BUILT_IN.includes(kind)) {
    const found = findNamedRow(backend, reference);
    if (!found) throw new SqlError("42704", `${kind} "${nameText(reference.name)}" does not exist`);
    return found;
  }
  if (!PARTLY_BUILT_IN.includes(kind)) return undefined;

  const object = findObject(backend, reference);
  if (isStored(object) || !isOfKind(object, kind)) return undefined;
  return rowOf(backend, object, ...addressOf(backend.catalog, object));
}
