/**
 * The index and the files in a switch: three ways to treat local changes.
 *
 * @module
 */
import { exists } from "../../_files.ts";
import { applyMerge } from "../merging/apply_merge.ts";
import { type Context, die, Exit } from "../context.ts";
import { mergeSettings } from "../merging/merge_settings.ts";
import { moverIfAsked } from "../recurse.ts";
import { obstacles, resetEntries } from "../reset.ts";
import { findUnstaged, stageFiles } from "../stage.ts";
import { switchMessage } from "../switch_messages.ts";
import { mergeTrees, type MergeTreesOptions } from "../../diff/merge_trees.ts";
import { diffTrees } from "../../diff/tree_diff.ts";
import { GitError } from "../../errors.ts";
import { type GitIndex, unmergedPaths } from "../../index_file.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { Pathspec } from "../../pathspec.ts";
import { prettyRef } from "../../refspec.ts";
import { diffTreeIndex, flattenTree, writeIndexTree } from "../../status.ts";
import {
  checkoutFile,
  removeWorktreeFile,
  type SubmoduleMover,
  SwitchError,
  switchTree,
} from "../../worktree.ts";
import { sparseFilterOf } from "../../sparse_checkout.ts";
import type { Route, SwitchRequest } from "../switch.ts";
import { reportConflicts } from "../stash_commit.ts";

/** Moves to a tree and takes local changes along by a three-way merge. */
function mergeLocalChanges(
  context: Context,
  index: GitIndex,
  from: ObjectId,
  to: ObjectId,
  options: MergeTreesOptions,
  submodules: SubmoduleMover | undefined,
): void {
  const { repo } = context;
  const staged = diffTreeIndex(repo, from, index, { cached: true }).map((pair) => pair.new.path)
    .concat(index.entries.filter((entry) => entry.intentToAdd).map((entry) => entry.path));
  if (staged.length > 0) {
    die(`Cannot merge while these files have staged changes:\n${staged.join(" ")}`);
  }
  const { changed, removed } = findUnstaged(repo, index, new Pathspec([]), "tracked");
  for (const path of removed) index.remove(path);
  stageFiles(repo, index, changed, {});
  try {
    switchTree(repo, index, undefined, to, { force: "tracked", dry: true });
  } catch (error) {
    if (!(error instanceof SwitchError)) throw error;
    throw new Exit(128, obstacles(error), error);
  }
  for (const path of removed) removeWorktreeFile(repo, path, context.prefix);
  const local = writeIndexTree(repo, index);
  const result = mergeTrees(repo.objects, from, to, local, {
    ...mergeSettings(context),
    theirs: "local",
    ...options,
  });
  const present = new Set(result.conflicts.filter(({ path }) => exists(repo.worktreePath(path))));
  applyMerge(context, index, local, result, submodules);
  // Git uses its older strategy here, which records no base for a file that one side renamed and
  // the other deleted, and leaves a locally deleted file out of a sparse checkout.
  const old = flattenTree(repo, from), includes = sparseFilterOf(repo);
  for (const conflict of result.conflicts) {
    const { path, stages: [, ours, theirs] } = conflict;
    if (ours && theirs) continue;
    if (!old.has(path)) index.filter((entry) => entry.path !== path || entry.stage !== 1);
    if (ours && includes?.(path) === false && !present.has(conflict)) {
      removeWorktreeFile(repo, path, context.prefix);
    }
  }
  // Every merged file is written as a checkout writes it, with its line ends converted.
  for (const entry of changed.flatMap((path) => index.get(path) ?? [])) {
    if (!entry.skipWorktree) checkoutFile(repo, entry.path, entry.mode, entry.id);
  }
  // A local change exists only as a file, even where a rename takes it out of a sparse checkout.
  for (const { new: { path, mode, id } } of diffTrees(repo.objects, to, result.tree)) {
    if (index.get(path)?.skipWorktree) index.add(checkoutFile(repo, path, mode, id));
  }
  const conflicted = new Set(unmergedPaths(index));
  resetEntries(context, index, to, (path) => !conflicted.has(path));
}

/** A change from one tree to another, while the index is locked. */
interface Crossing {
  readonly context: Context;
  readonly route: Route;
  readonly request: SwitchRequest;
  readonly index: GitIndex;
  readonly from: ObjectId;
  readonly to: ObjectId;
  readonly submodules: SubmoduleMover | undefined;
}

/** A way to treat local changes. It acts only once they turn out to be in the way. */
type Policy = (blocked: SwitchError, crossing: Crossing) => void;

const POLICIES = {
  carry(blocked) {
    throw new Exit(1, switchMessage(blocked, "checkout"), blocked);
  },
  discard(blocked) {
    throw new Exit(128, obstacles(blocked), blocked);
  },
  merge(blocked, { context, route, request, index, from, to, submodules }) {
    if (blocked.conflicts.untracked.length > 0) {
      throw new Exit(128, switchMessage(blocked, "checkout"), blocked);
    }

    const base = prettyRef(route.from.ref ?? context.abbrev(route.from.commit!));
    mergeLocalChanges(
      context,
      index,
      from,
      to,
      { base, ours: route.start, style: request.merge! },
      submodules,
    );
  },
} satisfies Record<string, Policy>;

function cross(crossing: Crossing, policy: Policy): void {
  const { context: { repo }, request, index, from, to, submodules } = crossing;
  try {
    switchTree(repo, index, from, to, { ...request, submodules, discardAssumed: true });
  } catch (error) {
    if (!(error instanceof SwitchError)) throw error;
    policy(error, crossing);
  }

  if (!index.unmerged) writeIndexTree(repo, index, { dry: true });
  index.resolveUndo.clear();
}

/** Takes the index and the files to a tree; returns the new index. */
export function moveFiles(
  context: Context,
  route: Route,
  to: ObjectId,
  request: SwitchRequest,
): GitIndex {
  const { repo } = context;
  const { force = false, merge } = request;
  const policy = POLICIES[force ? "discard" : merge && route.from.commit ? "merge" : "carry"];
  // After `clone --no-checkout` there is no index yet, and every file is new.
  const from = context.treeOf(exists(repo.indexPath) ? route.from.commit : undefined);
  const submodules = moverIfAsked(context, request.recurseSubmodules, force);

  return repo.updateIndex((index) => {
    const refusal = !force && reportConflicts(context, index);
    if (refusal) throw new Exit(1, `error: ${refusal}\n`, new GitError("conflict", refusal));

    cross({ context, route, request, index, from, to, submodules }, policy);
    return index;
  });
}
