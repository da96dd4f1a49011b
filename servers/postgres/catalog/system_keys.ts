// The primary keys of the system catalogs, from `pg_constraint` of PostgreSQL 17.
import { PG_CATALOG, type Table } from "./objects.ts";

/** The keys of the catalogs that have no `oid`. `pg_depend` and `pg_shdepend` have none at all. */
const OTHER_KEYS: Readonly<Record<string, readonly string[]>> = {
  pg_aggregate: ["aggfnoid"],
  pg_attribute: ["attrelid", "attnum"],
  pg_db_role_setting: ["setdatabase", "setrole"],
  pg_description: ["objoid", "classoid", "objsubid"],
  pg_foreign_table: ["ftrelid"],
  pg_index: ["indexrelid"],
  pg_inherits: ["inhrelid", "inhseqno"],
  pg_init_privs: ["objoid", "classoid", "objsubid"],
  pg_largeobject: ["loid", "pageno"],
  pg_partitioned_table: ["partrelid"],
  pg_range: ["rngtypid"],
  pg_replication_origin: ["roident"],
  pg_seclabel: ["objoid", "classoid", "objsubid", "provider"],
  pg_sequence: ["seqrelid"],
  pg_shdescription: ["objoid", "classoid"],
  pg_shseclabel: ["objoid", "classoid", "provider"],
  pg_statistic: ["starelid", "staattnum", "stainherit"],
  pg_statistic_ext_data: ["stxoid", "stxdinherit"],
  pg_subscription_rel: ["srrelid", "srsubid"],
  pg_ts_config_map: ["mapcfg", "maptokentype", "mapseqno"],
};

/** The columns of a system catalog's primary key. Views and other tables have none. */
export function systemKeyOf({ kind, schema, name, columns }: Table): number[] | undefined {
  if (schema !== PG_CATALOG || kind !== "table") return undefined;

  const key = (OTHER_KEYS[name] ?? ["oid"])
    .map((wanted) => columns.findIndex((column) => column.name === wanted));
  return key.includes(-1) ? undefined : key;
}
