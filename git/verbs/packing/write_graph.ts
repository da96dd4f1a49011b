/**
 * Writing the commit-graph, with or without changed-path filters.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { listDirectory, makeDirectories, removeFile, writeFileAtomically } from "../../_files.ts";
import { diffTrees } from "../../diff/tree_diff.ts";
import { GitError } from "../../errors.ts";
import { runSteps } from "../../history/steps.ts";
import { buildFilter, type FilterVersion, MAX_CHANGED_PATHS } from "../../objects/changed_paths.ts";
import {
  CommitGraph,
  formatCommitGraph,
  type GraphEntry,
  type GraphFilters,
} from "../../objects/commit_graph.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../../objects/object_store.ts";
import { parseSignature } from "../../objects/objects.ts";
import type { Repository } from "../../repository.ts";

/** The fields of a commit that a graph records. */
export type Facts = Omit<GraphEntry, "generation">;

/** The options of {@linkcode writeGraph}. */
export interface GraphOptions {
  /** The object directory. */
  directory: ByteString;
  /** Whether to write filters. By default, a graph keeps them if it has them. */
  changedPaths?: boolean | undefined;
  /** The most filters to compute. Negative for no limit. Default: `commitGraph.maxNewFilters`. */
  maxNewFilters?: number | undefined;
}

/** Reads the facts of a commit from its object. */
export function factsOf({ objects }: Repository, id: ObjectId): Facts {
  const { tree, parents, committer } = readCommit(objects, id);
  return { tree, parents, time: parseSignature(committer).time };
}

/** Returns the commits that some objects lead to. */
export function peeled({ objects }: Repository, ids: (ObjectId | undefined)[]): ObjectId[] {
  return ids.flatMap((id) => (id && peelTo(objects, id, "commit")) ?? []);
}

/** Returns the commits of `HEAD` and of all refs. */
export function tipsOf(repo: Repository): ObjectId[] {
  const refs = repo.refs.list().flatMap(({ id, broken }) => broken ? [] : id);
  return peeled(repo, [repo.refs.id("HEAD"), ...refs]);
}

/** The facts of some commits and all their ancestors. */
function ancestry(repo: Repository, tips: Iterable<ObjectId>): Map<ObjectId, Facts> {
  const ids = new Set(tips);
  const commits = new Map<ObjectId, Facts>();
  for (const id of ids) {
    const facts = factsOf(repo, id);
    commits.set(id, facts);
    for (const parent of facts.parents) ids.add(parent);
  }
  return commits;
}

/** Computes the filter between two trees; `undefined` if they cannot be read. */
function computeFilter(
  { objects }: Repository,
  before: ObjectId | undefined,
  after: ObjectId,
  version: FilterVersion,
): Uint8Array | undefined {
  // A name has two pairs if a file and a folder take each other's place.
  const maxPairs = 2 * MAX_CHANGED_PATHS + 1;
  try {
    const pairs = diffTrees(objects, before, after, { showTrees: true, maxPairs });
    const paths = new Set(pairs.map((pair) => pair.new.path));
    // Only a tree that repeats names can reach the limit with few paths.
    const isIncomplete = pairs.length >= maxPairs && paths.size <= MAX_CHANGED_PATHS;
    return isIncomplete ? undefined : buildFilter(paths, version);
  } catch (error) {
    // Without a filter, a walk reads the trees itself and reports the damage.
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

/** The filters of a new graph, if it is to have any. Those of the stored graph are taken over. */
function filtersFor(
  repo: Repository,
  commits: ReadonlyMap<ObjectId, Facts>,
  stored: CommitGraph | undefined,
  { changedPaths = stored?.hasFilters, maxNewFilters }: GraphOptions,
): GraphFilters | undefined {
  if (!changedPaths) return undefined;
  if (stored !== undefined) runSteps(stored.loadFilters());

  // Git before 2.46 reads only version 1.
  const configured = repo.config.int("commitgraph.changedpathsversion") ?? -1;
  const version = configured < 0 ? stored?.filterVersion ?? 1 : configured === 2 ? 2 : 1;
  const limit = maxNewFilters ?? repo.config.int("commitgraph.maxnewfilters") ?? -1;

  let newLeft = limit >= 0 ? limit : Infinity;
  const byCommit = new Map<ObjectId, Uint8Array>();
  for (const [id, { tree, parents }] of commits) {
    let filter = stored?.reusableFilter(id, version);
    if (filter === undefined && newLeft-- > 0) {
      filter = computeFilter(repo, parents[0] && commits.get(parents[0])!.tree, tree, version);
    }
    if (filter !== undefined) byCommit.set(id, filter);
  }
  return { version, byCommit };
}

/** Opens the graph that is about to be replaced. A damaged one has nothing to keep. */
function storedGraph({ algorithm }: Repository, directory: ByteString): CommitGraph | undefined {
  try {
    return CommitGraph.open(directory, algorithm);
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

/** Replaces the graph by one of `tips` and their ancestors. Returns false if there are no tips. */
export function writeGraph(
  repo: Repository,
  tips: Iterable<ObjectId>,
  options: GraphOptions,
): boolean {
  const { directory } = options;
  const commits = ancestry(repo, tips);
  if (commits.size === 0) return false;

  const stored = storedGraph(repo, directory);
  let data: Uint8Array;
  try {
    data = formatCommitGraph(commits, repo.algorithm, filtersFor(repo, commits, stored, options));
  } finally {
    stored?.close();
  }

  makeDirectories(`${directory}/info`);
  writeFileAtomically(`${directory}/info/commit-graph`, data, { mode: 0o444 });
  // A chain would be read no more.
  const chain = `${directory}/info/commit-graphs`;
  for (const { name } of listDirectory(chain)) removeFile(`${chain}/${name}`);
  return true;
}
