import { type Log, logEntry } from "../../_internal/log.ts";
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { deadline, sleep, systemClock } from "../../_internal/time.ts";
import { DUE, type Key, MESSAGE, messageKeys, SIGNAL } from "./_keys.ts";

/** Options of {@linkcode withQueues}. */
export interface QueueOptions {
  /** The most messages that one listener handles at a time, up to 100, which is the default. */
  concurrency?: number;
  /** The time after which the messages of a listener that has died go to another. Default: 5 seconds. */
  leaseMs?: number;
  /** Receives the errors of handlers and of the connection. Default: `console.error`. */
  log?: Log;
}

type Entry = { key: Key; value?: unknown; versionstamp: string };
type Handler = (value: unknown) => unknown;

/** The parts of `Deno.AtomicOperation` and `Deno.Kv` that queues need. */
interface Atomic {
  check(entry: Entry): Atomic;
  set(key: Key, value: unknown): Atomic;
  delete(key: Key): Atomic;
  commit(): Promise<{ ok: boolean; versionstamp: string }>;
}
interface Kv {
  atomic(): Atomic;
  list(selector: { prefix: Key; start?: Key }, options?: { limit: number }): AsyncIterable<Entry>;
  watch(keys: Key[]): ReadableStream<unknown>;
  close(): void;
}

/** An atomic write has at most this many checks, and so claims at most this many messages. */
const MAX_CONCURRENCY = 100;
const RETRY_MS = 1_000;
/** The time that `close()` leaves listeners to record how their messages ended. */
const CLOSE_MS = 2_000;
const RULES = {
  concurrency: integer(1, MAX_CONCURRENCY),
  leaseMs: integer(1),
  log: "log",
} as const;

function addMessage(atomic: Atomic, value: unknown, options?: object): Atomic {
  const [key, ...others] = messageKeys(options, systemClock.now());
  // The value comes first: if it cannot be serialized, nothing has been added.
  atomic.set(key!, value);
  for (const other of [...others, SIGNAL]) atomic.set(other, null);
  return atomic;
}

function readTicket({ key }: Entry): { dueMs: number; id: string; backoffMs: number[] } {
  const [dueMs, id, ...backoffMs] = key.slice(DUE.length) as [number, string, ...number[]];
  return { dueMs, id, backoffMs };
}

/**
 * One call of `listenQueue()`. A message's ticket is its entry under `DUE`. A listener claims the
 * message by moving the ticket to the end of a lease, so it falls due again if the listener dies.
 */
class Listener {
  readonly #kv: Kv;
  readonly #handler: Handler;
  readonly #options: Required<QueueOptions> & { signal: AbortSignal };
  /** The deliveries under way, each with a function that stops waiting for its handler. */
  readonly #running = new Map<Promise<void>, () => void>();
  /** Aborts when there may be something new to claim. */
  #round = new AbortController();
  #fromMs = 0;
  #nextWholeMs = 0;

  constructor(kv: Kv, handler: Handler, options: Required<QueueOptions> & { signal: AbortSignal }) {
    this.#kv = kv;
    this.#handler = handler;
    this.#options = options;
  }

  readonly #wake = (): void => this.#round.abort();

  readonly #report = (error: unknown): undefined => {
    const { signal, log } = this.#options;
    if (!signal.aborted) log(logEntry("warn", "Cannot use the queue", { error }));
  };

  async run(): Promise<void> {
    this.#options.signal.addEventListener("abort", this.#wake);
    this.#watch().catch(this.#report);
    while (!this.#options.signal.aborted) {
      const { signal } = this.#round = new AbortController();
      await sleep(await this.#claim().catch(this.#report) ?? RETRY_MS, { signal });
    }
    // A handler that closes the database as its last step has finished.
    await sleep(0);
    for (const abandon of this.#running.values()) abandon();
    await Promise.all(this.#running.keys());
  }

  async #watch(): Promise<void> {
    const { signal } = this.#options;
    while (!signal.aborted) {
      const sink = new WritableStream({ write: this.#wake });
      await this.#kv.watch([SIGNAL]).pipeTo(sink, { signal }).catch(this.#report);
      await sleep(RETRY_MS, { signal });
    }
  }

  /**
   * Deleted tickets stay in the store for a while, and slow down a read from the start. Such reads
   * get a share of the time; the others begin shortly before the first ticket of the last one.
   */
  async #firstTickets(limit: number): Promise<Entry[]> {
    const nowMs = systemClock.now();
    const isWhole = systemClock.monotonic() >= this.#nextWholeMs;
    const selector = { prefix: DUE, start: [...DUE, isWhole ? -Infinity : this.#fromMs] };
    const tickets = await Array.fromAsync(this.#kv.list(selector, { limit }));
    const tookMs = systemClock.now() - nowMs;
    if (isWhole) this.#nextWholeMs = systemClock.monotonic() + Math.min(tookMs * 20, 60_000);
    this.#fromMs = Math.min(nowMs, tickets[0] ? readTicket(tickets[0]).dueMs : nowMs) - RETRY_MS;
    return tickets;
  }

  /** Starts on the messages that are due, and returns the time until the next look. */
  async #claim(): Promise<number> {
    const { concurrency, leaseMs } = this.#options;
    const limit = concurrency - this.#running.size;
    const first = limit > 0 ? await this.#firstTickets(limit) : [];
    const waitsMs = first.map((ticket) => readTicket(ticket).dueMs - systemClock.now());
    const due = first.filter((_, index) => waitsMs[index]! <= 0);
    if (due.length === 0) return Math.min(leaseMs, ...waitsMs);
    let previous: Promise<unknown> | undefined;
    for (const ticket of await this.#move(this.#kv.atomic(), due, leaseMs)) {
      const read = Array.fromAsync(this.#kv.list({ prefix: [...MESSAGE, readTicket(ticket).id] }));
      // Messages are read side by side, and handed over in their order.
      const loaded = Promise.all([read, previous]);
      previous = loaded.catch(() => {});
      const abandoned = Promise.withResolvers<"abandoned">();
      const delivery = loaded.then(([entries]) => this.#deliver(ticket, entries, abandoned.promise))
        .catch(this.#report).finally(() => this.#running.delete(delivery)).then(this.#wake);
      this.#running.set(delivery, () => abandoned.resolve("abandoned"));
    }
    return 0;
  }

  /** Makes tickets fall due after a delay. Returns the new ones, or none if another listener has moved one. */
  async #move(atomic: Atomic, tickets: Entry[], delayMs: number, failures = 0): Promise<Entry[]> {
    const keys = tickets.map((ticket) => {
      const { id, backoffMs } = readTicket(ticket);
      const key = [...DUE, systemClock.now() + delayMs, id, ...backoffMs.slice(failures)];
      atomic.check(ticket).delete(ticket.key).set(key, null);
      return key;
    });
    const { ok, versionstamp } = await atomic.commit();
    return ok ? keys.map((key) => ({ key, versionstamp })) : [];
  }

  async #handle(value: unknown): Promise<"done" | "failed" | "abandoned"> {
    if (this.#options.signal.aborted) return "abandoned";
    try {
      await this.#handler(structuredClone(value));
      return "done";
    } catch (error) {
      this.#options.log(logEntry("error", "Exception in queue handler", { error }));
      return "failed";
    }
  }

  /** Runs the handler while it renews the lease, and then removes the message or schedules it again. */
  async #deliver(ticket: Entry, entries: Entry[], abandoned: Promise<"abandoned">): Promise<void> {
    const [message, ...undelivered] = entries;
    // A restore writes tickets before values. The message is tried again when its lease ends.
    if (message === undefined) return;
    const { leaseMs } = this.#options;
    const ended = Promise.race([this.#handle(message.value), abandoned]);
    let outcome;
    while ((outcome = await deadline(ended, leaseMs / 3, () => undefined)) === undefined) {
      const renewed = await this.#move(this.#kv.atomic(), [ticket], leaseMs).catch(this.#report);
      ticket = renewed?.[0] ?? ticket;
    }
    const atomic = this.#kv.atomic();
    const failures = outcome === "failed" ? 1 : 0;
    const delayMs = outcome === "failed" ? readTicket(ticket).backoffMs[0] : 0;
    if (outcome !== "done" && delayMs !== undefined) {
      return void await this.#move(atomic.set(SIGNAL, null), [ticket], delayMs, failures);
    }
    for (const { key } of [ticket, ...entries]) atomic.delete(key);
    for (const { key } of outcome === "failed" ? undelivered : []) {
      atomic.set(key.slice(message.key.length), message.value);
    }
    await atomic.check(ticket).commit();
  }
}

/**
 * Makes `enqueue()`, `atomic().enqueue()` and `listenQueue()` work on a remote Deno KV database, which
 * KV Connect cannot dequeue from. Messages are entries of the database, and are delivered at least once.
 *
 * @example
 * ```ts ignore
 * const kv = withQueues(await Deno.openKv("http://127.0.0.1:4512"));
 * kv.listenQueue((message) => console.log(message));
 * ```
 *
 * @param database What `Deno.openKv()` or `openKv()` of `@deno/kv` has opened. It is changed and returned.
 */
export function withQueues<Database extends { atomic(): unknown }>(
  database: Database,
  options?: QueueOptions,
): Database {
  checkValue("withQueues()", "database.atomic", database?.atomic, "function");
  const given = checkOptions("withQueues()", options ?? {}, RULES);
  const { concurrency = MAX_CONCURRENCY, leaseMs = 5_000, log = console.error } = given;
  const kv = database as unknown as Kv;
  const client = { atomic: kv.atomic.bind(kv), close: kv.close.bind(kv) };
  const closing = new AbortController();
  const { signal } = closing;
  const closed = Promise.withResolvers<void>();
  const listeners: Promise<void>[] = [];
  const close = () => {
    if (signal.aborted) return;
    closing.abort();
    if (listeners.length === 0) return client.close();
    closed.resolve(deadline(Promise.all(listeners), CLOSE_MS, () => {}).then(client.close));
  };
  return Object.assign(database, {
    atomic(): Atomic {
      const atomic = client.atomic();
      return Object.assign(atomic, { enqueue: addMessage.bind(undefined, atomic) });
    },
    async enqueue(value: unknown, options?: object): Promise<unknown> {
      return await addMessage(client.atomic(), value, options).commit();
    },
    async listenQueue(handler: Handler): Promise<void> {
      checkValue("listenQueue()", "handler", handler, "function");
      if (signal.aborted) throw new Error("Queue already closed");
      listeners.push(new Listener(kv, handler, { concurrency, leaseMs, log, signal }).run());
      await closed.promise;
    },
    close,
    [Symbol.dispose]: close,
  });
}
