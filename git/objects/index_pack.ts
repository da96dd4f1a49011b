/**
 * Indexing a pack: every object is inflated, deltas are resolved, every id and the trailer are computed, and thin
 * packs are completed from the repository.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { partitionPoint } from "../../_internal/partition_point.ts";
import { systemClock } from "../../_internal/time.ts";
import { nodeCrypto, zlib } from "../system/builtins.ts";
import { equalBytes, fromByteString, toHex } from "../_bytes.ts";
import { corrupt, GitError } from "../errors.ts";
import { applyDelta } from "./delta.ts";
import { type FsckProblem, ObjectChecker, type ObjectCheckerOptions } from "./fsck.ts";
import {
  type HashAlgorithm,
  hashObjectRaw,
  type ObjectId,
  type ObjectType,
} from "./hash_algorithm.ts";
import { mustRead, type ObjectStore } from "./object_store.ts";
import { blocksOf, inflatePieces, STREAMED_SIZE } from "./object_stream.ts";
import type { GitObject } from "./objects.ts";
import {
  type ByteSource,
  MAX_OBJECT_SIZE,
  PACK_TYPES,
  type PackEntryHeader,
  PackFile,
  packTypeNumber,
  REF_DELTA,
} from "./pack_file.ts";
import { formatPackIndexColumns, type PackIndexEntry } from "./pack_index.ts";

/**
 * Options of {@linkcode indexPack}.
 *
 * @category Objects and packs
 */
export interface IndexPackOptions {
  /** The store that holds the delta bases of a thin pack. @default {none} */
  store?: ObjectStore;
  /** Refuse objects that `fsck` would report as errors. @default {false} */
  strict?: boolean;
  /** What `strict` lets pass, or refuses beyond its defaults. @default {none} */
  checks?: ObjectCheckerOptions | undefined;
  /**
   * Called with every object as soon as it is known, and its number in the pack.
   *
   * @default {none}
   */
  inspect?: (id: ObjectId, type: ObjectType, data: Uint8Array, number: number) => void;
  /**
   * Called with every commit, tree and tag. Unlike `inspect`, it lets large blobs be streamed.
   *
   * @internal
   */
  collectLinks?: ((type: ObjectType, data: Uint8Array) => void) | undefined;
  /** Look for SHA-1 collisions, which takes three times as long. Default true. */
  detectCollisions?: boolean;
  /** Called periodically with the number of objects done. @default {none} */
  progress?: (done: number, total: number) => void;
  /** Stops the work. @default {none} */
  signal?: AbortSignal;
  /** Largest object (bytes); a larger one is an error of code "limit". Default about 2 GiB, but none for a blob that is not a delta. */
  maxObjectSize?: number;
  /** Cache for objects that deltas may need (bytes). Default 192 MiB. */
  cacheSize?: number;
}

/**
 * An object of the repository that a thin pack lacks.
 *
 * @category Objects and packs
 */
export interface AppendedObject {
  /** Its id. */
  readonly id: ObjectId;
  /** Its type. */
  readonly type: ObjectType;
  /** Its content, read anew each time. */
  readonly data: Uint8Array;
}

/**
 * The objects of a pack, as columns in pack order.
 *
 * @see {@linkcode indexPack} for an example.
 *
 * @category Objects and packs
 */
export class IndexedPack {
  /** Raw ids, one after another. */
  readonly rawIds: Uint8Array;
  /** Where each entry starts. */
  readonly offsets: Float64Array;
  /** CRC-32 of each entry's bytes. */
  readonly crcs: Uint32Array;
  /** Type numbers of the objects. */
  readonly typeNumbers: Uint8Array;
  /** The pack's checksum. */
  readonly checksum: Uint8Array;
  /** Objects that have to be appended to complete a thin pack. */
  readonly appended: readonly AppendedObject[];
  readonly #algorithm: HashAlgorithm;
  #entries: PackIndexEntry[] | undefined;

  /** Takes what {@linkcode indexPack} found. */
  constructor(
    algorithm: HashAlgorithm,
    columns: Pick<
      IndexedPack,
      "rawIds" | "offsets" | "crcs" | "typeNumbers" | "checksum" | "appended"
    >,
  ) {
    this.#algorithm = algorithm;
    this.rawIds = columns.rawIds;
    this.offsets = columns.offsets;
    this.crcs = columns.crcs;
    this.typeNumbers = columns.typeNumbers;
    this.checksum = columns.checksum;
    this.appended = columns.appended;
  }

  /** How many objects there are, without those to be appended. */
  get count(): number {
    return this.typeNumbers.length;
  }

  /** The id of an object by its number. */
  id(number: number): ObjectId {
    const size = this.#algorithm.rawSize;
    return toHex(this.rawIds, number * size, (number + 1) * size);
  }

  /** The type of an object by its number. */
  type(number: number): ObjectType {
    return PACK_TYPES[this.typeNumbers[number]!]!;
  }

  /** The objects as entries of an index. */
  get entries(): PackIndexEntry[] {
    return this.#entries ??= Array.from({ length: this.count }, (_, i) => ({
      id: this.id(i),
      offset: this.offsets[i]!,
      crc: this.crcs[i]!,
    }));
  }

  /** The types of the objects. */
  get types(): ObjectType[] {
    return Array.from({ length: this.count }, (_, i) => this.type(i));
  }

  /** The index file (version 2) of a pack to which nothing is appended. */
  formatIndex(largeFrom?: number): Uint8Array {
    return formatPackIndexColumns(this, this.checksum, this.#algorithm, largeFrom);
  }
}

/** How long the work goes on before it lets others work (milliseconds). */
const SLICE_MS = 20;
/** No base: a whole object. */
const WHOLE = -1;
/** The base is named by id and not known yet. */
const BY_ID = -2;
/** There is no object where the base should be. */
const NOWHERE = -3;

/** Objects by number, the ones used last, bounded by total size. */
class RecentObjects {
  readonly #objects = new Map<number, Uint8Array>();
  readonly #limit: number;
  #size = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get(number: number): Uint8Array | undefined {
    return this.#objects.get(number);
  }

  /** Removes an object, and returns it. */
  take(number: number): Uint8Array | undefined {
    const data = this.#objects.get(number);
    if (this.#objects.delete(number)) this.#size -= data!.length + 128;
    return data;
  }

  /** Adds an object, unless it would push many others out. */
  add(number: number, data: Uint8Array): void {
    if (data.length <= this.#limit / 8) this.keep(number, data);
  }

  /** Adds an object of any size. It stays at least until the next is added. */
  keep(number: number, data: Uint8Array): void {
    this.#objects.set(number, data);
    this.#size += data.length + 128;
    while (this.#size > this.#limit && this.#objects.size > 1) {
      this.take(this.#objects.keys().next().value!);
    }
  }
}

function refuseLarger({ size }: PackEntryHeader, maxBytes: number): void {
  if (size > maxBytes) throw new GitError("limit", `object of ${size} bytes is too large`);
}

/** Throws for the first problem that is an error. */
function refuse(problems: readonly FsckProblem[]): void {
  const problem = problems.find(({ severity }) => severity === "error");
  if (problem !== undefined) {
    throw corrupt(`object fails fsck: ${problem.id}: ${problem.message}`);
  }
}

/**
 * One run over a pack. A delta is resolved at once when its base is among the objects seen last; the rest is resolved
 * depth first from the bases, which are made again where they were forgotten.
 */
class PackIndexer {
  readonly #pack: PackFile;
  readonly #source: ByteSource;
  readonly #algorithm: HashAlgorithm;
  readonly #options: IndexPackOptions;
  readonly #count: number;
  readonly #offsets: Float64Array;
  readonly #crcs: Uint32Array;
  readonly #rawIds: Uint8Array;
  readonly #types: Uint8Array;
  readonly #bases: Int32Array;
  /** Deltas that wait for an object: the first, and the next for the same one. */
  readonly #waiting: Int32Array;
  readonly #nextWaiting: Int32Array;
  readonly #waitingById = new Map<ObjectId, number[]>();
  readonly #baseIds = new Map<number, ObjectId>();
  readonly #recent: RecentObjects;
  readonly #heldLimit: number;
  readonly #maxSize: number;
  readonly #checker: ObjectChecker | undefined;
  #done = 0;
  #pauseAt = systemClock.monotonic() + SLICE_MS;

  constructor(source: ByteSource, algorithm: HashAlgorithm, options: IndexPackOptions) {
    this.#source = source;
    this.#algorithm = algorithm;
    this.#options = options;
    this.#checker = options.strict ? new ObjectChecker(algorithm, options.checks) : undefined;
    this.#pack = new PackFile(source, algorithm);
    const count = this.#count = this.#pack.count;
    this.#offsets = new Float64Array(count);
    this.#crcs = new Uint32Array(count);
    this.#rawIds = new Uint8Array(count * algorithm.rawSize);
    this.#types = new Uint8Array(count);
    this.#bases = new Int32Array(count).fill(WHOLE);
    this.#waiting = new Int32Array(count).fill(-1);
    this.#nextWaiting = new Int32Array(count).fill(-1);
    const cacheSize = options.cacheSize ?? 192 * 1024 * 1024;
    this.#recent = new RecentObjects(cacheSize);
    this.#heldLimit = cacheSize;
    this.#maxSize = Math.min(options.maxObjectSize ?? MAX_OBJECT_SIZE, MAX_OBJECT_SIZE);
  }

  /** Whether it is time to let others work. */
  #mayPause(): boolean {
    if (systemClock.monotonic() < this.#pauseAt) return false;
    this.#pauseAt = systemClock.monotonic() + SLICE_MS;
    this.#options.signal?.throwIfAborted();
    this.#options.progress?.(this.#done, this.#count);
    return true;
  }

  *run(): Generator<void, IndexedPack> {
    const checksum = yield* this.#verifyChecksum();
    yield* this.#readEntries();
    const appended: AppendedObject[] = [];
    if (this.#done < this.#count) yield* this.#resolve(appended);
    if (this.#done < this.#count) {
      const left = this.#count - this.#done;
      throw new GitError(
        this.#options.store === undefined ? "corrupt" : "not_found",
        `The pack lacks the base of ${left} delta${left === 1 ? "" : "s"}`,
      );
    }
    if (this.#checker !== undefined) this.#checkSettings(this.#checker);
    this.#options.progress?.(this.#count, this.#count);
    return new IndexedPack(this.#algorithm, {
      rawIds: this.#rawIds,
      offsets: this.#offsets,
      crcs: this.#crcs,
      typeNumbers: this.#types,
      checksum,
      appended,
    });
  }

  *#verifyChecksum(): Generator<void, Uint8Array> {
    const source = this.#source;
    const end = this.#pack.size - this.#algorithm.rawSize;
    const hasher = this.#algorithm.create(1 << 20);
    for (let at = 0; at < end; at += 1 << 20) {
      hasher.update(source.read(at, Math.min(1 << 20, end - at)));
      if (this.#mayPause()) yield;
    }
    const checksum = hasher.digest();
    if (!equalBytes(checksum, source.read(end, this.#algorithm.rawSize))) {
      throw corrupt("The pack fails its checksum");
    }
    return checksum;
  }

  #header(at: number): PackEntryHeader {
    const header = this.#pack.header(at);
    refuseLarger(header, this.#maxSize);
    return header;
  }

  /** The number of the entry that starts at an offset, among the first `count`; -1 if there is none. */
  #numberAt(offset: number, count: number): number {
    const offsets = this.#offsets;
    const number = partitionPoint(0, count, (at) => offsets[at]! < offset);
    return number < count && offsets[number] === offset ? number : -1;
  }

  *#readEntries(): Generator<void, void> {
    const { crc32 } = zlib();
    const end = this.#pack.size - this.#algorithm.rawSize;
    const stop = { at: 0 };
    let at = 12;
    for (let i = 0; i < this.#count; i++) {
      if ((i & 31) === 0 && this.#mayPause()) yield;
      const header = this.#pack.header(at);
      this.#offsets[i] = at;
      if (
        header.size > STREAMED_SIZE && PACK_TYPES[header.type] === "blob" && !this.#options.inspect
      ) {
        at = yield* this.#readBigBlob(i, header, end);
        continue;
      }
      refuseLarger(header, this.#maxSize);
      const data = this.#pack.inflate(header, stop);
      this.#crcs[i] = crc32(this.#source.read(at, stop.at - at));
      at = stop.at;
      if (PACK_TYPES[header.type] !== undefined) {
        this.#finish(i, header.type, data);
        this.#recent.add(i, data);
        continue;
      }
      if (header.type === REF_DELTA) {
        this.#bases[i] = BY_ID;
        this.#baseIds.set(i, header.baseId);
        getOrInsert(this.#waitingById, header.baseId, () => []).push(i);
        continue;
      }
      const base = this.#numberAt(header.baseOffset, i);
      if (base < 0) {
        this.#bases[i] = NOWHERE;
        continue;
      }
      this.#bases[i] = base;
      const baseData = this.#types[base] === 0 ? undefined : this.#recent.get(base);
      if (baseData === undefined) {
        this.#nextWaiting[i] = this.#waiting[base]!;
        this.#waiting[base] = i;
        continue;
      }
      const made = applyDelta(baseData, data, this.#maxSize);
      this.#finish(i, this.#types[base]!, made);
      this.#recent.add(i, made);
    }
    if (at !== end) throw corrupt("The pack has bytes between its last object and its checksum");
  }

  /** Hashes a blob piece by piece; returns where its entry ends. */
  *#readBigBlob(i: number, header: PackEntryHeader, end: number): Generator<void, number> {
    const { size, dataAt } = header;
    refuseLarger(header, this.#options.maxObjectSize ?? Infinity);
    const hasher = this.#algorithm.create(size, this.#options.detectCollisions ?? true);
    hasher.update(fromByteString(`blob ${size}\0`));
    const pieces = inflatePieces(this.#source, dataAt, end, 0, size);
    let next = pieces.next();
    for (; !next.done; next = pieces.next()) {
      hasher.update(next.value);
      if (this.#mayPause()) yield;
    }
    for (const block of blocksOf(this.#source, this.#offsets[i]!, next.value)) {
      this.#crcs[i] = zlib().crc32(block, this.#crcs[i]);
      if (this.#mayPause()) yield;
    }
    this.#rawIds.set(hasher.digest(), i * this.#algorithm.rawSize);
    this.#types[i] = header.type;
    this.#done++;
    return next.value;
  }

  #finish(i: number, type: number, data: Uint8Array): void {
    const { inspect } = this.#options;
    const name = PACK_TYPES[type]!;
    const id = hashObjectRaw(this.#algorithm, name, data, this.#options.detectCollisions ?? true);
    this.#rawIds.set(id, i * id.length);
    this.#types[i] = type;
    if (this.#checker !== undefined) refuse(this.#checker.check(toHex(id), name, data));
    if (name !== "blob") this.#options.collectLinks?.(name, data);
    inspect?.(toHex(id), name, data, i);
    this.#done++;
  }

  /** Checks the blobs that trees name as settings of Git. */
  #checkSettings(checker: ObjectChecker): void {
    let numbers: Map<ObjectId, number> | undefined;
    const offsetOf = (id: ObjectId): number | undefined => {
      numbers ??= new Map(Array.from({ length: this.#count }, (_, i) => [this.#id(i), i]));
      const number = numbers.get(id);
      return number === undefined ? undefined : this.#offsets[number]!;
    };
    const base = (id: ObjectId): number | GitObject | undefined =>
      offsetOf(id) ?? this.#options.store?.read(id);
    const read = (id: ObjectId): GitObject | undefined => {
      const place = base(id);
      return typeof place === "number" ? this.#pack.read(place, base) : place;
    };
    for (const { problem } of checker.finish(read)) {
      // Missing objects are left to the connectivity check.
      if (!problem.id.endsWith("Missing")) refuse([problem]);
    }
  }

  #id(i: number): ObjectId {
    const size = this.#algorithm.rawSize;
    return toHex(this.#rawIds, i * size, (i + 1) * size);
  }

  /** Deltas that wait for an object, which do so no longer. */
  #takeWaiting(i: number, id: ObjectId | undefined): number[] {
    const out: number[] = [];
    if (i >= 0) {
      for (let at = this.#waiting[i]!; at >= 0; at = this.#nextWaiting[at]!) out.push(at);
      this.#waiting[i] = -1;
      out.reverse();
    }
    if (this.#waitingById.size > 0) {
      const key = id ?? this.#id(i);
      const byId = this.#waitingById.get(key);
      if (byId !== undefined) {
        this.#waitingById.delete(key);
        for (const one of byId) {
          if (i >= 0) this.#bases[one] = i;
          out.push(one);
        }
      }
    }
    return out;
  }

  /** Works off the deltas that wait. One is ready once its base has an ID. */
  *#resolve(appended: AppendedObject[]): Generator<void, void> {
    const shelf = new RecentObjects(this.#heldLimit);
    for (const { type, deltas } of this.#readyDeltas(appended, shelf)) {
      const ready = deltas.reverse();
      for (let i; (i = ready.pop()) !== undefined;) {
        const base = this.#bases[i]!;
        const source = shelf.take(base) ?? this.#rebuildBaseOf(i);
        // Deltas with the same base are neighbours in the list.
        if (ready.length > 0 && this.#bases[ready.at(-1)!] === base) shelf.keep(base, source);

        const data = applyDelta(source, this.#inflate(i), this.#maxSize);
        this.#finish(i, type, data);
        const unblocked = this.#takeWaiting(i, undefined);
        if (unblocked.length > 0) shelf.keep(i, data);
        for (const delta of unblocked.reverse()) ready.push(delta);
        if ((i & 31) === 0 && this.#mayPause()) yield;
      }
    }
  }

  /** The deltas of each known base. The store is asked only for what the pack has not produced. */
  *#readyDeltas(
    appended: AppendedObject[],
    shelf: RecentObjects,
  ): Generator<{ type: number; deltas: number[] }> {
    for (const [i, type] of this.#types.entries()) {
      if (type !== 0) yield { type, deltas: this.#takeWaiting(i, undefined) };
    }

    const { store } = this.#options;
    for (const id of this.#waitingById.keys()) {
      const base = store?.read(id);
      if (base === undefined) continue;
      shelf.keep(BY_ID, base.data);
      appended.push({
        id,
        type: base.type,
        get data() {
          return mustRead(store!, id).data;
        },
      });
      yield { type: packTypeNumber(base.type), deltas: this.#takeWaiting(-1, id) };
    }
  }

  #inflate(i: number): Uint8Array {
    return this.#pack.inflate(this.#header(this.#offsets[i]!));
  }

  /** Computes the content that a delta applies to, from the nearest content that is at hand. */
  #rebuildBaseOf(delta: number): Uint8Array {
    const sourceOf = (i: number): Uint8Array | undefined => {
      const base = this.#bases[i]!;
      if (base === BY_ID) return mustRead(this.#options.store!, this.#baseIds.get(i)!).data;
      return this.#recent.get(base) ??
        (this.#bases[base] === WHOLE ? this.#inflate(base) : undefined);
    };

    const between: number[] = [];
    for (let i = delta;; i = this.#bases[i]!) {
      const source = sourceOf(i);
      if (source !== undefined) {
        return between.reduceRight(
          (data, step) => applyDelta(data, this.#inflate(step), this.#maxSize),
          source,
        );
      }
      between.push(this.#bases[i]!);
    }
  }
}

/**
 * Reads a whole pack and computes its index.
 *
 * Memory: about 60 bytes an object, plus twice `cacheSize`.
 *
 * @throws {GitError} With the code "corrupt" for damage of any kind, "not_found" for missing delta
 * bases, "limit" for an object that is too large, "unsafe" for one side of a SHA-1 collision.
 *
 * @example
 * ```ts
 * import {
 *   fromByteString,
 *   indexPack,
 *   MemoryObjectStore,
 *   MemorySource,
 *   PackFile,
 *   packStream,
 *   SHA1,
 *   toByteString,
 * } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemoryObjectStore();
 * const id = store.write("blob", fromByteString("hello\n"));
 * const source = new MemorySource(await new Response(packStream(store, [{ id }])).bytes());
 *
 * const indexed = indexPack(source, SHA1);
 * assertEquals(indexed.id(0), id);
 * const object = new PackFile(source, SHA1).read(indexed.offsets[0]!, () => undefined);
 * assertEquals(toByteString(object.data), "hello\n");
 * ```
 *
 * @category Objects and packs
 */
export function indexPack(
  source: ByteSource,
  algorithm: HashAlgorithm,
  options: IndexPackOptions = {},
): IndexedPack {
  const steps = indexPackSteps(source, algorithm, options);
  for (;;) {
    const next = steps.next();
    if (next.done) return next.value;
  }
}

/** {@linkcode indexPack} in steps of about 20 ms, so that others can work in between. */
export function indexPackSteps(
  source: ByteSource,
  algorithm: HashAlgorithm,
  options: IndexPackOptions = {},
): Generator<void, IndexedPack> {
  nodeCrypto();
  return new PackIndexer(source, algorithm, options).run();
}

/** The header bytes of a packed entry. */
export function packEntryHeader(type: number, size: number): Uint8Array {
  const bytes: number[] = [];
  let byte = (type << 4) | (size % 16);
  size = Math.floor(size / 16);
  while (size > 0) {
    bytes.push(byte | 0x80);
    byte = size % 128;
    size = Math.floor(size / 128);
  }
  bytes.push(byte);
  return Uint8Array.from(bytes);
}
