import { LimitError, TransactionConflictError } from "../../kv/mod.ts";
import { Commit, type Outcome, type Plan } from "./_commit.ts";
import { LockResolver } from "./_lock_resolver.ts";
import { pause } from "./_region_calls.ts";
import type { Entry, Mutation, Problem, Reads } from "./_requests.ts";
import { LATEST } from "./_rows.ts";
import { Snapshot } from "./_snapshot.ts";
import { SHARDED_LIMITS } from "./limits.ts";
import type { Regions, Timestamp } from "./store/contract.ts";

export const NO_READS: Reads = { keys: [], spans: [] };
const RECENT_MS = 1_000;
/** Random writers stay below the timestamps of this century. */
const WRITERS = 2 ** 49;
const WRITE_ATTEMPTS = 200;

export function checkLimit(what: string, actual: number, limit: number): void {
  if (actual > limit) throw new LimitError(what, limit, actual);
}

export function checkSizes(
  mutations: readonly Mutation[],
  { keys, spans }: Reads = NO_READS,
): void {
  const { keyBytes, valueBytes, transactionKeys, transactionBytes } = SHARDED_LIMITS;
  checkLimit("number of keys in a transaction", mutations.length, transactionKeys);
  let sizeBytes = 0;
  for (const { key, value } of mutations) {
    checkLimit("key", key.length, keyBytes);
    checkLimit("value", value.length, valueBytes);
    sizeBytes += key.length + value.length;
  }
  checkLimit("number of reads in a transaction", keys.length + spans.length, transactionKeys);
  for (const key of keys) sizeBytes += key.length;
  for (const { start, end } of spans) sizeBytes += start.length + end.length;
  checkLimit("transaction", sizeBytes, transactionBytes);
}

/** Whether another attempt would be refused too. */
export function isFinal({ reason }: Problem): boolean {
  return reason === "check" || reason === "invalid";
}

export function conflictOf(
  problems: readonly Problem[],
  primary: Uint8Array,
): TransactionConflictError {
  const { key, reason } = problems[0] ?? { key: primary, reason: "written" };
  if (reason === "too_old") return new TransactionConflictError(undefined, undefined);
  return new TransactionConflictError(key, reason === "read" ? "read" : "written");
}

/** A client's side of transactions, on which all ways in are built. */
export class Coordinator {
  readonly regions: Regions;
  readonly locks: LockResolver;

  constructor(regions: Regions, lockTtlMs?: number) {
    this.regions = regions;
    this.locks = new LockResolver(regions, lockTtlMs);
  }

  /** Takes a snapshot that has every finished write, or else one that the nearest replicas can serve. */
  async snapshot(
    options: { maxStalenessMs?: number | undefined; signal?: AbortSignal | undefined } = {},
  ): Promise<Snapshot> {
    const { maxStalenessMs = 0, signal } = options;
    const fromAnyReplica = maxStalenessMs > 0;
    const readTs =
      await (fromAnyReplica
        ? this.regions.recentTimestamp(maxStalenessMs, { signal })
        : this.regions.timestamp({ signal }));
    return new Snapshot(this.regions, this.locks, readTs, { fromAnyReplica, signal });
  }

  /** Reads one key linearizably. That needs a timestamp only if a lock or an expiry is involved. */
  async get(key: Uint8Array, signal?: AbortSignal): Promise<Entry | undefined> {
    const latest = new Snapshot(this.regions, this.locks, LATEST, { signal });
    const { entry, locked } = (await latest.peek([key]))[0]!;
    if (locked === undefined && !entry?.expiresAt) return entry;
    return (await (await this.snapshot({ signal })).getMany([key]))[0];
  }

  /**
   * Makes one attempt to commit. If it gives way to an older transaction, it waits for that one.
   *
   * @param limited The part of the plan that counts towards the limits.
   */
  async commit(plan: Plan, limited: Pick<Plan, "mutations" | "reads"> = plan): Promise<Outcome> {
    checkSizes(limited.mutations, limited.reads);
    const outcome = await new Commit(this.regions, this.locks, plan).run();
    if (typeof outcome === "number" || outcome.some(({ reason }) => reason === "check")) {
      return outcome;
    }
    const blocked = outcome.find(({ lock }) => lock);
    if (blocked === undefined) return outcome;
    await this.locks.waitFor({ key: blocked.key, lock: blocked.lock! }, plan.signal);
    return [blocked];
  }

  /** Commits the plan for a start, with later starts until it succeeds or is refused for good. */
  async commitEventually(planAt: (startTs: Timestamp) => Plan): Promise<Outcome> {
    for (let attempt = 0;; attempt++) {
      const plan = planAt(await this.regions.timestamp());
      const outcome = await this.commit(plan);
      if (typeof outcome === "number" || outcome.some(isFinal)) return outcome;
      if (attempt === WRITE_ATTEMPTS) throw conflictOf(outcome, plan.mutations[0]!.key);
      await pause(this.regions, attempt);
    }
  }

  /** Writes mutations that depend on no snapshot. Within one region, that is a single round trip. */
  async write(mutations: readonly Mutation[]): Promise<Outcome> {
    const planAt = (startTs: Timestamp, writer = startTs): Plan => (
      {
        startTs,
        writer,
        mutations,
        isBlind: true,
        isNamedByStart: false,
        reads: NO_READS,
        signal: undefined,
      }
    );
    const recentTs = await this.regions.recentTimestamp(RECENT_MS);
    const outcome = await this.commit(
      planAt(recentTs, Math.floor(this.regions.random() * WRITERS)),
    );
    if (typeof outcome === "number" || outcome.some(isFinal)) return outcome;
    return await this.commitEventually(planAt);
  }
}
