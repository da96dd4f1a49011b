// Room on the heap for one large value while it is built. A session counts only values that are finished.
import { collectGarbage, heapGuard, heapUsedBytes } from "../../../_internal/memory.ts";
import { SqlError } from "../sql_error.ts";

/** Anything smaller fits into what the guard keeps free. */
const LARGE_BYTES = 1024 * 1024;
/** A value may take the heap this far beyond the limit for live data, as opening a folder may. */
const RESERVE_BYTES = heapGuard.limitBytes / 4;
/** A short string or a small object, with its places in two lists. */
export const PART_BYTES = 64;
const PARTS_PER_CHECK = LARGE_BYTES / PART_BYTES;

export function heapIsFull(): SqlError {
  return new SqlError("53200", "out of memory", {
    detail:
      `Live data would fill more of the JavaScript heap than is safe (${heapGuard.limitBytes}).`,
    hint: "Delete rows, or give the process a larger heap with V8's --max-old-space-size.",
  });
}

/**
 * The guard's figure lags by what has grown since its last collection, and that does not fit between the end
 * of the reserve and the end of the heap. So near there, the heap is collected and measured.
 */
function measuredExcessBytes(bytes: number): number {
  const excessBytes = () => heapUsedBytes() + bytes - heapGuard.limitBytes;
  if (excessBytes() > RESERVE_BYTES) collectGarbage();
  return excessBytes();
}

/** Fails if allocating this much could end the process. */
export function checkRoom(bytes: number): void {
  if (!(bytes >= LARGE_BYTES)) return;
  const excessBytes = Math.max(heapGuard.excessBytes(bytes), measuredExcessBytes(bytes));
  if (excessBytes <= RESERVE_BYTES) return;
  // The unfinished value becomes garbage, and must not count against the next statement.
  heapGuard.released(Math.max(0, excessBytes - bytes));
  throw heapIsFull();
}

/** Takes the number of parts so far after each one is added, and now and then checks for room. */
export function checkParts(count: number): void {
  if (count % PARTS_PER_CHECK === 0) {
    checkRoom(LARGE_BYTES + count * Float64Array.BYTES_PER_ELEMENT);
  }
}

let checkedLength = 0;

/** Checks for room for a string. One that grows a little at a time is not measured each time. */
export function checkTextRoom(length: number): void {
  const bytes = 2 * length;
  if (bytes < LARGE_BYTES || (length > checkedLength && length < checkedLength + LARGE_BYTES / 4)) {
    return;
  }
  checkRoom(bytes);
  checkedLength = length;
}

/** The characters of a text. */
export function charactersOf(text: string): string[] {
  checkRoom(text.length * PART_BYTES / 2);
  return [...text];
}
