// The rows of `pg_depend`. The engine's own dependencies decide what DROP does; these restate them as
// PostgreSQL records them, with parts that are not objects here: defaults, array types and the rules of views.
import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import {
  dependenciesOf,
  type Dependency,
  dependentsOf,
  describeObject,
  describePart,
  storedSqlOf,
} from "../catalog/dependencies.ts";
import { mentioning } from "../catalog/mentions.ts";
import { notNullsOf } from "../catalog/not_null.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  type Index,
  isRoutine,
  isTable,
  isType,
  ownsIndex,
  type StoredSql,
  type Table,
  typeOidOf,
} from "../catalog/objects.ts";
import {
  addressOf,
  LANGUAGES,
  memberOid,
  memberOwner,
  notNullOid,
  PG_ATTRDEF,
  PG_CLASS,
  PG_CONSTRAINT,
  PG_REWRITE,
  PG_TYPE,
} from "./catalog_rows.ts";
import type { Finder, SystemRow } from "./system_table.ts";
import { extensionClassAt, PG_OPCLASS } from "./builtin_classes.ts";
import { triggerOfConstraint } from "./inspection/trigger_constraints.ts";

export const PG_LANGUAGE = 2612;

/** A catalog, an OID in it, and the number of a column. */
export type Place = readonly [catalog: number, oid: number, column?: number];
/** Normal, automatic, internal, of an extension, and the primary and secondary one of a partition's copy. */
export type Link = readonly [from: Place, to: Place, type: "n" | "a" | "i" | "e" | "P" | "S"];

function columnPlace(table: number, index: number): Place {
  return [PG_CLASS, table, index + 1];
}

function rulePlace(view: CatalogObject): Place {
  return [PG_REWRITE, memberOid(view.oid, -1)];
}

function defaultPlace(table: CatalogObject, index: number): Place {
  return [PG_ATTRDEF, memberOid(table.oid, index)];
}

function dependentPlace(catalog: Catalog, object: CatalogObject, { part, on }: Dependency): Place {
  const [, column] = part;
  if (column !== undefined && isTable(object)) {
    const used = object.columns[column]!.default?.uses ?? [];
    return used.includes(on) ? defaultPlace(object, column) : columnPlace(object.oid, column);
  }
  const isOfQuery = isTable(object) && object.query && on[0] !== object.schema;
  return isOfQuery ? rulePlace(object) : addressOf(catalog, object);
}

/** The types that a column, a routine or a domain is declared with. */
function declaredTypes(object: CatalogObject, column: number | undefined): number[] {
  if (isRoutine(object)) return [object.returns, ...object.parameters.map(({ type }) => type)];
  if (object.kind === "domain") return [object.value.type];
  return isTable(object) && column !== undefined ? [object.columns[column]!.type] : [];
}

/** A type's owner stands for each of its types that the object is declared with. */
function referencedPlaces(
  catalog: Catalog,
  object: CatalogObject,
  { part, on }: Dependency,
): Place[] {
  const [oid, column] = on;
  if (column !== undefined) return [columnPlace(oid, column)];
  const types = declaredTypes(object, part[1]).filter((type) =>
    catalog.typeOwner(type)?.oid === oid
  );
  return types.length > 0
    ? types.map((type) => [PG_TYPE, type])
    : [addressOf(catalog, catalog.get(oid))];
}

/** Whether PostgreSQL has no row for a dependency, or one that `impliedLinks()` gives. */
function isUnlisted(
  catalog: Catalog,
  object: CatalogObject,
  dependency: Dependency,
  all: Dependency[],
): boolean {
  const [dependentOid, dependentColumn] = dependency.part;
  const [oid, column] = dependency.on;
  const target = catalog.find(oid);
  if (!target || dependentOid !== object.oid || oid === object.installed?.by) return true;
  if (oid < FIRST_USER_OID && isRoutine(target)) return true;
  if (target === object) return dependentColumn === undefined || column === undefined;

  if (isOfViewColumn(object, target, dependency) || isInternalPart(object, target)) return true;
  if (object.kind === "index" && oid === object.parent) {
    return isUnlistedForIndex(catalog, object, column);
  }

  const isDeclared = declaredTypes(object, dependentColumn).some((type) =>
    catalog.typeOwner(type) === target
  );
  return !isDeclared && isCoveredByColumns(object, dependency, all);
}

/** The types of a view's columns are needed by the columns, not by the rule. */
function isOfViewColumn(object: CatalogObject, target: CatalogObject, { on }: Dependency): boolean {
  if (!isTable(object) || !object.query) return false;
  if (target.kind === "schema" || target.kind === "extension") return false;
  return !object.query.uses.includes(on);
}

/** Whether the two are a range and its multirange, or a constraint and its index. */
function isInternalPart(object: CatalogObject, target: CatalogObject): boolean {
  if (object.kind === "range") return target.kind === "range";
  return object.kind === "constraint" && ownsIndex(object) && target.oid === object.index;
}

/** Whether an index has no row for a column of its table, or without `column` for the table. */
function isUnlistedForIndex(catalog: Catalog, index: Index, column: number | undefined): boolean {
  const isOfConstraint = catalog.children(index.parent, "constraint").some((key) =>
    ownsIndex(key) && key.index === index.oid
  );
  const plainColumns = [...index.keys.map(({ source }) => source), ...index.include]
    .filter((source) => typeof source === "number");

  if (column === undefined) return isOfConstraint || plainColumns.length > 0;
  return isOfConstraint && plainColumns.includes(column);
}

/** What depends on columns does not also depend on their table, unless it goes with the table. */
function isCoveredByColumns(
  { kind }: CatalogObject,
  { on: [table, column], automatic }: Dependency,
  all: Dependency[],
): boolean {
  if (column !== undefined) return false;

  const goesWithColumns = kind === "constraint" || kind === "sequence" ||
    kind === "statistics object";
  if (automatic && !goesWithColumns) return false;

  return all.some(({ on: [oid, otherColumn] }) => oid === table && otherColumn !== undefined);
}

function typeOfLink(
  catalog: Catalog,
  object: CatalogObject,
  { on, automatic }: Dependency,
): Link[2] {
  if (object.copyOf === on[0]) return "P";
  if (object.kind === "sequence" && automatic) {
    return catalog.get(on[0]).columns[on[1]!]!.identity ? "i" : "a";
  }
  // A check goes with its columns, and its expression refers to them besides.
  const isOfExpression = object.kind === "constraint" && object.type === "check" &&
    object.expr.uses.includes(on);
  return automatic && !isOfExpression ? "a" : "n";
}

/** The types of the constants in stored SQL, as far as they are not built in. */
function literalTypes(catalog: Catalog, stored: StoredSql[]): number[] {
  return stored.flatMap(({ literals }) => Object.keys(literals ?? {})).map((key) => parseInt(key))
    .filter((type) => type >= FIRST_USER_OID && catalog.typeOwner(type));
}

function literalLinks(catalog: Catalog, from: Place, stored: StoredSql[]): Link[] {
  return literalTypes(catalog, stored).map((type) => [from, [PG_TYPE, type], "n"]);
}

function tableLinks({ catalog, version }: CatalogContext, table: Table): Link[] {
  const relation: Place = [PG_CLASS, table.oid];
  const rowType: Place = [PG_TYPE, typeOidOf(table)];
  const links: Link[] = [
    table.kind === "composite" ? [relation, rowType, "i"] : [rowType, relation, "i"],
  ];

  if (table.query) {
    links.push(
      [rulePlace(table), relation, "i"],
      ...literalLinks(catalog, rulePlace(table), [table.query]),
    );
  }
  if (table.query && version < 16) links.push([rulePlace(table), relation, "n"]);

  for (const [i, { default: value, generated }] of table.columns.entries()) {
    if (!value) continue;
    links.push([defaultPlace(table, i), columnPlace(table.oid, i), generated ? "i" : "a"]);
    links.push(...literalLinks(catalog, defaultPlace(table, i), [value]));
  }
  for (const [i, { type }] of table.query ? table.columns.entries() : []) {
    if (catalog.typeOwner(type)) links.push([columnPlace(table.oid, i), [PG_TYPE, type], "n"]);
  }
  for (const { column } of notNullsOf(catalog, table)) {
    links.push([
      [PG_CONSTRAINT, notNullOid(table.oid, column)],
      columnPlace(table.oid, column),
      "a",
    ]);
  }
  for (const [oid, column] of table.partitionKey?.keys.flatMap(({ uses }) => uses) ?? []) {
    if (oid === table.oid && column !== undefined) {
      links.push([columnPlace(oid, column), relation, "i"]);
    }
  }
  return links;
}

/** The links that the engine needs no dependency for. */
function impliedLinks(backend: CatalogContext, object: CatalogObject): Link[] {
  const { catalog } = backend;
  const place = addressOf(catalog, object);
  const placeOf = (oid: number) => addressOf(catalog, catalog.get(oid));
  const links = isTable(object)
    ? tableLinks(backend, object)
    : literalLinks(catalog, place, storedSqlOf(object));

  if (isType(object) && !(object.kind === "enum" && object.isShell)) {
    links.push([[PG_TYPE, typeOidOf(object) + 1], [PG_TYPE, typeOidOf(object)], "i"]);
  }
  if (object.kind === "range" && object.oid === object.family[0]) {
    links.push([[PG_TYPE, object.family[1]], place, "i"]);
  }
  if (object.kind === "constraint" && ownsIndex(object)) {
    links.push([placeOf(object.index), place, "i"]);
  }
  if (object.kind === "trigger" && object.isConstraint) {
    const constraint: Place = [PG_CONSTRAINT, memberOid(object.oid, 0)];
    links.push([constraint, place, "i"], [constraint, placeOf(object.parent), "a"]);
  }
  if (object.kind === "rule") {
    // Its actions have the rows OLD and NEW, even if they use no column of them.
    const uses = storedSqlOf(object).flatMap(({ uses }) => uses);
    if (!uses.some(([oid, column]) => oid === object.parent && column === undefined)) {
      links.push([place, placeOf(object.parent), "n"]);
    }
  }
  if (object.kind === "sequence") links.push([place, placeOf(object.schema), "n"]);
  if (isRoutine(object) && object.language === "plpgsql") {
    links.push([place, [PG_LANGUAGE, LANGUAGES.plpgsql!], "n"]);
  }
  if (isPartitionCopy(catalog, object)) links.push([place, placeOf(object.parent), "S"]);
  if (object.installed) {
    // Since version 17, the row type and the array type of a member are members too.
    const types = isType(object) && backend.version >= 17
      ? [typeOidOf(object), typeOidOf(object) + 1]
      : [];
    const members = [place, ...types.map((oid): Place => [PG_TYPE, oid])];
    links.push(...members.map((one): Link => [one, placeOf(object.installed!.by), "e"]));
  }
  return links;
}

function isPartitionCopy(catalog: Catalog, object: CatalogObject): boolean {
  const isCheck = object.kind === "constraint" && object.type === "check";
  return !isCheck && catalog.find(object.copyOf ?? 0) !== undefined;
}

/** An index depends on a column once as a plain key, once for its expressions and once for its predicate. */
function repeatedLinks(index: CatalogObject): Link[] {
  if (index.kind !== "index") return [];
  const sources = index.keys.map(({ source }) => source);
  const usedBy = (stored: StoredSql[]) =>
    stored.flatMap(({ uses }) => uses).flatMap(([oid, column]) =>
      oid === index.parent ? column ?? [] : []
    );
  const columns = [
    [...sources.filter((source) => typeof source === "number"), ...index.include],
    usedBy(sources.filter((source) => typeof source === "object")),
    usedBy(index.where ? [index.where] : []),
  ].flatMap((group) => [...new Set(group)]);
  return columns.filter((column, i) => columns.indexOf(column) < i)
    .map((column) => [[PG_CLASS, index.oid], columnPlace(index.parent, column), "a"]);
}

export function linkRow([from, to, deptype]: Link): SystemRow {
  const [classid, objid, objsubid] = from;
  const [refclassid, refobjid, refobjsubid] = to;
  return { classid, objid, objsubid, refclassid, refobjid, refobjsubid, deptype };
}

export function dependencyRows(backend: CatalogContext, object: CatalogObject): SystemRow[] {
  const { catalog } = backend;
  if (object.kind === "system privileges") return [];
  const all = dependenciesOf(catalog, object);
  const stated = all.filter((dependency) => !isUnlisted(catalog, object, dependency, all))
    .filter(({ on }) => on[0] !== object.copyOf || isPartitionCopy(catalog, object))
    .flatMap((one) =>
      referencedPlaces(catalog, object, one).map((to): Link => [
        dependentPlace(catalog, object, one),
        to,
        typeOfLink(catalog, object, one),
      ])
    );
  const distinct = new Map(
    [...stated, ...impliedLinks(backend, object)].map((link) => [link.join(), link]),
  );
  return [...distinct.values(), ...repeatedLinks(object)].map(linkRow);
}

/** Finds the constraint or the range type among whose rows is that of an index or a multirange. */
export const definingOwner: Finder = (catalog, oid) => {
  const object = catalog.find(Number(oid));
  if (object?.kind === "range") return [catalog.find(object.family[0])];
  return object?.kind === "index" ? catalog.children(object.parent, "constraint") : [];
};

/** Finds the objects whose rows of `pg_depend` may refer to an OID. */
export const dependingOn: Finder = (catalog, value) => {
  if (value === LANGUAGES.plpgsql) return catalog.objects.filter(isRoutine);
  const object = catalog.find(Number(value)) ?? catalog.typeOwner(Number(value));
  if (!object) return [];
  return [
    object,
    ...dependentsOf(catalog, [object.oid]).map(({ part }) => catalog.find(part[0])),
    ...object.kind === "schema" ? catalog.ofKind("sequence") : [],
    ...mentioning(catalog, `literal ${Number(value)}`),
  ];
};

/** `pg_describe_object()` for the parts that are not objects here. */
export function describeMember(
  { catalog, names }: CatalogContext,
  listedIn: number,
  oid: number,
): string | undefined {
  if (listedIn === PG_LANGUAGE) {
    const name = Object.keys(LANGUAGES).find((one) => LANGUAGES[one] === oid);
    return name && `language ${name}`;
  }
  if (listedIn === PG_OPCLASS) {
    const added = extensionClassAt(catalog, oid);
    const name = added && names.print({ ...catalog.extension(added.extension)!, name: added.name });
    return added && `operator class ${name} for access method ${added.method}`;
  }
  if (listedIn === PG_REWRITE) {
    const view = memberOwner(catalog, oid + 1);
    return view?.query && `rule _RETURN on ${describeObject(names, view)}`;
  }
  const trigger = listedIn === PG_CONSTRAINT && triggerOfConstraint(catalog, oid);
  if (trigger) {
    return `constraint ${trigger.name} on ${describeObject(names, catalog.get(trigger.parent))}`;
  }
  const oidOf = listedIn === PG_CONSTRAINT ? notNullOid : memberOid;
  const table = memberOwner(catalog, oid, oidOf);
  if (!table) return undefined;
  const index = table.columns.findIndex((_, i) => oidOf(table.oid, i) === oid);
  if (listedIn === PG_ATTRDEF) {
    return table.columns[index]!.default && describePart(names, [table.oid, index, true]);
  }
  const notNull = notNullsOf(catalog, table).find(({ column }) => column === index);
  return notNull && listedIn === PG_CONSTRAINT
    ? `constraint ${notNull.name} on ${describeObject(names, table)}`
    : undefined;
}

/** `pg_describe_object()` for a relation or one of its columns. */
export function describeRelation(
  { names }: CatalogContext,
  table: Table,
  column: number,
): string | undefined {
  const prefix = table.kind === "composite" ? "composite " : "";
  const whole = prefix + describeObject(names, table);
  const name = table.columns[column - 1]?.name;
  return column === 0 ? whole : name && `column ${name} of ${whole}`;
}
