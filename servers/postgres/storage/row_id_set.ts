/** With more ids than these, a bit for each takes less memory. */
const MAX_LISTED_IDS = 65_536;
const CHUNK_IDS = 1_024;

/** A set of row ids. It can have all those of a table that is larger than the memory. */
export class RowIdSet {
  readonly #listed = new Set<number>();
  #chunks: Map<number, number[]> | undefined;

  add(id: number): void {
    if (this.#listed.size < MAX_LISTED_IDS) return void this.#listed.add(id);
    const chunks = this.#chunks ??= new Map();
    const number = Math.floor(id / CHUNK_IDS), bit = id % CHUNK_IDS;
    let words = chunks.get(number);
    if (!words) chunks.set(number, words = new Array(CHUNK_IDS / 16).fill(0));
    words[bit >> 4] |= 1 << (bit & 15);
  }

  has(id: number): boolean {
    if (this.#listed.has(id)) return true;
    const bit = id % CHUNK_IDS;
    const word = this.#chunks?.get(Math.floor(id / CHUNK_IDS))?.[bit >> 4] ?? 0;
    return (word & 1 << (bit & 15)) !== 0;
  }
}
