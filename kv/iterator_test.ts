import { assertEquals, assertThrows } from "@std/assert";
import { Database, DatabaseClosedError, MemoryFileSystem } from "./mod.ts";

Deno.test("`DatabaseIterator` has `map()`, `filter()` and `toArray()`, which close it", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const words = db.sublevel("words");
  for (const key of ["a", "b", "c"]) await words.put(key, key.toUpperCase());

  assertEquals(words.keys({ limit: 2 }).toArray(), ["a", "b"]);
  assertEquals([...words.iterator().map(([, value], index) => value + index)], ["A0", "B1", "C2"]);
  assertEquals([...words.keys({ limit: 2 }).map(() => undefined)], [undefined, undefined]);
  assertEquals([...words.keys().filter((key, index) => key === "c" || index === 0)], ["a", "c"]);

  const keys = words.keys();
  const [first] = keys.map((key) => key);
  assertEquals(first, "a");
  assertThrows(() => keys.nextSync(), DatabaseClosedError);
});
