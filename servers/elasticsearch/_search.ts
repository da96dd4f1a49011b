/** One search, from its request to its result. */
import { callSafely } from "../../_internal/call_safely.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import {
  checkOptions,
  checkValue,
  either,
  integer,
  oneOf,
  type OptionRules,
} from "../../_internal/options.ts";
import { parseExact } from "./_exact_json.ts";
import type { QueryLeaf } from "./_field_info.ts";
import { RECORD } from "./_json.ts";
import { INVALID_ARGUMENT } from "./_mapping.ts";
import { release, retain } from "./_view.ts";
import { SearchError } from "./errors.ts";
import { NO_DOCS } from "./facets/values.ts";
import { compileFacets, type FacetSearch } from "./facets/compile_facets.ts";
import type { Query } from "./query.ts";
import { Collector } from "./query/collect.ts";
import { compile, namedAnalyzers } from "./query/compile.ts";
import { OutOfTime, QueryContext, type View } from "./query/context.ts";
import { COMPUTED, type Extended, INDEX_ORDER, OPENSEARCH_3_SCORES } from "./query/extensions.ts";
import { explainAll, hitOf, probe, textsOf } from "./query/hits.ts";
import type { Plan } from "./query/scorer.ts";
import { type Ranked, TopHits } from "./query/top_hits.ts";
import type { Hit, SearchRequest, SearchResult } from "./request.ts";
import { createHighlighter } from "./text/highlight.ts";

export const FORM_RULE = oneOf("object", "text", "none");
const RULES: OptionRules<SearchRequest> = {
  query: either("object", "string"),
  postFilter: "object",
  minScore: "number",
  limit: integer(0),
  offset: integer(0),
  sort: "array",
  after: "array",
  countUpTo: "nonNegative",
  stopAfter: integer(1),
  facets: RECORD,
  highlight: RECORD,
  explain: "boolean",
  features: RECORD,
  rerank: "object",
  documents: FORM_RULE,
  statistics: {
    expected: "the statistics of snapshots",
    test: (value) =>
      typeof value === "object" && value !== null &&
      Object.values(value).every((field) =>
        field?.documents >= 0 && field.length >= 0 && Array.isArray(field.terms) &&
        field.terms.every((term: unknown) => Array.isArray(term) && term[1] >= 0)
      ),
  },
  timeoutMs: "nonNegative",
  signal: "signal",
};
const POLICY = {
  ...INVALID_ARGUMENT,
  aliases: { size: "limit", from: "offset", aggs: "facets", filter: "postFilter" },
  // A filter that was meant to hide documents must not vanish with an unset variable.
  guards: ["postFilter"],
};

function checkRequest(given: SearchRequest | string, { limits }: View): SearchRequest {
  // A promise that was not awaited would pass for an empty request, which finds everything.
  if (typeof given === "object") checkValue("search()", "request", given, RECORD, POLICY);
  const request = typeof given === "string"
    ? { query: given }
    : checkOptions("search()", given, RULES, POLICY) ?? {};
  const { offset = 0, limit = 10, rerank, sort, after } = request;
  const refuse = (reason: string): never => {
    throw new SearchError("invalid_argument", `Cannot search: ${reason}`);
  };
  if (rerank) {
    const policy = { ...INVALID_ARGUMENT, required: ["window", "score"] };
    checkOptions("rerank", rerank, { window: integer(1), score: "function" }, policy);
    if (sort?.length || after) refuse('"rerank" goes with neither "sort" nor "after"');
  }
  if (Math.max(offset + limit, rerank?.window ?? 0) > limits.maxResultWindow) {
    refuse(`it reaches beyond the first ${limits.maxResultWindow} hits; page with "after"`);
  }
  return request;
}

/** Sees each hit as soon as it is read, and may change it. Returns whether further hits are wanted. */
type Visitor = (hit: Hit<unknown>) => boolean;

const visitors = new WeakMap<object, Visitor>();

/** Lets the server keep only a part of each document, and end a page by its size. */
export function withVisitor(request: SearchRequest, visitor: Visitor): SearchRequest {
  visitors.set(request, visitor);
  return request;
}

type Features = Record<string, number | null>;

class Search<Document> {
  readonly result: SearchResult<Document> = {
    hits: [],
    total: 0,
    isTotalExact: false,
    facets: {},
    timedOut: false,
  };
  readonly #context: QueryContext;
  readonly #request: SearchRequest;
  readonly #timeoutMs: number;
  readonly #leaves: QueryLeaf[] = [];

  constructor(view: View, request: SearchRequest, extended: Extended) {
    this.#request = request;
    this.#timeoutMs = Math.min(request.timeoutMs ?? Infinity, view.limits.searchTimeoutMs);
    this.#context = new QueryContext(view, this.#timeoutMs);
    this.#context.computed = extended[COMPUTED];
    this.#context.indexOrder = extended[INDEX_ORDER] ?? [];
    this.#context.hasOpenSearch3Scores = extended[OPENSEARCH_3_SCORES] ?? false;
    this.#context.shared = request.statistics;
  }

  /** Runs a step until it is done or the time is up. Later steps then get the time anew, for what was found. */
  #inTime(step: () => void): boolean {
    try {
      step();
      return true;
    } catch (error) {
      if (!(error instanceof OutOfTime) || this.#request.timeoutMs === undefined) throw error;
      this.result.timedOut = true;
      this.#context.extend(Math.max(this.#timeoutMs, 100));
      return false;
    }
  }

  async run(visit: Visitor | undefined): Promise<void> {
    const [context, request, result] = [this.#context, this.#request, this.result];
    const { offset = 0, limit = 10, countUpTo = 1_000, documents: form = "object", minScore } =
      request;
    const { segments } = context.view;
    const leaves: QueryLeaf[] = [];
    context.leaves = request.highlight && leaves;
    const plan = compile(context, request.query);
    context.leaves = undefined;
    for (const leaf of leaves) this.#leaves.push(leaf);
    const postFilter = request.postFilter && compile(context, request.postFilter);
    const features = Object.entries(request.features ?? {}).map(([name, query]) =>
      [name, compile(context, query)] as const
    );
    const highlight = request.highlight &&
      createHighlighter(
        request.highlight,
        leaves,
        (pattern) => context.view.mapping.matching(pattern),
        (query) => this.#leavesOf(query),
      );
    const search: FacetSearch = { context, form, needsScores: false, buckets: 0 };
    const facets = compileFacets(search, request.facets);
    const size = limit === 0 ? 0 : Math.max(offset + limit, request.rerank?.window ?? 0);
    const top = new TopHits(context, size, request.sort, request.after);
    const keep = facets === undefined ? "nothing" : search.needsScores ? "scores" : "documents";
    const collector = new Collector(context, top, {
      plan,
      postFilter,
      minScore,
      countUpTo,
      keep,
      stopAfter: request.stopAfter,
    });
    for (const [index, live] of segments.entries()) {
      if (!this.#inTime(() => collector.collect(live, index))) break;
      const turn = turnIfDue(live.segment.size >>> 8);
      if (turn) await turn;
      request.signal?.throwIfAborted();
    }
    result.total = collector.total;
    result.isTotalExact = collector.isTotalExact && !result.timedOut;
    if (collector.stoppedEarly) result.stoppedEarly = true;
    context.scores = collector.scores;
    if (facets) {
      this.#inTime(() =>
        result.facets = facets(segments.map((_, i) => collector.matches[i]?.view() ?? NO_DOCS))
      );
    }
    const page = this.#rerank(top.best, features).slice(offset, offset + limit);
    const explanations = request.explain ? explainAll(context, plan, page) : [];
    for (const [place, ranked] of page.entries()) {
      const record = segments[ranked.index]!.segment.stored.get(
        ranked.doc,
        form !== "none" || highlight !== undefined,
      );
      const hit = hitOf<Document>(record, form, ranked.score, top.shown(ranked));
      const reason = explanations[place];
      if (reason) {
        hit.explanation = reason.value === hit.score
          ? reason
          : { value: hit.score, description: "ranked anew, from:", details: [reason] };
      }
      if (ranked.features) hit.features = ranked.features;
      if (highlight) {
        hit.highlights = highlight(
          textsOf(context, this.#leaves, ranked, parseExact(record.text)),
        );
        this.#nameByAliases(hit.highlights);
      }
      result.hits.push(hit);
      if (visit?.(hit) === false) return;
    }
  }

  /** Finds the parts of a query that is only highlighted. */
  #leavesOf(query: Query): QueryLeaf[] {
    const leaves: QueryLeaf[] = [];
    this.#context.leaves = leaves;
    compile(this.#context, query);
    this.#context.leaves = undefined;
    for (const leaf of leaves) this.#leaves.push(leaf);
    return leaves;
  }

  /** Gives highlights the names by which the request asked for them. */
  #nameByAliases(highlights: Record<string, string[]>): void {
    const { fields = [] } = this.#request.highlight!;
    const names: readonly string[] = Array.isArray(fields) ? fields : Object.keys(fields);
    for (const name of names) {
      const target = this.#context.view.mapping.field(name)?.name ?? name;
      if (target === name || !Object.hasOwn(highlights, target)) continue;
      highlights[name] = highlights[target]!;
      if (!names.includes(target)) delete highlights[target];
    }
  }

  /** Adds the features, and orders the window by the caller's function. */
  #rerank(
    best: Ranked[],
    plans: readonly (readonly [string, Plan])[],
  ): (Ranked & { features?: Features })[] {
    const { rerank, features } = this.#request;
    if (!rerank && !features) return best;
    const scores = plans.map(([, plan]) =>
      probe(this.#context, plan, best, (scorer) => scorer.score())
    );
    const all = best.map((ranked, place) => {
      const own: Features = Object.fromEntries(
        plans.map(([name], i) => [name, scores[i]![place] ?? null]),
      );
      const score = rerank && place < rerank.window
        ? rerank.score(ranked.score, own)
        : ranked.score;
      if (Number.isFinite(score)) return { ...ranked, score, ...features && { features: own } };
      // If it is a promise, its rejection must not end the process.
      callSafely(() => score);
      throw new SearchError(
        "invalid_argument",
        `Cannot search: "rerank" returned ${score}, not a number`,
      );
    });
    return [...all.splice(0, rerank?.window ?? 0).sort((a, b) => b.score - a.score), ...all];
  }
}

export async function search<Document>(
  view: View,
  given: SearchRequest | string,
): Promise<SearchResult<Document>> {
  const request = checkRequest(given, view);
  request.signal?.throwIfAborted();
  const running = new Search<Document>(retain(view), request, Object(given));
  try {
    const analyzers = namedAnalyzers([
      request.query,
      request.postFilter,
      request.features,
      request.facets,
      request.sort,
      request.highlight,
    ]);
    if (analyzers.length > 0) await view.mapping.analysis.load(analyzers);
    await running.run(typeof given === "object" ? visitors.get(given) : undefined);
  } catch (error) {
    if (!(error instanceof OutOfTime)) throw error;
    if (request.timeoutMs === undefined) {
      throw new SearchError(
        "timeout",
        `Cannot finish the search in ${view.limits.searchTimeoutMs} ms: raise the limit ` +
          '"searchTimeoutMs", or give the search a timeout to get a partial result',
      );
    }
    running.result.timedOut = true;
  } finally {
    release(view);
  }
  return running.result;
}

/** A count has no time limit. */
export async function count(view: View, query: Query | string | undefined): Promise<number> {
  if (query === null) checkValue("count()", "query", query, RULES.query, POLICY);
  if (query === undefined) return view.segments.reduce((sum, live) => sum + live.documents, 0);
  const limits = { ...view.limits, searchTimeoutMs: Infinity };
  return (await search({ ...view, limits }, { query, limit: 0, countUpTo: Infinity })).total;
}
