/**
 * Reads that wait for proof that the leader still leads (dissertation, section 6.4). They are
 * numbered; a heartbeat carries the number of the last one, and a majority that answered it
 * confirms all up to there.
 */
import { committedIndex } from "./_quorum.ts";
import { type MemberId, type Message, NO_BYTES } from "./types.ts";

/** A request and the commit index at its arrival. */
export interface PendingRead {
  request: Message;
  index: number;
}

export class ReadQueue {
  #acked = new Map<MemberId, number>();
  #waiting: PendingRead[] = [];
  #confirmed = 0;

  add(request: Message, index: number): void {
    this.#waiting.push({ request, index });
  }

  /** What a heartbeat must carry to confirm all reads that wait. */
  context(): Uint8Array {
    if (this.#waiting.length === 0) return NO_BYTES;
    const context = new Uint8Array(8);
    const number = this.#confirmed + this.#waiting.length;
    const view = new DataView(context.buffer);
    view.setUint32(0, number, true);
    view.setUint32(4, Math.floor(number / 2 ** 32), true);
    return context;
  }

  acknowledge(from: MemberId, context: Uint8Array): void {
    if (context.length !== 8) return;
    const view = new DataView(context.buffer, context.byteOffset, 8);
    const number = view.getUint32(4, true) * 2 ** 32 + view.getUint32(0, true);
    this.#acked.set(from, Math.max(this.#acked.get(from) ?? 0, number));
  }

  /** Takes out the reads that a majority has confirmed. */
  takeConfirmed(voters: ReadonlySet<MemberId>, outgoing: ReadonlySet<MemberId>): PendingRead[] {
    const acked = (ids: ReadonlySet<MemberId>) =>
      committedIndex(Array.from(ids, (id) => this.#acked.get(id) ?? 0));
    const confirmed = Math.min(acked(voters), acked(outgoing));
    const count = Math.min(confirmed - this.#confirmed, this.#waiting.length);
    if (count <= 0) return [];
    this.#confirmed += count;
    return this.#waiting.splice(0, count);
  }
}
