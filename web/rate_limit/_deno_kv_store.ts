/**
 * Keeps the states of rate limits in Deno KV, which has no clock: each machine uses its own.
 *
 * A write holds only if the state is unchanged since its read, so the replica with the longest round
 * trip would always lose. After a few conflicts it claims the next turn, in a record that every
 * write checks, and the others wait until it has written or its claim has expired.
 */
import { backoffMs } from "../../_internal/backoff.ts";
import { DenoKvTable, MAX_RECORD_BYTES, RETRIES } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { callerClock, sleep } from "../../_internal/time.ts";
import { TimeLog } from "./_rate_algorithms.ts";
import { decodeState, encodeState, maxLogLimit } from "./_state_bytes.ts";
import type { RateAlgorithm } from "./rate_algorithm.ts";
import type { RateLimitStore, RateStateChange } from "./shared_rate_limiter.ts";

const CONFLICTS_BEFORE_CLAIM = 2;
/** A claim lasts for a few attempts. Its bounds allow for skewed clocks, and for a replica that dies. */
const CLAIM = { attempts: 4, minMs: 250, maxMs: 3_000 } as const;

/** The record of a turn, as one update last saw it. */
interface Turn {
  readonly versionstamp: string | null;
  readonly isClaimedHere: boolean;
}

const FREE_TURN: Turn = { versionstamp: null, isClaimedHere: false };

export class DenoKvRateLimitStore implements RateLimitStore {
  readonly #states: DenoKvTable;
  readonly #turns: DenoKvTable;

  /** @throws {RangeError} If a state of the algorithm could outgrow a record. */
  constructor(kv: DenoKv, algorithm: RateAlgorithm) {
    const maxLimit = maxLogLimit(algorithm.windowUs, MAX_RECORD_BYTES);
    if (algorithm instanceof TimeLog && algorithm.limit > maxLimit) {
      throw new RangeError(
        `Cannot keep a SlidingLog of ${algorithm.limit} in Deno KV: the most for this window is ` +
          `${maxLimit}. Use a SlidingWindow`,
      );
    }
    this.#states = new DenoKvTable(kv, "rate");
    this.#turns = new DenoKvTable(kv, "rate_turn");
  }

  async update(key: string, change: RateStateChange): Promise<void> {
    let turn = FREE_TURN;
    try {
      for (let conflicts = 1; conflicts <= RETRIES.attempts; conflicts++) {
        const startMs = callerClock.now();
        if (await this.#attempt(key, change, turn)) return;

        const attemptMs = callerClock.now() - startMs;
        turn = await this.#awaitTurn(key, turn);
        if (conflicts >= CONFLICTS_BEFORE_CLAIM && !turn.isClaimedHere) {
          turn = await this.#claim(key, attemptMs);
        }
      }
    } finally {
      if (turn.isClaimedHere) await this.#release(key, turn);
    }
    throw new Error(
      `Cannot update a rate limit in Deno KV: ${RETRIES.attempts} conflicts in a row`,
    );
  }

  /** Returns `false` if the state or the turn has changed meanwhile. */
  async #attempt(key: string, change: RateStateChange, { versionstamp }: Turn): Promise<boolean> {
    const stored = await this.#states.read(key);
    const state = stored.bytes && decodeState(stored.bytes);
    const next = change(state, Math.floor(callerClock.now() * 1_000));
    if (next === undefined) return true;

    const condition = { table: this.#turns, name: key, versionstamp };
    const bytes = encodeState(next.state);
    return await this.#states.write(key, bytes, next.ttlMs, stored, condition) !== undefined;
  }

  /** Waits while another update has the turn, but not for ever. */
  async #awaitTurn(key: string, known: Turn): Promise<Turn> {
    for (let poll = 1;; poll++) {
      const { bytes, versionstamp } = await this.#turns.read(key);
      const isClaimed = bytes !== undefined;
      if (isClaimed && known.isClaimedHere && versionstamp === known.versionstamp) return known;
      if (!isClaimed || poll === RETRIES.attempts) return { versionstamp, isClaimedHere: false };
      await sleep(backoffMs(poll, RETRIES));
    }
  }

  /** The claim has no condition, since a far replica would lose that race too. The last one holds. */
  async #claim(key: string, attemptMs: number): Promise<Turn> {
    const ttlMs = Math.min(Math.max(CLAIM.attempts * attemptMs, CLAIM.minMs), CLAIM.maxMs);
    const versionstamp = await this.#turns.write(key, new Uint8Array(), ttlMs);
    return { versionstamp: versionstamp!, isClaimedHere: true };
  }

  async #release(key: string, { versionstamp }: Turn): Promise<void> {
    // The update's result stands, and a claim that stays expires by itself.
    await this.#turns.write(key, undefined, Infinity, { versionstamp, entries: 1 }).catch(() => {});
  }
}
