/** Messages for the ports of `node:worker_threads`. */
import { MessagePort } from "node:worker_threads";

/** A holder of one value. */
export type Parcel<T> = Iterable<T>;

/**
 * Wraps a value for `postMessage()`. Deno searches each message that arrives for ports, and visits every
 * element of a typed array, which takes 0.15 s a megabyte. It does not look into a set.
 */
export function parcel<T>(value: T, transfers?: readonly unknown[]): Parcel<T> {
  return transfers?.some((item) => item instanceof MessagePort) ? [value] : new Set([value]);
}

/** Returns the value in a parcel. */
export function unwrap<T>([value]: Parcel<T>): T {
  return value!;
}
