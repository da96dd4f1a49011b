// The views of the information schema about types, and about what objects use (PostgreSQL 15, chapter 37).
import { isTable, liveColumns, type Table } from "../catalog/objects.ts";
import { collations, domainNotNullRows, withDomainConstraint } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import {
  constraintView,
  identify,
  identifyCollation,
  path,
  tablesAndViews,
  TYPE_COLUMNS,
  typeFacts,
  UDT_COLUMNS,
  yesOrNo,
} from "./information_schema.ts";
import { type SystemRow, type SystemTable, usersOf, withName } from "./system_table.ts";

function elementRows(backend: SystemContext, table: Table): SystemRow[] {
  return liveColumns(table).flatMap((i) => {
    const { element } = backend.catalog.type(table.columns[i]!.type);
    return !element ? [] : {
      ...identify(backend, "object", table),
      ...typeFacts(backend, element.oid),
      object_type: table.kind === "composite" ? "USER-DEFINED TYPE" : "TABLE",
      collection_type_identifier: String(i + 1),
      dtd_identifier: `a${i + 1}`,
    };
  });
}

function attributeRows(backend: SystemContext, type: Table): SystemRow[] {
  return liveColumns(type).map((i) => {
    const column = type.columns[i]!;
    const facts = typeFacts(backend, column.type, column.typmod);
    return {
      ...facts,
      ...identify(backend, "udt", type),
      attribute_name: column.name,
      ordinal_position: i + 1,
      is_nullable: "YES",
      attribute_udt_catalog: facts.udt_catalog,
      attribute_udt_schema: facts.udt_schema,
      attribute_udt_name: facts.udt_name,
      dtd_identifier: String(i + 1),
      is_derived_reference_attribute: "NO",
    };
  });
}

function collationRows(backend: SystemContext): SystemRow[] {
  return Object.keys(collations(backend)).map((key) => ({
    ...identifyCollation(backend, key),
    pad_attribute: "NO PAD",
    character_set_name: "UTF8",
  }));
}

/** The memberships that the current role can use. */
function membershipRows({ names: { shared, rights } }: SystemContext): SystemRow[] {
  return shared.roles.filter(({ oid }) => rights.hasPrivilegesOf(oid)).flatMap((member) =>
    member.memberOf.map(({ role, admin }) => ({
      grantee: member.name,
      role_name: shared.roleName(role),
      is_grantable: yesOrNo(admin),
    }))
  );
}

export const USAGE_VIEWS: Record<string, SystemTable> = {
  applicable_roles: {
    columns: { grantee: "name", role_name: "name", is_grantable: "varchar" },
    rows: membershipRows,
  },
  administrable_role_authorizations: {
    columns: { grantee: "name", role_name: "name", is_grantable: "varchar" },
    rows: (backend) => membershipRows(backend).filter((row) => row.is_grantable === "YES"),
  },
  collations: { columns: { ...path("collation"), pad_attribute: "varchar" }, rows: collationRows },
  collation_character_set_applicability: {
    columns: { ...path("collation"), ...path("character_set") },
    rows: collationRows,
  },
  character_sets: {
    columns: {
      ...path("character_set"),
      character_repertoire: "name",
      form_of_use: "name",
      ...path("default_collate"),
    },
    rows: (backend) => [{
      ...identify(backend, "default_collate", undefined, backend.setting("lc_collate")),
      character_set_name: "UTF8",
      character_repertoire: "UCS",
      form_of_use: "UTF8",
    }],
  },
  user_defined_types: {
    columns: {
      ...path("user_defined_type"),
      user_defined_type_category: "varchar",
      is_instantiable: "varchar",
      is_final: "varchar",
      ordering_form: "varchar",
      ordering_category: "varchar",
      ...path("ordering_routine"),
      reference_type: "varchar",
      ...TYPE_COLUMNS,
      source_dtd_identifier: "name",
      ref_dtd_identifier: "name",
    },
    keys: { user_defined_type_name: withName },
    rows: (backend, among) =>
      among.ofKind("composite").map((type) => ({
        ...identify(backend, "user_defined_type", type),
        user_defined_type_category: "STRUCTURED",
        is_instantiable: "YES",
      })),
  },
  information_schema_catalog_name: {
    columns: { catalog_name: "name" },
    rows: ({ database }) => [{ catalog_name: database.config.database }],
  },
  element_types: {
    columns: {
      ...path("object"),
      object_type: "varchar",
      collection_type_identifier: "name",
      ...TYPE_COLUMNS,
      domain_default: "varchar",
      ...UDT_COLUMNS,
    },
    keys: { object_name: withName },
    rows: (backend, among) =>
      [...tablesAndViews(backend, among.objects), ...among.ofKind("composite")].flatMap((table) =>
        elementRows(backend, table)
      ),
  },
  attributes: {
    columns: {
      ...path("udt"),
      attribute_name: "name",
      ordinal_position: "int4",
      attribute_default: "varchar",
      is_nullable: "varchar",
      ...TYPE_COLUMNS,
      ...path("attribute_udt"),
      ...path("scope"),
      maximum_cardinality: "int4",
      dtd_identifier: "name",
      is_derived_reference_attribute: "varchar",
    },
    keys: { udt_name: withName },
    rows: (backend, among) =>
      among.ofKind("composite").flatMap((type) => attributeRows(backend, type)),
  },
  domain_constraints: {
    columns: {
      ...path("constraint"),
      ...path("domain"),
      is_deferrable: "varchar",
      initially_deferred: "varchar",
    },
    keys: { domain_name: withName, constraint_name: withDomainConstraint },
    rows: (backend, among) =>
      among.ofKind("domain").flatMap((domain) =>
        [
          ...backend.catalog.children(domain.oid, "constraint"),
          ...domainNotNullRows(backend, domain),
        ].map(({ name }) => ({
          ...identify(backend, "constraint", domain, name as string),
          ...identify(backend, "domain", domain),
          is_deferrable: "NO",
          initially_deferred: "NO",
        }))
      ),
  },
  constraint_table_usage: {
    ...constraintView(
      path("table"),
      (one, own, backend) => {
        const table = one.type === "foreign" ? backend.catalog.get(one.target) : own;
        const isListed = one.type !== "check" && backend.names.rights.owns(table);
        return isListed ? [identify(backend, "table", table)] : [];
      },
    ),
    columns: { ...path("table"), ...path("constraint") },
  },
  view_column_usage: {
    columns: { ...path("view"), ...path("table"), column_name: "name" },
    keys: { view_name: withName, table_name: usersOf(withName) },
    rows: (backend, among) =>
      among.ofKind("view").flatMap((view) =>
        [...new Map(view.query!.uses.map((use) => [use.join(), use])).values()].flatMap(
          ([oid, column]) => {
            const table = backend.catalog.find(oid);
            return !table || !isTable(table) || column === undefined ||
                !backend.names.rights.owns(table)
              ? []
              : {
                ...identify(backend, "view", view),
                ...identify(backend, "table", table),
                column_name: table.columns[column]!.name,
              };
          },
        )
      ),
  },
  foreign_tables: {
    columns: {
      ...path("foreign_table"),
      foreign_server_catalog: "name",
      foreign_server_name: "name",
    },
    keys: { foreign_table_name: withName },
    rows: (backend, among) =>
      tablesAndViews(backend, among.objects).filter(({ foreign }) => foreign).map((table) => ({
        ...identify(backend, "foreign_table", table),
        foreign_server_catalog: backend.database.config.database,
        foreign_server_name: backend.catalog.find(table.foreign!.declared?.server ?? 0)?.name ??
          table.foreign!.server,
      })),
  },
};
