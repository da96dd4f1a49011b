import { check } from "../kafka/protocol/kafka_error.ts";
import type { Compression } from "../log/compression.ts";
import { encodeBatch, type NewRecord } from "../log/record_batch.ts";
import { inDoubt, leavesDoubt } from "./_outcome.ts";
import { byTopic, checkPartitions, type Cluster, isTransient } from "./cluster.ts";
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
  /** Whether a batch with some of its records may have been stored. */
  mayBeStored?: boolean;
  /** The first error of any of its batches. */
  failure?: unknown;
}

interface Batch extends TopicPartition {
  entries: { send: Send; index: number }[];
  sizeBytes: number;
}

/** Below the 1 MiB that brokers take by default. */
const BATCH_BYTES = 900_000;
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
    const send = { topic, records, results: [], ...Promise.withResolvers<TopicOffset[]>() };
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
  #settle({ failure, mayBeStored, results, resolve, reject }: Send): void {
    // A transaction with a failed send is aborted.
    const isInDoubt = mayBeStored && this.#options.transactionalId === undefined;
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
          for (const place of wave.map(placeOf)) {
            if (queues.get(place)!.length === 0) queues.delete(place);
          }
          if (this.#options.transactionalId === undefined) await this.identify();
          else await this.#enlist(wave);
          await this.#deliver(wave);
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
      const leaders = await cluster.retry(() => cluster.leaders(topic, true))
        .catch((error) => this.#fail(own, error));
      if (leaders === undefined) continue;
      for (const send of own) {
        const turn = this.#turn++;
        for (const [index, record] of send.records.entries()) {
          const { key, partition = (key ? hashKey(key) : turn) % leaders.length } = record;
          const place = placeOf({ topic, partition });
          if (!queues.has(place)) queues.set(place, []);
          const [queue, sizeBytes] = [queues.get(place)!, sizeOf(record)];
          if ((queue.at(-1)?.sizeBytes ?? Infinity) + sizeBytes > BATCH_BYTES) {
            queue.push({ topic, partition, entries: [], sizeBytes: 0 });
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

  /** Sends one batch to each of some partitions, again and again while leaders move. */
  async #deliver(wave: readonly Batch[]): Promise<void> {
    const cluster = this.#cluster;
    const { compression, transactionalId } = this.#options;
    const isTransactional = transactionalId !== undefined;
    const left = new Map(wave.map((batch) => {
      const baseSequence = this.#sequences.get(placeOf(batch)) ?? 0;
      this.#sequences.set(placeOf(batch), (baseSequence + batch.entries.length) % 2 ** 31);
      const options = { now: 0, compression, isTransactional, baseSequence, ...this.#identity };
      const records = batch.entries.map(({ send, index }) => send.records[index]!);
      return [placeOf(batch), { ...batch, records: encodeBatch(records, options) }];
    }));
    await cluster.retry(async () => {
      let transient: unknown;
      const refuse = (batch: Batch, error: unknown) => {
        if (isTransient(error)) return void (transient = error);
        left.delete(placeOf(batch));
        this.reset();
        this.#fail(batch.entries.map(({ send }) => send), error);
      };
      const routed = [];
      for (const batch of left.values()) {
        const leader = await cluster.leader(batch.topic, batch.partition)
          .catch((error) => refuse(batch, error));
        if (leader !== undefined) routed.push({ leader, ...batch });
      }
      await Promise.all([...Map.groupBy(routed, ({ leader }) => leader)].map(async ([id, own]) => {
        const topics = byTopic(own, ({ partition, records }) => ({ partition, records }));
        const request = { transactionalId, acks: -1, timeoutMs: cluster.timeoutMs, topics };
        const sent = cluster.send(id, "Produce", request);
        for (const batch of own) {
          try {
            const { topic, partition, entries } = batch;
            const part = (await sent).topics.find(({ name }) => name === topic)!.partitions
              .find((part) => part.partition === partition)!;
            check(`send to ${topic}`, part);
            left.delete(placeOf(batch));
            entries.forEach(({ send, index }, i) => {
              send.mayBeStored = true;
              send.results[index] = { topic, partition, offset: part.offset + i };
            });
          } catch (error) {
            for (const { send } of batch.entries) send.mayBeStored ||= leavesDoubt(error);
            refuse(batch, error);
          }
        }
      }));
      if (transient !== undefined) throw transient;
    });
  }
}
