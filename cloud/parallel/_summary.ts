/** The last lines of a parallel run. */
import { count, eventsOf, list, mostWorkers, seconds } from "./_events.ts";
import { findHint, type Measurements } from "./_hint.ts";
import { hasObjection, hasUnknownWorkers, listObjections } from "./_objections.ts";
import type { RunEvent, RunSettings } from "./preload/run_folder.ts";
import { listReuseLines, listUnfinished } from "./_reuse_summary.ts";

/** How a run has ended. */
export interface Ending extends Pick<Measurements, "isGlobalSetup"> {
  readonly hasFailed: boolean;
  /** Whether a cause of the failure is known that is not among the events. */
  readonly hasKnownCause?: boolean;
  readonly wasInterrupted?: boolean;
  /** The command that runs the same tests serially, if we know it. */
  readonly serialCommand?: string;
}

/** The facts about a run that are not among its events. */
export type Circumstances = Ending & Measurements & Pick<RunSettings, "isolate">;

const NO_RUNNER =
  "We saw no Vitest, Jest, node:test, Mocha, AVA or deno test, so the command got no forks.";
const GUIDE = "docs/guides/parallel.md in the package @groundwork/std";
/** With less idle time than this, tests may have waited for a core. */
const BUSY_IDLE_SHARE = 0.15;
/** A wait for a fork is named from this length on. It is half of Mocha's default timeout. */
const LONG_WAIT_MS = 1_000;
/** After a failure, a wait inside a test is named from this length on. */
const SHORT_WAIT_MS = 100;

function hasForkFailed(events: readonly RunEvent[]): boolean {
  return eventsOf(events, "forkFailure").length > 0;
}

/** Returns why some or all tests ran one file at a time. */
function reasonsForSerial(events: readonly RunEvent[], run: Circumstances): string[] {
  const given = eventsOf(events, "serial").map(({ reason }) => reason);
  const wasRefused = eventsOf(events, "refusal").length > 0;
  if (given.length > 0 || wasRefused || mostWorkers(events) > 1 || run.workers === 1) return given;

  const [runner] = eventsOf(events, "runner");
  // Without a worker, the runner had no files, or has failed before them.
  if (runner === undefined || mostWorkers(events) === 0) return [];
  const advice = runner.advice === undefined ? "" : `. If it has several: ${runner.advice}`;
  return [`${runner.name} never had two files running at once${advice}`];
}

/** Returns the ports of the servers outside of the workers that several of them have used. */
function sharedPorts(events: readonly RunEvent[]): number[] {
  return [...Map.groupBy(eventsOf(events, "outside"), ({ port }) => port)]
    .filter(([, uses]) => new Set(uses.map(({ worker }) => worker)).size > 1)
    .map(([port]) => port);
}

/** Says how long tests have waited for fixed ports. */
function listPortWaits(events: readonly RunEvent[], { hasFailed }: Circumstances): string[] {
  const waits = eventsOf(events, "portWait")
    .filter(({ durationMs }) => durationMs >= (hasFailed ? SHORT_WAIT_MS : LONG_WAIT_MS));
  if (waits.length === 0) return [];

  const longestMs = waits.reduce((most, { durationMs }) => Math.max(most, durationMs), 0);
  const ports = list(waits.map(({ port }) => port));
  return [
    `Tests waited up to ${seconds(longestMs)} for their turn at port ${ports}, which can count ` +
    "against a timeout. Listen on port 0, or use --parallel=1.",
  ];
}

/** Says how long workers have waited for their forks. */
function listForkWaits(events: readonly RunEvent[], { hasFailed }: Circumstances): string[] {
  const waits = eventsOf(events, "forkWait").filter(({ service, durationMs }) => {
    // AVA and node:test can limit the time of a whole file, which includes the wait before its tests.
    if (service === undefined) return hasFailed && durationMs >= LONG_WAIT_MS;
    return durationMs >= (hasFailed ? SHORT_WAIT_MS : LONG_WAIT_MS);
  });

  return [...Map.groupBy(waits, ({ service }) => service)].map(([service, waits]) => {
    const workers = count(new Set(waits.map(({ worker }) => worker)).size, "worker");
    const longestMs = waits.reduce((most, { durationMs }) => Math.max(most, durationMs), 0);
    const occasion = service === undefined
      ? "forks before the first test of a file"
      : `a fork of ${service} while connecting, which can count against a test's timeout`;
    return `${workers} waited up to ${seconds(longestMs)} for ${occasion}.`;
  });
}

/** Says what has held up the workers. */
function listWaits(events: readonly RunEvent[], run: Circumstances): string[] {
  const reasons = eventsOf(events, "alone").map(({ reason }) => reason);
  const alone = `${count(reasons.length, "file")} ran alone, since all files share ${
    list(reasons)
  }.`;
  return [
    ...listForkWaits(events, run),
    ...listPortWaits(events, run),
    ...reasons.length > 0 ? [alone] : [],
  ];
}

/** Returns what differed from a serial run, and so may explain a failure. */
function listDifferences(events: readonly RunEvent[], run: Circumstances): string[] {
  const lines: string[] = [];
  const addIfAny = (items: readonly (string | number)[], line: (items: string) => string) =>
    items.length > 0 && lines.push(line(list(items)));

  addIfAny(sharedPorts(events), (ports) => `Several workers used the server on port ${ports}.`);
  if (eventsOf(events, "mockedFiles").length > 0) {
    lines.push(
      "Tests mocked the file system, so they cannot load a module that another worker's file has loaded.",
    );
  }
  addIfAny(
    eventsOf(events, "globals").flatMap(({ names }) => names),
    (names) => `Workers lack what the runner's process put on globalThis: ${names}.`,
  );
  const hasWaited = eventsOf(events, "forkWait")
    .some(({ service, durationMs }) => service !== undefined && durationMs >= LONG_WAIT_MS);
  if (run.idleShare < BUSY_IDLE_SHARE && !hasWaited) {
    lines.push("All cores were busy: if tests ran out of time, use fewer workers.");
  }

  if (run.serialCommand) lines.push(`To compare, run serially: ${run.serialCommand}`);
  lines.push(
    "If the tests pass serially, a file may depend on an earlier one, or share a folder with another. " +
      `See ${GUIDE}.`,
  );
  return lines;
}

function listFindings(events: readonly RunEvent[], run: Circumstances): string[] {
  const reasons = hasUnknownWorkers(events) ? [] : reasonsForSerial(events, run);
  const lines = reasons.map((reason) => `Tests ran serially: ${reason}.`);
  const hasSeenRunner = events.some(({ type }) =>
    ["runner", "serial", "unforked", "refusal"].includes(type)
  );
  if (!hasSeenRunner && run.workers > 1) lines.push(NO_RUNNER);
  lines.push(...listObjections(events, run.isolate));

  const crashes = eventsOf(events, "crash");
  const isParallel = mostWorkers(events) > 1;
  const hasAsked = eventsOf(events, "fork").length > 0 || hasForkFailed(events);
  if (isParallel && crashes.length === 0 && !hasAsked) {
    lines.push("No worker used a service that we could fork.");
  }
  if (run.hasFailed) lines.push(...listWaits(events, run));
  lines.push(...listReuseLines(events, run.isGlobalSetup));
  // Even one worker stops at another place than a runner that had all files in one process.
  if (run.hasFailed && mostWorkers(events) > 0 && eventsOf(events, "bail").length > 0) {
    lines.push(
      "The runner stops after a failure, so other tests may have run than in a serial run.",
    );
  }
  if (isParallel && run.hasFailed) lines.push(...listDifferences(events, run));
  if (!run.hasFailed && hasObjection(events, run.isolate)) {
    const remedy = run.serialCommand ? ` Run serially: ${run.serialCommand}` : "";
    lines.push(`The run fails, since a serial run may have another result.${remedy}`);
  }
  return lines;
}

export function summarize(events: readonly RunEvent[], run: Circumstances): string[] {
  // A runner that we know may run the tests in its own process. We cannot count the workers of another.
  const isCounted = events.some(({ type }) => type === "runner" || type === "serial") &&
    !hasUnknownWorkers(events);
  const workers = isCounted ? `${count(Math.max(mostWorkers(events), 1), "worker")}, ` : "";
  const forks = count(eventsOf(events, "fork").length, "fork");

  // An interrupted run has no result to explain, and a known cause needs no guesses beside it.
  const isExplained = run.wasInterrupted ||
    (run.hasFailed && (run.hasKnownCause || hasForkFailed(events)));
  const hint = isExplained ? undefined : findHint(events, run);
  const lines = [
    ...eventsOf(events, "refusal").map(({ reason }) => `${reason}.`),
    ...listUnfinished(events),
    ...isExplained ? [] : listFindings(events, run),
    `${workers}${forks}, ${seconds(run.elapsedMs)}`,
    // Where a wait has failed nothing, it only explains the time.
    ...isExplained || run.hasFailed ? [] : listWaits(events, run),
    ...hint === undefined ? [] : [hint],
  ];
  return [...new Set(lines)].map((line) => `groundwork: ${line}`);
}
