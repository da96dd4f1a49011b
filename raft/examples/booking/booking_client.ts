/** A client of the booking service, which uses whichever members work. */
import { BalancedClient, type FeedEvent, type Remote, subscribe } from "../../../rpc/mod.ts";
import type { BookingService, SeatsChange } from "./booking_service.ts";

/** A connection to the cluster. */
export interface BookingClient extends AsyncDisposable {
  /** The service's methods. */
  readonly booking: Remote<BookingService>;
  /** Follows the sales through restarts of members, without a gap or a repetition. */
  watch(signal?: AbortSignal): AsyncGenerator<FeedEvent<SeatsChange, string>, void>;
}

const CALL_TIMEOUT_MS = 30_000;

/** Connects to the members at these URLs. */
export async function connectBooking(urls: readonly string[]): Promise<BookingClient> {
  const client = await BalancedClient.connect(urls, {
    // A booking has an id, so it may be repeated when its outcome is not known.
    idempotent: ["Booking.*"],
    // Until a new leader is elected, every try can fail at once. The default two would not last.
    retries: 30,
    // A member that dies takes all its running calls with it, and each needs a retry.
    retryBudget: { minPerSecond: 100 },
    keepAliveMs: 10_000,
  });
  const { changes } = client.service<BookingService>("Booking");

  return {
    booking: client.service<BookingService>("Booking", { timeoutMs: CALL_TIMEOUT_MS }),
    watch: (signal) => subscribe(changes, signal === undefined ? {} : { signal }),
    [Symbol.asyncDispose]: () => client.close(),
  };
}
