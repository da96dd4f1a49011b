import { Deque } from "@std/data-structures/deque";
import { checkOptions, checkValue } from "../_internal/options.ts";
import { partitionPoint } from "../_internal/partition_point.ts";
import { Waiters } from "../_internal/sync/waiters.ts";
import { copyArguments, withInstances } from "./codecs/copy_arguments.ts";
import { measureValue } from "./codecs/measure_value.ts";
import { fixedItems, startIds } from "./connection/call_frame.ts";
import { currentPositions, markStart } from "./connection/start_position.ts";
import { runningCall } from "./context.ts";
import { RpcError } from "./rpc_error.ts";
import { shutdownSignal } from "./shutdown_signal.ts";

/**
 * An event of an {@linkcode EventFeed}.
 *
 * @category Server
 */
export interface FeedEvent<Data, Id = number> {
  /** Its position, from which a subscriber can resume. */
  readonly id: Id;
  /** The published value. */
  readonly data: Data;
}

/**
 * Options of an {@linkcode EventFeed}.
 *
 * @category Server
 */
export interface EventFeedOptions<Data> {
  /** How many of the latest events are kept for subscribers that resume or are slow. @default {1000} */
  maxEvents?: number;
  /**
   * About how many bytes the kept events may take. The latest event is kept whatever its size.
   *
   * @default {64 MiB}
   */
  maxBytes?: number;
  /**
   * The id of the last event before this feed was made, as after a restart, or 0 if there was none.
   *
   * @default {unknown: a subscriber whose id the feed has not seen counts as one that missed events}
   */
  lastId?: number;
  /**
   * Returns the whole state after the last event. It is the first event of a new subscriber, and
   * replaces the events that are no longer kept.
   *
   * @default {a new subscriber begins with the next event, and one that has missed events fails}
   */
  snapshot?: () => Data;
}

interface KeptEvent<Data> {
  readonly event: FeedEvent<Data>;
  readonly sizeBytes: number;
}

const DEFAULT_MAX_BYTES = 64 * 2 ** 20;
/** The position of a quiet subscriber lags by up to two checkpoints, and has to stay in the history. */
const CHECKPOINTS_IN_HISTORY = 8;
const RULES = {
  maxEvents: "positive",
  maxBytes: "positive",
  lastId: "nonNegative",
  snapshot: "function",
} as const;
const ID_IN_EPOCH = /^(?<epoch>.*):(?<id>\d+)$/s;

/**
 * Turns events into streams that can resume. All subscribers read one bounded history, so a slow
 * subscriber costs no memory. Take the ids from something that all servers share and that survives
 * a restart, such as a row's sequence number or the index of a Raft entry. If a restored backup can
 * use ids again, stream with {@linkcode EventFeed.afterInEpoch}.
 *
 * @example
 * ```ts
 * import { EventFeed, RpcClient, RpcServer, subscribe } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const feed = new EventFeed<string>();
 * const Chat = { messages: (lastId?: number) => feed.after(lastId) };
 * await using server = new RpcServer({ services: { Chat } });
 * await using client = await RpcClient.connect(server);
 * const chat = client.service<typeof Chat>("Chat");
 *
 * feed.publish(1, "Hello");
 * feed.publish(2, "Anyone?");
 * for await (const event of subscribe(chat.messages, { lastId: 1 })) {
 *   assertEquals(event, { id: 2, data: "Anyone?" });
 *   break;
 * }
 * ```
 *
 * @category Server
 */
export class EventFeed<Data> {
  readonly #maxEvents: number;
  readonly #maxBytes: number;
  readonly #snapshot: (() => Data) | undefined;
  readonly #waiters = new Waiters();
  readonly #history = new Deque<KeptEvent<Data>>();
  #historyBytes = 0;
  /** Every event after this id is kept. */
  #keptAfterId: number;
  #lastId: number;
  /** Whether the feed was told where its ids continue. */
  #knowsStart: boolean;
  #firstId: number | undefined;
  #closeReason: RpcError | undefined;

  /** Makes a feed without events. */
  constructor(options: EventFeedOptions<Data> = {}) {
    options = checkOptions("EventFeed", options, RULES);
    const { maxEvents = 1_000, maxBytes = DEFAULT_MAX_BYTES, lastId = 0, snapshot } = options;
    this.#maxEvents = maxEvents;
    this.#maxBytes = maxBytes;
    this.#snapshot = snapshot;
    this.#knowsStart = options.lastId !== undefined;
    this.#keptAfterId = this.#lastId = lastId;
  }

  /**
   * Sends an event to all subscribers, with a copy of `data` as it is at the call. Ids may have gaps.
   *
   * @throws {RangeError} If `id` is not an integer above the last id.
   *
   * @example
   * ```ts
   * import { EventFeed } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const feed = new EventFeed<string>();
   * const next = feed.after().next();
   * feed.publish(7, "Hello");
   * assertEquals((await next).value, { id: 7, data: "Hello" });
   * ```
   */
  publish(id: number, data: Data): void {
    if (!Number.isSafeInteger(id) || id <= this.#lastId) {
      throw new RangeError(`Cannot publish event ${id}: expected an integer above ${this.#lastId}`);
    }

    const kept = fixEvent(id, data);
    this.#history.pushBack(kept);
    this.#historyBytes += kept.sizeBytes;
    while (this.#history.length > 1 && this.#isOverfull()) {
      const { event, sizeBytes } = this.#history.popFront()!;
      this.#historyBytes -= sizeBytes;
      this.#keptAfterId = event.id;
    }

    this.#firstId ??= id;
    this.#lastId = id;
    this.#waiters.wake();
  }

  /**
   * Forgets all events, and goes on after `lastId`. Call it when the state was replaced as a whole.
   *
   * @throws {RangeError} If `lastId` is not an integer, or is below the last id.
   */
  reset(lastId: number): void {
    if (!Number.isSafeInteger(lastId) || lastId < this.#lastId) {
      throw new RangeError(
        `Cannot reset to ${lastId}: expected an integer from ${this.#lastId} on`,
      );
    }

    this.#history.clear();
    this.#historyBytes = 0;
    this.#knowsStart = true;
    this.#keptAfterId = this.#lastId = lastId;
    this.#waiters.wake();
  }

  /**
   * Yields the events after `lastId`, and then each new event. If `lastId` comes from a server that
   * is further ahead, a feed that was given its own `lastId` waits for the events beyond that id.
   *
   * As a method's result, the stream ends with its call, and throws `unavailable` as soon as the
   * server begins to shut down. Elsewhere, and in a generator that has already awaited something,
   * pass a `signal`, such as `shutdownSignal()`.
   *
   * @throws {RpcError} With the code `not_found` if some of the events are no longer kept and the
   * feed has no `snapshot`, or `invalid_argument` if `lastId` is not an id.
   *
   * @example
   * ```ts
   * import { EventFeed } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const feed = new EventFeed<string>();
   * feed.publish(1, "Hello");
   * feed.publish(2, "Anyone?");
   * assertEquals((await feed.after(1).next()).value.data, "Anyone?");
   * ```
   */
  after(lastId?: number, options: {
    /** Ends the stream, which throws the signal's reason. @default {the call's `shutdownSignal()`} */
    signal?: AbortSignal;
  } = {}): AsyncGenerator<FeedEvent<Data>, never, undefined> {
    return this.#after(lastId, options);
  }

  #after(
    lastId: number | undefined,
    options: { signal?: AbortSignal },
    toPosition: (id: number) => unknown = (id) => id,
  ): AsyncGenerator<FeedEvent<Data>, never, undefined> {
    const { signal } = checkOptions("after()", options, { signal: "signal" });
    if (lastId !== undefined && !(Number.isSafeInteger(lastId) && lastId >= 0)) {
      throw new RpcError("invalid_argument", "The last id must be an integer from 0 on");
    }

    if (lastId !== undefined) return this.#follow(lastId, signal, toPosition);
    if (this.#snapshot !== undefined) return this.#follow(-1, signal, toPosition);

    // `subscribe()` resumes from here if it is interrupted before the first event.
    const events = this.#follow(this.#lastId, signal, toPosition);
    markStart(events, this.#lastId);
    return events;
  }

  /**
   * Like {@linkcode after}, for ids that are used again after a backup is restored. `epoch` names
   * the present history, as `RaftNode.epoch` does, and the ids are texts that include it. A
   * subscriber with an id of another epoch counts as one that has missed events.
   *
   * @throws {RpcError} As {@linkcode after} does.
   *
   * @example
   * ```ts
   * import { EventFeed } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const feed = new EventFeed({ lastId: 7, snapshot: () => "everything" });
   * const { value } = await feed.afterInEpoch("b", "a:9").next();
   * assertEquals(value, { id: "b:7", data: "everything" });
   * ```
   */
  afterInEpoch(epoch: string, lastId?: string, options: {
    /** Ends the stream, which throws the signal's reason. @default {the call's `shutdownSignal()`} */
    signal?: AbortSignal;
  } = {}): AsyncGenerator<FeedEvent<Data, string>, void, undefined> {
    checkValue("afterInEpoch()", "epoch", epoch, "string");
    const after = (id?: number) =>
      inEpoch(epoch, this.#after(id, options, (at) => `${epoch}:${at}`));
    if (lastId === undefined) return after();

    const parts = typeof lastId === "string" ? ID_IN_EPOCH.exec(lastId)?.groups : undefined;
    if (parts === undefined) {
      throw new RpcError(
        "invalid_argument",
        "The last id must be an epoch, a colon and an integer",
      );
    }
    if (parts.epoch === epoch) return after(Number(parts.id));
    if (this.#snapshot !== undefined) return after();
    throw new RpcError("not_found", `The event ${lastId} is of another epoch`);
  }

  /** Ends all streams, present and future, with `unavailable`, so that their clients resume elsewhere. */
  close(): void {
    this.#closeReason ??= new RpcError("unavailable", "The feed is closed");
    this.#waiters.wake();
  }

  async *#follow(
    seenId: number,
    signal: AbortSignal | undefined,
    toPosition: (id: number) => unknown,
  ): AsyncGenerator<FeedEvent<Data>, never, undefined> {
    if (signal === undefined && runningCall() !== undefined) signal = shutdownSignal();
    const positions = currentPositions();
    let sinceCheckpoint = 0;

    while (true) {
      signal?.throwIfAborted();
      if (this.#closeReason !== undefined) throw this.#closeReason;
      const hasMissed = seenId < this.#keptAfterId || this.#isOfEarlierFeed(seenId);
      if (!hasMissed && seenId >= this.#lastId) {
        await this.#waiters.wait(signal);
        continue;
      }

      const event = hasMissed ? this.#wholeState(seenId) : this.#next(seenId);
      seenId = event.id;
      positions?.read(toPosition(seenId));
      yield event;

      if (++sinceCheckpoint < this.#history.length / CHECKPOINTS_IN_HISTORY) continue;
      sinceCheckpoint = 0;
      positions?.checkpoint(toPosition(seenId));
    }
  }

  /** Whether an id is from before a restart, so that events after it may be lost or numbered anew. */
  #isOfEarlierFeed(seenId: number): boolean {
    if (this.#knowsStart || seenId === 0) return false;
    // Without a snapshot, the first event may yet show that nothing was missed.
    if (this.#firstId === undefined) return this.#snapshot !== undefined;
    return seenId < this.#firstId - 1 || seenId > this.#lastId;
  }

  #isOverfull(): boolean {
    return this.#history.length > this.#maxEvents || this.#historyBytes > this.#maxBytes;
  }

  #wholeState(seenId: number): FeedEvent<Data> {
    if (this.#snapshot !== undefined) return fixEvent(this.#lastId, this.#snapshot()).event;
    throw new RpcError("not_found", `The events after ${seenId} are no longer kept`);
  }

  #next(seenId: number): FeedEvent<Data> {
    return this.#at(partitionPoint(0, this.#history.length, (at) => this.#at(at).id <= seenId));
  }

  #at(position: number): FeedEvent<Data> {
    return this.#history.at(position)!.event;
  }
}

/** Makes an event that later changes of `data` do not reach. */
function fixEvent<Data>(id: number, data: Data): KeptEvent<Data> {
  const copied = copyArguments([data]);
  const fixed = { id, data: copied[0] as Data };
  const { sizeBytes, hasInstances } = measureValue(fixed.data);
  if (!hasInstances) return { event: fixed, sizeBytes };

  // The copy of an instance lacks private fields, so code in this process gets the instance itself.
  const event = { id, data: withInstances(copied)[0] as Data };
  fixedItems.set(event, fixed);
  return { event, sizeBytes: 2 * sizeBytes };
}

function inEpoch<Data>(
  epoch: string,
  events: AsyncIterable<FeedEvent<Data>>,
): AsyncGenerator<FeedEvent<Data, string>, void, undefined> {
  const stream = withEpochIds(epoch, events);
  if (startIds.has(events)) markStart(stream, `${epoch}:${startIds.get(events)}`);
  return stream;
}

async function* withEpochIds<Data>(
  epoch: string,
  events: AsyncIterable<FeedEvent<Data>>,
): AsyncGenerator<FeedEvent<Data, string>, void, undefined> {
  for await (const event of events) {
    const item = { id: `${epoch}:${event.id}`, data: event.data };
    const fixed = fixedItems.get(event);
    if (fixed !== undefined) fixedItems.set(item, { ...fixed, id: item.id });
    yield item;
  }
}
