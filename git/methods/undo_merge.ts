/**
 * Aborting what makes no commit: a squash merge, or a stash or `--no-commit` pick with conflicts.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { GitIndex, type IndexEntry, makeEntry, unmergedPaths } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { Repository } from "../repository.ts";
import { flattenTree, writeIndexTree } from "../worktree/status.ts";
import type { Context } from "../verbs/context.ts";
import { finishAutostash } from "../verbs/merging/autostash.ts";
import {
  type Change,
  forgetOperations,
  readChange,
  removeSequence,
  writeStateFiles,
} from "../verbs/merging/merge_state.ts";
import { switchTree } from "../worktree.ts";

/** The change that is still in progress. Git leaves our records behind, so they may be stale. */
function lastChange(context: Context): Change | undefined {
  const recorded = readChange(context, "AUTO_MERGE_SQUASH");
  const isSquashing = exists(context.gitPath("SQUASH_MSG")) &&
    recorded?.before === context.treeOf(context.repo.head());
  const squash = isSquashing ? recorded : undefined;
  if (!context.repo.readIndex().unmerged) return squash;

  const conflicted = readTextIfAny(context.gitPath("AUTO_MERGE"))?.trim();
  return [readChange(context, "AUTO_MERGE_STASH"), squash]
    .find((change) => change !== undefined && change.after === conflicted);
}

/** The paths that have had a conflict, or are still staged as the operation left them. */
function pathsToUndo(
  repo: Repository,
  index: GitIndex,
  { before, after }: Change,
): Set<ByteString> {
  const paths = new Set(unmergedPaths(index));
  for (const { new: { path, mode, id } } of diffTrees(repo.objects, before, after)) {
    const entry = index.get(path);
    const isAsLeft = entry === undefined ? mode === 0 : entry.id === id && entry.mode === mode;
    if (isAsLeft || index.resolveUndo.has(path)) paths.add(path);
  }
  return paths;
}

function treeOfEntries(repo: Repository, entries: IndexEntry[]): ObjectId {
  const index = new GitIndex(repo.algorithm);
  index.replaceAll(entries);
  return writeIndexTree(repo, index);
}

/** Undoes a squash merge or a stash, and nothing else. Returns false if there is neither. */
export function undoMerge(context: Context): boolean {
  const change = lastChange(context);
  if (change === undefined) return false;

  const isSquash = change.after === readChange(context, "AUTO_MERGE_SQUASH")?.after;
  undo(context, change);
  finishAutostash(context, isSquash);
  return true;
}

/** The files of the operations that are aborted as a whole, with any pick inside them. */
const OUTER_OPERATIONS = ["rebase-merge", "rebase-apply", "MERGE_HEAD", "CHERRY_PICK_HEAD"];

/** Undoes a `--no-commit` pick or revert that has conflicts. Returns false if there is none. */
export function undoPick(context: Context): boolean {
  const change = readChange(context, "AUTO_MERGE_PICK");
  const isCurrent = change !== undefined && context.repo.readIndex().unmerged &&
    change.after === readTextIfAny(context.gitPath("AUTO_MERGE"))?.trim();
  if (!isCurrent || OUTER_OPERATIONS.some((file) => exists(context.gitPath(file)))) return false;

  undo(context, change);
  finishAutostash(context, false);
  removeSequence(context);
  return true;
}

/**
 * Gives up undoing a squash whose conflicts are resolved, when another operation has been refused.
 * The next abort is meant for that one, and the resolutions cannot be told from newer work.
 */
export function keepResolvedSquash(context: Context): void {
  const change = readChange(context, "AUTO_MERGE_SQUASH");
  if (change === undefined || change.before === change.after) return;

  const { unmerged, resolveUndo } = context.repo.readIndex();
  if (!unmerged && resolveUndo.size > 0) writeStateFiles(context, { AUTO_MERGE_SQUASH: undefined });
}

function undo(context: Context, change: Change): void {
  const { repo } = context;
  repo.updateIndex((index) => {
    const paths = pathsToUndo(repo, index, change);
    const wanted = [...flattenTree(repo, change.before)].filter(([path]) => paths.has(path))
      .map(([path, { mode, id }]) => makeEntry(path, mode, id));

    // A switch skips the paths that neither tree has, and resets a conflict where they agree.
    const unmerged = new Set(unmergedPaths(index));
    const present = [
      ...index.entries.filter(({ path, stage }) => stage === 0 && paths.has(path)),
      ...wanted.filter(({ path }) => unmerged.has(path)),
    ];
    switchTree(repo, index, treeOfEntries(repo, present), treeOfEntries(repo, wanted));
  });

  forgetOperations(context);
}
