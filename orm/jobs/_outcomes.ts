/** Writes the outcomes of attempts. Those that come in during one statement share the next. */
import { backoffMs } from "../../_internal/backoff.ts";
import { immediate, sleep } from "../../_internal/time.ts";
import { DatabaseError } from "../errors.ts";
import type { Claim } from "./_claims.ts";
import type { Leases } from "./_leases.ts";

const RETRY_BACKOFF = { baseMs: 50, maxMs: 2_000 };
/** The errors of an outage. A write outwaits them, however long that takes. */
const TEMPORARY = ["connection", "unknown_outcome", "aborted", "busy", "serialization"];
/** After this many other errors a write is dropped, and the lease runs out, so that the rest can go on. */
const MAX_REFUSALS = 8;

interface Batch {
  readonly claims: Claim[];
  write(ids: string[]): Promise<void>;
}

/** The worker's side of {@linkcode Outcomes}. */
export interface OutcomeListener {
  /** Aborts when the worker gives up on what is not written yet. */
  readonly signal: AbortSignal;
  onWritten(claims: readonly Claim[]): void;
  onError(error: unknown): void;
}

export class Outcomes {
  readonly #leases: Leases;
  readonly #listener: OutcomeListener;
  readonly #batches = new Map<string, Batch>();
  #isWriting = false;

  constructor(leases: Leases, listener: OutcomeListener) {
    this.#leases = leases;
    this.#listener = listener;
  }

  finish(claim: Claim): void {
    const { lease, definition: { keepMs } } = claim;
    const key = keepMs === 0 ? lease : `keep ${lease} ${keepMs}`;
    this.#add(key, claim, (ids) => this.#leases.finish(lease, ids, keepMs));
  }

  release(claim: Claim): void {
    this.#add(`release ${claim.lease}`, claim, (ids) => this.#leases.release(claim.lease, ids));
  }

  fail(claim: Claim, error: string, delayMs: number | undefined): void {
    this.#add(`${claim.lease} ${claim.id}`, claim, () => this.#leases.fail(claim, error, delayMs));
  }

  snooze(claim: Claim, delayMs: number): void {
    this.#add(`${claim.lease} ${claim.id}`, claim, () => this.#leases.snooze(claim, delayMs));
  }

  #add(key: string, claim: Claim, write: Batch["write"]): void {
    const batch = this.#batches.get(key);
    if (batch === undefined) this.#batches.set(key, { claims: [claim], write });
    else batch.claims.push(claim);
    if (!this.#isWriting) this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    await new Promise<void>(immediate);
    for (const [key, batch] of this.#batches) {
      this.#batches.delete(key);
      await this.#write(batch);
      this.#listener.onWritten(batch.claims);
    }
    this.#isWriting = false;
  }

  /** A write is safe to repeat, since it ends the lease that it depends on. */
  async #write({ claims, write }: Batch): Promise<void> {
    const { signal } = this.#listener;
    let refusals = 0;
    for (let attempt = 0; !signal.aborted && refusals < MAX_REFUSALS; attempt++) {
      try {
        return await write(claims.map(({ id }) => id));
      } catch (error) {
        this.#listener.onError(error);
        if (!(error instanceof DatabaseError && TEMPORARY.includes(error.code))) refusals++;
        await sleep(backoffMs(attempt, RETRY_BACKOFF), { signal });
      }
    }
  }
}
