/**
 * Public databases are taken over and migrated. They are not kept here: their scripts are expected in
 * `$GROUNDWORK_SUITES/sample_databases/{sqlite,postgres}/NAME.sql`.
 */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { existsSync } from "node:fs";
import { assertEquals, assertNotEquals } from "@std/assert";
import { SUITES } from "../../_internal/testing/suites.ts";
import { type Database, identifier, memory, open, sql } from "../mod.ts";
import {
  adoptDatabase,
  checkSchema,
  generateMigration,
  introspect,
  migrateUp,
} from "../migrations.ts";
import { fingerprint } from "../migrations/schema/introspect.ts";
import { Shell } from "../shell.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { modelsIn, roundTrip, sourceOf } from "../testdata/round_trip.ts";

const SUITE = `${SUITES}/sample_databases`;

/** Rows for the schemas that are published without any. */
const ROWS: Readonly<Record<string, string>> = {
  vaultwarden:
    `INSERT INTO organizations (uuid, name, billing_email) VALUES ('o', 'One', 'a@example.com');
    INSERT INTO ciphers (uuid, created_at, updated_at, organization_uuid, atype, name, data)
    VALUES ('c', '2025-01-15 10:00:00.123456', '2025-01-15 10:00:00', 'o', 1, 'n', '{}')`,
  umami: "INSERT INTO website (website_id, name) VALUES (gen_random_uuid(), 'One')",
};

/** Each sample with a table, a column to rename and a column of texts that is to refuse NULL. */
const SAMPLES = [
  ["sqlite", "chinook", "Track", "Name", "Composer"],
  ["sqlite", "northwind", "Products", "ProductName", "QuantityPerUnit"],
  ["sqlite", "vaultwarden", "ciphers", "name", "notes"],
  ["postgres", "chinook", "track", "name", "composer"],
  ["postgres", "northwind", "customers", "company_name", "region"],
  ["postgres", "pagila", "address", "phone", "address2"],
  ["postgres", "umami", "website", "name", "domain"],
  ["postgres", "vaultwarden", "ciphers", "name", "notes"],
] as const;

async function load(db: Database, script: string): Promise<void> {
  await using shell = new Shell(db);
  const { output } = await shell.feed(`${script}\n;\n`);
  assertEquals(output.match(/^error.*/gm), null);
}

/** The row counts of tables and views, and the names of everything else. */
async function inventory(db: Database): Promise<Record<string, unknown>> {
  const { tables, others, types } = await introspect(db);
  const count = (name: string) => db.query(sql`SELECT count(*) FROM ${identifier(name)}`);
  const found: Record<string, unknown> = { "": new Set(types?.keys()) };
  for (const [name, { indexes, constraints }] of tables) {
    found[name] = [await count(name), new Set([...indexes.keys(), ...constraints.keys()])];
  }
  for (const [name, { type, sql }] of others) {
    found[name] = /^CREATE VIEW/.test(sql) ? await count(name) : type;
  }
  return found;
}

const sources: string[] = [];
const missing = existsSync(SUITE) ? "" : ` (ignored: ${SUITE} is missing)`;

for (const [dialect, name, table, renamed, required] of SAMPLES) {
  const title = `${name} on ${dialect} is adopted, read, written back and migrated`;
  const create = async () => dialect === "sqlite" ? memory() : open(await cluster.createDatabase());
  const run = async () => {
    await using db = await create();
    await load(db, await Deno.readTextFile(`${SUITE}/${dialect}/${name}.sql`) + (ROWS[name] ?? ""));
    let source = await sourceOf(db);
    sources.push(source);
    console.log(`${await roundTrip(db)} rows`);
    const before = await inventory(db);
    const migrations = await adoptDatabase(db, []);
    assertEquals(
      await generateMigration(migrations, await modelsIn(source), "none", {}, db),
      undefined,
    );
    const steps = [
      [renamed, '.named("renamed")', { [`${table}.${renamed}`]: "renamed" }],
      [required, '.notNull().default("none")', {}],
      [required, ", added: integer()", {}],
    ] as const;
    for (const [column, addition, columns] of steps) {
      source = source.replace(
        new RegExp(`(table\\("${table}",[^]*?\\n  ${column}: .*),`),
        `$1${addition},`,
      );
      const models = await modelsIn(source);
      const next = await generateMigration(migrations, models, "step", { columns }, db);
      assertNotEquals(next, undefined);
      migrations.push(next!);
      await migrateUp(db, migrations);
      assertEquals((await checkSchema(db, models)).statements, []);
      assertEquals(await inventory(db), before);
    }
    await using fresh = await create();
    await migrateUp(fresh, migrations);
    const [made, present] = [await introspect(fresh), await introspect(db)];
    assertEquals([fingerprint(made), made.others.size], [
      fingerprint(present),
      present.others.size,
    ]);
  };
  if (missing) Deno.test(title + missing, { ignore: true }, run);
  else if (dialect === "sqlite") Deno.test(title, run);
  else postgresTest(title, run);
}

Deno.test(`the samples' models type-check${missing}`, { ignore: missing !== "" }, async () => {
  const folder = await Deno.makeTempDir();
  const files = sources.map((_, at) => `${folder}/${at}.ts`);
  for (const [at, file] of files.entries()) await Deno.writeTextFile(file, sources[at]!);
  const map = import.meta.resolve("../../import_map.json");
  const args = [
    "check",
    "--no-config",
    "--no-lock",
    "--node-modules-dir=none",
    `--import-map=${map}`,
    folder,
  ];
  const { code, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  await Deno.remove(folder, { recursive: true });
  assertEquals([code, sources.length], [0, SAMPLES.length], new TextDecoder().decode(stderr));
});
