import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { collect, Cursor, newBatch, type Tree, update } from "./btree.ts";

Deno.test("every version of a B-tree keeps matching a sorted set (seed 7)", () => {
  const random = randomIntegers(7);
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
});
