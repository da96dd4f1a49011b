/** Compiles facets into functions over sets of documents. A bucket's facets run on that bucket's set. */
import {
  checkOptions,
  checkValue,
  either,
  integer,
  oneOf,
  type Rule,
} from "../../../_internal/options.ts";
import { RECORD } from "../_json.ts";
import { SearchError } from "../errors.ts";
import type { Facet, Facets, FilterFacet, HitsFacet, ScopeFacet } from "../facet.ts";
import type { Query } from "../query.ts";
import { INVALID_QUERY, invalidQuery, VALUE } from "../query/check.ts";
import { compile } from "../query/compile.ts";
import type { QueryContext } from "../query/context.ts";
import { type DocumentForm, hitOf } from "../query/hits.ts";
import { TopHits } from "../query/top_hits.ts";
import type { SearchDocument } from "../schema.ts";
import { IntList } from "../storage/packing.ts";
import { type Bits, END, hasBit, makeBits, nextBit, previousBit, setBit } from "../storage/bits.ts";
import {
  COMPILER,
  type CustomFacet,
  type FacetScope,
  type Runner,
  type Runners,
} from "./runner.ts";
import { countDocuments, type Documents } from "./values.ts";
import { compositeFacet } from "./composite.ts";
import { histogramFacet, INTERVAL, rangeFacet } from "./intervals.ts";
import { cardinalityFacet, percentilesFacet, statsFacet } from "./metrics.ts";
import { termsFacet } from "./terms.ts";

/** Elasticsearch's limit. */
const MAX_HITS = 100;
const FIELD = { field: "string", missing: VALUE } as const;
const BUCKETS = { facets: RECORD } as const;
const LIST = either("array", "string");

/** The rules of each kind's properties, and then those that it must have. */
const SHAPES: Record<Facet["type"], [Record<string, Rule>, ...string[]]> = {
  terms: [{
    ...FIELD,
    ...BUCKETS,
    size: integer(1),
    minCount: integer(0),
    order: "array",
    include: LIST,
    exclude: LIST,
    partition: "object",
  }, "field"],
  range: [{ ...FIELD, ...BUCKETS, ranges: "array" }, "field", "ranges"],
  histogram: [
    {
      ...FIELD,
      ...BUCKETS,
      interval: either(INTERVAL, oneOf("auto")),
      maxIntervals: integer(1),
      offset: "number",
      timeZone: "string",
      minCount: integer(0),
      extend: "object",
    },
    "field",
    "interval",
  ],
  composite: [{ ...BUCKETS, sources: "array", size: integer(1), after: "array" }, "sources"],
  stats: [FIELD, "field"],
  percentiles: [{ ...FIELD, percents: "array", sampleSize: integer(2) }, "field", "percents"],
  cardinality: [{ ...FIELD, sampleSize: integer(2) }, "field"],
  filter: [{ ...BUCKETS, query: "object" }, "query"],
  nested: [{ ...BUCKETS, path: "string" }, "path"],
  parent: [{ ...BUCKETS, path: "string" }],
  global: [BUCKETS],
  hits: [{ limit: integer(1, MAX_HITS), sort: "array" }],
};
const TYPE = oneOf(...Object.keys(SHAPES));

function checkFacet(name: string, facet: Facet): Facet {
  const owner = `the facet "${name}"`;
  const [rules, ...required] = SHAPES[checkValue(owner, "type", facet?.type, TYPE, INVALID_QUERY)];
  return checkOptions(owner, facet, { ...rules, type: "any" } as never, {
    ...INVALID_QUERY,
    required,
  });
}

/** The state that all facets of a search share. */
export interface FacetSearch {
  readonly context: QueryContext;
  readonly form: DocumentForm;
  /** Set by compiling a facet that needs `scores`. */
  needsScores: boolean;
  buckets: number;
}

class Scope implements FacetScope {
  readonly context: QueryContext;
  readonly #search: FacetSearch;
  /** The nested field whose objects the sets hold, or "". */
  readonly #path: string;
  readonly #depth: number;

  constructor(search: FacetSearch, path: string, depth: number) {
    this.context = search.context;
    this.#search = search;
    this.#path = path;
    this.#depth = depth;
  }

  inner(facets: Facets | undefined, path: string = this.#path): Runners | undefined {
    if (facets === undefined) return undefined;
    const { maxQueryDepth } = this.context.view.limits;
    if (this.#depth >= maxQueryDepth) {
      throw invalidQuery(`its facets are nested more than ${maxQueryDepth} deep`);
    }
    const scope = new Scope(this.#search, path, this.#depth + 1);
    const runners = Object.entries(facets).map(([name, facet]) =>
      [
        name,
        (facet as CustomFacet)?.[COMPILER]?.(scope) ?? scope.#runner(checkFacet(name, facet)),
      ] as const
    );
    return (documents) => Object.fromEntries(runners.map(([name, run]) => [name, run(documents)]));
  }

  countBuckets(count: number): void {
    const { maxBuckets } = this.context.view.limits;
    if ((this.#search.buckets += count) <= maxBuckets) return;
    throw new SearchError(
      "too_many_buckets",
      `Cannot compute the facets: they have more than ${maxBuckets} buckets`,
    );
  }

  everything(path: string = this.#path): Documents {
    return this.context.view.segments.map((live) => {
      const level = live.segment.level(path);
      const docs = new IntList();
      for (let doc = nextBit(level, 0); doc !== END; doc = nextBit(level, doc + 1)) {
        if (live.isLive(doc)) docs.push(doc);
      }
      return docs.view();
    });
  }

  requireInScope(field: string): void {
    const { nestedPath: home, levels } = this.context.field(field) ?? {};
    if (levels !== undefined && !levels.includes(this.#path)) {
      const place = home === "" ? "a parent facet" : `a nested facet of "${home}"`;
      throw invalidQuery(`"${field}" is only counted inside ${place}`);
    }
  }

  #runner(facet: Facet): Runner {
    if ("field" in facet) this.requireInScope(facet.field);
    if ("field" in facet && this.context.computed?.get(facet.field)?.needsScores) {
      this.#search.needsScores = true;
    }
    switch (facet.type) {
      case "terms":
        return termsFacet(this, facet);
      case "range":
        return rangeFacet(this, facet);
      case "histogram":
        return histogramFacet(this, facet);
      case "composite":
        return compositeFacet(this, facet);
      case "stats":
        return statsFacet(this, facet);
      case "percentiles":
        return percentilesFacet(this, facet);
      case "cardinality":
        return cardinalityFacet(this, facet);
      case "hits":
        return this.#hits(facet);
      case "filter":
        return this.#single(facet, this.#path, this.filter(facet.query));
      case "global":
        return this.#single(facet, "", () => this.everything(""));
      default:
        return this.#single(facet, facet.path ?? "", this.#changeLevel(facet));
    }
  }

  #single(
    { facets }: FilterFacet | ScopeFacet,
    path: string,
    select: (documents: Documents) => Documents,
  ): Runner {
    const inner = this.inner(facets, path);
    return (documents) => {
      const selected = select(documents);
      return { count: countDocuments(selected), ...inner && { facets: inner(selected) } };
    };
  }

  keepScores(): void {
    this.#search.needsScores = true;
  }

  filter(query: Query): (documents: Documents) => Documents {
    const plan = compile(this.context, query, this.#path);
    const matching = (index: number): Bits => {
      const live = this.context.view.segments[index]!;
      const bits = makeBits(live.segment.size);
      const scorer = plan(live, index);
      for (let doc = scorer?.advance(0) ?? END; doc !== END; doc = scorer!.advance(doc + 1)) {
        this.context.poll();
        setBit(bits, doc);
      }
      return bits;
    };
    const known: Bits[] = [];
    return (documents) =>
      documents.map((docs, index) =>
        docs.filter((doc) => hasBit(known[index] ??= matching(index), doc))
      );
  }

  #changeLevel({ type, path = "" }: ScopeFacet): (documents: Documents) => Documents {
    const [outer, inner] = type === "nested" ? [this.#path, path] : [path, this.#path];
    const { mapping, segments } = this.context.view;
    if (path !== "" && mapping.field(path)?.type !== "nested") {
      throw invalidQuery(`"${path}" is not a nested field`);
    }
    if (inner === "" || outer !== "" && !inner.startsWith(`${outer}.`)) {
      throw invalidQuery(`a ${type} facet cannot lead from "${this.#path}" to "${path}"`);
    }
    return (documents) =>
      documents.map((docs, index) => {
        const { segment } = segments[index]!;
        const [parents, objects] = [segment.level(outer), segment.level(inner)];
        const found = new IntList();
        let last = -1;
        for (const doc of docs) {
          if (type === "parent") {
            if (doc > last) found.push(last = nextBit(parents, doc));
            continue;
          }
          for (let object = previousBit(parents, doc) + 1; object < doc; object++) {
            if (hasBit(objects, object)) found.push(object);
          }
        }
        return found.view();
      });
  }

  #hits({ limit = 3, sort }: HitsFacet): Runner {
    const search = this.#search;
    const { segments } = this.context.view;
    const path = this.#path;
    search.needsScores = true;
    const start = (): TopHits => new TopHits(this.context, limit, sort, undefined, path);
    start();
    return (documents) => {
      const top = start();
      documents.forEach((docs, index) => {
        if (docs.length === 0) return;
        const { segment } = segments[index]!;
        top.enter(segment, index);
        for (const doc of docs) {
          const root = path === "" ? doc : nextBit(segment.level(""), doc);
          top.offer(doc, () => this.context.scores[index]?.[root] ?? 0);
        }
        top.leave();
      });
      this.countBuckets(top.best.length);
      return {
        count: countDocuments(documents),
        hits: top.best.map((ranked) => {
          const { segment } = segments[ranked.index]!;
          const root = path === "" ? ranked.doc : nextBit(segment.level(""), ranked.doc);
          const record = segment.stored.get(root, search.form !== "none");
          const hit = hitOf<SearchDocument>(record, search.form, ranked.score, top.shown(ranked));
          if (path === "") return hit;
          let offset = 0;
          for (let doc = previousBit(segment.level(""), root) + 1; doc < ranked.doc; doc++) {
            if (hasBit(segment.level(path), doc)) offset++;
          }
          return { ...hit, nested: { path, offset } };
        }),
      };
    };
  }
}

export function compileFacets(
  search: FacetSearch,
  facets: Facets | undefined,
): Runners | undefined {
  return new Scope(search, "", 0).inner(facets);
}
