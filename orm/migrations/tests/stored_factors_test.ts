// @ts-nocheck: tests need no type annotations
/** Definitions with a factor, after a first migration whose SQL has the factor in the stored unit. */
import { assertEquals } from "@std/assert";
import * as orm from "../../mod.ts";
import { generateMigration } from "../../migrations.ts";
import { MODELS_WITH_FACTORS } from "../../testdata/models_with_factors.ts";
import FIRST_MIGRATIONS from "../../testdata/models_with_factors.json" with { type: "json" };

const CONVERTED = ["cents", "twoColumns"];

function nextMigration(name) {
  return generateMigration([FIRST_MIGRATIONS[name]], MODELS_WITH_FACTORS[name](orm));
}

Deno.test("a factor that its mapping leaves as it is needs no migration", async () => {
  for (const name of Object.keys(MODELS_WITH_FACTORS).filter((name) => !CONVERTED.includes(name))) {
    assertEquals(await nextMigration(name), undefined, name);
  }
});

Deno.test("a stored factor that was converted like a value gets a migration", async () => {
  assertEquals(FIRST_MIGRATIONS.cents.up.match(/"x" \* \d+\)/g), Array(3).fill('"x" * 200)'));
  assertEquals((await nextMigration("cents")).up.match(/"x" \* \d+\)/g), Array(3).fill('"x" * 2)'));
});

Deno.test("a constant beside a product that was left in the stored unit gets a migration", async () => {
  assertEquals(FIRST_MIGRATIONS.twoColumns.up.match(/\) > \d+/g), [") > 3", ") > 3"]);
  assertEquals((await nextMigration("twoColumns")).up.match(/\) > \d+/g), [") > 300", ") > 300"]);
});
