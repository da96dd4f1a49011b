/**
 * Merges an edit into a branch, file by file. The edit's renames are those that it states, and the
 * branch's are those of its commits, so nothing is guessed from the three trees.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { looksBinary } from "../diff/diff_format.ts";
import { type MergeSide, mergeTrees } from "../diff/merge_trees.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { followFiles } from "../history/moved_files.ts";
import type { Steps } from "../history/steps.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode, isTreeMode } from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import type { Context } from "../verbs/context.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import { useAttributesOf } from "./_committed_attributes.ts";
import { editTree, type FileEdit } from "./_edit_tree.ts";
import { withSameLineEnds } from "./_line_ends.ts";
import { applyChanges, type CopiedChange, touchedPaths } from "./file_changes.ts";

/** A file as one tree has it. */
interface Version extends MergeSide {
  readonly path: ByteString;
}

/** One file in the three trees, under whatever path it has in each. */
interface Versions {
  readonly base?: Version | undefined;
  readonly current?: Version | undefined;
  readonly edited?: Version | undefined;
  /** Set if the branch has lost the file. Then `current` is another file, which has its path. */
  readonly isLost?: boolean;
  /** The path to which a lost file seems to have moved. */
  readonly renamedTo?: ByteString | undefined;
}

/** A file that could not be merged. */
export interface Dispute extends Versions {
  readonly path: ByteString;
  /** Its text with conflict markers. */
  readonly marked?: MergeSide | undefined;
}

/** A file that was merged. Without a `result`, it is deleted. */
interface Settled extends Versions {
  readonly result: Version | undefined;
}

function isSame(a: MergeSide | undefined, b: MergeSide | undefined): boolean {
  return a?.id === b?.id && a?.mode === b?.mode;
}

function isUnchanged(before: Version | undefined, after: Version | undefined): boolean {
  return isSame(before, after) && before?.path === after?.path;
}

function fileAt({ repo }: Context, tree: ObjectId, path: ByteString): Version | undefined {
  const entry = findInTree(repo, tree, path);
  return entry && !isTreeMode(entry.mode) ? { path, id: entry.id, mode: entry.mode } : undefined;
}

/** Lists the files that an edit changes, with their versions before and after it. */
function editedFiles(
  context: Context,
  base: ObjectId | undefined,
  changes: readonly CopiedChange[],
) {
  const [before, after] = [context.treeOf(base), applyChanges(context, base, changes)];
  // Of several files with one source, the first is its new name and the others are new files.
  const renames = Map.groupBy(changes, ({ source }) => source);

  const files: Versions[] = [];
  const claimed = new Set<ByteString>();
  for (const path of new Set(touchedPaths(changes))) {
    const old = fileAt(context, before, path);
    if (old === undefined) continue;
    const newPath = renames.get(path)?.[0]?.path ?? path;
    claimed.add(newPath);
    files.push({ base: old, edited: fileAt(context, after, newPath) });
  }
  for (const { path } of changes) {
    if (!claimed.has(path)) files.push({ edited: fileAt(context, after, path) });
  }
  return files.filter(({ base, edited }) => !isUnchanged(base, edited));
}

/** Adds the branch's version to each file. */
function* withCurrent(
  context: Context,
  files: readonly Versions[],
  base: ObjectId | undefined,
  tip: ObjectId | undefined,
  followRenames: boolean,
): Steps<Versions[]> {
  const tree = context.treeOf(tip);
  const old = files.filter((file) => file.base !== undefined);
  const paths = old.map((file) => file.base!.path);
  const places = base && tip ? yield* followFiles(context.repo.objects, base, tip, paths) : [];

  const followed = places.map(({ path, isDeleted }, at): Versions => {
    const file = old[at]!;
    const isKnown = followRenames || path === file.base!.path || path === file.edited?.path;
    if (isKnown && !isDeleted) return { ...file, current: fileAt(context, tree, path) };

    const current = fileAt(context, tree, file.base!.path);
    return { ...file, current, isLost: true, renamedTo: isDeleted ? undefined : path };
  });
  const taken = new Set(followed.map(({ current }) => current?.path));
  const added = files.filter((file) => file.base === undefined).map(({ edited }) => ({
    edited,
    current: taken.has(edited!.path) ? undefined : fileAt(context, tree, edited!.path),
  }));
  return [...followed, ...added];
}

/** Merges the contents and modes of a file that both sides have changed. */
function mergeContents(context: Context, path: ByteString, file: Versions): Settled | Dispute {
  const { objects } = context.repo;
  const { base, current, edited } = file;
  if ([base, current].some((side) => side && isGitlinkMode(side.mode))) return { ...file, path };

  const sides = base && current && edited
    ? withSameLineEnds(objects, [base, current, edited])
    : [base, current, edited];
  const treeWith = (side: MergeSide | undefined) =>
    editTree(objects, undefined, side ? [{ path, blob: side.id, mode: side.mode }] : []);
  const merge = mergeTrees(objects, treeWith(sides[0]), treeWith(sides[1]), treeWith(sides[2]), {
    ...mergeSettings(context),
    renames: false,
    base: "base",
    ours: "current",
    theirs: "edited",
  });
  const result = fileAt(context, merge.tree, path);
  if (merge.clean) return { ...file, result };

  const isText = ({ id, mode }: Version) => isFileMode(mode) && !looksBinary(readBlob(objects, id));
  const hasMarkers = result?.id !== sides[1]!.id && isText(current!) && isText(edited!);
  return { ...file, path, marked: hasMarkers ? result : undefined };
}

function mergeFile(context: Context, file: Versions): Settled | Dispute {
  const { base, current, edited, isLost, renamedTo } = file;
  if (renamedTo !== undefined) return { ...file, path: base!.path };
  if (isLost && !isUnchanged(current, edited)) return { ...file, path: (current ?? edited)!.path };

  if (isUnchanged(base, current) || isUnchanged(current, edited)) {
    return { ...file, result: edited };
  }
  if (!current || !edited) return { ...file, path: (current ?? edited)!.path };

  const path = current.path === base?.path ? edited.path : current.path;
  if (edited.path !== path && edited.path !== base?.path) return { ...file, path };
  if (isSame(base, current)) return { ...file, result: { ...edited, path } };
  return mergeContents(context, path, file);
}

/** Finds the merged files whose path another file or a folder needs. */
function collisions(
  context: Context,
  tree: ObjectId,
  settled: readonly Settled[],
  vacated: ReadonlySet<ByteString | undefined>,
): Dispute[] {
  const { repo } = context;
  const byPath = Map.groupBy(settled, ({ result }) => result?.path);
  const staying = (path: ByteString) => vacated.has(path) ? undefined : fileAt(context, tree, path);

  function isFolder(path: ByteString): boolean {
    const entry = findInTree(repo, tree, path);
    return entry !== undefined && isTreeMode(entry.mode) &&
      diffTrees(repo.objects, undefined, entry.id)
        .some((pair) => !vacated.has(`${path}/${pair.new.path}`));
  }

  return settled.flatMap((file): Dispute | [] => {
    if (file.result === undefined) return [];
    const { path } = file.result;
    const above = directoriesAbove(path).find((name) => staying(name) || byPath.has(name));
    if (above !== undefined) return { path: above, current: fileAt(context, tree, above) };

    const isTaken = staying(path) || byPath.get(path)!.length > 1 || isFolder(path);
    return isTaken ? { ...file, path, current: fileAt(context, tree, path) } : [];
  });
}

/** Returns the edits that bring changes of `base` into `tip`, or the disputes, in order of path. */
export function* mergeEdit(
  context: Context,
  base: ObjectId | undefined,
  tip: ObjectId | undefined,
  changes: readonly CopiedChange[],
  followRenames: boolean,
): Steps<{ edits: FileEdit[]; disputes: Dispute[] }> {
  const edited = editedFiles(context, base, changes);
  const files = yield* withCurrent(context, edited, base, tip, followRenames);
  if (tip !== undefined) useAttributesOf(context, tip);

  const settled: Settled[] = [];
  const disputes = new Map<ByteString, Dispute>();
  for (const file of files) {
    const outcome = mergeFile(context, file);
    if ("result" in outcome) settled.push(outcome);
    else disputes.set(outcome.path, outcome);
    yield;
  }

  const vacated = new Set(settled.map(({ current }) => current?.path));
  for (const dispute of collisions(context, context.treeOf(tip), settled, vacated)) {
    if (!disputes.has(dispute.path)) disputes.set(dispute.path, dispute);
  }

  const changed = settled.filter(({ current, result }) => !isUnchanged(current, result));
  const edits = new Map<ByteString, FileEdit>();
  for (const { current } of changed) {
    if (current) edits.set(current.path, { path: current.path, blob: undefined });
  }
  for (const { result } of changed) {
    if (result) edits.set(result.path, { path: result.path, blob: result.id, mode: result.mode });
  }
  return { edits: inOrder(edits), disputes: inOrder(disputes) };
}

function inOrder<Value>(byPath: ReadonlyMap<ByteString, Value>): Value[] {
  return [...byPath.keys()].sort().map((path) => byPath.get(path)!);
}
