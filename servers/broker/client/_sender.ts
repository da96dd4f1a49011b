import { CLIENT_LIMITS } from "../kafka/protocol/error_table.ts";
import { check, ruleOf } from "../kafka/protocol/kafka_error.ts";
import type { Compression } from "../log/compression.ts";
import { encodeBatch, type NewRecord } from "../log/record_batch.ts";
import { inDoubt, leavesDoubt } from "./_outcome.ts";
import {
  byTopic,
  checkPartition,
  checkPartitions,
  type Cluster,
  isTransient,
  newStreak,
  type Streak,
} from "./cluster.ts";
import type { TopicOffset, TopicPartition } from "./records.ts";

export interface Outgoing extends NewRecord {
  partition: number | undefined;
}

export interface SenderOptions {
  compression?: Compression | undefined;
  transactionalId?: string | undefined;
  transactionTimeoutMs?: number | undefined;
}

interface Send extends PromiseWithResolvers<TopicOffset[]> {
  topic: string;
  records: Outgoing[];
  results: TopicOffset[];
  /** The batches with some of its records that are stored, or may be. */
  maybeStored: Set<Batch>;
  /** The partitions in which one of its batches has failed for good. */
  failedPartitions: Set<number>;
  /** The first error of any of its batches. */
  failure?: unknown;
}

interface Batch extends TopicPartition {
  entries: { send: Send; index: number }[];
  sizeBytes: number;
  /** How often it was given a new producer id. */
  renewals: number;
}

/** A batch with its sequence number. Every attempt sends the same bytes. */
interface Flight extends Batch {
  baseSequence: number;
  records: Uint8Array;
  /** Whether an attempt may have stored it. */
  isInDoubt: boolean;
}

const BATCHES_PER_REQUEST = 16;
const RECORD_OVERHEAD_BYTES = 24;

const placeOf = ({ topic, partition }: TopicPartition): string => `${topic} ${partition}`;

/** MurmurHash2 with the seed of Java's client, without the sign bit. */
function hashKey(key: Uint8Array): number {
  const mix = (value: number) => Math.imul(value, 0x5bd1e995);
  let hash = 0x9747b28c ^ key.length;
  let at = 0;
  for (; at + 4 <= key.length; at += 4) {
    const word = mix(key[at]! | key[at + 1]! << 8 | key[at + 2]! << 16 | key[at + 3]! << 24);
    hash = mix(hash) ^ mix(word ^ word >>> 24);
  }
  if (at < key.length) hash = mix(hash ^ (key[at]! | key[at + 1]! << 8 | key[at + 2]! << 16));
  hash = mix(hash ^ hash >>> 13);
  return (hash ^ hash >>> 15) & 0x7fff_ffff;
}

function sizeOf({ key, value, headers = [] }: NewRecord): number {
  let size = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const [name, bytes] of headers) size += 8 + 3 * name.length + (bytes?.length ?? 0);
  return size;
}

/** Splits a batch near its middle, and between two sends if it has several. */
function halvesOf(batch: Batch): Batch[] {
  const { entries } = batch;
  const middle = Math.floor(entries.length / 2);
  const start = entries.findIndex(({ send }) => send === entries[middle]!.send);
  const next = entries.findIndex(({ send }) => send !== entries[0]!.send);
  const cut = start > 0 ? start : next > 0 ? next : middle;
  return [entries.slice(0, cut), entries.slice(cut)].map((entries) => ({ ...batch, entries }));
}

/** Leaves out the records that would be stored behind a gap in their send. */
function withoutFailed(queue: readonly Batch[]): Batch[] {
  return queue.flatMap((batch) => {
    const entries = batch.entries.filter(({ send }) => !send.failedPartitions.has(batch.partition));
    return entries.length > 0 ? { ...batch, entries } : [];
  });
}

/** Notes where a batch is stored. The offset is -1 if the broker does not say. */
function markStored(batch: Batch, offset: number): void {
  const { topic, partition, entries } = batch;
  entries.forEach(({ send, index }, i) => {
    send.maybeStored.add(batch);
    send.results[index] = { topic, partition, offset: offset < 0 ? -1 : offset + i };
  });
}

/** An idempotent producer. Sends that come while others are under way share the next requests. */
export class Sender {
  /** The first failure since this was last cleared. */
  failure: unknown;
  /** The partitions of the open transaction. */
  readonly enlisted: Set<string> = new Set();
  readonly #cluster: Cluster;
  readonly #options: SenderOptions;
  readonly #sequences = new Map<string, number>();
  #identity = { producerId: -1, producerEpoch: -1 };
  /** After a failure nobody knows which sequences the brokers expect. */
  #isFresh = false;
  #queue: Send[] = [];
  #draining: Promise<void> | undefined;
  #turn = 0;

  constructor(cluster: Cluster, options: SenderOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  get identity(): { producerId: number; producerEpoch: number } {
    return this.#identity;
  }

  /** Asks for a new epoch before the next use, which also aborts an open transaction. */
  reset(): void {
    this.#isFresh = false;
  }

  async identify(): Promise<void> {
    if (this.#isFresh) return;
    const cluster = this.#cluster;
    const { transactionalId, transactionTimeoutMs: timeoutMs = 10_000 } = this.#options;
    await cluster.retry(async () => {
      const request = { timeoutMs, ...this.#identity };
      const response = transactionalId === undefined
        ? await cluster.send("any", "InitProducerId", { timeoutMs })
        : await cluster.coordinate({ transactionalId }, "InitProducerId", request);
      check("start a producer", response);
      this.#identity = { producerId: response.producerId, producerEpoch: response.producerEpoch };
    });
    this.#sequences.clear();
    this.#isFresh = true;
  }

  send(topic: string, records: Outgoing[]): Promise<TopicOffset[]> {
    const send: Send = {
      topic,
      records,
      results: [],
      maybeStored: new Set(),
      failedPartitions: new Set(),
      ...Promise.withResolvers<TopicOffset[]>(),
    };
    this.#queue.push(send);
    this.#draining ??= this.#drain();
    return send.promise;
  }

  /** Resolves when every send has succeeded or failed. */
  async idle(): Promise<void> {
    await this.#draining;
  }

  #fail(sends: Iterable<Send>, error: unknown): void {
    this.failure ??= error;
    for (const send of sends) send.failure ??= error;
  }

  /** Comes after all batches of a send, since one may be stored after another was refused. */
  #settle({ failure, maybeStored, results, resolve, reject }: Send): void {
    // A transaction with a failed send is aborted.
    const isInDoubt = maybeStored.size > 0 && this.#options.transactionalId === undefined;
    if (failure === undefined) resolve(results);
    else reject(isInDoubt ? inDoubt(failure) : failure);
  }

  async #drain(): Promise<void> {
    await undefined;
    while (this.#queue.length > 0) {
      const sends = this.#queue.splice(0);
      try {
        const queues = await this.#arrange(sends);
        while (queues.size > 0) {
          const wave = [...queues.values()].slice(0, BATCHES_PER_REQUEST).map((q) => q.shift()!);
          if (this.#options.transactionalId === undefined) await this.identify();
          else await this.#enlist(wave);
          for (const batch of (await this.#deliver(wave)).reverse()) {
            queues.get(placeOf(batch))!.unshift(batch);
          }
          for (const batch of wave) {
            const place = placeOf(batch);
            if (batch.entries.some(({ send }) => send.failedPartitions.has(batch.partition))) {
              queues.set(place, withoutFailed(queues.get(place)!));
            }
            if (queues.get(place)!.length === 0) queues.delete(place);
          }
        }
      } catch (error) {
        this.reset();
        this.#fail(sends, error);
      }
      for (const send of sends) this.#settle(send);
    }
    this.#draining = undefined;
  }

  /** Sorts records into each partition's batches. */
  async #arrange(sends: readonly Send[]): Promise<Map<string, Batch[]>> {
    const cluster = this.#cluster;
    const queues = new Map<string, Batch[]>();
    for (const [topic, own] of Map.groupBy(sends, (send) => send.topic)) {
      const leaders = await cluster.leadersToSend(topic).catch((error) => this.#fail(own, error));
      if (leaders === undefined) continue;
      for (const send of own) {
        const turn = this.#turn++;
        for (const [index, record] of send.records.entries()) {
          const { key, partition = (key ? hashKey(key) : turn) % leaders.length } = record;
          const place = placeOf({ topic, partition });
          if (!queues.has(place)) queues.set(place, []);
          const [queue, sizeBytes] = [queues.get(place)!, sizeOf(record)];
          if ((queue.at(-1)?.sizeBytes ?? Infinity) + sizeBytes > CLIENT_LIMITS.batchBytes) {
            queue.push({ topic, partition, entries: [], sizeBytes: 0, renewals: 0 });
          }
          queue.at(-1)!.entries.push({ send, index });
          queue.at(-1)!.sizeBytes += sizeBytes;
        }
      }
    }
    return queues;
  }

  async #enlist(wave: readonly Batch[]): Promise<void> {
    if (this.failure !== undefined) throw this.failure;
    const added = wave.filter((batch) => !this.enlisted.has(placeOf(batch)));
    if (added.length === 0) return;
    for (const batch of added) this.enlisted.add(placeOf(batch));
    const owner = { transactionalId: this.#options.transactionalId!, ...this.#identity };
    const topics = byTopic(added, ({ partition }) => partition);
    await this.#cluster.retry(async () => {
      const response = await this.#cluster.coordinate(owner, "AddPartitionsToTxn", { topics });
      checkPartitions("send to", response);
    });
  }

  #number(batch: Batch): Flight {
    const { compression, transactionalId } = this.#options;
    const baseSequence = this.#sequences.get(placeOf(batch)) ?? 0;
    this.#sequences.set(placeOf(batch), (baseSequence + batch.entries.length) % 2 ** 31);

    const isTransactional = transactionalId !== undefined;
    const options = { now: 0, compression, isTransactional, baseSequence, ...this.#identity };
    const records = batch.entries.map(({ send, index }) => send.records[index]!);
    return { ...batch, baseSequence, records: encodeBatch(records, options), isInDoubt: false };
  }

  /** Sends batches to their leaders once, and returns the errors of those that failed. */
  async #attempt(flights: readonly Flight[]): Promise<Map<Flight, unknown>> {
    const cluster = this.#cluster;
    const { transactionalId } = this.#options;
    const failures = new Map<Flight, unknown>();
    const leaders = new Map<Flight, number>();
    for (const flight of flights) {
      try {
        leaders.set(flight, await cluster.leader(flight.topic, flight.partition));
      } catch (error) {
        failures.set(flight, error);
      }
    }

    const byLeader = Map.groupBy(leaders.keys(), (flight) => leaders.get(flight)!);
    await Promise.all([...byLeader].map(async ([id, own]) => {
      const topics = byTopic(own, ({ partition, records }) => ({ partition, records }));
      const request = { transactionalId, acks: -1, timeoutMs: cluster.timeoutMs, topics };
      const sent = cluster.send(id, "Produce", request);
      for (const flight of own) {
        try {
          const part = (await sent).topics.find(({ name }) => name === flight.topic)!.partitions
            .find(({ partition }) => partition === flight.partition)!;
          checkPartition("send to", flight.topic, part);
          markStored(flight, part.offset);
        } catch (error) {
          flight.isInDoubt ||= leavesDoubt(error);
          if (flight.isInDoubt) {
            for (const { send } of flight.entries) send.maybeStored.add(flight);
          }
          if (ruleOf(error)?.recovery === "stored") markStored(flight, -1);
          else failures.set(flight, error);
        }
      }
    }));
    return failures;
  }

  /** Ends the doubt about a batch that is too large for its topic, since no attempt can have stored it. */
  async #clearDoubt(flight: Flight): Promise<void> {
    const maxBytes = await this.#cluster.maxBatchBytes(flight.topic);
    if (maxBytes === 0 || flight.records.length <= maxBytes) return;

    flight.isInDoubt = false;
    for (const { send } of flight.entries) send.maybeStored.delete(flight);
  }

  /** The records of one send are split only if each fits alone, so that none is stored without the others. */
  async #maySplit({ topic, entries }: Batch): Promise<boolean> {
    if (entries.length === 1) return false;
    if (entries[0]!.send !== entries.at(-1)!.send) return true;

    const maxBytes = await this.#cluster.maxBatchBytes(topic);
    const options = { now: 0, compression: this.#options.compression };
    return entries.every(({ send, index }) =>
      encodeBatch([send.records[index]!], options).length <= maxBytes
    );
  }

  /**
   * Returns the batches that take the place of a refused one, or else fails its sends. Brokers cannot
   * tell new batches from new records, so a batch that may have been stored gets none.
   */
  async #replace(flight: Flight, error: unknown): Promise<Batch[]> {
    const { topic, partition, entries, sizeBytes, renewals } = flight;
    const batch = { topic, partition, entries, sizeBytes, renewals };
    if (flight.isInDoubt && ruleOf(error)?.recovery === "split") await this.#clearDoubt(flight);
    const recovery = flight.isInDoubt ? undefined : ruleOf(error)?.recovery;
    if (recovery === "split" && await this.#maySplit(batch)) {
      this.#sequences.set(placeOf(flight), flight.baseSequence);
      return halvesOf(batch);
    }

    this.reset();
    // A new epoch would abort an open transaction.
    const mayRenew = this.#options.transactionalId === undefined &&
      renewals < CLIENT_LIMITS.renewals;
    if (recovery === "new_producer" && mayRenew) return [{ ...batch, renewals: renewals + 1 }];
    this.#fail(entries.map(({ send }) => send), error);
    for (const { send } of entries) send.failedPartitions.add(partition);
    return [];
  }

  /**
   * Sends one batch to each of some partitions, again and again while leaders move. Returns the
   * batches that must go before the rest of their partitions.
   */
  async #deliver(wave: readonly Batch[]): Promise<Batch[]> {
    const cluster = this.#cluster;
    const replacements: Batch[] = [];
    let streak: Streak | undefined;
    for (let left = wave.map((batch) => this.#number(batch));;) {
      const failures = await this.#attempt(left);
      if (failures.size === 0) return replacements;

      cluster.forget();
      streak ??= newStreak();
      left = [];
      for (const [flight, error] of failures) {
        if (await cluster.mayRetry(error, streak)) left.push(flight);
        // The cluster is down, and each later wave would wait as long.
        else if (isTransient(error)) throw error;
        else replacements.push(...await this.#replace(flight, error));
      }
      if (left.length === 0) return replacements;
      await cluster.pause(streak);
    }
  }
}
