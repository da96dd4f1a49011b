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

/** The trees of a merge. */
type Trees = Readonly<Record<"base" | "ours" | "theirs", ObjectId>>;

/** How one tree relates to another: it belongs in the other's directory, the reverse, or neither. */
type Relation = "part" | "whole" | "peer";

/**
 * Returns the trees of a merge in the shape of ours. An empty `directory` is guessed. A leading
 * `./` says that their tree belongs in our directory, even if it has one of that name itself.
 */
export function reshape(store: ObjectStore, trees: Trees, directory: ByteString): Trees {
  const { base, ours, theirs } = trees;
  const names = directory.split("/").filter((name) => name !== "" && name !== ".");
  if (names.length === 0) {
    return { base: guessShape(store, base, ours), ours, theirs: guessShape(store, theirs, ours) };
  }

  const inner = (tree: ObjectId) => namedPlace(store, tree, names)?.tree;
  const relation = directory.startsWith("./") && inner(ours)
    ? "part"
    : relationOf(store, theirs, ours, inner);
  if (relation === "peer") return trees;

  // The base may come from either project, but it never moves the opposite way.
  const movesBase = relationOf(store, base, ours, inner) === relation;
  if (relation === "whole") {
    return { base: movesBase ? inner(base)! : base, ours, theirs: inner(theirs)! };
  }

  const isBasePart = movesBase || relationOf(store, base, theirs, inner) !== "whole";
  const inOurs = (tree: ObjectId) => graft(store, ours, names, tree);
  return { base: isBasePart ? inOurs(base) : base, ours, theirs: inOurs(theirs) };
}

/** Relates `tree` to `other`. Their contents count only if `inner` finds the directory in both. */
function relationOf(
  store: ObjectStore,
  tree: ObjectId,
  other: ObjectId,
  inner: (tree: ObjectId) => ObjectId | undefined,
): Relation {
  const [inTree, inOther] = [inner(tree), inner(other)];
  if (inTree === undefined) return inOther === undefined ? "peer" : "part";
  if (inOther === undefined) return "whole";

  const fits: { relation: Relation; fit: number }[] = [
    { relation: "part", fit: likenessTo(store, tree)(inOther) },
    { relation: "peer", fit: likenessTo(store, tree)(other) },
    { relation: "whole", fit: likenessTo(store, inTree)(other) },
  ];
  return fits.sort((a, b) => b.fit - a.fit)[0]!.relation;
}

/**
 * Returns `tree` in the shape of `model`: put into a directory of `model`, reduced to one of its
 * own directories, or as it is, whichever fits best.
 */
function guessShape(store: ObjectStore, tree: ObjectId, model: ObjectId): ObjectId {
  const readings = [
    { host: model, guest: tree, shape: (place: Place) => graft(store, model, place.names, tree) },
    { host: tree, guest: model, shape: (place: Place) => place.tree },
  ];

  // Every place of either reading is one guess, and all compete in a single ranking.
  const guesses = readings.flatMap(({ host, guest, shape }) => {
    const likeness = likenessTo(store, guest);
    return [{ names: [], tree: host }, ...outerPlaces(store, host)].map((place) => ({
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

function namedPlace(
  store: ObjectStore,
  tree: ObjectId,
  names: readonly ByteString[],
): Place | undefined {
  let place: Place | undefined = { names: [], tree };
  for (const name of names) {
    place = subdirectories(store, place).find((inner) => inner.names.at(-1) === name);
    if (place === undefined) return undefined;
  }
  return place;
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
