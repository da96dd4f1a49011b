/** The transactions of the simulator's clients, and the checks of their results. */
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { sleep } from "../../_internal/time.ts";
import { type KvConnectChange, KvConnectError } from "../kv_connect/mod.ts";
import { codecs, TransactionConflictError, type TransactionIsolation } from "../../kv/mod.ts";
import { findAnomaly, type ListTransaction } from "./_test_anomalies.ts";
import { ClusterAccess } from "./_cluster_access.ts";
import { collectGarbage } from "./_collector.ts";
import { COMMANDS } from "./_commands.ts";
import { ConnectBackend } from "./_connect_backend.ts";
import { ALL_KEYS, EMPTY, successor } from "./_keys.ts";
import type { ShardedTransaction } from "./sharded_transaction.ts";
import type { Regions } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";
import { simulate, type SimulationResult, type Workload } from "./store/simulation/simulate.ts";

const ACCOUNTS = 8;
const LISTS = 4;
/** Long keys make regions of a few KB split. */
const KEY_BYTES = 250;
const EXPECTED_CODES = ["unavailable", "unknown_outcome", "disk_full", "too_old"];
const LOCK_TTLS_MS = [20, 150, 600];
const HISTORIES_MS = [300, 1_500, 60_000];

function keyOf(index: number): Uint8Array {
  return new Uint8Array(KEY_BYTES).fill(index * 16);
}

function below(regions: Regions, limit: number): number {
  return Math.floor(regions.random() * limit);
}

/** With short locks, others take slow clients for dead. */
function connect(regions: Regions): ClusterAccess {
  return new ClusterAccess(regions, LOCK_TTLS_MS[below(regions, LOCK_TTLS_MS.length)]);
}

/** Runs an operation that faults may end. Any other error is a violation. */
async function outcomeOf(run: () => Promise<unknown>): Promise<ListTransaction["outcome"]> {
  try {
    await run();
    return "committed";
  } catch (thrown) {
    const error = thrown instanceof KvConnectError ? thrown.cause ?? thrown : thrown;
    if (error instanceof TransactionConflictError) return "failed";
    if (!(error instanceof ShardedError && EXPECTED_CODES.includes(error.code))) throw error;
    return error.code === "unknown_outcome" ? "unknown" : "failed";
  }
}

/** The collector may overtake a read that waits for a dead client's lock. */
async function retryIfTooOld<T>(read: () => Promise<T>): Promise<T> {
  for (let attempt = 0;; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (attempt === 10 || !(error instanceof ShardedError && error.code === "too_old")) {
        throw error;
      }
    }
  }
}

/** Amounts are stored as KV Connect stores a `KvU64`, and wrap around below zero. */
function storedAmount(amount: bigint): Uint8Array {
  const stored = new Uint8Array(9).fill(2);
  new DataView(stored.buffer).setBigInt64(1, amount, true);
  return stored;
}

function amountOf(stored: Uint8Array | undefined): bigint {
  return stored ? new DataView(stored.buffer, stored.byteOffset).getBigInt64(1, true) : 0n;
}

/** KV Connect's `sum`, as its handler passes it on. */
export function sumChange(key: Uint8Array, amount: bigint): KvConnectChange {
  const out = new ProtobufWriter(32);
  out.messageField(2, () => {
    out.messageField(2, () => {
      out.bytesField(1, storedAmount(amount).subarray(1));
      out.uintField(2, 2);
    });
    out.uintField(3, 3);
  });
  return { type: "update", key, value: out.copy(), expiresAt: 0, expected: undefined };
}

/** Moves money in transactions and atomic writes. The total stays zero, and each `sum` counts once. */
export class Bank implements Workload {
  static readonly #COUNTER = keyOf(ACCOUNTS);
  readonly #counted = { committed: 0n, failed: 0n, unknown: 0n };
  audits = 0;

  async #audit(access: ClusterAccess, maxStalenessMs: number, reverse: boolean): Promise<void> {
    const snapshot = await access.coordinator.snapshot({ maxStalenessMs });
    let total = 0n;
    for await (const page of snapshot.pages({ start: EMPTY, end: Bank.#COUNTER }, reverse)) {
      for (const { value } of page) total += amountOf(value);
    }
    if (total !== 0n) throw new Error(`The bank's total is ${total} as of ${snapshot.readTs}`);
    this.audits++;
  }

  async #count(backend: ConnectBackend): Promise<void> {
    this.#counted.unknown++;
    const outcome = await outcomeOf(() =>
      backend.write({ changes: [sumChange(Bank.#COUNTER, 1n)] })
    );
    this.#counted.unknown--;
    this.#counted[outcome]++;
  }

  async client(regions: Regions, _: number, signal: AbortSignal): Promise<void> {
    const access = connect(regions);
    const backend = new ConnectBackend(access.coordinator);
    while (!signal.aborted) {
      const first = below(regions, ACCOUNTS);
      const keys = [first, (first + 1 + below(regions, ACCOUNTS - 1)) % ACCOUNTS].map(keyOf);
      const amounts = [1n, -1n].map((sign) => sign * BigInt(first + 1));
      const transfer = async (tx: ShardedTransaction) => {
        for (const [at, old] of (await tx.getMany(keys)).entries()) {
          const amount = amountOf(old) + amounts[at]!;
          if (amount === 0n) tx.delete(keys[at]!);
          else tx.put(keys[at]!, storedAmount(amount));
        }
      };
      const checkAndSet = async () => {
        const found = await backend.read(
          keys.map((key) => ({ start: key, end: successor(key), limit: 1, reverse: false })),
        );
        await backend.write({
          changes: found.map(([old], at) => ({
            type: "put",
            key: keys[at]!,
            value: storedAmount(amountOf(old?.value) + amounts[at]!),
            expiresAt: 0,
            expected: old?.version ?? 0,
          })),
        });
      };
      const steps = [
        () => access.transaction(transfer, { isolation: "snapshot", retries: 1 }),
        () => backend.write({ changes: keys.map((key, at) => sumChange(key, amounts[at]!)) }),
        checkAndSet,
        () => this.#count(backend),
        () => this.#audit(access, below(regions, 2) * 200, below(regions, 2) === 0),
      ];
      await outcomeOf(steps[below(regions, steps.length)]!);
      await sleep(below(regions, 30), { clock: regions.clock });
    }
  }

  async check(regions: Regions): Promise<void> {
    const access = new ClusterAccess(regions);
    await retryIfTooOld(() => this.#audit(access, 0, false));
    const count = amountOf((await access.coordinator.get(Bank.#COUNTER))?.value);
    const { committed, unknown } = this.#counted;
    if (count < committed || count > committed + unknown) {
      throw new Error(
        `The counter is ${count} after ${committed} sums, and ${unknown} that may have counted`,
      );
    }
  }
}

function listOf(stored: Uint8Array | undefined): number[] {
  return stored ? codecs.json.decode(stored) as number[] : [];
}

/** Reads some lists, by key or by range, and appends to some of them. */
export class ListAppend implements Workload {
  readonly history: ListTransaction[] = [];
  readonly #isolation: TransactionIsolation;
  #counter = 0;

  constructor(isolation: TransactionIsolation) {
    this.#isolation = isolation;
  }

  async #run(
    regions: Regions,
    tx: ShardedTransaction,
    { reads, appends }: ListTransaction,
  ): Promise<void> {
    const first = below(regions, LISTS);
    if (below(regions, 3) === 0) {
      const found = new Map<number, Uint8Array>();
      const range = { gte: keyOf(first), lte: keyOf(first + 1), reverse: below(regions, 2) === 0 };
      for await (const [key, value] of tx.iterator(range)) found.set(key[0]! / 16, value);
      for (const list of [first, first + 1]) {
        if (list < LISTS) reads.set(list, listOf(found.get(list)));
      }
    } else {
      const lists = [first, (first + 2) % LISTS];
      (await tx.getMany(lists.map(keyOf))).forEach((stored, at) =>
        reads.set(lists[at]!, listOf(stored))
      );
    }
    for (let left = below(regions, 3); left > 0; left--) {
      const list = below(regions, LISTS);
      if (appends.has(list)) continue;
      if (!reads.has(list)) reads.set(list, listOf(await tx.get(keyOf(list))));
      appends.set(list, ++this.#counter);
      tx.put(keyOf(list), codecs.json.encode([...reads.get(list)!, this.#counter]));
    }
  }

  async client(regions: Regions, _: number, signal: AbortSignal): Promise<void> {
    const access = connect(regions);
    while (!signal.aborted) {
      const one: ListTransaction = {
        reads: new Map(),
        appends: new Map(),
        began: ++this.#counter,
        ended: Infinity,
        outcome: "unknown",
      };
      this.history.push(one);
      one.outcome = await outcomeOf(() =>
        access.transaction((tx) => this.#run(regions, tx, one), {
          isolation: this.#isolation,
          retries: 0,
        })
      );
      one.ended = ++this.#counter;
      await sleep(below(regions, 30), { clock: regions.clock });
    }
  }

  async check(regions: Regions): Promise<void> {
    const { coordinator } = new ClusterAccess(regions);
    const lists = await retryIfTooOld(async () => {
      const lists = Array.from({ length: LISTS }, (): number[] => []);
      for await (const page of (await coordinator.snapshot()).pages(ALL_KEYS)) {
        for (const { key, value } of page) lists[key[0]! / 16] = listOf(value);
      }
      return lists;
    });
    const anomaly = findAnomaly(this.history, lists, this.#isolation);
    if (anomaly !== undefined) throw new Error(anomaly);
  }
}

/** Runs one seed, which also chooses the workload and how much history is kept. */
export async function simulateTransactions(
  seed: number,
  durationMs?: number,
): Promise<SimulationResult> {
  const kind = seed % 4;
  const workload = kind % 2 === 0
    ? new Bank()
    : new ListAppend(kind === 1 ? "serializable" : "snapshot");
  const duty = collectGarbage(HISTORIES_MS[Math.floor(seed / 4) % HISTORIES_MS.length]!);
  const result = await simulate({
    seed,
    commands: COMMANDS,
    workload,
    duty,
    clients: 4,
    durationMs,
  });
  if (workload instanceof Bank) result.counts.audits = workload.audits;
  else {result.counts.commits = workload.history.filter(({ outcome }) =>
      outcome === "committed"
    ).length;}
  return result;
}
