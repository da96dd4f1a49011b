/**
 * Brings an application's replicas to a release and a count. Updates, rollbacks, drains and lost nodes are one case:
 * each slot has a keeper, and its other replicas go when the keeper serves.
 */
import { newReplica, type Pass } from "./pass.ts";
import { isLeaving, type Release, type Replica } from "./state.ts";

/** Returns how long a worker, and the first replica of an update, must stay ready before it is relied on. */
export function settleMsOf({ settleMs = 1_000 }: Release): number {
  return settleMs;
}

export interface Slot {
  readonly number: number;
  /** The newest replica with the right release that may stay where it is. */
  keeper?: Replica;
  /** The rest, without those that are leaving. */
  readonly others: Replica[];
  /** Whether a replica is still leaving a node that responds. */
  isClearing: boolean;
  serial: number;
}

export class ReplicaSet {
  readonly slots: Slot[];
  readonly #pass: Pass;
  readonly #release: Release;
  readonly #first: number;
  readonly #surplus: Replica[] = [];
  readonly #serving: Replica[];

  /** Takes the application's replicas, without its jobs, and the numbers of the slots that should be filled. */
  constructor(
    pass: Pass,
    release: Release,
    replicas: readonly Replica[],
    first: number,
    last: number,
  ) {
    const { state } = pass;
    this.#pass = pass;
    this.#release = release;
    this.#first = first;
    this.#serving = replicas.filter((replica) => state.isServing(replica));
    this.slots = Array.from(
      { length: Math.max(0, last - first + 1) },
      (_, index) => ({ number: first + index, others: [], isClearing: false, serial: 0 }),
    );
    // A replica with a node is preferred to one that waits, so a returning node keeps what nobody has taken over.
    for (const replica of replicas.toSorted((a, b) => +!a.node - +!b.node || b.serial - a.serial)) {
      const slot = this.slots[replica.slot - first];
      if (isLeaving(replica)) {
        if (slot && state.isReachable(replica)) slot.isClearing = true;
      } else if (!slot) this.#surplus.push(replica);
      else if (!slot.keeper && this.#mayStay(replica)) slot.keeper = replica;
      else slot.others.push(replica);
      if (slot) slot.serial = Math.max(slot.serial, replica.serial);
    }
  }

  #mayStay(replica: Replica): boolean {
    const { state } = this.#pass, node = state.nodes.get(replica.node);
    if (replica.release !== this.#release.number) return false;
    const status = state.status.get(replica.id)?.state;
    if (status === "exited") return state.isFinished(replica);
    // One that gets ready during a drain serves first, since its successor may have to wait.
    const isDue = node?.isDraining && (replica.phase !== "starting" || status !== "ready");
    const isStuck = state.beats.get(replica.node)?.isFull && status !== "ready" &&
      state.status.get(replica.id)?.failures;
    return !node || replica.volumes.length > 0 || !node.isLost && !isDue && !isStuck;
  }

  /** Whether a slot's keeper serves, or has done its work. */
  isSettled({ keeper }: Slot): boolean {
    return keeper !== undefined &&
      (this.#pass.state.isServing(keeper) || this.#pass.state.isFinished(keeper));
  }

  /** Whether a replica of a slot that is not its keeper still gets requests. */
  isCovered({ others }: Slot): boolean {
    return others.some((other) => this.#pass.state.isServing(other));
  }

  /**
   * Whether a replica of the right release serves in a slot, even one that must leave a drained node. Of those that
   * must leave, only the ones newer than `afterSerial` count.
   */
  isCurrent(slot: Slot, afterSerial = -1): boolean {
    return this.isSettled(slot) ||
      slot.others.some((other) =>
        other.release === this.#release.number && other.serial > afterSerial &&
        this.#pass.state.isServing(other)
      );
  }

  /** Whether a slot is between two replicas. No other healthy slot is touched meanwhile. */
  #isChanging(slot: Slot): boolean {
    const { keeper } = slot;
    if (!keeper) return slot.isClearing;
    if (!keeper.node) return slot.isClearing || this.isCovered(slot);
    return keeper.phase === "starting" && this.#pass.state.isReachable(keeper) &&
      !this.isSettled(slot);
  }

  reconcile(): void {
    let isBusy = this.slots.some((slot) =>
      this.#isChanging(slot) || !slot.keeper && !this.isCovered(slot)
    );
    for (const slot of this.slots) {
      let { keeper } = slot;
      if (!keeper && !(isBusy && this.isCovered(slot))) {
        isBusy = true;
        keeper = {
          ...newReplica(this.#release, slot.number, this.#pass.unique()),
          serial: slot.serial + 1,
        };
      }
      const needsRoom = keeper !== undefined && this.#advance(slot, keeper);
      for (const other of slot.others) {
        const why = needsRoom ? "its successor needs its place" : this.#whyItGoes(slot, other);
        if (why) this.#pass.retire(other, why);
      }
    }
    // The last replicas that serve stay while the ones that remain are still starting.
    const isStarting = !this.#serving.some((replica) => !this.#surplus.includes(replica)) &&
      this.slots.some(({ keeper }) =>
        keeper && this.#pass.state.status.get(keeper.id)?.state === "starting"
      );
    for (const replica of this.#surplus) {
      if (!isStarting || !this.#serving.includes(replica)) {
        const isLent = replica.slot < this.#first;
        this.#pass.retire(
          replica,
          isLent ? "the command before the update needs its volumes" : "fewer replicas are wanted",
        );
      }
    }
  }

  /** Places or promotes a keeper. Tells whether the slot's other replicas must stop before it can start. */
  #advance(slot: Slot, keeper: Replica): boolean {
    const pass = this.#pass, release = this.#release, { others } = slot;
    if (!keeper.node) {
      if (pass.place(keeper, release, others, this.#whyItComes(slot))) return false;
      const sharesVolume = others.some(({ volumes }) =>
        volumes.some((name) => keeper.volumes.includes(name))
      );
      const canSpare = !this.slots.some(({ isClearing }) => isClearing) &&
        (this.#serving.length > 1 || !this.isCovered(slot));
      return (sharesVolume || canSpare) &&
        pass.scheduler.choose(keeper, release, others, true).node !== undefined;
    }
    const status = pass.state.status.get(keeper.id);
    if (
      keeper.phase !== "starting" || status?.state !== "ready" || !pass.state.isReachable(keeper)
    ) return false;
    const isFirst = this.#serving.length > 0 &&
      this.#serving.every((other) => other.release !== release.number);
    const mustSettle = isFirst || release.settings.worker;
    const condition = `ready ${keeper.id} ${status.failures}`;
    if (!mustSettle || pass.timers.hasLasted(condition, settleMsOf(release))) pass.promote(keeper);
    return false;
  }

  #whyItComes({ others: [other], isClearing }: Slot): string {
    if (!other) return isClearing ? "its predecessor is stopping" : "a replica was missing";
    if (other.release !== this.#release.number) return `it replaces release ${other.release}`;
    const node = this.#pass.state.nodes.get(other.node);
    return node?.isLost || node?.isDraining
      ? `${other.node} is ${node.isLost ? "lost" : "drained"}`
      : "its predecessor can't run any more";
  }

  #whyItGoes(slot: Slot, other: Replica): string | undefined {
    const hasFailed = this.#pass.state.release(other.app, other.release)?.failure !== undefined;
    if (this.isCurrent(slot, other.release === this.#release.number ? other.serial : -1)) {
      return hasFailed ? "its release has failed" : "its replacement is ready";
    }
    if (this.#pass.state.status.get(other.id)?.state === "exited") return "it has exited";
    if (!other.node || other.phase === "starting" && other.release !== this.#release.number) {
      return "it is not needed any more";
    }
  }
}
