/** The end of an update: it succeeds a while after the last older replica has left, and is rolled back at the first failure. */
import { newReplica, type Pass } from "./pass.ts";
import type { ReplicaSet } from "./replica_set.ts";
import { type App, drop, isLeaving, nameOf, put, type Release, type Replica } from "./state.ts";

/** The default of Swarm's `update_config.monitor`. */
const MONITOR_MS = 5_000;
/** The time in which a crash at the very end of that reaches the controller. */
const REPORT_MS = 500;

function rollBack(pass: Pass, app: App, release: Release, replica: Replica, what: string): void {
  const { name, lastRelease } = app, { previous } = app.rollout!;
  const reason = `${nameOf(replica)} ${what}`;
  const outcome = previous.release ? `Rolled back to release ${previous.release}` : "Stopped";
  pass.actions.push({
    changes: [
      put("apps", name, { name, lastRelease, ...previous }),
      put("releases", `${name}/${release.number}`, {
        ...release,
        failure: { reason, replica: replica.id },
      }),
    ],
    event: {
      app: name,
      subject: name,
      kind: "rolled_back",
      message: `${outcome}: in release ${release.number}, ${reason}`,
    },
  });
}

/** Runs the command that precedes an update, once. */
export function runBefore(pass: Pass, app: App, release: Release, jobs: readonly Replica[]): void {
  const { state, timers } = pass, { previous, before } = app.rollout!;
  const job =
    jobs.find((job) =>
      job.job!.kind === "before" && job.release === release.number && !isLeaving(job)
    ) ??
      newReplica(release, 0, pass.unique(), { kind: "before", command: before! });
  const status = state.status.get(job.id);
  if (status?.state === "exited") {
    if (status.exitCode !== 0) {
      return rollBack(pass, app, release, job, `failed: ${status.reason ?? "it has ended"}`);
    }
    const changes = [
      put("apps", app.name, { ...app, rollout: { previous } }),
      drop("replicas", job.id),
    ];
    pass.actions.push({
      changes,
      event: {
        app: app.name,
        subject: nameOf(job),
        kind: "succeeded",
        message: "Exited with code 0",
      },
    });
  } else if (job.node && !state.isReachable(job)) {
    rollBack(pass, app, release, job, `was running on ${job.node}, which is lost`);
  } else if (timers.hasLasted(`before ${job.id} ${job.node}`, release.timeoutMs)) {
    rollBack(
      pass,
      app,
      release,
      job,
      `has not ended within ${release.timeoutMs / 1_000} s${
        job.waitsFor ? `: ${job.waitsFor}` : ""
      }`,
    );
  } else if (!job.node) pass.place(job, release, [], "it precedes the update");
}

/** Ends an update that has succeeded or failed. It is `watched` while only the time for a late crash is left. */
export function endRollout(
  pass: Pass,
  app: App,
  release: Release,
  set: ReplicaSet,
  replicas: readonly Replica[],
): "ended" | "watched" | "running" {
  const { state, timers } = pass;
  for (const replica of replicas) {
    const status = state.status.get(replica.id);
    if (replica.release !== release.number || isLeaving(replica) || !status) continue;
    if (status.failures > 0 || state.isFinished(replica) && status.exitCode !== 0) {
      rollBack(pass, app, release, replica, `failed: ${status.reason ?? "it has crashed"}`);
      return "ended";
    }
  }
  const isProven = app.rollout!.previous.release === 0 ||
    set.slots.some((slot) => set.isCurrent(slot));
  // Slots change one at a time, so a replica that cannot leave a drained node holds up those that wait their turn.
  const hasQueue = set.slots.some((slot) => !slot.keeper && !set.isCurrent(slot));
  let isDone = true;
  for (const slot of set.slots) {
    const { keeper } = slot;
    if (hasQueue ? set.isSettled(slot) : set.isCurrent(slot)) continue;
    // A replica that merely has no room does not hold up a release that has shown that it works.
    if (keeper && !keeper.node && isProven && !slot.isClearing && !set.isCovered(slot)) continue;
    isDone = false;
    if (!keeper || !keeper.node && slot.isClearing) continue;
    const isSettling = state.status.get(keeper.id)?.state === "ready" && state.isReachable(keeper);
    if (timers.hasLasted(`unready ${keeper.id} ${keeper.node}`, release.timeoutMs) && !isSettling) {
      const reason = keeper.waitsFor ?? state.status.get(keeper.id)?.reason;
      rollBack(
        pass,
        app,
        release,
        keeper,
        `was not ready within ${release.timeoutMs / 1_000} s${reason ? `: ${reason}` : ""}`,
      );
      return "ended";
    }
  }
  if (
    !isDone ||
    replicas.some((replica) => replica.release !== release.number && state.isServing(replica))
  ) return "running";
  const { monitorMs = MONITOR_MS } = release;
  const isWatched = monitorMs > 0 && replicas.some((replica) => state.isServing(replica));
  if (
    isWatched && !timers.hasLasted(`updated ${app.name} ${release.number}`, monitorMs + REPORT_MS)
  ) {
    return "watched";
  }
  pass.actions.push({
    changes: [put("apps", app.name, { ...app, rollout: undefined })],
    event: {
      app: app.name,
      subject: app.name,
      kind: "deployed",
      message: `Release ${release.number} is current`,
    },
  });
  return "ended";
}
