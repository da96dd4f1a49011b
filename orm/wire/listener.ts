import { Deque } from "@std/data-structures/deque";
import { backoffMs } from "../../_internal/backoff.ts";
import { checkOptions } from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { BAD_QUERY } from "../base/options.ts";
import { quote } from "../sql_text/sql_tokens.ts";
import { DatabaseError } from "../errors.ts";
import { bindCallbacks, callListener, CONNECTION_CALLBACKS } from "./call_listener.ts";
import { RECONNECT_BACKOFF } from "./hosts.ts";
import { connect } from "./_connect.ts";
import type { Notification, PostgresConnection } from "./connection.ts";
import { type ConnectionOptions, optionsOf } from "./options.ts";

/** How many messages wait for a slow reader by default. */
const MAX_QUEUED = 10_000;

const noop = (): void => {};

/** Options of a {@linkcode PostgresListener}. */
export interface ListenerOptions {
  /** Called when the connection was lost, before it is tried again. Messages may be missed. */
  onLost?: (error: unknown) => void;
  /** Called when all channels are listened on again: the time to look at what may have been missed. */
  onRestored?: () => void;
  /** How often the server is pinged, in milliseconds; 30,000 by default. */
  heartbeatMs?: number;
}

const LISTENER_RULES = {
  onLost: "function",
  onRestored: "function",
  heartbeatMs: "positive",
} as const;
const LISTEN_RULES = { signal: "signal", maxQueued: "nonNegative" } as const;

/** One who listens. */
class ChannelSubscriber {
  readonly queue = new Deque<Notification>();
  readonly maxQueued: number;
  ended = false;
  error: unknown;
  wake: () => void = noop;

  constructor(maxQueued: number) {
    this.maxQueued = maxQueued;
  }

  push(notification: Notification): void {
    if (this.queue.length >= this.maxQueued) {
      this.fail(
        new DatabaseError("busy", `${this.maxQueued} messages wait to be read: the reader is slow`),
      );
      return;
    }
    this.queue.pushBack(notification);
    this.wake();
  }

  fail(error: unknown): void {
    this.error ??= error;
    this.end();
  }

  end(): void {
    this.ended = true;
    this.wake();
  }
}

/**
 * The messages of one channel.
 *
 * @category Drivers
 */
export interface Subscription extends AsyncIterableIterator<Notification>, AsyncDisposable {
  /** Settles when the server has confirmed that it will send the messages; rejects if it refuses. */
  readonly ready: Promise<void>;
  /** Stops listening. */
  return(): Promise<IteratorResult<Notification>>;
}

/**
 * Listens on channels over one connection of its own, which it opens for the first and closes after
 * the last. If that is lost, it connects again and listens again; what was sent in between is lost.
 *
 * @example Needs a server
 * ```ts ignore
 * import { PostgresListener } from "@groundwork/std/orm/postgres";
 *
 * await using listener = new PostgresListener("postgres://ada@127.0.0.1/app");
 * for await (const { payload } of listener.listen("jobs")) console.log(payload);
 * ```
 *
 * @see {@linkcode PostgresPool} for an example.
 *
 * @category Drivers
 */
export class PostgresListener implements AsyncDisposable {
  readonly #options: ConnectionOptions;
  readonly #hooks: ListenerOptions;
  readonly #channels = new Map<string, Set<ChannelSubscriber>>();
  readonly #abort = new AbortController();
  #connection: PostgresConnection | undefined;
  #connecting: Promise<PostgresConnection> | undefined;
  #closed = false;

  /** Makes a listener; it connects when it is first used. */
  constructor(target: string | URL | ConnectionOptions, options: ListenerOptions = {}) {
    this.#options = bindCallbacks(optionsOf(target), CONNECTION_CALLBACKS);
    const hooks = checkOptions("PostgresListener", options, LISTENER_RULES, BAD_QUERY);
    this.#hooks = bindCallbacks(hooks, ["onLost", "onRestored"]);
  }

  /** The server process that it is connected to; `undefined` while it is not. */
  get processId(): number | undefined {
    return this.#connection?.processId;
  }

  /**
   * Listens on a channel until the iteration ends or the signal does.
   *
   * A reader that lets more than `maxQueued` messages (10,000 by default) wait gets a
   * {@linkcode DatabaseError} with code `busy`.
   */
  listen(
    channel: string,
    options: {
      /** Cancels the operation. @default {none} */
      signal?: AbortSignal;
      /** The maximum number of unread notifications. @default {10000} */
      maxQueued?: number;
    } = {},
  ): Subscription {
    if (this.#closed) throw new DatabaseError("closed", "The listener is closed");
    const { signal, maxQueued = MAX_QUEUED } = checkOptions(
      "listen()",
      options,
      LISTEN_RULES,
      BAD_QUERY,
    );
    const subscriber = new ChannelSubscriber(maxQueued);
    const stop = () => this.#remove(channel, subscriber);
    signal?.addEventListener("abort", stop, { once: true });
    const ready = signal?.aborted ? Promise.resolve() : this.#add(channel, subscriber);
    ready.catch((error) => {
      subscriber.fail(error);
      this.#remove(channel, subscriber);
    });
    if (signal?.aborted) subscriber.end();
    const end = async (): Promise<IteratorResult<Notification>> => {
      signal?.removeEventListener("abort", stop);
      await stop();
      return { done: true, value: undefined };
    };
    return {
      ready,
      async next(): Promise<IteratorResult<Notification>> {
        for (;;) {
          const value = subscriber.queue.popFront();
          if (value !== undefined) return { done: false, value };
          if (subscriber.ended) {
            const { error } = subscriber;
            subscriber.error = undefined;
            if (error !== undefined) throw error;
            return { done: true, value: undefined };
          }
          await new Promise<void>((resolve) => subscriber.wake = resolve);
        }
      },
      return: end,
      [Symbol.asyncIterator]() {
        return this;
      },
      async [Symbol.asyncDispose]() {
        await end();
      },
    };
  }

  async #add(channel: string, subscriber: ChannelSubscriber): Promise<void> {
    let subscribers = this.#channels.get(channel);
    if (subscribers === undefined) this.#channels.set(channel, subscribers = new Set());
    subscribers.add(subscriber);
    const connection = await this.#connect();
    await connection.script(`LISTEN ${quote(channel)}`);
  }

  async #remove(channel: string, subscriber: ChannelSubscriber): Promise<void> {
    subscriber.end();
    const subscribers = this.#channels.get(channel);
    if (!subscribers?.delete(subscriber) || subscribers.size > 0) return;
    this.#channels.delete(channel);
    const connection = this.#connection;
    if (this.#channels.size === 0) {
      this.#connection = undefined;
      await connection?.close();
    } else await connection?.script(`UNLISTEN ${quote(channel)}`).catch(noop);
  }

  #connect(): Promise<PostgresConnection> {
    if (this.#connection !== undefined) return Promise.resolve(this.#connection);
    return this.#connecting ??= outsideTrace(() => this.#open()).finally(() =>
      this.#connecting = undefined
    );
  }

  async #open(): Promise<PostgresConnection> {
    const connection = await connect(this.#options, { signal: this.#abort.signal });
    if (this.#channels.size === 0) {
      await connection.close();
      throw new DatabaseError("closed", "Nobody listens any more");
    }
    connection.onNotification = (notification) => {
      for (const one of this.#channels.get(notification.channel) ?? []) one.push(notification);
    };
    this.#connection = connection;
    const heartbeat = systemClock.every(
      this.#hooks.heartbeatMs ?? 30_000,
      () => connection.closed || connection.ping(),
    );
    connection.ended.then(() => {
      heartbeat.cancel();
      if (this.#connection !== connection) return;
      this.#connection = undefined;
      if (!this.#closed && this.#channels.size > 0) this.#restore(connection.lost);
    });
    // Whoever opened it, it hears all channels from the start. One that is refused tells its own caller.
    const names = [...this.#channels.keys()].map(quote);
    await Promise.allSettled(names.map((name) => connection.script(`LISTEN ${name}`)));
    return connection;
  }

  /** Connects and listens again, until it works or nobody listens any more. */
  async #restore(error: unknown): Promise<void> {
    callListener("onLost", () => this.#hooks.onLost?.(error));
    for (let attempt = 0; !this.#closed && this.#channels.size > 0; attempt++) {
      const connection = await this.#connect().catch(noop);
      // The end of one that was lost again starts this anew.
      if (connection?.closed) return;
      if (connection) return callListener("onRestored", () => this.#hooks.onRestored?.());
      await sleep(backoffMs(attempt, RECONNECT_BACKOFF), { signal: this.#abort.signal });
    }
  }

  /** Ends all iterations and closes the connection. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#abort.abort();
    for (const subscribers of this.#channels.values()) {
      for (const subscriber of subscribers) subscriber.end();
    }
    this.#channels.clear();
    await this.#connecting?.catch(noop);
    const connection = this.#connection;
    this.#connection = undefined;
    await connection?.close();
  }

  /** The same as {@linkcode close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
