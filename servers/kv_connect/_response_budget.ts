/** The bound on the memory of large responses, from before they are read until the client has them. */
import { WaitList } from "../../_internal/sync/wait_list.ts";
import { type Clock, timeoutSignal, type Timer } from "../../_internal/time.ts";
import { KvConnectError } from "./kv_connect_error.ts";

/** How long a read waits for room, and how long a client may leave its response unread. */
const PATIENCE_MS = 30_000;

/** A share of the budget. */
export interface Reservation {
  /** Gives back all but this many bytes. */
  shrink(sizeBytes: number): void;
}

/** Hands out bytes in the order of asking. A request for more than all of them runs alone. */
export class ResponseBudget {
  readonly #limitBytes: number;
  readonly #clock: Clock;
  readonly #waiting = new WaitList<void, number>();
  #heldBytes = 0;

  constructor(limitBytes: number, clock: Clock) {
    this.#limitBytes = limitBytes;
    this.#clock = clock;
  }

  /** Tells whether a reservation would be granted at once. */
  hasRoom(sizeBytes: number): boolean {
    return this.#waiting.first === undefined && this.#fits(sizeBytes);
  }

  /** @throws {KvConnectError} `unavailable`, if there is no room in time. */
  async reserve(sizeBytes: number): Promise<Reservation> {
    if (this.hasRoom(sizeBytes)) this.#heldBytes += sizeBytes;
    else {
      using timeout = timeoutSignal(PATIENCE_MS, this.#clock);
      await this.#waiting.wait(sizeBytes, timeout.signal, () => this.#admit()).catch(() => {
        throw new KvConnectError("unavailable", "Too many large reads are under way; try again");
      });
    }
    return {
      shrink: (keptBytes) => {
        this.#heldBytes -= sizeBytes - Math.min(sizeBytes, keptBytes);
        sizeBytes = Math.min(sizeBytes, keptBytes);
        this.#admit();
      },
    };
  }

  /** Sends pieces as the client takes them, and gives the reservation back at the end. */
  stream(pieces: Iterator<Uint8Array>, reservation: Reservation): ReadableStream<Uint8Array> {
    let idle: Timer | undefined;
    const end = (): void => {
      idle?.cancel();
      pieces.return?.();
      reservation.shrink(0);
    };
    const awaitClient = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
      idle?.cancel();
      idle = this.#clock.after(PATIENCE_MS, () => {
        end();
        controller.error(new Error("The client does not read its response"));
      });
    };
    return new ReadableStream({
      start: awaitClient,
      pull(controller) {
        const { done, value } = pieces.next();
        if (done) {
          end();
          controller.close();
        } else {
          awaitClient(controller);
          controller.enqueue(value);
        }
      },
      cancel: end,
    }, { highWaterMark: 0 });
  }

  #fits(sizeBytes: number): boolean {
    return this.#heldBytes === 0 || this.#heldBytes + sizeBytes <= this.#limitBytes;
  }

  #admit(): void {
    while (this.#waiting.first !== undefined && this.#fits(this.#waiting.first.data)) {
      const waiter = this.#waiting.shift()!;
      this.#heldBytes += waiter.data;
      waiter.resolve();
    }
  }
}
