/**
 * The index and the files in a switch: three ways to treat local changes.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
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
import { prettyRef } from "../../refs/refspec.ts";
import { diffTreeIndex, flattenTree, writeIndexTree } from "../../worktree/status.ts";
import { checkoutFile, type SubmoduleMover, SwitchError, switchTree } from "../../worktree.ts";
import { sparseFilterOf } from "../../worktree/sparse_checkout.ts";
import type { Route, SwitchRequest } from "../switch.ts";
import { reportConflicts } from "../stash_commit.ts";
import { FORCE, WorktreeGate } from "../../worktree/worktree_gate.ts";

/** Local changes, replayed on another tree. Only objects and the index in memory reflect it. */
interface Replay {
  /** The tree of the files as they are. */
  readonly local: ObjectId;
  readonly result: ReturnType<typeof mergeTrees>;
  readonly changed: readonly ByteString[];
  readonly removed: readonly ByteString[];
  /** The paths whose state in the index a replay would lose. */
  readonly staged: readonly ByteString[];
}

function replayOf(
  context: Context,
  index: GitIndex,
  from: ObjectId,
  to: ObjectId,
  options: MergeTreesOptions,
): Replay {
  const { repo } = context;
  const staged = [
    ...index.entries.filter((entry) => entry.intentToAdd),
    ...diffTreeIndex(repo, from, index, { cached: true }).map((pair) => pair.new),
  ].map(({ path }) => path);

  const { changed, removed } = findUnstaged(repo, index, new Pathspec([]), "tracked");
  for (const path of removed) index.remove(path);
  stageFiles(repo, index, changed, {});

  const local = writeIndexTree(repo, index);
  const settings = { ...mergeSettings(context), theirs: "local", ...options };
  return {
    local,
    changed,
    removed,
    staged,
    result: mergeTrees(repo.objects, from, to, local, settings),
  };
}

/** Fails if carrying out a replay would lose an untracked file or a staged version. */
function refuseLosses({ repo }: Context, index: GitIndex, to: ObjectId, { staged }: Replay): void {
  try {
    switchTree(repo, index, undefined, to, { force: "tracked", dry: true });
  } catch (error) {
    throw error instanceof SwitchError ? new Exit(128, obstacles(error), error) : error;
  }
  if (staged.length > 0) {
    die(`Cannot merge while these files have staged changes:\n${staged.join(" ")}`);
  }
}

/** The sets of paths in which a switch ends otherwise than a merge. */
function deviationsOf(
  { repo }: Context,
  from: ObjectId,
  to: ObjectId,
  { result }: Replay,
): Record<"baseless" | "carried" | "hidden", ReadonlySet<ByteString>> {
  const original = flattenTree(repo, from);
  const includes = sparseFilterOf(repo);
  const oneSided = result.conflicts.filter(({ stages: [, ours, theirs] }) => !ours || !theirs);
  const deletedHere = oneSided.filter(({ path, stages: [, ours] }) =>
    ours && !exists(repo.worktreePath(path))
  );
  return {
    baseless: new Set(oneSided.map(({ path }) => path).filter((path) => !original.has(path))),
    carried: new Set(diffTrees(repo.objects, to, result.tree).map((pair) => pair.new.path)),
    hidden: new Set(
      deletedHere.map(({ path }) => path).filter((path) => includes?.(path) === false),
    ),
  };
}

/** Moves to a tree and takes local changes along. The outcome is known before a file changes. */
function mergeLocalChanges(
  context: Context,
  index: GitIndex,
  from: ObjectId,
  to: ObjectId,
  options: MergeTreesOptions,
  submodules: SubmoduleMover | undefined,
): void {
  const { repo } = context;
  const replay = replayOf(context, index, from, to, options);
  const { baseless, carried, hidden } = deviationsOf(context, from, to, replay);
  refuseLosses(context, index, to, replay);

  const gate = new WorktreeGate(repo, FORCE.checkout, index);
  for (const path of replay.removed) gate.remove(path);
  applyMerge(context, index, replay.local, replay.result, submodules);
  for (const path of hidden) gate.remove(path);

  // A local change exists only as a file, even outside a sparse checkout, and is written as a
  // checkout writes it, with its line ends converted.
  const edited = new Set(replay.changed);
  const rewritten = index.entries.filter(({ path, stage, skipWorktree }) =>
    stage === 0 && (skipWorktree ? carried : edited).has(path)
  );
  for (const entry of rewritten) index.add(checkoutFile(gate, entry));

  index.filter(({ path, stage }) => stage !== 1 || !baseless.has(path));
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
    const reach = { discardAssumed: true, discardReplacements: true };
    switchTree(repo, index, from, to, { ...request, submodules, ...reach });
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
  const submodules = moverIfAsked(context, request.recurseSubmodules, force !== false);

  return repo.updateIndex((index) => {
    const refusal = !force && reportConflicts(context, index);
    if (refusal) throw new Exit(1, `error: ${refusal}\n`, new GitError("conflict", refusal));

    cross({ context, route, request, index, from, to, submodules }, policy);
    return index;
  });
}
