/**
 * The output of `-c` and `--cc` (git-diff, "Diff format for merges").
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ByteString } from "../_bytes.ts";
import { formatCombined } from "../diff/combined_diff.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import type { Cli } from "./cli.ts";

/** A file of the result, with its change from each parent. */
interface MergedFile {
  readonly path: ByteString;
  readonly changes: readonly DiffPair[];
}

/** Returns the files that differ from every parent. */
function changedFromAll(byParent: readonly DiffPair[][]): MergedFile[] {
  const changes = new Map<ByteString, DiffPair[]>();
  for (const pair of byParent.flat()) getOrInsert(changes, pair.new.path, () => []).push(pair);
  return Array.from(changes, ([path, changes]) => ({ path, changes }))
    .filter(({ changes }) => changes.length === byParent.length);
}

/** Returns a file's line of `--raw`, `--name-status` or `--name-only`. */
function listing(cli: Cli, diff: DiffOutput, file: MergedFile, rawFull: boolean): ByteString {
  const { path, changes } = file;
  const name = diff.nul ? `${path}\0` : `${diff.format(cli).quote(path)}\n`;
  if (diff.nameOnly) return name;

  const status = changes.map((pair) => pair.status).join("") + (diff.nul ? "\0" : "\t");
  if (diff.nameStatus) return status + name;

  const versions = [...changes.map((pair) => pair.old), changes[0]!.new];
  const abbreviate = diff.rawAbbrev(cli, rawFull);
  const modes = versions.map(({ mode }) => mode.toString(8).padStart(6, "0"));
  const ids = versions.map(({ mode, id }) => abbreviate(mode === 0 ? cli.repo.algorithm.zero : id));
  return ":".repeat(changes.length) + [...modes, ...ids, status].join(" ") + name;
}

/** A combined diff of a commit (or tree) and its parents, in all forms asked for. */
export function combinedDiff(
  cli: Cli,
  parents: readonly ObjectId[],
  result: ObjectId,
  diff: DiffOutput,
  pathspec: Pathspec | undefined,
  options: { rawFull: boolean },
): ByteString {
  const store = cli.repo.objects;
  const treeOf = (id: ObjectId) => peelTo(store, id, "tree");
  const byParent = parents.map((parent) =>
    diff.process(cli, diffTrees(store, treeOf(parent), treeOf(result), { pathspec }))
  );
  const files = changedFromAll(byParent);

  // Statistics have no combined form. They tell what the merge brought to its first parent.
  const statistics = diff.wantsStatForms ? diff.onlyStats().show(cli, byParent[0]!, false) : "";
  const listed = diff.wantsRaw || diff.nameOnly || diff.nameStatus ? files : [];
  const overview = statistics +
    listed.map((file) => listing(cli, diff, file, options.rawFull)).join("");
  if (!diff.wantsPatch || files.length === 0) return diff.prefixLines(overview);

  const format = diff.format(cli);
  const patches = files.map(({ path, changes }) => {
    const before = changes.map((pair) => pair.old);
    return formatCombined(store, path, before, changes[0]!.new, diff.combined !== "c", format);
  });
  const gap = overview === "" ? "" : diff.nul ? "\0" : "\n";
  return diff.prefixLines(overview + gap + patches.join(""));
}
