import { assertEquals, assertThrows } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { decodeCbor, encodeCbor } from "./cbor.ts";
import { CborSimple, CborTag, CodecError } from "./mod.ts";

/** The examples of RFC 8949, Appendix A; `false` where the form is not the preferred one. */
const EXAMPLES: [hex: string, value: unknown, preferred?: false][] = [
  ["00", 0],
  ["01", 1],
  ["0a", 10],
  ["17", 23],
  ["1818", 24],
  ["1819", 25],
  ["1864", 100],
  ["1903e8", 1000],
  ["1a000f4240", 1000000],
  ["1b000000e8d4a51000", 1000000000000],
  ["1bffffffffffffffff", 2n ** 64n - 1n],
  ["c249010000000000000000", 2n ** 64n],
  ["3bffffffffffffffff", -(2n ** 64n)],
  ["c349010000000000000000", -(2n ** 64n) - 1n],
  ["20", -1],
  ["29", -10],
  ["3863", -100],
  ["3903e7", -1000],
  ["f90000", 0],
  ["f98000", -0],
  ["f93c00", 1],
  ["fb3ff199999999999a", 1.1],
  ["f93e00", 1.5],
  ["f97bff", 65504],
  ["fa47c35000", 100000],
  ["fa7f7fffff", 3.4028234663852886e+38],
  ["fb7e37e43c8800759c", 1e+300],
  ["f90001", 5.960464477539063e-8],
  ["f90400", 0.00006103515625],
  ["f9c400", -4],
  ["fbc010666666666666", -4.1],
  ["f97c00", Infinity],
  ["f97e00", NaN],
  ["f9fc00", -Infinity],
  ["fa7f800000", Infinity, false],
  ["fa7fc00000", NaN, false],
  ["faff800000", -Infinity, false],
  ["fb7ff0000000000000", Infinity, false],
  ["fb7ff8000000000000", NaN, false],
  ["fbfff0000000000000", -Infinity, false],
  ["f4", false],
  ["f5", true],
  ["f6", null],
  ["f7", undefined],
  ["f0", new CborSimple(16)],
  ["f8ff", new CborSimple(255)],
  ["c074323031332d30332d32315432303a30343a30305a", new Date("2013-03-21T20:04:00Z")],
  ["c11a514b67b0", new Date(1_363_896_240_000)],
  ["c1fb41d452d9ec200000", new Date(1_363_896_240_500)],
  ["d74401020304", new CborTag(23, new Uint8Array([1, 2, 3, 4]))],
  ["d818456449455446", new CborTag(24, new Uint8Array([0x64, 0x49, 0x45, 0x54, 0x46]))],
  ["d82076687474703a2f2f7777772e6578616d706c652e636f6d", new CborTag(32, "http://www.example.com")],
  ["40", new Uint8Array()],
  ["4401020304", new Uint8Array([1, 2, 3, 4])],
  ["60", ""],
  ["6161", "a"],
  ["6449455446", "IETF"],
  ["62225c", '"\\'],
  ["62c3bc", "ü"],
  ["63e6b0b4", "水"],
  ["64f0908591", "𐅑"],
  ["80", []],
  ["83010203", [1, 2, 3]],
  ["8301820203820405", [1, [2, 3], [4, 5]]],
  ["98190102030405060708090a0b0c0d0e0f101112131415161718181819", [
    1,
    2,
    3,
    4,
    5,
    6,
    7,
    8,
    9,
    10,
    11,
    12,
    13,
    14,
    15,
    16,
    17,
    18,
    19,
    20,
    21,
    22,
    23,
    24,
    25,
  ]],
  ["a0", {}],
  ["a201020304", new Map([[1, 2], [3, 4]])],
  ["a26161016162820203", { "a": 1, "b": [2, 3] }],
  ["826161a161626163", ["a", { "b": "c" }]],
  ["a56161614161626142616361436164614461656145", {
    "a": "A",
    "b": "B",
    "c": "C",
    "d": "D",
    "e": "E",
  }],
  ["5f42010243030405ff", new Uint8Array([1, 2, 3, 4, 5]), false],
  ["7f657374726561646d696e67ff", "streaming", false],
  ["9fff", [], false],
  ["9f018202039f0405ffff", [1, [2, 3], [4, 5]], false],
  ["9f01820203820405ff", [1, [2, 3], [4, 5]], false],
  ["83018202039f0405ff", [1, [2, 3], [4, 5]], false],
  ["83019f0203ff820405", [1, [2, 3], [4, 5]], false],
  ["9f0102030405060708090a0b0c0d0e0f101112131415161718181819ff", [
    1,
    2,
    3,
    4,
    5,
    6,
    7,
    8,
    9,
    10,
    11,
    12,
    13,
    14,
    15,
    16,
    17,
    18,
    19,
    20,
    21,
    22,
    23,
    24,
    25,
  ], false],
  ["bf61610161629f0203ffff", { "a": 1, "b": [2, 3] }, false],
  ["826161bf61626163ff", ["a", { "b": "c" }], false],
  ["bf6346756ef563416d7421ff", { "Fun": true, "Amt": -2 }, false],
];

Deno.test("decodeCbor() and encodeCbor() agree with the examples of RFC 8949", () => {
  for (const [hex, value, preferred = true] of EXAMPLES) {
    assertEquals(decodeCbor(decodeHex(hex)), value, hex);
    // JavaScript has one number for 1 and 1.0, and a date is written as a number: the shorter form is chosen.
    const isWhole = /^f[9ab]/.test(hex) && Number.isSafeInteger(value) && !Object.is(value, -0);
    if (preferred && !isWhole && !hex.startsWith("c0")) {
      assertEquals(encodeHex(encodeCbor(value)), hex);
    }
    assertEquals(decodeCbor(encodeCbor(value)), value, hex);
  }
});

Deno.test("decodeCbor() answers malformed input with a CodecError", () => {
  const cases: [string, CodecError["code"]][] = [
    ["", "truncated"],
    ["18", "truncated"],
    ["6261", "truncated"],
    ["8201", "truncated"],
    ["9bffffffffffffffff", "truncated"],
    ["bb00ffffffffffffff", "truncated"],
    ["5bffffffffffffffff", "truncated"],
    ["0000", "invalid"],
    ["1c", "invalid"],
    ["ff", "invalid"],
    ["81ff", "invalid"],
    ["bf01ff", "invalid"],
    ["f818", "invalid"],
    ["61ff", "invalid"],
    ["5f6161ff", "invalid"],
    ["c1f97e00", "invalid"],
    ["81".repeat(100_000), "too_deep"],
    ["c6".repeat(100_000), "too_deep"],
  ];
  for (const [hex, code] of cases) {
    const name = hex.slice(0, 40);
    assertEquals(
      assertThrows(() => decodeCbor(decodeHex(hex)), CodecError, "", name).code,
      code,
      name,
    );
  }
});

Deno.test("encodeCbor() refuses what has no form", () => {
  const loop: unknown[] = [];
  loop.push(loop);
  for (const value of [() => 1, Symbol("x"), new Date(NaN), loop]) {
    assertThrows(() => encodeCbor(value), CodecError);
  }
});
