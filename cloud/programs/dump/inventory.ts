/** Reads all objects of a database, and chooses those of a dump. */
import { readColumns } from "./catalog/columns.ts";
import { readConstraints } from "./catalog/constraints.ts";
import { type Dependencies, readDependencies } from "./catalog/dependencies.ts";
import { readForeignData } from "./catalog/foreign_data.ts";
import { foreignKeysOf, readIndexes } from "./catalog/indexes.ts";
import { readLargeObjects } from "./catalog/large_objects.ts";
import { type Address, addressOf, type DumpObject } from "./catalog/objects.ts";
import { readOperatorClasses, readOperators } from "./catalog/operators.ts";
import { readBuiltInPrivileges, readDefaultPrivileges } from "./catalog/privileges.ts";
import { readPublications } from "./catalog/publications.ts";
import { readRelations, type Relations } from "./catalog/relations.ts";
import { readCasts, readEventTriggers, readRoutines } from "./catalog/routines.ts";
import { readCollations, readExtensions, readSchemas } from "./catalog/schemas.ts";
import { readSequences } from "./catalog/sequences.ts";
import type { Source } from "./catalog/source.ts";
import { type DataOptions, readTableData } from "./catalog/table_data.ts";
import { readTableObjects } from "./catalog/table_objects.ts";
import { readTables } from "./catalog/tables.ts";
import { readTextSearch } from "./catalog/text_search.ts";
import { readTypes } from "./catalog/types.ts";
import { readUnsupported } from "./catalog/unsupported.ts";
import { readViews } from "./catalog/views.ts";
import type { Scope } from "./scope.ts";

const TEMPORARY_SCHEMA = /^pg_(?:toast_)?temp_/;
const DATA_TYPES: readonly string[] = ["TABLE DATA", "SEQUENCE SET", "MATERIALIZED VIEW DATA"];

export interface InventoryOptions extends DataOptions {
  /** Whether the code of functions is quoted with dollar signs. */
  readonly usesDollars: boolean;
}

export interface Inventory {
  readonly objects: readonly DumpObject[];
  readonly relations: Relations;
  readonly dependencies: Dependencies;
  isChosen(object: DumpObject): boolean;
}

/** Leaves of an extension's members what its script does not create: privileges, and the user's rows. */
function withoutMembers(objects: readonly DumpObject[], dependencies: Dependencies): DumpObject[] {
  const { extensions, creators, conditions } = dependencies;
  return objects.flatMap((object): DumpObject | [] => {
    const { type, name, schema, owner, address, relation, grants = [] } = object;
    // Such as the functions that construct a range.
    const isImplied = address !== undefined && relation === undefined && creators.has(address);
    if (isImplied || TEMPORARY_SCHEMA.test(schema ?? "")) return [];

    const extension = (address && extensions.get(address)) ??
      extensions.get(addressOf("relation", relation ?? ""));
    if (extension === undefined) return object;
    if (DATA_TYPES.includes(type)) return conditions.has(relation!) ? { ...object, extension } : [];
    if (grants.length === 0) return [];
    return { type, name, schema, owner, grants, extension, needs: [extension] };
  });
}

function chooserOf(
  objects: readonly DumpObject[],
  scope: Scope,
  owningTables: ReadonlyMap<string, string>,
): Inventory["isChosen"] {
  const extensions = new Set<Address | undefined>(
    objects.filter(({ type, name }) => type === "EXTENSION" && scope.hasExtension(name))
      .map(({ address }) => address),
  );
  const hasRelation = (oid: string) =>
    scope.relations.has(oid) || scope.relations.has(owningTables.get(oid) ?? "");

  return ({ type, name, schema, address, relation, extension, isGlobal }) => {
    if (DATA_TYPES.includes(type) && scope.withoutData.has(relation!)) return false;
    if (isGlobal && !scope.isWhole) return false;
    if (type === "EXTENSION") return extensions.has(address);
    if (type === "BLOB" || type === "BLOBS") return scope.hasLargeObjects;
    if (relation !== undefined) return hasRelation(relation);
    if (extension !== undefined) return extensions.has(extension);
    if (type === "SCHEMA") return scope.hasSchema(name);
    return schema === undefined ? scope.isWhole : scope.hasSchema(schema);
  };
}

export async function readInventory(
  source: Source,
  scope: Scope,
  options: InventoryOptions,
): Promise<Inventory> {
  const dependencies = await readDependencies(source);
  const columns = await readColumns(source);
  const constraints = await readConstraints(source);
  const relations = await readRelations(source, columns, constraints);
  const sequences = await readSequences(source, relations);

  const all = [
    await readSchemas(source, scope.namesSchemas),
    await readExtensions(source),
    await readCollations(source),
    await readTypes(source, columns, constraints),
    await readRoutines(source, options.usesDollars),
    await readCasts(source),
    await readOperators(source),
    await readOperatorClasses(source),
    await readTextSearch(source),
    await readForeignData(source),
    await readTables(source, relations),
    await readViews(source, relations),
    sequences.objects,
    await readTableData(source, relations, dependencies.conditions, options),
    await readLargeObjects(source),
    await readIndexes(source, relations, columns),
    foreignKeysOf(source, relations),
    await readTableObjects(source, relations),
    await readPublications(source, relations),
    await readEventTriggers(source),
    await readDefaultPrivileges(source),
    await readBuiltInPrivileges(source),
    await readUnsupported(source),
  ];
  const objects = withoutMembers(all.flat(), dependencies);
  return {
    objects,
    relations,
    dependencies,
    isChosen: chooserOf(objects, scope, sequences.tables),
  };
}
