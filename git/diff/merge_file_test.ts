// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { diffLines } from "../plumbing.ts";
import { GitError, mergeFile, toByteString } from "../mod.ts";

const bytes = (text) => new TextEncoder().encode(text);
const VERSIONS = ["1\n", "2\n", "3\n"].map(bytes);

function mergeWithNul(options) {
  const versions = ["a\n\0\nb\n", "A\n\0\nb\n", "a\n\0\nB\n"].map(bytes);
  const { data, conflicts } = mergeFile(...versions, options);
  return [toByteString(data), conflicts];
}

Deno.test("`mergeFile()` merges a text with a NUL by lines, without `detectBinary`", () => {
  assertEquals(mergeWithNul({ detectBinary: false }), ["A\n\0\nB\n", 0]);
});

Deno.test("`mergeFile()` takes a text with a NUL whole", () => {
  assertEquals(mergeWithNul({}), ["A\n\0\nb\n", 1]);
});

Deno.test("`mergeFile()` writes labels as UTF-8", () => {
  for (const ours of ["田中", "Zoë"]) {
    const { data } = mergeFile(...VERSIONS, { labels: { ours } });
    assertEquals(new TextDecoder().decode(data).split("\n")[0], `<<<<<<< ${ours}`);
  }
});

Deno.test("`mergeFile()` and `diffLines()` refuse a wrong argument with the code `usage`", () => {
  const calls = [
    () => mergeFile("1\n", "2\n", "3\n"),
    () => mergeFile(...VERSIONS, { style: "diff" }),
    () => mergeFile(...VERSIONS, { favor: "mine" }),
    () => mergeFile(...VERSIONS, { level: "minimal" }),
    () => mergeFile(...VERSIONS, { labels: { mine: "a" } }),
    () => diffLines(VERSIONS[0], VERSIONS[1], { ignoreSpace: true }),
  ];
  for (const call of calls) assertEquals(assertThrows(call, GitError).code, "usage");
});
