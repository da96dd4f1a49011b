/** Transactions: conditions, and one of two lists of steps. */
import { Buffer } from "node:buffer";
import { etcdError } from "./_errors.ts";
import type { AnyMessage, Compare, KeyValue, RequestOp, TxnRequest } from "./_messages.ts";
import { endOf, isInRange, type MvccStore, toText } from "./_mvcc_store.ts";

const TARGETS = ["version", "createRevision", "modRevision", "value", "lease"] as const;
/** A request and its response must stay within the 100 levels that protobuf allows. */
const MAX_DEPTH = 40;

function holds(kv: KeyValue | undefined, compare: Compare): boolean {
  const target = TARGETS[compare.target] ?? "version";
  let order: number;
  if (target === "value") {
    if (kv === undefined) return false; // nothing has no value, not even an empty one
    order = Buffer.compare(kv.value, compare.value ?? new Uint8Array());
  } else {
    const [ours, theirs] = [kv?.[target] ?? 0n, compare[target] ?? 0n];
    order = ours < theirs ? -1 : ours > theirs ? 1 : 0;
  }
  switch (compare.result) {
    case 0:
      return order === 0;
    case 1:
      return order > 0;
    case 2:
      return order < 0;
    default:
      return order !== 0;
  }
}

function compareAll(store: MvccStore, compares: readonly Compare[]): boolean {
  return compares.every((compare) => {
    const { key, rangeEnd } = compare;
    const keysOnly = TARGETS[compare.target] !== "value";
    if (rangeEnd.length === 0) return holds(store.get(key, keysOnly), compare);
    const found = store.findAll({ key, rangeEnd });
    if (found.length === 0) return holds(undefined, compare);
    return found.every((version) => holds(store.read(version, keysOnly), compare));
  });
}

/** The outcome of each transaction on the path taken. Nested conditions see the store before any write. */
function decide(
  store: MvccStore,
  request: TxnRequest,
  outcomes = new Map<TxnRequest, boolean>(),
): Map<TxnRequest, boolean> {
  const succeeded = compareAll(store, request.compare);
  for (const { requestTxn } of succeeded ? request.success : request.failure) {
    if (requestTxn) decide(store, requestTxn, outcomes);
  }
  return outcomes.set(request, succeeded);
}

/** Runs a transaction inside of `store.write()`, or outside if it only reads. */
export function runTxn(
  store: MvccStore,
  request: TxnRequest,
  header: AnyMessage,
  checkLease: (lease: bigint) => void,
  outcomes = decide(store, request),
): AnyMessage {
  const succeeded = outcomes.get(request);
  const responses = (succeeded ? request.success : request.failure).map((step): AnyMessage => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = step;
    if (requestRange) return { responseRange: { header, ...store.range(requestRange) } };
    if (requestPut) {
      if (requestPut.lease !== 0n) checkLease(requestPut.lease);
      return { responsePut: { header, ...store.put(requestPut) } };
    }
    if (requestDeleteRange) {
      return { responseDeleteRange: { header, ...store.delete(requestDeleteRange) } };
    }
    return { responseTxn: runTxn(store, requestTxn!, header, checkLease, outcomes) };
  });
  return { header, succeeded, responses };
}

/** Whether any operation, on any branch and at any depth, passes a test. */
export function someStep(
  { success, failure = [] }: TxnRequest,
  test: (step: RequestOp) => boolean,
): boolean {
  return [...success, ...failure].some((step) =>
    step.requestTxn ? someStep(step.requestTxn, test) : test(step)
  );
}

/** Refuses transactions that etcd refuses, before they get into the log. */
export function checkTxn(request: TxnRequest, maxOperations: number, depth = 0): void {
  const { compare, success, failure } = request;
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > maxOperations || depth > MAX_DEPTH) {
    throw etcdError("too many operations in txn request");
  }
  for (const { key } of compare) if (key.length === 0) throw etcdError("key is not provided");
  for (const steps of [success, failure]) {
    for (const step of steps) {
      const { requestTxn, requestPut, requestRange, requestDeleteRange } = step;
      if (requestTxn) checkTxn(requestTxn, maxOperations - count, depth + 1);
      const one = requestPut ?? requestRange ?? requestDeleteRange;
      if (!one && !requestTxn) throw etcdError("key not found");
      if (one?.key.length === 0) throw etcdError("key is not provided");
      if (requestPut) checkPut(requestPut);
    }
    checkOverlaps(steps);
  }
}

export function checkPut(
  { key, value, lease, ignoreValue, ignoreLease }: NonNullable<RequestOp["requestPut"]>,
): void {
  if (key.length === 0) throw etcdError("key is not provided");
  if (ignoreValue && value.length > 0) throw etcdError("value is provided");
  if (ignoreLease && lease !== 0n) throw etcdError("lease is provided");
}

type Range = [from: string, end: string | null | undefined];

/** No key may be written twice in one way through a transaction. */
function checkOverlaps(steps: readonly RequestOp[]): { puts: Set<string>; deletes: Range[] } {
  const puts = new Set<string>();
  const deletes: Range[] = [];
  const nested: { puts: Set<string>; deletes: Range[] }[] = [];
  for (const { requestDeleteRange, requestTxn } of steps) {
    if (requestDeleteRange) {
      deletes.push([toText(requestDeleteRange.key), endOf(requestDeleteRange.rangeEnd)]);
    }
    if (requestTxn) {
      const [one, other] = [checkOverlaps(requestTxn.success), checkOverlaps(requestTxn.failure)];
      nested.push({
        puts: one.puts.union(other.puts),
        deletes: [...one.deletes, ...other.deletes],
      });
    }
  }
  const add = (key: string, ranges: readonly Range[]) => {
    if (puts.has(key) || ranges.some(([from, end]) => isInRange(key, from, end))) {
      throw etcdError("duplicate key given in txn request");
    }
    puts.add(key);
  };
  for (const one of nested) {
    for (const key of one.puts) add(key, deletes);
    deletes.push(...one.deletes);
  }
  for (const { requestPut } of steps) if (requestPut) add(toText(requestPut.key), deletes);
  return { puts, deletes };
}
