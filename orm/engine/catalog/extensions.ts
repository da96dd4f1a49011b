import { BASE_VERSION } from "../versions.ts";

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
  /** The statements that create those of its members which are not built in. */
  script?: string;
  /** The operator classes that it adds. They are hints, like all others. */
  operatorClasses?: string[];
}

/** `crosstab2()` and its like, each with the type of its rows. */
function crosstabScript(count: number): string {
  const categories = Array.from({ length: count }, (_, i) => `category_${i + 1} text`);
  const columns = `(row_name text, ${categories.join(", ")})`;
  return `CREATE TYPE tablefunc_crosstab_${count} AS ${columns};
    CREATE FUNCTION crosstab${count}(text) RETURNS SETOF tablefunc_crosstab_${count} STABLE STRICT
    BEGIN ATOMIC SELECT * FROM crosstab($1) AS pivot ${columns}; END`;
}

const BTREE_GIST_TYPES = [
  "int2",
  "int4",
  "int8",
  "float4",
  "float8",
  "numeric",
  "cash",
  "oid",
  "bool",
  "enum",
  "uuid",
  "timestamp",
  "timestamptz",
  "time",
  "timetz",
  "date",
  "interval",
  "text",
  "bpchar",
  "bytea",
  "bit",
  "vbit",
  "macaddr",
  "macaddr8",
  "inet",
  "cidr",
];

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

export const EXTENSIONS = new Map(Object.entries<Extension>({
  btree_gin: { version: "1.3", comment: "GIN indexes on ordinary scalar types" },
  btree_gist: {
    version: "1.7",
    comment: "GiST indexes on ordinary scalar types",
    operatorClasses: BTREE_GIST_TYPES.map((type) => `gist_${type}_ops`),
  },
  bloom: {
    version: "1.0",
    comment: "indexes that keep a Bloom filter for each row",
    needsSuperuser: true,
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
    operatorClasses: ["gist_cube_ops"],
  },
  dblink: {
    version: "1.2",
    comment: "runs queries in another database",
    needsSuperuser: true,
    script: "CREATE FOREIGN DATA WRAPPER dblink_fdw",
  },
  earthdistance: {
    version: "1.1",
    comment: "distances between places on the globe",
    requires: ["cube"],
  },
  file_fdw: {
    version: "1.0",
    comment: "reads a file as a foreign table",
    needsSuperuser: true,
    script: "CREATE FOREIGN DATA WRAPPER file_fdw",
  },
  postgres_fdw: {
    version: "1.1",
    comment: "reads another PostgreSQL's tables as foreign tables",
    needsSuperuser: true,
    script: "CREATE FOREIGN DATA WRAPPER postgres_fdw",
  },
  fuzzystrmatch: { version: "1.1", comment: "edit distances and phonetic codes of strings" },
  hstore: {
    version: "1.8",
    comment: "maps from text to text",
    operatorClasses: ["btree_hstore_ops", "hash_hstore_ops", "gist_hstore_ops", "gin_hstore_ops"],
  },
  intarray: {
    version: "1.5",
    comment: "treats arrays of integers as sets",
    operatorClasses: ["gin__int_ops", "gist__int_ops", "gist__intbig_ops"],
  },
  isn: { version: "1.2", comment: "ISBN, ISSN, EAN-13 and related numbers" },
  ltree: {
    version: "1.2",
    comment: "paths of labels in a tree",
    operatorClasses: ["gist_ltree_ops", "gist__ltree_ops"],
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
    operatorClasses: ["gin_trgm_ops", "gist_trgm_ops"],
  },
  pgcrypto: { version: "1.3", comment: "hashes, passwords and encryption" },
  pgstattuple: { version: "1.5", comment: "counts live and dead rows", needsSuperuser: true },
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
    operatorClasses: ["vector", "halfvec", "sparsevec"]
      .flatMap((type) => ["l2", "ip", "cosine", "l1"].map((distance) => `${type}_${distance}_ops`))
      .concat("bit_hamming_ops", "bit_jaccard_ops"),
  },
}));

/** The name of the extension that has an operator class. */
export function extensionOfClass(name: string | undefined): string | undefined {
  return [...EXTENSIONS].find(([, one]) => one.operatorClasses?.includes(name!))?.[0];
}

/** `N` of the oldest version `1.N` that PostgreSQL installs, and of the latest in PostgreSQL 18. */
const OTHER_VERSIONS: Record<string, { oldest?: number; latest?: number }> = {
  btree_gin: { oldest: 0 },
  btree_gist: { oldest: 2, latest: 8 },
  citext: { oldest: 4, latest: 8 },
  cube: { oldest: 2 },
  earthdistance: { latest: 2 },
  fuzzystrmatch: { latest: 2 },
  hstore: { oldest: 4 },
  intarray: { oldest: 2 },
  isn: { oldest: 1, latest: 3 },
  lo: { latest: 2 },
  ltree: { oldest: 1, latest: 3 },
  pg_stat_statements: { oldest: 4, latest: 12 },
  pg_trgm: { oldest: 3 },
  pgcrypto: { latest: 4 },
  pgstattuple: { oldest: 4 },
  postgres_fdw: { oldest: 0, latest: 2 },
};

/** The versions under which a built-in extension can be installed, the oldest first. All have the same members. */
export function versionsOf(name: string, serverVersion: number): string[] {
  const { version } = EXTENSIONS.get(name)!;
  const others = OTHER_VERSIONS[name];
  if (!others) return [version];

  const own = Number(version.split(".")[1]);
  const { oldest = own, latest = own } = others;
  const last = serverVersion > BASE_VERSION ? latest : own;
  return Array.from({ length: last - oldest + 1 }, (_, i) => `1.${oldest + i}`);
}
