import { partitionPoint } from "../../_internal/partition_point.ts";

/** Keys in order, in blocks of some hundred: an insertion moves one block, not all that lies behind. */
const BLOCK_SIZE = 512;

export class SortedKeys {
  #blocks: string[][] = [];

  /** The block in which a key is, or would be. */
  #blockOf(key: string): number {
    return partitionPoint(1, this.#blocks.length, (at) => this.#blocks[at]![0]! <= key) - 1;
  }

  static #positionIn(block: readonly string[], key: string): number {
    return partitionPoint(0, block.length, (at) => block[at]! < key);
  }

  add(key: string): void {
    const index = this.#blockOf(key);
    const block = this.#blocks[index];
    if (block === undefined) {
      this.#blocks.push([key]);
      return;
    }
    const at = SortedKeys.#positionIn(block, key);
    // Keys often come in order: then blocks are left full.
    if (at === block.length && block.length >= BLOCK_SIZE) {
      this.#blocks.splice(index + 1, 0, [key]);
      return;
    }
    block.splice(at, 0, key);
    if (block.length > BLOCK_SIZE) {
      this.#blocks.splice(index + 1, 0, block.splice(BLOCK_SIZE >>> 1));
    }
  }

  delete(key: string): void {
    const index = this.#blockOf(key);
    const block = this.#blocks[index];
    const at = block === undefined ? -1 : SortedKeys.#positionIn(block, key);
    if (block?.[at] !== key) return;
    block.splice(at, 1);
    if (block.length === 0) this.#blocks.splice(index, 1);
  }

  /** The keys from one up to, not including, another; all behind it where that is undefined. */
  *range(from: string, to: string | undefined): Generator<string> {
    let index = this.#blockOf(from);
    let at = SortedKeys.#positionIn(this.#blocks[index] ?? [], from);
    for (; index < this.#blocks.length; index++, at = 0) {
      const block = this.#blocks[index]!;
      for (; at < block.length; at++) {
        const key = block[at]!;
        if (to !== undefined && key >= to) return;
        yield key;
      }
    }
  }
}
