/** The check of a query's shape, one level at a time. */
import {
  checkOptions,
  checkValue,
  type CustomRule,
  either,
  integer,
  oneOf,
  type Rule,
} from "../../../_internal/options.ts";
import { JsonNumber } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import type { Query, ScoreFunction } from "../query.ts";

export const MODIFIERS = [
  "none",
  "log",
  "log1p",
  "log2p",
  "ln",
  "ln1p",
  "ln2p",
  "square",
  "sqrt",
  "reciprocal",
] as const;

export const INVALID_QUERY = {
  error: (message: string): Error => new SearchError("invalid_query", message),
};

export function invalidQuery(reason: string): SearchError {
  return new SearchError("invalid_query", `Cannot use the query: ${reason}`);
}

function between(least: number, most: number): CustomRule {
  return {
    expected: most === Infinity
      ? `a finite number from ${least} on`
      : `a number from ${least} to ${most}`,
    test: (value) => Number.isFinite(value) && value as number >= least && value as number <= most,
  };
}

export const VALUE: CustomRule = either("string", "number", "boolean", {
  expected: "a bigint",
  test: (value) => typeof value === "bigint" || value instanceof JsonNumber,
});
export const FUZZY_RULES = {
  fuzziness: either(oneOf(0, 1, 2), {
    expected: '"auto" or "auto:3,6"',
    test: (value) => typeof value === "string" && /^auto(:\d+,\d+)?$/.test(value),
  }),
  prefixLength: integer(0),
  transpositions: "boolean",
  maxExpansions: integer(1),
  fuzzyScoring: oneOf("blended", "own", "likeness", "constant"),
} as const;
const MINIMUM = either(integer(-Number.MAX_SAFE_INTEGER), "string");
const PATTERN: Shape = [
  { field: "string", value: "string", caseInsensitive: "boolean" },
  "field",
  "value",
];

/** The rules of a query's properties, and then those that it must have. */
type Shape = [rules: Record<string, Rule>, ...required: string[]];

const SHAPES: Record<Query["type"], Shape> = {
  match: [{
    ...FUZZY_RULES,
    text: VALUE,
    fields: "strings",
    mode: oneOf("words", "wordsPrefix", "phrase", "phrasePrefix"),
    combine: oneOf("best", "most", "cross", "joined"),
    tieBreaker: between(0, 1),
    operator: oneOf("or", "and"),
    minimumShouldMatch: MINIMUM,
    slop: integer(0),
    analyzer: "string",
    zeroTerms: oneOf("none", "all"),
    lenient: "boolean",
    synonymPhrases: "boolean",
    positionIncrements: "boolean",
  }, "text"],
  near: [
    { field: "string", terms: "strings", distance: integer(0), ordered: "boolean" },
    "field",
    "terms",
    "distance",
  ],
  term: [{ field: "string", value: VALUE, caseInsensitive: "boolean" }, "field", "value"],
  terms: [{ field: "string", values: "array" }, "field", "values"],
  prefix: PATTERN,
  wildcard: PATTERN,
  regexp: PATTERN,
  fuzzy: [{ ...FUZZY_RULES, field: "string", value: "string" }, "field", "value"],
  range: [{
    field: "string",
    gt: VALUE,
    gte: VALUE,
    lt: VALUE,
    lte: VALUE,
    format: "string",
    timeZone: "string",
    relation: oneOf("intersects", "contains", "within"),
  }, "field"],
  exists: [{ field: "string" }, "field"],
  all: [{}],
  none: [{}],
  bool: [{
    must: "array",
    filter: "array",
    should: "array",
    mustNot: "array",
    minimumShouldMatch: MINIMUM,
  }],
  best: [{ queries: "array", tieBreaker: between(0, 1) }, "queries"],
  constant: [{ query: "object" }, "query"],
  nested: [
    { path: "string", query: "object", scoreMode: oneOf("avg", "max", "min", "sum", "none") },
    "path",
    "query",
  ],
  function: [{
    query: "object",
    functions: "array",
    scoreMode: oneOf("multiply", "sum", "avg", "first", "max", "min"),
    boostMode: oneOf("multiply", "replace", "sum", "avg", "max", "min"),
    maxBoost: "nonNegative",
    minScore: "number",
  }, "functions"],
};

const TYPE = oneOf(...Object.keys(SHAPES));
const CHECKS = new Map(
  Object.entries(SHAPES).map(([type, [rules, ...required]]) => [type, {
    owner: `the ${type} query`,
    rules: { ...rules, type: "any", boost: between(0, Infinity) } as Record<string, Rule>,
    policy: { ...INVALID_QUERY, required },
  }]),
);

export function checkQuery(query: Query): Query {
  const check = CHECKS.get(query?.type);
  if (check === undefined) {
    checkValue("the query", "query", query, "object", INVALID_QUERY);
    checkValue("the query", "type", query.type, TYPE, INVALID_QUERY);
  }
  return checkOptions(check!.owner, query, check!.rules as never, check!.policy);
}

export function checkFunction(given: ScoreFunction): ScoreFunction {
  const checked = checkOptions("a score function", given ?? null, {
    filter: "object",
    weight: between(0, Infinity),
    field: "object",
    decay: "object",
    randomSeed: "number",
  }, INVALID_QUERY);
  const { field, decay, randomSeed } = checked;
  if ([field, decay, randomSeed].filter((part) => part !== undefined).length > 1) {
    throw invalidQuery('a score function has only one of "field", "decay" and "randomSeed"');
  }
  return {
    ...checked,
    ...field && {
      field: checkOptions("a score function's field", field, {
        name: "string",
        factor: "number",
        modifier: oneOf(...MODIFIERS),
        missing: "number",
      }, { ...INVALID_QUERY, required: ["name"] }),
    },
    ...decay && {
      decay: checkOptions("a score function's decay", decay, {
        field: "string",
        scale: "positive",
        origin: either("number", "string"),
        offset: "nonNegative",
        decay: {
          expected: "a number between 0 and 1",
          test: (value) => typeof value === "number" && value > 0 && value < 1,
        },
        shape: oneOf("gauss", "exp", "linear"),
      }, { ...INVALID_QUERY, required: ["field", "scale"] }),
    },
  };
}

/** Reads Elasticsearch's `minimum_should_match` for a number of clauses. */
export function requiredClauses(minimum: number | string, clauses: number): number {
  const simple = (text: string): number => {
    const found = /^(-?\d+)(?:\.0+)?(%?)$/.exec(text);
    if (found === null) throw invalidQuery(`"${minimum}" is not a "minimumShouldMatch"`);
    const share = found[2] ? clauses * Number(found[1]) / 100 : Number(found[1]);
    return Math.max(0, share < 0 ? clauses + Math.trunc(share) : Math.trunc(share));
  };
  const text = String(minimum).trim();
  if (!text.includes("<")) return simple(text);
  let required = clauses;
  for (const step of text.split("<").map((part) => part.trim()).join("<").split(/ +/)) {
    const [above = "", rule = ""] = step.split("<");
    const count = simple(rule);
    if (clauses > simple(above)) required = count;
  }
  return required;
}
