/** The controller: a function from the state to the next actions. It is called again after each change. */
import { PLATFORM_LIMITS } from "../limits.ts";
import type { VolumeMount } from "../spec.ts";
import { autoscale } from "./autoscaler.ts";
import { nodeTimeoutMs } from "./liveness.ts";
import { Pass } from "./pass.ts";
import { markVolumes } from "./projects.ts";
import { ReplicaSet } from "./replica_set.ts";
import { endRollout, runBefore } from "./rollout.ts";
import {
  type Action,
  type App,
  batch,
  drop,
  isLeaving,
  type NodeRecord,
  put,
  type Replica,
  type State,
} from "./state.ts";
import type { Timers } from "./timers.ts";

/** How long requests and connections may hold up a replica's stop. */
export const DRAIN_TIMEOUT_MS = 30_000;
/** How long a job's exit code waits to be read. */
const JOB_RESULT_MS = 60_000;
const PRUNED_EVENTS = 50;

export interface PlanOptions {
  /** Kept from one call to the next, and begun by the caller. */
  timers: Timers;
  /** Returns a text that no replica's ID has had. */
  unique(): string;
  /** Whether a node's heartbeats have stopped for the node timeout. */
  isSilent(node: string): boolean;
}

export function markLost(node: NodeRecord, why: string): Action {
  return {
    changes: [put("nodes", node.name, { ...node, isLost: true })],
    event: { app: "", subject: node.name, kind: "lost", message: `Lost: ${why}` },
  };
}

/** Stops the replicas that every proxy has let go of, and forgets those that have exited. */
function clear(pass: Pass): void {
  const { state, timers } = pass;
  const idle = [...state.nodes.values()].filter(({ isLost }) => !isLost)
    .map(({ name }) => new Set(state.reports.get(name)?.idle));
  for (const replica of state.replicas.values()) {
    const { id, phase } = replica;
    if (phase === "stopping" && state.status.get(id)?.state === "exited") pass.forget(replica);
    if (phase !== "draining") continue;
    if (idle.every((ids) => ids.has(id)) || timers.hasLasted(`draining ${id}`, DRAIN_TIMEOUT_MS)) {
      pass.actions.push({ changes: [put("replicas", id, { ...replica, phase: "stopping" })] });
    }
  }
}

/** Forgets the replicas of nodes that were removed. Tells whether there were any. */
function clearRemovedNodes(pass: Pass): boolean {
  const { state } = pass;
  for (const replica of state.replicas.values()) {
    if (replica.node && !state.nodes.has(replica.node)) pass.forget(replica);
  }
  return pass.actions.length > 0;
}

function tendJob(pass: Pass, app: App, job: Replica): void {
  const { state } = pass;
  if (job.job!.kind === "before") {
    if (!app.rollout?.before || job.release !== app.release) {
      pass.retire(job, "its update has ended");
    }
  } else if (state.status.get(job.id)?.state === "exited") {
    if (pass.timers.hasLasted(`exited ${job.id}`, JOB_RESULT_MS)) pass.forget(job);
  } else if (job.node) {
    if (!state.isReachable(job)) pass.retire(job, "the node is lost");
  } else {
    // Nobody would expect a command to run long after it was refused.
    if (pass.timers.hasLasted(`waiting ${job.id}`, JOB_RESULT_MS)) pass.forget(job);
    else if (!job.waitsFor) {
      pass.place(job, state.release(job.app, job.release)!, [], "it was asked for");
    }
  }
}

function tendApp(pass: Pass, app: App, all: readonly Replica[]): void {
  const { state } = pass, release = state.release(app.name, app.release);
  const staying = all.filter((replica) => !isLeaving(replica));
  if (app.isRemoved || !release) {
    const why = app.isRemoved ? "the application was removed" : "its release has failed";
    for (const replica of staying) pass.retire(replica, why);
    if (
      !app.isRemoved ||
      all.some((replica) => replica.phase !== "stopping" || state.isReachable(replica))
    ) return;
    const releases = state.releasesOf(app.name).map(({ number }) =>
      drop("releases", `${app.name}/${number}`)
    );
    const event = { app: app.name, subject: app.name, kind: "removed", message: "Removed" };
    return void pass.actions.push({ changes: [drop("apps", app.name), ...releases], event });
  }
  const jobs = staying.filter(({ job }) => job), replicas = all.filter(({ job }) => !job);
  for (const job of jobs) tendJob(pass, app, job);
  if (app.rollout?.before) {
    runBefore(pass, app, release, jobs);
    const { previous } = app.rollout, old = state.release(app.name, previous.release);
    // The command gets the first replica's volumes, so that replica stops for it.
    const isShared = ({ name }: VolumeMount) =>
      release.settings.volumes.some((it) => it.name === name);
    const first = old?.settings.volumes.some(isShared) ? 2 : 1;
    if (old) new ReplicaSet(pass, old, replicas, first, previous.wanted).reconcile();
    return;
  }
  const set = new ReplicaSet(pass, release, replicas, 1, app.wanted);
  const update = app.rollout && endRollout(pass, app, release, set, replicas);
  // Also in the pass that ends an update, or the autoscaler's timers would begin again.
  const scaling = update !== "running" && app.autoscaling &&
    autoscale(state, app, replicas, pass.timers);
  if (update === "ended") return;
  if (scaling) pass.actions.push(scaling);
  else set.reconcile();
}

function prune({ state, actions }: Pass): void {
  for (const id of state.status.keys()) {
    if (!state.replicas.has(id)) actions.push({ changes: [drop("status", id)] });
  }
  if (state.events.size < PLATFORM_LIMITS.events + PRUNED_EVENTS) return;
  for (const name of [...state.events.keys()].sort().slice(0, -PLATFORM_LIMITS.events)) {
    actions.push({ changes: [drop("events", name)] });
  }
}

/** Returns the actions that bring the cluster closer to what its applications ask for. */
export function plan(state: State, { timers, unique, isSilent }: PlanOptions): Action[] {
  const silent = [...state.nodes.values()].filter(({ name, isLost }) => !isLost && isSilent(name));
  if (silent.length > 0) {
    return silent.map((node) => markLost(node, `silent for ${nodeTimeoutMs(state) / 1_000} s`));
  }
  const pass = new Pass(state, timers, unique);
  if (clearRemovedNodes(pass)) return pass.actions;
  clear(pass);
  const byApp = new Map([...state.apps.keys()].map((name): [string, Replica[]] => [name, []]));
  for (const replica of state.replicas.values()) byApp.get(replica.app)?.push(replica);
  // An update that has stopped a replica to make room comes first, so that it gets that room.
  for (const app of [...state.apps.values()].sort((a, b) => +!a.rollout - +!b.rollout)) {
    pass.actions.push(...markVolumes(state, app.name, byApp.get(app.name)!));
    tendApp(pass, app, byApp.get(app.name)!);
  }
  prune(pass);
  return pass.actions;
}

/**
 * Returns the next transaction's actions. All of them write one key, so of two that were planned on the same state, as
 * after a timeout or a change of leader, only one takes effect.
 */
export function nextTurn(state: State, options: PlanOptions): Action[] {
  const actions = batch(plan(state, options));
  return actions.length > 0 ? [...actions, { changes: [put("turn", "", true)] }] : [];
}
