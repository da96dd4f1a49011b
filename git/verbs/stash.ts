/**
 * Putting local changes away and bringing them back.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { directoriesAbove, lstat, removeEmptyDirectories, removeFile } from "../_files.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { flattenTree, listUntracked, WorktreeComparer } from "../status.ts";
import { checkoutFile, removeWorktreeFile } from "../worktree.ts";
import { makePathspec } from "./revisions.ts";
import {
  applyStash,
  hasLocalChanges,
  makeStash,
  type StashOutcome,
  storeStash,
} from "./stash_commit.ts";
import { type Context, die, Exit } from "./context.ts";
import { reset, resetTo } from "./reset.ts";
import { showStatus } from "./status.ts";
import { restore } from "./restore.ts";
import { headTree } from "./head_tree.ts";
import { unmergedPaths } from "../index_file.ts";
import { sparseLimit } from "./stage.ts";

/** The options of git-stash, by their long names. One that is left out follows the settings. */
export interface StashOptions {
  all?: boolean | undefined;
  includeUntracked?: boolean | undefined;
  quiet?: boolean | undefined;
  keepIndex?: boolean | undefined;
  message?: ByteString | undefined;
  /** Chooses the part to put away. Default: everything. */
  choose?: (() => StashPart) | undefined;
}

/** The ref whose reflog is the list of stashes. */
export const STASH_REF = "refs/stash";

/** A stash, with its place in the list. */
export interface NamedStash {
  readonly id: ObjectId;
  /** The name that was given for it. */
  readonly name: ByteString;
  /** Its place in the log; `undefined` for a commit given otherwise. */
  readonly index: number | undefined;
}

/** The stash that a name or number means; by default the newest. */
export function findStash(context: Context, text: ByteString | undefined): NamedStash {
  const { repo } = context;
  let name = text ?? `${STASH_REF}@{0}`;
  if (text === undefined && !repo.refs.exists(STASH_REF)) {
    throw new Exit(1, "No stash entries found.\n");
  }
  if (/^\d+$/.test(name)) name = `${STASH_REF}@{${name}}`;
  const match = /^(?:refs\/)?stash(?:@\{(\d+)\})?$/.exec(name);
  let id: ObjectId | undefined;
  let index: number | undefined;
  if (match !== null) {
    index = Number(match[1] ?? 0);
    const entries = repo.refs.readLog(STASH_REF) ?? [];
    id = entries.at(-1 - index)?.newId;
    if (entries.length === 0) throw new Exit(1, `error: There is no stash '${name}'\n`);
    if (id === undefined) die(`The stash's list ends after ${entries.length} entries`);
  } else id = context.tryRevision(name);
  if (id === undefined) throw new Exit(1, `error: There is no stash '${text}'\n`);
  const commit = peelTo(repo.objects, id, "commit");
  if (commit === undefined || readCommit(repo.objects, commit).parents.length < 2) {
    die(`The commit '${text}' was not made by 'git stash'`);
  }
  return { id: commit, name, index };
}

/** A part of the local changes. */
export interface StashPart {
  /** The tree that it makes of `HEAD`. */
  tree: ObjectId;
  /** Takes it out of the worktree; returns whether that worked. */
  remove(): boolean;
}

/** Puts the changes of some paths, or of all, away; returns whether there were any. */
export function pushStash(
  context: Context,
  paths: readonly ByteString[],
  options: StashOptions,
): boolean {
  context.needWorkTree();
  const { repo } = context;
  const quiet = options.quiet === true;

  const all = options.all === true, includeUntracked = options.includeUntracked || all;
  let spec: Pathspec | undefined;
  if (paths.length > 0) spec = makePathspec(context, paths);
  const head = repo.head();
  if (head === undefined) throw new Exit(1, "Cannot stash before the first commit\n");
  const index = repo.readIndex();
  const found = includeUntracked
    ? listUntracked(repo, index, { collapse: false, ignored: all, pathspec: spec })
    : undefined;
  const untracked = found?.untracked.concat(all ? found.ignored : []);
  if (spec !== undefined && !includeUntracked) {
    for (const path of paths) {
      const one = makePathspec(context, [path]);
      if (!index.entries.some((entry) => one.matches(entry.path))) {
        throw new Exit(
          1,
          `error: '${path}' did not match any file that is tracked; pass -u to stash ` +
            "untracked files\n",
        );
      }
    }
  }
  if (index.unmerged) {
    context.out(joinLines(unmergedPaths(index).map((path) => `${path}: needs merge`)));
    throw new Exit(1, "error: Cannot update the index\n");
  }
  const part = options.choose && hasLocalChanges(repo, spec) ? options.choose() : undefined;
  const made = makeStash(context, options.message, { untracked, spec, tree: part?.tree });
  if (made === undefined) {
    if (!quiet) context.out("No local changes to save\n");
    return false;
  }
  storeStash(context, made.id, made.message);
  if (!quiet) context.out(`Saved working directory as '${made.message}'\n`);
  // The saved changes are removed from the worktree.
  if (part !== undefined) {
    if (!part.remove()) {
      throw new Exit(1, "The changes are stashed, but cannot be taken out of the working tree\n");
    }
    if (!options.keepIndex) reset(context, "mixed", "HEAD", paths, { quiet: true });
    return true;
  }
  if (spec === undefined) {
    if (untracked !== undefined) removeUntracked(context, untracked);
    resetTo(context, "hard", "HEAD", { quiet: true, recurseSubmodules: false });
  } else discardPaths(context, spec, untracked ?? []);
  const staged = commitLinks(repo.objects, made.id).parents[1]!;
  if (options.keepIndex) {
    restore(context, spec === undefined ? [":/"] : paths, {
      source: staged,
      staged: true,
      worktree: true,
    });
  }
  return true;
}

/** Removes files that were saved, and the untracked directories that are empty then. */
function removeUntracked({ repo, prefix }: Context, paths: readonly ByteString[]): void {
  for (const path of paths) if (!path.endsWith("/")) removeFile(repo.worktreePath(path));
  for (const path of listUntracked(repo, repo.readIndex(), { emptyDirectories: true }).untracked) {
    if (!prefix.startsWith(path)) removeEmptyDirectories(repo.worktreePath(path.slice(0, -1)));
  }
}

/** Makes the index and the worktree as `HEAD` has them, for some paths. */
function discardPaths(context: Context, spec: Pathspec, untracked: readonly ByteString[]): void {
  const { repo, prefix } = context;
  const files = flattenTree(repo, headTree(context));
  repo.updateIndex((index) => {
    const added = index.entries.map(({ path }) => path).filter((path) =>
      !files.has(path) && spec.matches(path)
    );
    for (const path of added.concat(untracked.filter((path) => !path.endsWith("/")))) {
      index.remove(path);
      removeWorktreeFile(repo, path, prefix);
    }
    const comparer = new WorktreeComparer(repo, index), inside = sparseLimit(context, index);
    for (const [path, { mode, id }] of files) {
      if (!spec.matches(path)) continue;
      const entry = index.get(path);
      const unstaged = entry?.id === id && entry.mode === mode;
      if (unstaged && (!inside(path) || comparer.state(entry) === "clean")) continue;
      index.add(checkoutFile(repo, path, mode, id));
    }
  });
}

/** The files of a tree, sorted by path. */
export function sortedFiles(
  context: Context,
  tree: ObjectId,
): [ByteString, { mode: number; id: ObjectId }][] {
  return [...flattenTree(context.repo, tree)].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Applies a stash and drops it, unless there are conflicts; returns the exit code. */
export function popStash(
  context: Context,
  stash: NamedStash,
  { index = false, quiet = false },
): number {
  if (stash.index === undefined) {
    throw new Exit(1, `error: '${stash.name}' is not an entry of the stash's list\n`);
  }
  if (unstash(context, stash, { index, quiet }) === "applied") {
    return dropStash(context, stash, quiet);
  }
  context.out("The entry stays in the stash; drop it when you no longer need it.\n");
  return 1;
}

/** Applies a stash with its untracked files; `index` restores what was staged. */
export function unstash(
  context: Context,
  stash: NamedStash,
  { index = false, quiet = false },
): StashOutcome {
  const { repo } = context;
  context.needWorkTree();
  const untracked = commitLinks(repo.objects, stash.id).parents[2];
  const files = untracked === undefined ? [] : sortedFiles(context, context.treeOf(untracked));
  let outcome = applyStash(context, stash.id, { index, quiet });
  if (outcome === "refused") return outcome;
  const info = (path: ByteString) => lstat(repo.worktreePath(path));
  let taken = "";
  for (const [path, { mode, id }] of files) {
    const above = directoriesAbove(path).find((one) => info(one)?.isDirectory === false);
    if (above === undefined && info(path) === undefined) checkoutFile(repo, path, mode, id);
    else taken += `${above ?? path} already exists, no checkout\n`;
    if (above !== undefined) break;
  }
  if (taken !== "") {
    context.err(`${taken}error: Cannot bring back the stash's untracked files\n`);
    outcome = "blocked";
  }
  if (!quiet) {
    context.reopen();
    showStatus(context);
  }
  return outcome;
}

/** Takes a stash off the list; returns the exit code. */
export function dropStash(context: Context, stash: NamedStash, quiet: boolean): number {
  const { refs } = context.repo;
  if (stash.index === undefined) {
    throw new Exit(1, `error: '${stash.name}' is not an entry of the stash's list\n`);
  }
  const entries = refs.readLog(STASH_REF) ?? [];
  const at = entries.length - 1 - stash.index;
  const kept = entries.filter((_, i) => i !== at);
  // The chain of old and new ids stays closed.
  const next = kept[at];
  if (next !== undefined) {
    kept[at] = { ...next, oldId: kept[at - 1]?.newId ?? context.repo.algorithm.zero };
  }
  if (kept.length === 0) refs.update({ name: STASH_REF, newId: context.repo.algorithm.zero });
  else {
    refs.writeLog(STASH_REF, kept);
    refs.update({ name: STASH_REF, newId: kept.at(-1)!.newId, skipReflog: true });
  }
  if (!quiet) context.out(`Dropped ${stash.name} (${stash.id})\n`);
  return 0;
}
