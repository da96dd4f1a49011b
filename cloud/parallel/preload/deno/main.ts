/**
 * The preload under Deno, which loads it into each process, and into each test file's isolate. It needs no
 * permission, and it opens nothing during a test, where a sanitizer would report that.
 */
import { announceRun, currentRun } from "../current_run.ts";
import type { Detour } from "../detour.ts";
import { addDetours, redirectSockets } from "../detours.ts";
import { currentDetours } from "../current_detours.ts";
import { readVariable } from "../permissions.ts";
import { WORKER_VARIABLE } from "../variables.ts";
import { followChildren } from "./children.ts";
import { Clients, type ClientScripts } from "./clients.ts";
import { type Changes, Environment } from "./environment.ts";
import { isTestFile, Line, type RelayAddress } from "./line.ts";
import { takeTurnsAtPorts } from "./listeners.ts";
import { Router } from "./router.ts";
import { redirectConnections } from "./connections.ts";
import { redirectRequests } from "./requests.ts";
import { followWorkers } from "./workers.ts";
import { followSharedState } from "./shared_state.ts";

/** The tasks of the preload under Deno. */
export interface DenoSettings {
  /** The words of `NODE_OPTIONS` that load the preload. */
  readonly nodeOption: string;
  /** The file with the detours. */
  readonly detours?: string | undefined;
  /** A copy of that file's list, for a program that may not read it. */
  readonly detoursCopy?: readonly Detour[] | undefined;
  /** In a run that gives forks to test files, the place to ask for them. */
  readonly relay?: RelayAddress | undefined;
  /** The clients that replace installed ones. */
  readonly clients?: ClientScripts | undefined;
  /** Whether test files may run at the same time, so that each needs its own variables, and takes turns. */
  readonly isParallel?: boolean;
  /** In a `Worker`, the worker of the run to which its parent belongs. */
  readonly worker?: string | undefined;
  /** In a `Worker` of a test file, the changes that its parent has made to the variables. */
  readonly variables?: Changes | undefined;
}

/** Returns the line to the run, if this isolate is a test file or belongs to one. */
function joinRun({ relay, worker, isParallel = false }: DenoSettings): Line | undefined {
  // Of two runs, one inside the other, the inner one comes first in `NODE_OPTIONS`.
  if (relay === undefined || currentRun() !== undefined) return undefined;

  const inherited = worker ?? readVariable(WORKER_VARIABLE);
  const line = Line.open(relay, inherited);
  if (line === undefined) return undefined;

  if (isParallel) takeTurnsAtPorts(line);
  announceRun({ findFork: (port) => line.waitFor({ type: "route", port }).answer });
  return line;
}

/** @param source The text of a function that installs this preload, given settings. */
export function install(settings: DenoSettings, source: string): void {
  const { nodeOption, detours, detoursCopy = [] } = settings;
  // `deno compile` embeds the preload, and its program outlives the run.
  if (Deno.build.standalone && !readVariable("NODE_OPTIONS")?.includes(nodeOption)) return;

  const isFirst = currentDetours() === undefined;
  const table = addDetours(detours, detoursCopy);
  const line = joinRun(settings);
  const worker = line?.worker;
  if (isFirst) {
    const router = new Router(table);
    redirectSockets(router);
    redirectConnections(router);
    redirectRequests(router);
  }

  const isBesideOthers = settings.isParallel && (isTestFile() || settings.variables !== undefined);
  // A `deno test` that a test has started is another process.
  const isInRunner = isBesideOthers && readVariable(WORKER_VARIABLE) === undefined;
  const state = isInRunner && line ? followSharedState(line) : undefined;
  const environment = isBesideOthers ? new Environment(state, settings.variables) : undefined;

  const takenPorts = detoursCopy.filter(({ isFree }) => !isFree).map(({ from }) => from);
  const clients = takenPorts.length > 0 && settings.clients
    ? new Clients(settings.clients, takenPorts)
    : undefined;
  const isNeeded = worker !== undefined || isBesideOthers || takenPorts.length > 0;
  if (isNeeded) followChildren(nodeOption, worker, clients, environment);
  if (isNeeded || detours !== undefined) {
    followWorkers(() => {
      environment?.share();
      const inherited = { ...settings, worker, variables: environment?.changes };
      return `(${source})(${JSON.stringify(inherited)});`;
    });
  }
}
