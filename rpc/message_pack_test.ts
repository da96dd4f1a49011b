import { assertEquals, assertThrows } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { decodeMessagePack, encodeMessagePack } from "./message_pack.ts";
import { CodecError, MessagePackExtension } from "./mod.ts";

Deno.test("encodeMessagePack() takes the shortest form, and it comes back", () => {
  const list = (length: number) => Array.from({ length }, () => null);
  const members = (count: number) => Object.fromEntries(list(count).map((_, i) => [`k${i}`, i]));
  const cases: [unknown, string][] = [
    [127, "7f"],
    [128, "cc80"],
    [256, "cd0100"],
    [65_536, "ce00010000"],
    [4_294_967_295, "ceffffffff"],
    [4_294_967_296, "cf0000000100000000"],
    [-32, "e0"],
    [-33, "d0df"],
    [-129, "d1ff7f"],
    [-32_769, "d2ffff7fff"],
    [-0, "cb8000000000000000"],
    [1.5, "cb3ff8000000000000"],
    [5n, "cf0000000000000005"],
    [-5n, "d3fffffffffffffffb"],
    ["é".repeat(15), `be${"c3a9".repeat(15)}`],
    ["é".repeat(16), `d920${"c3a9".repeat(16)}`],
    ["a".repeat(31), `bf${"61".repeat(31)}`],
    ["é".repeat(200), `da0190${"c3a9".repeat(200)}`],
    [list(15), `9f${"c0".repeat(15)}`],
    [list(16), `dc0010${"c0".repeat(16)}`],
    [new Uint8Array(300), `c5012c${"00".repeat(300)}`],
    [new Date(1_000), "d6ff00000001"],
    [new Date(1_001), "d7ff003d090000000001"],
    [new Date(-1_000), "c70cff00000000ffffffffffffffff"],
    [new MessagePackExtension(5, new Uint8Array([1, 2])), "d5050102"],
    [new Map<unknown, unknown>([[1, "a"]]), "8101a161"],
  ];
  for (const [value, hex] of cases) {
    assertEquals(encodeHex(encodeMessagePack(value)), hex);
    assertEquals(
      decodeMessagePack(decodeHex(hex), { bigints: typeof value === "bigint" }),
      value,
      hex,
    );
  }
  for (const count of [15, 16, 70_000]) {
    const value = members(count);
    assertEquals(
      JSON.stringify(decodeMessagePack(encodeMessagePack(value))),
      JSON.stringify(value),
    );
  }
});

Deno.test("encodeMessagePack() leaves out members that are undefined or inherited, and uses toJSON()", () => {
  const value = Object.assign(Object.create({ inherited: 1 }), { a: undefined, b: 2 });
  assertEquals(decodeMessagePack(encodeMessagePack(value)), { b: 2 });
  assertEquals(decodeMessagePack(encodeMessagePack(new URL("http://a/"))), "http://a/");
  assertEquals(decodeMessagePack(encodeMessagePack(new Set([1, 2]))), [1, 2]);
});

Deno.test("a key named __proto__ is a key like any other", () => {
  const value = JSON.parse('{"__proto__": {"admin": true}}');
  const back = decodeMessagePack(encodeMessagePack(value)) as Record<string, unknown>;
  assertEquals([Object.keys(back), back.admin], [["__proto__"], undefined]);
});

Deno.test("decodeMessagePack() answers malformed input with a CodecError", () => {
  const cases: [string, CodecError["code"]][] = [
    ["", "truncated"],
    ["cd01", "truncated"],
    ["a261", "truncated"],
    ["ddffffffff", "truncated"],
    ["dfffffffff", "truncated"],
    ["c6ffffffff00", "truncated"],
    ["c1", "invalid"],
    ["c0c0", "invalid"],
    ["a1ff", "invalid"],
    ["91".repeat(100_000), "too_deep"],
  ];
  for (const [hex, code] of cases) {
    const name = hex.slice(0, 40);
    const error = assertThrows(() => decodeMessagePack(decodeHex(hex)), CodecError, "", name);
    assertEquals(error.code, code, name);
  }
});
