/**
 * Everyday operations on a repository with a worktree: status, stage, commit, switch and merge.
 * Each is one function over a {@linkcode Repository}; what works on objects alone
 * (history, differences, merges of trees) takes an `ObjectStore` and is elsewhere.
 *
 * Paths and names are text here; in what is returned they are byte strings, as in the rest of the
 * module ({@linkcode decodeText} turns them into text).
 *
 * @module
 */
import { type ByteString, encodeText } from "./_bytes.ts";
import { StatThread } from "./worktree/stat_thread.ts";
import type { MergeConflict } from "./diff/merge_trees.ts";
import type { DiffPair } from "./diff/tree_diff.ts";
import { GitError } from "./errors.ts";
import { datedIdentity, identity } from "./ident.ts";
import { commitLinks } from "./merge_base.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import type { Commit } from "./objects/objects.ts";
import { Pathspec } from "./pathspec.ts";
import { precompose, precomposes } from "./worktree/precomposed.ts";
import type { Repository } from "./repository.ts";
import {
  diffIndexWorktree,
  diffTreeIndex,
  listUntracked,
  writeIndexTree,
} from "./worktree/status.ts";
import { refuseUnresolved } from "./verbs/commit_index.ts";
import { mergeInto } from "./verbs/merging/merge_into.ts";
import { describeHead } from "./verbs/merging/merge_message.ts";
import { nextParents, recordCommit } from "./verbs/record_commit.ts";
import { silently } from "./verbs/silent.ts";
import { findUnstaged, stageFiles } from "./verbs/stage.ts";
import { isEmptyCommit, reflogAction } from "./verbs/commit.ts";
import { refuse } from "./verbs/context.ts";
import { switchTarget, switchTo } from "./verbs/switch.ts";
import { originOf } from "./verbs/merging/merge_state.ts";

/**
 * How a file differs.
 *
 * @category Working tree
 */
export type FileChange = "added" | "modified" | "deleted" | "type changed";

/**
 * A path that is not as it was committed.
 *
 * @category Start here
 */
export interface StatusEntry {
  /** The path, with one character for each byte. {@linkcode decodeText} makes text of it. */
  readonly path: ByteString;
  /**
   * The change from `HEAD` to the index; `undefined` if there is none, or the path is conflicted.
   */
  readonly staged: FileChange | undefined;
  /**
   * The change from the index to the worktree; `undefined` if there is none, or the path is
   * conflicted.
   */
  readonly unstaged: FileChange | "untracked" | "ignored" | undefined;
  /** Whether a merge left it to be resolved. */
  readonly conflicted: boolean;
}

/**
 * Options of {@linkcode status}.
 *
 * @category Working tree
 */
export interface StatusOptions {
  /** List ignored files too. Default false. */
  ignored?: boolean;
  /** Stops the work. @default {none} */
  signal?: AbortSignal;
}

const CHANGES: Readonly<Record<string, FileChange>> = {
  A: "added",
  M: "modified",
  D: "deleted",
  T: "type changed",
};

function worktreeOf(repository: Repository): ByteString {
  const { workTree } = repository.paths;
  if (workTree === undefined) {
    throw new GitError("usage", "This needs a working tree, and there is none here");
  }
  return workTree;
}

function headTree(repository: Repository): ObjectId | undefined {
  const head = repository.head();
  return head === undefined ? undefined : commitLinks(repository.objects, head).tree;
}

/**
 * The paths that differ between `HEAD`, the index and the worktree, sorted. Costs a `stat` for each
 * file, and reads those that may have changed. Paths are byte strings; {@linkcode Git.status}
 * returns text.
 *
 * Throws `GitError` ("usage") for a bare repository, and the reason of an aborted signal.
 *
 * @see {@linkcode commit} for an example.
 *
 * @category Working tree
 */
export function status(repository: Repository, options: StatusOptions = {}): StatusEntry[] {
  worktreeOf(repository);
  const index = repository.readIndex();
  const found = new Map<ByteString, { -readonly [K in keyof StatusEntry]: StatusEntry[K] }>();
  const at = (path: ByteString): { -readonly [K in keyof StatusEntry]: StatusEntry[K] } => {
    let entry = found.get(path);
    if (entry === undefined) {
      entry = { path, staged: undefined, unstaged: undefined, conflicted: false };
      found.set(path, entry);
    }
    return entry;
  };
  using thread = StatThread.start(repository, index.entries);
  const pathOf = (pair: DiffPair): ByteString => pair.new.path;
  for (const pair of diffTreeIndex(repository, headTree(repository), index, { cached: true })) {
    if (pair.status === "U") at(pathOf(pair)).conflicted = true;
    else at(pathOf(pair)).staged = CHANGES[pair.status];
  }
  options.signal?.throwIfAborted();
  // This comes first, so that the thread gets as far as it can.
  const { untracked, ignored } = listUntracked(repository, index, {
    collapse: false,
    ...(options.ignored ? { ignored: true } : {}),
  });
  for (const pair of diffIndexWorktree(repository, index, undefined, { thread })) {
    if (pair.status === "U") at(pathOf(pair)).conflicted = true;
    else at(pathOf(pair)).unstaged = CHANGES[pair.status];
  }
  options.signal?.throwIfAborted();
  for (const path of untracked) at(path).unstaged = "untracked";
  if (options.ignored) { for (const path of ignored) at(path).unstaged = "ignored"; }
  return [...found.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}

function peopleOf(
  { config, environment }: Repository,
  { author, committer = author }: Pick<CommitOptions, "author" | "committer">,
): Pick<Commit, "author" | "committer"> {
  return {
    author: author === undefined ? identity("author", config, environment) : datedIdentity(author),
    committer: committer === undefined
      ? identity("committer", config, environment)
      : datedIdentity(committer),
  };
}

function messageOf(text: string): ByteString {
  return encodeText(text.endsWith("\n") ? text : `${text}\n`);
}

/**
 * Puts files of the worktree into the index: all that is below the given paths (`.` for everything),
 * new, changed and deleted ones, but no ignored ones. Returns the paths that changed.
 *
 * Throws `GitError`: "not_found" when a path matches nothing, "unsafe" for what must not be tracked,
 * "locked" when another process writes the index; and the reason of an aborted signal, after which
 * the index is as it was.
 *
 * @see {@linkcode commit} for an example.
 *
 * @category Working tree
 */
export function stage(
  repository: Repository,
  paths: readonly string[],
  options: {
    /** Cancels the operation. @default {none} */
    signal?: AbortSignal;
  } = {},
): ByteString[] {
  const top = worktreeOf(repository);
  return repository.updateIndex((index) => {
    const spelled = paths.map(encodeText)
      .map((path) => precomposes(repository) ? precompose(index, "", path) : path);
    const spec = new Pathspec(spelled, "", top, { literal: true });
    const { changed, removed, untracked } = findUnstaged(repository, index, spec, "untracked");
    const missing = spec.unmatched()[0];
    if (missing !== undefined && !paths.includes(".")) {
      throw new GitError("not_found", `'${missing}' did not match any file`);
    }
    options.signal?.throwIfAborted();
    for (const path of removed) index.remove(path);
    stageFiles(repository, index, changed.concat(untracked), options);
    return changed.concat(removed, untracked).sort();
  });
}

/**
 * Options of {@linkcode commit}.
 *
 * @category Working tree
 */
export interface CommitOptions {
  /** The message; it gets a line feed at its end if it has none. */
  message: string;
  /** `Name <mail> seconds zone`. Default: from the settings and the environment, now. */
  author?: string;
  /** The committer, like `author`. @default {`author`, or else the configured user} */
  committer?: string;
  /** Commit even when nothing changed. Default false. */
  allowEmpty?: boolean;
}

/**
 * Commits the index on the current branch, and ends a merge that was under way. No hooks run.
 *
 * Throws `GitError`: "invalid" when nothing changed or no author is configured, "conflict" when
 * paths are left to be resolved or another process moved the branch.
 *
 * @example
 * ```ts
 * import { checkout, commit, merge, Repository, stage, status } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * using repository = Repository.init(root, { initialBranch: "main" });
 * const author = "Ada <ada@example.com> 1700000000 +0000";
 * const save = (name: string) => {
 *   Deno.writeTextFileSync(`${root}/${name}`, "text\n");
 *   stage(repository, ["."]);
 *   return commit(repository, { message: `Add ${name}`, author });
 * };
 * save("a.txt");
 * checkout(repository, "side", { create: true });
 * save("b.txt");
 * checkout(repository, "main");
 * save("c.txt");
 * assertEquals(merge(repository, "side", { author }).kind, "merged");
 * assertEquals(status(repository), []);
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Working tree
 */
export function commit(repository: Repository, options: CommitOptions): ObjectId {
  const index = repository.readIndex();
  return silently(repository, (context) => {
    refuseUnresolved(context, index);
    const tree = writeIndexTree(repository, index);
    const head = repository.head();
    const parents = nextParents(context, head);
    const position = { head, amend: false, origin: originOf(context) };
    if (!options.allowEmpty && head !== undefined && isEmptyCommit(context, position, tree)) {
      throw new GitError("invalid", "nothing to commit");
    }
    const action = reflogAction(position);
    return recordCommit(context, {
      tree,
      parents,
      ...peopleOf(repository, options),
      extra: [],
      message: messageOf(options.message),
    }, { head, action, signing: false });
  });
}

/**
 * Options of {@linkcode checkout}.
 *
 * @category Working tree
 */
export interface CheckoutOptions {
  /** Make the branch, at `HEAD`. Default false. */
  create?: boolean;
  /** Discards local changes that are in the way. Default false. */
  force?: boolean;
  /** Called with how many files are written. @default {none} */
  progress?: (done: number, total: number) => void;
  /**
   * Stops the work: the files that were written stay, the index and `HEAD` are as they were.
   *
   * @default {none}
   */
  signal?: AbortSignal;
}

/**
 * Switches to a branch, or detaches `HEAD` at a commit. Files that do not differ keep their
 * changes. A branch that only one remote has is created from there.
 *
 * Throws `GitError`: "not_found" for an unknown name, "invalid" for a bad one, "exists" when the
 * branch to create exists; `SwitchError` ("conflict") when changes would be lost, before anything
 * is touched; and the reason of an aborted signal.
 *
 * @see {@linkcode commit} for an example.
 *
 * @category Working tree
 */
export function checkout(
  repository: Repository,
  revision: string,
  options: CheckoutOptions = {},
): void {
  worktreeOf(repository);
  const name = encodeText(revision);
  const request = { ...options, create: undefined, quiet: true };
  silently(
    repository,
    (context) =>
      switchTo(context, ...switchTarget(context, name, options.create ?? false, request)),
  );
}

/**
 * The result of {@linkcode merge}.
 *
 * @category Working tree
 */
export interface MergeResult {
  /**
   * `up to date`: nothing to do; `fast-forward`: the branch moved; `merged`: a commit was made;
   * `conflicts`: the worktree and index hold what is to be resolved and committed.
   */
  readonly kind: "up to date" | "fast-forward" | "merged" | "conflicts";
  /** Where `HEAD` is now. */
  readonly head: ObjectId;
  /** The conflicts to resolve. */
  readonly conflicts: readonly MergeConflict[];
}

/**
 * Options of {@linkcode merge}.
 *
 * @category Working tree
 */
export interface MergeOptions extends Omit<CommitOptions, "message" | "allowEmpty"> {
  /** The message. Default `Merge '<revision>'`. */
  message?: string;
  /** Make a commit even where the branch could just move. Default false. */
  noFastForward?: boolean;
}

/**
 * Merges a revision into the current branch.
 *
 * Throws `GitError`: "not_found" for an unknown name, "conflict" when `HEAD` has no commit, when the
 * histories have nothing in common, or (`SwitchError`) when changes in the worktree would be lost.
 *
 * @see {@linkcode commit} for an example.
 *
 * @category Working tree
 */
export function merge(
  repository: Repository,
  revision: string,
  options: MergeOptions = {},
): MergeResult {
  worktreeOf(repository);
  const name = encodeText(revision);
  return silently(repository, (context) => {
    const theirs = context.tryCommit(name) ??
      refuse("not_found", `'${name}' does not name a commit`);
    const head = repository.head() ?? refuse("conflict", "HEAD has no commit to merge into");
    const { kind, conflicts } = mergeInto(context, head, {
      heads: [describeHead(context, name, theirs)],
      message: messageOf(options.message ?? `Merge '${revision}'`),
      fastForward: options.noFastForward ? "never" : "preferred",
      action: `merge ${name}`,
      cleanup: "verbatim",
      signing: false,
      people: () => peopleOf(repository, options),
    });
    return { kind: kind as MergeResult["kind"], head: repository.head()!, conflicts };
  });
}
