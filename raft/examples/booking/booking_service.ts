/** The methods that customers call, on any member. */
import { type EventFeed, type FeedEvent, NotHereError, RpcError } from "../../../rpc/mod.ts";
import { RaftError, type RaftErrorCode, type RaftNode } from "../../mod.ts";
import {
  type Booking,
  type BookingResult,
  encodeBooking,
  type Seats,
  type Ticket,
} from "./seats.ts";

/** An item of the subscription: the seats of one booking, or all sold seats. */
export interface SeatsChange {
  /** `all` comes first, and again if the subscriber has missed too much, or after a restore or recovery. */
  kind: "sold" | "all";
  /** The seats' numbers. */
  seats: number[];
}

const MAX_SEATS = 10_000;
const MAX_TEXT_LENGTH = 1_000;
/** After these errors nothing was written, and another member may do better. */
const NOT_HERE: readonly RaftErrorCode[] = [
  "no_leader",
  "timeout",
  "proposal_dropped",
  "closed",
  "removed",
  "disk",
];

/** The service `Booking`. */
export class BookingService {
  readonly #node: RaftNode<BookingResult>;
  readonly #seats: Seats;
  readonly #feed: EventFeed<SeatsChange>;

  constructor(node: RaftNode<BookingResult>, seats: Seats, feed: EventFeed<SeatsChange>) {
    this.#node = node;
    this.#seats = seats;
    this.#feed = feed;
  }

  /** Books seats. A second call with the same `bookingId` and seats gives the same result. */
  async book(booking: Booking): Promise<BookingResult> {
    const command = encodeBooking(checkBooking(booking));
    const { result } = await this.#node.propose(command).catch(forClient);
    return result;
  }

  /** Returns the holder of each seat, or `null` for a free seat. It misses no earlier booking. */
  async tickets(seats: number[]): Promise<(Ticket | null)[]> {
    checkSeats(seats);
    await this.#node.readIndex().catch(forClient);
    return seats.map((seat) => this.#seats.tickets.get(seat) ?? null);
  }

  /** Counts the sold seats. */
  async countSold(): Promise<number> {
    await this.#node.readIndex().catch(forClient);
    return this.#seats.tickets.size;
  }

  /**
   * Streams the changes. Their ids are log indexes, so a client can resume on any member. A restore
   * or a recovery uses indexes again, and so begins another epoch.
   */
  changes(lastId?: string): AsyncIterable<FeedEvent<SeatsChange, string>> {
    return this.#feed.afterInEpoch(this.#node.epoch, lastId);
  }
}

/** Tells the client whether it may try another member. */
function forClient(error: unknown): never {
  if (!(error instanceof RaftError)) throw error;
  if (NOT_HERE.includes(error.code)) throw new NotHereError(error.message, { cause: error });
  if (error.code !== "outcome_unknown") throw error;
  // The client repeats this call only because it lists the method as idempotent.
  throw new RpcError("unavailable", error.message, { cause: error });
}

/** Checks a booking before it enters the log, where a malformed one would stop every member. */
function checkBooking(booking: Booking): Booking {
  const { seats, bookingId, customer, note } = booking ?? {};
  checkSeats(seats);

  const isText = (text: unknown) => typeof text === "string" && text.length <= MAX_TEXT_LENGTH;
  if (![bookingId, customer, note].every(isText) || bookingId === "") {
    const expected = `a bookingId, a customer and a note of up to ${MAX_TEXT_LENGTH} characters`;
    throw new RpcError("invalid_argument", `A booking needs ${expected}`);
  }
  return { seats: [...new Set(seats)], bookingId, customer, note };
}

function checkSeats(seats: number[]): void {
  const isValid = Array.isArray(seats) && seats.length > 0 && seats.length <= MAX_SEATS &&
    seats.every((seat) => Number.isSafeInteger(seat) && seat >= 0);
  if (!isValid) throw new RpcError("invalid_argument", `Give 1 to ${MAX_SEATS} seat numbers`);
}
