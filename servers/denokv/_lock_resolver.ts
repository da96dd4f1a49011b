import type { Timer } from "../../_internal/time.ts";
import { all, forEachKey, IDEMPOTENT, pause, read, write } from "./_region_calls.ts";
import {
  type Attempt,
  COMMIT,
  type KeyState,
  type LockedKey,
  ROLLBACK,
  STATUS,
} from "./_requests.ts";
import type { Lock } from "./_rows.ts";
import type { Regions, Timestamp } from "./store/contract.ts";

interface Commit {
  readonly key: Uint8Array;
  readonly startTs: Timestamp;
  readonly commitTs: Timestamp;
}

/** Secondary keys wait this long, so that those of several transactions share a write. */
const BATCH_MS = 5;
const BATCH_BYTES = 2 ** 20;
const MAX_REMEMBERED = 4_096;

function remember<Value>(map: Map<Timestamp, Value>, startTs: Timestamp, value: Value): void {
  if (map.set(startTs, value).size > MAX_REMEMBERED) map.clear();
}

export function attemptOf(key: Uint8Array, startTs: Timestamp): Attempt {
  return { key, startTs, writer: startTs };
}

/** Ends locks, its own client's and those that others have left, as their primary keys decide. */
export class LockResolver {
  /** How long this client's locks stay in the way if it dies. */
  readonly ttlMs: number;
  readonly #regions: Regions;
  /** Recent commits of this client, by their start. */
  readonly #committed = new Map<Timestamp, Timestamp>();
  /** When each transaction's locks were first in the way, by the monotonic clock. */
  readonly #seenAtMs = new Map<Timestamp, number>();
  readonly #running = new Set<Promise<unknown>>();
  #batch: Commit[] = [];
  #batchBytes = 0;
  #timer: Timer | undefined;

  constructor(regions: Regions, ttlMs = 3_000) {
    this.ttlMs = ttlMs;
    this.#regions = regions;
  }

  status(attempts: readonly Attempt[]): Promise<KeyState[]> {
    const regions = this.#regions;
    return forEachKey(
      regions,
      attempts,
      async (route, share) => (await read(regions, route, STATUS, share)).response,
    );
  }

  commit(keys: readonly Commit[]): Promise<KeyState[]> {
    const regions = this.#regions;
    return forEachKey(regions, keys, (to, share) => write(regions, to, COMMIT, share, IDEMPOTENT));
  }

  rollback(attempts: readonly Attempt[]): Promise<KeyState[]> {
    const regions = this.#regions;
    return forEachKey(
      regions,
      attempts,
      (to, some) => write(regions, to, ROLLBACK, some, IDEMPOTENT),
    );
  }

  /** Commits the keys of a transaction that has ended at `commitTs`, or rolls them back if that is 0. */
  finish(
    keys: readonly Uint8Array[],
    startTs: Timestamp,
    commitTs: Timestamp,
  ): Promise<KeyState[]> {
    return commitTs > 0
      ? this.commit(keys.map((key) => ({ key, startTs, commitTs })))
      : this.rollback(keys.map((key) => attemptOf(key, startTs)));
  }

  /** Commits secondary keys in the background. Whoever meets their locks first does it for them. */
  commitSoon(keys: readonly Uint8Array[], startTs: Timestamp, commitTs: Timestamp): void {
    remember(this.#committed, startTs, commitTs);
    for (const key of keys) {
      this.#batch.push({ key, startTs, commitTs });
      this.#batchBytes += key.length + 32;
    }
    if (this.#batchBytes >= BATCH_BYTES) this.#send();
    else this.#timer ??= this.#regions.clock.after(BATCH_MS, () => this.#send());
  }

  #send(): void {
    this.#timer?.cancel();
    const sent: Promise<unknown> = this.commit(this.#batch).catch(() => {}).then(() =>
      this.#running.delete(sent)
    );
    this.#running.add(sent);
    [this.#timer, this.#batch, this.#batchBytes] = [undefined, [], 0];
  }

  /** Waits for the commits in the background. */
  async flush(): Promise<void> {
    if (this.#batch.length > 0) this.#send();
    await Promise.all(this.#running);
  }

  /** Timestamps stand still after the scheduler's clock has jumped back, so the own wait counts too. */
  async #hasExpired({ startTs, sinceTs, ttlMs }: Lock): Promise<boolean> {
    const nowMs = this.#regions.clock.monotonic();
    const seenAtMs = this.#seenAtMs.get(startTs) ?? nowMs;
    remember(this.#seenAtMs, startTs, seenAtMs);
    return nowMs - seenAtMs >= ttlMs ||
      await this.#regions.recentTimestamp(100) >= sinceTs + ttlMs * 1_000;
  }

  /** Returns the commit's timestamp, 0 after a rollback, or `undefined` while the transaction runs. */
  async #outcomeOf(lock: Lock, isForced: boolean): Promise<Timestamp | undefined> {
    const known = this.#committed.get(lock.startTs);
    if (known !== undefined) return known;
    const primary = [attemptOf(lock.primary, lock.startTs)];
    const { state, commitTs } = (await this.status(primary))[0]!;
    // A primary that commits in one round is `missing` until then.
    if (state !== "locked" && state !== "missing") return commitTs;
    if (!isForced && !await this.#hasExpired(lock)) return undefined;
    return (await this.rollback(primary))[0]!.commitTs;
  }

  /** Removes the locks of transactions that have ended or expired, and returns one of each other. */
  async resolve(locked: readonly LockedKey[], isForced = false): Promise<LockedKey[]> {
    const alive: LockedKey[] = [];
    const transactions = Map.groupBy(locked, ({ lock }) => lock.startTs);
    await all([...transactions].map(async ([startTs, keys]) => {
      const commitTs = await this.#outcomeOf(keys[0]!.lock, isForced);
      if (commitTs === undefined) alive.push(keys[0]!);
      else await this.finish(keys.map(({ key }) => key), startTs, commitTs);
    }));
    return alive;
  }

  /** Resolves locks, and pauses if some remain. */
  async yieldTo(
    locked: readonly LockedKey[],
    attempt: number,
    signal?: AbortSignal,
  ): Promise<void> {
    if ((await this.resolve(locked)).length > 0) await pause(this.#regions, attempt, signal);
  }

  /** Waits until a lock is gone. */
  async waitFor(locked: LockedKey, signal?: AbortSignal): Promise<void> {
    const attempts = [attemptOf(locked.key, locked.lock.startTs)];
    for (let round = 0; (await this.status(attempts))[0]!.state === "locked"; round++) {
      await this.yieldTo([locked], round, signal);
    }
  }
}
