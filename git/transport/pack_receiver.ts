/**
 * Takes a pack as it arrives: into a temporary file, indexed from there, completed when it is
 * thin, and only then given its name. Memory does not grow with the size of the pack.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { readU32, writeU32 } from "../../_internal/bytes/big_endian.ts";
import { PackLinks } from "../objects/pack_links.ts";
import type { ObjectCheckerOptions } from "../objects/fsck.ts";
import { sealPack } from "../objects/pack_writer.ts";
import { zlib } from "../system/builtins.ts";
import { type ByteString, toHex } from "../_bytes.ts";
import {
  makeDirectories,
  nativePath,
  publishFile,
  removeFile,
  stat,
  syncDirectory,
  temporaryName,
  writeAll,
  writeFileAtomically,
} from "../_files.ts";
import { corrupt, GitError } from "../errors.ts";
import type { HashAlgorithm, ObjectId } from "../objects/hash_algorithm.ts";
import {
  type IndexedPack,
  type IndexPackOptions,
  indexPackSteps,
  packEntryHeader,
} from "../objects/index_pack.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { STREAMED_SIZE } from "../objects/object_stream.ts";
import { PackFile, packTypeNumber, WindowedFile } from "../objects/pack_file.ts";
import { formatPackIndex } from "../objects/pack_index.ts";

/** Options of a {@linkcode PackReceiver}. */
export interface PackReceiverOptions {
  /** Flush to disk before the pack counts. Default true. */
  fsync?: boolean;
  /** The store that holds the delta bases of a thin pack. */
  store?: ObjectStore;
  /** Refuse malformed objects. */
  strict?: boolean;
  /** What `strict` lets pass, or refuses beyond its defaults. */
  checks?: ObjectCheckerOptions | undefined;
  /** Called with every object before the pack is put in place. */
  inspect?: IndexPackOptions["inspect"];
  /** Finds out whether the pack names only its own objects. Default false. */
  checksLinks?: boolean;
  /** Called when all objects are known; what it throws refuses the pack. */
  accept?: () => void;
  /** Largest pack (bytes). Default no limit. */
  maxSize?: number;
  /** Most objects in the pack. Default no limit. */
  maxObjects?: number;
  /** Largest object (bytes). Default about 2 GiB. */
  maxObjectSize?: number;
  /** Packs with fewer objects are unpacked into loose ones. Default 0: never. */
  unpackLimit?: number;
  /** Where loose objects go when a small pack is unpacked. */
  unpackInto?: ObjectStore;
  /** Content of a `.promisor` file, for packs of partial clones. */
  promisor?: ByteString;
  /** Content of a `.keep` file. */
  keep?: ByteString;
  /** Called with what is being done and how far it is. */
  progress?: (done: number, total: number) => void;
  /** Stops the work. */
  signal?: AbortSignal;
}

/**
 * A summary of a received pack.
 *
 * @category Remotes
 */
export interface ReceivedPack {
  /** Checksum of the pack, or `undefined` when it was unpacked. */
  readonly name: string | undefined;
  /** How many objects it held. */
  readonly count: number;
  /** Ids of its objects, in the order of the pack. */
  readonly ids: readonly ObjectId[];
  /**
   * Whether it is known to hold every object that its objects name.
   *
   * @internal
   */
  readonly isSelfContained?: boolean;
}

/** Receives one pack into an object directory. */
export class PackReceiver {
  readonly #directory: ByteString;
  readonly #algorithm: HashAlgorithm;
  readonly #options: PackReceiverOptions;
  readonly #path: ByteString;
  #file: Deno.FsFile | undefined;
  #size = 0;
  readonly #head = new Uint8Array(12);

  /** Opens a temporary file below `directory` (an `objects` directory). */
  constructor(
    directory: ByteString,
    algorithm: HashAlgorithm,
    options: PackReceiverOptions = {},
  ) {
    this.#directory = directory;
    this.#algorithm = algorithm;
    this.#options = options;
    makeDirectories(`${directory}/pack`);
    this.#path = temporaryName(`${directory}/pack/tmp_pack_`);
    this.#file = Deno.openSync(nativePath(this.#path), {
      read: true,
      write: true,
      createNew: true,
    });
  }

  /** How many bytes have come. */
  get size(): number {
    return this.#size;
  }

  /**
   * Adds bytes. Throws `GitError`: "limit" when the pack is too large or says that it has too many
   * objects, "corrupt" as soon as it is seen not to be a pack.
   */
  write(data: Uint8Array): void {
    if (this.#size < 12) {
      this.#head.set(data.subarray(0, 12 - this.#size), this.#size);
      if (this.#size + data.length >= 12) this.#checkHead();
    }
    this.#size += data.length;
    if (this.#size > (this.#options.maxSize ?? Infinity)) {
      throw new GitError("limit", "The pack is larger than the limit");
    }
    writeAll(this.#file!, data);
  }

  #checkHead(): void {
    if (readU32(this.#head, 0) !== 0x5041434b) throw corrupt("The data does not begin like a pack");
    const version = readU32(this.#head, 4);
    if (version !== 2 && version !== 3) {
      throw corrupt(`The pack has the unknown version ${version}`);
    }
    if (readU32(this.#head, 8) > (this.#options.maxObjects ?? Infinity)) {
      throw new GitError("limit", "pack has too many objects");
    }
  }

  /** Indexes what came and puts it in place. Throws `GitError`. */
  finish(): ReceivedPack {
    const steps = this.finishSteps();
    for (let step = steps.next();; step = steps.next()) if (step.done) return step.value;
  }

  /** {@linkcode finish} in steps of some 20 ms, so that others can work in between. */
  *finishSteps(): Generator<void, ReceivedPack> {
    const file = this.#file!;
    const algorithm = this.#algorithm;
    const options = this.#options;
    const raw = algorithm.rawSize;
    if (this.#size < 12 + raw) throw corrupt("The pack is cut short");
    const count = readU32(this.#head, 8);
    const unpack = options.unpackInto !== undefined && count < (options.unpackLimit ?? 0);
    const links = options.checksLinks ? new PackLinks(algorithm) : undefined;
    const source = new WindowedFile(this.#path);
    try {
      const indexed = yield* indexPackSteps(source, algorithm, {
        ...(options.store === undefined ? {} : { store: options.store }),
        ...(options.strict === undefined ? {} : { strict: options.strict }),
        checks: options.checks,
        collectLinks: links && ((type, data) => links.add(type, data)),
        ...(options.maxObjectSize === undefined ? {} : { maxObjectSize: options.maxObjectSize }),
        ...(options.inspect === undefined ? {} : { inspect: options.inspect }),
        ...(options.progress === undefined ? {} : { progress: options.progress }),
        ...(options.signal === undefined ? {} : { signal: options.signal }),
      });
      options.accept?.();
      const pack = new PackFile(source, algorithm);
      if (unpack && indexed.offsets.every((at) => pack.header(at).size <= STREAMED_SIZE)) {
        this.#unpack(pack, indexed);
        return received(undefined, indexed, links);
      }
      const { checksum, index } = indexed.appended.length === 0
        ? { checksum: indexed.checksum, index: indexed.formatIndex() }
        : this.#complete(file, indexed);
      yield;
      const name = toHex(checksum);
      this.#place(file, name, index);
      return received(name, indexed, links);
    } finally {
      source.close();
      this.close();
    }
  }

  #unpack(pack: PackFile, indexed: IndexedPack): void {
    const { entries, types } = indexed;
    const options = this.#options;
    const offsets = new Map(entries.map((entry) => [entry.id, entry.offset]));
    // Commits go last: what is found by id is complete.
    const order = entries.map((_, i) => i).sort((a, b) =>
      Number(types[a] === "commit") - Number(types[b] === "commit")
    );
    for (const i of order) {
      const object = pack.read(
        entries[i]!.offset,
        (id) => offsets.get(id) ?? options.store?.read(id),
      );
      options.unpackInto!.write(types[i]!, object.data);
    }
  }

  /** Appends the bases that a thin pack lacks. */
  #complete(
    file: Deno.FsFile,
    indexed: IndexedPack,
  ): { checksum: Uint8Array; index: Uint8Array } {
    const algorithm = this.#algorithm;
    const raw = algorithm.rawSize;
    const entries = [...indexed.entries];
    let at = this.#size - raw;
    file.seekSync(at, Deno.SeekMode.Start);
    for (const { id, type, data } of indexed.appended) {
      const packed = concat([
        packEntryHeader(packTypeNumber(type), data.length),
        zlib().deflateSync(data),
      ]);
      entries.push({ id, offset: at, crc: zlib().crc32(packed) });
      writeAll(file, packed);
      at += packed.length;
    }
    writeU32(this.#head, 8, entries.length);
    file.seekSync(0, Deno.SeekMode.Start);
    writeAll(file, this.#head);
    const checksum = sealPack(file, at + raw, algorithm);
    file.truncateSync(at + raw);
    return { checksum, index: formatPackIndex(entries, checksum, algorithm) };
  }

  /** Gives the pack its name, then its index: a pack counts only once it has one. */
  #place(file: Deno.FsFile, name: string, index: Uint8Array): void {
    const options = this.#options;
    const fsync = options.fsync ?? true;
    if (fsync) file.syncSync();
    const base = `${this.#directory}/pack/pack-${name}`;
    if (stat(`${base}.idx`) !== undefined) return;
    for (const [ending, text] of [["keep", options.keep], ["promisor", options.promisor]]) {
      if (text !== undefined) writeFileAtomically(`${base}.${ending}`, text, { fsync });
    }
    Deno.chmodSync(nativePath(this.#path), 0o444);
    publishFile(this.#path, `${base}.pack`);
    writeFileAtomically(`${base}.idx`, index, { fsync, mode: 0o444 });
    if (fsync) syncDirectory(`${this.#directory}/pack`);
  }

  /** Gives up what was received unless it is in place. */
  close(): void {
    this.#file?.close();
    this.#file = undefined;
    removeFile(this.#path);
  }

  /** Like {@linkcode close}. */
  [Symbol.dispose](): void {
    this.close();
  }
}

function received(
  name: string | undefined,
  indexed: IndexedPack,
  links: PackLinks | undefined,
): ReceivedPack {
  let ids: readonly ObjectId[] | undefined;
  return {
    name,
    count: indexed.count,
    isSelfContained: links?.staysWithin(indexed) ?? false,
    get ids() {
      return ids ??= Array.from({ length: indexed.count }, (_, i) => indexed.id(i));
    },
  };
}
