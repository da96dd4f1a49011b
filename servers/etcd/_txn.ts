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
export function checkTxn(request: TxnRequest, maxOperations: number): void {
  const writes: Writes = { puts: [], deletes: [] };
  inspect(request, maxOperations, [], writes);
  if (writesKeyTwice(writes)) throw etcdError("duplicate key given in txn request");
}

export function checkPut(
  { key, value, lease, ignoreValue, ignoreLease }: NonNullable<RequestOp["requestPut"]>,
): void {
  if (key.length === 0) throw etcdError("key is not provided");
  if (ignoreValue && value.length > 0) throw etcdError("value is provided");
  if (ignoreLease && lease !== 0n) throw etcdError("lease is provided");
}

/** The branches that lead to an operation, outermost first. */
type Path = readonly { txn: TxnRequest; branch: "success" | "failure" }[];

/** The writes on all branches of a transaction, in the order of the request. */
interface Writes {
  puts: { key: string; path: Path }[];
  deletes: Deletion[];
}

interface Deletion {
  key: string;
  end: string | null | undefined;
  path: Path;
  /** The number of puts that come before it in the request. */
  putsBefore: number;
}

function requireKey({ key }: { key: Uint8Array }): void {
  if (key.length === 0) throw etcdError("key is not provided");
}

/**
 * Checks each operation by itself, and collects the writes. A transaction's longest list counts
 * against `allowance` (`--max-txn-ops`), and those nested in it get the rest.
 */
function inspect(txn: TxnRequest, allowance: number, outer: Path, writes: Writes): void {
  const rest = allowance - Math.max(txn.compare.length, txn.success.length, txn.failure.length);
  if (rest < 0 || outer.length > MAX_DEPTH) throw etcdError("too many operations in txn request");
  txn.compare.forEach(requireKey);

  for (const branch of ["success", "failure"] as const) {
    const path = [...outer, { txn, branch }];
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of txn[branch]) {
      if (requestRange) {
        requireKey(requestRange);
      } else if (requestPut) {
        checkPut(requestPut);
        writes.puts.push({ key: toText(requestPut.key), path });
      } else if (requestDeleteRange) {
        requireKey(requestDeleteRange);
        const { key, rangeEnd } = requestDeleteRange;
        const putsBefore = writes.puts.length;
        writes.deletes.push({ key: toText(key), end: endOf(rangeEnd), path, putsBefore });
      } else if (requestTxn) {
        inspect(requestTxn, rest, path, writes);
      } else {
        throw etcdError("key not found");
      }
    }
  }
}

/** Two operations can both run unless they are on opposite branches of one transaction. */
function canBothRun(a: Path, b: Path): boolean {
  return !a.some(({ txn, branch }, depth) => b[depth]?.txn === txn && b[depth].branch !== branch);
}

/** Whether two operations are in different nested transactions, neither of which holds the other. */
function areNestedApart(a: Path, b: Path): boolean {
  return a.some(({ txn }, depth) => depth < b.length && b[depth]!.txn !== txn);
}

/** Whether one run could put a key twice, or put and delete it. Deletions may overlap. */
function writesKeyTwice({ puts, deletes }: Writes): boolean {
  // Branches nest, so if any two puts of a key can both run, two successive ones can.
  const lastPaths = new Map<string, Path>();
  for (const { key, path } of puts) {
    const last = lastPaths.get(key);
    if (last !== undefined && canBothRun(last, path)) return true;
    lastPaths.set(key, path);
  }

  // etcd lets a nested transaction delete what an earlier one beside it has put.
  return deletes.some(({ key, end, path, putsBefore }) =>
    puts.some((put, index) =>
      isInRange(put.key, key, end) && canBothRun(put.path, path) &&
      !(index < putsBefore && areNestedApart(put.path, path))
    )
  );
}
