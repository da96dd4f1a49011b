import { LOST_FOLDER, UNREPAIRED_FILE } from "../../_internal/disk/lost_folder.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import { Waiters } from "../../_internal/sync/waiters.ts";
import {
  CorruptionError,
  DatabaseNotFoundError,
  MemoryFileSystem,
  RealFileSystem,
} from "../../kv/mod.ts";
import { requiring } from "../_options.ts";
import { RaftError } from "../errors.ts";
import { ATTACH, type Leadership, type Stamper } from "../replica/leadership.ts";
import type { DurableStateMachine, OpenContext, StateExport } from "../state_machine.ts";
import { lostStateError, NEWER_FORMAT, unlessDamaged } from "../storage/damage.ts";
import { StateFolder } from "../storage/state_folder.ts";
import type { Entry, Snapshot } from "../types.ts";
import { decodeProgress, encodeProgress, stampEnvelope } from "./_format.ts";
import { LogClock } from "./_log_clock.ts";
import { type Program, refuseLaterVersion, State } from "./_state.ts";
import type { CommandOutcome, ErrorClass, StoreReader, StoreTransaction } from "./types.ts";

/** Options of a {@linkcode KvStateMachine}. */
export interface KvStateMachineOptions<Command, Result> {
  /**
   * Applies a command, and returns its result. It must be synchronous, and depend on nothing but its
   * arguments: the time is `transaction.nowMs`. If it throws, nothing is written, and the error goes
   * to the proposer.
   */
  apply: (transaction: StoreTransaction, command: Command) => Result;
  /**
   * The version of `apply`. Raise it in a release that adds a command, and propose that command with
   * the same `version`. A member stops before a command of a later version, with `corrupted`, as it
   * does at a state that such a command has shaped.
   *
   * @default {1}
   */
  version?: number;
  /**
   * The most memory for the caches and memtables of the database, in bytes. Reads slow down if it
   * is less than about an eighth of the state's size. During a transfer, there are two databases.
   *
   * @default {40 MiB, and the indexes of the tables that are read}
   */
  memoryBytes?: number;
  /**
   * The time for which the state keeps each command's writes for watchers, in milliseconds.
   *
   * @default {an hour}
   */
  historyMs?: number;
  /**
   * Your classes of errors that `apply` throws. A repeated refusal is an instance of the same class,
   * made without its constructor, so it lacks `#private` fields.
   *
   * @default {JavaScript's own classes, `RaftError` and `RpcError`}
   */
  errorClasses?: readonly ErrorClass[];
}

const RULES: OptionRules<KvStateMachineOptions<unknown, unknown>> = {
  apply: "function",
  version: integer(1),
  memoryBytes: integer(1),
  historyMs: integer(1, 2 ** 50),
  errorClasses: {
    expected: "an array of classes",
    test: (list) => Array.isArray(list) && list.every((item) => item?.prototype instanceof Error),
  },
};

const DEFAULT_HISTORY_MS = 3_600_000;
const MAX_KEPT_HASHES = 16;

/**
 * A `DurableStateMachine` whose state is a `kv` database in the folder `machine` of the member's
 * `dataDir`. Without a `dataDir`, the database is in memory. {@linkcode ReplicatedStore} runs one for
 * you; make your own for `restoreBackup()` and `simulate()`.
 *
 * Each command's writes are stored atomically with its index. If the disk fails or is full, the member
 * stops with a `RaftError` (`disk`), and its next start replays the log.
 *
 * @example
 * ```ts
 * import { encodeCommand, KvStateMachine, type StoreTransaction } from "@groundwork/std/raft/kv";
 * import { RaftNode } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const stateMachine = new KvStateMachine({
 *   apply: (tx: StoreTransaction, name: string) =>
 *     tx.namespace("names", { keyEncoding: "utf8", valueEncoding: "number" }).put(name, tx.index),
 * });
 * const members = new Map([[1n, "127.0.0.1:0"]]);
 * await using node = await RaftNode.start({ id: 1n, members, stateMachine });
 *
 * const { index, result } = await node.propose(encodeCommand("ada", { id: "request 1" }));
 * assertEquals([result.ok, stateMachine.read((tx) => tx.index)], [true, index]);
 * ```
 */
export class KvStateMachine<Command, Result>
  implements DurableStateMachine<CommandOutcome<Result>> {
  /** @internal Woken whenever the state may have changed, and when it is closed. */
  readonly changed: Waiters = new Waiters();
  /** @internal The hashes that the latest entries have asked for, by their indexes. */
  readonly hashes: Map<number, Promise<string>> = new Map();
  /** @internal Set once a member has the machine. */
  logClock: LogClock | undefined;
  #leadership: Leadership | undefined;
  readonly #program: Program<Command, Result>;
  readonly #options: KvStateMachineOptions<Command, Result>;
  #folder!: StateFolder;
  /** Whether the files are real, so that workers can help with them. */
  #isOnDisk = false;
  #state: State | undefined;
  /** After this, the state in memory may differ from the one that a start would find. */
  #failure: RaftError | undefined;

  /** Makes a machine, which the member that gets it opens and closes. */
  constructor(options: KvStateMachineOptions<Command, Result>) {
    this.#options = checkOptions("KvStateMachine", options, RULES, requiring("apply"));
    const { apply, version = 1, historyMs = DEFAULT_HISTORY_MS, errorClasses = [] } = this.#options;
    const onHash = (index: number, hash: Promise<string>) => {
      // Only a caller that asks for this hash is told of its failure.
      hash.catch(() => {});
      this.hashes.set(index, hash);
      if (this.hashes.size > MAX_KEPT_HASHES) this.hashes.delete(Math.min(...this.hashes.keys()));
    };
    this.#program = { apply, version, historyMs, errorClasses, onHash };
  }

  /** @internal Returns the function by which the member, while it leads, puts the time into proposals. */
  [ATTACH](leadership: Leadership): Stamper {
    const clock = new LogClock(leadership.clock);
    // A machine that is in use stays with its member, and `open()` refuses the second.
    if (this.#state === undefined) [this.#leadership, this.logClock] = [leadership, clock];

    return (data) => {
      const isCurrent = this.#openState.progress.isCurrent || !leadership.hasOlderMember();
      if (!isCurrent) return stampEnvelope(data, clock.stampAlone(), isCurrent);

      const clocks = leadership.clocks();
      if (clocks === undefined) return undefined;
      const isAlone = clocks.length === 1;
      const stamp = isAlone ? clock.stampAlone() : clock.stamp(leadership.term()!, clocks);
      return stampEnvelope(data, stamp, isCurrent);
    };
  }

  #announce(): void {
    this.logClock?.observe(this.#openState.progress);
    this.changed.wake();
  }

  get #openState(): State {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#state === undefined) throw new RaftError("closed", "The state machine is not open");
    return this.#state;
  }

  /** Records a failure of the storage, and returns the error with which the member stops. */
  #fail(cause: unknown): RaftError {
    const code = cause instanceof CorruptionError ? "corrupted" : "disk";
    const reason = `Cannot use the state in ${this.#folder.path}: ${messageOf(cause)}`;
    this.#failure ??= cause instanceof RaftError ? cause : new RaftError(code, reason, { cause });
    return this.#failure;
  }

  /** @internal Whether an entry may expire if the log's time moves on. */
  get mayExpire(): boolean {
    const { timeMs, lastExpiryMs } = this.#openState.progress;
    return timeMs < lastExpiryMs;
  }

  /** @internal The state that `simulate()` compares. */
  describeForSimulation(): unknown {
    return this.#openState.describe();
  }

  /** @internal The version of `apply`. */
  get version(): number {
    return this.#program.version;
  }

  /** @internal The time for which writes are kept for watchers. */
  get historyMs(): number {
    return this.#program.historyMs;
  }

  /** @internal The database in use, which a transfer replaces. */
  get state(): State {
    return this.#openState;
  }

  /**
   * Runs a synchronous function on this member's state as it is, which may be behind the cluster's.
   *
   * @example
   * ```ts
   * import { KvStateMachine } from "@groundwork/std/raft/kv";
   * import { RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = new KvStateMachine({ apply() {} });
   * const members = new Map([[1n, "127.0.0.1:0"]]);
   * await using _node = await RaftNode.start({ id: 1n, members, stateMachine });
   * assertEquals(stateMachine.read((tx) => tx.index), 0);
   * ```
   */
  read<Value>(run: (reader: StoreReader) => Value): Value {
    return this.#openState.read(run);
  }

  /** Opens the database, and resolves to the index of its last command. The member calls it. */
  async open({ snapshot, directory, fileSystem }: OpenContext): Promise<number> {
    if (this.#state !== undefined) {
      const reason = "The KvStateMachine is in use: each member needs its own";
      throw new RaftError("invalid_argument", reason);
    }

    this.#failure = undefined;
    this.#isOnDisk = directory !== undefined && fileSystem === undefined;
    fileSystem ??= this.#isOnDisk ? new RealFileSystem() : new MemoryFileSystem({ record: false });
    const folder = this.#folder = new StateFolder(directory ?? "/machine", fileSystem);
    const neededIndex = indexOf(snapshot);
    const lost = (reason: string) =>
      lostStateError(`Cannot open the state in ${folder.path}: ${reason}`);

    try {
      const current = folder.current();
      // A start that was cut short leaves an empty database, and the log has all that it lacks.
      if (current === undefined && neededIndex === 0) await this.#install();
      else if (current !== undefined) {
        this.#refuseRepaired(current);
        this.#state = await this.#openDatabase(current, false);
      }
    } catch (error) {
      // The message of `kv` advises a repair.
      if (error instanceof CorruptionError) throw lost(`${error.file}: ${error.reason}`);
      throw isDamage(error) ? lost(error.message) : error;
    }

    const index = this.#state?.progress.index ?? 0;
    if (index < neededIndex) {
      throw lost(`it ends at entry ${index}, but the log needs it up to ${neededIndex}`);
    }
    refuseLaterVersion("The state", this.#openState.progress.applyVersion, this.version);
    await folder.removeUnused();
    this.#announce();
    return index;
  }

  /** A repair keeps the progress but not all that came before it, so this member would differ from the others. */
  #refuseRepaired(number: number): void {
    const { path, fileSystem } = this.#folder;
    const names = fileSystem.list(`${path}/${number}`);
    if (names.length === 0) return;
    // The repair of an older version leaves the mark, and only its folder `lost` tells of it.
    if (names.includes(UNREPAIRED_FILE) && !names.includes(LOST_FOLDER)) return;

    const reason = `a repair has rewritten it, or ${number}/${UNREPAIRED_FILE} was deleted`;
    throw new RaftError("corrupted", `${reason}, so it may lack writes`);
  }

  async #markUnrepaired(number: number): Promise<void> {
    const { path, fileSystem } = this.#folder;
    const file = fileSystem.create(`${path}/${number}/${UNREPAIRED_FILE}`);
    using _file = { [Symbol.dispose]: () => file.close() };
    await file.syncLater();
    fileSystem.syncDirectory(`${path}/${number}`);
  }

  #openDatabase(number: number, createIfMissing: boolean): Promise<State> {
    const { path, fileSystem } = this.#folder;
    const { memoryBytes } = this.#options;
    return State.open(`${path}/${number}`, {
      createIfMissing,
      ...(!this.#isOnDisk && { fileSystem }),
      ...(memoryBytes !== undefined && { memoryBytes }),
    });
  }

  /** Builds a database beside the one in use, and keeps the one that is further along. */
  async #install(chunks?: AsyncIterable<Uint8Array>): Promise<void> {
    const folder = this.#folder;
    const number = await folder.next();
    let unused: State | undefined;
    try {
      unused = await this.#openDatabase(number, true);
      if (chunks !== undefined) await unused.fill(chunks);
      refuseLaterVersion("The state", unused.progress.applyVersion, this.version);
      await this.#markUnrepaired(number);
      await folder.prepare(number);
      if (unused.progress.index < (this.#state?.progress.index ?? 0)) return;

      this.#commitFolder();
      [this.#state, unused] = [unused, this.#state];
    } finally {
      await unused?.close();
      // After a failed switch, nobody knows which of the two a start would find.
      if (this.#failure === undefined) await folder.removeUnused();
    }
  }

  #commitFolder(): void {
    try {
      this.#folder.commit();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Applies committed commands. The member calls it. */
  apply(entries: readonly Entry[]): CommandOutcome<Result>[] {
    const state = this.#openState;
    try {
      const outcomes = state.apply(entries, this.#program);
      const term = this.#leadership?.term();
      if (term !== undefined && entries[0]!.term < term) this.logClock!.inherit(term);
      this.#announce();
      return outcomes;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Syncs the database. The member calls it. */
  async snapshot(): Promise<Uint8Array> {
    const state = this.#openState;
    try {
      return encodeProgress(await state.sync());
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Freezes the state for a transfer or a backup. The member calls it. */
  exportState(): StateExport {
    return this.#openState.export();
  }

  /** Stores another member's state, and switches to it in one step. The member calls it. */
  async importState(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
    if (this.#failure !== undefined) throw this.#failure;
    await this.#install(chunks);
    this.#announce();
    return await this.snapshot();
  }

  /** Closes the database. The member calls it. */
  async close(): Promise<void> {
    const state = this.#state;
    this.#state = undefined;
    this.changed.wake();
    await state?.close();
  }
}

/** Returns the entry up to which the database was durable at a snapshot. */
function indexOf(snapshot: Snapshot | undefined): number {
  if (snapshot === undefined) return 0;
  const progress = unlessDamaged(() => decodeProgress(snapshot.data));
  if (progress !== undefined) return progress.index;
  throw new RaftError("invalid_argument", "The log is that of another kind of state machine");
}

function isDamage(error: unknown): error is Error {
  if (error instanceof DatabaseNotFoundError) return true;
  return error instanceof RaftError && error.code === "corrupted" && error.cause !== NEWER_FORMAT;
}
