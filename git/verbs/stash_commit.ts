/**
 * Commits that hold local changes, as `stash` makes them.
 *
 * @module
 */
import { type ByteString, trimSpaceEnd } from "../_bytes.ts";
import { mergeTrees, type MergeTreesResult } from "../diff/merge_trees.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { GitError } from "../errors.ts";
import { GitIndex, makeEntry } from "../index_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { formatCommit, MODE_GITLINK } from "../objects/objects.ts";
import { Pathspec } from "../pathspec.ts";
import { subjectOf } from "../pretty.ts";
import type { Repository } from "../repository.ts";
import {
  diffIndexWorktree,
  diffTreeIndex,
  listUntracked,
  WorktreeComparer,
  writeIndexTree,
} from "../status.ts";
import { checkoutFile, SwitchError } from "../worktree.ts";
import { addPath } from "./add_path.ts";
import { applyMerge, showMerge } from "./merging/apply_merge.ts";
import { mergeSettings } from "./merging/merge_settings.ts";
import { forgetOperations } from "./merging/merge_state.ts";
import { rerere } from "./merging/rerere.ts";
import { stageFiles } from "./stage.ts";
import { switchMessage } from "./switch_messages.ts";
import { type Context, die, Exit } from "./context.ts";
import { setOrigHead } from "./record_commit.ts";
import { directoriesAbove, exists } from "../_files.ts";

/** A stash: the commit, its parents and what it says. */
export interface MadeStash {
  /** The commit of the worktree. */
  readonly id: ObjectId;
  /** Its message. */
  readonly message: ByteString;
}

/** Makes a tree of some files that are not tracked. */
function treeOfFiles(repository: Repository, paths: readonly ByteString[]): ObjectId {
  const index = new GitIndex(repository.algorithm);
  stageFiles(repository, index, paths, {});
  return writeIndexTree(repository, index);
}

/** Whether the index differs from `HEAD`, apart from submodules. */
function hasStagedChanges(repository: Repository, index: GitIndex, pathspec?: Pathspec): boolean {
  const head = repository.head();
  const tree = head && commitLinks(repository.objects, head).tree;
  return diffTreeIndex(repository, tree, index, { cached: true, pathspec })
    .some((pair) =>
      [pair.old, pair.new].some(({ mode }) => mode !== 0 && mode !== MODE_GITLINK) ||
      pair.status === "U"
    );
}

/** Whether the worktree differs from the index, apart from submodules. */
export function hasUnstagedChanges(
  repository: Repository,
  index: GitIndex,
  pathspec?: Pathspec,
): boolean {
  return diffIndexWorktree(repository, index, pathspec, { submodules: () => "all" })
    .some(({ old, new: { mode } }) => old.mode !== MODE_GITLINK || mode !== 0);
}

/** Whether anything tracked differs from `HEAD`, apart from submodules. */
export function hasLocalChanges(repository: Repository, spec?: Pathspec): boolean {
  const index = repository.readIndex();
  return hasStagedChanges(repository, index, spec) || hasUnstagedChanges(repository, index, spec);
}

/** The untracked files in a directory at a path, or in place of a directory above it. */
function untrackedInTheWay(
  repository: Repository,
  index: GitIndex,
  comparer: WorktreeComparer,
  path: ByteString,
): ByteString[] {
  const file = directoriesAbove(path).find((above) => comparer.info(above)?.isDirectory === false);
  if (file !== undefined) return index.hasPath(file) ? [] : [file];
  if (comparer.info(path) === undefined) return [];
  const pathspec = new Pathspec([path], "", "", { literal: true });
  return listUntracked(repository, index, { collapse: false, pathspec }).untracked
    .filter((inner) => !inner.endsWith("/"));
}

/** Writes the commits of a stash; `undefined` when there is nothing to keep. */
export function makeStash(
  context: Context,
  message: ByteString | undefined,
  options: {
    /** Given, even if empty, where untracked files are to be saved. */
    untracked?: readonly ByteString[] | undefined;
    spec?: Pathspec | undefined;
    tree?: ObjectId | undefined;
  } = {},
): MadeStash | undefined {
  const { repo } = context;
  const store = repo.objects;
  const head = repo.head() ?? die("Cannot stash before the first commit");
  const untracked = options.untracked ?? [];
  if (untracked.length === 0 && !hasLocalChanges(repo, options.spec)) return undefined;
  const branch = repo.headBranch();
  const name = branch === undefined
    ? "(no branch)"
    : branch.startsWith("refs/heads/")
    ? branch.slice(11)
    : branch;
  const where = `${name}: ${context.abbrev(head)} ${subjectOf(readCommit(store, head).message)}\n`;
  const author = context.ident("author"), committer = context.ident("committer");
  const commit = (tree: ObjectId, parents: ObjectId[], text: ByteString): ObjectId =>
    store.write(
      "commit",
      formatCommit({ tree, parents, author, committer, extra: [], message: text }),
    );
  const index = repo.readIndex();
  if (index.unmerged) {
    const stages = index.entries.filter(({ stage }) => stage !== 0);
    const paths = new Set(stages.map(({ path }) => path));
    for (const path of paths) context.out(`${path}: needs merge\n`);
    for (const { path, id } of stages) context.err(`${path}: unmerged (${id})\n`);
    throw new Exit(1, "Cannot stash while the index has conflicts\n");
  }
  const indexTree = writeIndexTree(repo, index);
  const indexCommit = commit(indexTree, [head], `index on ${where}`);
  let untrackedCommit: ObjectId | undefined;
  if (options.untracked !== undefined) {
    const files = untracked.filter((path) => !path.endsWith("/"));
    untrackedCommit = commit(treeOfFiles(repo, files), [], `untracked files on ${where}`);
  }
  let { tree } = options;
  if (tree === undefined) {
    // The worktree's tree: the index, with every path updated that differs from `HEAD`.
    const comparer = new WorktreeComparer(repo, index);
    const { spec: pathspec } = options;
    const pairs = diffTreeIndex(repo, context.treeOf(head), index, { cached: false, pathspec });
    const unstaged = diffIndexWorktree(repo, index, pathspec).filter((pair) => pair.new.mode !== 0);
    for (const { new: { path } } of pairs.concat(unstaged)) {
      if (index.get(path)?.skipWorktree) continue;
      const info = comparer.info(path);
      if (info?.isDirectory === false) addPath(context, index, path);
      else if (info === undefined || index.get(path)?.mode !== MODE_GITLINK) {
        index.remove(path);
        // Restoring the file will destroy whatever has taken its place.
        const obstacles = untrackedInTheWay(repo, index, comparer, path);
        for (const other of obstacles) {
          if (!untracked.includes(other)) addPath(context, index, other);
        }
      }
    }
    index.cacheTree = undefined;
    tree = writeIndexTree(repo, index);
  }
  const text = message === undefined ? `WIP on ${trimSpaceEnd(where)}` : `On ${name}: ${message}`;
  const id = commit(
    tree,
    [head, indexCommit, ...(untrackedCommit === undefined ? [] : [untrackedCommit])],
    text,
  );
  return { id, message: trimSpaceEnd(text) };
}

/** The outcome of {@linkcode applyStash}: `refused` because of the index, `blocked` by files. */
export type StashOutcome = "applied" | "conflicts" | "refused" | "blocked";

/** The trees of a stash, and of the index that it is applied to (git-stash, "Discussion"). */
interface StashTrees {
  base: ObjectId;
  staged: ObjectId;
  worktree: ObjectId;
  current: ObjectId;
}

/** Merges one of a stash's two states into the current index. Only objects are written. */
function mergeState(
  context: Context,
  trees: StashTrees,
  state: "staged" | "worktree",
): MergeTreesResult {
  return mergeTrees(context.repo.objects, trees.base, trees.current, trees[state], {
    ...mergeSettings(context),
    base: "Stash base",
    ours: trees.base === trees.current ? "Version stash was based on" : "Updated upstream",
    theirs: "Stashed changes",
  });
}

/**
 * Takes the index, which holds the tree `merged`, to the tree `wanted`, and leaves the files as
 * they are. With `keepsNew`, files that `wanted` lacks stay tracked.
 */
function restage(
  repository: Repository,
  index: GitIndex,
  { merged, wanted, keepsNew }: { merged: ObjectId; wanted: ObjectId; keepsNew: boolean },
): void {
  for (const { old, new: { path, mode, id } } of diffTrees(repository.objects, merged, wanted)) {
    // A change that is not staged exists only as a file, even outside a sparse checkout.
    if (index.get(path)?.skipWorktree && !exists(repository.worktreePath(path))) {
      index.add(checkoutFile(repository, path, old.mode, old.id));
    }
    if (mode !== 0) index.add(makeEntry(path, mode, id));
    else if (!keepsNew) index.remove(path);
  }
}

/** Merges a stash into worktree and index. Both merges are computed before any file changes. */
export function applyStash(
  context: Context,
  id: ObjectId,
  options: { index?: boolean; quiet?: boolean } = {},
): StashOutcome {
  const { repo } = context;
  const index = repo.readIndex();
  const refusal = (text: string): StashOutcome => {
    context.error(text);
    return "refused";
  };
  if (index.unmerged) {
    const paths = new Set(index.entries.filter(({ stage }) => stage !== 0).map(({ path }) => path));
    for (const path of paths) context.out(`${path}: needs merge\n`);
    return refusal("Cannot update the index");
  }

  const { tree: worktree, parents } = commitLinks(repo.objects, id);
  const [base, staged] = [context.treeOf(parents[0]), context.treeOf(parents[1])];
  const trees = { base, staged, worktree, current: writeIndexTree(repo, index) };
  const restoresIndex = options.index && staged !== base && staged !== trees.current;
  const forIndex = restoresIndex ? mergeState(context, trees, "staged") : undefined;
  if (forIndex?.clean === false) {
    return refusal("The staged part of the stash conflicts with the index; leave out --index");
  }
  const forFiles = mergeState(context, trees, "worktree");

  if (restoresIndex) {
    // Restoring the index counts as a reset.
    const head = repo.head();
    setOrigHead(context, head);
    if (head) repo.refs.update({ name: "HEAD", newId: head, message: "reset: moving to HEAD" });
    forgetOperations(context);
  }
  try {
    applyMerge(context, index, trees.current, forFiles);
  } catch (error) {
    if (!(error instanceof SwitchError)) throw error;
    context.err(switchMessage(error, "merge"));
    return "blocked";
  }
  if (forFiles.clean) {
    const wanted = forIndex?.tree ?? trees.current;
    restage(repo, index, { merged: forFiles.tree, wanted, keepsNew: !restoresIndex });
  }
  repo.writeIndex(index);

  if (!options.quiet) {
    if (worktree === base) context.out("Already up to date.\n");
    showMerge(context, forFiles);
  }
  if (forFiles.clean) return "applied";
  rerere(context);
  if (options.index) context.err("What the stash had staged is not staged again.\n");
  return "conflicts";
}

/** Fails with `code` when the index or the worktree has changes, which `action` would mix with its own. */
export function requireClean(context: Context, action: string, code: number): void {
  const { repo } = context;
  const index = repo.readIndex();
  const unstaged = hasUnstagedChanges(repo, index), staged = hasStagedChanges(repo, index);
  if (!unstaged && !staged) return;
  const message = `cannot ${action}: ${
    unstaged ? "You have unstaged changes." : "You have staged changes."
  }`;
  const more = unstaged && staged ? "error: You have staged changes too\n" : "";
  throw new Exit(
    code,
    `error: ${message}\n${more}error: Please commit or stash them.\n`,
    new GitError("conflict", message),
  );
}

/** Puts a commit on top of the list of stashes. */
export function storeStash(context: Context, id: ObjectId, message: ByteString): void {
  context.repo.refs.update({ name: "refs/stash", newId: id, message, createReflog: true });
}
