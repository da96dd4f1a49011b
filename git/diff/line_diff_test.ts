import { assert, assertEquals, assertGreater } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { fromByteString, splitLines, toByteString } from "../_bytes.ts";
import { applyHunks } from "./apply_hunks.ts";
import { parsePatches } from "./apply_patch.ts";
import { type DiffFormatOptions, formatHunks } from "./diff_format.ts";
import { diffLines, type LineDiffOptions, withoutIgnoredSpace } from "./line_diff.ts";

const LINES = ["a\n", "b\n", " a\n", "a \r\n", "\n", "\t\n", "c\n", "d\n"];

function randomText(random: (below: number) => number, count: number): string {
  const text = Array.from({ length: count }, () => LINES[random(LINES.length)]).join("");
  return random(4) === 0 ? text.slice(0, -1) : text;
}

/** Checks that the changes turn one text into the other, and returns how many lines they have. */
function checkedLength(before: string, after: string, options: LineDiffOptions, note = ""): number {
  const keys = (text: string) => splitLines(text).map((line) => withoutIgnoredSpace(line, options));
  const [lines, expected] = [keys(before), keys(after)];
  let length = 0;
  let end = -1;

  for (const change of diffLines(fromByteString(before), fromByteString(after), options)) {
    const { newStart, newCount, oldCount } = change;
    assert(newStart > end && oldCount + newCount > 0, note);
    end = newStart + newCount;
    lines.splice(newStart, oldCount, ...expected.slice(newStart, end));
    length += oldCount + newCount;
  }
  assertEquals(lines, expected, note);
  return length;
}

/** The length of the shortest script, by the textbook's table. */
function shortestLength(before: string, after: string): number {
  const [a, b] = [splitLines(before), splitLines(after)];
  let row = Int32Array.from({ length: b.length + 1 }, (_, j) => j);
  for (const [i, line] of a.entries()) {
    const next = new Int32Array(row.length).fill(i + 1);
    for (let j = 0; j < b.length; j++) {
      next[j + 1] = line === b[j] ? row[j]! : Math.min(row[j + 1]!, next[j]!) + 1;
    }
    row = next;
  }
  return row[b.length]!;
}

function hunks(before: string, after: string, options: Partial<DiffFormatOptions> = {}): string {
  return formatHunks(fromByteString(before), fromByteString(after), options);
}

Deno.test("`diffLines()` gives a correct script under all options, and by default the shortest (seeded)", () => {
  for (const seed of drawSeeds(300)) {
    const random = randomIntegers(seed);
    const [before, after] = [randomText(random, random(25)), randomText(random, random(25))];
    assertEquals(checkedLength(before, after, {}), shortestLength(before, after), `seed ${seed}`);

    const spaces = ["ignoreAllSpace", "ignoreSpaceChange", "ignoreSpaceAtEol", "ignoreCrAtEol"];
    for (const algorithm of ["myers", "patience", "histogram"] as const) {
      const options = { algorithm, [spaces[random(4)]!]: random(2) === 0, anchors: ["c"] };
      checkedLength(before, after, options, `seed ${seed}, ${algorithm}`);
    }
  }
});

Deno.test("`diffLines()` stays near the shortest script of unrelated texts; `minimal` finds it", () => {
  const random = randomIntegers(1);
  const [before, after] = [randomText(random, 1500), randomText(random, 1700)];
  const shortest = shortestLength(before, after);
  assert(shortest > 1024, "too few edits to leave the exact search");
  assertEquals(checkedLength(before, after, { minimal: true }), shortest);
  assert(checkedLength(before, after, {}) <= shortest * 1.03);
});

Deno.test("`diffLines()` is not misled by one unique line that moved across many edits", () => {
  const random = randomIntegers(2);
  const lines = Array.from({ length: 4000 }, () => `${random(8)}\n`);
  const edited = lines.map((line, i) => i % 4 === 0 ? `${random(8)}\n` : line);
  assert(checkedLength(`unique\n${lines.join("")}`, `${edited.join("")}unique\n`, {}) <= 2002);
});

Deno.test("`applyHunks()` applies what `formatHunks()` writes, however the hunks are cut (seeded)", () => {
  let withSeveralHunks = 0;
  for (const seed of drawSeeds(300)) {
    const random = randomIntegers(seed);
    const before = randomText(random, random(40));
    const after = splitLines(before).map((line) =>
      random(8) > 0 ? line : randomText(random, random(3))
    ).join("");
    const options = { context: random(4), interHunk: random(3), functionContext: random(3) === 0 };

    const [patch] = parsePatches(`--- a/f\n+++ b/f\n${hunks(before, after, options)}`);
    const applied = applyHunks(fromByteString(before), patch?.hunks ?? [], {
      anchored: true,
      unidiffZero: options.context === 0,
    });
    assertEquals(toByteString(applied), after, `seed ${seed}`);
    if (patch !== undefined && patch.hunks.length > 1) withSeveralHunks++;
  }
  if (IS_SHORT_FORM) assertGreater(withSeveralHunks, 30);
});

Deno.test("`diffLines()` starts an added block at its comment, not inside the next one", () => {
  const block = (name: string) => `/**\n * ${name}\n */\n${name}() {\n}\n\n`;
  const [before, after] = [block("a") + block("c"), block("a") + block("b") + block("c")];
  const start = (options: LineDiffOptions) =>
    diffLines(fromByteString(before), fromByteString(after), options).map(({ newStart }) =>
      newStart
    );
  assertEquals(start({}), [6]);
  assertEquals(start({ indentHeuristic: false }), [7]);
});

Deno.test("`diffLines()` keeps an anchored line, even if more lines change for it", () => {
  const options = { context: 0, heading: () => undefined };
  assertEquals(hunks("a\nb\nc\n", "c\na\nb\n", options), "@@ -0,0 +1 @@\n+c\n@@ -3 +3,0 @@\n-c\n");
  assertEquals(
    hunks("a\nb\nc\n", "c\na\nb\n", { ...options, anchors: ["c"] }),
    "@@ -1,2 +0,0 @@\n-a\n-b\n@@ -3,0 +2,2 @@\n+a\n+b\n",
  );
});

Deno.test("`formatHunks()` shows an ignored blank line only inside the context of a change", () => {
  assertEquals(
    hunks("1\n2\n3\n4\n5\n6\n7\n8\n", "one\n2\n\n3\n4\n5\n6\n7\n\n8\n", {
      context: 2,
      ignoreBlankLines: true,
    }),
    "@@ -1,4 +1,5 @@\n-1\n+one\n 2\n+\n 3\n 4\n",
  );
});
