import { assertEquals, assertThrows } from "@std/assert";
import { parseSeeds, seedsWithin } from "./seeds.ts";

function seedsOf(budgetMs: number, caseMs: number): number[] {
  const seeds: number[] = [];
  for (const seed of seedsWithin(7, budgetMs, () => seeds.length * caseMs)) seeds.push(seed);
  return seeds;
}

Deno.test("`seedsWithin()` stops between the cases nearest to its budget, after at least one", () => {
  assertEquals(seedsOf(100, 30), [7, 8, 9]);
  assertEquals(seedsOf(110, 30), [7, 8, 9, 10]);
  assertEquals(seedsOf(0, 30), [7]);
});

Deno.test("`parseSeeds()` reads a seed or a range, and refuses what would run nothing", () => {
  assertEquals([...parseSeeds("0")], [0]);
  assertEquals([...parseSeeds("7-9")], [7, 8, 9]);
  const [first, second] = parseSeeds("7-");
  assertEquals([first, second], [7, 8]);

  for (const text of ["", "9-7", "-7", "7,8", "x"]) {
    assertThrows(() => parseSeeds(text), RangeError, "GROUNDWORK_SEEDS");
  }
});
