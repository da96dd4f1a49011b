/**
 * Three-way merge of trees and commits, with the abilities that git-merge(1) lists for its default
 * strategy: renames of files and directories, contents line by line, and several merge bases.
 *
 * A merge has three steps. `_merge_moves.ts` finds the renames that matter, `_merge_plan.ts` puts
 * the versions of each renamed file under one path, and `_merge_writer.ts` merges path by path.
 *
 * @module
 */
import { commitLinks, mergeBases, rememberLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { MergeJob, type Three } from "./_merge_job.ts";
import { planMerge } from "./_merge_plan.ts";
import { writeMergedTree } from "./_merge_writer.ts";
import { reshape } from "./_subtree.ts";
import type { MergeTreesOptions, MergeTreesResult } from "./merge_types.ts";

export type {
  MergeConflict,
  MergeMessage,
  MergeSide,
  MergeSubmodule,
  MergeTreesOptions,
  MergeTreesResult,
  SubmoduleRepository,
} from "./merge_types.ts";

/**
 * Merges two trees that come from a base (`undefined`: from nothing). Equal subtrees are skipped,
 * so the cost depends on the size of the changes. Writes the trees and blobs of the result.
 *
 * @throws {GitError} "not_found" or "corrupt" when an object is not there or is damaged, "limit"
 * when trees nest deeper than 1,024.
 *
 * @example
 * ```ts
 * import {
 *   fromByteString,
 *   MemoryRepository,
 *   mergeTrees,
 *   readTree,
 * } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const [ours, theirs] = ["a.txt", "b.txt"];
 * const repository = MemoryRepository.init();
 * const treeOf = (path: string) => {
 *   repository.add(path, fromByteString(path));
 *   const tree = repository.writeTree();
 *   repository.remove(path);
 *   return tree;
 * };
 *
 * const { tree } = mergeTrees(repository.objects, undefined, treeOf(ours), treeOf(theirs));
 * assertEquals(readTree(repository.objects, tree).map(({ name }) => name), [ours, theirs]);
 * ```
 *
 * @category Diffs and merges
 */
export function mergeTrees(
  store: ObjectStore,
  baseTree: ObjectId | undefined,
  oursTree: ObjectId,
  theirsTree: ObjectId,
  options: MergeTreesOptions = {},
): MergeTreesResult {
  const base = baseTree ?? store.algorithm.emptyTree;
  return runMerge(store, { base, ours: oursTree, theirs: theirsTree }, options, 0);
}

/**
 * Merges two commits; several merge bases are merged into a virtual one first, conflicts included.
 *
 * @throws {GitError} As {@linkcode mergeTrees}.
 *
 * @example
 * ```ts
 * import { MemoryRepository, mergeCommits } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const bytes = (text: string) => new TextEncoder().encode(text);
 * const author = "Ada <ada@example.com> 1700000000 +0000";
 * const repository = MemoryRepository.init();
 * repository.add("a.txt", bytes("1\n2\n3\n4\n"));
 * repository.commit({ author, message: "first\n" });
 * repository.switchTo("side");
 * repository.add("a.txt", bytes("1\n2\n3\nfour\n"));
 * const theirs = repository.commit({ author, message: "theirs\n" });
 * repository.switchTo("master");
 * repository.add("a.txt", bytes("1\n2\n3\n5\n"));
 * const ours = repository.commit({ author, message: "ours\n" });
 *
 * const merged = mergeCommits(repository.objects, ours, theirs);
 * assertEquals(merged.clean, false);
 * assertEquals(merged.messages.map(({ text }) => text), [
 *   "Auto-merging a.txt",
 *   "CONFLICT (content): Merge conflict in a.txt",
 * ]);
 * ```
 *
 * @category Diffs and merges
 */
export function mergeCommits(
  store: ObjectStore,
  ours: ObjectId,
  theirs: ObjectId,
  options: MergeTreesOptions = {},
  bases?: readonly ObjectId[],
): MergeTreesResult {
  return mergeOver(store, bases ?? mergeBases(store, ours, [theirs]), { ours, theirs }, options, 0);
}

function mergeOver(
  store: ObjectStore,
  bases: readonly ObjectId[],
  commits: { ours: ObjectId; theirs: ObjectId },
  options: MergeTreesOptions,
  nesting: number,
): MergeTreesResult {
  const treeOf = (commit: ObjectId) => commitLinks(store, commit).tree;
  const mergeTwoBases = (ours: ObjectId, theirs: ObjectId): ObjectId => {
    const { tree } = mergeOver(store, mergeBases(store, theirs, [ours]), { ours, theirs }, {
      ...options,
      ours: "Temporary merge branch 1",
      theirs: "Temporary merge branch 2",
    }, nesting + 1);
    const parents = [ours, theirs];
    const time = Math.max(...parents.map((parent) => commitLinks(store, parent).time));
    return rememberLinks(store, { tree, parents, time });
  };

  const base = bases.length === 0
    ? store.algorithm.emptyTree
    : treeOf(bases.reduceRight(mergeTwoBases));
  const label = (nesting === 0 ? options.base : undefined) ?? baseLabel(bases, options);
  const trees = { base, ours: treeOf(commits.ours), theirs: treeOf(commits.theirs) };
  return runMerge(store, trees, { ...options, base: label }, nesting);
}

/** The label behind the base's conflict marker, as Git writes it. */
function baseLabel(bases: readonly ObjectId[], options: MergeTreesOptions): string {
  if (bases.length === 0) return "empty tree";
  if (bases.length > 1) return "merged common ancestors";
  return options.abbreviate?.(bases[0]!) ?? bases[0]!.slice(0, 7);
}

function runMerge(
  store: ObjectStore,
  trees: Three<ObjectId>,
  options: MergeTreesOptions,
  nesting: number,
): MergeTreesResult {
  const { subtree } = options;
  if (subtree !== undefined) {
    // Between two merge bases, neither is known to be the larger project.
    trees = reshape(store, trees, nesting === 0 ? subtree : subtree.replace(/^\.\//, ""));
  }

  const job = new MergeJob(store, trees, options, nesting);
  return job.finish(writeMergedTree(job, planMerge(job)));
}
