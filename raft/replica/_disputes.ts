/** The members that a member ignores because their history is not its own, and whether they outvote it. */
import { type Roster, UNKNOWN } from "./roster.ts";
import type { MemberId } from "../types.ts";

interface Dispute {
  reason: string;
  /** The roster that the other member sent last. */
  roster: Roster;
  /** When it was first and last heard with that history. */
  firstTick: number;
  lastTick: number;
}

export class Disputes {
  readonly #disputes = new Map<MemberId, Dispute>();

  get isEmpty(): boolean {
    return this.#disputes.size === 0;
  }

  has(id: MemberId): boolean {
    return this.#disputes.has(id);
  }

  /** The roster that an ignored member sent last. */
  rosterOf(id: MemberId): Roster | undefined {
    return this.#disputes.get(id)?.roster;
  }

  end(id: MemberId): void {
    this.#disputes.delete(id);
  }

  /** Records a message of a member that is ignored. Returns whether the reason is new. */
  record(id: MemberId, roster: Roster, reason: string, tick: number): boolean {
    const known = this.#disputes.get(id);
    const isSameDirectory = known && directoryOf(id, known.roster) === directoryOf(id, roster);
    const firstTick = isSameDirectory ? known.firstTick : tick;

    this.#disputes.set(id, { reason, roster, firstTick, lastTick: tick });
    return reason !== known?.reason;
  }

  /**
   * Returns the members that are evidently running as one cluster with `id`, itself included.
   * Mistakes that follow each other do not add up: each of these members was heard since
   * `sinceTick`, and again after the last of them had appeared.
   */
  partyOf(id: MemberId, sinceTick: number): MemberId[] {
    const { roster } = this.#disputes.get(id)!;
    const recent = [...this.#disputes].filter(([other, dispute]) => {
      const directory = directoryOf(other, dispute.roster);
      const isKnown = directory !== UNKNOWN && directory === directoryOf(other, roster);
      return isKnown && dispute.lastTick >= sinceTick;
    });

    const completeTick = Math.max(...recent.map(([, { firstTick }]) => firstTick));
    return recent.filter(([, { lastTick }]) => lastTick > completeTick).map(([other]) => other);
  }
}

function directoryOf(id: MemberId, { seats }: Roster): bigint {
  return seats.get(id)?.directory ?? UNKNOWN;
}
