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
import { SwitchError, switchTree } from "../worktree.ts";
import { intendedEntry } from "./_add_path.ts";
import { type Cli, die, Exit, refuse } from "./_context.ts";
import { finishAutostash } from "./_merge_autostash.ts";
import { removeBranchState } from "./_merge_state.ts";
import { setOrigHead } from "./_record_commit.ts";
import { makePathspec } from "./_revision_arguments.ts";
import { describeDetached } from "./_switch_messages.ts";

/** How much a reset changes; see git-reset. */
export type ResetMode = "soft" | "mixed" | "hard" | "merge" | "keep";

interface ResetOptions {
  quiet?: boolean;
  /** Keep new files as to be added. */
  intentToAdd?: boolean;
  /** Default true. */
  refresh?: boolean;
}

/** Makes some paths of an index as a tree has them; unchanged entries keep what they know. */
export function resetEntries(
  cli: Cli,
  index: GitIndex,
  tree: ObjectId,
  wanted: (path: ByteString) => boolean,
  intentToAdd = false,
): void {
  const files = flattenTree(cli.repo, tree);
  const includes = sparseFilterOf(cli.repo);
  const entries = index.entries.filter(({ path }) => !wanted(path));
  for (const { path, mode, stage } of intentToAdd ? index.entries : []) {
    if (stage === 0 && wanted(path) && !files.has(path)) {
      entries.push(intendedEntry(cli, path, mode));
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
  cli: Cli,
  tree: ObjectId,
  paths: readonly ByteString[],
  options: ResetOptions,
): void {
  const spec = makePathspec(cli, paths);
  cli.repo.updateIndex((index) => {
    resetEntries(cli, index, tree, (path) => spec.matches(path), options.intentToAdd);
    if (spec.empty) {
      index.resolveUndo.clear();
      writeIndexTree(cli.repo, index, { dry: true });
    }
    const pairs = options.refresh === false ? [] : diffIndexWorktree(cli.repo, index);
    if (options.quiet || pairs.length === 0) return;
    cli.out(
      `Unstaged changes after reset:\n${
        joinLines(pairs.map((pair) => `${pair.status}\t${pair.new.path}`))
      }`,
    );
  });
}

/** What stands in the way of a change of the worktree, in the words of plumbing. */
export function obstacles({ conflicts }: SwitchError): ByteString {
  return joinLines([
    ...conflicts.changed.map((path) => `error: Entry '${path}' not uptodate. Cannot merge.`),
    ...conflicts.untracked.map((path) =>
      `error: Untracked working tree file '${path}' would be overwritten by merge.`
    ),
  ]);
}

/** Moves the current branch to a revision. */
export function resetTo(
  cli: Cli,
  mode: ResetMode,
  name: ByteString = "HEAD",
  options: ResetOptions = { quiet: true },
): void {
  const { repo } = cli;
  const head = repo.head();
  const target = name === "HEAD"
    ? head
    : cli.tryCommit(name) ?? refuse("not_found", `Could not parse object '${name}'.`);
  const tree = cli.treeOf(target);
  if (
    (mode === "soft" || mode === "keep") &&
    (exists(cli.gitPath("MERGE_HEAD")) || repo.readIndex().unmerged)
  ) die(`Cannot do a ${mode} reset in the middle of a merge.`);
  if (mode === "mixed") resetPaths(cli, tree, [], options);
  else if (mode !== "soft") {
    repo.updateIndex((index) => {
      try {
        switchTree(repo, index, mode === "keep" ? cli.treeOf(head) : undefined, tree, {
          force: mode === "hard",
          discardIndex: mode === "merge",
        });
      } catch (error) {
        if (!(error instanceof SwitchError)) throw error;
        throw new Exit(
          128,
          `${obstacles(error)}fatal: Could not reset index file to revision '${name}'.\n`,
          error,
        );
      }
      if (mode === "keep") resetEntries(cli, index, tree, () => true);
      index.resolveUndo.clear();
      writeIndexTree(repo, index, { dry: true });
    });
  }
  if (target !== undefined) {
    setOrigHead(cli, head);
    repo.refs.update({
      name: "HEAD",
      newId: target,
      message: `${cli.env.get("GIT_REFLOG_ACTION") ?? "reset"}: moving to ${name}`,
    });
    if (mode === "hard" && !options.quiet) {
      cli.out(`HEAD is now at ${describeDetached(cli, target)}\n`);
    }
  }
  removeBranchState(cli);
  finishAutostash(cli, false);
}
