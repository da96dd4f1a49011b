// The functions that tell an event trigger what its statement has done (PostgreSQL 15, section 9.29).
import type { Names } from "../catalog/names.ts";
import { notNullsOf } from "../catalog/not_null.ts";
import { type CatalogObject, isTable, isType, type Table, typeOidOf } from "../catalog/objects.ts";
import type { DefinitionEvent, DroppedPart } from "../commands/context.ts";
import { type Library, STABLE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import {
  memberOid,
  notNullOid,
  PG_CLASS,
  PG_CONSTRAINT,
  PG_REWRITE,
  PG_TYPE,
} from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import type { SystemRow } from "./system_table.ts";
import { identify, identityOf, qualifying } from "./object_addresses.ts";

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

const IMPLIED = { original: false, normal: false };

/** The relation that has the attributes of a composite type. */
function compositeRelation(names: Names, { oid, name }: CatalogObject): SystemRow {
  const row = identify(names, [oid]);
  const path = new t.SqlArray([row.schema_name!, name]);
  return {
    ...row,
    classid: PG_CLASS,
    objid: oid,
    object_type: "composite type",
    address_names: path,
  };
}

/** The row type of a relation, and the array type of any type. */
function typeRows(
  names: Names,
  object: Parameters<typeof typeOidOf>[0],
  row: SystemRow,
): SystemRow[] {
  return (isTable(object) && object.kind !== "composite" ? [0, 1] : [1]).map((offset) => {
    const type = names.catalog.type(typeOidOf(object) + offset);
    const identity = identityOf(names, object) + "[]".repeat(offset);
    return {
      ...row,
      classid: PG_TYPE,
      objid: type.oid,
      object_type: "type",
      object_name: type.name,
      object_identity: identity,
      address_names: new t.SqlArray([identity]),
    };
  });
}

/** The defaults, the NOT NULL constraints and the rule of a relation, or those of one column. */
function memberRows(
  names: Names,
  table: Table,
  { part: [, only], normal }: DroppedPart,
): SystemRow[] {
  const whole = identify(names, [table.oid]);
  const member = (classid: number, objid: number, type: string, name: string): SystemRow => ({
    ...whole,
    classid,
    objid,
    object_type: type,
    object_name: null,
    object_identity: `${quoteIdentifier(name)} on ${whole.object_identity}`,
    address_names: new t.SqlArray([whole.schema_name!, table.name, name]),
  });

  const defaults = table.columns.flatMap((column, i) =>
    column.default && i === (only ?? i) ? [identify(names, [table.oid, i, true])] : []
  );
  const notNulls = notNullsOf(names.catalog, table)
    .filter(({ column }) => column === (only ?? column))
    .map(({ column, name }) =>
      member(PG_CONSTRAINT, notNullOid(table.oid, column), "table constraint", name)
    );
  if (!table.query || only !== undefined) return [...defaults, ...notNulls];

  const rule = member(PG_REWRITE, memberOid(table.oid, -1), "rule", "_RETURN");
  return [...defaults, {
    ...rule,
    schema_name: null,
    normal: normal || names.catalog.builtins.version < 16,
  }];
}

/** PostgreSQL has separate objects for much that here is part of a table or a type. */
function droppedRows(names: Names, dropped: DroppedPart): SystemRow[] {
  const { part, original, normal } = dropped;
  const [oid, column, isDefault] = part, object = names.catalog.find(oid)!;
  const row: SystemRow = { ...identify(names, part), original, normal };
  if (object.kind === "rule") row.schema_name = null;
  // A check depends on its columns, besides being a part of their table.
  if (object.kind === "constraint" && object.type === "check" && !original) {
    row.normal = normal || object.expr.uses.some(([table]) => table === object.parent);
  }
  if (!isType(object) || isDefault) return [row];

  const isWhole = column === undefined;
  const implied = [
    ...isWhole ? typeRows(names, object, identify(names, part)) : [],
    ...isWhole && object.kind === "composite" ? [compositeRelation(names, object)] : [],
    ...isTable(object) ? memberRows(names, object, dropped) : [],
  ];
  return [row, ...implied.map((one) => ({ ...IMPLIED, ...one }))];
}

function commandRows(backend: SystemContext): SystemRow[] {
  const names = qualifying(backend, backend.catalog);
  return eventNamed(backend, "ddl_command_end", "ddl_commands").commands.flatMap((command) => {
    const head = {
      command_tag: command.tag,
      in_extension: backend.scriptOwner !== undefined,
    };
    if ("on" in command) return { ...head, object_type: command.on.toUpperCase() };
    const object = names.catalog.find(command.part[0]);
    if (!object) return [];
    if (command.isRelation && object.kind === "composite") {
      return { ...head, ...compositeRelation(names, object) };
    }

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
