/**
 * The shortest edit script between two sequences of numbers, by the greedy search of Eugene Myers,
 * "An O(ND) Difference Algorithm and Its Variations" (1986), section 3.
 *
 * The search goes in rounds. Round `edits` has an entry for each number of `deletions` from 0 to
 * `edits`: how far into `a` a path with that many deletions, and the rest insertions, can get.
 *
 * @module
 */

/** Where a search has got to: the numbers of elements of `a` and of `b` that are behind it. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The entry of a path that would leave one of the sequences. */
const DEAD = -2;

/** All rounds of the current search, one after the other. Kept, since most searches are tiny. */
let history = new Int32Array(1024);

function startOfRound(edits: number): number {
  return edits * (edits + 1) / 2;
}

/**
 * Looks for a path of at most `maxEdits` through `a` and `b`, and calls `match` for the equal
 * elements on it. If there is none, it takes the path that gets furthest. Returns the path's end.
 * Memory grows with the square of the edits.
 */
export function followShortestPath(
  a: Int32Array,
  b: Int32Array,
  maxEdits: number,
  match: (x: number, y: number) => void,
): Point {
  let edits = 0;
  history[0] = endOfEqualRun(a, b, 0, 0);
  while (edits < maxEdits && !isFinished(a, b, history, startOfRound(edits), edits)) {
    edits++;
    if (history.length < startOfRound(edits + 1)) {
      const larger = new Int32Array(4 * history.length);
      larger.set(history);
      history = larger;
    }
    playRound(a, b, history, startOfRound(edits - 1), startOfRound(edits), edits);
  }

  let deletions = furthestEntry(edits);
  const x = history[startOfRound(edits) + deletions]!;
  const end = { x, y: x + edits - 2 * deletions };

  for (; edits >= 0; edits--) {
    const runEnd = history[startOfRound(edits) + deletions]!;
    const shift = edits - 2 * deletions;
    let runStart = 0;
    if (edits > 0) {
      const previous = startOfRound(edits - 1);
      const deletes = endsInDeletion(a, b, history, previous, edits, deletions);
      if (deletes) deletions--;
      runStart = history[previous + deletions]! + (deletes ? 1 : 0);
    }
    for (let at = runStart; at < runEnd; at++) match(at, at + shift);
  }
  return end;
}

/**
 * A point near the middle of a shortest path, found in linear space: only two rounds are kept, and
 * each path remembers where it passed the middle. The last elements of `a` and `b` must differ.
 */
export function middleOfShortestPath(a: Int32Array, b: Int32Array): Point {
  const width = a.length + b.length + 1;
  const rounds = new Int32Array(2 * width);
  const passed: (Point | undefined)[] = new Array(2 * width).fill(undefined);
  rounds[0] = endOfEqualRun(a, b, 0, 0);

  for (let edits = 1;; edits++) {
    const current = edits % 2 * width;
    const previous = width - current;
    playRound(a, b, rounds, previous, current, edits);

    for (let deletions = 0; deletions <= edits; deletions++) {
      const x = rounds[current + deletions]!;
      if (x === DEAD) continue;
      const y = x + edits - 2 * deletions;
      const deletes = endsInDeletion(a, b, rounds, previous, edits, deletions);
      const inherited = passed[previous + deletions - (deletes ? 1 : 0)];
      const point = inherited ?? (2 * (x + y) >= width - 1 ? { x, y } : undefined);
      if (x === a.length && y === b.length) return point!;
      passed[current + deletions] = point;
    }
  }
}

/** Fills the round at `current` from the one at `previous`. */
function playRound(
  a: Int32Array,
  b: Int32Array,
  rounds: Int32Array,
  previous: number,
  current: number,
  edits: number,
): void {
  for (let deletions = 0; deletions <= edits; deletions++) {
    const x = Math.max(
      afterDeletion(a, rounds, previous, deletions),
      afterInsertion(b, rounds, previous, edits, deletions),
    );
    rounds[current + deletions] = x < 0 ? DEAD : endOfEqualRun(a, b, x, x + edits - 2 * deletions);
  }
}

/** Where a deletion takes the path that had one fewer; negative if there is no such path. */
function afterDeletion(a: Int32Array, rounds: Int32Array, previous: number, deletions: number) {
  const x = deletions === 0 ? DEAD : rounds[previous + deletions - 1]! + 1;
  return x <= a.length ? x : DEAD;
}

/** The same for an insertion. */
function afterInsertion(
  b: Int32Array,
  rounds: Int32Array,
  previous: number,
  edits: number,
  deletions: number,
): number {
  const x = deletions === edits ? DEAD : rounds[previous + deletions]!;
  return x + edits - 2 * deletions <= b.length ? x : DEAD;
}

function endsInDeletion(
  a: Int32Array,
  b: Int32Array,
  rounds: Int32Array,
  previous: number,
  edits: number,
  deletions: number,
): boolean {
  return afterDeletion(a, rounds, previous, deletions) >
    afterInsertion(b, rounds, previous, edits, deletions);
}

function endOfEqualRun(a: Int32Array, b: Int32Array, x: number, y: number): number {
  while (x < a.length && y < b.length && a[x] === b[y]) {
    x++;
    y++;
  }
  return x;
}

function isFinished(
  a: Int32Array,
  b: Int32Array,
  rounds: Int32Array,
  round: number,
  edits: number,
): boolean {
  const deletions = (edits + a.length - b.length) / 2;
  return Number.isInteger(deletions) && deletions >= 0 && deletions <= edits &&
    rounds[round + deletions] === a.length;
}

/** The entry of a round whose path has the most elements of both sequences behind it. */
function furthestEntry(edits: number): number {
  const round = startOfRound(edits);
  let best = 0;
  let bestProgress = -Infinity;
  for (let deletions = 0; deletions <= edits; deletions++) {
    const x = history[round + deletions]!;
    if (x !== DEAD && x - deletions > bestProgress) {
      best = deletions;
      bestProgress = x - deletions;
    }
  }
  return best;
}
