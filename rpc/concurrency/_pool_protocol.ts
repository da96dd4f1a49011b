/** The messages between a pool and its workers. A worker has one call at a time. */
import type { MessagePort, Transferable } from "node:worker_threads";
import type { Parcel } from "../../_internal/parcel.ts";
import type { ErrorData } from "../internal.ts";

export const CALL = 0, CANCEL = 1, READY = 2, RESULT = 3, FAILURE = 4;

/** The `workerData` of a pool's thread. */
export interface Link {
  readonly port: MessagePort;
  /** The number of calls that were posted, on which a worker that has just answered sleeps. */
  readonly calls: Int32Array;
  /** The pool's option `workerData`. */
  readonly data?: unknown;
}

export type ToWorker = [typeof CALL, method: string, args: Parcel<unknown[]>] | [
  typeof CANCEL,
  callNumber: number,
];
export type FromWorker = [typeof READY] | [typeof RESULT, Parcel<unknown>] | [
  typeof FAILURE,
  ErrorData,
  { stack?: string },
];

/** The buffers that `transfer()` has attached to values. */
export const transfers: WeakMap<object, Transferable[]> = new WeakMap();

export function takeTransfers(values: readonly unknown[]): Transferable[] | undefined {
  let all: Transferable[] | undefined;
  for (const value of values) {
    const own = transfers.get(value as object);
    if (own === undefined) continue;
    transfers.delete(value as object);
    all = [...new Set([...all ?? [], ...own])];
  }
  return all;
}
