// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ilike, not, placeholder, table, text } from "../mod.ts";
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
