/**
 * Autoscaling: up at once, down after a minute, and blind to replicas that have only just started.
 * A step up doubles the replicas that serve, or adds four if that is more. A step down removes half
 * of the surplus.
 */
import { type Action, type App, put, type Replica, type State } from "./state.ts";
import type { Timers } from "./timers.ts";

const DEFAULT_REQUESTS = 10;
/** A program that has just started burns CPU that says nothing about its load. */
const WARM_UP_MS = 10_000;
const SCALE_DOWN_MS = 60_000;
/** A load this far above the goal is tolerated. */
const TOLERANCE = 1.1;

/** Returns how many replicas the load would keep at the goal, with its description; nothing without a measurement. */
function demandOf(
  state: State,
  app: App,
  serving: readonly Replica[],
  timers: Timers,
): [number, string] | undefined {
  const { cpuPercent, requests = cpuPercent ? undefined : DEFAULT_REQUESTS } = app.autoscaling!;
  const demands: [number, string][] = [];
  if (requests) {
    let inFlight = 0;
    for (const { name, isLost } of state.nodes.values()) {
      const counts = state.beats.get(name)?.inFlight ?? {};
      if (!isLost && Object.hasOwn(counts, app.name)) inFlight += counts[app.name]!;
    }
    demands.push([
      inFlight / requests,
      `${Math.round(inFlight)} requests are in flight, for a goal of ${requests} each`,
    ]);
  }
  if (cpuPercent) {
    const percents = serving.flatMap(({ id, node, cpus }) => {
      const used = state.beats.get(node)?.cpus[id];
      return timers.hasLasted(`warm ${id}`, WARM_UP_MS) && used !== undefined
        ? [100 * used / (cpus || 1)]
        : [];
    });
    if (percents.length === 0) return demands.find(([demand]) => demand > app.wanted);
    const total = percents.reduce((sum, percent) => sum + percent),
      average = total / percents.length;
    demands.push([
      total / cpuPercent,
      `CPU is at ${Math.round(average)} %, for a goal of ${cpuPercent} %`,
    ]);
  }
  return demands.sort(([a], [b]) => b - a)[0];
}

/** Returns the change of an autoscaled application's replica count, if one is due. */
export function autoscale(
  state: State,
  app: App,
  replicas: readonly Replica[],
  timers: Timers,
): Action | undefined {
  const serving = replicas.filter((replica) => state.isServing(replica));
  const [demand, reason] = serving.length > 0 && demandOf(state, app, serving, timers) || [];
  if (demand === undefined) return;
  const { min, max } = app.autoscaling!;
  const needed = Math.min(max, Math.max(min, Math.ceil(demand)));
  let { wanted } = app;
  if (demand > wanted * TOLERANCE) {
    // Requests pile up while replicas start, so each step is bounded by those that serve.
    wanted = Math.max(wanted, Math.min(needed, Math.max(2 * serving.length, serving.length + 4)));
  } else if (needed < wanted && timers.hasLasted(`idle ${app.name} ${wanted}`, SCALE_DOWN_MS)) {
    wanted = Math.floor((wanted + needed) / 2);
  }
  if (wanted === app.wanted) return;
  const message = `Scaled from ${app.wanted} to ${wanted} replicas: ${reason}`;
  return {
    changes: [put("apps", app.name, { ...app, wanted })],
    event: { app: app.name, subject: app.name, kind: "scaled", message },
  };
}
