/** Typed facade of `@std/data-structures/deque` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/data_structures/deque.js";

export interface Deque<T> extends Iterable<T> {
  readonly length: number;
  pushBack(value: T, ...rest: T[]): number;
  pushFront(value: T, ...rest: T[]): number;
  popBack(): T | undefined;
  popFront(): T | undefined;
  peekBack(): T | undefined;
  peekFront(): T | undefined;
  at(index: number): T | undefined;
  removeFirst(predicate: (value: T, index: number) => boolean): T | undefined;
  isEmpty(): boolean;
  clear(): void;
}

export const Deque: { new <T>(source?: Iterable<T>): Deque<T> } = npm.Deque;
