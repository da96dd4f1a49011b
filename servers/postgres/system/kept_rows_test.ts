// Slow: it compares many generated steps with a model.
import { assert, assertEquals, assertGreater } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { engineWith, valuesOf } from "../_test_helpers.ts";
import { type EngineSession, SqlError } from "../mod.ts";
import { systemObjects } from "./builtin_objects.ts";
import { staleObjects } from "./stale_objects.ts";
import { clusters } from "../engine.ts";

const STEPS = 120;

/** `$t` stands for a table, `$c` for a column and `$n` for a digit. */
const STATEMENTS = [
  "CREATE TABLE $t (a serial PRIMARY KEY, b int, c text DEFAULT 'x')",
  "CREATE TABLE $t (a int GENERATED ALWAYS AS IDENTITY, b int UNIQUE, c int REFERENCES $t)",
  "CREATE TABLE $t (a int PRIMARY KEY, b int GENERATED ALWAYS AS (a) STORED, c e$n)",
  "CREATE TABLE $t (a int PRIMARY KEY, b int, c text) PARTITION BY LIST (a)",
  "CREATE TABLE $t PARTITION OF $t FOR VALUES IN ($n)",
  "CREATE TABLE $t () INHERITS ($t)",
  "CREATE TEMP TABLE t$n (a serial, b int)",
  "CREATE OR REPLACE VIEW $t AS SELECT a, b FROM $t",
  "CREATE OR REPLACE VIEW $t AS SELECT DISTINCT a, b FROM $t",
  "CREATE TYPE e$n AS ENUM ('x')",
  "CREATE SEQUENCE $t",
  "CREATE INDEX ON $t ($c)",
  "CREATE UNIQUE INDEX i$n ON $t ($c)",
  "CREATE TRIGGER g$n BEFORE INSERT ON $t FOR EACH ROW EXECUTE FUNCTION f()",
  "CREATE TRIGGER g$n INSTEAD OF INSERT ON $t FOR EACH ROW EXECUTE FUNCTION f()",
  "ALTER TABLE $t ADD FOREIGN KEY ($c) REFERENCES $t ($c)",
  "ALTER TABLE $t ADD CONSTRAINT k$n FOREIGN KEY (b) REFERENCES $t",
  "ALTER TABLE $t ADD CONSTRAINT i$n UNIQUE USING INDEX i$n",
  "ALTER TABLE $t ADD CONSTRAINT k$n CHECK ($c IS NOT NULL)",
  'ALTER TABLE $t ADD d text COLLATE "en-x-icu"',
  "ALTER TABLE $t ALTER $c SET DEFAULT nextval('$t')",
  "ALTER TABLE $t ALTER $c SET NOT NULL",
  "ALTER TABLE $t ALTER $c TYPE bigint",
  "ALTER TABLE $t ALTER a SET INCREMENT 1$n",
  "ALTER TABLE $t ALTER b DROP EXPRESSION",
  "ALTER TABLE $t DROP $c CASCADE",
  "ALTER TABLE $t DROP CONSTRAINT k$n",
  "ALTER TABLE $t DISABLE TRIGGER ALL",
  "ALTER TABLE $t RENAME $c TO d",
  "ALTER TABLE $t RENAME TO t$n",
  "ALTER TABLE $t SET SCHEMA s",
  "ALTER TABLE $t SET UNLOGGED",
  "ALTER TABLE $t OWNER TO other",
  "ALTER SEQUENCE $t OWNED BY $t.b",
  "ALTER TYPE e$n ADD VALUE 'y$n'",
  "ALTER TYPE e$n RENAME TO e$n",
  "COMMENT ON COLUMN $t.$c IS '$n'",
  "GRANT SELECT ON $t TO other",
  "DROP TABLE $t CASCADE",
  "DROP INDEX i$n CASCADE",
  "DROP TYPE e$n CASCADE",
  "SET search_path = s, public",
  "RESET search_path",
  "ROLLBACK TO point",
  "SAVEPOINT point",
];

const { all, definitions } = systemObjects(15);
const RELATIONS = all.filter(({ oid }) => definitions.get(oid)?.rowsOf)
  .map(({ name, schema }) => `${schema === 11 ? "pg_catalog" : "information_schema"}.${name}`);
const SYSTEM_SCHEMAS = "('pg_catalog', 'information_schema')";
/** The built-in rows of these are many, and are not kept by object. */
const FILTERS: Record<string, string> = {
  "pg_catalog.pg_class": "oid > 16383",
  "pg_catalog.pg_attribute": "attrelid > 16383",
  "pg_catalog.pg_type": "oid > 16383",
  "pg_catalog.pg_proc": "oid > 16383",
  "pg_catalog.pg_operator": "oid > 16383",
  "information_schema.tables": `table_schema NOT IN ${SYSTEM_SCHEMAS}`,
  "information_schema.columns": `table_schema NOT IN ${SYSTEM_SCHEMAS}`,
  "information_schema.routines": `specific_schema NOT IN ${SYSTEM_SCHEMAS}`,
  "information_schema.parameters": `specific_schema NOT IN ${SYSTEM_SCHEMAS}`,
};

async function rowsOf(session: EngineSession): Promise<Record<string, unknown[]>> {
  const rows: Record<string, unknown[]> = {};
  for (const name of RELATIONS) {
    const sql = `SELECT r::text FROM ${name} r WHERE ${FILTERS[name] ?? true}`;
    rows[name] = await valuesOf(session, sql);
  }
  return rows;
}

/** Runs a statement, and returns whether it was valid. */
async function attempt(session: EngineSession, sql: string): Promise<boolean> {
  const isDefinition = !/^(?:ROLLBACK|SAVEPOINT)/.test(sql);
  try {
    await session.query(isDefinition ? `SAVEPOINT step; ${sql}; RELEASE step` : sql);
    return true;
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    await session.query("ROLLBACK TO step; RELEASE step");
    return false;
  }
}

Deno.test("The rows that are kept across definitions equal those that are computed anew (seeded)", async () => {
  let compared = 0;
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const pick = (items: readonly string[]) => items[random(items.length)]!;
    await using db = await engineWith(
      `CREATE SCHEMA s; CREATE ROLE other;
      CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`,
    );
    await using session = db.session();
    await session.query("BEGIN; SAVEPOINT point");

    for (let step = 0; step < STEPS; step++) {
      const sql = pick(STATEMENTS)
        .replaceAll("$t", () => pick(["t$n", "t$n", "s.t$n"]))
        .replaceAll("$c", () => pick(["a", "b", "c"]))
        .replaceAll("$n", () => String(random(3)));
      if (!await attempt(session, sql)) continue;
      const kept = await rowsOf(session);

      // No rows have been kept for this setting.
      await session.query(`SET work_mem = ${10_000 + step}`);
      assertEquals(kept, await rowsOf(session), `seed ${seed}, step ${step}: ${sql}`);
      await session.query("RESET work_mem");
      compared++;
    }
  }
  if (IS_SHORT_FORM) assertGreater(compared, STEPS / 5);
});

Deno.test("A definition makes only the rows of its table and of that table's neighbors stale", async () => {
  await using db = await engineWith(
    "CREATE TABLE far (a int PRIMARY KEY); CREATE TABLE near (a int PRIMARY KEY)",
  );
  const database = clusters.get(db)!.first;
  const before = database.committedCatalog();
  await db.query("CREATE TABLE fresh (a int REFERENCES near)");
  const after = database.committedCatalog();

  const stale = staleObjects(before, after, [11, 2200]);
  assert(stale);
  assertEquals([...stale].map((oid) => after.get(oid).name).sort(), [
    "fresh",
    "fresh_a_fkey",
    "near",
  ]);
});
