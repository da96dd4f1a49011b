// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { encodeText, fromHex } from "../_bytes.ts";
import { buildFilter, FilterKey, FilterTable, formatFilterChunks } from "./changed_paths.ts";

const CHANGED = ["a", "Café.md", "田中", "田中/é"];
const UNCHANGED = ["b", "Cafe.md", "田", "田中/e"];
/** The filters that Git 2.56 writes on x86 for a commit of the paths in `CHANGED`. */
const GITS = { 1: fromHex("c75f857d01"), 2: fromHex("d6751319f5") };

function matches(filter, version) {
  const [[, index], [, data]] = formatFilterChunks([filter], version);
  const table = FilterTable.parse(index, data, 1);
  const isMatch = (path) => table.mayContain(0, new FilterKey(encodeText(path)));
  return [...CHANGED, ...UNCHANGED].filter(isMatch);
}

Deno.test("`FilterTable` reads Git's filters of both versions", () => {
  assertEquals(matches(GITS[1], 1), CHANGED);
  assertEquals(matches(GITS[2], 2), CHANGED);
});

Deno.test("filters of version 1 work between platforms with signed and unsigned `char`", () => {
  // With an unsigned `char`, version 1 hashes as version 2 does.
  assertEquals(matches(GITS[2], 1), CHANGED);

  const ours = buildFilter(new Set(CHANGED.map(encodeText)), 1);
  assertEquals(matches(ours, 2).slice(0, CHANGED.length), CHANGED);
});
