/**
 * The object directory of a repository on disk: loose objects, packs and alternates.
 *
 * A loose object is a zlib stream of `<type> <size>\0<content>` at `xx/yyyy…`.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { zlib } from "../system/builtins.ts";
import { type ByteString, fromByteString, fromHex, toByteString, toHex } from "../_bytes.ts";
import {
  exists,
  inFolder,
  isAbsolute,
  isDirectory,
  isMissing,
  isSettled,
  joinPath,
  listDirectory,
  makeDirectories,
  nativePath,
  publishFile,
  readFileIfAny,
  readStartIfAny,
  readTextIfAny,
  removeFile,
  stat,
  syncDirectory,
  temporaryName,
  writeAll,
} from "../_files.ts";
import { corrupt, GitError } from "../errors.ts";
import { deflateObject } from "./_deflate.ts";
import { keepOrClose, resumeOrOpen } from "./_idle_files.ts";
import { inflateInto } from "./inflate.ts";
import { CommitGraph } from "./commit_graph.ts";
import {
  type HashAlgorithm,
  hashObject,
  type ObjectId,
  type ObjectType,
} from "./hash_algorithm.ts";
import { MultiPackIndex } from "./multi_pack_index.ts";
import type { ObjectStore } from "./object_store.ts";
import {
  type BigObject,
  inflatePieces,
  type ObjectStream,
  PIECE_SIZE,
  slices,
  STREAMED_SIZE,
  verified,
} from "./object_stream.ts";
import { type GitObject, isObjectType } from "./objects.ts";
import {
  type BaseResolver,
  MAX_OBJECT_SIZE,
  PACK_TYPES,
  PackFile,
  ResumablePackFile,
  WindowedFile,
} from "./pack_file.ts";
import { PackIndex } from "./pack_index.ts";

/**
 * A pack with its index, opened when first needed.
 *
 * @see {@linkcode Repository} for an example.
 *
 * @category Objects and packs
 */
export class Pack {
  /** Path without the extension. */
  readonly path: ByteString;
  /** File name of the pack. */
  readonly name: ByteString;
  /** Modification time in milliseconds: newer packs are searched first. */
  readonly modified: number;
  readonly #algorithm: HashAlgorithm;
  #index: PackIndex | undefined;
  #file: PackFile | undefined;
  #isCruft: boolean | undefined;
  /**
   * Whether what was read outlasts `close()`, for the next user of the same files.
   *
   * @internal
   */
  keepsContents = false;

  /** Names a pack; nothing is opened yet. */
  constructor(path: ByteString, modified: number, algorithm: HashAlgorithm) {
    this.path = path;
    this.name = path.slice(path.lastIndexOf("/") + 1) + ".pack";
    this.modified = modified;
    this.#algorithm = algorithm;
  }

  /**
   * Whether it holds unreachable objects, with their ages in a file beside it.
   *
   * @internal
   */
  get isCruft(): boolean {
    return this.#isCruft ??= stat(`${this.path}.mtimes`) !== undefined;
  }

  /** The index. */
  get index(): PackIndex {
    return this.#index ??= this.#openIndex(`${this.path}.idx`, this.#algorithm);
  }

  #openIndex(path: ByteString, algorithm: HashAlgorithm): PackIndex {
    if (!this.keepsContents) return PackIndex.open(path, algorithm);
    return resumeOrOpen(path, algorithm.name, (file, size) => new PackIndex(file, size, algorithm));
  }

  #openFile(path: ByteString, algorithm: HashAlgorithm): PackFile {
    if (!this.keepsContents) return PackFile.open(path, algorithm);
    const create = (file: Deno.FsFile) => new ResumablePackFile(new WindowedFile(file), algorithm);
    return resumeOrOpen(path, algorithm.name, create);
  }

  /** The pack. Throws when index and pack do not belong together. */
  get file(): PackFile {
    if (this.#file === undefined) {
      const { index } = this;
      const file = this.#openFile(`${this.path}.pack`, this.#algorithm);
      const trailer = file.source.read(
        file.size - this.#algorithm.rawSize,
        this.#algorithm.rawSize,
      );
      if (file.count !== index.count || toHex(trailer) !== toHex(index.packChecksum())) {
        file.close();
        throw corrupt(`The index of the pack ${this.name} was made for another pack`);
      }
      this.#file = file;
    }
    return this.#file;
  }

  /**
   * Opens both files, so that they outlive a repack. Returns false if they are gone already.
   *
   * @internal
   */
  hold(): boolean {
    try {
      return this.file !== undefined;
    } catch (error) {
      // Any other failure is reported when an object is read.
      return !isMissing(error);
    }
  }

  /** Offset of an object, or -1. */
  find(id: ObjectId): number {
    const at = this.index.find(id);
    return at < 0 ? -1 : this.index.offset(at);
  }

  /** Offset of the object whose raw id stands at `at`, or -1. */
  findRaw(data: Uint8Array, at: number): number {
    const position = this.index.findRaw(data, at);
    return position < 0 ? -1 : this.index.offset(position);
  }

  /** Closes both files. */
  close(): void {
    if (this.#index !== undefined) keepOrClose(this.#index);
    if (this.#file instanceof ResumablePackFile) keepOrClose(this.#file);
    else this.#file?.close();
    this.#index = undefined;
    this.#file = undefined;
  }
}

/**
 * Options of {@linkcode FileObjectStore}.
 *
 * @category Objects and packs
 */
export interface FileObjectStoreOptions {
  /** Flush what is written to disk before it counts as written. Default `true`. */
  fsync?: boolean;
  /** Zlib level for loose objects, -1 to 9. Default 1, as in Git. */
  compression?: number | undefined;
  /** `core.bigFileThreshold` (bytes): larger blobs are not made into deltas. Default 512 MiB. */
  bigFileThreshold?: number | undefined;
  /** More object directories to read from. @default {none} */
  alternates?: readonly ByteString[];
  /** Called with the id of a missing object. Return `true` to look for it again. @default {none} */
  onMissing?: (id: ObjectId) => boolean;
}

/** The default of `core.looseCompression`, by git-config(1). */
const LOOSE_COMPRESSION = 1;
const MAX_ALTERNATE_DEPTH = 5;
const LONGEST_REPLACEMENT_CHAIN = 5;
/** How many bytes of a loose object are looked at for its header. */
const MAX_HEADER = 64;
/** Longest header of a loose object with one of the known types, with its NUL. */
const MAX_HEADER_SIZE = 32;
/** Each try that fails has lost a race to another repack. */
const MAX_RACES = 100;
/** How far headers of objects of unknown types may go. */
const MAX_UNKNOWN_HEADER = 8192;

/** Reads the header of a loose object; `at` is where content starts. */
export function typeAndSizeOf(
  head: Uint8Array,
): { type: ByteString; size: number; at: number } | undefined {
  const nul = head.indexOf(0);
  if (nul < 0) return undefined;
  const match = /^([^ \0]+) (0|[1-9]\d*)$/.exec(toByteString(head, 0, nul));
  if (match === null) return undefined;
  const size = Number(match[2]);
  return Number.isSafeInteger(size) ? { type: match[1]!, size, at: nul + 1 } : undefined;
}

/** The paths that an object directory lists in `info/alternates`, as they are written. */
export function listedAlternates(directory: ByteString): ByteString[] {
  return readTextIfAny(`${directory}/info/alternates`)?.match(/^[^#\n][^\n]*/gm) ?? [];
}

/** Expands a list of directories round by round: each newcomer gets its alternates behind it. */
function withAlternates(own: ByteString, extras: readonly ByteString[]): ByteString[] {
  const lenders = (directory: ByteString) =>
    listedAlternates(directory)
      .filter((path) => directory === own || isAbsolute(path))
      .map((path) => joinPath(directory, path).replace(/\/+$/, "")).filter(isDirectory);

  let all = [own, ...extras.filter(isDirectory)];
  let expanded = new Set<ByteString>();
  for (let round = 0; round <= MAX_ALTERNATE_DEPTH && expanded.size < all.length; round++) {
    const longer = all.flatMap((path) => expanded.has(path) ? path : [path, ...lenders(path)]);
    expanded = new Set(all);
    all = [...new Set(longer)];
  }
  return all;
}

/** Composes replacements into single steps. A result that is still a key is nested too deeply. */
function composeReplacements(steps: ReadonlyMap<ObjectId, ObjectId>): Map<ObjectId, ObjectId> {
  const ends = new Map(steps);
  for (let objects = 2; objects < LONGEST_REPLACEMENT_CHAIN; objects++) {
    for (const [id, end] of ends) ends.set(id, steps.get(end) ?? end);
  }
  return ends;
}

/** Looks an object up in one index, be it of one pack or of many. */
type Locator = (id: ObjectId) => { pack: Pack; offset: number } | undefined;

/**
 * Objects in files.
 *
 * @see {@linkcode Repository} for an example.
 *
 * @category Objects and packs
 */
export class FileObjectStore implements ObjectStore {
  readonly algorithm: HashAlgorithm;
  /** The object directory that is written to. */
  readonly directory: ByteString;
  /**
   * Whether what is read from packs outlasts `close()`, for the next store of the same directory.
   *
   * @internal
   */
  keepsPackContents = false;
  readonly #options: FileObjectStoreOptions;
  #directories: ByteString[] | undefined;
  #packs: Pack[] | undefined;
  #lastPack: Pack | undefined;
  #stamps = "";
  /** Whether a change of the packs since the last scan is sure to change the stamps. */
  #isSettled = false;
  /** Whether a pack of the last scan was gone when it was needed. */
  #hasLostPack = false;
  /** The damage of a pack that the last lookup had to pass over. */
  #passedOver: GitError | undefined;
  #promisor: ((ids: readonly ObjectId[]) => boolean) | undefined;

  /** Opens an object directory; nothing is read until needed. */
  constructor(
    directory: ByteString,
    algorithm: HashAlgorithm,
    options: FileObjectStoreOptions = {},
  ) {
    this.directory = directory;
    this.algorithm = algorithm;
    this.#options = options;
  }

  /** The option `bigFileThreshold`, in bytes. */
  get bigFileThreshold(): number | undefined {
    return this.#options.bigFileThreshold;
  }

  /** This directory and its alternates, in search order. */
  directories(): ByteString[] {
    return this.#directories ??= withAlternates(this.directory, this.#options.alternates ?? []);
  }

  /** All packs, newest first. */
  packs(): readonly Pack[] {
    return this.#packs ?? this.#scan();
  }

  #indexes: { file: MultiPackIndex; packs: (Pack | undefined)[] }[] | undefined;

  /** The multi-pack-indexes of all directories; one that is damaged or just gone is as good as none. */
  #multiPackIndexes(): { file: MultiPackIndex; packs: (Pack | undefined)[] }[] {
    if (this.#indexes !== undefined) return this.#indexes;
    const packs = new Map(this.packs().map((pack) => [pack.path, pack]));
    const out: { file: MultiPackIndex; packs: (Pack | undefined)[] }[] = [];
    for (const directory of this.directories()) {
      try {
        const file = MultiPackIndex.open(directory, this.algorithm);
        if (file === undefined) continue;
        const named = file.packs.map((name) =>
          packs.get(`${directory}/pack/${name.replace(/\.idx$/, "")}`)
        );
        out.push({ file, packs: named });
      } catch (error) {
        if (!(error instanceof GitError || isMissing(error))) throw error;
      }
    }
    return this.#indexes = out;
  }

  #closeIndexes(): void {
    for (const { file } of this.#indexes ?? []) file.close();
    this.#indexes = undefined;
    this.#locators = undefined;
    this.#turn = 0;
  }

  #graph: CommitGraph | undefined | null = null;

  /** The commit-graph, unless replaced objects could make it wrong; a damaged one is ignored. */
  commitGraph(): CommitGraph | undefined {
    if (this.#graph !== null) return this.#graph;
    this.#graph = undefined;
    if (this.#replacements !== undefined) {
      // Asking for any object finds out whether there are replacements at all.
      this.#replaced(this.algorithm.zero);
      if (this.#replacements !== undefined) return undefined;
    }
    for (const directory of this.directories()) {
      try {
        this.#graph = CommitGraph.open(directory, this.algorithm);
      } catch (error) {
        if (!(error instanceof GitError || isMissing(error))) throw error;
      }
      if (this.#graph !== undefined) break;
    }
    return this.#graph;
  }

  /** The packs that have been deleted, but may still be in use. */
  readonly #retained: Pack[] = [];
  #retainers = 0;

  /**
   * Keeps deleted packs open, for work that goes on reading from them after other lookups. This
   * lasts until the result is disposed of, or the store is closed.
   *
   * @internal
   */
  retainPacks(): Disposable {
    this.#retainers++;
    return {
      [Symbol.dispose]: () => {
        this.#retainers--;
        this.#closeUnused();
      },
    };
  }

  #closeUnused(): void {
    if (this.#retainers > 0) return;
    for (const pack of this.#retained.splice(0)) pack.close();
  }

  /**
   * The present packs, newest first, which no repack can take away until the store is closed.
   *
   * @internal
   */
  holdPacks(): readonly Pack[] {
    this.retainPacks();
    this.refresh();
    const held = this.#lookUp(() => {
      const packs = this.packs();
      if (!packs.every((pack) => pack.hold())) this.#hasLostPack = true;
      return this.#hasLostPack ? undefined : packs;
    });
    return held ?? this.packs();
  }

  /** The modification times of the folders of packs. */
  #folderTimes(): number[] {
    return this.directories().map((directory) => stat(`${directory}/pack`)?.mtime?.getTime() ?? 0);
  }

  /** The paths of the packs that have both their files, without the extension. */
  #listPacks(): ByteString[] {
    return this.directories().flatMap((directory) => {
      const names = new Set(listDirectory(`${directory}/pack`).map((entry) => entry.name));
      return [...names]
        .filter((name) => name.endsWith(".idx") && names.has(`${name.slice(0, -4)}.pack`))
        .map((name) => `${directory}/pack/${name.slice(0, -4)}`);
    });
  }

  #scan(): Pack[] {
    this.#closeIndexes();
    const times = this.#folderTimes();
    this.#stamps = times.join();
    this.#isSettled = times.every(isSettled);
    this.#hasLostPack = false;

    const known = new Map((this.#packs ?? []).map((pack) => [pack.path, pack]));
    const packs: Pack[] = [];
    for (const path of this.#listPacks()) {
      const modified = stat(`${path}.pack`)?.mtime?.getTime();
      if (modified === undefined) {
        // A dangling link is there, and stays.
        this.#hasLostPack ||= !exists(`${path}.pack`);
        continue;
      }
      const pack = known.get(path) ?? new Pack(path, modified, this.algorithm);
      pack.keepsContents = this.keepsPackContents;
      packs.push(pack);
      known.delete(path);
    }

    for (const gone of known.values()) this.#retained.push(gone);
    this.#closeUnused();
    if (this.#lastPack !== undefined && !packs.includes(this.#lastPack)) this.#lastPack = undefined;
    packs.sort((a, b) => b.modified - a.modified);
    return this.#packs = packs;
  }

  /** Looks for new packs. Returns whether anything changed. */
  refresh(): boolean {
    this.#directories = undefined;
    if (this.#isCurrent()) return false;
    this.#scan();
    return true;
  }

  #isCurrent(): boolean {
    const times = this.#folderTimes();
    if (this.#packs === undefined || times.join() !== this.#stamps) return false;
    if (this.#isSettled) return true;

    // Two changes in one tick of the file system's clock leave the same time.
    const wasSettled = times.every(isSettled);
    const known = new Set(this.#packs.map(({ path }) => path));
    const listed = this.#listPacks();
    const isSame = listed.length === known.size && listed.every((path) => known.has(path));
    this.#isSettled = isSame && wasSettled && !this.#hasLostPack;
    return isSame && !this.#hasLostPack;
  }

  /**
   * Repeats a lookup until it succeeds, or has failed with the packs that are there afterwards. A
   * repack publishes its pack before it deletes anything, so only then is the object absent.
   */
  #lookUp<Found>(look: () => Found | undefined): Found | undefined {
    for (let races = 0; races < MAX_RACES; races++) {
      const found = look();
      if (found !== undefined || !this.refresh()) return found;
    }
    return undefined;
  }

  /** Like `#lookUp()`, but fails if the object may be in a damaged pack and is nowhere else. */
  #lookUpOrFail<Found>(look: () => Found | undefined): Found | undefined {
    const found = this.#lookUp(look);
    if (found === undefined && this.#passedOver !== undefined) throw this.#passedOver;
    return found;
  }

  /** Notes why a pack cannot be used: another process has deleted it, or it is damaged. */
  #passOver(error: unknown): undefined {
    if (isMissing(error)) this.#hasLostPack = true;
    else if (error instanceof GitError && error.code === "corrupt") this.#passedOver = error;
    else throw error;
  }

  /**
   * The indexes of all packs, without those that are damaged.
   *
   * @internal
   */
  packIndexes(): PackIndex[] {
    return this.#packIndexes();
  }

  /** A subclass may use the public name for a member of its own. */
  #packIndexes(): PackIndex[] {
    const open = () =>
      this.packs().flatMap((pack) => {
        try {
          return pack.index;
        } catch (error) {
          return this.#passOver(error) ?? [];
        }
      });
    const whole = this.#lookUp(() => {
      const indexes = open();
      return this.#hasLostPack ? undefined : indexes;
    });
    return whole ?? open();
  }

  /** A ring, which stays turned to the locator that answered last. */
  #locators: Locator[] | undefined;
  #turn = 0;

  #findPacked(id: ObjectId): ReturnType<Locator> {
    this.#passedOver = undefined;
    const ring = this.#locators ??= this.#makeLocators();
    for (let left = ring.length; left > 0; left--) {
      const found = ring[this.#turn]!(id);
      if (found !== undefined) return found;
      this.#turn = (this.#turn + 1) % ring.length;
    }
    return undefined;
  }

  #makeLocators(): Locator[] {
    const indexes = this.#multiPackIndexes();
    const covered = new Set(indexes.flatMap(({ packs }) => packs));
    const single = this.packs().filter((pack) => !covered.has(pack));

    return [
      ...single.map((pack): Locator => (id) => this.#findIn(pack, id)),
      ...indexes.map(({ file, packs }): Locator => (id) => {
        const found = file.find(id);
        if (found === undefined) return undefined;
        const pack = packs[found.pack];
        if (pack !== undefined && this.#opens(pack)) return { pack, offset: found.offset };

        // The index names one pack for each object, but another may have a copy.
        return packs.map((other) => other && this.#findIn(other, id)).find(Boolean);
      }),
    ];
  }

  /** Opens both files of a pack, so that they outlive a repack. */
  #opens(pack: Pack): boolean {
    try {
      return pack.file !== undefined;
    } catch (error) {
      return this.#passOver(error) ?? false;
    }
  }

  #findIn(pack: Pack, id: ObjectId): ReturnType<Locator> {
    try {
      const offset = pack.find(id);
      if (offset < 0 || !this.#opens(pack)) return undefined;
      this.#lastPack = pack;
      return { pack, offset };
    } catch (error) {
      return this.#passOver(error);
    }
  }

  /** Path of a loose object, wherever it is; `undefined` when it is not loose. */
  loosePath(id: ObjectId): ByteString | undefined {
    for (const directory of this.directories()) {
      const path = `${directory}/${id.slice(0, 2)}/${id.slice(2)}`;
      if (stat(path) !== undefined) return path;
    }
    return undefined;
  }

  #readLooseFile(id: ObjectId): Uint8Array | undefined {
    for (const directory of this.directories()) {
      const data = readFileIfAny(`${directory}/${id.slice(0, 2)}/${id.slice(2)}`);
      if (data !== undefined) return data;
    }
    return undefined;
  }

  /** Reads one loose object with its type word unchecked; `undefined` when it is not loose. */
  readLoose(
    id: ObjectId,
    options: {
      /** Accepts an object of an unknown type. @default {false} */
      anyType?: boolean;
    } = {},
  ): { type: ByteString; data: Uint8Array } | undefined {
    const packed = this.#readLooseFile(id);
    return packed === undefined ? undefined : decodeLoose(packed, id, options.anyType);
  }

  readonly #resolvers = new WeakMap<Pack, BaseResolver>();

  #resolver(pack: Pack): BaseResolver {
    let resolver = this.#resolvers.get(pack);
    if (resolver === undefined) {
      resolver = (id) => {
        const offset = pack.find(id);
        return offset >= 0 ? offset : this.#readAny(id);
      };
      this.#resolvers.set(pack, resolver);
    }
    return resolver;
  }

  #replacements: (() => ReadonlyMap<ObjectId, ObjectId>) | undefined;

  /** Sets the source of replacement objects, as in `refs/replace/`; `undefined` for none. */
  setReplacements(source: (() => ReadonlyMap<ObjectId, ObjectId>) | undefined): void {
    this.#replacements = source && (() => {
      // Looking the replacements up must not look for replacements.
      this.#replacements = undefined;
      const ends = composeReplacements(source());
      if (ends.size > 0) this.#replacements = () => ends;
      return ends;
    });
  }

  #suspensions = 0;

  /** Reads objects as they are stored until the result is disposed of; `undefined` if none is replaced. */
  suspendReplacements(): Disposable | undefined {
    this.#replaced(this.algorithm.zero);
    if (this.#replacements === undefined) return undefined;
    this.#suspensions++;
    return { [Symbol.dispose]: () => void this.#suspensions-- };
  }

  /** The object that is read for an id. Replacements of replacements are followed a little way. */
  #replaced(id: ObjectId): ObjectId {
    const ends = this.#suspensions === 0 ? this.#replacements?.() : undefined;
    const end = ends?.get(id) ?? id;
    if (ends?.has(end)) throw corrupt(`The replacements of ${id} are nested too deeply`);
    return end;
  }

  /** The object, or `undefined`. */
  read(id: ObjectId): GitObject | undefined {
    // Every repository knows the empty tree, stored or not.
    if (id === this.algorithm.emptyTree) return { type: "tree", data: new Uint8Array() };
    return this.#readAny(this.#replaced(id));
  }

  /** The object whose raw id stands at `at`: for walks, which find ids in trees. */
  readRaw(data: Uint8Array, at: number): GitObject | undefined {
    const pack = this.#lastPack;
    if (pack !== undefined && this.#replacements === undefined) {
      const offset = pack.findRaw(data, at);
      if (offset >= 0) return pack.file.read(offset, this.#resolver(pack));
    }
    return this.read(toHex(data, at, at + this.algorithm.rawSize));
  }

  #readAny(id: ObjectId): GitObject | undefined {
    const read = () => this.#readOnce(id);
    const found = this.#lookUpOrFail(read);
    if (found !== undefined || !this.#askFor(id)) return found;

    this.refresh();
    return this.#lookUpOrFail(read);
  }

  /**
   * Sets the function that fetches the missing objects of a partial clone. It returns whether it
   * fetched any.
   */
  setPromisor(ask: (ids: readonly ObjectId[]) => boolean): void {
    this.#promisor = ask;
  }

  /** In a partial clone, fetches the missing ones among these objects in a single request. */
  prefetch(ids: Iterable<ObjectId>): void {
    if (this.#promisor === undefined) return;
    const missing = new Set<ObjectId>();
    for (const id of ids) if (!this.hasLocally(id)) missing.add(id);
    if (missing.size > 0 && this.#promisor([...missing])) this.refresh();
  }

  #askFor(id: ObjectId): boolean {
    return (this.#options.onMissing?.(id) ?? false) || (this.#promisor?.([id]) ?? false);
  }

  #readOnce(id: ObjectId): GitObject | undefined {
    const packed = this.#findPacked(id);
    if (packed !== undefined) {
      return packed.pack.file.read(packed.offset, this.#resolver(packed.pack));
    }
    const loose = this.readLoose(id);
    if (loose === undefined) return undefined;
    if (!isObjectType(loose.type)) throw new UnknownTypeError(id);
    return { type: loose.type, data: loose.data };
  }

  /**
   * Opens an object to be read piece by piece; `undefined` when it is not there. See
   * {@linkcode openObjectStream}.
   */
  openStream(id: ObjectId): ObjectStream | undefined {
    const big = this.openBig(id, PIECE_SIZE);
    if (big !== undefined) return { ...big, pieces: slices(big.pieces) };
    const object = this.read(id);
    return object && { type: object.type, size: object.data.length, pieces: slices([object.data]) };
  }

  /** Opens an object above a size, by default 4 MiB; `undefined` for a smaller one, a delta or none. */
  openBig(id: ObjectId, aboveBytes: number = STREAMED_SIZE): BigObject | undefined {
    id = this.#replaced(id);
    const { algorithm } = this;
    const packed = this.#findPacked(id);
    if (packed !== undefined) {
      const { file } = packed.pack;
      const { type: number, size, dataAt } = file.header(packed.offset);
      const type = PACK_TYPES[number];
      if (type === undefined || size <= aboveBytes) return undefined;
      const stored = inflatePieces(file.source, dataAt, file.size - algorithm.rawSize, 0, size);
      const pieces = this.#packedPieces(id, packed.pack, stored);
      return { type, size, pieces: verified(pieces, type, size, id, algorithm) };
    }
    const head = this.#looseHead(id);
    if (head === undefined || head.size <= aboveBytes) return undefined;
    const { type, size } = head;
    return { type, size, pieces: verified(this.#loosePieces(id, head), type, size, id, algorithm) };
  }

  /** Keeps a pack open from the first piece to the last: a stream that nobody reads holds nothing. */
  *#packedPieces(id: ObjectId, pack: Pack, pieces: Iterable<Uint8Array>): Generator<Uint8Array> {
    using _packs = this.retainPacks();
    const isGone = this.#packs?.includes(pack) === false && !this.#retained.includes(pack);
    if (!isGone) return yield* pieces;

    const object = this.#readAny(id);
    if (object === undefined) throw new GitError("not_found", `Object ${id} has been pruned`);
    yield object.data;
  }

  *#loosePieces(
    id: ObjectId,
    { path, size, at }: { path: ByteString; size: number; at: number },
  ): Generator<Uint8Array> {
    // Opened by whoever reads: a stream that nobody takes from holds nothing.
    let file: WindowedFile;
    try {
      file = new WindowedFile(path);
    } catch (error) {
      // It has been packed since.
      const object = isMissing(error) ? this.#readAny(id) : undefined;
      if (object === undefined) throw error;
      return yield object.data;
    }

    try {
      yield* inflatePieces(file, 0, file.size, at, size);
    } finally {
      file.close();
    }
  }

  #looseHead(
    id: ObjectId,
  ): { path: ByteString; type: ObjectType; size: number; at: number } | undefined {
    for (const directory of this.directories()) {
      const path = `${directory}/${id.slice(0, 2)}/${id.slice(2)}`;
      const start = readStartIfAny(path, 4096);
      if (start === undefined) continue;
      const { type, size, at } = looseHead(start, id);
      if (!isObjectType(type)) throw new UnknownTypeError(id);
      return { path, type, size, at };
    }
    return undefined;
  }

  /**
   * Stores an object of a known size from its pieces, as a loose one, without having the whole of it
   * in memory. Throws `GitError` ("invalid") when the pieces do not add up to `size`.
   */
  async writeStream(
    type: ObjectType,
    size: number,
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<ObjectId> {
    const hasher = this.algorithm.create(size, true);
    const header = fromByteString(`${type} ${size}\0`);
    hasher.update(header);
    makeDirectories(this.directory);
    const temp = temporaryName(`${this.directory}/tmp_obj_`);
    const file = Deno.openSync(nativePath(temp), { write: true, createNew: true, mode: 0o444 });
    try {
      try {
        const deflater = zlib().createDeflate({
          level: this.#options.compression ?? LOOSE_COMPRESSION,
          chunkSize: PIECE_SIZE,
        });
        const input = async function* (): AsyncGenerator<Uint8Array> {
          yield header;
          let length = 0;
          for await (const piece of pieces) {
            length += piece.length;
            hasher.update(piece);
            yield piece;
          }
          if (length !== size) {
            throw new GitError("invalid", `object of ${size} bytes has ${length}`);
          }
        };
        let failure: unknown;
        const feeding = feedStream(deflater, input()).catch((error) => {
          failure = error;
          deflater.destroy(error);
        });
        try {
          for await (const piece of deflater) writeAll(file, piece);
        } catch (error) {
          throw failure ?? error;
        } finally {
          deflater.destroy();
          await feeding;
        }
        if (this.#options.fsync !== false) file.syncSync();
      } finally {
        file.close();
      }
      const id = toHex(hasher.digest());
      if (this.renew(id)) {
        removeFile(temp);
        return id;
      }
      const directory = `${this.directory}/${id.slice(0, 2)}`;
      inFolder(directory, () => publishFile(temp, `${directory}/${id.slice(2)}`));
      if (this.#options.fsync !== false) {
        syncIfAny(directory);
        syncDirectory(this.directory);
      }
      return id;
    } catch (error) {
      removeFile(temp);
      throw error;
    }
  }

  /** Type and size, or `undefined`. */
  describe(id: ObjectId): { type: ObjectType; size: number } | undefined {
    if (id === this.algorithm.emptyTree) return { type: "tree", size: 0 };
    id = this.#replaced(id);
    const found = this.#lookUpOrFail(() => {
      const packed = this.#findPacked(id);
      if (packed !== undefined) {
        return packed.pack.file.describe(packed.offset, this.#resolver(packed.pack));
      }
      const head = this.#looseHead(id);
      return head && { type: head.type, size: head.size };
    });
    if (found !== undefined) return found;

    if (this.#options.onMissing !== undefined || this.#promisor !== undefined) {
      const object = this.read(id);
      if (object !== undefined) return { type: object.type, size: object.data.length };
    }
    return undefined;
  }

  /** Where an object is stored: bytes on disk and the delta base, as `cat-file --batch-check` reports. */
  locate(
    id: ObjectId,
  ): { diskSize: number; deltaBase: ObjectId; pack?: Pack; offset?: number } | undefined {
    return this.#lookUp(() => this.#locateOnce(id));
  }

  #locateOnce(id: ObjectId): ReturnType<FileObjectStore["locate"]> {
    const packed = this.#findPacked(id);
    if (packed === undefined) {
      const path = this.loosePath(id);
      const info = path === undefined ? undefined : stat(path);
      return info && { diskSize: info.size, deltaBase: this.algorithm.zero };
    }
    const { pack, offset } = packed;
    const offsets = pack.index.offsets();
    let next = pack.file.size - this.algorithm.rawSize;
    for (const other of offsets) if (other > offset && other < next) next = other;
    const header = pack.file.header(offset);
    let base = this.algorithm.zero;
    if (header.baseId !== "") base = header.baseId;
    else if (header.baseOffset >= 0) {
      const at = offsets.indexOf(header.baseOffset);
      if (at >= 0) base = pack.index.id(at);
    }
    return { diskSize: next - offset, deltaBase: base, pack, offset };
  }

  /** The pack that an object is read from, and its offset there; `undefined` for one that is in no pack. */
  packed(id: ObjectId): { pack: Pack; offset: number } | undefined {
    return this.#findPacked(id);
  }

  /** Whether the object exists. */
  has(id: ObjectId): boolean {
    return this.#lookUp(() => this.hasLocally(id) || undefined) ?? false;
  }

  /** Whether the object exists, without looking for new packs. It can miss one that a repack moves. */
  hasLocally(id: ObjectId): boolean {
    return this.#findPacked(id) !== undefined || this.loosePath(id) !== undefined;
  }

  /**
   * Resets the age by which a stored object is pruned. Returns false if it has to be written.
   *
   * @internal
   */
  renew(id: ObjectId): boolean {
    const pack = this.#findPacked(id)?.pack;
    // A cruft pack records each object's age, so the time of its file does not count.
    if (pack !== undefined && !pack.isCruft && touch(`${pack.path}.pack`)) return true;

    const path = this.loosePath(id);
    return path !== undefined && touch(path);
  }

  /** Stores an object. */
  write(type: ObjectType, data: Uint8Array): ObjectId {
    const id = hashObject(this.algorithm, type, data, true);
    if (this.renew(id)) return id;
    this.writeLoose(id, type, data);
    return id;
  }

  /** Writes a loose object under a given id and type word. */
  writeLoose(id: ObjectId, type: ByteString, data: Uint8Array): void {
    const header = fromByteString(`${type} ${data.length}\0`);
    const whole = new Uint8Array(header.length + data.length);
    whole.set(header);
    whole.set(data, header.length);
    const level = this.#options.compression ?? LOOSE_COMPRESSION;
    const packed = deflateObject(whole, level);
    const directory = `${this.directory}/${id.slice(0, 2)}`;
    const path = `${directory}/${id.slice(2)}`;
    const temp = temporaryName(`${directory}/tmp_obj_`);
    const open = (): Deno.FsFile =>
      Deno.openSync(nativePath(temp), { write: true, createNew: true, mode: 0o444 });
    let file: Deno.FsFile;
    let made = false;
    try {
      file = open();
    } catch (error) {
      if (!isMissing(error)) throw permissionError(error, this.directory);
      try {
        file = inFolder(directory, open);
      } catch (inner) {
        throw permissionError(inner, this.directory);
      }
      made = true;
    }
    try {
      try {
        writeAll(file, packed);
        if (this.#options.fsync !== false) file.syncSync();
      } finally {
        file.close();
      }
      publishFile(temp, path);
    } catch (error) {
      removeFile(temp);
      throw error;
    }
    if (this.#options.fsync === false) return;

    using _syncs = this.deferFolderSyncs();
    this.#unsynced!.add(directory);
    if (made) this.#unsynced!.add(this.directory);
  }

  /** The folders with new entries, while their syncs are deferred. */
  #unsynced: Set<ByteString> | undefined;

  /**
   * Syncs each folder of new loose objects once, when the result is disposed of. Until then, no ref
   * or index may name those objects.
   *
   * @internal
   */
  deferFolderSyncs(): Disposable | undefined {
    if (this.#unsynced !== undefined) return undefined;

    const folders = this.#unsynced = new Set<ByteString>();
    return {
      [Symbol.dispose]: () => {
        this.#unsynced = undefined;
        for (const folder of folders) syncIfAny(folder);
      },
    };
  }

  /** Listings of the directories of loose objects, by path, with when they had been changed. */
  #listings = new Map<ByteString, { modified: number; names: readonly ByteString[] }>();

  /** Names in a directory, from memory as long as it is as it was. */
  #listed(path: ByteString, modified: number): readonly ByteString[] {
    const known = this.#listings.get(path);
    if (known !== undefined && known.modified === modified) return known.names;
    const names = listDirectory(path).map((entry) => entry.name);
    // A change right after a scan may leave the modification time unchanged.
    if (isSettled(modified)) this.#listings.set(path, { modified, names });
    return names;
  }

  #looseNames(directory: ByteString, first: string): readonly ByteString[] {
    const modified = stat(directory)?.mtime?.getTime() ?? 0;
    if (!this.#listed(directory, modified).includes(first)) return [];
    const path = `${directory}/${first}`;
    return this.#listed(path, stat(path)?.mtime?.getTime() ?? 0);
  }

  /** Ids that start with a prefix. */
  withPrefix(prefix: string, limit = 1000): ObjectId[] {
    const found = this.#lookUp(() => {
      const ids = this.#withPrefixOnce(prefix, limit);
      return ids.length > 0 ? ids : undefined;
    });
    return found ?? [];
  }

  #withPrefixOnce(prefix: string, limit: number): ObjectId[] {
    const found = new Set<ObjectId>();
    const even = prefix.slice(0, prefix.length & ~1);
    for (const index of this.#packIndexes()) {
      let at = index.lowerBound(fromHex(even.length >= 2 ? even : `${prefix}0`));
      for (; at < index.count && found.size < limit; at++) {
        const id = index.id(at);
        if (id.startsWith(prefix)) found.add(id);
        else if (id > prefix) break;
      }
    }
    for (const directory of this.directories()) {
      const first = prefix.slice(0, 2);
      for (const name of this.#looseNames(directory, first)) {
        const id = first + name;
        if (id.startsWith(prefix) && id.length === this.algorithm.hexSize) found.add(id);
      }
    }
    return [...found].sort().slice(0, limit);
  }

  /** Every loose id, sorted, of the directories (or only the one written to). */
  *looseIds(onlyOwn = false): Generator<ObjectId> {
    for (const directory of onlyOwn ? [this.directory] : this.directories()) {
      for (let i = 0; i < 256; i++) {
        const first = i.toString(16).padStart(2, "0");
        const names = listDirectory(`${directory}/${first}`).map((entry) => entry.name).sort();
        for (const name of names) {
          if (name.length === this.algorithm.hexSize - 2 && /^[0-9a-f]+$/.test(name)) {
            yield first + name;
          }
        }
      }
    }
  }

  /** Every id. */
  *ids(): Generator<ObjectId> {
    yield* this.looseIds();
    // Loose objects that were packed meanwhile are in a pack that the last scan has not seen.
    this.refresh();
    using _packs = this.retainPacks();
    this.#packIndexes();
    for (const pack of this.packs()) {
      for (let at = 0; at < pack.index.count; at++) yield pack.index.id(at);
    }
  }

  /** Closes all packs. */
  close(): void {
    this.#closeIndexes();
    this.#graph?.close();
    this.#graph = null;
    for (const pack of this.#packs ?? []) pack.close();
    for (const pack of this.#retained.splice(0)) pack.close();
    this.#packs = undefined;
    this.#lastPack = undefined;
  }

  /** Closes all packs. */
  [Symbol.dispose](): void {
    this.close();
  }
}

/** Flushes a folder of loose objects, unless a repack has taken its files and removed it. */
function syncIfAny(directory: ByteString): void {
  try {
    syncDirectory(directory);
  } catch (error) {
    if (!isMissing(error)) throw error;
  }
}

/** Sets a file's time to now. Returns false if it is gone, or is not ours to change. */
function touch(path: ByteString): boolean {
  const now = new Date(systemClock.now());
  try {
    Deno.utimeSync(nativePath(path), now, now);
    return true;
  } catch {
    return false;
  }
}

/** Writes pieces to a stream as fast as it takes them. */
async function feedStream(
  stream: {
    write(data: Uint8Array): boolean;
    end(): unknown;
    destroyed: boolean;
    on(event: "drain" | "close", listener: () => void): unknown;
    off(event: "drain" | "close", listener: () => void): unknown;
  },
  pieces: AsyncIterable<Uint8Array>,
): Promise<void> {
  for await (const piece of pieces) {
    if (stream.destroyed) return;
    if (!stream.write(piece)) {
      await new Promise<void>((resolve) => {
        const go = (): void => {
          stream.off("drain", go);
          stream.off("close", go);
          resolve();
        };
        stream.on("drain", go);
        stream.on("close", go);
      });
    }
  }
  stream.end();
}

function permissionError(error: unknown, directory: ByteString): unknown {
  if (error instanceof Deno.errors.PermissionDenied) {
    return new GitError(
      "io",
      `Cannot store an object: you may not write to ${directory}`,
    );
  }
  return error;
}

function looseHead(
  packed: Uint8Array,
  id: ObjectId,
  anyType = false,
): { type: ByteString; size: number; at: number } {
  const limit = anyType ? MAX_UNKNOWN_HEADER : MAX_HEADER;
  const head = new Uint8Array(limit);
  try {
    inflateInto(packed, 0, packed.length, head, true);
  } catch (error) {
    // Objects shorter than the window end early; what came out is in `head`.
    const parsed = typeAndSizeOf(head);
    if (parsed !== undefined && parsed.at + parsed.size <= limit) {
      if (!anyType && parsed.at > MAX_HEADER_SIZE) throw longHeader(id);
      return parsed;
    }
    throw new GitError("corrupt", `Cannot decompress the start of object ${id}`, { cause: error });
  }
  const parsed = typeAndSizeOf(head);
  if (!anyType && !head.subarray(0, MAX_HEADER_SIZE).includes(0)) throw longHeader(id);
  if (parsed === undefined) throw corrupt(`The type and size of object ${id} are malformed`);
  return parsed;
}

/** A loose object is neither a blob, a tree, a commit nor a tag. */
export class UnknownTypeError extends GitError {
  /** Makes the error for an object. */
  constructor(id: ObjectId) {
    super("corrupt", `Object ${id} has an unknown type`);
  }
}

function longHeader(id: ObjectId): GitError {
  return corrupt(`The type and size of object ${id} take more than ${MAX_HEADER_SIZE} bytes`);
}

/** Inflates a loose object file. */
export function decodeLoose(
  packed: Uint8Array,
  id: ObjectId,
  anyType = false,
): { type: ByteString; data: Uint8Array } {
  const head = looseHead(packed, id, anyType);
  if (head.size > MAX_OBJECT_SIZE || head.size > packed.length * 1040 + 64) {
    throw corrupt(`object ${id} announces an impossible size`);
  }
  const whole = new Uint8Array(head.at + head.size);
  let end: number;
  try {
    end = inflateInto(packed, 0, packed.length, whole);
  } catch (error) {
    throw new GitError("corrupt", `Cannot decompress all of object ${id}`, { cause: error });
  }
  if (end !== packed.length) throw corrupt(`The file of object ${id} has bytes after its end`);
  return { type: head.type, data: whole.subarray(head.at) };
}
