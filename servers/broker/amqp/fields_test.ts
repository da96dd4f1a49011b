import { assertEquals, assertThrows } from "@std/assert";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { seeded } from "../_test_helpers.ts";
import { decodeTable, encodeTable, type FieldTable, fingerprint } from "./fields.ts";
import { changeProperties } from "./message.ts";
import { OffsetSet } from "./_offset_set.ts";
import { AmqpError } from "./errors.ts";

Deno.test("A field table keeps every kind of value", () => {
  const table = {
    text: "é".repeat(70),
    numbers: [-1, 0.5, 2 ** 53 - 1, -(2n ** 63n)],
    rest: { on: true, none: null, bytes: Uint8Array.of(255), time: new Date(5_000) },
    ["__proto__"]: 1,
  };
  assertEquals(fingerprint(decodeTable(encodeTable(table))), fingerprint(table));
  assertThrows(() => encodeTable({ map: new Map() as never }), TypeError, "Map");
});

Deno.test("No table can be written that is too deep to be read", () => {
  const nest = (levels: number): FieldTable => levels === 0 ? {} : { a: nest(levels - 1) };
  const deepest = encodeTable(nest(32));
  assertEquals(fingerprint(decodeTable(deepest)), fingerprint(nest(32)));
  assertThrows(() => encodeTable(nest(33)), RangeError);
  const deeper = Uint8Array.of(1, 97, 70, 0, 0, 0, deepest.length, ...deepest);
  assertThrows(() => decodeTable(deeper), AmqpError, "levels");
});

Deno.test("`changeProperties()` keeps the types of the headers that it leaves alone", () => {
  const short = [1, 97, 115, 0, 7];
  const changed = changeProperties(Uint8Array.of(0x20, 0, 0, 0, 0, 5, ...short), {
    headers: { b: true },
    priority: 3,
  });
  assertEquals([...changed], [0x28, 0, 0, 0, 0, 9, ...short, 1, 98, 116, 1, 3]);
});

Deno.test("`OffsetSet` agrees with a `Set` (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const [random, set, model] = [seeded(seed), new OffsetSet(), new Set<number>()];
    for (let step = 0; step < 20_000; step++) {
      const offset = 2 ** 40 + random(4) * 4_096 - random(3) * 31;
      if (random(3) > 0) assertEquals(set.delete(offset), model.delete(offset));
      else [set, model].forEach((one) => one.add(offset));
      assertEquals(set.first(), Math.min(...model), `step ${step}`);
    }
    assertEquals([...set], [...model].sort());
  }
});

Deno.test("A field table reads the narrow numbers that other clients write", () => {
  const cases: [type: string, bytes: number[], value: number][] = [
    ["b", [0xfe], -2],
    ["B", [0xfe], 254],
    ["s", [0xff, 0xfe], -2],
    ["u", [0xff, 0xfe], 65_534],
    ["i", [0xff, 0xff, 0xff, 0xfe], 2 ** 32 - 2],
    ["f", [0x3f, 0xc0, 0, 0], 1.5],
    ["D", [2, 0, 0, 0, 150], 1.5],
  ];
  for (const [type, bytes, value] of cases) {
    assertEquals(decodeTable(Uint8Array.of(1, 0x61, type.charCodeAt(0), ...bytes)).a, value, type);
  }
});
