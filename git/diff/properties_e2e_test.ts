/**
 * Our diffs and merges beside those of the `git` in `PATH`. No document says where a hunk sits or
 * how far a conflict reaches, so this checks properties and not bytes.
 *
 * The input is made from seeds. `GROUNDWORK_GIT_HISTORIES` names real repositories instead,
 * separated by colons. They are only read, and the figures are printed.
 */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { type ByteString, fromByteString, joinLines, toByteString } from "../_bytes.ts";
import { HAVE_GIT } from "../tests/_test_support.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import { hashObject } from "../objects/hash_algorithm.ts";
import { MemoryObjectStore, type ObjectStore, readBlob } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { Repository } from "../repository.ts";
import { dataMerge } from "./_test_data_merges.ts";
import { RandomHistory } from "./_test_random_history.ts";
import { applyHunks } from "./apply_hunks.ts";
import { parsePatches, patchedBytes } from "./apply_patch.ts";
import { formatPatch } from "./diff_format.ts";
import type { LineDiffOptions } from "./line_diff.ts";
import { mergeCommits, type MergeTreesOptions } from "./merge_trees.ts";
import { detectRenames } from "./rename.ts";
import { type DiffPair, diffTrees } from "./tree_diff.ts";

fixEnvironment();

const REAL_HISTORIES = setting("GROUNDWORK_GIT_HISTORIES")?.split(":");
const HISTORIES_PER_CASE = 40;
/** Four of each of the seven kinds of files. */
const DATA_MERGES_PER_CASE = 28;
/** Among fewer cases of fresh seeds, a tolerance may be exceeded by chance. */
const MIN_SAMPLE = 20;
/** How much longer our diffs may be, and how much more often we may conflict. */
const TOLERANCE = 1.02;
/** How many commits or merges one run of Git gets. */
const BATCH = 250;

const ALGORITHMS: Readonly<Record<string, LineDiffOptions>> = {
  myers: {},
  minimal: { minimal: true },
  patience: { algorithm: "patience" },
  histogram: { algorithm: "histogram" },
};
const DIRECTORY_RENAMES: readonly NonNullable<MergeTreesOptions["directoryRenames"]>[] =
  REAL_HISTORIES ? ["conflict"] : ["conflict", true, false];

type CommitPair = readonly [string, string];

/** A bare repository that may be written to, and what is to be compared and merged in it. */
interface Input {
  readonly directory: string;
  readonly store: ObjectStore;
  /** Parents and their children. */
  readonly steps: CommitPair[];
  readonly merges: CommitPair[];
}

async function git(cwd: string, args: string[], input: ByteString = ""): Promise<ByteString> {
  const child = new Deno.Command("git", {
    args,
    cwd,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  })
    .spawn();
  // Git may end without reading its input; its exit code tells.
  const fed = new Blob([new Uint8Array(fromByteString(input))]).stream().pipeTo(child.stdin)
    .catch(() => {});
  const { success, stdout, stderr } = await child.output();
  await fed;
  if (!success) throw new Error(`git ${args.join(" ")}: ${toByteString(stderr).slice(-2000)}`);
  return toByteString(stdout);
}

function batches<T>(items: readonly T[]): T[][] {
  return Array.from(
    { length: Math.ceil(items.length / BATCH) },
    (_, i) => items.slice(i * BATCH, (i + 1) * BATCH),
  );
}

/** Keeps what is written in memory, which spares the disk. */
function overlay(lower: ObjectStore): ObjectStore {
  const upper = new MemoryObjectStore(lower.algorithm);
  return {
    algorithm: lower.algorithm,
    read: (id) => upper.read(id) ?? lower.read(id),
    describe: (id) => upper.describe(id) ?? lower.describe(id),
    has: (id) => upper.has(id) || lower.has(id),
    write: (type, data) => upper.write(type, data),
    withPrefix: (prefix, limit) => lower.withPrefix(prefix, limit),
    ids: () => lower.ids(),
  };
}

/** The seeds of a case's inputs, which no other case has. */
function inputSeeds(seed: number, length: number): number[] {
  return Array.from({ length }, (_, i) => (seed - 1) * length + 1 + i);
}

function isEnough(cases: number): boolean {
  return IS_SHORT_FORM || cases >= MIN_SAMPLE;
}

/** Fills a repository with random histories, and returns the names of the commits to merge. */
async function importRandomHistories(directory: string, seed: number): Promise<CommitPair[]> {
  const histories = inputSeeds(seed, HISTORIES_PER_CASE).map((seed) => new RandomHistory(seed));
  const merges = histories.flatMap((history) => history.build());
  await git(directory, ["init", "-q", "--bare"]);
  await git(directory, ["fast-import", "--quiet"], histories.map(({ stream }) => stream).join(""));
  return merges;
}

async function checkCase(seed: number, check: (input: Input) => Promise<void>): Promise<void> {
  for (const source of REAL_HISTORIES ?? [undefined]) {
    const directory = await Deno.makeTempDir();
    try {
      const named = source === undefined ? await importRandomHistories(directory, seed) : undefined;
      if (source !== undefined) {
        await git(".", ["clone", "-q", "--bare", "--shared", source, directory]);
      }

      using repository = Repository.open(directory);
      const store = overlay(repository.objects);
      const commits = (await git(directory, ["rev-list", "--all", "--parents"])).trim().split("\n")
        .map((line) => line.split(" "));
      const steps = commits.filter((ids) => ids.length === 2).map((
        ids,
      ): CommitPair => [ids[1]!, ids[0]!]);
      const merges =
        named?.map(([a, b]): CommitPair => [repository.refs.id(a)!, repository.refs.id(b)!]) ??
          commits.filter((ids) => ids.length === 3).map((ids): CommitPair => [ids[1]!, ids[2]!]);
      await check({ directory, store, steps, merges });
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  }
}

/** Returns the number of cases. */
async function forEachInput(check: (input: Input) => Promise<void>): Promise<number> {
  let cases = 0;
  for (const seed of drawSeeds(1)) {
    await checkCase(seed, check);
    cases++;
  }
  return cases;
}

/** Applies Git's patch of a commit, and checks each file against the id that the patch gives it. */
function applyWithOurs(store: ObjectStore, patch: ByteString, commit: string): void {
  for (const file of parsePatches(patch)) {
    if (file.oldId === "" || isGitlinkMode(file.oldMode ?? file.newMode!)) continue;
    const before = file.isNew ? new Uint8Array() : readBlob(store, file.oldId);
    const after = typeof file.binary === "object"
      ? patchedBytes(before, file.binary.forward)
      : applyHunks(before, file.hunks, { anchored: true });
    const expected = file.isDelete ? store.algorithm.emptyBlob : file.newId;
    assertEquals(hashObject(store.algorithm, "blob", after), expected, `${commit} ${file.newName}`);
  }
}

/** Has Git apply our patch to an index of the old files, which must become one of the new files. */
async function applyWithGit(
  directory: string,
  pairs: DiffPair[],
  patch: ByteString,
): Promise<void> {
  const entries = (side: "old" | "new") =>
    pairs.map((pair) => pair[side]).filter(({ mode }) => mode !== 0)
      .map(({ mode, id, path }) => `${mode.toString(8)} ${id} 0\t${path}\0`);

  await git(directory, ["read-tree", "--empty"]);
  await git(directory, ["update-index", "-z", "--index-info"], entries("old").join(""));
  await git(directory, ["apply", "--cached", "--allow-empty", "--whitespace=nowarn"], patch);
  const index = await git(directory, ["ls-files", "-z", "--stage"]);
  assertEquals((index.match(/[^\0]+\0/g) ?? []).sort(), entries("new").sort());
}

/** The changes of a commit, in a directory that is named after it, so that many fit one index. */
function changesOf(store: ObjectStore, [parent, commit]: CommitPair): DiffPair[] {
  const pairs = diffTrees(store, commitLinks(store, parent).tree, commitLinks(store, commit).tree);
  return detectRenames(store, pairs).map((pair) => ({
    ...pair,
    old: { ...pair.old, path: `${commit}/${pair.old.path}` },
    new: { ...pair.new, path: `${commit}/${pair.new.path}` },
  }));
}

/** The lines of a patch. Those of binary data are left out, since they depend on the compressor. */
function lengthOf(patch: ByteString): number {
  return patch.replace(/^(?:literal|delta) \d+\n(?:.+\n)+/gm, "").split("\n").length - 1;
}

/** Git's result of each merge; `undefined` where one of its own assertions fails. */
async function mergeWithGit(
  directory: string,
  settings: string[],
  merges: readonly CommitPair[],
): Promise<({ clean: boolean; tree: string; unmerged: string[] } | undefined)[]> {
  const args = [...settings, "merge-tree", "--stdin", "--no-messages"];
  try {
    const output = await git(directory, args, joinLines(merges.map((pair) => pair.join(" "))));
    return output.split("\0\0").slice(0, -1).map((record) => {
      const [status, tree, ...entries] = record.split("\0");
      const unmerged = new Set(entries.map((entry) => entry.slice(entry.indexOf("\t") + 1)));
      return { clean: status === "1", tree: tree!, unmerged: [...unmerged] };
    });
  } catch (error) {
    if (!String(error).includes("Assertion")) throw error;
    if (merges.length === 1) return [undefined];
    const half = merges.length >> 1;
    return [
      ...await mergeWithGit(directory, settings, merges.slice(0, half)),
      ...await mergeWithGit(directory, settings, merges.slice(half)),
    ];
  }
}

function test(name: string, check: () => Promise<object>): void {
  ifAllowed.test(
    `${name} (seeded)` + (HAVE_GIT ? "" : " (ignored: git is not in PATH)"),
    { ignore: !HAVE_GIT },
    async () => {
      const figures = await check();
      // deno-lint-ignore no-console
      if (REAL_HISTORIES || !IS_SHORT_FORM) console.log(JSON.stringify(figures));
    },
  );
}

for (const [algorithm, options] of Object.entries(ALGORITHMS)) {
  test(`Git and we apply each other's ${algorithm} diffs, and ours are hardly longer`, async () => {
    const total = { commits: 0, files: 0, ourLines: 0, gitsLines: 0 };
    const args = ["diff-tree", "--stdin", "--always", "-p", "-M", "--binary", "--full-index"];

    const cases = await forEachInput(async ({ directory, store, steps }) => {
      for (const batch of batches(steps)) {
        const commits = joinLines(batch.map(([, commit]) => commit));
        const output = await git(directory, [...args, `--diff-algorithm=${algorithm}`], commits);
        const patches = output.split(/^[0-9a-f]{40}\n/m).slice(1);
        assertEquals(patches.length, batch.length);
        patches.forEach((patch, i) => applyWithOurs(store, patch, batch[i]![1]));

        const pairs = batch.flatMap((step) => changesOf(store, step));
        const ours = pairs.map((pair) =>
          formatPatch(store, pair, { ...options, binary: true, fullIndex: true })
        );
        await applyWithGit(directory, pairs, ours.join(""));

        total.commits += batch.length;
        total.files += pairs.length;
        total.ourLines += lengthOf(ours.join(""));
        total.gitsLines += lengthOf(patches.join(""));
      }
    });

    if (!isEnough(cases)) return total;
    assert(total.files > 0 && total.ourLines <= total.gitsLines * TOLERANCE, JSON.stringify(total));
    return total;
  });
}

for (const directoryRenames of DIRECTORY_RENAMES) {
  const settings = ["-c", `merge.directoryRenames=${directoryRenames}`];

  test(`Clean merges have Git's tree, and we hardly conflict more often (${settings[1]})`, async () => {
    const total = { merges: 0, bothClean: 0, ourConflicts: 0, gitsConflicts: 0, samePaths: 0 };

    const cases = await forEachInput(async ({ directory, store, merges }) => {
      const related = merges.filter(([a, b]) => mergeBases(store, a, [b]).length > 0);
      for (const batch of batches(related)) {
        const results = await mergeWithGit(directory, settings, batch);
        assertEquals(results.length, batch.length);

        for (const [i, [ours, theirs]] of batch.entries()) {
          const gits = results[i];
          const result = mergeCommits(store, ours, theirs, { ours, theirs, directoryRenames });
          if (gits === undefined) continue;

          total.merges++;
          if (!result.clean) total.ourConflicts++;
          if (!gits.clean) total.gitsConflicts++;
          if (result.clean && gits.clean) {
            total.bothClean++;
            assertEquals(result.tree, gits.tree, `${ours} ${theirs}`);
          } else if (!result.clean && !gits.clean) {
            const unmerged = result.conflicts.map(({ path }) => path);
            if (unmerged.join("\0") === gits.unmerged.join("\0")) total.samePaths++;
          }
        }
      }
    });

    if (!isEnough(cases)) return total;
    const figures = JSON.stringify(total);
    assertGreater(total.gitsConflicts, 0, figures);
    assert(total.bothClean > 0 && total.ourConflicts <= total.gitsConflicts * TOLERANCE, figures);
    assert(total.samePaths >= total.gitsConflicts * 0.9, figures);
    return total;
  });
}

/** Returns input for `fast-import`: a seed's base, its two sides, and their intended merge. */
function dataMergeStream(seed: number): string {
  const { base, ours, theirs, intended } = dataMerge(seed);
  return Object.entries({ base, ours, theirs, intended }).map(([name, text]) =>
    `commit refs/heads/${name}${seed}\ncommitter A <a@example.com> 1 +0000\ndata 0\n` +
    (name === "base" ? "" : `from refs/heads/base${seed}\n`) +
    `M 644 inline f\ndata ${text.length}\n${text}\n`
  ).join("");
}

test("A merge of large files with few distinct lines is the intended one, or conflicts", async () => {
  const total = {
    ours: { intended: 0, conflicts: 0, wrong: 0 },
    gits: { intended: 0, conflicts: 0, wrong: 0 },
  };
  let cases = 0;

  for (const caseSeed of drawSeeds(1)) {
    const seeds = inputSeeds(caseSeed, DATA_MERGES_PER_CASE);
    using folder = temporaryFolder();
    await git(folder.path, ["init", "-q", "--bare"]);
    const importer = ["-c", "pack.compression=1", "fast-import", "--quiet"];
    await git(folder.path, importer, seeds.map(dataMergeStream).join(""));
    const merges = seeds.map((seed): CommitPair => [`ours${seed}`, `theirs${seed}`]);
    const gitsResults = await mergeWithGit(folder.path, [], merges);

    using repository = Repository.open(folder.path);
    const store = overlay(repository.objects);
    for (const [i, seed] of seeds.entries()) {
      const tip = (name: string) => repository.refs.id(`refs/heads/${name}${seed}`)!;
      const outcomeOf = ({ clean, tree }: { clean: boolean; tree: string }) => {
        if (!clean) return "conflicts";
        return tree === commitLinks(store, tip("intended")).tree ? "intended" : "wrong";
      };

      const labels = { ours: "ours", theirs: "theirs" };
      const outcome = outcomeOf(mergeCommits(store, tip("ours"), tip("theirs"), labels));
      assert(outcome !== "wrong", `dataMerge(${seed}) has a wrong result`);
      total.ours[outcome]++;
      total.gits[outcomeOf(gitsResults[i]!)]++;
    }
    cases++;
  }

  if (!isEnough(cases)) return total;
  const figures = JSON.stringify(total);
  assertGreater(total.ours.intended, total.ours.conflicts, figures);
  assert(total.ours.conflicts <= total.gits.conflicts * TOLERANCE, figures);
  return total;
});
