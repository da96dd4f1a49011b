import { BulkLock } from "./bulk_lock.ts";

/** A lock mode: its own bit, and the bits of the modes it conflicts with. */
export interface LockMode {
  readonly bit: number;
  readonly conflicts: number;
  /** Whether later requests go ahead while one in this mode waits. */
  readonly letsOthersPass?: boolean;
}

function modes<K extends string>(conflicts: Record<K, number>): Record<K, LockMode> {
  const entries = Object.entries(conflicts).map((
    [name, mask],
    index,
  ) => [name, { bit: 1 << index, conflicts: mask }]);
  return Object.fromEntries(entries);
}

// PostgreSQL 15, tables 13.2 and 13.3.
export const TABLE_LOCKS = modes({
  "access share": 0b10000000,
  "row share": 0b11000000,
  "row exclusive": 0b11110000,
  "share update exclusive": 0b11111000,
  "share": 0b11101100,
  "share row exclusive": 0b11111100,
  "exclusive": 0b11111110,
  "access exclusive": 0b11111111,
});
export const ROW_LOCKS = modes({
  "key share": 0b1000,
  "share": 0b1100,
  "no key update": 0b1110,
  "update": 0b1111,
});

const ROW_MODES = new Set(Object.values(ROW_LOCKS));

/** Whether it is for a row or a key. */
export function isRowMode(mode: LockMode): boolean {
  return ROW_MODES.has(mode);
}

/** A row id, the negated OID of an object, or a string for a name, a unique key or an advisory lock. */
export type Resource = number | string;

/** A lock that the session `pid` holds or requests. */
export interface Lock {
  readonly pid: number;
  readonly resource: Resource;
  readonly mode: LockMode;
  readonly outlivesTransaction?: boolean;
}

/** All locks of a database. Waiters are served in order of arrival. */
export class LockManager {
  readonly #held = new Map<Resource, Lock[]>();
  readonly #waiting = new Map<number, { lock: Lock; granted(): void }>();
  readonly #overtaking = new WeakSet<Lock>();
  readonly #bulk = new Set<BulkLock>();

  /** The lock that already satisfies a request. */
  findHeld({ pid, resource, mode }: Lock): Lock | undefined {
    return this.#held.get(resource)?.find((lock) =>
      lock.pid === pid && lock.mode === mode && !lock.outlivesTransaction
    );
  }

  tryAcquire(lock: Lock): boolean {
    const held = this.#held.get(lock.resource);
    if ((held || this.#bulk.size > 0) && this.#isBlocked(lock, held)) return false;
    if (held) held.push(lock);
    else this.#held.set(lock.resource, [lock]);
    return true;
  }

  /** Like `tryAcquire()` for a row or a key, whose lock then lasts until `bulk` is released. */
  tryAcquireInBulk(lock: Lock, bulk: BulkLock): boolean {
    this.#bulk.add(bulk);
    const mayConflict = this.#bulk.size > 1 || this.#held.has(lock.resource);
    if (mayConflict && this.#blockers(lock).length > 0) return false;
    bulk.add(lock);
    return true;
  }

  /** Whether two holders of one object wait for each other's lock on it, which PostgreSQL reports at once. */
  isUpgradeDeadlock(request: Lock): boolean {
    return typeof request.resource === "number" && request.resource < 0 &&
      this.#holders(request).some((pid) => {
        const other = this.#waiting.get(pid)?.lock;
        return other?.resource === request.resource && this.#holders(other).includes(request.pid);
      });
  }

  isDeadlocked(request: Lock): boolean {
    return this.#reaches(this.#holders(request), request.pid);
  }

  /** Breaks the cycles that are due only to the order of a queue, in favor of the longest waiter. */
  reorderQueues(): void {
    for (const { lock } of this.#waiting.values()) {
      if (!this.#reaches(this.#queueAhead(lock), lock.pid, true)) continue;
      this.#overtaking.add(lock);
      this.#grant();
    }
  }

  enqueue(lock: Lock, granted: () => void): void {
    this.#waiting.set(lock.pid, { lock, granted });
    this.#grant();
  }

  dequeue(pid: number): void {
    if (this.#waiting.delete(pid)) this.#grant();
  }

  release(locks: readonly Lock[]): void {
    for (const lock of locks) {
      if (lock instanceof BulkLock) {
        this.#bulk.delete(lock);
        continue;
      }
      const held = this.#held.get(lock.resource)!;
      if (held.length === 1) this.#held.delete(lock.resource);
      else held.splice(held.indexOf(lock), 1);
    }
    if (this.#waiting.size > 0) this.#grant();
  }

  /**
   * The sessions whose lock on a row conflicts with a mode. Every lock conflicts with the default.
   */
  holdersOfRow(rowId: number, mode: LockMode = ROW_LOCKS.update): number[] {
    return this.#holders({ pid: NaN, resource: rowId, mode });
  }

  /** The sessions that `pid` waits for. */
  blockersOf(pid: number): number[] {
    const waiter = this.#waiting.get(pid);
    return waiter ? [...new Set(this.#blockers(waiter.lock))] : [];
  }

  *entries(): Iterable<[lock: Lock, granted: boolean]> {
    for (const locks of this.#held.values()) for (const lock of locks) yield [lock, true];
    for (const { lock } of this.#waiting.values()) yield [lock, false];
  }

  #holders(request: Lock): number[] {
    const { pid, resource, mode } = request;
    const pids = (this.#held.get(resource) ?? []).filter((lock) =>
      lock.pid !== pid && lock.mode.bit & mode.conflicts
    ).map((lock) => lock.pid);
    if (this.#bulk.size === 0 || !isRowMode(mode)) return pids;
    for (const bulk of this.#bulk) {
      if (bulk.pid !== pid && bulk.conflictsWith(request)) pids.push(bulk.pid);
    }
    return pids;
  }

  /** The earlier waiters that conflict with a request for an object. */
  #queueAhead(request: Lock): number[] {
    const ahead: number[] = [];
    if (typeof request.resource !== "number" || request.resource > 0) return ahead;
    for (const { lock } of this.#waiting.values()) {
      if (lock.pid === request.pid) break;
      if (lock.mode.letsOthersPass) continue;
      if (lock.resource === request.resource && lock.mode.bit & request.mode.conflicts) {
        ahead.push(lock.pid);
      }
    }
    return ahead;
  }

  /** Most requests share a table with others, or meet the holder of a row, and need no lists. */
  #isBlocked(request: Lock, held: readonly Lock[] = []): boolean {
    for (const { pid, mode } of held) {
      if (pid !== request.pid && mode.bit & request.mode.conflicts) return true;
    }
    const mayBeBlocked = this.#bulk.size > 0 || this.#hasWaiter(request.resource);
    return mayBeBlocked && this.#blockers(request).length > 0;
  }

  #hasWaiter(resource: Resource): boolean {
    for (const { lock } of this.#waiting.values()) {
      if (lock.resource === resource) return true;
    }
    return false;
  }

  /** A request overtakes the waiters that in turn wait for its session. */
  #blockers(request: Lock): number[] {
    return this.#holders(request).concat(
      this.#queueAhead(request).filter((pid) =>
        !this.#reaches([pid], request.pid, this.#overtaking.has(request))
      ),
    );
  }

  #reaches(from: number[], target: number, throughQueues = false): boolean {
    const seen = new Set(from);
    for (const pid of seen) {
      const lock = this.#waiting.get(pid)?.lock;
      if (!lock) continue;
      for (const next of this.#holders(lock)) seen.add(next);
      if (throughQueues) { for (const next of this.#queueAhead(lock)) seen.add(next); }
    }
    return seen.has(target);
  }

  #grant(): void {
    for (const [pid, { lock, granted }] of this.#waiting) {
      if (!this.tryAcquire(lock)) continue;
      this.#waiting.delete(pid);
      granted();
    }
  }
}
