import { assertEquals, assertThrows } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { fromByteString } from "../_bytes.ts";
import { breakRewrites, rejoinHalves } from "./break_rewrites.ts";
import { formatCombined } from "./combined_diff.ts";
import {
  type DiffFormatOptions,
  diffStats,
  formatHunks,
  formatPatch,
  formatStat,
} from "./diff_format.ts";
import { reencode } from "../text/encoding.ts";
import { GitError } from "../errors.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import type { DiffColors } from "./patch_painter.ts";
import { PosixRegex } from "../posix_regex.ts";
import { expandFormat } from "../history/pretty.ts";
import { type DiffPair, diffTrees, makePair } from "./tree_diff.ts";
import { headingFinder, languageHeadings, languageWords } from "./userdiff.ts";
import { diffWords } from "./word_diff.ts";

const OPTIONS: DiffFormatOptions = { abbrev: (id) => id.slice(0, 7), quote: (path) => path };
const COLORS: DiffColors = {
  meta: "<m>",
  frag: "<f>",
  func: "<h>",
  old: "<o>",
  new: "<n>",
  context: "",
  whitespace: "<w>",
  reset: "</>",
  oldMoved: ["<om>", "<oa>", "<od>", "<oad>"],
  newMoved: ["<nm>", "<na>", "<nd>", "<nad>"],
};

function pairOf(store: MemoryObjectStore, before: string, after: string, path = "f"): DiffPair {
  const file = (text: string) => ({
    path,
    mode: 0o100644,
    id: store.write("blob", fromByteString(text)),
    idKnown: true,
  });
  return makePair(file(before), file(after));
}

function bodyOf(text: string): string {
  return text.slice(text.indexOf("@@") - (text.includes("<f>@@") ? 3 : 0));
}

Deno.test("`formatHunks()` cuts headings at bytes that are no UTF-8", () => {
  const text = (name: string): Uint8Array => fromByteString(`${name}\n${"1\n".repeat(9)}`);
  const after = (name: string): Uint8Array => fromByteString(`${name}\n${"1\n".repeat(8)}2\n`);
  assertEquals(
    formatHunks(text("abc \xa9 d"), after("abc \xa9 d")).split("\n")[0],
    "@@ -7,4 +7,4 @@ abc ",
  );
  const long = `a${"\xc3\xa9".repeat(40)}`;
  assertEquals(
    formatHunks(text(long), after(long)).split("\n")[0],
    `@@ -7,4 +7,4 @@ a${"\xc3\xa9".repeat(39)}`,
  );
});

Deno.test("`formatPatch()` marks words in the three styles", () => {
  const store = new MemoryObjectStore();
  const pair = pairOf(store, "one two\nthree\n", "one 2\nthree four\n");
  const show = (options: Partial<DiffFormatOptions>): string =>
    bodyOf(formatPatch(store, pair, { ...OPTIONS, ...options }));
  assertEquals(
    show({ wordDiff: "plain" }),
    "@@ -1,2 +1,2 @@\none [-two-]{+2+}\nthree {+four+}\n",
  );
  assertEquals(
    show({ wordDiff: "porcelain" }),
    "@@ -1,2 +1,2 @@\n one \n-two\n+2\n~\n three \n+four\n~\n",
  );
  assertEquals(
    show({ wordDiff: "color", colors: COLORS }),
    "<f>@@ -1,2 +1,2 @@</>\none <o>two</><n>2</>\nthree <n>four</>\n",
  );
  assertEquals(
    show({ wordDiff: "plain", wordRegex: "[a-z]+|[0-9]" }),
    "@@ -1,2 +1,2 @@\none [-two-]{+2+}\nthree {+four+}\n",
  );
});

Deno.test("`diffWords()` takes the words of a language for what they are", () => {
  const runs = (...args: Parameters<typeof diffWords>) =>
    diffWords(...args).map(({ kind, text }) => `${kind}:${text}`);
  assertEquals(runs("a+=b", "a-=b", undefined), ["old:a+=b", "new:a-=b"]);

  const cpp = new PosixRegex(languageWords("cpp")!, { extended: true });
  const parts = runs("a+=1.5e-3;", "a<<=1.5e-4;", cpp);
  assertEquals(parts, ["context:a", "old:+=1.5e-3", "new:<<=1.5e-4", "context:;"]);
  assertEquals(languageWords("toString"), undefined);
});

Deno.test("`languageHeadings()` finds sections; `headingFinder()` excludes and takes groups", () => {
  const of = (language: string, line: string): string | undefined =>
    languageHeadings(language)!(`${line}\n`);
  assertEquals(of("cpp", "int main(void)  "), "int main(void)");
  assertEquals(of("cpp", "label:"), undefined);
  assertEquals(of("python", "    async def f(x):"), "async def f(x):");
  assertEquals(of("rust", "  pub(crate) fn f<T>() {"), "pub(crate) fn f<T>() {");
  assertEquals(of("markdown", "## A title"), "## A title");
  assertEquals(of("fortran", "      subroutine A(x)"), "subroutine A(x)");
  assertEquals(of("tex", "\\section{One}"), "\\section{One}");
  assertEquals(languageHeadings("none"), undefined);
  const find = headingFinder("!^no\n^([a-z]+):", { extended: true });
  assertEquals(find("no:"), undefined);
  assertEquals(find("yes: it is"), "yes");
  assertThrows(() => headingFinder("(", { extended: true }), GitError);
});

Deno.test("`formatPatch()` shows blocks that moved, and whitespace errors of new lines", () => {
  const store = new MemoryObjectStore();
  const block = "this line has many letters\nand so has this one\n";
  const keep = "1\n2\n3\n4\n5\n6\n7\n8\n9\n";
  const pair = pairOf(store, block + keep, `${keep}${block}end  \n`);
  const text = formatPatch(store, pair, {
    ...OPTIONS,
    colors: COLORS,
    moved: { mode: "zebra", whitespace: {}, indentation: false },
    whitespace: () => ({
      blankAtEol: true,
      blankAtEof: true,
      spaceBeforeTab: true,
      indentWithNonTab: false,
      tabInIndent: false,
      crAtEol: false,
      tabWidth: 8,
    }),
  });
  const lines = text.split("\n");
  assertEquals(lines.filter((line) => line.startsWith("<om>")), [
    "<om>-this line has many letters</>",
    "<om>-and so has this one</>",
  ]);
  assertEquals(lines.filter((line) => line.startsWith("<nm>")), [
    "<nm>+</><nm>this line has many letters</>",
    "<nm>+</><nm>and so has this one</>",
  ]);
  assertEquals(lines.at(-2), "<n>+</><n>end</><w>  </>");
});

Deno.test("`formatCombined()` shows what differs from every parent", () => {
  const store = new MemoryObjectStore();
  const id = (text: string): string => store.write("blob", fromByteString(text));
  const parent = (text: string) => ({ mode: 0o100644, id: id(text), path: "f" });
  const result = (text: string) => ({ path: "f", mode: 0o100644, id: id(text), idKnown: true });
  const parents = [parent("a\nb\nc\n"), parent("a\nB\nc\n")];
  const text = formatCombined(store, "f", parents, result("a\nboth\nc\n"), true, OPTIONS);
  assertEquals(
    text.slice(text.indexOf("--- a/f")),
    "--- a/f\n+++ b/f\n@@@ -1,3 -1,3 +1,3 @@@\n  a\n- b\n -B\n++both\n  c\n",
  );
  // The result of one side is not shown densely.
  assertEquals(formatCombined(store, "f", parents, result("a\nB\nc\n"), true, OPTIONS), "");
});

Deno.test("`formatCombined()` has each parent and the result in its columns (seeded)", () => {
  for (const seed of drawSeeds(200)) {
    const store = new MemoryObjectStore();
    const random = randomIntegers(seed);
    const texts = [0, 1, 2, 3].map((version) =>
      `${version}\n${Array.from({ length: random(12) }, () => `${"abcd"[random(4)]}\n`).join("")}`
    );
    const files = texts.map((text) => pairOf(store, "", text).new);
    const diff = formatCombined(store, "f", files.slice(0, 3), files[3]!, false, {
      ...OPTIONS,
      context: 99,
    });

    const rows = diff.slice(diff.indexOf("@@@@\n") + 5).match(/.*\n/g)!;
    const shown = texts.map((_, column) =>
      rows.filter((row) => row.includes("-") ? row[column] === "-" : row[column] !== "+")
        .map((row) => row.slice(3)).join("")
    );
    assertEquals(shown, texts, `seed ${seed}`);
  }
});

Deno.test("`formatStat()` cuts long names at a directory, and keeps within its width", () => {
  const store = new MemoryObjectStore();
  const pairs = [
    pairOf(store, "", "x\n".repeat(100), "a/very/long/path/to/some/file.txt"),
    pairOf(store, "a\n", "b\n", "short"),
  ];
  assertEquals(
    formatStat(diffStats(store, pairs, OPTIONS), { ...OPTIONS, statWidth: 40 }).split("\n"),
    [
      " .../to/some/file.txt  | 100 ++++++++++",
      " short                 |   2 +-",
      " 2 files changed, 101 insertions(+), 1 deletion(-)",
      "",
    ],
  );
});

Deno.test("`languageHeadings()` tells a heading from a statement in each language", () => {
  const samples = {
    ada: ["overriding procedure Run (X : T) is", "Run (X);"],
    bash: ["build() {", "build $(date)"],
    bibtex: ["@book{knuth,", "author = {Knuth},"],
    csharp: ["public async Task<int> Run(int x)", "return Run(x)"],
    css: [".menu > a:hover {", "color: red;"],
    dts: ["uart0: serial@1000 {", "reg = <1>;"],
    elixir: ["defp run(x) do", "default(x)"],
    fortran: ["REAL FUNCTION AREA(R)", "END FUNCTION AREA"],
    fountain: ["INT. KITCHEN - DAY", "Into the room."],
    golang: ["func (s *Server) Run() {", "function()"],
    html: ['<h2 id="a">A</h2>', "<hr>"],
    java: ["static <T> List<T> of(T x) {", "else if (x) {"],
    kotlin: ["override suspend fun run() {", "val funny = 1"],
    matlab: ["function y = f(x)", "y = f(x);"],
    objc: ["- (void)run:(int)x {", "[self run:1];"],
    pascal: ["class function T.Make: T;", "Make;"],
    perl: ["sub run {", "substr($x);"],
    php: ["public static function run()", "run();"],
    ruby: ["def run(x)", "defined?(x)"],
    scheme: ["(define (run x)", "(run x)"],
  };
  for (const [language, [heading, statement]] of Object.entries(samples)) {
    const find = languageHeadings(language)!;
    assertEquals([find(`${heading}\n`), find(`  ${statement}\n`)], [heading, undefined], language);

    const words = new PosixRegex(languageWords(language)!, { extended: true });
    assertEquals(words.exec(" gr\xc3\xbcn)"), { start: 1, end: 6 }, language);
  }
});

Deno.test("`breakRewrites()` takes rewritten files apart and `rejoinHalves()` together again", () => {
  const store = new MemoryObjectStore();
  const text = (word: string): string =>
    Array.from({ length: 40 }, (_, i) => `${word} line number ${i}\n`).join("");
  const pair = pairOf(store, text("old"), text("altogether new"));
  const broken = breakRewrites(store, [pair]);
  assertEquals(broken.map((one) => [one.status, one.broken]), [["D", true], ["A", true]]);
  assertEquals(rejoinHalves(broken).map((one) => [one.status, one.score]), [["M", 60000]]);
  const same = pairOf(store, text("old"), `${text("old")}one more\n`);
  assertEquals(breakRewrites(store, [same]), [same]);
});

Deno.test("`diffTrees()` skips what is the same to the byte and reads old modes", () => {
  const store = new MemoryObjectStore();
  const blob = store.write("blob", fromByteString("x\n"));
  const raw = blob.replace(/../g, (hex) => String.fromCharCode(parseInt(hex, 16)));
  const tree = (entries: [string, string][]): string =>
    store.write(
      "tree",
      fromByteString(entries.map(([mode, name]) => `${mode} ${name}\0${raw}`).join("")),
    );
  const a = tree([["100644", "a"], ["100664", "b"], ["100644", "c"]]);
  const b = tree([["100644", "a"], ["100644", "b"], ["100755", "c"], ["100644", "d"]]);
  assertEquals(diffTrees(store, a, b).map((pair) => [pair.status, pair.new.path]), [
    ["M", "c"],
    ["A", "d"],
  ]);
  const cut = store.write("tree", fromByteString("100644 a\0short"));
  assertThrows(() => diffTrees(store, a, cut), GitError, "ends in the middle of an entry");
});

Deno.test("`expandFormat()` pads, cuts and wraps", () => {
  const commit = {
    tree: "0".repeat(40),
    parents: [],
    author: "A <a@x> 0 +0000",
    committer: "C <c@x> 0 +0000",
    extra: [],
    message: "one two three four\n\nbody\n",
  };
  const show = (format: string): string =>
    expandFormat(format, "1".repeat(40), commit, {
      style: "format",
      abbrev: (id) => id.slice(0, 7),
    });
  assertEquals(show("%<(6)%an|%>(6)%an|%><(5)%an|"), "A     |     A|  A  |");
  assertEquals(
    show("%<(10,trunc)%s|%<(10,ltrunc)%s|%<(10,mtrunc)%s"),
    "one two ..|..ree four|one ..four",
  );
  assertEquals(show("ab%<|(6)%an|"), "abA   |");
  assertEquals(show("%w(9,1,2)%s"), " one two\n  three\n  four");
  assertEquals(show("%+an%-b%x41%%%q"), "\nAbody\nA%%q");
});

Deno.test("`reencode()` goes between encodings, or says that it cannot", () => {
  assertEquals(reencode("\xe9", "ISO-8859-1", "UTF-8"), "\xc3\xa9");
  assertEquals(reencode("\xc3\xa9", "utf8", "latin1"), "\xe9");
  assertEquals(reencode("\xc3\xa9", "utf-8", "ascii"), undefined);
  assertEquals(reencode("\xff", "utf-8", "latin1"), undefined);
  assertEquals(reencode("\xe3\x81\x82", "UTF-8", "Shift_JIS"), "\x82\xa0");
  assertEquals(reencode("a", "no-such-thing", "UTF-8"), undefined);
});
