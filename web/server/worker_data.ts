let data: unknown;

export function setWorkerData(value: unknown): void {
  data = value;
}

/**
 * In a thread of `serve({ workers })`, returns its option `workerData`; elsewhere `undefined`.
 *
 * @see {@linkcode HttpWorkers} for an example.
 *
 * @category Server
 */
export function workerData<Data = unknown>(): Data {
  return data as Data;
}
