/** A search of one index on this server. */
import { shortestFloat32 } from "../../../_internal/float_text.ts";
import { datePrinter } from "../_dates.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import type { FieldInfo } from "../_field_info.ts";
import { mappingOf } from "../_internals.ts";
import type { Long } from "../_longs.ts";
import { withVisitor } from "../_search.ts";
import { fromIndexed, isNumeric, toIndexed } from "../_values.ts";
import type { FacetResult } from "../facet.ts";
import { printNanos, toNanos } from "../fields/nanos.ts";
import type { Query } from "../query.ts";
import type { ComputedField } from "../query/context.ts";
import { COMPUTED, INDEX_ORDER, OPENSEARCH_3_SCORES } from "../query/extensions.ts";
import { boosted, defined } from "../query_string/leaves.ts";
import type { ScoringStatistics, SearchRequest, SearchResult } from "../request.ts";
import type { QueryValue } from "../schema.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import { type FacetContext, facetsOf } from "./aggregations/aggregation.ts";
import type { SearchedEntry } from "./_catalog.ts";
import { Dialect } from "./_dialect.ts";
import { illegal } from "./_failure.ts";
import { pointsAt } from "./fields/geo.ts";
import {
  BY_SCORE,
  cursorValue,
  jsonValue,
  readHitOptions,
  type ShardFacts,
  type ShardHit,
  sortFor,
  useColumn,
} from "./_hits.ts";
import { numberPrinter } from "./aggregations/number_format.ts";
import { INDEX } from "./_index_field.ts";
import { addInnerHits, showNestedHit } from "./_inner_hits.ts";
import { translateQuery } from "./_query_dsl.ts";
import { dictionary, type Json, plainValue, Reader } from "./_reader.ts";
import { isReached, type Reach, routingIn } from "./fields/routing.ts";
import { checked, customQuery } from "../query/extensions.ts";
import { everything } from "../query/scorer.ts";
import { knnClause } from "./fields/knn.ts";
import { readRuntimeFields, type RuntimeFields, withRuntime } from "./fields/runtime.ts";
import { docOf } from "./fields/script_fields.ts";
import type { Doc } from "./fields/scripts.ts";
import { highlightFor, type SearchPlan } from "./_search_plan.ts";
import { filterSource, matchesAny, type SourceFilter, valuesAt } from "./_source.ts";
import type { SuggestEntry } from "./_suggesters.ts";

export interface ShardRequest {
  index: string;
  /** The id of a snapshot that is kept open, and the time for which to keep it from now. */
  view?: string | undefined;
  keepAliveMs?: number | undefined;
  /** The filter of an alias. */
  filter?: unknown;
  /** The shards that the request's routing leads to. Default: all. */
  reach?: Reach | undefined;
  /** The index's aliases when the request began. Default: those of now. */
  aliases?: string[] | undefined;
  /** The version that the server was given. */
  version?: string | undefined;
  /** The definitions of the runtime fields in the index's mapping. */
  runtime?: Json;
  plan: SearchPlan;
  nowMs: number;
  /** With other shards, it returns the hits before `from` too. */
  isMerged: boolean;
  /** Whether any index of the search has `index.sort`, so that ties are merged shard by shard. */
  hasOrder?: boolean;
  /** Whether other servers hold a part of the index. */
  isSpread?: boolean;
  /** The sort values after which to go on, and the last sequence number to pass over among ties. */
  after?: { values: (QueryValue | null)[]; sequence: number | undefined } | undefined;
  statistics?: ScoringStatistics | undefined;
  /** Ends the hits once their documents have this many characters. Such a job passes over `index.sort`. */
  maxLength?: number | undefined;
}

export interface ShardResult extends ShardFacts {
  hits: ShardHit[];
  total: number;
  isTotalExact: boolean;
  timedOut: boolean;
  stoppedEarly?: true;
  maxScore: number | undefined;
  facets: Record<string, FacetResult>;
  suggestions: SuggestEntry[][];
}

/** The feature that holds the score of `rescore_query`. Named queries have their numbers. */
const RESCORE = "rescore";
const COLLAPSE_PAGE = 200;

/** Returns the function that turns an indexed value into one of `fields`. */
function printerOf(field: FieldInfo, format?: string): (indexed: string | Long) => unknown {
  const print = field.type === "date" && datePrinter(format ?? field.definition.format);
  const hasPattern = format !== undefined && format !== "use_field_mapping";
  if (hasPattern && !print && isNumeric(field.type) && field.type !== "boolean") {
    const printNumber = numberPrinter(format);
    return (indexed) => printNumber(typeof indexed === "bigint" ? `${indexed}` : indexed);
  }
  return (indexed) => {
    if (print) return print(indexed as number);
    const isFloat = field.type === "float";
    return jsonValue(
      isFloat ? shortestFloat32(indexed as number) : fromIndexed(field, indexed),
      field.type,
    );
  };
}

function fieldValues(document: unknown, field: FieldInfo, format?: string): unknown[] {
  if (field.type === "geo_point") return pointsAt(document, field.sourcePath);
  if (field.definition.relations || /range|completion|features|vector/.test(field.type)) {
    return valuesAt(document, field.sourcePath);
  }
  const show = printerOf(field, format);
  return valuesAt(document, field.sourcePath).flatMap((value) => {
    const indexed = toIndexed(field, value);
    if (indexed === undefined) return [];
    if (!field.definition.nanos) return show(indexed);
    return printNanos(BigInt(toNanos(field, value)), format ?? field.definition.format);
  });
}

/** Matches the documents of some shards. It reads each candidate, since no column has the routing. */
function inShards(reach: Reach): Query {
  return customQuery(
    [],
    (scope) =>
      checked(scope, everything(scope.boost), (_, segment) => (doc) => {
        const { id, text } = segment.stored.get(doc, true);
        return isReached(reach, id, routingIn(text));
      }),
  );
}

export class ShardSearch {
  readonly #entry: SearchedEntry;
  readonly #snapshot: SearchSnapshot;
  readonly #request: ShardRequest;
  readonly #context: FacetContext;
  readonly #runtime: RuntimeFields;
  readonly #deferred: (() => Promise<unknown>)[] = [];

  constructor(entry: SearchedEntry, snapshot: SearchSnapshot, request: ShardRequest) {
    const { index, aliases = [], nowMs, isMerged, filter } = request;
    this.#entry = entry;
    this.#snapshot = snapshot;
    this.#request = request;
    this.#runtime = readRuntimeFields({ ...request.runtime, ...request.plan.runtime });
    const dialect = new Dialect(request.version);
    const context = {
      index,
      dialect,
      hasTypes: dialect.hasTypes,
      aliases,
      nowMs,
      isMerged,
      mapping: withRuntime(mappingOf(snapshot), this.#runtime),
      size: request.plan.size,
      defaultFields: entry.tuning.defaultFields,
      fields: dictionary<never>(),
      isSpread: request.isSpread ?? false,
      computed: new Map<string, ComputedField>(this.#runtime),
      named: new Map(),
      innerHits: [],
      scope: { type: "all" } as Query,
      defer: (make: (snapshot: SearchSnapshot) => Promise<Query>): Query => {
        const must: Query[] = [];
        this.#deferred.push(async () => must.push(await make(snapshot)));
        return { type: "bool", must };
      },
    };
    this.#context = context;
    if (filter !== undefined) context.scope = translateQuery(filter, context);
    if (request.reach) {
      context.scope = { type: "bool", filter: [context.scope, inShards(request.reach)] };
    }
  }

  #translate(json: unknown): Query | undefined {
    return json === undefined ? undefined : translateQuery(json, this.#context);
  }

  #query(): Query {
    const { plan, filter, reach } = this.#request;
    const { index, aliases } = this.#context;
    const [, boost = 1] =
      plan.indexBoosts.find(([pattern]) =>
        [index, ...aliases].some((name) => matchesAny(pattern.split(","), name))
      ) ?? [];
    const nearest = plan.knn.map((knn) => knnClause(knn, this.#context));
    const json = nearest.length > 0 ? { bool: { should: [plan.query, ...nearest] } } : plan.query;
    const query = boosted(this.#translate(json) ?? { type: "all" }, boost);
    if (filter === undefined && reach === undefined) return query;
    return { type: "bool", must: [query], filter: [this.#context.scope] };
  }

  /** Returns the query, complete. */
  async query(): Promise<Query> {
    const query = this.#query();
    for (const work of this.#deferred) await work();
    return query;
  }

  #libraryRequest(signal: AbortSignal | undefined): SearchRequest {
    const context = this.#context, { plan, isMerged, after, statistics } = this.#request;
    const { hits, rescore, timeoutMs = -1 } = plan, skips = !isMerged && !plan.collapse;
    const { maxResultWindow } = this.#entry.limits;
    const reach = Math.max(plan.from + plan.size, rescore?.window ?? 0);
    if (reach > maxResultWindow) {
      throw illegal(
        `Result window is too large, from + size must be less than or equal to: [${maxResultWindow}] but ` +
          `was [${reach}]. Page with [search_after] or a scroll, or raise [index.max_result_window].`,
      );
    }
    const request = defined<SearchRequest>({
      query: this.#query(),
      postFilter: this.#translate(plan.postFilter),
      minScore: plan.minScore && Math.fround(plan.minScore),
      stopAfter: plan.terminateAfter,
      offset: skips ? plan.from : 0,
      limit: skips ? plan.size : plan.from + plan.size,
      sort: hits.sort.length > 0 ? sortFor(hits.sort, context) : undefined,
      countUpTo: Math.max(0, plan.countUpTo),
      highlight: plan.highlight && highlightFor(plan.highlight, context),
      explain: plan.explains,
      documents: "text",
      statistics,
      timeoutMs: timeoutMs > 0 ? timeoutMs : undefined,
      signal,
    });
    if (plan.aggregations.aggregations.length > 0) {
      request.facets = facetsOf(plan.aggregations, context);
    }
    if (after) {
      const { values, sequence } = after;
      request.after = values.map((one, at) => cursorValue(one, hits.sort[at] ?? BY_SCORE, context));
      if (sequence !== undefined) request.after.push(sequence);
    }
    const second = this.#translate(rescore?.query);
    if (context.named.size > 0 || second) {
      request.features = Object.fromEntries([...context.named.values()].entries());
    }
    if (rescore) {
      request.features![RESCORE] = second!;
      const score = (first: number, features: Record<string, number | null>) =>
        rescore.combine(first, features[RESCORE] ?? null);
      request.rerank = { window: rescore.window, score };
    }
    const own = this.#entry.tuning.sort;
    const sort = own.length === 0 && this.#request.hasOrder ? ["_doc"] : own;
    const order = sort.length === 0 || this.#request.maxLength !== undefined
      ? []
      : sortFor(readHitOptions(new Reader("search", { sort })).sort, context);
    return Object.assign(request, {
      [COMPUTED]: context.computed,
      [INDEX_ORDER]: order,
      [OPENSEARCH_3_SCORES]: context.dialect?.hasOpenSearch3Scores,
    });
  }

  async run(signal: AbortSignal | undefined): Promise<ShardResult> {
    const snapshot = this.#snapshot, { plan, index } = this.#request;
    const request = this.#libraryRequest(signal), suggestions: SuggestEntry[][] = [];
    for (const work of this.#deferred) await work();
    const { facets: _, ...plain } = request;
    const result = await this.#search(request);
    let hits: ShardHit[] = result.hits, best = hits[0];
    if (plan.hits.sort.length === 0 && plan.size > 0 && request.offset! > 0) {
      [best] = (await snapshot.search({ ...plain, offset: 0, limit: 1, countUpTo: 0 })).hits;
    }
    if (plan.collapse !== undefined) hits = await this.#collapse(plain, result);
    if (this.#context.innerHits.length > 0) {
      const statistics = (query: Query) => this.#request.statistics ?? snapshot.statistics(query);
      await addInnerHits(hits, {
        entry: this.#entry,
        context: this.#context,
        snapshot,
        statistics,
      });
      for (const hit of hits) this.#filter(hit);
    }
    this.#prepareHitsOf(result.facets);
    for (const { run } of plan.suggesters) {
      suggestions.push(await run(snapshot, index, this.#entry.source && plan.hits.source));
    }
    return {
      ...result,
      hits,
      index,
      hasTypes: this.#context.hasTypes!,
      fields: this.#context.fields,
      maxScore: best?.score,
      suggestions,
    };
  }

  /** Takes from each document what the response needs as soon as it is read, and lets go of the rest. */
  #search(request: SearchRequest): Promise<SearchResult> {
    const { plan, maxLength = Infinity } = this.#request, { innerHits } = this.#context;
    const addExtras = this.#extras();
    const needsText = plan.hits.source !== false || addExtras !== undefined ||
      this.#entry.isRouted ||
      innerHits.length > 0 || request.facets !== undefined;
    let length = 0;
    const visit = (hit: ShardHit) => {
      addExtras?.(hit);
      const _routing = this.#entry.isRouted ? routingIn(hit.text!) : undefined;
      if (_routing !== undefined) hit.extra = { _routing, ...hit.extra };
      if (innerHits.length === 0) this.#filter(hit);
      length += hit.text?.length ?? 0;
      return length < maxLength;
    };
    return this.#snapshot.search(
      withVisitor({ ...request, documents: needsText ? "text" : "none" }, visit),
    );
  }

  #filter(hit: ShardHit, source: SourceFilter = this.#request.plan.hits.source): void {
    const kept = hit.text && filterSource(hit.text, this.#entry.source);
    const text = kept && filterSource(kept, source);
    if (text === undefined) delete hit.text;
    else hit.text = text;
  }

  /** Leaves in the hits of facets only what the mapping lets responses show. */
  #prepareHitsOf(facets: Record<string, FacetResult> = {}): void {
    for (const { hits = [], buckets, combinations, facets: inner } of Object.values(facets)) {
      for (const hit of hits) {
        if (hit.nested) showNestedHit(hit, this.#context.mapping, this.#entry.source);
        else this.#filter(hit, true);
      }
      for (const bucket of buckets ?? combinations ?? []) this.#prepareHitsOf(bucket.facets);
      if (inner) this.#prepareHitsOf(inner);
    }
  }

  /** Pages through the hits until it has the first of enough groups. */
  async #collapse(request: SearchRequest, first: SearchResult): Promise<ShardHit[]> {
    const groups = new Map<string | undefined, ShardHit>();
    for (let { hits } = first; hits.length > 0;) {
      for (const hit of hits as ShardHit[]) {
        if (!groups.has(hit.group)) groups.set(hit.group, hit);
        if (groups.size === request.limit) return [...groups.values()];
      }
      const limit = Math.min(COLLAPSE_PAGE, this.#entry.limits.maxResultWindow);
      const page = { ...request, limit, countUpTo: 0, after: hits.at(-1)!.cursor };
      ({ hits } = await this.#search(page));
    }
    return [...groups.values()];
  }

  #collapsedField(name: string): FieldInfo {
    if (useColumn(name, this.#context) && name !== "_id" && name !== INDEX) {
      return this.#context.mapping.field(name)!;
    }
    throw illegal(`no mapping found for \`${name}\` in order to collapse on`);
  }

  /** Returns the function that gives a hit its `fields`, its group and its `matched_queries`, if it needs any. */
  #extras(): ((hit: ShardHit) => void) | undefined {
    const { named, mapping, index } = this.#context;
    const { fields: wanted, showsIndex, showsId, collapse, scriptFields } = this.#request.plan;
    if (named.size + wanted.length === 0 && collapse === undefined && !scriptFields) {
      return undefined;
    }
    const collapsed = collapse === undefined ? undefined : this.#collapsedField(collapse);
    const fields = wanted.flatMap(({ pattern, format }) =>
      mapping.matching(pattern).map((field) => ({
        field,
        format,
        name: pattern.includes("*") ? field.name : pattern,
      }))
    );
    return (hit) => {
      const document = (fields.length > 0 || collapsed) && parseExact(hit.text!);
      const matched = [...named.keys()].filter((_, at) => hit.features![at] !== null);
      const shown: Json = dictionary();
      let doc: Doc | undefined;
      const docOfHit = () => doc ??= docOf(hit, mappingOf(this.#snapshot), this.#runtime);
      const valuesOf = (field: FieldInfo, format?: string): unknown[] => {
        const computed = this.#runtime.get(field.name);
        if (computed === undefined) return fieldValues(document, field, format);
        return [...docOfHit().read(computed)].map(printerOf(field, format));
      };
      if (collapsed) {
        const [value = null] = valuesOf(collapsed);
        hit.group = stringifyExact(value === null ? null : plainValue(value as QueryValue));
        shown[collapse!] = [value];
      }
      if (showsIndex) shown[INDEX] = [index];
      if (showsId) shown._id = [hit.id];
      for (const { field, format, name } of fields) {
        const values = valuesOf(field, format);
        if (values.length > 0) shown[name] = values;
      }
      scriptFields?.(hit, docOfHit(), shown);
      hit.extra = {
        ...matched.length > 0 && { matched_queries: matched },
        ...Object.keys(shown).length > 0 && { fields: shown },
      };
    };
  }
}
