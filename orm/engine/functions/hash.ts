/** `hashtext`, which applications use to derive the keys of advisory locks. */
import { encodeUtf8 } from "../types/binary.ts";
import type { Library } from "./library.ts";

const rotate = (word: number, bits: number) => word << bits | word >>> 32 - bits;

/** Bob Jenkins's lookup3 with PostgreSQL's seed. The last word of the tail is shifted by a byte. */
function hashBytes(bytes: Uint8Array): number {
  const state = new Int32Array(3).fill(0x9e3779b9 + 3923095 + bytes.length);
  const tail = bytes.length - bytes.length % 12;
  bytes.forEach((byte, at) => {
    state[at % 12 >> 2]! += byte << 8 * (at % 4 + Number(at >= tail + 8));
    if (at % 12 !== 11) return;
    [4, 6, 8, 16, 19, 4].forEach((bits, round) => {
      const previous = state[(round + 2) % 3]!;
      state[round % 3] = state[round % 3]! - previous ^ rotate(previous, bits);
      state[(round + 2) % 3]! += state[(round + 1) % 3]!;
    });
  });
  [14, 11, 25, 16, 4, 14, 24].forEach((bits, round) => {
    const previous = state[(round + 1) % 3]!;
    state[(round + 2) % 3] = (state[(round + 2) % 3]! ^ previous) - rotate(previous, bits);
  });
  return state[2]!;
}

export function defineHashFunctions(library: Library): void {
  library.scalar("hashtext(text) -> int4", (text) => hashBytes(encodeUtf8(text)));
}
