/** `_search`, `_msearch`, `_count` and `_explain`. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { parseExact } from "../_exact_json.ts";
import { defined } from "../query_string/leaves.ts";
import { type Call, type Context, decodeJson, type Endpoint, linesOf, Reply } from "./_call.ts";
import { find, sourceParameter } from "./_documents.ts";
import { illegal, invalidRequest, noSuchIndex, toFailure } from "./_failure.ts";
import { renameIntervals } from "./_legacy.ts";
import { lookUp } from "./_lookups.ts";
import { resolve, singleIndex } from "./_names.ts";
import { type Json, parseObject, readAll, Reader } from "./_reader.ts";
import { ResponseBody } from "./_response_body.ts";
import { shardsOfPit, startScroll } from "./_scroll.ts";
import { render, search, shardsOf } from "./_search.ts";
import { SearchPlan } from "./_search_plan.ts";

/** The parameters that replace the member of their name in the body. */
const OVERRIDES = [
  "from",
  "size",
  "timeout",
  "explain",
  "version",
  "seq_no_primary_term",
  "track_scores",
  "track_total_hits",
  "min_score",
  "terminate_after",
];
const QUERY_OPTIONS = ["default_operator", "analyzer", "analyze_wildcard", "lenient"];
export const QUERY_PARAMETERS = `q df ${QUERY_OPTIONS.join(" ")}`;
export const SEARCH_PARAMETERS = `${QUERY_PARAMETERS} ${OVERRIDES.join(" ")}`;

/** Returns the query of `q`, or else that of a body. */
export function queryOf({ json }: Reader, body: Json): unknown {
  if (json.q === undefined) return body.query;
  const options = Object.fromEntries(QUERY_OPTIONS.map((name) => [name, json[name]]));
  return { query_string: defined<Json>({ query: json.q, default_field: json.df, ...options }) };
}

function withParameters(body: Json, parameters: Reader): Json {
  const sort = parameters.commas("sort")?.map((item) => {
    const [, field = item, order] = /^(.*):(asc|desc)$/.exec(item) ?? [];
    return { [field]: order ?? {} };
  });
  const isCounted = parameters.boolean("rest_total_hits_as_int") || "scroll" in parameters.json;
  return {
    ...isCounted && { track_total_hits: true },
    ...body,
    ...defined<Json>({
      ...Object.fromEntries(OVERRIDES.map((name) => [name, parameters.json[name]])),
      query: queryOf(parameters, body),
      sort,
      _source: sourceParameter(parameters),
      stored_fields: parameters.commas("stored_fields"),
      docvalue_fields: parameters.commas("docvalue_fields"),
    }),
  };
}

async function respond(
  call: Call,
  request: { index: string | undefined; parameters: Reader; body: Json; head?: Json },
  context: Context,
): Promise<Iterable<string>> {
  const { index, parameters, body } = request,
    hasParameters = Object.keys(parameters.json).length > 0;
  const { dialect } = call;
  for (const name of Object.keys(body)) dialect.require("part of a search", name);
  if (dialect.hasTypes || dialect.isOpenSearch) renameIntervals(body);
  await lookUp(body, context);
  const plan = new SearchPlan(hasParameters ? withParameters(body, parameters) : body),
    { pit } = plan;
  if (pit && index !== undefined) {
    throw invalidRequest("[indices] cannot be used with point in time");
  }
  const type = parameters.choice("search_type", "query_then_fetch", "dfs_query_then_fetch");
  const options = {
    nowMs: context.clock.now(),
    keepAliveMs: pit?.keepAliveMs,
    sharesStatistics: type === "dfs_query_then_fetch",
    allowsPartial: parameters.boolean("allow_partial_search_results"),
    signal: call.request.signal,
  };
  const keepAliveMs = parameters.duration("scroll");
  const targets = pit ? [] : resolve(context.catalog, index, parameters);
  const shards = pit ? shardsOfPit(pit.id, context) : shardsOf(targets, context);
  const [found, _scroll_id] = keepAliveMs === undefined
    ? [await search(plan, shards, options, context)]
    : await startScroll(plan, targets, { ...options, keepAliveMs }, context);
  return render(plan, found, {
    head: { _scroll_id, pit_id: pit?.id, took: call.tookMs, ...request.head },
    typedKeys: parameters.boolean("typed_keys"),
    totalAsNumber: parameters.boolean("rest_total_hits_as_int"),
  }, context);
}

/** Turns what a request has into the body of a search. */
type BodyMaker = (json: Json, context: Context) => Json;

export function searchWith(bodyOf: BodyMaker): Endpoint {
  return async (call, context) => {
    const { path: { index }, parameters } = call;
    const body = bodyOf(await call.json(), context);
    return new ResponseBody(call).add(await respond(call, { index, parameters, body }, context))
      .reply();
  };
}

export const searchEndpoint = searchWith((json) => json);
export const multiSearch = multiSearchWith((json) => json);

export function multiSearchWith(bodyOf: BodyMaker): Endpoint {
  return (call, context) => searchAll(call, bodyOf, context);
}

function readHeader(json: Json, call: Call) {
  const header = new Reader("msearch", json, "illegal_argument_exception");
  const index = (header.strings("index") ?? header.strings("indices"))?.join() || call.path.index;
  header.ignore("search_type", "preference", "routing", "request_cache", "expand_wildcards");
  header.ignore("ignore_unavailable", "allow_no_indices", "allow_partial_search_results");
  header.ignore("ignore_throttled", "ccs_minimize_roundtrips", "cancel_after_time_interval");
  if (call.dialect.hasTypes) header.ignore("type", "types");
  header.finish();
  return { index, parameters: new Reader("msearch", { ...call.parameters.json, ...json }) };
}

async function searchAll(call: Call, bodyOf: BodyMaker, context: Context): Promise<Reply> {
  const lines = (await Array.fromAsync(linesOf(call.chunks()))).flat().map(decodeJson);
  const searches = [], responses = new ResponseBody(call);
  for (let at = 0; at < lines.length; at += 2) {
    const [header, body] = [lines[at]!.trim(), lines[at + 1]?.trim()];
    if (header === "" && !body) continue;
    if (!body) throw illegal(`the search on line [${at + 1}] has no body`);
    const { index, parameters } = readHeader(parseObject(header || "{}"), call);
    searches.push({
      index,
      parameters,
      body: bodyOf(parseObject(body), context),
      head: { status: 200 },
    });
  }
  if (searches.length === 0) throw invalidRequest("no requests added");
  for (const [at, one] of searches.entries()) {
    const pieces = await respond(call, one, context)
      .catch((error) => [JSON.stringify(toFailure(error))]);
    responses.add([at > 0 ? "," : ""]).add(pieces);
    await turnIfDue(64);
  }
  return responses.add(["]}"]).reply(200, `{"took":${call.tookMs},"responses":[`);
}

export async function queryPlan(
  call: Call,
  context: Context,
  rest: Json = {},
): Promise<SearchPlan> {
  const body = readAll("request", await call.json(), (reader) => ({ query: reader.any("query") }));
  await lookUp(body, context);
  return new SearchPlan(defined<Json>({ query: queryOf(call.parameters, body), ...rest }));
}

export const count: Endpoint = async (call, context) => {
  const { min_score, terminate_after } = call.parameters.json;
  const plan = await queryPlan(call, context, {
    size: 0,
    track_total_hits: true,
    min_score,
    terminate_after,
  });
  const options = { nowMs: context.clock.now(), signal: call.request.signal };
  const { total, counts, results } = await search(
    plan,
    shardsOf(call.targets(), context),
    options,
    context,
  );
  const terminated_early = plan.terminateAfter && results.some(({ stoppedEarly }) => stoppedEarly);
  return { terminated_early, count: total.value, _shards: { ...counts, skipped: 0 } };
};

export const explain: Endpoint = async (call, context) => {
  const { cluster, catalog, clock } = context,
    plan = await queryPlan(call, context),
    id = call.path.id!;
  const index = singleIndex(catalog, call.path.index!, false);
  if (index === undefined) throw noSuchIndex(call.path.index!);
  const head = { _index: index, ...call.dialect.type, _id: id };
  if (!await cluster.call(cluster.ownerOf(id), "get", { index, id })) {
    return Reply.of({ ...head, matched: false }, 404);
  }
  // As a search, so that the statistics are those of all shards.
  const query = { bool: { must: plan.query ?? [], filter: { ids: { values: [id] } } } };
  const narrowed = new SearchPlan({ query, explain: true });
  const options = { nowMs: clock.now(), allowsPartial: false };
  const [found] =
    (await search(narrowed, shardsOf(call.targets(), context), options, context)).hits;
  const explanation = found?.hit.explanation ?? { value: 0, description: "no match", details: [] };
  const filter = sourceParameter(call.parameters);
  const source = filter && (await find(index, id, filter, context)).source;
  const get = source && { found: true, _source: parseExact(source) };
  return { ...head, matched: found !== undefined, explanation, get: get || undefined };
};
