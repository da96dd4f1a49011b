import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { collect, Cursor, find, fromSorted, newBatch, retain, type Tree, update } from "./btree.ts";

function checkVersions(seed: number): void {
  const random = randomIntegers(seed);
  const model = new Set<number>();
  const versions: [Tree<number>, number[]][] = [];
  for (let round = 0, tree: Tree<number>; round < 40; round++) {
    for (let i = 0, batch = newBatch(); i < 1000; i++) {
      const [key, adds] = [random(3000), random(15) >= round];
      model[adds ? "add" : "delete"](key);
      tree = update(tree, (item) => item - key, adds ? key : undefined, batch);
    }
    versions.push([tree, [...model].sort((a, b) => a - b)]);
  }
  for (const [tree, items] of versions) {
    const low = random(3000);
    const probe = (item: number) => item < low ? -1 : item > low + 200 ? 1 : 0;
    const range = items.filter((item) => probe(item) === 0);
    assertEquals([tree?.size ?? 0, collect(tree).join(), collect(tree, probe)], [
      items.length,
      items.join(),
      range,
    ]);
    const backward = new Cursor(tree, probe, true);
    assertEquals(Array.from({ length: range.length + 1 }, () => backward.next()), [
      ...range.reverse(),
      undefined,
    ]);
  }
}

Deno.test("every version of a B-tree keeps matching a sorted set (seeded)", () => {
  for (const seed of drawSeeds([7])) checkVersions(seed);
});

Deno.test("fromSorted() and retain() make trees that can be searched and changed", () => {
  for (const size of [0, 1, 32, 33, 1025, 2000]) {
    const items = Array.from({ length: size }, (_, i) => i);
    const isKept = (item: number) => item % 3 === 0 && (item < 40 || item > 1100);
    const whole = fromSorted(items);
    const part = update(retain(whole, isKept), (item) => item - 50, 50, newBatch());
    const expected = [...items.filter(isKept), 50].sort((a, b) => a - b);
    assertEquals(collect(whole), items);
    assertEquals([collect(part), part!.size], [expected, expected.length]);
    assertEquals(expected.map((one) => find(part, (item) => item - one)), expected);
  }
});
