/**
 * Gives a tree the shape of another, for `-X subtree` and the subtree strategy of git-merge(1): one
 * of the two is a project that the other has in a directory.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { checkTreeDepth, type ObjectStore, readTree } from "../objects/object_store.ts";
import { formatTree, isTreeMode } from "../objects/objects.ts";

/** A directory of a tree, with the names that lead to it. */
interface Place {
  readonly names: readonly ByteString[];
  readonly tree: ObjectId;
}

/** How many directories of a tree are tried, the outermost first, when none is named. */
const MAX_PLACES = 2000;

/**
 * Returns `tree` in the shape of `model`: put into a directory of `model`, reduced to one of its
 * own directories, or as it is, whichever fits best. Only `directory` is tried, unless it is "".
 */
export function reshape(
  store: ObjectStore,
  tree: ObjectId,
  model: ObjectId,
  directory: ByteString,
): ObjectId {
  const names = directory.split("/").filter((name) => name !== "");
  const readings = [
    { host: model, guest: tree, shape: (place: Place) => graft(store, model, place.names, tree) },
    { host: tree, guest: model, shape: (place: Place) => place.tree },
  ];

  // Every place of either reading is one guess, and all compete in a single ranking.
  const guesses = readings.flatMap(({ host, guest, shape }) => {
    const likeness = likenessTo(store, guest);
    const inner = names.length === 0 ? outerPlaces(store, host) : namedPlace(store, host, names);
    return [{ names: [], tree: host }, ...inner].map((place) => ({
      place,
      shape,
      fit: likeness(place.tree),
    }));
  });
  const { shape, place } = guesses.sort((a, b) => b.fit - a.fit)[0]!;
  return shape(place);
}

function subdirectories(store: ObjectStore, { names, tree }: Place): Place[] {
  return readTree(store, tree).filter(({ mode }) => isTreeMode(mode))
    .map(({ name, id }) => ({ names: [...names, name], tree: id }));
}

function outerPlaces(store: ObjectStore, tree: ObjectId): Place[] {
  const places = subdirectories(store, { names: [], tree });
  for (let i = 0; i < places.length && places.length < MAX_PLACES; i++) {
    for (const place of subdirectories(store, places[i]!)) places.push(place);
  }
  return places;
}

function namedPlace(store: ObjectStore, tree: ObjectId, names: readonly ByteString[]): Place[] {
  let place: Place | undefined = { names: [], tree };
  for (const name of names) {
    place = subdirectories(store, place).find((inner) => inner.names.at(-1) === name);
    if (place === undefined) return [];
  }
  return [place];
}

/**
 * Returns a measure of how like `pattern` a tree is, from 0 to 1: the share of all their names that
 * both have, where a name with different contents counts half.
 */
function likenessTo(store: ObjectStore, pattern: ObjectId): (tree: ObjectId) => number {
  const ids = new Map(readTree(store, pattern).map(({ name, id }) => [name, id]));
  return (tree) => {
    const entries = readTree(store, tree);
    const shared = entries.filter(({ name }) => ids.has(name));
    const equal = shared.filter(({ name, id }) => ids.get(name) === id);
    const all = ids.size + entries.length - shared.length;
    return (shared.length + equal.length) / (2 * Math.max(1, all));
  };
}

/** Returns `host` with `tree` in place of the directory that `names` lead to. */
function graft(
  store: ObjectStore,
  host: ObjectId,
  names: readonly ByteString[],
  tree: ObjectId,
): ObjectId {
  if (names.length === 0) return tree;
  checkTreeDepth(names.length);

  const entries = readTree(store, host).map((entry) =>
    entry.name === names[0] && isTreeMode(entry.mode)
      ? { ...entry, id: graft(store, entry.id, names.slice(1), tree) }
      : entry
  );
  return store.write("tree", formatTree(entries));
}
