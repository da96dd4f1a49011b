/** The last lines of a parallel run. */
import { count, eventsOf, list, mostWorkers, seconds } from "./_events.ts";
import { findHint, type Measurements } from "./_hint.ts";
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

/** A custom pool or runner has workers of its own, which the lifted settings let run at once. */
function hasUnknownWorkers(events: readonly RunEvent[]): boolean {
  return eventsOf(events, "worker").length === 0 && eventsOf(events, "stranger").length > 1;
}

/** Tells whether `--isolate file` had no runner to work on. A runner that we know refuses by itself. */
export function lacksIsolation(
  events: readonly RunEvent[],
  isolate: RunSettings["isolate"],
): boolean {
  const hasNoRunner = eventsOf(events, "runner").length + eventsOf(events, "refusal").length === 0;
  return isolate === "file" && (hasNoRunner || hasUnknownWorkers(events));
}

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

/** Returns the changes to originals after which a runner still had tests running. The others are clean-ups. */
function changesDuringTests(events: readonly RunEvent[]): Extract<RunEvent, { type: "change" }>[] {
  return eventsOf(events, "change").filter((change) => {
    const later = events.slice(events.indexOf(change));
    return eventsOf(later, "testsEnd").some(({ runner }) => runner === change.runner);
  });
}

/** Names the clients that have missed the tests' data in an original, or whose changes the tests have missed. */
function nameOutsiders(events: readonly RunEvent[]): string[] {
  const keyOf = ({ client, service }: { client: string; service: string }) =>
    `${client} ${service}`;
  const lines = new Map<string, string>();

  for (const [key, uses] of Map.groupBy(eventsOf(events, "original"), keyOf)) {
    // A client's last use says most. One that ends by cleaning has listed only what it cleans.
    const { client, service, use } = uses.at(-1)!;
    if (use === "clean") continue;
    const verb = use === "wait" ? "waited for messages from" : "used";
    lines.set(
      key,
      `${client} ${verb} the original ${service}, which has nothing that the tests wrote to their forks.`,
    );
  }

  for (const [key, changes] of Map.groupBy(changesDuringTests(events), keyOf)) {
    if (lines.has(key)) continue;
    const { client, service } = changes[0]!;
    const verb = changes.some(({ isCertain }) => isCertain) ? "changed" : "may have changed";
    lines.set(
      key,
      `${client} ${verb} the original ${service} while tests ran on earlier forks of it.`,
    );
  }
  return [...lines.values()].map((line) => `${line} A serial run may have another result.`);
}

/** Returns what may have made a run pass that fails serially, or the other way round. */
function listWarnings(events: readonly RunEvent[], run: Circumstances): string[] {
  const lines = nameOutsiders(events);

  const hasWritten = eventsOf(events, "write").length > 0;
  const isSplit = mostWorkers(events) > 1 || run.isolate === "file";
  for (
    const { setting } of isSplit && (hasWritten || run.hasFailed) ? eventsOf(events, "order") : []
  ) {
    lines.push(
      `${setting} orders the files, but a file may not see what an earlier one wrote, ` +
        "since they can have different forks. If it must, run serially.",
    );
  }

  // Each has found the port free before the other's program had it.
  const probed = new Set(eventsOf(events, "listener").map(({ port }) => port));
  const contested = sharedPorts(events).filter((port) => probed.has(port));
  if (contested.length > 0) {
    lines.push(
      `Several workers chose port ${list(contested)}, and so used the same server. ` +
        "To find a free port, listen on port 0.",
    );
  }
  return lines;
}

/** Says how long workers have waited for their forks. */
function listWaits(events: readonly RunEvent[], { hasFailed }: Circumstances): string[] {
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

/** Returns what differed from a serial run, and so may explain a failure. */
function listDifferences(events: readonly RunEvent[], run: Circumstances): string[] {
  const lines: string[] = [];
  const portsOf = (type: "listener" | "busyPort") => eventsOf(events, type).map(({ port }) => port);
  const addIfAny = (items: readonly (string | number)[], line: (items: string) => string) =>
    items.length > 0 && lines.push(line(list(items)));

  addIfAny(sharedPorts(events), (ports) => `Several workers used the server on port ${ports}.`);
  addIfAny(portsOf("busyPort"), (ports) => `A test could not listen on port ${ports}.`);
  addIfAny(
    portsOf("listener"),
    (ports) =>
      `Tests listened on port ${ports}, which only their own clients in Node.js or Deno reach.`,
  );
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
  const lines = hasUnknownWorkers(events)
    ? [
      "The runner has workers of a kind that we do not know. They had no forks and shared the " +
      "services, so do not trust this result, and run without --parallel.",
    ]
    : reasonsForSerial(events, run).map((reason) => `Tests ran serially: ${reason}.`);
  const hasSeenRunner = events.some(({ type }) =>
    ["runner", "serial", "unforked", "refusal"].includes(type)
  );
  if (!hasSeenRunner && run.workers > 1) lines.push(NO_RUNNER);
  for (const { name } of run.hasFailed ? eventsOf(events, "unforked") : []) {
    lines.push(`${name} had no forks, so its workers and files shared the same data.`);
  }
  if (lacksIsolation(events, run.isolate)) {
    lines.push("Cannot give each test file its own forks under this command.");
  }

  const crashes = eventsOf(events, "crash");
  for (const { exitCode } of crashes) {
    lines.push(
      `A test ended its process with exit code ${exitCode}, so some tests have no result.`,
    );
  }

  const isParallel = mostWorkers(events) > 1;
  const hasAsked = eventsOf(events, "fork").length > 0 || hasForkFailed(events);
  if (isParallel && crashes.length === 0 && !hasAsked) {
    lines.push("No worker used a service that we could fork.");
  }
  if (run.hasFailed) lines.push(...listWaits(events, run));
  lines.push(...listWarnings(events, run), ...listReuseLines(events, run.isGlobalSetup));
  // Even one worker stops at another place than a runner that had all files in one process.
  if (run.hasFailed && mostWorkers(events) > 0 && eventsOf(events, "bail").length > 0) {
    lines.push(
      "The runner stops after a failure, so other tests may have run than in a serial run.",
    );
  }
  if (isParallel && run.hasFailed) lines.push(...listDifferences(events, run));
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
