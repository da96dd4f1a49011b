/**
 * The objects of a full clone, enumerated once for all clients.
 *
 * An enumeration notes whether the largest pack holds only objects that the clone needs, and lists
 * the others. A later clone whose tips reach the earlier ones gets that pack's bytes as they are,
 * the list, and what was pushed since. So no client gets an object that its tips do not reach.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { FileObjectStore, Pack } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo } from "../objects/object_store.ts";
import {
  type ObjectWalkOptions,
  walkCommits,
  type WalkedObject,
  walkObjects,
} from "../rev_list.ts";

/** The objects that some tips reach. */
export interface CloneObjects {
  /** A pack that is needed as a whole. */
  pack: Pack | undefined;
  /** The objects that are not in it. */
  rest: readonly WalkedObject[];
}

interface Enumeration {
  tips: ReadonlySet<ObjectId>;
  /** The name of the largest pack at the time, and whether all of it is needed. */
  packName: ByteString | undefined;
  wholePack: boolean;
  rest: readonly WalkedObject[];
}

/** Most ids that are remembered for all repositories together, at some 150 bytes each. */
const MAX_IDS = 300_000;
/** Most repositories that are remembered. */
const MAX_REPOSITORIES = 256;
/** An enumeration pauses after so many objects. */
const STEP = 64;
const PAUSE = new Uint8Array(0);

/** By object directory, the one used last at the end. */
const finished = new Map<ByteString, Enumeration>();
const running = new Map<ByteString, Generator<Uint8Array, void>>();

function remember(directory: ByteString, enumeration: Enumeration): void {
  const sizeOf = ({ rest, tips }: Enumeration) => rest.length + tips.size;
  if (sizeOf(enumeration) > MAX_IDS) return;
  finished.delete(directory);
  finished.set(directory, enumeration);
  let size = [...finished.values()].reduce((sum, one) => sum + sizeOf(one), 0);
  for (const [key, oldest] of finished) {
    if (size <= MAX_IDS && finished.size <= MAX_REPOSITORIES) break;
    finished.delete(key);
    size -= sizeOf(oldest);
  }
}

/** Lists the objects of a walk that `keep` accepts. It yields empty chunks, so that others can work. */
export function* listObjects(
  store: ObjectStore,
  options: ObjectWalkOptions,
  keep?: (id: ObjectId) => boolean,
): Generator<Uint8Array, WalkedObject[]> {
  const list: WalkedObject[] = [];
  let count = 0;
  for (const object of walkObjects(store, options)) {
    if (keep?.(object.id) ?? true) list.push(object);
    if (++count % STEP === 0) yield PAUSE;
  }
  return list;
}

function* enumerate(
  store: ObjectStore,
  tips: ReadonlySet<ObjectId>,
  pack: Pack | undefined,
): Generator<Uint8Array, Enumeration> {
  const all = yield* listObjects(store, { include: Array.from(tips, (id) => ({ id })) });
  const outside: WalkedObject[] = [];
  for (let i = 0; pack !== undefined && i < all.length; i++) {
    if (pack.find(all[i]!.id) < 0) outside.push(all[i]!);
    if (i % STEP === 0) yield PAUSE;
  }
  const wholePack = all.length - outside.length === pack?.index.count;
  return { tips, packName: pack?.name, wholePack, rest: wholePack ? outside : all };
}

/** Adds what is new to an earlier enumeration; `undefined` when that has more than the tips reach. */
function* extend(
  store: ObjectStore,
  tips: ReadonlySet<ObjectId>,
  pack: Pack | undefined,
  known: Enumeration,
): Generator<Uint8Array, Enumeration | undefined> {
  const commits = (ids: Iterable<ObjectId>) =>
    [...ids].flatMap((id) => peelTo(store, id, "commit") ?? []);
  const gone = [...known.tips].filter((id) => !tips.has(id));
  if (gone.some((id) => store.describe(id)?.type !== "commit")) return undefined;
  if (
    gone.length > 0 && !walkCommits(store, { include: gone, exclude: commits(tips) }).next().done
  ) return undefined;
  const include = [...tips].filter((id) => !known.tips.has(id)).map((id) => ({ id }));
  if (include.length === 0) return known;
  const listed = new Set(known.rest.map(({ id }) => id));
  const added = yield* listObjects(store, {
    include,
    exclude: gone,
    commits: { exclude: commits(known.tips) },
  }, (id) => !listed.has(id) && !(known.wholePack && pack!.find(id) >= 0));
  return { ...known, tips, rest: known.rest.concat(added) };
}

/** Finds all that some tips reach in a store that is not shallow. It yields empty chunks meanwhile. */
export function* cloneObjects(
  store: FileObjectStore,
  wants: readonly ObjectId[],
): Generator<Uint8Array, CloneObjects> {
  const { directory } = store;
  // A client that comes during another's enumeration drives that one, and so never waits idly.
  for (const other = running.get(directory); other !== undefined && !other.next().done;) {
    yield PAUSE;
  }
  const tips = new Set(wants);
  const pack = store.packs().filter((pack) => pack.hold())
    .toSorted((a, b) => b.index.count - a.index.count)[0];
  const latest = finished.get(directory);
  const known = latest?.packName === pack?.name ? latest : undefined;
  let result: Enumeration | undefined, failure: unknown;
  const steps = (function* (): Generator<Uint8Array, void> {
    try {
      result = (known && (yield* extend(store, tips, pack, known))) ??
        (yield* enumerate(store, tips, pack));
      // A clone of one branch does not displace that of everything.
      if (result.wholePack || !known?.wholePack) remember(directory, result);
    } catch (error) {
      failure = error;
    }
  })();
  running.set(directory, steps);
  try {
    yield* steps;
  } finally {
    if (running.get(directory) === steps) running.delete(directory);
  }
  if (result === undefined) throw failure;
  return { pack: result.wholePack ? pack : undefined, rest: result.rest };
}
