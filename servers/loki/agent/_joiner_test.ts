// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { type Flush, Joiner, type MultilineRule, type Part } from "./_joiner.ts";

const INDENTED: MultilineRule = {
  continues: (line) => line.startsWith(" "),
  maxLines: 3,
  timeoutMs: 100,
};

function setUp(rule: MultilineRule | undefined, maxLineBytes = 100) {
  const joiner = new Joiner(rule, maxLineBytes);
  let end = 0;
  return {
    add(text: string, details?: Part["details"], more?: Partial<Part>): void {
      const start = end;
      end += text.length + 1;
      joiner.add({ text, sizeBytes: text.length, start, end, details, ...more });
    },
    take(flush: Flush): string[] {
      const records: string[] = [];
      joiner.take(flush, (text, reason) => records.push(reason ? `${text} (${reason})` : text));
      return records;
    },
  };
}

Deno.test("Joiner ends a record at its limits of bytes and lines, and at an incomplete line", () => {
  const { add, take } = setUp(INDENTED, 9);
  for (const line of ["abcd", " efg", "abcd", " efgh", " 1", "a", " 1", " 2", " 3"]) add(line);
  add(" cut", undefined, { incomplete: "cut" });
  add(" last");
  const records = ["abcd\n efg", "abcd", " efgh\n 1", "a\n 1\n 2", " 3", " cut (cut)"];
  assertEquals(take("nothing"), records);
  assertEquals(take("group"), [" last"]);
});

Deno.test("Joiner joins pieces up to the longest line, and holds the last until all is flushed", () => {
  const { add, take } = setUp(undefined, 4);
  for (const piece of ["ab", "cd", "e"]) add(piece, { stream: "out", isPiece: true });
  assertEquals(take("group"), ["abcd (split)"]);
  assertEquals(take("all"), ["e (split)"]);
});

Deno.test("Joiner ends a record that other streams have left behind, in time or in lines", () => {
  const timed = setUp(INDENTED);
  timed.add("a", { stream: "err", stamp: [0, 0] });
  timed.add("b", { stream: "out", stamp: [100, 0] });
  assertEquals(timed.take("nothing"), []);
  timed.add(" c", { stream: "out", stamp: [101, 0] });
  assertEquals(timed.take("nothing"), ["a"]);

  const counted = setUp(INDENTED);
  counted.add("a", { stream: "err" });
  for (const line of ["1", "2", "3"]) counted.add(line, { stream: "out" });
  assertEquals(counted.take("nothing"), []);
  counted.add("4", { stream: "out" });
  assertEquals(counted.take("nothing"), ["a", "1", "2", "3"]);
});

Deno.test("Joiner ends open records once they span too much of the input", () => {
  const { add, take } = setUp(INDENTED);
  add("a", { stream: "err" });
  add("b", { stream: "out" }, { end: 256 * 1024 });
  assertEquals(take("nothing"), []);
  add(" c", { stream: "out" }, { end: 256 * 1024 + 1 });
  assertEquals(take("nothing"), ["a", "b\n c"]);
});

Deno.test("Joiner keeps lines before the first start apart if the rule needs a start", () => {
  const { add, take } = setUp({ ...INDENTED, needsStart: true });
  for (const line of [" 1", " 2", "a", " 3"]) add(line);
  assertEquals(take("all"), [" 1", " 2", "a\n 3"]);
});

Deno.test("Joiner tries a pattern on the wrapper of a line where it misses the text", () => {
  const records = (rule: MultilineRule, lines: string[]) => {
    const { add, take } = setUp(rule);
    for (const wrapper of lines) add(wrapper.slice(1), undefined, { wrapper });
    return take("all");
  };
  const continuing = { ...INDENTED, matchesContinuation: true };
  assertEquals(records(continuing, ["-a", " b", "- c", "-d"]), ["a\nb\n c", "d"]);
  const starting = { ...INDENTED, continues: (line: string) => !line.startsWith("#") };
  assertEquals(records(starting, ["#a", "-b", "#c"]), ["a\nb", "c"]);
  assertEquals(records(starting, ["-#a", "#b", "-#c"]), ["#a\nb", "#c"]);
});
