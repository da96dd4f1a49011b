/**
 * Removing files from the index and the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isDirectory, listDirectory } from "../_files.ts";
import { type Context, die, Exit } from "./context.ts";
import { headTree } from "./_head_tree.ts";
import { reportOutsideSparse, sparseLimit } from "./_stage.ts";
import { isGitlinkMode, MODE_GITLINK } from "../objects/objects.ts";
import { flattenTree, WorktreeComparer } from "../status.ts";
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

const OUR_STAGE = 2;

/** The entry that a path's file is measured against. In a conflict only a submodule has one. */
function guardedEntry(repo: Repository, index: GitIndex, path: ByteString): IndexEntry | undefined {
  const ours = index.get(path, OUR_STAGE);
  if (ours?.mode !== MODE_GITLINK) return index.get(path);

  const folder = repo.worktreePath(path);
  return isDirectory(folder) && listDirectory(folder).length > 0 ? ours : undefined;
}

/** An index with one entry, which is not in conflict there. */
function indexOf(repo: Repository, { path, mode, id }: IndexEntry): GitIndex {
  const index = new GitIndex(repo.algorithm);
  index.add(makeEntry(path, mode, id));
  return index;
}

/** Where the changes of a file are that its removal would lose. */
type Loss = "both" | "staged" | "unstaged";

const LOSSES: Record<Loss, { one: string; many: string; hint: string }> = {
  both: {
    one: "The staged version of this file exists nowhere else:",
    many: "The staged versions of these files exist nowhere else:",
    hint: "Pass -f to lose the changes.",
  },
  staged: {
    one: "This file has staged changes:",
    many: "These files have staged changes:",
    hint: "Pass --cached to only stop tracking, or -f to lose the changes.",
  },
  unstaged: {
    one: "This file has unstaged changes:",
    many: "These files have unstaged changes:",
    hint: "Pass --cached to only stop tracking, or -f to lose the changes.",
  },
};

/**
 * Finds what git-rm protects: a file must be the same in `HEAD`, index and worktree. With `cached`
 * it is enough that the staged content survives in one of the other two.
 */
function lossesOf(
  context: Context,
  index: GitIndex,
  paths: readonly ByteString[],
  cached: boolean,
): Record<Loss, ByteString[]> {
  const { repo } = context;
  const committed = flattenTree(repo, headTree(context));
  const files = new WorktreeComparer(repo, index);
  const losses: Record<Loss, ByteString[]> = { both: [], staged: [], unstaged: [] };

  for (const path of paths) {
    const entry = guardedEntry(repo, index, path);
    const info = files.info(path);
    if (entry === undefined || info === undefined || (cached && entry.intentToAdd)) continue;
    const isSubmodule = isGitlinkMode(entry.mode);
    if (info.isDirectory && !isSubmodule) continue;

    const inHead = committed.get(path);
    const isStaged = inHead?.id !== entry.id || inHead.mode !== entry.mode;
    const isEdited = isSubmodule && info.isDirectory
      ? submoduleHasChanges(repo, indexOf(repo, entry), path)
      : files.state(entry) !== "clean";

    if (isStaged && isEdited) losses.both.push(path);
    else if (!cached && (isStaged || isEdited)) losses[isStaged ? "staged" : "unstaged"].push(path);
  }
  return losses;
}

function refuseLosses(context: Context, losses: Record<Loss, ByteString[]>): void {
  let report = "";
  for (const [kind, { one, many, hint }] of Object.entries(LOSSES)) {
    const paths = losses[kind as Loss];
    if (paths.length === 0) continue;

    report += `error: ${paths.length === 1 ? one : many}\n`;
    report += paths.map((path) => `    ${path}\n`).join("");
    if (context.config.bool("advice.rmhints", true)) report += `${hint}\n`;
  }
  if (report !== "") throw new Exit(1, report);
}

/** The paths to remove, and the pathspecs that match only outside the sparse checkout. */
function choosePaths(
  context: Context,
  index: GitIndex,
  specs: readonly ByteString[],
  options: RemoveOptions,
): { paths: ByteString[]; outside: ByteString[] } {
  const pathspec = makePathspec(context, specs);
  const matches = ({ path, mode }: IndexEntry) => pathspec.matches(path, isGitlinkMode(mode));
  const isInside = sparseLimit(context, index, options.sparse);

  const chosen = index.entries.filter((entry) => isInside(entry.path) && matches(entry));
  const paths = [...new Set(chosen.map(({ path }) => path))];
  const unused = pathspec.unmatched();

  // Matching the other entries too leaves only the pathspecs that match nothing at all.
  if (unused.length > 0) index.entries.forEach(matches);
  const unknown = pathspec.unmatched();
  if (unknown.length > 0 && !options.ignoreUnmatch) die(`'${unknown[0]}' did not match any file`);

  for (const { original, match } of options.recursive ? [] : pathspec.items) {
    const folder = match.replace(/(?<=[^/])$/, "/");
    if (paths.some((path) => path.startsWith(folder))) {
      die(`'${original}' is a folder; pass -r to remove the files in it`);
    }
  }
  return { paths, outside: unused.filter((spec) => !unknown.includes(spec)) };
}

/** Removes what matches some pathspecs from the index and the worktree; returns the exit code. */
export function remove(
  context: Context,
  paths: readonly ByteString[],
  options: RemoveOptions,
): number {
  if (paths.length === 0) die("Name the paths to remove");
  const { repo } = context;
  const cached = options.cached === true;
  if (!cached) context.needWorkTree();

  using lock = repo.lockIndex();
  const index = repo.readIndex();
  const { paths: chosen, outside } = choosePaths(context, index, paths, options);
  const code = reportOutsideSparse(context, outside);
  if (chosen.length === 0) return code;

  const submodules = new Set(
    index.entries.filter(({ mode }) => isGitlinkMode(mode)).map(({ path }) => path),
  );
  if (chosen.some((path) => submodules.has(path))) refuseUnstagedSubmodules(repo, index);
  if (!options.force) refuseLosses(context, lossesOf(context, index, chosen, cached));

  if (!options.quiet) context.out(chosen.map((path) => `rm '${path}'\n`).join(""));
  if (options.dryRun) return code;

  for (const path of cached ? [] : chosen) {
    if (submodules.has(path)) removeSubmodule(repo, index, path);
    removeWorktreeFile(repo, path, context.prefix);
  }
  for (const path of chosen) index.remove(path);
  repo.writeIndex(index, lock);
  return code;
}
