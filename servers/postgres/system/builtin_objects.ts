// The built-in schemas with their relations, types and functions, each built on first use.
import { USAGE_VIEWS } from "./information_usage.ts";
import { CLASS_CATALOGS } from "./operator_classes.ts";
import { VIEW_OIDS } from "./view_oids.ts";
import { systemTypes } from "../catalog/builtin_types.ts";
import type { BuiltinObjects } from "../catalog/catalog.ts";
import { EXTENSIONS } from "../catalog/extensions.ts";
import { lazy } from "../catalog/lazy.ts";
import {
  type CatalogObject,
  INFORMATION_SCHEMA,
  PG_CATALOG,
  PG_TOAST,
  type Table,
} from "../catalog/objects.ts";
import { SEARCH_OBJECTS } from "../catalog/text_search.ts";
import { Library } from "../functions/library.ts";
import { Registry } from "../functions/mod.ts";
import { ACCESS_CATALOGS } from "./access_catalogs.ts";
import { addAuxiliaryFunctions, AUXILIARY_CATALOGS } from "./auxiliary_catalogs.ts";
import { BUILTIN_TRIGGERS } from "./builtin_triggers.ts";
import { addCatalogFunctions } from "./catalog_functions.ts";
import { INITIAL_PRIVILEGES } from "./catalog_rows.ts";
import { EMPTY_CATALOGS } from "./empty_catalogs.ts";
import { addEventFunctions } from "./event_functions.ts";
import { addInformationFunctions, INFORMATION_VIEWS } from "./information_schema.ts";
import { addInspectionFunctions } from "./inspection_functions.ts";
import { addKeywordFunctions } from "./keywords.ts";
import { addLargeObjectFunctions, LARGE_OBJECT_CATALOGS } from "./large_objects.ts";
import { OPERATOR_CATALOGS } from "./operator_catalogs.ts";
import { CATALOGS } from "./pg_catalog.ts";
import { SYSTEM_VIEWS } from "./pg_views.ts";
import { addPrivilegeFunctions } from "./privilege_functions.ts";
import { addReplicationFunctions } from "./replication.ts";
import { addServerFunctions, SERVER_CATALOGS } from "./server_objects.ts";
import { addSessionFunctions } from "./session_functions.ts";
import { addSnapshotFunctions } from "./snapshot_functions.ts";
import { addStatementFunctions } from "./statement_functions.ts";
import { addStatisticsFunctions } from "./statistics_functions.ts";
import { STATISTICS_VIEWS } from "./statistics_views.ts";
import type { SystemColumnType, SystemTable } from "./system_table.ts";
import { addTableFunctions } from "./table_functions.ts";
import { CONFIGURATION_MAP, TEXT_SEARCH_CATALOGS } from "./text_search_catalogs.ts";
import { columnsInVersion, LATER_VIEWS, versionAdding } from "./later_catalogs.ts";
import { addXmlFunctions } from "./xml_functions.ts";
import { addLaterFunctions } from "./later_functions.ts";
import { DEPENDENCY_VIEWS } from "./information_dependencies.ts";
import { INFORMATION_DOMAINS, withDomain } from "./information_domains.ts";
import { RECORDED_CATALOGS, recordedColumns } from "./recorded_relations.ts";
import { addIndexFunctions } from "./index_properties.ts";
import { addAddressFunctions } from "./object_addresses.ts";
import { addDeferredExtensions } from "./deferred_extensions.ts";
import { addFileFunctions } from "./file_functions.ts";
import { addWalFunctions } from "./wal_functions.ts";

const PLPGSQL_EXTENSION = 13003;

export const systemFunctions: () => Registry = lazy(() => {
  const library = new Library(new Registry());
  addCatalogFunctions(library);
  addAddressFunctions(library);
  addIndexFunctions(library);
  addDeferredExtensions(library);
  addSessionFunctions(library);
  addInspectionFunctions(library);
  addInformationFunctions(library);
  addKeywordFunctions(library);
  addLaterFunctions(library);
  addSnapshotFunctions(library);
  addAuxiliaryFunctions(library);
  addEventFunctions(library);
  addServerFunctions(library);
  addReplicationFunctions(library);
  addLargeObjectFunctions(library);
  addPrivilegeFunctions(library);
  addStatementFunctions(library);
  addStatisticsFunctions(library);
  addTableFunctions(library);
  addFileFunctions(library);
  addWalFunctions(library);
  addXmlFunctions(library);
  return library.registry;
});

function columnOf(name: string, type: SystemColumnType): Table["columns"][number] {
  const { oid, arrayOid } = systemTypes().byName.get(type.replace("[]", ""))!;
  return { name, type: type.endsWith("[]") ? arrayOid : oid, typmod: -1 };
}

function columnsOf({ columns = {}, prefix = "" }: SystemTable): Table["columns"] {
  return Object.entries(columns).map(([name, type]) =>
    columnOf(name === "oid" ? name : prefix + name, type)
  );
}

const objectsByVersion: BuiltinObjects<SystemTable>[] = [];

export function systemObjects(version: number): BuiltinObjects<SystemTable> {
  return objectsByVersion[version] ??= objectsOf(version);
}

function objectsOf(version: number): BuiltinObjects<SystemTable> {
  const later = new Map<string, number>();
  const all: CatalogObject[] = [
    ...BUILTIN_TRIGGERS,
    { kind: "schema", oid: PG_TOAST, name: "pg_toast", schema: 0, parent: 0 },
    { kind: "schema", oid: PG_CATALOG, name: "pg_catalog", schema: 0, parent: 0 },
    { kind: "schema", oid: INFORMATION_SCHEMA, name: "information_schema", schema: 0, parent: 0 },
    {
      kind: "extension",
      oid: PLPGSQL_EXTENSION,
      name: "plpgsql",
      schema: PG_CATALOG,
      parent: 0,
      comment: EXTENSIONS.get("plpgsql")!.comment,
    },
  ];
  const definitions = new Map<number, SystemTable>();
  for (
    const tables of [
      CATALOGS,
      { ...OPERATOR_CATALOGS, ...CLASS_CATALOGS },
      ACCESS_CATALOGS,
      { ...TEXT_SEARCH_CATALOGS, pg_init_privs: INITIAL_PRIVILEGES, ...EMPTY_CATALOGS },
      SYSTEM_VIEWS,
      INFORMATION_VIEWS,
      USAGE_VIEWS,
      SERVER_CATALOGS,
      LARGE_OBJECT_CATALOGS,
      STATISTICS_VIEWS,
      AUXILIARY_CATALOGS,
      { pg_ts_config_map: CONFIGURATION_MAP },
      LATER_VIEWS,
      RECORDED_CATALOGS,
      DEPENDENCY_VIEWS,
    ]
  ) {
    for (const [name, table] of Object.entries(tables)) {
      const oid = table.oid ?? VIEW_OIDS[name];
      if (oid === undefined) throw new TypeError(`The system view ${name} is not in VIEW_OIDS`);
      const isStandard = [INFORMATION_VIEWS, USAGE_VIEWS, DEPENDENCY_VIEWS].includes(tables);
      const columns = lazy(() => {
        const plain = table.columns === undefined
          ? recordedColumns(name, version)
          : columnsInVersion(name, columnsOf(table), version, columnOf);
        return isStandard ? plain.map(withDomain) : plain;
      });
      if (table.since && table.since > version) later.set(name, table.since);
      definitions.set(oid, table);
      all.push({
        kind: table.oid ? "table" : "view",
        oid,
        name,
        schema: isStandard ? INFORMATION_SCHEMA : PG_CATALOG,
        parent: 0,
        get columns() {
          return columns();
        },
      });
    }
  }
  const isSpoken = ({ name }: CatalogObject) => version >= 18 || !name.startsWith("estonian");
  all.push(...SEARCH_OBJECTS.filter(isSpoken), ...INFORMATION_DOMAINS);
  const present = all.filter(({ name }) => !later.has(name));
  return {
    version,
    all: present,
    laterColumn: (relation, column) => versionAdding(relation, column, version),
    later,
    definitions,
    byOid: new Map(all.map((object) => [object.oid, object])),
    byName: Map.groupBy(present, ({ name }) => name),
  };
}
