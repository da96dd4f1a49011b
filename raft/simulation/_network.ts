/** A network that delays, loses, repeats and reorders messages, and can be cut between any two members. */
import type { MemberId, Message } from "../types.ts";
import type { Clock } from "./_clock.ts";
import type { Random } from "../../_internal/random.ts";

/** A message with the roster of its sender. */
export interface Envelope {
  message: Message;
  stamp: Uint8Array;
}

export class SimulatedNetwork {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #deliver: (envelope: Envelope) => void;
  readonly #report: (message: Message, arrived: boolean) => void;
  /** `from>to` of the links that are cut. */
  readonly cut = new Set<string>();
  lossProbability = 0;
  repeatProbability = 0;
  maxDelayMs = 4;

  constructor(
    clock: Clock,
    random: Random,
    deliver: (envelope: Envelope) => void,
    report: (message: Message, arrived: boolean) => void,
  ) {
    this.#clock = clock;
    this.#random = random;
    this.#deliver = deliver;
    this.#report = report;
  }

  send(envelope: Envelope): void {
    const { message } = envelope;
    const random = this.#random;
    const arrives = !this.cut.has(`${message.from}>${message.to}`) &&
      !random.chance(this.lossProbability);
    // A sender notices a broken connection, and hears what became of a snapshot.
    if (message.type === "MsgSnap" || !arrives && random.chance(0.2)) {
      this.#clock.after(random.between(5, 50), () => this.#report(message, arrives));
    }
    if (!arrives) return;
    const copies = random.chance(this.repeatProbability) ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      this.#clock.after(random.between(0.2, this.maxDelayMs), () => this.#deliver(envelope));
    }
  }

  heal(): void {
    this.cut.clear();
    this.lossProbability = this.repeatProbability = 0;
    this.maxDelayMs = 4;
  }

  /** Cuts both directions between the members of different sides. */
  partition(sides: readonly (readonly MemberId[])[]): void {
    for (const side of sides) {
      for (const other of sides) {
        if (side === other) continue;
        for (const from of side) for (const to of other) this.cut.add(`${from}>${to}`);
      }
    }
  }
}
