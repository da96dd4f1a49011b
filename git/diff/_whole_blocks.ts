/**
 * Finds the place of an added or removed block by its indentation.
 *
 * In a list of records, a new record ends as its neighbor does, so a diff can put the block a few
 * lines higher at no cost. Such a block would begin inside one record and end inside the next. People
 * and programs add and remove whole records, whose first line is not indented more than the others.
 *
 * @module
 */
import type { Point } from "./_myers.ts";
import type { Lines } from "./lines.ts";

/** Some lines of a text, from `start`. Equal lines have equal numbers. */
export interface Stretch {
  readonly numbers: Int32Array;
  readonly lines: Lines;
  readonly start: number;
}

/** The most lines that are compared for the blocks of one stretch. */
const MAX_COMPARISONS = 2 ** 20;

/** The depth of a line; `undefined` if it is blank. */
function depthOf({ lines, start }: Stretch, at: number): number | undefined {
  const depth = lines.text(start + at).search(/[^ \t\r\n]/);
  return depth < 0 ? undefined : depth;
}

/** The lines at which a block can begin, if `longer` is `shorter` with that one block more. */
function blockStarts(shorter: Int32Array, longer: Int32Array): number[] {
  const size = longer.length - shorter.length;
  let last = 0;
  while (last < shorter.length && shorter[last] === longer[last]) last++;
  let first = shorter.length;
  while (first > 0 && shorter[first - 1] === longer[first - 1 + size]) first--;

  return Array.from({ length: Math.max(0, last - first + 1) }, (_, offset) => first + offset);
}

/**
 * Tells whether two stretches differ by one block, and all whole blocks that explain the difference
 * agree with some points. In a text without indentation, every block is whole.
 */
export function indentationConfirms(a: Stretch, b: Stretch, points: readonly Point[]): boolean {
  const isAdded = b.numbers.length > a.numbers.length;
  const [shorter, longer] = isAdded ? [a, b] : [b, a];
  const size = longer.numbers.length - shorter.numbers.length;
  const starts = size === 0 ? [] : blockStarts(shorter.numbers, longer.numbers);
  if (starts.length === 0 || starts.length * points.length > MAX_COMPARISONS) return false;

  // The blocks are rotations of each other, and so have the same least depth.
  let least = Infinity;
  for (let at = 0; at < size; at++) {
    least = Math.min(least, depthOf(longer, starts[0]! + at) ?? Infinity);
  }
  const whole = starts.filter((start) => (depthOf(longer, start) ?? least) === least);

  return whole.length > 0 && points.every(({ x, y }) => {
    const [inShorter, inLonger] = isAdded ? [x, y] : [y, x];
    return whole.every((start) =>
      inLonger === inShorter
        ? inShorter <= start
        : inLonger === inShorter + size && inShorter >= start
    );
  });
}
