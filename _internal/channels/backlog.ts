import { Deque } from "@std/data-structures/deque";
import type { ChannelEntry } from "./types.ts";

/** The cost of a place in a queue, beside its text. */
const ITEM_BYTES = 64;

/** A notice for a subscriber. */
export interface Notice {
  readonly event: "ready" | "gap";
  readonly id: string;
}

/** A message or a notice. All subscribers of a channel share one entry object. */
export type Delivery = ChannelEntry | Notice;

function sizeOf(delivery: Delivery): number {
  return ITEM_BYTES + ("payload" in delivery ? delivery.payload.length : 0);
}

/**
 * The deliveries that wait for one client. Once it is full it takes no more, so the client gets an
 * unbroken part, and asks for the rest when it connects again.
 *
 * It drops even that part when as much again has passed. So however many clients have stopped reading,
 * and whenever they stopped, together they hold twice the limit of a channel's messages.
 */
export class Backlog {
  readonly #maxItems: number;
  readonly #maxBytes: number;
  #items = new Deque<Delivery>();
  #bytes = 0;
  #refusedBytes = 0;

  constructor(maxItems: number, maxBytes: number) {
    this.#maxItems = maxItems;
    this.#maxBytes = maxBytes;
  }

  /** Whether a delivery was refused. */
  get isLate(): boolean {
    return this.#refusedBytes > 0;
  }

  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  push(delivery: Delivery): void {
    if (!this.isLate && this.#items.length < this.#maxItems && this.#bytes <= this.#maxBytes) {
      this.#items.pushBack(delivery);
      this.#bytes += sizeOf(delivery);
      return;
    }

    this.#refusedBytes += sizeOf(delivery);
    if (this.#refusedBytes > this.#maxBytes && !this.isEmpty) this.#items = new Deque();
  }

  shift(): Delivery | undefined {
    const delivery = this.#items.popFront();
    if (delivery !== undefined) this.#bytes -= sizeOf(delivery);
    return delivery;
  }
}
