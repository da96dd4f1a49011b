import { assertEquals, assertThrows } from "@std/assert";
import { Random } from "../_internal/random.ts";
import { drawSeeds } from "../_internal/testing/seeds.ts";
import { SourceText } from "./span.ts";

const PIECES = ["a", "é", "🙂", "\ud83d", "\ude42", "\n", "\r", "\r\n"];

Deno.test("`SourceText` converts each offset to both kinds of position and back (seeded)", () => {
  for (const seed of drawSeeds(300)) {
    const random = new Random(seed);
    const text = Array.from({ length: random.below(20) }, () => random.pick(PIECES)).join("");
    const source = new SourceText(text);

    let offset = 0;
    for (const unit of [...text.match(/\r\n|[^]/gu) ?? [], ""]) {
      const lines = text.slice(0, offset).split(/\r\n?|\n/);
      const position = { line: lines.length, column: [...lines.at(-1)!].length + 1 };
      const editor = { line: lines.length - 1, character: lines.at(-1)!.length };
      assertEquals(
        [source.position(offset), source.offset(position)],
        [position, offset],
        `seed ${seed}`,
      );
      assertEquals(
        [source.editorPosition(offset), source.editorOffset(editor)],
        [editor, offset],
        `seed ${seed}`,
      );
      offset += unit.length;
    }
  }
});

Deno.test("`SourceText` moves a position outside the text to the nearest place", () => {
  const source = new SourceText("🙂b\r\ncd");
  const places = [[0, 99, 3], [1, -1, 5], [2, 0, 7], [-1, 2, 0]] as const;
  for (const [line, character, offset] of places) {
    assertEquals(source.editorOffset({ line, character }), offset);
    assertEquals(source.offset({ line: line + 1, column: character + 1 }), offset);
  }
  assertEquals(source.editorRange({ start: 4, end: 99 }), {
    start: { line: 0, character: 3 },
    end: { line: 1, character: 2 },
  });
  assertEquals(source.position(1), { line: 1, column: 2 });
});

Deno.test("`SourceText` refuses one kind of position in place of the other", () => {
  const source = new SourceText("a");
  assertThrows(() => source.offset(source.editorPosition(0) as never), TypeError, "'column'");
  assertThrows(() => source.editorOffset(source.position(0) as never), TypeError, "'character'");
});

Deno.test("`SourceText` does not walk a long line for each lookup", () => {
  let reads = 0;
  class CountedText extends String {
    override charCodeAt(index: number): number {
      reads++;
      return super.charCodeAt(index);
    }
  }
  const text = new CountedText("ab🙂".repeat(5_000)) as string;
  const source = new SourceText(text);

  for (let offset = 0; offset < text.length; offset += 100) {
    assertEquals(source.position(offset).column, offset / 4 * 3 + 1);
    assertEquals(source.offset(source.position(offset)), offset);
    assertEquals(source.editorOffset(source.editorPosition(offset)), offset);
  }
  assertEquals(reads < 2 * text.length, true, `${reads} reads`);
});
