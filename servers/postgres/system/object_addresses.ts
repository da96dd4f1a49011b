// The names by which programs identify objects, and the way back to their OIDs (PostgreSQL 15, section 9.26.5).
import type { Catalog } from "../catalog/catalog.ts";
import { describeObject, type Part } from "../catalog/dependencies.ts";
import { wrongKind } from "../catalog/find_table.ts";
import { columnIndex, Names } from "../catalog/names.ts";
import {
  type CatalogObject,
  inputsOf,
  isOfKind,
  isRoutine,
  isTable,
  PG_CATALOG,
} from "../catalog/objects.ts";
import { findObject } from "../commands/catalog_changes.ts";
import { type Library, STABLE } from "../functions/library.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { toName } from "../syntax/parser.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { ObjectKind, ObjectReference } from "../syntax/statement_ast.ts";
import { typeName as parseTypeName } from "../syntax/type_names.ts";
import { invalidParameter } from "../types/errors.ts";
import * as t from "../types/mod.ts";
import { findBuiltin } from "./builtin_entries.ts";
import {
  addressOf,
  memberOid,
  memberOwner,
  PG_ATTRDEF,
  PG_CLASS,
  PG_TYPE,
} from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import type { SystemRow } from "./system_table.ts";

const PG_PROC = 1255;
const PG_OPERATOR = 2617;

const ROUTINE_KINDS = ["function", "procedure", "aggregate"];
const RELATION_KINDS = ["table", "foreign table", "view", "materialized view", "index", "sequence"];
const COLUMN_KINDS = ["table column", "foreign table column", "default value"];
/** The other kinds whose name alone finds an object. */
const NAMED_KINDS = [
  "collation",
  "conversion",
  "database",
  "event trigger",
  "extension",
  "foreign-data wrapper",
  "publication",
  "role",
  "schema",
  "server",
  "statistics object",
  "text search configuration",
  "text search dictionary",
];
/** The kinds whose names are unique within a table, each with the kind that statements call it. */
const TABLE_PART_KINDS: ReadonlyMap<string, ObjectKind> = new Map([
  ["constraint", "constraint"],
  ["table constraint", "constraint"],
  ["policy", "policy"],
  ["rule", "rule"],
  ["trigger", "trigger"],
]);
/** The kinds that `pg_identify_object()` names, but that PostgreSQL cannot find by name. */
const KINDS_WITHOUT_ADDRESS = [
  "composite type",
  "composite type column",
  "index column",
  "materialized view column",
  "sequence column",
  "toast table",
  "toast table column",
  "view column",
];
/** The kinds that PostgreSQL can find by name, but the engine cannot. */
const LACKING_KINDS = [
  "default acl",
  "function of access method",
  "large object",
  "operator of access method",
  "parameter ACL",
  "publication namespace",
  "publication relation",
  "subscription",
  "transform",
  "user mapping",
];
const BUILT_IN_KINDS = [
  "access method",
  "language",
  "tablespace",
  "text search parser",
  "text search template",
];
/** The kind of the objects in a catalog, where that is not its name without `pg_`. */
const KINDS_BY_CATALOG: Readonly<Record<string, string>> = {
  pg_authid: "role",
  pg_class: "relation",
  pg_namespace: "schema",
  pg_proc: "routine",
};

/** Without a search path, every name is printed with its schema. */
export function qualifying({ names }: SystemContext, catalog: Catalog): Names {
  return new Names(catalog, "", names.temporarySchema, names.rights);
}

/** The kind of an object, in the words of `pg_identify_object()`. */
function typeName(catalog: Catalog, object: CatalogObject): string {
  if (object.kind === "constraint") return `${catalog.find(object.parent)!.kind} constraint`;
  if (isRoutine(object) && (object.aggregate || "form" in object && object.form === "a")) {
    return "aggregate";
  }
  if (object.kind === "table" && object.foreign) return "foreign table";
  if (object.kind === "publication member") {
    const isSchema = catalog.find(object.target)!.kind === "schema";
    return isSchema ? "publication namespace" : "publication relation";
  }
  return isOfKind(object, "type") ? "type" : object.kind;
}

/** The text that tells an object from all others of its kind, such as `audit on public.orders`. */
export function identityOf(names: Names, object: CatalogObject): string {
  const { catalog } = names;
  if (isRoutine(object)) return `${names.print(object, true)}(${argumentsOf(names, object)})`;
  if (object.kind === "operator") {
    const schema = quoteIdentifier(catalog.get(object.schema).name);
    return `${schema}.${object.name}(${argumentsOf(names, object)})`;
  }
  if (object.kind === "operator family" || object.kind === "operator class") {
    return `${names.print(object, true)} USING ${object.method}`;
  }
  if (object.kind === "user mapping") return addressParts(names, object)!.join(" on server ");
  if (object.schema && object.kind !== "extension") return names.print(object, true);

  if (object.kind === "publication member") {
    const member = identityOf(names, catalog.get(object.target));
    return `${member} in publication ${catalog.get(object.parent).name}`;
  }
  if (object.kind === "cast") {
    const description = describeObject(names, object);
    return description.replace(
      /^cast from (?<source>.*) to (?<target>.*)/,
      "($<source> AS $<target>)",
    );
  }

  const name = quoteIdentifier(object.name);
  return object.parent ? `${name} on ${identityOf(names, catalog.get(object.parent))}` : name;
}

/** A type's name with its schema. The names that the SQL standard defines need none. */
function typeIdentity(names: Names, oid: number): string {
  const type = names.catalog.type(oid);
  const text = names.printType(type);
  const element = type.element ?? type;
  const isStandard = element.sqlName !== element.name || element === t.numeric ||
    element === t.interval;
  return text.includes(".") || isStandard ? text : `pg_catalog.${text}`;
}

function argumentsOf(names: Names, object: CatalogObject): string[] {
  if (isRoutine(object)) return inputsOf(object).map(({ type }) => typeIdentity(names, type));
  if (object.kind === "operator") return object.types.map((oid) => typeIdentity(names, oid));
  return [];
}

/** An address as `pg_get_object_address()` takes it. */
type NamedAddress = [path: string[], args: string[]];

/** The names and the arguments of an address, for the objects that have no name of their own. */
function addressParts(names: Names, object: CatalogObject): NamedAddress | undefined {
  const { catalog, shared } = names;
  if (object.kind === "cast") {
    const [source, target] = object.types.map((oid) => typeIdentity(names, oid));
    return [[source!], [target!]];
  }
  if (object.kind === "user mapping") {
    const user = object.owner ? shared.roleName(object.owner) : "public";
    return [[user], [catalog.get(object.server).name]];
  }
  if (object.kind === "publication member") {
    const { schema, name } = catalog.get(object.target);
    const path = schema ? [catalog.get(schema).name, name] : [name];
    return [path, [catalog.get(object.parent).name]];
  }
}

/** The object that this is a part of, such as a trigger's table, or else the object itself. */
function holderOf(catalog: Catalog, object: CatalogObject): CatalogObject {
  if (object.schema) return object;
  return catalog.find(object.parent) ?? object;
}

function schemaNameOf(catalog: Catalog, object: CatalogObject): string | undefined {
  const holder = holderOf(catalog, object);
  if (catalog.isTemporary(holder)) return "pg_temp";
  // An extension puts its members into a schema, but is not in it.
  if (object.kind === "extension") return undefined;
  return catalog.find(holder.schema)?.name;
}

/** Whether its schema and its name are enough to find an object. */
function hasUniqueName(names: Names, object: CatalogObject): boolean {
  if (isRoutine(object) || object.kind === "operator") return false;
  return holderOf(names.catalog, object) === object && addressParts(names, object) === undefined;
}

function namedAddressOf(
  names: Names,
  object: CatalogObject,
  listedIn: number,
  columnName: string | undefined,
): NamedAddress {
  const parts = addressParts(names, object);
  if (parts) return parts;

  const holder = holderOf(names.catalog, object);
  const isPart = holder !== object;
  if (holder.kind === "domain" && isPart) return [[identityOf(names, holder)], [object.name]];
  if (listedIn === PG_TYPE) return [[identityOf(names, holder)], []];

  const path = [
    schemaNameOf(names.catalog, object),
    isPart ? holder.name : undefined,
    object.name,
    columnName,
  ];
  return [path.filter((name) => name !== undefined), argumentsOf(names, object)];
}

/** Describes an object, one of its columns, or a column's default value. */
export function identify(
  names: Names,
  [oid, column, isDefault]: Part,
  object: CatalogObject = names.catalog.find(oid)!,
): SystemRow {
  const { catalog } = names;
  const isAttribute = object.kind === "composite" && column !== undefined;
  const [classid, objid] = isAttribute ? [PG_CLASS, oid] : addressOf(catalog, object);
  const columnName = isTable(object) && column !== undefined
    ? object.columns[column]!.name
    : undefined;

  let kind = typeName(catalog, object);
  let identity = identityOf(names, object);
  if (columnName !== undefined) {
    kind += " column";
    identity += `.${quoteIdentifier(columnName)}`;
  }

  const [path, args] = namedAddressOf(names, object, classid, columnName);
  const row: SystemRow = {
    classid,
    objid,
    objsubid: column === undefined ? 0 : column + 1,
    is_temporary: catalog.isTemporary(holderOf(catalog, object)),
    object_type: isAttribute ? "composite type column" : kind,
    schema_name: schemaNameOf(catalog, object),
    object_name: columnName === undefined && hasUniqueName(names, object) ? object.name : null,
    object_identity: identity,
    address_names: new t.SqlArray(path),
    address_args: new t.SqlArray(args),
  };
  if (!isDefault) return row;

  return {
    ...row,
    classid: PG_ATTRDEF,
    objid: memberOid(oid, column!),
    objsubid: 0,
    object_type: "default value",
    object_identity: `for ${identity}`,
  };
}

/** The object that a catalog lists under an OID. */
export function objectAt(
  backend: SystemContext,
  listedIn: number,
  oid: number,
): CatalogObject | undefined {
  const { catalog, names: { shared } } = backend;
  const candidates = [
    catalog.find(oid),
    catalog.typeOwner(oid),
    shared.findRole(oid),
    shared.findDatabase(oid),
    listedIn === PG_PROC || listedIn === PG_OPERATOR ? findBuiltin(backend, oid) : undefined,
  ];

  return candidates.find((candidate) => {
    if (!candidate) return false;
    const [classid, objid] = addressOf(catalog, candidate);
    return classid === listedIn && objid === oid;
  });
}

function identifyType(names: Names, oid: number): SystemRow {
  const { catalog } = names;
  const type = catalog.findType(oid);
  if (!type) return { object_type: "type" };

  const owner = catalog.typeOwner(oid) ?? catalog.extension(type.extension);
  const identity = typeIdentity(names, oid);
  return {
    object_type: "type",
    schema_name: catalog.get(owner?.schema ?? PG_CATALOG).name,
    object_name: type.name,
    object_identity: identity,
    address_names: new t.SqlArray([identity]),
    address_args: new t.SqlArray([]),
  };
}

/** Describes an object that does not exist. Only its kind is known, from the catalog. */
function identifyMissing(catalog: Catalog, listedIn: number): SystemRow {
  const list = catalog.builtins.byOid.get(listedIn);
  if (!list) throw new SqlError("XX000", `unrecognized object class: ${listedIn}`);
  return { object_type: KINDS_BY_CATALOG[list.name] ?? list.name.slice("pg_".length) };
}

/** Describes the object at an address. Columns count from 1, and 0 stands for the whole object. */
function identifyAt(
  backend: SystemContext,
  listedIn: number,
  oid: number,
  column: number,
): SystemRow {
  const { catalog } = backend;
  const names = qualifying(backend, catalog);
  if (listedIn === PG_TYPE) return identifyType(names, oid);

  const table = listedIn === PG_ATTRDEF && memberOwner(catalog, oid);
  if (table) {
    const index = table.columns.findIndex((_, i) => memberOid(table.oid, i) === oid);
    return { ...identify(names, [table.oid, index, true]), schema_name: null };
  }

  const object = objectAt(backend, listedIn, oid);
  if (!object) return identifyMissing(catalog, listedIn);
  const isColumn = column > 0;
  const hasColumn = isTable(object) && object.columns[column - 1] !== undefined;
  if (isColumn && !hasColumn) return identifyMissing(catalog, listedIn);

  const row = identify(names, [oid, isColumn ? column - 1 : undefined], object);
  const hasSchema = object.schema || object.kind === "constraint";
  return {
    ...row,
    schema_name: hasSchema ? row.schema_name : null,
    object_name: isColumn ? object.name : row.object_name,
  };
}

type Address = [classid: number, objid: number, objsubid: number];

/** Finds an object that is either stored or only listed in a catalog. */
function referencedAddress(backend: SystemContext, reference: ObjectReference): Address {
  const listed = backend.findListed(reference, undefined);
  if (listed) return [listed.listedIn, listed.oid, 0];
  return [...addressOf(backend.catalog, findObject(backend, reference)), 0];
}

/** Finds a part of a table or of a domain. */
function findPartAddress(
  backend: SystemContext,
  kind: string,
  path: string[],
  args: string[],
): Address {
  if (kind === "domain constraint") {
    return referencedAddress(backend, {
      kind: "constraint",
      name: { name: args[0]! },
      table: toName(path[0]!.split(".")),
      ofDomain: true,
    });
  }

  const partKind = TABLE_PART_KINDS.get(kind);
  if (!partKind && !COLUMN_KINDS.includes(kind)) {
    throw invalidParameter(`unrecognized object type "${kind}"`);
  }

  const table = toName(path.slice(0, -1));
  const name = path.at(-1)!;
  if (partKind) {
    return referencedAddress(backend, { kind: partKind, name: { name }, table, ofDomain: false });
  }

  const relation = backend.names.relation(table);
  if (!isTable(relation)) throw wrongKind(relation, "table");
  const index = columnIndex(relation, name);
  if (kind === "default value") return [PG_ATTRDEF, memberOid(relation.oid, index), 0];
  return [PG_CLASS, relation.oid, index + 1];
}

function findAddress(
  backend: SystemContext,
  kind: string,
  path: string[],
  args: string[],
): Address {
  if (KINDS_WITHOUT_ADDRESS.includes(kind)) {
    throw invalidParameter(`unsupported object type "${kind}"`);
  }
  if (LACKING_KINDS.includes(kind)) {
    throw unsupported(`pg_get_object_address() for the type "${kind}"`);
  }

  const { catalog, names, objectNames } = backend;
  if (kind === "type") return [PG_TYPE, objectNames.parse("regtype", path[0]!), 0];
  if (ROUTINE_KINDS.includes(kind)) {
    const qualified = path.map((name) => quoteIdentifier(name)).join(".");
    return [PG_PROC, objectNames.parse("regprocedure", `${qualified}(${args})`), 0];
  }
  if (kind === "operator") {
    return [PG_OPERATOR, objectNames.parse("regoperator", `${path.join(".")}(${args})`), 0];
  }

  if (RELATION_KINDS.includes(kind)) {
    const relation = names.relation(toName(path));
    if (typeName(catalog, relation) !== kind) throw wrongKind(relation, kind);
    return [PG_CLASS, relation.oid, 0];
  }
  if (NAMED_KINDS.includes(kind)) {
    const object = findObject(backend, { kind: kind as ObjectKind, name: toName(path) });
    return [...addressOf(catalog, object), 0];
  }
  if (BUILT_IN_KINDS.includes(kind)) {
    return referencedAddress(backend, { kind: kind as ObjectKind, name: toName(path) });
  }

  if (kind === "operator class" || kind === "operator family") {
    if (path.length < 2) throw invalidParameter("name list length must be at least 2");
    return referencedAddress(backend, { kind, method: path[0]!, name: toName(path.slice(1)) });
  }
  if (kind === "cast") {
    if (path.length !== 1) throw invalidParameter("name list length must be exactly 1");
    if (args.length !== 1) throw invalidParameter("argument list length must be exactly 1");
    const types = [...path, ...args].map((text) => parseWhole(text, parseTypeName));
    return referencedAddress(backend, { kind, name: { name: "" }, args: types });
  }

  return findPartAddress(backend, kind, path, args);
}

export function addAddressFunctions(library: Library): void {
  const define = (
    signature: string,
    run: (backend: SystemContext, ...args: never[]) => (t.Value | undefined)[],
  ) =>
    library.generic(signature, ({ context, result }) => (...args) => {
      const values = run(context as SystemContext, ...args as never[]);
      return new t.SqlRow(result.fields!, values.map((value) => value ?? null));
    }, STABLE);

  const address = "classid oid, objid oid, objsubid int4";
  define(
    `pg_identify_object(${address}) -> (type text, schema text, name text, identity text)`,
    (backend, listedIn, oid, column) => {
      const row = identifyAt(backend, listedIn, oid, column);
      const schema = row.schema_name && quoteIdentifier(row.schema_name as string);
      const name = row.object_name && quoteIdentifier(row.object_name as string);
      return [row.object_type, schema, name, row.object_identity];
    },
  );

  define(
    `pg_identify_object_as_address(${address}) -> (type text, object_names text[], object_args text[])`,
    (backend, listedIn, oid, column) => {
      const row = identifyAt(backend, listedIn, oid, column);
      return [row.object_type, row.address_names, row.address_args];
    },
  );

  define(
    `pg_get_object_address(type text, object_names text[], object_args text[]) -> (${address})`,
    (backend, kind, { values: path }: t.SqlArray, { values: args }: t.SqlArray) => {
      if (path.length === 0) throw invalidParameter("name list length must be at least 1");
      if (path.includes(null) || args.includes(null)) {
        throw invalidParameter("name or argument lists may not contain nulls");
      }
      return findAddress(backend, kind, path as string[], args as string[]);
    },
  );
}
