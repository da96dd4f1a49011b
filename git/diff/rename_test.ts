import { assertEquals } from "@std/assert";
import { fromByteString } from "../_bytes.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import { breakRewrites, rejoinHalves } from "./break_rewrites.ts";
import { percent } from "./diff_format.ts";
import { detectRenames, type RenameOptions } from "./rename.ts";
import { makePair } from "./tree_diff.ts";

type Files = Record<string, string>;

/** Lines of equal length, so that a share of lines is the same share of bytes. */
function numbers(first: number, count: number): string {
  return Array.from({ length: count }, (_, i) => `${10_000 + first + i}\n`).join("");
}

function changes(
  before: Files,
  after: Files,
  options: RenameOptions = {},
  breaks = false,
): string[] {
  const store = new MemoryObjectStore();
  const file = (path: string, text: string | undefined) =>
    text === undefined
      ? { path, mode: 0, id: store.algorithm.zero, idKnown: false }
      : { path, mode: 0o100644, id: store.write("blob", fromByteString(text)), idKnown: true };
  const pairs = Object.keys({ ...before, ...after }).sort()
    .map((path) => makePair(file(path, before[path]), file(path, after[path])));

  const found = detectRenames(store, breaks ? breakRewrites(store, pairs) : pairs, options);
  return rejoinHalves(found).map(({ status, score, old, new: { path } }) =>
    score === 0 ? `${status} ${path}` : `${status}${percent(score)} ${old.path} ${path}`
  );
}

const TEXT = numbers(0, 100);

Deno.test("`detectRenames()` takes the most similar file above the threshold", () => {
  const after = { b: numbers(40, 100), c: numbers(30, 100) };
  assertEquals(changes({ a: TEXT }, after), ["A b", "R70 a c"]);
  assertEquals(changes({ a: TEXT }, after, { minimumScore: 45_000 }), ["D a", "A b", "A c"]);
  assertEquals(changes({ a: TEXT }, after, { copies: true }), ["C60 a b", "R70 a c"]);
});

Deno.test("`detectRenames()` prefers a file that keeps its name, and reserves 100 % for equal ones", () => {
  assertEquals(changes({ "x/a": TEXT }, { "b": TEXT, "y/a": TEXT }), ["A b", "R100 x/a y/a"]);
  assertEquals(changes({ "x/a": TEXT }, { "b": numbers(5, 100), "y/a": numbers(10, 100) }), [
    "A b",
    "R90 x/a y/a",
  ]);
  assertEquals(changes({ a: TEXT }, { b: numbers(50, 50) + numbers(0, 50) }), ["R99 a b"]);
});

Deno.test("`detectRenames()` recognizes one long line after an insertion at its start", () => {
  const line = numbers(0, 5000).replaceAll("\n", ",");
  assertEquals(changes({ a: line }, { b: `x${line}` }, { minimumScore: 54_000 }).length, 1);
});

Deno.test("`detectRenames()` finds only exact renames beyond its limit, and says so", () => {
  const needed: number[] = [];
  const found = changes(
    { a: TEXT, b: numbers(200, 100), c: numbers(400, 100) },
    { x: TEXT, y: numbers(201, 100), z: numbers(401, 100) },
    { limit: 1, onLimit: (limit) => needed.push(limit) },
  );
  assertEquals(found, ["D b", "D c", "R100 a x", "A y", "A z"]);
  assertEquals(needed, [2]);
});

// Git 2.39.5 gives these answers to `diff -B -M --name-status`.
Deno.test("`detectRenames()` follows the halves of rewritten files", () => {
  const other = numbers(500, 100);
  assertEquals(changes({ a: TEXT, b: other }, { a: other, b: TEXT }, {}, true), [
    "R100 b a",
    "R100 a b",
  ]);
  assertEquals(changes({ a: TEXT, b: other }, { b: TEXT }, {}, true), ["R100 a b"]);
  assertEquals(changes({ a: TEXT }, { a: other, c: TEXT }, {}, true), ["M100 a a", "C100 a c"]);
});
