/**
 * A `kv` transaction as a program's function sees it: synchronous, and limited to namespaces.
 *
 * An error of that function is the outcome of its command, so it has to be the same on all members.
 * A failed read is not. It is recorded here, where the function cannot swallow it, and stops the member.
 */
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { MAX_KEY, refuseSeconds } from "../../kv/internal.ts";
import {
  DatabaseIterator,
  type Encoded,
  type Encoding,
  LimitError,
  type NamespaceOptions,
  type NamespaceTarget,
  type Transaction,
} from "../../kv/mod.ts";
import { POLICY } from "../_options.ts";
import { RaftError } from "../errors.ts";
import type { RecordStore } from "./_encodings.ts";
import {
  CURRENT_FORMAT,
  decodeEncodings,
  type Encodings,
  GUARDED_FORMAT,
  keyOfEncodings,
  type Progress,
} from "./_format.ts";
import type { Write } from "./_history.ts";
import type { Namespaces } from "./_namespaces.ts";
import { BasicNamespace, ScopedNamespace } from "./_scoped_namespace.ts";
import type { Expiry, NamespaceWriter, StoreTransaction } from "./types.ts";

const EXPIRY_RULES: OptionRules<Expiry> = { ttlMs: "positive", expires: "number" };

/** An endless recursion of the program may end within a read, on every member. It has no code to tell it by. */
function isStackOverflow(error: unknown): boolean {
  return error instanceof RangeError && error.message.startsWith("Maximum call stack");
}

/** The shared part of one transaction's namespaces. */
export class Scope implements NamespaceTarget, RecordStore {
  /** The first read that has failed. */
  failure: { cause: unknown } | undefined;
  /** The latest expiry so far. */
  lastExpiryMs: number;
  isOver = false;
  readonly progress: Progress;
  /** False for a command of an older format, which must apply as it did when it was new. */
  readonly isGuarded: boolean;
  readonly isCurrent: boolean;
  /** The program's writes, in order. */
  readonly writes: Write[] = [];
  readonly #transaction: Transaction;
  readonly #isReadOnly: boolean;

  constructor(
    transaction: Transaction,
    progress: Progress,
    { isReadOnly, format }: { isReadOnly: boolean; format: number },
  ) {
    this.isGuarded = format >= GUARDED_FORMAT;
    this.isCurrent = format >= CURRENT_FORMAT;
    this.#transaction = transaction;
    this.progress = progress;
    this.lastExpiryMs = progress.lastExpiryMs;
    this.#isReadOnly = isReadOnly;
  }

  #assertUsable(): void {
    if (!this.isOver) return;
    const reason = "The transaction has ended: use it only until its function returns";
    throw new RaftError("invalid_argument", reason);
  }

  #read<Value>(read: () => Value): Value {
    this.#assertUsable();
    try {
      return read();
    } catch (cause) {
      if (!isStackOverflow(cause)) this.failure ??= { cause };
      throw cause;
    }
  }

  #guarded<Item>(open: () => DatabaseIterator<Item>): DatabaseIterator<Item> {
    const base = this.#read(open);
    return new DatabaseIterator({
      next: () => this.#read(() => base.nextSync()),
      seek: (key) => this.#read(() => base.seek(key)),
      close: () => base.close(),
    });
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#read(() => this.#transaction.getSync(key));
  }

  expiresSync(key: Uint8Array): number | undefined {
    return this.#read(() => this.#transaction.expiresSync(key));
  }

  readEncodings(namespace: string): Encodings {
    return this.#read(() => {
      const stored = this.#transaction.getSync(keyOfEncodings(namespace));
      return stored === undefined ? {} : decodeEncodings(stored);
    });
  }

  iterator(options = {}): DatabaseIterator {
    return this.#guarded(() => this.#transaction.iterator(options));
  }

  keys(options = {}): DatabaseIterator<Uint8Array> {
    return this.#guarded(() => this.#transaction.keys(options));
  }

  write(): never {
    throw new TypeError("Writes go to the transaction of `writable()`");
  }

  /** Returns the transaction for a write. A key that the commit would refuse would stop every member. */
  writable(key?: Uint8Array): Transaction {
    this.#assertUsable();
    if (this.#isReadOnly) {
      throw new RaftError("invalid_argument", "Cannot write in a read: propose a command");
    }
    if (key !== undefined && key.length > MAX_KEY) throw new LimitError("key", MAX_KEY, key.length);
    return this.#transaction;
  }

  put(key: Uint8Array, value: Uint8Array, expires: number | undefined): void {
    this.writable(key).put(key, value, expires === undefined ? undefined : { expires });
    this.writes.push({ key, value });
  }

  delete(key: Uint8Array): void {
    this.writable(key).delete(key);
    this.writes.push({ key });
  }

  /** Returns the time at which an entry expires, if it does. */
  expiryOf(expiry: Expiry): number | undefined {
    const checked = checkOptions("put()", expiry, EXPIRY_RULES, POLICY);
    const { ttlMs, expires } = checked as { ttlMs?: number; expires?: number };
    if (ttlMs !== undefined && expires !== undefined) {
      throw new RaftError("invalid_argument", "Give put() either ttlMs or expires, not both");
    }

    const { timeMs, leadMs } = this.progress;
    if (this.isGuarded && expires !== undefined) refuseSeconds(expires, timeMs - leadMs);
    const endMs = Math.ceil(ttlMs === undefined ? (expires ?? Infinity) + leadMs : timeMs + ttlMs);
    if (endMs > Number.MAX_SAFE_INTEGER) return undefined;
    this.lastExpiryMs = Math.max(this.lastExpiryMs, endMs);
    return endMs;
  }
}

export class ScopedTransaction implements StoreTransaction {
  readonly index: number;
  readonly nowMs: number;
  readonly #namespaces: Namespaces;
  readonly #scope: Scope;

  constructor(namespaces: Namespaces, scope: Scope) {
    this.index = scope.progress.index;
    this.nowMs = scope.progress.timeMs - scope.progress.leadMs;
    this.#namespaces = namespaces;
    this.#scope = scope;
  }

  namespace<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options?: NamespaceOptions<KE, VE>,
  ): NamespaceWriter<Encoded<KE>, Encoded<VE>> {
    const opened = this.#namespaces.open(name, options as never);
    const Class = this.#scope.isCurrent ? ScopedNamespace : BasicNamespace;
    return new Class(this.#scope, this.#namespaces.encodings, opened) as ScopedNamespace<
      never,
      never
    >;
  }
}
