/**
 * Commits that hold local changes, as `stash` makes them.
 *
 * @module
 */
import { type ByteString, joinLines, trimSpaceEnd } from "../_bytes.ts";
import { mergeTrees, type MergeTreesResult } from "../diff/merge_trees.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { GitError } from "../errors.ts";
import { GitIndex, makeEntry, unmergedPaths } from "../index_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_GITLINK } from "../objects/objects.ts";
import { Pathspec } from "../pathspec.ts";
import type { Repository } from "../repository.ts";
import {
  diffIndexWorktree,
  diffTreeIndex,
  listUntracked,
  WorktreeComparer,
  writeIndexTree,
} from "../worktree/status.ts";
import { checkoutFile, SwitchError } from "../worktree.ts";
import { addPath } from "./add_path.ts";
import { applyMerge, showMerge } from "./merging/apply_merge.ts";
import { mergeSettings } from "./merging/merge_settings.ts";
import { forgetOperations, undoRecord, writeStateFiles } from "./merging/merge_state.ts";
import { rerere } from "./merging/rerere.ts";
import { stageFiles } from "./stage.ts";
import { idAndSubject, switchMessage } from "./switch_messages.ts";
import { type Context, Exit } from "./context.ts";
import { setOrigHead } from "./record_commit.ts";
import { directoriesAbove, exists } from "../_files.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";
import { encodingHeader, withValidText } from "./commit_encoding.ts";
import { writeCommit } from "../objects/write_commit.ts";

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
function indexDiffers(repository: Repository, index: GitIndex, pathspec?: Pathspec): boolean {
  const head = repository.head();
  const tree = head && commitLinks(repository.objects, head).tree;
  return diffTreeIndex(repository, tree, index, { cached: true, pathspec })
    .some((pair) =>
      [pair.old, pair.new].some(({ mode }) => mode !== 0 && mode !== MODE_GITLINK) ||
      pair.status === "U"
    );
}

/** Whether the worktree differs from the index, apart from submodules. */
export function worktreeDiffers(
  repository: Repository,
  index: GitIndex,
  pathspec?: Pathspec,
): boolean {
  return diffIndexWorktree(repository, index, pathspec, { submodules: () => "all" })
    .some(({ old, new: { mode } }) => old.mode !== MODE_GITLINK || mode !== 0);
}

/** The kinds of uncommitted changes that tracked files have, apart from submodules. */
function kindsOfChanges(repository: Repository, index: GitIndex): string[] {
  return Object.entries({ staged: indexDiffers, unstaged: worktreeDiffers })
    .flatMap(([kind, differs]) => differs(repository, index) ? kind : []);
}

/** Whether anything tracked differs from `HEAD`, apart from submodules. */
export function hasLocalChanges(repository: Repository, spec?: Pathspec): boolean {
  const index = repository.readIndex();
  return indexDiffers(repository, index, spec) || worktreeDiffers(repository, index, spec);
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

/** The changes to stash. By default, those of all tracked files. */
export interface StashContent {
  readonly spec?: Pathspec;
  /** Given, even if empty, where untracked files are to be saved. */
  readonly untracked?: readonly ByteString[] | undefined;
  /** Gives the tree to save in place of the worktree's. */
  chooseTree?(): ObjectId;
}

/** The trees that a stash consists of (git-stash, "Discussion"). */
export interface StashTrees {
  readonly base: ObjectId;
  readonly staged: ObjectId;
  readonly worktree: ObjectId;
  readonly untracked: ObjectId | undefined;
}

/** Reads the trees of a stash. */
export function stashTrees(context: Context, id: ObjectId): StashTrees {
  const { tree, parents: [base, staged, untracked] } = commitLinks(context.repo.objects, id);
  return {
    base: context.treeOf(base),
    staged: context.treeOf(staged),
    worktree: tree,
    untracked: untracked && context.treeOf(untracked),
  };
}

/** Writes the commits that hold the trees of a stash on `HEAD`. */
function commitTrees(
  context: Context,
  trees: Omit<StashTrees, "base">,
  title: ByteString | undefined,
): MadeStash {
  const { repo } = context;
  const head = repo.head()!;
  const branch = repo.headBranch()?.replace(/^refs\/heads\//, "") ?? "(no branch)";
  const origin = `${branch}: ${idAndSubject(context, head)}`;
  const message = title === undefined ? trimSpaceEnd(`WIP on ${origin}`) : `On ${branch}: ${title}`;

  const people = { author: context.ident("author"), committer: context.ident("committer") };
  const extra = encodingHeader(context);
  const write = (tree: ObjectId, parents: ObjectId[], message: ByteString) =>
    writeCommit(repo.objects, withValidText(context, { ...people, tree, parents, extra, message }));

  const id = write(trees.worktree, [
    head,
    write(trees.staged, [head], `index on ${origin}\n`),
    ...trees.untracked ? [write(trees.untracked, [], `untracked files on ${origin}\n`)] : [],
  ], message);
  return { id, message: trimSpaceEnd(message) };
}

/** Writes the tree of the tracked files as they are on disk. */
function worktreeSnapshot(context: Context, { spec, untracked }: StashContent): ObjectId {
  const { repo } = context;
  const scratch = repo.readIndex();
  const files = new WorktreeComparer(repo, scratch);
  const pairs = [
    ...diffTreeIndex(repo, context.treeOf(repo.head()), scratch, { cached: false, pathspec: spec }),
    ...diffIndexWorktree(repo, scratch, spec).filter((pair) => pair.new.mode !== 0),
  ];
  const paths = [...new Set(pairs.map((pair) => pair.new.path))].filter((path) =>
    !scratch.get(path)?.skipWorktree
  );

  const present = new Set(paths.filter((path) => files.info(path)?.isDirectory === false));
  const isSubmodule = (path: ByteString) =>
    scratch.get(path)?.mode === MODE_GITLINK && files.info(path);
  const gone = paths.filter((path) => !present.has(path) && !isSubmodule(path));
  for (const path of gone) scratch.remove(path);

  // Restoring a file will destroy whatever has taken its place.
  const saved = new Set(untracked);
  const endangered = gone.flatMap((path) => untrackedInTheWay(repo, scratch, files, path))
    .filter((path) => !saved.has(path));
  for (const path of [...present, ...endangered]) addPath(context, scratch, path);
  return writeIndexTree(repo, scratch);
}

/** Lists the paths in conflict for programs; returns the reason for a refusal, if there are any. */
export function reportConflicts(context: Context, index: GitIndex): string | undefined {
  context.out(joinLines(unmergedPaths(index).map((path) => `${path}: needs merge`)));
  if (index.unmerged) context.failureReason = "conflict";
  return index.unmerged ? "The index has conflicts; resolve them first" : undefined;
}

/** The files of `git add -N` that a stash would take. It has no way to record that state. */
function intendedFiles(
  repo: Repository,
  index: GitIndex,
  spec?: StashContent["spec"],
): ByteString[] {
  return index.entries.filter(({ intentToAdd }) => intentToAdd).map(({ path }) => path)
    .filter((path) => (spec?.matches(path) ?? true) && exists(repo.worktreePath(path)));
}

/** Fails with all the reasons why the content cannot be stashed. */
function refuseUnstashable(context: Context, index: GitIndex, content: StashContent): void {
  const tracked = content.untracked === undefined ? content.spec : undefined;
  for (const { path } of index.entries) tracked?.matches(path);

  const conflicts = reportConflicts(context, index);
  const intended = content.chooseTree ? [] : intendedFiles(context.repo, index, content.spec);
  const reasons = [
    conflicts ? [`error: ${conflicts}`] : [],
    context.repo.head() ? [] : ["Cannot stash before the first commit"],
    (tracked?.unmatched() ?? []).map((path) =>
      `error: '${path}' did not match any file that is tracked; pass -u to stash untracked files`
    ),
    intended.map((path) =>
      `error: Cannot stash '${path}' after 'git add -N'; add or reset it first`
    ),
  ].flat();
  if (reasons.length > 0) throw new Exit(1, joinLines(reasons));
}

/** Writes the commits of a stash; `undefined` when there is nothing to keep. */
export function makeStash(
  context: Context,
  message: ByteString | undefined,
  content: StashContent = {},
): MadeStash | undefined {
  const { repo } = context;
  const { spec, untracked } = content;
  const index = repo.readIndex();
  refuseUnstashable(context, index, content);
  if (!untracked?.length && !hasLocalChanges(repo, spec)) return undefined;

  return commitTrees(context, {
    untracked: untracked && treeOfFiles(repo, untracked.filter((path) => !path.endsWith("/"))),
    worktree: content.chooseTree?.() ?? worktreeSnapshot(context, content),
    staged: writeIndexTree(repo, index),
  }, message);
}

/** The outcome of {@linkcode applyStash}: `refused` because of the index, `blocked` by files. */
export type StashOutcome = "applied" | "conflicts" | "refused" | "blocked";

/** The state in which applying a stash ends, unless files are in the way. */
interface Goal {
  /** The tree of the index beforehand. */
  readonly start: ObjectId;
  readonly files: MergeTreesResult;
  /** The tree of the index afterwards. */
  readonly wanted: ObjectId;
  /** The new files that were staged when the stash was made. */
  readonly added: readonly ByteString[];
  /** Whether the index is replaced. Otherwise, it also gains the new files. */
  readonly replacesIndex: boolean;
  readonly outcome: StashOutcome;
}

/** Whether the index cannot go from one tree to another, because a file of that change is edited. */
function touchesEdits(repo: Repository, index: GitIndex, from: ObjectId, to: ObjectId): boolean {
  const comparer = new WorktreeComparer(repo, index);
  return diffTrees(repo.objects, from, to).flatMap(({ old }) => index.get(old.path) ?? [])
    .some((entry) =>
      entry.mode !== MODE_GITLINK && exists(repo.worktreePath(entry.path)) &&
      comparer.hasChanges(entry)
    );
}

/** Replays the states of a stash on an index, if it can take them. Only objects are written. */
function goalOf(
  context: Context,
  trees: StashTrees,
  index: GitIndex,
  withIndex = false,
): Goal | undefined {
  if (index.unmerged) return undefined;
  const start = writeIndexTree(context.repo, index);
  const replay = (state: ObjectId) =>
    mergeTrees(context.repo.objects, trees.base, start, state, {
      ...mergeSettings(context),
      base: "Stash base",
      ours: trees.base === start ? "Version stash was based on" : "Updated upstream",
      theirs: "Stashed changes",
    });

  const files = replay(trees.worktree);
  const replacesIndex = withIndex && ![trees.base, start].includes(trees.staged);
  const staged = replacesIndex ? replay(trees.staged) : { clean: true, tree: start };
  if (!staged.clean) return undefined;

  const isStuck = replacesIndex && touchesEdits(context.repo, index, files.tree, staged.tree);
  const outcome = !files.clean ? "conflicts" : isStuck ? "refused" : "applied";
  return {
    start,
    files,
    added: diffTrees(context.repo.objects, trees.base, trees.staged)
      .filter(({ status }) => status === "A").map((pair) => pair.new.path),
    replacesIndex,
    outcome,
    wanted: outcome === "applied" ? staged.tree : files.tree,
  };
}

/**
 * Takes the index, which holds the merged files, to the tree `wanted`, and leaves the files as
 * they are. Unless the index is replaced, files that `wanted` lacks stay tracked.
 */
function restage(
  repository: Repository,
  index: GitIndex,
  { files: { tree: merged }, wanted, added, replacesIndex }: Goal,
): void {
  // A deletion stays staged if an added file, or its folder, has taken the place.
  const kept = new Set(replacesIndex ? [] : added.filter((path) => index.hasPath(path)));
  const keptFolders = new Set([...kept].flatMap((path) => directoriesAbove(path)));
  const isTaken = (path: ByteString) =>
    keptFolders.has(path) || directoriesAbove(path).some((above) => kept.has(above));

  const gate = new WorktreeGate(repository, FORCE.checkout, index);
  for (const { old, new: { path, mode, id } } of diffTrees(repository.objects, merged, wanted)) {
    if (isTaken(path)) continue;

    // A change that is not staged exists only as a file, even outside a sparse checkout.
    if (index.get(path)?.skipWorktree && !exists(repository.worktreePath(path))) {
      index.add(checkoutFile(gate, { ...old, path }));
    }
    if (mode !== 0) index.add(makeEntry(path, mode, id));
    else if (replacesIndex) index.remove(path);
  }
}

/** Leaves the traces of a reset to `HEAD`, which is what replacing the index counts as. */
function recordReset(context: Context): void {
  const head = context.repo.head();
  setOrigHead(context, head);
  if (head) {
    context.repo.refs.update({ name: "HEAD", newId: head, message: "reset: moving to HEAD" });
  }
  forgetOperations(context);
}

/** Takes files and index to a goal, with one write of the index. Throws `SwitchError`. */
function reach(context: Context, index: GitIndex, goal: Goal): void {
  const { start, files, replacesIndex } = goal;
  using lock = context.repo.lockIndex();
  if (replacesIndex) recordReset(context);
  applyMerge(context, index, start, files);
  restage(context.repo, index, goal);
  context.repo.writeIndex(index, lock);

  const trees = files.clean ? undefined : undoRecord(start, files.tree);
  writeStateFiles(context, { AUTO_MERGE_STASH: trees });
}

/** Merges a stash into worktree and index. The outcome is computed before any file changes. */
export function applyStash(
  context: Context,
  id: ObjectId,
  options: { index?: boolean; quiet?: boolean } = {},
): StashOutcome {
  const { repo } = context;
  const index = repo.readIndex();
  const trees = stashTrees(context, id);
  const goal = goalOf(context, trees, index, options.index);
  if (goal === undefined) {
    context.error(
      reportConflicts(context, index) ??
        "The staged part of the stash conflicts with the index; leave out --index",
    );
    return "refused";
  }

  try {
    reach(context, index, goal);
  } catch (error) {
    if (!(error instanceof SwitchError)) throw error;
    context.err(switchMessage(error, "merge"));
    return "blocked";
  }

  const { outcome } = goal;
  if (options.index && outcome !== "applied") {
    context.err("What the stash had staged is not staged again.\n");
  }
  if (!options.quiet) {
    if (trees.worktree === trees.base) context.out("Already up to date.\n");
    showMerge(context, goal.files);
  }
  if (outcome === "conflicts") rerere(context);
  return outcome;
}

/** Fails with `code` when the index or the worktree has changes, which `action` would mix with its own. */
export function requireClean(context: Context, action: string, code: number): void {
  // Programs look for the sentence about unstaged changes, which is the last kind.
  const kind = kindsOfChanges(context.repo, context.repo.readIndex()).at(-1);
  if (kind === undefined) return;

  const cause = new GitError("conflict", `cannot ${action}: You have ${kind} changes.`);
  throw new Exit(code, `error: ${cause.message}\nerror: Please commit or stash them.\n`, cause);
}

/** Puts a commit on top of the list of stashes. */
export function storeStash(context: Context, id: ObjectId, message: ByteString): void {
  context.repo.refs.update({ name: "refs/stash", newId: id, message, createReflog: true });
}
