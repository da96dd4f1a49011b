import { assertEquals, assertThrows } from "@std/assert";
import { mergeSplitEntries, parseSplitLink } from "./split_index.ts";
import {
  assertSameOutput,
  HAVE_GIT,
  ourGitHere,
  outputOf,
  realGit,
} from "../tests/_test_support.ts";
import { GitError } from "../errors.ts";
import type { IndexEntry } from "../index_file.ts";
import { SHA1 } from "../objects/hash_algorithm.ts";

const suffix = HAVE_GIT ? "" : " (ignored: git is not installed)";

Deno.test({
  name: `\`readIndex()\` puts a split index together as real git does (e2e)${suffix}`,
  ignore: !HAVE_GIT,
  async fn() {
    const cwd = await Deno.makeTempDir();
    const agree = async (): Promise<void> => {
      await assertSameOutput(cwd, "ls-files", "-s");
      assertEquals(
        await outputOf(ourGitHere(cwd, "status", "--porcelain")),
        await outputOf(realGit(cwd, "status", "--porcelain")),
      );
    };
    try {
      await realGit(cwd, "init", "-q");
      for (let i = 0; i < 150; i++) await Deno.writeTextFile(`${cwd}/file${i}`, `${i}\n`);
      await realGit(cwd, "add", ".");
      await realGit(cwd, "commit", "-qm", "base");
      await realGit(cwd, "config", "splitIndex.maxPercentChange", "100");
      await realGit(cwd, "update-index", "--split-index");
      await agree();
      for (const i of [0, 3, 64, 70, 149]) await Deno.writeTextFile(`${cwd}/file${i}`, "changed\n");
      await Deno.writeTextFile(`${cwd}/added`, "new\n");
      await realGit(cwd, "add", "file0", "file3", "file64", "file70", "file149", "added");
      await realGit(cwd, "rm", "-q", "file1", "file65", "file148");
      await agree();
      await realGit(
        cwd,
        "rm",
        "-q",
        "--cached",
        ...Array.from({ length: 50 }, (_, i) => `file${i + 10}`),
      );
      await agree();
      // What we write is whole, and real git goes on with it.
      await Deno.writeTextFile(`${cwd}/file5`, "ours\n");
      assertEquals((await ourGitHere(cwd, "add", "file5")).code, 0);
      await agree();
      for (const args of [["--untracked-cache"], ["--index-version", "4"]]) {
        await realGit(cwd, "update-index", ...args);
        await realGit(cwd, "status");
        await agree();
      }
    } finally {
      await Deno.remove(cwd, { recursive: true });
    }
  },
});

/** Returns an EWAH bitmap of `size` bits; see gitformat-index(5) and Git's bitmap-format.txt. */
function bitmap(size: number, words: bigint[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(12 + 8 * words.length));
  view.setUint32(0, size);
  view.setUint32(4, words.length);
  words.forEach((word, index) => view.setBigUint64(8 + 8 * index, word));
  return new Uint8Array(view.buffer);
}

/** Returns the word that announces a run of equal words, and the literal words after it. */
function marker(bit: bigint, runWords: bigint, literalWords: bigint): bigint {
  return bit | runWords << 1n | literalWords << 33n;
}

Deno.test("`parseSplitLink()` reads runs and literal words of both bitmaps", () => {
  const data = Uint8Array.of(
    ...new Uint8Array(20),
    ...bitmap(100, [marker(0n, 1n, 1n), 1n | 1n << 31n | 1n << 33n | 1n << 40n]),
    ...bitmap(67, [marker(1n, 1n, 1n), 0b100n]),
  );
  const link = parseSplitLink(data, SHA1, 100);
  assertEquals([...link.deleted], [64, 95, 97]);
  assertEquals(link.replaced, [...Array(64).keys(), 66]);
});

Deno.test("`mergeSplitEntries()` replaces, deletes and adds entries, and refuses those that do not fit", () => {
  const entry = (path: string, id: string) => ({ path, id, stage: 0 }) as IndexEntry;
  const base = [entry("a", "1"), entry("b", "2"), entry("c", "3"), entry("d", "4")];
  const link = { base: SHA1.zero, deleted: new Set([0]), replaced: [1] };
  assertEquals(
    mergeSplitEntries(link, base, [entry("", "5"), entry("d", "6")]),
    [entry("b", "5"), entry("c", "3"), entry("d", "6")],
  );

  const refuses = (shared: IndexEntry[], own: IndexEntry[], message: string) =>
    assertThrows(() => mergeSplitEntries(link, shared, own), GitError, message);
  refuses(base, [], "is missing");
  refuses(base, [entry("b", "5")], "is missing");
  refuses([], [entry("", "5")], "is missing");
  refuses(base, [entry("", "5"), entry("", "6")], "without a name");
});

Deno.test("`parseSplitLink()` refuses bitmaps that are cut or too long", () => {
  const whole = new Uint8Array(20 + 12 + 8);
  assertThrows(() => parseSplitLink(whole.subarray(0, 10), SHA1, 100), GitError, "cut short");
  assertThrows(() => parseSplitLink(whole.subarray(0, 25), SHA1, 100), GitError, "malformed");
  const long = whole.slice();
  long.set([0, 1, 0, 0], 20);
  assertThrows(() => parseSplitLink(long, SHA1, 100), GitError, "malformed");
  const words = whole.slice();
  words.set([0xff, 0xff, 0xff, 0xff], 24);
  assertThrows(() => parseSplitLink(words, SHA1, 100), GitError, "malformed");
});
