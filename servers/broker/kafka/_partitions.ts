import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { Clock } from "../../../_internal/time.ts";
import { compact, retain } from "../log/cleaner.ts";
import { Cleanings } from "../log/cleanings.ts";
import type { WritableLog } from "../log/log.ts";
import { encodeMarker, type Marker, RecordBatch } from "../log/record_batch.ts";
import type { Replication } from "../log/replication.ts";
import type { SegmentLog } from "../log/segment_log.ts";
import { COORDINATOR_LOG, METADATA_LOG } from "./_entries.ts";
import { offsetsTopicOf } from "./_offsets_topic.ts";
import { Producers } from "./_producers.ts";
import { configOf, type Configs, numberOf } from "./topic_config.ts";
import { logNameOf, logNamesOf, OFFSETS_TOPIC, type Topic, type Topics } from "./topics.ts";
import { refusal } from "./protocol/kafka_error.ts";

/** A partition that this broker leads. */
export interface Partition {
  readonly log: WritableLog;
  readonly producers: Producers;
  /** The end of the log at its last reset. A consumer that was behind then goes on from here. */
  resetOffset?: number;
}

/** The topics that open connections have used in some way. */
class TopicUse {
  readonly #byConnection = new Map<AbortSignal, Set<string>>();

  /** `signal` aborts when the connection ends. */
  add(topic: string, signal: AbortSignal): void {
    if (signal.aborted) return;
    if (!this.#byConnection.has(signal)) {
      this.#byConnection.set(signal, new Set());
      signal.addEventListener("abort", () => this.#byConnection.delete(signal));
    }
    this.#byConnection.get(signal)!.add(topic);
  }

  has(topic: string): boolean {
    return [...this.#byConnection.values()].some((topics) => topics.has(topic));
  }
}

const MAX_SEGMENT_BYTES = 2 ** 30;
/** Merging segments may delay the deletion of a record by this share of `retention.ms`. */
const MERGE_DELAY = 1 / 16;
const COORDINATOR_CONFIGS = { "cleanup.policy": "compact", "segment.bytes": String(2 ** 23) };
/** A broker that was away must still learn of deleted topics, so their tombstones stay. */
const METADATA_CONFIGS = { ...COORDINATOR_CONFIGS, "delete.retention.ms": "-1" };

const segmentBytesOf = (configs: Configs): number | undefined =>
  Math.min(Number(configs["segment.bytes"]), MAX_SEGMENT_BYTES) || undefined;

/** The partitions of this broker: those that it leads, and the upkeep of all its copies. */
export class Partitions {
  readonly readers: TopicUse = new TopicUse();
  readonly writers: TopicUse = new TopicUse();
  readonly #replication: Replication;
  readonly #topics: Topics;
  readonly #clock: Clock;
  readonly #led = new WeakMap<WritableLog, Promise<Partition>>();
  readonly #cleanings = new WeakMap<SegmentLog, Cleanings>();
  readonly #checkedOffsets = new WeakMap<SegmentLog, number>();
  readonly #clientClock: Clock;
  /** For each log, how far the clock was ahead of its last records' timestamps through jumps. */
  readonly #jumps = new Map<string, number>();
  #firstJumpMs = 0;

  constructor(replication: Replication, topics: Topics, clock: Clock, clientClock: Clock) {
    this.#replication = replication;
    this.#topics = topics;
    this.#clock = clock;
    this.#clientClock = clientClock;
    this.forgetJumps();
  }

  get #jumpMs(): number {
    return this.#clock === this.#clientClock ? 0 : this.#clock.now() - this.#clientClock.now();
  }

  /** Notes an append. Records that bear the time of a client age from now on, however the clock has jumped. */
  noteAppend(log: WritableLog, timestamp: number): void {
    if (this.#clock === this.#clientClock) return;
    this.#jumps.set(log.name, Math.min(this.#jumpMs, Math.max(0, this.#clock.now() - timestamp)));
  }

  forgetJumps(): void {
    this.#jumps.clear();
    this.#firstJumpMs = this.#jumpMs;
  }

  /** Returns a partition if this broker leads it. */
  async lead(name: string, partition: number): Promise<Partition> {
    if (partition >= (this.#topics.get(name)?.partitions ?? 0)) await this.#topics.refresh();
    const topic = this.#topics.require(name, partition);
    const log = this.#replication.writable(logNameOf(topic, partition));
    if (log === undefined) throw refusal("not_leader_or_follower");
    if (topic === OFFSETS_TOPIC) return { log: offsetsTopicOf(log), producers: new Producers() };
    const copy = this.#replication.store.log(log.name);
    copy.segmentBytes = segmentBytesOf(this.#topics.configsOf(topic));
    if (!this.#led.has(log)) {
      this.#led.set(log, Producers.load(copy).then((producers) => ({ log, producers })));
    }
    return await this.#led.get(log)!;
  }

  /** Ends a transaction in a partition. A marker that comes twice, or late, changes nothing. */
  async mark(topicId: string, partition: number, marker: Marker): Promise<void> {
    if (!this.#topics.byId(topicId)) await this.#replication.catchUp(METADATA_LOG);
    const topic = this.#topics.byId(topicId);
    if (topic === undefined || topic === OFFSETS_TOPIC) return;
    const { log, producers } = await this.lead(topic.name, partition);
    if (marker.serial > producers.serialOf(marker.producerId)) {
      const batch = new RecordBatch(encodeMarker(marker, this.#clock.now()));
      log.appendBatch(batch.bytes);
      producers.apply(batch);
    }
    await log.flush();
  }

  /** Saves checkpoints, and applies retention and compaction. */
  async maintain(signal: AbortSignal, onError: (error: unknown) => void): Promise<void> {
    const { store } = this.#replication;
    await this.#clean(store.log(METADATA_LOG), METADATA_CONFIGS).catch(onError);
    await this.#clean(store.log(COORDINATOR_LOG), COORDINATOR_CONFIGS).catch(onError);
    await this.#maintainTopics(this.#topics.all(), signal, onError);
  }

  /** Maintains only the topics that are compacted. */
  async compact(signal: AbortSignal, onError: (error: unknown) => void): Promise<void> {
    const compacted = this.#topics.all().filter((topic) =>
      configOf(this.#topics.configsOf(topic), "cleanup.policy").includes("compact")
    );
    await this.#maintainTopics(compacted, signal, onError);
  }

  async #maintainTopics(
    topics: readonly Topic[],
    signal: AbortSignal,
    onError: (error: unknown) => void,
  ): Promise<void> {
    for (const topic of topics) {
      for (const name of logNamesOf(topic)) {
        await turnIfDue(8);
        if (signal.aborted || !this.#topics.byId(topic.id)) break;
        await this.#maintain(topic, name).catch(onError);
      }
    }
  }

  async #maintain(topic: Topic, name: string): Promise<void> {
    const copy = this.#replication.store.log(name);
    try {
      const { durableOffset } = copy;
      if ((this.#checkedOffsets.get(copy) ?? 0) === durableOffset) return;
      const log = this.#replication.writable(name);
      const live = log && (await this.#led.get(log))?.producers;
      const isCommitted = live !== undefined && !log!.signal.aborted &&
        live.offset <= copy.durableOffset;
      (isCommitted ? live : await Producers.load(copy)).save(copy);
      this.#checkedOffsets.set(copy, durableOffset);
    } finally {
      // On a full disk the checkpoint fails, and retention is the way out.
      await this.#clean(copy, this.#topics.configsOf(topic));
    }
  }

  async #clean(log: SegmentLog, configs: Configs): Promise<void> {
    if (log.segments.length === 0 || log.signal.aborted) return;
    const now = this.#clock.now() - (this.#jumps.get(log.name) ?? this.#firstJumpMs);
    const policy = configOf(configs, "cleanup.policy");
    log.segmentBytes = segmentBytesOf(configs);
    if (policy.includes("delete")) {
      const oldest = now - numberOf(configs, "retention.ms");
      await retain(log, oldest, numberOf(configs, "retention.bytes"));
    }
    const ageAt = (offset: number) => {
      const first = log.read(offset, 1);
      return first.length === 0 ? 0 : now - new RecordBatch(first).maxTimestamp;
    };
    const maxLagMs = policy.includes("compact")
      ? numberOf(configs, "max.compaction.lag.ms")
      : Infinity;
    const active = log.segments.at(-1);
    if (active === undefined) return;
    if (ageAt(active.baseOffset) > Math.min(numberOf(configs, "segment.ms"), maxLagMs)) log.roll();
    if (!policy.includes("compact")) return;

    const cleanings = this.#cleanings.get(log) ?? new Cleanings(log);
    this.#cleanings.set(log, cleanings);
    const cleanOffset = cleanings.cleanOffset();
    let [sealedBytes, dirtyBytes] = [0, 0];
    for (const { sizeBytes, endOffset } of log.segments.slice(0, -1)) {
      sealedBytes += sizeBytes;
      if (endOffset > cleanOffset) dirtyBytes += sizeBytes;
    }
    const isDue = dirtyBytes >= sealedBytes * numberOf(configs, "min.cleanable.dirty.ratio") ||
      ageAt(cleanOffset) > maxLagMs;
    if (dirtyBytes === 0 || !isDue) return;

    const minLagMs = numberOf(configs, "min.compaction.lag.ms");
    const latestTimestamp = minLagMs === 0 ? Infinity : now - minLagMs;
    const horizonMs = this.#clock.now() - numberOf(configs, "delete.retention.ms");
    const oldestTombstone = cleanings.cleanOffset(horizonMs);
    const offset = await compact(log, { cleanOffset, oldestTombstone, latestTimestamp });
    cleanings.add({ offset, timeMs: this.#clock.now() }, oldestTombstone);

    const retentionMs = policy.includes("delete") ? numberOf(configs, "retention.ms") : Infinity;
    await log.merge(offset, retentionMs * MERGE_DELAY);
  }
}
