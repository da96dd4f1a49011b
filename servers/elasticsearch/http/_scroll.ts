/**
 * Searches of a fixed view. Every shard keeps a snapshot. The id of a point in time lists them, and
 * that of a scroll names the server that keeps its cursor, so any server can continue either.
 */
import { Buffer } from "node:buffer";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { type Context, type Endpoint, Reply } from "./_call.ts";
import { shardCounts } from "./_cluster.ts";
import { illegal, invalidRequest } from "./_failure.ts";
import type { Target } from "./_names.ts";
import { type Json, readAll, type Reader } from "./_reader.ts";
import { ResponseBody } from "./_response_body.ts";
import { type Found, render, search, type SearchOptions, type Shard, shardsOf } from "./_search.ts";
import { SearchPlan } from "./_search_plan.ts";

interface Cursor {
  body: Json;
  shards: Shard[];
  total: Found["total"];
  options: SearchOptions & { keepAliveMs: number };
}

/** The time for which a long job keeps its snapshots between two pages. */
const JOB_KEEP_ALIVE_MS = 300_000;
/** The length of the documents in a page of a job, beyond which it takes no more. */
const JOB_PAGE_LENGTH = 4 * 2 ** 20;

/** Releases snapshots, and returns how many were still kept. A missing server lets its own expire. */
async function release(shards: Shard[], { cluster }: Context): Promise<number> {
  const counts = await Promise.all(
    shards.map(({ node, view }) => cluster.call(node, "release", { ids: [view!] }).catch(() => 0)),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

/** The ids end in `kind`, by which all scrolls can be cleared at once. */
async function openViews(targets: Target[], keepAliveMs: number, context: Context, kind: string) {
  const shards = shardsOf(targets, context).map((shard) => ({
    ...shard,
    view: `${crypto.randomUUID()}-${kind}`,
    ...kind !== "pit" && { aliases: Object.keys(context.catalog.info(shard.index).aliases) },
  }));
  const opened = await Promise.allSettled(
    shards.map(({ node, index, view: id }) =>
      context.cluster.call(node, "keep", { id, index, keepAliveMs })
    ),
  );
  const failed = opened.find((result) => result.status === "rejected");
  if (!failed) return shards;
  await release(shards, context);
  throw failed.reason;
}

function afterOf({ hits }: Found, plan: SearchPlan): SearchOptions["after"] {
  const last = hits.at(-1);
  if (!last) return undefined;
  const values = plan.hits.sort.length > 0 ? last.hit.cursor.slice(0, -1) : [last.hit.score];
  return [...values, last.tiebreak];
}

/** Pages through all hits of a search, one shard after the other. */
export async function* scan(
  body: Json,
  targets: Target[],
  context: Context,
): AsyncGenerator<Found> {
  const plan = new SearchPlan({ ...body, sort: "_doc", track_total_hits: false });
  const keepAliveMs = Math.min(JOB_KEEP_ALIVE_MS, context.limits.maxKeepAliveMs);
  const shards = await openViews(targets, keepAliveMs, context, "job");
  const { clock, cluster } = context;
  const shared = {
    nowMs: clock.now(),
    keepAliveMs,
    allowsPartial: false,
    maxLength: JOB_PAGE_LENGTH,
  };
  let keptAtMs = clock.monotonic();
  try {
    for (const [at, shard] of shards.entries()) {
      const options: SearchOptions = { ...shared };
      do {
        if (clock.monotonic() - keptAtMs > keepAliveMs / 4) {
          keptAtMs = clock.monotonic();
          for (const { node, index, view } of shards.slice(at + 1)) {
            await cluster.call(node, "keep", { id: view!, index, keepAliveMs });
          }
        }
        const found = await search(plan, [shard], options, context);
        options.after = afterOf(found, plan);
        if (options.after) yield found;
        // The page stays reachable while the next is read, but its documents need not.
        for (const { hit } of found.hits) delete hit.text;
      } while (options.after);
    }
  } finally {
    await release(shards, context);
  }
}

/** Runs the first search of a scroll, and returns its id. */
export async function startScroll(
  plan: SearchPlan,
  targets: Target[],
  { signal, ...options }: Cursor["options"],
  context: Context,
): Promise<[Found, string]> {
  const { from, size, after, pit, rescore, collapse } = plan, { cluster } = context;
  if (from > 0 || size === 0 || after || pit || rescore || collapse) {
    const names = "[from], a [size] of 0, [search_after], [pit], [rescore] and [collapse]";
    throw invalidRequest(`${names} are not allowed in a scroll context`);
  }
  const shards = await openViews(targets, options.keepAliveMs, context, "scroll");
  try {
    const found = await search(plan, shards, { ...options, signal }, context);
    const { aggs: _, aggregations: __, suggest: ___, ...body } = plan.toJSON();
    const value: Cursor = {
      body: { ...body, track_total_hits: false },
      shards,
      total: found.total,
      options: { ...options, after: afterOf(found, plan) },
    };
    const id = `${cluster.place}-${crypto.randomUUID()}-scroll`;
    await cluster.call(cluster.place, "keep", { id, value, keepAliveMs: options.keepAliveMs });
    return [found, id];
  } catch (error) {
    await release(shards, context);
    throw error;
  }
}

function keeperOf(id: string, { cluster }: Context): number {
  const node = Number(/^(\d+)-[-\da-f]{36}-scroll$/.exec(id)?.[1]);
  if (cluster.nodes.includes(node)) return node;
  throw illegal("Cannot parse scroll id");
}

export const continueScroll: Endpoint = async (call, context) => {
  const read = (reader: Reader) => [reader.string("scroll_id"), reader.duration("scroll")] as const;
  const [inBody, inUrl] = [readAll("scroll", await call.json(), read), read(call.parameters)];
  const id = inBody[0] ?? inUrl[0] ?? call.path.id, { cluster } = context;
  if (id === undefined) throw invalidRequest("scrollId is missing");
  const node = keeperOf(id, context), cursor = await cluster.call(node, "recall", { id }) as Cursor;
  const keepAliveMs = inBody[1] ?? inUrl[1] ?? cursor.options.keepAliveMs;
  // A page without one shard's hits would lose them for good.
  const options = { ...cursor.options, keepAliveMs, allowsPartial: false };
  const plan = new SearchPlan(cursor.body),
    found = await search(plan, cursor.shards, options, context);
  const head = { _scroll_id: id, took: call.tookMs };
  const totalAsNumber = call.parameters.boolean("rest_total_hits_as_int");
  const counted = new SearchPlan({ ...cursor.body, track_total_hits: true });
  const pieces = render(
    counted,
    { ...found, total: cursor.total },
    { head, totalAsNumber },
    context,
  );
  // The cursor moves only once the page is sure to fit, so that a refused one can be asked for again.
  const reply = new ResponseBody(call).add(pieces).reply();
  options.after = afterOf(found, plan) ?? options.after;
  await cluster.call(node, "keep", { id, value: { ...cursor, options }, keepAliveMs });
  call.hasTakenEffect = true;
  return reply;
};

function freed(count: number, isFound = count > 0): Reply {
  return Reply.of({ succeeded: true, num_freed: count }, isFound ? 200 : 404);
}

export const clearScroll: Endpoint = async (call, context) => {
  const { cluster } = context;
  const ids = readAll("scroll", await call.json(), (body) => body.commas("scroll_id")) ??
    call.path.id?.split(",") ?? call.parameters.commas("scroll_id");
  if (!ids?.length) throw invalidRequest("no scroll ids specified");
  let count = 0;
  if (ids.includes("_all")) {
    for (const node of cluster.nodes) {
      count += await cluster.call(node, "release", { kind: "scroll" });
    }
    return freed(count, true);
  }
  for (const id of ids) {
    const node = keeperOf(id, context);
    const cursor = await cluster.call(node, "recall", { id }).catch(() => {}) as Cursor | undefined;
    if (cursor) count += await release([...cursor.shards, { index: "", node, view: id }], context);
  }
  return freed(count);
};

export function shardsOfPit(id: string, { cluster }: Context): Shard[] {
  try {
    const shards: Shard[] = parseExact(Buffer.from(id, "base64url").toString());
    const isShard = ({ index, node, view }: Shard) =>
      typeof index === "string" && typeof view === "string" && cluster.nodes.includes(node);
    if (shards.every(isShard)) return shards.map(({ aliases: _, ...shard }) => shard);
  } catch {
    // The error below says what is wrong.
  }
  throw illegal("Cannot parse the id of the point in time");
}

/** OpenSearch has other paths and names for the same thing. */
const isOpenSearch = (url: URL) => url.pathname.includes("point_in_time");

export const openPit: Endpoint = async (call, context) => {
  readAll("pit", await call.json(), () => {});
  const keepAliveMs = call.parameters.duration("keep_alive");
  if (keepAliveMs === undefined) throw invalidRequest("[keep_alive] is not specified");
  const shards = await openViews(call.targets(), keepAliveMs, context, "pit");
  const id = Buffer.from(stringifyExact(shards)).toString("base64url");
  const _shards = { ...shardCounts(shards.length, []), skipped: 0 };
  if (!isOpenSearch(call.url)) return { id, _shards };
  return { pit_id: id, _shards, creation_time: context.clock.now() };
};

export const closeAllPits: Endpoint = async (_, { cluster }) => {
  for (const node of cluster.nodes) await cluster.call(node, "release", { kind: "pit" });
  return { pits: [] };
};

export const closePit: Endpoint = async (call, context) => {
  const name = isOpenSearch(call.url) ? "pit_id" : "id";
  const ids = readAll("pit", await call.json(), (body) => body.strings(name) ?? body.missing(name));
  const count = await release(ids.flatMap((id) => shardsOfPit(id, context)), context);
  if (!isOpenSearch(call.url)) return freed(count);
  return { pits: ids.map((id) => ({ successful: true, pit_id: id })) };
};
