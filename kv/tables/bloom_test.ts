import { assert, assertEquals } from "@std/assert";
import { bloomHash, FilterBuilder, FilterReader } from "./bloom.ts";

function hashOf(number: number): number {
  const key = new TextEncoder().encode(`key ${number}`);
  return bloomHash(key, 0, key.length);
}

Deno.test("FilterReader passes every key of a block, and few others", () => {
  const offsets = [0, 100, 2048, 50_000];
  const builder = new FilterBuilder();
  for (const offset of offsets) {
    for (let i = 0; i < 100; i++) builder.add(offset, hashOf(offset + i));
  }
  const reader = new FilterReader(builder.finish());

  for (const offset of offsets) {
    const passed = (from: number, length: number) =>
      Array.from({ length }, (_, i) => hashOf(from + i))
        .filter((hash) => reader.mayContain(offset, hash)).length;
    assertEquals(passed(offset, 100), 100);
    assert(passed(1_000_000, 2000) < 60);
  }
});

Deno.test("FilterReader passes every key if the block is malformed or of a reserved kind", () => {
  const passes = (block: number[]) =>
    new FilterReader(Uint8Array.from(block)).mayContain(0, hashOf(1));
  assertEquals(passes([0, 6, 0, 0, 0, 0, 2, 0, 0, 0, 11]), false);

  assert(passes([]));
  assert(passes([0, 31, 0, 0, 0, 0, 2, 0, 0, 0, 11]));
  assert(passes([0, 6, 9, 0, 0, 0, 2, 0, 0, 0, 11]));
  assert(passes([0, 6, 0, 0, 0, 0, 99, 0, 0, 0, 11]));
  assert(passes([0, 6, 0, 0, 0, 0, 3, 0, 0, 0, 11]));
});
