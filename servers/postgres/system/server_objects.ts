// Catalogs and functions about the server, its connections and its foreign tables.
import { BOOTSTRAP_ROLE } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { mentioning } from "../catalog/mentions.ts";
import { type CatalogObject, isRoutine, type Table, type UserMapping } from "../catalog/objects.ts";
import { dumpRowsOf } from "../commands/extensions.ts";
import { optionTexts } from "../deparser/text.ts";
import { type Library, STABLE, VOLATILE } from "../functions/library.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import * as t from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import { named } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import type { SystemRow, SystemTable } from "./system_table.ts";
import { recorded } from "../catalog/recorded.ts";
import { overloadsNamed } from "./builtin_entries.ts";

/** Each built-in server has a wrapper with the same name and OID. */
const SERVERS: Record<string, number> = { files: 13020, host: 13021 };

function foreignTables({ catalog }: CatalogContext) {
  return mentioning<Table>(catalog, "foreign table").map(({ oid, foreign }) => ({
    oid,
    ...foreign!,
  }));
}

/** The functions of a wrapper that an extension has created are named after it. */
function wrapperFunctions(backend: SystemContext, { name, installed }: CatalogObject): SystemRow {
  if (!installed) return {};
  const { catalog } = backend;
  const { schema } = catalog.get(installed.by);
  const [handler, validator] = ["handler", "validator"].map((role) =>
    overloadsNamed(backend, `${name}_${role}`, isRoutine).find((one) => one.schema === schema)?.oid
  );
  return { handler, validator };
}

/** The built-in ones only while in use, so that the dump of any other database does not name them. */
function servers(backend: SystemContext, kind: "server" | "foreign-data wrapper"): SystemRow[] {
  const used = new Set(
    foreignTables(backend).flatMap(({ server, declared }) => declared ? [] : server),
  );
  return [
    ...Array.from(
      used,
      (name) => ({ name, oid: SERVERS[name], fdw: SERVERS[name], owner: BOOTSTRAP_ROLE }),
    ),
    ...backend.catalog.ofKind(kind).map((one) => ({
      ...named(backend, one),
      options: optionTexts(one.options),
      ...one.kind === "server"
        ? { fdw: one.wrapper, type: one.type, version: one.version }
        : wrapperFunctions(backend, one),
    })),
  ];
}

interface ListedMapping {
  mapping: UserMapping;
  server: CatalogObject;
  /** The name of its role, unless it is for all roles. */
  user: string | undefined;
  isServerUsable: boolean;
  /** Whether the current role may see the options, which include a password. */
  showsOptions: boolean;
}

export function userMappings(
  { catalog, names: { rights, shared } }: CatalogContext,
): ListedMapping[] {
  return catalog.ofKind("user mapping").map((mapping) => {
    const { owner } = mapping;
    const server = catalog.get(mapping.server);
    const isServerUsable = rights.owns(server) || rights.has(server, "usage");
    const isOwn = owner ? owner === rights.role.oid && isServerUsable : rights.owns(server);
    const user = owner ? shared.roleName(owner) : undefined;
    return {
      mapping,
      server,
      user,
      isServerUsable,
      showsOptions: isOwn || rights.hasAttribute("superuser"),
    };
  });
}

export const SERVER_CATALOGS: Record<string, SystemTable> = {
  pg_foreign_data_wrapper: {
    oid: 2328,
    prefix: "fdw",
    columns: {
      oid: "oid",
      name: "name",
      owner: "oid",
      handler: "oid",
      validator: "oid",
      acl: "aclitem[]",
      options: "text[]",
    },
    rows: (backend) => servers(backend, "foreign-data wrapper"),
  },
  pg_foreign_server: {
    oid: 1417,
    prefix: "srv",
    columns: {
      oid: "oid",
      name: "name",
      owner: "oid",
      fdw: "oid",
      type: "text",
      version: "text",
      acl: "aclitem[]",
      options: "text[]",
    },
    rows: (backend) => servers(backend, "server"),
  },
  pg_foreign_table: {
    oid: 3118,
    prefix: "ft",
    columns: { relid: "oid", server: "oid", options: "text[]" },
    rows: (backend) =>
      foreignTables(backend).map(({ oid, server, options, declared }) => ({
        relid: oid,
        server: declared?.server ?? SERVERS[server],
        options: optionTexts(declared?.options ?? options),
      })),
  },
  pg_user_mapping: {
    oid: 1418,
    prefix: "um",
    columns: { oid: "oid", user: "oid", server: "oid", options: "text[]" },
    restricted: true,
    rows: ({ catalog }) =>
      catalog.ofKind("user mapping").map(({ oid, owner, server, options }) => ({
        oid,
        user: owner,
        server,
        options: optionTexts(options),
      })),
  },
  pg_user_mappings: {
    columns: {
      umid: "oid",
      srvid: "oid",
      srvname: "name",
      umuser: "oid",
      usename: "name",
      umoptions: "text[]",
    },
    rows: (backend) =>
      userMappings(backend).map(({ mapping, server, user, showsOptions }) => ({
        umid: mapping.oid,
        srvid: server.oid,
        srvname: server.name,
        umuser: mapping.owner,
        usename: user ?? "public",
        umoptions: showsOptions ? optionTexts(mapping.options) : null,
      })),
  },
  pg_stat_ssl: {
    columns: {
      pid: "int4",
      ssl: "bool",
      version: "text",
      cipher: "text",
      bits: "int4",
      client_dn: "text",
      client_serial: "numeric",
      issuer_dn: "text",
    },
    rows: ({ database }) =>
      database.cluster.backends().map(({ pid, client: { link } }) => ({
        pid,
        ssl: Boolean(link?.tls),
        ...link?.tls,
      })),
  },
};

export function addServerFunctions(library: Library): void {
  const stable = definer(library);
  for (const side of ["client", "server"] as const) {
    stable(`inet_${side}_port() -> int4`, ({ client }) => client.link?.[side].port);
    stable(
      `inet_${side}_addr() -> inet`,
      (backend) => backend.client.link && t.inet.parse(backend.client.link[side].address, backend),
    );
  }
  for (const name of ["pg_postmaster_start_time", "pg_conf_load_time"]) {
    stable(`${name}() -> timestamptz`, ({ database }) => database.cluster.startMicros + UNIX_EPOCH);
  }
  definer(library, VOLATILE)("pg_rotate_logfile() -> bool", (backend) => {
    backend.notice("WARNING", "01000", "rotation not possible because log collection not active");
    return false;
  });
  definer(library, VOLATILE)(
    "pg_extension_config_dump(regclass, text) -> void",
    (backend, table, condition) => {
      dumpRowsOf(backend, table, condition);
      return "";
    },
  );
  stable("pg_jit_available() -> bool", () => false);
  stable("pg_notification_queue_usage() -> float8", () => 0);
  stable("pg_current_logfile() -> text", () => null);
  stable("pg_current_logfile(text) -> text", () => null);
  definer(library.since(18))("pg_numa_available() -> bool", () => false);
  library.since(18).set(
    "pg_get_loaded_modules() -> (module_name text, version text, file_name text)",
    () => () => [],
    VOLATILE,
  );
  // The engine has no control file, and so no version or time of one.
  library.generic(
    "pg_control_system() -> (pg_control_version int4, catalog_version_no int4, system_identifier int8, pg_control_last_modified timestamptz)",
    ({ context, result }) => () => {
      const { identifier } = (context as SystemContext).database.cluster;
      return new t.SqlRow(result.fields!, [null, null, identifier, null]);
    },
    VOLATILE,
  );
  library.set(
    "pg_get_catalog_foreign_keys() -> (fktable regclass, fkcols text[], pktable regclass, pkcols text[], is_array bool, is_opt bool)",
    ({ context, result }) => () =>
      recorded("catalogKeys", context.version).map((
        { source, columns, target, targetColumns, isArray, isOptional },
      ) =>
        new t.SqlRow(result.fields!, [
          source,
          new t.SqlArray(columns),
          target,
          new t.SqlArray(targetColumns),
          isArray,
          isOptional,
        ])
      ),
    STABLE,
  );
  stable("pg_settings_get_flags(text) -> text[]", ({ version }, name) => {
    const found = recorded("settingFlags", version).find((row) => row.name === name.toLowerCase());
    return found && new t.SqlArray(found.flags);
  });
  definer(library, VOLATILE)("pg_reload_conf() -> bool", ({ database: { cluster } }) => {
    cluster.settings = cluster.storedSettings;
    return true;
  });
}
