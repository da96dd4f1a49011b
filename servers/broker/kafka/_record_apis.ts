/** The requests that a partition's leader answers. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import type { Compression } from "../log/compression.ts";
import { BATCH_HEADER_BYTES, batchSizeAt, LEADER_EPOCH, RecordBatch } from "../log/record_batch.ts";
import type { Replication } from "../log/replication.ts";
import { attempt, type Call, eachPartition, failureOf, type Handlers } from "./_handlers.ts";
import { isOldFormat, readMessages, toBatch } from "./_old_messages.ts";
import type { Partition, Partitions } from "./_partitions.ts";
import { configOf, type Configs, numberOf } from "./topic_config.ts";
import type { Topics } from "./topics.ts";
import type { Enlistment } from "./_transactions.ts";
import type { KafkaLimits } from "./options.ts";
import {
  EARLIEST,
  EARLIEST_LOCAL,
  LATEST,
  LATEST_TIERED,
  MAX_TIMESTAMP,
  type NewResponse,
  READ_COMMITTED,
  type Request,
} from "./protocol/apis.ts";
import { ERRORS, refusal } from "./protocol/kafka_error.ts";

export interface RecordContext {
  readonly replication: Replication;
  readonly topics: Topics;
  readonly partitions: Partitions;
  readonly clock: Clock;
  readonly clientClock: Clock;
  readonly limits: KafkaLimits;
  readonly counts: { recordsIn: number; bytesIn: number; bytesOut: number; bufferedBytes: number };
  /** Asks the coordinator whether a partition is in a producer's open transaction. */
  verify(enlistment: Enlistment): Promise<void>;
}

/** Checks a producer's batch, and makes it as its topic wants it. */
function prepare(
  { clock, clientClock, limits }: RecordContext,
  bytes: Uint8Array,
  configs: Configs,
) {
  const maxBytes = numberOf(configs, "max.message.bytes");
  if (bytes.length > maxBytes) {
    const reason = `the batch has ${bytes.length} bytes, and max.message.bytes is ${maxBytes}`;
    throw refusal("message_too_large", reason);
  }
  if (bytes.length < BATCH_HEADER_BYTES || batchSizeAt(bytes, 0) !== bytes.length) {
    throw refusal("invalid_record", "a partition's records must be exactly one batch");
  }
  let batch = new RecordBatch(bytes);
  const hasKeys = batch.validate(limits.maxRequestBytes);
  if (batch.isControl) throw refusal("invalid_record", "only brokers write control records");
  if (batch.producerId < 0 ? batch.isTransactional : batch.baseSequence < 0) {
    throw refusal("invalid_record", "the batch lacks its producer id or its sequence");
  }
  if (!hasKeys && configOf(configs, "cleanup.policy").includes("compact")) {
    throw refusal("invalid_record", "every record of a compacted topic needs a key");
  }
  const wanted = configOf(configs, "compression.type").replace("uncompressed", "none");
  if (wanted !== "producer" && wanted !== batch.compression) {
    batch = new RecordBatch(batch.rewrite(batch.records(), wanted as Compression));
  }
  const now = clock.now();
  // Retention would take records without a timestamp for old.
  if (configOf(configs, "message.timestamp.type") === "LogAppendTime" || batch.maxTimestamp < 0) {
    batch.setAppendTime(now);
    return { batch, appendTime: now };
  }
  const bound = (side: "before" | "after") =>
    Number(
      configs[`message.timestamp.${side}.max.ms`] ??
        configs["message.timestamp.difference.max.ms"] ?? Infinity,
    );
  // After a test has moved the broker's clock, a record may bear either time.
  const earliest = Math.min(now, clientClock.now()) - bound("before");
  const latest = Math.max(now, clientClock.now()) + bound("after");
  const isEarly = earliest > 0 && batch.records().some(({ timestamp }) => timestamp < earliest);
  if (isEarly || batch.maxTimestamp > latest) {
    throw refusal("invalid_timestamp", "a timestamp is too far from the broker's time");
  }
  return { batch, appendTime: -1 };
}

/** Appends a batch. It may be acknowledged once `durable` has resolved. */
async function append(
  context: RecordContext,
  transactionalId: string | null,
  name: string,
  { partition, records }: { partition: number; records: Uint8Array },
) {
  const { log, producers } = await context.partitions.lead(name, partition);
  const topic = context.topics.require(name);
  const bytes = isOldFormat(records) ? toBatch(records, context.limits.maxRequestBytes) : records;
  const { batch, appendTime } = prepare(context, bytes, context.topics.configsOf(topic));
  const { producerId, producerEpoch } = batch;
  let offset = producers.admit(batch);
  if (offset === undefined && batch.isTransactional && !producers.isOpen(producerId)) {
    // A batch that came after its transaction's marker would open one that nobody ends.
    const serial = producers.serialOf(producerId);
    const producer = { transactionalId: transactionalId ?? "", producerId, producerEpoch };
    await context.verify({ ...producer, topicId: topic.id, partition });
    offset = producers.admit(batch);
    if (producers.serialOf(producerId) !== serial) throw refusal("invalid_txn_state");
  }
  if (offset === undefined) {
    offset = log.appendBatch(batch.bytes);
    producers.apply(batch);
    context.partitions.noteAppend(log, batch.maxTimestamp);
    context.counts.recordsIn += batch.count;
    context.counts.bytesIn += batch.bytes.length;
  }
  const durable = log.flush();
  durable.catch(() => {});
  return { durable, offset, appendTime, startOffset: log.startOffset };
}

/** Gives topics the names that belong to their ids, and the empty one if there is none. */
async function withNames({ topics }: RecordContext, wanted: Request<"Produce">["topics"]) {
  if (wanted.some(({ id }) => topics.byId(id) === undefined)) await topics.refresh();
  return wanted.map((topic) => ({ ...topic, name: topics.byId(topic.id)?.name ?? "" }));
}

async function produce(context: RecordContext, request: Request<"Produce">, call: Call) {
  const { acks, transactionalId } = request;
  const topics = call.version < 13 ? request.topics : await withNames(context, request.topics);
  const appended = new Map<object, Awaited<ReturnType<typeof append>> | { failure: unknown }>();
  for (const { name, partitions } of topics) {
    if (context.topics.get(name)) context.partitions.writers.add(name, call.signal);
    for (const part of partitions) {
      const fault = acks < -1 || acks > 1
        ? "invalid_required_acks"
        : call.version >= 13 && name === ""
        ? "unknown_topic_id"
        : call.version > 2 && isOldFormat(part.records) && "unsupported_for_message_format";
      const result = fault
        ? Promise.reject(refusal(fault))
        : append(context, transactionalId, name, part);
      appended.set(part, await result.catch((failure) => ({ failure })));
      await turnIfDue(8 + (part.records.length >> 10));
    }
  }
  call.proceed();

  const answers = await eachPartition(topics, async (_, part) => {
    const result = appended.get(part)!;
    if ("failure" in result) throw result.failure;
    await result.durable;
    return result;
  });
  return { topics: answers.map((answer, at) => ({ ...answer, id: topics[at]!.id })) };
}

const endOf = ({ log, producers }: Partition, isolation: number): number =>
  isolation === READ_COMMITTED
    ? Math.max(log.startOffset, producers.stableOffset(log.durableOffset))
    : log.durableOffset;

/** Resolves when one of some partitions has changed, or after a time. */
function changeOf(partitions: Set<Partition>, timeoutMs: number, signal: AbortSignal) {
  return new Promise<void>((resolve) => {
    const signals = [signal, ...[...partitions].map(({ log }) => log.signal)];
    const end = () => {
      timer.cancel();
      for (const stop of stops) stop();
      for (const signal of signals) signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = systemClock.after(timeoutMs, end);
    const stops = [...partitions].map(({ log }) => log.onDurable(end));
    for (const signal of signals) signal.addEventListener("abort", end);
  });
}

async function fetch(
  context: RecordContext,
  request: Request<"Fetch">,
  { version, signal }: Call,
): Promise<NewResponse<"Fetch">> {
  const { limits, counts, topics, replication } = context;
  // A broker may decline to open a fetch session, and clients then name all partitions each time.
  if (request.sessionEpoch > 0) return { error: ERRORS.fetch_session_id_not_found };
  const until = systemClock.monotonic() + Math.min(request.maxWaitMs, limits.requestTimeoutMs);
  const sources = new Map<object, Partial<Partition & { error: number }>>();
  const led = new Set<Partition>();
  for (const { name, id, partitions } of request.topics) {
    if (version >= 13 && !topics.byId(id)) await topics.refresh();
    for (const part of partitions) {
      const source = await attempt(async () => {
        const known = version >= 13 ? topics.byId(id)?.name : name;
        if (known === undefined) throw refusal("unknown_topic_id");
        const partition = await context.partitions.lead(known, part.partition);
        const configs = version < 4 && topics.configsOf(topics.require(known));
        if (configs && configOf(configs, "message.downconversion.enable") === "false") {
          throw refusal("unsupported_version");
        }
        // A leader that has been replaced must not send a consumer back to the start.
        if (part.offset > partition.log.endOffset) await replication.catchUp(partition.log.name);
        led.add(partition);
        context.partitions.readers.add(known, signal);
        return partition;
      });
      sources.set(part, source);
    }
  }
  for (;;) {
    const spareBytes = limits.maxBufferedBytes - counts.bufferedBytes;
    const maxBytes = Math.min(request.maxBytes, limits.maxFetchBytes, spareBytes / 4);
    let [sizeBytes, readBytes] = [0, 0];
    let isFinal = false;
    const read = (source: Partition, wanted: number, partitionBytes: number) => {
      const { log, producers, resetOffset = 0 } = source;
      const offset = wanted < 0 ? wanted : Math.max(wanted, resetOffset);
      if (log.signal.aborted) throw refusal("not_leader_or_follower");
      if (offset < log.startOffset || offset > log.endOffset) throw refusal("offset_out_of_range");
      const room = Math.max(0, Math.floor(Math.min(partitionBytes, maxBytes - readBytes)));
      const end = room === 0 && sizeBytes > 0 ? 0 : endOf(source, request.isolation);
      let records = version < 4 && end > 0
        ? readMessages(log, offset, room, Number(version > 1))
        : log.read(offset, room, end);
      readBytes += records.length;
      // Only a response's first batch may pass the limits, so that its consumer gets on.
      if (records.length > room && sizeBytes > 0) [records, isFinal] = [new Uint8Array(0), true];
      sizeBytes += records.length;
      return {
        highWatermark: log.durableOffset,
        stableOffset: endOf(source, READ_COMMITTED),
        startOffset: log.startOffset,
        aborted: request.isolation === READ_COMMITTED ? producers.abortedIn(records) : null,
        records,
      };
    };
    const answers = request.topics.map(({ name, id, partitions }) => ({
      name,
      id,
      partitions: partitions.map((part) => {
        const source = sources.get(part)!;
        let { error } = source;
        try {
          if (error === undefined) {
            const answer = read(source as Partition, part.offset, part.maxBytes);
            return { partition: part.partition, ...answer };
          }
        } catch (cause) {
          error = failureOf(cause).error;
        }
        isFinal = true;
        return { partition: part.partition, error };
      }),
    }));
    const waitMs = until - systemClock.monotonic();
    if (isFinal || sizeBytes >= request.minBytes || waitMs < 1 || signal.aborted || !led.size) {
      counts.bytesOut += sizeBytes;
      return { topics: answers };
    }
    await changeOf(led, waitMs, signal);
  }
}

export function recordApis(
  context: RecordContext,
): Handlers<"Produce" | "Fetch" | "ListOffsets" | "OffsetForLeaderEpoch" | "DeleteRecords"> {
  const { partitions, replication, topics } = context;
  return {
    Produce: (request, call) => produce(context, request, call),
    Fetch: (request, call) => fetch(context, request, call),

    ListOffsets: async (request, { version }) => ({
      topics: await eachPartition(request.topics, async (name, { partition, timestamp }) => {
        const source = await partitions.lead(name, partition);
        const end = endOf(source, request.isolation);
        // No segment is in remote storage.
        if (timestamp === LATEST_TIERED && version >= 9) return;
        const isEarliest = timestamp === EARLIEST || timestamp === EARLIEST_LOCAL && version >= 8;
        if (timestamp === LATEST || isEarliest) {
          const offset = timestamp === LATEST ? end : source.log.startOffset;
          return { timestamp: -1, offset, offsets: [offset], leaderEpoch: LEADER_EPOCH };
        }
        if (timestamp < MAX_TIMESTAMP) throw refusal("unsupported_version");
        const copy = replication.store.log(source.log.name);
        const record = copy.findByTime(
          timestamp === MAX_TIMESTAMP
            ? copy.segments.reduce((max, { maxTimestamp }) => Math.max(max, maxTimestamp), 0)
            : timestamp,
        );
        if (record === undefined || record.offset >= end) return;
        const { offset } = record;
        return {
          timestamp: record.timestamp,
          offset,
          offsets: [offset],
          leaderEpoch: LEADER_EPOCH,
        };
      }),
    }),

    OffsetForLeaderEpoch: async (request) => ({
      topics: await eachPartition(request.topics, async (name, { partition, leaderEpoch }) => {
        const { log } = await partitions.lead(name, partition);
        if (leaderEpoch < LEADER_EPOCH) return;
        // A leader that has been replaced must not make a consumer believe that records were lost.
        await replication.catchUp(log.name);
        return { leaderEpoch: LEADER_EPOCH, endOffset: log.endOffset };
      }),
    }),

    DeleteRecords: async (request) => ({
      topics: await eachPartition(request.topics, async (name, { partition, offset }) => {
        const { log } = await partitions.lead(name, partition);
        if (
          !configOf(topics.configsOf(topics.require(name)), "cleanup.policy").includes("delete")
        ) {
          throw refusal("policy_violation");
        }
        if (offset < LATEST || offset > log.durableOffset) throw refusal("offset_out_of_range");
        await log.dropBefore(offset === LATEST ? log.durableOffset : offset);
        return { startOffset: log.startOffset };
      }),
    }),
  };
}
