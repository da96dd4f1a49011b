import { assertEquals } from "@std/assert";
import { widen } from "./compaction.ts";
import { internalKey } from "../tables/internal_key.ts";
import { LEVELS, newTable, type Table, Version } from "../recovery/version.ts";

function keyAt(name: string, sequence: number, live = true): Uint8Array {
  return internalKey(new TextEncoder().encode(name), 0, name.length, sequence, live);
}

Deno.test("widen() takes the older versions of a key that LevelDB has cut off into the next table", () => {
  const upper = newTable(1, 100, keyAt("a", 20), keyAt("b", 21));
  const endsInDeletion = newTable(2, 100, keyAt("a", 1), keyAt("k", 9, false));
  const startsWithItsPut = newTable(3, 100, keyAt("k", 5), keyAt("m", 2));
  const apart = newTable(4, 100, keyAt("n", 3), keyAt("z", 4));
  const levels: Table[][] = Array.from({ length: LEVELS }, () => []);
  levels[1] = [upper];
  levels[2] = [endsInDeletion, startsWithItsPut, apart];

  const { inputs } = widen(new Version(levels), 1, [upper]);
  assertEquals(inputs.map(({ number }) => number), [1, 2, 3]);
});
