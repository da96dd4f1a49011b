/**
 * The use of changed-path filters in walks: most commits are passed without reading a tree.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { trustedGraph } from "../merge_base.ts";
import { FilterKey } from "../objects/changed_paths.ts";
import { CommitGraph } from "../objects/commit_graph.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import type { Steps } from "./steps.ts";

/** A path and its folders. A change is in a filter under each, so each one can rule it out. */
function keysOf(path: ByteString): FilterKey[] {
  const plain = path.split("/").filter((name) => name !== "").join("/");
  return plain === "" ? [] : [plain, ...directoriesAbove(plain)].map((key) => new FilterKey(key));
}

/** Tells which commits leave a path alone. */
export class PathFilter {
  readonly #graph: CommitGraph | undefined;
  readonly #keys = new Map<ByteString, FilterKey[]>();

  private constructor(graph: CommitGraph | undefined) {
    this.#graph = graph;
  }

  /** Loads the filters of a store. Without any, no commit is ruled out. */
  static *open(store: ObjectStore): Steps<PathFilter> {
    const graph = trustedGraph(store);
    // A subclass may use the names of the filters' methods for members of its own.
    const hasFilters = graph?.constructor === CommitGraph && (yield* graph.loadFilters());
    return new PathFilter(hasFilters ? graph : undefined);
  }

  /** Returns true only if a file or folder is the same in a commit as in its first parent. */
  isUnchanged(commit: ObjectId, path: ByteString): boolean {
    if (this.#graph === undefined) return false;
    return !this.#graph.mayChange(commit, this.#keysOf(path));
  }

  /**
   * Returns a commit, or else an ancestor such that all commits on the way to it have one parent,
   * leave the paths alone and are not older than `since`.
   */
  skipUnchanged(commit: ObjectId, paths: readonly ByteString[], since = 0): ObjectId {
    return this.#graph?.skipUnchanged(commit, paths.map((path) => this.#keysOf(path)), since) ??
      commit;
  }

  #keysOf(path: ByteString): FilterKey[] {
    return getOrInsert(this.#keys, path, () => keysOf(path));
  }
}
