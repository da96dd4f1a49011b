/** Restores snapshots from all along a finished log, since a run's faults may have restored few. */
import type { SnapshotPosition, StateMachine } from "../../state_machine.ts";
import type { Entry } from "../../types.ts";
import type { Step } from "./reference.ts";

const SNAPSHOTS = 12;
/** The steps that a restored machine then takes, in which a hidden field can show. */
const FOLLOWING_STEPS = 30;

/** Passes on as many entries at once as it can, since the reference has taken each alone. */
export function take(
  machine: Pick<StateMachine, "apply" | "changeMembership">,
  steps: readonly Step[],
): void {
  const batch: Entry[] = [];
  for (const step of steps) {
    if ("entry" in step) batch.push(step.entry);
    else {
      if (batch.length > 0) machine.apply(batch.splice(0));
      machine.changeMembership!(step.change, step.at);
    }
  }
  if (batch.length > 0) machine.apply(batch);
}

function positionAfter(steps: readonly Step[]): SnapshotPosition {
  const last = steps.at(-1)!;
  const { index, term } = "entry" in last ? last.entry : last.at;
  // Every log begins with its members.
  const { confState } = steps.findLast((step) => "change" in step)!.at;
  return { index, term, confState };
}

/**
 * Restores each snapshot into a new machine, as at a restart, and into one with an older state, as
 * on a member that has fallen behind. The machines check themselves, and `settle` awaits that.
 */
export async function checkSnapshots(
  steps: readonly Step[],
  create: (name: string) => StateMachine,
  settle: () => Promise<void>,
): Promise<void> {
  const stride = Math.max(2, Math.ceil(steps.length / SNAPSHOTS));
  const source = create("a member that replays the log");
  const behind = create("a member that had fallen behind");
  let taken = 0;

  for (let count = stride; count <= steps.length; count += stride) {
    take(source, steps.slice(taken, count));
    const snapshot = source.snapshot();
    const isFrozen = snapshot instanceof Uint8Array || typeof snapshot === "function";
    const encoding = typeof snapshot === "function" ? snapshot() : snapshot;
    if (!isFrozen) await encoding;

    // A later entry must not get into the snapshot.
    taken = count + 1;
    take(source, steps.slice(count, taken));
    const data = await encoding;

    const position = positionAfter(steps.slice(0, count));
    const restarted = create("a restarted member");
    for (const machine of [restarted, behind]) machine.restore(data, position);
    await settle();

    take(restarted, steps.slice(count, count + FOLLOWING_STEPS));
    take(behind, steps.slice(count, count + (stride >> 1)));
    await settle();
  }
}
