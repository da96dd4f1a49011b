import { assertEquals, assertGreater, assertThrows } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Re2, Re2Error } from "./mod.ts";

Deno.test("`Re2` reads flags, escapes and classes as RE2 does", () => {
  const cases: [pattern: string, text: string, found: string | undefined][] = [
    ["(?i)straße", "STRAẞE", "STRAẞE"],
    ["(?i)k", "\u212a", "\u212a"],
    ["(?i)[^k]", "K\u212a-", "-"],
    ["(?i)\\W", "\u017f-", "-"],
    ["(?i)\\P{Lu}", "aA1", "1"],
    ["a(?i)b|c", "AB C", "C"],
    ["(a(?i)b)c", "aBC aBc", "aBc"],
    ["(?i:a(?-i)b)", "AB Ab", "Ab"],
    ["(?s)a.b", "a\nb", "a\nb"],
    ["a.b", "a\nb a\rb", "a\rb"],
    ["(?m)^b$", "a\nb\n", "b"],
    ["a$", "a\n", undefined],
    ["(?m)\\Ab|a\\z", "a\nb", undefined],
    ["(?U)a+", "aaa", "a"],
    ["(?U)a+?", "aaa", "aaa"],
    ["\\Qa.*\\E+", "ab a.**", "a.**"],
    ["\\Q(", "(", "("],
    ["a{,2}{x}", "a{,2}{x}", "a{,2}{x}"],
    ["[]a-]+", "b]-a", "]-a"],
    ["[^]a]", "]ab", "b"],
    ["[[:^alpha:][:upper:]]+", "aB1b", "B1"],
    ["[[:punct:]]+", "a!/:@[`{~b", "!/:@[`{~"],
    ["[\\d\\p{Greek}]+", "aα1b", "α1"],
    ["\\s", "\v\u00a0", undefined],
    ["\\x{1F642}.", "🙂🙃", "🙂🙃"],
    ["[🙂-🙃]+\\b", "x🙂🙃y", "🙂🙃"],
    ["\\a\\_\\0", "\x07_\0", "\x07_\0"],
  ];
  for (const [pattern, text, found] of cases) {
    assertEquals(new Re2(pattern).exec(text)?.captures[0], found, pattern);
  }
  const options = { ignoreCase: true, multiline: true, dotAll: true, longest: true };
  assertEquals(new Re2("^b|^b.c", options).exec("a\nB\nC")?.captures, ["B\nC"]);
});

Deno.test("`Re2` refuses invalid patterns with their offset", () => {
  const cases: [pattern: string, offset: number, reason: string][] = [
    ["a(b", 1, "missing closing )"],
    ["a)", 1, "unexpected )"],
    ["a[b", 1, "missing closing ]"],
    ["[a-", 0, "missing closing ]"],
    ["[b-a]", 1, "class range"],
    ["[a-\\d]", 3, "invalid escape"],
    ["[[:nope:]]", 1, "unknown character class"],
    ["|*", 1, "missing argument"],
    ["a**", 2, "nested repetition"],
    ["a{1001}", 1, "repeat count"],
    ["a{2,1}", 1, "repeat count"],
    ["(a)\\1", 3, "back-references"],
    ["a(?<!b)", 1, "lookaround"],
    ["(?x)", 0, "group flags"],
    ["(?i-)", 0, "group flags"],
    ["(?P<a-b>c)", 4, "group name"],
    ["(?P<a>b)(?<a>c)", 8, "duplicate"],
    ["\\p{Nope}", 0, "Unicode class"],
    ["\\p", 0, "Unicode class"],
    ["\\x{110000}", 0, "U+10FFFF"],
    ["\\C", 0, "invalid escape"],
    ["a\\", 1, "trailing backslash"],
  ];
  for (const [pattern, offset, reason] of cases) {
    const error = assertThrows(() => new Re2(pattern), Re2Error, reason, pattern);
    assertEquals([error.code, error.offset], ["syntax", offset], pattern);
  }
  const empty = `(?:a${"(?:)".repeat(10_000)}){1000}`;
  for (const pattern of ["(".repeat(100_000), "(a{1000}){1000}", empty]) {
    assertEquals(assertThrows(() => new Re2(pattern), Re2Error).code, "too_large");
  }
  assertEquals(new Re2("(a|b".repeat(500) + ")*".repeat(500)).exec("ba")?.end, 2);
});

Deno.test("`Re2` checks its arguments", () => {
  assertThrows(() => new Re2(/a/ as never), TypeError, "pattern must be a string");
  assertThrows(() => new Re2("a", { ignorecase: true } as never), TypeError, "ignoreCase");
  assertThrows(() => new Re2("a").test(new Uint8Array(1) as never), TypeError, "must be a string");
  assertThrows(() => new Re2("a").exec("a", -1), TypeError, "from");
});

Deno.test("`Re2.exec()` reports groups by number and name, and starts at an offset", () => {
  const pair = new Re2("(?P<key>\\w+)=(?:(\\d+)|(?<__proto__>\\w+))");
  const match = pair.exec("a=1 bc=de", 3)!;
  assertEquals([pair.groupCount, ...pair.groupNames], [3, ["key", 1], ["__proto__", 3]]);
  assertEquals([match.start, match.end, match.captures], [4, 9, ["bc=de", "bc", undefined, "de"]]);
  assertEquals(match.spans, [[4, 9], [4, 6], undefined, [7, 9]]);
  assertEquals(Object.entries(match.groups), [["key", "bc"], ["__proto__", "de"]]);
  assertEquals(new Re2("^a|\\bb").exec("aab", 1), undefined);
  assertEquals(new Re2(".").exec("🙂a", 1)?.captures, ["a"]);
  assertEquals(new Re2("").exec("a", 2), undefined);
  assertEquals(new Re2("(a|ab)(c?)").execWhole("abc")?.captures, ["abc", "ab", "c"]);
});

Deno.test("`Re2.matchAll()` and `replaceAll()` treat empty matches and templates as Go does", () => {
  const spans = (pattern: string, text: string) =>
    Array.from(new Re2(pattern).matchAll(text), ({ start, end }) => `${start}-${end}`);
  assertEquals(spans("a*", "baab"), ["0-0", "1-3", "4-4"]);
  assertEquals(spans("", "🙂a"), ["0-0", "2-2", "3-3"]);
  const word = new Re2("(?P<first>\\w)(\\w*)");
  assertEquals(word.replaceAll("ab cd", "$2$first|${1}x|$1x|$9|$$|$"), "ba|ax|||$|$ dc|cx|||$|$");
  assertEquals(word.replaceAll("ab cd", ({ start }) => `$${start}`), "$0 $3");
  const special = "\\.+*?()|[]{}^$-a";
  assertEquals(new Re2(Re2.escape(special)).testWhole(special), true);
});

Deno.test("`Re2` finishes where backtracking or a search from each start would not", () => {
  const text = "a".repeat(200_000);
  for (const longest of [false, true]) {
    assertEquals(new Re2("(a*)*[bc]", { longest }).test(text), false);
    assertEquals(new Re2("a*b|c", { longest }).exec(`${text}c`)?.start, text.length);
    assertEquals(new Re2("(a|aa)+$", { longest }).exec(text)?.spans[1], [199_999, 200_000]);
  }
});

Deno.test("`Re2` stays correct when an expression has more states than its cache holds", () => {
  const below = randomIntegers(1);
  const text = Array.from({ length: 120_000 }, () => "aя"[below(2)]).join("");
  const expression = new Re2("a[aя]{16}[cd]");
  assertEquals(expression.test(`${text}${"я".repeat(17)}c`), false);
  assertEquals(expression.exec(`${text}a${"я".repeat(16)}c`)?.start, text.length);
});

Deno.test("`Re2` agrees with JavaScript on random patterns (seeded)", () => {
  const atoms = ["a", "b", "🙂", ".", "[^a]", "\\w", "(?:a\\b)", "(?:^b)", "(?:b$)"];
  let matches = 0;
  for (const seed of drawSeeds(2_000)) {
    const below = randomIntegers(seed);
    const pick = (choices: string[]) => choices[below(choices.length)]!;
    // The two differ by design on repeated groups and on loops over what can be empty.
    const branch = (depth: number): string =>
      depth === 0
        ? pick(atoms) + pick(["", "", "*", "+", "?", "*?", "+?", "??", "{1,2}", "{2,}"])
        : pick([branch(depth - 1) + branch(depth - 1), `(${branch(depth - 1)}|${branch(0)})`]);
    const pattern = branch(3);
    const text = Array.from({ length: below(12) }, () => pick(["a", "b", "🙂", " ", "\n"])).join(
      "",
    );
    const expected = new RegExp(pattern, "dmu").exec(text)?.indices;
    assertEquals(
      new Re2(pattern, { multiline: true }).exec(text)?.spans,
      expected && [...expected],
      `seed ${seed}: ${pattern}`,
    );
    if (expected) matches++;
  }
  if (IS_SHORT_FORM) assertGreater(matches, 500);
});

Deno.test("`Re2` throws only `Re2Error` for random text as a pattern (seeded)", () => {
  const pieces = [..."()[]{}\\^$|*+?-:<>,.Pp1xQEia🙂\ud800", "(?", "[:", ":]", "\\p{", "\\x{"];
  let accepted = 0;
  for (const seed of drawSeeds(5_000)) {
    const below = randomIntegers(seed);
    const pattern = Array.from({ length: 1 + below(7) }, () => pieces[below(pieces.length)]).join(
      "",
    );
    try {
      const expression = new Re2(pattern);
      assertEquals(expression.test("a1🙂-"), expression.exec("a1🙂-") !== undefined);
      accepted++;
    } catch (error) {
      assertEquals(error instanceof Re2Error, true, `seed ${seed}: ${pattern}: ${error}`);
    }
  }
  if (IS_SHORT_FORM) assertGreater(accepted, 500);
});
