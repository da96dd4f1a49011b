// PostgreSQL 15, chapter 37. Except in `tables`, `columns`, `routines` and `parameters`, only
// objects that users have created are listed.
import {
  type Acl,
  ACL_CLASSES,
  aclOf,
  EVERYBODY,
  ownerOf,
  PRIVILEGES,
  withGrant,
} from "../catalog/acl.ts";
import { userCollation } from "../catalog/collations.ts";
import type { CatalogContext } from "../catalog/context.ts";
import {
  type CatalogObject,
  type Constraint,
  FIRST_USER_OID,
  type Index,
  isRoutine,
  isTable,
  liveColumns,
  type Routine,
  type Table,
  type Trigger,
} from "../catalog/objects.ts";
import type { Rights } from "../catalog/rights.ts";
import { isInsertable, isUpdatable } from "./updatable.ts";
import {
  checkExpression,
  defaultDefinition,
  triggerAction,
  triggerDefinition,
} from "../deparser/definitions.ts";
import { viewDefinition } from "../deparser/stored.ts";
import { indexAccess } from "../executor/indexes.ts";
import type { Library } from "../functions/library.ts";
import { baseType } from "../plan/expr.ts";
import type { TriggerEvent } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { explodeAcl } from "./acl_text.ts";
import { builtinRoutines } from "./builtin_entries.ts";
import { definer } from "./catalog_functions.ts";
import { allOfKind } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import {
  type Finder,
  partsOf,
  type SystemColumns,
  type SystemRow,
  type SystemTable,
  usersOf,
  withName,
  withSpecificName,
} from "./system_table.ts";
import { notNullsOf, tablesWithNotNull } from "../catalog/not_null.ts";
import { keyColumn } from "../catalog/index_columns.ts";

const CONSTRAINT_TYPES: Record<string, string> = {
  check: "CHECK",
  primary: "PRIMARY KEY",
  unique: "UNIQUE",
  foreign: "FOREIGN KEY",
};
const BINARY_PRECISIONS: Record<string, number> = {
  int2: 16,
  int4: 32,
  int8: 64,
  float4: 24,
  float8: 53,
};

const CHANGING_PRIVILEGES = [
  "insert",
  "update",
  "delete",
  "truncate",
  "references",
  "trigger",
] as const;

export const ROUTINE_KEYS = { routine_name: withName, specific_name: withSpecificName };

export function yesOrNo(value: unknown): string {
  return value ? "YES" : "NO";
}

/** The three columns that identify an object. */
export function path(noun: string): SystemColumns {
  return { [`${noun}_catalog`]: "name", [`${noun}_schema`]: "name", [`${noun}_name`]: "name" };
}

/** The columns that describe a type, in the order that most views have. */
export const TYPE_COLUMNS: SystemColumns = {
  data_type: "varchar",
  character_maximum_length: "int4",
  character_octet_length: "int4",
  ...path("character_set"),
  ...path("collation"),
  numeric_precision: "int4",
  numeric_precision_radix: "int4",
  numeric_scale: "int4",
  datetime_precision: "int4",
  interval_type: "varchar",
  interval_precision: "int4",
};
/** The columns that follow those, which mostly concern features that PostgreSQL lacks. */
export const UDT_COLUMNS: SystemColumns = {
  ...path("udt"),
  ...path("scope"),
  maximum_cardinality: "int4",
  dtd_identifier: "name",
};

export function identify(
  { catalog, database }: SystemContext,
  noun: string,
  object: CatalogObject | undefined,
  name = object?.name,
): SystemRow {
  const schema = object
    ? catalog.get((catalog.find(object.parent) ?? object).schema).name
    : "pg_catalog";
  return {
    [`${noun}_catalog`]: database.config.database,
    [`${noun}_schema`]: schema,
    [`${noun}_name`]: name,
  };
}

export function identifyCollation(backend: SystemContext, key: string): SystemRow {
  const defined = userCollation(backend.catalog, key);
  return identify(backend, "collation", defined, defined?.name ?? key);
}

/** The objects that the current role owns or has any privilege on, other than MAINTAIN. */
function accessible<T extends CatalogObject>(
  { names: { rights } }: CatalogContext,
  objects: readonly T[],
): T[] {
  return objects.filter((one) =>
    rights.owns(one) || rights.held(one).replaceAll(PRIVILEGES.maintain, "") ||
    isTable(one) && liveColumns(one).some((i) => seesColumn(rights, one, i))
  );
}

function seesColumn(rights: Rights, table: Table, column: number): boolean {
  return rights.owns(table) ||
    [...rights.held(table, column)].some((letter) => ACL_CLASSES.column.all.includes(letter));
}

/** Whether the current role owns a table, or has a privilege on it beyond reading. */
function mayChange({ names: { rights } }: CatalogContext, table: Table): boolean {
  return rights.owns(table) ||
    CHANGING_PRIVILEGES.some((privilege) => rights.hasOnColumns(table, privilege));
}

export function tablesAndViews(backend: CatalogContext, among: readonly CatalogObject[]): Table[] {
  return accessible(backend, among).filter(isTable).filter(({ kind }) =>
    kind === "table" || kind === "view"
  );
}

/** A view of the privileges that the current role has given or received. */
function grantsView(noun: "table" | "routine", ofColumns = false): SystemTable {
  const rows = (backend: SystemContext, object: CatalogObject, acl: Acl): SystemRow[] => {
    const { rights, shared, catalog } = backend.names;
    return explodeAcl(acl).filter(([grantor, grantee, privilege]) =>
      privilege !== "MAINTAIN" &&
      (rights.hasPrivilegesOf(grantor) || rights.hasPrivilegesOf(grantee))
    ).map(([grantor, grantee, privilege_type, grantable]) => ({
      ...identify(backend, noun, object),
      grantor: shared.roleName(grantor),
      grantee: grantee === EVERYBODY ? "PUBLIC" : shared.roleName(grantee),
      ...identify(backend, "specific", object, `${object.name}_${object.oid}`),
      with_hierarchy: yesOrNo(privilege_type === "SELECT"),
      privilege_type,
      is_grantable: yesOrNo(grantable || grantee === ownerOf(catalog, object)),
    }));
  };
  const columnRows = (backend: SystemContext, table: Table) =>
    table.columns.filter(({ dropped }) => !dropped).flatMap(({ name, acl = [] }) =>
      rows(
        backend,
        table,
        acl.reduce(withGrant, aclOf(backend.catalog, table)).map((item) => ({
          ...item,
          granted: item.granted.replace(/[dDt]/g, ""),
        })),
      ).map((row) => ({ ...row, column_name: name }))
    );
  return {
    columns: {
      grantor: "name",
      grantee: "name",
      ...noun === "routine" && path("specific"),
      ...path(noun),
      ...ofColumns && { column_name: "name" },
      privilege_type: "varchar",
      is_grantable: "varchar",
      ...noun === "table" && !ofColumns && { with_hierarchy: "varchar" },
    },
    keys: noun === "table" ? { table_name: withName } : ROUTINE_KEYS,
    rows: (backend, { objects }) =>
      (noun === "table" ? tablesAndViews(backend, objects) : objects.filter(isRoutine))
        .flatMap((one) =>
          ofColumns && isTable(one)
            ? columnRows(backend, one)
            : rows(backend, one, aclOf(backend.catalog, one))
        ),
  };
}

function intervalFields({ names }: CatalogContext, typmod: number): string | null {
  return names.printType(t.interval, typmod).slice("interval".length).replace(/^\(\d\)/, "").trim()
    .toUpperCase() || null;
}

export function typeFacts(backend: SystemContext, oid: number, declared = -1): SystemRow {
  const typmod = backend.catalog.type(oid).baseTypmod ?? declared;
  const type = baseType(backend.catalog.type(oid));
  const owner = backend.catalog.typeOwner(type.oid);
  const [first, second] =
    backend.names.printType(type, typmod).match(/(?<=[(,])-?\d+/g)?.map(Number) ?? [];
  const bits = owner ? undefined : BINARY_PRECISIONS[type.name];
  return {
    ...identify(backend, "udt", owner ?? backend.catalog.extension(type.extension), type.name),
    data_type: type.element ? "ARRAY" : owner || type.extension ? "USER-DEFINED" : type.sqlName,
    ...(type.oid !== oid && identify(backend, "domain", backend.catalog.find(oid))),
    ...(t.inCategory(type, "string", "bit string") && { character_maximum_length: first }),
    ...(type.category === "S" && type !== t.name &&
      { character_octet_length: first ? 4 * first : 2 ** 30 }),
    ...(t.inCategory(type, "datetime", "timespan") &&
      { datetime_precision: type === t.date ? 0 : first ?? 6 }),
    interval_type: type === t.interval ? intervalFields(backend, typmod) : null,
    ...(type === t.numeric &&
      { numeric_precision: first, numeric_precision_radix: 10, numeric_scale: second }),
    ...(bits &&
      {
        numeric_precision: bits,
        numeric_precision_radix: 2,
        numeric_scale: type.name.startsWith("int") ? 0 : null,
      }),
  };
}

function routineRow(backend: SystemContext, routine: Routine & { form?: string }): SystemRow {
  const { name, oid, kind, language, body } = routine;
  const type = backend.catalog.type(routine.returns);
  const owner = backend.catalog.typeOwner(type.oid) ?? backend.catalog.extension(type.extension);
  return {
    ...identify(backend, "routine", routine),
    ...identify(backend, "specific", routine, `${name}_${oid}`),
    ...kind === "function" && {
      ...identify(backend, "type_udt", owner, type.name),
      data_type: type.base ? "USER-DEFINED" : typeFacts(backend, type.oid).data_type,
      dtd_identifier: "0",
      is_null_call: yesOrNo(routine.strict),
    },
    routine_type: routine.aggregate || routine.form && routine.form !== "f"
      ? null
      : kind.toUpperCase(),
    routine_body: language === "sql" ? "SQL" : "EXTERNAL",
    routine_definition: !routine.form && backend.names.rights.owns(routine) ? body : null,
    external_name: language === "c" ? body : null,
    external_language: language.toUpperCase(),
    parameter_style: "GENERAL",
    is_deterministic: yesOrNo(routine.volatility === "immutable"),
    sql_data_access: "MODIFIES",
    schema_level_routine: "YES",
    max_dynamic_result_sets: 0,
    security_type: routine.securityDefiner ? "DEFINER" : "INVOKER",
    as_locator: "NO",
    is_udt_dependent: "NO",
  };
}

function parameterRows(backend: SystemContext, one: Routine): SystemRow[] {
  return one.parameters.map(({ name, mode, type, default: initial }, i) => ({
    ...identify(backend, "specific", one, `${one.name}_${one.oid}`),
    ...typeFacts(backend, type),
    ordinal_position: i + 1,
    parameter_mode: mode === "variadic" ? "IN" : mode === "table" ? "OUT" : mode.toUpperCase(),
    parameter_name: name || null,
    is_result: "NO",
    as_locator: "NO",
    dtd_identifier: String(i + 1),
    parameter_default: initial &&
      defaultDefinition(backend, {
        ...one,
        kind: "domain",
        value: { name, type, typmod: -1, default: initial },
      }),
  }));
}

/** The rows of the user's routines, and of the built-in ones whose types the engine has. */
function ofAllRoutines(
  rowsOf: (backend: SystemContext, routine: Routine) => SystemRow[],
): Pick<SystemTable, "rowsOf" | "builtinRows"> {
  const hasTypes = ({ catalog }: SystemContext, { returns, parameters }: Routine) =>
    catalog.findType(returns) && parameters.every(({ type }) => catalog.findType(type));
  return {
    rowsOf(backend, routine) {
      const { rights } = backend.names;
      if (!isRoutine(routine)) return [];
      if (rights.owns(routine)) return rowsOf(backend, routine);

      // Only the owner sees the defaults.
      const parameters = routine.parameters.map(({ default: _, ...parameter }) => parameter);
      return rights.has(routine, "execute") ? rowsOf(backend, { ...routine, parameters }) : [];
    },
    builtinRows: (backend) =>
      builtinRoutines(backend).filter((one) => hasTypes(backend, one))
        .flatMap((one) => rowsOf(backend, one)),
  };
}

/** All roles see these columns. There are 2,000, so those of a type share the work. */
function systemColumnRows(backend: SystemContext, table: Table): SystemRow[] {
  const models = backend.names.cached(
    `system columns ${table.schema} ${table.kind}`,
    () => new Map<number, SystemRow>(),
  );
  return table.columns.map(({ name, type }, index) => {
    if (!models.has(type)) models.set(type, columnRow(backend, table, index));
    return {
      ...models.get(type),
      table_name: table.name,
      column_name: name,
      ordinal_position: index + 1,
      dtd_identifier: String(index + 1),
    };
  });
}

function listedColumns(backend: SystemContext, object: CatalogObject): SystemRow[] {
  const { catalog, names: { rights } } = backend;
  if (isTable(object) && catalog.builtins.byOid.has(object.oid)) {
    return systemColumnRows(backend, object);
  }
  return tablesAndViews(backend, [object]).flatMap((table) =>
    liveColumns(table)
      .filter((index) => seesColumn(rights, table, index))
      .map((index) => columnRow(backend, table, index))
  );
}

function columnRow(backend: SystemContext, table: Table, index: number): SystemRow {
  const { name, type, typmod, notNull, generated, identity, collation } = table.columns[index]!;
  const domain = backend.catalog.find(type);
  const sequence = identity &&
    backend.catalog.children(table.oid, "sequence").find(({ column }) => column === index);
  return {
    ...identify(backend, "table", table),
    ...typeFacts(backend, type, typmod),
    column_name: name,
    ordinal_position: index + 1,
    is_nullable: yesOrNo(!notNull && !(domain?.kind === "domain" && domain.value.notNull)),
    ...collation && collation !== "default" && identifyCollation(backend, collation),
    is_self_referencing: "NO",
    [generated ? "generation_expression" : "column_default"]: defaultDefinition(
      backend,
      table,
      index,
    ),
    is_generated: generated ? "ALWAYS" : "NEVER",
    is_updatable: yesOrNo(isUpdatable(backend, table.oid, false, index)),
    is_identity: yesOrNo(identity),
    identity_generation: identity?.toUpperCase(),
    identity_start: sequence?.start,
    identity_increment: sequence?.increment,
    identity_maximum: sequence?.max,
    identity_minimum: sequence?.min,
    identity_cycle: yesOrNo(sequence?.cycle),
    dtd_identifier: String(index + 1),
  };
}

/** `constraint_column_usage` lists a foreign key under its target. */
const withReferrers: Finder = (catalog, name) =>
  catalog.named(name as string).flatMap((table) => [
    table,
    ...catalog.referencesTo(table.oid).map(({ parent }) => catalog.get(parent)),
  ]);

/** A view with any number of rows for each constraint of a table. */
export function constraintView(
  columns: SystemColumns,
  rows: (one: Constraint, table: Table, backend: SystemContext) => SystemRow[],
): SystemTable {
  return {
    columns: { ...path("constraint"), ...columns },
    keys: {
      constraint_name: (catalog, name) =>
        catalog.named(name as string).map(({ parent }) => catalog.find(parent)),
      ..."table_name" in columns && { table_name: withReferrers },
    },
    rowsOf: (backend, table) =>
      table.kind !== "table"
        ? []
        : backend.catalog.children(table.oid, "constraint").filter(({ type }) =>
          type !== "exclusion"
        )
          .flatMap((one) =>
            rows(one, table, backend).map((row) => ({
              ...identify(backend, "constraint", one),
              ...identify(backend, "table", table),
              ...row,
            }))
          ),
  };
}

function constraintColumnUsage(): SystemTable {
  const view = constraintView(path("table"), (one, own, backend) => {
    const [table, columns] = one.type === "foreign"
      ? [backend.catalog.get(one.target), one.targetColumns]
      : [own, one.columns];
    if (!backend.names.rights.owns(table)) return [];
    return columns.map((column) => ({
      ...identify(backend, "table", table),
      column_name: table.columns[column]!.name,
    }));
  });
  const notNullRows = (backend: SystemContext, table: Table) =>
    notNullsOf(backend.catalog, table).map(({ name, column }) => ({
      ...identify(backend, "constraint", table, name),
      ...identify(backend, "table", table),
      column_name: table.columns[column]!.name,
    }));
  return {
    columns: { ...path("table"), column_name: "name", ...path("constraint") },
    keys: {
      table_name: withReferrers,
      constraint_name: (
        catalog,
        name,
      ) => [
        ...view.keys!.constraint_name!(catalog, name),
        ...tablesWithNotNull(catalog, name as string),
      ],
    },
    rowsOf: (backend, one) => [
      ...view.rowsOf!(backend, one),
      ...one.kind === "table" && backend.names.rights.owns(one) ? notNullRows(backend, one) : [],
    ],
  };
}

function hasInsteadTrigger({ catalog }: CatalogContext, view: Table, event: TriggerEvent): string {
  return yesOrNo(
    catalog.children(view.oid, "trigger").some(({ timing, events }) =>
      timing === "instead of" && events.includes(event)
    ),
  );
}

/** The events of triggers that the standard knows, in the order of PostgreSQL's view. */
const LISTED_EVENTS = ["insert", "delete", "update"] as const;

/** The place of a trigger among those that fire at the same point, which is by name. */
function firingOrder({ catalog }: CatalogContext, one: Trigger, event: TriggerEvent): number {
  return catalog.children(one.parent, "trigger").filter(({ name, timing, forEachRow, events }) =>
    name <= one.name && timing === one.timing && forEachRow === one.forEachRow &&
    events.includes(event)
  ).length;
}

function tableRow(backend: SystemContext, table: Table): SystemRow {
  const isTemporary = backend.catalog.isTemporary(table);
  return {
    ...identify(backend, "table", table),
    table_type: table.kind === "view"
      ? "VIEW"
      : isTemporary
      ? "LOCAL TEMPORARY"
      : table.foreign
      ? "FOREIGN"
      : "BASE TABLE",
    is_insertable_into: yesOrNo(isInsertable(backend, table.oid)),
    is_typed: yesOrNo(table.ofType),
    ...table.ofType && identify(backend, "user_defined_type", backend.catalog.get(table.ofType)),
  };
}

/** A column of a row of a catalog. */
function fieldOf({ fields, values }: t.SqlRow, name: string): t.Value {
  return values[fields.findIndex((field) => field.name === name)] ?? null;
}

/** The functions that PostgreSQL's own views are built on, and that drivers call too. */
export function addInformationFunctions(library: Library): void {
  const define = definer(library);
  library.set(
    "_pg_expandarray(anyarray) -> (x anyelement, n int4)",
    ({ result }) => ({ values }: t.SqlArray) =>
      values.map((value, i) => new t.SqlRow(result.fields!, [value, i + 1])),
  );
  define("_pg_index_position(oid, int2) -> int4", ({ catalog }, oid, column) => {
    const index = catalog.find(oid);
    return index?.kind === "index" &&
        index.keys.findIndex((key) => keyColumn(key) === column - 1) + 1 || null;
  });
  for (
    const [name, result, ofDomain] of [["typid", "oid", "typbasetype"], [
      "typmod",
      "int4",
      "typtypmod",
    ]]
  ) {
    library.scalar(
      `_pg_true${name}(record, record) -> ${result}`,
      (column, type) =>
        fieldOf(type, "typtype") === "d" ? fieldOf(type, ofDomain!) : fieldOf(column, `att${name}`),
    );
  }
  const facts = {
    char_max_length: "character_maximum_length",
    char_octet_length: "character_octet_length",
    numeric_precision: "numeric_precision",
    numeric_precision_radix: "numeric_precision_radix",
    numeric_scale: "numeric_scale",
    datetime_precision: "datetime_precision",
  };
  for (const [name, fact] of Object.entries(facts)) {
    define(
      `_pg_${name}(oid, int4) -> int4`,
      (backend, oid, typmod) =>
        backend.catalog.findType(oid) && typeFacts(backend, oid, typmod)[fact],
    );
  }
  define(
    "_pg_interval_type(oid, int4) -> text",
    (backend, oid, typmod) => oid === t.interval.oid ? intervalFields(backend, typmod) : null,
  );
}

/** The objects that a view's query uses and that are not built in, oldest first. */
function usedBy({ catalog }: CatalogContext, view: Table): CatalogObject[] {
  const oids = new Set(view.query!.uses.map(([oid]) => oid).filter((oid) => oid >= FIRST_USER_OID));
  return [...oids].sort((a, b) => a - b).flatMap((oid) => catalog.find(oid) ?? []);
}

export const INFORMATION_VIEWS: Record<string, SystemTable> = {
  table_privileges: grantsView("table"),
  role_table_grants: grantsView("table"),
  column_privileges: grantsView("table", true),
  role_column_grants: grantsView("table", true),
  routine_privileges: grantsView("routine"),
  role_routine_grants: grantsView("routine"),
  enabled_roles: {
    columns: { role_name: "name" },
    rows: ({ names: { shared, rights } }) =>
      shared.roles.filter(({ oid }) => rights.hasPrivilegesOf(oid)).map(({ name }) => ({
        role_name: name,
      })),
  },
  domains: {
    columns: {
      ...path("domain"),
      ...TYPE_COLUMNS,
      ...path("collation"),
      domain_default: "varchar",
      ...UDT_COLUMNS,
    },
    keys: { domain_name: withName },
    rows: (backend, among) =>
      among.ofKind("domain").map((one) => ({
        ...typeFacts(backend, one.oid, one.value.typmod),
        dtd_identifier: "1",
        ...one.value.collation && identifyCollation(backend, one.value.collation),
        domain_default: defaultDefinition(backend, one),
      })),
  },
  parameters: {
    columns: {
      ...path("specific"),
      ordinal_position: "int4",
      parameter_mode: "varchar",
      is_result: "varchar",
      as_locator: "varchar",
      parameter_name: "name",
      ...TYPE_COLUMNS,
      ...UDT_COLUMNS,
      parameter_default: "varchar",
    },
    keys: { specific_name: withSpecificName },
    ...ofAllRoutines(parameterRows),
  },
  view_table_usage: {
    columns: { ...path("view"), ...path("table") },
    keys: { view_name: withName, table_name: usersOf(withName) },
    rows: (backend, among) =>
      among.ofKind("view").flatMap((view) =>
        tablesAndViews(backend, usedBy(backend, view))
          .filter((table) => backend.names.rights.owns(table))
          .map((table) => ({
            ...identify(backend, "view", view),
            ...identify(backend, "table", table),
          }))
      ),
  },
  schemata: {
    columns: {
      catalog_name: "name",
      schema_name: "name",
      schema_owner: "name",
      ...path("default_character_set"),
      sql_path: "varchar",
    },
    rows: (backend) =>
      accessible(backend, allOfKind(backend, "schema")).map((
        schema,
      ) => ({
        catalog_name: backend.database.config.database,
        schema_name: schema.name,
        schema_owner: backend.names.rights.ofOwner(schema).role.name,
      })),
  },
  tables: {
    columns: {
      ...path("table"),
      table_type: "varchar",
      self_referencing_column_name: "name",
      reference_generation: "varchar",
      ...path("user_defined_type"),
      is_insertable_into: "varchar",
      is_typed: "varchar",
      commit_action: "varchar",
    },
    keys: { table_name: withName },
    rowsOf: (backend, object) =>
      tablesAndViews(backend, [object]).map((table) => tableRow(backend, table)),
    hasBuiltinsLast: true,
    builtinRows: (backend) =>
      backend.catalog.builtins.all.filter(isTable).map((table) => tableRow(backend, table)),
  },
  views: {
    columns: {
      ...path("table"),
      view_definition: "varchar",
      check_option: "varchar",
      is_updatable: "varchar",
      is_insertable_into: "varchar",
      is_trigger_updatable: "varchar",
      is_trigger_deletable: "varchar",
      is_trigger_insertable_into: "varchar",
    },
    keys: { table_name: withName },
    rows: (backend, among) =>
      tablesAndViews(backend, among.ofKind("view")).map((view) => ({
        ...identify(backend, "table", view),
        view_definition: backend.names.rights.owns(view) ? viewDefinition(backend, view) : null,
        check_option: view.options?.check_option?.toUpperCase() ?? "NONE",
        is_updatable: yesOrNo(isUpdatable(backend, view.oid, false)),
        is_insertable_into: yesOrNo(isInsertable(backend, view.oid)),
        is_trigger_updatable: hasInsteadTrigger(backend, view, "update"),
        is_trigger_deletable: hasInsteadTrigger(backend, view, "delete"),
        is_trigger_insertable_into: hasInsteadTrigger(backend, view, "insert"),
      })),
  },
  columns: {
    columns: {
      ...path("table"),
      column_name: "name",
      ordinal_position: "int4",
      column_default: "varchar",
      is_nullable: "varchar",
      data_type: "varchar",
      character_maximum_length: "int4",
      character_octet_length: "int4",
      numeric_precision: "int4",
      numeric_precision_radix: "int4",
      numeric_scale: "int4",
      datetime_precision: "int4",
      interval_type: "varchar",
      interval_precision: "int4",
      ...path("character_set"),
      ...path("collation"),
      ...path("domain"),
      ...UDT_COLUMNS,
      is_self_referencing: "varchar",
      is_identity: "varchar",
      identity_generation: "varchar",
      identity_start: "varchar",
      identity_increment: "varchar",
      identity_maximum: "varchar",
      identity_minimum: "varchar",
      identity_cycle: "varchar",
      is_generated: "varchar",
      generation_expression: "varchar",
      is_updatable: "varchar",
    },
    keys: { table_name: withName },
    listsBuiltins: true,
    hasBuiltinsLast: true,
    rowsOf: listedColumns,
  },
  table_constraints: constraintView(
    {
      ...path("table"),
      constraint_type: "varchar",
      is_deferrable: "varchar",
      initially_deferred: "varchar",
      enforced: "varchar",
      nulls_distinct: "varchar",
    },
    (one, table, backend) =>
      !mayChange(backend, table) ? [] : [{
        constraint_type: CONSTRAINT_TYPES[one.type],
        is_deferrable: yesOrNo(one.deferrable),
        initially_deferred: yesOrNo(one.deferred),
        enforced: "YES",
        nulls_distinct: one.type === "unique"
          ? yesOrNo(!backend.catalog.get<Index>(one.index).nullsNotDistinct)
          : null,
      }],
  ),
  check_constraints: constraintView(
    { check_clause: "varchar" },
    (one, table, backend) => {
      if (one.type !== "check" || !backend.names.rights.owns(table)) return [];
      const text = checkExpression(backend, one);
      return [{ check_clause: backend.version >= 17 ? text : `(${text})` }];
    },
  ),
  key_column_usage: constraintView(
    {
      ...path("table"),
      column_name: "name",
      ordinal_position: "int4",
      position_in_unique_constraint: "int4",
    },
    (one, table, { catalog, names: { rights } }) =>
      one.type === "check" ? [] : one.columns.map((column, i) => ({
        column_name: table.columns[column]!.name,
        ordinal_position: i + 1,
        position_in_unique_constraint: one.type === "foreign"
          ? catalog.get<Index>(one.index).keys.findIndex((key) =>
            keyColumn(key) === one.targetColumns[i]
          ) + 1
          : null,
      })).filter((_, i) => seesColumn(rights, table, one.columns[i]!)),
  ),
  constraint_column_usage: constraintColumnUsage(),
  referential_constraints: constraintView(
    {
      ...path("unique_constraint"),
      match_option: "varchar",
      update_rule: "varchar",
      delete_rule: "varchar",
    },
    (one, table, backend) => {
      if (one.type !== "foreign" || !mayChange(backend, table)) return [];
      const { constraint } = indexAccess(backend, backend.catalog.get<Index>(one.index));
      return [{
        ...(constraint && identify(backend, "unique_constraint", constraint)),
        match_option: one.matchFull ? "FULL" : "NONE",
        update_rule: one.onUpdate.toUpperCase(),
        delete_rule: one.onDelete.toUpperCase(),
      }];
    },
  ),
  sequences: {
    columns: {
      ...path("sequence"),
      data_type: "varchar",
      numeric_precision: "int4",
      numeric_precision_radix: "int4",
      numeric_scale: "int4",
      start_value: "varchar",
      minimum_value: "varchar",
      maximum_value: "varchar",
      increment: "varchar",
      cycle_option: "varchar",
    },
    keys: { sequence_name: withName },
    rows: (backend, among) =>
      accessible(backend, among.ofKind("sequence")).filter(({ parent, column }) =>
        !parent || !backend.catalog.get(parent).columns[column!]!.identity
      ).map((one) => (
        {
          ...identify(backend, "sequence", one),
          ...typeFacts(backend, one.type),
          start_value: one.start,
          minimum_value: one.min,
          maximum_value: one.max,
          increment: one.increment,
          cycle_option: yesOrNo(one.cycle),
        }
      )),
  },
  routines: {
    columns: {
      ...path("specific"),
      ...path("routine"),
      routine_type: "varchar",
      ...path("module"),
      ...path("udt"),
      ...TYPE_COLUMNS,
      ...path("type_udt"),
      ...path("scope"),
      maximum_cardinality: "int4",
      dtd_identifier: "name",
      routine_body: "varchar",
      routine_definition: "varchar",
      external_name: "varchar",
      external_language: "varchar",
      parameter_style: "varchar",
      is_deterministic: "varchar",
      sql_data_access: "varchar",
      is_null_call: "varchar",
      sql_path: "varchar",
      schema_level_routine: "varchar",
      max_dynamic_result_sets: "int4",
      is_user_defined_cast: "varchar",
      is_implicitly_invocable: "varchar",
      security_type: "varchar",
      ...path("to_sql_specific"),
      as_locator: "varchar",
      created: "timestamptz",
      last_altered: "timestamptz",
      new_savepoint_level: "varchar",
      is_udt_dependent: "varchar",
      result_cast_from_data_type: "varchar",
      result_cast_as_locator: "varchar",
      result_cast_char_max_length: "int4",
      result_cast_char_octet_length: "int4",
      ...path("result_cast_char_set"),
      ...path("result_cast_collation"),
      result_cast_numeric_precision: "int4",
      result_cast_numeric_precision_radix: "int4",
      result_cast_numeric_scale: "int4",
      result_cast_datetime_precision: "int4",
      result_cast_interval_type: "varchar",
      result_cast_interval_precision: "int4",
      ...path("result_cast_type_udt"),
      ...path("result_cast_scope"),
      result_cast_maximum_cardinality: "int4",
      result_cast_dtd_identifier: "name",
    },
    keys: ROUTINE_KEYS,
    ...ofAllRoutines((backend, one) => [routineRow(backend, one)]),
  },
  triggers: {
    columns: {
      ...path("trigger"),
      event_manipulation: "varchar",
      event_object_catalog: "name",
      event_object_schema: "name",
      event_object_table: "name",
      action_order: "int4",
      action_condition: "varchar",
      action_statement: "varchar",
      action_orientation: "varchar",
      action_timing: "varchar",
      action_reference_old_table: "name",
      action_reference_new_table: "name",
      action_reference_old_row: "name",
      action_reference_new_row: "name",
      created: "timestamptz",
    },
    keys: { trigger_name: withName, event_object_table: partsOf(withName, "trigger") },
    rows: (backend, among) =>
      among.ofKind("trigger").filter(({ parent }) =>
        mayChange(backend, backend.catalog.get(parent))
      ).flatMap((one) =>
        LISTED_EVENTS.filter((event) => one.events.includes(event)).map((event) => ({
          ...identify(backend, "trigger", one),
          ...identify(backend, "event_object", one),
          event_manipulation: event.toUpperCase(),
          event_object_table: backend.catalog.get(one.parent).name,
          action_order: firingOrder(backend, one, event),
          action_condition: !backend.names.rights.owns(one)
            ? null
            : / WHEN \((.+)\) EXECUTE FUNCTION/s.exec(
              triggerDefinition(backend, one, false),
            )?.[1],
          action_reference_old_table: one.transitions?.old,
          action_reference_new_table: one.transitions?.new,
          action_orientation: one.forEachRow ? "ROW" : "STATEMENT",
          action_statement: triggerAction(backend, one),
          action_timing: one.timing.toUpperCase(),
        }))
      ),
  },
};
