/**
 * Removes the versions that no read after the safe point can see. A round first resolves every lock
 * from before the safe point, in all regions, since it is about to remove the records that decide them.
 */
import { type Log, logEntry } from "../../_internal/log.ts";
import { sleep } from "../../_internal/time.ts";
import { ALL_KEYS, compare, successor } from "./_keys.ts";
import { LockResolver } from "./_lock_resolver.ts";
import { byRegion, firstPage, IDEMPOTENT, read, write } from "./_region_calls.ts";
import { COLLECT, type LockedKey, SURVEY } from "./_requests.ts";
import type { Regions, Route, Span, Timestamp } from "./store/contract.ts";

interface Survey {
  readonly locks: readonly LockedKey[];
  readonly garbage: readonly Uint8Array[];
  readonly dueTs: Timestamp;
  readonly resume: Uint8Array | undefined;
  readonly route: Route;
  readonly index: number;
}

/** Reads the first page of a span for its locks and garbage. */
export function survey(
  regions: Regions,
  span: Span,
  untilTs: Timestamp,
  signal?: AbortSignal,
): Promise<{ page: Survey; rest: Span | undefined }> {
  return firstPage(regions, span, false, async (route) => {
    signal?.throwIfAborted();
    const { response, index } = await read(regions, route, SURVEY, { span, untilTs }, { signal });
    return { ...response, route, index };
  });
}

export class Collector {
  readonly #regions: Regions;
  readonly #locks: LockResolver;
  readonly #signal: AbortSignal;
  /** For each region as it was at an index, the safe point from which it needs work. */
  #dueTs = new Map<string, Timestamp>();

  constructor(regions: Regions, signal: AbortSignal) {
    this.#regions = regions;
    this.#locks = new LockResolver(regions);
    this.#signal = signal;
  }

  /** Leaves the stores at least half of their time. */
  async #survey(
    span: Span,
    safePoint: Timestamp,
  ): Promise<{ page: Survey; rest: Span | undefined }> {
    const { clock } = this.#regions;
    const startMs = clock.monotonic();
    const result = await survey(this.#regions, span, safePoint, this.#signal);
    if (result.page.resume) {
      await sleep(clock.monotonic() - startMs, { clock, signal: this.#signal });
    }
    return result;
  }

  /** Resolves the old locks, and returns the spans that hold garbage. */
  async #resolveLocks(safePoint: Timestamp): Promise<Span[]> {
    const spans: Span[] = [];
    const dueTs = new Map<string, Timestamp>();
    let current: { route: string; name: string } | undefined;
    for (let span: Span | undefined = ALL_KEYS; span !== undefined;) {
      const { page, rest } = await this.#survey(span, safePoint);
      const { locks, garbage, route: { id, version, end } } = page;
      const route = `${id}.${version}`;
      if (current?.route !== route) current = { route, name: `${route}.${page.index}` };
      const known = this.#dueTs.get(current.name) ?? 0;
      if (known > safePoint) {
        dueTs.set(current.name, known);
        span = end.length === 0 ? undefined : { ...ALL_KEYS, start: end };
        continue;
      }
      // After a split or merge on the way, only a part of the region has been seen.
      const isWhole = dueTs.has(current.name) || compare(span.start, page.route.start) === 0;
      dueTs.set(
        current.name,
        Math.min(dueTs.get(current.name) ?? Infinity, isWhole ? page.dueTs : 0),
      );
      await this.#locks.resolve(locks, true);
      if (garbage.length > 0) {
        spans.push({ start: garbage[0]!.slice(), end: successor(garbage.at(-1)!) });
      }
      span = rest;
    }
    this.#dueTs = dueTs;
    return spans;
  }

  /** Collects what is older than `untilTs`, as far as backups allow. */
  async round(untilTs: Timestamp): Promise<void> {
    const regions = this.#regions;
    const safePoint = await regions.advanceSafePoint(untilTs);
    for (const whole of await this.#resolveLocks(safePoint)) {
      for (let span: Span | undefined = whole; span !== undefined;) {
        const { page, rest } = await this.#survey(span, safePoint);
        await byRegion(regions, page.garbage.map((key) => ({ key })), async (route, share) => {
          for (let keys = share.map(({ key }) => key); keys.length > 0;) {
            this.#signal.throwIfAborted();
            keys = keys.slice(
              await write(regions, route, COLLECT, { keys, safePoint }, IDEMPOTENT),
            );
          }
        });
        span = rest;
      }
    }
  }
}

/** Returns the duty of keeping `historyMs` of old versions. Garbage goes within about twice that time. */
export function collectGarbage(
  historyMs: number,
  log?: Log,
): (regions: Regions, signal: AbortSignal) => Promise<void> {
  return async (regions, signal) => {
    const { clock } = regions;
    const collector = new Collector(regions, signal);
    // The first wait is short, so that frequent changes of leader do not put every round off.
    await sleep(historyMs / 10, { clock, signal });
    while (!signal.aborted) {
      try {
        const nowTs = await regions.timestamp({ signal });
        await collector.round(Math.max(0, Math.floor(nowTs - historyMs * 1_000)));
      } catch (error) {
        if (!signal.aborted) {
          log?.(logEntry("warn", "old versions were not collected", { error }, clock));
        }
      }
      await sleep(historyMs, { clock, signal });
    }
  };
}
