import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { SortedList } from "./sorted_list.ts";

function compareWithArray(seed: number): void {
  const next = randomIntegers(seed);
  const name = () => String(next(5000)).padStart(4, "0");
  const list = new SortedList<{ text: string; value: number }>();
  const model = new Map<string, number>();
  const views: [ReturnType<typeof list.cursor>, string[]][] = [];
  const sorted = () => [...model].sort().map(([text, value]) => `${text}=${value}`);
  for (let step = 0; step < 6000; step++) {
    const text = name();
    if (next(50) > 0) {
      list.set({ text, value: step });
      model.set(text, step);
    } else {
      const to = String(Number(text) + next(400)).padStart(4, "0");
      const expected = [...model.keys()].filter((key) => key >= text && key < to).sort();
      assertEquals(list.remove(text, to).map((item) => item.text), expected);
      for (const key of expected) model.delete(key);
    }
    if (step % 500 === 0) views.push([list.cursor(), sorted()]);
    if (step % 100 === 0) {
      const cursor = list.cursor();
      const all = [...model.keys()].sort();
      cursor.seek(text);
      assertEquals(cursor.current?.text, all.find((key) => key >= text));
      cursor.seekBefore(text);
      assertEquals(cursor.current?.text, all.findLast((key) => key < text));
      cursor.next();
      assertEquals(cursor.current?.text, all.find((key) => key >= text));
    }
  }
  for (const [cursor, expected] of views) {
    const read = (first: () => void, step: () => void) => {
      const items = [];
      for (first(); cursor.current; step()) {
        items.push(`${cursor.current.text}=${cursor.current.value}`);
      }
      return items;
    };
    assertEquals(read(() => cursor.seek(""), () => cursor.next()), expected);
    const back = read(() => cursor.seekBefore(undefined), () => cursor.previous());
    assertEquals(back.reverse(), expected);
  }
}

Deno.test("`SortedList` agrees with a sorted array, and its cursors with the state that they had (seeded)", () => {
  for (const seed of drawSeeds([7])) compareWithArray(seed);
});
