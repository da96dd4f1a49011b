/** Typed facade of `@std/data-structures/deque` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/data_structures/deque.js";

type Predicate<T> = (value: T, index: number) => boolean;
type Source<T> = ArrayLike<T> | Iterable<T>;

export interface ReadonlyDeque<T> extends Iterable<T> {
  readonly length: number;
  readonly [Symbol.toStringTag]: "Deque";
  peekBack(): T | undefined;
  peekFront(): T | undefined;
  at(index: number): T | undefined;
  includes(value: T): boolean;
  find(predicate: Predicate<T>): T | undefined;
  findIndex(predicate: Predicate<T>): number;
  isEmpty(): boolean;
  toArray(): T[];
  reversed(): IterableIterator<T>;
  [Symbol.iterator](): IterableIterator<T>;
}
export interface Deque<T> extends ReadonlyDeque<T> {
  pushBack(value: T, ...rest: T[]): number;
  pushFront(value: T, ...rest: T[]): number;
  popBack(): T | undefined;
  popFront(): T | undefined;
  removeAt(index: number): T | undefined;
  removeFirst(predicate: Predicate<T>): T | undefined;
  retain(predicate: Predicate<T>): void;
  clear(): void;
}

export const Deque: {
  new <T>(source?: Iterable<T>): Deque<T>;
  from<T>(source: Source<T>): Deque<T>;
  from<T, U>(
    source: Source<T>,
    options: { map: (value: T, index: number) => U; thisArg?: unknown },
  ): Deque<U>;
} = npm.Deque;
