import { CodedError, UNKNOWN_OUTCOME } from "../_internal/coded_error.ts";
import { messageOf } from "../_internal/message_of.ts";

/**
 * The stable codes of this module's errors:
 *
 * - `KV_CHANGES_GONE`: the requested changes are no longer in the log
 *   ({@linkcode ChangesGoneError});
 * - `KV_CLOSED`: the database, iterator or transaction is closed ({@linkcode DatabaseClosedError});
 * - `KV_COMPARATOR`: the database was written with a custom key order
 *   ({@linkcode ComparatorError});
 * - `KV_CONFLICT`: another transaction committed first ({@linkcode TransactionConflictError});
 * - `KV_CORRUPTION`: a file is damaged ({@linkcode CorruptionError});
 * - `KV_ENCODING`: a codec cannot encode or decode a value ({@linkcode EncodingError});
 * - `KV_EXISTS`: the path was to be new, but exists ({@linkcode DatabaseExistsError});
 * - `KV_LIMIT`: a size limit was exceeded, or a watcher fell behind ({@linkcode LimitError});
 * - `KV_LOCKED`: the database is already open ({@linkcode DatabaseLockedError});
 * - `KV_NOT_FOUND`: there is no database at the path ({@linkcode DatabaseNotFoundError});
 * - `KV_OPTIONS`: the options conflict, or forbid the call ({@linkcode DatabaseOptionsError});
 * - `KV_ORDER`: a sorted run is out of order, or repeats a key ({@linkcode OrderError});
 * - `KV_READ_ONLY`: the database refuses writes, as after a failed fsync
 *   ({@linkcode ReadOnlyError});
 * - `KV_WRITE`: a write failed, as on a full disk, and was undone ({@linkcode WriteError}).
 *
 * @category Errors
 */
export type KvErrorCode =
  | "KV_CHANGES_GONE"
  | "KV_CLOSED"
  | "KV_COMPARATOR"
  | "KV_CONFLICT"
  | "KV_CORRUPTION"
  | "KV_ENCODING"
  | "KV_EXISTS"
  | "KV_LIMIT"
  | "KV_LOCKED"
  | "KV_NOT_FOUND"
  | "KV_OPTIONS"
  | "KV_ORDER"
  | "KV_READ_ONLY"
  | "KV_WRITE";

/**
 * The base of every error of this module. `code` is stable; the message is for people.
 *
 * Errors of the operating system (a permission that is missing, a full disk while a checkpoint is
 * written) pass through as they are, except where they fail a write.
 *
 * @example
 * ```ts
 * import { Database, DatabaseClosedError, KvError, MemoryFileSystem } from "@groundwork/std/kv";
 * import { assert, assertEquals, assertRejects } from "@std/assert";
 *
 * const db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
 * await db.close();
 *
 * const error = await assertRejects(() => db.get(Uint8Array.of(1)), KvError);
 * assert(error instanceof DatabaseClosedError);
 * assertEquals(error.code, "KV_CLOSED");
 * ```
 *
 * @category Start here
 */
export abstract class KvError extends CodedError {
  /** Names the kind of failure; programs switch on it. */
  abstract override readonly code: KvErrorCode;
}

/**
 * A file of the database is damaged. Its data is never guessed.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class CorruptionError extends KvError {
  /** Always `"KV_CORRUPTION"`. */
  readonly code = "KV_CORRUPTION";
  /** The name of this class. */
  override readonly name = "CorruptionError";
  /** The damaged file. */
  readonly file: string;
  /** Byte offset in the file at which the damage was found. */
  readonly offset: number;
  /** What is wrong with the file. */
  readonly reason: string;

  /** Makes the error for `reason` at `offset` bytes into `file`. */
  constructor(file: string, offset: number, reason: string) {
    super(`Corrupted database file ${file} at byte ${offset}: ${reason}`);
    this.file = file;
    this.offset = offset;
    this.reason = reason;
  }
}

/**
 * The database is sound, but its program sorts keys in an order of its own: reading it here would
 * find wrong keys, and a repair would ruin it. Nothing was changed.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class ComparatorError extends KvError {
  /** Always `"KV_COMPARATOR"`. */
  readonly code = "KV_COMPARATOR";
  /** The name of this class. */
  override readonly name = "ComparatorError";
  /** The directory of the database. */
  readonly path: string;
  /** The name of the order, which the program gave it. */
  readonly comparator: string;

  /** Makes the error for the database at `path`, sorted by `comparator`. */
  constructor(path: string, comparator: string) {
    super(
      `Cannot open database ${path}: its keys are in an order of its program's own, ` +
        `${JSON.stringify(comparator.slice(0, 80))}; use it with that program, and don't repair it`,
    );
    this.path = path;
    this.comparator = comparator;
  }
}

/**
 * The database is already open, in this process or another.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class DatabaseLockedError extends KvError {
  /** Always `"KV_LOCKED"`. */
  readonly code = "KV_LOCKED";
  /** The name of this class. */
  override readonly name = "DatabaseLockedError";
  /** The directory of the database. */
  readonly path: string;
  /** The process that holds the lock, where it could be found out. */
  readonly pid: number | undefined;

  /** Makes the error for the database at `path`, held by process `pid`. */
  constructor(path: string, pid: number | undefined) {
    const holder = pid === undefined ? "another process" : `process ${pid}`;
    super(`Cannot open database ${path}: the lock file is held by ${holder}`);
    this.path = path;
    this.pid = pid;
  }
}

/**
 * The database, iterator or transaction was closed before this call.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class DatabaseClosedError extends KvError {
  /** Always `"KV_CLOSED"`. */
  readonly code = "KV_CLOSED";
  /** The name of this class. */
  override readonly name = "DatabaseClosedError";

  /** Makes the error for `what`, such as `"database"`. */
  constructor(what: string) {
    super(`Cannot use the ${what}: it is closed`);
  }
}

/**
 * There is no database at the path, and the call does not create one.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class DatabaseNotFoundError extends KvError {
  /** Always `"KV_NOT_FOUND"`. */
  readonly code = "KV_NOT_FOUND";
  /** The name of this class. */
  override readonly name = "DatabaseNotFoundError";
  /** The directory that was looked at. */
  readonly path: string;

  /** Makes the error for the directory `path`. */
  constructor(path: string) {
    super(`Cannot open database ${path}: it does not exist (createIfMissing is off)`);
    this.path = path;
  }
}

/**
 * The path already exists, but a new one was required.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class DatabaseExistsError extends KvError {
  /** Always `"KV_EXISTS"`. */
  readonly code = "KV_EXISTS";
  /** The name of this class. */
  override readonly name = "DatabaseExistsError";
  /** The directory that was looked at. */
  readonly path: string;

  /** Makes the error for the directory `path`. */
  constructor(path: string) {
    super(`Cannot create database ${path}: it already exists`);
    this.path = path;
  }
}

/**
 * A write failed, as on a full disk, and was undone together with any other unacknowledged writes.
 * The database stays writable.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class WriteError extends KvError {
  /** Always `"KV_WRITE"`. */
  readonly code = "KV_WRITE";
  /** The name of this class. */
  override readonly name = "WriteError";

  /** Makes the error; `cause` is the file system's. */
  constructor(what: string, cause: unknown) {
    super(`Cannot write: ${what} failed and was undone: ${messageOf(cause)}`, { cause });
  }
}

/**
 * An fsync failed earlier, a write could not be undone, or the folder was deleted, so the database
 * accepts no more writes. Reads go on. What is
 * on disk is decided by opening it again: an fsync is never retried, because after a failed one
 * the operating system may report success for pages that it dropped.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class ReadOnlyError extends KvError {
  /** Always `"KV_READ_ONLY"`. */
  readonly code = "KV_READ_ONLY";
  /** The name of this class. */
  override readonly name = "ReadOnlyError";
  /**
   * Whether this write was in progress when the failure happened, so that it may be present after
   * reopening. Otherwise it was refused, and nothing of it was written.
   */
  readonly isOutcomeUnknown: boolean;

  /**
   * Makes the error; `cause` is the failure that ended writing, or undefined if the database was
   * opened read-only.
   */
  constructor(what: string, cause: unknown, isOutcomeUnknown = false) {
    const reason = messageOf(cause);
    const outcome = isOutcomeUnknown ? `. ${UNKNOWN_OUTCOME}` : "";
    super(
      cause === undefined
        ? `Cannot do ${what}: the database was opened with \`readOnly: true\``
        : `The database is read-only since ${what} failed: ${reason}. ` +
          `Close and reopen it${outcome}`,
      { cause },
    );
    this.isOutcomeUnknown = isOutcomeUnknown;
  }
}

/**
 * A key, value, batch or option is beyond its stated size. Nothing was written.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class LimitError extends KvError {
  /** Always `"KV_LIMIT"`. */
  readonly code = "KV_LIMIT";
  /** The name of this class. */
  override readonly name = "LimitError";
  /** What was too big: `"key"`, `"value"`, `"batch"` and so on. */
  readonly what: string;
  /** The greatest size allowed. */
  readonly limit: number;
  /** The size that was asked for. */
  readonly actual: number;

  /** Makes the error for `what` of size `actual` where `limit` is the greatest allowed. */
  constructor(what: string, limit: number, actual: number) {
    super(`The ${what} is too large: ${actual} where at most ${limit} is allowed`);
    this.what = what;
    this.limit = limit;
    this.actual = actual;
  }
}

/**
 * The changes that were asked for are no longer in the log files. Start over from a full read.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class ChangesGoneError extends KvError {
  /** Always `"KV_CHANGES_GONE"`. */
  readonly code = "KV_CHANGES_GONE";
  /** The name of this class. */
  override readonly name = "ChangesGoneError";
  /** The sequence number after which changes were requested. */
  readonly since: number;
  /** The smallest `since` that can be served now. */
  readonly oldest: number;

  /** Makes the error for the changes after `since`, when only those after `oldest` are kept. */
  constructor(since: number, oldest: number) {
    super(`The changes behind ${since} are gone: the logs begin behind ${oldest}`);
    this.since = since;
    this.oldest = oldest;
  }
}

/**
 * A sorted run is not in ascending order of key, or has a key twice. Nothing was written.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class OrderError extends KvError {
  /** Always `"KV_ORDER"`. */
  readonly code = "KV_ORDER";
  /** The name of this class. */
  override readonly name = "OrderError";
  /** The position in the run, from 0, of the entry that is out of order. */
  readonly index: number;

  /** Makes the error for the entry of this index. */
  constructor(index: number) {
    super(`The run is not sorted: entry ${index} does not come behind the one before`);
    this.index = index;
  }
}

/**
 * Options that contradict each other or the database's own, or a use that the options forbid.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class DatabaseOptionsError extends KvError {
  /** Always `"KV_OPTIONS"`. */
  readonly code = "KV_OPTIONS";
  /** The name of this class. */
  override readonly name = "DatabaseOptionsError";
}

/**
 * Another transaction committed first. The transaction wrote nothing; run it again from its start,
 * which `Database.transaction()` does by itself as often as its `retries` say.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class TransactionConflictError extends KvError {
  /** Always `"KV_CONFLICT"`. */
  readonly code = "KV_CONFLICT";
  /** The name of this class. */
  override readonly name = "TransactionConflictError";
  /** The key that somebody else wrote; undefined where too much was committed to tell which. */
  readonly key: Uint8Array | undefined;
  /** How the transaction had used that key. */
  readonly use: "read" | "written" | undefined;

  /** Makes the error for the key that was used as `use` says, or for too long a transaction. */
  constructor(key: Uint8Array | undefined, use: "read" | "written" | undefined) {
    super(
      key === undefined
        ? "The transaction was open while too much was committed to check it; make it shorter"
        : `The transaction conflicts: key ${
          showKey(key)
        }, which it has ${use}, was written meanwhile`,
    );
    this.key = key && new Uint8Array(key);
    this.use = use;
  }
}

/** Text where the bytes are printable ASCII, else hexadecimal; at most 64 bytes of it. */
function showKey(key: Uint8Array): string {
  const start = key.subarray(0, 64);
  const more = key.length > 64 ? "…" : "";
  if (start.every((byte) => byte >= 0x20 && byte < 0x7f)) {
    return `${JSON.stringify(String.fromCharCode(...start))}${more}`;
  }
  return `0x${start.toHex()}${more}`;
}

/**
 * A value that a codec cannot encode, or bytes that it cannot decode.
 *
 * @see {@linkcode KvError} for an example.
 *
 * @category Errors
 */
export class EncodingError extends KvError {
  /** Always `"KV_ENCODING"`. */
  readonly code = "KV_ENCODING";
  /** The name of this class. */
  override readonly name = "EncodingError";
  /** The name of the codec. */
  readonly codec: string;

  /** Makes the error of the codec of this name. */
  constructor(codec: string, reason: string, options?: ErrorOptions) {
    super(`Codec ${codec}: ${reason}`, options);
    this.codec = codec;
  }
}
