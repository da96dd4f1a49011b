import { DatabaseClosedError } from "../../kv/mod.ts";
import type { PageSource } from "./_access.ts";
import { isRecordKey } from "./_encodings.ts";
import { compare, successor } from "./_keys.ts";
import type { Entry } from "./_requests.ts";
import type { Span } from "./store/contract.ts";

/** @internal */
export interface IteratorPlan<T, K> {
  readonly source: Promise<PageSource>;
  readonly span: Span;
  readonly reverse: boolean;
  readonly limit: number;
  readonly signal: AbortSignal | undefined;
  decode(entry: Entry): T;
  encodeKey(key: K): Uint8Array;
}

/** Pages grow from this size, since many loops stop early. */
const FIRST_PAGE_ENTRIES = 32;
const MAX_PAGE_ENTRIES = 2_048;

/** The entries of a range as of one moment, for `for await`. It fetches them page by page. */
export class ShardedIterator<T, K = Uint8Array> implements Disposable {
  readonly #plan: IteratorPlan<T, K>;
  #rest: Span | undefined;
  #entries: readonly Entry[] = [];
  #at = 0;
  #left: number;
  #pageEntries = FIRST_PAGE_ENTRIES;
  #fetching: Promise<void> | undefined;
  #isClosed = false;

  /** @internal */
  constructor(plan: IteratorPlan<T, K>) {
    this.#plan = plan;
    this.#rest = plan.span;
    this.#left = plan.limit < 0 ? Infinity : plan.limit;
    // `next()` reports it.
    plan.source.catch(() => {});
  }

  async #fetch(span: Span): Promise<void> {
    const limit = Math.min(this.#left, this.#pageEntries);
    this.#pageEntries = Math.min(4 * this.#pageEntries, MAX_PAGE_ENTRIES);
    const { entries, rest } = await (await this.#plan.source).page(span, this.#plan.reverse, limit);
    const shown = entries.filter(({ key }) => !isRecordKey(key));
    if (this.#rest === span) [this.#entries, this.#at, this.#rest] = [shown, 0, rest];
  }

  /** Returns the next entry. */
  async next(): Promise<IteratorResult<T, undefined>> {
    if (this.#isClosed) throw new DatabaseClosedError("iterator");
    this.#plan.signal?.throwIfAborted();
    while (this.#left > 0 && this.#at === this.#entries.length && this.#rest !== undefined) {
      await (this.#fetching ??= this.#fetch(this.#rest).finally(() => this.#fetching = undefined));
    }
    const entry = this.#left > 0 ? this.#entries[this.#at] : undefined;
    if (entry === undefined) return { done: true, value: undefined };
    this.#at++;
    this.#left--;
    return { done: false, value: this.#plan.decode(entry) };
  }

  /** Moves to the first key at or after `key`; in reverse, at or before it. */
  seek(key: K): void {
    if (this.#isClosed) throw new DatabaseClosedError("iterator");
    const { span: { start, end }, reverse } = this.#plan;
    const bound = reverse ? successor(this.#plan.encodeKey(key)) : this.#plan.encodeKey(key);
    this.#rest = reverse
      ? { start, end: end.length > 0 && compare(end, bound) < 0 ? end : bound }
      : { start: compare(start, bound) > 0 ? start : bound, end };
    [this.#entries, this.#at] = [[], 0];
  }

  /** Ends the iteration. The cluster holds nothing for an iterator, so this is optional. */
  close(): void {
    this.#isClosed = true;
  }

  /** Calls {@linkcode ShardedIterator.close}. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** Yields the entries that are left. */
  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    const iterator: AsyncIterableIterator<T> = {
      next: () => this.#isClosed ? Promise.resolve({ done: true, value: undefined }) : this.next(),
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }
}
