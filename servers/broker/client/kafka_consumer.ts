import { checkOptions, integer, oneOf } from "../../../_internal/options.ts";
import { deadline, systemClock } from "../../../_internal/time.ts";
import { EARLIEST, LATEST, READ_COMMITTED } from "../kafka/protocol/apis.ts";
import { ERRORS, hasCode, KafkaError } from "../kafka/protocol/kafka_error.ts";
import { type Cluster, isWorthWaiting, newStreak, type Streak } from "./cluster.ts";
import { isRebalance, Membership } from "./membership.ts";
import {
  commitOffsets,
  committedOffsets,
  decodeFetched,
  type FetchedPartition,
  fetchFrom,
  listOffset,
  MAX_RECORDS,
  recordError,
} from "./offsets.ts";
import type { KafkaCodecs, KafkaRecord, TopicOffset, TopicPartition } from "./records.ts";

/** Options of `KafkaClient.consumer()`. */
export interface KafkaConsumerOptions<Key, Value> extends KafkaCodecs<Key, Value> {
  /** The group, whose members share the partitions. */
  groupId: string;
  /** The topics to read. */
  topics: readonly string[];
  /** Where to start in a partition for which the group has no offset. Default: `earliest`. */
  from?: "earliest" | "latest" | undefined;
  /** Makes a static member, which gets its partitions back after a restart without a rebalance. */
  instanceId?: string | undefined;
  /** How long the group waits for a member that has vanished. Default: 10 seconds. */
  sessionTimeoutMs?: number | undefined;
  /** How long a rebalance waits for this member to ask for more records. Default: 60 seconds. */
  rebalanceTimeoutMs?: number | undefined;
}

/** Options of {@linkcode KafkaConsumer.poll}. */
export interface KafkaPollOptions {
  /** The longest wait for records, once the group is joined. Default: none. */
  waitMs?: number | undefined;
}

const RULES = {
  groupId: "string",
  topics: "strings",
  from: oneOf("earliest", "latest"),
  instanceId: "string",
  sessionTimeoutMs: integer(1, 2 ** 31 - 1),
  rebalanceTimeoutMs: integer(1, 2 ** 31 - 1),
  key: "object",
  value: "object",
} as const;
const FETCH_WAIT_MS = 500;
const RETRY_MS = 100;

const placeOf = ({ topic, partition }: TopicPartition): string => `${topic} ${partition}`;

/** Turns a broker's failed disk into `undefined`. The request has paused between its retries already. */
function ignoreStorageError(error: unknown): undefined {
  if (!hasCode(error, "kafka_storage_error")) throw error;
}

/**
 * A member of a consumer group, which reads committed records only. Iterating over it commits each
 * record's offset some time after the loop has asked for the next, so records come at least once.
 */
export class KafkaConsumer<Key = Uint8Array, Value = Uint8Array> implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #options: KafkaConsumerOptions<Key, Value>;
  readonly #membership: Membership;
  readonly #stopped = new AbortController();
  readonly #onClose: () => void;
  #assignment: readonly TopicPartition[] = [];
  /** Where the next poll goes on; undefined until the group's offsets have been read. */
  #positions: Map<string, TopicOffset> | undefined;
  /** Where it began in partitions without an offset. A rewind to a later `latest` would skip records. */
  readonly #starts = new Map<string, TopicOffset>();
  /** How far iteration has got beyond the group's offsets. */
  readonly #handled = new Map<string, TopicOffset>();
  /** The brokers with a fetch under way, and the results that wait for a poll. */
  readonly #fetching = new Set<number>();
  #fetched: { position: TopicOffset; part: FetchedPartition }[] = [];
  #failure: unknown;
  /** The partitions whose last fetch has failed. */
  readonly #streaks = new Map<string, Streak>();
  /** Whether one of them waits for its retry. */
  #isRecovering = false;
  #wake = () => {};
  #isPolling = false;
  #closed: Promise<void> | undefined;

  /** @internal */
  constructor(cluster: unknown, options: KafkaConsumerOptions<Key, Value>, onClose: () => void) {
    this.#options = checkOptions("consumer()", options, RULES, { required: ["groupId", "topics"] });
    if (options.topics.length === 0) {
      throw new TypeError('Cannot use consumer(): "topics" is empty');
    }
    this.#cluster = cluster as Cluster;
    this.#membership = new Membership(this.#cluster, this.#options, () => this.#wake());
    this.#onClose = onClose;
  }

  /** The member's partitions. It is another array whenever reading restarts at the group's offsets. */
  get assignment(): readonly TopicPartition[] {
    return this.#assignment;
  }

  /** @internal The member and its positions, for a transaction to commit. */
  progress(): { groupId: string; offsets: TopicOffset[] } {
    return { ...this.#membership.identity, offsets: [...this.#positions?.values() ?? []] };
  }

  /** Makes the next poll start again from the group's committed offsets. */
  rewind(): void {
    this.#positions = undefined;
    this.#handled.clear();
    this.#streaks.clear();
  }

  async #startOf(place: TopicPartition): Promise<TopicOffset> {
    const timestamp = this.#options.from === "latest" ? LATEST : EARLIEST;
    return { ...place, offset: await listOffset(this.#cluster, place, timestamp, READ_COMMITTED) };
  }

  async #prepare(): Promise<Map<string, TopicOffset>> {
    if (!this.#membership.isCurrent) {
      this.rewind();
      this.#assignment = await this.#membership.join(this.#stopped.signal);
    }
    if (this.#positions !== undefined) return this.#positions;
    const share = this.#assignment = [...this.#assignment];
    const committed = await committedOffsets(this.#cluster, this.#options.groupId, share);
    const positions = new Map(committed.map((position) => [placeOf(position), position]));
    for (const place of share) {
      const name = placeOf(place);
      if (positions.has(name)) continue;
      if (!this.#starts.has(name)) this.#starts.set(name, await this.#startOf(place));
      positions.set(name, { ...this.#starts.get(name)! });
    }
    return this.#positions = positions;
  }

  /** Starts a fetch at each leader that has none. Returns whether every partition has a leader. */
  async #fetch(positions: Map<string, TopicOffset>): Promise<boolean> {
    const leaders = new Map<string, number[]>();
    for (const topic of this.#options.topics) {
      if (!this.#assignment.some((place) => place.topic === topic)) continue;
      leaders.set(topic, await this.#cluster.retry(() => this.#cluster.leaders(topic)));
    }
    const byLeader = Map.groupBy(
      positions.values(),
      (p) => leaders.get(p.topic)?.[p.partition] ?? -1,
    );
    for (const [broker, asked] of byLeader) {
      if (broker < 0 || this.#fetching.has(broker) || this.#fetched.length > 0) continue;
      this.#fetching.add(broker);
      const options = { waitMs: FETCH_WAIT_MS, signal: this.#stopped.signal };
      const byPlace = new Map(asked.map((position) => [placeOf(position), position]));
      fetchFrom(this.#cluster, broker, asked, options).then(({ topics }) => {
        for (const { name: topic, partitions } of topics) {
          for (const part of partitions) {
            const position = byPlace.get(placeOf({ topic, partition: part.partition }));
            if (position !== undefined) this.#fetched.push({ position, part });
          }
        }
      }, (error) => this.#failure = error).finally(() => {
        this.#fetching.delete(broker);
        this.#wake();
      });
    }
    return !byLeader.has(-1);
  }

  /** Applies the codecs to a record, in place. */
  #decode(record: KafkaRecord<unknown, unknown>): void {
    const { key, value } = this.#options;
    try {
      if (key && record.key) record.key = key.decode(record.key as Uint8Array);
      if (value && record.value) record.value = value.decode(record.value as Uint8Array);
    } catch (cause) {
      throw recordError("decode", record, cause);
    }
  }

  /** Tells whether a broker's error for a partition may pass, and counts the retry. */
  async #mayPass(place: string, error: unknown): Promise<boolean> {
    const streak = this.#streaks.get(place) ?? newStreak();
    const mayPass = await this.#cluster.mayRetry(error, streak);
    streak.retries++;
    if (mayPass) this.#streaks.set(place, streak);
    else this.#streaks.delete(place);
    return mayPass;
  }

  /** Decodes what has been fetched. A partition stops before a record that a codec refuses. */
  async #take(positions: Map<string, TopicOffset>): Promise<KafkaRecord<Key, Value>[]> {
    const moved = new Map<string, TopicOffset>();
    const taken: KafkaRecord<unknown, unknown>[] = [];
    for (const { position, part } of this.#fetched.splice(0)) {
      const place = placeOf(position);
      if (positions.get(place) !== position || moved.has(place)) continue;
      if (taken.length >= MAX_RECORDS) {
        this.#fetched.push({ position, part });
        continue;
      }
      if (part.error === ERRORS.offset_out_of_range) {
        const start = await this.#startOf(position).catch(ignoreStorageError);
        if (start !== undefined) moved.set(place, start);
        continue;
      }
      if (part.error === 0) this.#streaks.delete(place);
      let { offset } = position;
      try {
        const { records, nextOffset } = decodeFetched(position, part);
        for (const record of records) {
          this.#decode(record);
          taken.push(record);
          offset = record.offset + 1;
        }
        offset = nextOffset;
      } catch (error) {
        if (part.error !== 0 && await this.#mayPass(place, error)) this.#isRecovering = true;
        else this.#failure = error;
      }
      if (offset > position.offset) moved.set(place, { ...position, offset });
    }
    // A partition that has moved goes last, so that none starves when responses are full.
    for (const [place, position] of moved) {
      positions.delete(place) && positions.set(place, position);
    }
    return taken as KafkaRecord<Key, Value>[];
  }

  /**
   * Returns the next records, joining the group as often as it must. It commits nothing. The result
   * is empty if the time has passed or the consumer was closed.
   */
  async poll(options: KafkaPollOptions = {}): Promise<KafkaRecord<Key, Value>[]> {
    const { waitMs = Infinity } = checkOptions("poll()", options, { waitMs: "nonNegative" });
    if (this.#isPolling) throw new KafkaError("in_use", "Cannot poll: another poll is under way");
    this.#isPolling = true;
    try {
      let until: number | undefined = undefined;
      while (!this.#closed) {
        const positions = await this.#prepare().catch(ignoreStorageError);
        until ??= systemClock.monotonic() + waitMs;
        if (positions === undefined) {
          if (systemClock.monotonic() >= until) break;
          continue;
        }
        const woken = new Promise<void>((resolve) => this.#wake = resolve);
        const records = await this.#take(positions);
        if (records.length > 0) return records;
        const failure = this.#failure;
        this.#failure = undefined;
        const isMoving = isWorthWaiting(failure) ||
          hasCode(failure, "unknown_topic_or_partition", "unknown_topic_id");
        if (failure !== undefined && !isMoving) throw failure;
        const isHealthy = !isMoving && !this.#isRecovering && await this.#fetch(positions);
        this.#isRecovering = false;
        if (!isHealthy) this.#cluster.forget();
        const leftMs = until - systemClock.monotonic();
        if (leftMs <= 0) break;
        if (!this.#membership.isCurrent || this.#closed || this.#fetched.length > 0) continue;
        await deadline(woken, Math.min(leftMs, isHealthy ? FETCH_WAIT_MS : RETRY_MS), () => {});
      }
    } catch (error) {
      if (!this.#closed) throw error;
    } finally {
      this.#isPolling = false;
    }
    return [];
  }

  /** Commits the offsets after all records that `poll()` has returned. */
  async commit(): Promise<void> {
    const { offsets } = this.progress();
    if (offsets.length > 0) await commitOffsets(this.#cluster, this.#membership.identity, offsets);
  }

  async #commitHandled(): Promise<void> {
    const offsets = [...this.#handled.values()];
    this.#handled.clear();
    if (offsets.length === 0) return;
    await commitOffsets(this.#cluster, this.#membership.identity, offsets).catch((error) => {
      if (!isRebalance(error)) throw error;
      this.#membership.isCurrent = false;
    });
  }

  /** Yields records until the consumer is closed. The record at which a loop ends comes again. */
  async *[Symbol.asyncIterator](): AsyncIterator<KafkaRecord<Key, Value>> {
    try {
      while (!this.#closed) {
        for (const record of await this.poll()) {
          if (this.#closed || !this.#membership.isCurrent) break;
          const { topic, partition, offset } = record;
          yield record;
          this.#handled.set(placeOf(record), { topic, partition, offset: offset + 1 });
        }
        if (!this.#closed) await this.#commitHandled();
      }
    } finally {
      if (!this.#closed) await this.#commitHandled().finally(() => this.rewind());
    }
  }

  /** Commits what a loop has handled, and leaves the group. */
  close(): Promise<void> {
    return this.#closed ??= (async () => {
      this.#stopped.abort();
      this.#wake();
      try {
        await this.#commitHandled();
      } finally {
        await this.#membership.leave();
        this.#onClose();
      }
    })();
  }

  /** Calls {@linkcode KafkaConsumer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
