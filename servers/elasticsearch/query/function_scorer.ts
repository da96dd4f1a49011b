/** The scorer that changes a query's scores by values of the documents. */
import { isNumeric, toNumber } from "../_values.ts";
import { SearchError } from "../errors.ts";
import type { FunctionQuery, ScoreFunction } from "../query.ts";
import type { Explanation } from "../request.ts";
import { END, hasBit } from "../storage/bits.ts";
import { type Segment, SEQUENCE } from "../storage/segment.ts";
import { invalidQuery } from "./check.ts";
import type { QueryContext } from "./context.ts";
import { type Extended, MEASURE } from "./extensions.ts";
import { explanation, type Plan, Scorer } from "./scorer.ts";

/** Gives a function's value for each document of a segment. */
type Measure = (segment: Segment) => (doc: number, score: () => number) => number;

const MODIFIERS: Record<string, (value: number) => number> = {
  none: (value) => value,
  log: Math.log10,
  log1p: (value) => Math.log10(value + 1),
  log2p: (value) => Math.log10(value + 2),
  ln: Math.log,
  ln1p: Math.log1p,
  ln2p: (value) => Math.log(value + 2),
  square: (value) => value * value,
  sqrt: Math.sqrt,
  reciprocal: (value) => 1 / value,
};

/** Each takes the distance in units of the scale, and the value at one such unit. */
export const SHAPES = {
  gauss: (distance: number, decay: number): number => decay ** (distance * distance),
  exp: (distance: number, decay: number): number => decay ** distance,
  linear: (distance: number, decay: number): number => Math.max(0, 1 - distance * (1 - decay)),
};

const JOINS = {
  multiply: (a: number, b: number): number => a * b,
  replace: (_: number, b: number): number => b,
  sum: (a: number, b: number): number => a + b,
  avg: (a: number, b: number): number => (a + b) / 2,
  max: Math.max,
  min: Math.min,
};

function fieldMeasure(
  context: QueryContext,
  options: NonNullable<ScoreFunction["field"]>,
): Measure {
  const { name, factor = 1, modifier = "none", missing = NaN } = options;
  const field = context.field(name);
  if (field ? !isNumeric(field.type) : Number.isNaN(missing)) {
    throw invalidQuery(`"${name}" is not a numeric field`);
  }
  const modify = MODIFIERS[modifier]!;
  return (segment) => {
    const column = segment.column(field?.name ?? name);
    return (doc) => {
      const value = column?.first(doc, missing) ?? missing;
      if (Number.isNaN(value)) throw invalidQuery(`a document lacks "${name}"; set "missing"`);
      return modify(value * factor);
    };
  };
}

function decayMeasure(
  context: QueryContext,
  options: NonNullable<ScoreFunction["decay"]>,
): Measure {
  const { field: name, scale, offset = 0, decay = 0.5, shape = "gauss" } = options;
  const field = context.field(name);
  if (!field || !isNumeric(field.type)) throw invalidQuery(`"${name}" is not a numeric field`);
  const origin = toNumber(field, options.origin ?? "now", { nowMs: context.nowMs });
  if (Number.isNaN(origin)) {
    throw invalidQuery(`the decay of "${name}" needs an origin of its type`);
  }
  return (segment) => {
    const column = segment.column(field.name);
    return (doc) => {
      const count = column?.seek(doc) ?? 0;
      let distance = count === 0 ? 0 : Infinity;
      for (let i = 0; i < count; i++) {
        distance = Math.min(distance, Math.abs(column!.values[column!.start + i]! - origin));
      }
      return SHAPES[shape](Math.max(0, distance - offset) / scale, decay);
    };
  };
}

/** Mixes the seed with the document's sequence number, which merges keep. */
function randomMeasure(seed: number): Measure {
  return (segment) => {
    const sequences = segment.column(SEQUENCE)!;
    return (doc) => {
      let hash = Math.imul(seed ^ seed / 2 ** 32, 0x9e37_79b9) ^ sequences.first(doc, doc);
      hash = Math.imul(hash ^ hash >>> 16, 0x85eb_ca6b);
      hash = Math.imul(hash ^ hash >>> 13, 0xc2b2_ae35);
      return ((hash ^ hash >>> 16) >>> 8) / 2 ** 24;
    };
  };
}

function measureOf(context: QueryContext, given: ScoreFunction): [Measure, string] {
  const { field, decay, randomSeed } = given;
  const custom = (given as Extended)[MEASURE];
  if (custom) return [(segment) => custom(context, segment), "a computed value"];
  if (field) return [fieldMeasure(context, field), `the value of ${field.name}`];
  if (decay) return [decayMeasure(context, decay), `the closeness of ${decay.field}`];
  if (randomSeed !== undefined) return [randomMeasure(randomSeed), "a random number"];
  return [() => () => 1, "a weight"];
}

interface Factor {
  readonly filter: Scorer | undefined;
  readonly value: ReturnType<Measure>;
  readonly weight: number;
  readonly description: string;
}

class FunctionScorer extends Scorer {
  readonly #inner: Scorer;
  readonly #factors: readonly Factor[];
  readonly #query: FunctionQuery;
  readonly #counts: (doc: number) => boolean;
  readonly #innerScore = (): number => this.#inner.score();

  /** @param counts Tells whether a document may be scored, which can fail for one that is not searched. */
  constructor(
    inner: Scorer,
    factors: readonly Factor[],
    query: FunctionQuery,
    counts: (doc: number) => boolean,
  ) {
    super();
    this.#inner = inner;
    this.#factors = factors;
    this.#query = query;
    this.#counts = counts;
    this.cost = inner.cost;
  }

  advance(target: number): number {
    const { minScore } = this.#query;
    do target = (this.doc = this.#inner.advance(target)) + 1; while (
      minScore !== undefined && this.doc !== END &&
      !(this.#counts(this.doc) && this.score() >= minScore)
    );
    return this.doc;
  }

  #applies({ filter }: Factor): boolean {
    if (filter === undefined) return true;
    return (filter.doc < this.doc ? filter.advance(this.doc) : filter.doc) === this.doc;
  }

  #factor(): number {
    const { scoreMode = "multiply", maxBoost = Infinity } = this.#query;
    let result: number | undefined;
    let weights = 0;
    for (const factor of this.#factors) {
      if (!this.#applies(factor)) continue;
      const value = factor.weight * factor.value(this.doc, this.#innerScore);
      if (scoreMode === "first") return Math.min(value, maxBoost);
      const join = JOINS[scoreMode === "avg" ? "sum" : scoreMode];
      result = result === undefined ? value : join(result, value);
      weights += factor.weight;
    }
    if (result === undefined || weights === 0 && /sum|avg/.test(scoreMode)) {
      return Math.min(1, maxBoost);
    }
    return Math.min(scoreMode === "avg" ? result / weights : result, maxBoost);
  }

  score(): number {
    const join = JOINS[this.#query.boostMode ?? "multiply"];
    const score = Math.fround(join(this.#inner.score(), this.#factor()));
    if (score >= 0 && score < Infinity) return score;
    throw new SearchError(
      "invalid_query",
      `Cannot use the query: its functions give the score ${score}`,
    );
  }

  explain(): Explanation {
    const { scoreMode = "multiply", boostMode = "multiply" } = this.#query;
    const factors = this.#factors.filter((factor) => this.#applies(factor)).map((factor) =>
      explanation(factor.weight * factor.value(this.doc, this.#innerScore), factor.description)
    );
    return explanation(this.score(), `function score, ${boostMode} of:`, [
      this.#inner.explain(),
      explanation(this.#factor(), `functions, ${scoreMode} of:`, factors),
    ]);
  }
}

/** @param filters The compiled filter of each function that has one. */
export function functionPlan(
  context: QueryContext,
  query: FunctionQuery,
  { inner, filters, path }: {
    inner: Plan;
    filters: readonly (Plan | undefined)[];
    path: string;
  },
): Plan {
  const measures = query.functions.map((given) => measureOf(context, given));
  return (live, index) => {
    const scorer = inner(live, index);
    if (scorer === undefined) return undefined;
    const factors = measures.flatMap(([measure, description], i): Factor[] => {
      const filter = filters[i]?.(live, index);
      if (filters[i] && !filter) return [];
      const weight = query.functions[i]!.weight ?? 1;
      return [{ filter, value: measure(live.segment), weight, description }];
    });
    const counts = (doc: number): boolean =>
      live.isLive(doc) && hasBit(live.segment.level(path), doc);
    return new FunctionScorer(scorer, factors, query, counts);
  };
}
