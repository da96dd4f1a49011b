/** The body of a search, read as far as that is possible without an index. */
import type { Query } from "../query.ts";
import { defined } from "../query_string/leaves.ts";
import type { QueryValue } from "../schema.ts";
import type { HighlightOptions, HighlightStyle } from "../text/highlight_options.ts";
import type { Level } from "./aggregations/aggregation.ts";
import { readLevel } from "./aggregations/tree.ts";
import { illegal, invalidRequest, malformed } from "./_failure.ts";
import { type HitOptions, readHitOptions } from "./_hits.ts";
import { INDEX } from "./_index_field.ts";
import type { QueryContext } from "./_query_context.ts";
import { filterOf } from "./_query_dsl.ts";
import { dictionary, isObject, isValue, type Json, readAll, Reader } from "./_reader.ts";
import { readNeighbourCount } from "./fields/knn.ts";
import { readScriptFields, type ScriptFields } from "./fields/script_fields.ts";
import { readSuggesters, type Suggester } from "./_suggesters.ts";

export interface Rescore {
  window: number;
  query: unknown;
  combine(score: number, second: number | null): number;
}

const SCORE_MODES = {
  total: (one: number, other: number) => one + other,
  multiply: (one: number, other: number) => one * other,
  avg: (one: number, other: number) => (one + other) / 2,
  max: Math.max,
  min: Math.min,
};

function readStyle(reader: Reader): HighlightStyle {
  const encoder = reader.choice("encoder", "default", "html"), order = reader.string("order");
  reader.part = "highlight";
  const isStyled = reader.choice("tags_schema", "default", "styled") === "styled";
  reader.choice("type", "unified", "plain", "fvh");
  return defined<HighlightStyle>({
    preTag: reader.strings("pre_tags")?.[0] ?? (isStyled ? '<em class="hlt1">' : undefined),
    postTag: reader.strings("post_tags")?.[0],
    escapeHtml: encoder && encoder === "html",
    fragments: reader.integer("number_of_fragments"),
    fragmentLength: reader.integer("fragment_size"),
    order: order === undefined ? undefined : order === "score" ? "score" : "text",
    noMatchLength: reader.integer("no_match_size"),
    requireFieldMatch: reader.boolean("require_field_match"),
    // It is translated for each index.
    query: reader.object("highlight_query") as Query | undefined,
  });
}

export function readHighlight(reader: Reader): HighlightOptions {
  const fields = (reader.list("fields") ?? [])
    .flatMap((item) => Object.entries(new Reader("fields", item).json))
    .map(([name, style]): [string, HighlightStyle] => [name, readAll(name, style, readStyle)]);
  return { escapeHtml: false, ...readStyle(reader), fields: dictionary(fields) };
}

/** Translates the `highlight_query`s. */
export function highlightFor(options: HighlightOptions, context: QueryContext): HighlightOptions {
  const translated = (style: HighlightStyle): HighlightStyle =>
    style.query ? { ...style, query: filterOf(style.query, context) } : style;
  const fields = Object.entries(options.fields as Record<string, HighlightStyle>);
  return {
    ...translated(options),
    fields: dictionary(fields.map(([name, style]) => [name, translated(style)])),
  };
}

function readCollapse(reader: Reader): { field: string; innerHits: Json[] } {
  const innerHits = (reader.list("inner_hits") ?? []).map((one) =>
    new Reader("inner_hits", one).json
  );
  return { field: reader.string("field") ?? reader.missing("field"), innerHits };
}

function readRescore(reader: Reader): Rescore {
  const window = reader.integer("window_size") ?? 10;
  return reader.inner("query", (options): Rescore => {
    const first = options.number("query_weight") ?? 1;
    const second = options.number("rescore_query_weight") ?? 1;
    const mode = options.choice("score_mode", "total", "multiply", "avg", "max", "min") ?? "total";
    return {
      window,
      query: options.any("rescore_query") ?? options.missing("rescore_query"),
      combine: (score, other) =>
        other === null ? score * first : SCORE_MODES[mode](score * first, other * second),
    };
  }) ?? reader.missing("query");
}

function readFields(reader: Reader, name: string): { pattern: string; format?: string }[] {
  return (reader.list(name) ?? []).map((item) =>
    readAll(name, isObject(item) ? item : { field: item }, (field) => {
      field.ignore("include_unmapped");
      const pattern = field.string("field") ?? field.missing("field");
      return { pattern, ...defined<object>({ format: field.string("format") }) };
    })
  );
}

/** Returns the number up to which hits are counted, or -1 if the response has no total. */
function readCountLimit(reader: Reader): number {
  const given = reader.string("track_total_hits");
  if (given === "true" || given === "false") return given === "true" ? Infinity : -1;
  return reader.integer("track_total_hits", -1) ?? 10_000;
}

/** It travels to other servers as the body from which it was read. */
export class SearchPlan {
  readonly #body: Json;
  readonly query: unknown;
  /** The searches for nearest vectors whose hits are added to those of the query, each with its `k`. */
  readonly knn: (Json & { k: number })[];
  /** The definitions of its own runtime fields. */
  readonly runtime: Json;
  readonly postFilter: unknown;
  readonly from: number;
  readonly size: number;
  readonly hits: HitOptions;
  readonly after: (QueryValue | null)[] | undefined;
  readonly countUpTo: number;
  readonly minScore: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly explains: boolean;
  readonly aggregations: Level;
  readonly highlight: HighlightOptions | undefined;
  readonly suggesters: Suggester[];
  readonly fields: { pattern: string; format?: string }[];
  readonly scriptFields: ScriptFields | undefined;
  /** Whether `docvalue_fields` asks for `_index`. */
  readonly showsIndex: boolean;
  readonly showsId: boolean;
  readonly terminateAfter: number | undefined;
  readonly indexBoosts: [pattern: string, boost: number][];
  readonly rescore: Rescore | undefined;
  readonly collapse: string | undefined;
  /** The searches that are run for each group of `collapse`. */
  readonly groupHits: Json[];
  readonly pit: { id: string; keepAliveMs: number | undefined } | undefined;

  constructor(body: Json) {
    const reader = new Reader("search", this.#body = body);
    this.query = reader.any("query");
    this.postFilter = reader.any("post_filter");
    this.from = reader.integer("from") ?? 0;
    this.suggesters = reader.inner("suggest", readSuggesters) ?? [];
    this.aggregations = readLevel(reader);
    this.size = reader.integer("size") ?? 10;
    this.knn = (reader.list("knn") ?? []).map((json) => {
      const options = new Reader("knn", json);
      if (options.string("field") === undefined) options.missing("field");
      return { ...options.json, k: readNeighbourCount(options, this.size) };
    });
    const isSuggestOnly = this.suggesters.length > 0 && this.aggregations.aggregations.length === 0;
    if (isSuggestOnly || this.knn.length > 0) this.query ??= { match_none: {} };
    this.runtime = { ...reader.object("runtime_mappings"), ...reader.object("derived") };
    this.hits = readHitOptions(reader);
    this.after = reader.array("search_after") as typeof this.after;
    this.countUpTo = readCountLimit(reader);
    this.minScore = reader.number("min_score");
    this.timeoutMs = reader.duration("timeout");
    this.explains = reader.boolean("explain") ?? false;
    this.highlight = reader.inner("highlight", readHighlight);
    this.fields = ["fields", "docvalue_fields", "stored_fields"]
      .flatMap((name) => readFields(reader, name));
    this.showsIndex = readFields(reader, "docvalue_fields").some(({ pattern }) =>
      pattern === INDEX
    );
    this.showsId = this.fields.some(({ pattern }) => pattern === "_id");
    this.terminateAfter = reader.integer("terminate_after") || undefined;
    this.indexBoosts = (reader.list("indices_boost") ?? []).flatMap((item) => {
      const boosts = new Reader("indices_boost", item);
      return boosts.unread().map((name): [string, number] => [name, boosts.number(name) ?? 1]);
    });
    this.scriptFields = reader.inner("script_fields", readScriptFields);
    if (("stored_fields" in body || this.scriptFields) && !("_source" in body)) {
      this.hits.source = false;
    }
    const [rescore, second] = reader.list("rescore") ?? [];
    if (second) throw reader.error("supports only one [rescore]");
    this.rescore = rescore === undefined ? undefined : readAll("rescore", rescore, readRescore);
    const collapse = reader.inner("collapse", readCollapse);
    this.collapse = collapse?.field;
    this.groupHits = collapse?.innerHits ?? [];
    this.pit = reader.inner("pit", (pit) => ({
      id: pit.string("id") ?? pit.missing("id"),
      keepAliveMs: pit.duration("keep_alive"),
    }));
    reader.finish();
    this.#check();
  }

  #check(): void {
    const { after, rescore, hits: { sort } } = this;
    if (this.aggregations.parents.length > 0) {
      throw malformed("a pipeline needs a parent with several buckets");
    }
    if (rescore && (sort.length > 0 || after || this.collapse)) {
      throw illegal("Cannot use [rescore] together with [sort], [search_after] or [collapse]");
    }
    if (after === undefined) return;
    if (this.from > 0) {
      throw invalidRequest("[from] parameter must be set to 0 when [search_after] is used");
    }
    const extra = after.length - Math.max(1, sort.length);
    if (
      !after.every((value) => value === null || isValue(value)) ||
      (extra !== 0 && (extra !== 1 || !this.pit))
    ) {
      throw illegal(`search_after has ${after.length} value(s) but sort has ${sort.length}.`);
    }
  }

  toJSON(): Json {
    return this.#body;
  }
}
