// PostgreSQL 15, chapter 54.
import { ownerOf } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import type { Names } from "../catalog/names.ts";
import type { CatalogObject, InstalledExtension } from "../catalog/objects.ts";
import { PREDEFINED_ROLES } from "../catalog/shared_objects.ts";
import { availableExtensions, filesOf, installedVersion } from "../commands/extensions.ts";
import { indexDefinition } from "../deparser/definitions.ts";
import { ruleDefinition, viewDefinition } from "../deparser/stored.ts";
import { int8Value } from "../state/sequences.ts";
import { listedSettingRows } from "../state/listed_settings.ts";
import { settingNames, settingRow } from "../state/settings.ts";
import { modulo, UNIX_EPOCH } from "../types/calendar.ts";
import { memoize } from "../types/memoize.ts";
import { inet } from "../types/network.ts";
import {
  currentTimestamp,
  findInputZone,
  findZone,
  instantOf,
  type TimeZone,
  zoneAbbreviations,
  zoneNames,
} from "../types/time_zone.ts";
import { classRow } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { sequenceRow } from "./pg_catalog.ts";
import { partsOf, type SystemRow, type SystemTable, withName } from "./system_table.ts";
import { allLockRows, assignedId } from "./activity/lock_rows.ts";
import { waitColumns } from "./activity/waits.ts";
import { recorded } from "../catalog/recorded.ts";

const STATES = {
  idle: "idle",
  block: "idle in transaction",
  failed: "idle in transaction (aborted)",
};

export function located(
  { catalog, names }: CatalogContext,
  object: CatalogObject,
  noun: string,
): SystemRow {
  return {
    schemaname: catalog.get(object.schema).name,
    [`${noun}name`]: object.name,
    [`${noun}owner`]: names.shared.roleName(ownerOf(catalog, object)),
  };
}

export function activityRow({ rights, shared }: Names, one: SystemContext): SystemRow {
  const { pid, query, settings: { loginRole }, database: { config } } = one;
  const identity = {
    pid,
    datid: shared.findDatabase(config.database)?.oid,
    datname: config.database,
    usesysid: loginRole,
    usename: shared.findRole(loginRole)?.name,
    application_name: one.setting("application_name"),
  };
  if (
    ![loginRole, PREDEFINED_ROLES.pg_read_all_stats].some((role) => rights.hasPrivilegesOf(role))
  ) return { ...identity, query: "<insufficient privilege>" };
  return {
    ...identity,
    query,
    backend_start: one.startMicros + UNIX_EPOCH,
    query_start: one.statementMicros + UNIX_EPOCH,
    state_change: one.statementMicros + UNIX_EPOCH,
    client_port: one.client.link?.client.port ?? -1,
    backend_xid: assignedId(one),
    xact_start: one.isActive || one.state !== "idle" ? one.transactionMicros + UNIX_EPOCH : null,
    client_addr: one.client.link && inet.parse(one.client.link.client.address, one),
    ...waitColumns(one),
    state: one.isActive ? "active" : STATES[one.state],
    backend_type: one.sender ? "walsender" : "client backend",
  };
}

const QUARTER_HOUR_SECONDS = 900;
const HALF_YEAR_SECONDS = 183 * 86_400;
const SUMMER_ABBREVIATION =
  /^(?:[^B]+DT|.+[DS]ST|BST|[CEM]ES[TZ]|MSD|(?:ALM|AZO|BR|CL|EG|FJ|FN|KG|MU|PK|PY|ULA|UY|UZ|WG|YEK)ST)$/;

/** Zones change their offsets only at full quarters of an hour. */
function latestQuarterHour(backend: SystemContext): number {
  const now = instantOf(currentTimestamp(backend));
  return now - modulo(now, QUARTER_HOUR_SECONDS);
}

function zoneRow(now: number, name: string, zone: TimeZone | undefined): SystemRow[] {
  if (!zone) return [];
  const offset = zone.offsetAt(now);
  const seasons = [-1, -0.5, 0.5, 1].map((part) => zone.offsetAt(now + part * HALF_YEAR_SECONDS));
  return [{
    name,
    abbrev: zone.abbreviationAt(now),
    utc_offset: { months: 0, days: 0, micros: offset * 1e6 },
    is_dst: offset > Math.min(...seasons),
  }];
}

/** Asking the platform about all zones takes 0.4 s, and some tools list them at each connection. */
const zoneRowsAt = memoize(
  (now: number) => zoneNames().flatMap((name) => zoneRow(now, name, findZone(name))),
  1,
);

function tableRows(backend: SystemContext, table: CatalogObject): SystemRow[] {
  if (table.kind !== "table" || table.foreign) return [];
  const { hasindex, hastriggers, hasrules, isshared, rowsecurity = false } = classRow(
    backend,
    table,
  );
  return [{
    ...located(backend, table, "table"),
    tablespace: isshared ? "pg_global" : null,
    hasindexes: hasindex,
    hastriggers,
    hasrules,
    rowsecurity,
  }];
}

export const SYSTEM_VIEWS: Record<string, SystemTable> = {
  pg_tables: {
    columns: {
      schemaname: "name",
      tablename: "name",
      tableowner: "name",
      tablespace: "name",
      hasindexes: "bool",
      hasrules: "bool",
      hastriggers: "bool",
      rowsecurity: "bool",
    },
    keys: { tablename: withName },
    rowsOf: tableRows,
    hasBuiltinsLast: true,
    builtinRows: (backend) =>
      backend.catalog.builtins.all.flatMap((one) => tableRows(backend, one)),
    hasFixedBuiltins: true,
  },
  pg_views: {
    columns: { schemaname: "name", viewname: "name", viewowner: "name", definition: "text" },
    keys: { viewname: withName },
    rows: (backend, among) =>
      among.ofKind("view").map((view) => ({
        ...located(backend, view, "view"),
        definition: viewDefinition(backend, view),
      })),
  },
  pg_rules: {
    columns: { schemaname: "name", tablename: "name", rulename: "name", definition: "text" },
    keys: { tablename: partsOf(withName, "rule"), rulename: withName },
    rows: (backend, among) =>
      among.ofKind("rule").map((rule) => ({
        ...located(backend, backend.catalog.get(rule.parent), "table"),
        rulename: rule.name,
        definition: ruleDefinition(backend, rule),
      })),
  },
  pg_matviews: {
    columns: {
      schemaname: "name",
      matviewname: "name",
      matviewowner: "name",
      tablespace: "name",
      hasindexes: "bool",
      ispopulated: "bool",
      definition: "text",
    },
    keys: { matviewname: withName },
    rows: (backend, among) =>
      among.ofKind("materialized view").map((view) => ({
        ...located(backend, view, "matview"),
        hasindexes: backend.catalog.children(view.oid, "index").length > 0,
        ispopulated: !view.unpopulated,
        definition: viewDefinition(backend, view),
      })),
  },
  pg_indexes: {
    columns: {
      schemaname: "name",
      tablename: "name",
      indexname: "name",
      tablespace: "name",
      indexdef: "text",
    },
    keys: { indexname: withName, tablename: partsOf(withName, "index") },
    rowsOf: (backend, index) =>
      index.kind !== "index" ? [] : [{
        ...located(backend, index, "index"),
        tablename: backend.catalog.get(index.parent).name,
        indexdef: indexDefinition(backend, index),
      }],
  },
  pg_timezone_names: {
    columns: { name: "text", abbrev: "text", utc_offset: "interval", is_dst: "bool" },
    rows: (backend) => zoneRowsAt(latestQuarterHour(backend)),
  },
  pg_timezone_abbrevs: {
    columns: { abbrev: "text", utc_offset: "interval", is_dst: "bool" },
    rows: (backend) =>
      zoneAbbreviations().flatMap((name) =>
        zoneRow(latestQuarterHour(backend), name, findInputZone(name, backend))
      )
        .map((
          row,
        ) => (
          { ...row, abbrev: row.name, is_dst: SUMMER_ABBREVIATION.test(row.name as string) }
        )),
  },
  pg_available_extension_versions: {
    columns: {
      name: "name",
      version: "text",
      installed: "bool",
      superuser: "bool",
      trusted: "bool",
      relocatable: "bool",
      schema: "name",
      requires: "name[]",
      comment: "text",
    },
    rows: (backend) =>
      [...availableExtensions(backend)].flatMap(([name, extension]) => {
        const installed = backend.catalog.extension(name);
        const facts = recorded("extensions", backend.version).find((row) => row.name === name);
        const versions = filesOf(backend, name)?.versions() ?? facts?.choices ??
          [extension.version];
        return versions.map((version) => ({
          ...extension,
          name,
          version,
          installed: installed?.kind === "extension" && installedVersion(installed) === version,
          superuser: true,
          trusted: !extension.needsSuperuser,
          relocatable: extension.isRelocatable ?? true,
        }));
      }),
  },
  pg_available_extensions: {
    columns: { name: "name", default_version: "text", installed_version: "text", comment: "text" },
    rows: (backend) =>
      [...availableExtensions(backend)].map(([name, { version, comment }]) => ({
        name,
        comment,
        default_version: version,
        installed_version: backend.catalog.provides({ extension: name })
          ? installedVersion(backend.catalog.extension(name) as InstalledExtension)
          : null,
      })),
  },
  pg_sequences: {
    columns: {
      schemaname: "name",
      sequencename: "name",
      sequenceowner: "name",
      data_type: "regtype",
      start_value: "int8",
      min_value: "int8",
      max_value: "int8",
      increment_by: "int8",
      cycle: "bool",
      cache_size: "int8",
      last_value: "int8",
    },
    keys: { sequencename: withName },
    rows: (backend, among) =>
      among.ofKind("sequence").map((one) => {
        const { start, min, max, increment, cycle, cache } = sequenceRow(one);
        const { last, called } = backend.sequences.counter(one);
        return {
          ...located(backend, one, "sequence"),
          data_type: one.type,
          start_value: start,
          min_value: min,
          max_value: max,
          increment_by: increment,
          cycle,
          cache_size: cache,
          last_value: called && /[rU]/.test(backend.names.rights.held(one))
            ? int8Value(last)
            : null,
        };
      }),
  },
  pg_settings: {
    columns: {
      name: "text",
      setting: "text",
      unit: "text",
      category: "text",
      short_desc: "text",
      extra_desc: "text",
      context: "text",
      vartype: "text",
      source: "text",
      min_val: "text",
      max_val: "text",
      enumvals: "text[]",
      boot_val: "text",
      reset_val: "text",
      sourcefile: "text",
      sourceline: "int4",
      pending_restart: "bool",
    },
    rows: ({ settings, version }) =>
      [
        ...settingNames().map((name) => settingRow(settings, name)),
        ...listedSettingRows(version, new Set(settingNames()), (name) => settings.get(name)),
      ].sort((a, b) => String(a.name).toLowerCase() < String(b.name).toLowerCase() ? -1 : 1)
        // The engine has no descriptions, and monitors cannot read NULL here.
        .map((row) => ({ category: "", short_desc: "", ...row })),
  },
  pg_prepared_statements: {
    columns: {
      name: "text",
      statement: "text",
      prepare_time: "timestamptz",
      parameter_types: "regtype[]",
      from_sql: "bool",
      generic_plans: "int8",
      custom_plans: "int8",
    },
    rows: ({ prepared }) =>
      [...prepared].filter(([name]) => name).map(([name, one]) => ({
        name,
        statement: one.sql,
        prepare_time: one.preparedMicros + UNIX_EPOCH,
        from_sql: one.isFromSql,
        generic_plans: one.runs,
        custom_plans: 0,
        parameter_types: one.parameterTypes.map(({ oid }) => oid),
      })),
  },
  pg_prepared_xacts: {
    columns: {
      transaction: "xid",
      gid: "text",
      prepared: "timestamptz",
      owner: "name",
      database: "name",
    },
    rows: ({ database, names }) =>
      [...database.preparedTransactions].map(([gid, { id, owner, preparedMicros }]) => ({
        transaction: id,
        gid,
        prepared: preparedMicros + UNIX_EPOCH,
        owner: names.shared.roleName(owner),
        database: database.config.database,
      })),
  },
  pg_cursors: {
    columns: {
      name: "text",
      statement: "text",
      is_holdable: "bool",
      is_binary: "bool",
      is_scrollable: "bool",
      creation_time: "timestamptz",
    },
    rows: ({ cursors }) =>
      [...cursors].map(([name, { traits, createdMicros }]) => ({
        name,
        statement: traits.sql,
        is_holdable: traits.hold ?? false,
        is_binary: traits.binary ?? false,
        is_scrollable: traits.scroll ?? false,
        creation_time: createdMicros + UNIX_EPOCH,
      })),
  },
  pg_locks: {
    columns: {
      locktype: "text",
      database: "oid",
      relation: "oid",
      page: "int4",
      tuple: "int2",
      virtualxid: "text",
      transactionid: "xid",
      classid: "oid",
      objid: "oid",
      objsubid: "int2",
      virtualtransaction: "text",
      pid: "int4",
      mode: "text",
      granted: "bool",
      fastpath: "bool",
      waitstart: "timestamptz",
    },
    rows: allLockRows,
  },
  pg_stat_activity: {
    columns: {
      datid: "oid",
      datname: "name",
      pid: "int4",
      leader_pid: "int4",
      usesysid: "oid",
      usename: "name",
      application_name: "text",
      client_addr: "inet",
      client_hostname: "text",
      client_port: "int4",
      backend_start: "timestamptz",
      xact_start: "timestamptz",
      query_start: "timestamptz",
      state_change: "timestamptz",
      wait_event_type: "text",
      wait_event: "text",
      state: "text",
      backend_xid: "xid",
      backend_xmin: "xid",
      query_id: "int8",
      query: "text",
      backend_type: "text",
    },
    rows: (backend) =>
      backend.database.cluster.backends().map((one) => activityRow(backend.names, one)),
  },
};
