/** `introspect` followed by `generate` changes nothing, whatever the names and expressions hold. */
import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { quote, quoteText } from "../../sql_text/sql_tokens.ts";
import type { Database } from "../../mod.ts";
import { adoptDatabase, checkSchema, generateMigration } from "../../migrations.ts";
import { databaseTest } from "../../testdata/databases.ts";
import { modelsIn, sourceOf } from "../../testdata/round_trip.ts";

/** All of ASCII but NUL, what JavaScript treats specially, and words that our readers look for. */
const PIECES = [
  ...Array.from({ length: 127 }, (_, code) => String.fromCharCode(code + 1)),
  ...["\u0085", "\u00a0", "\u2028", "\u2029", "\ufeff", "é", "İ", "😀", "\r\n", "${", "$$", "$&"],
  ...["--", "/*", "*/", "\\'", "CHECK (", " AS ", " to ", " WHERE ", " ON ", " DEFERRABLE"],
];
const NAMES = [...Object.getOwnPropertyNames(Object.prototype), "then", "0", "undefined"];

/** A schema that has a text in every place where a user may choose one. */
function schemaWith(piece: string, at: number, name = `c${piece}x`): string {
  const [parent, child] = [quote(`p${at}${piece}x`), quote(`k${at}`)];
  const [column, text] = [quote(name), quoteText(`a${piece}b`)];
  return `CREATE TABLE ${parent} (${column} text NOT NULL DEFAULT ${text} UNIQUE,
      other text CHECK (other <> ${text}),
      made text GENERATED ALWAYS AS (${column} || ${text}) STORED,
      CONSTRAINT ${quote(`n${piece}x`)} CHECK (${column} <> other), UNIQUE (${column}, other));
    CREATE INDEX ${quote(`i${at}${piece}x`)} ON ${parent} (${column}, other) WHERE other <> ${text};
    CREATE TABLE ${child} (${column} text REFERENCES ${parent} (${column}) ON DELETE CASCADE);`;
}

async function assertSettles(db: Database, schemas: readonly string[]): Promise<void> {
  for (const schema of schemas) await db.script(schema);
  const models = await modelsIn(await sourceOf(db));
  assertEquals(await checkSchema(db, models), { statements: [], losses: [] });
  const history = await adoptDatabase(db, []);
  assertEquals((await generateMigration(history, models, "nothing", {}, db))?.up, undefined);
}

databaseTest("Models keep every character of names and expressions (Deno)", async (db) => {
  const pick = randomIntegers(1);
  const pieces = PIECES.filter((piece) =>
    IS_SOAK || /[\r\n"'`$\\,()]/.test(piece) || pick(16) === 0
  );
  await assertSettles(db, pieces.map((piece, at) => schemaWith(piece, at)));
}, { onEngine: false });

databaseTest("Models keep columns that are named like an object's members (Deno)", async (db) => {
  const names = IS_SOAK ? NAMES : ["__proto__", "constructor", "0"];
  await assertSettles(db, names.map((name, at) => schemaWith("", at, name)));
}, { onEngine: false });
