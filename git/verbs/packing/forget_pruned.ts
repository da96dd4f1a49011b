/**
 * The files that list commits without keeping them: `shallow` and the commit graph.
 *
 * @module
 */
import { removeFile, removeTree } from "../../_files.ts";
import { GitError } from "../../errors.ts";
import { CommitGraph } from "../../objects/commit_graph.ts";
import type { Repository } from "../../repository.ts";
import { filterShallow } from "../../history/shallow.ts";
import { realHistory, shallowCommits } from "../../merge_base.ts";
import { tipsOf, writeGraph } from "./write_graph.ts";

/** Decides what becomes of the graph. A stale one with filters is rewritten, since they are costly. */
function fateOfGraph({ objects, algorithm }: Repository): "keep" | "rewrite" | "remove" {
  let graph: CommitGraph | undefined;
  try {
    graph = CommitGraph.open(objects.directory, algorithm);
    if ([...graph?.ids() ?? []].every((id) => objects.has(id))) return "keep";
    return graph?.hasFilters ? "rewrite" : "remove";
  } catch (error) {
    if (error instanceof GitError) return "remove";
    throw error;
  } finally {
    graph?.close();
  }
}

/** Writes the graph of the reachable commits, and returns whether that was possible. */
function rewriteGraph(repository: Repository): boolean {
  const { objects } = repository;
  if (shallowCommits(objects).size > 0) return false;

  using _real = realHistory(objects);
  try {
    return writeGraph(repository, tipsOf(repository), { directory: objects.directory });
  } catch (error) {
    if (error instanceof GitError) return false;
    throw error;
  }
}

/** Removes the mentions of commits that have been deleted. */
export function forgetPruned(repository: Repository): void {
  const { objects, paths, fsync } = repository;
  filterShallow(paths.commonDir, (id) => objects.has(id), fsync);
  const fate = fateOfGraph(repository);
  if (fate === "keep") return;

  const isRewritten = fate === "rewrite" && rewriteGraph(repository);
  objects.close();
  if (isRewritten) return;

  removeFile(`${objects.directory}/info/commit-graph`);
  removeTree(`${objects.directory}/info/commit-graphs`);
}
