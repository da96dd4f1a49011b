/** SQLite's own shell dumps and restores the files that generated migrations make. */
import { assertEquals, assertGreater } from "@std/assert";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import * as orm from "../../mod.ts";
import {
  describeModels,
  diffSchemas,
  introspect,
  migrateUp,
  migrationText,
} from "../../migrations.ts";
import { identifier, raw, sql, table, text } from "../../mod.ts";
import { fillModels, randomModels } from "../../testdata/random_models.ts";

const accounts = table("accounts", {
  email: text().check(sql`email LIKE '%@%'`),
  folded: text().generatedAs(sql`lower(email)`, { stored: true }),
  loud: text().generatedAs(sql`upper(email)`),
  price: orm.numeric(8, 2).check(sql`price * 2 > 0.5`),
}, (t) => ({
  indexes: [{ name: "one_email", columns: [sql`lower(${t.email})`], unique: true }],
  checks: { small: sql`${t.email} = lower(${t.email})` },
}));

/** Runs a command of the shell, which must report no error, and returns its output. */
async function runShell(path: string, command: string): Promise<string> {
  const { stdout, stderr } = await new Deno.Command("sqlite3", { args: [path, command] }).output();
  assertEquals(new TextDecoder().decode(stderr), "", command);
  return new TextDecoder().decode(stdout);
}

/** The definitions of a file, and the rows of each table. */
async function readContents(path: string): Promise<Record<string, unknown[]>> {
  await using db = orm.sqlite(path);
  const schema = await db.query<{ type: string; name: string }>(
    raw("SELECT type, name, sql FROM sqlite_master WHERE name NOT LIKE 'sqlite_%' ORDER BY name"),
  );
  const contents: Record<string, unknown[]> = { schema };
  for (const { name } of schema.filter(({ type }) => type === "table")) {
    contents[name] = await db.query(sql`SELECT * FROM ${identifier(name)}`);
  }
  return contents;
}

/** Makes a file whose rows have passed through a migration between two random schemas. */
async function makeFile(path: string, seed: number): Promise<void> {
  const pick = randomIntegers(seed);
  const [before, after] = [randomModels(pick), randomModels(pick)];
  await using db = orm.sqlite(path);
  await fillModels(db, before);

  const target = await describeModels([...after, accounts]);
  const up = migrationText(await diffSchemas(await introspect(db), target));
  await migrateUp(db, [{ name: "0001", up, down: "" }], { allowLoss: true });
  await db.insert(accounts).values({ email: "ada@a.example", price: "1.50" }).run();
}

Deno.test({
  name: "`sqlite3` dumps and restores each migrated file with all its rows (seeded)",
  ignore: !isInstalled("sqlite3"),
  async fn() {
    const folder = await Deno.makeTempDir();
    try {
      for (const seed of drawSeeds(15)) {
        const [original, copy] = [`${folder}/${seed}.db`, `${folder}/${seed}_copy.db`];
        await makeFile(original, seed);

        await Deno.writeTextFile(`${folder}/dump.sql`, await runShell(original, ".dump"));
        await runShell(copy, `.read '${folder}/dump.sql'`);
        assertEquals((await runShell(copy, "PRAGMA integrity_check")).trim(), "ok", `seed ${seed}`);

        const restored = await readContents(copy);
        assertGreater(restored.accounts!.length, 0, `seed ${seed}`);
        assertEquals(restored, await readContents(original), `seed ${seed}`);
      }
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});
