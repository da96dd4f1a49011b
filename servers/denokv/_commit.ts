/**
 * One attempt to commit, after Percolator (Peng and Dabek, OSDI 2010).
 *
 * Keys outside the primary's region are locked first. That region then checks and commits its share
 * in one round, at a timestamp that its leader takes. Only a serializable transaction that has read
 * elsewhere locks all its keys, takes the timestamp itself and validates its reads as of then.
 *
 * Of two transactions that meet while they hold locks, the older waits and the younger gives up,
 * so there are no deadlocks.
 */
import { covers, holds } from "./_keys.ts";
import type { LockResolver } from "./_lock_resolver.ts";
import {
  afterStaleRoute,
  all,
  byRegion,
  firstPage,
  hasCode,
  IDEMPOTENT,
  pause,
  read,
  write,
} from "./_region_calls.ts";
import {
  COMMIT_AT_ONCE,
  type Mutation,
  PREWRITE,
  type Problem,
  type Reads,
  VALIDATE,
  type Writes,
} from "./_requests.ts";
import type { Regions, Route, Span, Timestamp } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** Large transactions get more time. */
const LOCK_BYTES_PER_MS = 1_000;
const STAMPED = { stamp: true };

/** The first mutation is the primary, and is not a `check`. */
export interface Plan extends Writes {
  /** The start, unless that is shared with others: such a plan cannot take locks. */
  readonly writer: number;
  readonly reads: Reads;
  readonly signal: AbortSignal | undefined;
}

/** The commit's timestamp, or why nothing was written. With no problems, another attempt may succeed. */
export type Outcome = Timestamp | readonly Problem[];

export class Commit {
  readonly #regions: Regions;
  readonly #locks: LockResolver;
  readonly #plan: Plan;
  readonly #primary: Uint8Array;
  /** The keys that may hold a lock. */
  readonly #locked: Uint8Array[] = [];
  /** Whether a write that would commit the primary has been sent without a clear answer. */
  #isInDoubt = false;

  constructor(regions: Regions, locks: LockResolver, plan: Plan) {
    this.#regions = regions;
    this.#locks = locks;
    this.#plan = plan;
    this.#primary = plan.mutations[0]!.key;
  }

  async run(): Promise<Outcome> {
    let outcome: Outcome;
    try {
      outcome = await this.#decide();
    } catch (error) {
      outcome = this.#isInDoubt ? await this.#settle(error) : await this.#fail(error);
    }
    if (this.#locked.length === 0) return outcome;
    if (typeof outcome !== "number") await this.#unlock();
    else {
      const secondaries = this.#locked.filter((key) => key !== this.#primary);
      this.#locks.commitSoon(secondaries, this.#plan.startTs, outcome);
    }
    return outcome;
  }

  /** Locks that stay behind expire. */
  async #unlock(): Promise<void> {
    await this.#locks.finish(this.#locked, this.#plan.startTs, 0).catch(() => {});
  }

  async #fail(error: unknown): Promise<never> {
    await this.#unlock();
    if (!hasCode(error, "unknown_outcome")) throw error;
    // That was about a lock, and no lock commits without its primary.
    throw new ShardedError("unavailable", "Cannot commit: a region did not answer", {
      cause: error,
    });
  }

  /** Learns whether the primary has committed, and makes sure that it cannot do so later. */
  async #settle(cause: unknown): Promise<Outcome> {
    const { startTs, writer } = this.#plan;
    const [before] = await this.#locks.rollback([{ key: this.#primary, startTs, writer }])
      .catch(() => []);
    if (before !== undefined && before.state !== "forgotten") return before.commitTs || [];
    const message = "The cluster did not answer: the write may or may not have taken effect";
    throw new ShardedError("unknown_outcome", message, { cause });
  }

  async #decide(): Promise<Outcome> {
    const { reads, writer, startTs } = this.#plan;
    let { mutations } = this.#plan;
    for (let attempt = 0;; attempt++) {
      const route = await this.#regions.locate(this.#primary);
      const hasReadElsewhere = reads.keys.some((key) => !holds(route, key)) ||
        reads.spans.some((span) => !covers(route, span));
      if (hasReadElsewhere) return await this.#inTwoPhases(mutations);
      const outside = mutations.filter(({ key }) => !holds(route, key));
      if (outside.length > 0) {
        if (writer !== startTs) return [];
        const problems = await this.#prewrite(outside);
        if (problems.length > 0) return problems;
        mutations = mutations.filter(({ key }) => holds(route, key));
      }
      try {
        const outcome = await this.#atOnce(route, mutations);
        const isTooLong = typeof outcome !== "number" && outcome[0]!.reason === "too_long";
        if (!isTooLong) return outcome;
      } catch (error) {
        await afterStaleRoute(this.#regions, error, attempt);
        continue;
      }
      return await this.#inTwoPhases(mutations);
    }
  }

  /** Repeats a request while only locks that it may wait for are in its way. */
  async #pastLocks(send: () => Promise<readonly Problem[]>): Promise<readonly Problem[]> {
    const { startTs, signal } = this.#plan;
    for (let attempt = 0;; attempt++) {
      signal?.throwIfAborted();
      const problems = await send();
      if (problems.length === 0) return problems;
      // A lock may hide a check that fails, which counts before an update that is invalid.
      const final = problems.filter(({ reason }) => reason !== "locked");
      const locked = problems.flatMap(({ key, lock }) => lock ? [{ key, lock }] : []);
      if (locked.length === 0 || final.some(({ reason }) => reason !== "invalid")) return final;
      const alive = await this.#locks.resolve(locked);
      const older = this.#locked.length > 0 && alive.find(({ lock }) => lock.startTs < startTs);
      if (older) return problems.filter(({ lock }) => lock === older.lock);
      if (alive.length > 0) await pause(this.#regions, attempt, signal);
    }
  }

  async #atOnce(route: Route, mutations: readonly Mutation[]): Promise<Outcome> {
    const { startTs, isBlind, isNamedByStart, writer, reads } = this.#plan;
    const request = { writes: { startTs, isBlind, isNamedByStart, mutations }, writer, reads };
    let commitTs = 0;
    const problems = await this.#pastLocks(async () => {
      try {
        const response = await write(this.#regions, route, COMMIT_AT_ONCE, request, STAMPED);
        commitTs = response.commitTs;
        return response.problems;
      } catch (error) {
        this.#isInDoubt = !(error instanceof ShardedError) || error.code === "unknown_outcome";
        throw error;
      }
    });
    return commitTs || problems;
  }

  async #prewrite(mutations: readonly Mutation[]): Promise<Problem[]> {
    const { startTs, isBlind, isNamedByStart } = this.#plan;
    let sizeBytes = 0;
    for (const { key, value } of this.#plan.mutations) sizeBytes += key.length + value.length + 256;
    const lock = {
      startTs,
      primary: this.#primary,
      sinceTs: Math.max(startTs, await this.#regions.recentTimestamp(250)),
      ttlMs: this.#locks.ttlMs + Math.floor(sizeBytes / LOCK_BYTES_PER_MS),
    };
    for (const { key } of mutations) this.#locked.push(key);
    const problems: Problem[] = [];
    await byRegion(this.#regions, mutations, async (route, share) => {
      const request = { writes: { startTs, isBlind, isNamedByStart, mutations: share }, lock };
      problems.push(
        ...await this.#pastLocks(() => write(this.#regions, route, PREWRITE, request, IDEMPOTENT)),
      );
    });
    return problems;
  }

  /** Whoever locks or stamps one of the keys after this has a later timestamp. */
  async #validate(commitTs: Timestamp): Promise<Problem[]> {
    const regions = this.#regions;
    const { startTs, reads } = this.#plan;
    const problems: Problem[] = [];
    const check = async (route: Route, keys: Uint8Array[], span: Span | undefined) => {
      let resume: Uint8Array | undefined;
      problems.push(
        ...await this.#pastLocks(async () => {
          const { response } = await read(regions, route, VALIDATE, {
            keys,
            span,
            startTs,
            commitTs,
          });
          resume = response.resume;
          return response.problems;
        }),
      );
      return { resume };
    };
    await all([
      byRegion(regions, reads.keys.map((key) => ({ key })), async (route, share) => {
        await check(route, share.map(({ key }) => key), undefined);
      }),
      ...reads.spans.map(async (whole) => {
        for (let span: Span | undefined = whole; span && problems.length === 0;) {
          const part: Span = span;
          span = (await firstPage(regions, part, false, (route) => check(route, [], part))).rest;
        }
      }),
    ]);
    return problems;
  }

  async #inTwoPhases(mutations: readonly Mutation[]): Promise<Outcome> {
    const refused = await this.#prewrite(mutations);
    if (refused.length > 0) return refused;
    const commitTs = await this.#regions.timestamp();
    const changed = await this.#validate(commitTs);
    if (changed.length > 0) return changed;
    this.#isInDoubt = true;
    const [key, { startTs }] = [this.#primary, this.#plan];
    const { state } = (await this.#locks.commit([{ key, startTs, commitTs }]))[0]!;
    if (state === "locked" || state === "committed") return commitTs;
    return state === "forgotten" ? await this.#settle(undefined) : [];
  }
}
