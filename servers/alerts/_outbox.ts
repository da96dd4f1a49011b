/** The messages that wait for one receiver. A slow or dead receiver holds back no other. */
import { backoffMs } from "../../_internal/backoff.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { type Clock, deadline, sleep } from "../../_internal/time.ts";
import { labelsKey } from "../series/internal.ts";
import type { Message } from "./notice.ts";

export interface Receiver {
  /** Its name in logs and metrics. The path of a URL is left out, since it is often the secret. */
  readonly name: string;
  readonly sendsResolved: boolean;
  /** Resolves to a remark, if the message went out otherwise than its author may expect. */
  deliver(message: Message, signal: AbortSignal): Promise<string | void>;
}

/** A failure that may be the fault of the message, so that the next one is worth a try. */
export class Refusal extends Error {}

/** `refusedAt` is the number of deliveries at its first refusal. */
type Entry = { key: string; message: Message; refusedAt?: number };

const CAPACITY = 10_000, BATCH_SIZE = 256;
const BACKOFF = { baseMs: 1000, maxMs: 30_000, jitter: 0.5 };
const DRAIN_MS = 2000;

export class Outbox {
  /** The reason for the last failure, until nothing waits. */
  error: string | undefined;
  /** `sent` and `failed` count requests, and the others alerts. */
  readonly counts = { sent: 0, failed: 0, alertsSent: 0, alertsFailed: 0, dropped: 0 };
  readonly waiting: Map<string, Entry> = new Map();
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #lastRemark: string | undefined;
  #sending: Promise<void> | undefined;

  /**
   * @param receiver A reload replaces it.
   * @param onRemoval Called when messages have been delivered or dropped.
   */
  constructor(
    public receiver: Receiver,
    readonly clock: Clock,
    readonly warn: (why: string, summary?: string) => void,
    readonly onRemoval: () => void,
  ) {}

  /** A message replaces a waiting one that has the same alerts in the same states. */
  add(messages: readonly Message[]): void {
    for (const message of messages) {
      const states = message.notices.map((it) => [it.isResolved, it.startMs, labelsKey(it.labels)]);
      const key = JSON.stringify([message.group?.key, states]);
      this.waiting.delete(key);
      this.waiting.set(key, { key, message });
    }
    const excess = this.waiting.size - CAPACITY;
    if (excess > 0) this.#drop([...this.waiting.values()].slice(0, excess), "the queue is full");
    if (this.waiting.size > 0) this.#sending ??= this.#send();
  }

  /** Gives the waiting messages one more attempt, for at most two seconds. `areKept` says that a restart sends the rest. */
  async close(areKept = false): Promise<void> {
    this.#closing.abort();
    if (this.#sending) await deadline(this.#sending, DRAIN_MS, () => this.#closed.abort());
    await this.#sending;
    if (this.waiting.size > 0 && !areKept) {
      this.warn(`${this.waiting.size} notifications were left unsent`);
    }
  }

  #drop(entries: readonly Entry[], reason: string): void {
    for (const { key } of entries) this.waiting.delete(key);
    for (const { message } of entries) this.counts.dropped += message.notices.length;
    this.onRemoval();
    this.warn(`${reason}; ${entries.length} notifications were dropped`);
  }

  async #send(): Promise<void> {
    const { clock, counts } = this, { signal } = this.#closing;
    for (let failures = 0; this.waiting.size > 0;) {
      const isLast = signal.aborted, { failed } = counts;
      await this.#sendRound([...this.waiting.values()]);
      if (counts.failed === failed) failures = 0;
      else if (isLast) break;
      else await sleep(backoffMs(failures++, BACKOFF), { clock, signal });
    }
    this.error = this.#sending = undefined;
  }

  /** Tries the entries in order. Alerts without a group share requests. */
  async #sendRound(entries: Entry[]): Promise<void> {
    while (entries.length > 0) {
      const { message, refusedAt = Infinity } = entries[0]!, { counts, waiting } = this;
      const batch = entries.splice(0, message.group || refusedAt < counts.sent ? 1 : BATCH_SIZE);
      const notices = batch.flatMap((it) => it.message.notices);
      try {
        const remark = await this.receiver.deliver({ ...message, notices }, this.#closed.signal);
        for (const it of batch) if (waiting.get(it.key) === it) waiting.delete(it.key);
        this.onRemoval();
        counts.sent++;
        counts.alertsSent += notices.length;

        if (!remark || remark === this.#lastRemark) continue;
        this.#lastRemark = remark;
        this.warn(remark, "an alert was sent with changes");
      } catch (error) {
        counts.failed++;
        counts.alertsFailed += notices.length;
        if (this.error === undefined) this.warn(messageOf(error));
        this.error = messageOf(error);
        if (!(error instanceof Refusal)) return;
        // Only a receiver that has taken another message meanwhile shows that this one is at fault.
        if (refusedAt < counts.sent) this.#drop(batch, this.error);
        for (const entry of batch) entry.refusedAt ??= counts.sent;
      }
    }
  }
}
