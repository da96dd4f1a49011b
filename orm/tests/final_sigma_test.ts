// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ilike, lower, not, open, placeholder, table, text } from "../mod.ts";
import { cluster, onEngine, postgresTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";

databaseTest("`ilike()` takes both small sigmas for the capital one", async (db) => {
  const words = table("words", { word: text() });
  await db.createTables(words);
  const all = ["οδος", "ΟΔΟΣ", "οδοσ", "οδοι"];
  await db.insert(words).values(all.map((word) => ({ word }))).run();

  const where = (condition) => db.select().from(words).where(condition);
  const prepared = where(ilike(words.word, placeholder("pattern"))).prepare();
  for (const pattern of ["ΟΔΟΣ", "οδος", "%Σ%", "%σ"]) {
    assertEquals(await where(ilike(words.word, pattern)).count(), 3, pattern);
    assertEquals(await where(not(ilike(words.word, pattern))).find(), [{ word: "οδοι" }], pattern);
    assertEquals((await prepared.find({ pattern })).length, 3, pattern);
  }
});

databaseTest("`ilike()` takes no other letter for a sigma", async (db) => {
  const pairs = table("pairs", {
    word: text(),
    pattern: text(),
  });
  await db.createTables(pairs);
  const cases = [
    ["οδος", "Ο_ΟΣ", true],
    ["Sς", "sΣ", true],
    ["ß", "_", true],
    ["S", "σ", false],
    ["σ", "S", false],
    ["σs", "%Σ", false],
  ];
  await db.insert(pairs).values(cases.map(([word, pattern]) => ({ word, pattern }))).run();

  const { word, pattern } = pairs;
  const fits = ilike(word, pattern);
  const found = await db.select({ word, pattern, fits }).from(pairs).find();
  assertEquals(found.map(Object.values), cases);
  assertEquals(await db.select().from(pairs).where(ilike(word, lower(pattern))).count(), 3);
});

for (const encoding of onEngine ? [] : ["LATIN1", "WIN1252", "SQL_ASCII", "EUC_JP"]) {
  postgresTest(`\`ilike()\` takes any pattern on a database in ${encoding}`, async () => {
    const name = `gw_${crypto.randomUUID().replaceAll("-", "")}`;
    await cluster.psql(
      `CREATE DATABASE ${name} TEMPLATE template0 ENCODING '${encoding}' LOCALE 'C'`,
    );
    await using db = open(Object.assign(new URL(cluster.url), { pathname: name }).href);
    const words = table("words", { word: text() });
    await db.createTables(words);
    const all = ["Café", "Tea", ...["SQL_ASCII", "EUC_JP"].includes(encoding) ? ["οδοσ"] : []];
    await db.insert(words).values(all.map((word) => ({ word }))).run();

    const where = (condition) => db.select().from(words).where(condition);
    const prepared = where(ilike(words.word, placeholder("pattern"))).prepare();
    assertEquals(await prepared.find({ pattern: "cAF%" }), [{ word: "Café" }]);
    assertEquals(await where(ilike(words.word, words.word)).count(), all.length);
    for (const word of all) assertEquals(await where(ilike(words.word, word)).find(), [{ word }]);
  });
}
