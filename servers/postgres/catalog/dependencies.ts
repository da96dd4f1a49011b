import { builtinLocale, userCollation } from "./collations.ts";
import type { Catalog } from "./catalog.ts";
import { CatalogIndex } from "./catalog_index.ts";
import { EXTENSIONS } from "./extensions.ts";
import { indexCopies, referencesInto } from "./inheritance.ts";
import type { Names } from "./names.ts";
import {
  type Address,
  type CatalogObject,
  type Index,
  inputsOf,
  isOfKind,
  isRoutine,
  isTable,
  ownsIndex,
  type Relation,
  type StoredSql,
} from "./objects.ts";
import { classOwner } from "./extension_classes.ts";
import { classesOfIndex } from "./default_classes.ts";

/** An object, a column, or a column's default. */
export type Part = readonly [
  oid: number,
  column?: number | undefined,
  isDefault?: boolean | undefined,
];

/** `part` needs `on`. An automatic dependent is dropped with it even without CASCADE. */
export interface Dependency {
  part: Part;
  on: Address;
  automatic: boolean;
}

/** All SQL that an object keeps. */
export function storedSqlOf(object: CatalogObject): StoredSql[] {
  const found = isTable(object)
    ? [
      object.query,
      ...object.partitionKey?.keys ?? [],
      ...object.columns.map((column) => column.default),
    ]
    : isRoutine(object)
    ? [object.boundBody, ...object.parameters.map((parameter) => parameter.default)]
    : object.kind === "statistics object"
    ? object.keys
    : object.kind === "publication member"
    ? [object.where]
    : object.kind === "index"
    ? [object.where, ...object.keys.map(({ source }) => source)]
    : [
      "expr" in object && object.expr,
      "when" in object && object.when,
      ...object.kind === "rule" ? object.actions : [],
      ...object.kind === "policy" ? [object.using, object.check] : [],
      "value" in object && object.value.default,
    ];
  return found.filter((sql) => typeof sql === "object");
}

function typeAddress(catalog: Catalog, oid: number): Address[] {
  const type = catalog.findType(oid);
  const extension = (type?.element ?? type)?.extension;
  const owner = catalog.extension(extension) ?? catalog.typeOwner(oid);
  return owner ? [[owner.oid]] : [];
}

function directNeeds(catalog: Catalog, object: CatalogObject): Address[] {
  const columns = (indexes: readonly unknown[], table = object.parent) =>
    indexes.filter((i) => typeof i === "number").map((i): Address => [table, i]);
  const extensions = (name: string | undefined): Address[] => [[catalog.extension(name)?.oid ?? 0]];
  switch (object.kind) {
    case "index":
      return [
        ...columns([...object.keys.map(({ source }) => source), ...object.include]),
        ...object.keys.map((key): Address => [classOwner(catalog, object.method, key)?.oid ?? 0]),
        ...classesOfIndex(catalog, object).map(({ oid }): Address => [oid]),
      ];
    case "extension":
      return (object.requires ?? EXTENSIONS.get(object.name)?.requires ?? []).flatMap((name) =>
        extensions(name)
      );
    case "statistics object":
      return [[object.table], ...columns(object.keys, object.table)];
    case "publication member":
      return [[object.target], ...columns(object.targetColumns ?? [], object.target)];
    case "text search configuration":
      return Array.from(new Set(Object.values(object.mappings).flat()), (oid) => [oid]);
    case "text search dictionary":
      return extensions(
        object.template === "unaccent" && !object.installed ? "unaccent" : undefined,
      );
    case "table":
      return [[object.foreign?.declared?.server ?? 0], [object.ofType ?? 0]];
    case "range":
      // The multirange goes with its range.
      if (object.oid !== object.family[0]) return [];
      return [[object.difference ?? 0], ...typeAddress(catalog, object.subtype), [
        userCollation(catalog, object.collation?.name)?.oid ?? 0,
      ]];
    case "base type":
      return Object.values(object.functions).map((oid) => [oid ?? 0]);
    case "server":
      return [[object.wrapper]];
    case "user mapping":
      return [[object.server]];
    case "operator class":
      return [
        ...typeAddress(catalog, object.type),
        ...object.members.map(({ oid }): Address => [oid]),
      ];
    case "event trigger":
      return [[object.routine]];
    case "sequence":
      return columns([object.column]);
    case "trigger":
      return [[object.routine], ...columns(object.columns)];
    case "operator":
    case "cast":
      return [
        [object.provider ?? object.routine ?? 0],
        ...object.types.flatMap((oid) => typeAddress(catalog, oid)),
      ];
    case "domain":
      return [...typeAddress(catalog, object.value.type), [
        userCollation(catalog, object.value.collation)?.oid ?? 0,
      ]];
    case "function":
    case "procedure":
      return [object.returns, ...object.parameters.map(({ type }) => type)].flatMap((oid) =>
        typeAddress(catalog, oid)
      ).concat(object.aggregate?.uses ?? []);
    case "constraint":
      return [
        ...columns(object.columns),
        ...object.type === "foreign" ? columns(object.targetColumns, object.target) : [],
        ...object.type === "foreign"
          ? indexCopies(catalog, catalog.get<Index>(object.index)).map(({ oid }): Address => [oid])
          : [],
        ..."index" in object ? [[object.index] as const] : [],
      ];
    default:
      return [];
  }
}

export function dependenciesOf(catalog: Catalog, object: CatalogObject): Dependency[] {
  const { oid, parent } = object;
  const whole = object.kind === "system privileges" && (object.partOf ?? object.extension);
  if (whole) return [{ part: [oid], on: [whole], automatic: true }];

  const found: Dependency[] = [];
  const isKey = object.kind === "constraint" &&
    ownsIndex(object);
  const add = (part: Part, addresses: readonly Address[] = []) => {
    for (const on of addresses) {
      if (on[0] !== 0) {
        found.push({
          part,
          on,
          automatic: isKey || object.kind === "default privileges" ||
            (object.kind === "statistics object" && on[0] === object.table) ||
            (object.kind === "publication member" && on[0] === object.target &&
              on[1] === undefined) ||
            (on[0] === parent &&
              (!["trigger", "policy", "rule"].includes(object.kind) || on[1] === undefined)),
        });
      }
    }
  };
  add([oid], [[parent || object.schema], ...directNeeds(catalog, object)]);
  if (object.kind === "constraint" && object.type === "foreign") {
    // Even within one table, a key does not go by itself with a column that it references.
    for (const one of found) {
      if (one.on[1] !== undefined && !object.columns.includes(one.on[1])) one.automatic = false;
    }
  }
  if (isKey) add([object.index], [[oid]]);
  add(
    [oid],
    isTable(object) ? object.query?.uses : storedSqlOf(object).flatMap(({ uses }) => uses),
  );
  for (const other of object.kind === "range" ? object.family : []) {
    if (other !== oid) found.push({ part: [oid], on: [other], automatic: true });
  }
  if (object.kind === "operator class") {
    found.push({ part: [oid], on: [object.family], automatic: true });
  }
  if (object.installed) found.push({ part: [oid], on: [object.installed.by], automatic: true });
  if (object.copyOf) found.push({ part: [oid], on: [object.copyOf], automatic: true });
  if (isTable(object)) {
    for (const base of object.inherits ?? []) {
      found.push({ part: [oid], on: [base], automatic: object.bound !== undefined });
    }
    add([oid], object.partitionKey?.keys.flatMap(({ uses }) => uses));
    object.columns.forEach((column, i) => {
      add(object.query ? [oid] : [oid, i], [...typeAddress(catalog, column.type), [
        userCollation(catalog, column.collation)?.oid ?? 0,
      ]]);
      add([oid, i, !column.generated], column.default?.uses);
    });
  }
  return found;
}

/** The objects that may gain or lose a dependency on a changed one without changing themselves. */
function indirectUsers(
  catalog: Catalog,
  changed: CatalogObject,
  other: Catalog,
): readonly CatalogObject[] {
  const { kind, name, oid, copyOf, parent } = changed;
  if (kind === "index" && copyOf) {
    const table = catalog.find(parent);
    return table?.kind === "table" ? referencesInto(catalog, table) : [];
  }
  if (kind !== "collation" && kind !== "operator class") return [];

  // These are found by name, which matters only if the name has another meaning without them.
  const isAmbiguous = (other.find(oid)?.name ?? name) !== name || builtinLocale(name) ||
    catalog.named(name).some((one) => one.kind === kind && one.oid !== oid);
  return isAmbiguous ? catalog.objects : [];
}

/** The dependencies of each object, by the OID that they are on. */
const dependents = new CatalogIndex<number, Dependency[]>({
  entriesOf: (catalog, object) => Map.groupBy(dependenciesOf(catalog, object), ({ on }) => on[0]),
  affectedBy: indirectUsers,
});

/** The dependencies on an object and its columns, or on one column. */
export function dependentsOf(catalog: Catalog, [oid, column, isDefault]: Part): Dependency[] {
  if (isDefault) return [];
  return dependents.find(catalog, oid).flat().filter(({ on }) =>
    column === undefined || on[1] === column
  );
}

/** The objects that are directly in a schema, oldest first. The parts of tables and domains are not. */
export function objectsIn(catalog: Catalog, schema: number): CatalogObject[] {
  const oids = new Set(dependentsOf(catalog, [schema]).map(({ part }) => part[0]));
  return Array.from(oids, (oid) => catalog.find(oid)!).filter((one) => one.schema === schema);
}

/** A part as messages name it. */
export function describePart(names: Names, [oid, column, isDefault]: Part): string {
  const { catalog } = names;
  if (column !== undefined) {
    return `${isDefault ? "default value for " : ""}column ${
      catalog.get(oid).columns[column]!.name
    } of ${describePart(names, [oid])}`;
  }
  return describeObject(names, catalog.find(oid)!);
}

export function describeObject(names: Names, object: CatalogObject): string {
  const { catalog } = names;
  if (isRoutine(object)) {
    return `function ${names.printExact(object)}(${
      inputsOf(object).map(({ type }) => names.printType(catalog.type(type)))
    })`;
  }
  if ("types" in object) {
    const types = object.types.map((type) => names.printType(catalog.type(type)));
    return object.kind === "cast"
      ? `cast from ${types.join(" to ")}`
      : `operator ${names.printExact(object)}(${["NONE", ...types].slice(-2)})`;
  }
  if (object.kind === "default privileges") {
    return `default privileges on new ${
      object.on === "table" ? "relation" : object.on
    }s belonging to role ${names.shared.roleName(object.owner!)}${
      object.schema ? ` in schema ${catalog.get(object.schema).name}` : ""
    }`;
  }
  if (object.kind === "system privileges") return `${object.on} ${object.name}`;
  if (object.kind === "operator class" || object.kind === "operator family") {
    return `${object.kind} ${names.print(object)} for access method ${object.method}`;
  }
  if (object.kind === "extension") return `extension ${object.name}`;
  if (object.kind === "table" && object.foreign) return `foreign table ${names.print(object)}`;
  if (object.kind === "user mapping") {
    const user = object.owner ? names.shared.roleName(object.owner) : "public";
    return `user mapping for ${user} on server ${catalog.get(object.server).name}`;
  }
  if (object.kind === "publication member") {
    return `publication of ${describePart(names, [object.target])} in ${
      describePart(names, [object.parent])
    }`;
  }
  if (catalog.find(object.parent)?.kind === "domain") return `constraint ${object.name}`;
  if (object.parent && !object.schema) {
    return `${object.kind} ${object.name} on ${describePart(names, [object.parent])}`;
  }
  return `${isOfKind(object, "type") ? "type" : object.kind} ${names.print(object)}`;
}

/** Whether a table is at either end of a foreign key. */
export function hasForeignKeys(catalog: Catalog, oid: number): boolean {
  return catalog.children(oid, "constraint").some(({ type }) => type === "foreign") ||
    catalog.referencesTo(oid).length > 0;
}

export function persistenceOf(
  catalog: Catalog,
  relation: Relation,
): "temporary" | "unlogged" | "permanent" {
  if (catalog.isTemporary(relation)) return "temporary";
  return (relation.kind === "index" ? catalog.get(relation.parent) : relation).unlogged
    ? "unlogged"
    : "permanent";
}
