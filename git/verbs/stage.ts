/**
 * Staging what changed in the worktree.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import type { GitIndex } from "../index_file.ts";
import { ObjectBatch } from "../objects/object_batch.ts";
import type { Pathspec } from "../pathspec.ts";
import type { Repository } from "../repository.ts";
import { type SparseFilter, sparseFilterOf } from "../worktree/sparse_checkout.ts";
import { diffIndexWorktree, listUntracked, submoduleHead } from "../worktree/status.ts";
import { stageFile } from "../worktree.ts";
import type { Context } from "./context.ts";

/** The differences between the worktree and the index below some paths. */
export interface Unstaged {
  changed: ByteString[];
  removed: ByteString[];
  untracked: ByteString[];
  ignored: ByteString[];
}

/** Finds what could be staged; `scope` says how far to look beyond tracked files. */
export function findUnstaged(
  repository: Repository,
  index: GitIndex,
  pathspec: Pathspec,
  scope: "tracked" | "untracked" | "ignored",
): Unstaged {
  const found: Unstaged = { changed: [], removed: [], untracked: [], ignored: [] };
  for (
    const { new: file } of diffIndexWorktree(repository, index, pathspec, {
      submodules: () => "dirty",
    })
  ) {
    found[
      file.mode === 0 && submoduleHead(repository.worktreePath(file.path)) === undefined
        ? "removed"
        : "changed"
    ].push(file.path);
  }
  if (scope === "tracked") return found;
  const others = listUntracked(repository, index, {
    collapse: false,
    ignored: scope === "ignored",
    pathspec,
  });
  for (const kind of ["untracked", "ignored"] as const) {
    found[kind] = others[kind].map((path) => path.replace(/\/$/, ""));
  }
  return found;
}

/** Stages files; many of them go into one pack. `onError` may pass over a file that fails. */
export function stageFiles(
  repository: Repository,
  index: GitIndex,
  paths: readonly ByteString[],
  options: {
    renormalize?: boolean;
    signal?: AbortSignal;
    onError?: (path: ByteString, error: unknown) => void;
  },
): void {
  const { objects, fsync } = repository;
  const store = new ObjectBatch(objects, { fsync, window: 0, unpackLimit: fsync ? 100 : Infinity });
  for (const path of paths) {
    options.signal?.throwIfAborted();
    try {
      stageFile(repository, index, path, { ...options, store });
    } catch (error) {
      if (options.onError === undefined) throw error;
      options.onError(path, error);
    }
  }
  store.flush();
}

/** The paths that a command may change in a sparse checkout: all of them with `--sparse`. */
export function sparseLimit(context: Context, index: GitIndex, sparse = false): SparseFilter {
  const includes = sparseFilterOf(context.repo);
  return (path) => sparse || (!index.get(path)?.skipWorktree && (includes?.(path) ?? true));
}

/** Names the paths that were left alone as outside the sparse checkout; returns the exit code. */
export function reportOutsideSparse(context: Context, paths: readonly ByteString[]): number {
  if (paths.length === 0) return 0;
  context.err(
    `Leaving out these paths, which are outside the sparse checkout:\n${joinLines(paths)}`,
  );
  context.advise(
    "updateSparsePath",
    "Pass --sparse to include them, or widen the checkout with 'git sparse-checkout add'.\n" +
      "Set advice.updateSparsePath to false to hide this hint.",
  );
  return 1;
}
