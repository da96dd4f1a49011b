/** Look-ups of one key: in the memtable, among the rows read lately, and then in the tables. */
import { bloomHash } from "../tables/bloom.ts";
import { EMPTY } from "../_bytes.ts";
import { envelopeBytes, expiryOf } from "../engine/envelope.ts";
import type { DatabaseFiles } from "../engine/files.ts";
import { readSequence, TRAILER_BYTES } from "../tables/internal_key.ts";
import type { Memtable } from "../engine/memtable.ts";
import type { RowCache } from "./row_cache.ts";
import { compareUser } from "../tables/table_builder.ts";
import { found as position } from "../tables/table_reader.ts";
import { LEVELS, type Table, type Version } from "../recovery/version.ts";
import { CorruptionError } from "../errors.ts";

const USUAL_BLOCK_BYTES = 4096;
/** The cost of a compaction apart from its data (a new file, two syncs), in blocks read. */
const MERGE_OVERHEAD_BLOCKS = 64;

/** The state that is looked at. */
export interface LookUpHost {
  readonly files: DatabaseFiles;
  readonly rowCache: RowCache;
  readonly memtable: Memtable;
  readonly immutable: Memtable | undefined;
  readonly version: Version;
  readonly sequence: number;
  /** Told of a table that many look-ups went through in vain. */
  suggest(table: Table): void;
}

/** Where a value is. One object serves all look-ups: it holds until the next one. */
export class Found {
  bytes: Uint8Array = EMPTY;
  start = 0;
  length = 0;

  set(bytes: Uint8Array, start: number, length: number): this {
    this.bytes = bytes;
    this.start = start;
    this.length = length;
    return this;
  }
}

/** Finds values of an open database. */
export class LookUp {
  readonly #host: LookUpHost;
  readonly #found = new Found();
  /** The sequence number of what a table held. */
  #sequence = 0;

  constructor(host: LookUpHost) {
    this.#host = host;
  }

  /**
   * The value of a key as of a sequence number. With a time, values are in envelopes: one whose life
   * has ended by then is not there, and the envelope is left out.
   */
  find(key: Uint8Array, sequence: number, time: number | undefined): Found | undefined {
    const found = this.findStored(key, sequence);
    return found === undefined || time === undefined ? found : this.open(found, time);
  }

  /** The value as it is stored. */
  findStored(key: Uint8Array, sequence: number): Found | undefined {
    const host = this.#host;
    const { immutable, rowCache } = host;
    const hash = bloomHash(key, 0, key.length);
    let { memtable } = host;
    let node = memtable.find(key, hash, sequence);
    if (node === 0 && immutable !== undefined) {
      memtable = immutable;
      node = memtable.find(key, hash, sequence);
    }
    if (node !== 0) {
      const { nodes } = memtable;
      const length = nodes[node + 3]!;
      return length < 0 ? undefined : this.#found.set(memtable.arena, nodes[node + 2]!, length);
    }
    if (rowCache.find(key, hash, sequence) >= 0) {
      const { length } = rowCache;
      return length < 0 ? undefined : this.#found.set(rowCache.ring, rowCache.start, length);
    }
    const found = this.#findInTables(key, hash, sequence);
    // Only the newest version may be kept: a snapshot may have seen an older one.
    if (sequence === host.sequence) {
      if (found === undefined) rowCache.add(key, hash, sequence, EMPTY, 0, -1);
      else rowCache.add(key, hash, this.#sequence, found.bytes, found.start, found.length);
    }
    return found;
  }

  #findInTables(key: Uint8Array, hash: number, sequence: number): Found | undefined {
    const { length } = key;
    const { version, files } = this.#host;
    const level0 = version.levels[0]!;
    let missed: Table | undefined;
    for (let i = 0; i < level0.length; i++) {
      const table = level0[i]!;
      if (
        compareUser(key, 0, length, table.smallest) < 0 ||
        compareUser(key, 0, length, table.largest) > 0
      ) continue;
      if (missed !== undefined) this.#countDetour(missed);
      if (files.reader(table).find(key, hash, sequence)) return this.#take();
      missed = table;
    }
    for (let level = 1; level < LEVELS; level++) {
      const tables = version.levels[level]!;
      if (tables.length === 0) continue;
      const place = version.locate(level, key, length, sequence);
      const table = tables[place];
      if (table === undefined || compareUser(key, 0, length, table.smallest) < 0) continue;
      if (missed !== undefined) this.#countDetour(missed);
      if (files.reader(table).find(key, hash, sequence)) return this.#take();
      missed = table;
    }
    return undefined;
  }

  /**
   * Notes that a look-up went through a table in vain, and on to another. That costs a block at
   * worst, so the table is worth merging away once it has cost as many blocks as the merge would.
   */
  #countDetour(table: Table): void {
    const mergeBlocks = Math.ceil(table.sizeBytes / USUAL_BLOCK_BYTES) + MERGE_OVERHEAD_BLOCKS;
    if (++table.detours === mergeBlocks) this.#host.suggest(table);
  }

  #take(): Found | undefined {
    const trailer = position.keyLength - TRAILER_BYTES;
    if (position.key[trailer] === 0) return undefined;
    this.#sequence = readSequence(position.key, trailer);
    return this.#found.set(position.bytes, position.valueStart, position.valueLength);
  }

  /** When the life of a stored value ends; `Infinity` for never. */
  expiryOf(found: Found): number {
    const expiry = expiryOf(found.bytes, found.start, found.length);
    if (Number.isNaN(expiry)) {
      throw new CorruptionError(this.#host.files.path, 0, "a value has no envelope");
    }
    return expiry;
  }

  /** Leaves out the envelope of a value that is alive at a time. */
  open(found: Found, time: number): Found | undefined {
    if (this.expiryOf(found) <= time) return undefined;
    const head = envelopeBytes(found.bytes, found.start);
    found.start += head;
    found.length -= head;
    return found;
  }
}
