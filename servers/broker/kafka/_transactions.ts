import { backoffMs } from "../../../_internal/backoff.ts";
import { deadline, sleep, systemClock, type Timer } from "../../../_internal/time.ts";
import type { Marker } from "../log/record_batch.ts";
import { appendEntries, type Entry } from "./_entries.ts";
import type { Committed, CoordinatorContext, Groups } from "./_groups.ts";
import type { Request } from "./protocol/apis.ts";
import { refusal } from "./protocol/kafka_error.ts";

interface Producer {
  transactionalId: string;
  producerId: number;
  producerEpoch: number;
}

/** A partition in a producer's transaction. */
export interface Enlistment extends Producer {
  topicId: string;
  partition: number;
}

/** A transactional id with its latest transaction, as the log has it. */
export interface Transaction extends Readonly<Producer> {
  /** The epoch whose holder may still ask for this one: it asked before, or its time ran out. */
  readonly lastEpoch: number;
  readonly timeoutMs: number;
  /** `ending` has its outcome, and waits for its markers. */
  readonly state: "idle" | "open" | "ending" | "ended";
  readonly isCommit: boolean;
  readonly serial: number;
  /** When it began. */
  readonly time: number;
  /** Each is `topicId partition`. */
  readonly partitions: readonly string[];
  readonly groups: readonly string[];
  readonly offsets: readonly Committed[];
}

export interface TransactionContext extends CoordinatorContext {
  /** Resolves when a partition's leader has made a marker durable. */
  mark(topicId: string, partition: number, marker: Marker): Promise<void>;
}

const ID_BLOCK = 1000;
/** One more is needed to fence the producer. */
const MAX_EPOCH = 0x7fff - 2;
/** Kafka looks for expired transactions every ten seconds, so its clients get away with less. */
const MIN_TIMEOUT_MS = 1000;
const MARKER_WAIT_MS = 5000;
const RETRY = { baseMs: 20, maxMs: 500 };
const NOTHING = { partitions: [], groups: [], offsets: [] };

/** The transaction coordinator. Memory is ahead of the disk, so answers wait for a flush. */
export class Transactions {
  readonly #context: TransactionContext;
  readonly #groups: Groups;
  /** By transactional id. */
  readonly all: Map<string, Transaction> = new Map();
  /** The timeouts of the open ones. */
  readonly #timers = new Map<string, Timer>();
  readonly #ending = new Map<string, Promise<void>>();
  #nextId = 0;
  #reservedId = 0;

  constructor(context: TransactionContext, groups: Groups, entries: readonly Entry[]) {
    this.#context = context;
    this.#groups = groups;
    for (const [[kind], value] of entries) {
      if (kind === "producers") this.#nextId = this.#reservedId = value as number;
      if (kind === "transaction") this.#adopt(value as Transaction);
    }
    context.signal.addEventListener("abort", () => {
      for (const timer of this.#timers.values()) timer.cancel();
    });
  }

  #put(transaction: Transaction, offsets: readonly Committed[] = []): Transaction {
    this.#groups.commit(offsets, [[["transaction", transaction.transactionalId], transaction]]);
    this.#adopt(transaction);
    return transaction;
  }

  #adopt(transaction: Transaction): void {
    const { transactionalId: id, state, time, timeoutMs } = transaction;
    this.all.set(id, transaction);
    this.#timers.get(id)?.cancel();
    this.#timers.delete(id);
    const expiry = time + Math.max(timeoutMs, MIN_TIMEOUT_MS);
    if (state === "open") this.#abortAfter(id, expiry - this.#context.clock.now());
    if (state === "ending") this.#ending.set(id, this.#finish(transaction));
  }

  #abortAfter(id: string, delayMs: number): void {
    const timer = this.#context.clock.after(delayMs, () => {
      try {
        this.#fence(this.all.get(id)!, this.all.get(id)!.producerEpoch);
      } catch {
        if (!this.#context.signal.aborted) this.#abortAfter(id, RETRY.maxMs);
      }
    });
    this.#timers.set(id, timer.unref());
  }

  /** Aborts an open transaction, with markers of a new epoch that shut its producer out. */
  #fence(open: Transaction, lastEpoch: number): void {
    const producerEpoch = open.producerEpoch + 1;
    this.#put({ ...open, producerEpoch, lastEpoch, state: "ending", isCommit: false, offsets: [] });
  }

  async #finish(transaction: Transaction): Promise<void> {
    const { log, signal, mark } = this.#context;
    const { transactionalId, producerId, producerEpoch, isCommit, serial } = transaction;
    const persist = async (step: () => unknown) => {
      for (let attempt = 0; !signal.aborted; attempt++) {
        try {
          return void await step();
        } catch {
          await sleep(backoffMs(attempt, RETRY), { signal });
        }
      }
    };
    await persist(() => log.flush());
    await Promise.all(transaction.partitions.map((place) => {
      const [topicId, partition] = place.split(" ");
      const marker = { producerId, producerEpoch, isCommit, serial };
      return persist(() => mark(topicId!, Number(partition), marker));
    }));
    await persist(() => {
      this.#put({ ...transaction, ...NOTHING, state: "ended" });
      this.#ending.delete(transactionalId);
    });
  }

  /** Waits a while for an id's markers. */
  async #settle(id: string): Promise<void> {
    const ending = this.#ending.get(id);
    if (ending !== undefined) await deadline(ending, MARKER_WAIT_MS, () => {});
  }

  #current({ transactionalId, producerId, producerEpoch }: Producer): Transaction {
    const transaction = this.all.get(transactionalId);
    if (transaction?.producerId !== producerId) throw refusal("invalid_producer_id_mapping");
    if (transaction.producerEpoch !== producerEpoch) throw refusal("producer_fenced");
    if (transaction.state === "ending") throw refusal("concurrent_transactions");
    return transaction;
  }

  /**
   * Blocks of ids follow the time of day, since a producer may outlive the log's memory of it: in a
   * broker without a folder, or after a backup is restored. One that shared its id would lose records.
   */
  newProducerId(): number {
    if (this.#nextId === this.#reservedId) {
      const first = Math.max(this.#reservedId, Math.floor(systemClock.now()) * ID_BLOCK);
      appendEntries(this.#context.log, [[["producers"], first + ID_BLOCK]]);
      this.#nextId = first;
      this.#reservedId = first + ID_BLOCK;
    }
    return this.#nextId++;
  }

  /** Gives a transactional id its next epoch, which ends all that earlier ones were doing. */
  async begin(transactionalId: string, request: Request<"InitProducerId">): Promise<Producer> {
    const { limits, clock } = this.#context;
    const { timeoutMs, producerId, producerEpoch: lastEpoch } = request;
    if (timeoutMs < 1 || timeoutMs > limits.maxTransactionTimeoutMs) {
      throw refusal("invalid_transaction_timeout");
    }
    if (transactionalId === "") throw refusal("invalid_request");
    const check = (): Transaction | undefined => {
      const known = this.all.get(transactionalId);
      if (known === undefined || producerId < 0) return known;
      const isHolder = lastEpoch === known.producerEpoch || lastEpoch === known.lastEpoch;
      if (producerId !== known.producerId || !isHolder) throw refusal("producer_fenced");
      return known;
    };
    const before = check();
    if (before?.state === "open") this.#fence(before, lastEpoch);
    await this.#settle(transactionalId);
    const known = check();
    if (known?.state === "open" || known?.state === "ending") {
      throw refusal("concurrent_transactions");
    }
    if (!known && this.all.size >= limits.maxGroups) throw refusal("policy_violation");
    const identity = known && known.producerEpoch < MAX_EPOCH
      ? {
        producerId: known.producerId,
        producerEpoch: known.producerEpoch + 1,
        serial: known.serial,
      }
      : { producerId: this.newProducerId(), producerEpoch: 0, serial: 0 };
    const idle = { state: "idle", isCommit: false, time: clock.now(), ...NOTHING } as const;
    return this.#put({ transactionalId, ...identity, lastEpoch, timeoutMs, ...idle });
  }

  /** Adds partitions or groups to a producer's transaction, which the first such call opens. */
  async enlist(producer: Producer, partitions: string[], groups: string[]): Promise<void> {
    await this.#settle(producer.transactionalId);
    const known = this.#current(producer);
    const opening = { state: "open", serial: known.serial + 1, time: this.#context.clock.now() };
    this.#put({
      ...known,
      ...(known.state === "open" ? undefined : opening as Partial<Transaction>),
      lastEpoch: -1,
      partitions: [...new Set([...known.partitions, ...partitions])],
      groups: [...new Set([...known.groups, ...groups])],
    });
  }

  verify(enlistment: Enlistment): void {
    const known = this.all.get(enlistment.transactionalId);
    if (known?.producerId !== enlistment.producerId) throw refusal("invalid_producer_id_mapping");
    if (known.producerEpoch !== enlistment.producerEpoch) throw refusal("invalid_producer_epoch");
    const place = `${enlistment.topicId} ${enlistment.partition}`;
    if (known.state === "open" && known.partitions.includes(place)) return;
    throw refusal("invalid_txn_state", "the partition was not added to the transaction");
  }

  addOffsets(producer: Producer & { groupId: string }, added: readonly Committed[]): void {
    const known = this.#current(producer);
    if (!known.groups.includes(producer.groupId)) throw refusal("invalid_txn_state");
    const all = [...known.offsets, ...added];
    const latest = new Map(all.map((one) => [`${one.topic} ${one.partition} ${one.groupId}`, one]));
    this.#put({ ...known, offsets: [...latest.values()] });
  }

  /** Returns the `topic partition`s for which open transactions hold offsets of a group. */
  pendingOf(groupId: string): Set<string> {
    const offsets = [...this.#timers.keys()].flatMap((id) => this.all.get(id)!.offsets);
    const own = offsets.filter((committed) => committed.groupId === groupId);
    return new Set(own.map(({ topic, partition }) => `${topic} ${partition}`));
  }

  async end(request: Request<"EndTxn">): Promise<void> {
    const { transactionalId, isCommit } = request;
    await this.#settle(transactionalId);
    const known = this.#current(request);
    if (known.state === "ended" && known.isCommit === isCommit) return;
    if (known.state !== "open") throw refusal("invalid_txn_state");
    this.#put({ ...known, state: "ending", isCommit, offsets: [] }, isCommit ? known.offsets : []);
    // The outcome is safe without the markers, but a client expects to read what it has committed.
    await this.#settle(transactionalId);
  }

  /** Aborts the open transactions. Their producers keep their epochs, and can begin others. */
  async abortAll(): Promise<void> {
    for (const one of this.all.values()) {
      if (one.state === "open") {
        this.#put({ ...one, state: "ending", isCommit: false, offsets: [] });
      }
    }
    await Promise.all([...this.#ending.keys()].map((id) => this.#settle(id)));
  }

  /** Forgets the ids that have long been unused. */
  expire(): void {
    const { log, clock, limits } = this.#context;
    for (const [id, { state, time }] of this.all) {
      if (state === "open" || state === "ending") continue;
      if (time + limits.groupRetentionMs >= clock.now()) continue;
      appendEntries(log, [[["transaction", id], null]]);
      this.all.delete(id);
    }
  }
}
