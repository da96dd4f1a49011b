/** The interface between the public classes and a cluster or a transaction, and the checks of their arguments. */
import { checkOptions, type OptionPolicy, type OptionRules } from "../../_internal/options.ts";
import {
  DatabaseOptionsError,
  type DeleteOperation,
  type DeleteRangeOperation,
  type KeyRange,
  type Operation,
  type PutOperation,
  type WriteOptions,
} from "../../kv/mod.ts";
import { isInSeconds, refuseSeconds } from "../../kv/internal.ts";
import type { EncodingRecords } from "./_encodings.ts";
import { EMPTY } from "./_keys.ts";
import { BYTES, type Origin, ORIGINS } from "./_layout.ts";
import type { Entry, Mutation } from "./_requests.ts";
import type { Page } from "./_snapshot.ts";
import { SHARDED_LIMITS } from "./limits.ts";
import type { Span, Timestamp } from "./store/contract.ts";

/** Options of reads. */
export interface ShardedReadOptions {
  /**
   * Lets the nearest replica answer with data that is at most this old. Default: 0, which reads
   * every finished write. Not for use inside a transaction.
   */
  readonly maxStalenessMs?: number | undefined;
  /** Ends the read early. */
  readonly signal?: AbortSignal | undefined;
}

/** Reads pages from one snapshot. */
export interface PageSource {
  page(span: Span, reverse: boolean, limit: number): Promise<Page>;
}

export interface Access {
  readonly encodings: EncodingRecords;
  getMany(keys: readonly Uint8Array[], options: ShardedReadOptions): Promise<(Entry | undefined)[]>;
  pages(options: ShardedReadOptions): Promise<PageSource>;
  /** In a transaction it throws at once, and has taken effect when it returns. */
  write(operations: readonly Operation[]): Promise<void>;
  /** Replaces a value atomically, and keeps its expiry. */
  update(
    key: Uint8Array,
    change: (old: Uint8Array | undefined) => Uint8Array,
    origin?: Origin,
  ): Promise<void>;
}

export const POLICY: OptionPolicy = {
  aliases: { start: "from", end: "to", expireIn: "ttlMs", expiresAt: "expires" },
  error: (message) => new DatabaseOptionsError(message),
};
export const READ_RULES: OptionRules<ShardedReadOptions> = {
  maxStalenessMs: "nonNegative",
  signal: "signal",
};
const OPERATION_RULES = {
  put: {
    rules: {
      type: "any",
      key: "bytes",
      value: "bytes",
      ttlMs: "positive",
      expires: "number",
    },
    policy: { ...POLICY, required: ["key", "value"] },
  },
  delete: { rules: { type: "any", key: "bytes" }, policy: { ...POLICY, required: ["key"] } },
  deleteRange: {
    rules: { type: "any", from: "bytes", to: "bytes" },
    policy: { ...POLICY, required: ["from", "to"] },
  },
} as const;

/** `sync` is accepted for programs that come from `kv`: here every write is synced. */
export function checkWriteOptions(options: WriteOptions | undefined): void {
  checkOptions("a write", options, { sync: "boolean" }, POLICY);
}

/**
 * Returns copies, since the caller may reuse its buffers while a write is on its way. The deletion
 * of a key's old form with -0 is added.
 */
export function copyOperations(operations: readonly Operation[]): Operation[] {
  if (!Array.isArray(operations)) throw new DatabaseOptionsError("A batch is a list of operations");

  const copies: Operation[] = [];
  for (const given of operations) {
    const copy = copyOperation(given);
    const { encodings, signedKey } = ORIGINS.get(given) ?? {};
    if (encodings !== undefined) ORIGINS.set(copy, { encodings });
    copies.push(copy);
    if (signedKey !== undefined) copies.push({ type: "delete", key: signedKey });
  }
  return copies;
}

function copyOperation(given: Operation): Operation {
  if (!Object.hasOwn(OPERATION_RULES, given?.type)) {
    throw new DatabaseOptionsError(
      `The type of an operation is "put", "delete" or "deleteRange"`,
    );
  }
  const { rules, policy } = OPERATION_RULES[given.type];
  const operation = checkOptions<object>("an operation", given, rules, policy) as Operation;
  if (operation.type === "deleteRange") {
    return {
      ...operation,
      from: new Uint8Array(operation.from),
      to: new Uint8Array(operation.to),
    };
  }
  const key = new Uint8Array(operation.key);
  return operation.type === "put"
    ? { ...operation, key, value: new Uint8Array(operation.value) }
    : { type: "delete", key };
}

export function rangeOperation(
  range: Uint8Array | KeyRange,
  to?: Uint8Array,
): DeleteRangeOperation {
  if (range instanceof Uint8Array) return { type: "deleteRange", from: range, to: to! };
  if (!Object.values(range ?? {}).some((bound) => bound !== undefined)) {
    throw new DatabaseOptionsError(
      "The range to delete has no bound; for all, say `gte: new Uint8Array()`",
    );
  }
  const operation = BYTES.encoder.deleteRangeOperation(range);
  return {
    ...operation,
    to: operation.to ?? new Uint8Array(SHARDED_LIMITS.keyBytes + 1).fill(0xff),
  };
}

/** Whether it takes the cluster's time to count a TTL from, or to refuse an `expires` in seconds. */
export function needsTime(operation: Operation): boolean {
  if (operation.type !== "put") return false;
  return operation.ttlMs !== undefined || isInSeconds(operation.expires ?? Infinity);
}

/** A TTL counts from `nowTs`: the cluster's time, not the client's. */
export function mutationOf(operation: PutOperation | DeleteOperation, nowTs: Timestamp): Mutation {
  const { type, key } = operation;
  if (type === "delete") return { type, key, value: EMPTY, expiresAt: 0, expected: undefined };
  const { value, ttlMs, expires = Infinity } = operation;
  if (ttlMs === undefined) refuseSeconds(expires, nowTs / 1_000);
  const endMs = Math.max(1, Math.ceil(ttlMs === undefined ? expires : nowTs / 1_000 + ttlMs));
  const expiresAt = endMs > Number.MAX_SAFE_INTEGER ? 0 : endMs;
  return { type, key, value, expiresAt, expected: undefined };
}
