/**
 * Sparse checkouts: which tracked paths belong in the worktree, and the sparse index, in which one
 * entry stands for a directory that is left out (git-sparse-checkout, gitformat-index).
 *
 * @module
 */
import type { ByteString } from "./_bytes.ts";
import { directoryName, exists, readTextIfAny } from "./_files.ts";
import { IgnoreRules } from "./ignore.ts";
import { type CacheTree, GitIndex, type IndexEntry, makeEntry } from "./index_file.ts";
import { isGitlinkMode, isTreeMode, MODE_TREE } from "./objects/objects.ts";
import type { Repository } from "./repository.ts";
import { flattenTree, writeIndexTree } from "./status.ts";

/** Whether a path belongs in the worktree. */
export type SparseFilter = (path: ByteString) => boolean;

/** The filter for the text of a `sparse-checkout` file: the nearest rule decides. */
export function sparseFilter(patterns: ByteString, fold: boolean): SparseFilter {
  const rules = new IgnoreRules(() => undefined, fold, "");
  rules.addPattern(patterns);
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

/** Completes an index that was read: directories become files, and what is on disk is not skipped. */
export function expandSparseIndex(repository: Repository, index: GitIndex): void {
  const { config } = repository;
  if (index.entries.some(({ mode }) => isTreeMode(mode))) {
    index.replaceAll(
      index.entries.flatMap((entry) =>
        !isTreeMode(entry.mode) ? entry : Array.from(
          flattenTree(repository, entry.id),
          ([path, { mode, id }]) => ({
            ...makeEntry(entry.path + path, mode, id),
            skipWorktree: true,
          }),
        )
      ),
    );
    index.changed = false;
  }
  if (
    !config.bool("core.sparsecheckout", false) ||
    config.bool("sparse.expectfilesoutsideofpatterns", false)
  ) return;
  let absent = "/";
  for (const entry of index.entries) {
    if (!entry.skipWorktree || entry.path.startsWith(absent)) continue;
    const parent = directoryName(entry.path);
    if (exists(repository.worktreePath(entry.path))) entry.skipWorktree = false;
    else if (!exists(repository.worktreePath(parent))) absent = `${parent}/`;
  }
}

/** The form in which an index is written: sparse where `index.sparse` asks for it. */
export function collapseSparseIndex(repository: Repository, index: GitIndex): GitIndex {
  const { config } = repository;
  const wanted = config.bool("index.sparse", false) &&
    config.bool("core.sparsecheckoutcone", false);
  const includes = wanted && !index.unmerged ? sparseFilterOf(repository) : undefined;
  if (includes === undefined) return index;
  writeIndexTree(repository, index);
  const sparse = Object.assign(new GitIndex(index.algorithm), index);
  const covered = new Set<IndexEntry>();
  const directories: IndexEntry[] = [];
  const visit = (parent: CacheTree, base: ByteString): void => {
    for (const [name, node] of parent.children) {
      const path = `${base}${name}/`;
      const inside = index.entries.slice(...index.range(path));
      // In a cone, a directory has either all of its files or none.
      if (
        !includes(`${path}file`) &&
        inside.every((entry) => entry.skipWorktree && !isGitlinkMode(entry.mode))
      ) {
        for (const entry of inside) covered.add(entry);
        directories.push({ ...makeEntry(path, MODE_TREE, node.id), skipWorktree: true });
      } else visit(node, path);
    }
  };
  visit(index.cacheTree!, "");
  sparse.replaceAll(index.entries.filter((entry) => !covered.has(entry)).concat(directories));
  return sparse;
}
