/** Keeps reads from filling the heap, whose end would abort the process. */
import { heapGuard } from "../../_internal/memory.ts";
import { SearchError } from "./errors.ts";

/** The heap is measured whenever reads have taken this much more, all of them together. */
const BYTES_PER_CHECK = 2 ** 19;
/** The most that a character takes on the heap. */
export const CHARACTER_BYTES = 2;

let uncheckedBytes = 0;

/** It usually costs an addition. */
export function hasRoom(sizeBytes: number): boolean {
  uncheckedBytes += sizeBytes;
  if (uncheckedBytes < BYTES_PER_CHECK) return true;
  uncheckedBytes = 0;
  const neededBytes = Math.max(sizeBytes, BYTES_PER_CHECK);
  if (neededBytes > heapGuard.limitBytes) return false;
  // The guard remembers its last count, which may be of a read that has ended, or is about to.
  const fits = (): boolean => {
    const isOver = heapGuard.excessBytes(neededBytes) > 0;
    if (isOver) heapGuard.released(Infinity);
    return !isOver;
  };
  return fits() || fits();
}

export class NoRoom extends SearchError {
  constructor() {
    super(
      "full",
      "Cannot read that much at once: the heap has no room for it. Ask for fewer documents, try again later, or raise --max-old-space-size",
    );
  }
}

/** @throws {NoRoom} Unless the heap has room for what a read is about to keep. */
export function requireRoom(sizeBytes: number): void {
  if (!hasRoom(sizeBytes)) throw new NoRoom();
}
