/** The aggregations that find unusual values, `rare_terms` and `significant_terms`, and `sampler`, which feeds them. */
import type { Bucket, Facet, FacetResult, TermsFacet } from "../../facet.ts";
import { customFacet, type FacetScope, type Runner } from "../../facets/runner.ts";
import {
  compareKeys,
  countDocuments,
  type Documents,
  FieldValues,
  type Key,
} from "../../facets/values.ts";
import { selectionOf } from "../../facets/terms.ts";
import { TopHits } from "../../query/top_hits.ts";
import { requireRoom } from "../../_room.ts";
import { defined } from "../../query_string/leaves.ts";
import type { FieldValue } from "../../schema.ts";
import {
  type AggregationReader,
  byKey,
  countBucket,
  type FacetContext,
  facetsOf,
  type Level,
  type Part,
  pipe,
  renderBucket,
  type RenderContext,
  renderLevel,
  Source,
  total,
} from "./aggregation.ts";
import { illegal } from "../_failure.ts";
import { compareValues } from "../_hits.ts";
import { filterOf } from "../_query_dsl.ts";
import type { Reader } from "../_reader.ts";
import { keyJson, readSelection, termsTypeOf } from "./terms.ts";

/** The documents with a value and all documents, in the foreground and in the background. */
type Heuristic = (count: number, size: number, backCount: number, backSize: number) => number;

/** A result or a bucket, with the number of its documents in the background. */
interface Compared extends FacetResult {
  background?: number;
}

/** Elasticsearch's limit. */
const MAX_RARE_COUNT = 100;
/** A guess at the heap that the count of one value takes. */
const COUNT_BYTES = 128;

function readTermsFacet(reader: Reader, source: Source, level: Level) {
  const include = readSelection(reader, "include");
  const exclude = readSelection(reader, "exclude");
  reader.ignore("value_type", "execution_hint", "precision");
  return (context: FacetContext): TermsFacet =>
    defined<TermsFacet>({
      type: "terms",
      ...source.facet(context),
      include,
      exclude,
      facets: facetsOf(level, context),
    });
}

/** The steps that both kinds of facet share. */
function termsOf(scope: FacetScope, facet: TermsFacet) {
  scope.requireInScope(facet.field);
  const values = new FieldValues(scope.context, facet);
  const inner = scope.inner(facet.facets)!;
  const isSelected = selectionOf(scope, values, facet);
  return {
    count(documents: Documents, keeps: (key: Key, count: number) => boolean): Map<Key, number> {
      const counts = new Map<Key, number>();
      values.count(documents, (key, count) => {
        if (!isSelected(key) || !keeps(key, count)) return;
        requireRoom(COUNT_BYTES);
        counts.set(key, count);
      });
      return counts;
    },
    buckets(documents: Documents, keys: Key[]): Bucket[] {
      scope.countBuckets(keys.length);
      return values.partition(documents, keys).map((part, at) => ({
        key: values.shown(keys[at]!),
        count: countDocuments(part),
        facets: inner(part),
      }));
    },
  };
}

const readRareTerms: AggregationReader = (reader, level) => {
  const source = new Source(reader);
  const facetOf = readTermsFacet(reader, source, level);
  const most = reader.integer("max_doc_count", 1) ?? 1;
  if (most > MAX_RARE_COUNT) throw illegal(`[max_doc_count] must be at most ${MAX_RARE_COUNT}`);
  return {
    facet(context) {
      const facet = facetOf(context);
      if (/float|double/.test(source.type(context) ?? "")) {
        throw illegal("RareTerms aggregation does not support floating point fields.");
      }
      return customFacet((scope) => {
        const terms = termsOf(scope, facet);
        return (documents) => {
          // A value that is common here is not rare, however few documents another shard has with it.
          const counts = terms.count(documents, (_, count) => context.isMerged || count <= most);
          return { buckets: terms.buckets(documents, [...counts.keys()]) };
        };
      });
    },
    render(parts, context) {
      const rare = [...byKey(parts)]
        .map(([key, shares]) => ({ key, shares, count: total(shares, "count") }))
        .filter(({ count }) => count <= most)
        .sort((a, b) => a.count - b.count || compareValues(a.key, b.key, source.type(context)));
      const buckets = rare.map(({ key, shares }) => {
        countBucket(context);
        return { ...keyJson(key, source, context), ...renderBucket(level, shares, context) };
      });
      return { buckets: pipe(level, buckets, context) };
    },
    typeName: (context) => termsTypeOf(source, context) === "sterms" ? "srareterms" : "lrareterms",
  };
};

const jlh: Heuristic = (count, size, backCount, backSize) => {
  const share = count / size;
  const usual = Math.max(1, backCount) / backSize;
  return share > usual ? (share - usual) * (share / usual) : 0;
};

/** The documents by whether they have the value, and then by whether they are in the foreground. */
type Table = [[number, number], [number, number]];

/** Reads a heuristic of Manning, Raghavan and Schütze, Introduction to Information Retrieval, 13.5. */
function readTableHeuristic(
  reader: Reader,
  score: (table: Table, all: number) => number,
): Heuristic {
  const hasNegatives = reader.boolean("include_negatives") ?? false;
  const isSuperset = reader.boolean("background_is_superset") ?? true;
  return (count, size, backCount, backSize) => {
    const others = isSuperset ? backCount - count : backCount;
    const otherSize = isSuperset ? backSize - size : backSize;
    if (others < 0 || otherSize < others) {
      throw illegal(
        "The background lacks documents of the foreground: set [background_is_superset] to false",
      );
    }
    if (!hasNegatives && count / size < others / otherSize) return 0;
    return score([[count, others], [size - count, otherSize - others]], size + otherSize);
  };
}

function chiSquare([[a, b], [c, d]]: Table, all: number): number {
  return all * (a * d - b * c) ** 2 / ((a + b) * (c + d) * (a + c) * (b + d));
}

function mutualInformation(table: Table, all: number): number {
  let sum = 0;
  for (const row of table) {
    for (const [at, cell] of row.entries()) {
      const expected = (row[0] + row[1]) * (table[0][at]! + table[1][at]!);
      if (cell > 0) sum += cell / all * Math.log2(all * cell / expected);
    }
  }
  return sum;
}

function readHeuristic(reader: Reader): Heuristic {
  return reader.inner("chi_square", (options) => readTableHeuristic(options, chiSquare)) ??
    reader.inner(
      "mutual_information",
      (options) => readTableHeuristic(options, mutualInformation),
    ) ??
    reader.inner(
      "percentage",
      (): Heuristic => (count, _, backCount) => backCount && count / backCount,
    ) ??
    reader.inner("jlh", () => jlh) ?? jlh;
}

function backgroundOf(parts: Part[]): number {
  return parts.reduce((sum, { result }) => sum + (result as Compared).background!, 0);
}

const readSignificantTerms: AggregationReader = (reader, level) => {
  const source = new Source(reader);
  const facetOf = readTermsFacet(reader, source, level);
  const size = reader.integer("size", 1) ?? 10;
  const shardSize = Math.max(size, reader.integer("shard_size", -1) ?? Math.ceil(size * 1.5 + 10));
  const minCount = reader.integer("min_doc_count") ?? 3;
  const shardMinCount = reader.integer("shard_min_doc_count") ?? 0;
  const filter = reader.any("background_filter");
  const heuristic = readHeuristic(reader);

  const runner = (
    scope: FacetScope,
    facet: TermsFacet,
    backdrop: () => Documents,
    isMerged: boolean,
  ): Runner => {
    const terms = termsOf(scope, facet);
    const least = isMerged ? shardMinCount : minCount;
    let usual: Map<Key, number> | undefined;
    return (documents) => {
      const count = countDocuments(documents);
      const background = countDocuments(backdrop());
      const backCounts = usual ??= terms.count(backdrop(), () => true);
      const keys = [...terms.count(documents, (_, own) => own >= least)]
        .map(([key, own]) => ({
          key,
          score: heuristic(own, count, backCounts.get(key) ?? 0, background) || 0,
        }))
        .sort((a, b) => b.score - a.score || compareKeys(a.key, b.key))
        .slice(0, isMerged ? shardSize : size).map(({ key }) => key);
      const buckets = terms.buckets(documents, keys)
        .map((bucket, at) => ({ ...bucket, background: backCounts.get(keys[at]!) ?? 0 }));
      return { count, background, buckets };
    };
  };
  const renderOne = (key: FieldValue, shares: Part[], score: number, context: RenderContext) => {
    countBucket(context);
    return {
      ...keyJson(key, source, context),
      doc_count: total(shares, "count"),
      score,
      bg_count: backgroundOf(shares),
      ...renderLevel(level, shares, context),
    };
  };
  return {
    facet(context) {
      const facet = facetOf(context);
      const query = filter === undefined ? { type: "all" } as const : filterOf(filter, context);
      return customFacet((scope) => {
        const select = scope.filter(query);
        let backdrop: Documents | undefined;
        return runner(
          scope,
          facet,
          () => backdrop ??= select(scope.everything()),
          context.isMerged,
        );
      });
    },
    render(parts, context) {
      const count = total(parts, "count");
      const background = backgroundOf(parts);
      const buckets = [...byKey(parts)]
        .filter(([, shares]) => total(shares, "count") >= minCount)
        .map(([key, shares]) => {
          const score = heuristic(total(shares, "count"), count, backgroundOf(shares), background);
          return { key, shares, score };
        })
        .filter(({ score }) => score > 0)
        .sort((a, b) => b.score - a.score || compareValues(a.key, b.key, source.type(context)))
        .slice(0, size)
        .map(({ key, shares, score }) => renderOne(key, shares, score, context));
      return { doc_count: count, bg_count: background, buckets: pipe(level, buckets, context) };
    },
    typeName: (context) => termsTypeOf(source, context) === "sterms" ? "sigsterms" : "siglterms",
  };
};

/** Makes the facet of the documents with the highest scores. */
function sampleFacet(size: number, facets: TermsFacet["facets"]): Facet {
  return customFacet((scope) => {
    const { context } = scope;
    const inner = scope.inner(facets)!;
    scope.keepScores();
    return (documents) => {
      const top = new TopHits(context, size);
      for (const [index, docs] of documents.entries()) {
        if (docs.length === 0) continue;
        top.enter(context.view.segments[index]!.segment, index);
        for (const doc of docs) top.offer(doc, () => context.scores[index]?.[doc] ?? 0);
        top.leave();
      }
      const bySegment = Map.groupBy(top.best, ({ index }) => index);
      const sample = documents.map((_, index) =>
        Int32Array.from(bySegment.get(index) ?? [], ({ doc }) => doc).sort()
      );
      return { count: top.best.length, facets: inner(sample) };
    };
  });
}

const readSampler: AggregationReader = (reader, level) => {
  const size = reader.integer("shard_size", 1) ?? 100;
  return {
    facet: (context) => sampleFacet(size, facetsOf(level, context)),
    render: (parts, context) => renderBucket(level, parts, context),
  };
};

export const RARE_AGGREGATIONS: Readonly<Record<string, AggregationReader>> = {
  rare_terms: readRareTerms,
  significant_terms: readSignificantTerms,
  sampler: readSampler,
};
