/**
 * A copy of a single broker's topics and offsets, and the return to it while clients stay connected.
 *
 * A consumer keeps its position in its own memory. The offsets of a topic that is being read therefore go on:
 * its records are dropped, and the snapshot's are appended again. Any other topic is created anew.
 */
import { randomBytes } from "node:crypto";
import { encodeMarker, RecordBatch } from "../log/record_batch.ts";
import { readBatches } from "../log/segment_log.ts";
import type { Coordinator } from "./_coordinator.ts";
import type { Committed } from "./_groups.ts";
import type { Partition, Partitions } from "./_partitions.ts";
import type { Configs } from "./topic_config.ts";
import type { Topic, Topics } from "./topics.ts";

export interface KafkaSnapshot {
  /** By name, each with the batches of its partitions. */
  readonly topics: ReadonlyMap<string, { topic: Topic; batches: Uint8Array[][] }>;
  readonly offsets: readonly Committed[];
  readonly configs: Configs;
}

export interface SnapshotContext {
  readonly topics: Topics;
  readonly partitions: Partitions;
  readonly coordinator: Coordinator;
}

function partitionsOf(context: SnapshotContext, topic: Topic): Promise<Partition[]> {
  const numbers = [...Array(topic.partitions).keys()];
  return Promise.all(numbers.map((number) => context.partitions.lead(topic.name, number)));
}

export async function capture(context: SnapshotContext): Promise<KafkaSnapshot> {
  const topics = new Map<string, { topic: Topic; batches: Uint8Array[][] }>();
  for (const topic of context.topics.all()) {
    const partitions = await partitionsOf(context, topic);
    const batches = partitions.map(({ log }) =>
      Array.from(readBatches(log, log.startOffset), ({ bytes }) => bytes)
    );
    topics.set(topic.name, { topic, batches });
  }
  const { groups } = context.coordinator.require();
  const offsets = groups.all().flatMap(({ id }) => [...groups.offsetsOf(id).values()]);
  return { topics, offsets, configs: context.topics.dynamicConfigs };
}

function batchesOf(snapshot: KafkaSnapshot, topic: string, partition: number): RecordBatch[] {
  const stored = snapshot.topics.get(topic)?.batches[partition] ?? [];
  return stored.map((bytes) => new RecordBatch(bytes));
}

/** Replaces a partition's records. A transaction that was open in the snapshot is aborted. */
async function refill(partition: Partition, batches: readonly RecordBatch[]): Promise<void> {
  const { log, producers } = partition;
  const append = (bytes: Uint8Array) => {
    log.appendBatch(bytes);
    producers.apply(new RecordBatch(bytes));
  };
  await log.flush();
  partition.resetOffset = log.durableOffset;
  if (log.durableOffset > log.startOffset) await log.dropBefore(log.durableOffset);
  for (const { bytes } of batches) append(Uint8Array.from(bytes));
  for (const marker of producers.aborts()) {
    append(encodeMarker(marker, batches.at(-1)?.maxTimestamp ?? 0));
  }
  producers.forgetSequences();
  await log.flush();
}

/** Counts the records before an offset. Compaction may have left gaps between batches. */
function countBefore(batches: readonly RecordBatch[], offset: number): number {
  return batches.reduce(
    (sum, { baseOffset, nextOffset }) =>
      sum + Math.max(0, Math.min(offset, nextOffset) - baseOffset),
    0,
  );
}

async function restoreTopics(context: SnapshotContext, snapshot: KafkaSnapshot): Promise<void> {
  const { topics, partitions, coordinator } = context;
  const groups = coordinator.require().groups.all();
  const names = new Set([...topics.all().map(({ name }) => name), ...snapshot.topics.keys()]);
  for (const name of names) {
    const [current, saved] = [topics.get(name), snapshot.topics.get(name)];
    const isRead = current !== undefined &&
      (partitions.readers.has(name) || groups.some((group) => group.isSubscribed(name)));
    const kept = saved?.topic ?? (isRead || partitions.writers.has(name) ? current : undefined);
    if (kept === undefined) {
      await topics.change(name, () => null);
      continue;
    }
    const topic = isRead
      ? { ...kept, id: current.id, partitions: Math.max(kept.partitions, current.partitions) }
      : { ...kept, id: randomBytes(16).toString("hex") };
    await topics.change(name, () => topic);
    const led = await partitionsOf(context, topic);
    await Promise.all(led.map((one, number) => refill(one, batchesOf(snapshot, name, number))));
  }
}

export async function restore(context: SnapshotContext, snapshot: KafkaSnapshot): Promise<void> {
  const { groups, transactions, log } = context.coordinator.require();
  await transactions.abortAll();
  for (const group of groups.all()) group.doubtDisconnected();
  await context.topics.configure(() => snapshot.configs);
  context.partitions.forgetJumps();
  await restoreTopics(context, snapshot);
  const offsets: Committed[] = [];
  const rebase = async (old: Omit<Committed, "topicId">) => {
    const { resetOffset = 0 } = await context.partitions.lead(old.topic, old.partition);
    const batches = batchesOf(snapshot, old.topic, old.partition);
    const offset = resetOffset + countBefore(batches, old.offset);
    offsets.push({ ...old, offset, topicId: context.topics.require(old.topic).id });
  };
  for (const group of groups.all()) {
    const own = [...groups.offsetsOf(group.id).values()];
    if (group.state === "Empty") groups.delete(group.id);
    // Without an offset, a member that starts at the latest would skip records at its next rebalance.
    else for (const committed of own) await rebase({ ...committed, offset: 0 });
  }
  for (const committed of snapshot.offsets) await rebase(committed);
  groups.commit(offsets);
  await log.flush();
}
