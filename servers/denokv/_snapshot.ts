import { isEmpty, successor } from "./_keys.ts";
import type { LockResolver } from "./_lock_resolver.ts";
import { firstPage, forEachKey, read } from "./_region_calls.ts";
import { type Entry, type Found, GET, SCAN } from "./_requests.ts";
import { LATEST } from "./_rows.ts";
import type { Regions, Span, Timestamp } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** Some entries of a span, and what is left of it. Only the last page has no `rest`. */
export interface Page {
  readonly entries: readonly Entry[];
  readonly rest: Span | undefined;
}

export function tooOld(): never {
  throw new ShardedError(
    "too_old",
    "Cannot use a snapshot that is older than the history that the cluster keeps",
  );
}

/** Reads keys as of one timestamp, and waits for the transactions that may commit before it. */
export class Snapshot {
  readonly readTs: Timestamp;
  readonly #regions: Regions;
  readonly #locks: LockResolver;
  readonly #signal: AbortSignal | undefined;
  /** A replica may be slow to learn that a lock has ended, so the first lock sends reads to leaders. */
  #asOf: Timestamp | undefined;

  constructor(
    regions: Regions,
    locks: LockResolver,
    readTs: Timestamp,
    options: { fromAnyReplica?: boolean; signal?: AbortSignal | undefined } = {},
  ) {
    this.#regions = regions;
    this.#locks = locks;
    this.readTs = readTs;
    this.#signal = options.signal;
    this.#asOf = options.fromAnyReplica ? readTs : undefined;
  }

  /** Returns the keys' entries or locks. As of `LATEST`, nothing has expired. */
  peek(keys: readonly Uint8Array[]): Promise<Found[]> {
    const { readTs } = this;
    const options = { asOf: this.#asOf, signal: this.#signal };
    return forEachKey(this.#regions, keys.map((key) => ({ key })), async (route, share) => {
      const nowTs = readTs === LATEST ? 0 : readTs;
      const request = { keys: share.map(({ key }) => key), readTs, nowTs };
      return (await read(this.#regions, route, GET, request, options)).response ?? tooOld();
    });
  }

  /** Returns the first entries and locks of a span that is not empty. */
  async peekPage(
    span: Span,
    reverse: boolean,
    limit: number,
  ): Promise<{ found: readonly Found[]; rest: Span | undefined }> {
    const request = { span, reverse, limit, readTs: this.readTs };
    const options = { asOf: this.#asOf, signal: this.#signal };
    const { page, rest } = await firstPage(
      this.#regions,
      span,
      reverse,
      async (route) =>
        (await read(this.#regions, route, SCAN, request, options)).response ?? tooOld(),
    );
    return { found: page.found, rest };
  }

  async #yieldTo(found: readonly Found[], attempt: number): Promise<void> {
    this.#asOf = undefined;
    await this.#locks.yieldTo(found.flatMap(({ locked }) => locked ?? []), attempt, this.#signal);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Entry | undefined)[]> {
    let found = await this.peek(keys);
    for (let attempt = 0; found.some(({ locked }) => locked); attempt++) {
      await this.#yieldTo(found, attempt);
      const again = (await this.peek(found.flatMap(({ locked }) => locked?.key ?? []))).values();
      found = found.map((one) => one.locked ? again.next().value! : one);
    }
    return found.map(({ entry }) => entry);
  }

  /** Returns at most `limit` entries; there may be none although some are left. */
  async page(span: Span, reverse: boolean, limit: number): Promise<Page> {
    if (isEmpty(span)) return { entries: [], rest: undefined };
    for (let attempt = 0;; attempt++) {
      const { found, rest } = await this.peekPage(span, reverse, limit);
      const count = found.findIndex(({ locked }) => locked);
      if (count === -1) return { entries: found.map(({ entry }) => entry!), rest };
      if (count > 0) {
        const { key } = found[count]!.locked!;
        return {
          entries: found.slice(0, count).map(({ entry }) => entry!),
          rest: reverse
            ? { start: span.start, end: successor(key) }
            : { start: key, end: span.end },
        };
      }
      await this.#yieldTo(found, attempt);
    }
  }

  /** Yields the entries of a span, page by page. */
  async *pages(span: Span, reverse = false, limit = LATEST): AsyncGenerator<readonly Entry[]> {
    for (let rest: Span | undefined = span; rest !== undefined && limit > 0;) {
      const page: Page = await this.page(rest, reverse, limit);
      [rest, limit] = [page.rest, limit - page.entries.length];
      if (page.entries.length > 0) yield page.entries;
    }
  }
}
