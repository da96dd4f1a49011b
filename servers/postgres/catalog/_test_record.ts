/**
 * Writes `recorded_data.ts` again, from one new PostgreSQL of each version that the engine offers:
 *
 * ```sh
 * deno task script servers/postgres/catalog/_test_record.ts URL15 URL16 URL17 URL18
 * ```
 *
 * It needs `psql`, and changes nothing. OIDs from 10,000 on that `initdb` gives to functions and
 * types are left out, since the engine has its own objects there.
 *
 * @module
 */
import { brotliCompressSync } from "node:zlib";
import { RECORDED_RELATIONS } from "../system/recorded_relations.ts";
import { EXTENSIONS } from "./extensions.ts";
import type { RecordedTables } from "./recorded.ts";

const BUNDLED = [...EXTENSIONS.keys()].filter((name) => name !== "vector");

/** Columns of OIDs as numbers, which `to_json()` would make strings, named without their prefix. */
function oids(prefix: string, ...names: string[]): string {
  return names.map((name) => `${prefix}${name}::oid::int8 AS "${name}"`).join(", ");
}

function plain(prefix: string, ...names: string[]): string {
  return names.map((name) => `${prefix}${name} AS "${name}"`).join(", ");
}

const QUERIES: Record<keyof RecordedTables, string> = {
  functions: `SELECT oid::int8, ${oids("pro", "lang", "support", "rettype")},
    ${plain("pro", "name", "cost", "rows", "kind", "leakproof", "isstrict", "retset", "volatile")},
    ${plain("pro", "parallel", "nargdefaults", "argmodes", "argnames")},
    coalesce(proallargtypes, proargtypes::oid[])::int8[] AS types,
    CASE WHEN prolang = 12 AND prosrc <> proname THEN prosrc END AS src
    FROM pg_proc WHERE oid < 10000 ORDER BY 1`,
  aggregates: `SELECT ${oids("agg", "fnoid", "sortop", "transtype", "mtranstype")},
    ${oids("agg", "transfn", "finalfn", "combinefn", "serialfn", "deserialfn", "mtransfn")},
    ${oids("agg", "minvtransfn", "mfinalfn")}, ${
    plain("agg", "kind", "numdirectargs", "finalextra")
  },
    ${plain("agg", "mfinalextra", "finalmodify", "mfinalmodify", "transspace", "mtransspace")},
    ${plain("agg", "initval", "minitval")} FROM pg_aggregate ORDER BY 1`,
  operators: `SELECT oid::int8, ${oids("opr", "left", "right", "result", "com", "negate", "code")},
    ${oids("opr", "rest", "join")}, ${plain("opr", "name", "canmerge", "canhash")}
    FROM pg_operator ORDER BY 1`,
  conversions: `SELECT oid::int8, ${oids("con", "proc")},
    ${plain("con", "name", "forencoding", "toencoding")} FROM pg_conversion ORDER BY 1`,
  extensions: `SELECT name, version, trusted, relocatable, schema,
    ARRAY(SELECT version FROM pg_available_extension_versions WHERE name = latest.name
      ORDER BY string_to_array(version, '.')::int[]) AS choices
    FROM pg_available_extension_versions latest
    WHERE (name, version) IN (SELECT name, default_version FROM pg_available_extensions)
    AND name = ANY('{${BUNDLED}}') ORDER BY 1`,
  extensionFunctions: `SELECT extname AS extension, proname AS name, prokind AS kind,
    CASE WHEN NOT (proargtypes::regtype[] || prorettype::regtype) && '{internal,cstring}'
      THEN pg_get_function_arguments(p.oid) END AS arguments,
    pg_get_function_result(p.oid) AS result,
    ARRAY(SELECT grantee::regrole::text FROM aclexplode(proacl) WHERE grantee <> 10) AS executors,
    NOT has_function_privilege('public', p.oid, 'execute') AS "isRestricted",
    ${plain("pro", "isstrict", "volatile", "parallel")}
    FROM pg_proc p JOIN pg_depend ON objid = p.oid AND deptype = 'e'
    JOIN pg_extension e ON e.oid = refobjid ORDER BY 1, 2, 4`,
  casts: `SELECT oid::int8, ${oids("cast", "source", "target", "func")},
    ${plain("cast", "context", "method")} FROM pg_cast ORDER BY 1`,
  classes: `SELECT oid::int8, ${oids("opc", "method", "family", "intype", "keytype")},
    ${plain("opc", "name", "default")} FROM pg_opclass ORDER BY 1`,
  families: `SELECT oid::int8, ${oids("opf", "method")}, opfname AS name
    FROM pg_opfamily ORDER BY 1`,
  familyOperators: `SELECT oid::int8, ${plain("amop", "strategy", "purpose")},
    ${oids("amop", "family", "lefttype", "righttype", "opr", "method", "sortfamily")}
    FROM pg_amop ORDER BY 1`,
  familyFunctions: `SELECT oid::int8, ${oids("amproc", "family", "lefttype", "righttype")},
    amprocnum AS num, amproc::oid::int8 AS routine FROM pg_amproc ORDER BY 1`,
  types: `SELECT oid::int8, format_type(oid, NULL) AS "sqlName",
    ${plain("typ", "name", "len", "byval", "type", "category", "ispreferred", "delim", "align")},
    ${oids("typ", "relid", "subscript", "elem", "input", "output", "receive", "send", "modin")},
    ${oids("typ", "modout", "analyze", "collation")}, typstorage AS storage,
    CASE WHEN typarray < 10000 THEN typarray::int8 ELSE 0 END AS "array"
    FROM pg_type WHERE oid < 10000 ORDER BY 1`,
  catalogKeys:
    `SELECT fktable::oid::int8 AS source, fkcols AS columns, pktable::oid::int8 AS target,
    pkcols AS "targetColumns", is_array AS "isArray", is_opt AS "isOptional"
    FROM pg_get_catalog_foreign_keys()`,
  settingFlags: `SELECT lower(name) AS name, pg_settings_get_flags(name) AS flags
    FROM pg_settings WHERE name <> 'extension_destdir' ORDER BY 1`,
  columns: `SELECT relname AS relation, array_agg(attname ORDER BY attnum) AS names,
    array_agg(coalesce(nullif(typbasetype, 0), atttypid)::int8 ORDER BY attnum) AS types
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid JOIN pg_type t ON t.oid = atttypid
    WHERE attnum > 0 AND relname = ANY('{${RECORDED_RELATIONS}}') GROUP BY 1 ORDER BY 1`,
  // The paths and the libraries of the recording machine are not facts about PostgreSQL. `pg_dump`
  // sets `restrict_nonsystem_relation_kind` if it is listed, and the engine does not implement it.
  settings:
    `SELECT name, context, unit, vartype, min_val AS min, max_val AS max, enumvals AS choices,
    CASE WHEN boot_val LIKE '%/%' OR name = 'ssl_library' THEN '' ELSE coalesce(boot_val, '') END AS initial
    FROM pg_settings WHERE name = lower(name) AND name <> 'extension_destdir'
    AND name <> 'restrict_nonsystem_relation_kind' ORDER BY 1`,
};

const INSTALL_ALL = `DO $$ DECLARE one name; BEGIN
  FOR one IN SELECT name FROM pg_available_extensions WHERE name = ANY('{${BUNDLED}}') LOOP
    EXECUTE format('CREATE EXTENSION IF NOT EXISTS %I CASCADE', one);
  END LOOP; END $$`;

async function rowsOf(url: string, query: string): Promise<Record<string, unknown>[]> {
  const setup = query === QUERIES.extensionFunctions ? INSTALL_ALL : "";
  const select = `SELECT json_agg(found) FROM (${query}) found`;
  const { success, stdout } = await new Deno.Command("psql", {
    args: [url, "-XAtqc", `BEGIN; ${setup}`, "-c", select, "-c", "ROLLBACK"],
    stderr: "inherit",
  }).output();
  if (!success) throw new Error(`Cannot record ${query}`);
  return JSON.parse(new TextDecoder().decode(stdout));
}

/** A row that several versions share is kept once, with the list of those versions. */
async function record(query: string): Promise<string> {
  const merged = new Map<string, Record<string, unknown> & { versions: number[] }>();
  for (const url of Deno.args) {
    const [server] = await rowsOf(url, "SELECT current_setting('server_version_num')::int AS n");
    for (const row of await rowsOf(url, query)) {
      const key = JSON.stringify(row);
      if (!merged.has(key)) merged.set(key, { ...row, versions: [] });
      merged.get(key)!.versions.push(Math.floor(Number(server!.n) / 10_000));
    }
  }
  const rows = [...merged.values()].sort((a, b) => Number(a.oid ?? 0) - Number(b.oid ?? 0));
  const columns = Object.keys(rows[0]!).map((name) => [name, rows.map((row) => row[name])]);
  return brotliCompressSync(JSON.stringify(Object.fromEntries(columns))).toString("base64");
}

const lines = [
  "// Written by `_test_record.ts`; `recorded.ts` describes the format.",
  "export const RECORDED_DATA = {",
];
for (const [name, query] of Object.entries(QUERIES)) {
  lines.push(`  ${name}:`, `    "${await record(query)}",`);
}
await Deno.writeTextFile(new URL("recorded_data.ts", import.meta.url), `${lines.join("\n")}\n};\n`);
