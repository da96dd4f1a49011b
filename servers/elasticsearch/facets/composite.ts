/** The facet of combinations of values. It holds one page of them, however many there are. */
import { checkOptions, oneOf } from "../../../_internal/options.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import type { Combination, CompositeFacet, CompositeSource } from "../facet.ts";
import { INVALID_QUERY, invalidQuery, VALUE } from "../query/check.ts";
import type { FieldValue, QueryValue } from "../schema.ts";
import { IntList } from "../storage/packing.ts";
import type { FacetScope, Runner } from "./runner.ts";
import { compareKeys, countDocuments, type Documents, FieldValues, type Key } from "./values.ts";
import { INTERVAL, intervalsOf } from "./intervals.ts";

const SOURCE_RULES = {
  field: "string",
  missing: VALUE,
  interval: INTERVAL,
  offset: "number",
  timeZone: "string",
  descending: "boolean",
  absent: oneOf("first", "last"),
} as const;
/** The fewest values that are taken in one pass over the documents. */
const LEAST_STEP = 256;
const MAX_SOURCES = 20;

/** The values of one source, in its order. */
class Dimension {
  readonly values: FieldValues;
  readonly #source: CompositeSource;
  readonly #round: ((value: number) => number) | undefined;
  readonly #sign: number;

  constructor(scope: FacetScope, given: CompositeSource) {
    const policy = { ...INVALID_QUERY, required: ["field"] };
    const source = checkOptions("a source", given ?? null, SOURCE_RULES, policy);
    const { interval } = source;
    scope.requireInScope(source.field);
    this.values = new FieldValues(scope.context, source);
    this.#source = source;
    this.#sign = source.descending ? -1 : 1;
    if (interval === undefined) return;
    this.values.requireNumbers("an interval");
    this.#round = intervalsOf({ ...source, interval }, this.values).floor;
  }

  keyOf(value: QueryValue | null): Key | null {
    if (value === null) return null;
    return this.#round ? Number(value) : this.values.keyOf(value);
  }

  shown(key: Key | null): FieldValue | null {
    return key === null || this.#round ? key as number | null : this.values.shown(key);
  }

  /** The first values from `edge` on. */
  #next(documents: Documents, edge: Key | undefined, includesEdge: boolean, size: number): Key[] {
    const sign = this.#sign;
    let keys: Key[] = [];
    this.values.count(documents, (key) => {
      const side = edge === undefined ? 1 : sign * compareKeys(key, edge);
      if (side < 0 || (side === 0 && !includesEdge) || (sign > 0 && keys.length === size)) return;
      if (typeof key === "string") requireRoom(CHARACTER_BYTES * key.length);
      if (keys.push(key) > 2 * size) keys = keys.slice(-size);
    }, this.#round && { round: this.#round });
    return sign > 0 ? keys : keys.slice(-size).reverse();
  }

  #withoutValue(documents: Documents): Documents {
    return documents.map((docs, index) => {
      const owners = new IntList(docs.length);
      this.values.read(index, docs, undefined, owners);
      const present = new Set(owners.view());
      return docs.filter((doc) => !present.has(doc));
    });
  }

  /** Lists the values from `start` on, each with its documents. */
  *groups(
    documents: Documents,
    start: Key | null | undefined,
    size: number,
  ): Generator<[Key | null, Documents]> {
    const { absent } = this.#source;
    if (absent === "first" && (start ?? null) === null) yield [null, this.#withoutValue(documents)];
    let edge = start ?? undefined;
    let hasMore = start !== null || absent !== "last";
    for (let includesEdge = true; hasMore; includesEdge = false) {
      const keys = this.#next(documents, edge, includesEdge, size);
      const parts = this.values.partition(documents, keys, this.#round);
      for (const [at, key] of keys.entries()) yield [key, parts[at]!];
      edge = keys.at(-1);
      hasMore = keys.length === size;
    }
    if (absent === "last") yield [null, this.#withoutValue(documents)];
  }
}

export function compositeFacet(scope: FacetScope, facet: CompositeFacet): Runner {
  const { sources, size = 10 } = facet;
  if (sources.length === 0 || sources.length > MAX_SOURCES) {
    throw invalidQuery(`it needs from 1 to ${MAX_SOURCES} sources`);
  }
  if (facet.after && facet.after.length !== sources.length) {
    throw invalidQuery("the key after which it starts needs a value for each source");
  }
  const dimensions = sources.map((source) => new Dimension(scope, source));
  const after = facet.after?.map((value, at) => dimensions[at]!.keyOf(value));
  const inner = scope.inner(facet.facets);
  const step = Math.max(LEAST_STEP, Math.min(size + 1, scope.context.view.limits.maxBuckets));

  /** `isOnEdge` tells that the keys so far are those of `after`. */
  function* walk(
    documents: Documents,
    head: Combination["keys"],
    isOnEdge: boolean,
  ): Generator<Combination> {
    const dimension = dimensions[head.length];
    const count = countDocuments(documents);
    if (count === 0 || (dimension === undefined && isOnEdge)) return;
    if (dimension === undefined) {
      scope.countBuckets(1);
      return yield { keys: head, count, ...inner && { facets: inner(documents) } };
    }
    const start = isOnEdge ? after![head.length] : undefined;
    for (const [key, part] of dimension.groups(documents, start, step)) {
      yield* walk(part, [...head, dimension.shown(key)], key === start);
    }
  }

  return (documents) => {
    const combinations: Combination[] = [];
    for (const one of walk(documents, [], after !== undefined)) {
      if (combinations.push(one) === size) break;
    }
    return { combinations };
  };
}
