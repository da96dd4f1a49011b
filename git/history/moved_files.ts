/**
 * Finds where the files of one commit are in another. A rename is a commit that deletes one file
 * and adds one with the same content. Similar content is not enough, since all records of one schema
 * are similar. A new file at the path of a deleted one is another file.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { baseName } from "../_files.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import type { Steps } from "./steps.ts";

/** The latest path of a file. */
export interface Place {
  readonly path: ByteString;
  /** Whether the file is gone. Another one may have its path. */
  readonly isDeleted: boolean;
  /** The last content of a deleted file, which comes back if its path gets that content again. */
  readonly lastId?: ObjectId;
}

interface Search {
  readonly store: ObjectStore;
  /** The number of merges whose other side is being searched. */
  readonly depth: number;
}

/** Below this many nested merges, a file that vanishes in one counts as deleted. */
const MAX_DEPTH = 16;

/** The shortest chain of commits from an ancestor to a descendant, with both ends. */
function* chain(store: ObjectStore, ancestor: ObjectId, tip: ObjectId): Steps<ObjectId[]> {
  const children = new Map<ObjectId, ObjectId | undefined>([[tip, undefined]]);
  for (const id of children.keys()) {
    if (children.has(ancestor)) break;
    for (const parent of commitLinks(store, id).parents) {
      if (!children.has(parent)) children.set(parent, id);
    }
    yield;
  }

  const commits = [];
  for (let id: ObjectId | undefined = ancestor; id; id = children.get(id)) commits.push(id);
  return commits;
}

/** Pairs the deleted and added files that alone have some content, or alone have it under one name. */
function exactRenames(store: ObjectStore, pairs: readonly DiffPair[]): Map<ByteString, ByteString> {
  const moves = pairs.filter(({ status }) => status === "A" || status === "D");
  const sideOf = (pair: DiffPair) => pair.status === "A" ? pair.new : pair.old;
  const newPaths = new Map<ByteString, ByteString>();

  for (const [id, twins] of Map.groupBy(moves, (pair) => sideOf(pair).id)) {
    if (twins.length < 2 || store.describe(id)?.size === 0) continue;

    const byName = Map.groupBy(twins, (pair) => baseName(sideOf(pair).path));
    for (const group of twins.length === 2 ? [twins] : byName.values()) {
      const deleted = group.find(({ status }) => status === "D");
      const added = group.find(({ status }) => status === "A");
      if (group.length === 2 && deleted && added) newPaths.set(deleted.old.path, added.new.path);
    }
  }
  return newPaths;
}

/** Whether a changed file has given its content to another path, or taken that of another. */
function isReplaced(store: ObjectStore, changed: DiffPair, pairs: readonly DiffPair[]): boolean {
  const isMove = (from: DiffPair, to: DiffPair) =>
    from.old.id === to.new.id && store.describe(to.new.id)?.size !== 0;
  return changed.old.id !== changed.new.id &&
    pairs.some((other) => isMove(changed, other) || isMove(other, changed));
}

/** Takes some files from a commit to its child or its parent. */
function* step(
  search: Search,
  from: ObjectId,
  to: ObjectId,
  places: readonly Place[],
): Steps<readonly Place[]> {
  const { store, depth } = search;
  const { tree, parents } = commitLinks(store, to);
  const pairs = diffTrees(store, commitLinks(store, from).tree, tree);
  const changes = new Map(pairs.map((pair) => [pair.new.path, pair]));
  const isAffected = ({ path }: Place) => changes.has(path);
  if (!places.some(isAffected)) return places;

  const newPaths = exactRenames(store, pairs);
  const targets = new Set(newPaths.values());
  const next = places.map((place): Place => {
    const { path } = place;
    const change = changes.get(path);
    if (change === undefined) return place;

    if (place.isDeleted) {
      const isBack = change.new.id === place.lastId && !targets.has(path);
      return isBack ? { path, isDeleted: false } : place;
    }
    if (newPaths.has(path)) return { path: newPaths.get(path)!, isDeleted: false };
    const isGone = change.status === "D" || isReplaced(store, change, pairs);
    return isGone ? { path, isDeleted: true, lastId: change.old.id } : place;
  });

  // A merge shows a whole branch as one change. That branch's own commits tell what happened.
  const others = parents.includes(from) ? parents.filter((parent) => parent !== from) : [];
  for (const other of others) {
    const there = depth < MAX_DEPTH
      ? yield* travel({ ...search, depth: depth + 1 }, from, other, places)
      : places.map(({ path }) => ({ path, isDeleted: true }));
    for (const [at, place] of there.entries()) {
      const status = changes.get(place.path)?.status;
      const hasStayed = place.path === places[at]!.path && status === "M";
      const explains = place.isDeleted || status === "A" || hasStayed;
      if (explains && isAffected(places[at]!)) next[at] = place;
    }
  }
  return next;
}

/** Takes some files back to the commit that two commits share, and from there to the second. */
function* travel(
  search: Search,
  from: ObjectId,
  to: ObjectId,
  places: readonly Place[],
): Steps<readonly Place[]> {
  const { store } = search;
  const [fork] = mergeBases(store, from, [to]);
  if (fork === undefined) return places;

  const back = (yield* chain(store, fork, from)).reverse();
  const route = back.concat((yield* chain(store, fork, to)).slice(1));
  for (let at = 1; at < route.length; at++) {
    places = yield* step(search, route[at - 1]!, route[at]!, places);
    yield;
  }
  return places;
}

/** Returns the place in `to` of each file of `from`. Between unrelated commits, no file moves. */
export function* followFiles(
  store: ObjectStore,
  from: ObjectId,
  to: ObjectId,
  paths: readonly ByteString[],
): Steps<readonly Place[]> {
  const places = paths.map((path) => ({ path, isDeleted: false }));
  if (from === to || paths.length === 0) return places;
  return yield* travel({ store, depth: 0 }, from, to, places);
}
