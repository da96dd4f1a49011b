/**
 * The preload of a test run. Node.js loads it into every process and thread of the command, as
 * one script that `../_preload_script.ts` joins from this folder. So these files import only each
 * other and built-ins, by plain `import` statements, and use nothing that Node.js 18 lacks.
 */
import { isMainThread, threadId } from "node:worker_threads";
import { followChildren, type Heritage } from "./children.ts";
import { keepResultsCache, runLast } from "./check_order.ts";
import { Connections } from "./connections.ts";
import { announceRun, type CurrentRun, currentRun } from "./current_run.ts";
import type { Detour } from "./detour.ts";
import { followDetours } from "./detours.ts";
import { prepareForksEarly } from "./early_forks.ts";
import { honourEnvFiles, restoreTaskVariables } from "./env_files.ts";
import { findPackage, findRunner, type FoundRunner, type Package } from "./find_runner.ts";
import { JEST } from "./jest/jest.ts";
import { beforeMessage, prepareJestWorker } from "./jest/worker.ts";
import { reportLastingEffects } from "./lasting_effects.ts";
import { freePortsOfThreads, Listeners } from "./listeners.ts";
import { MOCHA } from "./mocha/mocha.ts";
import { runAsCopy } from "./mocha/copy.ts";
import { createRewrapper, restoreVariables, type WrapperSettings } from "./node_wrapper.ts";
import { usePipes } from "./pipes.ts";
import { endWithWaiter } from "./restart.ts";
import { recordResults, standInForWorkers } from "./reuse.ts";
import { RunFolder, type RunSettings, type WorkerState } from "./run_folder.ts";
import { recordStartUp, staySerial } from "./runner.ts";
import { Slots } from "./slots.ts";
import { TestFiles } from "./test_files.ts";
import { announceUnforked, findUnforked } from "./unforked.ts";
import { KEPT_VARIABLE, RUNNER_VARIABLE, WORKER_VARIABLE } from "./variables.ts";
import { VITEST } from "./vitest.ts";
import { followFiles } from "./vitest_worker.ts";

// Importing `node:process` would open the standard streams.
const { process } = globalThis;

const OLDEST_REUSABLE_VITEST = 2;

function canReuse({ runner, major }: FoundRunner): boolean {
  return runner === VITEST && major >= OLDEST_REUSABLE_VITEST;
}

/** Lifts the settings of the runner in this process, and returns the places of its workers. */
function lead(found: FoundRunner, settings: RunSettings, files: RunFolder): Slots | undefined {
  const { runner, major, root } = found;
  const name = `${runner.name} ${major}`;
  const [oldest, newest] = runner.majors;
  const lifting = { ...settings, files, major, root };

  if (major < oldest || major > newest) {
    const known = newest === Infinity ? `${oldest} and later` : `${oldest} to ${newest}`;
    const unknown = `${name} (only versions ${known} are supported)`;
    if (settings.isolate === "file") staySerial(lifting, unknown);
    announceUnforked(files, unknown);
    return undefined;
  }

  const obstacle = runner.lift(lifting);
  if (obstacle) {
    staySerial(lifting, `${name}: ${obstacle}`);
    return undefined;
  }

  const advice = runner.adviceFor?.(major);
  files.record({ type: "runner", name, advice, canReuse: canReuse(found) });
  process.env[RUNNER_VARIABLE] = String(process.pid);
  return new Slots(runner, lifting);
}

/** Makes the runner of this process reuse its workers, if it can. */
function reuseWorkers(
  found: FoundRunner,
  slots: Slots,
  files: RunFolder,
  testFiles: TestFiles,
  hasPipes: boolean,
): void {
  if (slots.reuseObstacle !== undefined) return;

  if (hasPipes) slots.reuseObstacle = "connections go over pipes";
  else if (!canReuse(found)) slots.reuseObstacle = "only those of Vitest 2 to 5 can be";
  else {
    slots.reuseObstacle = "they are threads, and only the processes of --pool=forks can be";
    standInForWorkers(slots, files, testFiles);
  }
}

/** We cannot see Jest's first test, but it has begun once a service is used or a second file comes. */
function measureJestStartUp(files: RunFolder, connections: Connections): void {
  let isRecorded = false;
  const record = (): void => {
    if (!isRecorded) recordStartUp(files);
    isRecorded = true;
  };

  let fileCount = 0;
  beforeMessage("call", () => ++fileCount > 1 && record());
  connections.beforeUse = record;
}

/** A worker of Jest runs many files, each with modules of its own. */
function renewForksForJest(worker: string, files: RunFolder, connections: Connections): void {
  let fileCount = 0;
  beforeMessage("call", () => {
    const state = files.read<WorkerState>("workers", worker);
    if (state === undefined) return;
    files.write("workers", worker, {
      ...state,
      generation: `${process.pid}.${threadId}.${++fileCount}`,
    });
    connections.leaveForks();
  });
}

/** The tasks of the preload. */
export interface PreloadSettings extends WrapperSettings {
  readonly parallel?: RunSettings;
  /** The folder of the pipes that stand in for sockets, where those are refused. */
  readonly pipes?: string | undefined;
  /** The file with the detours, if the services do not have all of their known ports. */
  readonly detours?: string | undefined;
  /** A copy of that file's list, for a process that may not read it. */
  readonly detoursCopy?: readonly Detour[] | undefined;
}

/** Without the preload, a process beside a taken port would reach the other program. */
function heritageOf(preload: PreloadSettings): Omit<Heritage, "worker" | "slots"> {
  const rewrap = preload.detours === undefined ? undefined : createRewrapper(preload);
  return { ...preload, rewrap };
}

function joinRun(settings: RunSettings, preload: PreloadSettings, own: Package | undefined): void {
  // Of two runs, one inside the other, the inner one comes first in `NODE_OPTIONS`.
  if (currentRun() !== undefined) return;

  const { pipes } = preload;
  const files = new RunFolder(settings.folder);
  const worker = process.env[WORKER_VARIABLE];
  const found = isMainThread ? findRunner(own) : undefined;

  const connections = new Connections(files, worker);
  connections.install();
  const slots = found && worker === undefined ? lead(found, settings, files) : undefined;
  const testFiles = new TestFiles(settings.root);
  const run: CurrentRun = {
    settings,
    findFork: (port) => worker ? connections.answerFor(port) : undefined,
    hasListener: (port) => files.read("listeners", `${worker}.${port}`) !== undefined,
    reuseWorkers(fresh = []) {
      if (slots === undefined || settings.check === "plain") return;
      testFiles.addFresh(fresh);
      for (const pattern of fresh) files.record({ type: "freshPattern", pattern });
      reuseWorkers(found!, slots, files, testFiles, pipes !== undefined);
    },
  };
  announceRun(run);
  freePortsOfThreads(files);

  if (worker === undefined) {
    const unforked = own && findUnforked([String(own.name), ...process.argv.slice(2)]);
    if (unforked) announceUnforked(files, unforked);
    if (found) connections.clientName = `${found.runner.name}'s own process`;
    followChildren({ ...heritageOf(preload), worker, slots });
    if (settings.reuseWorkers) run.reuseWorkers!(settings.fresh);
    if (settings.check && slots && canReuse(found!)) {
      recordResults(files, testFiles);
      keepResultsCache();
      if (settings.lastFiles?.length) runLast(settings.lastFiles, testFiles);
    }
    return;
  }

  const listeners = new Listeners(files, worker);
  listeners.install();
  followChildren({ ...heritageOf(preload), worker, slots: undefined });
  prepareForksEarly(files, worker);
  if (found?.runner === MOCHA) runAsCopy(found.root, worker, settings, files, listeners);
  if (isMainThread && VITEST.isWorker(process.argv[1] ?? "")) {
    const isKept = KEPT_VARIABLE in process.env;
    followFiles(files, connections);
    if (isKept) reportLastingEffects(settings.root, connections);
  }
  if (JEST.isWorker(process.argv[1] ?? "")) {
    prepareJestWorker(files, worker);
    beforeMessage("call", () => listeners.forgetClosed());
    if (isMainThread) measureJestStartUp(files, connections);
    if (settings.isolate === "file") renewForksForJest(worker, files, connections);
  }
}

export function install(settings: PreloadSettings): void {
  const { nodeOption, parallel, pipes, detours } = settings;
  if (process.versions["bun"]) return;
  const own = isMainThread ? findPackage() : undefined;
  if (isMainThread) {
    restoreVariables(settings);
    if (detours !== undefined) restoreTaskVariables(detours);
    endWithWaiter();
    honourEnvFiles(nodeOption, own?.name);
  }

  if (pipes !== undefined) usePipes(pipes);
  if (detours !== undefined) followDetours(detours, settings.detoursCopy);
  if (parallel !== undefined) joinRun(parallel, settings, own);
  else followChildren({ ...heritageOf(settings), worker: undefined, slots: undefined });
}
