import { checkOptions, checkValue, either, integer } from "../../_internal/options.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { codecOf } from "../../kv/internal.ts";
import type { Codec, Encoded, Encoding } from "../../kv/mod.ts";
import { markStart, runningCall, shutdownSignal } from "../../rpc/core/internal.ts";
import { OPERATION_RULES, POLICY } from "../_options.ts";
import { inDoubt, RaftError } from "../errors.ts";
import { RaftNode, type ReadOptions } from "../node.ts";
import type { RaftNodeOptions } from "../node_options.ts";
import { toRpcError } from "../redirect_raft_errors.ts";
import { DEFAULT_TIMEOUT_MS, type OperationOptions } from "../replica/deadline.ts";
import { encodeEnvelope } from "./_format.ts";
import { SKIPPED } from "./_state.ts";
import { follow, parsePosition, selectChanges } from "./_watch.ts";
import { COMMAND_RULES, type CommandOptions, encodeCommandAt } from "./encode_command.ts";
import { KvStateMachine, type KvStateMachineOptions } from "./kv_state_machine.ts";
import type { CommandOutcome, StoreEvent, StoreReader, StoreWatchOptions } from "./types.ts";

/** Options of {@linkcode ReplicatedStore.start}: those of a `RaftNode`, with `apply` for its state machine. */
export interface ReplicatedStoreOptions<Command, Result>
  extends
    Omit<RaftNodeOptions<CommandOutcome<Result>>, "stateMachine" | "dataDir">,
    KvStateMachineOptions<Command, Result> {
  /**
   * The folder of the log and the state. It is required without `inMemory`.
   *
   * @default {none}
   */
  dataDir?: string;
  /**
   * Keeps the log and the state in memory instead of a `dataDir`, for tests. Both end with the member.
   *
   * @default {false}
   */
  inMemory?: boolean;
}

const PROPOSE_RULES = { ...OPERATION_RULES, ...COMMAND_RULES };
const READ_RULES = { ...OPERATION_RULES, maxStalenessMs: "number" } as const;
const HASH_RULES = { ...OPERATION_RULES, index: integer(1) };
const POSITION = either("string", "nonNegative");

/** How far the log's time may lag at a read, while there are entries that can expire. */
const MAX_TIME_LAG_MS = 1000;
/** The wait for a forwarded command with an id, before it is sent again. It doubles with each attempt. */
const RESEND_MS = 1000;
/** A watch without news checks this often that its member is still in the cluster. */
const WATCH_CHECK_MS = 5000;

function isLate(error: unknown): boolean {
  return error instanceof RaftError && (error.code === "no_leader" || error.code === "timeout");
}

/**
 * A member of a replicated store, whose commands are applied by a function of yours. It has the
 * guarantees and needs the permissions of a `RaftNode`.
 *
 * @example
 * ```ts
 * import { ReplicatedStore, type StoreTransaction } from "@groundwork/std/raft/kv";
 * import { assertEquals } from "@std/assert";
 *
 * const FLAGS = { keyEncoding: "utf8", valueEncoding: "json" } as const;
 * await using store = await ReplicatedStore.start({
 *   id: 1n,
 *   members: new Map([[1n, "127.0.0.1:0"]]),
 *   dataDir: await Deno.makeTempDir(),
 *   apply: (tx: StoreTransaction, name: string) => tx.namespace("flags", FLAGS).put(name, true),
 * });
 *
 * await store.propose("banner", { id: "request 1" });
 * assertEquals(await store.read((tx) => tx.namespace("flags", FLAGS).get("banner")), true);
 * ```
 */
export class ReplicatedStore<Command, Result> implements AsyncDisposable {
  /** The member, for its status, `finished`, changes of membership and backups. */
  readonly node: RaftNode<CommandOutcome<Result>>;
  readonly #machine: KvStateMachine<Command, Result>;
  readonly #clock: Clock;
  /** This member's clocks when it last began a proposal that has moved the log's time. */
  #timedAt = { wallMs: -Infinity, monotonicMs: -Infinity };

  private constructor(
    node: RaftNode<CommandOutcome<Result>>,
    machine: KvStateMachine<Command, Result>,
    clock: Clock,
  ) {
    this.node = node;
    this.#machine = machine;
    this.#clock = clock;
  }

  /**
   * Opens the log and the state, and begins to listen. Rejects like `RaftNode.start()`.
   *
   * @example
   * ```ts
   * import { ReplicatedStore, type StoreTransaction } from "@groundwork/std/raft/kv";
   * import { assertEquals } from "@std/assert";
   *
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * const apply = (_tx: StoreTransaction, name: string) => `Hello, ${name}`;
   * await using store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply });
   * assertEquals(store.node.id, 1n);
   * ```
   */
  static async start<Command, Result>(
    options: ReplicatedStoreOptions<Command, Result>,
  ): Promise<ReplicatedStore<Command, Result>> {
    checkValue("ReplicatedStore.start()", "options", options, "object", POLICY);
    if ("stateMachine" in options) {
      const reason = "ReplicatedStore.start() takes apply, and makes its own stateMachine";
      throw new RaftError("invalid_argument", reason);
    }

    const { apply, version, memoryBytes, historyMs, errorClasses, ...rest } = options;
    const { dataDir, inMemory = false, ...nodeOptions } = rest;
    checkValue("ReplicatedStore.start()", "inMemory", inMemory, "boolean", POLICY);
    if (inMemory === (dataDir !== undefined)) {
      const reason = "ReplicatedStore.start() needs either a dataDir or, for tests, inMemory: true";
      throw new RaftError("invalid_argument", reason);
    }

    const stateMachine = new KvStateMachine({
      apply,
      ...(version !== undefined && { version }),
      ...(memoryBytes !== undefined && { memoryBytes }),
      ...(historyMs !== undefined && { historyMs }),
      ...(errorClasses !== undefined && { errorClasses }),
    });
    const clock = options.clock ?? systemClock;

    const place = dataDir === undefined ? {} : { dataDir };
    const node = await RaftNode.start({ ...nodeOptions, ...place, stateMachine });
    return new ReplicatedStore(node, stateMachine, clock);
  }

  /**
   * Replicates a command, and resolves to its result. A command is a value for the `structured`
   * encoding of `kv`. With an `id`, so is the result, and an unknown outcome is retried until `timeoutMs`.
   *
   * Rejects with the error of your `apply`, or like `RaftNode.propose()`. A command that was refused
   * earlier under the same id rejects with an error that has the same fields and, with `errorClasses`, class.
   * An id that a different command has used rejects with a `RaftError` (`invalid_argument`).
   *
   * @example
   * ```ts
   * import { ReplicatedStore, type StoreTransaction } from "@groundwork/std/raft/kv";
   * import { assertEquals } from "@std/assert";
   *
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * const apply = (tx: StoreTransaction, _name: string) => tx.index;
   * await using store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply });
   *
   * const first = await store.propose("ada", { id: "request 1" });
   * assertEquals(await store.propose("ada", { id: "request 1" }), first);
   * ```
   */
  async propose(
    command: Command,
    options: CommandOptions & OperationOptions = {},
  ): Promise<Result> {
    options = checkOptions("ReplicatedStore.propose()", options, PROPOSE_RULES, POLICY);
    const { id, signal, timeoutMs = DEFAULT_TIMEOUT_MS, version = 1 } = options;
    if (version > this.#machine.version) {
      const reason = `Cannot propose a command of version ${version}: this member has version ` +
        `${this.#machine.version}. Give ReplicatedStore.start() the version of its apply()`;
      throw new RaftError("invalid_argument", reason);
    }

    // The leader replaces this time, unless it runs 0.7.0.
    const { timeMs, leadMs } = this.#machine.logClock!.estimate();
    const data = encodeCommandAt(timeMs, command, options, { leadMs });
    const endMs = this.#clock.monotonic() + timeoutMs;

    for (let leftMs = timeoutMs, resendMs = RESEND_MS, isInDoubt = false;; resendMs *= 2) {
      // The leader's answer can get lost without a sign.
      const mayResend = id !== undefined && this.node.leader !== this.node.id && resendMs < leftMs;
      let outcome: CommandOutcome<Result>;
      try {
        const attemptMs = mayResend ? resendMs : leftMs;
        const attempt = { timeoutMs: attemptMs, copy: false, ...(signal && { signal }) };
        outcome = (await this.node.propose(data, attempt)).result;
        if (outcome === SKIPPED) throw SKIPPED.error;
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        leftMs = endMs - this.#clock.monotonic();
        const isUnknown = error.code === "outcome_unknown";
        isInDoubt ||= isUnknown;
        if (id !== undefined && leftMs > 0 && (isUnknown || mayResend && isLate(error))) continue;
        // This attempt may have certainly failed, but one before it has not.
        throw isInDoubt ? inDoubt(error) : error;
      }

      if (outcome.ok) return outcome.result;
      throw outcome.error;
    }
  }

  /**
   * Runs a synchronous function on a state that has every write which was acknowledged before the
   * call. An entry that expired over a second ago is gone, even if nothing was written since: the
   * read then first proposes the time. Rejects like `RaftNode.readIndex()`.
   *
   * @example
   * ```ts
   * import { ReplicatedStore, type StoreTransaction } from "@groundwork/std/raft/kv";
   * import { assertEquals } from "@std/assert";
   *
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * const apply = (tx: StoreTransaction, _name: string) => tx.index;
   * await using store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply });
   *
   * const index = await store.propose("ada");
   * assertEquals(await store.read((tx) => tx.index), index);
   * ```
   */
  async read<Value>(
    run: (reader: StoreReader) => Value,
    options: ReadOptions = {},
  ): Promise<Value> {
    checkValue("ReplicatedStore.read()", "run", run, "function", POLICY);
    options = checkOptions("ReplicatedStore.read()", options, READ_RULES, POLICY);
    await this.node.readIndex(options);

    const { maxStalenessMs = 0, ...operation } = options;
    const { wallMs, monotonicMs } = this.#timedAt;
    const lagMs = Math.max(this.#clock.now() - wallMs, this.#clock.monotonic() - monotonicMs);
    if (lagMs > Math.max(MAX_TIME_LAG_MS, maxStalenessMs) && this.#machine.mayExpire) {
      await this.#proposeTime(operation, { wantsHash: false });
    }
    return this.#machine.read(run);
  }

  /** Has the leader append an entry without a command, and resolves to its index. */
  async #proposeTime(
    options: OperationOptions,
    { wantsHash }: { wantsHash: boolean },
  ): Promise<number> {
    const timedAt = { wallMs: this.#clock.now(), monotonicMs: this.#clock.monotonic() };
    const data = encodeEnvelope({ ...this.#machine.logClock!.estimate(), idTtlMs: 0, wantsHash });
    const { index } = await this.node.propose(data, options);
    this.#timedAt = timedAt;
    return index;
  }

  /**
   * Resolves to a stream of the writes to a range of a namespace, with one event for each command.
   * With `after`, it goes on from an event or a read of any member. An expiry is not a write. An RPC
   * method can return the stream as it is, for `subscribe()`.
   *
   * Rejects like `RaftNode.readIndex()`. The stream throws a `RaftError`: `compacted` if changes are
   * older than `historyMs` or from before a restore, `closed` or `removed`. In an RPC method, the
   * first is an `RpcError` with `not_found`, and the others and a lost leader are `unavailable`.
   *
   * @example
   * ```ts
   * import { ReplicatedStore, type StoreTransaction } from "@groundwork/std/raft/kv";
   * import { assertEquals } from "@std/assert";
   *
   * const FLAGS = { keyEncoding: "utf8", valueEncoding: "json" } as const;
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * const apply = (tx: StoreTransaction, name: string) => tx.namespace("flags", FLAGS).put(name, 1);
   * await using store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply });
   *
   * const events = await store.watch("flags", FLAGS);
   * await store.propose("banner");
   * assertEquals((await events.next()).value.changes, [{ type: "put", key: "banner", value: 1 }]);
   * ```
   */
  async watch<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options: StoreWatchOptions<KE, VE> = {},
  ): Promise<AsyncGenerator<StoreEvent<Encoded<KE>, Encoded<VE>>, never, undefined>> {
    checkValue("ReplicatedStore.watch()", "options", options, "object", POLICY);
    const isCall = runningCall() !== undefined;
    const translate = (error: unknown) => isCall ? toRpcError(error) : error;
    const { after, signal = isCall ? shutdownSignal() : undefined, ...rest } = options;
    const { keyEncoding = "bytes", valueEncoding = "bytes", ...range } = rest;
    const encodings = { keyEncoding, valueEncoding } as never;

    try {
      if (after !== undefined) {
        checkValue("ReplicatedStore.watch()", "after", after, POSITION, POLICY);
      }
      await this.node.readIndex({ ...(signal && { signal }) });
      // It refuses other encodings than those of the entries.
      this.#machine.read((tx) => tx.namespace(name, encodings));

      const { state } = this.#machine;
      const { epoch } = this.node;
      const start = parsePosition(after ?? state.progress.index, epoch);
      const select = selectChanges<Encoded<KE>, Encoded<VE>>(
        state.namespace(name, encodings),
        range,
        {
          key: codecOf(keyEncoding as Codec<Encoded<KE>>),
          value: codecOf(valueEncoding as Codec<Encoded<VE>>),
        },
      );
      const events = follow(
        {
          epoch,
          historyMs: this.#machine.historyMs,
          translate,
          monotonic: () => this.#clock.monotonic(),
          readHistory: (index) => this.#machine.state.readHistory(index),
          check: () => signal?.throwIfAborted(),
          wait: () => this.#waitForChange(signal, { needsLeader: isCall }),
        },
        start,
        select,
      );

      // `subscribe()` resumes from here if it is interrupted before the first event.
      markStart(events, `${epoch}:${start}`);
      return events;
    } catch (error) {
      throw translate(error);
    }
  }

  /** A subscriber leaves a member that is cut off. A local watcher has nowhere to go, and waits. */
  async #waitForChange(
    signal: AbortSignal | undefined,
    { needsLeader }: { needsLeader: boolean },
  ): Promise<void> {
    const idle = new AbortController();
    const stop = () => idle.abort();
    const timer = this.#clock.after(WATCH_CHECK_MS, stop);
    signal?.addEventListener("abort", stop);
    await this.#machine.changed.wait(idle.signal);
    timer.cancel();
    signal?.removeEventListener("abort", stop);
    if (!idle.signal.aborted || signal?.aborted) return;

    try {
      await this.node.readIndex({ ...(signal && { signal }) });
    } catch (error) {
      if (needsLeader || !isLate(error)) throw error;
    }
  }

  /**
   * Has every member hash its keys, values and expiry times at one new index, and resolves to this
   * member's hash. Give that `index` to another member to get its hash of the same state. Each member
   * reads its whole state for this, while commands go on.
   *
   * Rejects like `RaftNode.propose()`, or with `compacted` if the member has no hash at that index: it
   * keeps the last 16 in memory, and takes none at an entry that came with a snapshot.
   *
   * @example
   * ```ts
   * import { ReplicatedStore } from "@groundwork/std/raft/kv";
   * import { assertEquals } from "@std/assert";
   *
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * await using store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply() {} });
   *
   * const { index, hash } = await store.hash();
   * assertEquals((await store.hash({ index })).hash, hash);
   * ```
   */
  async hash(
    options: OperationOptions & {
      /** The index that an earlier call has returned, on any member. @default {a new one} */
      index?: number;
    } = {},
  ): Promise<{ index: number; hash: string }> {
    const checked = checkOptions("ReplicatedStore.hash()", options, HASH_RULES, POLICY);
    const { index: given, ...operation } = checked;
    const index = given ?? await this.#proposeTime(operation, { wantsHash: true });
    if (!this.#machine.hashes.has(index)) await this.node.readIndex(operation);

    const hash = this.#machine.hashes.get(index);
    if (hash !== undefined) return { index, hash: await hash };
    throw new RaftError("compacted", `This member has no hash at index ${index}: take a new one`);
  }

  /**
   * Stops the member, like `RaftNode.close()`.
   *
   * @example
   * ```ts
   * import { ReplicatedStore } from "@groundwork/std/raft/kv";
   *
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * const store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply() {} });
   * await store.close();
   * ```
   */
  close(): Promise<void> {
    return this.node.close();
  }

  /** The same as {@linkcode close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
