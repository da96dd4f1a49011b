/**
 * Telling the staged changes of a stopped operation from the user's. Git keeps no reliable record
 * of them: some strategies write no `AUTO_MERGE`, and a later stash overwrites it.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { parsePatches } from "../diff/apply_patch.ts";
import { mergeCommits, mergeTrees, type MergeTreesResult } from "../diff/merge_trees.ts";
import { unlessFailing } from "../errors.ts";
import { type GitIndex, unmergedPaths } from "../index_file.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { diffTreeIndex } from "../status.ts";
import type { Context } from "../verbs/context.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";

/** A tree that the operation may have staged, and the paths that it left to the user to resolve. */
interface Result {
  readonly tree: ObjectId;
  readonly conflicts: readonly { readonly path: ByteString }[];
}

function idsIn(context: Context, file: string): ObjectId[] {
  return readTextIfAny(context.gitPath(file))?.match(/^[0-9a-f]{40,}$/gm) ?? [];
}

function* repeatMerge(context: Context, index: GitIndex): Generator<Result> {
  const { objects } = context.repo;
  const head = context.repo.head();
  const [first, ...others] = idsIn(context, "MERGE_HEAD");
  if (head === undefined || first === undefined) return;

  const settings = mergeSettings(context);
  let result: MergeTreesResult = mergeCommits(objects, head, first, settings);
  yield result;
  for (const other of others) {
    const base = context.treeOf(mergeBases(objects, other, [head, first])[0]);
    result = mergeTrees(objects, base, result.tree, context.treeOf(other), settings);
    yield result;
  }

  // The strategy is not recorded. This one is a guess, so only conflicts that did occur count.
  const { tree, conflicts } = mergeCommits(objects, head, first, { ...settings, subtree: "" });
  yield { tree, conflicts: conflicts.filter(({ path }) => index.resolveUndo.has(path)) };
}

/** Repeats a pick or a revert against each parent, since the mainline is not recorded. */
function* repeatPick(context: Context, file: string): Generator<Result> {
  const { objects } = context.repo;
  for (const id of idsIn(context, file)) {
    const { tree, parents } = commitLinks(objects, id);
    for (const parent of parents.length > 0 ? parents : [undefined]) {
      const earlier = context.treeOf(parent);
      const [from, to] = file === "REVERT_HEAD" ? [tree, earlier] : [earlier, tree];
      yield mergeTrees(
        objects,
        from,
        context.treeOf(context.repo.head()),
        to,
        mergeSettings(context),
      );
    }
  }
}

/** The files of the patch at which `am` has stopped. */
function patchedFiles(context: Context): Result["conflicts"] {
  const text = readTextIfAny(context.gitPath("rebase-apply/patch"));
  const patches = text ? unlessFailing(() => parsePatches(text)) ?? [] : [];
  return patches.flatMap(({ oldName, newName, isCopy }) => isCopy ? [newName] : [oldName, newName])
    .flatMap((path) => path === undefined ? [] : { path });
}

/** The cheap results come first. */
function* possibleResults(context: Context, index: GitIndex): Generator<Result> {
  const has = (file: string) => exists(context.gitPath(file));
  yield { tree: context.treeOf(context.repo.head()), conflicts: patchedFiles(context) };

  // No stash applies over conflicts, so the record is still that of their merge. The record of
  // a revert with `--no-commit` also has what was staged before.
  const isRecorded = index.unmerged && !has("AUTO_MERGE_STASH") && !has("REVERT_HEAD");
  const [recorded] = isRecorded ? idsIn(context, "AUTO_MERGE") : [];
  if (recorded && context.repo.objects.has(recorded)) yield { tree: recorded, conflicts: [] };

  yield* repeatMerge(context, index);
  yield* repeatPick(context, "CHERRY_PICK_HEAD");
  yield* repeatPick(context, "REVERT_HEAD");

  const isAmended = idsIn(context, "rebase-merge/amend").some((id) => id !== context.repo.head());
  if (has("rebase-merge") && !isAmended) yield* repeatPick(context, "REBASE_HEAD");
}

/** The paths whose staged change is neither the operation's, nor the resolution of its conflict. */
export function pathsStagedByUser(context: Context, index: GitIndex): Set<ByteString> {
  const differencesFrom = (tree: ObjectId) =>
    new Set(
      diffTreeIndex(context.repo, tree, index, { cached: true }).map((pair) => pair.new.path),
    );

  const paths = differencesFrom(context.treeOf(context.repo.head()));
  for (const path of unmergedPaths(index)) paths.delete(path);

  for (const { tree, conflicts } of possibleResults(context, index)) {
    const different = differencesFrom(tree);
    for (const path of paths) if (!different.has(path)) paths.delete(path);
    for (const { path } of conflicts) paths.delete(path);
    if (paths.size === 0) break;
  }

  for (const { path, intentToAdd } of index.entries) if (intentToAdd) paths.add(path);
  return paths;
}
