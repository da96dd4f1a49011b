/**
 * The index that a commit is made of, and the index that is left behind.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove, lstat } from "../_files.ts";
import { GitError } from "../errors.ts";
import { GitIndex, type IndexEntry, makeEntry, readIndex, unmergedPaths } from "../index_file.ts";
import { LockFile } from "../lock_file.ts";
import { expandSparseIndex } from "../worktree/sparse_checkout.ts";
import { flattenTree, writeIndexTree } from "../worktree/status.ts";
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
    const { repo } = context;
    const base = [...flattenTree(repo, headTree(context))].map(([path, { mode, id }]) => {
      // An entry of the index also has the file's stat data.
      const known = index.get(path);
      return known?.id === id && known.mode === mode ? known : makeEntry(path, mode, id);
    });
    const spec = makePathspec(context, paths, { isFile: (path) => index.hasPath(path) });
    const isNamed = ({ path }: IndexEntry) => paths.length > 0 && spec.matches(path);
    const named = new Set(index.entries.concat(base).filter(isNamed).map(({ path }) => path));
    refuseUnmatched(spec);

    const inView = [...named].filter((path) => !index.get(path)?.skipWorktree);
    const onDisk = new Set(inView.filter((path) => lstat(repo.worktreePath(path))));
    record(context, index, inView.filter((path) => !onDisk.has(path)), onDisk);

    // A file of `HEAD` gives way to the folder of a named one.
    const chosen = [...named].flatMap((path) => index.get(path) ?? []);
    const folders = new Set(chosen.flatMap(({ path }) => directoriesAbove(path)));
    const committed = new GitIndex(repo.algorithm);
    committed.replaceAll([
      ...base.filter(({ path }) => !named.has(path) && !folders.has(path)),
      ...chosen,
    ].map((entry) => ({ ...entry })));
    return committed;
  },
  added(context, index, paths) {
    const spec = makePathspec(context, paths);
    // A pathspec is also in order if its files are unchanged.
    if (paths.length > 0) index.entries.forEach(({ path }) => spec.matches(path));
    refuseUnmatched(spec);

    const inside = sparseLimit(context, index);
    const { changed, removed } = findUnstaged(context.repo, index, spec, "tracked");
    record(context, index, removed.filter(inside), changed.filter(inside));
    return index;
  },
};

/** Stages changes. Deletions come first, since they may make room for a file or a folder. */
function record(
  context: Context,
  index: GitIndex,
  removed: Iterable<ByteString>,
  changed: Iterable<ByteString>,
): void {
  for (const path of removed) index.remove(path);
  for (const path of changed) addPath(context, index, path);
}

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
    context.repo.prepareIndex(remaining, this.#lock!);
    if (committed === remaining) return;

    this.#scratch = LockFile.take(context.gitPath(`partial-commit-${Deno.pid}`));
    context.repo.prepareIndex(committed, this.#scratch);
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

/** Fails when the index has conflicts. */
export function refuseUnresolved(context: Context, index: GitIndex): void {
  if (!index.unmerged) return;

  const open = unmergedPaths(index);
  context.out(open.map((path) => `U\t${path}\n`).join(""));
  throw new Exit(
    128,
    "error: Recording these changes is not possible because you have unmerged files\n" +
      "hint: 'git status' shows what each of the files marked U still needs.\n" +
      "fatal: Exiting because of an unresolved conflict\n",
    new GitError("conflict", `'${open[0]}' is not resolved yet`),
  );
}
