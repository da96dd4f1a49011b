import type { Scheduler } from "../../state/scheduler.ts";
import type { Task } from "../../state/wait.ts";

/** The runtime sorts this many items within a few milliseconds. */
const RUN_LENGTH = 4096;

/** A merge sort that lets other sessions run. It overwrites `items`, and returns them or a new array. */
export function* sortWithPauses<T>(
  scheduler: Scheduler,
  items: T[],
  compare: (a: T, b: T) => number,
): Task<T[]> {
  const { length } = items;
  if (length <= RUN_LENGTH) return items.sort(compare);
  let isSorted = true;
  for (let start = 0; start < length; start += RUN_LENGTH) {
    items.slice(start, start + RUN_LENGTH).sort(compare).forEach((one, i) =>
      items[start + i] = one
    );
    isSorted &&= start === 0 || compare(items[start - 1]!, items[start]!) <= 0;
    yield* scheduler.pause();
  }
  if (isSorted) return items;
  let from = items, to = items.slice();
  for (let width = RUN_LENGTH; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length), end = Math.min(middle + width, length);
      for (let at = start, left = start, right = middle; at < end; at++) {
        const takesLeft = right === end || left < middle && compare(from[left]!, from[right]!) <= 0;
        to[at] = from[takesLeft ? left++ : right++]!;
        if (--scheduler.fuel < 0) yield* scheduler.pause();
      }
    }
    [from, to] = [to, from];
  }
  return from;
}
