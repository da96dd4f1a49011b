/** Typed facade of `@std/async` over the plain JavaScript build on npm. */
// Not the package's mod.js: its channel imports a module that the package lacks.
import * as abortable_ from "npm:deno-std@1.4.0/async/abortable.js";
import * as deadline_ from "npm:deno-std@1.4.0/async/deadline.js";
import * as debounce_ from "npm:deno-std@1.4.0/async/debounce.js";
import * as delay_ from "npm:deno-std@1.4.0/async/delay.js";
import * as pool_ from "npm:deno-std@1.4.0/async/pool.js";
import * as retry_ from "npm:deno-std@1.4.0/async/retry.js";

interface SignalOptions {
  signal?: AbortSignal;
}
interface RetryOptions {
  multiplier?: number;
  maxTimeout?: number;
  maxAttempts?: number;
  minTimeout?: number;
  jitter?: number;
}
interface DebouncedFunction<T extends unknown[]> {
  (...args: T): void;
  clear(): void;
  flush(): void;
  readonly pending: boolean;
}

export const delay: (
  ms: number,
  options?: SignalOptions & { persistent?: boolean },
) => Promise<void> = delay_.delay;
export const deadline: <T>(promise: Promise<T>, ms: number, options?: SignalOptions) => Promise<T> =
  deadline_.deadline;
export const abortable: <T>(promise: Promise<T>, signal: AbortSignal) => Promise<T> =
  abortable_.abortable;
export const debounce: <T extends unknown[]>(
  fn: (this: DebouncedFunction<T>, ...args: T) => void,
  wait: number,
) => DebouncedFunction<T> = debounce_.debounce;
export const pooledMap: <T, R>(
  limit: number,
  items: Iterable<T> | AsyncIterable<T>,
  map: (item: T) => Promise<R>,
) => AsyncIterableIterator<R> = pool_.pooledMap;
export const retry: <T>(fn: () => Promise<T> | T, options?: RetryOptions) => Promise<T> =
  retry_.retry;
