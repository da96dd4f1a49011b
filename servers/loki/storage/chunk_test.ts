import { assertEquals, assertGreater } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { decodeChunk, defaultCodec, encodeChunk, splitIntoChunks } from "./chunk.ts";
import { Entry, parseNanoseconds, Stream } from "./entry.ts";
import { verified } from "./_framing.ts";
import { Needle } from "./needle.ts";

const PIECES = [
  "0",
  "17",
  "a",
  "fe",
  "C3",
  " ",
  "-",
  "x",
  "Word",
  "\n",
  "é",
  "\ufffd",
  "😀",
  "\ufeff",
  "0a1b2c3d4e5f6a",
  "9 ".repeat(18),
];

Deno.test("a chunk gives back its lines, and no shortcut hides a line that has a needle (seeded)", () => {
  let needlesFound = 0;
  for (const seed of drawSeeds(6)) {
    const random = randomIntegers(Math.imul(seed, 0x9e37_79b1)),
      stream = new Stream(["source", "a"]);
    const text = () =>
      Array.from({ length: random(8) }, () => PIECES[random(PIECES.length)]).join("");
    const entries = Array.from({ length: 1 + random(seed % 5 === 0 ? 400 : 30) }, () => {
      const entry = new Entry(
        random(3) * 2 ** 41,
        random(2) * random(1e6),
        text(),
        seed % 2 ? "" : text(),
      );
      return Object.assign(entry, { stream, sequence: 1 + random(2 ** 40) });
    });
    const { info, bytes } = encodeChunk(entries, defaultCodec()),
      start = info.filterSize,
      end = start + info.positionsSize;
    const [filter, positions, packed] = [[0, start], [start, end], [end]].map((range) =>
      verified(bytes.subarray(...range))!
    );
    const plain = (list: Entry[]) => JSON.stringify(list);
    assertEquals(plain(decodeChunk(info, positions!, packed)), plain(entries), `seed ${seed}`);
    for (let round = 0; round < 20; round++) {
      const ignoreCase = round % 2 === 0,
        fold = (text: string) => ignoreCase ? text.toUpperCase() : text;
      const chars = [...entries[random(entries.length)]!.line], from = random(chars.length);
      const part = fold(chars.slice(from, from + 1 + random(16)).join("") || "x"),
        needle = new Needle([part], ignoreCase);
      const has = ({ line }: Entry) => fold(line).includes(part),
        message = `seed ${seed}, ${JSON.stringify(part)}`;
      assertEquals(
        plain(decodeChunk(info, positions!, packed, [needle]).filter(has)),
        plain(entries.filter(has)),
        message,
      );
      assertEquals(needle.passes(filter!) || !entries.some(has), true, message);
      if (entries.some(has)) needlesFound++;
    }
  }
  if (IS_SHORT_FORM) assertGreater(needlesFound, 60);
});

Deno.test("decodeChunk() leaves out the lines that lack a needle, and the text on request", () => {
  const stream = new Stream(["source", "a"]),
    lines = ["get 12", "put 12", "get 13", "get 12 again"];
  const entries = lines.map((line, i) =>
    Object.assign(new Entry(i, 0, line, `["${i}"]`), { stream })
  );
  const { info, bytes } = encodeChunk(entries, "deflate"),
    end = info.filterSize + info.positionsSize;
  const positions = verified(bytes.subarray(info.filterSize, end))!,
    text = verified(bytes.subarray(end));
  const decode = (...parts: string[]) =>
    decodeChunk(info, positions, text, parts.map((part) => new Needle([part])))
      .map(({ timeMs, metadata }) => `${timeMs}${metadata}`).join();
  assertEquals([decode("put"), decode("12", "get"), decode("14"), decode("none")], [
    '1["1"]',
    '0["0"],3["3"]',
    "",
    "",
  ]);
  assertEquals(decodeChunk(info, positions, undefined).map(({ line }) => line), ["", "", "", ""]);
  assertEquals(verified(new Uint8Array(3)), undefined);
});

Deno.test("encodeChunk() compresses with each codec", () => {
  const stream = new Stream(["source", "a"]),
    entry = Object.assign(new Entry(0, 0, "x".repeat(9000), ""), { stream });
  for (const codec of ["deflate", defaultCodec()] as const) {
    assertEquals(encodeChunk([entry], codec).info.textSize < 200, true, codec);
  }
});

Deno.test("splitIntoChunks() cuts evenly, around the bulk of the times, and at a gap within it", () => {
  const split = (minutes: number[], length = 4000) => {
    const line = "x".repeat(length);
    return [...splitIntoChunks(minutes.map((it) => new Entry(it * 60_000, 0, line, "")))].map((
      it,
    ) => it.length);
  };
  const bulk = (at: number, count = 8): number[] => Array(count).fill(at);
  assertEquals(split([0, ...bulk(100), 200]), [1, 8, 1]);
  assertEquals(split([0, ...bulk(100), 200], 10), [10]);
  assertEquals(split([99, ...bulk(100), 101]), [10]);
  assertEquals(split([...bulk(0), ...bulk(100, 6)]), [8, 6]);
  assertEquals(split([...bulk(0), ...bulk(2, 6)]), [14]);
  assertEquals(split(bulk(0, 12), 200_000), [4, 4, 4]);
});

Deno.test("parseNanoseconds() takes up to 19 digits and nothing else", () => {
  assertEquals(parseNanoseconds("1234567890123456789"), {
    timeMs: 1234567890123,
    nanos: 456789,
    sequence: 0,
  });
  for (const text of ["", "1".repeat(20), "1/", "1:"]) {
    assertEquals(parseNanoseconds(text), undefined, text);
  }
});
