/** The link between a member and a state machine that has the leader complete each proposal. */
import type { Clock } from "../../_internal/time.ts";
import type { MemberId } from "../types.ts";

/** The method by which a machine gets its member. It is a symbol, so no program's method is taken for it. */
export const ATTACH: unique symbol = Symbol("attach");

/** A member, as its state machine sees it. */
export interface Leadership {
  readonly clock: Clock;
  /** The term in which this member leads, if it does. */
  term(): number | undefined;
  /** Whether another member has shown that it runs 0.7.0 or earlier. */
  hasOlderMember(): boolean;
  /** The times of the voters that have told theirs, its own first. Undefined without a majority. */
  clocks(): number[] | undefined;
}

/** Returns the data that the leader appends for a proposal, or undefined if it is not ready. */
export type Stamper = (data: Uint8Array) => Uint8Array | undefined;

/** Attaches a machine that asks for it, and returns its function for proposals. */
export function attach(machine: object, leadership: Leadership): Stamper | undefined {
  // A `Proxy` may throw for a name that it lacks, or make up a method.
  if (!(ATTACH in machine)) return undefined;
  return (machine as { [ATTACH](leadership: Leadership): Stamper })[ATTACH](leadership);
}

/** The wall clocks of other members, carried forward by this member's monotonic clock. */
export class PeerClocks {
  readonly #clock: Clock;
  readonly #originsMs = new Map<MemberId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(id: MemberId, nowMs: number): void {
    this.#originsMs.set(id, nowMs - this.#clock.monotonic());
  }

  /** Returns the times of those members that have told one. */
  read(ids: readonly MemberId[]): number[] {
    const elapsedMs = this.#clock.monotonic();
    return ids.filter((id) => this.#originsMs.has(id))
      .map((id) => this.#originsMs.get(id)! + elapsedMs);
  }
}
