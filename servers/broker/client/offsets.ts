/** The requests that consumers share with the client's own calls. */
import { READ_COMMITTED, type Response } from "../kafka/protocol/apis.ts";
import { check, KafkaError, refusal } from "../kafka/protocol/kafka_error.ts";
import { batchesOf } from "../log/record_batch.ts";
import { byTopic, checkPartition, checkPartitions, type Cluster } from "./cluster.ts";
import type { KafkaRecord, TopicOffset, TopicPartition } from "./records.ts";

export type FetchedPartition = Response<"Fetch">["topics"][number]["partitions"][number];

const PARTITION_BYTES = 2 ** 20;
const FETCH_BYTES = 2 ** 23;
const MAX_EXPANDED_BYTES = 2 ** 28;
/** A record of a few bytes takes 300 on the heap, so a read ends with the batch that reaches this many. */
export const MAX_RECORDS = 100_000;

/** Fetches committed records from one leader, once. */
export async function fetchFrom(
  cluster: Cluster,
  broker: number,
  positions: readonly TopicOffset[],
  options: { waitMs: number; maxBytes?: number | undefined; signal?: AbortSignal | undefined },
): Promise<Response<"Fetch">> {
  const { waitMs: maxWaitMs, maxBytes = PARTITION_BYTES } = options;
  const topics = byTopic(positions, ({ partition, offset }) => ({ partition, offset, maxBytes }));
  const request = {
    maxWaitMs,
    minBytes: 1,
    maxBytes: FETCH_BYTES,
    isolation: READ_COMMITTED,
    topics,
  };
  const response = await cluster.send(broker, "Fetch", request, options);
  check("fetch", response);
  return response;
}

/** Names the record at which a user's function has thrown, so that it can be skipped. */
export function recordError(action: string, record: TopicOffset, cause: unknown): KafkaError {
  const place = `offset ${record.offset} in partition ${record.partition} of ${record.topic}`;
  const reason = cause instanceof Error ? cause.message : cause;
  return new KafkaError("invalid_record", `Cannot ${action} ${place}: ${reason}`, { cause });
}

/** Decodes a fetch from a position, without markers and aborted records. */
export function decodeFetched(
  { topic, partition, offset: from }: TopicOffset,
  part: FetchedPartition,
): { records: KafkaRecord[]; nextOffset: number } {
  checkPartition("fetch from", topic, part);
  const upcoming = (part.aborted ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset);
  const aborted = new Set<number>();
  const records: KafkaRecord[] = [];
  let nextOffset = from;
  for (const batch of batchesOf(part.records)) {
    if (records.length >= MAX_RECORDS) break;
    if (!batch.isIntact) {
      throw refusal("corrupt_message", `Cannot read ${topic}: offset ${nextOffset} is damaged`);
    }
    nextOffset = Math.max(nextOffset, batch.nextOffset);
    while (upcoming.length > 0 && upcoming.at(-1)!.firstOffset < batch.nextOffset) {
      aborted.add(upcoming.pop()!.producerId);
    }
    if (batch.isControl && !batch.isCommit) aborted.delete(batch.producerId);
    if (batch.isControl || batch.isTransactional && aborted.has(batch.producerId)) continue;
    for (const { offset, timestamp, key, value, headers } of batch.records(MAX_EXPANDED_BYTES)) {
      if (offset < from) continue;
      const named = headers.length === 0 ? {} : Object.fromEntries(headers);
      records.push({ topic, partition, offset, timestamp, key, value, headers: named });
    }
  }
  return { records, nextOffset };
}

/** Returns a partition's offset for a timestamp, or -1. */
export function listOffset(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  timestamp: number,
  isolation = 0,
): Promise<number> {
  return cluster.retry(async () => {
    const topics = [{ name: topic, partitions: [{ partition, timestamp }] }];
    const leader = await cluster.leader(topic, partition);
    const response = await cluster.send(leader, "ListOffsets", { isolation, topics });
    checkPartitions("find an offset of", response);
    return response.topics[0]!.partitions[0]!.offset;
  });
}

/** Returns a group's offsets. For given partitions it waits until no transaction holds others. */
export function committedOffsets(
  cluster: Cluster,
  groupId: string,
  partitions?: readonly TopicPartition[],
): Promise<TopicOffset[]> {
  return cluster.retry(async () => {
    const topics = partitions ? byTopic(partitions, ({ partition }) => partition) : null;
    const request = { topics, requireStable: topics !== null };
    const response = await cluster.coordinate({ groupId }, "OffsetFetch", request);
    check(`read the offsets of ${groupId}`, response);
    checkPartitions("read a group's offset in", response);
    return response.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition, offset }) => ({ topic, partition, offset }))
    ).filter(({ offset }) => offset >= 0);
  });
}

export function commitOffsets(
  cluster: Cluster,
  member: { groupId: string; generation?: number; memberId?: string; instanceId?: string | null },
  offsets: readonly TopicOffset[],
): Promise<void> {
  return cluster.retryWrite(async () => {
    const topics = byTopic(
      offsets,
      ({ partition, offset }) => ({ partition, offset, metadata: "" }),
    );
    checkPartitions("commit to", await cluster.coordinate(member, "OffsetCommit", { topics }));
  });
}
