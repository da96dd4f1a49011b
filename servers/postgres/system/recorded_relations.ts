// The catalogs and views whose columns are as recorded from PostgreSQL. Those without rows are about
// something that the engine does not have, such as configuration files or shared memory.
import { type Acl, BOOTSTRAP_ROLE, ownerOf } from "../catalog/acl.ts";
import { systemTypes } from "../catalog/builtin_types.ts";
import { type CatalogObject, isTable, type Table } from "../catalog/objects.ts";
import { recorded } from "../catalog/recorded.ts";
import { isShared } from "../catalog/shared_objects.ts";
import * as t from "../types/mod.ts";
import { LATEST_VERSION } from "../versions.ts";
import { addressOf, withAddress } from "./catalog_rows.ts";
import { slotStatistics } from "./replication.ts";
import type { SystemContext } from "./context.ts";
import { copyRows } from "./activity/copy_rows.ts";
import { sinceReset, storedTables, transactionRow } from "./activity/counter_rows.ts";
import { DEPENDENCY_VIEWS } from "./information_dependencies.ts";
import { located } from "./pg_views.ts";
import { type SystemRow, type SystemTable, withName, withOid } from "./system_table.ts";
import { catalogOfType } from "../catalog/row_type_oids.ts";

const PG_AUTHID = 1260;

/** The columns of such a relation. Types that the engine lacks are text. */
export function recordedColumns(relation: string, version: number): Table["columns"] {
  const find = (version: number) =>
    recorded("columns", version).find((row) => row.relation === relation);
  const { names, types } = find(version) ?? find(LATEST_VERSION)!;
  return names.map((name, i) => {
    const type = types[i]!;
    const isKnown = systemTypes().byOid.has(type) || catalogOfType(type) !== undefined;
    return { name, type: isKnown ? type : t.text.oid, typmod: -1 };
  });
}

/** The roles that own an object, have privileges on it, or are named by a policy. */
function sharedDependencies(backend: SystemContext, object: CatalogObject): SystemRow[] {
  const { catalog, names, database } = backend;
  if (object.kind === "role" || object.kind === "system privileges") return [];
  const [classid, objid] = addressOf(catalog, object);
  const dbid = isShared(object) ? 0 : names.shared.database(database.config.database).oid;
  const owner = object.kind === "sequence" ? ownerOf(catalog, object) : object.owner;
  const rows = (deptype: string, roles: (number | undefined)[], objsubid = 0) =>
    [...new Set(roles)].filter((role) => role && role !== BOOTSTRAP_ROLE)
      .map((refobjid) => ({
        dbid,
        classid,
        objid,
        objsubid,
        refclassid: PG_AUTHID,
        refobjid,
        deptype,
      }));
  const mentioned = (acl: Acl = []) =>
    acl.flatMap(({ grantee, grantor }) => [grantee, grantor]).filter((role) => role !== owner);
  return [
    ...rows("o", [owner]),
    ...rows("a", mentioned(object.acl)),
    ...isTable(object)
      ? object.columns.flatMap(({ acl }, i) => rows("a", mentioned(acl), i + 1))
      : [],
    ...object.kind === "policy" ? rows("r", object.roles) : [],
  ];
}

const RELATION_KEYS = { relid: withOid, relname: withName };

const TRANSACTION_TABLES: SystemTable = {
  keys: RELATION_KEYS,
  hasCounters: true,
  rows: (backend, among) => storedTables(among).map((table) => transactionRow(backend, table)),
};

/** Sequences are not kept in blocks. */
const SEQUENCE_BLOCKS: SystemTable = {
  keys: RELATION_KEYS,
  hasCounters: true,
  rows: (backend, among) =>
    among.ofKind("sequence").map((sequence) => ({
      ...located(backend, sequence, "rel"),
      relid: sequence.oid,
    })),
};

export const RECORDED_CATALOGS: Record<string, SystemTable> = {
  pg_shdepend: {
    oid: 1214,
    keys: { objid: withAddress },
    rows: (backend, among) => among.objects.flatMap((one) => sharedDependencies(backend, one)),
  },
  pg_statistic: { oid: 2619, restricted: true },
  pg_statistic_ext_data: { oid: 3429, restricted: true },
  pg_replication_origin: { oid: 6000 },
  pg_aios: { since: 18, restricted: true },
  pg_backend_memory_contexts: { restricted: true },
  pg_config: { restricted: true },
  pg_file_settings: { restricted: true },
  pg_hba_file_rules: { restricted: true },
  pg_ident_file_mappings: { restricted: true },
  pg_replication_origin_status: { restricted: true },
  pg_shmem_allocations: { restricted: true },
  pg_shmem_allocations_numa: { since: 18, restricted: true },
  pg_stat_progress_analyze: {},
  pg_stat_progress_basebackup: {},
  pg_stat_progress_cluster: {},
  pg_stat_progress_copy: { rows: copyRows },
  pg_stat_recovery_prefetch: { hasCounters: true, rows: sinceReset("recovery_prefetch") },
  pg_stat_replication_slots: { rows: slotStatistics },
  pg_stat_slru: {},
  pg_stat_subscription_stats: {},
  pg_stat_wal: { hasCounters: true, rows: sinceReset("wal") },
  pg_stat_xact_all_tables: TRANSACTION_TABLES,
  pg_stat_xact_sys_tables: {},
  pg_stat_xact_user_functions: {},
  pg_stat_xact_user_tables: TRANSACTION_TABLES,
  pg_statio_all_sequences: SEQUENCE_BLOCKS,
  pg_statio_sys_sequences: {},
  pg_statio_user_sequences: SEQUENCE_BLOCKS,
  pg_stats_ext: {},
  pg_stats_ext_exprs: {},
};

export const RECORDED_RELATIONS: string[] = Object.keys({
  ...RECORDED_CATALOGS,
  ...DEPENDENCY_VIEWS,
});
