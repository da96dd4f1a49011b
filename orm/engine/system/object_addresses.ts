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
const RELATION_KINDS = /^(?:(?:foreign )?table|(?:materialized )?view|index|sequence)$/;
const NAMED_KINDS =
  /^(?:schema|role|database|extension|collation|conversion|statistics object|publication|event trigger|server|foreign-data wrapper|text search (?:configuration|dictionary))$/;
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

/** Without a search path, every name is printed with its schema. */
export function qualifying({ names }: SystemContext, catalog: Catalog): Names {
  return new Names(catalog, "", names.temporarySchema, names.rights);
}

function typeName(catalog: Catalog, object: CatalogObject): string {
  if (object.kind === "constraint") return `${catalog.find(object.parent)!.kind} constraint`;
  if (isRoutine(object) && (object.aggregate || "form" in object && object.form === "a")) {
    return "aggregate";
  }
  if (object.kind === "table" && object.foreign) return "foreign table";
  if (object.kind === "publication member") {
    return `publication ${
      catalog.find(object.target)!.kind === "schema" ? "namespace" : "relation"
    }`;
  }
  return isOfKind(object, "type") ? "type" : object.kind;
}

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
    return `${identityOf(names, catalog.get(object.target))} in publication ${
      catalog.get(object.parent).name
    }`;
  }
  if (object.kind === "cast") {
    return describeObject(names, object).replace(/^cast from (.*) to (.*)/, "($1 AS $2)");
  }
  return quoteIdentifier(object.name) +
    (object.parent ? ` on ${identityOf(names, catalog.get(object.parent))}` : "");
}

function typeIdentity(names: Names, oid: number): string {
  const type = names.catalog.type(oid);
  const text = names.printType(type);
  const element = type.element ?? type;
  const isStandard = element.sqlName !== element.name || element === t.numeric ||
    element === t.interval;
  return text.includes(".") || isStandard ? text : `pg_catalog.${text}`;
}

function argumentsOf(names: Names, object: CatalogObject): string[] {
  const types = isRoutine(object)
    ? inputsOf(object).map(({ type }) => type)
    : object.kind === "operator"
    ? object.types
    : [];
  return types.map((oid) => typeIdentity(names, oid));
}

/** The names and the arguments of an address, for the objects that have no name of their own. */
function addressParts(names: Names, object: CatalogObject): [string[], string[]] | undefined {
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
    return [schema ? [catalog.get(schema).name, name] : [name], [catalog.get(object.parent).name]];
  }
}

export function identify(
  names: Names,
  [oid, column, isDefault]: Part,
  object: CatalogObject = names.catalog.find(oid)!,
): SystemRow {
  const { catalog } = names;
  const isAttribute = object.kind === "composite" && column !== undefined;
  const [classid, objid] = isAttribute ? [PG_CLASS, oid] : addressOf(catalog, object);
  const holder = object.schema ? object : catalog.find(object.parent) ?? object;
  const isTemporary = catalog.isTemporary(holder);
  const schema = isTemporary
    ? "pg_temp"
    : catalog.find(object.kind === "extension" ? 0 : holder.schema)?.name;
  const field = isTable(object) && column !== undefined ? object.columns[column]!.name : undefined;
  const identity = identityOf(names, object) +
    (field === undefined ? "" : `.${quoteIdentifier(field)}`);
  const [path, args] = addressParts(names, object) ?? [];
  const isNamed = holder === object && field === undefined && !isRoutine(object) &&
    object.kind !== "operator" && !path;
  return {
    classid: isDefault ? PG_ATTRDEF : classid,
    objid: isDefault ? memberOid(oid, column!) : objid,
    objsubid: isDefault ? 0 : (column ?? -1) + 1,
    is_temporary: isTemporary,
    object_type: isDefault
      ? "default value"
      : isAttribute
      ? "composite type column"
      : typeName(catalog, object) + (field === undefined ? "" : " column"),
    schema_name: schema,
    object_name: isNamed ? object.name : null,
    object_identity: isDefault ? `for ${identity}` : identity,
    address_names: new t.SqlArray(
      path ??
        (classid === PG_TYPE || holder.kind === "domain"
          ? [identityOf(names, holder)]
          : [schema ?? [], holder === object ? [] : holder.name, object.name, field ?? []].flat()),
    ),
    address_args: new t.SqlArray(
      args ??
        (holder.kind === "domain" && holder !== object
          ? [object.name]
          : argumentsOf(names, object)),
    ),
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
  return candidates.find((one) => one && String(addressOf(catalog, one)) === `${listedIn},${oid}`);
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
  if (!object || column > 0 && !(isTable(object) && object.columns[column - 1])) {
    const list = catalog.builtins.byOid.get(listedIn);
    if (!list) throw new SqlError("XX000", `unrecognized object class: ${listedIn}`);
    const kinds: Record<string, string> = {
      class: "relation",
      proc: "routine",
      namespace: "schema",
      authid: "role",
    };
    const noun = list.name.slice("pg_".length);
    return { object_type: kinds[noun] ?? noun };
  }
  const row = identify(names, [oid, column > 0 ? column - 1 : undefined], object);
  const hasSchema = object.schema || object.kind === "constraint";
  return {
    ...row,
    ...!hasSchema && { schema_name: null },
    ...column > 0 && { object_name: object.name },
  };
}

type Address = [classid: number, objid: number, objsubid: number];

/** Finds an object that is either stored or only listed in a catalog. */
function referencedAddress(backend: SystemContext, reference: ObjectReference): Address {
  const listed = backend.findListed(reference, undefined);
  if (listed) return [listed.listedIn, listed.oid, 0];
  return [...addressOf(backend.catalog, findObject(backend, reference)), 0];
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
  const qualified = path.map((name) => quoteIdentifier(name)).join(".");
  if (kind === "type") return [PG_TYPE, objectNames.parse("regtype", path[0]!), 0];
  if (/^(?:function|procedure|aggregate)$/.test(kind)) {
    return [PG_PROC, objectNames.parse("regprocedure", `${qualified}(${args})`), 0];
  }
  if (kind === "operator") {
    return [PG_OPERATOR, objectNames.parse("regoperator", `${path.join(".")}(${args})`), 0];
  }
  if (RELATION_KINDS.test(kind)) {
    const relation = names.relation(toName(path));
    if (typeName(catalog, relation) !== kind) throw wrongKind(relation, kind);
    return [PG_CLASS, relation.oid, 0];
  }
  if (NAMED_KINDS.test(kind)) {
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

  // All other kinds are parts of a table or a domain.
  const part = /^(?:(?:table |domain )(?=constraint))?(constraint|trigger|rule|policy)$/.exec(kind);
  if (!part && !/^(?:(?:foreign )?table column|default value)$/.test(kind)) {
    throw invalidParameter(`unrecognized object type "${kind}"`);
  }
  const ofDomain = kind === "domain constraint";
  const [table, name] = ofDomain
    ? [toName(path[0]!.split(".")), args[0]!]
    : [toName(path.slice(0, -1)), path.at(-1)!];
  if (part) {
    const reference = { kind: part[1] as ObjectKind, name: { name }, table, ofDomain };
    return referencedAddress(backend, reference);
  }
  const relation = names.relation(table);
  if (!isTable(relation)) throw wrongKind(relation, "table");
  const index = columnIndex(relation, name);
  return kind === "default value"
    ? [PG_ATTRDEF, memberOid(relation.oid, index), 0]
    : [PG_CLASS, relation.oid, index + 1];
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
      const [schema, name] = [row.schema_name, row.object_name].map((one) =>
        one && quoteIdentifier(one as string)
      );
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
