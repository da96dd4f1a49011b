/** The hits and facets of the console's search page, for any index. */
import { escape } from "@std/html";
import { systemClock } from "../../../_internal/time.ts";
import type {
  Explanation,
  Field,
  Fields,
  Hit,
  Query,
  SearchIndex,
} from "../../../kv/search/mod.ts";
import { safeHtml } from "../../../web/mod.ts";

/** A search, as the page's URL holds it. */
export interface Search {
  readonly text: string;
  /** The chosen values of facets, as `field:value`. */
  readonly filters: readonly string[];
  readonly offset: number;
}

const PAGE_SIZE = 10;
const MAX_FACETS = 3;
const MAX_FIELDS = 40;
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
  const plain = typeof document.text === "string" ? document.text : JSON.stringify(document);
  const body = marked.find(([name]) => /^text(?:\.|$)/.test(name)) ??
    marked.find((entry) => !isTitle(entry));
  // The highlighter has escaped the fragments.
  return {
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
  const weighted = (schema.meta as { searchFields?: string[] } | undefined)?.searchFields ?? texts;
  const filter = filters.map((one): Query => {
    const at = one.indexOf(":");
    return { type: "term", field: one.slice(0, Math.max(at, 0)), value: one.slice(at + 1) };
  });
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
    query: { type: "bool", must: [queryOf(text, texts, weighted)], filter },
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
    timeoutMs: 2_000,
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
    summary: `${whole.format(total)} ${total === 1 ? "match" : "matches"} in ${elapsedMs} ms${
      timedOut ? ", when time ran out" : ""
    }`,
    hits: hits.map((hit) => hitOf(hit, linkOf)),
    meant: meant && { text: meant, link: linkTo({ ...search, text: meant }) },
    clear: filters.length > 0 && linkTo({ text, filters: [], offset: 0 }),
    previous: offset > 0 && linkTo({ ...search, offset: Math.max(offset - PAGE_SIZE, 0) }),
    next: offset + PAGE_SIZE < total && linkTo({ ...search, offset: offset + PAGE_SIZE }),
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
