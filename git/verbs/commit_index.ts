/**
 * The index that a commit is made of, and the index that is left behind.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { GitError } from "../errors.ts";
import { formatIndex, GitIndex, makeEntry, readIndex, unmergedPaths } from "../index_file.ts";
import { LockFile } from "../lock_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { collapseSparseIndex, expandSparseIndex } from "../sparse_checkout.ts";
import { distrustRecentEntries, flattenTree, writeIndexTree } from "../status.ts";
import { makePathspec, refuseUnmatched } from "./revisions.ts";
import { addPath } from "./add_path.ts";
import { type Context, Exit } from "./context.ts";
import { headTree } from "./head_tree.ts";
import { findUnstaged, sparseLimit } from "./stage.ts";

/**
 * The content of a commit: what is `staged`, that with the changes of tracked files `added`, or
 * `HEAD` with `only` those changes.
 */
export type Selection = "staged" | "added" | "only";

/** The index of a commit, and the one that the user is left with. They may be the same. */
export interface Indexes {
  readonly committed: GitIndex;
  readonly remaining: GitIndex;
}

/** Works out both indexes in memory. Without `paths`, `added` means all files and `only` none. */
export function selectContent(
  context: Context,
  selection: Selection,
  paths: ByteString[],
): Indexes {
  const remaining = context.repo.readIndex();
  return { remaining, committed: SELECTORS[selection](context, remaining, paths) };
}

type Selector = (context: Context, index: GitIndex, paths: ByteString[]) => GitIndex;

const SELECTORS: Record<Selection, Selector> = {
  staged: (_, index) => index,
  only(context, index, paths) {
    const chosen = choosePaths(context, index, paths, true);
    for (const path of chosen) stage(context, index, path);
    return onHead(context, index, new Set(chosen));
  },
  added(context, index, paths) {
    // This refuses a path that matches nothing.
    choosePaths(context, index, paths, false);

    const inside = sparseLimit(context, index);
    const { changed, removed } = findUnstaged(
      context.repo,
      index,
      makePathspec(context, paths),
      "tracked",
    );
    for (const path of removed.filter(inside)) index.remove(path);
    for (const path of changed.filter(inside)) addPath(context, index, path);
    return index;
  },
};

/** The lock on the index for the time of a commit, and the files in which hooks see its content. */
export class CommitIndex {
  readonly #context: Context;
  /** The lock of the real index, until that is in place. */
  #lock: LockFile | undefined;
  #scratch: LockFile | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.#lock = context.repo.lockIndex();
  }

  /** The file with the content of the commit. */
  get path(): ByteString {
    const file = this.#scratch ?? this.#lock;
    return file === undefined ? this.#context.repo.indexPath : `${file.path}.lock`;
  }

  /** Writes the indexes, without putting them into place. */
  offer({ committed, remaining }: Indexes): void {
    const context = this.#context;
    // The trees are needed in a moment; with them in the index they need not be made twice.
    writeIndexTree(context.repo, committed);
    write(context, remaining, this.#lock!);
    if (committed === remaining) return;

    this.#scratch = LockFile.take(context.gitPath(`next-index-${Deno.pid}`));
    write(context, committed, this.#scratch);
  }

  /** Reads the content again, after a hook may have changed it. */
  reread(): GitIndex {
    const index = readIndex(this.path, this.#context.repo.algorithm);
    expandSparseIndex(this.#context.repo, index);
    return index;
  }

  /** Puts the remaining index into place, unless it is there. */
  install(): void {
    this.#lock?.commit(this.#context.repo.fsync);
    this[Symbol.dispose]();
  }

  /** Gives up whatever is not in place. */
  [Symbol.dispose](): void {
    this.#scratch?.rollback();
    this.#lock?.rollback();
    this.#scratch = undefined;
    this.#lock = undefined;
  }
}

function write(context: Context, index: GitIndex, lock: LockFile): void {
  distrustRecentEntries(context.repo, index);
  lock.write(formatIndex(collapseSparseIndex(context.repo, index)));
  lock.close(context.repo.fsync);
}

function stage(context: Context, index: GitIndex, path: ByteString): void {
  if (index.get(path)?.skipWorktree) return;
  if (lstat(context.repo.worktreePath(path)) === undefined) index.remove(path);
  else addPath(context, index, path);
}

function choosePaths(
  context: Context,
  index: GitIndex,
  paths: ByteString[],
  withHead: boolean,
): ByteString[] {
  if (paths.length === 0) return [];

  const spec = makePathspec(context, paths);
  const committed = withHead ? flattenTree(context.repo, headTree(context)).keys() : [];
  const known = new Set([...index.entries.map(({ path }) => path), ...committed]);
  const chosen = [...known].filter((path) => spec.matches(path));
  refuseUnmatched(spec);
  return chosen;
}

/** HEAD with the chosen paths as they are in the index. */
function onHead(context: Context, index: GitIndex, chosen: Set<ByteString>): GitIndex {
  const { repo } = context;
  const entries = [...flattenTree(repo, headTree(context))].filter(([path]) => !chosen.has(path))
    .map(([path, { mode, id }]) => {
      const known = index.get(path);
      return known !== undefined && known.id === id && known.mode === mode
        ? { ...known }
        : makeEntry(path, mode, id as ObjectId);
    });
  for (const path of chosen) {
    const entry = index.get(path);
    if (entry !== undefined) entries.push({ ...entry });
  }
  const out = new GitIndex(repo.algorithm);
  out.replaceAll(entries);
  return out;
}

/** Fails when the index has conflicts. */
export function refuseUnresolved(context: Context, index: GitIndex): void {
  if (!index.unmerged) return;

  const open = unmergedPaths(index);
  context.out(open.map((path) => `U\t${path}\n`).join(""));
  throw new Exit(
    128,
    "error: A commit is not possible because you have unmerged files\n" +
      "hint: Resolve each conflict, and then run 'git add' or 'git rm' on the file.\n" +
      "fatal: Exiting because of an unresolved conflict\n",
    new GitError("conflict", `'${open[0]}' is not resolved yet`),
  );
}
