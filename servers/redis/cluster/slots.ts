/** Sets of hash slots as the bus sends them, and the index of keys by slot. */
import { slotOfByteString, SLOTS } from "../../../cache/internal.ts";
import { Dict } from "../data/dict.ts";

/** The bytes of a set of slots: slot `n` is bit `n % 8` of byte `n / 8`. */
export const BITMAP_BYTES = SLOTS / 8;

/** Whether a set holds a slot. */
export function hasSlot(bitmap: Uint8Array, slot: number): boolean {
  return (bitmap[slot >> 3]! & (1 << (slot & 7))) !== 0;
}

/** Adds a slot to a set, or removes it. */
export function markSlot(bitmap: Uint8Array, slot: number, isHeld: boolean): void {
  if (isHeld) bitmap[slot >> 3]! |= 1 << (slot & 7);
  else bitmap[slot >> 3]! &= ~(1 << (slot & 7));
}

/** Lists the slots of a set, in order. */
export function slotsOf(bitmap: Uint8Array): number[] {
  const slots: number[] = [];
  for (let at = 0; at < BITMAP_BYTES; at++) {
    for (let bits = bitmap[at]!, slot = at * 8; bits !== 0; bits >>= 1, slot++) {
      if (bits & 1) slots.push(slot);
    }
  }
  return slots;
}

/** Lists the runs of consecutive slots in a set. */
export function rangesOf(bitmap: Uint8Array): [first: number, last: number][] {
  const ranges: [number, number][] = [];
  let open: [number, number] | undefined;
  for (const slot of slotsOf(bitmap)) {
    if (open?.[1] === slot - 1) open[1] = slot;
    else ranges.push(open = [slot, slot]);
  }
  return ranges;
}

/** The keys of a database by their slots, which resharding lists and counts. */
export class SlotKeys {
  readonly #slots = new Array<Dict<true> | undefined>(SLOTS).fill(undefined);

  /** Adds a key that is new. */
  add(key: string): void {
    (this.#slots[slotOfByteString(key)] ??= new Dict<true>()).add(key, true);
  }

  /** Removes a key that is there. */
  delete(key: string): void {
    const slot = slotOfByteString(key);
    const keys = this.#slots[slot]!;
    keys.delete(key);
    if (keys.size === 0) this.#slots[slot] = undefined;
  }

  /** Removes all keys. */
  clear(): void {
    this.#slots.fill(undefined);
  }

  /** Counts the keys of a slot. */
  count(slot: number): number {
    return this.#slots[slot]?.size ?? 0;
  }

  /** Lists keys of a slot. */
  list(slot: number, limit = Infinity): string[] {
    return this.#slots[slot]?.keys.slice(0, limit) ?? [];
  }
}
