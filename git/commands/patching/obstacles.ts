/**
 * The user's files at the paths that the merge of `am --3way` would write.
 *
 * Most of them make the merge fail, as in other commands. Two kinds become conflicts instead, with
 * the merged version beside them as `PATH~SIDE`: something untracked where the branch has deleted a
 * patched file, and an edit of a patched file that the branch has renamed.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { lstat, readFileIfAny } from "../../_files.ts";
import type { MergeTreesResult } from "../../diff/merge_trees.ts";
import { diffTrees } from "../../diff/tree_diff.ts";
import type { GitIndex } from "../../index_file.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../../objects/objects.ts";
import type { Repository } from "../../repository.ts";
import { findInTree } from "../../revision.ts";
import { flattenTree, writeFilesTree } from "../../worktree/status.ts";
import type { Context } from "../../verbs/context.ts";
import { checkoutFile, type TreeFile } from "../../worktree.ts";
import { FORCE, WorktreeGate } from "../../worktree/worktree_gate.ts";

/** A merged file whose path is taken. */
export interface BlockedFile extends TreeFile {
  /** The side that has the file at this path. */
  readonly side: "ours" | "theirs";
}

/** The trees before and after the patch, of the branch, and of their merge. */
type Trees = Record<"before" | "after" | "ours" | "merged", ObjectId>;

function changedPaths(repo: Repository, from: ObjectId, to: ObjectId): Set<ByteString> {
  return new Set(diffTrees(repo.objects, from, to).map((pair) => pair.new.path));
}

/**
 * Returns an edited file that the two sides have changed differently, and that the merge leaves as
 * it is. Writing the merge would not notice that edit.
 */
export function findEdited(repo: Repository, trees: Trees): ByteString | undefined {
  const index = repo.readIndex();
  const gate = new WorktreeGate(repo, FORCE.none, index);
  const diverged = changedPaths(repo, trees.ours, trees.before);
  const disputed = changedPaths(repo, trees.ours, trees.after);
  const written = changedPaths(repo, trees.ours, trees.merged);

  return [...changedPaths(repo, trees.before, trees.after)].find((path) => {
    if (!diverged.has(path) || !disputed.has(path) || written.has(path)) return false;
    const entry = index.get(path);
    return entry !== undefined && !isGitlinkMode(entry.mode) && gate.hasEdits(entry);
  });
}

/** Returns the edited or untracked paths that get a conflict without being written. */
export function findExposed(repo: Repository, trees: Trees, merge: MergeTreesResult): ByteString[] {
  const index = repo.readIndex();
  const gate = new WorktreeGate(repo, FORCE.none, index);
  const written = changedPaths(repo, trees.ours, trees.merged);

  return merge.conflicts.map(({ path }) => path).filter((path) => {
    if (written.has(path) || gate.fileAbove(path) !== undefined) return false;
    const entry = index.get(path);
    return entry === undefined || gate.hasEdits(entry);
  });
}

/** Returns the files of `merged` that must go beside their paths. */
export function findBlocked(
  repo: Repository,
  index: GitIndex,
  trees: Trees,
): BlockedFile[] {
  const gate = new WorktreeGate(repo, FORCE.none, index);
  const changes = diffTrees(repo.objects, trees.ours, trees.merged);

  return changes.flatMap(({ status, new: { path, mode, id } }): BlockedFile[] => {
    if (status === "D" || isGitlinkMode(mode)) return [];

    const isIn = (tree: ObjectId) => findInTree(repo, tree, path) !== undefined;
    const entry = index.get(path);
    if (entry !== undefined) {
      const isRenamed = !isIn(trees.before) && !isIn(trees.after);
      return isRenamed && gate.hasEdits(entry) ? [{ path, mode, id, side: "ours" }] : [];
    }

    const isDeleted = isIn(trees.before) && !isIn(trees.ours);
    const isTaken = gate.fileAbove(path) === undefined
      ? lstat(repo.worktreePath(path)) !== undefined
      : gate.losesUntracked(path, mode);
    return isDeleted && isTaken ? [{ path, mode, id, side: "theirs" }] : [];
  });
}

/** Returns a merge that writes none of the blocked files, and has a conflict for each. */
export function withoutBlocked(
  repo: Repository,
  index: GitIndex,
  merge: MergeTreesResult,
  blocked: readonly BlockedFile[],
): MergeTreesResult {
  if (blocked.length === 0) return merge;

  const files = flattenTree(repo, merge.tree);
  const conflicts = [...merge.conflicts];
  for (const file of blocked) {
    const { path } = file;
    const entry = index.get(path);
    if (entry === undefined) files.delete(path);
    else files.set(path, entry);

    if (!conflicts.some((conflict) => conflict.path === path)) {
      conflicts.push({ path, stages: [undefined, file, undefined] });
    }
  }
  return { ...merge, tree: writeFilesTree(repo, files), conflicts, clean: false };
}

/** Stores the user's file at a path in conflict, since giving up the patch resets that path. */
export function storeCopy(context: Context, path: ByteString): void {
  const { repo } = context;
  const full = repo.worktreePath(path);
  if (!lstat(full)?.isFile) return;

  const copy = context.abbrev(repo.objects.write("blob", readFileIfAny(full)!));
  context.warn(`--skip and --abort discard your '${path}'. To get it back: git show ${copy}`);
}

/** Writes a blocked file under a free name, and tells the user. */
export function writeBeside(
  context: Context,
  index: GitIndex,
  file: BlockedFile,
  label: ByteString,
): void {
  const { repo } = context;
  const { path } = file;
  const gate = new WorktreeGate(repo, FORCE.none, index);
  const above = gate.fileAbove(path);
  if (above !== undefined) {
    context.error(`Cannot write '${path}': '${above}' is in the way`);
    return;
  }

  storeCopy(context, path);

  const stem = `${path}~${label.replaceAll("/", "_")}`;
  const isTaken = (name: ByteString) => index.hasPath(name) || lstat(repo.worktreePath(name));
  let spare = stem;
  for (let number = 0; isTaken(spare); number++) spare = `${stem}_${number}`;

  checkoutFile(gate, { ...file, path: spare });
  context.warn(`'${path}' is in the way, so the patched file is at '${spare}'`);
}
