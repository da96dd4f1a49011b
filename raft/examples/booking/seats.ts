/** The replicated state of the booking service: who holds which seat. */
import type { Entry, SnapshotPosition, StateMachine } from "../../mod.ts";

/** A seat's holder. */
export interface Ticket {
  /** Chosen by the client, once for each booking, so that a repeated request changes nothing. */
  bookingId: string;
  /** The buyer. */
  customer: string;
  /** Free text, such as a delivery address. */
  note: string;
}

/** A request for seats, of which it gets all or none. */
export interface Booking extends Ticket {
  /** The seats' numbers. */
  seats: number[];
}

/** The answer to a booking. A refusal is a result, since an exception would stop every member. */
export type BookingResult = { ok: true } | { ok: false; taken: number[] };

/** Hears of the changes on one member. */
export interface SeatsListener {
  /** Seats were sold by the entry at `index`. */
  sold(index: number, seats: number[]): void;
  /** The whole state was replaced by the state after the entry at `index`. */
  restored(index: number): void;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Turns a booking into a command for the log. */
export function encodeBooking(booking: Booking): Uint8Array {
  return encoder.encode(JSON.stringify(booking));
}

/** Reads a command of the log. */
export function decodeBooking(data: Uint8Array): Booking {
  return JSON.parse(decoder.decode(data));
}

/** The state machine. */
export class Seats implements StateMachine<BookingResult> {
  /** The sold seats, by number. */
  tickets: Map<number, Ticket> = new Map();
  readonly #listener: SeatsListener | undefined;

  constructor(listener?: SeatsListener) {
    this.#listener = listener;
  }

  apply(entries: readonly Entry[]): BookingResult[] {
    return entries.map(({ index, data }) => this.#book(index, decodeBooking(data)));
  }

  #book(index: number, { seats, ...ticket }: Booking): BookingResult {
    const free = seats.filter((seat) => !this.tickets.has(seat));
    const taken = seats.filter((seat) => {
      const holder = this.tickets.get(seat);
      return holder !== undefined && holder.bookingId !== ticket.bookingId;
    });
    if (taken.length > 0) return { ok: false, taken };

    for (const seat of free) this.tickets.set(seat, ticket);
    if (free.length > 0) this.#listener?.sold(index, free);
    return { ok: true };
  }

  snapshot(): Uint8Array {
    return encoder.encode(JSON.stringify([...this.tickets]));
  }

  restore(data: Uint8Array, { index }: SnapshotPosition): void {
    this.tickets = new Map(JSON.parse(decoder.decode(data)));
    this.#listener?.restored(index);
  }
}
