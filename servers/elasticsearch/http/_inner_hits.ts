/** Hits inside hits: nested objects in `inner_hits` and `top_hits`, and the relatives of a join. */
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { CHARACTER_BYTES, NoRoom, requireRoom } from "../_room.ts";
import { SearchError } from "../errors.ts";
import { defined, type FieldLookup } from "../query_string/leaves.ts";
import type { ScoringStatistics, SearchRequest } from "../request.ts";
import type { NestedQuery } from "../query.ts";
import { OPENSEARCH_3_SCORES } from "../query/extensions.ts";
import { SearchIndex } from "../search_index.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import type { SearchedEntry } from "./_catalog.ts";
import {
  hitJson,
  readHitOptions,
  scoreJson,
  type ShardContext,
  type ShardHit,
  showObjectSource,
  sortFor,
} from "./_hits.ts";
import type { InnerHits, JoinedHits } from "./_query_context.ts";
import { dictionary, type Json, readAll } from "./_reader.ts";
import { highlightFor, readHighlight } from "./_search_plan.ts";
import { filterSource, type SourceFilter, valuesAt } from "./_source.ts";

/** A nested object, and its place at each level: the field below the one before, and the offset in it. */
interface NestedObject {
  object: unknown;
  places: { field: string; offset: number }[];
}

/** A document or a nested object that gets inner hits. */
interface Owner extends NestedObject {
  hit: ShardHit;
}

export interface InnerHitsScope {
  entry: SearchedEntry;
  context: ShardContext;
  snapshot: SearchSnapshot;
  statistics(query: NestedQuery): ScoringStatistics;
}

/** Lists the objects of a nested field inside one of the field `outer`, in the order of the index. */
function objectsIn(
  owner: NestedObject,
  outer: string,
  path: string,
  mapping: FieldLookup,
): NestedObject[] {
  if (path === outer) return [owner];
  const parent = mapping.field(path.slice(0, Math.max(0, path.lastIndexOf("."))))?.nestedPath ?? "";
  const field = parent === "" ? path : path.slice(parent.length + 1);
  return objectsIn(owner, outer, parent, mapping).flatMap(({ object, places }) =>
    valuesAt(object, field).map((one, offset) => ({
      object: one,
      places: [...places, { field, offset }],
    }))
  );
}

function documentOf({ text = "{}" }: ShardHit): NestedObject {
  requireRoom(CHARACTER_BYTES * text.length);
  return { object: parseExact(text), places: [] };
}

/** Turns a hit into that of a nested object. */
function showObject(
  hit: ShardHit,
  path: string,
  { object, places }: NestedObject,
  source: SourceFilter,
): void {
  hit.text = stringifyExact(object);
  showObjectSource(hit, path, source);
  const identity = places.reduceRight<Json | undefined>(
    (_nested, place) => ({ ...place, _nested }),
    undefined,
  );
  hit.extra = { _nested: identity, ...hit.extra };
}

/** Replaces the document of a facet's hit by the nested object that it stands for. */
export function showNestedHit(hit: ShardHit, mapping: FieldLookup, source: SourceFilter): void {
  const { path, offset } = hit.nested!;
  const found = objectsIn(documentOf(hit), "", path, mapping)[offset];
  showObject(hit, path, found ?? { object: {}, places: [] }, source);
}

function readOptions(json: Json, usualName: string) {
  return readAll("inner_hits", json, (reader) => ({
    name: reader.string("name") ?? usualName,
    from: reader.integer("from") ?? 0,
    size: reader.integer("size") ?? 3,
    options: readHitOptions(reader),
    highlight: reader.inner("highlight", readHighlight),
  }));
}

/** Makes a request whose scores are on the scale of the hits around its own. */
function scoredFor(
  { dialect }: ShardContext,
  request: Parameters<typeof defined<SearchRequest>>[0],
): SearchRequest {
  return Object.assign(defined<SearchRequest>(request), {
    [OPENSEARCH_3_SCORES]: dialect?.hasOpenSearch3Scores,
  });
}

function attach(
  hit: ShardHit,
  name: string,
  count: number,
  best: number | null,
  hits: unknown[],
): void {
  const all = ((hit.extra ??= {}).inner_hits ??= dictionary()) as Json;
  all[name] = {
    hits: { total: { value: count, relation: "eq" }, max_score: scoreJson(best), hits },
  };
}

/** Searches a scratch index that has each nested object of the owners as a document of its own. */
async function addTo(
  owners: Owner[],
  outer: string,
  wanted: InnerHits,
  scope: InnerHitsScope,
): Promise<void> {
  const { query, inside } = wanted;
  const { path } = query;
  const { entry, context } = scope;
  const { name, from, size, options, highlight } = readOptions(wanted.options, path);
  const objects = owners.map((owner) => objectsIn(owner, outer, path, context.mapping));
  const limit = objects.reduce((sum, { length }) => sum + length, 0);
  const limits = { ...entry.limits, maxResultWindow: limit + 1 };
  await using scratch = await SearchIndex.open(undefined, { ...entry.index.schema(), limits });
  const outcomes = await scratch.bulk(objects.flatMap((own, at) =>
    own.map(({ object }, offset) => (
      { type: "put", id: `${at} ${offset}`, document: stringifyExact({ [path]: object }) }
    ))
  ));
  if (outcomes.some((one) => one instanceof SearchError && one.code === "full")) throw new NoRoom();
  const found = await scratch.search(scoredFor(context, {
    query: { ...query, scoreMode: "max", boost: 1 },
    sort: sortFor(options.sort, context).map((sort) =>
      context.mapping.field(sort.field)?.nestedPath ? { nested: {}, ...sort } : sort
    ),
    statistics: scope.statistics(query),
    limit,
    highlight: highlight && highlightFor(highlight, context),
    documents: "none",
  }));
  const groups = Map.groupBy(found.hits, ({ id }) => parseInt(id));
  const pages = owners.map(({ hit: { id, version, sequence } }, at) =>
    (groups.get(at) ?? []).slice(from, from + size).map((hit): Owner => (
      { ...objects[at]![Number(hit.id.split(" ")[1])]!, hit: { ...hit, id, version, sequence } }
    ))
  );
  for (const one of inside) await addTo(pages.flat(), path, one, scope);
  for (const [at, { hit }] of owners.entries()) {
    const own = groups.get(at) ?? [];
    const hits = pages[at]!.map((inner) => {
      showObject(inner.hit, path, inner, entry.source);
      showObjectSource(inner.hit, path, options.source);
      const ranked = { hit: inner.hit, shard: context, tiebreak: 0 };
      return parseExact(hitJson(ranked, { ...options, source: true }));
    });
    const scores = options.tracksScores ? own.map(({ score }) => score) : [];
    const best = scores.length > 0 ? scores.reduce((one, other) => Math.max(one, other)) : null;
    attach(hit, name, own.length, best, hits);
  }
}

async function addRelatives(
  { hit, object }: Owner,
  wanted: JoinedHits,
  scope: InnerHitsScope,
): Promise<void> {
  const { context, entry, snapshot } = scope;
  const { name, from, size, options, highlight } = readOptions(wanted.options, wanted.name);
  const found = await snapshot.search(scoredFor(context, {
    query: wanted.relativesOf(hit.id, object),
    offset: from,
    limit: size,
    sort: sortFor(options.sort, context),
    highlight: highlight && highlightFor(highlight, context),
    countUpTo: Infinity,
    documents: "text",
  }));
  const hits = found.hits.map((one) => {
    const shown = defined<ShardHit>({ ...one, text: filterSource(one.text!, entry.source) });
    return parseExact(hitJson({ hit: shown, shard: context, tiebreak: 0 }, options));
  });
  attach(
    hit,
    name,
    found.total,
    options.sort.length > 0 ? null : found.hits[0]?.score ?? null,
    hits,
  );
}

/** Gives hits, which must have their whole documents, the inner hits that the queries ask for. */
export async function addInnerHits(hits: ShardHit[], scope: InnerHitsScope): Promise<void> {
  const owners = hits.map((hit) => ({ ...documentOf(hit), hit }));
  for (const wanted of scope.context.innerHits) {
    if ("query" in wanted) await addTo(owners, "", wanted, scope);
    else for (const owner of owners) await addRelatives(owner, wanted, scope);
  }
}
