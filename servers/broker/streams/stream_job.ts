import { checkOptions, integer } from "../../../_internal/options.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { Database } from "../../../kv/database.ts";
import { isWorthWaiting } from "../client/cluster.ts";
import { isRebalance } from "../client/membership.ts";
import { recordError } from "../client/offsets.ts";
import type { KafkaClient } from "../client/kafka_client.ts";
import type { KafkaConsumer } from "../client/kafka_consumer.ts";
import type { KafkaProducer } from "../client/kafka_producer.ts";
import type { KafkaRecord } from "../client/records.ts";
import { hasCode, refusal } from "../kafka/protocol/kafka_error.ts";
import { Task } from "./_task.ts";
import type { Plan, Topology } from "./topology.ts";

/** Options of {@linkcode StreamJob.start}. */
export interface StreamJobOptions {
  /** The job's consumer group. Processes that run the same job share its partitions. */
  id: string;
  /** Holds the state of this process. It is a cache of the topic `ID-changelog`, and may start empty. */
  state: Database;
  /** How long the others wait for a process that has vanished. Default: 10 seconds. */
  sessionTimeoutMs?: number | undefined;
}

/** Counts of a {@linkcode StreamJob} in this process. */
export interface StreamJobStats {
  /** The records whose results have been committed. */
  processed: number;
  /** Those of them that came too late for a window or a join. */
  late: number;
}

const RULES = { id: "string", state: "object", sessionTimeoutMs: integer(1) } as const;
const RESTORE_WAIT_MS = 200;
const PURGE_MS = 30_000;
const ONCE = { retries: 0, isolation: "snapshot" } as const;

/** Interleaves the topics of one partition by timestamp, each in its own order. */
function* byTime(records: readonly KafkaRecord[]): Generator<KafkaRecord> {
  let queues = [...Map.groupBy(records, ({ topic }) => topic).values()].map((own) => own.reverse());
  while (queues.length > 0) {
    const next = queues.reduce((a, b) => b.at(-1)!.timestamp < a.at(-1)!.timestamp ? b : a);
    yield next.pop()!;
    if (next.length === 0) queues = queues.filter((queue) => queue !== next);
  }
}

/**
 * A running {@linkcode Topology}. The results of each batch of records, the changes of the state and
 * the new offsets are one transaction, so each record has its effect exactly once.
 */
export class StreamJob implements AsyncDisposable {
  /** Resolves after `close()`. If a step throws, it rejects with `invalid_record`, and nothing of that batch is committed. */
  readonly finished: Promise<void>;
  readonly #client: KafkaClient;
  readonly #plan: Plan;
  readonly #options: StreamJobOptions;
  readonly #changelog: string;
  readonly #consumer: KafkaConsumer;
  readonly #stats = { processed: 0, late: 0 };
  #producer: KafkaProducer;
  #batch: Promise<unknown> | undefined;
  #purgeAt = 0;
  #isClosed = false;

  private constructor(client: KafkaClient, plan: Plan, options: StreamJobOptions) {
    const { id: groupId, sessionTimeoutMs } = this.#options = options;
    [this.#client, this.#plan, this.#changelog] = [client, plan, `${groupId}-changelog`];
    this.#consumer = client.consumer({
      groupId,
      topics: [...plan.sources.keys()],
      sessionTimeoutMs,
    });
    this.#producer = this.#newProducer();
    this.finished = this.#run();
    // A step that fails ends the job, and not the process that it may share with a broker.
    this.finished.catch(() => {});
  }

  /**
   * Creates the job's own topics, and starts it.
   *
   * @throws {KafkaError} If a source topic is missing, or their numbers of partitions differ.
   */
  static async start(
    client: KafkaClient,
    topology: Topology,
    options: StreamJobOptions,
  ): Promise<StreamJob> {
    options = checkOptions("StreamJob.start()", options, RULES, { required: ["id", "state"] });
    const plan = topology.plan as Plan;
    const topics = [...plan.sources.keys()];
    const [first] = await client.topics(topics.filter((topic) => !plan.shuffles.has(topic)));
    if (first === undefined) throw new TypeError("Cannot start the job: it reads no topic");
    const partitions = first.partitions.length;
    // Retention goes by event time, and could drop old records before the job has read them.
    const kept = { "retention.ms": -1 };
    for (const topic of plan.shuffles) {
      await client.createTopic(topic, { partitions, configs: kept });
    }
    if (plan.statefulSteps > 0) {
      const [changelog, configs] = [`${options.id}-changelog`, { "cleanup.policy": "compact" }];
      await client.createTopic(changelog, { partitions, configs });
      const other = (await client.topics([...topics, changelog]))
        .find((topic) => topic.partitions.length !== partitions);
      if (other !== undefined) {
        const reason = `${first.name} and ${other.name} must have the same number of partitions`;
        throw refusal("invalid_partitions", `Cannot start the job: ${reason}`);
      }
    }
    return new StreamJob(client, plan, options);
  }

  /** The group's generation fences a stale process, so its id need not be a lasting one. */
  #newProducer(): KafkaProducer {
    const { id, sessionTimeoutMs: transactionTimeoutMs } = this.#options;
    const transactionalId = `${id}-${crypto.randomUUID()}`;
    return this.#client.producer({ transactionalId, transactionTimeoutMs });
  }

  async #run(): Promise<void> {
    let assignment;
    const restored = new Set<number>();
    try {
      while (!this.#isClosed) {
        try {
          const records = await this.#consumer.poll();
          if (records.length === 0) break;
          if (assignment !== this.#consumer.assignment) restored.clear();
          assignment = this.#consumer.assignment;
          const byPartition = Map.groupBy(records, ({ partition }) => partition);
          for (const partition of this.#plan.statefulSteps > 0 ? byPartition.keys() : []) {
            if (!restored.has(partition)) await this.#restore(partition);
            restored.add(partition);
          }
          if (!this.#isClosed) await (this.#batch = this.#process(byPartition));
          if (!this.#isClosed) await this.#purge();
        } catch (error) {
          const isLost = hasCode(error, "producer_fenced", "invalid_producer_epoch") ||
            hasCode(error, "invalid_txn_state", "invalid_producer_id_mapping");
          if (!isLost && !isRebalance(error) && !isWorthWaiting(error)) throw error;
          this.#consumer.rewind();
          await this.#producer.close();
          this.#producer = this.#newProducer();
        }
      }
    } finally {
      await Promise.all([this.#consumer.close(), this.#producer.close()]);
    }
  }

  /** Deletes what the job has read of its own topics, now and then. */
  async #purge(): Promise<void> {
    if (this.#plan.shuffles.size === 0 || systemClock.monotonic() < this.#purgeAt) return;
    this.#purgeAt = systemClock.monotonic() + PURGE_MS;
    for (const position of await this.#client.committed(this.#options.id)) {
      if (this.#plan.shuffles.has(position.topic)) await this.#client.deleteRecords(position);
    }
  }

  /** Brings a partition's state up to the end of its changelog, once all transactions there have ended. */
  async #restore(partition: number): Promise<void> {
    const { id, state } = this.#options;
    const place = { topic: this.#changelog, partition };
    const end = await this.#client.offsetOf(place, "latest");
    for (let offset = -1; offset < end && !this.#isClosed;) {
      offset = await state.transaction(async (transaction) => {
        const task = new Task(transaction, id, partition);
        // The database has outlived its cluster.
        if (task.changelogOffset > end) task.clear();
        if (task.changelogOffset === end) return end;
        if (task.isStale) task.clear();
        const from = { ...place, offset: task.changelogOffset };
        const { records, nextOffset } = await this.#client.read(from, { waitMs: RESTORE_WAIT_MS });
        for (const record of records) task.replay(record);
        return task.changelogOffset = nextOffset;
      }, ONCE);
    }
  }

  async #process(byPartition: Map<number, KafkaRecord[]>): Promise<void> {
    const { id, state } = this.#options;
    const producer = this.#producer;
    // If the database's commit is lost after Kafka's, the changelog makes up for it.
    await state.transaction(async (transaction) => {
      const tasks: Task[] = [];
      for (const [partition, records] of byPartition) {
        const task = new Task(transaction, id, partition);
        tasks.push(task);
        for (const record of byTime(records)) {
          try {
            for (const step of this.#plan.sources.get(record.topic)!) await step(record, task);
          } catch (cause) {
            throw recordError("process", record, cause);
          }
        }
      }
      const send = async (task: Task) => {
        const changes = task.changelog();
        const [logged] = await Promise.all([
          changes.length > 0 ? producer.send(this.#changelog, changes) : [],
          ...[...task.output].map(([topic, messages]) => producer.send(topic, messages)),
        ]);
        if (logged.length > 0) task.changelogOffset = logged.at(-1)!.offset + 1;
      };
      await producer.transaction(() => Promise.all(tasks.map(send)), { consumer: this.#consumer });
      for (const task of tasks) this.#stats.late += task.late;
      for (const records of byPartition.values()) this.#stats.processed += records.length;
    }, ONCE);
  }

  /** Returns the current counts. */
  stats(): StreamJobStats {
    return { ...this.#stats };
  }

  /** Finishes the batch that is under way, and leaves the group. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#batch?.catch(() => {});
    await this.#consumer.close();
    await this.finished.catch(() => {});
  }

  /** Calls {@linkcode StreamJob.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
