/** The entries that a stream's producers have recently added, by which XADD recognizes a repeated one. */

/** Estimated bytes of a producer or a message beside the characters of its name. */
const ENTRY_BYTES = 96;

/** Redis forgets old messages in the background, once in this time. */
const SWEEP_MS = 1_000;

/** How long and how many of a producer's messages are remembered. */
export interface ProducerLimits {
  readonly durationSeconds: number;
  readonly maxMessages: number;
}

/** The defaults of Redis. */
export const DEFAULT_PRODUCER_LIMITS: ProducerLimits = { durationSeconds: 100, maxMessages: 100 };

/** Compares two sets of limits. */
export function isSame(a: ProducerLimits, b: ProducerLimits): boolean {
  return a.durationSeconds === b.durationSeconds && a.maxMessages === b.maxMessages;
}

/** The idempotent producers of one stream. A message's age is that of its entry's ID. */
export class StreamProducers {
  /** The entries' IDs by producer and message, both from the one that was added to longest ago. */
  readonly byName: Map<string, Map<string, bigint>> = new Map<string, Map<string, bigint>>();
  /** The messages that were ever remembered. */
  added = 0;
  /** The messages that were ever found to be repeated. */
  duplicates = 0;
  /** Estimated bytes. */
  bytes = 0;
  /** By entry, when a message goes that was already old when it was recorded. */
  #reprieves: Map<bigint, number> | undefined;

  constructor(public limits: ProducerLimits) {}

  /** Returns the ID of a message's entry, if that is still remembered at a time. */
  find(producer: string, message: string, now: number): bigint | undefined {
    const id = this.byName.get(producer)?.get(message);
    return id === undefined || this.#isOld(id, now) ? undefined : id;
  }

  /** Remembers a message, and forgets the producer's oldest if there are too many. */
  add(producer: string, message: string, id: bigint): void {
    const messages = this.byName.get(producer) ?? new Map<string, bigint>();
    if (!this.byName.delete(producer)) this.bytes += ENTRY_BYTES + producer.length;
    this.byName.set(producer, messages);
    if (!messages.delete(message)) this.bytes += ENTRY_BYTES + message.length;
    messages.set(message, id);
    this.added++;
    this.#forget(producer, () => messages.size > this.limits.maxMessages);
  }

  /** Keeps the message of an entry that is already old until the next sweep. */
  reprieve(id: bigint, now: number): void {
    if (this.#isOld(id, now)) (this.#reprieves ??= new Map()).set(id, now + SWEEP_MS);
  }

  /** Forgets old messages, up to the first producer that is still active. */
  expire(now: number): void {
    for (const producer of this.byName.keys()) {
      this.#forget(producer, (id) => this.#isOld(id, now));
      if (this.byName.has(producer)) return;
    }
  }

  /** Forgets all messages, and takes other limits. */
  reset(limits: ProducerLimits): void {
    this.limits = limits;
    this.byName.clear();
    this.#reprieves = undefined;
    this.bytes = 0;
  }

  /** Returns an independent copy. */
  clone(): StreamProducers {
    const copy = new StreamProducers(this.limits);
    for (const [producer, messages] of this.byName) copy.byName.set(producer, new Map(messages));
    return Object.assign(copy, {
      added: this.added,
      duplicates: this.duplicates,
      bytes: this.bytes,
    });
  }

  #isOld(id: bigint, now: number): boolean {
    const end = Number(id >> 64n) + this.limits.durationSeconds * 1_000;
    return (this.#reprieves?.get(id) ?? end) < now;
  }

  /** Forgets a producer's oldest messages as long as they may go. */
  #forget(producer: string, mayGo: (id: bigint) => boolean): void {
    const messages = this.byName.get(producer)!;
    for (const [message, id] of messages) {
      if (!mayGo(id)) return;
      messages.delete(message);
      this.#reprieves?.delete(id);
      this.bytes -= ENTRY_BYTES + message.length;
    }
    this.byName.delete(producer);
    this.bytes -= ENTRY_BYTES + producer.length;
  }
}
