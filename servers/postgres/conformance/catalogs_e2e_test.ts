// The system catalogs must list what those of a PostgreSQL of the same version list.
import { assert } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { Engine, EngineServer } from "../mod.ts";
import { runOnFile } from "./suite.ts";

const REQUIRED_SHARE = 0.99;
const SYSTEM_SCHEMAS = "('pg_catalog'::regnamespace, 'information_schema'::regnamespace)";
const FIRST_USER_OID = 16_384;

/** Scripts in `testdata` that leave objects of many kinds behind. */
const SCHEMAS = [
  "schema.sql",
  "migrations.sql",
  "routines.sql",
  "policies.sql",
  "typed_tables.sql",
];

/** The engine may list more than these queries find in PostgreSQL. */
const BUILT_IN: Record<string, string> = {
  functions: `SELECT oid, proname, proargtypes::text, prorettype, prokind, provolatile
    FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace`,
  operators: "SELECT oid, oprname, oprleft, oprright, oprresult FROM pg_operator",
  types: "SELECT oid, typname, typlen, typtype, typelem FROM pg_type WHERE oid < 10000",
  casts: "SELECT castsource, casttarget, castcontext, castmethod FROM pg_cast",
  "operator classes": "SELECT opcname, opcmethod, opcintype, opcdefault FROM pg_opclass",
  settings: "SELECT name FROM pg_settings",
};

/** These must find the same on both sides. They leave out TOAST tables and foreign keys' triggers. */
const DEFINED: Record<string, string> = {
  pg_class: `SELECT oid::regclass::text, relkind, relpersistence, relnatts, relchecks, relhasindex,
      relhasrules, relhastriggers, relhassubclass, relispartition, relreplident, relacl::text
    FROM pg_class WHERE oid >= ${FIRST_USER_OID} AND relnamespace <> 'pg_toast'::regnamespace
      AND relnamespace NOT IN ${SYSTEM_SCHEMAS}`,
  pg_attribute: `SELECT attrelid::regclass::text, attname, attnum, format_type(atttypid, atttypmod),
      attlen, attndims, attnotnull, atthasdef, attidentity, attstorage, attislocal, attinhcount
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
    WHERE relnamespace <> 'pg_toast'::regnamespace AND relnamespace NOT IN ${SYSTEM_SCHEMAS}`,
  pg_type: `SELECT typname, typtype, typcategory, typlen, typalign, typstorage, typinput::text
    FROM pg_type WHERE typnamespace NOT IN ${SYSTEM_SCHEMAS}`,
  pg_constraint: `SELECT conrelid::regclass::text, conname, conkey::text, confkey::text, conislocal,
      connoinherit, convalidated, pg_get_constraintdef(oid)
    FROM pg_constraint WHERE connamespace NOT IN ${SYSTEM_SCHEMAS}`,
  pg_trigger: `SELECT tgrelid::regclass::text, tgfoid::regproc::text, tgtype, tgisinternal
    FROM pg_trigger`,
  pg_depend: `SELECT * FROM (
      SELECT pg_describe_object(classid, objid, objsubid) AS dependent, deptype,
        pg_describe_object(refclassid, refobjid, refobjsubid) AS referenced
      FROM pg_depend WHERE objid >= ${FIRST_USER_OID}
    ) AS described WHERE dependent !~ 'pg_toast|RI_ConstraintTrigger'`,
};

interface Side {
  url: string;
  connection: PostgresConnection;
}

/** An empty database in PostgreSQL, and one in an engine of its version. */
async function openBoth(): Promise<{ real: Side; ours: Side } & AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const connect = async (url: string): Promise<Side> => ({
    url,
    connection: stack.use(await PostgresConnection.connect(url)),
  });

  const real = await connect(await cluster.createDatabase());
  const { rows: [options] } = await real.connection.query<{ version: number }>(
    "SELECT current_setting('server_version_num')::int / 10000 AS version",
  );
  const engine = stack.use(await Engine.open(undefined, options));
  const ours = await connect(stack.use(await EngineServer.start({ engine })).url);
  return Object.assign(stack.move(), { real, ours });
}

/** The rows of a query as text. Equal rows are numbered, so that a set keeps them all. */
async function rowsOf({ connection }: Side, query: string): Promise<Set<string>> {
  const { rows } = await connection.query<{ line: string }>(
    `SELECT r::text || ' #' || row_number() OVER (PARTITION BY r::text) AS line FROM (${query}) r`,
  );
  return new Set(rows.map(({ line }) => line));
}

function assertShare(subject: string, total: number, differences: string[]): void {
  assert(total > 0, `PostgreSQL has no ${subject}`);
  assert(
    total - differences.length >= REQUIRED_SHARE * total,
    `${differences.length} of ${total} ${subject} differ:\n${differences.join("\n")}`,
  );
}

postgresTest("the engine can read 99 % of PostgreSQL's catalogs and their columns", async () => {
  await using both = await openBoth();
  const { rows: catalogs } = await both.real.connection.query<{ name: string; columns: string[] }>(`
    SELECT attrelid::regclass::text AS name, array_agg(attname::text) AS columns
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
    WHERE relnamespace IN ${SYSTEM_SCHEMAS} AND relkind IN ('r', 'v') AND attnum > 0
      AND relname !~ '^_pg' GROUP BY 1`);

  const unreadable: string[] = [];
  const missing: string[] = [];
  for (const { name, columns } of catalogs) {
    const found = new Set<string>();
    try {
      const { fields } = await both.ours.connection.query(`SELECT * FROM ${name} LIMIT 1`);
      for (const field of fields) found.add(field.name);
    } catch (error) {
      unreadable.push(`${name}: ${error}`);
    }
    missing.push(...columns.filter((one) => !found.has(one)).map((one) => `${name}.${one}`));
  }
  assertShare("catalogs", catalogs.length, unreadable);
  assertShare("columns", catalogs.flatMap(({ columns }) => columns).length, missing);
});

postgresTest("the engine lists 99 % of each kind of PostgreSQL's built-in objects", async () => {
  await using both = await openBoth();
  for (const [kind, query] of Object.entries(BUILT_IN)) {
    const expected = await rowsOf(both.real, query);
    assertShare(kind, expected.size, [...expected.difference(await rowsOf(both.ours, query))]);
  }
});

postgresTest("99 % of the catalogs' rows about a schema equal PostgreSQL's", async () => {
  const totals = new Map(Object.keys(DEFINED).map((name) => [name, 0]));
  const differences = new Map(Object.keys(DEFINED).map((name) => [name, [] as string[]]));
  for (const schema of SCHEMAS) {
    await using both = await openBoth();
    const file = fromFileUrl(new URL(`../testdata/${schema}`, import.meta.url));
    for (const { url } of [both.real, both.ours]) await runOnFile(["psql", "-Xq", url], file, {});

    for (const [name, query] of Object.entries(DEFINED)) {
      const expected = await rowsOf(both.real, query);
      const actual = await rowsOf(both.ours, query);
      totals.set(name, totals.get(name)! + expected.union(actual).size);
      for (const row of expected.symmetricDifference(actual)) {
        differences.get(name)!.push(`${schema}: ${expected.has(row) ? "lacks" : "adds"} ${row}`);
      }
    }
  }
  for (const [name, total] of totals) assertShare(`rows of ${name}`, total, differences.get(name)!);
});
