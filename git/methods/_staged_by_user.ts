/**
 * Telling the staged changes of a stopped operation from the user's. Git keeps no reliable record
 * of them: some strategies write no `AUTO_MERGE`, and a later stash overwrites it.
 *
 * So the operation is repeated in memory. Its options are not recorded either, which makes each
 * repetition a guess. A path belongs to the operation only if it is staged exactly as a guess has
 * it, or if there is a record of its conflict. Everything else is the user's: an edit of one of the
 * operation's files if a likely guess changes that path, and otherwise unrelated work.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { splitWords } from "../system/program.ts";
import {
  mergeCommits,
  mergeTrees,
  type MergeTreesOptions,
  type MergeTreesResult,
} from "../diff/merge_trees.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { GitError } from "../errors.ts";
import { type GitIndex, unmergedPaths } from "../index_file.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { diffTreeIndex } from "../worktree/status.ts";
import { type Context, Exit } from "../verbs/context.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import { readChange } from "../verbs/merging/merge_state.ts";
import { mayBeStaged } from "./_staged_change.ts";
import { mergeOfPatch, treesOfPatch } from "../verbs/patching/merge_patch.ts";

/** A tree that the operation may have staged, and the conflicts that it would have had. */
type Guess = Pick<MergeTreesResult, "tree" | "conflicts">;

/** The paths whose staged change is neither the operation's, nor the resolution of its conflict. */
export interface StagedByUser {
  /** The paths that the operation has left alone. */
  readonly unrelated: ReadonlySet<ByteString>;
  /** The paths that the operation has changed too. Their content may still include its change. */
  readonly edited: ReadonlySet<ByteString>;
}

/** The values of `-X` that are tried: each preferred side, with each way to compare files. */
const STRATEGY_OPTIONS: readonly ByteString[][] = [
  [],
  ["no-renames"],
  ["ignore-space-at-eol"],
  ["ignore-space-change"],
  ["ignore-all-space"],
  ["ignore-cr-at-eol"],
  ["renormalize"],
].flatMap((comparison) => [comparison, [...comparison, "ours"], [...comparison, "theirs"]]);

/** The list of conflicts in the draft of a message, after any comment character. */
const CONFLICT_NOTE = /^(?<comment>\S) Conflicts:\n(?<lines>(?:\k<comment>\t.*\n)+)/gm;

function idsIn(context: Context, file: string): ObjectId[] {
  return readTextIfAny(context.gitPath(file))?.match(/^[0-9a-f]{40,}$/gm) ?? [];
}

/** The commit that a cherry-pick or a rebase has stopped at. */
function pickedCommit(context: Context): ObjectId | undefined {
  const isAmended = idsIn(context, "rebase-merge/amend").some((id) => id !== context.repo.head());
  const isRebasing = exists(context.gitPath("rebase-merge")) && !isAmended;
  const [rebased] = isRebasing ? idsIn(context, "REBASE_HEAD") : [];
  return idsIn(context, "CHERRY_PICK_HEAD")[0] ?? rebased;
}

/** The paths that the operation has listed as its conflicts in `MERGE_MSG`. */
function notedConflicts(context: Context): ByteString[] {
  const picked = pickedCommit(context);
  const hasDraft = picked !== undefined ||
    ["MERGE_HEAD", "REVERT_HEAD"].some((file) => exists(context.gitPath(file)));
  if (!hasDraft) return [];

  // The message of a picked commit may still list the conflicts of its own making.
  const original = picked === undefined ? "" : readCommit(context.repo.objects, picked).message;
  const inherited = [...original.matchAll(CONFLICT_NOTE)].length;
  const draft = readTextIfAny(context.gitPath("MERGE_MSG")) ?? "";
  const note = [...draft.matchAll(CONFLICT_NOTE)].slice(inherited).at(-1);
  return note?.groups?.lines?.match(/(?<=^.\t).+/gm) ?? [];
}

/**
 * The paths at which the user has resolved a conflict of a guess. Resolve-undo records outlive
 * their operation, so they must have the same versions. Their paths may differ by a label.
 */
function resolvedConflicts(index: GitIndex, { conflicts }: Guess): ByteString[] {
  const versions = new Set(conflicts.map(({ stages }) => stages.map((side) => side?.id).join()));
  return [...index.resolveUndo].flatMap(([path, { modes, ids }]) => {
    const recorded = ids.map((id, stage) => modes[stage] === 0 ? undefined : id);
    return versions.has(recorded.join()) ? [path] : [];
  });
}

function* repeatMerge(context: Context, settings: MergeTreesOptions): Generator<Guess> {
  const { objects } = context.repo;
  const head = context.repo.head();
  const [first, ...others] = idsIn(context, "MERGE_HEAD");
  if (head === undefined || first === undefined) return;

  let result = mergeCommits(objects, head, first, settings);
  yield result;
  for (const other of others) {
    const base = context.treeOf(mergeBases(objects, other, [head, first])[0]);
    result = mergeTrees(objects, base, result.tree, context.treeOf(other), settings);
    yield result;
  }
}

/** Repeats a pick or a revert against each parent, since the mainline is not recorded. */
function* repeatPick(context: Context, settings: MergeTreesOptions): Generator<Guess> {
  const { objects } = context.repo;
  const [reverted] = idsIn(context, "REVERT_HEAD");

  for (const id of [pickedCommit(context), reverted]) {
    if (id === undefined) continue;
    const { tree, parents } = commitLinks(objects, id);
    for (const parent of parents.length > 0 ? parents : [undefined]) {
      const earlier = context.treeOf(parent);
      const [from, to] = id === reverted ? [tree, earlier] : [earlier, tree];
      yield mergeTrees(objects, from, context.treeOf(context.repo.head()), to, settings);
    }
  }
}

/** The likely guesses come first. `paths` are those that no guess has explained so far. */
function* guessesOfMerge(
  context: Context,
  index: GitIndex,
  paths: ReadonlySet<ByteString>,
): Generator<Guess> {
  const has = (file: string) => exists(context.gitPath(file));

  // No stash applies over conflicts, so the record is still that of their merge. The record of
  // a revert with `--no-commit` also has what was staged before.
  const isRecorded = index.unmerged && !has("AUTO_MERGE_STASH") && !has("REVERT_HEAD");
  const [recorded] = isRecorded ? idsIn(context, "AUTO_MERGE") : [];
  if (recorded && context.repo.objects.has(recorded)) yield { tree: recorded, conflicts: [] };

  const incoming = incomingPaths(context);
  for (const options of STRATEGY_OPTIONS) {
    const settings = mergeSettings(context, options);
    for (const guess of [...repeatMerge(context, settings), ...repeatPick(context, settings)]) {
      for (const { path } of guess.conflicts) incoming.add(path);
      yield guess;
    }

    // Work in files that the operation has nothing to do with is not worth more merges.
    if (![...paths].some((path) => incoming.has(path))) break;
  }

  yield* repeatMerge(context, mergeSettings(context, ["subtree"]));
}

/** The paths that the commits of the operation have changed. */
function incomingPaths(context: Context): Set<ByteString> {
  const { objects } = context.repo;
  const head = context.repo.head();
  const merged = idsIn(context, "MERGE_HEAD").map((id) => (
    { id, bases: head === undefined ? [] : mergeBases(objects, id, [head]) }
  ));
  const picked = [pickedCommit(context) ?? [], idsIn(context, "REVERT_HEAD")].flat().map((id) => (
    { id, bases: commitLinks(objects, id).parents }
  ));

  const changes = [...merged, ...picked].flatMap(({ id, bases }) =>
    (bases.length > 0 ? bases : [undefined]).flatMap((base) =>
      diffTrees(objects, context.treeOf(base), context.treeOf(id))
    )
  );
  return new Set(changes.map((pair) => pair.new.path));
}

/** Returns what `am` has staged. That is nothing if it has refused the patch. */
function guessesOfPatch(context: Context, index: GitIndex): Guess[] {
  const { objects } = context.repo;
  const read = (name: string) => readTextIfAny(context.gitPath(`rebase-apply/${name}`)) ?? "";
  const ours = context.treeOf(context.repo.head());

  const staged = readChange(context, "rebase-apply/staged");
  if (staged?.before === ours && objects.has(staged.after)) {
    return [{ tree: staged.after, conflicts: [] }];
  }
  const mayHaveResolved = index.resolveUndo.size > 0 && read("threeway").trim() === "t";
  if (!index.unmerged && !mayHaveResolved) return [];

  let trees: ReturnType<typeof treesOfPatch>;
  try {
    trees = treesOfPatch(context, read("patch"), splitWords(read("apply-opt")), ours);
  } catch (error) {
    // A malformed patch has staged nothing.
    if (error instanceof Exit || error instanceof GitError) return [];
    throw error;
  }
  if (typeof trees === "string") return [];

  const guess = mergeOfPatch(context, trees, read("final-commit").split("\n", 1)[0]!);
  const hasMerged = index.unmerged || resolvedConflicts(index, guess).length > 0;
  return hasMerged ? [guess] : [];
}

/** The paths that the operation has changed, by the guesses that the repository supports. */
function changedPaths(
  context: Context,
  index: GitIndex,
  guesses: readonly Guess[],
): Set<ByteString> {
  const head = context.treeOf(context.repo.head());
  const [recorded] = idsIn(context, "AUTO_MERGE");
  const confirmed = guesses.filter(({ tree }) => tree === recorded);

  const changes = (confirmed.length > 0 ? confirmed : guesses)
    .map(({ tree }) => diffTrees(context.repo.objects, head, tree))
    .filter((pairs) => mayBeStaged(index, pairs));
  return new Set(changes.flat().map((pair) => pair.new.path));
}

/** Finds the user's staged changes. */
export function stagedByUser(context: Context, index: GitIndex): StagedByUser {
  const differencesFrom = (tree: ObjectId) =>
    new Set(
      diffTreeIndex(context.repo, tree, index, { cached: true }).map((pair) => pair.new.path),
    );

  const paths = differencesFrom(context.treeOf(context.repo.head()));
  for (const path of [...unmergedPaths(index), ...notedConflicts(context)]) paths.delete(path);

  const guesses = exists(context.gitPath("rebase-apply/applying"))
    ? guessesOfPatch(context, index)
    : guessesOfMerge(context, index, paths);
  const tried: Guess[] = [];
  for (const guess of paths.size > 0 ? guesses : []) {
    tried.push(guess);
    const different = differencesFrom(guess.tree);
    for (const path of paths) if (!different.has(path)) paths.delete(path);
    for (const path of resolvedConflicts(index, guess)) paths.delete(path);
    if (paths.size === 0) break;
  }

  const changed = changedPaths(context, index, paths.size > 0 ? tried : []);
  const edited = new Set([...paths].filter((path) => changed.has(path)));
  for (const path of edited) paths.delete(path);

  for (const { path, intentToAdd } of index.entries) {
    if (intentToAdd && !edited.has(path)) paths.add(path);
  }
  return { unrelated: paths, edited };
}
