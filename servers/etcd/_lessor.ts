/**
 * The expiry of leases. Only the leader's monotonic clock counts. A new leader does not know when a lease was
 * renewed last, so it grants the time that was left at the last checkpoint, or all of it.
 */
import type { Clock } from "../../_internal/time.ts";
import type { StoredLease } from "./_records.ts";

/** Times are milliseconds of the monotonic clock. */
interface Timer {
  expiresAt: number;
  /** When the lease was last renewed or checkpointed. */
  recordedAt: number;
  /** Whether a checkpoint is in the log, or on its way there: a renewal has to cancel it. */
  isCheckpointed: boolean;
}

export class Lessor {
  readonly #timers = new Map<bigint, Timer>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts a lease's timer from what the log says of it. */
  start({ id, ttl, remainingTtl }: StoredLease, graceMs = 0): void {
    const now = this.#clock.monotonic();
    const expiresAt = now + (remainingTtl || ttl) * 1000 + graceMs;
    this.#timers.set(id, { expiresAt, recordedAt: now, isCheckpointed: remainingTtl > 0 });
  }

  restartAll(leases: Iterable<StoredLease>, graceMs: number): void {
    this.#timers.clear();
    for (const lease of leases) this.start(lease, graceMs);
  }

  /** Gives a lease its whole time, and tells whether a checkpoint says otherwise. */
  renew({ id, ttl, remainingTtl }: StoredLease): boolean {
    const timer = this.#timers.get(id)!;
    timer.recordedAt = this.#clock.monotonic();
    timer.expiresAt = timer.recordedAt + ttl * 1000;
    return timer.isCheckpointed || remainingTtl > 0;
  }

  delete(id: bigint): void {
    this.#timers.delete(id);
  }

  remainingMs(id: bigint): number {
    return Math.max(0, (this.#timers.get(id)?.expiresAt ?? 0) - this.#clock.monotonic());
  }

  /** The leases that have expired, at most `limit`. */
  expired(limit: number): bigint[] {
    const now = this.#clock.monotonic();
    const expired: bigint[] = [];
    for (const [id, { expiresAt }] of this.#timers) {
      if (expiresAt <= now && expired.push(id) >= limit) break;
    }
    return expired;
  }

  /** The seconds left to leases that were not renewed or checkpointed for an interval. */
  takeCheckpoints(intervalMs: number, limit: number): { ID: bigint; remainingTTL: bigint }[] {
    const now = this.#clock.monotonic();
    const checkpoints = [];
    for (const [ID, timer] of this.#timers) {
      if (now - timer.recordedAt < intervalMs || timer.expiresAt <= now) continue;
      timer.recordedAt = now;
      timer.isCheckpointed = true;
      const remainingTTL = BigInt(Math.ceil((timer.expiresAt - now) / 1000));
      if (checkpoints.push({ ID, remainingTTL }) >= limit) break;
    }
    return checkpoints;
  }
}
