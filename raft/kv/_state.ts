/** One database of a `KvStateMachine`, with its progress. */
import { equals } from "@std/bytes";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { systemClock } from "../../_internal/time.ts";
import { escapeBytes } from "../../kv/internal.ts";
import {
  codecs,
  Database,
  type DatabaseOptions,
  type Namespace,
  type NamespaceOptions,
  type Snapshot,
  type Transaction,
} from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import type { StateExport } from "../state_machine.ts";
import { NEWER_FORMAT } from "../storage/damage.ts";
import type { Entry } from "../types.ts";
import {
  CURRENT_FORMAT,
  decodeChunk,
  decodeEnvelope,
  decodeProgress,
  encodeProgress,
  type Envelope,
  keyOfId,
  NO_PROGRESS,
  type Progress,
  PROGRESS_KEY,
  writeRecord,
} from "./_format.ts";
import { comparableValue, hashEntries } from "./_hash.ts";
import { encodeRecord, type HistoryRecord, keyOfRecord, readHistory } from "./_history.ts";
import { Namespaces } from "./_namespaces.ts";
import { encodeOutcome, repeatOutcome } from "./_outcome.ts";
import { Scope, ScopedTransaction } from "./_transaction.ts";
import type { CommandOutcome, ErrorClass, StoreTransaction } from "./types.ts";

/** About as much as is encoded or stored in a few milliseconds. */
const CHUNK_BYTES = 256 * 1024;

const READING = { isReadOnly: true, format: CURRENT_FORMAT };

/** The program's part in applying an entry. */
export interface Program<Command, Result> {
  readonly apply: (transaction: StoreTransaction, command: Command) => Result;
  readonly version: number;
  readonly historyMs: number;
  readonly errorClasses: readonly ErrorClass[];
  /** Takes the hash that an entry has asked for. */
  readonly onHash: (index: number, hash: Promise<string>) => void;
}

/** The outcome of an entry that the state has already. It is shared, since a start skips thousands. */
export const SKIPPED: { readonly ok: false; readonly error: RaftError } = {
  ok: false,
  error: new RaftError("outcome_unknown", "The command came with a snapshot, without its result"),
};

/** An error of the program's function, on its way out of the transaction that it undoes. */
class Refusal {
  constructor(readonly error: unknown) {}
}

/** Refuses the result of a function whose work would go on after its transaction. */
function refuseDeferred(name: string, returned: unknown): void {
  if (returned instanceof Promise) {
    returned.catch(() => {});
    throw new RaftError("invalid_argument", `${name} returned a promise; it must be synchronous`);
  }

  const tag = (returned as { [Symbol.toStringTag]?: string } | undefined)?.[Symbol.toStringTag];
  if (tag === "Generator" || tag === "AsyncGenerator") {
    const reason = `${name} returned a generator; it must finish its work before it returns`;
    throw new RaftError("invalid_argument", reason);
  }
}

/** Returns undefined for bytes that are not a command. A newer format throws, since other members can apply it. */
function tryDecodeEnvelope(data: Uint8Array): Envelope | undefined {
  try {
    return decodeEnvelope(data);
  } catch (error) {
    if ((error as Error).cause === NEWER_FORMAT) throw error;
    return undefined;
  }
}

/** Stops a member whose `apply` would refuse or misread a command or a state that other members go on with. */
export function refuseLaterVersion(subject: string, needed: number, version: number): void {
  if (needed <= version) return;

  const reason = `${subject} needs version ${needed} of apply(), and this member has version ` +
    `${version}. Its state is intact: start it with the newer release`;
  throw new RaftError("corrupted", reason, { cause: NEWER_FORMAT });
}

/** Returns the progress at an entry, before its command has run. */
function advance(before: Progress, index: number, envelope: Envelope | undefined): Progress {
  const hasHistory = envelope === undefined ? before.isCurrent : envelope.format === CURRENT_FORMAT;
  return {
    index,
    timeMs: Math.max(before.timeMs, envelope?.timeMs ?? 0),
    leadMs: (envelope ?? before).leadMs,
    lastExpiryMs: before.lastExpiryMs,
    applyVersion: Math.max(before.applyVersion, envelope?.applyVersion ?? 1),
    isCurrent: before.isCurrent || hasHistory,
    lastWrite: hasHistory ? before.lastWrite : index,
  };
}

export class State {
  progress: Progress = NO_PROGRESS;
  #database!: Database;
  #namespaces: Namespaces | undefined;
  /**
   * The state of the last sync. Compaction drops expired entries by the oldest snapshot's time, and
   * the commands that are replayed after a power cut must still find them.
   */
  #durable: Snapshot | undefined;

  static async open(path: string, options: DatabaseOptions): Promise<State> {
    const state = new State();
    const clock = { ...systemClock, now: () => state.progress.timeMs };
    state.#database = await Database.open(path, {
      ...options,
      clock,
      ttl: true,
      retainLogBytes: 0,
      pooledReads: false,
    });

    try {
      await state.#load();
      return state;
    } catch (error) {
      await state.close();
      throw error;
    }
  }

  get path(): string {
    return this.#database.path;
  }

  /** Reads the progress. Until then the time is 0, and nothing expires. */
  async #load(): Promise<void> {
    const stored = this.#database.getSync(PROGRESS_KEY);
    const progress = stored === undefined ? NO_PROGRESS : decodeProgress(stored);
    this.#durable ??= this.#database.snapshot();
    this.progress = progress;
    await this.sync();
  }

  /** Makes all that is applied durable, and returns its progress. */
  async sync(): Promise<Progress> {
    const { progress } = this;
    let unused = this.#database.snapshot();
    try {
      await this.#database.write([], { sync: true });
      [this.#durable, unused] = [unused, this.#durable!];
      return progress;
    } finally {
      unused[Symbol.dispose]();
    }
  }

  /** Applies entries, and hands their writes to the operating system. Throws only if the member must stop. */
  apply<Command, Result>(
    entries: readonly Entry[],
    program: Program<Command, Result>,
  ): CommandOutcome<Result>[] {
    const outcomes = entries.map((entry) => this.#applyEntry(entry, program));
    this.#database.drainSync();
    return outcomes;
  }

  #applyEntry<Command, Result>(
    { index, data }: Entry,
    program: Program<Command, Result>,
  ): CommandOutcome<Result> {
    if (index <= this.progress.index) return SKIPPED;

    const envelope = tryDecodeEnvelope(data);
    refuseLaterVersion("A command", envelope?.applyVersion ?? 1, program.version);

    this.progress = advance(this.progress, index, envelope);
    if (envelope === undefined) {
      const reason = "A proposal for a KvStateMachine must come from encodeCommand()";
      return this.#commit({ ok: false, error: new RaftError("invalid_argument", reason) });
    }
    if (envelope.command === undefined) {
      if (envelope.wantsHash) program.onHash(index, hashEntries(this.#database));
      return this.#commit({ ok: true, result: undefined as Result });
    }

    const earlier = envelope.id && this.#database.getSync(keyOfId(envelope.id));
    if (earlier !== undefined) {
      return this.#commit(repeatOutcome<Result>(envelope.digest!, earlier, program.errorClasses));
    }

    try {
      return this.#execute(envelope, program);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      // Its id is kept too: an earlier attempt that arrives later must not succeed.
      const isForgotten = envelope.forgetsRefusal && envelope.format === CURRENT_FORMAT;
      return this.#commit({ ok: false, error: thrown.error }, isForgotten ? undefined : envelope);
    }
  }

  /** Stores the progress of an entry that has no writes. */
  #commit<Outcome extends CommandOutcome<unknown>>(outcome: Outcome, envelope?: Envelope): Outcome {
    this.#database.transactionSync((transaction) => {
      if (envelope !== undefined) this.#remember(transaction, envelope, outcome);
      transaction.put(PROGRESS_KEY, encodeProgress(this.progress));
    });
    return outcome;
  }

  #remember(
    transaction: Transaction,
    { id, idTtlMs, digest, format }: Envelope,
    outcome: CommandOutcome<unknown>,
  ): void {
    if (id === undefined) return;
    const expiry = idTtlMs === 0 ? undefined : { expires: this.progress.timeMs + idTtlMs };
    const stored = encodeOutcome(digest!, outcome, { keepsFields: format === CURRENT_FORMAT });
    transaction.put(keyOfId(id), stored, expiry);
  }

  /** Runs a command, and commits its writes together with its id and the progress. */
  #execute<Command, Result>(
    envelope: Envelope,
    { apply, historyMs }: Program<Command, Result>,
  ): CommandOutcome<Result> {
    const command = codecs.structured.decode(envelope.command!);
    return this.#database.transactionSync((transaction) => {
      const scope = new Scope(transaction, this.progress, {
        isReadOnly: false,
        format: envelope.format!,
      });
      const outcome = this.#within(scope, (scoped) => {
        const outcome = { ok: true, result: apply(scoped, command) } as const;
        refuseDeferred("apply()", outcome.result);
        this.#remember(transaction, envelope, outcome);
        if (scope.isCurrent && scope.writes.length > 0) this.#record(transaction, scope, historyMs);
        return outcome;
      });

      const { index, lastWrite } = this.progress;
      this.progress = {
        ...this.progress,
        lastExpiryMs: scope.lastExpiryMs,
        lastWrite: scope.writes.length > 0 ? index : lastWrite,
      };
      transaction.put(PROGRESS_KEY, encodeProgress(this.progress));
      return outcome;
    });
  }

  #record(transaction: Transaction, { writes }: Scope, historyMs: number): void {
    const { index, timeMs, lastWrite } = this.progress;
    const expiry = { expires: timeMs + historyMs };
    transaction.put(keyOfRecord(index), encodeRecord(lastWrite, writes), expiry);
  }

  readHistory(after: number): HistoryRecord[] {
    return readHistory(this.#database, after, this.progress.lastWrite);
  }

  /** Returns a namespace for encoding keys. */
  namespace<K, V>(name: string, options: NamespaceOptions<never, never>): Namespace<K, V> {
    return this.#database.namespace(name, options) as Namespace<K, V>;
  }

  /** Calls the program. Its own error is thrown as a `Refusal`, and a failed read as it is. */
  #within<Result>(scope: Scope, run: (transaction: StoreTransaction) => Result): Result {
    let result: Result;
    try {
      result = run(
        new ScopedTransaction(this.#namespaces ??= new Namespaces(this.#database), scope),
      );
    } catch (error) {
      throw scope.failure === undefined ? new Refusal(error) : scope.failure.cause;
    } finally {
      scope.isOver = true;
    }
    if (scope.failure !== undefined) throw scope.failure.cause;
    return result;
  }

  read<Result>(run: (reader: StoreTransaction) => Result): Result {
    try {
      const result = this.#database.transactionSync((transaction) =>
        this.#within(new Scope(transaction, this.progress, READING), run)
      );
      refuseDeferred("The function of read()", result);
      return result;
    } catch (thrown) {
      throw thrown instanceof Refusal ? thrown.error : thrown;
    }
  }

  /** Returns every entry in a form that is equal for equal states, which the bytes of `structured` values are not. */
  describe(): Map<string, unknown> {
    const entries = new Map<string, unknown>();
    for (const [key, value] of this.#database.iterator()) {
      if (equals(key, PROGRESS_KEY)) continue;
      const expires = this.#database.expiresSync(key);
      entries.set(escapeBytes(key), { value: comparableValue(value), expires });
    }
    return entries.set("progress", this.progress);
  }

  export(): StateExport {
    const snapshot = this.#database.snapshot();
    const chunks = this.#chunksOf(snapshot);
    return {
      [Symbol.iterator]: () => chunks,
      [Symbol.dispose]() {
        chunks.return();
        snapshot[Symbol.dispose]();
      },
    };
  }

  *#chunksOf(snapshot: Snapshot): Generator<Uint8Array, void> {
    const options = { snapshot };
    const chunk = new ProtobufWriter();
    for (const [key, value] of this.#database.iterator(options)) {
      if (equals(key, PROGRESS_KEY)) break;
      writeRecord(chunk, key, value, this.#database.expiresSync(key, options)!);
      if (chunk.length < CHUNK_BYTES) continue;
      yield chunk.copy();
      chunk.length = 0;
    }

    // This read throws if the database was closed meanwhile, so a part never passes for the whole.
    const progress = this.#database.getSync(PROGRESS_KEY, options) ?? encodeProgress(NO_PROGRESS);
    writeRecord(chunk, PROGRESS_KEY, progress, Infinity);
    yield chunk.copy();
  }

  /** Durably fills an empty database from an export. */
  async fill(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) await this.#database.write(decodeChunk(chunk));
    if (!this.#database.hasSync(PROGRESS_KEY)) {
      throw new RaftError("corrupted", "Cannot import the state: it is cut short");
    }
    await this.#load();
  }

  close(): Promise<void> {
    return this.#database.close();
  }
}
