/**
 * Removing files from the index and the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isDirectory, listDirectory, lstat } from "../_files.ts";
import { type Context, die, Exit } from "./context.ts";
import { headTree } from "./_head_tree.ts";
import { reportOutsideSparse, sparseLimit } from "./_stage.ts";
import { isGitlinkMode, MODE_GITLINK } from "../objects/objects.ts";
import { flattenTree, refreshIndex } from "../status.ts";
import { refuseUnstagedSubmodules, removeSubmodule, submoduleHasChanges } from "../submodules.ts";
import { removeWorktreeFile } from "../worktree.ts";
import { makePathspec } from "./_revisions.ts";
import type { Repository } from "../repository.ts";
import { GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";

/** The options of git-rm, by their long names. One that is left out follows the settings. */
export interface RemoveOptions {
  cached?: boolean | undefined;
  dryRun?: boolean | undefined;
  force?: boolean | undefined;
  ignoreUnmatch?: boolean | undefined;
  quiet?: boolean | undefined;
  recursive?: boolean | undefined;
  sparse?: boolean | undefined;
}

/** Our side of a conflicted submodule, if its worktree has anything to lose. */
function ourSubmodule(repo: Repository, index: GitIndex, path: ByteString): IndexEntry | undefined {
  const ours = index.get(path, 2), full = repo.worktreePath(path);
  return ours?.mode === MODE_GITLINK && isDirectory(full) && listDirectory(full).length > 0
    ? ours
    : undefined;
}

/** An index with one entry, which is not in conflict there. */
function indexOf(repo: Repository, { path, mode, id }: IndexEntry): GitIndex {
  const index = new GitIndex(repo.algorithm);
  index.add(makeEntry(path, mode, id));
  return index;
}

/** Removes what matches some pathspecs from the index and the worktree; returns the exit code. */
export function remove(
  context: Context,
  paths: readonly ByteString[],
  options: RemoveOptions,
): number {
  const { repo } = context;
  if (!options.cached) context.needWorkTree();

  if (paths.length === 0) die("Name the paths to remove");
  using lock = repo.lockIndex();
  const index = repo.readIndex();
  const spec = makePathspec(context, paths);
  const matching = index.entries.filter(({ path, mode }) =>
    spec.matches(path, isGitlinkMode(mode))
  );
  const chosen = [...new Set(matching.map(({ path }) => path))].filter(
    sparseLimit(context, index, options.sparse),
  );
  if (matching.some(({ mode }) => isGitlinkMode(mode))) refuseUnstagedSubmodules(repo, index);
  if (chosen.length === 0 && matching.length > 0) return reportOutsideSparse(context, paths);
  for (const path of paths) {
    const full = context.pathArgument(path).replace(/\/$/, "");
    if (spec.unmatched().includes(path)) {
      if (!options.ignoreUnmatch) die(`'${path}' did not match any file`);
    } else if (
      !options.recursive && !index.hasPath(full) && (full === "" || index.hasDirectory(full)) &&
      !/[*?[]/.test(path)
    ) {
      die(`'${path}' is a folder; pass -r to remove the files in it`);
    }
  }
  if (!options.force) {
    const head = flattenTree(repo, headTree(context));
    const state = refreshIndex(repo, index);
    const both: string[] = [], staged: string[] = [], local: string[] = [];
    for (const path of chosen) {
      const entry = index.get(path) ?? ourSubmodule(repo, index, path);
      if (entry === undefined) continue;
      const info = lstat(repo.worktreePath(path));
      if (info === undefined || (info.isDirectory && !isGitlinkMode(entry.mode))) continue;
      const localChange = state.get(path) === "modified" || state.get(path) === "type" ||
        (isGitlinkMode(entry.mode) && submoduleHasChanges(repo, indexOf(repo, entry), path));
      const known = head.get(path);
      const stagedChange = known === undefined || known.id !== entry.id ||
        known.mode !== entry.mode;
      if (localChange && stagedChange) {
        if (!(options.cached && entry.intentToAdd)) both.push(path);
      } else if (!options.cached) {
        if (stagedChange) staged.push(path);
        if (localChange) local.push(path);
      }
    }
    const advice = context.config.bool("advice.rmhints", true);
    let text = "";
    const report = (list: string[], one: string, many: string, hint: string): void => {
      if (list.length === 0) return;
      text += `error: ${list.length === 1 ? one : many}\n${
        list.map((path) => `    ${path}\n`).join("")
      }${advice ? `${hint}\n` : ""}`;
    };
    report(
      both,
      "The staged version of this file exists nowhere else:",
      "The staged versions of these files exist nowhere else:",
      "Pass -f to lose the changes.",
    );
    report(
      staged,
      "This file has staged changes:",
      "These files have staged changes:",
      "Pass --cached to only stop tracking, or -f to lose the changes.",
    );
    report(
      local,
      "This file has unstaged changes:",
      "These files have unstaged changes:",
      "Pass --cached to only stop tracking, or -f to lose the changes.",
    );
    if (text !== "") throw new Exit(1, text);
  }
  for (const path of chosen) {
    if (!options.quiet) context.out(`rm '${path}'\n`);
    if (options.dryRun) continue;
    if (!options.cached && (index.get(path) ?? index.get(path, 2))?.mode === MODE_GITLINK) {
      removeSubmodule(repo, index, path);
    }
    index.remove(path);
    if (!options.cached) removeWorktreeFile(repo, path, context.prefix);
  }
  if (options.dryRun) lock.rollback();
  else repo.writeIndex(index, lock);
  return 0;
}
