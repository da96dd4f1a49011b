/** The hits and facets of the console's search page, for any index. */
import { escape } from "@std/html";
import { systemClock } from "../../../_internal/time.ts";
import {
  type Explanation,
  type Field,
  type Fields,
  type Hit,
  parseQueryString,
  type Query,
  type SearchIndex,
} from "../../../servers/elasticsearch/mod.ts";
import { parse, stringify } from "../../../parser/json/mod.ts";
import { safeHtml } from "../../../web/mod.ts";
import { textOf } from "../../console/grid.ts";

/** A search, as the page's URL holds it. */
export interface Search {
  readonly text: string;
  /** The chosen values of facets, as `field:value`. */
  readonly filters: readonly string[];
  readonly offset: number;
}

/** The parts of the response to `_search` that the page shows. */
interface SearchResponse {
  readonly error?: { reason: string; root_cause?: { reason: string }[] };
  readonly took: number;
  readonly timed_out: boolean;
  readonly hits: { total: { value: number }; hits: { _id: string; _source?: object }[] };
  readonly aggregations?: object;
}

/** An object with none of these members is a bare query, and not the body of a request. */
const BODY_MEMBERS = ["query", "aggs", "aggregations", "sort", "size", "from", "_source", "knn"];
const PAGE_SIZE = 10;
const MAX_FACETS = 3;
const MAX_FIELDS = 40;
const TIMEOUT_MS = 2_000;
const MAX_SOURCE_LENGTH = 20_000;
const PREVIEW_LENGTH = 200;
const whole = new Intl.NumberFormat("en-US");

/** Lists the fields outside of nested objects, with their variants. */
function leavesOf(fields: Fields = {}, prefix = ""): { name: string; type: string }[] {
  return Object.entries(fields as Record<string, Field>).flatMap(
    ([key, { type, fields, variants }]) => {
      const name = prefix + key;
      return type === "object"
        ? leavesOf(fields, `${name}.`)
        : [{ name, type }, ...leavesOf(variants, `${name}.`)];
    },
  );
}

/** Finds all words, of which the last may be unfinished, or the phrase between quotes. */
function queryOf(text: string, fields: string[], weighted: string[]): Query {
  if (text.trim() === "") return { type: "all" };
  if (/^\s*"/.test(text)) return { type: "match", text, fields: weighted, mode: "phrase" };
  const words: Query = {
    type: "match",
    text,
    fields: weighted,
    combine: "cross",
    operator: "and",
    tieBreaker: 0.5,
  };
  if (/\s$/.test(text)) return words;
  return {
    type: "best",
    queries: [words, {
      type: "match",
      text,
      fields,
      mode: "wordsPrefix",
      operator: "and",
      boost: 0.3,
    }],
  };
}

/** Whether a text is in Lucene's syntax: it names a field, or has an operator or a wildcard. */
function isQueryString(text: string, names: readonly string[], isProse: boolean): boolean {
  const known = ["_id", "_exists_", ...names];
  const fields = text.matchAll(/(?:^|[\s(+!-])(?<name>[^\s():"+!-][^\s():"]*):/g);
  if (fields.some(({ groups }) => known.includes(groups!["name"]!))) return true;
  return !isProse && /\b(?:AND|OR|NOT) |\*/.test(text);
}

/** Splits the chosen value of a facet. */
function termOf(filter: string): { field: string; value: string } {
  const at = filter.indexOf(":");
  return { field: filter.slice(0, Math.max(at, 0)), value: filter.slice(at + 1) };
}

function pagingOf(search: Search, total: number, linkTo: (search: Search) => string) {
  const { text, filters, offset } = search;
  return {
    clear: filters.length > 0 && linkTo({ text, filters: [], offset: 0 }),
    previous: offset > 0 && linkTo({ ...search, offset: Math.max(offset - PAGE_SIZE, 0) }),
    next: offset + PAGE_SIZE < total && linkTo({ ...search, offset: offset + PAGE_SIZE }),
  };
}

function summaryOf(total: number, elapsedMs: number, timedOut: boolean): string {
  const matches = `${whole.format(total)} ${total === 1 ? "match" : "matches"}`;
  return `${matches} in ${elapsedMs} ms${timedOut ? ", when time ran out" : ""}`;
}

function reasonOf({ value, description, details }: Explanation, indent = ""): string {
  const own = `${indent}${Number(value.toPrecision(4))}  ${description}`;
  return [own, ...details.map((detail) => reasonOf(detail, `${indent}  `))].join("\n");
}

function hitOf(
  { id, score, document, highlights = {}, explanation }: Hit,
  linkOf: (hit: { id: string; document: object }) => string | undefined,
) {
  const marked = Object.entries(highlights);
  const isTitle = ([name]: [string, unknown]) => /^title(?:\.|$)/.test(name);
  const plain = typeof document.text === "string" ? document.text : stringify(document);
  const body = marked.find(([name]) => /^text(?:\.|$)/.test(name)) ??
    marked.find((entry) => !isTitle(entry));
  // The highlighter has escaped the fragments.
  return {
    id,
    showsId: Boolean(document.title),
    source: textOf(stringify(document, { indent: 2 }), MAX_SOURCE_LENGTH),
    link: linkOf({ id, document }),
    title: safeHtml(
      marked.find(isTitle)?.[1][0] ??
        escape(typeof document.title === "string" && document.title ? document.title : id),
    ),
    text: safeHtml(body?.[1].join(" … ") ?? escape(plain.slice(0, PREVIEW_LENGTH))),
    score: score.toFixed(2),
    reason: explanation && reasonOf(explanation),
  };
}

async function correctionOf(
  index: SearchIndex,
  text: string,
  fields: string[],
): Promise<string | undefined> {
  using snapshot = index.snapshot();
  const lengthOf = (name: string) => snapshot.fieldStatistics(name).length;
  const [field] = fields.toSorted((one, other) => lengthOf(other) - lengthOf(one));
  return field && (await index.didYouMean({ field, text, limit: 1 }))[0]?.text;
}

/** Runs a search, and returns what the template shows. `linkTo` makes the URL of another search. */
export async function resultsOf(
  index: SearchIndex,
  search: Search,
  linkTo: (search: Search) => string,
  linkOf: (hit: { id: string; document: object }) => string | undefined,
  signal: AbortSignal,
) {
  const { text, filters, offset } = search;
  const schema = index.schema();
  const leaves = leavesOf(schema.fields);
  const namesOf = (type: string) =>
    leaves.filter((leaf) => leaf.type === type).map(({ name }) => name);
  const texts = namesOf("text").slice(0, MAX_FIELDS);
  const searchFields = (schema.meta as { searchFields?: string[] } | undefined)?.searchFields;
  const filter = filters.map((one): Query => ({ type: "term", ...termOf(one) }));

  const exact = namesOf("keyword").slice(0, MAX_FIELDS)
    .map((field): Query => ({ type: "term", field, value: text.trim(), boost: 0.1 }));
  const hasWords = (searchFields ?? texts).length > 0 || text.trim() === "";
  const words = hasWords ? [queryOf(text, texts, searchFields ?? texts)] : [];
  const query: Query = words.length + exact.length === 0 ||
      isQueryString(text, leaves.map(({ name }) => name), !!searchFields)
    ? parseQueryString(text, index, { operator: "and" })
    : { type: "best", queries: [...words, ...exact] };

  using snapshot = index.snapshot();
  // A field whose first values belong to one document each, such as a title, narrows nothing.
  const groups = namesOf("keyword").filter((name) => {
    let looked = 0;
    for (const { documents } of snapshot.terms(name)) {
      if (documents > 1 || ++looked === 20) return documents > 1;
    }
    return false;
  }).slice(0, MAX_FACETS);
  const startMs = systemClock.monotonic();
  const { hits, total, facets, timedOut } = await snapshot.search({
    query: { type: "bool", must: [query], filter },
    limit: PAGE_SIZE,
    offset,
    facets: Object.fromEntries(groups.map((field) => [field, { type: "terms", field, size: 8 }])),
    highlight: {
      fields: { "*": {}, "title*": { fragments: 0 } },
      preTag: "<mark>",
      postTag: "</mark>",
      fragments: 2,
      fragmentLength: 140,
    },
    countUpTo: Infinity,
    explain: text.trim() !== "",
    timeoutMs: TIMEOUT_MS,
    signal,
  });
  const elapsedMs = Math.ceil(systemClock.monotonic() - startMs);
  const meant = total === 0 ? await correctionOf(index, text, texts) : undefined;
  const toggle = (one: string) =>
    linkTo({
      text,
      offset: 0,
      filters: filters.includes(one) ? filters.filter((other) => other !== one) : [...filters, one],
    });
  return {
    summary: summaryOf(total, elapsedMs, timedOut),
    isEmpty: total === 0,
    hits: hits.map((hit) => hitOf(hit, linkOf)),
    meant: meant && { text: meant, link: linkTo({ ...search, text: meant }) },
    ...pagingOf(search, total, linkTo),
    facets: groups.map((field) => ({
      name: field.replace(/\.keyword$/, ""),
      values: (facets[field]?.buckets ?? []).map(({ key, count }) => ({
        key,
        count: whole.format(count),
        link: toggle(`${field}:${key}`),
        isChosen: filters.includes(`${field}:${key}`),
      })),
    })).filter(({ values }) => values.length > 0),
  };
}

/** Runs a query or a request's body in JSON through `send`, and returns what the template shows. */
export async function resultsOfJson(
  send: (body: string) => Promise<Response>,
  search: Search,
  linkTo: (search: Search) => string,
): Promise<object> {
  let typed: Record<string, unknown>;
  try {
    typed = parse(search.text, { numbers: "source" }) as Record<string, unknown>;
  } catch (error) {
    return { problem: (error as Error).message };
  }

  const isBare = Object.keys(typed).length > 0 && !BODY_MEMBERS.some((name) => name in typed);
  const body = isBare ? { query: typed } : typed;
  const filter = search.filters.map(termOf).map(({ field, value }) => ({
    term: { [field]: value },
  }));
  const response = await send(stringify({
    from: search.offset,
    size: PAGE_SIZE,
    timeout: `${TIMEOUT_MS}ms`,
    ...body,
    track_total_hits: true,
    ...filter.length > 0 && { query: { bool: { must: body["query"] ?? [], filter } } },
  }));
  const answer: unknown = parse(await response.text(), { numbers: "source" });
  const { error, took, timed_out: timedOut, hits, aggregations } = answer as SearchResponse;
  if (error) return { problem: (error.root_cause?.[0] ?? error).reason ?? String(error) };

  const total = Number(hits.total.value);
  const isPaged = !("size" in body || "from" in body);
  return {
    results: {
      summary: summaryOf(total, took, timedOut),
      isEmpty: total === 0,
      aggregations: aggregations && stringify(aggregations, { indent: 2 }),
      hits: hits.hits.map(({ _id, _source = {} }) => ({
        title: _id,
        source: textOf(stringify(_source, { indent: 2 }), MAX_SOURCE_LENGTH),
        text: textOf(stringify(_source), PREVIEW_LENGTH),
      })),
      ...pagingOf(search, isPaged ? total : 0, linkTo),
    },
  };
}
