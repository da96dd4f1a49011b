import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { Decimal } from "../types/decimal.ts";
import { int4, SqlArray, SqlRow, type Value } from "../types/mod.ts";
import { ValueReader, ValueWriter } from "./value_codec.ts";

const FIELDS = [{ name: "n", type: int4, typmod: -1 }];
const VALUES: Value[] = [
  null,
  true,
  false,
  0,
  -0,
  95,
  96,
  -1,
  2 ** 31,
  -(2 ** 31),
  0.1,
  NaN,
  -Infinity,
  -(2n ** 70n),
  "",
  "a".repeat(127),
  "a".repeat(128),
  "é😀",
  "\ud800",
  new Uint8Array([0, 255]),
  new Float32Array([1.5]),
  new Int32Array([-1]),
  new Decimal(-150, 2),
  new Decimal(10n ** 30n, 7),
  [[1, "a"], []],
  new Map([["k", new Map([["j", 0]])]]),
  { months: 1, label: undefined },
  new SqlArray([1, null], [1, 2], [0, -3]),
  new SqlRow(FIELDS, [1]),
  new SqlRow(FIELDS, [2]),
];

function encode(values: readonly Value[]): Buffer {
  const writer = new ValueWriter();
  for (const value of values) writer.value(value);
  return Buffer.from(writer.view());
}

Deno.test("ValueReader reads every shape of value back, in a run and alone", () => {
  const bytes = encode(VALUES), reader = new ValueReader(bytes);
  assertEquals(VALUES.map(() => reader.value()), VALUES);
  assertEquals(VALUES.map((_, i) => new ValueReader(bytes).valueAt(i)), VALUES);
  assertEquals(Object.is(new ValueReader(bytes).valueAt(4), -0), true);
});

Deno.test("ValueWriter.tryTexts() writes what value() does, or nothing", () => {
  const writer = new ValueWriter(), texts = ["", "plain", "a".repeat(95)];
  for (const other of ["é", "a".repeat(96), null]) {
    assertEquals(writer.tryTexts([...texts, other]), false);
  }
  assertEquals([writer.tryTexts(texts), Buffer.from(writer.view())], [true, encode(texts)]);
});
