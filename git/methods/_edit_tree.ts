/**
 * A tree with some files written or deleted. Only the folders above them are read.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { ObjectChecker } from "../objects/fsck.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { checkTreeDepth, type ObjectStore, readTree } from "../objects/object_store.ts";
import {
  formatTree,
  isGitlinkMode,
  isTreeMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  MODE_TREE,
  type TreeEntry,
} from "../objects/objects.ts";

/** The new blob of a path; `undefined` deletes the file. */
export interface FileEdit {
  readonly path: ByteString;
  readonly blob: ObjectId | undefined;
  /** Without it, an executable file stays executable. */
  readonly mode?: number | undefined;
}

function clash(path: ByteString, kind: "file" | "folder" | "submodule"): GitError {
  return new GitError("conflict", `Cannot commit the files: '${path}' is a ${kind}`);
}

/** Returns the entries of the folder `base` after the edits, all of which are below it. */
function editFolder(
  store: ObjectStore,
  tree: ObjectId | undefined,
  base: ByteString,
  edits: readonly FileEdit[],
): TreeEntry[] {
  checkTreeDepth(base.split("/").length - 1);
  const stored = tree === undefined ? [] : readTree(store, tree);
  const entries = new Map(stored.map((entry) => [entry.name, entry]));
  const byName = Map.groupBy(edits, ({ path }) => path.slice(base.length).split("/", 1)[0]!);

  for (const [name, group] of byName) {
    const path = base + name;
    const old = entries.get(name);
    const wasFolder = old !== undefined && isTreeMode(old.mode);
    const direct = group.find((edit) => edit.path === path);
    const deeper = group.filter((edit) => edit !== direct);

    // A name may change its kind, if the same edits delete what had it.
    const inner = editFolder(store, wasFolder ? old.id : undefined, `${path}/`, deeper);
    const blob = direct === undefined && !wasFolder ? old?.id : direct?.blob;
    if (direct !== undefined && wasFolder && inner.length > 0) throw clash(path, "folder");
    if (direct?.blob && old && isGitlinkMode(old.mode)) throw clash(path, "submodule");
    if (blob !== undefined && inner.length > 0) throw clash(path, "file");

    if (inner.length > 0) {
      entries.set(name, { name, mode: MODE_TREE, id: store.write("tree", formatTree(inner)) });
    } else if (blob === undefined) entries.delete(name);
    else if (direct !== undefined) {
      const kept = old?.mode === MODE_EXECUTABLE ? MODE_EXECUTABLE : MODE_FILE;
      entries.set(name, { name, mode: direct.mode ?? kept, id: blob });
    }
  }
  return [...entries.values()];
}

/** Fails for a name or a content, such as that of `.gitmodules`, that `fsck` has a problem with. */
function refuseUnsound(store: ObjectStore, { path, blob, mode = MODE_FILE }: FileEdit): void {
  if (blob === undefined) return;

  const checker = new ObjectChecker(store.algorithm);
  const problems = path.split("/").flatMap((name, at, { length }) => {
    const isFile = at === length - 1;
    const id = isFile ? blob : store.algorithm.emptyTree;
    return checker.tree(formatTree([{ name, mode: isFile ? mode : MODE_TREE, id }]));
  });
  const [ofContent] = checker.finish((id) => store.read(id));
  const problem = problems[0] ?? ofContent?.problem;
  if (problem) throw new GitError("unsafe", `Cannot commit '${path}': ${problem.message}`);
}

/**
 * Stores the tree that the edits make of another. An executable file stays executable, and a folder
 * goes with its last file. Throws `GitError`: "conflict" where a file would have the name of a folder
 * or a submodule, and "unsafe" for what `fsck` would refuse.
 */
export function editTree(
  store: ObjectStore,
  tree: ObjectId | undefined,
  edits: readonly FileEdit[],
): ObjectId {
  for (const edit of edits) refuseUnsound(store, edit);
  return store.write("tree", formatTree(editFolder(store, tree, "", edits)));
}
