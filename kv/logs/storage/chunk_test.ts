import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { EFFORT } from "../_test_helpers.ts";
import { decodeChunk, defaultCodec, encodeChunk } from "./_chunk.ts";
import { Entry, Stream } from "./_entry.ts";
import { verified } from "./_framing.ts";
import { Needle } from "./_needle.ts";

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

Deno.test("a chunk gives back its lines, and no shortcut hides a line that has a needle", () => {
  for (let seed = 1; seed <= 10 * EFFORT; seed++) {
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
    }
  }
});
