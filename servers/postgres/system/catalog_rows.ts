// The rows of the larger catalogs (PostgreSQL 15, chapter 53).
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import {
  type Acl,
  aclClassOf,
  aclOf,
  BOOTSTRAP_ROLE,
  ownerOf,
  routineKey,
  systemPrivileges,
} from "../catalog/acl.ts";
import { FIRST_ASSIGNED_OID, systemTypes } from "../catalog/builtin_types.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { CatalogIndex } from "../catalog/catalog_index.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { hasForeignKeys, persistenceOf } from "../catalog/dependencies.ts";
import { isForeign } from "../catalog/foreign.ts";
import { identitySource, parentsOf } from "../catalog/inheritance.ts";
import { mentioning } from "../catalog/mentions.ts";
import {
  type BaseType,
  type CatalogObject,
  type Column,
  type Constraint,
  type Domain,
  type Index,
  inputsOf,
  isRelation,
  isRoutine,
  isTable,
  isType,
  PG_CATALOG,
  PG_TOAST,
  PUBLIC,
  type Relation,
  type Routine,
  type Table,
  type Trigger,
  typeOidOf,
} from "../catalog/objects.ts";
import { recorded, recordedTypes } from "../catalog/recorded.ts";
import { ACTION_CODES } from "../commands/catalog_writes.ts";
import { checkExpression, defaultDefinition, indexColumnNames } from "../deparser/definitions.ts";
import { viewTree } from "../deparser/stored.ts";
import { optionTexts } from "../deparser/text.ts";
import { indexAccess } from "../executor/indexes.ts";
import { isNative } from "../executor/native_routines.ts";
import { printExpr } from "../plan/print.ts";
import { PAGES } from "../state/large_object.ts";
import type { AclClass } from "../syntax/access_ast.ts";
import type { Of } from "../syntax/ast.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { baseOf } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import { aclTexts } from "./acl_text.ts";
import { indexClasses } from "./builtin_classes.ts";
import { ioColumns, physical } from "./builtin_functions.ts";
import type { SystemContext } from "./context.ts";
import { hierarchyFacts } from "./hierarchy.ts";
import type { BuiltinRoutine } from "./recorded_entries.ts";
import { type Finder, nodeTree, type SystemRow, type SystemTable } from "./system_table.ts";
import { notNullsOf } from "../catalog/not_null.ts";
import { collationKey } from "../catalog/collations.ts";
import { INDEX_METHODS } from "../commands/key_classes.ts";
import { keyColumn } from "../catalog/index_columns.ts";

export const LANGUAGES: Record<string, number> = {
  internal: 12,
  c: 13,
  sql: 14,
  plpgsql: 13006,
  typescript: 13022,
};
export const COLLATIONS: Record<string, number> = { default: 100, C: 950, POSIX: 951 };
export const HEAP_METHOD = 2;
export const GLOBAL_TABLESPACE = 1664;
/** The catalogs that all databases share, from `pg_tablespace` to `pg_parameter_acl`. */
export const SHARED_CATALOGS: readonly number[] = [
  1213,
  1214,
  1260,
  1261,
  1262,
  2396,
  2964,
  3592,
  6000,
  6100,
  6243,
];

export const PG_CLASS = 1259;
export const PG_TYPE = 1247;
export const PG_ATTRDEF = 2604;
export const PG_REWRITE = 2618;
const RELATION_KINDS = {
  table: "r",
  view: "v",
  "materialized view": "m",
  composite: "c",
  index: "i",
  sequence: "S",
};
const CATALOG_NAMES: Record<string, string> = {
  schema: "namespace",
  role: "authid",
  "default privileges": "default_acl",
  rule: "rewrite",
  "statistics object": "statistic_ext",
  "event trigger": "event_trigger",
  "foreign-data wrapper": "foreign_data_wrapper",
  server: "foreign_server",
  "user mapping": "user_mapping",
  "operator class": "opclass",
  "operator family": "opfamily",
  "system privileges": "init_privs",
  "text search configuration": "ts_config",
  "text search dictionary": "ts_dict",
};
export const FIRING_CODES = { true: "O", false: "D", replica: "R", always: "A" };
const EVENT_BITS = { insert: 4, delete: 8, update: 16, truncate: 32 };

export function allOfKind<K extends CatalogObject["kind"]>(
  { catalog }: CatalogContext,
  kind: K,
): Of<CatalogObject, K>[] {
  const builtins = catalog.builtins.all.filter((one): one is Of<CatalogObject, K> =>
    one.kind === kind
  );
  return [...builtins, ...catalog.ofKind(kind)];
}

/** Members stay below 2^31, since some clients read OIDs as signed integers. */
const FIRST_MEMBER_OID = 2 ** 30;
export const MEMBER_STRIDE = 601;
export const PG_CONSTRAINT = 2606;

/** An OID for a default, a NOT NULL constraint or an enum label, which are not objects of their own here. */
export function memberOid(owner: number, index: number): number {
  return FIRST_MEMBER_OID + (owner * MEMBER_STRIDE + index) % FIRST_MEMBER_OID;
}

/** The objects that may have a member with this OID. They are three OIDs apart, and have fewer than 1,803. */
export function memberOwners(catalog: Catalog, oid: number): CatalogObject[] {
  if (oid < FIRST_MEMBER_OID) return [];
  const found = [];
  // The OIDs of members start again from the first once those of objects are large.
  for (let offset = oid - FIRST_MEMBER_OID;; offset += FIRST_MEMBER_OID) {
    const nearest = Math.floor(offset / MEMBER_STRIDE);
    if (nearest - 2 > catalog.newestOid) return found;
    found.push(...[0, 1, 2, -1].flatMap((back) => catalog.find(nearest - back) ?? []));
  }
}

/** The two OIDs after these belong to the next object, for its TOAST table and its rule. */
const MEMBERS_PER_TABLE = 3 * MEMBER_STRIDE - 2;
const FIRST_NOT_NULL = 900;

/**
 * Some tools tell objects apart by OID alone, so this is not that of a default, in all but the
 * widest tables.
 */
export function notNullOid(table: number, column: number): number {
  return memberOid(table, (FIRST_NOT_NULL + column) % MEMBERS_PER_TABLE);
}

/** The table with a column whose default, or whose NOT NULL, has this OID. */
export function memberOwner(catalog: Catalog, oid: number, oidOf = memberOid): Table | undefined {
  return memberOwners(catalog, oid).filter(isTable)
    .find((table) => table.columns.some((_, i) => oidOf(table.oid, i) === oid));
}

/** Finds the object that has an OID in `pg_depend` and its kin, as itself, as a type or as a member. */
export const withAddress: Finder = (catalog, value) => {
  const oid = Number(value);
  return [
    catalog.find(oid),
    catalog.typeOwner(oid),
    ...memberOwners(catalog, oid),
    ...catalog.definedAs(String(oid)).filter(({ kind }) => kind === "system privileges"),
  ];
};

export function named(backend: CatalogContext, object: CatalogObject): SystemRow {
  const { oid, name, schema } = object;
  return {
    oid,
    name,
    namespace: schema,
    owner: ownerOf(backend.catalog, object),
    acl: aclTexts(backend, oid === PUBLIC ? aclOf(backend.catalog, object) : object.acl),
  };
}

/** The privileges of a built-in relation, type or schema, if they have been changed. */
export function changedAclOf(backend: CatalogContext, oid: number): string[] | undefined {
  const object = backend.catalog.builtins.byOid.get(oid);
  const kind = object && aclClassOf(object);
  return kind && changedPrivileges(backend, kind, object.name);
}

/** The catalog that lists an object, and its OID there. */
export function addressOf(catalog: Catalog, object: CatalogObject): [catalog: number, oid: number] {
  if (object.kind === "system privileges" && object.on === "large object") {
    return [PAGES.id, Number(object.name)];
  }
  if (object.kind === "system privileges" && object.describes) {
    return [object.describes, Number(object.name)];
  }
  const asType = isType(object) && (object.kind === "composite" || !isTable(object));
  const name = asType
    ? "type"
    : isRelation(object)
    ? "class"
    : isRoutine(object)
    ? "proc"
    : object.kind === "publication member"
    ? `publication_${catalog.find(object.target)!.kind === "schema" ? "namespace" : "rel"}`
    : CATALOG_NAMES[object.kind] ?? object.kind;
  return [
    catalog.builtins.byName.get(`pg_${name}`)![0]!.oid,
    asType ? typeOidOf(object) : object.oid,
  ];
}

function columnsOf(backend: SystemContext, relation: Relation): readonly Column[] {
  if (relation.kind !== "index") {
    return (relation.kind === "sequence" ? backend.sequences.asTable(relation) : relation).columns;
  }
  const classes = indexClasses(backend, relation);
  const keys = indexAccess(backend, relation).keys.map((key, i) => {
    const stored = relation.method === "hash" ? t.int4.oid : classes[i]!.keytype;
    if (!stored) {
      return { type: key.type.oid, typmod: key.typmod ?? -1, collation: key.type.collation?.name };
    }
    const isElement = stored === t.anyelement.oid;
    return { type: isElement ? baseOf(key.type).element!.oid : stored, typmod: -1 };
  });
  const { columns } = backend.catalog.get(relation.parent);
  const included = relation.include.map((i) => columns[i]!).map(({ type, typmod }) => ({
    type,
    typmod,
  }));

  const names = indexColumnNames(backend, relation);
  return [...keys, ...included].map((column, i) => ({
    ...column,
    name: names[i]!,
    statistics: relation.keys[i]?.statistics,
  }));
}

/** Types such as `internal` are only listed. Arrays of the system relations' rows are not. */
export function builtinTypeRows(backend: SystemContext): SystemRow[] {
  const { catalog, version } = backend;
  const { byOid } = systemTypes();
  const common = { namespace: PG_CATALOG, owner: BOOTSTRAP_ROLE, isdefined: true, typmod: -1 };
  const domains = catalog.builtins.all.filter(({ kind }) => kind === "domain")
    .flatMap(({ oid }) => [catalog.type(oid), catalog.type(oid + 1)]);
  const listed = recorded("types", version).filter(({ oid }) => !byOid.has(oid));
  const rowTypes = catalog.builtins.all.filter(isTable)
    .filter((table) => typeOidOf(table) >= FIRST_ASSIGNED_OID).map((table) => ({
      ...listed.find(({ relid }) => relid),
      ...common,
      oid: typeOidOf(table),
      name: table.name,
      namespace: table.schema,
      relid: table.oid,
      array: 0,
    }));
  return [
    ...typeRows(backend, [...byOid.values(), ...domains]),
    ...listed.map((row) => ({ ...row, ...common })),
    ...rowTypes,
  ];
}

function storageOptions(relation: Relation, ofToast: boolean): string[] | undefined {
  const texts = ("options" in relation && optionTexts(relation.options) || [])
    .filter((text) => text.startsWith("toast.") === ofToast).map((text) =>
      text.replace(/^toast\./, "")
    );
  return texts.length > 0 ? texts : undefined;
}

/** A TOAST table is listed only to carry the options that were given for it. */
export function toastRows(relation: Relation): SystemRow[] {
  const options = storageOptions(relation, true);
  if (!options) return [];
  return [{
    oid: memberOid(relation.oid, -2),
    name: `pg_toast_${relation.oid}`,
    namespace: PG_TOAST,
    kind: "t",
    persistence: "p",
    options,
  }];
}

/** The relation whose TOAST table has this OID. */
export function toastOwner(catalog: Catalog, oid: t.Value): CatalogObject | undefined {
  return memberOwners(catalog, Number(oid)).find((one) => memberOid(one.oid, -2) === oid);
}

export function classRow(backend: SystemContext, relation: Relation): SystemRow {
  const { catalog } = backend;
  const { oid, kind } = relation;
  const constraints = catalog.children(oid, "constraint");
  return {
    ...named(backend, relation),
    kind: isForeign(relation) ? "f" : RELATION_KINDS[kind],
    type: isTable(relation) ? typeOidOf(relation) : 0,
    filenode: oid,
    ...SHARED_CATALOGS.includes(oid) && { isshared: true, tablespace: GLOBAL_TABLESPACE },
    persistence: persistenceOf(catalog, relation)[0],
    options: storageOptions(relation, false),
    toastrelid: storageOptions(relation, true) && memberOid(oid, -2),
    am: kind === "index"
      ? INDEX_METHODS.get(relation.method)
      : "rm".includes(RELATION_KINDS[kind])
      ? HEAP_METHOD
      : 0,
    natts: kind === "index"
      ? relation.keys.length + relation.include.length
      : columnsOf(backend, relation).length,
    hasindex: catalog.children(oid, "index").length > 0,
    checks: constraints.filter(({ type }) => type === "check").length,
    ispopulated: !(isTable(relation) && relation.unpopulated),
    hasrules: kind.endsWith("view") || catalog.children(oid, "rule").length > 0,
    oftype: relation.kind === "table" && relation.ofType
      ? typeOidOf(backend.catalog.get(relation.ofType))
      : 0,
    replident: kind !== "table" && kind !== "materialized view" || isForeign(relation)
      ? "n"
      : typeof relation.replicaIdentity === "number"
      ? "i"
      : relation.replicaIdentity?.[0] ?? "d",
    ...isTable(relation) &&
      { rowsecurity: relation.rowSecurity, forcerowsecurity: relation.forceRowSecurity },
    hastriggers: hasForeignKeys(catalog, oid) || catalog.children(oid, "trigger").length > 0 ||
      constraints.some(({ deferrable }) => deferrable),
    ...hierarchyFacts(backend, relation),
    ...isTable(relation) && relation.lingering,
  };
}

const usedCollations = new CatalogIndex<string, true>({
  entriesOf(_, object) {
    const names = isTable(object)
      ? object.columns.map(({ collation }) => collation)
      : object.kind === "domain"
      ? [object.value.collation]
      : [object.kind === "range" ? object.collation?.name : undefined];
    return names.flatMap((name) => name === undefined ? [] : [[name, true] as const]);
  },
});

/** The OIDs of the built-in collations and of the others that columns use, by key. */
export function collations({ catalog, names }: CatalogContext): Record<string, number> {
  return names.cached(collations, () => {
    const used = usedCollations.keys(catalog).sort();
    return {
      ...Object.fromEntries(used.map((name, i) => [name, 15_000 + i])),
      ...Object.fromEntries(catalog.ofKind("collation").map((one) => [collationKey(one), one.oid])),
      ...COLLATIONS,
    };
  });
}

const MAX_NAMED_COLLATIONS = 4096;
/** The built-in collations that statements have named while no column used them, by OID. */
const namedCollations = new Map<number, string>();

/** The OID of a collation. That of an unlisted one follows from its name, and so outlasts a restart. */
export function collationOid(backend: CatalogContext, key: string): number {
  const listed = collations(backend)[key];
  if (listed) return listed;

  const oid = FIRST_MEMBER_OID + crc32c(encodeUtf8(key)) % FIRST_MEMBER_OID;
  if (namedCollations.size >= MAX_NAMED_COLLATIONS) namedCollations.clear();
  namedCollations.set(oid, key);
  return oid;
}

export function collationKeyOf(backend: CatalogContext, oid: number): string | undefined {
  return Object.entries(collations(backend)).find(([, listed]) => listed === oid)?.[0] ??
    namedCollations.get(oid);
}

/** The column `collation`, if a column or a domain has another one than its built-in type. */
function collationColumn(backend: CatalogContext, name: string | undefined): SystemRow | undefined {
  const collation = name && collations(backend)[name];
  return collation ? { collation } : undefined;
}

/** The declared dimensions of an array. The columns of a query have none, and an index has those of its table. */
function dimensionsOf(backend: SystemContext, relation: Relation, index: number): number {
  if (relation.kind === "index") {
    const source = relation.keys[index]?.source ?? relation.include[index - relation.keys.length];
    const table = backend.catalog.get(relation.parent);
    return typeof source === "number" ? dimensionsOf(backend, table, source) : 0;
  }
  if (!isTable(relation) || relation.query) return 0;
  const { type, dimensions = 1, inherited } = relation.columns[index]!;
  if (inherited) return 0;
  const { element, base } = backend.catalog.type(type);
  return element && !base ? dimensions : 0;
}

/** By their numbers, from -1 downwards. */
const SYSTEM_COLUMNS = { ctid: 27, xmin: 28, cmin: 29, xmax: 28, cmax: 29, tableoid: 26 };

export function systemAttributeRows(backend: SystemContext, relation: Relation): SystemRow[] {
  if (["view", "index", "composite"].includes(relation.kind)) return [];
  return Object.entries(SYSTEM_COLUMNS).map(([name, typid], i) => ({
    ...physical(backend, backend.catalog.type(typid)),
    relid: relation.oid,
    name,
    typid,
    num: -1 - i,
    typmod: -1,
    cacheoff: -1,
    notnull: true,
    islocal: true,
    ...backend.version >= 17 && { stattarget: null },
  }));
}

export function attributeRows(backend: SystemContext, relation: Relation): SystemRow[] {
  // In a catalog, the columns before the first of varying length are never NULL.
  let isFixedPart = relation.kind === "table" &&
    backend.catalog.builtins.definitions.has(relation.oid);
  return columnsOf(backend, relation).map((column, i) => {
    const type = backend.catalog.type(column.type);
    const [owner, at] = relation.kind === "table"
      ? identitySource(backend.catalog, relation, i)
      : [];
    const { identity } = owner ? owner.columns[at!]! : column;
    isFixedPart &&= type.length > 0;
    return {
      ...physical(backend, backend.catalog.findType(column.formerType ?? 0) ?? type),
      relid: relation.oid,
      name: column.name,
      typid: column.dropped ? 0 : column.type,
      num: i + 1,
      typmod: column.typmod,
      stattarget: (column.statistics ?? -1) < 0 && backend.version >= 17
        ? null
        : column.statistics ?? -1,
      compression: column.compression?.[0],
      options: optionTexts(column.options),
      fdwoptions: optionTexts(column.foreignOptions),
      ...column.storage && { storage: column.storage === "extended" ? "x" : column.storage[0] },
      cacheoff: -1,
      ndims: dimensionsOf(backend, relation, i),
      notnull: column.notNull || isFixedPart || relation.kind === "sequence",
      hasdef: column.default !== undefined,
      identity: identity && (identity === "always" ? "a" : "d"),
      generated: column.generated ? column.virtual && backend.version >= 18 ? "v" : "s" : "",
      acl: column.acl?.[0] && aclTexts(backend, column.acl),
      isdropped: column.dropped,
      islocal: !column.inherited && !(isTable(relation) && relation.bound),
      inhcount: isTable(relation)
        ? parentsOf(backend.catalog, relation).filter(({ columns }) =>
          columns.some(({ name }) => name === column.name)
        ).length
        : 0,
      ...collationColumn(backend, column.collation ?? type.collation?.name),
    };
  });
}

function baseTypeColumns(backend: CatalogContext, { like, functions }: BaseType): SystemRow {
  const { input, output, receive, send } = functions;
  return {
    ...physical(backend, backend.catalog.type(like)),
    type: "b",
    input,
    output,
    receive,
    send,
  };
}

export function typeRows(backend: SystemContext, types: t.Type[]): SystemRow[] {
  const { catalog } = backend;
  const isMultirange = ({ oid, name }: t.Type) => {
    const owner = catalog.typeOwner(oid);
    return owner?.kind === "range" ? owner.family[1] === oid : name.includes("multi");
  };
  return types.filter((type) => catalog.provides(type.element ?? type)).map((type) => {
    const owner = catalog.typeOwner(type.oid);
    const domain = type.base && owner?.kind === "domain" ? owner : undefined;
    const element = domain ? undefined : type.element;
    const known = recordedTypes(backend.version).get(type.oid);
    return {
      ...known,
      ...physical(backend, type),
      oid: type.oid,
      name: type.name,
      namespace: (owner ?? catalog.extension(type.extension))?.schema ?? PG_CATALOG,
      owner: owner?.owner ?? BOOTSTRAP_ROLE,
      acl: owner && !element && aclClassOf(owner) === "type"
        ? changedAclOf(backend, owner.oid) ?? aclTexts(backend, owner.acl)
        : owner || element
        ? null
        : changedPrivileges(backend, "type", type.name),
      category: known?.category ?? type.category,
      ispreferred: type.preferred,
      isdefined: true,
      delim: (type.element ?? type) === t.box ? ";" : ",",
      type: known
        ? known.type
        : domain
        ? "d"
        : type.fields
        ? "c"
        : type.labels
        ? "e"
        : type.category === "R"
        ? isMultirange(type) ? "m" : "r"
        : t.inCategory(type, "pseudo", "unknown")
        ? "p"
        : "b",
      relid: domain ? 0 : type.fields && owner?.oid,
      elem: element?.oid ?? known?.elem,
      ...ioColumns(backend, type),
      ...collationColumn(backend, type.collation?.name),
      array: type.arrayOid,
      basetype: type.base?.oid,
      notnull: domain?.value.notNull,
      typmod: domain?.value.typmod ?? -1,
      default: domain && defaultDefinition(backend, domain),
      defaultbin: domain &&
        nodeTree(backend, (pretty) => defaultDefinition(backend, domain, 0, pretty)),
      ...owner?.kind === "base type" && !element && baseTypeColumns(backend, owner),
      ...owner?.kind === "enum" && owner.isShell &&
        { type: "p", category: "P", isdefined: false, array: 0 },
    };
  });
}

function numbered(columns: number[]): number[] {
  return columns.map((column) => column + 1);
}

/** The number of parents that hand a check down. */
function inheritedCount(catalog: Catalog, { parent, name }: Constraint): number {
  return parentsOf(catalog, catalog.get(parent)).filter(({ oid }) =>
    catalog.children(oid, "constraint").some((one) => one.name === name)
  ).length;
}

export function constraintRow(backend: SystemContext, one: Constraint): SystemRow {
  const owner = backend.catalog.find(one.parent)!;
  return {
    ...named(backend, one),
    namespace: owner.schema,
    type: one.type === "exclusion" ? "x" : one.type[0],
    deferrable: one.deferrable,
    deferred: one.deferred,
    validated: one.valid,
    enforced: !one.notEnforced,
    period: one.period,
    islocal: !one.copyOf || one.local === true && !(owner as Table).bound,
    inhcount: one.copyOf && (one.type === "check" ? inheritedCount(backend.catalog, one) : 1),
    parentid: one.type === "check" ? 0 : one.copyOf,
    noinherit: one.type === "check"
      ? one.noInherit
      : !one.copyOf && !(one.type === "foreign" && (owner as Table).partitionKey),
    [owner.kind === "domain" ? "typid" : "relid"]: owner.oid,
    key: one.columns.length > 0 ? numbered(one.columns) : null,
    fupdtype: " ",
    fdeltype: " ",
    fmatchtype: " ",
    ...(one.type === "check"
      ? { bin: nodeTree(backend, (pretty) => checkExpression(backend, one, pretty)) }
      : { indid: one.index }),
    ...(one.type === "foreign" &&
      {
        fdelsetcols: one.resetColumns && numbered(one.resetColumns),
        frelid: one.target,
        fkey: numbered(one.targetColumns),
        fupdtype: ACTION_CODES[one.onUpdate],
        fdeltype: ACTION_CODES[one.onDelete],
        fmatchtype: one.matchFull ? "f" : "s",
      }),
  };
}

export function notNullRows({ catalog }: CatalogContext, table: Table): SystemRow[] {
  return notNullsOf(catalog, table).map((one) => ({
    oid: notNullOid(table.oid, one.column),
    name: one.name,
    namespace: table.schema,
    type: "n",
    enforced: true,
    validated: !one.notValid,
    relid: table.oid,
    islocal: one.isLocal,
    inhcount: one.inheritedCount,
    noinherit: one.noInherit,
    key: [one.column + 1],
    fupdtype: " ",
    fdeltype: " ",
    fmatchtype: " ",
  }));
}

/** Since version 17, the NOT NULL of a domain is a constraint. */
export function domainNotNullRows({ version }: CatalogContext, domain: Domain): SystemRow[] {
  if (version < 17 || !domain.value.notNull) return [];
  return [{
    oid: memberOid(domain.oid, 0),
    name: `${domain.name}_not_null`,
    namespace: domain.schema,
    type: "n",
    enforced: true,
    validated: true,
    typid: domain.oid,
    islocal: true,
    fupdtype: " ",
    fdeltype: " ",
    fmatchtype: " ",
  }];
}

/** Finds the domain that has a constraint of some name. */
export const withDomainConstraint: Finder = (catalog, value) => {
  const name = value as string;
  const owners = catalog.named(name).map(({ parent }) => catalog.find(parent));
  return [...owners, ...catalog.named(name.replace(/_not_null$/, ""))]
    .filter((one) => one?.kind === "domain");
};

export function indexRow(backend: SystemContext, index: Index): SystemRow {
  const { constraint, keys, where } = indexAccess(backend, index);
  return {
    exrelid: index.oid,
    relid: index.parent,
    natts: keys.length + index.include.length,
    nkeyatts: keys.length,
    isexclusion: index.exclusion !== undefined,
    isunique: index.unique || constraint?.period,
    nullsnotdistinct: index.nullsNotDistinct,
    isprimary: constraint?.type === "primary",
    immediate: !constraint?.deferrable,
    isvalid: !index.incomplete && !index.unbuilt,
    isclustered: backend.catalog.get(index.parent).clusteredOn === index.oid,
    isreplident: backend.catalog.get(index.parent).replicaIdentity === index.oid,
    isready: true,
    islive: true,
    ...index.flags,
    key: numbered([
      ...index.keys.map((key) => keyColumn(key) ?? -1),
      ...index.include,
    ]),
    collation: keys.map(({ type }) =>
      collations(backend)[type.collation?.name ?? ""] ?? physical(backend, type).collation
    ),
    class: indexClasses(backend, index).map(({ oid }) => oid),
    option: index.keys.map((key) => Number(key.descending) + 2 * Number(key.nullsFirst)),
    exprs: nodeTree(
      backend,
      (pretty) =>
        keys.filter((_, i) => keyColumn(index.keys[i]!) === undefined).map((key) =>
          printExpr(key, backend, pretty)
        )
          .join(
            ", ",
          ),
    ),
    pred: nodeTree(backend, (pretty) => where && printExpr(where, backend, pretty)),
  };
}

export function routineRow(backend: CatalogContext, routine: Routine): SystemRow {
  const { parameters, settings } = routine;
  const inputs = inputsOf(routine);
  return {
    ...named(backend, routine),
    lang: LANGUAGES[routine.language],
    cost: routine.cost ?? (isNative(routine) ? 1 : 100),
    rows: routine.returnsSet ? routine.rows ?? 1000 : 0,
    leakproof: routine.leakproof,
    kind: routine.aggregate ? "a" : routine.kind[0],
    secdef: routine.securityDefiner,
    isstrict: routine.strict,
    retset: routine.returnsSet,
    volatile: routine.volatility[0],
    parallel: routine.parallel?.[0] ?? "u",
    nargs: inputs.length,
    nargdefaults: inputs.filter((input) => input.default).length,
    rettype: routine.returns,
    argtypes: inputs.map(({ type }) => type),
    src: routine.boundBody ? "" : routine.body,
    bin: routine.library,
    sqlbody: routine.boundBody?.sql,
    variadic: inputs.at(-1)?.mode === "variadic"
      ? backend.catalog.type(inputs.at(-1)!.type).element?.oid ?? inputs.at(-1)!.type
      : 0,
    ...(parameters.some(({ mode }) => mode !== "in") &&
      {
        allargtypes: parameters.map(({ type }) => type),
        argmodes: parameters.map(({ mode }) => mode === "inout" ? "b" : mode[0]),
      }),
    ...(parameters.some(({ name }) => name) && { argnames: parameters.map(({ name }) => name) }),
    config: optionTexts(Object.fromEntries(settings)),
  };
}

const builtinRows = new WeakMap<Routine, SystemRow>();

function builtinRoutineRow(backend: CatalogContext, routine: BuiltinRoutine): SystemRow {
  if (!builtinRows.has(routine)) {
    builtinRows.set(routine, {
      ...routineRow(backend, routine),
      kind: routine.form,
      ...routine.facts,
    });
  }
  return builtinRows.get(routine)!;
}

/** The privileges of a built-in object by its name, if they have been changed. */
export function changedPrivileges(
  backend: CatalogContext,
  on: AclClass,
  name: string,
): string[] | undefined {
  const { oid, acl } = systemPrivileges(backend.catalog, on, name);
  return oid === 0 ? undefined : aclTexts(backend, acl);
}

export function builtinRoutineRows(
  backend: CatalogContext,
  routines: readonly BuiltinRoutine[],
): SystemRow[] {
  const { catalog } = backend;
  const changed = new Set(
    catalog.ofKind("system privileges").map(({ name }) => name.split("(")[0]),
  );
  return routines.map((routine) => {
    const row = builtinRoutineRow(backend, routine);
    if (!changed.has(routine.name)) return row;

    const { oid, owner, acl, traits } = systemPrivileges(
      catalog,
      "function",
      routineKey(catalog, routine),
    );
    if (oid === 0) return row;
    const altered = traits ? builtinRoutineRow(backend, { ...routine, ...traits }) : row;
    return { ...altered, owner, acl: aclTexts(backend, acl) };
  });
}

function initialPrivilegeRow(
  backend: CatalogContext,
  object: CatalogObject,
  privtype: "e" | "i",
  acl: Acl | undefined,
): SystemRow {
  const [classoid, objoid] = addressOf(backend.catalog, object);
  return { objoid, classoid, privtype, initprivs: aclTexts(backend, acl) };
}

/** The privileges that dumps leave out: those that members of extensions and changed built-in objects began with. */
export const INITIAL_PRIVILEGES: SystemTable = {
  oid: 3394,
  columns: {
    objoid: "oid",
    classoid: "oid",
    objsubid: "int4",
    privtype: "char",
    initprivs: "aclitem[]",
  },
  rows(backend) {
    const { catalog } = backend;
    const changed = catalog.builtins.all.filter(({ oid }) => changedAclOf(backend, oid));
    const members = mentioning(catalog, "extension member").filter((one) => one.installed!.acl);
    // Changes are kept by name, so an object without one has its first privileges.
    const firstAclOf = (one: CatalogObject) => aclOf(catalog, { ...one, name: "" });
    return [
      ...changed.map((one) => initialPrivilegeRow(backend, one, "i", firstAclOf(one))),
      ...members.map((one) => initialPrivilegeRow(backend, one, "e", one.installed!.acl)),
    ];
  },
};

export function triggerRow(backend: CatalogContext, one: Trigger): SystemRow {
  const type = one.events.reduce(
    (bits, event) => bits | EVENT_BITS[event],
    Number(one.forEachRow) + { before: 2, after: 0, "instead of": 64 }[one.timing],
  );
  return {
    parentid: one.copyOf,
    ...named(backend, one),
    type,
    relid: one.parent,
    foid: one.routine,
    enabled: FIRING_CODES[`${one.enabled}`],
    deferrable: one.deferrable,
    initdeferred: one.deferred,
    constraint: one.isConstraint ? memberOid(one.oid, 0) : 0,
    nargs: one.args.length,
    args: encodeUtf8(one.args.map((arg) => `${arg}\0`).join("")),
    qual: one.when?.sql,
    oldtable: one.transitions?.old,
    newtable: one.transitions?.new,
    attr: numbered(one.columns),
  };
}

/** The OIDs of PostgreSQL's trigger functions for a deleted key. Those for an updated one follow them. */
const ACTION_FUNCTIONS = {
  cascade: 1646,
  restrict: 1648,
  "set null": 1650,
  "set default": 1652,
  "no action": 1654,
};
const CHECK_FUNCTION = 1644;
const RECHECK_FUNCTION = 1250;

function recheckTriggerRow(key: Constraint & { index: number }): SystemRow {
  const oid = memberOid(key.oid, 0);
  return {
    oid,
    name: `${key.type === "primary" ? "PK" : "Unique"}_ConstraintTrigger_${oid}`,
    relid: key.parent,
    foid: RECHECK_FUNCTION,
    type: EVENT_BITS.insert + EVENT_BITS.update + 1,
    enabled: "O",
    isinternal: true,
    constrindid: key.index,
    constraint: key.oid,
    deferrable: true,
    initdeferred: key.deferred,
    attr: [],
    args: new Uint8Array(),
  };
}

/** The triggers by which PostgreSQL enforces a foreign or a deferrable key. They are only listed. */
export function keyTriggerRows({ catalog }: CatalogContext, key: Constraint): SystemRow[] {
  if (key.type === "check") return [];
  if (key.type !== "foreign") return key.deferrable ? [recheckTriggerRow(key)] : [];
  const triggers = [
    { event: EVENT_BITS.delete, action: key.onDelete, foid: ACTION_FUNCTIONS[key.onDelete] },
    { event: EVENT_BITS.update, action: key.onUpdate, foid: ACTION_FUNCTIONS[key.onUpdate] + 1 },
    { event: EVENT_BITS.insert, foid: CHECK_FUNCTION },
    { event: EVENT_BITS.update, foid: CHECK_FUNCTION + 1 },
  ];
  return triggers.map(({ event, action, foid }, i) => {
    const [relid, constrrelid] = action ? [key.target, key.parent] : [key.parent, key.target];
    const oid = memberOid(key.oid, i);
    const mayWait = !action || action === "no action";
    return {
      oid,
      name: `RI_ConstraintTrigger_${action ? "a" : "c"}_${oid}`,
      relid,
      foid,
      type: event + 1,
      enabled: catalog.get(relid).skipsForeignKeys ? "D" : "O",
      isinternal: true,
      constrrelid,
      constrindid: key.index,
      constraint: key.oid,
      deferrable: key.deferrable && mayWait,
      initdeferred: key.deferred && mayWait,
      attr: [],
      args: new Uint8Array(),
    };
  });
}

export function descriptionRows(catalog: Catalog, object: CatalogObject): SystemRow[] {
  const [classoid, objoid] = addressOf(catalog, object);
  const columns = isTable(object) ? object.columns : [];
  // The fields of a composite type are the columns of its relation.
  const own = [object, ...columns].flatMap(({ comment }, objsubid) => {
    const holder = objsubid === 0
      ? { classoid, objoid }
      : { classoid: PG_CLASS, objoid: object.oid };
    return comment ? { ...holder, objsubid, description: comment } : [];
  });
  return own.concat(columns.flatMap(({ notNullTraits }, i) => {
    const description = notNullTraits?.comment;
    return description
      ? { classoid: PG_CONSTRAINT, objoid: notNullOid(objoid, i), objsubid: 0, description }
      : [];
  }));
}

/** The text of an empty `pg_node_tree`. The engine has no trees for the actions of rules. */
const NO_NODE = "<>";

/** The query of a view counts as its rule for SELECT. */
export function ruleRows(backend: SystemContext, object: CatalogObject): SystemRow[] {
  const { oid } = object;
  if (isTable(object) && object.query) {
    return [{
      oid: memberOid(oid, -1),
      rulename: "_RETURN",
      ev_class: oid,
      ev_type: "1",
      ev_enabled: "O",
      is_instead: true,
      ev_qual: NO_NODE,
      ev_action: viewTree(backend, object),
    }];
  }
  if (object.kind !== "rule") return [];
  return [{
    oid,
    rulename: object.name,
    ev_class: object.parent,
    ev_type: { update: "2", insert: "3", delete: "4" }[object.event],
    ev_enabled: FIRING_CODES[`${object.enabled}`],
    is_instead: object.instead,
    ev_qual: object.when?.sql ?? NO_NODE,
    ev_action: NO_NODE,
  }];
}
