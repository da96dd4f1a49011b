import {
  DatabaseClosedError,
  DatabaseOptionsError,
  type DeleteOperation,
  type Operation,
  type PutOperation,
} from "../../kv/mod.ts";
import {
  awaitRejections,
  noteFailure,
  throwIfUnhandled,
  unwatchWrites,
  watchWrites,
} from "../../kv/internal.ts";
import {
  type Access,
  copyOperations,
  mutationOf,
  needsTime,
  type PageSource,
  type ShardedReadOptions,
} from "./_access.ts";
import type { Plan } from "./_commit.ts";
import { checkLimit, checkSizes, conflictOf, type Coordinator } from "./_coordinator.ts";
import {
  type EncodingRecords,
  type Encodings,
  isRecordKey,
  recordFor,
  WrittenEncodings,
} from "./_encodings.ts";
import { compare, holds, isEmpty, textOf } from "./_keys.ts";
import { type Origin, ORIGINS, spanOf } from "./_layout.ts";
import type { Entry } from "./_requests.ts";
import type { Page, Snapshot } from "./_snapshot.ts";
import { SHARDED_LIMITS } from "./limits.ts";
import type { Span, Timestamp } from "./store/contract.ts";

export interface DraftOptions {
  readonly isSerializable: boolean;
  readonly readOnly: boolean;
  readonly signal: AbortSignal | undefined;
}

/** A transaction before its commit: a snapshot, the writes on top of it, and what it has read. */
export class Draft implements Access, PageSource {
  readonly encodings: EncodingRecords;
  readonly #coordinator: Coordinator;
  readonly #snapshot: Snapshot;
  readonly #options: DraftOptions;
  readonly #tracksReads: boolean;
  readonly #writes = new Map<string, PutOperation | DeleteOperation>();
  readonly #cleared: Span[] = [];
  readonly #readKeys = new Map<string, Uint8Array>();
  readonly #readSpans: Span[] = [];
  /** Calls of `update()` that the caller may not have awaited. */
  readonly #updates: Promise<void>[] = [];
  readonly #written = new WrittenEncodings();
  #deletesRecords = false;
  #hasEnded = false;

  constructor(
    coordinator: Coordinator,
    encodings: EncodingRecords,
    snapshot: Snapshot,
    options: DraftOptions,
  ) {
    watchWrites(this);
    this.encodings = encodings;
    this.#coordinator = coordinator;
    this.#snapshot = snapshot;
    this.#options = options;
    this.#tracksReads = options.isSerializable && !options.readOnly;
  }

  #usable(options: ShardedReadOptions = {}): void {
    if (this.#hasEnded) throw new DatabaseClosedError("transaction");
    options.signal?.throwIfAborted();
    if (options.maxStalenessMs === undefined) return;
    throw new DatabaseOptionsError(
      "A transaction reads its own snapshot: leave out maxStalenessMs",
    );
  }

  #entryOf(own: PutOperation | DeleteOperation): Entry | undefined {
    if (own.type === "delete") return undefined;
    const { key, value, expiresAt } = mutationOf(own, this.#snapshot.readTs);
    return { key: key.slice(), value: value.slice(), expiresAt, version: 0 };
  }

  #isOwn(key: Uint8Array): boolean {
    return this.#writes.has(textOf(key)) || this.#cleared.some((span) => holds(span, key));
  }

  #own(key: Uint8Array): Entry | undefined {
    const own = this.#writes.get(textOf(key));
    return own && this.#entryOf(own);
  }

  async getMany(
    keys: readonly Uint8Array[],
    options: ShardedReadOptions = {},
  ): Promise<(Entry | undefined)[]> {
    this.#usable(options);
    const own = keys.map((key) => this.#isOwn(key) ? { entry: this.#own(key) } : undefined);
    const others = keys.filter((_, index) => own[index] === undefined);
    if (this.#tracksReads) { for (const key of others) this.#readKeys.set(textOf(key), key); }
    const stored = (await this.#snapshot.getMany(others)).values();
    return own.map((known) => known ? known.entry : stored.next().value);
  }

  pages(options: ShardedReadOptions): Promise<PageSource> {
    this.#usable(options);
    return Promise.resolve(this);
  }

  async page(span: Span, reverse: boolean, limit: number): Promise<Page> {
    this.#usable();
    const { entries, rest } = await this.#snapshot.page(span, reverse, limit);
    const seen = rest === undefined
      ? span
      : reverse
      ? { start: rest.end, end: span.end }
      : { start: span.start, end: rest.start };
    if (this.#tracksReads && !isEmpty(seen)) this.#readSpans.push(seen);
    if (this.#writes.size + this.#cleared.length === 0) return { entries, rest };
    const merged = entries.filter(({ key }) => !this.#isOwn(key));
    for (const own of this.#writes.values()) {
      if (own.type === "put" && holds(seen, own.key)) merged.push(this.#entryOf(own)!);
    }
    return { entries: merged.sort((a, b) => compare(a.key, b.key) * (reverse ? -1 : 1)), rest };
  }

  #set(operation: PutOperation | DeleteOperation): void {
    checkSizes([mutationOf(operation, this.#snapshot.readTs)]);
    const { size } = this.#writes.set(textOf(operation.key), operation);
    checkLimit("number of keys in a transaction", size, SHARDED_LIMITS.transactionKeys);
  }

  write(operations: readonly Operation[]): Promise<void> {
    this.#usable();
    if (this.#options.readOnly) throw new TypeError("Cannot write: the transaction is read-only");
    for (const operation of copyOperations(operations)) {
      this.#written.add(operation, ORIGINS.get(operation)?.encodings);
      if (operation.type !== "deleteRange") this.#set(operation);
      else {
        const span = spanOf(operation.from, operation.to);
        for (const [text, { key }] of this.#writes) if (holds(span, key)) this.#writes.delete(text);
        this.#cleared.push(span);
      }
    }
    return Promise.resolve();
  }

  update(
    key: Uint8Array,
    change: (old: Uint8Array | undefined) => Uint8Array,
    origin: Origin = { encodings: undefined },
  ): Promise<void> {
    const keys = origin.signedKey === undefined ? [key] : [origin.signedKey, key];
    const reading = [this.getMany(keys, {}), this.encodings.check(origin.encodings)] as const;
    const updated = Promise.all(reading).then(([stored]) => {
      const current = keys.map((key, at) => this.#isOwn(key) ? this.#own(key) : stored[at]);
      const old = current.find((entry) => entry !== undefined);
      const expires = old?.expiresAt || undefined;
      const put: PutOperation = { type: "put", key, value: change(old?.value), expires };
      ORIGINS.set(put, origin);
      return this.write([put]);
    }).catch((error) => Promise.reject(noteFailure(this, error)));
    this.#updates.push(updated);
    return updated;
  }

  get hasWrites(): boolean {
    return this.#writes.size > 0 || this.#cleared.length > 0 || this.#updates.length > 0;
  }

  end(): void {
    this.#hasEnded = true;
    unwatchWrites(this);
  }

  /** Turns the ranges to delete into the keys that the snapshot has in them. */
  async #expandRanges(): Promise<void> {
    // A namespace that is cleared and filled again keeps its record.
    const needed = new Set([...this.#written.puts].map(({ recordKey }) => textOf(recordKey)));
    for (const span of this.#cleared) {
      for await (const entries of this.#snapshot.pages(span)) {
        for (const { key } of entries) {
          const text = textOf(key);
          if (this.#writes.has(text) || needed.has(text)) continue;
          this.#deletesRecords ||= isRecordKey(key);
          this.#set({ type: "delete", key: key.slice() });
        }
      }
      // At either level, a key that appears meanwhile must not outlive the deletion.
      if (!isEmpty(span)) this.#readSpans.push(span);
    }
  }

  /** Ends the transaction, and throws the error of a failed write that the program has not caught. */
  async #settle(): Promise<void> {
    try {
      if (this.#updates.length > 0) await Promise.allSettled(this.#updates);
      // Nothing may be added from here on: an update would not be waited for.
      this.#hasEnded = true;
      await awaitRejections(this);
      throwIfUnhandled(this);
    } finally {
      this.end();
    }
  }

  /** @throws {TransactionConflictError} If another attempt may succeed. */
  async commit(): Promise<void> {
    await this.#settle();
    await this.encodings.admit(this.#written, (firsts) => this.send(firsts));
  }

  /** Adds a namespace's record. At either level, the commit then conflicts with another first write. */
  async #addRecord(encodings: Encodings): Promise<void> {
    const key = encodings.recordKey;
    checkLimit("key", key.length, SHARDED_LIMITS.keyBytes);
    this.#readKeys.set(textOf(key), key);
    const record = await recordFor(this.#snapshot, encodings);
    if (record === undefined) return;

    this.#writes.set(textOf(key), { type: "put", key, value: record.value });
    if (record.needsEmpty) this.#readSpans.push(encodings.entries);
  }

  #readsAndWrites(nowTs: Timestamp): Pick<Plan, "mutations" | "reads"> {
    const keys = [...this.#readKeys].flatMap(([text, key]) => this.#writes.has(text) ? [] : [key]);
    return {
      mutations: Array.from(this.#writes.values(), (operation) => mutationOf(operation, nowTs)),
      reads: { keys, spans: [...this.#readSpans] },
    };
  }

  /** Commits writes that have been admitted, with the records of the namespaces in which they may be the first. */
  async send(firsts: readonly Encodings[]): Promise<void> {
    if (this.#cleared.length > 0) await this.#expandRanges();

    const startTs = this.#snapshot.readTs;
    const nowTs = [...this.#writes.values()].some(needsTime)
      ? await this.#coordinator.regions.timestamp()
      : startTs;
    // The records must not take the program's write over a limit.
    const limited = this.#readsAndWrites(nowTs);
    if (firsts.length > 0) await Promise.all(firsts.map((first) => this.#addRecord(first)));
    const whole = firsts.length > 0 ? this.#readsAndWrites(nowTs) : limited;
    if (whole.mutations.length === 0) return;

    const outcome = await this.#coordinator.commit({
      ...whole,
      startTs,
      writer: startTs,
      isBlind: false,
      isNamedByStart: false,
      signal: this.#options.signal,
    }, limited);
    if (typeof outcome !== "number") throw conflictOf(outcome, whole.mutations[0]!.key);
    if (this.#deletesRecords) this.encodings.forget();
  }
}
