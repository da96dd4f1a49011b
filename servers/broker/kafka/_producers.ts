/**
 * What a partition knows of its idempotent and transactional producers, all of it from its batches.
 * Its checkpoint is the JSON of {@linkcode Checkpoint}.
 */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { batchesOf, int32At, type Marker, type RecordBatch } from "../log/record_batch.ts";
import { readBatches, type SegmentLog } from "../log/segment_log.ts";
import { refusal } from "./protocol/kafka_error.ts";

interface Producer {
  epoch: number;
  /** The last batches of the epoch: their first sequence, number of records and offset. */
  batches: [sequence: number, count: number, offset: number][];
  /** That of the last marker. */
  serial: number;
}

interface Checkpoint {
  version: 1;
  offset: number;
  gapOffset?: number;
  producers: [number, Producer][];
  open: [number, number][];
  aborted: [number, Span[]][];
}

/** The offsets of a transaction's first record and of its marker. */
type Span = [first: number, last: number];

/** A producer has at most this many batches in flight. */
const REMEMBERED_BATCHES = 5;
/** Beyond these, the producer that has been silent longest is forgotten. */
const MAX_PRODUCERS = 10_000;

/** A replica may have skipped records, and with them the markers of open transactions. */
function fitsLog({ offset, open }: Checkpoint, log: SegmentLog): boolean {
  if (offset < log.startOffset || offset > log.durableOffset) return false;
  return open.every(([, first]) => log.read(first, 1, first + 1).length > 0);
}

export class Producers {
  /** The offset after the last batch that was applied. */
  offset = 0;
  #savedOffset = 0;
  /** The end of the last batches that were compacted away before they could be applied. */
  #gapOffset = 0;
  #producers = new Map<number, Producer>();
  /** The first offset of each open transaction, lowest first. */
  #open = new Map<number, number>();
  #aborted = new Map<number, Span[]>();
  /** Transactions whose markers may not be durable yet. */
  #ending: Span[] = [];

  /** Reads a log's checkpoint, and the batches after it. */
  static async load(log: SegmentLog): Promise<Producers> {
    const state = new Producers();
    const saved = log.loadCheckpoint<Checkpoint>();
    if (saved?.version === 1 && fitsLog(saved, log)) {
      state.#gapOffset = saved.gapOffset ?? 0;
      state.offset = state.#savedOffset = saved.offset;
      state.#producers = new Map(saved.producers);
      state.#open = new Map(saved.open);
      state.#aborted = new Map(saved.aborted);
    }
    for (const batch of readBatches(log, state.offset)) {
      const isAfterGap = batch.baseOffset > Math.max(state.offset, log.startOffset);
      if (isAfterGap) state.#gapOffset = batch.baseOffset;
      state.apply(batch);
      state.#ending.length = 0;
      await turnIfDue(8);
    }
    return state;
  }

  /** Saves a checkpoint, if the log has all that was applied. */
  save(log: SegmentLog): void {
    if (this.offset === this.#savedOffset || this.offset > log.durableOffset) return;
    // Every marker is durable, and without a reader nothing else would forget them.
    this.#ending = [];
    for (const [id, spans] of this.#aborted) {
      const kept = spans.filter(([, last]) => last >= log.startOffset);
      if (kept.length > 0) this.#aborted.set(id, kept);
      else this.#aborted.delete(id);
    }
    log.saveCheckpoint(
      {
        version: 1,
        offset: this.offset,
        gapOffset: this.#gapOffset,
        producers: [...this.#producers],
        open: [...this.#open],
        aborted: [...this.#aborted],
      } satisfies Checkpoint,
    );
    this.#savedOffset = this.offset;
  }

  /** Makes it accept any sequence as each producer's next. */
  forgetSequences(): void {
    for (const producer of this.#producers.values()) producer.batches = [];
    this.#savedOffset = -1;
  }

  /** Returns the markers that would abort the open transactions. */
  aborts(): Marker[] {
    return [...this.#open.keys()].map((producerId) => {
      const { epoch = 0, serial = 0 } = this.#producers.get(producerId) ?? {};
      return { producerId, producerEpoch: epoch, isCommit: false, serial };
    });
  }

  describe() {
    return [...this.#producers].map(([producerId, { epoch, batches }]) => {
      const [sequence = 0, count = 0] = batches.at(-1) ?? [];
      const transactionOffset = this.#open.get(producerId);
      return { producerId, epoch, lastSequence: sequence + count - 1, transactionOffset };
    });
  }

  isOpen(producerId: number): boolean {
    return this.#open.has(producerId);
  }

  epochOf(producerId: number): number {
    return this.#producers.get(producerId)?.epoch ?? -1;
  }

  serialOf(producerId: number): number {
    return this.#producers.get(producerId)?.serial ?? 0;
  }

  /** Checks a batch's epoch and sequence. Returns the offset that it has if it was sent before. */
  admit(batch: RecordBatch): number | undefined {
    const producer = this.#producers.get(batch.producerId);
    if (producer === undefined) return undefined;
    const { producerEpoch, baseSequence, count } = batch;
    if (producerEpoch < producer.epoch) {
      throw refusal("invalid_producer_epoch", "a newer epoch of the producer has fenced this one");
    }
    if (!batch.isTransactional && this.#open.has(batch.producerId)) {
      throw refusal("invalid_txn_state", "the producer has an open transaction");
    }
    const batches = producerEpoch === producer.epoch ? producer.batches : [];
    const earlier = batches.find((known) => known[0] === baseSequence && known[1] === count);
    if (earlier !== undefined) return earlier[2];
    const last = batches.at(-1);
    const expected = last === undefined ? 0 : (last[0] + last[1]) % 2 ** 31;
    // A producer that was forgotten may be known again from a marker alone.
    const isUnknown = last === undefined && producerEpoch === producer.epoch;
    const lastOffset = producer.batches.at(-1)?.[2] ?? 0;
    const mayFollowGap = lastOffset < this.#gapOffset && baseSequence > expected;
    if (baseSequence === expected || isUnknown || mayFollowGap) return undefined;
    const reason = `the sequence is ${baseSequence}, not ${expected}`;
    throw refusal("out_of_order_sequence_number", reason);
  }

  apply(batch: RecordBatch): void {
    const { producerId, producerEpoch, baseOffset, nextOffset } = batch;
    this.offset = nextOffset;
    if (producerId < 0) return;
    const producer = this.#producers.get(producerId) ?? { epoch: -1, batches: [], serial: 0 };
    this.#producers.delete(producerId);
    this.#producers.set(producerId, producer);
    if (this.#producers.size > MAX_PRODUCERS) {
      this.#producers.delete(this.#producers.keys().next().value!);
    }
    if (producerEpoch > producer.epoch) [producer.epoch, producer.batches] = [producerEpoch, []];
    const first = this.#open.get(producerId);
    if (!batch.isControl) {
      producer.batches.push([batch.baseSequence, nextOffset - baseOffset, baseOffset]);
      if (producer.batches.length > REMEMBERED_BATCHES) producer.batches.shift();
      if (batch.isTransactional && first === undefined) this.#open.set(producerId, baseOffset);
      return;
    }
    producer.serial = int32At(batch.records()[0]!.value!, 2);
    if (first === undefined) return;
    this.#open.delete(producerId);
    this.#ending.push([first, baseOffset]);
    if (batch.isCommit) return;
    if (!this.#aborted.has(producerId)) this.#aborted.set(producerId, []);
    this.#aborted.get(producerId)!.push([first, baseOffset]);
  }

  /** Returns the offset below which every transaction has durably ended. */
  stableOffset(durableOffset: number): number {
    while (this.#ending.length > 0 && this.#ending[0]![1] < durableOffset) this.#ending.shift();
    let stable = Math.min(durableOffset, this.#open.values().next().value ?? Infinity);
    for (const [first] of this.#ending) stable = Math.min(stable, first);
    return stable;
  }

  /** Lists the aborted transactions that have records among some batches. */
  abortedIn(bytes: Uint8Array): { producerId: number; firstOffset: number }[] {
    const found = new Map<number, number>();
    for (const batch of this.#aborted.size > 0 ? batchesOf(bytes) : []) {
      const { producerId, baseOffset } = batch;
      const spans = this.#aborted.get(producerId);
      if (spans === undefined || batch.isControl) continue;
      const low = partitionPoint(0, spans.length - 1, (at) => spans[at]![1] <= baseOffset);
      const [first, last] = spans[low]!;
      if (first <= baseOffset && baseOffset < last) found.set(first, producerId);
    }
    return [...found].map(([firstOffset, producerId]) => ({ producerId, firstOffset }));
  }
}
