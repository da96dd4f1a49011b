/**
 * The memory that the scans of one store share for the lines that they have read ahead.
 *
 * Where more chunks overlap than this memory holds, chunks are read several times. A search then
 * gets slower, but needs no more memory.
 */
import { collectGarbage, heapLimitBytes } from "../../../_internal/memory.ts";
import { isHeapSpent } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";

/** A scan's lines. It reads them again when it needs them after `unload()`. */
interface Holder {
  readonly sizeBytes: number;
  unload(): void;
}

const MIB = 2 ** 20;
/** A scan starts with little, since most want one page, and gets more for each byte that it delivers. */
const FIRST_BYTES = 2 * MIB, GROWTH = 4;
const MIN_BYTES = 2 * MIB, MAX_BYTES = 512 * MIB, HEAP_SHARE = 0.2;

export class ScanMemory {
  /** The least recently used first. */
  readonly #holders = new Set<Holder>();
  readonly #fullBytes = Math.min(MAX_BYTES, HEAP_SHARE * heapLimitBytes());
  /** Lower while the heap is short. */
  #limitBytes = this.#fullBytes;

  /** The memory that one scan should keep within. */
  budgetBytes(deliveredBytes: number): number {
    const shareBytes = 0.8 * this.#limitBytes / Math.max(1, this.#holders.size);
    return Math.min(shareBytes, FIRST_BYTES + GROWTH * deliveredBytes);
  }

  /**
   * Makes room before a scan reads, first at the cost of those that have waited longest. This also
   * stops a caller that collects more than the heap holds. A short result always passes.
   *
   * @throws {LogsError} With the code `full`.
   */
  reserve(holder: Holder, sizeBytes: number, deliveredBytes: number): void {
    const holders = this.#holders, isShort = isHeapSpent(sizeBytes);
    holders.delete(holder);
    holders.add(holder);
    let heldBytes = sizeBytes;
    for (const other of holders) heldBytes += other.sizeBytes;
    if (isShort) this.#limitBytes = Math.max(MIN_BYTES, heldBytes / 4);
    const isHopeless = isShort && heldBytes - sizeBytes < MIN_BYTES && deliveredBytes > MIN_BYTES;
    for (const other of holders) {
      if (heldBytes <= this.#limitBytes) break;
      heldBytes -= other.sizeBytes;
      other.unload();
      if (other !== holder) holders.delete(other);
    }
    if (!isHopeless) return;
    // The guard may still count what a refused request has held.
    collectGarbage();
    if (!isHeapSpent(sizeBytes)) return;
    throw new LogsError(
      "full",
      "Cannot read so many lines at once: the heap is too small; ask for fewer",
    );
  }

  leave(holder: Holder): void {
    this.#holders.delete(holder);
    if (this.#holders.size === 0) this.#limitBytes = this.#fullBytes;
  }
}
