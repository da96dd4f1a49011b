import { systemClock } from "../../_internal/time.ts";
import type { Store } from "./_store.ts";
import type { Member } from "./contract.ts";
import { nextTurn } from "./control/controller.ts";
import { type Liveness, nodeTimeoutMs } from "./control/liveness.ts";
import { Timers } from "./control/timers.ts";

/** Returns a text that no replica's ID has had. */
export function unique(): string {
  return crypto.randomUUID().slice(-12);
}

/** Waits to be elected, and runs the controller until the leadership is lost. Each write is fenced by it. */
export async function lead(
  member: Member,
  store: Store,
  liveness: Liveness,
  closed: AbortSignal,
): Promise<void> {
  // An earlier run of this node would hold the office until its lease ends.
  await store.update((state) => state.unseat(member.name).map((change) => ({ changes: [change] })));
  const ttlMs = Math.max(2_000, Math.min(5_000, nodeTimeoutMs(store.state) / 3));
  await using leadership = await member.etcd.campaign(
    `${member.prefix}leader`,
    JSON.stringify(member.name),
    { ttlMs, signal: closed },
  );
  const fence = {
    key: leadership.key,
    target: "create",
    is: "=",
    to: leadership.revision,
  } as const;
  const timers = new Timers();
  for (await store.sync(); !leadership.lost.aborted;) {
    const { state } = store, nowMs = systemClock.monotonic();
    let nextMs = Infinity;
    const isSilent = (node: string) => {
      const leftMs = liveness.leftMs(state, node, nowMs);
      nextMs = Math.min(nextMs, leftMs);
      return leftMs <= 0;
    };
    liveness.observe(state, nowMs);
    timers.begin(nowMs);
    const actions = nextTurn(state, { timers, unique, isSilent });
    if (actions.length > 0) await store.commit(actions, fence);
    else await store.changed(undefined, Math.min(nextMs, timers.nextMs));
  }
}
