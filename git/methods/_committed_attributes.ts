/**
 * The attributes of a branch that is written without a working tree.
 *
 * @module
 */
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import type { Context } from "../verbs/context.ts";
import { attributesFrom, useAttributes } from "../worktree/worktree_content.ts";

/** Makes merges follow the `.gitattributes` files of a commit, as if it were checked out. */
export function useAttributesOf(context: Context, commit: ObjectId): void {
  const { repo } = context;
  const tree = context.treeOf(commit);
  const attributes = attributesFrom(repo, (path) => {
    const entry = findInTree(repo, tree, path);
    return entry && isFileMode(entry.mode) ? readBlob(repo.objects, entry.id) : undefined;
  });
  useAttributes(repo, attributes);
}
