/**
 * Keeps a merge from trusting a guess about where a line went.
 *
 * A merge puts each change of one side at the place that the other side's diff gives for its lines.
 * Where lines repeat, another diff may be as good and give another place. So each such place is
 * checked, whichever way the diff was found. Lines that are unique, and then runs that are
 * (`_sure_runs.ts`), narrow the question down to a window, and an exact search settles it there
 * (`_likeliest_edit.ts`). If one block was added or removed, and could lie at several lines, the
 * indentation may tell where (`_whole_blocks.ts`). What stays in doubt counts as changed, and so
 * becomes a conflict.
 *
 * @module
 */
import { UNMATCHED } from "./_alignment.ts";
import { EditSearch } from "./_likeliest_edit.ts";
import type { Point } from "./_myers.ts";
import { surePairs } from "./_sure_runs.ts";
import { indentationConfirms } from "./_whole_blocks.ts";
import { type LineChange, type LineDiffOptions, numberVersions } from "./line_diff.ts";
import type { Lines } from "./lines.ts";

/** How often a window is narrowed. Each level reads it again, so this bounds the time. */
const MAX_DEPTH = 8;

/** A side of a merge, and its changes to the base. */
export interface Side {
  readonly lines: Lines;
  readonly changes: readonly LineChange[];
}

/** A stretch of the base (`x`) and of a side (`y`), whose ends are known to correspond. */
interface Window {
  readonly start: Point;
  readonly end: Point;
  /** The places in it at which the other side's changes would begin and end. */
  readonly places: readonly Point[];
  readonly depth: number;
}

/** Returns the changes of both sides, widened until they meet wherever their order is in doubt. */
export function widenDoubtfulChanges(
  base: Lines,
  sides: readonly [Side, Side],
  options: LineDiffOptions,
): [readonly LineChange[], readonly LineChange[]] {
  const [{ changes: ours }, { changes: theirs }] = sides;
  const inOurs = placesOf(theirs, ours);
  const inTheirs = placesOf(ours, theirs);
  if (inOurs.length + inTheirs.length === 0) return [ours, theirs];

  const { numbers, versions } = numberVersions(base, sides, options);
  const checkOf = (at: 0 | 1) => new PlaceCheck(base, numbers, sides[at], versions[at]!);
  return [
    widen(ours, checkOf(0).doubtfulWindows(inOurs)),
    widen(theirs, checkOf(1).doubtfulWindows(inTheirs)),
  ];
}

/** Returns where the ends of `others` lie in the side that has `changes`, unless they meet one. */
function placesOf(others: readonly LineChange[], changes: readonly LineChange[]): Point[] {
  const places: Point[] = [];
  if (changes.length === 0) return places;

  let next = 0;
  let shift = 0;
  for (const { oldStart, oldCount } of others) {
    for (; next < changes.length && endOf(changes[next]!).x < oldStart; next++) {
      shift += changes[next]!.newCount - changes[next]!.oldCount;
    }
    const oldEnd = oldStart + oldCount;
    if (next < changes.length && changes[next]!.oldStart <= oldEnd) continue;

    places.push({ x: oldStart, y: oldStart + shift });
    if (oldCount > 0) places.push({ x: oldEnd, y: oldEnd + shift });
  }
  return places;
}

function endOf({ oldStart, oldCount, newStart, newCount }: LineChange): Point {
  return { x: oldStart + oldCount, y: newStart + newCount };
}

/** Makes one change of the changes and the places in each window. */
function widen(changes: readonly LineChange[], windows: readonly Window[]): LineChange[] {
  const widened: LineChange[] = [];
  let next = 0;

  for (const window of windows) {
    while (changes[next]!.oldStart < window.start.x) widened.push(changes[next++]!);
    const { oldStart, newStart } = changes[next]!;
    while (next < changes.length && changes[next]!.oldStart <= window.end.x) next++;

    const [firstPlace, lastPlace] = [window.places[0]!, window.places.at(-1)!];
    const lastEnd = endOf(changes[next - 1]!);
    const start = firstPlace.x < oldStart ? firstPlace : { x: oldStart, y: newStart };
    const end = lastPlace.x > lastEnd.x ? lastPlace : lastEnd;
    widened.push({
      oldStart: start.x,
      oldCount: end.x - start.x,
      newStart: start.y,
      newCount: end.y - start.y,
      ignored: false,
    });
  }
  return widened.concat(changes.slice(next));
}

/** Checks places against one side's diff. */
class PlaceCheck {
  readonly #a: Int32Array;
  readonly #b: Int32Array;
  readonly #base: Lines;
  readonly #side: Lines;
  readonly #partners: Int32Array;
  /** How often each line occurs in the window at hand, on both sides together. */
  readonly #counts: Int32Array;
  readonly #search = new EditSearch();

  constructor(base: Lines, a: Int32Array, { lines, changes }: Side, b: Int32Array) {
    this.#base = base;
    this.#side = lines;
    this.#a = a;
    this.#b = b;
    this.#counts = new Int32Array(a.length + 1);
    this.#partners = new Int32Array(a.length).fill(UNMATCHED);

    let [x, y] = [0, 0];
    for (const change of changes) {
      while (x < change.oldStart) this.#partners[x++] = y++;
      ({ x, y } = endOf(change));
    }
    while (x < a.length) this.#partners[x++] = y++;
  }

  /** Returns, from the top, the windows whose places could also lie elsewhere. */
  doubtfulWindows(places: readonly Point[]): Window[] {
    const end = { x: this.#a.length, y: this.#b.length };
    return this.#examine({ start: { x: 0, y: 0 }, end, places, depth: 0 });
  }

  #examine(window: Window): Window[] {
    if (window.places.length === 0 || this.#isUnchanged(window)) return [];

    const { start, end, places, depth } = window;
    const a = this.#a.subarray(start.x, end.x);
    const b = this.#b.subarray(start.y, end.y);
    if (depth < MAX_DEPTH) {
      let anchors = this.#uniqueLines(a, b, start);
      if (anchors.length === 0) anchors = this.#sureLines(a, b, start);
      if (anchors.length > 0) return this.#cut(window, anchors).flatMap((w) => this.#examine(w));
    }

    const inside = places.map(({ x, y }) => ({ x: x - start.x, y: y - start.y }));
    const isSure = this.#search.confirms(a, b, inside) || indentationConfirms(
      { numbers: a, lines: this.#base, start: start.x },
      { numbers: b, lines: this.#side, start: start.y },
      inside,
    );
    return isSure ? [] : [window];
  }

  #isUnchanged({ start, end }: Window): boolean {
    return end.x - start.x === end.y - start.y &&
      !this.#partners.subarray(start.x, end.x).includes(UNMATCHED);
  }

  /** Returns the lines of the base that the diff keeps, and that occur nowhere else in a window. */
  #uniqueLines(a: Int32Array, b: Int32Array, start: Point): number[] {
    const counts = this.#counts;
    for (let x = 0; x < a.length; x++) counts[a[x]!]!++;
    for (let y = 0; y < b.length; y++) counts[b[y]!]!++;

    const lines: number[] = [];
    for (let x = 0; x < a.length; x++) {
      if (counts[a[x]!] === 2 && this.#partners[start.x + x] !== UNMATCHED) lines.push(start.x + x);
    }

    for (let x = 0; x < a.length; x++) counts[a[x]!] = 0;
    for (let y = 0; y < b.length; y++) counts[b[y]!] = 0;
    return lines;
  }

  /** Returns the lines of the base that the diff pairs as a sure run does. */
  #sureLines(a: Int32Array, b: Int32Array, start: Point): number[] {
    return surePairs(a, b)
      .filter(({ x, y }) => this.#partners[start.x + x] === start.y + y)
      .map(({ x }) => start.x + x);
  }

  /** Returns the windows between some lines of the base, as far as they have places. */
  #cut(window: Window, anchors: readonly number[]): Window[] {
    const windows: Window[] = [];
    let places: Point[] = [];
    let next = 0;

    for (const place of window.places) {
      if (place.x > (windows.at(-1)?.end.x ?? -1)) {
        while (next < anchors.length && anchors[next]! < place.x) next++;
        const [above, below] = [anchors[next - 1], anchors[next]];
        places = [];
        windows.push({
          start: above === undefined
            ? window.start
            : { x: above + 1, y: this.#partners[above]! + 1 },
          end: below === undefined ? window.end : { x: below, y: this.#partners[below]! },
          places,
          depth: window.depth + 1,
        });
      }
      places.push(place);
    }
    return windows;
  }
}
