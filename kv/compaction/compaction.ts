/**
 * Compaction: merges tables of one level with those that they overlap in the next, and drops
 * versions that nobody can see. A job runs in steps, in this thread or in a worker.
 */
import { compareBytes, compareRanges, EMPTY } from "../_bytes.ts";
import { type Cursor, Merge } from "../reads/cursor.ts";
import { expiryOf } from "../engine/envelope.ts";
import { userKey } from "../tables/internal_key.ts";
import { type Compression, TableBuilder } from "../tables/table_builder.ts";
import {
  compareInternal,
  LEVELS,
  newTable,
  type Table,
  type Version,
} from "../recovery/version.ts";
import { CorruptionError } from "../errors.ts";
import type { StorageFile } from "../../_internal/disk/file_system.ts";

/** Size at which a table of a level from 1 on is closed. */
export const TABLE_BYTES: number = 2 * 2 ** 20;
/** Tables of level 0 that make it worth compacting. */
export const LEVEL_0_TABLES = 4;
const GRANDPARENT_BYTES = 10 * TABLE_BYTES;

/** A range of user keys with the bytes that lie in it. */
export interface Extent {
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
  readonly sizeBytes: number;
}

/** A compaction job's settings, apart from its inputs; it can be sent to a worker. */
export interface CompactionPlan {
  /** Versions older than the newest one up to this sequence number are not seen by anybody. */
  readonly oldest: number;
  /** Values that ended at or before this time are not seen either; set where values have envelopes. */
  readonly expired: number | undefined;
  /** For each level below the result, its tables' ranges in order; undefined: anything may be there. */
  readonly deeper: readonly (readonly Extent[])[] | undefined;
  readonly compression: Compression;
  readonly blockBytes: number;
  /** Leaves out entries that are out of order, for repairs. */
  readonly tolerant?: boolean;
}

/** The tables chosen for a compaction. */
export interface Picked {
  readonly level: number;
  /** Where the result goes: the next level, or the same for a rewrite in place. */
  readonly target: number;
  /** The tables of the level, then those of the next. */
  readonly inputs: readonly Table[];
  /** How many of them are of the level itself. */
  readonly upper: number;
  /** The inputs only change their level. */
  readonly move: boolean;
}

/** How full the levels are: level 0 by count, the others by bytes; 1 is due. */
export function scoreOf(version: Version, level: number): number {
  return level === 0
    ? version.levels[0]!.length / LEVEL_0_TABLES
    : version.bytes[level]! / (10 ** level * 2 ** 20);
}

/**
 * Chooses the next compaction: in the fullest level if one is due, or else of `seek`, a table that
 * look-ups passed through in vain too often. `pointers` has the key at which each level's last
 * compaction ended, so that they rotate through the keys (LevelDB's doc/impl.md, "Compactions").
 */
export function pick(
  version: Version,
  pointers: readonly (Uint8Array | undefined)[],
  seek: Table | undefined,
): Picked | undefined {
  // The last level has none below it to compact into.
  const levels = version.levels.slice(0, -1);
  const scores = levels.map((_, level) => scoreOf(version, level));
  const highest = Math.max(...scores);
  if (highest >= 1) {
    const level = scores.indexOf(highest);
    return widen(version, level, [nextInTurn(levels[level]!, pointers[level])]);
  }

  if (seek === undefined) return undefined;
  const level = levels.findIndex((tables) => tables.includes(seek));
  return level < 0 ? undefined : widen(version, level, [seek]);
}

/** The first table that starts after a key; after the last table comes the first again. */
function nextInTurn(tables: readonly Table[], after: Uint8Array | undefined): Table {
  const next = after && tables.find(({ smallest }) => compareInternal(smallest, after) > 0);
  return next ?? tables[0]!;
}

/** Takes in what must go along: overlapping tables of level 0, and of the next level. */
export function widen(version: Version, level: number, picked: readonly Table[]): Picked {
  const tables = withOverlapping(version, level, picked);
  const [from, to] = rangeOf(tables);
  const next = level + 1 < LEVELS
    ? withOverlapping(version, level + 1, version.overlapping(level + 1, from, to))
    : [];
  const below = level + 2 < LEVELS ? version.overlapping(level + 2, from, to) : [];
  const weight = below.reduce((sum, table) => sum + table.sizeBytes, 0);
  const move = tables.length === 1 && next.length === 0 && weight <= GRANDPARENT_BYTES;
  return { level, target: level + 1, inputs: [...tables, ...next], upper: tables.length, move };
}

/** The rewrite of a table within its level, which drops what is deleted or has expired. */
export function inPlace(version: Version, level: number, table: Table): Picked {
  const inputs = withOverlapping(version, level, [table]);
  return { level, target: level, inputs, upper: inputs.length, move: false };
}

/** Adds the tables that share keys with these. Also above level 0: LevelDB may have cut a key's versions over two. */
function withOverlapping(
  version: Version,
  level: number,
  tables: readonly Table[],
): readonly Table[] {
  while (tables.length > 0) {
    const more = version.overlapping(level, ...rangeOf(tables));
    if (more.length === tables.length) break;
    tables = more;
  }
  return tables;
}

function rangeOf(tables: readonly Table[]): [Uint8Array, Uint8Array] {
  let from = userKey(tables[0]!.smallest);
  let to = userKey(tables[0]!.largest);
  for (const table of tables) {
    if (compareBytes(userKey(table.smallest), from) < 0) from = userKey(table.smallest);
    if (compareBytes(userKey(table.largest), to) > 0) to = userKey(table.largest);
  }
  return [from, to];
}

/** The ranges of the tables in the levels below `level`. */
export function extentsBelow(version: Version, level: number): Extent[][] {
  return version.levels.slice(level + 1).map((tables) =>
    tables.map(({ smallest, largest, sizeBytes }) => ({
      smallest: userKey(smallest),
      largest: userKey(largest),
      sizeBytes,
    }))
  );
}

/** Where the tables of a job go. */
export interface TableSink {
  create(): { number: number; file: StorageFile };
}

/** Follows ascending keys through the tables of one level. */
class LevelSweep {
  readonly #extents: readonly Extent[];
  #index = 0;
  #passedBytes = 0;

  constructor(extents: readonly Extent[]) {
    this.#extents = extents;
  }

  /** The size of the tables that end before a key. */
  bytesBefore(key: Uint8Array, length: number): number {
    this.#seek(key, length);
    return this.#passedBytes;
  }

  /** Whether a key is in the range of a table. */
  covers(key: Uint8Array, length: number): boolean {
    const smallest = this.#seek(key, length)?.smallest;
    return smallest !== undefined &&
      compareRanges(smallest, 0, smallest.length, key, 0, length) <= 0;
  }

  /** Returns the first table that does not end before a key. */
  #seek(key: Uint8Array, length: number): Extent | undefined {
    for (; this.#index < this.#extents.length; this.#index++) {
      const extent = this.#extents[this.#index]!;
      const { largest } = extent;
      if (compareRanges(largest, 0, largest.length, key, 0, length) >= 0) return extent;
      this.#passedBytes += extent.sizeBytes;
    }
    return undefined;
  }
}

/** One compaction in steps. */
export class CompactionJob {
  plan: CompactionPlan;
  merge: Merge;
  sink: TableSink;
  name: string;
  added: Table[] = [];
  open: { builder: TableBuilder; number: number; file: StorageFile } | undefined;
  key: Uint8Array<ArrayBuffer> = new Uint8Array(256);
  keyLength = -1;
  sequence = 0;
  hidden = false;
  /** The levels below the result; undefined if they are not known. */
  readonly #below: readonly LevelSweep[] | undefined;
  /** The value of `#bytesBelow()` at the first key of the open table. */
  #bytesBelowAtOpen = 0;
  /** The inputs that are not at their first entry yet. */
  readonly #unpositioned: Cursor[];
  /** The greatest sequence number seen. */
  newest = 0;
  entriesOut = 0;
  /** The size of the entries read so far. A step ends after a whole entry, however large. */
  mergedBytes = 0;

  /** Takes cursors over the inputs and closes them at the end. */
  constructor(plan: CompactionPlan, cursors: Cursor[], sink: TableSink, name: string) {
    this.plan = plan;
    this.sink = sink;
    this.name = name;
    this.#below = plan.deeper?.map((extents) => new LevelSweep(extents));
    this.merge = new Merge(cursors);
    this.#unpositioned = cursors.toReversed();
  }

  /** Reads the inputs' first entries, for about this many bytes; whether the merge can begin. */
  #position(bytes: number): boolean {
    for (let left = bytes; this.#unpositioned.length > 0;) {
      if (left <= 0) return false;
      const cursor = this.#unpositioned.pop()!;
      cursor.first();
      if (cursor.valid && cursor.live) left -= cursor.valueLength;
    }
    this.merge.rebuild(1);
    return true;
  }

  /** Whether a level below may hold an older version of the current key. */
  #mayBeBelow(): boolean {
    return this.#below?.some((level) => level.covers(this.key, this.keyLength)) ?? true;
  }

  /** The bytes that lie before the current key in the level directly below the result. */
  #bytesBelow(): number {
    return this.#below?.[0]?.bytesBefore(this.key, this.keyLength) ?? 0;
  }

  /** Whether the open table is large enough, or spans so much that compacting it would take long. */
  #isTableFull(): boolean {
    if (this.open === undefined) return false;
    return this.open.builder.sizeBytes >= TABLE_BYTES ||
      this.#bytesBelow() - this.#bytesBelowAtOpen > GRANDPARENT_BYTES;
  }

  finishTable(): void {
    const { builder, number, file } = this.open!;
    const sizeBytes = builder.finish();
    this.open = undefined;
    file.close();
    this.added.push(newTable(number, sizeBytes, builder.smallest, builder.largest));
  }

  /** Works on about this many bytes of input; whether it is done. */
  step(bytes: number): boolean {
    if (this.#unpositioned.length > 0 && !this.#position(bytes)) return false;

    const { merge, plan } = this;
    const endBytes = this.mergedBytes + bytes;
    for (;;) {
      const top = merge.top;
      if (top === undefined) {
        if (this.open) this.finishTable();
        merge.close();
        return true;
      }
      if (this.mergedBytes >= endBytes) return false;
      this.mergedBytes += top.keyLength + (top.live ? top.valueLength : 0) + 8;
      const order = this.keyLength < 0
        ? 1
        : compareRanges(top.key, top.keyStart, top.keyLength, this.key, 0, this.keyLength);
      if (order === 0 && top.sequence === this.sequence) {
        merge.step(); // after a repair, a log and its table may both be there
        continue;
      }
      if (order < 0 || order === 0 && top.sequence > this.sequence) {
        if (plan.tolerant) {
          merge.step();
          continue;
        }
        throw new CorruptionError(this.name, 0, "the tables to be merged are out of order");
      }
      if (order > 0) {
        if (top.keyLength > this.key.length) this.key = new Uint8Array(top.keyLength * 2);
        const { key } = this;
        for (let i = 0; i < top.keyLength; i++) key[i] = top.key[top.keyStart + i]!;
        this.keyLength = top.keyLength;
        this.hidden = false;
        if (this.#isTableFull()) this.finishTable();
      }
      this.sequence = top.sequence;
      if (top.sequence > this.newest) this.newest = top.sequence;
      if (!this.hidden) {
        this.hidden = top.sequence <= plan.oldest;
        let { live } = top;
        if (
          live && this.hidden && plan.expired !== undefined &&
          expiryOf(top.value, top.valueStart, top.valueLength) <= plan.expired
        ) live = false;
        if (live || !this.hidden || this.#mayBeBelow()) this.put(top, live);
      }
      merge.step();
    }
  }

  put(top: Cursor, live: boolean): void {
    this.entriesOut++;
    if (this.open === undefined) {
      const { number, file } = this.sink.create();
      const builder = new TableBuilder(file, this.plan.compression, this.plan.blockBytes);
      this.open = { builder, number, file };
      this.#bytesBelowAtOpen = this.#bytesBelow();
    }
    this.open.builder.add(
      top.key,
      top.keyStart,
      top.keyLength,
      top.sequence,
      live,
      live ? top.value : EMPTY,
      top.valueStart,
      live ? top.valueLength : 0,
      top.origin,
    );
  }

  /** Gives up: closes what is open. The tables so far are left for the caller to remove. */
  abort(): void {
    this.merge.close();
    this.open?.file.close();
    this.open = undefined;
  }
}
