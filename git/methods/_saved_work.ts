/**
 * Keeps the work that an abort discards, as a commit under a ref.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type GitIndex, makeEntry, unmergedPaths } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_GITLINK } from "../objects/objects.ts";
import { writeCommit } from "../objects/write_commit.ts";
import { addPath } from "../verbs/add_path.ts";
import type { Context } from "../verbs/context.ts";
import { diffIndexWorktree, WorktreeComparer, writeIndexTree } from "../worktree/status.ts";

/** The ref of the latest saved work. Its reflog has the earlier commits. */
const SAVED_WORK = "refs/groundwork/aborted";

/** The author of those commits, so that an abort needs no configured identity. */
const AUTHOR = { name: "groundwork", email: "groundwork@localhost" };

/** Makes entries of an index match their files. Submodules and files outside the checkout stay. */
export function stageAsOnDisk(
  context: Context,
  index: GitIndex,
  paths: Iterable<ByteString>,
): void {
  const files = new WorktreeComparer(context.repo, index);
  for (const path of paths) {
    const entry = index.get(path);
    if (entry?.skipWorktree || entry?.mode === MODE_GITLINK) continue;

    if (files.info(path)?.isDirectory === false) addPath(context, index, path);
    else index.remove(path);
  }
}

/** Saves the index and the tracked files in the form of a stash. */
export function saveWork(context: Context): void {
  const { repo } = context;
  const head = repo.head();
  const parents = head === undefined ? [] : [head];
  const author = context.ident("committer", AUTHOR);
  const commit = (tree: ObjectId, parents: ObjectId[], message: ByteString) =>
    writeCommit(repo.objects, { author, committer: author, tree, parents, extra: [], message });

  // After `checkout -m`, "theirs" is the user's edit, of which a binary file on disk has no trace.
  const scratch = repo.readIndex();
  const sides = unmergedPaths(scratch).map((path) => scratch.stages(path).at(-1)!);
  for (const { path, mode, id } of sides) scratch.add(makeEntry(path, mode, id));
  const staged = commit(writeIndexTree(repo, scratch), parents, "The index before an abort\n");

  stageAsOnDisk(context, scratch, diffIndexWorktree(repo, scratch).map((pair) => pair.new.path));
  const id = commit(writeIndexTree(repo, scratch), [...parents, staged], "Work before an abort\n");

  repo.refs.update({ name: SAVED_WORK, newId: id, message: "abort", createReflog: true });
}
