/**
 * The seeds of a generator: a test with `(seeded)` in its name, which draws a case from each seed.
 *
 * - Usually it runs its short form: a few fixed seeds.
 * - Under `GROUNDWORK_SOAK` it gets fresh seeds for `GROUNDWORK_SECONDS`, by default a minute.
 * - `GROUNDWORK_SEEDS` names the seeds: `7`, `7-9` (both included) or `7-` (until one fails).
 */
import { IS_SOAK, setting } from "./settings.ts";

/** How far a generator has come. */
export interface Progress {
  firstSeed: number;
  /** The cases that have ended. If the loop was left early, the next one was running. */
  cases: number;
  state: "running" | "finished" | "left";
  /** The differences from the original that the generator has counted, and not failed. */
  tolerated?: number;
}

const FRESH_SEEDS = 1e9;
const DEFAULT_SECONDS = 60;

/** Whether generators get their fixed seeds. Only then can one be sure of what it reaches. */
export const IS_SHORT_FORM: boolean = !IS_SOAK && setting("GROUNDWORK_SEEDS") === undefined;

/** The cases of an earlier failure. */
export interface Replay {
  firstSeed: number;
  cases: number;
}

/** The runner's hold on the loop of one test. */
export interface Supervisor {
  /** In place of `GROUNDWORK_SECONDS`. */
  seconds?: number | undefined;
  /** In place of a fresh seed. These cases run however long they take. */
  replay?: Replay | undefined;
  /** Called when the loop begins and when it ends, and in a soak before each case. */
  onProgress(progress: Progress): void;
}

let supervisor: Supervisor | undefined;

export function superviseSeeds(next: Supervisor): void {
  supervisor = next;
}

/** The progress of the loop that is running. */
let current: Progress | undefined;

/** Counts a difference that the original's manual allows, for the soak's report. */
export function noteTolerated(): void {
  if (current !== undefined) current.tolerated = (current.tolerated ?? 0) + 1;
}

function* range(first: number, last: number): Generator<number> {
  for (let seed = first; seed <= last; seed++) yield seed;
}

/** Reads the value of `GROUNDWORK_SEEDS`. */
export function parseSeeds(text: string): Iterable<number> {
  const groups = /^(?<first>\d+)(?:-(?<last>\d*))?$/.exec(text)?.groups;
  const first = Number(groups?.["first"]);
  const last = groups?.["last"] === "" ? Infinity : Number(groups?.["last"] ?? first);
  if (!(first <= last)) throw new RangeError(`GROUNDWORK_SEEDS is "${text}", not 7, 7-9 or 7-`);
  return range(first, last);
}

/** Yields `minCases` seeds, and more while half of an average case still fits into the time. */
export function* seedsWithin(
  first: number,
  budgetMs: number,
  now: () => number,
  minCases = 1,
): Generator<number> {
  const startMs = now();
  for (let cases = 1;; cases++) {
    yield first + cases - 1;

    const spentMs = now() - startMs;
    if (cases >= minCases && spentMs + spentMs / cases / 2 >= budgetMs) return;
  }
}

function chooseSeeds(short: number | readonly number[], first: number): Iterable<number> {
  const named = setting("GROUNDWORK_SEEDS");
  if (named !== undefined) return parseSeeds(named);
  if (!IS_SOAK) return typeof short === "number" ? range(first, first + short - 1) : short;

  const seconds = supervisor?.seconds ?? Number(setting("GROUNDWORK_SECONDS") ?? DEFAULT_SECONDS);
  if (!(seconds >= 0)) throw new RangeError("GROUNDWORK_SECONDS is not a number of seconds");
  const fresh = 1 + Math.floor(Math.random() * FRESH_SEEDS);
  const { firstSeed, cases } = supervisor?.replay ?? { firstSeed: fresh, cases: 1 };
  return seedsWithin(firstSeed, seconds * 1_000, () => performance.now(), cases);
}

/**
 * Yields the seed of each case. A test calls it once, and runs each case inside the loop.
 *
 * @param short The seeds of the short form, or their number, counting from `first`.
 */
export function* drawSeeds(
  short: number | readonly number[],
  { first = 1 }: { first?: number } = {},
): Generator<number> {
  const report = supervisor?.onProgress;
  let progress: Progress | undefined;
  let state: Progress["state"] = "left";
  try {
    for (const seed of chooseSeeds(short, first)) {
      progress ??= { firstSeed: seed, cases: 0, state: "running" };
      current = progress;
      if (progress.cases === 0 || IS_SOAK) report?.(progress);
      yield seed;
      progress.cases++;
    }
    state = "finished";
  } finally {
    if (progress !== undefined) report?.({ ...progress, state });
  }
}
