/**
 * The ends of another repository's history that a fetch or a push would bring into this one.
 *
 * @module
 */
import { setShallow, shallowCommits } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo, readCommit } from "../objects/object_store.ts";
import type { Repository } from "../repository.ts";
import { walkCommits } from "../rev_list.ts";
import { readShallow, writeShallow } from "../history/shallow.ts";

/** Whether a commit is here, and one of its parents is not. */
export function lacksParents(store: ObjectStore, id: ObjectId): boolean {
  if (store.describe(id)?.type !== "commit") return false;
  return readCommit(store, id).parents.some((parent) => !store.has(parent));
}

/** Those of the `offered` ends at which the history of some tips breaks off, and that are new. */
export function newShallowRoots(
  { objects, refs }: Repository,
  tips: readonly ObjectId[],
  offered: readonly ObjectId[],
): ObjectId[] {
  const own = shallowCommits(objects);
  const roots = new Set(offered.filter((id) => !own.has(id) && lacksParents(objects, id)));
  if (roots.size === 0) return [];

  const commitsOf = (ids: readonly ObjectId[]) =>
    ids.flatMap((id) => objects.has(id) ? peelTo(objects, id, "commit") ?? [] : []);
  const include = commitsOf(tips);
  const exclude = commitsOf(refs.list().map(({ id }) => id));
  setShallow(objects, new Set([...own, ...roots]));
  try {
    const reached = Array.from(walkCommits(objects, { include, exclude }), ({ id }) => id);
    return reached.filter((id) => roots.has(id));
  } finally {
    setShallow(objects, own);
  }
}

/** Records the {@linkcode newShallowRoots} of some tips, and returns whether there were any. */
export function addShallowRoots(
  repository: Repository,
  tips: readonly ObjectId[],
  offered: readonly ObjectId[],
): boolean {
  const roots = newShallowRoots(repository, tips, offered);
  if (roots.length === 0) return false;

  const { commonDir } = repository.paths;
  const ends = new Set([...readShallow(commonDir), ...roots]);
  writeShallow(commonDir, ends, repository.fsync);
  setShallow(repository.objects, ends);
  return true;
}
