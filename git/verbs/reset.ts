/**
 * Resetting `HEAD`, the index and the worktree.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { type GitIndex, makeEntry } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { ensureSafePath } from "../safe_path.ts";
import { sparseFilterOf } from "../sparse_checkout.ts";
import { diffIndexWorktree, flattenTree, writeIndexTree } from "../status.ts";
import { makePathspec } from "./revisions.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import { intendedEntry } from "./add_path.ts";
import { type Context, die, Exit, refuse, withExitCode } from "./context.ts";
import { treeArgument } from "./head_tree.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { forgetOperations } from "./merging/merge_state.ts";
import { setOrigHead } from "./record_commit.ts";
import { moverIfAsked, type Recursion } from "./recurse.ts";
import { describeDetached } from "./switch_messages.ts";

/** How much a reset changes; see git-reset. */
export type ResetMode = "soft" | "mixed" | "hard" | "merge" | "keep";

interface ResetOptions {
  quiet?: boolean;
  /** Keep new files as to be added. */
  intentToAdd?: boolean;
  /** Default true. */
  refresh?: boolean;
  recurseSubmodules?: Recursion;
  /** See `SwitchOptions`. A stash leaves it off, since it has not saved those files. */
  discardAssumed?: boolean;
}

/** Makes some paths of an index as a tree has them; unchanged entries keep what they know. */
export function resetEntries(
  context: Context,
  index: GitIndex,
  tree: ObjectId,
  wanted: (path: ByteString) => boolean,
  { intentToAdd = false, sparse = true } = {},
): void {
  const files = flattenTree(context.repo, tree);
  const includes = sparse ? sparseFilterOf(context.repo) : undefined;
  const entries = index.entries.filter(({ path }) => !wanted(path));
  for (const { path, mode, stage } of intentToAdd ? index.entries : []) {
    if (stage === 0 && wanted(path) && !files.has(path)) {
      entries.push(intendedEntry(context, path, mode));
    }
  }
  for (const [path, { mode, id }] of files) {
    if (!wanted(path)) continue;
    ensureSafePath(path, mode);
    const known = index.get(path);
    const skipWorktree = known?.skipWorktree ?? includes?.(path) === false;
    entries.push(
      known?.id === id && known.mode === mode && !known.intentToAdd
        ? known
        : { ...makeEntry(path, mode, id), skipWorktree },
    );
  }
  index.replaceAll(entries);
  // A file that stayed may be where a directory has come back.
  index.filter(({ path, stage }) => stage > 0 || wanted(path) || !index.hasDirectory(path));
}

/** Makes paths of the index as a tree has them; no paths are all. */
export function resetPaths(
  context: Context,
  tree: ObjectId,
  paths: readonly ByteString[],
  options: ResetOptions,
): void {
  const spec = makePathspec(context, paths);
  context.repo.updateIndex((index) => {
    resetEntries(context, index, tree, (path) => spec.matches(path), options);
    if (spec.empty) {
      index.resolveUndo.clear();
      writeIndexTree(context.repo, index, { dry: true });
    }
    const pairs = options.refresh === false ? [] : diffIndexWorktree(context.repo, index);
    if (options.quiet || pairs.length === 0) return;
    context.out(
      "These changes remain in the working tree:\n" +
        `${joinLines(pairs.map((pair) => `${pair.status}\t${pair.new.path}`))}`,
    );
  });
}

/** Describes the files that block a worktree update, in the words of the plumbing commands. */
export function obstacles({ conflicts }: SwitchError): ByteString {
  return joinLines([
    ...conflicts.changed.map((path) =>
      `error: The uncommitted changes of '${path}' are in the way`
    ),
    ...conflicts.removed.map((path) => `error: The untracked file '${path}' would be deleted`),
    ...conflicts.untracked.map((path) =>
      `error: The untracked file '${path}' would be overwritten`
    ),
  ]);
}

/** Moves the current branch to a revision. */
export function resetTo(
  context: Context,
  mode: ResetMode,
  name: ByteString = "HEAD",
  options: ResetOptions = { quiet: true },
): void {
  const { repo } = context;
  const head = repo.head();
  const target = name === "HEAD"
    ? head
    : context.tryCommit(name) ?? refuse("not_found", `Cannot find an object named '${name}'`);
  const tree = context.treeOf(target);
  if (
    (mode === "soft" || mode === "keep") &&
    (exists(context.gitPath("MERGE_HEAD")) || repo.readIndex().unmerged)
  ) die(`Cannot reset with --${mode}: a merge is in progress`);
  if (mode === "keep" && head === undefined) die("HEAD points to no commit");
  if (mode === "mixed") resetPaths(context, tree, [], options);
  else if (mode !== "soft") {
    repo.updateIndex((index) => {
      try {
        switchTree(repo, index, mode === "keep" ? context.treeOf(head) : undefined, tree, {
          force: mode === "hard",
          discardAssumed: options.discardAssumed,
          discardIndex: mode === "merge",
          submodules: moverIfAsked(context, options.recurseSubmodules, mode === "hard"),
        });
      } catch (error) {
        if (!(error instanceof SwitchError)) throw error;
        throw new Exit(
          128,
          `${obstacles(error)}fatal: Cannot reset to '${name}'\n`,
          error,
        );
      }
      // A deletion that was staged stays a local change, also outside a sparse checkout.
      if (mode === "keep") resetEntries(context, index, tree, () => true, { sparse: false });
      writeIndexTree(repo, index, { dry: true });
    });
  }
  if (target !== undefined) {
    setOrigHead(context, head);
    try {
      repo.refs.update({
        name: "HEAD",
        newId: target,
        message: `${context.env.get("GIT_REFLOG_ACTION") ?? "reset"}: moving to ${name}`,
      });
    } catch (error) {
      throw withExitCode(error, 1);
    }
    if (mode === "hard" && !options.quiet) {
      context.out(`HEAD is now at ${describeDetached(context, target)}\n`);
    }
  }
  forgetOperations(context);
  finishAutostash(context, false);
}

/** Resets some paths or, without any, the current branch; returns the exit code. */
export function reset(
  context: Context,
  mode: ResetMode,
  name: ByteString,
  paths: readonly ByteString[],
  options: ResetOptions,
): number {
  if (mode === "mixed" && context.repo.bare) {
    die("A bare repository has no index to reset; pass --soft");
  }
  if (mode !== "soft") context.needWorkTree();
  if (paths.length === 0) resetTo(context, mode, name, { ...options, discardAssumed: true });
  else if (mode === "mixed") resetPaths(context, treeArgument(context, name), paths, options);
  else die(`Cannot combine --${mode} with paths; use 'git restore'`);
  return 0;
}
