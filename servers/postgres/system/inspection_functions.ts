// Sizes and descriptions of objects. A size is the estimate of the memory that rows and keys take.
import {
  type CatalogObject,
  type Index,
  isRelation,
  isTable,
  ownsIndex,
} from "../catalog/objects.ts";
import { primaryKeyOf } from "../commands/constraints.ts";
import { type Library, STABLE, VOLATILE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { int8Value } from "../state/sequences.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { SqlArray, SqlRow } from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import { collationKeyOf, GLOBAL_TABLESPACE, SHARED_CATALOGS } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { isUpdatable, updatableEvents } from "./updatable.ts";
import { SYSTEM_VIEWS } from "./pg_views.ts";
import { checkFork, PAGE_BYTES, pagesOf } from "./relation_pages.ts";
import { versions } from "node:process";
import { isCollationVisible, localeOf } from "../catalog/collations.ts";
import type { Locale } from "../types/locale.ts";
import { DEFAULT_TABLESPACE } from "./access_catalogs.ts";
import type { SystemRow } from "./system_table.ts";
import { SEARCH_TEMPLATES } from "../catalog/text_search.ts";
import { extensionClassAt } from "./builtin_classes.ts";

const LENGTH_HEADER_BYTES = 4;

function totalBytes(backend: SystemContext, objects: readonly CatalogObject[]): number {
  return objects.reduce((sum, object) => sum + PAGE_BYTES * pagesOf(backend, object), 0);
}

function databaseBytes({ database }: SystemContext, name: string): number {
  const reader = database.cluster.databases.get(name)?.connect();
  if (!reader) return 0;
  try {
    return totalBytes(reader, reader.catalog.objects);
  } finally {
    reader.close();
  }
}

/** The engine's orders come from the platform's ICU, also those that imitate the C library. */
function collationVersion({ locale }: Locale): string | undefined {
  return /^(?:C|POSIX|C\.UTF-?8)$/i.test(locale) ? undefined : versions.icu;
}

function addCollationFunctions(library: Library): void {
  const define = definer(library, VOLATILE);
  define("pg_collation_actual_version(oid) -> text", (backend, oid) => {
    const key = collationKeyOf(backend, oid);
    if (!key) throw new SqlError("42704", `collation with OID ${oid} does not exist`);
    return collationVersion(localeOf(backend, key));
  });
  define("pg_database_collation_actual_version(oid) -> text", ({ names: { shared } }, oid) => {
    const entry = shared.findDatabase(oid);
    if (!entry) throw new SqlError("42704", `database with OID ${oid} does not exist`);
    return collationVersion(shared.localeOf(entry));
  });
  // Every locale can be named as it is, so none is left to import.
  define("pg_import_system_collations(regnamespace) -> int4", ({ names }) => {
    names.rights.requireSuperuser("import system collations");
    return 0;
  });
}

function addSizes(library: Library): void {
  const define = definer(library, VOLATILE);
  const size = (names: string, parts: (own: CatalogObject, indexes: Index[]) => CatalogObject[]) =>
    define(
      `${names}(regclass) -> int8`,
      (backend, oid) =>
        backend.catalog.find(oid) &&
        totalBytes(
          backend,
          parts(backend.catalog.get(oid), backend.catalog.children(oid, "index")),
        ),
    );
  library.generic(
    "pg_column_size(any) -> int4",
    ({ args: [type], context }) => (value) => {
      if (type!.length > 0) return type!.length;
      const bytes = type!.send?.(value, context) ?? encodeUtf8(type!.format(value, context));
      return bytes.length + LENGTH_HEADER_BYTES;
    },
    STABLE,
  );
  size("pg_relation_size|pg_table_size", (own) => [own]);
  size("pg_indexes_size", (_, indexes) => indexes);
  size("pg_total_relation_size", (own, indexes) => [own, ...indexes]);
  define("pg_relation_size(regclass, text) -> int8", (backend, oid, fork) => {
    checkFork(fork);
    const relation = backend.catalog.find(oid);
    return relation && (fork === "main" ? PAGE_BYTES * pagesOf(backend, relation) : 0);
  });
  for (const type of ["name", "oid"]) {
    define(`pg_database_size(${type}) -> int8`, (backend, key) => {
      const { shared, rights } = backend.names;
      const entry = shared.findDatabase(key) ?? shared.database(String(key));
      rights.require(entry, "connect");
      return databaseBytes(backend, entry.name);
    });
    define(`pg_tablespace_size(${type}) -> int8`, (backend, key) => {
      if (key === "pg_global" || key === GLOBAL_TABLESPACE) return 0;
      if (key !== "pg_default" && key !== DEFAULT_TABLESPACE) {
        if (type === "oid") return null;
        throw new SqlError("42704", `tablespace "${key}" does not exist`);
      }
      const names = [...backend.database.cluster.databases.keys()];
      return names.reduce((sum, name) => sum + databaseBytes(backend, name), 0);
    });
  }
  library.set("pg_tablespace_databases(oid) -> oid", ({ context }) => (oid) => {
    const { databases } = (context as SystemContext).names.shared;
    return oid === DEFAULT_TABLESPACE ? databases.map((one) => one.oid) : [];
  }, STABLE);
  // No value is compressed or stored apart from its row.
  definer(library)("pg_column_compression(any) -> text", () => null);
  definer(library.since(17))("pg_column_toast_chunk_id(any) -> oid", () => null);
}

function fileNodeOf({ catalog }: SystemContext, oid: number): number | undefined {
  const relation = catalog.find(oid);
  if (!relation || !isRelation(relation)) return undefined;
  if (relation.kind === "view" || relation.kind === "composite") return undefined;
  const table = relation.kind === "index" ? catalog.get(relation.parent) : relation;
  return isTable(table) && (table.partitionKey || table.foreign) ? undefined : oid;
}

/** The functions behind some views, which tools such as psql and pgAdmin call directly. */
function addViewFunctions(library: Library): void {
  const functions = {
    pg_available_extensions:
      "pg_available_extensions() -> (name name, default_version text, comment text)",
    pg_timezone_names:
      "pg_timezone_names() -> (name text, abbrev text, utc_offset interval, is_dst bool)",
    pg_settings: "pg_show_all_settings() -> (name text, setting text, unit text, category text, " +
      "short_desc text, extra_desc text, context text, vartype text, source text, min_val text, " +
      "max_val text, enumvals text[], boot_val text, reset_val text, sourcefile text, sourceline int4, " +
      "pending_restart bool)",
  };
  for (const [view, signature] of Object.entries(functions)) {
    library.set(
      signature,
      ({ context, result: { fields } }) => () =>
        rowsOfView(context as SystemContext, view).map((row) =>
          new SqlRow(
            fields!,
            fields!.map(({ name }) => {
              const value = row[name] ?? null;
              return Array.isArray(value) ? new SqlArray(value) : value;
            }),
          )
        ),
      STABLE,
    );
  }
}

function rowsOfView(backend: SystemContext, view: string): SystemRow[] {
  return SYSTEM_VIEWS[view]!.rows!(backend, backend.catalog);
}

export function addInspectionFunctions(library: Library): void {
  const define = definer(library);
  addViewFunctions(library);
  addSizes(library);
  addCollationFunctions(library);
  // Users cannot create parsers and templates.
  define("pg_ts_parser_is_visible(oid) -> bool", () => true);
  define(
    "pg_ts_template_is_visible(oid) -> bool",
    ({ names }, oid) =>
      oid !== SEARCH_TEMPLATES.unaccent || names.providers(undefined).includes("unaccent"),
  );
  define(
    "pg_opclass_is_visible|pg_opfamily_is_visible|pg_conversion_is_visible(oid) -> bool",
    ({ catalog, names }, oid) => {
      const own = catalog.find(oid) ?? catalog.extension(extensionClassAt(catalog, oid)?.extension);
      return !own || names.isVisible(own);
    },
  );
  define(
    "pg_relation_is_updatable(regclass, bool) -> int4",
    (backend, oid, withTriggers) => updatableEvents(backend, oid, withTriggers),
  );
  define(
    "pg_column_is_updatable(regclass, int2, bool) -> bool",
    (backend, oid, column, withTriggers) =>
      column > 0 && isUpdatable(backend, oid, withTriggers, column - 1),
  );
  define("pg_relation_filenode(regclass) -> oid", fileNodeOf);
  // The path that PostgreSQL would have. No such file exists.
  define("pg_relation_filepath(regclass) -> text", (backend, oid) => {
    if (!fileNodeOf(backend, oid)) return null;
    const folder = `base/${backend.names.shared.currentDatabase.oid}`;
    return `${SHARED_CATALOGS.includes(oid) ? "global" : folder}/${oid}`;
  });
  define("pg_filenode_relation(oid, oid) -> regclass", ({ catalog }, tablespace, oid) => {
    const relation = catalog.find(oid);
    const isStored = relation && isRelation(relation) && relation.kind !== "view";
    return isStored && (tablespace === 0 || tablespace === DEFAULT_TABLESPACE) ? oid : null;
  });
  define("pg_get_replica_identity_index(regclass) -> regclass", (backend, oid) => {
    const table = backend.catalog.find(oid);
    if (table?.kind !== "table") return null;
    const key = primaryKeyOf(backend, table);
    const identity = table.replicaIdentity ??
      (key && ownsIndex(key) && !key.deferrable && key.index);
    return typeof identity === "number" ? identity : null;
  });
  define("pg_trigger_depth() -> int4", ({ transitions }) => transitions.length);
  define("pg_client_encoding() -> name", (backend) => backend.setting("client_encoding"));
  define("getdatabaseencoding() -> name", (backend) => backend.setting("server_encoding"));
  define(
    "pg_collation_is_visible(oid) -> bool",
    (backend, oid) => {
      const key = collationKeyOf(backend, oid);
      return key === undefined ? null : isCollationVisible(backend, key);
    },
  );
  define(
    "oidvectortypes(oidvector) -> text",
    ({ objectNames }, { values }) =>
      values.map((oid: number) => objectNames.format("regtype", oid) ?? "???").join(", "),
  );
  define("pg_sequence_last_value(regclass) -> int8", ({ catalog, names, sequences }, oid) => {
    const sequence = catalog.find(oid);
    if (sequence?.kind !== "sequence") {
      throw new SqlError("42809", `"${sequence?.name ?? oid}" is not a sequence`);
    }
    names.rights.require(sequence, "select", "usage");
    const { last, called } = sequences.counter(sequence);
    return called ? int8Value(last) : null;
  }, VOLATILE);
}
