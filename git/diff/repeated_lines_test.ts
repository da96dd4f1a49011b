// Slow: it merges files of thousands of lines.
/** Diffs and merges of files with few distinct lines, in which a line is hard to find again. */
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { fromByteString, toByteString } from "../_bytes.ts";
import { ourGitHere } from "../tests/_test_support.ts";
import { dataMerge } from "./_test_data_merges.ts";
import { diffLines } from "./line_diff.ts";
import { mergeFile, type MergeFileOptions } from "./merge_file.ts";

const ALGORITHMS = ["myers", "patience", "histogram"] as const;

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join("");
}

/** Returns the merged text, or `undefined` for a conflict. */
function merged(texts: readonly string[], options: MergeFileOptions = {}): string | undefined {
  const [base, ours, theirs] = texts.map(fromByteString);
  const { data, conflicts } = mergeFile(base!, ours!, theirs!, options);
  return conflicts > 0 ? undefined : toByteString(data);
}

/** Asserts the result of a merge, with each algorithm and from both sides. */
function assertMerge([base, ours, theirs]: string[][], expected: string[] | undefined, note = "") {
  for (const algorithm of ALGORITHMS) {
    for (const sides of [[ours!, theirs!], [theirs!, ours!]]) {
      const result = merged([base!, ...sides].map(textOf), { algorithm });
      assert(result === (expected && textOf(expected)), `${algorithm} ${note}`);
    }
  }
}

function randomLines(seed: number, count: number, distinct: number): string[] {
  const random = randomIntegers(seed);
  return Array.from({ length: count }, () => String(random(distinct)));
}

/** Cuts a block out, and changes both ends, so that no equal ends give the block away. */
function withoutBlock(lines: readonly string[], start: number, count: number): string[] {
  return ["top", ...lines.toSpliced(start, count).slice(1, -1), "end"];
}

function switches(): { base: string[]; cut: string[]; edited: string[]; both: string[] } {
  let state = 1;
  const base = Array.from(
    { length: 4000 },
    (): string => (state = state * 75 % 65537) % 3 ? "off" : "on",
  );
  const edited = base.with(2999, "EDIT");
  return {
    base,
    cut: withoutBlock(base, 100, 1500),
    edited,
    both: withoutBlock(edited, 100, 1500),
  };
}

Deno.test("`mergeFile()` finds a line again behind a removed block of any size", () => {
  const { base } = switches();
  for (const count of [30, 300, 1500]) {
    for (const at of [110 + count, 2999]) {
      const edited = base.with(at, "EDIT");
      const versions = [base, withoutBlock(base, 100, count), edited];
      assertMerge(versions, withoutBlock(edited, 100, count), `${count} lines, edit at ${at}`);
    }
  }
});

Deno.test("`mergeFile()` changes the right one of 1,200 similar records (seeded)", () => {
  const linesOf = (records: string[]) => records.flatMap((record) => record.split("\n"));
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const base = Array.from(
      { length: 1200 },
      () => `{\n"role": ${random(3)},\n"active": ${random(2)},\n"level": ${random(3)}\n},`,
    );
    const [start, at] = [1 + random(300), 610 + random(580)];
    const edited = base.with(at, base[at]!.replace(/"level": \d/, '"level": 9'));

    const versions = [base, withoutBlock(base, start, 300), edited].map(linesOf);
    assertMerge(versions, linesOf(withoutBlock(edited, start, 300)), `seed ${seed}`);
  }
});

Deno.test("`mergeFile()` is not misled by a unique line that moved, or by equal lines", () => {
  const lines = randomLines(1, 600, 3);
  const edited = lines.with(300, "EDIT");
  assertMerge([["U", ...lines], [...lines, "U"], ["U", ...edited]], [...edited, "U"]);

  const zeros = Array<string>(300).fill("0");
  const marked = zeros.with(100, "1").with(200, "1");
  assertMerge([zeros, marked, zeros.with(150, "2")], marked.with(150, "2"));
});

Deno.test("`mergeFile()` conflicts where equally good diffs give different results", () => {
  // Either the edited line is gone, or one before it, or one behind it.
  const versions = ["a x x x x b", "a x x x b", "a x EDIT x x b"];
  assertMerge(versions.map((text) => text.split(" ")), undefined);

  // The edit is to the record that is gone, and must not land in the next.
  const records = ["[ { x on 1 } { x on 2 } ]", "[ { x on 2 } ]", "[ { y on 1 } { x on 2 } ]"];
  assertMerge(records.map((text) => text.split(" ")), undefined);
});

Deno.test("`mergeFile()` conflicts on an edit inside a block that was removed or replaced (seeded)", () => {
  for (const seed of drawSeeds(3)) {
    const base = randomLines(seed, 1500, 2 + seed % 3);
    const edited = base.with(150 + randomIntegers(seed)(400), "EDIT");
    assertMerge([base, withoutBlock(base, 100, 500), edited], undefined, `seed ${seed}`);

    const replaced = base.toSpliced(100, 500, ...randomLines(-seed, 300, 2 + seed % 3));
    assertMerge([base, replaced, edited], undefined, `seed ${seed}, replaced`);
  }
});

Deno.test("`mergeFile()` conflicts if a side is too large and too different to search", () => {
  const base = randomLines(1, 10_000, 2);
  const versions = [base, randomLines(2, 20_000, 2), base.with(5000, "EDIT")];
  assertEquals(merged(versions.map(textOf)), undefined);
});

Deno.test("`mergeFile()` gives generated merges their intended result or a conflict (seeded)", () => {
  let count = 0;
  let conflicts = 0;
  for (const seed of drawSeeds(21)) {
    const { base, ours, theirs, intended } = dataMerge(seed);
    const result = merged([base, ours, theirs]);
    if (result === undefined) conflicts++;
    else assert(result === intended, `seed ${seed}`);
    count++;
  }
  if (IS_SHORT_FORM || count >= 200) assert(conflicts < count / 5, `${conflicts} conflicts`);
});

Deno.test("`diffLines()` shows a large block that was cut from repeated lines as one change", () => {
  for (const distinct of [2, 10, 1000]) {
    const before = randomLines(1, 20_000, distinct);
    const [a, b] = [before, withoutBlock(before, 5000, 2000)].map(textOf).map(fromByteString);
    for (const algorithm of ALGORITHMS) {
      const sizes = diffLines(a!, b!, { algorithm }).map((c) => [c.oldCount, c.newCount]);
      assertEquals(sizes, [[1, 1], [2000, 0], [1, 1]], `${distinct} values, ${algorithm}`);
    }
  }
});

/** Makes the branches `cut` and `edited` of one base, and checks `cut` out. */
async function forkSwitches(path: string): Promise<(line: string) => Promise<string>> {
  const git = async (line: string) => {
    const { code, out, err } = await ourGitHere(path, ...line.split(" "));
    assertEquals(code, 0, `${line}: ${err}`);
    return out;
  };

  const versions = switches();
  await git("init -qb base");
  for (const name of ["base", "edited", "cut"] as const) {
    if (name !== "base") await git(`checkout -qb ${name} base`);
    Deno.writeTextFileSync(`${path}/f`, textOf(versions[name]));
    Deno.writeTextFileSync(`${path}/${name}.txt`, textOf(versions[name]));
    await git("add f");
    await git(`commit -qm ${name}`);
  }
  return git;
}

const WAYS_TO_MERGE = [
  "merge edited",
  "cherry-pick edited",
  "rebase edited",
  "checkout edited; checkout -b undone; revert HEAD; checkout cut; revert undone",
  "checkout base; restore -s edited f; stash; checkout cut; stash pop",
  "checkout base; restore -s edited f; checkout -m cut",
  "diff --output=patch base edited; apply --3way patch",
  "merge-file f base.txt edited.txt",
];

for (const way of WAYS_TO_MERGE) {
  ifAllowed.test(`\`${way}\` puts an edit on its own line among repeated lines`, async () => {
    using folder = temporaryFolder();
    const git = await forkSwitches(folder.path);
    for (const line of way.split("; ")) await git(line);

    const text = Deno.readTextFileSync(`${folder.path}/f`);
    assertEquals(text.split("\n").indexOf("EDIT") + 1, 1500);
    assert(text === textOf(switches().both));
  });
}

ifAllowed.test("`blame` follows repeated lines across a removed block", async () => {
  using folder = temporaryFolder();
  const git = await forkSwitches(folder.path);
  for (const [line, origin] of [[200, 1700], [1500, 3000]]) {
    const [, lineInBase] = (await git(`blame --porcelain -L${line},+1 f`)).split(" ");
    assertEquals(Number(lineInBase), origin);
  }
});
