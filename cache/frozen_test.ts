import { assertEquals, assertThrows } from "@std/assert";
import { Database, MemoryFileSystem } from "../kv/mod.ts";
import { LruCache, TieredCache } from "./mod.ts";

type Json = string | Json[] | { [name: string]: Json };
type Row = { sizes: number[]; pair: [string, number]; at: Date; bytes: Uint8Array; more: Json };

Deno.test("The type of a `TieredCache`'s value forbids what freezing forbids", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const rows = new TieredCache(new LruCache<string, Row>({ maxEntries: 9 }), db);
  const row = await rows.getOrLoad("k", (_key, _signal, previous) =>
    previous ??
      { sizes: [2, 1], pair: ["a", 1], at: new Date(5), bytes: Uint8Array.of(1), more: ["b"] });

  // @ts-expect-error: the list is read-only
  assertThrows(() => row.sizes.sort(), TypeError);
  // @ts-expect-error: so is a tuple
  assertThrows(() => row.pair[1] = 2, TypeError);
  assertEquals(row.sizes.toSorted(), [1, 2]);
  assertEquals(row.at satisfies Date, new Date(5));
  assertEquals(row.bytes satisfies Uint8Array, Uint8Array.of(1));

  await rows.set("copy", row);
  assertEquals(await rows.get("copy"), row);
});
