// Aggregates that CREATE AGGREGATE has defined (PostgreSQL 15, section 38.12).
import { parseValue } from "../analyzer/coercion.ts";
import { allInDefaultOrder } from "../analyzer/collations.ts";
import { ORDERING_FUNCTIONS, type ResolvedCall, resolveFunction } from "../analyzer/functions.ts";
import { instantiate } from "../analyzer/overloads.ts";
import type { Scope } from "../analyzer/scope.ts";
import { rootScope } from "../analyzer/stored.ts";
import type { Routine } from "../catalog/objects.ts";
import type {
  Accumulator,
  AggregateFunction,
  Implementation,
  ScalarFunction,
} from "../functions/mod.ts";
import { constant, type Expr } from "../plan/expr.ts";
import type { Name } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { ExecutorContext } from "./context.ts";
import { withExtensionSchema } from "../catalog/extensions.ts";

interface BoundPart {
  run: Implementation;
  strict: boolean;
}

function placeholders(types: readonly t.Type[]): Expr[] {
  return types.map((type) => constant(type, null));
}

/** Binds the transition or the final function. Before format 11, only its name is stored. */
function bindPart(scope: Scope, part: number | Name, types: t.Type[], result: t.Type): BoundPart {
  const given = placeholders(types);
  if (typeof part !== "number") {
    const { fn, site } = resolveFunction(
      scope.with({ seesAllExtensions: true }),
      { kind: "call", name: part, args: [], pos: 0 },
      given,
    );
    return { run: (fn as ScalarFunction).bind(site), strict: fn.strict ?? true };
  }

  const fn = scope.backend.functionByOid(part);
  const { args: typed } = instantiate(scope, fn.args, given);
  const isOrdering = !fn.routine && ORDERING_FUNCTIONS.test(fn.name);
  const args = isOrdering ? allInDefaultOrder(scope, typed) : typed;
  const run = fn.bind({
    args: args.map(({ type }) => type),
    result: t.deriveCollation(result, args),
    context: scope.backend,
  });
  return { run, strict: fn.strict ?? true };
}

/** `extra` are the NULLs that FINALFUNC_EXTRA adds to the final function's arguments. */
function accumulator(
  transition: BoundPart,
  final: BoundPart | undefined,
  initial: t.Value,
  extra: null[],
): Accumulator {
  let state = initial;
  let started = initial !== null;
  return {
    add(...values) {
      if (transition.strict && values.includes(null)) return;
      if (!transition.strict || state !== null) state = transition.run(state, ...values);
      else if (!started) state = values[0];
      started = true;
    },
    result(...direct) {
      if (!final) return state;
      const args = [state, ...direct, ...extra];
      return final.strict && args.includes(null) ? null : final.run(...args);
    },
  };
}

export function bindAggregate(routine: Routine, site: ResolvedCall["site"]): () => Accumulator {
  const backend = site.context as ExecutorContext;
  const { oids, model, directArgs = 0, ...parts } = routine.aggregate!;
  if (model) return (backend.functionByOid(model) as AggregateFunction).bind(site);

  const scope = rootScope(backend);
  const declared = routine.parameters.map(({ type }) => backend.catalog.type(type));
  const last = declared.length - 1;
  const hasRest = routine.parameters[last]?.mode === "variadic" && !site.isSpread;
  const packed = hasRest ? [...site.args.slice(0, last), t.arrayOf(site.args[last]!)] : site.args;
  // A function that is found by name takes variadic arguments one by one, as in a call.
  const packs = hasRest && oids !== undefined;
  const args = packs ? packed : site.args;

  const given = placeholders(packed);
  const { resolve } = instantiate(scope, declared, given);
  const stateType = oids
    ? backend.catalog.type(oids.stype!)
    : backend.names.type(withExtensionSchema(backend.catalog, parts.state));
  const state = t.deriveCollation(resolve(stateType), given);
  const initial = parseValue(backend, state, parts.initial ?? null);

  const aggregated = args.slice(directArgs);
  const extra = parts.hints?.finalfunc_extra ? aggregated : [];
  const transition = bindPart(
    scope,
    oids?.sfunc ?? parts.transition,
    [state, ...aggregated],
    state,
  );
  const finalTypes = [state, ...args.slice(0, directArgs), ...extra];
  const final = parts.final &&
    bindPart(scope, oids?.finalfunc ?? parts.final, finalTypes, site.result);

  const nulls = extra.map(() => null);
  return () => {
    const { add, result } = accumulator(transition, final, initial, nulls);
    if (!packs) return { add, result };
    return {
      add: (...values) => add(...values.slice(0, last), new t.SqlArray(values.slice(last))),
      result,
    };
  };
}
