/** The searches for the nearest vectors, in Elasticsearch's and OpenSearch's words. All are exact. */
import { BinaryHeap } from "@std/data-structures";
import { stringifyExact } from "../../_exact_json.ts";
import type { FieldInfo } from "../../_field_info.ts";
import {
  chebyshevDistance,
  cosine,
  dotProduct,
  manhattanDistance,
  readVector,
  squaredDistance,
  vectorsIn,
} from "../../fields/vectors.ts";
import type { Query } from "../../query.ts";
import type { PerDocument } from "../../query/context.ts";
import { customQuery, type PlanScope, rescored } from "../../query/extensions.ts";
import { ConstantScorer, inBits, type Plan } from "../../query/scorer.ts";
import type { Field } from "../../schema.ts";
import { type Bits, END, hasBit, makeBits, nextBit, setBit } from "../../storage/bits.ts";
import type { LiveSegment } from "../../storage/live_segment.ts";
import { Failure, illegal } from "../_failure.ts";
import type { QueryContext } from "../_query_context.ts";
import { isObject, type Json, readAll, type Reader } from "../_reader.ts";
import { readSpaceType } from "./vector_mappings.ts";

interface Space {
  measure(one: Float32Array, other: Float32Array): number;
  /** Turns a measure into a score that is not negative, and higher for a nearer vector. */
  score(measure: number, field: Field): number;
}

interface Neighbours {
  field: FieldInfo;
  vector: Float32Array;
  count: number;
  minScore: number;
  filters: unknown[];
}

/** A vector that may be among the nearest: its score, its segment and its number there. */
type Candidate = [score: number, index: number, doc: number];

const MAX_NEIGHBOURS = 10_000;
/** The greatest product of two bytes, doubled. */
const BYTE_PRODUCT_RANGE = 2 ** 15;

function inverse(distance: number): number {
  return 1 / (1 + distance);
}

function shifted(similarity: number): number {
  return Math.max(0, (1 + similarity) / 2);
}

/** The scores are those of Lucene's `VectorSimilarityFunction`, and of OpenSearch's `SpaceType`. */
const SPACES: Readonly<Record<NonNullable<Field["space"]>, Space>> = {
  l2: { measure: squaredDistance, score: inverse },
  l1: { measure: manhattanDistance, score: inverse },
  linf: { measure: chebyshevDistance, score: inverse },
  cosine: { measure: (one, other) => cosine(one, other) || 0, score: shifted },
  dot_product: {
    measure: dotProduct,
    score: (product, { bytes, dimensions = 1 }) =>
      bytes ? 0.5 + product / (BYTE_PRODUCT_RANGE * dimensions) : shifted(product),
  },
  inner_product: {
    measure: dotProduct,
    score: (product) => product < 0 ? inverse(-product) : product + 1,
  },
};

function queryVector(name: string, definition: Field, given: unknown): Float32Array {
  const vector = readVector(definition, given);
  if (typeof vector !== "string") return vector;
  throw illegal(`The query vector for [${name}] ${vector}`);
}

function requireVectors(name: string, field: FieldInfo | undefined): asserts field is FieldInfo {
  if (field?.type === "vector") return;
  const reason = `[knn] queries are only supported on vector fields, and [${name}] is not one`;
  throw new Failure(400, "query_shard_exception", reason);
}

/** Scores the documents of a segment. One without a vector gets -1. */
function scoring(name: string, definition: Field, vector: Float32Array): PerDocument<number> {
  const { measure, score } = SPACES[definition.space!];
  return (context, segment) => {
    const read = vectorsIn(segment, name, vector.length);
    return (doc) => {
      const own = read(doc);
      context.poll(1 + (vector.length >>> 6));
      return own ? Math.fround(score(measure(vector, own), definition)) : -1;
    };
  };
}

/** Orders candidates from the worst to the best. Of equal ones, the first that was written wins. */
function compareCandidates(one: Candidate, other: Candidate): number {
  return one[0] - other[0] || other[1] - one[1] || other[2] - one[2];
}

/** Lists the best vector of each document that a filter lets through. */
function* candidatesIn(
  live: LiveSegment,
  index: number,
  { context }: PlanScope,
  { field, vector, minScore, filters }: Neighbours,
  filter: Plan,
): Iterable<Candidate> {
  const { segment } = live;
  const scorer = segment.column(field.name) && filter(live, index);
  if (!scorer) return;
  const scoreOf = scoring(field.name, field.definition, vector)(context, segment);
  const roots = segment.level("");
  const holders = segment.level(field.nestedPath);
  // A filter is about the documents, unless it names a field of their nested objects.
  const filtersObjects = field.nestedPath !== "" &&
    filters.every((one) => stringifyExact(one).includes(`"${field.nestedPath}.`)) &&
    !stringifyExact(filters).includes('"nested"');

  let best: Candidate | undefined;
  for (let doc = nextBit(holders, 0); doc !== END; doc = nextBit(holders, doc + 1)) {
    const root = hasBit(roots, doc) ? doc : nextBit(roots, doc);
    const tested = filtersObjects ? doc : root;
    if (scorer.doc < tested && scorer.advance(tested) === END) break;
    if (scorer.doc !== tested || !live.isLive(doc)) continue;

    const score = scoreOf(doc, () => 0);
    if (score < minScore) continue;
    if (best && nextBit(roots, best[2]) !== root) {
      yield best;
      best = undefined;
    }
    if (best === undefined || score > best[0]) best = [score, index, doc];
  }
  if (best) yield best;
}

/** Returns the nearest vectors of the whole index, as a set for each segment that has any. */
function findNearest(scope: PlanScope, wanted: Neighbours, filter: Plan): (Bits | undefined)[] {
  const { segments } = scope.context.view;
  const sets: Bits[] = [];
  const keep = ([, index, doc]: Candidate): void =>
    setBit(sets[index] ??= makeBits(segments[index]!.segment.size), doc);

  const heap = new BinaryHeap(compareCandidates);
  for (const [index, live] of segments.entries()) {
    for (const candidate of candidatesIn(live, index, scope, wanted, filter)) {
      if (wanted.count === Infinity) keep(candidate);
      else if (heap.length < wanted.count) heap.push(candidate);
      else if (compareCandidates(candidate, heap.peek()!) > 0) {
        heap.pop();
        heap.push(candidate);
      }
    }
  }
  heap.toArray().forEach(keep);
  return sets;
}

function nearestQuery(
  wanted: Neighbours,
  context: QueryContext,
  translate: (json: unknown) => Query,
): Query {
  const { field: { name, definition, nestedPath }, vector, filters } = wanted;
  if (definition.space === undefined) {
    throw illegal(`to perform knn search on field [${name}], its mapping must have [index] true`);
  }
  // The hits are chosen by then, and each of their objects is a document of its own.
  if (context.isForInnerHits) wanted = { ...wanted, count: Infinity, filters: [] };
  const filter = context.isForInnerHits ? [] : filters.map(translate);
  if (context.scope && nestedPath === "") filter.push(context.scope);

  return customQuery([{ type: "bool", filter }], (scope, [matches]) => {
    let sets: (Bits | undefined)[] | undefined;
    const nearest: Plan = (live, index) => {
      const bits = (sets ??= findNearest(scope, wanted, matches!))[index];
      const cost = Math.min(wanted.count, live.segment.size);
      return bits && new ConstantScorer(inBits(bits), cost, 1, `among the nearest in ${name}`);
    };
    const score: PerDocument<number> = (context, segment) => {
      const scoreOf = scoring(name, definition, vector)(context, segment);
      return (doc, inner) => scope.boost * scoreOf(doc, inner);
    };
    return rescored(scope, nearest, score, "the similarity of the vectors, for:");
  });
}

function readCount(reader: Reader, name: string): number | undefined {
  const count = reader.integer(name, 1);
  if (count === undefined || count <= MAX_NEIGHBOURS) return count;
  throw illegal(`[${name}] cannot exceed [${MAX_NEIGHBOURS}]`);
}

/** Reads the number of neighbours of Elasticsearch's `knn`, in a search for `size` hits. */
export function readNeighbourCount(reader: Reader, size: number): number {
  const candidates = readCount(reader, "num_candidates") ?? Infinity;
  const count = readCount(reader, "k") ?? Math.max(1, Math.min(size, candidates));
  if (count <= candidates) return count;
  throw illegal("[num_candidates] cannot be less than [k]");
}

function readElasticsearch(reader: Reader, context: QueryContext): Neighbours | undefined {
  const name = reader.string("field")!;
  const given = reader.any("query_vector") ?? reader.missing("query_vector");
  const count = readNeighbourCount(reader, context.size ?? 10);
  const similarity = reader.number("similarity");
  const filters = reader.list("filter") ?? [];
  reader.ignore("rescore_vector", "visit_percentage");

  const field = context.mapping.field(name);
  if (field === undefined) return undefined;
  requireVectors(name, field);
  const { definition, definition: { space = "cosine" } } = field;
  const minScore = similarity === undefined
    ? 0
    : SPACES[space].score(space === "l2" ? similarity ** 2 : similarity, definition);
  const vector = queryVector(name, definition, given);
  return { field, vector, count, minScore: Math.fround(minScore), filters };
}

/** Returns the score of OpenSearch's `max_distance`, by which nearer is always less. */
function scoreAt(distance: number, definition: Field): number {
  const { space = "l2" } = definition;
  const measure = space === "cosine"
    ? 1 - distance
    : space === "inner_product"
    ? -distance
    : distance;
  return SPACES[space].score(measure, definition);
}

function readOpenSearch(
  name: string,
  reader: Reader,
  context: QueryContext,
): Neighbours | undefined {
  const given = reader.any("vector") ?? reader.missing("vector");
  const count = readCount(reader, "k");
  const least = reader.number("min_score");
  const distance = reader.number("max_distance");
  if ([count, least, distance].filter((one) => one !== undefined).length !== 1) {
    throw illegal("[knn] requires exactly one of k, distance or score to be set");
  }
  const filters = reader.list("filter") ?? [];
  reader.ignore("method_parameters", "rescore");

  const field = context.mapping.field(name);
  if (reader.boolean("ignore_unmapped") && field === undefined) return undefined;
  requireVectors(name, field);
  const minScore = distance === undefined ? least ?? 0 : scoreAt(distance, field.definition);
  const vector = queryVector(name, field.definition, given);
  return { field, vector, count: count ?? Infinity, minScore: Math.fround(minScore), filters };
}

/**
 * Reads a `knn` query.
 *
 * @param name The field, which in OpenSearch's form is the key of the options.
 */
export function readKnn(
  name: string | undefined,
  reader: Reader,
  context: QueryContext,
  translate: (json: unknown) => Query,
): Query {
  context.dialect?.require("key of a knn query", name === undefined ? "query_vector" : "vector");
  const wanted = name === undefined
    ? readElasticsearch(reader, context)
    : readOpenSearch(name, reader, context);
  return wanted ? nearestQuery(wanted, context, translate) : { type: "none" };
}

/** Returns the query for a `knn` beside a search's `query`, which also finds nested vectors. */
export function knnClause({ inner_hits, ...knn }: Json, { mapping }: QueryContext): Json {
  const path = mapping.field(`${knn.field}`)?.nestedPath;
  return path ? { nested: { path, query: { knn }, score_mode: "max", inner_hits } } : { knn };
}

/** Reads OpenSearch's script `knn_score`, or returns nothing for any other. */
export function readKnnScript(json: unknown): PerDocument<number> | undefined {
  if (!isObject(json) || json.lang !== "knn") return undefined;
  const { name, given, space } = readAll("script", json, (script) => {
    script.ignore("lang");
    if (!script.choice("source", "knn_score")) script.missing("source");
    return script.inner("params", (params) => ({
      name: params.string("field") ?? params.missing("field"),
      given: params.any("query_value") ?? params.missing("query_value"),
      space: readSpaceType(params) ?? params.missing("space_type"),
    })) ?? script.missing("params");
  });
  return (context, segment) => {
    const field = context.field(name);
    requireVectors(name, field);
    const definition = { ...field.definition, space };
    const vector = queryVector(name, definition, given);
    const scoreOf = scoring(field.name, definition, vector)(context, segment);
    return (doc, inner) => Math.max(0, scoreOf(doc, inner));
  };
}
