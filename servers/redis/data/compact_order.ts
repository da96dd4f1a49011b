/**
 * Sorted sets in the compact encoding. Entries are in order, and a score is its big-endian bytes without trailing
 * zeros: two for a small integer.
 */
import { copyAt, FIRST, itemAt, offsetsOf, skip } from "./compact.ts";
import type { Order } from "./order_tree.ts";

const SCORE = new DataView(new ArrayBuffer(8));

/** Returns the item for a score. */
export function scoreItem(score: number): string {
  SCORE.setFloat64(0, score);
  let length = 8;
  while (length > 0 && SCORE.getUint8(length - 1) === 0) length--;
  let item = "";
  for (let i = 0; i < length; i++) item += String.fromCharCode(SCORE.getUint8(i));
  return item;
}

/** Returns the score of the entry at an offset. */
export function scoreAt(text: string, entry: number): number {
  const at = skip(text, entry);
  SCORE.setFloat64(0, 0);
  for (let i = text.charCodeAt(at); i > 0; i--) SCORE.setUint8(i - 1, text.charCodeAt(at + i));
  return SCORE.getFloat64(0);
}

/** Returns the offset at which an absent member belongs. */
export function placeOf(text: string, score: number, member: string): number {
  let at = FIRST;
  for (; at < text.length; at = skip(text, skip(text, at))) {
    const other = scoreAt(text, at);
    if (other > score || (other === score && itemAt(text, at) > member)) break;
  }
  return at;
}

/** A view of a compact sorted set by rank. */
export class CompactOrder implements Order {
  readonly #text: string;
  readonly #offsets: number[];

  /** @param text The entries. */
  constructor(text: string) {
    this.#text = text;
    this.#offsets = offsetsOf(text, 2);
  }

  rank(score: number, member: string): number {
    return this.countWhile((other, name) => other < score || (other === score && name < member));
  }

  *between(from: number, to: number): Generator<{ member: string; score: number }> {
    for (const at of this.#offsets.slice(this.countWhile((score) => score < from))) {
      const score = scoreAt(this.#text, at);
      if (score >= to) return;
      yield { member: copyAt(this.#text, at), score };
    }
  }

  countWhile(below: (score: number, member: string) => boolean): number {
    let low = 0;
    let high = this.#offsets.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const at = this.#offsets[middle]!;
      if (below(scoreAt(this.#text, at), itemAt(this.#text, at))) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  forRange(
    start: number,
    stop: number,
    reverse: boolean,
    visit: (member: string, score: number) => void,
  ): void {
    const last = this.#offsets.length - 1;
    for (let rank = start; rank <= stop && rank <= last; rank++) {
      const at = this.#offsets[reverse ? last - rank : rank]!;
      visit(copyAt(this.#text, at), scoreAt(this.#text, at));
    }
  }
}
