/**
 * The files that list commits without keeping them: `shallow` and the commit graph.
 *
 * @module
 */
import { removeFile, removeTree } from "../_files.ts";
import { GitError } from "../errors.ts";
import { CommitGraph } from "../objects/commit_graph.ts";
import type { Repository } from "../repository.ts";
import { filterShallow } from "../history/shallow.ts";

function hasStaleGraph({ objects, algorithm }: Repository): boolean {
  let graph: CommitGraph | undefined;
  try {
    graph = CommitGraph.open(objects.directory, algorithm);
    return [...graph?.ids() ?? []].some((id) => !objects.has(id));
  } catch (error) {
    if (error instanceof GitError) return true;
    throw error;
  } finally {
    graph?.close();
  }
}

/** Removes the mentions of commits that have been deleted. */
export function forgetPruned(repository: Repository): void {
  const { objects, paths, fsync } = repository;
  filterShallow(paths.commonDir, (id) => objects.has(id), fsync);
  if (!hasStaleGraph(repository)) return;

  objects.close();
  removeFile(`${objects.directory}/info/commit-graph`);
  removeTree(`${objects.directory}/info/commit-graphs`);
}
