/** The facet of the most frequent values. It keeps only as many candidates as it returns. */
import { Buffer } from "node:buffer";
import { checkOptions, either, integer, oneOf } from "../../../_internal/options.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import type { FacetResult, TermsFacet } from "../facet.ts";
import { INVALID_QUERY, invalidQuery } from "../query/check.ts";
import { compilePattern } from "../query/pattern.ts";
import type { QueryValue } from "../schema.ts";
import { bucket, type FacetScope, type Runner } from "./runner.ts";
import { compareKeys, FieldValues, type Key } from "./values.ts";

interface Candidate {
  readonly key: Key;
  readonly count: number;
  facets?: Record<string, FacetResult>;
}

const ORDER_RULES = {
  by: either(oneOf("count", "key"), "strings"),
  descending: "boolean",
} as const;
const SPARE_CANDIDATES = 1_024;

function metricAt(facets: Candidate["facets"], path: readonly string[]): number | null {
  let result: FacetResult | undefined;
  for (const name of path.slice(0, -1)) facets = (result = facets?.[name])?.facets;
  const value = result?.[path.at(-1) as keyof FacetResult];
  if (typeof value === "number" || value === null) return value;
  throw invalidQuery(`the order "${path.join(".")}" does not lead to a number in the inner facets`);
}

function comparison(
  order: NonNullable<TermsFacet["order"]>,
): (a: Candidate, b: Candidate) => number {
  return (a, b) => {
    for (const { by, descending } of order) {
      let difference: number;
      if (typeof by === "string") {
        difference = by === "key" ? compareKeys(a.key, b.key) : a.count - b.count;
      } else {
        const [x, y] = [metricAt(a.facets, by), metricAt(b.facets, by)];
        if (x !== y && (x === null || y === null)) return x === null ? 1 : -1;
        difference = x! - y!;
      }
      if (difference !== 0) return descending ? -difference : difference;
    }
    return compareKeys(a.key, b.key);
  };
}

function membership(
  scope: FacetScope,
  values: FieldValues,
  given: QueryValue[] | string,
): (key: Key) => boolean {
  if (typeof given !== "string") {
    const keys = new Set(given.map((value) => values.keyOf(value)));
    return (key) => keys.has(key);
  }
  const { maxPatternLength } = scope.context.view.limits;
  if (given.length > maxPatternLength) {
    throw invalidQuery(`a pattern is longer than ${maxPatternLength} characters`);
  }
  const { test } = compilePattern("regexp", given, false);
  return (key) => test(String(values.shown(key)));
}

/** Returns the test of a facet's `include` and `exclude`. */
export function selectionOf(
  scope: FacetScope,
  values: FieldValues,
  { include, exclude }: TermsFacet,
): (key: Key) => boolean {
  const isIncluded = include === undefined ? undefined : membership(scope, values, include);
  const isExcluded = exclude === undefined ? undefined : membership(scope, values, exclude);
  return (key) => isIncluded?.(key) !== false && !isExcluded?.(key);
}

/** MurmurHash3 (x86, 32 bits) with Elasticsearch's seed, so that terms fall into the same partitions. */
function hashOf(text: string): number {
  const bytes = Buffer.from(text);
  const rotate = (word: number, bits: number): number => word << bits | word >>> 32 - bits;
  let hash = 31;
  for (let at = 0; at < bytes.length; at += 4) {
    const width = Math.min(4, bytes.length - at);
    hash ^= Math.imul(rotate(Math.imul(bytes.readUIntLE(at, width), 0xcc9e2d51), 15), 0x1b873593);
    if (width === 4) hash = Math.imul(rotate(hash, 13), 5) + 0xe6546b64 | 0;
  }
  hash ^= bytes.length;
  hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b);
  hash = Math.imul(hash ^ hash >>> 13, 0xc2b2ae35);
  return hash ^ hash >>> 16;
}

function partitionOf(given: NonNullable<TermsFacet["partition"]>): (key: Key) => boolean {
  const rules = { index: integer(0), count: integer(1) };
  const policy = { ...INVALID_QUERY, required: ["index", "count"] };
  const { index, count } = checkOptions("a partition", given, rules, policy);
  return (key) => (hashOf(`${key}`) % count + count) % count === index;
}

export function termsFacet(scope: FacetScope, facet: TermsFacet): Runner {
  const { size = 10, minCount = 1 } = facet;
  const order = (facet.order ?? [{ by: "count", descending: true }]).map((one) =>
    checkOptions("a facet's order", one ?? null, ORDER_RULES, {
      ...INVALID_QUERY,
      required: ["by"],
    })
  );
  const values = new FieldValues(scope.context, facet);
  const inner = scope.inner(facet.facets);
  const isSelected = selectionOf(scope, values, facet);
  const isInPartition = facet.partition && partitionOf(facet.partition);
  const compare = comparison(order);
  const needsAll = order.some(({ by }) => typeof by !== "string");
  return (documents) => {
    let candidates: Candidate[] = [];
    let total = 0;
    const cut = (): Candidate[] => candidates = candidates.sort(compare).slice(0, size);
    values.count(documents, (key, count) => {
      if (!isSelected(key)) return;
      if (count < minCount || isInPartition?.(key) === false) return;
      total += count;
      if (typeof key === "string") requireRoom(CHARACTER_BYTES * key.length);
      const length = candidates.push({ key, count });
      if (needsAll || length <= size) scope.countBuckets(1);
      if (!needsAll && length > 2 * size + SPARE_CANDIDATES) cut();
    }, minCount === 0 ? { others: scope.everything() } : {});
    if (!needsAll) cut();
    if (inner !== undefined) {
      // Splitting the documents costs more than counting them, so it is done only for a facet that reads them.
      const isRead = Object.keys(facet.facets!).length > 0;
      const parts = isRead ? values.partition(documents, candidates.map(({ key }) => key)) : [];
      candidates.forEach((candidate, i) => candidate.facets = inner(parts[i] ?? []));
    }
    const buckets = cut().map(({ key, count, facets }) => bucket(values.shown(key), count, facets));
    return { buckets, otherCount: buckets.reduce((rest, { count }) => rest - count, total) };
  };
}
