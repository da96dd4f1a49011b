import { checkOptions } from "../options.ts";

/** Options of every operation that waits. */
export interface WaitOptions {
  /** Ends the wait, which then rejects with the signal's reason and has had no effect. */
  signal?: AbortSignal | undefined;
}

const RULES = { signal: "signal" } as const;

/** Checks the options of a wait. Calls without any skip the check. */
export function signalOf(owner: string, options: WaitOptions | undefined): AbortSignal | undefined {
  return options === undefined ? undefined : checkOptions(owner, options, RULES).signal;
}

/** A place in a {@linkcode WaitList}. */
export interface Waiter<Result, Data> {
  readonly data: Data;
  resolve(result: Result): void;
  reject(reason: unknown): void;
  previous: Waiter<Result, Data> | undefined;
  next: Waiter<Result, Data> | undefined;
}

/** The callbacks of each signal. It gets one listener, since adding one takes time in their number. */
const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

function notify(this: AbortSignal): void {
  for (const callback of callbacks.get(this) ?? []) callback();
}

/** Calls `callback` when the signal aborts, unless the returned function is called first. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  let all = callbacks.get(signal);
  if (all === undefined) callbacks.set(signal, all = new Set());
  if (all.size === 0) signal.addEventListener("abort", notify);
  all.add(callback);
  return () => {
    if (all.delete(callback) && all.size === 0) signal.removeEventListener("abort", notify);
  };
}

/** A first-in, first-out list of waiters, any of which can leave in constant time. */
export class WaitList<Result, Data = undefined> {
  first: Waiter<Result, Data> | undefined;
  #last: Waiter<Result, Data> | undefined;

  add(
    data: Data,
    resolve: (result: Result) => void,
    reject: (reason: unknown) => void,
  ): Waiter<Result, Data> {
    const waiter = { data, resolve, reject, previous: this.#last, next: undefined };
    if (this.#last === undefined) this.first = waiter;
    else this.#last.next = waiter;
    return this.#last = waiter;
  }

  /** Removes a waiter, if it is still in the list. */
  remove(waiter: Waiter<Result, Data>): void {
    const { previous, next } = waiter;
    if (previous === undefined && this.first !== waiter) return;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    waiter.previous = waiter.next = undefined;
  }

  shift(): Waiter<Result, Data> | undefined {
    const { first } = this;
    if (first !== undefined) this.remove(first);
    return first;
  }

  /** Waits in the list. An abort takes the waiter out at once, so nothing is handed to it later. */
  wait(data: Data, signal: AbortSignal | undefined, onLeft?: () => void): Promise<Result> {
    if (signal === undefined) {
      return new Promise((resolve, reject) => this.add(data, resolve, reject));
    }
    if (signal.aborted) return Promise.reject(signal.reason);
    return new Promise((resolve, reject) => {
      const waiter = this.add(
        data,
        (result) => {
          unlisten();
          resolve(result);
        },
        (reason) => {
          unlisten();
          reject(reason);
        },
      );
      const unlisten = onAbort(signal, () => {
        this.remove(waiter);
        waiter.reject(signal.reason);
        onLeft?.();
      });
    });
  }
}
