import { unsupported } from "../sql_error.ts";
import { BASE_VERSION, LATEST_VERSION } from "../versions.ts";
import type { Catalog } from "./catalog.ts";
import { recorded } from "./recorded.ts";
import type { InstalledExtension } from "./objects.ts";
import type { Name, TypeName } from "../syntax/ast.ts";
import { systemTypes } from "./builtin_types.ts";

/** An extension that can be installed. */
export interface Extension {
  /** The version that the engine follows. */
  version: string;
  /** The comment that PostgreSQL gives it, which dumps repeat. */
  comment: string;
  requires?: string[];
  /** The schema that it must be installed in. */
  schema?: string | undefined;
  needsSuperuser?: boolean;
  isRelocatable?: boolean;
  /** The statements that create those of its members which are not built in. */
  script?: string;
}

/** One of the engine's own extensions, apart from the facts that are recorded from PostgreSQL. */
interface Bundled extends Pick<Extension, "comment" | "requires" | "script"> {
  /** Without one, it has the default version of the server's PostgreSQL. */
  version?: string;
  /**
   * Whether the functions that the engine lacks are created all the same, and fail when they are
   * called.
   */
  declaresFunctions?: true;
  /** The members other than functions that the engine lacks. */
  lacks?: string[];
}

/** Set-up scripts often install these without calling them. */
const DECLARED: Record<string, string> = {
  adminpack: "writes and removes files on the server",
  autoinc: "a trigger that fills columns from sequences",
  insert_username: "a trigger that stamps a row with the role that changed it",
  intagg: "gathers integers into arrays, and takes them apart",
  old_snapshot: "shows the ages that old_snapshot_threshold works with",
  pageinspect: "decodes the pages of tables and indexes",
  pg_freespacemap: "shows the free room in each page",
  pg_logicalinspect: "reads the snapshots of logical decoding",
  pg_surgery: "freezes or removes damaged rows",
  pg_visibility: "shows which pages all transactions can see",
  pg_walinspect: "lists the records of the write-ahead log",
  refint: "triggers that imitate foreign keys",
  sslinfo: "describes the TLS connection and the client's certificate",
  tcn: "a trigger that sends a notification for each change",
  xml2: "older functions for XPath and XSLT",
};

const BUFFER_CACHE_SCRIPT =
  `CREATE VIEW pg_buffercache AS SELECT * FROM pg_buffercache_pages() AS page (
    bufferid int4, relfilenode oid, reltablespace oid, reldatabase oid, relforknumber int2,
    relblocknumber int8, isdirty bool, usagecount int2, pinning_backends int4);
  GRANT SELECT ON pg_buffercache TO pg_monitor`;

/** `crosstab2()` and its like, each with the type of its rows. */
function crosstabScript(count: number): string {
  const categories = Array.from({ length: count }, (_, i) => `category_${i + 1} text`);
  const columns = `(row_name text, ${categories.join(", ")})`;
  return `CREATE TYPE tablefunc_crosstab_${count} AS ${columns};
    CREATE FUNCTION crosstab${count}(text) RETURNS SETOF tablefunc_crosstab_${count} STABLE STRICT
    BEGIN ATOMIC SELECT * FROM crosstab($1) AS pivot ${columns}; END`;
}

/** The trigger removes the large object that a row no longer refers to. */
const LO_SCRIPT = `CREATE DOMAIN lo AS oid;
  CREATE FUNCTION lo_oid(lo) RETURNS oid IMMUTABLE STRICT PARALLEL SAFE RETURN $1::oid;
  CREATE FUNCTION lo_manage() RETURNS trigger LANGUAGE plpgsql AS $$
    DECLARE
      former oid := to_jsonb(OLD) ->> TG_ARGV[0];
    BEGIN
      IF former IS DISTINCT FROM (to_jsonb(NEW) ->> TG_ARGV[0])::oid THEN
        PERFORM lo_unlink(former);
      END IF;
      RETURN coalesce(NEW, OLD);
    END $$`;

export const EXTENSIONS = new Map(Object.entries<Bundled>({
  ...Object.fromEntries(
    Object.entries(DECLARED).map(([name, comment]) => [name, { comment, declaresFunctions: true }]),
  ),
  amcheck: { comment: "checks tables and indexes for damage", declaresFunctions: true },
  dict_int: { comment: "shortens integers in text search", lacks: ["intdict", "intdict_template"] },
  dict_xsyn: { comment: "groups of synonyms in text search", lacks: ["xsyn", "xsyn_template"] },
  pg_buffercache: {
    comment: "lists the pages that are in memory",
    declaresFunctions: true,
    script: BUFFER_CACHE_SCRIPT,
    lacks: ["pg_buffercache_numa"],
  },
  pg_prewarm: { comment: "reads a table or an index into memory", declaresFunctions: true },
  pgrowlocks: { comment: "lists the locked rows of a table", declaresFunctions: true },
  seg: { comment: "measurements with a margin of error", lacks: ["seg"] },
  tsm_system_time: { comment: "samples rows for a fixed time", lacks: ["system_time"] },
  btree_gin: { version: "1.3", comment: "GIN indexes on ordinary scalar types" },
  btree_gist: {
    version: "1.7",
    comment: "GiST indexes on ordinary scalar types",
    lacks: ["<->"],
  },
  bloom: {
    version: "1.0",
    comment: "indexes that keep a Bloom filter for each row",
  },
  lo: {
    version: "1.1",
    comment: "removes a large object with the row that refers to it",
    script: LO_SCRIPT,
  },
  citext: { version: "1.6", comment: "text that compares without regard to case" },
  cube: {
    version: "1.5",
    comment: "points and boxes in any number of dimensions",
  },
  dblink: {
    version: "1.2",
    comment: "runs queries in another database",
    declaresFunctions: true,
    script: `CREATE TYPE dblink_pkey_results AS (position int4, colname text);
      CREATE FOREIGN DATA WRAPPER dblink_fdw`,
  },
  earthdistance: {
    version: "1.1",
    comment: "distances between places on the globe",
    requires: ["cube"],
  },
  file_fdw: {
    version: "1.0",
    comment: "reads a file as a foreign table",
    declaresFunctions: true,
    script: "CREATE FOREIGN DATA WRAPPER file_fdw",
  },
  postgres_fdw: {
    version: "1.1",
    comment: "reads another PostgreSQL's tables as foreign tables",
    declaresFunctions: true,
    script: "CREATE FOREIGN DATA WRAPPER postgres_fdw",
  },
  fuzzystrmatch: { version: "1.1", comment: "edit distances and phonetic codes of strings" },
  hstore: {
    version: "1.8",
    comment: "maps from text to text",
  },
  intarray: {
    version: "1.5",
    comment: "treats arrays of integers as sets",
    lacks: ["query_int"],
  },
  isn: { version: "1.2", comment: "ISBN, ISSN, EAN-13 and related numbers" },
  ltree: {
    version: "1.2",
    comment: "paths of labels in a tree",
  },
  moddatetime: {
    version: "1.0",
    comment: "a trigger that stamps a row with the time of its change",
  },
  pg_stat_statements: {
    version: "1.10",
    comment: "counts and times each kind of statement",
    script: `
      CREATE VIEW pg_stat_statements AS SELECT * FROM pg_stat_statements(true);
      CREATE VIEW pg_stat_statements_info AS SELECT * FROM pg_stat_statements_info();
      GRANT SELECT ON pg_stat_statements, pg_stat_statements_info TO PUBLIC`,
  },
  pg_trgm: {
    version: "1.6",
    comment: "fuzzy text matching by trigrams",
  },
  pgcrypto: { version: "1.3", comment: "hashes, passwords and encryption" },
  pgstattuple: { version: "1.5", comment: "counts live and dead rows" },
  // Older dumps set this comment again, which succeeds only if it is the same.
  plpgsql: { version: "1.0", comment: "PL/pgSQL procedural language" },
  tablefunc: {
    version: "1.0",
    comment: "crosstab, and other functions that return tables",
    script: [2, 3, 4].map(crosstabScript).join(";"),
  },
  tsm_system_rows: {
    version: "1.0",
    comment: "samples a fixed number of rows",
  },
  unaccent: {
    version: "1.1",
    comment: "strips diacritics from text",
    script: "CREATE TEXT SEARCH DICTIONARY unaccent (TEMPLATE = unaccent, RULES = 'unaccent')",
  },
  "uuid-ossp": { version: "1.1", comment: "makes UUIDs of versions 1, 3, 4 and 5" },
  vector: {
    version: "0.8.0",
    comment: "vectors, and indexes for their nearest neighbours",
  },
}));

function factsOf(name: string, serverVersion: number) {
  return recorded("extensions", serverVersion).find((row) => row.name === name);
}

/** One of the engine's own extensions, if this version of PostgreSQL has it. */
export function bundledExtension(name: string, serverVersion: number): Extension | undefined {
  const own = EXTENSIONS.get(name);
  const facts = own && factsOf(name, serverVersion);
  // Only pgvector is not a part of PostgreSQL.
  if (!facts) return own?.version ? { ...own, version: own.version } : undefined;
  return {
    ...own,
    version: own.version ?? facts.version,
    schema: facts.schema ?? undefined,
    needsSuperuser: !facts.trusted,
    isRelocatable: facts.relocatable,
  };
}

/**
 * Gives a type's name its extension's schema. An aggregate from before format 11 has only the name
 * of its state's type, which found an extension's under any schema.
 */
export function withExtensionSchema(catalog: Catalog, name: TypeName): TypeName {
  const extension = catalog.extension(systemTypes().byName.get(name.name)?.extension);
  return extension ? { ...name, schema: catalog.get(extension.schema).name } : name;
}

/** Whether ALTER EXTENSION can move an extension to another schema. */
export function isRelocatable(extension: InstalledExtension, serverVersion: number): boolean {
  return (bundledExtension(extension.name, serverVersion) ?? extension).isRelocatable ?? true;
}

/** The versions under which a built-in extension can be installed, the oldest first. All have the same members. */
export function versionsOf(name: string, serverVersion: number): string[] {
  const latest = serverVersion > BASE_VERSION ? factsOf(name, LATEST_VERSION) : undefined;
  const { version } = EXTENSIONS.get(name)!;
  return (latest ?? factsOf(name, serverVersion))?.choices ?? (version ? [version] : []);
}

/**
 * The installed extension that has a member of this name in PostgreSQL. The engine must not have
 * found one.
 */
export function extensionLacking(catalog: Catalog, noun: string, name: string): string | undefined {
  const installed = catalog.ofKind("extension").filter((one) => EXTENSIONS.has(one.name));
  if (installed.length === 0) return undefined;

  const owners = noun === "function"
    ? recorded("extensionFunctions", catalog.builtins.version)
      .flatMap((row) => row.name === name ? row.extension : [])
    : [...EXTENSIONS].flatMap(([owner, { lacks }]) => lacks?.includes(name) ? owner : []);
  return installed.find((one) => owners.includes(one.name))?.name;
}

/** Fails if a name would find such a member in PostgreSQL. */
export function refuseLackingMember(
  names: { catalog: Catalog; providers(schema: string | undefined): readonly string[] },
  noun: string,
  { schema, name, pos }: Name,
): void {
  const owner = extensionLacking(names.catalog, noun, name);
  if (owner && names.providers(schema).includes(owner)) {
    throw unsupported(`${noun} ${name} of extension "${owner}"`, pos);
  }
}
