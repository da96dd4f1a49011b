/**
 * The ways in which the server adds queries, score functions and fields of its own, such as scripts and
 * distances. They are code, so they hang on a request under symbols, which JSON from users cannot have.
 */
import type { Long } from "../_longs.ts";
import type { MappedField } from "../_mapping.ts";
import { isNumeric } from "../_values.ts";
import type { Query } from "../query.ts";
import type { Sort } from "../request.ts";
import type { Explanation } from "../request.ts";
import { END, hasBit } from "../storage/bits.ts";
import type { LiveSegment } from "../storage/live_segment.ts";
import { LongColumn } from "../storage/long_column.ts";
import type { Segment } from "../storage/segment.ts";
import type { ComputedField, PerDocument, QueryContext } from "./context.ts";
import { explanation, type Plan, Scorer } from "./scorer.ts";

/** On a request: its computed fields by name. */
export const COMPUTED: unique symbol = Symbol("computed fields");
/** On a request: the order of its index, which `_doc` stands for and which breaks ties. */
export const INDEX_ORDER: unique symbol = Symbol("index order");
/** On a request: true scores as OpenSearch 3 does. */
export const OPENSEARCH_3_SCORES: unique symbol = Symbol("scores of OpenSearch 3");
/** On a score function: its value. */
export const MEASURE: unique symbol = Symbol("measure");
/** On a query: the function that makes its plan. */
export const PLANNER: unique symbol = Symbol("planner");

export interface PlanScope {
  readonly context: QueryContext;
  readonly boost: number;
  /** The nested field whose objects are matched, or "". */
  readonly path: string;
}

export interface Extended {
  [COMPUTED]?: ReadonlyMap<string, ComputedField>;
  [INDEX_ORDER]?: readonly Sort[];
  [OPENSEARCH_3_SCORES]?: boolean;
  [MEASURE]?: PerDocument<number>;
  /** Receives the plans of the inner queries, which have no boost. */
  [PLANNER]?: (scope: PlanScope, inner: Plan[]) => Plan;
}

export function customQuery(
  queries: Query[],
  planner: NonNullable<Extended[typeof PLANNER]>,
): Query {
  const query: Query & Extended = { type: "best", queries, [PLANNER]: planner };
  return query;
}

/** Decides about the current document of a scorer, or gives its new score. */
type Judge<Result> = (doc: number, score: () => number) => Result;

class RefinedScorer extends Scorer {
  readonly #inner: Scorer;
  readonly #test: Judge<boolean> | undefined;
  readonly #rescore: Judge<number> | undefined;
  readonly #description: string;
  readonly #innerScore = (): number => this.#inner.score();

  constructor(inner: Scorer, description: string, test?: Judge<boolean>, rescore?: Judge<number>) {
    super();
    this.#inner = inner;
    this.#test = test;
    this.#rescore = rescore;
    this.#description = description;
    this.cost = inner.cost;
    if (rescore === undefined) this.max = inner.max;
  }

  advance(target: number): number {
    let doc = this.#inner.advance(target);
    while (doc !== END && this.#test?.(doc, this.#innerScore) === false) {
      doc = this.#inner.advance(doc + 1);
    }
    return this.doc = doc;
  }

  score(): number {
    return Math.fround(this.#rescore?.(this.doc, this.#innerScore) ?? this.#inner.score());
  }

  explain(): Explanation {
    return explanation(this.score(), this.#description, [this.#inner.explain()]);
  }
}

export function rescored(
  { context }: Pick<PlanScope, "context">,
  plan: Plan,
  score: PerDocument<number>,
  description: string,
): Plan {
  return (live, index) => {
    const inner = plan(live, index);
    return inner && new RefinedScorer(inner, description, undefined, score(context, live.segment));
  };
}

/** A plan that tests the matches of another. A `bool` query runs the test last, on what all else matches. */
export type CheckedPlan = Plan & { candidates?: Plan; test?: PerDocument<boolean> };

export function checked(
  { context, path }: PlanScope,
  candidates: Plan,
  test: PerDocument<boolean>,
): CheckedPlan {
  const plan: Plan = (live, index) => {
    const inner = candidates(live, index);
    if (inner === undefined) return undefined;
    const level = live.segment.level(path);
    const passes = test(context, live.segment);
    // A test may fail for a document that is not searched.
    const judge: Judge<boolean> = (doc, score) =>
      live.isLive(doc) && hasBit(level, doc) && passes(doc, score);
    return new RefinedScorer(inner, "passes a test:", judge);
  };
  return Object.assign(plan, { candidates, test });
}

/** Calls `visit` for each live document that a plan matches. */
export function eachMatch(
  context: QueryContext,
  plan: Plan,
  open: (live: LiveSegment) => (doc: number, scorer: Scorer) => void,
): void {
  for (const [index, live] of context.view.segments.entries()) {
    const scorer = plan(live, index);
    if (scorer === undefined) continue;
    const { hidden } = live;
    const visit = open(live);
    for (let doc = scorer.advance(0); doc !== END; doc = scorer.advance(doc + 1)) {
      context.poll();
      if (hidden === undefined || !hasBit(hidden, doc)) visit(doc, scorer);
    }
  }
}

/** Returns a reader of a field's values as they are indexed, in ascending order. */
export function valuesIn(
  segment: Segment,
  { name, type }: MappedField,
): (doc: number) => (string | Long)[] {
  const longs = LongColumn.of(segment, name);
  if (longs) return (doc) => longs.valuesOf(doc);
  const dictionary = isNumeric(type) ? undefined : segment.dictionary(name);
  const column = dictionary ? segment.ordinals(name) : segment.column(name);
  return (doc) => {
    const values: (string | number)[] = [];
    for (let at = 0, count = column?.seek(doc) ?? 0; at < count; at++) {
      const value = column!.values[column!.start + at]!;
      values.push(dictionary ? dictionary.term(value) : value);
    }
    return values;
  };
}
