/**
 * Aborting what makes no commit: a squash merge, or a stash or `--no-commit` pick with conflicts.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { mergeCommits } from "../diff/merge_trees.ts";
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
  undoRecord,
  writeStateFiles,
} from "../verbs/merging/merge_state.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import { resetTo } from "../verbs/reset.ts";
import { switchTree } from "../worktree.ts";
import { saveWork, stageAsOnDisk } from "./_saved_work.ts";
import { isStagedAs, mayBeStaged } from "./_staged_change.ts";

/** The record of a squash that must not be undone. It has no trees, and so reads as no change. */
const GIVEN_UP = undoRecord("", "");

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

/** The paths that an operation has changed. */
interface Affected {
  /** The paths that have had a conflict, or are still staged as the operation left them. */
  readonly own: ByteString[];
  /** The paths at which the user has since staged something else. */
  readonly edited: ByteString[];
}

function affectedPaths(repo: Repository, index: GitIndex, { before, after }: Change): Affected {
  const pairs = diffTrees(repo.objects, before, after);
  const own = new Set(unmergedPaths(index));
  const edited: ByteString[] = [];
  for (const { old, new: side } of pairs) {
    const { path } = side;
    if (isStagedAs(index, path, side) || index.resolveUndo.has(path)) own.add(path);
    else if (!own.has(path) && !isStagedAs(index, path, old)) edited.push(path);
  }
  return { own: [...own], edited: mayBeStaged(index, pairs) ? edited : [] };
}

/** Whether some path is still staged as an operation has left it. */
function showsResult(repo: Repository, index: GitIndex, { before, after }: Change): boolean {
  return diffTrees(repo.objects, before, after)
    .some((pair) => isStagedAs(index, pair.new.path, pair.new));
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

/** Whether the present conflicts are those of a squash merge, and not of a later command. */
export function squashHasConflicts(context: Context): boolean {
  if (!exists(context.gitPath("SQUASH_MSG"))) return false;

  const index = context.repo.readIndex();
  const squash = readChange(context, "AUTO_MERGE_SQUASH") ?? repeatSquash(context, index);
  if (squash === undefined) return false;

  // Git writes the message only for a squash that has run, and lists its conflicts in another.
  const note = readTextIfAny(context.gitPath("MERGE_MSG")) ?? "";
  const isRecorded = lastChange(context)?.after === squash.after;
  return isRecorded || (lastChange(context) === undefined && note.includes(" Conflicts:\n"));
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
  if (!unmerged && resolveUndo.size > 0) writeStateFiles(context, { AUTO_MERGE_SQUASH: GIVEN_UP });
}

/** The tree that the merge behind the present conflicts has staged, if it has left a record. */
function conflictedTree(context: Context, index: GitIndex): ObjectId | undefined {
  const { repo } = context;
  const tree = readTextIfAny(context.gitPath("AUTO_MERGE"))?.trim();
  if (tree === undefined || !repo.objects.has(tree)) return undefined;

  // `apply --3way` leaves an earlier record in place, whose files have no conflict markers.
  const files = flattenTree(repo, tree);
  const ours = index.entries.filter(({ path, stage }) =>
    stage === 2 && index.stages(path).some((entry) => entry.stage === 3)
  );
  const isStale = ours.length > 0 && ours.every(({ path, id }) => files.get(path)?.id === id);
  return isStale ? undefined : tree;
}

/** The change of a squash that has no record of ours, if some of it is still staged. */
function repeatSquash(context: Context, index: GitIndex): Change | undefined {
  const { repo } = context;
  const head = repo.head();
  const message = readTextIfAny(context.gitPath("SQUASH_MSG"));
  const merged = message?.match(/^commit (?<id>[0-9a-f]{40,})$/m)?.groups?.id;
  const isGivenUp = readTextIfAny(context.gitPath("AUTO_MERGE_SQUASH")) === GIVEN_UP;
  if (head === undefined || merged === undefined || isGivenUp) return undefined;

  const { tree } = mergeCommits(repo.objects, head, merged, mergeSettings(context));
  const change = { before: context.treeOf(head), after: tree };
  const { own, edited } = affectedPaths(repo, index, change);
  return own.length + edited.length > 0 ? change : undefined;
}

/**
 * Undoes what has left no record of ours: another program's squash, stash or `cherry-pick -n`, or
 * the conflicts of `checkout -m` or `apply --3way`. Returns false if there is nothing of the kind.
 */
export function undoUnrecorded(context: Context): boolean {
  const index = context.repo.readIndex();
  if (!index.unmerged) {
    const squash = repeatSquash(context, index);
    if (squash === undefined) return false;

    // The message and the records of resolved conflicts outlive a squash that was given up. So only
    // its staged result shows that it is in progress: what looks like a resolution may be newer work.
    if (!showsResult(context.repo, index, squash)) return false;

    undo(context, squash);
    finishAutostash(context, true);
    return true;
  }

  // What was staged before the operation cannot be told from its changes, and goes with them.
  saveWork(context);
  const after = conflictedTree(context, index);
  if (after === undefined) {
    resetTo(context, "merge");
  } else {
    const isSquash = exists(context.gitPath("SQUASH_MSG"));
    undo(context, { before: context.treeOf(context.repo.head()), after }, true);
    finishAutostash(context, isSquash);
  }
  return true;
}

/** Undoes a change. `isSaved` says that the user's work has been saved already. */
function undo(context: Context, change: Change, isSaved = false): void {
  const { repo } = context;
  const staged = repo.readIndex();
  const { own, edited } = affectedPaths(repo, staged, change);
  // Git's `restore` counts as a resolution, so what is staged there may be newer work.
  const mayBeNewer = own.length > 0 && !staged.unmerged && !showsResult(repo, staged, change);
  if ((edited.length > 0 || mayBeNewer) && !isSaved) saveWork(context);

  repo.updateIndex((index) => {
    stageAsOnDisk(context, index, edited);
    const paths = new Set([...own, ...edited]);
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
