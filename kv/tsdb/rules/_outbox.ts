/** The notices that wait for one receiver. A slow or dead receiver holds back no other. */
import { backoffMs } from "../../../_internal/backoff.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { type Clock, deadline, sleep } from "../../../_internal/time.ts";
import { labelsKey, type Notice } from "../../series/internal.ts";
import type { Endpoint } from "../scrape/endpoint.ts";

export interface Receiver {
  readonly url: URL;
  readonly endpoint: Endpoint;
  readonly timeoutMs: number;
  /** Returns the JSON body for some notices. */
  format(notices: readonly Notice[]): unknown;
}

const CAPACITY = 10_000, BATCH_SIZE = 256;
const BACKOFF = { baseMs: 1000, maxMs: 30_000, jitter: 0.5 };
const DRAIN_MS = 2000;

export class Outbox {
  /** A reload replaces it, if the URL stays the same. */
  receiver: Receiver;
  /** The latest notice of each occurrence of an alert. */
  readonly #waiting = new Map<string, Notice>();
  readonly #clock: Clock;
  readonly #warn: (reason: string) => void;
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #sending: Promise<void> | undefined;

  constructor(receiver: Receiver, clock: Clock, warn: (reason: string) => void) {
    this.receiver = receiver;
    this.#clock = clock;
    this.#warn = warn;
  }

  add(notices: readonly Notice[]): void {
    for (const notice of notices) {
      this.#waiting.set(labelsKey([String(notice.startMs), ...notice.labels]), notice);
    }
    const excess = this.#waiting.size - CAPACITY;
    if (excess > 0) {
      for (const key of [...this.#waiting.keys()].slice(0, excess)) this.#waiting.delete(key);
      this.#warn(`the queue is full; ${excess} of its oldest alerts were dropped`);
    }
    if (this.#waiting.size > 0) this.#sending ??= this.#send();
  }

  /** Gives the waiting notices one more attempt, for at most two seconds. */
  async close(): Promise<void> {
    this.#closing.abort();
    if (this.#sending) await deadline(this.#sending, DRAIN_MS, () => this.#closed.abort());
    await this.#sending;
    if (this.#waiting.size > 0) this.#warn(`${this.#waiting.size} alerts were left unsent`);
  }

  async #send(): Promise<void> {
    for (let failures = 0; this.#waiting.size > 0;) {
      const batch = [...this.#waiting].slice(0, BATCH_SIZE), isLast = this.#closing.signal.aborted;
      const status = await this.#post(batch.map(([, notice]) => notice)).catch(messageOf);
      const isFinal = typeof status === "number" && status < 500 && status !== 408 &&
        status !== 429;
      if (isFinal) {
        if (status >= 300) this.#warn(`HTTP status ${status}; ${batch.length} alerts were dropped`);
        for (const [key, it] of batch) if (this.#waiting.get(key) === it) this.#waiting.delete(key);
        failures = 0;
        continue;
      }
      if (failures === 0) this.#warn(typeof status === "number" ? `HTTP status ${status}` : status);
      if (isLast) break;
      await sleep(backoffMs(failures++, BACKOFF), {
        clock: this.#clock,
        signal: this.#closing.signal,
      });
    }
    this.#sending = undefined;
  }

  #post(notices: readonly Notice[]): Promise<number> {
    const { url, endpoint, timeoutMs, format } = this.receiver;
    return endpoint.exchange(url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(format(notices)),
      timeoutMs,
      signal: this.#closed.signal,
    }, ({ status }) => status);
  }
}
