/** Turns a query into a plan. Boosts are multiplied on the way down, so that only leaves apply them. */
import type { BoolQuery, NestedQuery, Query } from "../query.ts";
import type { Explanation } from "../request.ts";
import { ID } from "../storage/segment.ts";
import { checkFunction, checkQuery, invalidQuery, requiredClauses } from "./check.ts";
import { allOf } from "./conjunction.ts";
import type { QueryContext } from "./context.ts";
import { anyOf } from "./disjunction.ts";
import { checked, type CheckedPlan, type Extended, MEASURE, PLANNER } from "./extensions.ts";
import { functionPlan } from "./function_scorer.ts";
import { matchPlan } from "./match_plan.ts";
import { NestedScorer } from "./nested_scorer.ts";
import { constant, everything, NOTHING, type Plan } from "./scorer.ts";
import { fuzzyPlan, phrasePlan } from "./term_plans.ts";
import {
  escapeWildcard,
  existsPlan,
  patternPlan,
  rangePlan,
  requireText,
  termOf,
  valuePlan,
  valuesPlan,
} from "./value_plans.ts";

/** The place of a query within the whole. */
interface Scope {
  readonly boost: number;
  readonly depth: number;
  /** The nested field whose objects it matches, or "". */
  readonly path: string;
}

/** Compiles queries that a highlighter must not see. */
function unseen<Result>(context: QueryContext, compile: () => Result): Result {
  const { leaves } = context;
  context.leaves = undefined;
  const result = compile();
  context.leaves = leaves;
  return result;
}

function boolPlan(context: QueryContext, query: BoolQuery, scope: Scope): Plan {
  const each = (queries: Query[] = []): Plan[] => queries.map((one) => planOf(context, one, scope));
  const [must, filter, should] = [each(query.must), each(query.filter), each(query.should)];
  const mustNot = unseen(context, () => each(query.mustNot));
  if (must.length + filter.length + should.length + mustNot.length === 0) {
    return everything(scope.boost);
  }
  const isNegative = must.length + filter.length + should.length === 0;
  const minimum = isNegative ? 0 : requiredClauses(query.minimumShouldMatch ?? 0, should.length);
  const required = Math.max(
    minimum,
    must.length + filter.length === 0 && should.length > 0 ? 1 : 0,
  );
  if (required > 0) must.push(anyOf(should, required));
  if (must.length + filter.length === 0) filter.push(everything(0));
  const candidates = (plans: CheckedPlan[]): Plan[] => plans.map((plan) => plan.candidates ?? plan);
  const plan = allOf({
    must: candidates(must),
    filter: candidates(filter),
    optional: required === 0 && should.length > 0 ? anyOf(should) : undefined,
    excluded: mustNot.length > 0 ? anyOf(mustNot) : undefined,
  });
  const tests = [...must, ...filter].flatMap((clause: CheckedPlan) => clause.test ?? []);
  if (tests.length === 0) return plan;
  return checked({ ...scope, context }, plan, (_, segment) => {
    const all = tests.map((test) => test(context, segment));
    return (doc, score) => all.every((passes) => passes(doc, score));
  });
}

function nestedPlan(context: QueryContext, query: NestedQuery, scope: Scope): Plan {
  const { path, scoreMode = "avg" } = query;
  if (context.view.mapping.field(path)?.type !== "nested") {
    throw invalidQuery(`"${path}" is not a nested field`);
  }
  if (scope.path !== "" && !path.startsWith(`${scope.path}.`)) {
    throw invalidQuery(`"${path}" does not lie inside "${scope.path}"`);
  }
  const plan = planOf(context, query.query, { ...scope, path });
  return (live, index) => {
    const inner = plan(live, index);
    const levels = { objects: live.segment.level(path), parents: live.segment.level(scope.path) };
    return inner && new NestedScorer(inner, levels, scoreMode, (doc): Explanation => {
      const scorer = plan(live, index)!;
      scorer.advance(doc);
      return scorer.explain();
    });
  };
}

function fieldPlan(
  context: QueryContext,
  query: Extract<Query, { field: string }>,
  boost: number,
): Plan {
  if (query.type === "exists") {
    return query.field === ID ? everything(boost) : existsPlan(context, query.field, boost);
  }
  const field = context.field(query.field);
  if (field === undefined) return NOTHING;
  const target = { field, boost };
  switch (query.type) {
    case "term": {
      if (!query.caseInsensitive) return valuePlan(context, target, query.value);
      const value = escapeWildcard(String(query.value));
      return patternPlan(context, target, { type: "wildcard", value, caseInsensitive: true });
    }
    case "terms":
      return valuesPlan(context, target, query.values);
    case "range":
      if ((query.gt ?? query.gte ?? query.lt ?? query.lte) === undefined) {
        throw invalidQuery(`the range of "${query.field}" has no bound`);
      }
      return rangePlan(context, target, query);
    case "fuzzy":
      requireText(field, "a fuzzy query");
      return fuzzyPlan(context, target, termOf(field, query.value), query);
    case "near": {
      requireText(field, "a near query");
      if (query.terms.length === 0) throw invalidQuery('"terms" is empty');
      const slots = query.terms.map((term, position) => ({ position, terms: [term] }));
      return phrasePlan(
        context,
        target,
        slots,
        query.distance,
        query.ordered ? "ordered" : "unordered",
      );
    }
    default:
      return patternPlan(context, target, query);
  }
}

function planOf(context: QueryContext, given: Query, outer: Scope): Plan {
  const query = checkQuery(given);
  const { maxQueryDepth } = context.view.limits;
  if (outer.depth >= maxQueryDepth) {
    throw invalidQuery(`it is nested more than ${maxQueryDepth} deep`);
  }
  const scope = { ...outer, boost: outer.boost * (query.boost ?? 1), depth: outer.depth + 1 };
  const { boost, path } = scope;
  if (Math.fround(boost) === Infinity) throw invalidQuery("its boost is too large");
  const planner = (given as Extended)[PLANNER];
  if (planner && query.type === "best") {
    context.countClauses(1);
    const inner = query.queries.map((one) => planOf(context, one, { ...scope, boost: 1 }));
    return planner({ context, boost, path }, inner);
  }
  switch (query.type) {
    case "all":
      context.countClauses(1);
      return everything(boost);
    case "none":
      return NOTHING;
    case "match":
      return matchPlan(context, query, boost, path);
    case "bool":
      return boolPlan(context, query, scope);
    case "best":
      return anyOf(
        query.queries.map((one) => planOf(context, one, scope)),
        1,
        query.tieBreaker ?? 0,
      );
    case "constant":
      return constant(planOf(context, query.query, scope), boost, "a constant score");
    case "nested":
      return nestedPlan(context, query, scope);
    case "function": {
      const functions = query.functions.map((one) => ({
        ...checkFunction(one),
        [MEASURE]: (one as Extended)[MEASURE],
      }));
      context.countClauses(functions.length);
      const inner = planOf(context, query.query ?? { type: "all" }, scope);
      const filters = unseen(
        context,
        () => functions.map(({ filter }) => filter && planOf(context, filter, scope)),
      );
      return functionPlan(context, { ...query, functions }, { inner, filters, path });
    }
    default:
      return fieldPlan(context, query, boost);
  }
}

/** @param path The nested field whose objects are matched, or "" for documents. */
export function compile(context: QueryContext, query: Query | string | undefined, path = ""): Plan {
  context.resetClauses();
  const whole: Query = typeof query === "string"
    ? { type: "match", text: query }
    : query ?? { type: "all" };
  return planOf(context, whole, { boost: 1, depth: 0, path });
}

/** Lists the analyzers that queries in a request name, so that they can be loaded first. */
export function namedAnalyzers(parts: unknown[]): string[] {
  const names: string[] = [];
  const seen = new Set(parts);
  for (const part of seen) {
    if (typeof part !== "object") continue;
    for (const key in part) {
      const value = (part as Record<string, unknown>)[key];
      if (key === "analyzer" && typeof value === "string") names.push(value);
      else if (typeof value === "object" && key !== "values") seen.add(value);
    }
  }
  return names;
}
