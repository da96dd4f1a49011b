// The functions that tell an event trigger what its statement has done (PostgreSQL 15, section 9.29).
import type { Catalog } from "../catalog/catalog.ts";
import { describeObject, type Part } from "../catalog/dependencies.ts";
import { Names } from "../catalog/names.ts";
import {
  type CatalogObject,
  inputsOf,
  isRoutine,
  isTable,
  isType,
  typeOidOf,
} from "../catalog/objects.ts";
import type { DefinitionEvent, DroppedPart } from "../commands/context.ts";
import { type Library, STABLE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import { addressOf, memberOid, PG_ATTRDEF, PG_TYPE } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import type { SystemRow } from "./system_table.ts";

function eventNamed<K extends DefinitionEvent["name"]>(
  { definitionEvent: event }: SystemContext,
  name: K,
  caller: string,
): Extract<DefinitionEvent, { name: K }> {
  if (event?.name === name) return event as Extract<DefinitionEvent, { name: K }>;
  const place = name === "ddl_command_end" ? "an" : `a ${name}`;
  throw new SqlError(
    "39P03",
    `pg_event_trigger_${caller}() can only be called in ${place} event trigger function`,
  );
}

/** Without a search path, every name is printed with its schema. */
function qualifying({ names }: SystemContext, catalog: Catalog): Names {
  return new Names(catalog, "", names.temporarySchema, names.rights);
}

function typeName(catalog: Catalog, object: CatalogObject): string {
  if (object.kind === "constraint") return `${catalog.find(object.parent)!.kind} constraint`;
  if (isRoutine(object) && object.aggregate) return "aggregate";
  if (object.kind === "table" && object.foreign) return "foreign table";
  if (object.kind === "publication member") {
    return `publication ${
      catalog.find(object.target)!.kind === "schema" ? "namespace" : "relation"
    }`;
  }
  return ["enum", "domain", "range", "composite"].includes(object.kind) ? "type" : object.kind;
}

function identityOf(names: Names, object: CatalogObject): string {
  const { catalog } = names;
  if (isRoutine(object)) return `${names.print(object, true)}(${argumentsOf(names, object)})`;
  if (object.schema) return names.print(object, true);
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

function argumentsOf(names: Names, object: CatalogObject): string[] {
  return (isRoutine(object) ? inputsOf(object) : []).map(({ type: oid }) => {
    const type = names.catalog.type(oid),
      text = names.printType(type),
      element = type.element ?? type;
    return text.includes(".") || element.sqlName !== element.name || element === t.numeric ||
        element === t.interval
      ? text
      : `pg_catalog.${text}`;
  });
}

function identify(names: Names, [oid, column, isDefault]: Part): SystemRow {
  const { catalog } = names, object = catalog.find(oid)!;
  const [classid, objid] = addressOf(catalog, object);
  const holder = object.schema ? object : catalog.find(object.parent) ?? object;
  const isTemporary = catalog.isTemporary(holder);
  const schema = isTemporary ? "pg_temp" : catalog.find(holder.schema)?.name;
  const field = isTable(object) && column !== undefined ? object.columns[column]!.name : undefined;
  const identity = identityOf(names, object) +
    (field === undefined ? "" : `.${quoteIdentifier(field)}`);
  const isNamed = holder === object && field === undefined && !isRoutine(object);
  return {
    classid: isDefault ? PG_ATTRDEF : classid,
    objid: isDefault ? memberOid(oid, column!) : objid,
    objsubid: isDefault ? 0 : (column ?? -1) + 1,
    is_temporary: isTemporary,
    object_type: isDefault
      ? "default value"
      : typeName(catalog, object) + (field === undefined ? "" : " column"),
    schema_name: schema,
    object_name: isNamed ? object.name : null,
    object_identity: isDefault ? `for ${identity}` : identity,
    address_names: new t.SqlArray(
      classid === PG_TYPE
        ? [identity]
        : [schema ?? [], holder === object ? [] : holder.name, object.name, field ?? []].flat(),
    ),
    address_args: new t.SqlArray(argumentsOf(names, object)),
  };
}

/** PostgreSQL has separate objects for the types and the defaults that here are part of a table. */
function droppedRows(names: Names, { part, original, normal }: DroppedPart): SystemRow[] {
  const object = names.catalog.find(part[0])!;
  const row = { ...identify(names, part), original, normal };
  if (!isType(object) || part[2]) return [row];
  const implied = { original: false, normal: false };
  const defaults = (isTable(object) ? object.columns : []).flatMap((column, i) =>
    column.default && i === (part[1] ?? i)
      ? [{ ...identify(names, [object.oid, i, true]), ...implied }]
      : []
  );
  if (part[1] !== undefined) return [row, ...defaults];
  const types = (isTable(object) && object.kind !== "composite" ? [0, 1] : [1]).map((offset) => {
    const type = names.catalog.type(typeOidOf(object) + offset);
    const identity = identityOf(names, object) + "[]".repeat(offset);
    return {
      ...row,
      ...implied,
      classid: PG_TYPE,
      objid: type.oid,
      object_type: "type",
      object_name: type.name,
      object_identity: identity,
      address_names: new t.SqlArray([identity]),
    };
  });
  return [row, ...types, ...defaults];
}

function commandRows(backend: SystemContext): SystemRow[] {
  const names = qualifying(backend, backend.catalog);
  return eventNamed(backend, "ddl_command_end", "ddl_commands").commands.flatMap((command) => {
    const head = { command_tag: command.tag, in_extension: false };
    if ("on" in command) return { ...head, object_type: command.on.toUpperCase() };
    const object = names.catalog.find(command.part[0]);
    if (!object) return [];
    const isInSchema = object.schema || object.kind === "constraint";
    return { ...head, ...identify(names, command.part), ...!isInSchema && { schema_name: null } };
  });
}

export function addEventFunctions(library: Library): void {
  const define = (name: string, columns: string, rows: (backend: SystemContext) => SystemRow[]) =>
    library.set(
      `pg_event_trigger_${name}() -> (classid oid, objid oid, objsubid int4, ${columns})`,
      ({ context, result: { fields } }) => () =>
        rows(context as SystemContext).map((row) =>
          new t.SqlRow(fields!, fields!.map(({ name }) => row[name] ?? null))
        ),
      STABLE,
    );
  define(
    "ddl_commands",
    "command_tag text, object_type text, schema_name text, object_identity text, in_extension bool, command text",
    commandRows,
  );
  define(
    "dropped_objects",
    "original bool, normal bool, is_temporary bool, object_type text, schema_name text, object_name text, " +
      "object_identity text, address_names text[], address_args text[]",
    (backend) => {
      const { catalog, dropped } = eventNamed(backend, "sql_drop", "dropped_objects");
      const names = qualifying(backend, catalog);
      return dropped.filter(({ part }) => catalog.find(part[0])).flatMap((one) =>
        droppedRows(names, one)
      );
    },
  );
  for (
    const [name, key, type] of [["oid", "table", "oid"], ["reason", "reason", "int4"]] as const
  ) {
    definer(library)(
      `pg_event_trigger_table_rewrite_${name}() -> ${type}`,
      (backend) => eventNamed(backend, "table_rewrite", `table_rewrite_${name}`)[key],
    );
  }
}
