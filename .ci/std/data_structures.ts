/** Typed facade of `@std/data-structures` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/data_structures/mod.js";

type Compare<T> = (a: T, b: T) => number;
type Source<T> = ArrayLike<T> | Iterable<T>;
interface MapOptions<T, U> {
  compare?: Compare<U>;
  map: (value: T, index: number) => U;
  thisArg?: unknown;
}

export interface BinaryHeap<T> extends Iterable<T> {
  readonly length: number;
  peek(): T | undefined;
  pop(): T | undefined;
  push(...values: T[]): number;
  clear(): void;
  isEmpty(): boolean;
  toArray(): T[];
  drain(): IterableIterator<T>;
  [Symbol.iterator](): IterableIterator<T>;
}
export interface BinarySearchTree<T> extends Iterable<T> {
  readonly size: number;
  insert(value: T): boolean;
  remove(value: T): boolean;
  find(value: T): T | null;
  min(): T | null;
  max(): T | null;
  clear(): void;
  isEmpty(): boolean;
  lnrValues(): IterableIterator<T>;
  rnlValues(): IterableIterator<T>;
  nlrValues(): IterableIterator<T>;
  lrnValues(): IterableIterator<T>;
  lvlValues(): IterableIterator<T>;
  [Symbol.iterator](): IterableIterator<T>;
}
export type RedBlackTree<T> = BinarySearchTree<T>;

interface TreeClass {
  new <T>(compare?: Compare<T>): BinarySearchTree<T>;
  from<T, U>(source: Source<T>, options: MapOptions<T, U>): BinarySearchTree<U>;
  from<T>(source: Source<T>, options?: { compare?: Compare<T> }): BinarySearchTree<T>;
}

export const BinaryHeap: {
  new <T>(compare?: Compare<T>): BinaryHeap<T>;
  from<T, U>(source: Source<T>, options: MapOptions<T, U>): BinaryHeap<U>;
  from<T>(source: Source<T>, options?: { compare?: Compare<T> }): BinaryHeap<T>;
} = npm.BinaryHeap;
export const BinarySearchTree: TreeClass = npm.BinarySearchTree;
export const RedBlackTree: TreeClass = npm.RedBlackTree;
export { Deque, type ReadonlyDeque } from "./deque.ts";
export const ascend: <T>(a: T, b: T) => -1 | 0 | 1 = npm.ascend;
export const descend: <T>(a: T, b: T) => -1 | 0 | 1 = npm.descend;
