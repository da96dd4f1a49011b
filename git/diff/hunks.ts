/**
 * Hunks: changes with the unchanged lines around them, as a unified diff shows them.
 *
 * @module
 */
import { type ByteString, trimSpaceEnd } from "../_bytes.ts";
import type { LineChange } from "./line_diff.ts";
import { isBlankLine, type Lines } from "./lines.ts";

/**
 * How hunks are cut and labelled.
 *
 * @category Diffs and merges
 */
export interface HunkOptions {
  /** Lines of context. Default 3. */
  context?: number;
  /** Joins hunks that are at most this many lines apart. Default 0. */
  interHunk?: number;
  /** Extend to whole functions. @default {false} */
  functionContext?: boolean;
  /**
   * Returns the hunk heading for a line that can be one, such as a function's first line.
   *
   * @default {a line that starts with a letter, `_` or `$`}
   */
  heading?: ((line: ByteString) => ByteString | undefined) | undefined;
}

/** A stretch of both texts (0-based), and the changes in it. */
export interface Hunk {
  readonly oldStart: number;
  readonly oldCount: number;
  readonly newStart: number;
  readonly newCount: number;
  readonly changes: readonly LineChange[];
}

/** Lines of the old text. */
interface Span {
  start: number;
  end: number;
}

const MAX_HEADING_BYTES = 80;
const SPACE = 32;
/** Well-formed UTF-8 (RFC 3629, section 4) at the start of a text. */
const UTF8_PREFIX =
  /^(?:[^\x80-\xff]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3})*/;

/** The heading of a line without a diff driver: itself, if it starts with a letter, `_` or `$`. */
export function defaultHeading(line: ByteString): ByteString | undefined {
  return /^[A-Za-z_$]/.test(line) ? line : undefined;
}

/** Groups changes into hunks. An ignored change is in one only if it lies in another's context. */
export function makeHunks(
  before: Lines,
  after: Lines,
  changes: readonly LineChange[],
  options: HunkOptions,
): Hunk[] {
  const spanOf = spanFinder(before, after, options);
  const groups: (Span & { first: number; last: number })[] = [];

  for (let i = 0; i < changes.length; i++) {
    if (changes[i]!.ignored) continue;
    const previous = groups.at(-1);
    const group = { ...spanOf(changes[i]!), first: i, last: i };

    // Context must be the same in both texts, so a change that it would cover comes along.
    const firstFree = previous === undefined ? 0 : previous.last + 1;
    while (group.first > firstFree && oldEnd(changes[group.first - 1]!) > group.start) {
      group.start = Math.min(group.start, spanOf(changes[--group.first]!).start);
    }
    while (group.last + 1 < changes.length && changes[group.last + 1]!.oldStart < group.end) {
      group.end = Math.max(group.end, spanOf(changes[++group.last]!).end);
    }
    i = group.last;

    if (previous !== undefined && group.start <= previous.end + (options.interHunk ?? 0)) {
      previous.end = Math.max(previous.end, group.end);
      previous.last = group.last;
    } else groups.push(group);
  }

  return groups.map(({ start, end, first, last }) => {
    const inside = changes.slice(first, last + 1);
    const growth = inside.reduce((sum, change) => sum + change.newCount - change.oldCount, 0);
    return {
      oldStart: start,
      oldCount: end - start,
      newStart: start + inside[0]!.newStart - inside[0]!.oldStart,
      newCount: end - start + growth,
      changes: inside,
    };
  });
}

function oldEnd(change: LineChange): number {
  return change.oldStart + change.oldCount;
}

/** Returns a function that tells which old lines are shown for the sake of a change. */
function spanFinder(before: Lines, after: Lines, options: HunkOptions) {
  const { context: wanted = 3, heading = defaultHeading } = options;
  const context = wanted > 0 ? wanted : 0;
  const withContext = (change: LineChange): Span => ({
    start: Math.max(0, change.oldStart - context),
    end: Math.min(before.count, oldEnd(change) + context),
  });
  if (!options.functionContext) return withContext;

  const isHeading = (lines: Lines, i: number) => heading(lines.text(i)) !== undefined;
  const functions = functionsByLine(before, (i) => isHeading(before, i));
  const addsFunction = ({ newStart, newCount }: LineChange): boolean => {
    for (let i = newStart; i < newStart + newCount; i++) if (isHeading(after, i)) return true;
    return false;
  };

  return (change: LineChange): Span => {
    const span = withContext(change);
    const isInsertion = change.oldCount === 0;
    const first = functions[isInsertion ? change.oldStart - 1 : change.oldStart];
    const last = functions[oldEnd(change) - 1];
    if (first === undefined || last === undefined) return span;
    if (isInsertion && change.oldStart >= first.end && addsFunction(change)) return span;
    return { start: Math.min(span.start, first.start), end: Math.max(span.end, last.end) };
  };
}

/**
 * The function that each line belongs to. It starts with the comment directly above its heading,
 * and ends in front of the blank lines above the next one.
 */
function functionsByLine(lines: Lines, isHeading: (i: number) => boolean): Span[] {
  const starts = [0];
  let paragraph: number | undefined = 0;
  for (let i = 0; i < lines.count; i++) {
    if (isBlankLine(lines, i)) paragraph = i + 1;
    else if (isHeading(i)) {
      starts.push(paragraph ?? i);
      paragraph = undefined;
    }
  }

  const functions: Span[] = [];
  for (const [index, start] of starts.entries()) {
    const next = starts[index + 1] ?? lines.count;
    const span = { start, end: next };
    while (next < lines.count && span.end > start && isBlankLine(lines, span.end - 1)) span.end--;
    for (let i = start; i < next; i++) functions.push(span);
  }
  return functions;
}

/**
 * Returns a function that gives the text after a hunk's ranges: a space and the nearest heading
 * above a line, or nothing. It must be asked for lines in ascending order, and reads each once.
 */
export function headingsAbove(
  lines: Lines,
  heading: HunkOptions["heading"] = defaultHeading,
): (line: number) => ByteString {
  let searched = 0;
  let label = "";

  return (line) => {
    for (let i = line - 1; i >= searched; i--) {
      // Most lines are indented, and need not become strings to be refused.
      if (heading === defaultHeading && lines.data[lines.starts[i]!]! <= SPACE) continue;
      const found = heading(lines.text(i));
      if (found === undefined) continue;
      const text = trimSpaceEnd(found.slice(0, MAX_HEADING_BYTES));
      label = text === "" ? "" : ` ${UTF8_PREFIX.exec(text)![0]}`;
      break;
    }
    searched = line;
    return label;
  };
}

/** `@@ -a,b +c,d @@`. An empty range names the line above it, and a count of 1 is left out. */
export function hunkRanges(hunk: Hunk): ByteString {
  const range = (start: number, count: number) =>
    count === 1 ? `${start + 1}` : `${count === 0 ? start : start + 1},${count}`;
  return `@@ -${range(hunk.oldStart, hunk.oldCount)} +${range(hunk.newStart, hunk.newCount)} @@`;
}
