/**
 * Brings a log up to date from another broker's copy, which must not be compacted meanwhile.
 *
 * ```text
 * piece: the start offset of the sender's log i64 | record batches
 * ```
 */
import { batchesOf, int64At, type RecordBatch, setInt64 } from "./record_batch.ts";
import type { SegmentLog } from "./segment_log.ts";

/** Fetches the piece that starts with the batch that holds an offset, or else with the next. */
export type Pull = (offset: number) => Promise<Uint8Array>;

const PIECE_BYTES = 2 ** 21;
const HEADER_BYTES = 8;

export function encodePiece(log: SegmentLog, offset: number): Uint8Array {
  const batches = log.read(offset, PIECE_BYTES, log.endOffset);
  const piece = new Uint8Array(HEADER_BYTES + batches.length);
  setInt64(piece, 0, log.startOffset);
  piece.set(batches, HEADER_BYTES);
  return piece;
}

function batchesIn(piece: Uint8Array): RecordBatch[] {
  return [...batchesOf(piece.subarray(HEADER_BYTES))];
}

/** Removes the records that the sender no longer has, and returns whether it got through. */
async function prune(log: SegmentLog, pull: Pull): Promise<boolean> {
  let fetched = new Map<number, RecordBatch>();
  let fetchedEnd = 0;
  let isSound = true;

  log.roll();
  const isWhole = await log.rewrite(log.endOffset, async (batch) => {
    if (isSound && batch.baseOffset >= fetchedEnd) {
      const batches = batchesIn(await pull(batch.baseOffset));
      isSound = batches.length > 0 && batches.every(({ isIntact }) => isIntact);
      fetched = new Map(batches.map((theirs) => [theirs.baseOffset, theirs]));
      fetchedEnd = batches.at(-1)?.nextOffset ?? 0;
    }
    if (!isSound) return batch.bytes;

    const offsets = new Set(fetched.get(batch.baseOffset)?.records().map(({ offset }) => offset));
    return batch.filter(({ offset }) => offsets.has(offset));
  });
  return isWhole && isSound;
}

/** Fetches what a log lacks, and returns whether it has reached `end`. */
export async function copyLog(log: SegmentLog, end: number, pull: Pull): Promise<boolean> {
  let isPruned = false;
  do {
    const piece = await pull(log.endOffset);
    if (log.signal.aborted) return false;

    const startOffset = int64At(piece, 0);
    const batches = batchesIn(piece);
    // The start may lie inside the first batch, which the log must take whole.
    await log.dropBefore(Math.min(startOffset, batches[0]?.baseOffset ?? Infinity));
    if (batches.length === 0) break;

    for (const batch of batches) {
      if (!batch.isIntact) return false;

      // A gap may have held tombstones and transaction markers. The records that those ended must
      // go before the log passes the gap, since nothing would tell of it after a crash.
      const hasGap = batch.nextOffset - log.endOffset > batch.count;
      if (hasGap && !isPruned) {
        isPruned = await prune(log, pull);
        if (!isPruned) return false;
      }
      log.appendBatch(batch.bytes, batch.baseOffset);
    }
    await log.dropBefore(startOffset);
  } while (log.endOffset < end);
  return log.endOffset >= end;
}
