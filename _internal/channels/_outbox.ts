import { pause, type Store } from "./_store.ts";
import { Kind, NO_ID, randomToken, sequenceOf } from "./channel_log.ts";

/** How many messages of one channel may wait for the store. */
export const MAX_WAITING = 10_000;
/** How many go into one append. */
const MAX_BATCH = 100;

interface Waiting extends PromiseWithResolvers<void> {
  readonly text: string;
}

/**
 * Appends one channel's messages in order. It marks a gap in the log if an append fails, or if the
 * store turns out to have lost an append that it had confirmed.
 */
export class Outbox {
  readonly #store: Store;
  readonly #channel: string;
  readonly #beforeAppend: () => Promise<void> | undefined;
  readonly #waiting: Waiting[] = [];
  /** The messages of the append that is under way. */
  #batch: Waiting[] = [];
  #isAbandoned = false;
  #keep = 0;
  /** The id of the last entry that the store confirmed. */
  #lastId = NO_ID;
  #owesGap = false;
  #isMarkingGap = false;
  #isInDoubt = false;
  #writing: Promise<void> | undefined;

  constructor(store: Store, channel: string, beforeAppend: () => Promise<void> | undefined) {
    this.#store = store;
    this.#channel = channel;
    this.#beforeAppend = beforeAppend;
  }

  /** Resolves when nothing is left to write; `undefined` if that is so now. */
  get writing(): Promise<void> | undefined {
    return this.#writing;
  }

  /** The outcomes of the messages that the store has not confirmed. */
  get unconfirmed(): Promise<void>[] {
    return [...this.#batch, ...this.#waiting].map(({ promise }) => promise);
  }

  /** Whether the log lacks the mark of a loss. */
  get owesGap(): boolean {
    return this.#owesGap || this.#isMarkingGap;
  }

  /** Stops writing, and rejects the messages that the store has not confirmed. */
  abandon(error: Error): void {
    this.#isAbandoned = true;
    for (const { reject } of [...this.#batch, ...this.#waiting.splice(0)]) reject(error);
  }

  add(payload: string, history: number): Promise<void> {
    // A replay of the whole history starts from the entry before it.
    this.#keep = history + 1;
    if (this.#waiting.length >= MAX_WAITING) {
      this.#owesGap = true;
      const error = new Error(`Cannot publish: ${MAX_WAITING} messages wait for the backend`);
      this.#store.onFailure(error);
      return Promise.reject(error);
    }

    const waiting = { text: Kind.Message + payload, ...Promise.withResolvers<void>() };
    this.#waiting.push(waiting);
    this.#writing ??= this.#writeAll();
    return waiting.promise;
  }

  /** Checks that the store still has the last append, as it may have restarted from a snapshot. */
  verify(): void {
    this.#isInDoubt = true;
    this.#writing ??= this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    await this.#beforeAppend();
    let failures = 0;
    while (!this.#isAbandoned && (this.#waiting.length > 0 || this.#owesGap || this.#isInDoubt)) {
      const isLastTry = this.#store.closing.aborted;
      try {
        if (this.#waiting.length > 0 || this.#owesGap) await this.#append();
        else await this.#lookForLast();
        this.#store.onSuccess();
        failures = 0;
      } catch (error) {
        if (this.#isAbandoned) break;

        this.#store.onFailure(error);
        // Otherwise each batch would wait for a timeout of its own.
        for (const { reject } of this.#waiting.splice(0)) {
          this.#owesGap = true;
          reject(error);
        }
        if (isLastTry) break;
        await pause(this.#store, failures++);
      }
      await this.#beforeAppend();
    }
    this.#writing = undefined;
  }

  async #append(): Promise<void> {
    // The gap comes last, so that it also covers a message that found the queue full.
    const batch = this.#waiting.splice(0, Math.min(MAX_BATCH, this.#keep - 1));
    this.#batch = batch;
    const texts = batch.map(({ text }) => text);
    if (this.#owesGap && this.#waiting.length === 0) {
      texts.push(Kind.Gap);
      this.#owesGap = false;
      this.#isMarkingGap = true;
    }

    const token = randomToken();
    const entries = { texts, token, keep: this.#keep, earlierId: this.#lastId };
    try {
      const { sequence, hasEarlier } = await this.#store.log.append(this.#channel, entries);
      if (!hasEarlier) this.#noteMissing(sequence - texts.length);
      this.#lastId = `${sequence}-${token}`;
      for (const { resolve } of batch) resolve();
    } catch (error) {
      this.#owesGap = true;
      for (const { reject } of batch) reject(error);
      throw error;
    } finally {
      this.#batch = [];
      this.#isMarkingGap = false;
    }
  }

  async #lookForLast(): Promise<void> {
    this.#isInDoubt = false;
    try {
      const [first] = await this.#store.log.read(this.#channel, this.#lastId);
      if (first?.id !== this.#lastId) this.#noteMissing(first ? sequenceOf(first.id) : 0);
    } catch (error) {
      this.#isInDoubt = true;
      throw error;
    }
  }

  /** Takes the news that the log, which ends at a sequence, lacks the last append. */
  #noteMissing(endSequence: number): void {
    // If the log is gone or has moved past that entry, every older id gives a gap anyway.
    const isCovered = endSequence === 0 || endSequence - sequenceOf(this.#lastId) >= this.#keep;
    if (this.#lastId !== NO_ID && !isCovered) this.#owesGap = true;
    this.#lastId = NO_ID;
  }
}
