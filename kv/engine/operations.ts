/** What happens to operations before they are written: limits, lifetimes, deletions of ranges. */
import { checkOptions, checkValue } from "../../_internal/options.ts";
import { DELETION_POLICY, POLICY, PUT_RULES, RANGE_RULES } from "../_arguments.ts";
import { EMPTY, MAX_KEY, textOf } from "../_bytes.ts";
import { refuseSeconds, toEpochMs } from "../_expiry.ts";
import { boundsOf, isBounded } from "../reads/range.ts";
import type { KeyRange } from "../iterator.ts";
import type { Engine } from "./engine.ts";
import { envelopeBytes, EXPIRING_BYTES, expiryOf, wrapValue } from "./envelope.ts";
import { BATCH_HEADER } from "../write_ahead_log/log.ts";
import { SortedList } from "./sorted_list.ts";
import { CorruptionError, DatabaseOptionsError, LimitError } from "../errors.ts";
import type {
  CommittedOperation,
  DeleteRangeOperation,
  Operation,
  PutOperation,
  PutOptions,
} from "../operation.ts";
import { copyOf } from "../transactions/write_set.ts";

export { MAX_KEY };
/** The longest value. */
export const MAX_VALUE: number = 2 ** 30;
/** The largest batch, with 16 bytes for each operation. */
export const MAX_BATCH: number = 2 ** 30 + 2 ** 20;
const OPERATION_BYTES = 16;

/** The operation of a `put()` with these options; both ends of life are left to be told apart. */
export function putOperation(
  key: Uint8Array,
  value: Uint8Array,
  options: PutOptions | undefined,
): PutOperation {
  if (options === undefined) return { type: "put", key, value };
  options = checkOptions("put()", options, PUT_RULES, POLICY);
  const { ttlMs } = options;
  const expires = toEpochMs(options.expires);
  return ttlMs !== undefined
    ? { type: "put", key, value, ttlMs }
    : expires !== undefined
    ? { type: "put", key, value, expires }
    : { type: "put", key, value };
}

let greatest: Uint8Array | undefined;

/** Greater than every key. */
function behindAll(): Uint8Array {
  return greatest ??= new Uint8Array(MAX_KEY + 1).fill(0xff);
}

/** The deletion of a range, which must have a bound: a misspelt one would empty the database. */
export function rangeOperation(
  range: Uint8Array | KeyRange,
  end?: Uint8Array | undefined,
): DeleteRangeOperation {
  if (range instanceof Uint8Array || end !== undefined) {
    return { type: "deleteRange", from: range as Uint8Array, to: end as Uint8Array };
  }
  range = checkOptions("deleteRange()", range, RANGE_RULES, DELETION_POLICY);
  if (!isBounded(range)) {
    throw new DatabaseOptionsError(
      "The range to delete has no bound; for all, say `gte: new Uint8Array()`",
    );
  }
  const { from = EMPTY, to = behindAll() } = boundsOf(range);
  return { type: "deleteRange", from, to };
}

/** The operations as they are stored. */
export function prepare(
  engine: Engine,
  given: readonly Operation[],
): readonly CommittedOperation[] {
  let operations = given as readonly CommittedOperation[];
  for (let i = 0; i < given.length; i++) {
    const { type } = given[i]!;
    if (type === "deleteRange") {
      operations = expandRanges(engine, given);
      break;
    }
  }
  return engine.ttl ? wrapValues(operations, engine.options.clock.now()) : operations;
}

function varintBytes(value: number): number {
  return value < 128 ? 1 : value < 16384 ? 2 : value < 2097152 ? 3 : value < 268435456 ? 4 : 5;
}

/** The bytes of the batch in the log. Throws for what is beyond a limit. */
export function sizeOfBatch(operations: readonly CommittedOperation[], ttl: boolean): number {
  let size = BATCH_HEADER;
  let limited = BATCH_HEADER;
  for (let i = 0; i < operations.length; i++) {
    const operation = operations[i]!;
    const keyLength = operation.key.length;
    if (keyLength > MAX_KEY) throw new LimitError("key", MAX_KEY, keyLength);
    size += 1 + varintBytes(keyLength) + keyLength;
    limited += keyLength + OPERATION_BYTES;
    if (operation.type === "put") {
      const valueLength = operation.value.length;
      if (valueLength > MAX_VALUE + (ttl ? EXPIRING_BYTES : 0)) {
        throw new LimitError("value", MAX_VALUE, valueLength);
      }
      if (!ttl && (operation.ttlMs ?? operation.expires) !== undefined) {
        throw new DatabaseOptionsError(
          "Cannot give an entry a lifetime: the database was not created with `ttl: true`",
        );
      }
      size += varintBytes(valueLength) + valueLength;
      limited += valueLength;
    }
    if (limited > MAX_BATCH) throw new LimitError("batch", MAX_BATCH, limited);
  }
  return size;
}

/** Puts values into their envelopes. */
function wrapValues(operations: readonly CommittedOperation[], now: number): CommittedOperation[] {
  return operations.map((operation) => {
    if (operation.type !== "put") return operation;
    const { key, ttlMs } = operation;
    let expires = toEpochMs(operation.expires);
    if (ttlMs !== undefined) {
      if (!(ttlMs > 0)) throw new DatabaseOptionsError(`A lifetime of ${ttlMs} ms is not positive`);
      expires = now + ttlMs;
    }
    if (expires !== undefined) {
      checkValue("an operation", "expires", expires, "number", POLICY);
      refuseSeconds(expires, now);
      expires = Math.min(Math.max(0, Math.ceil(expires)), Number.MAX_SAFE_INTEGER);
    }
    if (operation.value.length > MAX_VALUE) {
      throw new LimitError("value", MAX_VALUE, operation.value.length);
    }
    return { type: "put", key, value: wrapValue(operation.value, expires) };
  });
}

/** Replaces each deletion of a range by deletions of the keys that are there. */
function expandRanges(engine: Engine, operations: readonly Operation[]): CommittedOperation[] {
  const out: CommittedOperation[] = [];
  /** What the batch has put so far and the database doesn't have yet. */
  let own: SortedList<{ text: string; key: Uint8Array }> | undefined;
  let bytes = BATCH_HEADER;
  const add = (operation: CommittedOperation) => {
    bytes += operation.key.length + OPERATION_BYTES;
    if (operation.type === "put") bytes += operation.value.length;
    if (bytes > MAX_BATCH) throw new LimitError("batch", MAX_BATCH, bytes);
    out.push(operation);
  };
  for (const operation of operations) {
    if (operation.type !== "deleteRange") {
      add(operation);
      if (operation.type === "put") {
        own ??= new SortedList();
        own.set({ text: textOf(operation.key), key: operation.key });
      }
      continue;
    }
    const { from, to } = operation;
    const scan = engine.scan({ from, to });
    try {
      while (scan.advance()) add({ type: "delete", key: scan.copyKey() });
    } finally {
      scan.close();
    }
    // A second deletion of one key does no harm.
    for (const { key } of own?.remove(textOf(from), textOf(to)) ?? []) add({ type: "delete", key });
  }
  return out;
}

/** A stored value as an operation. */
export function readableValue(
  engine: Engine,
  key: Uint8Array,
  stored: Uint8Array,
): CommittedOperation {
  if (!engine.ttl) return { type: "put", key, value: stored };
  const expires = expiryOf(stored, 0, stored.length);
  if (Number.isNaN(expires)) {
    throw new CorruptionError(engine.files.path, 0, "a value has no envelope");
  }
  const value = stored.slice(envelopeBytes(stored, 0));
  return expires === Infinity ? { type: "put", key, value } : { type: "put", key, value, expires };
}

/** Copies a checked operation that is written later, so that its caller can reuse the bytes. */
export function copyOperation(operation: Operation): Operation {
  if (operation.type === "delete") return { type: "delete", key: copyOf(operation.key) };
  if (operation.type === "put") {
    return { ...operation, key: copyOf(operation.key), value: copyOf(operation.value) };
  }

  const { from, to } = operation;
  return { type: "deleteRange", from: copyOf(from), to: to === greatest ? to : copyOf(to) };
}
