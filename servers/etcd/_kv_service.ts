import type { Backend, ServiceMethods } from "./_backend.ts";
import { etcdError } from "./_errors.ts";
import type { AnyMessage, RequestOp, TxnRequest } from "./_messages.ts";
import { valueBytesOf } from "./_mvcc_store.ts";
import { checkPut, checkTxn, runTxn, someStep } from "./_txn.ts";

/** Whether all that a transaction reads may be old. */
function isSerializable({ success, failure }: TxnRequest): boolean {
  const steps: RequestOp[] = [...success, ...failure];
  return steps.length > 0 && steps.every(({ requestRange }) => requestRange?.serializable ?? false);
}

/** The bytes of keys and values in the response to a range or a transaction. */
function resultBytes({ kvs, responses }: AnyMessage): number {
  let bytes = 0;
  if (kvs !== undefined) { for (const { key, value } of kvs) bytes += key.length + value.length; }
  else for (const one of responses) bytes += resultBytes(one.responseRange ?? one.responseTxn);
  return bytes;
}

export function kvService(backend: Backend): ServiceMethods {
  const { state, limits, reads } = backend;
  /**
   * Checks the keys that the steps would return, on either branch. Those of a write must be checked before it is in
   * the log, since every member then builds its response, and again after each restart.
   */
  const admit = (request: Pick<TxnRequest, "success" | "failure">): void => {
    let [keys, sizeBytes] = [0, 0];
    someStep(request as TxnRequest, ({ requestRange: range, requestDeleteRange: deletion }) => {
      const wanted = range?.countOnly ? undefined : range ?? (deletion?.prevKv && deletion);
      if (!wanted || wanted.rangeEnd.length === 0) return false;
      const found = state.store.findAll(wanted, Number(range?.revision ?? 0));
      if (range && range.limit > 0n && range.sortTarget === 0) found.splice(Number(range.limit));
      keys += found.length;
      sizeBytes += range?.keysOnly ? 0 : valueBytesOf(found);
      return false;
    });
    reads.check(keys, sizeBytes);
  };
  return {
    unary: {
      async range(request, context) {
        if (request.key.length === 0) throw etcdError("key is not provided");
        await backend.prepareRead(request.serializable, context);
        const { outlet } = context;
        while (outlet?.backlog.drained) await outlet.backlog.drained;
        state.auth.checkRead(context.user, request.key, request.rangeEnd);
        const response = { ...state.store.range(request, reads.check), header: backend.header() };
        outlet?.backlog.add(outlet.stream, resultBytes(response));
        return response;
      },
      put(request, context) {
        checkPut(request);
        return backend.propose("put", request, context);
      },
      async deleteRange(request, context) {
        if (request.key.length === 0) throw etcdError("key is not provided");
        admit({ success: [{ requestDeleteRange: request }], failure: [] });
        return await backend.propose("deleteRange", request, context);
      },
      async txn(request, context) {
        checkTxn(request, limits.maxTxnOperations);
        if (someStep(request, (step) => !step.requestRange)) {
          admit(request);
          return await backend.propose("txn", request, context);
        }
        await backend.prepareRead(isSerializable(request), context);
        const { outlet } = context;
        while (outlet?.backlog.drained) await outlet.backlog.drained;
        state.auth.checkTxn(context.user, request);
        admit(request);
        const header = backend.header();
        const response = runTxn(state.store, request, header, () => {});
        outlet?.backlog.add(outlet.stream, resultBytes(response));
        return response;
      },
      compact: (request, context) => backend.propose("compaction", request, context),
    },
  };
}
