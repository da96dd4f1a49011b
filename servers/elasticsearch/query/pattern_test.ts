// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { SearchError } from "../errors.ts";
import { compilePattern } from "./pattern.ts";

Deno.test("compilePattern() matches whole terms in Lucene's syntax", () => {
  for (
    const [kind, pattern, prefix, matches, others] of [
      ["wildcard", "a?c*", "a", "abc a😀cd", "ac xabc"],
      ["wildcard", "a\\*", "a*", "a*", "ab"],
      ["regexp", "ab+c?", "a", "ab abbc", "a abcc"],
      ["regexp", "ab|cd", "", "ab cd", "abd"],
      ["regexp", '[^a-c\\d]{2,3}"+."', "", "xy+. xyz+.", "x+. a1+. xy+x"],
      ["regexp", "^a$", "^a$", "^a$", "a"],
      ["regexp", "v<7-123>", "v", "v7 v007 v99 v123", "v6 v124 v"],
      ["regexp", "<08-21>", "", "08 19 21", "8 22 008"],
      ["regexp", "@&~(ab.+)|#", "", "ab x", "abc"],
    ]
  ) {
    const compiled = compilePattern(kind, pattern, false), all = `${matches} ${others}`.split(" ");
    assertEquals([compiled.prefix, all.filter(compiled.test).join(" ")], [prefix, matches]);
  }
  const { prefix, test } = compilePattern("wildcard", "1a*", true);
  assertEquals([prefix, test("1Ab"), test("1b")], ["1", true, false]);
});

Deno.test("compilePattern() refuses malformed and huge expressions, and never backtracks", () => {
  const huge = ["(a{999}){999}", "(".repeat(999), "a" + "*".repeat(99_999), "(){99999999999}"];
  for (const pattern of ["(a", "a)", "[a", "[z-a]", "a{2,1}", "a{", "a|", "a~b", "<a>", ...huge]) {
    assertThrows(() => compilePattern("regexp", pattern, false), SearchError, "Cannot use");
  }
  const stacked = (count: number) => compilePattern("regexp", "a" + "*".repeat(count), false);
  assertEquals(stacked(101).test("aa"), true);
  assertThrows(() => stacked(102), SearchError, "nested too deeply");
  assertEquals(compilePattern("regexp", "(a+)+b", false).test("a".repeat(30_000)), false);
});
