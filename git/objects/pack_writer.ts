/**
 * Writing packs. What is stored as a delta already is copied as it is when its base goes along (or the receiver has
 * it), and so are the compressed bytes of whole objects. The rest is sorted by type, name, and size, and each is
 * tried against the ten before it.
 *
 * A pack is never whole in memory: chunks come from a generator. Held are about 100 bytes an object, the window of
 * the search, and new deltas, compressed, up to 256 MiB; deltas beyond that are made again when they are written.
 *
 * @module
 */
import { readU32, writeU32 } from "../../_internal/bytes/big_endian.ts";
import { partitionPoint } from "../../_internal/partition_point.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { zlib } from "../system/builtins.ts";
import { type ByteString, fromHex, offsetVarint, toHex } from "../_bytes.ts";
import {
  directoryName,
  nativePath,
  publishFile,
  readAt,
  removeFile,
  syncDirectory,
  temporaryName,
  writeAll,
  writeFileAtomically,
} from "../_files.ts";
import { corrupt, MissingObjectError } from "../errors.ts";
import { runSteps, type Steps } from "../history/steps.ts";
import { deflatePieces } from "./_deflate.ts";
import { DeltaIndex } from "./delta.ts";
import { FileObjectStore, type Pack } from "./file_object_store.ts";
import type { HashAlgorithm, Hasher, ObjectId } from "./hash_algorithm.ts";
import { packEntryHeader } from "./index_pack.ts";
import { type ObjectStore, peelTo, readTree } from "./object_store.ts";
import {
  bigFileThreshold,
  type BigObject,
  blocksOf,
  openBigObject,
  STREAMED_SIZE,
} from "./object_stream.ts";
import { type GitObject, isGitlinkMode, isTreeMode } from "./objects.ts";
import { OFS_DELTA, PACK_TYPES, packTypeNumber, REF_DELTA } from "./pack_file.ts";
import { formatPackIndex, formatPackIndexV1, type PackIndexEntry } from "./pack_index.ts";

/**
 * An object to be packed; the path it was found at helps to find a delta base.
 *
 * @category Objects and packs
 */
export interface PackCandidate {
  /** Its id. */
  readonly id: ObjectId;
  /** A path it was found at. */
  readonly path?: ByteString;
}

/**
 * Options of {@linkcode packStream} and {@linkcode writePack}.
 *
 * @category Objects and packs
 */
export interface PackWriterOptions {
  /** How many earlier objects each one is tried against; 0 for no new deltas. Default 10. */
  window?: number;
  /** The memory limit for the objects in the window, in bytes. Default 256 MiB. */
  windowMemory?: number;
  /** Larger objects (bytes) are not made into deltas. Default: the store's setting, or 512 MiB. */
  bigFileThreshold?: number;
  /** Longest delta chain. Default 50. */
  depth?: number;
  /** Name delta bases by offset. Default true. */
  offsetDeltas?: boolean;
  /** The zlib level for objects whose compressed bytes are not reused. Default -1. */
  compression?: number;
  /** Copy deltas that are stored already. Default true. */
  reuseDeltas?: boolean;
  /** Copy the compressed bytes of whole objects that are in packs already. Default true. */
  reuseObjects?: boolean;
  /**
   * Makes a thin pack: a stored delta is copied also if the receiver has its base.
   *
   * @default {none}
   */
  receiverHas?: (id: ObjectId) => boolean;
  /**
   * Makes a thin pack: commits that the receiver has. Their versions of the packed paths serve as
   * delta bases. At most `window` commits are used.
   *
   * @default {none}
   */
  boundary?: Iterable<ObjectId>;
  /** Stops the work. @default {none} */
  signal?: AbortSignal;
  /**
   * Called periodically with the number of objects done in the current phase: the search for
   * deltas, or writing.
   *
   * @default {none}
   */
  progress?: (done: number, total: number, phase: "compress" | "write") => void;
}

/**
 * A summary of a written pack.
 *
 * @category Objects and packs
 */
export interface PackSummary {
  /** The pack's checksum, which is its last bytes. */
  readonly checksum: Uint8Array;
  /** How many objects it holds. */
  readonly count: number;
  /** How many of them are deltas. */
  readonly deltas: number;
  /** How many of them were copied from other packs. */
  readonly reused: number;
  /** How many of those are deltas. */
  readonly reusedDeltas: number;
}

const CHUNK_SIZE = 65536;
const NOTHING = new Uint8Array(0);
/** How long the search goes on before it lets others work (milliseconds). */
const SLICE_MS = 20;
/** New deltas that are kept until they are written (bytes). */
const WAITING_LIMIT = 256 * 1024 * 1024;
const DEFAULT_WINDOW_BYTES = 256 * 1024 * 1024;
const NO_BASE = -1;
const EXTERNAL_BASE = -2;

/**
 * The most that a delta may cost, as a share of the object's size. Measured on 3,719 versions of
 * trees and files of Flask: 0.4 gives 504 kB, 0.6 gives 495 kB, and 0.8 gives 504 kB.
 */
const MAX_DELTA_SHARE = 0.6;

/** Numbers paths so that files of one name are neighbours, wherever they were moved to. */
function rankPaths(paths: readonly ByteString[]): Uint32Array {
  const keyed = [...new Set(paths)].map((path) => ({
    path,
    key: `${path.slice(path.lastIndexOf("/") + 1)}\0${path}`,
  }));
  keyed.sort((a, b) => a.key < b.key ? -1 : 1);

  const ranks = new Map(keyed.map(({ path }, rank) => [path, rank]));
  return Uint32Array.from(paths, (path) => ranks.get(path)!);
}

/** Where the entries of a stored pack begin and end. */
class PackLayout {
  readonly pack: Pack;
  readonly #offsets: Float64Array;
  #positions: Uint32Array | undefined;

  constructor(pack: Pack) {
    this.pack = pack;
    this.#offsets = pack.index.offsets().sort();
  }

  #rank(offset: number): number {
    const offsets = this.#offsets;
    const rank = partitionPoint(0, offsets.length, (at) => offsets[at]! < offset);
    if (offsets[rank] !== offset) throw corrupt(`no object starts at offset ${offset} of a pack`);
    return rank;
  }

  #position(offset: number): number {
    if (this.#positions === undefined) {
      const positions = this.#positions = new Uint32Array(this.#offsets.length);
      const unsorted = this.pack.index.offsets();
      for (let at = 0; at < unsorted.length; at++) positions[this.#rank(unsorted[at]!)] = at;
    }
    return this.#positions[this.#rank(offset)]!;
  }

  /** The id of the entry at an offset. */
  idAt(offset: number): ObjectId {
    return this.pack.index.id(this.#position(offset));
  }

  /** Where the entry at an offset ends. */
  end(offset: number): number {
    const next = this.#offsets[this.#rank(offset) + 1];
    return next ?? this.pack.file.size - this.pack.index.packChecksum().length;
  }

  /** The checksum of the entry at an offset that the index has, if any. */
  crc(offset: number): number | undefined {
    return this.pack.index.crc(this.#position(offset));
  }
}

/** Byte arrays one after another, in blocks. */
class Arena {
  readonly #blocks: Uint8Array[] = [];
  #used = 0;
  /** Bytes taken. */
  size = 0;

  add(data: Uint8Array): number {
    const block = this.#blocks.at(-1);
    if (block === undefined || this.#used + data.length > block.length) {
      this.#blocks.push(new Uint8Array(Math.max(1 << 22, data.length)));
      this.#used = 0;
    }
    const last = this.#blocks.length - 1;
    this.#blocks[last]!.set(data, this.#used);
    const at = last * 2 ** 32 + this.#used;
    this.#used += data.length;
    this.size += data.length;
    return at;
  }

  get(at: number, length: number): Uint8Array {
    const from = at % 2 ** 32;
    return this.#blocks[Math.floor(at / 2 ** 32)]!.subarray(from, from + length);
  }
}

/** The objects at some paths in a commit's tree, the trees above them, and the root. */
function* objectsAtPaths(
  store: ObjectStore,
  commit: ObjectId,
  paths: ReadonlySet<ByteString>,
): Generator<PackCandidate> {
  const directories = new Set<ByteString>();
  for (let path of paths) {
    for (let slash = path.lastIndexOf("/"); slash > 0; slash = path.lastIndexOf("/")) {
      path = path.slice(0, slash);
      if (directories.has(path)) break;
      directories.add(path);
    }
  }
  const root = peelTo(store, commit, "tree");
  if (root === undefined) return;
  const stack: { id: ObjectId; path: ByteString }[] = [{ id: root, path: "" }];
  for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
    if (!store.has(at.id)) continue;
    yield at;
    for (const entry of readTree(store, at.id)) {
      const path = at.path === "" ? entry.name : `${at.path}/${entry.name}`;
      if (isTreeMode(entry.mode)) {
        if (paths.has(path) || directories.has(path)) stack.push({ id: entry.id, path });
      } else if (!isGitlinkMode(entry.mode) && paths.has(path) && store.has(entry.id)) {
        yield { id: entry.id, path };
      }
    }
  }
}

/** The objects of a pack that is being written: columns by number of the object. */
class PackPlan {
  readonly ids: ObjectId[] = [];
  readonly numbers = new Map<ObjectId, number>();
  /** Objects to write; those that follow are only bases. */
  readonly count: number;
  readonly total: number;
  readonly names: Uint32Array;
  /** Type numbers; 0 for copied deltas. */
  readonly types: Uint8Array;
  readonly sizes: Float64Array;
  /** Which of `layouts` an object is in, or -1. */
  readonly packs: Int32Array;
  /** Where it is in that pack. */
  readonly storedAt: Float64Array;
  readonly bases: Int32Array;
  readonly externalBases = new Map<number, ObjectId>();
  readonly isCopiedDelta: Uint8Array;
  /** Objects that their pack has as whole ones. */
  readonly isStoredWhole: Uint8Array;
  readonly depths: Int32Array;
  /** How many copied deltas are at most below an object. */
  readonly heights: Int32Array;
  readonly layouts: PackLayout[] = [];

  constructor(store: ObjectStore, objects: Iterable<PackCandidate>, options: PackWriterOptions) {
    const { ids, numbers } = this;
    const foundAt: ByteString[] = [];
    const paths = options.boundary === undefined ? undefined : new Set<ByteString>();
    const add = ({ id, path }: PackCandidate): void => {
      if (numbers.has(id)) return;
      numbers.set(id, ids.length);
      ids.push(id);
      foundAt.push(path ?? "");
    };
    for (const object of objects) {
      add(object);
      paths?.add(object.path ?? "");
    }
    this.count = ids.length;
    if (paths !== undefined) {
      const most = options.window ?? 10;
      let commits = 0;
      for (const commit of options.boundary!) {
        if (commits++ >= most) break;
        for (const base of objectsAtPaths(store, commit, paths)) add(base);
      }
    }
    const total = this.total = ids.length;
    this.names = rankPaths(foundAt);
    this.types = new Uint8Array(total);
    this.sizes = new Float64Array(total);
    this.packs = new Int32Array(total).fill(-1);
    this.storedAt = new Float64Array(total);
    this.bases = new Int32Array(total).fill(NO_BASE);
    this.isCopiedDelta = new Uint8Array(total);
    this.isStoredWhole = new Uint8Array(total);
    this.depths = new Int32Array(total);
    this.heights = new Int32Array(total);
  }

  /** Finds where everything is, and which deltas can be copied. */
  *locate(store: ObjectStore, options: PackWriterOptions): Generator<Uint8Array, void> {
    if (store instanceof FileObjectStore) {
      // A partial clone fetches its missing objects in one request.
      store.prefetch(this.ids);
      const packs = new Map<Pack, number>();
      yield* this.#sweep(options, (i) => this.#place(store, packs, i));
      const storedBases = new Array<ObjectId | undefined>(this.total);
      yield* this.#sweep(options, (i) => storedBases[i] = this.#readHeader(i));
      if (options.reuseDeltas !== false) {
        yield* this.#sweep(
          options,
          (i) => i < this.count && storedBases[i] && this.#link(i, storedBases[i], options),
        );
      }
      this.#shapeForest(options.depth ?? 50);
    }

    yield* this.#sweep(options, (i) => {
      if (this.bases[i] !== NO_BASE) this.isCopiedDelta[i] = 1;
      else if (!this.isStoredWhole[i]) this.#describe(store, i);
    });
  }

  /** Visits every object, and pauses now and then. */
  *#sweep({ signal }: PackWriterOptions, visit: (i: number) => void): Generator<Uint8Array, void> {
    // Otherwise the ends of several sweeps would add up to one long step.
    if (this.total > 255) yield NOTHING;
    let pauseAt = systemClock.monotonic() + SLICE_MS;
    for (let i = 0; i < this.total; i++) {
      visit(i);
      if ((i & 255) !== 0) continue;

      signal?.throwIfAborted();
      if (systemClock.monotonic() <= pauseAt) continue;
      yield NOTHING;
      pauseAt = systemClock.monotonic() + SLICE_MS;
    }
  }

  #place(store: FileObjectStore, packs: Map<Pack, number>, i: number): void {
    const stored = store.packed(this.ids[i]!);
    if (stored === undefined) return;

    if (!packs.has(stored.pack)) {
      packs.set(stored.pack, this.layouts.length);
      this.layouts.push(new PackLayout(stored.pack));
    }
    this.packs[i] = packs.get(stored.pack)!;
    this.storedAt[i] = stored.offset;
  }

  /** Notes the type and size of an object that is stored whole. Returns the base of a delta. */
  #readHeader(i: number): ObjectId | undefined {
    const layout = this.layouts[this.packs[i]!];
    if (layout === undefined) return undefined;

    const header = layout.pack.file.header(this.storedAt[i]!);
    if (PACK_TYPES[header.type] === undefined) {
      return header.type === OFS_DELTA ? layout.idAt(header.baseOffset) : header.baseId;
    }
    this.isStoredWhole[i] = 1;
    this.types[i] = header.type;
    this.sizes[i] = header.size;
    return undefined;
  }

  /** Keeps a stored delta if its base will be at the receiver, from this pack or from before. */
  #link(i: number, base: ObjectId, { receiverHas }: PackWriterOptions): void {
    const number = this.numbers.get(base) ?? Infinity;
    if (number < this.count) this.bases[i] = number;
    else if (number < this.total || receiverHas?.(base)) {
      this.bases[i] = EXTERNAL_BASE;
      this.externalBases.set(i, base);
    }
  }

  #describe(store: ObjectStore, i: number): void {
    const info = store.describe(this.ids[i]!);
    if (info === undefined) {
      throw new MissingObjectError(this.ids[i]!, "pack");
    }
    this.types[i] = packTypeNumber(info.type);
    this.sizes[i] = info.size;
  }

  /**
   * Makes the stored deltas a forest of limited height, by peeling leaves as in Kahn's topological
   * sort. What cannot be peeled lies on a cycle, which deltas from several packs can form.
   */
  #shapeForest(maxDepth: number): void {
    const { bases, depths, heights, count } = this;
    const dependents = new Int32Array(count);
    for (const base of bases) if (base >= 0) dependents[base]!++;

    const peeled: number[] = [];
    const detach = (i: number): void => {
      bases[i] = NO_BASE;
      this.externalBases.delete(i);
    };
    const peelFrom = (leaf: number): void => {
      while (leaf >= 0 && dependents[leaf] === 0) {
        const base = bases[leaf]!;
        dependents[leaf] = -1;
        peeled.push(leaf);
        if (heights[leaf]! >= maxDepth) detach(leaf);
        else if (base >= 0) heights[base] = Math.max(heights[base]!, heights[leaf]! + 1);
        if (base >= 0) dependents[base]!--;
        leaf = base;
      }
    };
    for (let i = 0; i < count; i++) peelFrom(i);

    for (let i = 0; peeled.length < count; i++) {
      if (dependents[i]! < 0) continue;
      const base = bases[i]!;
      detach(i);
      dependents[base]!--;
      peelFrom(base);
    }

    for (const i of peeled.reverse()) {
      const base = bases[i]!;
      if (base !== NO_BASE) depths[i] = base >= 0 ? depths[base]! + 1 : 1;
    }
  }
}

/** Deltas that were found and wait to be written. */
class FoundDeltas {
  readonly arena = new Arena();
  /** Where the compressed delta is in the arena, or -1 for what has to be made again. */
  readonly places = new Map<number, { at: number; packedSize: number; size: number }>();

  add(number: number, delta: Uint8Array, level: number): void {
    const hasRoom = this.arena.size + delta.length <= WAITING_LIMIT;
    const packed = hasRoom ? zlib().deflateSync(delta, { level }) : NOTHING;
    const at = hasRoom ? this.arena.add(packed) : -1;
    this.places.set(number, { at, packedSize: packed.length, size: delta.length });
  }
}

/** An object in the search. Its content is read, and indexed, only when a comparison needs it. */
class Version {
  readonly number: number;
  readonly #store: ObjectStore;
  readonly #id: ObjectId;
  #data: Uint8Array | undefined;
  #index: DeltaIndex | undefined;

  constructor(store: ObjectStore, plan: PackPlan, number: number) {
    this.number = number;
    this.#store = store;
    this.#id = plan.ids[number]!;
  }

  get data(): Uint8Array {
    this.#data ??= this.#store.read(this.#id)?.data;
    if (this.#data !== undefined) return this.#data;
    throw new MissingObjectError(this.#id, "pack");
  }

  get index(): DeltaIndex {
    return this.#index ??= new DeltaIndex(this.data);
  }

  /** The memory that it holds. An index is about as large as the content. */
  get heldBytes(): number {
    return (this.#data?.length ?? 0) * (this.#index === undefined ? 1 : 2);
  }
}

/**
 * Lines the objects up for the search: one queue for each type, in which the versions of a path
 * are neighbours. The receiver's versions lead, since they can only be bases. Then the larger
 * ones come first, since a delta that only removes is the smallest.
 */
function searchQueues(plan: PackPlan, largestBytes: number, trustsPacks: boolean): number[][] {
  const { names, sizes, types, count } = plan;
  const families = new Map<number, number[]>();
  for (let number = 0; number < plan.total; number++) {
    if (plan.isCopiedDelta[number] || sizes[number]! > largestBytes) continue;
    const key = types[number]! * plan.total + names[number]!;
    if (families.has(key)) families.get(key)!.push(number);
    else families.set(key, [number]);
  }

  const queues = new Map<number, number[][]>();
  for (const [, family] of [...families].sort(([a], [b]) => a - b)) {
    // Whoever wrote a pack has compared these already, and left them whole.
    const first = family[0]!;
    const isSettled = (number: number) =>
      number < count && plan.isStoredWhole[number] && plan.packs[number] === plan.packs[first];
    if (trustsPacks && family.every(isSettled)) continue;

    family.sort((a, b) => Number(a < count) - Number(b < count) || sizes[b]! - sizes[a]!);
    if (!queues.has(types[first]!)) queues.set(types[first]!, []);
    queues.get(types[first]!)!.push(family);
  }
  return [...queues.values()].map((queue) => queue.flat());
}

/**
 * Returns the cheapest delta from one of `bases` to `target`, if any beats the whole object. A
 * delta costs its length and a toll for the depth of its base. The toll reaches the whole budget
 * at `maxDepth`, so a chain ends with a whole object before it clogs the window with deep bases.
 * In the measurement of `MAX_DELTA_SHARE`, no toll gives 1,183 kB and a linear one 507 kB.
 */
function cheapestDelta(
  plan: PackPlan,
  target: Version,
  bases: readonly Version[],
  maxDepth: number,
): { base: number; delta: Uint8Array } | undefined {
  const size = plan.sizes[target.number]!;
  // The copied deltas that build on the target move down with it.
  const deepestBase = maxDepth - plan.heights[target.number]! - 1;
  const budget = size * MAX_DELTA_SHARE;
  let best: { base: number; delta: Uint8Array } | undefined;
  let lowestCost = budget;

  for (const base of bases) {
    const depth = plan.depths[base.number]!;
    const toll = budget * (depth / maxDepth) ** 2;
    const longest = Math.ceil(lowestCost - toll) - 1;
    const growth = size - plan.sizes[base.number]!;
    if (depth > deepestBase || longest <= Math.max(0, growth)) continue;

    const delta = base.index.make(target.data, longest);
    if (delta === undefined) continue;
    best = { base: base.number, delta };
    lowestCost = delta.length + toll;
  }
  return best;
}

/** Drops the oldest versions that exceed the limits of a window. The newest always stays. */
function trimWindow(window: Version[], places: number, memoryBytes: number): void {
  let held = 0;
  const excess = window.findIndex((version, place) => {
    held += version.heldBytes;
    return place >= places || (place > 0 && held > memoryBytes);
  });
  if (excess >= 0) window.length = excess;
}

/** Looks for deltas; yields now and then so that others can work. */
function* chooseBases(
  store: ObjectStore,
  plan: PackPlan,
  found: FoundDeltas,
  options: PackWriterOptions,
): Generator<Uint8Array, void> {
  const { window: places = 10, depth: maxDepth = 50, compression = -1 } = options;
  if (places <= 0 || maxDepth <= 0) return;
  const largestBytes = options.bigFileThreshold ?? bigFileThreshold(store);
  const queues = searchQueues(plan, largestBytes, options.reuseDeltas !== false);
  const total = queues.flat().filter((number) => number < plan.count).length;
  let done = 0;
  let pause = systemClock.monotonic() + SLICE_MS;

  for (const queue of queues) {
    // A base always comes earlier in its queue, so its depth is final and no cycle can form.
    const window: Version[] = [];
    for (const number of queue) {
      options.signal?.throwIfAborted();
      const version = new Version(store, plan, number);
      if (number < plan.count) {
        const best = cheapestDelta(plan, version, window, maxDepth);
        if (best !== undefined) {
          plan.bases[number] = best.base;
          plan.depths[number] = plan.depths[best.base]! + 1;
          found.add(number, best.delta, compression);
        }
        options.progress?.(++done, total, "compress");
      }

      if (plan.depths[number]! < maxDepth) window.unshift(version);
      trimWindow(window, places, options.windowMemory || DEFAULT_WINDOW_BYTES);

      if (systemClock.monotonic() > pause) {
        yield NOTHING;
        pause = systemClock.monotonic() + SLICE_MS;
      }
    }
  }
}

/** Everything that is written goes through here: chunks, offset, checksum. */
class ChunkBuffer {
  readonly #hasher: Hasher;
  #chunk = new Uint8Array(CHUNK_SIZE);
  #used = 0;
  #ready: Uint8Array[] = [];
  /** Offset in the pack. */
  offset = 0;

  constructor(hasher: Hasher) {
    this.#hasher = hasher;
  }

  add(data: Uint8Array): void {
    this.offset += data.length;
    if (this.#used + data.length > CHUNK_SIZE) this.flush();
    if (data.length >= CHUNK_SIZE) {
      this.#hasher.update(data);
      this.#ready.push(new Uint8Array(data));
      return;
    }
    this.#chunk.set(data, this.#used);
    this.#used += data.length;
  }

  flush(): void {
    if (this.#used === 0) return;
    const chunk = this.#chunk.subarray(0, this.#used);
    this.#hasher.update(chunk);
    this.#ready.push(chunk);
    this.#chunk = new Uint8Array(CHUNK_SIZE);
    this.#used = 0;
  }

  get isReady(): boolean {
    return this.#ready.length > 0;
  }

  take(): Uint8Array[] {
    const ready = this.#ready;
    this.#ready = [];
    return ready;
  }

  finish(): Uint8Array {
    this.flush();
    const checksum = this.#hasher.digest();
    this.#ready.push(checksum);
    return checksum;
  }
}

/** The entry of a large object in blocks: copied from where it is stored, or compressed anew. */
function* bigEntry(
  object: BigObject,
  level: number,
  layout: PackLayout | undefined,
  at: number,
): Generator<Uint8Array> {
  if (layout !== undefined) return yield* blocksOf(layout.pack.file.source, at, layout.end(at));
  yield packEntryHeader(packTypeNumber(object.type), object.size);
  yield* deflatePieces(object.pieces, level);
}

/** {@linkcode packChunks} after all entries of a stored pack, which has none of `objects`. */
export function packChunksAfter(
  first: Pack,
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  options: PackWriterOptions,
): Generator<Uint8Array, PackSummary> {
  const receiverHas = (id: ObjectId) => first.find(id) >= 0;
  return packChunksWithEntries(
    store,
    objects,
    { ...options, receiverHas },
    undefined,
    Infinity,
    first,
  );
}

/** The compressed bytes of an entry, and what they inflate to. */
interface Payload {
  /** The type number of a whole object; none for a delta against the planned base. */
  readonly type: number | undefined;
  readonly size: number;
  readonly body: Uint8Array;
  readonly isCopy: boolean;
}

/** An entry that is ready to be written. */
interface Entry {
  readonly blocks: Iterable<Uint8Array>;
  /** The room that it is taken to need below a limit on the pack's size. */
  readonly roomBytes: number;
  readonly isDelta: boolean;
  readonly isCopy: boolean;
  /** Whether its blocks take time to come. */
  readonly isStreamed: boolean;
  /** The checksum that its blocks must have. */
  readonly crc: number | undefined;
}

/** Turns the objects of a plan into entries, from the cheapest source that has their bytes. */
class EntryEncoder {
  readonly #store: ObjectStore;
  readonly #plan: PackPlan;
  readonly #found: FoundDeltas;
  readonly #options: PackWriterOptions;

  constructor(store: ObjectStore, plan: PackPlan, found: FoundDeltas, options: PackWriterOptions) {
    this.#store = store;
    this.#plan = plan;
    this.#found = found;
    this.#options = options;
  }

  /** `offsets` has the places of the object and of those before it. */
  encode(i: number, offsets: Float64Array): Entry {
    const { bases, count, externalBases, ids, sizes } = this.#plan;
    const base = bases[i]!;
    const big = base === NO_BASE && sizes[i]! > STREAMED_SIZE &&
      openBigObject(this.#store, ids[i]!);
    if (big) return this.#streamed(i, big);

    const { type, size, body, isCopy } = this.#newDelta(i) ?? this.#copy(i) ?? this.#whole(i);
    const isDelta = type === undefined;
    const isNear = base >= 0 && base < count && this.#options.offsetDeltas !== false;
    const link = () =>
      isNear
        ? offsetVarint(offsets[i]! - offsets[base]!)
        : fromHex(externalBases.get(i) ?? ids[base]!);
    const blocks = isDelta
      ? [packEntryHeader(isNear ? OFS_DELTA : REF_DELTA, size), link(), body]
      : [packEntryHeader(type, size), body];
    const roomBytes = blocks.reduce(
      (sum, { length }) => sum + length,
      2 * this.#store.algorithm.rawSize,
    );
    return { blocks, roomBytes, isDelta, isCopy, isStreamed: false, crc: undefined };
  }

  #streamed(i: number, object: BigObject): Entry {
    const { compression = -1, reuseObjects = true } = this.#options;
    const layout = reuseObjects ? this.#plan.layouts[this.#plan.packs[i]!] : undefined;
    const at = this.#plan.storedAt[i]!;
    return {
      blocks: bigEntry(object, compression, layout, at),
      roomBytes: object.size,
      isDelta: false,
      isCopy: layout !== undefined,
      isStreamed: true,
      crc: layout?.crc(at),
    };
  }

  #newDelta(i: number): Payload | undefined {
    const place = this.#found.places.get(i);
    if (place === undefined) return undefined;
    if (place.at >= 0) {
      const body = this.#found.arena.get(place.at, place.packedSize);
      return { type: undefined, size: place.size, body, isCopy: false };
    }

    const index = new DeltaIndex(this.#read(this.#plan.bases[i]!).data);
    return this.#compress(undefined, index.make(this.#read(i).data)!);
  }

  /** The stored bytes, if they may be used and are not damaged. */
  #copy(i: number): Payload | undefined {
    const { isCopiedDelta, isStoredWhole, layouts, packs, storedAt } = this.#plan;
    const isWhole = isStoredWhole[i] && this.#options.reuseObjects !== false;
    if (!isWhole && !isCopiedDelta[i]) return undefined;

    const layout = layouts[packs[i]!]!;
    const at = storedAt[i]!;
    const { type, size, dataAt } = layout.pack.file.header(at);
    const bytes = layout.pack.file.source.read(at, layout.end(at) - at);
    const expected = layout.crc(at);
    if (expected !== undefined && zlib().crc32(bytes) !== expected) return undefined;
    return {
      type: isWhole ? type : undefined,
      size,
      body: bytes.subarray(dataAt - at),
      isCopy: true,
    };
  }

  #whole(i: number): Payload {
    const { type, data } = this.#read(i);
    return this.#compress(packTypeNumber(type), data);
  }

  #compress(type: number | undefined, data: Uint8Array): Payload {
    const body = zlib().deflateSync(data, { level: this.#options.compression ?? -1 });
    return { type, size: data.length, body, isCopy: false };
  }

  #read(i: number): GitObject {
    const id = this.#plan.ids[i]!;
    const object = this.#store.read(id);
    if (object !== undefined) return object;
    throw new MissingObjectError(id, "pack");
  }
}

/** The objects in the order given, but with each base moved up before its first delta. */
function basesFirst({ bases, count }: PackPlan): Int32Array {
  const order = new Int32Array(count);
  const isListed = new Uint8Array(count);
  for (let i = 0, end = 0; end < count; i++) {
    const start = end;
    for (let at = i; at >= 0 && isListed[at] === 0; at = bases[at]!) {
      isListed[at] = 1;
      order[end++] = at;
    }
    if (end > start + 1) order.subarray(start, end).reverse();
  }
  return order;
}

function* packChunksWithEntries(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  options: PackWriterOptions,
  onEntry: ((entry: PackIndexEntry) => void) | undefined,
  sizeLimit = Infinity,
  first?: Pack,
): Generator<Uint8Array, PackSummary> {
  // The plan points into packs, which another process may delete at any moment.
  using _packs = store instanceof FileObjectStore ? store.retainPacks() : undefined;
  const plan = new PackPlan(store, objects, options);
  yield* plan.locate(store, options);
  const found = new FoundDeltas();
  yield* chooseBases(store, plan, found, options);

  const out = new ChunkBuffer(store.algorithm.create(1 << 20));
  const head = new Uint8Array(12);
  writeU32(head, 0, 0x5041434b);
  writeU32(head, 4, 2);
  writeU32(head, 8, plan.count + (first?.index.count ?? 0));
  out.add(head);
  const copied = first &&
    blocksOf(first.file.source, head.length, first.file.size - store.algorithm.rawSize);
  for (const block of copied ?? []) {
    options.signal?.throwIfAborted();
    out.add(block);
    yield* out.take();
  }

  const { crc32 } = zlib();
  const encoder = new EntryEncoder(store, plan, found, options);
  const offsets = new Float64Array(plan.count);
  const tally = { count: 0, deltas: 0, reused: 0, reusedDeltas: 0 };
  for (const i of basesFirst(plan)) {
    const id = plan.ids[i]!;
    offsets[i] = out.offset;
    const entry = encoder.encode(i, offsets);
    if (tally.count > 0 && out.offset + entry.roomBytes >= sizeLimit) break;

    let crc = 0;
    for (const block of entry.blocks) {
      if (onEntry !== undefined || entry.crc !== undefined) crc = crc32(block, crc);
      out.add(block);
      if (!entry.isStreamed) continue;
      options.signal?.throwIfAborted();
      yield* out.isReady ? out.take() : [NOTHING];
    }
    if (crc !== (entry.crc ?? crc)) {
      throw corrupt(`The stored bytes of ${id} do not match the checksum in their pack's index`);
    }

    onEntry?.({ id, offset: offsets[i]!, crc });
    tally.count++;
    tally.deltas += Number(entry.isDelta);
    tally.reused += Number(entry.isCopy);
    tally.reusedDeltas += Number(entry.isCopy && entry.isDelta);
    if (!out.isReady) continue;
    options.signal?.throwIfAborted();
    options.progress?.(tally.count, plan.count, "write");
    yield* out.take();
  }

  const checksum = out.finish();
  options.progress?.(plan.count, plan.count, "write");
  yield* out.take();
  return { checksum, ...tally };
}

/**
 * Writes a pack as chunks of about 64 KiB. An empty chunk only says that work went on.
 *
 * `objects` is read whole before the first byte comes; an id that comes again is passed over.
 *
 * Throws `GitError` ("not_found" for an object that is missing, "corrupt" for one that is damaged) and the reason of
 * `signal`.
 *
 * @example
 * ```ts
 * import { MemoryObjectStore } from "@groundwork/std/git/plumbing";
 * import { packChunks } from "./pack_writer.ts";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemoryObjectStore();
 * const id = store.write("blob", new TextEncoder().encode("Hello, World!\n"));
 * let size = 0;
 * for (const chunk of packChunks(store, [{ id }])) size += chunk.length;
 * assertEquals(size, 12 + 1 + 22 + 20);
 * ```
 */
export function packChunks(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  options: PackWriterOptions = {},
): Generator<Uint8Array, PackSummary> {
  return packChunksWithEntries(store, objects, options, undefined);
}

/**
 * Writes a pack as a stream. The work is done as the stream is read, yields to the event loop, and
 * ends when the stream is cancelled.
 *
 * @see {@linkcode indexPack} for an example.
 *
 * @category Objects and packs
 */
export function packStream(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  options: PackWriterOptions = {},
): ReadableStream<Uint8Array> {
  const chunks = packChunks(store, objects, options);
  let pause = 0;
  return new ReadableStream<Uint8Array>({
    async pull(controller) {
      for (;;) {
        if (systemClock.monotonic() > pause) {
          await sleep(0);
          pause = systemClock.monotonic() + SLICE_MS;
        }
        const next = chunks.next();
        if (next.done) return controller.close();
        if (next.value.length > 0) return controller.enqueue(next.value);
      }
    },
    cancel() {
      chunks.return?.(undefined as never);
    },
  }, { highWaterMark: 0 });
}

/**
 * Writes a pack piece by piece to `write`; returns its summary and the entries of its index.
 *
 * Throws `GitError` ("not_found") for an object that is missing.
 *
 * @example
 * ```ts
 * import {
 *   formatPackIndex,
 *   fromByteString,
 *   MemoryObjectStore,
 *   PackIndex,
 *   SHA1,
 *   writePack,
 * } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemoryObjectStore();
 * const id = store.write("blob", fromByteString("hello\n"));
 * const pieces: Uint8Array[] = [];
 * const { entries, checksum } = writePack(store, [{ id }], (piece) => pieces.push(piece.slice()));
 *
 * const file = formatPackIndex(entries, checksum, SHA1);
 * const index = new PackIndex(file, file.length, SHA1);
 * assertEquals(index.offset(index.find(id)), 12); // after the pack's header
 * ```
 *
 * @category Objects and packs
 */
export function writePack(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  write: (data: Uint8Array) => void,
  options: PackWriterOptions = {},
): PackSummary & { entries: PackIndexEntry[] } {
  return runSteps(writeEntries(store, objects, write, options, Infinity));
}

function* writeEntries(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  write: (data: Uint8Array) => void,
  options: PackWriterOptions,
  sizeLimit: number,
): Steps<PackSummary & { entries: PackIndexEntry[] }> {
  const entries: PackIndexEntry[] = [];
  const take = (entry: PackIndexEntry): void => void entries.push(entry);
  const chunks = packChunksWithEntries(store, objects, options, take, sizeLimit);
  for (;;) {
    const next = chunks.next();
    if (next.done) return { ...next.value, entries };
    if (next.value.length > 0) write(next.value);
    yield;
  }
}

/** Options of {@linkcode writePackFile}. */
export interface PackFileOptions extends PackWriterOptions {
  /** Flush to disk before the pack counts. Default true. */
  fsync?: boolean;
  /** Version of the index, 1 or 2. Default 2. */
  indexVersion?: 1 | 2;
  /** Offsets above this go into the index's table of 64-bit ones. */
  largeOffsetsFrom?: number;
  /** Where a pack ends and another one begins (bytes): no pack is larger, but for one with a single object. */
  sizeLimit?: number;
}

/**
 * Writes packs with their indexes as `<prefix>-<checksum>.pack` and `.idx`: one, unless there is a limit of size. An
 * index comes last, and both are on the disk before the next is begun: before that there is no new pack, whatever
 * happens.
 */
export function writePackFiles(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  prefix: ByteString,
  options: PackFileOptions = {},
): (PackSummary & { path: ByteString })[] {
  let left = [...new Map(Array.from(objects, (object) => [object.id, object])).values()];
  const out: (PackSummary & { path: ByteString })[] = [];
  do {
    const { written, ids } = runSteps(writeOnePack(store, left, prefix, options));
    out.push(written);
    left = left.filter(({ id }) => !ids.has(id));
  } while (left.length > 0);
  return out;
}

/** {@linkcode writePackFiles} for one pack, without a limit of size. */
export function writePackFile(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  prefix: ByteString,
  options: Omit<PackFileOptions, "sizeLimit"> = {},
): PackSummary & { path: ByteString } {
  return runSteps(writeOnePack(store, objects, prefix, options)).written;
}

/** Writes one pack with its index, in steps. */
export function* writeOnePack(
  store: ObjectStore,
  objects: Iterable<PackCandidate>,
  prefix: ByteString,
  options: PackFileOptions,
): Steps<{ written: PackSummary & { path: ByteString }; ids: Set<ObjectId> }> {
  const fsync = options.fsync ?? true;
  const directory = directoryName(prefix);
  const temp = temporaryName(`${directory}/tmp_pack_`);
  using file = Deno.openSync(nativePath(temp), {
    read: true,
    write: true,
    createNew: true,
    mode: 0o444,
  });
  try {
    let size = 0;
    let { entries, ...summary } = yield* writeEntries(
      store,
      objects,
      (data) => {
        writeAll(file, data);
        size += data.length;
      },
      options,
      options.sizeLimit ?? Infinity,
    );
    const head = new Uint8Array(12);
    readAt(file, head, 0);
    if (readU32(head, 8) !== entries.length) {
      // It came to its end before all it was to hold.
      writeU32(head, 8, entries.length);
      file.seekSync(0, Deno.SeekMode.Start);
      writeAll(file, head);
      summary = { ...summary, checksum: sealPack(file, size, store.algorithm) };
    }
    if (fsync) file.syncSync();
    yield;

    const { checksum } = summary;
    const index = options.indexVersion === 1
      ? formatPackIndexV1(entries, checksum, store.algorithm)
      : formatPackIndex(entries, checksum, store.algorithm, options.largeOffsetsFrom);
    yield;

    const path = `${prefix}-${toHex(checksum)}`;
    publishFile(temp, `${path}.pack`);
    writeFileAtomically(`${path}.idx`, index, { mode: 0o444, fsync });
    if (fsync) syncDirectory(directory);
    return { written: { ...summary, path }, ids: new Set(entries.map(({ id }) => id)) };
  } catch (error) {
    removeFile(temp);
    throw error;
  }
}

/** Computes the checksum of a pack of a size (bytes) anew, and writes it to its end. */
export function sealPack(file: Deno.FsFile, size: number, algorithm: HashAlgorithm): Uint8Array {
  const end = size - algorithm.rawSize;
  const hasher = algorithm.create(end);
  const chunk = new Uint8Array(1 << 20);
  for (let at = 0; at < end;) {
    const length = readAt(file, chunk.subarray(0, Math.min(chunk.length, end - at)), at);
    if (length === 0) throw corrupt("pack shrank while it was written");
    hasher.update(chunk.subarray(0, length));
    at += length;
  }
  const checksum = hasher.digest();
  file.seekSync(end, Deno.SeekMode.Start);
  writeAll(file, checksum);
  return checksum;
}
