import { Scheduler } from "./scheduler.ts";
import {
  type Action,
  type Change,
  drop,
  nameOf,
  put,
  type Release,
  type Replica,
  type State,
} from "./state.ts";
import type { Timers } from "./timers.ts";

/** Returns a replica, or for slot 0 a job, that has no node yet. A job has the volumes of the first replica. */
export function newReplica(
  release: Release,
  slot: number,
  suffix: string,
  job?: Replica["job"],
): Replica {
  const { app, number, settings: { memoryBytes, cpus, volumes } } = release;
  return {
    id: `${app}-${job?.kind ?? slot}.${suffix}`,
    app,
    slot,
    serial: 0,
    release: number,
    node: "",
    phase: "starting",
    memoryBytes,
    cpus,
    volumes: volumes.map(({ name }) => slot > 1 ? `${name}.${slot}` : name),
    ...job && { job },
  };
}

/** One pass of the controller: its view, and the steps that a replica can take. It writes each key at most once. */
export class Pass {
  readonly actions: Action[] = [];
  readonly state: State;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  /** Returns a text that no replica's ID has had. */
  readonly unique: () => string;

  constructor(state: State, timers: Timers, unique: () => string) {
    this.state = state;
    this.timers = timers;
    this.unique = unique;
    this.scheduler = new Scheduler(state);
  }

  #step(replica: Replica, kind: string, message: string, ...more: Change[]): void {
    this.actions.push({
      changes: [put("replicas", replica.id, replica), ...more],
      event: { app: replica.app, subject: nameOf(replica), kind, message },
    });
  }

  /** Gives a replica a node, or notes why it waits. Tells whether it has one. */
  place(replica: Replica, release: Release, others: readonly Replica[], why: string): boolean {
    const placement = this.scheduler.choose(replica, release, others), { node } = placement;
    if (node === undefined) {
      const { reason } = placement;
      if (reason !== replica.waitsFor) {
        this.#step({ ...replica, waitsFor: reason }, "waiting", `Waits: ${reason}`);
      }
      return false;
    }
    const placed = { ...replica, node, waitsFor: undefined };
    this.scheduler.reserve(placed);
    const homes = placed.volumes.map((name) =>
      put("volumes", name, { ...this.state.volumes.get(name), node })
    );
    this.#step(
      placed,
      "placed",
      `Placed on ${node} with release ${release.number}: ${why}`,
      ...homes,
    );
    return true;
  }

  promote(replica: Replica): void {
    this.#step(
      { ...replica, phase: "serving" },
      "ready",
      `Ready on ${replica.node} with release ${replica.release}`,
    );
  }

  /** Takes a replica out of the proxies, if it has been in them, and has it stopped. */
  retire(replica: Replica, why: string): void {
    if (!replica.node) return this.forget(replica);
    const phase = replica.phase === "serving" ? "draining" : "stopping";
    this.#step(
      { ...replica, phase },
      "stopping",
      `Stopping release ${replica.release} on ${replica.node}: ${why}`,
    );
  }

  forget({ id }: Replica): void {
    this.actions.push({ changes: [drop("replicas", id), drop("status", id)] });
  }
}
