/**
 * The three-way merge of a patch, in memory: `am --3way` stages it, and `Git.abort()` repeats it.
 *
 * @module
 */
import { type ByteString, fromByteString } from "../../_bytes.ts";
import type { FilePatch } from "../../diff/apply_patch.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { isGitlinkMode, MODE_FILE } from "../../objects/objects.ts";
import type { Repository } from "../../repository.ts";
import { findInTree } from "../../revision.ts";
import { writeFilesTree } from "../../worktree/status.ts";
import type { Context } from "../context.ts";
import { parseOptions } from "../option_parser.ts";
import { type Changes, pathOf, Plan, plannedState, recordedBase, type Version } from "./plan.ts";
import { storedVersion, storeVersion } from "./stored_version.ts";
import { APPLY_OPTIONS, APPLY_USAGE, planOptions, whitespaceAction } from "./apply_options.ts";
import { fixAddedLines, isGarbage, readPatches, refuseUnsafePaths } from "./read_patches.ts";
import { mergeTrees, type MergeTreesResult } from "../../diff/merge_trees.ts";
import { mergeSettings } from "../merging/merge_settings.ts";

/**
 * The files of a patch as its author had them before and after, as two trees; or the reason why they
 * are not known. A file without an `index` line is taken from the tree `fallback`.
 */
export function treesOfPatch(
  context: Context,
  text: ByteString,
  args: readonly ByteString[],
  fallback: ObjectId,
): { before: ObjectId; after: ObjectId } | ByteString {
  const { repo } = context;
  const o = parseOptions(context, args, APPLY_OPTIONS, APPLY_USAGE);
  const patches = readPatches(o, text, "");
  patches.forEach(refuseUnsafePaths);
  const garbage = patches.find(isGarbage);
  if (garbage) return `Cannot merge ${pathOf(garbage)}: its patch is damaged`;
  if (whitespaceAction(context, o) === "fix") fixAddedLines(context, o, patches);

  const before: Changes = new Map(
    patches.filter(({ oldName }) => oldName).reverse()
      .map((patch) => [patch.oldName!, authorsVersion(repo, patch, fallback)]),
  );
  const files = {
    stateOf: (path: ByteString) => plannedState(before.get(path)),
    isLink: () => false,
  };
  const plan = new Plan(patches, files, { ...planOptions(context, o), allowsRejects: false });

  const failed = plan.verdicts.find(({ problem }) => problem !== undefined)?.patch;
  if (failed !== undefined) {
    return `Cannot merge ${pathOf(failed)}: ` +
      (before.get(failed.oldName!)
        ? "the patch does not fit the version that it names; it may have been edited"
        : "the version that the patch was made for is unknown here");
  }

  const treeOf = (versions: Changes) => {
    const entries = [...versions].flatMap(([path, version]) =>
      version ? storeVersion(repo, path, version) : []
    );
    return writeFilesTree(repo, new Map(entries.map((entry) => [entry.path, entry])));
  };
  return { before: treeOf(before), after: treeOf(new Map([...before, ...plan.changes])) };
}

function authorsVersion(
  repo: Repository,
  patch: FilePatch,
  fallback: ObjectId,
): Version | undefined {
  const { oldName, oldId, oldMode: mode = MODE_FILE, hunks } = patch;
  const entry = oldId === "" ? findInTree(repo, fallback, oldName!) : undefined;
  if (entry !== undefined) return storedVersion(repo, { id: entry.id, mode });

  // The patch of a submodule has all of its one line.
  const data = isGitlinkMode(mode)
    ? fromByteString(`${hunks[0]?.lines[0]?.slice(1)}\n`)
    : recordedBase(patch, repo.objects);
  return data && { data, mode };
}

/** In `am`, a file that one side renamed and the other deleted has no base in the index. */
function withoutDeletedBases(merge: MergeTreesResult): MergeTreesResult {
  const disputes = merge.messages.filter(({ kind }) => kind === "CONFLICT (rename/delete)");
  const renamed = new Set(disputes.map(({ paths }) => paths[0]));
  const conflicts = merge.conflicts.map(({ path, stages: [base, ours, theirs] }) => (
    { path, stages: [renamed.has(path) ? undefined : base, ours, theirs] as const }
  ));
  return { ...merge, conflicts };
}

/** Merges the change between the two trees of a patch with `HEAD`, in memory. */
export function mergeOfPatch(
  context: Context,
  { before, after }: { before: ObjectId; after: ObjectId },
  title: ByteString,
): MergeTreesResult {
  const labels = { ours: "HEAD", base: "constructed merge base", theirs: title };
  // The two trees have only the files of the patch, so they tell nothing of whole directories.
  const settings = { ...mergeSettings(context), ...labels, directoryRenames: false };
  const ours = context.treeOf(context.repo.head());
  return withoutDeletedBases(mergeTrees(context.repo.objects, before, ours, after, settings));
}
