/**
 * Resetting `HEAD`, the index and the worktree.
 *
 * @module
 */
import { unlessDenied } from "../../_internal/permissions.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { type GitIndex, makeEntry } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { sparseFilterOf } from "../worktree/sparse_checkout.ts";
import { diffIndexWorktree, flattenTree, writeIndexTree } from "../worktree/status.ts";
import { makePathspec } from "./revisions.ts";
import { SwitchError, type SwitchOptions, switchTree } from "../worktree.ts";
import { intendedEntry } from "./add_path.ts";
import { type Context, die, Exit, refuse, withExitCode } from "./context.ts";
import { treeArgument } from "./head_tree.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { forgetOperations } from "./merging/merge_state.ts";
import { setOrigHead } from "./record_commit.ts";
import { moverIfAsked, type Recursion } from "./recurse.ts";
import { idAndSubject } from "./switch_messages.ts";
import { MODE_FILE } from "../objects/objects.ts";
import { UNLISTED_CHANGES } from "./switching/report.ts";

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
  for (const path of new Set(intentToAdd ? index.entries.map(({ path }) => path) : [])) {
    if (wanted(path) && !files.has(path)) entries.push(intendedEntry(context, path, MODE_FILE));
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
    if (options.refresh === false) return;

    const pairs = unlessDenied(() => diffIndexWorktree(context.repo, index));
    if (options.quiet || pairs?.length === 0) return;
    if (pairs === undefined) return context.out(UNLISTED_CHANGES);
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

/** A reset whose target has been looked up. An unborn branch has no commit. */
interface Reset {
  readonly context: Context;
  readonly name: ByteString;
  readonly from: ObjectId | undefined;
  readonly to: ObjectId | undefined;
  readonly tree: ObjectId;
  readonly options: ResetOptions;
}

/** Each mode in full. The branch moves only once the index and the files are in place. */
const MODES: Record<ResetMode, readonly ((reset: Reset) => void)[]> = {
  hard: [inIndex(overwriteFiles), moveBranch, announce],
  keep: [refuseDuringMerge, inIndex(keepLocalChanges), moveBranch],
  merge: [inIndex(keepUnstagedChanges), moveBranch],
  mixed: [({ context, tree, options }) => resetPaths(context, tree, [], options), moveBranch],
  soft: [refuseDuringMerge, moveBranch],
};

function refuseDuringMerge({ context }: Reset): void {
  if (context.repo.readIndex().unmerged || exists(context.gitPath("MERGE_HEAD"))) {
    die("While a merge is in progress, only --hard, --merge and --mixed can reset");
  }
}

/** Makes a step of a change to the index and the files. */
function inIndex(change: (reset: Reset, index: GitIndex) => void): (reset: Reset) => void {
  return (reset) => {
    const { repo } = reset.context;
    try {
      repo.updateIndex((index) => {
        change(reset, index);
        writeIndexTree(repo, index, { dry: true });
      });
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      throw new Exit(128, `${obstacles(error)}fatal: Cannot reset to '${reset.name}'\n`, error);
    }
  };
}

function switchOptions({ context, options }: Reset, force: boolean): SwitchOptions {
  const submodules = moverIfAsked(context, options.recurseSubmodules, force);
  return { force, submodules, discardAssumed: options.discardAssumed };
}

function overwriteFiles(reset: Reset, index: GitIndex): void {
  switchTree(reset.context.repo, index, undefined, reset.tree, switchOptions(reset, true));
}

function keepUnstagedChanges(reset: Reset, index: GitIndex): void {
  const options = { ...switchOptions(reset, false), discardIndex: true };
  switchTree(reset.context.repo, index, undefined, reset.tree, options);
}

function keepLocalChanges(reset: Reset, index: GitIndex): void {
  const { context, from, tree } = reset;
  const base = context.treeOf(from ?? die("HEAD points to no commit"));
  switchTree(context.repo, index, base, tree, switchOptions(reset, false));
  // A deletion that was staged stays a local change, also outside a sparse checkout.
  resetEntries(context, index, tree, () => true, { sparse: false });
}

/** Records a reset in the refs, which ends whatever operation was under way. */
function moveBranch({ context, name, from, to }: Reset): void {
  if (to !== undefined) {
    const message = `${context.env.get("GIT_REFLOG_ACTION") ?? "reset"}: moving to ${name}`;
    setOrigHead(context, from);
    try {
      context.repo.refs.update({ name: "HEAD", newId: to, message });
    } catch (error) {
      throw withExitCode(error, 1);
    }
  }

  forgetOperations(context);
  finishAutostash(context, false);
}

function announce({ context, to, options }: Reset): void {
  if (to && !options.quiet) context.out(`HEAD is now at ${idAndSubject(context, to)}\n`);
}

/** Moves the current branch to a revision. */
export function resetTo(
  context: Context,
  mode: ResetMode,
  name: ByteString = "HEAD",
  options: ResetOptions = { quiet: true },
): void {
  const from = context.repo.head();
  const to = name === "HEAD"
    ? from
    : context.tryCommit(name) ?? refuse("not_found", `Cannot find an object named '${name}'`);

  const reset = { context, name, from, to, tree: context.treeOf(to), options };
  for (const step of MODES[mode]) step(reset);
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
  if (mode !== "soft") context.demandWorkTree();
  if (paths.length === 0) resetTo(context, mode, name, { ...options, discardAssumed: true });
  else if (mode === "mixed") resetPaths(context, treeArgument(context, name), paths, options);
  else die(`Cannot combine --${mode} with paths; use 'git restore'`);
  return 0;
}
