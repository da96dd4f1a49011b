/**
 * Applying the result of a merge: worktree, index and messages.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { exists, writeFile } from "../../_files.ts";
import type { MergeSubmodule, MergeTreesResult } from "../../diff/merge_trees.ts";
import { type GitIndex, makeEntry } from "../../index_file.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import {
  checkoutFile,
  type SubmoduleMover,
  SwitchError,
  type SwitchOptions,
  switchTree,
} from "../../worktree.ts";
import { type Context, Exit } from "../context.ts";
import { writeIndexTree } from "../../worktree/status.ts";
import { switchMessage } from "../switch_messages.ts";
import { GitError } from "../../errors.ts";
import { FORCE, WorktreeGate } from "../../worktree/worktree_gate.ts";

/** The advice for submodules that could not be merged. */
function submoduleAdvice(submodules: readonly MergeSubmodule[]): ByteString {
  if (submodules.length === 0) return "";
  const steps = submodules.flatMap(({ path, commit }) =>
    commit === undefined ? [] : [
      `  In ${path}, check out a commit that contains both HEAD and ${commit}.\n`,
    ]
  );
  return "Submodules must be merged by hand:\n" +
    `${steps.join("")}Then stage them, and finish the merge as usual:\n` +
    `  git add ${submodules.map(({ path }) => path).join(" ")}\n`;
}

/** The messages of a merge, as they are shown; with all that programs want to know of each. */
export function shownMessages(result: MergeTreesResult, detailed = false): ByteString {
  const messages = result.messages.map(({ kind, paths, text }) =>
    detailed
      ? `${paths.length}\0${paths.map((path) => `${path}\0`).join("")}${kind}\0${text}\n\0`
      : `${text}\n`
  );
  return messages.join("") + submoduleAdvice(result.submodules);
}

/** Shows the messages of a merge. */
export function showMerge(context: Context, result: MergeTreesResult): void {
  context.out(shownMessages(result));
  warnOfRenameLimit(context, result);
}

/** Warns if a merge had too many files to look for renames among them. */
export function warnOfRenameLimit(context: Context, result: MergeTreesResult): void {
  if (result.sufficientLimit !== undefined) {
    context.err(
      "warning: Only exact renames were found, since so many files changed\n" +
        `warning: To find the others, set merge.renameLimit to ${result.sufficientLimit} or ` +
        "more and merge again\n",
    );
  }
}

/** Puts the result of a merge into worktree and index. */
export function applyMerge(
  context: Context,
  index: GitIndex,
  oursTree: ObjectId | undefined,
  result: MergeTreesResult,
  submodules?: SubmoduleMover,
): void {
  const { repo } = context;
  const sides = result.conflicts.flatMap(({ path, stages }) =>
    stages.flatMap((side, at) => side ? makeEntry(path, side.mode, side.id, at + 1) : [])
  );
  switchTree(repo, index, oursTree, result.tree, { submodules });

  // The entries of the files with conflict markers give way to the sides.
  const marked = new Set(result.conflicts.flatMap(({ path }) => index.get(path) ?? []));
  if (marked.size > 0) index.filter((entry) => !marked.has(entry));
  for (const side of sides) index.add(side, { keepDirectoryConflicts: true });

  writeFile(`${repo.paths.gitDir}/AUTO_MERGE`, `${result.tree}\n`);
  // A conflict shows in the worktree, even outside a sparse checkout.
  const gate = new WorktreeGate(repo, FORCE.checkout, index);
  for (const entry of marked) {
    const isFree = entry.skipWorktree && !exists(repo.worktreePath(entry.path)) &&
      !gate.losesUntracked(entry.path, entry.mode);
    if (isFree) checkoutFile(gate, entry);
  }
}

/** Moves the index and the worktree from `HEAD` to a commit. No ref changes. */
export function checkOut(context: Context, id: ObjectId, options: SwitchOptions = {}): void {
  const { repo } = context;
  repo.updateIndex((index) => {
    switchTree(repo, index, context.treeOf(repo.head()), context.treeOf(id), options);
    writeIndexTree(repo, index, { dry: true });
  });
}

/** Like {@linkcode checkOut}, but ends the command as `failure` says if something is in the way. */
export function checkOutOrExit(
  context: Context,
  id: ObjectId,
  failure: { code: number; verb: string; text?: ByteString },
  options?: SwitchOptions,
): void {
  try {
    checkOut(context, id, options);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    const reason = error instanceof SwitchError
      ? switchMessage(error, failure.verb)
      : `error: ${error.message}\n`;
    throw new Exit(failure.code, reason + (failure.text ?? ""), error);
  }
}
