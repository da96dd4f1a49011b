import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { binaryLength, holeLength, indexOfHole, skipHole } from "./_binary.ts";
import type { Content } from "./_content.ts";

const bytesOf = (text: string) => Buffer.from(text, "latin1");
const zeros = (count: number) => "\0".repeat(count);

Deno.test("holeLength() needs 512 zeros after text, 16 at the start, and one after a hole", () => {
  const cases: [text: string, tail: string, length: number][] = [
    ["a", "", 0],
    [`${zeros(511)}a`, "a\n", 0],
    [`${zeros(512)}a`, "a\n", 512],
    [`${zeros(15)}a`, "", 0],
    [`${zeros(16)}a`, "", 16],
    [zeros(3), "", 3],
    [zeros(70_000), "", 70_000],
    ["\0a", zeros(128), 1],
  ];
  for (const [i, [text, tail, length]] of cases.entries()) {
    assertEquals(holeLength(bytesOf(text), tail), length, `case ${i}`);
  }
});

Deno.test("indexOfHole() finds 512 zeros, and leaves a wide character its own", () => {
  const find = (text: string, unit: number) => indexOfHole(bytesOf(text), unit);
  assertEquals([find("abc", 1), find(`a${zeros(511)}`, 1), find(`a\0b${zeros(512)}`, 1)], [
    -1,
    -1,
    3,
  ]);
  assertEquals([find("a\0", 2), find(`a${zeros(600)}`, 2), find(`\0a${zeros(600)}`, 2)], [
    -1,
    2,
    2,
  ]);
});

Deno.test("skipHole() stops in the last 64 KiB of a hole", () => {
  const readStored = (at: number, length: number) => Buffer.alloc(length, +(at + length > 1e7));
  assertEquals(skipHole({ readStored } as Content, 100), 100 + 152 * 65_536);
});

Deno.test("binaryLength() takes noise and padding for binary, up to the end of their last line", () => {
  const noise = "\x01\x02\x03\x04\x05\x06";
  const cases: [text: string, atFirst: number, afterBinary: number][] = [
    ["short\n", 0, 0],
    ["no line feed", 0, 12],
    ["a\x01b\nrest\n", 0, 4],
    [`${noise}\nrest\n`, 7, 7],
    [`a\n${noise}tail`, 12, 12],
    [`${noise.slice(1).repeat(2)}\n`, 0, 11],
    [`${noise}${"x".repeat(300)}\n`, 0, 307],
    [`a${zeros(4)}b${zeros(4)}\nrest`, 11, 11],
    [`a${zeros(4)}b\n`, 0, 7],
    [`a text line\n${noise}`, 0, 0],
    [`short\n${noise}`, 12, 12],
    [`caf\xe9 in Latin-1\n${noise}`, 22, 22],
    [`\xff\xfe${noise}`, 0, 0],
  ];
  for (const [text, ...expected] of cases) {
    const lengths = [false, true].map((isLikely) => binaryLength(bytesOf(text), isLikely));
    assertEquals(lengths, expected, JSON.stringify(text));
  }
});
