import { assertEquals } from "@std/assert";
import { randomIntegers } from "../_internal/testing/random.ts";
import { drawSeeds } from "../_internal/testing/seeds.ts";
import { HistoryGraph } from "./graph.ts";

/** Draws commits, one line each where nothing more is needed. */
function draw(commits: readonly (readonly [id: string, ...parents: string[]])[]): string[] {
  const graph = new HistoryGraph();
  const out: string[] = [];
  for (const [id, ...parents] of commits) {
    graph.addCommit({ id, parents });
    for (;;) {
      const { text, commit } = graph.drawRow();
      out.push(commit ? `${text}${id}` : text);
      if (commit) break;
    }
    while (!graph.isDrawn) out.push(graph.drawRow().text);
  }
  return out.map((line) => line.trimEnd());
}

Deno.test("`HistoryGraph` draws a merge and the line that joins again", () => {
  assertEquals(draw([["m", "a", "b"], ["b", "r"], ["a", "r"], ["r"]]), [
    "*   m",
    "|\\",
    "| * b",
    "* | a",
    "|/",
    "* r",
  ]);
});

Deno.test("`HistoryGraph` crosses the lines between distant columns", () => {
  assertEquals(draw([["o", "a", "b", "c"], ["c", "a"], ["b", "a"], ["a"]]), [
    "*     o",
    "|\\",
    "+-|-.",
    "| | * c",
    "+-|-'",
    "| * b",
    "|/",
    "* a",
  ]);
});

/** Follows the lines of a drawing down, and returns each edge as `child parent`. */
function edgesOf(rows: readonly string[]): string[] {
  const edges: string[] = [];
  // By position: the commits from which a line arrives there.
  let above: string[][] = [];
  for (const row of rows) {
    const [, picture, id] = /^(\D*)(\d*)$/.exec(row)!;
    const below: string[][] = [];
    const carry = (from: number, to: number) => (below[to] ??= []).push(...above[from]!);
    for (const [at, character] of [...picture!].entries()) {
      if (character === "|" || character === "+") carry(at, at);
      else if (character === "\\") carry(at - 1, at + 1);
      else if (character === "/") carry(at + 1, at - 1);
      else if (character === ".") carry(picture!.indexOf("+"), at);
      else if (character === "'") carry(at, picture!.indexOf("+"));
      else if (character === "*") {
        edges.push(...(above[at] ?? []).map((child) => `${child} ${id}`));
        below[at] = [id!];
      }
    }
    above = below;
  }
  return edges.sort();
}

Deno.test("`HistoryGraph` draws exactly the edges from commits to their parents (seeded)", () => {
  for (const seed of drawSeeds(500)) {
    const random = randomIntegers(seed);
    const commits: [string, ...string[]][] = [];
    for (let id = 30; id >= 0; id--) {
      const count = id === 0 ? 0 : [0, 1, 1, 1, 1, 2, 2, 4][random(8)]!;
      const parents = Array.from({ length: count }, () => `${id - 1 - random(Math.min(id, 8))}`);
      commits.push([`${id}`, ...new Set(parents)]);
    }

    const expected = commits.flatMap(([id, ...parents]) => parents.map((to) => `${id} ${to}`));
    assertEquals(edgesOf(draw(commits)), expected.sort(), `seed ${seed}`);
  }
});

Deno.test("`HistoryGraph` says that lines were left out, and colours branch lines", () => {
  const graph = new HistoryGraph({ colors: ["<1>", "<2>"], reset: "<0>" });
  graph.addCommit({ id: "m", parents: ["a", "b"] });
  assertEquals(graph.drawRow(), { text: "*   ", commit: true });
  assertEquals(graph.drawRow().text, "<1>|<0><2>\\<0>  ");
  graph.addCommit({ id: "b", parents: ["r"] });
  graph.addCommit({ id: "a", parents: ["r"] });
  assertEquals(graph.drawRow().text.startsWith("..."), true);
});
