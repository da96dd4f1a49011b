/** Sets of document numbers, one bit each. */

export type Bits = Int32Array;

/** Behind the last document of any segment. */
export const END = 0x3fff_ffff;

export function makeBits(size: number): Bits {
  return new Int32Array(size + 31 >>> 5);
}

export function hasBit(bits: Bits, index: number): boolean {
  return (bits[index >>> 5]! & 1 << index) !== 0;
}

export function setBit(bits: Bits, index: number): void {
  bits[index >>> 5]! |= 1 << index;
}

/** The first member from `index` on, or {@linkcode END}. */
export function nextBit(bits: Bits, index: number): number {
  let word = index >>> 5;
  if (word >= bits.length) return END;
  let held = bits[word]! & -1 << index;
  while (held === 0) {
    if (++word === bits.length) return END;
    held = bits[word]!;
  }
  return word * 32 + 31 - Math.clz32(held & -held);
}

/** The last member before `index`, or -1. */
export function previousBit(bits: Bits, index: number): number {
  do index--; while (index >= 0 && !hasBit(bits, index));
  return index;
}

export function countBits(bits: Bits): number {
  let count = 0;
  for (let word = 0; word < bits.length; word++) {
    const pairs = bits[word]! - (bits[word]! >>> 1 & 0x5555_5555);
    const nibbles = (pairs & 0x3333_3333) + (pairs >>> 2 & 0x3333_3333);
    count += Math.imul(nibbles + (nibbles >>> 4) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
  }
  return count;
}

/** Writes the members in ascending order into a list that has room for them. */
export function listBits(bits: Bits, list: Int32Array): void {
  for (let word = 0, at = 0; word < bits.length; word++) {
    for (let held = bits[word]!; held !== 0; held &= held - 1) {
      list[at++] = word * 32 + 31 - Math.clz32(held & -held);
    }
  }
}
