/**
 * Lets the news of a commit ride with the next entries. A leader otherwise sends each follower a second message for
 * every write, and is sent a second response: half of all system calls when writes come one after another.
 */
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { MemberId, Message } from "../types.ts";

/** A follower's watches and serializable reads lag by up to this much more. */
const HOLD_MS = 2;

export class Outbox {
  readonly #transmit: (message: Message) => void;
  readonly #held = new Map<MemberId, Message>();
  /** The last entry that each follower has forwarded, until it is told of the commit. */
  readonly #awaited = new Map<MemberId, number>();
  #timer: Timer | undefined;

  constructor(transmit: (message: Message) => void) {
    this.#transmit = transmit;
  }

  /** Holds nothing back from a member until an entry is committed. */
  expedite(to: MemberId, index: number): void {
    this.#awaited.set(to, index);
  }

  send(message: Message): void {
    const { to, type, entries, commit } = message;
    const held = this.#held.get(to);
    this.#held.delete(to);
    // A later append says all that an empty one did.
    if (held !== undefined && type !== "MsgApp") this.#transmit(held);
    const awaited = this.#awaited.get(to);
    if (awaited !== undefined && commit >= awaited) this.#awaited.delete(to);
    if (type !== "MsgApp" || entries.length > 0 || awaited !== undefined) {
      return this.#transmit(message);
    }
    this.#held.set(to, message);
    this.#timer ??= systemClock.after(HOLD_MS, () => this.flush());
  }

  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const message of this.#held.values()) this.#transmit(message);
    this.#held.clear();
  }
}
