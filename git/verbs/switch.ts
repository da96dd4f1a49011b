/**
 * Switching to a branch or a commit.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { applyMerge } from "./merging/apply_merge.ts";
import { type Context, die, Exit, refuse } from "./context.ts";
import { mergeBaseOrRevision } from "./head_tree.ts";
import { type conflictStyle, mergeSettings } from "./merging/merge_settings.ts";
import { forgetOperations } from "./merging/merge_state.ts";
import { moverIfAsked, type Recursion } from "./recurse.ts";
import { obstacles, resetEntries } from "./reset.ts";
import { findUnstaged, stageFiles } from "./stage.ts";
import { trackingText } from "./status_text.ts";
import { describeDetached, switchMessage } from "./switch_messages.ts";
import { mergeTrees, type MergeTreesOptions } from "../diff/merge_trees.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { GitError } from "../errors.ts";
import { type GitIndex, unmergedPaths } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { Pathspec } from "../pathspec.ts";
import { isRefName } from "../refs/ref_name.ts";
import { prettyRef } from "../refspec.ts";
import { walkCommits } from "../rev_list.ts";
import { interpretBranchName, mapRefspec } from "../revision.ts";
import { diffTreeIndex, flattenTree, writeIndexTree } from "../status.ts";
import {
  checkoutFile,
  removeWorktreeFile,
  type SubmoduleMover,
  SwitchError,
  switchTree,
} from "../worktree.ts";
import { checkedOutAt, listWorktrees } from "../worktree_list.ts";
import { branchStart, configuredTrack, createBranch, type Tracking } from "./create_branch.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { quotePath } from "../quote.ts";
import { sparseFilterOf } from "../sparse_checkout.ts";

/** How to switch. */
export interface SwitchRequest {
  /** A branch to make. */
  create?: ByteString | undefined;
  /** Whether that branch may exist. */
  reset?: boolean;
  detach?: boolean;
  /** A branch without history to start. */
  orphan?: ByteString | undefined;
  /** Whether that one starts without files. */
  empty?: boolean;
  force?: boolean;
  /** Merge local changes that are in the way, with conflicts in this style. */
  merge?: ReturnType<typeof conflictStyle> | undefined;
  quiet?: boolean;
  /** Whether a branch that another worktree has may be taken. */
  ignoreOthers?: boolean;
  overwriteIgnored?: boolean;
  track?: Tracking;
  /** Whether a branch that only a remote has is created. Default: `checkout.guess`. */
  guess?: boolean | undefined;
  recurseSubmodules?: Recursion;
  createLog?: boolean;
  progress?: (done: number, total: number) => void;
  signal?: AbortSignal;
}

/** The remote-tracking branch that a name stands for when nothing here has that name. */
export function guessRemote(context: Context, name: ByteString): ByteString | undefined {
  const { config, refs } = context.repo;
  const candidates = (remote: ByteString) =>
    config.all(`remote.${remote}.fetch`).flatMap((spec) =>
      mapRefspec(spec, `refs/heads/${name}`) ?? []
    ).filter((ref) => refs.id(ref) !== undefined).slice(0, 1);
  const found = config.subsections("remote").flatMap(candidates);
  if (found.length <= 1) return found[0];
  return candidates(config.get("checkout.defaultremote") ?? "")[0] ??
    die(`${found.length} remotes have a branch '${name}'; choose one with --track REMOTE/${name}`);
}

/** The remote-tracking branch from which an unknown branch is created, if the request allows it. */
export function guessStart(
  context: Context,
  name: ByteString,
  request: SwitchRequest,
): ByteString | undefined {
  const allowed = (request.guess ?? context.config.bool("checkout.guess", true)) &&
    request.create === undefined && request.orphan === undefined && !request.detach;
  return allowed ? guessRemote(context, name) : undefined;
}

/** The arguments of {@linkcode switchTo} for a name: a revision, or a branch that is to be created. */
export function switchTarget(
  context: Context,
  name: ByteString,
  create: boolean,
  request: SwitchRequest,
): [ByteString | undefined, SwitchRequest] {
  const start = create || context.tryRevision(name) !== undefined
    ? undefined
    : guessStart(context, name, request);
  return create || start !== undefined ? [start, { ...request, create: name }] : [name, request];
}

/** Explains a detached `HEAD`. */
export function adviseDetached(context: Context, name: ByteString): void {
  if (!context.config.bool("advice.detachedhead", true)) return;
  context.err(
    `You are now at '${name}', on no branch: HEAD is detached.\n` +
      "Commits that you make here belong to no branch, and are easy to lose.\n\n" +
      "  To keep them on a new branch: git switch -c NAME\n" +
      "  To go back:                   git switch -\n\n" +
      "Set advice.detachedHead to false to hide this note.\n\n",
  );
}

/** Refuses a branch that another worktree has checked out: commits there would vanish from it. */
export function refuseTaken(context: Context, branch: ByteString): void {
  const { repo } = context;
  if (repo.headBranch() === branch) return;
  const others = listWorktrees(repo).filter(({ gitDir }) => gitDir !== repo.paths.gitDir);
  const at = checkedOutAt(others, branch);
  if (at === undefined) return;
  refuse(
    "conflict",
    `The branch '${branch.replace(/^refs\/heads\//, "")}' is in use by the worktree ` +
      `'${at.path}'`,
  );
}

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

function switchFiles(
  context: Context,
  name: ByteString,
  target: ObjectId | undefined,
  request: SwitchRequest,
): void {
  const { repo } = context;
  // After `clone --no-checkout` there is no index yet, and every file is new.
  const from = context.treeOf(exists(repo.indexPath) ? repo.head() : undefined),
    to = context.treeOf(target);
  repo.updateIndex((index) => {
    if (index.unmerged && !request.force) {
      context.out(joinLines(unmergedPaths(index).map((path) => `${path}: needs merge`)));
      const message = "The index has conflicts; resolve them first";
      throw new Exit(1, `error: ${message}\n`, new GitError("conflict", message));
    }
    const submodules = moverIfAsked(context, request.recurseSubmodules, request.force ?? false);
    try {
      switchTree(repo, index, from, to, { ...request, submodules, discardAssumed: true });
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      if (request.force) {
        throw new Exit(
          128,
          `error: The uncommitted changes of '${error.conflicts.changed[0]}' are in the way\n`,
          error,
        );
      }
      const style = repo.head() === undefined ? undefined : request.merge;
      if (style === undefined || error.conflicts.untracked.length > 0) {
        throw new Exit(style ? 128 : 1, switchMessage(error, "checkout"), error);
      }
      mergeLocalChanges(context, index, from, to, {
        ours: name,
        base: prettyRef(repo.headBranch() ?? context.abbrev(repo.head()!)),
        style,
      }, submodules);
    }
    index.resolveUndo.clear();
    if (!index.unmerged) writeIndexTree(repo, index, { dry: true });
    if (request.quiet || request.force || target === undefined) return;
    for (const pair of diffTreeIndex(repo, to, index, { cached: false })) {
      if (pair.status !== "U") {
        context.out(
          `${pair.status}\t${
            quotePath(pair.new.path, context.config.bool("core.quotepath", true))
          }\n`,
        );
      }
    }
  });
}

function checkNewBranch(context: Context, name: ByteString, request: SwitchRequest): void {
  const full = `refs/heads/${name}`;
  if (name.startsWith("-") || name === "HEAD" || !isRefName(full)) {
    refuse("invalid", `'${name}' is not a valid branch name`);
  }
  if (context.repo.refs.exists(full) && !request.reset) {
    refuse("exists", `a branch named '${name}' already exists`);
  }
  const blocking = context.repo.refs.conflict(full);
  if (blocking !== undefined) {
    refuse("conflict", `cannot lock ref '${full}': '${blocking}' is in the way`);
  }
}

/** Switches to a branch or commit, by default the current one; returns the exit code. */
export function switchTo(
  context: Context,
  typed: ByteString | undefined,
  request: SwitchRequest,
): number {
  const { repo } = context;
  const { refs, algorithm: { zero } } = repo;
  const { quiet = false, track = configuredTrack(context.config) } = request;
  const oldHead = repo.head(), oldBranch = repo.headBranch();
  const name = interpretBranchName(repo, typed === "-" ? "@{-1}" : typed ?? "HEAD");
  const tip = name === "HEAD" ? undefined : refs.id(`refs/heads/${name}`);
  const fresh = request.create ?? request.orphan;
  const found = tip ?? mergeBaseOrRevision(context, name);
  if (found === undefined && (typed !== undefined || fresh === undefined)) {
    if (typed === undefined) refuse("not_found", "You are on a branch yet to be born");
    refuse("not_found", `Cannot find a branch or commit named '${typed}'`);
  }
  const target = found &&
    (peelTo(repo.objects, found, "commit") ??
      refuse("not_found", `'${name}' does not lead to a tree`));
  const branch = fresh ?? (tip === undefined || request.detach ? undefined : name);
  const full = `refs/heads/${branch}`;
  if (fresh !== undefined) checkNewBranch(context, fresh, request);
  if (branch !== undefined && !request.ignoreOthers) refuseTaken(context, full);
  const creates = request.create !== undefined && target !== undefined;
  if (creates) branchStart(context, name, track);
  if (
    fresh === undefined || typed !== undefined || request.force || request.empty ||
    (target && !exists(repo.indexPath))
  ) switchFiles(context, name, request.empty ? undefined : target, request);
  if (!quiet && oldBranch === undefined && oldHead !== undefined && oldHead !== target) {
    leaving(context, oldHead, target!);
  }
  const message = context.env.get("GIT_REFLOG_ACTION") ??
    `checkout: moving from ${oldBranch?.replace(/^refs\/heads\//, "") ?? oldHead} to ${
      branch ?? name
    }`;
  if (branch !== undefined) {
    // On an unborn branch there is nothing to reset another branch to, and no move to log.
    const unborn = target === undefined && request.create !== undefined;
    const existed = !unborn && refs.exists(full);
    if (creates) {
      createBranch(context, branch, name, {
        force: true,
        evenIfInUse: true,
        reflog: request.createLog ?? false,
        quiet,
        track,
      });
    }
    refs.setSymbolic("HEAD", full, unborn ? "checkout -b" : message);
    const [same, other] = fresh === undefined
      ? ["Already on", "Switched to branch"]
      : ["Reset branch", "Switched to and reset branch"];
    if (!quiet) {
      context.err(
        `${
          !existed ? "Switched to a new branch" : oldBranch === full ? same : other
        } '${branch}'\n`,
      );
    }
    if (!quiet && existed) context.out(trackingText(context, branch, true));
  } else if ((name !== "HEAD" && name !== "@") || request.detach) {
    refs.update({ name: "HEAD", newId: target, noDeref: true, message });
    if (!quiet && oldBranch !== undefined && !request.detach) adviseDetached(context, name);
    if (!quiet) context.err(`HEAD is now at ${describeDetached(context, target!)}\n`);
  }
  forgetOperations(context);
  finishAutostash(context, false);
  return context.runHook("post-checkout", [oldHead ?? zero, target ?? zero, "1"]) === 0 ? 0 : 1;
}

function leaving(context: Context, old: ObjectId, target: ObjectId): void {
  const { repo } = context;
  const tips = repo.refs.list().filter((ref) => !ref.broken).map((ref) =>
    peelTo(repo.objects, ref.id, "commit")
  ).filter((id): id is string => id !== undefined);
  const lost = [...walkCommits(repo.objects, { include: [old], exclude: [...tips, target] })];
  if (lost.length === 0) {
    context.err(`Leaving the detached commit ${describeDetached(context, old)}\n`);
    return;
  }
  const shown = lost.slice(0, 4).map(({ id }) => `  ${describeDetached(context, id)}\n`).join("");
  context.err(
    `No branch leads to the ${lost.length} commit${lost.length === 1 ? "" : "s"} that you ` +
      "are leaving:\n\n" +
      `${shown}${lost.length > 4 ? ` ... and ${lost.length - 4} more.\n` : ""}\n`,
  );
  context.err(
    `To keep ${lost.length === 1 ? "it" : "them"}: git branch NAME ${context.abbrev(old)}\n\n`,
  );
}

/** Switches as {@linkcode switchTo} does, and by default overwrites ignored files. */
export function switchBranch(
  context: Context,
  name: ByteString | undefined,
  request: SwitchRequest = {},
): number {
  context.needWorkTree();
  return switchTo(context, name, { overwriteIgnored: true, ...request });
}
