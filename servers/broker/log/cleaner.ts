/** Retention and compaction, which each broker applies to its own copy of a log. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { RecordBatch } from "./record_batch.ts";
import { readBatches, type SegmentLog } from "./segment_log.ts";

/** Keys in memory during one compaction; the rest waits for the next. */
const MAX_KEYS = 500_000;
const MAX_KEY_BYTES = 64;

/** Drops the segments whose records are all older than a time, or without which a size is left. */
export function retain(log: SegmentLog, oldestTimestamp: number, maxBytes: number): Promise<void> {
  let { startOffset, sizeBytes } = log;
  for (const segment of log.segments) {
    sizeBytes -= segment.sizeBytes;
    if (segment.endOffset > log.durableOffset) break;
    if (segment.maxTimestamp >= oldestTimestamp && sizeBytes < maxBytes) break;
    startOffset = segment.endOffset;
  }
  return log.dropBefore(startOffset);
}

function identify(key: Uint8Array): string {
  if (key.length >= MAX_KEY_BYTES) return createHash("sha256").update(key).digest("hex");
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}

/** Finds the aborted transactions of each producer, and the start of the first open one. */
async function findAborted(log: SegmentLog, end: number) {
  const aborted = new Map<number, [first: number, last: number][]>();
  const open = new Map<number, number>();
  for (const batch of readBatches(log, 0)) {
    if (batch.baseOffset >= end && open.size === 0) break;
    await turnIfDue();
    if (!batch.isTransactional) continue;
    const { producerId, baseOffset } = batch;
    const first = open.get(producerId);
    if (!batch.isControl) {
      if (first === undefined && baseOffset < end) open.set(producerId, baseOffset);
    } else if (open.delete(producerId) && !batch.isCommit) {
      if (!aborted.has(producerId)) aborted.set(producerId, []);
      aborted.get(producerId)!.push([first!, baseOffset]);
    }
  }
  return { aborted, stableOffset: Math.min(end, ...open.values()) };
}

/** Options of {@linkcode compact}. */
export interface CompactOptions {
  /** Records below this offset have distinct keys already: the result of the last call, or 0. */
  cleanOffset: number;
  /** Tombstones below this offset go, as do the markers of transactions that have nothing left. */
  oldestTombstone: number;
  /** Segments with a record that is later than this stay as they are. */
  latestTimestamp: number;
}

/**
 * Keeps only the last record of each key in the sealed segments, and no aborted one. Records keep their
 * offsets. Returns the offset up to which it got.
 */
export async function compact(log: SegmentLog, options: CompactOptions): Promise<number> {
  const { cleanOffset, oldestTombstone, latestTimestamp } = options;
  const { segments } = log;
  const kept =
    segments.find((segment) =>
      segment.maxTimestamp > latestTimestamp || segment.endOffset > log.durableOffset
    ) ?? segments.at(-1);
  if (kept === undefined) return cleanOffset;
  const { aborted, stableOffset } = await findAborted(log, kept.baseOffset);
  const isAborted = ({ producerId, baseOffset, isTransactional }: RecordBatch) =>
    isTransactional &&
    aborted.get(producerId)?.some(([first, last]) => first <= baseOffset && baseOffset < last);

  const latest = new Map<string, number>();
  let end = stableOffset;
  for (const batch of readBatches(log, cleanOffset, end)) {
    if (latest.size >= MAX_KEYS) {
      end = batch.baseOffset;
      break;
    }
    await turnIfDue(batch.count);
    if (batch.isControl || isAborted(batch)) continue;
    for (const { key, offset } of batch.records()) if (key) latest.set(identify(key), offset);
  }

  const producersWithRecords = new Set<number>();
  const isWhole = await log.rewrite(end, (batch) => {
    if (batch.baseOffset >= end) return batch.bytes;
    // Without the log's last record, readers could not tell that they have reached its end.
    const oldest = batch.nextOffset === log.endOffset ? -Infinity : oldestTombstone;
    if (batch.isControl) {
      const isNeeded = producersWithRecords.delete(batch.producerId);
      return isNeeded || batch.baseOffset >= oldest ? batch.bytes : undefined;
    }
    if (isAborted(batch)) return undefined;
    // A tombstone outlives the pass that removes its key's records, so that readers can meet it.
    const bytes = batch.filter(({ key, value, offset }) =>
      key === null || (latest.get(identify(key)) ?? offset) <= offset &&
        (value !== null || offset >= Math.min(cleanOffset, oldest))
    );
    if (bytes !== undefined && batch.isTransactional) producersWithRecords.add(batch.producerId);
    return bytes;
  });
  return isWhole ? Math.max(cleanOffset, end) : cleanOffset;
}
