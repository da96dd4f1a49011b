/** A leader's handover before it stops, which spares the group an election timeout (§3.10). */
import { sleep, systemClock } from "../../_internal/time.ts";
import { Membership } from "../protocol/membership.ts";
import type { CoreStatus } from "../core.ts";
import { type MemberId, NO_MEMBER } from "../types.ts";

const POLL_MS = 5;

export interface HandoverHost {
  status(): CoreStatus;
  isActive(id: MemberId): boolean;
  isPreferredLeader(id: MemberId): boolean;
  transferLeadership(to: MemberId): void;
  /** The number of proposals that other members have sent here. */
  forwardedCount(): number;
  /** Aborted when the member stops. */
  signal: AbortSignal;
  heartbeatMs: number;
  timeoutMs: number;
}

/**
 * Returns the voter that can take over soonest, of the preferred voters if there are any. There is
 * none unless this member leads, and the others have a majority without it.
 */
export function successorOf(host: HandoverHost): MemberId | undefined {
  const { id: self, confState, progress, transferee } = host.status();
  const membership = Membership.from(confState);
  const reachable = [...progress].filter(([id, { state }]) =>
    id !== self && state === "StateReplicate" && host.isActive(id)
  );
  const ids = reachable.sort(([, a], [, b]) => b.match - a.match).map(([id]) => id);
  if (!membership.isMajority(new Set(ids))) return undefined;

  if (ids.includes(transferee)) return transferee;
  const voters = ids.filter((id) => confState.voters.includes(id));
  return voters.find((id) => host.isPreferredLeader(id)) ?? voters[0];
}

/** Resolves when another member leads, when none can, or after `timeoutMs`. */
export async function handOver(host: HandoverHost): Promise<void> {
  const { signal } = host;
  // It is the system's clock, since a clock that a test holds still must not keep a member open.
  const endMs = systemClock.monotonic() + host.timeoutMs;
  let forwardedCount = host.forwardedCount();
  let quietMs = 0;

  while (!signal.aborted && systemClock.monotonic() < endMs) {
    const { id, lead } = host.status();
    if (lead === id) {
      const successor = successorOf(host);
      if (successor === undefined) return;
      host.transferLeadership(successor);
    } else if (lead !== NO_MEMBER) {
      // A member that has yet to hear of the successor still sends its proposals here. Without an
      // answer, their outcome would be unknown.
      quietMs = host.forwardedCount() === forwardedCount ? quietMs + POLL_MS : 0;
      forwardedCount = host.forwardedCount();
      if (quietMs > host.heartbeatMs) return;
    }
    await sleep(POLL_MS, { signal });
  }
}
