// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { GitError } from "../errors.ts";
import { Patchwork } from "./_patchwork.ts";
import { applyDelta } from "./delta.ts";

const MAX_SIZE = 1e6;
const sizeField = (size) => [size & 0x7f | 0x80, size >> 7];

/** Draws a delta whose copies overlap and come in any order. */
function drawDelta(random, baseSize) {
  const instructions = [];
  let size = 0;
  while (size < 2_000) {
    const start = random.below(baseSize);
    const isInsert = random.chance(0.3);
    const length = 1 + random.below(isInsert ? 4 : Math.min(255, baseSize - start));
    if (isInsert) instructions.push(length, ...Array.from({ length }, () => random.below(256)));
    else instructions.push(0x93, start & 0xff, start >> 8, length);
    size += length;
  }
  return Uint8Array.from([...sizeField(baseSize), ...sizeField(size), ...instructions]);
}

Deno.test("`Patchwork` gives the bytes of a chain of deltas that are applied one by one (seeded)", () => {
  for (const seed of drawSeeds(10)) {
    const random = new Random(seed);
    let data = Uint8Array.from({ length: 2_000 }, () => random.below(256));
    let object = { type: "tree", data };
    for (let depth = 0; depth < 60; depth++) {
      const delta = drawDelta(random, data.length);
      data = applyDelta(data, delta);
      object = Patchwork.of(object, delta, MAX_SIZE);
      if (depth % 7 === 3) assertEquals(object.data, data, `seed ${seed}, depth ${depth}`);
    }
  }
});

Deno.test("`Patchwork` refuses a copy from beyond its base", () => {
  const base = { type: "tree", data: new Uint8Array(4) };
  assertThrows(() => Patchwork.of(base, Uint8Array.of(4, 4, 0x91, 1, 4), MAX_SIZE), GitError);
});
