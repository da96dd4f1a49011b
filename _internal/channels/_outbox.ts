import type { Job } from "./_jobs.ts";
import type { Store } from "./_store.ts";
import { Kind, NO_ID, PAGE_BYTES, randomToken, sequenceOf } from "./channel_log.ts";
import type { ChannelHistory } from "./types.ts";

/** How many bytes may wait for the store in one channel, and in all channels of a backend. */
export const MAX_WAITING_BYTES = { channel: 16_777_216, backend: 67_108_864 } as const;
/** The cost of a waiting message, beside its text. */
export const MESSAGE_BYTES = 128;
/** How many messages go into one append. */
const MAX_BATCH = 100;

/** The messages of one append, and their common outcome. */
interface Batch extends PromiseWithResolvers<void> {
  readonly texts: string[];
  /** The place of each message among all that the backend was given. */
  readonly ordinals: number[];
  readonly token: number;
  bytes: number;
  /** How many of its messages the local feed has read. */
  readCount: number;
}

/**
 * Appends one channel's messages in order. It marks a gap in the log if a message is refused, if an
 * append fails, or if the store turns out to have lost an append that it had confirmed.
 *
 * It appends no more until the subscribers in this process have the last batch, so a burst never
 * pushes them out of the history.
 */
export class Outbox implements Job {
  state: Job["state"] = "idle";
  place: Job["place"];
  readonly #store: Store;
  readonly #channel: string;
  readonly #waiting: Batch[] = [];
  #waitingBytes = 0;
  /** The batch that is being appended or delivered. */
  #batch: Batch | undefined;
  #isAbandoned = false;
  #history!: ChannelHistory;
  /** The id of the last entry that the store confirmed. */
  #lastId = NO_ID;
  #owesGap = false;
  #isInDoubt = false;

  constructor(store: Store, channel: string) {
    this.#store = store;
    this.#channel = channel;
  }

  get hasWork(): boolean {
    return !this.#isAbandoned && (this.#waiting.length > 0 || this.#owesGap || this.#isInDoubt);
  }

  /** The outcome of each message that is on its way. */
  get unconfirmed(): Promise<void>[] {
    return this.#batches.flatMap(({ ordinals, promise }) => ordinals.map(() => promise));
  }

  /** The latest message that is on its way. */
  get latest(): { ordinal: number; outcome: Promise<void> } | undefined {
    const batch = this.#waiting.at(-1) ?? this.#batch;
    const ordinal = batch?.ordinals.at(-1);
    return ordinal === undefined ? undefined : { ordinal, outcome: batch!.promise };
  }

  /** Whether the log lacks the mark of a loss. */
  get owesGap(): boolean {
    return this.#owesGap || this.#batches.some(({ texts }) => texts.includes(Kind.Gap));
  }

  get #batches(): Batch[] {
    return this.#batch === undefined ? this.#waiting : [this.#batch, ...this.#waiting];
  }

  /** See {@linkcode Store.ordinalOf}. */
  ordinalOf(id: string): number | undefined {
    const batch = this.#batch;
    return batch && id.endsWith(`-${batch.token}`) ? batch.ordinals[batch.readCount++] : undefined;
  }

  /** Stops writing, and rejects the messages that the store has not confirmed. */
  abandon(error: Error): void {
    this.#isAbandoned = true;
    this.#batch?.reject(error);
    this.fail(error);
  }

  add(payload: string, ordinal: number, history: ChannelHistory): Promise<void> {
    this.#history = history;
    const isFull = this.#waitingBytes >= MAX_WAITING_BYTES.channel ||
      this.#store.waitingBytes >= MAX_WAITING_BYTES.backend;
    const outcome = isFull ? this.#refuse() : this.#enqueue(payload, ordinal);
    this.#store.appends.hurry(this);
    return outcome;
  }

  /** Checks that the store still has the last append, as it may have restarted from a snapshot. */
  verify(): void {
    this.#isInDoubt = this.#lastId !== NO_ID;
    if (this.hasWork) this.#store.appends.hurry(this);
  }

  async attempt(): Promise<void> {
    await this.#store.readersOf(this.#channel)?.starting;
    if (!this.hasWork) return;

    if (this.#waiting.length > 0 || this.#owesGap) await this.#append();
    else await this.#lookForLast();
  }

  /** Rejects all that waits. Otherwise each batch would wait for a timeout of its own. */
  fail(error: unknown): void {
    for (const { reject, bytes } of this.#waiting.splice(0)) {
      this.#owesGap = true;
      this.#countWaiting(-bytes);
      reject(error);
    }
  }

  #enqueue(payload: string, ordinal: number): Promise<void> {
    const text = Kind.Message + payload;
    let batch = this.#waiting.at(-1);
    const maxTexts = Math.min(MAX_BATCH, this.#history.messages);
    if (batch === undefined || batch.texts.length >= maxTexts || batch.bytes >= PAGE_BYTES) {
      this.#waiting.push(batch = newBatch([text], [ordinal]));
    } else {
      batch.texts.push(text);
      batch.ordinals.push(ordinal);
    }

    const bytes = payload.length + MESSAGE_BYTES;
    batch.bytes += bytes;
    this.#countWaiting(bytes);
    return batch.promise;
  }

  #refuse(): Promise<never> {
    const texts = this.#waiting.at(-1)?.texts;
    if (texts === undefined) this.#owesGap = true;
    else if (texts.at(-1) !== Kind.Gap) texts.push(Kind.Gap);

    const error = new Error(
      "Cannot publish: too many messages wait for the backend. Await send() to slow down",
    );
    this.#store.onFailure(error);
    return Promise.reject(error);
  }

  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#store.waitingBytes += bytes;
  }

  async #append(): Promise<void> {
    const batch = this.#batch = this.#waiting.shift() ?? unattendedBatch();
    const { texts, token } = batch;
    if (this.#owesGap) texts.unshift(Kind.Gap);
    this.#owesGap = false;

    try {
      const { sequence, hasLostEarlier } = await this.#store.log.append(this.#channel, {
        texts,
        token,
        // A replay of the whole history starts from the entry before it.
        keep: Math.max(this.#history.messages, texts.length) + 1,
        keepBytes: this.#history.bytes,
        ttlMs: this.#store.ttlMs,
        earlierId: this.#lastId,
      });
      this.#owesGap ||= hasLostEarlier;
      this.#lastId = `${sequence}-${token}`;
      await this.#store.readersOf(this.#channel)?.catchUp();
      batch.resolve();
    } catch (error) {
      this.#owesGap = true;
      batch.reject(error);
      throw error;
    } finally {
      this.#batch = undefined;
      this.#countWaiting(-batch.bytes);
    }
  }

  async #lookForLast(): Promise<void> {
    this.#isInDoubt = false;
    try {
      const sequence = sequenceOf(this.#lastId);
      const { entries: [first] } = await this.#store.log.read(this.#channel, sequence);
      if (first?.id === this.#lastId) return;

      // If the log is gone or has dropped that place, every older id gives a gap anyway.
      this.#owesGap ||= first !== undefined && sequenceOf(first.id) <= sequence;
      this.#lastId = NO_ID;
    } catch (error) {
      this.#isInDoubt = true;
      throw error;
    }
  }
}

function newBatch(texts: string[], ordinals: number[]): Batch {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  return {
    promise,
    resolve,
    reject,
    texts,
    ordinals,
    token: randomToken(),
    bytes: 0,
    readCount: 0,
  };
}

/** Returns a batch without messages, for whose outcome nobody waits. */
function unattendedBatch(): Batch {
  const batch = newBatch([], []);
  batch.promise.catch(() => {});
  return batch;
}
