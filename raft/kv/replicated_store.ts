import { checkOptions, checkValue } from "../../_internal/options.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { OPERATION_RULES, POLICY } from "../_options.ts";
import { inDoubt, RaftError } from "../errors.ts";
import { RaftNode, type ReadOptions } from "../node.ts";
import type { RaftNodeOptions } from "../node_options.ts";
import { DEFAULT_TIMEOUT_MS, type OperationOptions } from "../replica/deadline.ts";
import { encodeEnvelope } from "./_format.ts";
import { LogClock } from "./_log_clock.ts";
import { SKIPPED } from "./_state.ts";
import { COMMAND_RULES, type CommandOptions, encodeCommandAt } from "./encode_command.ts";
import { KvStateMachine, type KvStateMachineOptions } from "./kv_state_machine.ts";
import type { CommandOutcome, StoreReader } from "./types.ts";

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

/** How far the log's time may lag at a read, while there are entries that can expire. */
const MAX_TIME_LAG_MS = 1000;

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
  readonly #logClock: LogClock;

  private constructor(
    node: RaftNode<CommandOutcome<Result>>,
    machine: KvStateMachine<Command, Result>,
    clock: Clock,
    logClock: LogClock,
  ) {
    this.node = node;
    this.#machine = machine;
    this.#clock = clock;
    this.#logClock = logClock;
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

    const { apply, version, memoryBytes, dataDir, inMemory = false, ...nodeOptions } = options;
    checkValue("ReplicatedStore.start()", "inMemory", inMemory, "boolean", POLICY);
    if (inMemory === (dataDir !== undefined)) {
      const reason = "ReplicatedStore.start() needs either a dataDir or, for tests, inMemory: true";
      throw new RaftError("invalid_argument", reason);
    }

    const stateMachine = new KvStateMachine({
      apply,
      ...(version !== undefined && { version }),
      ...(memoryBytes !== undefined && { memoryBytes }),
    });
    const clock = options.clock ?? systemClock;
    const logClock = new LogClock(clock);
    stateMachine.onTime = (timeMs) => logClock.observe(timeMs);

    const place = dataDir === undefined ? {} : { dataDir };
    const node = await RaftNode.start({ ...nodeOptions, ...place, stateMachine });
    return new ReplicatedStore(node, stateMachine, clock, logClock);
  }

  /**
   * Replicates a command, and resolves to its result. A command is a value for the `structured`
   * encoding of `kv`. With an `id`, so is the result, and an unknown outcome is retried until `timeoutMs`.
   *
   * Rejects with the error of your `apply`, or like `RaftNode.propose()`. A command that was refused
   * earlier under the same id rejects with a plain `Error` that has the same name, message and code.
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

    const { timeMs, leadMs } = this.#logClock.stamp();
    const data = encodeCommandAt(timeMs, command, options, leadMs);
    const endMs = this.#clock.monotonic() + timeoutMs;

    for (let leftMs = timeoutMs, isRetry = false;; isRetry = true) {
      let outcome: CommandOutcome<Result>;
      try {
        const attempt = { timeoutMs: leftMs, copy: false, ...(signal && { signal }) };
        outcome = (await this.node.propose(data, attempt)).result;
        if (outcome === SKIPPED) throw SKIPPED.error;
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        leftMs = endMs - this.#clock.monotonic();
        if (error.code === "outcome_unknown" && id !== undefined && leftMs > 0) continue;
        // This attempt may have certainly failed, but the one before it has not.
        throw isRetry ? inDoubt(error) : error;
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
    const { timeMs, leadMs } = this.#logClock.stamp();
    const isLate = timeMs - this.#machine.timeMs > Math.max(MAX_TIME_LAG_MS, maxStalenessMs);
    if (isLate && this.#machine.mayExpire) {
      await this.node.propose(encodeEnvelope({ timeMs, leadMs, idTtlMs: 0 }), operation);
    }
    return this.#machine.read(run);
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
