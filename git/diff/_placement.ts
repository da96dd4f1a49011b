/**
 * Places the changes that could sit at several lines.
 *
 * A block that is only added, or only removed, can move down a line if its first line equals the
 * line behind it, and up likewise. Every such place gives a correct diff of the same length. A
 * block joins a neighbouring change if it can reach one. Otherwise it goes where it cuts the text
 * at the outermost level, then where it cuts after blank lines, and then as far down as it can.
 *
 * @module
 */
import type { LineChange } from "./line_diff.ts";
import { indentationOf, isBlankLine, type Lines } from "./lines.ts";

/** The old and the new text. */
export interface TextPair {
  readonly old: Lines;
  readonly new: Lines;
}

/** Two texts, and the rule for comparing two lines of either. */
interface ComparedPair extends TextPair {
  isEqual(lines: Lines, i: number, j: number): boolean;
}

/** How many blank lines are skipped to find the indentation at a cut. */
const MAX_BLANK_RUN = 8;

/** Joins and moves changes. Without `byIndentation`, a block goes as far down as it can. */
export function placeChanges(
  changes: readonly LineChange[],
  texts: ComparedPair,
  byIndentation: boolean,
): LineChange[] {
  const placed: LineChange[] = [];
  for (let change of changes) {
    while (placed.length > 0) {
      const joined = join(placed.at(-1)!, change, texts);
      if (joined === undefined) break;
      placed.pop();
      change = joined;
    }
    placed.push(change);
  }

  let previousEnd = 0;
  for (let i = 0; i < placed.length; i++) {
    const change = placed[i]!;
    // A line stays between two changes, even if the first has moved towards the second.
    const above = change.oldStart - previousEnd - (i > 0 ? 1 : 0);
    const below = (i + 1 < placed.length ? placed[i + 1]!.oldStart - 1 : texts.old.count) -
      oldEnd(change);

    let distance = freedomDown(change, texts, below);
    if (byIndentation) {
      distance = bestDistance(change, texts, -freedomUp(change, texts, above), distance);
    }
    change.oldStart += distance;
    change.newStart += distance;
    previousEnd = oldEnd(change);
  }
  return placed;
}

function oldEnd(change: LineChange): number {
  return change.oldStart + change.oldCount;
}

/** One change in place of two, if either can move across the lines between them. */
function join(first: LineChange, second: LineChange, texts: ComparedPair): LineChange | undefined {
  const gap = second.oldStart - oldEnd(first);
  let distance: number;
  if (freedomUp(second, texts, gap) === gap) distance = 0;
  else if (freedomDown(first, texts, gap) === gap) distance = gap;
  else return undefined;

  return {
    oldStart: first.oldStart + distance,
    oldCount: first.oldCount + second.oldCount,
    newStart: first.newStart + distance,
    newCount: first.newCount + second.newCount,
    ignored: false,
  };
}

/** The lines that a change adds or removes; `undefined` if it does both. */
function blockOf(change: LineChange, texts: TextPair) {
  const { oldStart, oldCount, newStart, newCount } = change;
  if (oldCount === 0) return { lines: texts.new, start: newStart, end: newStart + newCount };
  if (newCount === 0) return { lines: texts.old, start: oldStart, end: oldStart + oldCount };
  return undefined;
}

/** How many lines a change can move up, `limit` at most. */
function freedomUp(change: LineChange, texts: ComparedPair, limit: number): number {
  const block = blockOf(change, texts);
  if (block === undefined) return 0;

  const { lines, start, end } = block;
  let steps = 0;
  while (steps < limit && texts.isEqual(lines, start - steps - 1, end - steps - 1)) steps++;
  return steps;
}

/** How many lines a change can move down, `limit` at most. */
function freedomDown(change: LineChange, texts: ComparedPair, limit: number): number {
  const block = blockOf(change, texts);
  if (block === undefined) return 0;

  const { lines, start, end } = block;
  let steps = 0;
  while (steps < limit && texts.isEqual(lines, start + steps, end + steps)) steps++;
  return steps;
}

/** The distance from `least` to `most` at which a block's two cuts read best. */
function bestDistance(change: LineChange, texts: TextPair, least: number, most: number): number {
  if (least === most) return most;

  const { lines, start, end } = blockOf(change, texts)!;
  let best = { distance: most, depth: Infinity, breaks: 0 };
  for (let distance = most; distance >= least; distance--) {
    const depth = depthAt(lines, start + distance) + depthAt(lines, end + distance);
    const breaks = Number(followsBreak(lines, start + distance)) +
      Number(followsBreak(lines, end + distance));
    if (depth < best.depth || (depth === best.depth && breaks > best.breaks)) {
      best = { distance, depth, breaks };
    }
  }
  return best.distance;
}

/** The indentation of the first text behind a cut. */
function depthAt(lines: Lines, cut: number): number {
  for (let i = cut; i < Math.min(lines.count, cut + MAX_BLANK_RUN); i++) {
    const indentation = indentationOf(lines, i);
    if (indentation !== undefined) return indentation;
  }
  return 0;
}

/** Whether a cut is in front of a paragraph. */
function followsBreak(lines: Lines, cut: number): boolean {
  if (cut === lines.count) return true;
  return (cut === 0 || isBlankLine(lines, cut - 1)) && !isBlankLine(lines, cut);
}
