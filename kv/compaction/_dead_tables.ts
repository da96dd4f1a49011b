/**
 * Finds tables that consist mostly of expired entries or deletions. Where keys ascend, no later
 * table overlaps them, so compaction by size would never reach them or what they delete.
 *
 * LevelDB's format has no place for such statistics, so they are estimated from a few blocks.
 */
import { partitionPoint } from "../../_internal/partition_point.ts";
import { BlockCursor } from "../tables/block.ts";
import { inPlace, type Picked, widen } from "./compaction.ts";
import type { CompactorHost } from "./compactor.ts";
import { expiryOf } from "../engine/envelope.ts";
import { readSequence, TRAILER_BYTES, userKey } from "../tables/internal_key.ts";
import { TableReader } from "../tables/table_reader.ts";
import { LEVELS, type Table, type Version } from "../recovery/version.ts";

const SAMPLED_BLOCKS = 5;
/** Bounds the pause that one search causes in a large database that has just been opened. */
const SAMPLED_TABLES_PER_SEARCH = 16;

interface Estimate {
  /** The time from which half of the bytes are dead. Deletions always are. */
  readonly halfDeadMs: number;
  /** The newest sampled entry. An older snapshot would keep a compaction from dropping it. */
  readonly sequence: number;
}

const NEVER: Estimate = { halfDeadMs: Infinity, sequence: 0 };

function estimateBlock(reader: TableReader, number: number, hasTtl: boolean): Estimate {
  const block = reader.load(number, undefined);
  const cursor = new BlockCursor();
  cursor.set(block);

  const mortal: { deadMs: number; sizeBytes: number }[] = [];
  let totalBytes = 0;
  let sequence = 0;
  for (let hasEntry = cursor.first(); hasEntry; hasEntry = cursor.next()) {
    const { key, keyLength, valueStart, valueLength } = cursor;
    const trailer = keyLength - TRAILER_BYTES;
    const expiryMs = hasTtl ? expiryOf(block.bytes, valueStart, valueLength) : Infinity;
    const isDeletion = key[trailer] === 0;
    const deadMs = isDeletion ? 0 : expiryMs;
    if (deadMs < Infinity) mortal.push({ deadMs, sizeBytes: keyLength + valueLength });
    totalBytes += keyLength + valueLength;
    sequence = Math.max(sequence, readSequence(key, trailer));
  }

  let deadBytes = 0;
  for (const { deadMs, sizeBytes } of mortal.sort((a, b) => a.deadMs - b.deadMs)) {
    deadBytes += sizeBytes;
    if (2 * deadBytes >= totalBytes) return { halfDeadMs: deadMs, sequence };
  }
  return NEVER;
}

/** Takes the median of blocks that are evenly spread over the table's bytes. */
function estimateTable(reader: TableReader, hasTtl: boolean): Estimate {
  const { offsets, sizes, count } = reader;
  const dataBytes = offsets[count - 1]! + sizes[count - 1]!;
  const estimates: Estimate[] = [];
  let previous = -1;
  for (let index = 0; index < SAMPLED_BLOCKS; index++) {
    const offset = dataBytes * (index + 0.5) / SAMPLED_BLOCKS;
    const number = partitionPoint(0, count, (block) => offsets[block]! <= offset) - 1;
    estimates.push(number === previous ? estimates.at(-1)! : estimateBlock(reader, number, hasTtl));
    previous = number;
  }
  return estimates.sort((a, b) => a.halfDeadMs - b.halfDeadMs)[SAMPLED_BLOCKS >> 1]!;
}

function hasTablesBelow(version: Version, level: number, table: Table): boolean {
  const [from, to] = [userKey(table.smallest), userKey(table.largest)];
  return version.levels.some((_, below) =>
    below > level && version.overlapping(below, from, to).length > 0
  );
}

/** The search for one database's dead tables. */
export class DeadTables {
  readonly #host: CompactorHost;
  readonly #estimates = new WeakMap<Table, Estimate>();

  constructor(host: CompactorHost) {
    this.#host = host;
  }

  /** Returns the compaction of a table that is at least half dead, if it finds any. */
  pick(): Picked | undefined {
    const { version } = this.#host;
    const nowMs = this.#host.oldestTime();
    const hasTtl = nowMs !== undefined;
    const oldest = this.#host.oldestSequence();

    // Level 0 is small, and without lifetimes the lowest level has nothing to free.
    const end = hasTtl ? LEVELS : version.bytes.findLastIndex((bytes) => bytes > 0);
    if (end <= 1) return undefined;
    this.#sampleSome(version.levels.slice(1, end).flat(), hasTtl);

    for (let level = end - 1; level > 0; level--) {
      for (const table of version.levels[level]!) {
        const { halfDeadMs, sequence } = this.#estimates.get(table) ?? NEVER;
        if (halfDeadMs > (nowMs ?? 0) || sequence > oldest) continue;

        return hasTablesBelow(version, level, table)
          ? widen(version, level, [table])
          : inPlace(version, level, table);
      }
    }
    return undefined;
  }

  #sampleSome(tables: Table[], hasTtl: boolean): void {
    const unknown = tables.filter((table) => !this.#estimates.has(table));
    // The start moves on with the files, so that many short runs reach every table.
    const start = this.#host.files.next * SAMPLED_TABLES_PER_SEARCH;
    for (let index = 0; index < Math.min(unknown.length, SAMPLED_TABLES_PER_SEARCH); index++) {
      const table = unknown[(start + index) % unknown.length]!;
      try {
        this.#estimates.set(table, this.#sample(table, hasTtl));
      } catch {
        // Damage is reported by the read that needs the data.
        this.#estimates.set(table, NEVER);
      }
    }
  }

  /** It bypasses the caches, which are for what the program reads. */
  #sample(table: Table, hasTtl: boolean): Estimate {
    const { name, file } = this.#host.files.openTable(table.number);
    try {
      return estimateTable(new TableReader(file, name, table.number, undefined), hasTtl);
    } finally {
      file.close();
    }
  }
}
