import { BitWriter } from "./_bits.ts";

export const SLOT_BYTES = 256;
const PAGE_SLOTS = 1024;

/**
 * The memory of the head's chunks: slots of one size in large pages, which are used again. With a
 * growing buffer for each series, the dead buffers took three times the memory of the live ones.
 */
export class Slots {
  /** The size of the slots in use, and of the histograms' chunks, which have buffers of their own. */
  usedBytes = 0;
  readonly #pages: Uint8Array<ArrayBuffer>[] = [];
  readonly #free: number[] = [];
  readonly #writer = new BitWriter();
  #count = 0;

  take(): number {
    this.usedBytes += SLOT_BYTES;
    if (this.#free.length > 0) return this.#free.pop()!;
    if (this.#count % PAGE_SLOTS === 0) this.#pages.push(new Uint8Array(PAGE_SLOTS * SLOT_BYTES));
    return this.#count++;
  }

  release(slot: number): void {
    this.usedBytes -= SLOT_BYTES;
    this.#free.push(slot);
  }

  pageOf(slot: number): Uint8Array<ArrayBuffer> {
    return this.#pages[Math.floor(slot / PAGE_SLOTS)]!;
  }

  offsetOf(slot: number): number {
    return slot % PAGE_SLOTS * SLOT_BYTES;
  }

  /** The one writer of all slots, after some bits of a slot. */
  writerAt(slot: number, bits: number): BitWriter {
    this.#writer.bytes = this.pageOf(slot);
    this.#writer.position = 8 * this.offsetOf(slot) + bits;
    return this.#writer;
  }
}
