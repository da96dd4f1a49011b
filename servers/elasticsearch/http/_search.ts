/**
 * A search of several shards: their statistics are added up, and then their results merged.
 *
 * Scores are therefore those of a single index, except where a fuzzy or phrase-prefix query expands
 * to different terms on each shard.
 */
import { parseExact, requireRoomForJson, stringifyExact } from "../_exact_json.ts";
import { loadAnalysis } from "../analysis/analyzer.ts";
import type { ScoringStatistics } from "../request.ts";
import type { QueryValue } from "../schema.ts";
import { type RenderContext, renderLevel } from "./aggregations/aggregation.ts";
import { withTypedKeys } from "./aggregations/tree.ts";
import type { Context } from "./_call.ts";
import { type ShardCounts, shardCounts, type ShardFailure } from "./_cluster.ts";
import { Failure, toFailure } from "./_failure.ts";
import { compareHits, hitJson, type RankedHit, scoreJson, type ShardHit } from "./_hits.ts";
import type { Target } from "./_names.ts";
import { translateQuery } from "./_query_dsl.ts";
import { dictionary, type Json } from "./_reader.ts";
import { reachOf } from "./fields/routing.ts";
import { SearchPlan } from "./_search_plan.ts";
import type { ShardRequest, ShardResult } from "./_shard_search.ts";
import { mergeSuggestions } from "./_suggesters.ts";

export interface Shard extends Target {
  node: number;
  /** The id of a snapshot that its server keeps. */
  view?: string;
  /** The index's aliases when a scroll or a job began, so that all of its pages match alike. */
  aliases?: string[];
}

export interface SearchOptions {
  nowMs: number;
  /** Sort values and, behind them, a hit's `tiebreak`. Default: those of the plan. */
  after?: (QueryValue | null)[] | undefined;
  keepAliveMs?: number | undefined;
  /** Adds up the statistics of different indexes too. Those of one index's shards always are. */
  sharesStatistics?: boolean | undefined;
  /** False fails the search if any shard fails. */
  allowsPartial?: boolean | undefined;
  /** Ends a shard's hits once their documents have this many characters. It is for a single shard. */
  maxLength?: number | undefined;
  signal?: AbortSignal | undefined;
}

export interface Found {
  hits: RankedHit[];
  results: ShardResult[];
  counts: ShardCounts;
  total: { value: number; relation: "eq" | "gte" };
  isMerged: boolean;
  nowMs: number;
}

/** Errors in the request itself, which Elasticsearch finds before it asks any shard. */
const REQUEST_ERRORS = ["parsing_exception", "index_not_found_exception", "index_closed_exception"];

export function shardsOf(targets: Target[], { cluster }: Context): Shard[] {
  return targets.flatMap((target) => cluster.nodes.map((node) => ({ ...target, node })));
}

function sum(all: ScoringStatistics[]): ScoringStatistics {
  const byField = Map.groupBy(all.flatMap((one) => Object.entries(one)), ([field]) => field);
  return dictionary([...byField].map(([field, shares]) => {
    const terms = new Map<string, number>();
    let documents = 0, length = 0;
    for (const [, share] of shares) {
      documents += share.documents;
      length += share.length;
      for (const [term, count] of share.terms) terms.set(term, (terms.get(term) ?? 0) + count);
    }
    return [field, { documents, length, terms: [...terms] }];
  }));
}

function failureOf(failed: ShardFailure[], total: number): Failure {
  const { failure } = failed[0]!;
  if (REQUEST_ERRORS.includes(failure.error.type)) return failure;
  const reason = failed.length === total ? "all shards failed" : "Partial shards failure";
  return new Failure(failure.status, "search_phase_execution_exception", reason, {
    root_cause: [failure.error],
    phase: "query",
    failed_shards: shardCounts(total, failed).failures,
    caused_by: failure.error,
  });
}

/** Refuses a malformed query although there is no index to run it on. */
async function checkQuery(query: unknown): Promise<void> {
  if (query === undefined) return;
  const mapping = { field: () => undefined, matching: () => [], analysis: await loadAnalysis() };
  const found = { named: new Map(), innerHits: [], defer: () => ({ type: "none" } as const) };
  try {
    translateQuery(query, {
      index: "",
      aliases: [],
      mapping,
      defaultFields: undefined,
      nowMs: 0,
      ...found,
    });
  } catch (error) {
    // Those are about fields, such as a nested one that is missing.
    if (toFailure(error).error.type !== "query_shard_exception") throw error;
  }
}

function firstOfEachGroup(hits: RankedHit[]): RankedHit[] {
  const seen = new Set<unknown>();
  return hits.filter(({ hit: { group } }) => !seen.has(group) && seen.add(group));
}

/** Gives the first hit of a group the `inner_hits` of `collapse`, by a search of that group. */
async function addGroupHits(
  hit: ShardHit,
  { name, ...body }: Json,
  outer: SearchPlan,
  shards: Shard[],
  { after: _, ...options }: SearchOptions,
  context: Context,
): Promise<void> {
  const field = outer.collapse!;
  const [value] = (hit.extra!.fields as Record<string, unknown[]>)[field]!;
  const filter = value === null
    ? { bool: { must_not: { exists: { field } } } }
    : { term: { [field]: value } };
  const query = { bool: { must: outer.query ?? [], filter } };
  const plan = new SearchPlan({
    size: 3,
    runtime_mappings: outer.runtime,
    ...body,
    query,
    post_filter: outer.postFilter,
    track_total_hits: true,
  });
  const found = await search(plan, shards, options, context);
  const { hits } = parseExact<Json>([...render(plan, found, { head: {} }, context)].join(""));
  ((hit.extra!.inner_hits ??= dictionary()) as Json)[`${name ?? field}`] = { hits };
}

/** Narrows each `knn` of a search to the `k` nearest of all shards, where each shard would find its own. */
async function withNearestOfAll(
  plan: SearchPlan,
  shards: Shard[],
  { after: _, ...options }: SearchOptions,
  context: Context,
): Promise<SearchPlan> {
  const knn: Json[] = [];
  for (const one of plan.knn) {
    const { inner_hits: _, ...plain } = one;
    const body = { knn: plain, size: one.k, _source: false, runtime_mappings: plan.runtime };
    const { hits } = await searchShards(new SearchPlan(body), shards, options, context);
    const should = [...Map.groupBy(hits, ({ shard }) => shard.index)].map(([index, own]) => ({
      bool: {
        filter: [{ term: { _index: index } }, { ids: { values: own.map(({ hit }) => hit.id) } }],
      },
    }));
    const chosen = should.length > 0 ? { bool: { should } } : { match_none: {} };
    knn.push({ ...one, filter: [one.filter ?? [], chosen].flat() });
  }
  return new SearchPlan({ ...plan.toJSON(), knn });
}

export async function search(
  plan: SearchPlan,
  shards: Shard[],
  options: SearchOptions,
  context: Context,
): Promise<Found> {
  if (plan.knn.length > 0 && shards.length > 1) {
    plan = await withNearestOfAll(plan, shards, options, context);
  }
  return await searchShards(plan, shards, options, context);
}

async function searchShards(
  plan: SearchPlan,
  shards: Shard[],
  options: SearchOptions,
  context: Context,
): Promise<Found> {
  const { catalog, cluster, counts } = context;
  const { nowMs, after = plan.after, keepAliveMs, sharesStatistics, maxLength, signal } = options;
  const isMerged = shards.length > 1, width = Math.max(1, plan.hits.sort.length);
  const hasOrder = isMerged &&
    shards.some(({ index }) => "sort.field" in context.catalog.info(index).settings);
  const requests = shards.map(({ index, view, filter, aliases, routings }, at): ShardRequest => {
    const tiebreak = after?.[width];
    let sequence = tiebreak == null
      ? undefined
      : Math.floor((Number(tiebreak) - at) / shards.length);
    // Where `index.sort` orders the ties of a shard, they all come before those of the next.
    const ahead = at - Number(tiebreak) % shards.length;
    if (hasOrder && sequence !== undefined && ahead !== 0) {
      sequence = ahead > 0 ? -1 : Number.MAX_SAFE_INTEGER;
    }
    const own = after && { values: after.slice(0, width), sequence };
    return {
      index,
      view,
      keepAliveMs,
      filter,
      reach: routings && reachOf(routings, catalog.info(index).settings, catalog.entry(index)),
      aliases,
      plan,
      nowMs,
      isMerged,
      hasOrder,
      maxLength,
      after: own,
    };
  });
  const failed = new Map<number, ShardFailure>();
  const askAll = <Result>(ask: (node: number, request: ShardRequest) => Promise<Result>) =>
    Promise.all(
      shards.map(({ index, node }, at) =>
        failed.has(at)
          ? undefined
          : ask(node, requests[at]!).catch((error) =>
            void failed.set(at, { index, node, failure: toFailure(error) })
          )
      ),
    );
  counts.searches++;
  if (shards.length === 0) await checkQuery(plan.query);
  const needsScores = plan.query !== undefined &&
    (plan.size > 0 || plan.minScore !== undefined || plan.aggregations.aggregations.length > 0);
  if (isMerged && needsScores && (sharesStatistics || cluster.nodes.length > 1)) {
    const shares = await askAll((node, request) =>
      cluster.call(node, "statistics", request, signal)
    );
    const groups = Map.groupBy(shards.keys(), (at) => sharesStatistics || shards[at]!.index);
    for (const group of groups.values()) {
      const statistics = sum(group.map((at) => shares[at] ?? {}));
      for (const at of group) requests[at]!.statistics = statistics;
    }
  }
  const each = await askAll((node, request) => cluster.call(node, "search", request, signal));
  // With room, the same request would have all hits.
  const crowded = [...failed.values()].find(({ failure }) => failure.status === 429);
  if (crowded) throw crowded.failure;
  if (failed.size > 0 && (failed.size === shards.length || options.allowsPartial === false)) {
    throw failureOf([...failed.values()], shards.length);
  }
  let hits = each.flatMap((shard, at) =>
    shard?.hits.map((hit) => ({ hit, shard, tiebreak: hit.sequence * shards.length + at })) ?? []
  ) as RankedHit[];
  if (isMerged) hits.sort(compareHits(plan.hits.sort, hasOrder));
  if (plan.collapse !== undefined) hits = firstOfEachGroup(hits);
  if (isMerged || plan.collapse !== undefined) hits = hits.slice(plan.from, plan.from + plan.size);
  for (const inner of plan.groupHits) {
    for (const { hit } of hits) await addGroupHits(hit, inner, plan, shards, options, context);
  }
  const results = each.filter((result) => result !== undefined);
  const count = results.reduce((count, { total }) => count + total, 0);
  const isExact = count <= plan.countUpTo && results.every(({ isTotalExact }) => isTotalExact);
  return {
    hits,
    results,
    counts: shardCounts(shards.length, [...failed.values()]),
    total: { value: Math.min(count, plan.countUpTo), relation: isExact ? "eq" : "gte" },
    isMerged,
    nowMs,
  };
}

function aggregationsOf(plan: SearchPlan, found: Found, isTyped: boolean, bucketsLeft: number) {
  const { results, isMerged, nowMs } = found, types = new Map<object, string>();
  const fields = Object.assign(dictionary(), ...results.map(({ fields }) => fields));
  const context: RenderContext = { isMerged, nowMs, fields, types, bucketsLeft };
  const parts = results.map((shard) => ({ shard, result: { facets: shard.facets } }));
  const rendered = renderLevel(plan.aggregations, parts, context);
  return isTyped ? withTypedKeys(rendered, types) : rendered;
}

export interface RenderOptions {
  /** The members that come first, such as `took`. */
  head: Json;
  typedKeys?: boolean | undefined;
  totalAsNumber?: boolean | undefined;
}

/** Returns the JSON of a response, in pieces. Documents are spliced in as they were written. */
export function render(
  plan: SearchPlan,
  found: Found,
  options: RenderOptions,
  context: Context,
): Iterable<string> {
  const { results, total } = found, { typedKeys = false, totalAsNumber } = options;
  const body: Json = {
    ...options.head,
    timed_out: results.some(({ timedOut }) => timedOut),
    terminated_early: plan.terminateAfter && results.some(({ stoppedEarly }) => stoppedEarly),
    _shards: { ...found.counts, skipped: 0 },
  };
  if (plan.aggregations.aggregations.length > 0) {
    body.aggregations = aggregationsOf(plan, found, typedKeys, context.limits.maxBuckets);
  }
  if (plan.suggesters.length > 0) {
    body.suggest = dictionary(plan.suggesters.map(({ name, kind, size }, at) => [
      typedKeys ? `${kind}#${name}` : name,
      mergeSuggestions(results.map(({ suggestions }) => suggestions[at]!), size),
    ]));
  }
  const scores = plan.hits.sort.length > 0 ? [] : results.flatMap(({ maxScore }) => maxScore ?? []);
  const summary = {
    total: totalAsNumber ? total.value : plan.countUpTo < 0 ? undefined : total,
    max_score: scoreJson(scores.length > 0 ? Math.max(...scores) : null),
  };
  if (body.aggregations ?? body.suggest) requireRoomForJson(body);
  const head = `${stringifyExact(body).slice(0, -1)},"hits":${
    JSON.stringify(summary).slice(0, -1)
  }`;
  // The shards have filtered the documents.
  const hitOptions = { ...plan.hits, source: true };
  return (function* () {
    yield `${head},"hits":[`;
    for (const [at, hit] of found.hits.entries()) {
      yield (at > 0 ? "," : "") + hitJson(hit, hitOptions, plan.pit !== undefined);
    }
    yield "]}}";
  })();
}
