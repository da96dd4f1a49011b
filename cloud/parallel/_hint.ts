/** The advice that would most shorten the next run. */
import { eventsOf, mostWorkers, seconds } from "./_events.ts";
import type { RunEvent, RunSettings } from "./preload/run_folder.ts";

/** A shorter run is mostly the runner's start, and has little to gain. */
const MIN_ELAPSED_MS = 10_000;
const MAX_LOADING_SHARE = 1 / 3;
/** Less repeated loading than this is not worth a change to the command. */
const MIN_RELOADING_MS = 2_000;
const MAX_IDLE_SHARE = 0.5;
/** A start-up of this share of the run is as long as the tests of which the other workers relieve one. */
const MAX_START_UP_SHARE = 0.5;

/** The measurements of a run that are not among its events. */
export interface Measurements {
  readonly workers: number;
  readonly elapsedMs: number;
  /** The share of their time for which the machine's cores had no work. */
  readonly idleShare: number;
  /** Whether `globalSetup()` has begun the run, so that advice names its options and no flags. */
  readonly isGlobalSetup?: boolean;
  /** Present in the two runs of `--reuse-workers=check`. */
  readonly check?: RunSettings["check"];
}

function totalMs(events: readonly { durationMs: number }[]): number {
  return events.reduce((sum, { durationMs }) => sum + durationMs, 0);
}

function percent(share: number): string {
  return `${Math.round(share * 100)}%`;
}

function reuseOptionOf({ isGlobalSetup }: Measurements): string {
  return isGlobalSetup ? "reuseWorkers: true" : "--reuse-workers";
}

/** The serial run has loaded the packages once, so even a short run may have become slower. */
function hintAtSingleFork(events: readonly RunEvent[], run: Measurements): string | undefined {
  const files = eventsOf(events, "loading");
  if (eventsOf(events, "singleFork").length === 0 || files.length < 2) return undefined;

  const againMs = totalMs(files) * (files.length - 1) / files.length;
  const share = totalMs(files) / (mostWorkers(events) * run.elapsedMs);
  if (againMs < MIN_RELOADING_MS || share <= MAX_LOADING_SHARE) return undefined;

  const canReuse = eventsOf(events, "runner").some(({ canReuse }) => canReuse);
  const reuse = canReuse ? `add ${reuseOptionOf(run)}, or ` : "";
  return `With singleFork turned off, each of ${files.length} files loaded its packages again, which took ` +
    `${seconds(againMs)} more than loading them once. To avoid that, ${reuse}run serially.`;
}

function hintAtReuse(events: readonly RunEvent[], run: Measurements): string | undefined {
  const files = eventsOf(events, "loading");
  const workers = mostWorkers(events);
  // A reused worker still loads everything for its first file.
  const canGain = eventsOf(events, "runner").some(({ canReuse }) => canReuse) &&
    files.length >= 2 * workers;
  const share = totalMs(files) / (workers * run.elapsedMs);
  if (!canGain || !(share > MAX_LOADING_SHARE)) return undefined;

  return `The workers spent ${percent(share)} of the time loading packages for each file. ` +
    `To load them once, add ${reuseOptionOf(run)}.`;
}

function hintAtStartUp(events: readonly RunEvent[], run: Measurements): string | undefined {
  const starts = eventsOf(events, "startUp");
  const workers = mostWorkers(events);
  const eachMs = totalMs(starts) / workers;
  if (workers < 2 || starts.length < 2 || eachMs < MAX_START_UP_SHARE * run.elapsedMs) {
    return undefined;
  }
  return `Each worker spent ${seconds(eachMs)} on the suite's start-up, which a serial run ` +
    "does once. That ate the gain, so a serial run may be faster.";
}

function hintAtMoreWorkers(events: readonly RunEvent[], run: Measurements): string | undefined {
  // The share is not a number where the system does not tell its cores' times.
  const wasIdle = run.idleShare >= MAX_IDLE_SHARE;
  if (!wasIdle || mostWorkers(events) < run.workers) return undefined;

  const more = 2 * run.workers;
  const option = run.isGlobalSetup ? `parallel: ${more}` : `--parallel=${more}`;
  return `The cores were idle ${percent(run.idleShare)} of the time. ` +
    `More workers may be faster: try ${option}.`;
}

export function findHint(events: readonly RunEvent[], run: Measurements): string | undefined {
  // Where workers are reused, the few files that get a new process also measure their loading.
  const isReusing = run.check !== undefined || eventsOf(events, "file").length > 0;
  const others = isReusing ? events.filter(({ type }) => type !== "loading") : events;

  const hint = hintAtSingleFork(others, run);
  if (hint !== undefined || run.elapsedMs < MIN_ELAPSED_MS) return hint;
  return hintAtReuse(others, run) ?? hintAtStartUp(others, run) ?? hintAtMoreWorkers(others, run);
}
