/**
 * Sparse checkouts: which tracked paths belong in the worktree, and the sparse index, in which one
 * entry stands for a directory that is left out (git-sparse-checkout, gitformat-index).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove, directoryName, exists, readTextIfAny } from "../_files.ts";
import { IgnoreRules } from "./ignore.ts";
import { cachedTreesAlong, GitIndex, type IndexEntry, makeEntry } from "../index_file.ts";
import { isGitlinkMode, isTreeMode, MODE_TREE } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { flattenTree, writeIndexTree } from "./status.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/** Whether a path belongs in the worktree. */
export type SparseFilter = (path: ByteString) => boolean;

/** The filter for the text of a `sparse-checkout` file: the nearest rule decides. */
export function sparseFilter(patterns: ByteString, fold: boolean): SparseFilter {
  const rules = new IgnoreRules(() => undefined, fold, "");
  rules.addLines(patterns);
  const directories = new Map([[".", false]]);
  const includes = (path: ByteString, directory: boolean): boolean => {
    const rule = rules.decide(path, directory);
    if (rule !== undefined) return !rule.negative;
    const parent = directoryName(path);
    if (!directories.has(parent)) directories.set(parent, includes(parent, true));
    return directories.get(parent)!;
  };
  return (path) => includes(path, false);
}

/** The filter of a worktree; `undefined` when it is not sparse. */
export function sparseFilterOf({ config, paths }: Repository): SparseFilter | undefined {
  if (!config.bool("core.sparsecheckout", false)) return undefined;
  const patterns = readTextIfAny(`${paths.gitDir}/info/sparse-checkout`);
  return patterns === undefined
    ? undefined
    : sparseFilter(patterns, config.bool("core.ignorecase", false));
}

/** The entries of the files that an entry stands for. */
function unfolded(repository: Repository, entry: IndexEntry): IndexEntry[] {
  if (!isTreeMode(entry.mode)) return [entry];
  return Array.from(
    flattenTree(repository, entry.id),
    ([path, { mode, id }]) => ({ ...makeEntry(entry.path + path, mode, id), skipWorktree: true }),
  );
}

/** The skipped entries that are on disk all the same. A missing folder costs one look. */
function strays(repository: Repository, { entries }: GitIndex): IndexEntry[] {
  const isOnDisk = (path: ByteString) => exists(repository.worktreePath(path));
  const byFolder = Map.groupBy(
    entries.filter((entry) => entry.skipWorktree),
    ({ path }) => directoryName(path),
  );
  return [...byFolder].flatMap(([folder, files]) =>
    isOnDisk(folder) ? files.filter(({ path }) => isOnDisk(path)) : []
  );
}

/** Completes an index that was read: directories become files, and what is on disk is not skipped. */
export function expandSparseIndex(repository: Repository, index: GitIndex): void {
  if (index.entries.some(({ mode }) => isTreeMode(mode))) {
    index.replaceAll(index.entries.flatMap((entry) => unfolded(repository, entry)));
    index.changed = false;
  }

  const { config } = repository;
  const trustsDisk = config.bool("core.sparsecheckout", false) &&
    !config.bool("sparse.expectfilesoutsideofpatterns", false);
  for (const entry of trustsDisk ? strays(repository, index) : []) entry.skipWorktree = false;
}

/** The entries by the outermost folder outside the cone that has nothing checked out; "" for none. */
export function groupByLeftOutFolder(
  index: GitIndex,
  includes: SparseFilter,
): Map<ByteString, IndexEntry[]> {
  const isNeeded = new Map<ByteString, boolean>();
  for (const { path, mode, skipWorktree } of index.entries) {
    if (skipWorktree && !isGitlinkMode(mode)) continue;
    for (const folder of directoriesAbove(path)) isNeeded.set(folder, true);
  }

  // In a cone, a folder has either all of its files or none.
  const isLeftOut = (folder: ByteString) =>
    !getOrInsert(isNeeded, folder, () => includes(`${folder}/file`));
  const groups = new Map<ByteString, IndexEntry[]>();
  for (const entry of index.entries) {
    getOrInsert(groups, directoriesAbove(entry.path).find(isLeftOut) ?? "", () => []).push(entry);
  }
  return groups;
}

/** The form in which an index is written: sparse where `index.sparse` asks for it. */
export function collapseSparseIndex(repository: Repository, index: GitIndex): GitIndex {
  const isWanted = ["index.sparse", "core.sparsecheckoutcone"]
    .every((key) => repository.config.bool(key, false));
  const includes = isWanted && !index.unmerged && sparseFilterOf(repository);
  if (!includes) return index;

  const groups = groupByLeftOutFolder(index, includes);
  writeIndexTree(repository, index);
  const standIn = (folder: ByteString): IndexEntry => {
    const { id } = cachedTreesAlong(index.cacheTree!, folder.split("/")).at(-1)!;
    return { ...makeEntry(`${folder}/`, MODE_TREE, id), skipWorktree: true };
  };

  const sparse = Object.assign(new GitIndex(index.algorithm), index);
  sparse.replaceAll([...groups].flatMap(([folder, entries]) => folder ? standIn(folder) : entries));
  return sparse;
}
