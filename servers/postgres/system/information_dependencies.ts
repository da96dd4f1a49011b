// The views of the information schema about dependencies, foreign data and the privilege USAGE. Their
// columns are as recorded from PostgreSQL.
import { type Acl, aclOf, defaultAcl, EVERYBODY, ownerOf } from "../catalog/acl.ts";
import { storedSqlOf } from "../catalog/dependencies.ts";
import { mentioning } from "../catalog/mentions.ts";
import {
  type CatalogObject,
  type Column,
  isRoutine,
  isTable,
  liveColumns,
  type Table,
} from "../catalog/objects.ts";
import { explodeAcl } from "./acl_text.ts";
import type { SystemContext } from "./context.ts";
import {
  identify,
  ROUTINE_KEYS,
  tablesAndViews,
  typeFacts,
  yesOrNo,
} from "./information_schema.ts";
import { userMappings } from "./server_objects.ts";
import {
  anyOf,
  type Candidates,
  type Finder,
  partsOf,
  type SystemRow,
  type SystemTable,
  usersOf,
  withName,
  withSpecificName,
} from "./system_table.ts";
import { optionTexts } from "../deparser/text.ts";

type Kind = CatalogObject["kind"];
const ROUTINES: Kind[] = ["function", "procedure"];

function ofKinds(among: Candidates, kinds: Kind[]): CatalogObject[] {
  return kinds.flatMap((kind) => among.ofKind(kind));
}

function specific(backend: SystemContext, routine: CatalogObject, noun = "specific"): SystemRow {
  return identify(backend, noun, routine, `${routine.name}_${routine.oid}`);
}

/** The columns by which the views name an object that uses another. */
function user(backend: SystemContext, object: CatalogObject): SystemRow {
  return isRoutine(object)
    ? { ...specific(backend, object), ...identify(backend, "routine", object) }
    : identify(backend, object.kind === "constraint" ? "constraint" : "table", object);
}

/** A view of the objects, or of the columns, that the current role owns and that stored SQL uses. */
function usageView(
  users: Kind[],
  used: Kind[],
  keys: Record<string, Finder>,
  describe: (backend: SystemContext, target: CatalogObject, column?: number) => SystemRow | false,
): SystemTable {
  const rowsOf = (backend: SystemContext, object: CatalogObject) => {
    const rows = storedSqlOf(object).flatMap(({ uses }) => uses).flatMap(([oid, column]) => {
      const target = backend.catalog.find(oid);
      if (!target || !used.includes(target.kind) || !backend.names.rights.owns(target)) return [];
      const row = describe(backend, target, column);
      return row ? [{ ...user(backend, object), ...row }] : [];
    });
    return [...new Map(rows.map((row) => [JSON.stringify(row), row])).values()];
  };
  return {
    keys,
    rows: (backend, among) => ofKinds(among, users).flatMap((one) => rowsOf(backend, one)),
  };
}

/** A view with any number of rows for each column of the current role's tables and views. */
function columnView(
  describe: (backend: SystemContext, table: Table, column: Column) => SystemRow[],
  keys?: Record<string, Finder>,
): SystemTable {
  return {
    keys: { table_name: withName, ...keys },
    rows: (backend, { objects }) =>
      tablesAndViews(backend, objects).filter((table) => backend.names.rights.owns(table)).flatMap((
        table,
      ) =>
        liveColumns(table).map((i) => table.columns[i]!).flatMap((column) =>
          describe(backend, table, column).map((row) => ({
            ...identify(backend, "table", table),
            column_name: column.name,
            ...row,
          }))
        )
      ),
  };
}

const USAGE_TYPES: Partial<Record<Kind, string>> = {
  collation: "COLLATION",
  domain: "DOMAIN",
  "foreign-data wrapper": "FOREIGN DATA WRAPPER",
  server: "FOREIGN SERVER",
  sequence: "SEQUENCE",
};

function usageAcl({ catalog }: SystemContext, object: CatalogObject): Acl {
  const owner = ownerOf(catalog, object);
  if (object.kind === "collation") {
    return [{ grantee: EVERYBODY, grantor: owner, granted: "U", grantable: "" }];
  }
  // PostgreSQL takes the default privileges of a table here, which lack USAGE.
  if (object.kind === "sequence") return object.acl ?? [];
  const isRowType = isTable(object) && object.kind !== "composite";
  return isRowType ? defaultAcl(catalog, "type", owner) : aclOf(catalog, object);
}

/** A view of the privilege USAGE, as far as the current role has given or received it. */
function usageGrants(noun: "object" | "udt", kinds: Kind[]): SystemTable {
  const rowsOf = (backend: SystemContext, object: CatalogObject): SystemRow[] => {
    const { rights, shared, catalog } = backend.names;
    return explodeAcl(usageAcl(backend, object)).filter(([grantor, grantee, privilege]) =>
      privilege === "USAGE" &&
      (grantee === EVERYBODY || rights.hasPrivilegesOf(grantor) || rights.hasPrivilegesOf(grantee))
    ).map(([grantor, grantee, , grantable]) => ({
      ...object.schema
        ? identify(backend, noun, object)
        : { ...identify(backend, noun, undefined, object.name), object_schema: "" },
      object_type: USAGE_TYPES[object.kind],
      grantor: shared.roleName(grantor),
      grantee: grantee === EVERYBODY ? "PUBLIC" : shared.roleName(grantee),
      privilege_type: noun === "udt" ? "TYPE USAGE" : "USAGE",
      is_grantable: yesOrNo(grantable || grantee === ownerOf(catalog, object)),
    }));
  };
  return {
    keys: { [`${noun}_name`]: withName },
    rows: (backend, among) => ofKinds(among, kinds).flatMap((one) => rowsOf(backend, one)),
  };
}

const USAGE_GRANTS = usageGrants("object", Object.keys(USAGE_TYPES) as Kind[]);
const TYPE_GRANTS = usageGrants("udt", ["composite", "table", "view", "materialized view"]);

/** The wrappers, servers or foreign tables that the current role may use, each with its options. */
function foreignRows(backend: SystemContext, kind: "foreign-data wrapper" | "server" | "table") {
  const { catalog, database, names: { rights, shared } } = backend;
  const all = kind === "table" ? mentioning<Table>(catalog, "foreign table") : catalog.ofKind(kind);
  const usable = all.filter((one) => rights.owns(one) || rights.held(one));
  return usable.flatMap((one): { row: SystemRow; options: Record<string, string> }[] => {
    if (one.kind !== "server" && one.kind !== "foreign-data wrapper") {
      const options = one.foreign?.declared?.options ?? one.foreign?.options ?? {};
      const row = {
        ...identify(backend, "foreign_table", one),
        foreign_server_catalog: database.config.database,
        foreign_server_name: catalog.find(one.foreign?.declared?.server ?? 0)?.name ??
          one.foreign?.server,
        authorization_identifier: shared.roleName(ownerOf(catalog, one)),
      };
      return one.foreign ? [{ row, options }] : [];
    }
    const row = {
      oid: one.oid,
      fdwowner: ownerOf(catalog, one),
      foreign_data_wrapper_catalog: database.config.database,
      foreign_data_wrapper_name: one.kind === "server" ? catalog.get(one.wrapper).name : one.name,
      foreign_data_wrapper_language: "c",
      authorization_identifier: shared.roleName(ownerOf(catalog, one)),
      ...one.kind === "server" && {
        foreign_server_catalog: database.config.database,
        foreign_server_name: one.name,
        foreign_server_type: one.type,
        foreign_server_version: one.version,
      },
    };
    return [{ row, options: one.options ?? {} }];
  });
}

function mappingRows(backend: SystemContext) {
  const usable = userMappings(backend).filter(({ isServerUsable }) => isServerUsable);
  return usable.map(({ mapping: { oid, owner, options }, server, user, showsOptions }) => ({
    row: {
      oid,
      umuser: owner,
      srvowner: backend.names.shared.roleName(ownerOf(backend.catalog, server)),
      authorization_identifier: user ?? "PUBLIC",
      foreign_server_catalog: backend.database.config.database,
      foreign_server_name: server.name,
    },
    options,
    showsOptions,
  }));
}

function optionsView(kind: Parameters<typeof foreignRows>[1]): SystemTable {
  return {
    rows: (backend) =>
      foreignRows(backend, kind).flatMap(({ row, options }) =>
        Object.entries(options).map(([option_name, option_value]) => ({
          ...row,
          option_name,
          option_value,
        }))
      ),
  };
}

/** A view on which PostgreSQL builds the others. It has the options as an array. */
function helperView(
  column: string,
  rowsOf: (backend: SystemContext) => { row: SystemRow; options: Record<string, string> }[],
): SystemTable {
  return {
    restricted: true,
    rows: (backend) =>
      rowsOf(backend).map(({ row, options }) => ({ ...row, [column]: optionTexts(options) })),
  };
}

function foreignColumnRows({ catalog }: SystemContext) {
  return mentioning<Table>(catalog, "foreign table").flatMap(({ name, schema, columns }) =>
    columns.filter(({ dropped }) => !dropped).map((column) => ({
      row: { nspname: catalog.get(schema).name, relname: name, attname: column.name },
      options: column.foreignOptions ?? {},
    }))
  );
}

/** The identifiers that the other views give to the types of an object. */
function typeDescriptors(backend: SystemContext, object: CatalogObject): SystemRow[] {
  const rows = (object_type: string, numbers: number[], name = object.name) =>
    numbers.map((number) => ({
      ...identify(backend, "object", object, name),
      object_type,
      dtd_identifier: String(number),
    }));
  if (isRoutine(object)) {
    const numbers = [0, ...object.parameters.map((_, i) => i + 1)];
    return rows(
      "ROUTINE",
      numbers.slice(Number(object.kind === "procedure")),
      `${object.name}_${object.oid}`,
    );
  }
  if (!isTable(object)) return rows("DOMAIN", [1]);
  const numbers = liveColumns(object).map((i) => i + 1);
  return rows(object.kind === "composite" ? "USER-DEFINED TYPE" : "TABLE", numbers);
}

export const DEPENDENCY_VIEWS: Record<string, SystemTable> = {
  check_constraint_routine_usage: usageView(
    ["constraint"],
    ROUTINES,
    { constraint_name: withName, specific_name: usersOf(withSpecificName) },
    (backend, routine) => specific(backend, routine),
  ),
  view_routine_usage: usageView(
    ["view"],
    ROUTINES,
    { table_name: withName, specific_name: usersOf(withSpecificName) },
    (backend, routine) => specific(backend, routine),
  ),
  routine_routine_usage: usageView(
    ROUTINES,
    ROUTINES,
    { specific_name: withSpecificName, routine_name: usersOf(withSpecificName) },
    (backend, routine) => specific(backend, routine, "routine"),
  ),
  routine_sequence_usage: usageView(
    ROUTINES,
    ["sequence"],
    { ...ROUTINE_KEYS, sequence_name: usersOf(withName) },
    (backend, sequence) => identify(backend, "sequence", sequence),
  ),
  routine_table_usage: usageView(
    ROUTINES,
    ["table", "view"],
    { ...ROUTINE_KEYS, table_name: usersOf(withName) },
    (backend, table) => identify(backend, "table", table),
  ),
  routine_column_usage: usageView(
    ROUTINES,
    ["table", "view"],
    { ...ROUTINE_KEYS, table_name: usersOf(withName) },
    (backend, table, column) =>
      isTable(table) && column !== undefined &&
      { ...identify(backend, "table", table), column_name: table.columns[column]!.name },
  ),
  column_column_usage: columnView((_, table, column) => {
    const uses = column.generated && column.default?.uses || [];
    const sources = uses.flatMap(([oid, i]) => oid === table.oid && i !== undefined ? i : []);
    return [...new Set(sources)].map((i) => ({
      column_name: table.columns[i]!.name,
      dependent_column: column.name,
    }));
  }),
  column_domain_usage: columnView(
    (backend, _, { type }) => backend.catalog.type(type).base ? [typeFacts(backend, type)] : [],
    { domain_name: usersOf(withName) },
  ),
  column_udt_usage: columnView((backend, _, { type }) => [typeFacts(backend, type)]),
  domain_udt_usage: {
    keys: { domain_name: withName },
    rows: (backend, among) => among.ofKind("domain").map(({ oid }) => typeFacts(backend, oid)),
  },
  data_type_privileges: {
    keys: { object_name: anyOf(withName, withSpecificName) },
    rows: (backend, among) =>
      [
        ...tablesAndViews(backend, among.objects),
        ...ofKinds(among, ["composite", "domain", ...ROUTINES]),
      ]
        .flatMap((one) => typeDescriptors(backend, one)),
  },
  triggered_update_columns: {
    keys: { trigger_name: withName, event_object_table: partsOf(withName, "trigger") },
    rows: (backend, among) =>
      among.ofKind("trigger").flatMap((one) => {
        const table = backend.catalog.get(one.parent);
        return one.columns.map((column) => ({
          ...identify(backend, "trigger", one),
          ...identify(backend, "event_object", one),
          event_object_table: table.name,
          event_object_column: table.columns[column]!.name,
        }));
      }),
  },
  usage_privileges: USAGE_GRANTS,
  role_usage_grants: USAGE_GRANTS,
  udt_privileges: TYPE_GRANTS,
  role_udt_grants: TYPE_GRANTS,
  foreign_data_wrappers: {
    rows: (backend) => foreignRows(backend, "foreign-data wrapper").map(({ row }) => row),
  },
  foreign_servers: { rows: (backend) => foreignRows(backend, "server").map(({ row }) => row) },
  foreign_data_wrapper_options: optionsView("foreign-data wrapper"),
  foreign_server_options: optionsView("server"),
  foreign_table_options: optionsView("table"),
  column_options: {
    keys: { table_name: withName },
    rows: (backend, among) =>
      tablesAndViews(backend, among.objects).flatMap((table) =>
        table.columns.flatMap(({ name, foreignOptions = {} }) =>
          Object.entries(foreignOptions).map(([option_name, option_value]) => ({
            ...identify(backend, "table", table),
            column_name: name,
            option_name,
            option_value,
          }))
        )
      ),
  },
  user_mappings: { rows: (backend) => mappingRows(backend).map(({ row }) => row) },
  user_mapping_options: {
    rows: (backend) =>
      mappingRows(backend).flatMap(({ row, options, showsOptions }) =>
        Object.entries(options).map(([option_name, value]) => ({
          ...row,
          option_name,
          option_value: showsOptions ? value : null,
        }))
      ),
  },
  _pg_foreign_data_wrappers: helperView(
    "fdwoptions",
    (backend) => foreignRows(backend, "foreign-data wrapper"),
  ),
  _pg_foreign_servers: helperView("srvoptions", (backend) => foreignRows(backend, "server")),
  _pg_foreign_tables: helperView("ftoptions", (backend) => foreignRows(backend, "table")),
  _pg_foreign_table_columns: helperView("attfdwoptions", foreignColumnRows),
  _pg_user_mappings: helperView("umoptions", mappingRows),
  // The engine has none of these, and makes no claims about the standard's features.
  transforms: {},
  sql_features: {},
  sql_implementation_info: {},
  sql_parts: {},
  sql_sizing: {},
};
