/** Sends typed requests, and divides keys and spans among the regions that hold them now. */
import { backoffMs } from "../../_internal/backoff.ts";
import { sleep } from "../../_internal/time.ts";
import { decode, encode } from "./_codec.ts";
import { holds, isEmpty } from "./_keys.ts";
import type { Command } from "./_requests.ts";
import type {
  RegionReadOptions,
  Regions,
  RegionWriteOptions,
  Route,
  Span,
} from "./store/contract.ts";
import { ShardedError, type ShardedErrorCode } from "./store/sharded_error.ts";

export const IDEMPOTENT: RegionWriteOptions = { idempotent: true };

export function hasCode(error: unknown, code: ShardedErrorCode): error is ShardedError {
  return error instanceof ShardedError && error.code === code;
}

export async function read<Request, Response>(
  regions: Regions,
  route: Route,
  { id, request, response }: Command<Request, Response>,
  value: Request,
  options?: RegionReadOptions,
): Promise<{ response: Response; index: number }> {
  const result = await regions.read(route, encode(id, request, value), options);
  return { response: decode(id, response, result.response), index: result.index };
}

export async function write<Request, Response>(
  regions: Regions,
  route: Route,
  { id, request, response }: Command<Request, Response>,
  value: Request,
  options: RegionWriteOptions,
): Promise<Response> {
  return decode(id, response, await regions.write(route, encode(id, request, value), options));
}

/** Waits before another attempt; `attempt` counts from 0. */
export async function pause(
  regions: Regions,
  attempt: number,
  signal?: AbortSignal,
): Promise<void> {
  const delayMs = backoffMs(attempt, { baseMs: 2, maxMs: 200, random: () => regions.random() });
  await sleep(delayMs, { clock: regions.clock, signal });
  signal?.throwIfAborted();
}

/** Like `Promise.all()`, but leaves nothing running when it rejects. */
export async function all<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  if (promises.length === 1) return [await promises[0]!];
  return (await Promise.allSettled(promises)).map((result) => {
    if (result.status === "rejected") throw result.reason;
    return result.value;
  });
}

/** Calls `run` for each region's share of the items, all at once, and again where regions have changed. */
export async function byRegion<Item extends { readonly key: Uint8Array }>(
  regions: Regions,
  items: readonly Item[],
  run: (route: Route, share: Item[]) => Promise<void>,
  attempt = 0,
): Promise<void> {
  const shares = new Map<string, [Route, Item[]]>();
  let last: [Route, Item[]] | undefined;
  for (const item of items) {
    if (last === undefined || !holds(last[0], item.key)) {
      const route = await regions.locate(item.key);
      const name = `${route.id}.${route.version}`;
      shares.set(name, last = shares.get(name) ?? [route, []]);
    }
    last[1].push(item);
  }
  await all([...shares.values()].map(async ([route, share]) => {
    try {
      await run(route, share);
    } catch (error) {
      await afterStaleRoute(regions, error, attempt);
      await byRegion(regions, share, run, attempt + 1);
    }
  }));
}

const STALE_ROUTE_ATTEMPTS = 100;

/** Returns when it is time to locate the keys again. Throws any other error. */
export async function afterStaleRoute(
  regions: Regions,
  error: unknown,
  attempt: number,
): Promise<void> {
  if (!hasCode(error, "stale_route")) throw error;
  if (attempt >= STALE_ROUTE_ATTEMPTS) {
    throw new ShardedError("unavailable", "Cannot find the region of a key", { cause: error });
  }
  if (attempt > 0) await pause(regions, attempt);
}

/** Sends a command that answers for each of its keys, and returns the answers in their order. */
export async function forEachKey<Item extends { readonly key: Uint8Array }, Answer>(
  regions: Regions,
  items: readonly Item[],
  send: (route: Route, share: Item[]) => Promise<readonly Answer[]>,
): Promise<Answer[]> {
  const answers = new Map<Item, Answer>();
  await byRegion(regions, items, async (route, share) => {
    // A response that would be large covers only the first keys.
    while (share.length > 0) {
      const some = await send(route, share);
      some.forEach((answer, index) => answers.set(share[index]!, answer));
      share = share.slice(some.length);
    }
  });
  return items.map((item) => answers.get(item)!);
}

/** Reads the first page of a span. `rest` is what is left of the span after it. */
export async function firstPage<Page extends { readonly resume: Uint8Array | undefined }>(
  regions: Regions,
  span: Span,
  reverse: boolean,
  send: (route: Route) => Promise<Page>,
): Promise<{ page: Page; rest: Span | undefined }> {
  for (let attempt = 0;; attempt++) {
    try {
      const route = await (reverse ? regions.locateBefore(span.end) : regions.locate(span.start));
      const page = await send(route);
      const bound = page.resume ?? (reverse ? route.start : route.end);
      const rest = reverse ? { start: span.start, end: bound } : { start: bound, end: span.end };
      return { page, rest: bound.length === 0 || isEmpty(rest) ? undefined : rest };
    } catch (error) {
      await afterStaleRoute(regions, error, attempt);
    }
  }
}
