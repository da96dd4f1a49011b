import { assert, assertEquals, assertGreater } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { bytesWhere, POSIX_CLASSES } from "../tests/_test_classes.ts";
import { matchesGlob } from "./glob.ts";

Deno.test("`matchesGlob()` knows stars, double stars, classes and escapes", () => {
  for (
    const [pattern, text, plain, pathname] of [
      ["*.ts", "a.ts", true, true],
      ["*.ts", "a/b.ts", true, false],
      ["**/b.ts", "b.ts", false, true],
      ["**/b.ts", "a/c/b.ts", true, true],
      ["a/**", "a/b/c", true, true],
      ["a/**/b", "a/b", false, true],
      ["a/**/b", "a/x/y/b", true, true],
      ["a**b", "a/b", true, false],
      ["a?b", "a/b", true, false],
      ["[!a-c]x", "dx", true, true],
      ["[[:digit:]]", "7", true, true],
      ["[]-]", "-", true, true],
      ["[a", "[a", false, false],
      ["\\*", "*", true, true],
      ["*\\", "a\\", false, false],
      ["", "", true, true],
      ["*", "", true, true],
    ] as const
  ) {
    assertEquals(matchesGlob(pattern, text), plain, `${pattern} ${text}`);
    assertEquals(
      matchesGlob(pattern, text, { pathname: true }),
      pathname,
      `${pattern} ${text} path`,
    );
  }
  assert(matchesGlob("A*", "abc", { fold: true }));
  assert(matchesGlob("*.TS", "a.ts", { fold: true }));
});

Deno.test("`matchesGlob()` knows the members of each class", () => {
  for (const [name, members] of Object.entries(POSIX_CLASSES)) {
    const matched = bytesWhere((character) => matchesGlob(`[[:${name}:]]`, character));
    assertEquals(matched, bytesWhere((character) => members.test(character)), name);
  }
});

Deno.test("`matchesGlob()` reads escapes, ranges and broken classes in brackets", () => {
  const cases: [pattern: string, fold: boolean, members: string][] = [
    ["[\\]a]", false, "]a"],
    ["[X-\\]]", false, "XYZ[\\]"],
    ["[a-c-e]", false, "-abce"],
    ["[[:a]", false, ":[a"],
    ["[[:]", false, ":["],
    ["[[:nope:]]", false, ""],
    ["[\\", false, ""],
    ["[a-\\", false, ""],
    ["[B-C]", true, "BCbc"],
    ["[b-c]", true, "BCbc"],
    ["[Z-^]", true, "Z[\\]^z"],
    ["[[:upper:]]", true, bytesWhere((character) => /[A-Za-z]/.test(character))],
    ["[[:digit:]]", true, "0123456789"],
  ];
  for (const [pattern, fold, members] of cases) {
    const matched = bytesWhere((character) => matchesGlob(pattern, character, { fold }));
    assertEquals(matched, members, pattern);
  }
});

/** Matches by trying everything: slow, and plainly right. */
function slowly(pattern: string, text: string, p = 0, t = 0): boolean {
  if (p === pattern.length) return t === text.length;
  if (pattern[p] === "*") {
    let after = p;
    while (pattern[after] === "*") after++;
    const slashes = after - p > 1 && (p === 0 || pattern[p - 1] === "/") &&
      (after === pattern.length || pattern[after] === "/");
    if (slashes && pattern[after] === "/" && slowly(pattern, text, after + 1, t)) return true;
    for (let to = t; to <= text.length; to++) {
      if (slowly(pattern, text, after, to)) return true;
      if (text[to] === "/" && !slashes) return false;
    }
    return false;
  }
  if (t === text.length || (pattern[p] === "?" ? text[t] === "/" : pattern[p] !== text[t])) {
    return false;
  }
  return slowly(pattern, text, p + 1, t + 1);
}

Deno.test("`matchesGlob()` agrees with trying everything (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const word = (letters: string, length: number): string =>
      Array.from({ length: random(length) }, () => letters[random(letters.length)]).join("");

    let matches = 0;
    for (let i = 0; i < 30_000; i++) {
      const pattern = word("ab/*?**", 10), text = word("aab/", 9);
      const expected = slowly(pattern, text);
      if (expected) matches++;
      assertEquals(
        matchesGlob(pattern, text, { pathname: true }),
        expected,
        `${pattern} on ${text}, number ${i}`,
      );
    }
    assertGreater(matches, 1_000);
  }
});

Deno.test("`matchesGlob()` takes no exponential time, no deep stack and no more than 1024 runs of stars", () => {
  const text = "a".repeat(3000);
  assertEquals(matchesGlob(`${"*a".repeat(500)}b`, text), false);
  assertEquals(matchesGlob(`${"**/".repeat(500)}b`, "a/".repeat(1500), { pathname: true }), false);
  assertEquals(matchesGlob("*?".repeat(1024), text), true);
  assertEquals(matchesGlob("*?".repeat(100_000), "a".repeat(200_000)), false);
});
