// Calls of scalar, set-returning and aggregate functions.
import type { Routine } from "../catalog/objects.ts";
import {
  type AggregateFunction,
  builtins,
  type CallSite,
  type Implementation,
} from "../functions/mod.ts";
import { call, type Expr, sameExpr, sameExprs } from "../plan/expr.ts";
import {
  type AggregateCall,
  freeReferences,
  isVolatile,
  keyExprs,
  type SetCall,
} from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import { type Call, nameText } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { checkAllowed, sameKeys, sortKeys } from "./call_clauses.ts";
import { callText } from "./call_text.ts";
import { coerce, comparable, condition } from "./coercion.ts";
import { inDefaultOrder, withoutDefaultOrder } from "./collations.ts";
import { hasField, selectPart } from "./constructors.ts";
import { castByName, describeCall, type ResolvedCall, resolveFunction } from "./functions.ts";
import { resolveHypothetical } from "./hypothetical.ts";
import type { Scope } from "./scope.ts";
import { windowCall } from "./windows.ts";
import { jsonPredicate, resolveJsonConstructor } from "./json_constructors.ts";
import { resolveJsonQuery } from "./json_queries.ts";

/** Binds a function. With `VARIADIC array`, the number of arguments is known only at run time. */
function bind<R>(
  fn: {
    variadic?: boolean;
    routine?: Routine;
    name: string;
    bind(site: CallSite): Implementation<R>;
  },
  site: ResolvedCall["site"],
  node: Call,
  none: R,
): Implementation<R> {
  if (!(node.variadic || site.isSpread) || !fn.variadic) return fn.bind(site);
  const { element } = site.args.at(-1)!;
  if (!element) {
    throw new SqlError("42804", "VARIADIC argument must be an array", {
      position: node.args.at(-1)!.pos,
    });
  }
  return (...values) => {
    const array: t.SqlArray | null = values.pop();
    if (!array && fn.name !== "format") return none;
    const rest = array?.values ?? [];
    return fn.bind({
      ...site,
      args: [
        ...site.args.slice(0, -1),
        ...fn.routine && rest.length === 0 ? [element] : rest.map(() => element),
      ],
    })(
      ...values,
      ...rest,
    );
  };
}

/** Whether a function needs a clause, may have it, or takes none. */
type Demand = "required" | "optional" | "forbidden";

function forAggregates({ fn }: ResolvedCall): Demand {
  return fn.kind === "aggregate" ? "optional" : "forbidden";
}

function notAggregate(clause: string, name: string): string {
  return `${clause} specified, but ${name} is not an aggregate function`;
}

/** The clauses of a call, from the outermost inwards. */
const CLAUSES: {
  clause: keyof Call;
  demand(call: ResolvedCall): Demand;
  unwanted(name: string, call: ResolvedCall): string;
  missing?(name: string): string;
}[] = [
  {
    clause: "over",
    demand: (call) => call.fn.kind === "window" ? "required" : forAggregates(call),
    unwanted: (name) =>
      `OVER specified, but ${name} is not a window function nor an aggregate function`,
    missing: (name) => `window function ${name} requires an OVER clause`,
  },
  { clause: "filter", demand: forAggregates, unwanted: (name) => notAggregate("FILTER", name) },
  {
    clause: "withinGroup",
    demand: ({ fn }) =>
      fn.kind === "aggregate" && fn.directArgs !== undefined ? "required" : "forbidden",
    unwanted: (name, { fn }) =>
      fn.kind === "aggregate"
        ? `${name} is not an ordered-set aggregate, so it cannot have WITHIN GROUP`
        : notAggregate("WITHIN GROUP", name),
    missing: (name) => `WITHIN GROUP is required for ordered-set aggregate ${name}`,
  },
  { clause: "order", demand: forAggregates, unwanted: (name) => notAggregate("ORDER BY", name) },
  { clause: "distinct", demand: forAggregates, unwanted: (name) => notAggregate("DISTINCT", name) },
  {
    clause: "star",
    demand: (call) =>
      call.fn.kind === "aggregate" && call.args.length === 0 ? "required" : forAggregates(call),
    unwanted: (name) => notAggregate(`${name}(*)`, name),
    missing: (name) => `${name}(*) must be used to call a parameterless aggregate function`,
  },
];

function checkDecorations(scope: Scope, node: Call, call: ResolvedCall): void {
  const position = node.pos;
  for (const { clause, demand, unwanted, missing } of CLAUSES) {
    if (demand(call) !== (node[clause] ? "forbidden" : "required")) continue;
    throw new SqlError("42809", (node[clause] ? unwanted : missing!)(nameText(node.name), call), {
      position,
    });
  }
  if (call.fn.routine?.kind === "procedure") {
    throw new SqlError("42809", `${describeCall(scope, node, call.args)} is a procedure`, {
      position,
      hint: "Run it with CALL.",
    });
  }
}

function resolveOrdinary(scope: Scope, node: Call, analyzed?: Expr[]): ResolvedCall {
  const nodes = node.withinGroup
    ? [...node.args, ...node.order!.map(({ expr }) => expr)]
    : node.args;
  // JDBC holds the places of a function's results with parameters of type void.
  const given = (analyzed ?? nodes.map((arg) => scope.analyzeExpr(arg))).filter(({ kind, type }) =>
    kind !== "param" || type !== t.voidType
  );
  return resolveHypothetical(scope, node, given) ?? resolveFunction(scope, node, given);
}

/** `analyzed` are the arguments, if the caller has analyzed them. */
export function resolveCall(scope: Scope, node: Call, analyzed?: Expr[]): ResolvedCall {
  const resolved = !node.json
    ? resolveOrdinary(scope, node, analyzed)
    : (node.json.passing ? resolveJsonQuery : resolveJsonConstructor)(scope, node, node.json);
  checkDecorations(scope, node, resolved);
  scope.trace?.calls.set(node, resolved);
  return resolved;
}

/** An aggregate belongs to the innermost query whose columns it uses. */
function owningScope(scope: Scope, inputs: Expr[], position: number, direct: Expr[]): Scope {
  const references = inputs.flatMap(freeReferences);
  const owner = scope.chain().find(({ level }) => references.some((one) => one.level === level)) ??
    scope;
  const refuse = (slots: number[], code: string, problem: string) => {
    const inner = references.find(({ slot }) => slots.includes(slot));
    if (inner) {
      throw new SqlError(code, `aggregate function calls cannot ${problem}`, {
        position: inner.pos,
      });
    }
  };
  // Without any column, an aggregate belongs to the same query as an aggregate within it.
  const hasColumn = references.some(({ level }) => level === owner.level);
  const candidates = hasColumn || scope.stored ? [owner, scope] : scope.chain();
  refuse(
    candidates.flatMap(({ level }) => level.aggregates).map(({ slot }) => slot.slot),
    "42803",
    "be nested",
  );
  refuse(
    scope.level.windows.flatMap(({ calls }) => calls.map(({ slot }) => slot.slot)),
    "42803",
    "contain window function calls",
  );
  refuse(
    scope.level.setCalls.flatMap(({ slots }) => slots),
    "0A000",
    "contain set-returning function calls",
  );
  const inner = scope.chain().slice(0, scope.chain().indexOf(owner)).map(({ level }) => level);
  const lower = direct.flatMap(freeReferences).find(({ level }) =>
    inner.some((one) => one === level)
  );
  if (lower) {
    throw new SqlError(
      "42803",
      "outer-level aggregate cannot contain a lower-level variable in its direct arguments",
      { position: lower.pos },
    );
  }
  checkAllowed(owner, "aggregate", position);
  return owner;
}

function sameAggregate(a: AggregateCall, b: AggregateCall): boolean {
  return a.name === b.name && a.distinct === b.distinct &&
    sameExprs([...a.directArgs, ...a.args], [...b.directArgs, ...b.args]) &&
    sameExpr(a.filter, b.filter) && sameKeys(a.order, b.order);
}

/** Whether a sort key repeats an argument, apart from the cast that the call has added to that. */
function isWrittenAs({ stored }: Scope, arg: Expr, key: Expr): boolean {
  if (arg.kind !== "call" || arg.cast !== "implicit") return sameExpr(arg, key);
  const spellsCast = !stored && key.kind === "call" && key.cast === "explicit";
  return sameExpr(arg.args[0], key) || (!spellsCast && sameExpr(arg, key));
}

function aggregateCall(
  scope: Scope,
  node: Call,
  fn: AggregateFunction,
  { args: all, site }: ResolvedCall,
): Expr {
  const directArgs = all.slice(0, fn.directArgs ?? 0);
  const args = all.slice(directArgs.length).map((arg) =>
    node.distinct ? comparable(scope, arg, "equality") : arg
  );
  const order = sortKeys(scope, node.order);
  const stray = node.distinct &&
    keyExprs(order).map(withoutDefaultOrder).find((expr) =>
      !args.some((arg) => isWrittenAs(scope, arg, expr))
    );
  if (stray) {
    throw new SqlError(
      "42P10",
      "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list",
      { position: stray.pos },
    );
  }
  const nested = directArgs.flatMap(freeReferences).find(({ slot }) =>
    scope.level.aggregates.some((one) => one.slot.slot === slot)
  );
  if (nested) {
    throw new SqlError("42803", "aggregate function calls cannot be nested", {
      position: nested.pos,
    });
  }
  const filter = node.filter && condition(scope.in("FILTER"), node.filter);
  const inputs = [...args, ...keyExprs(order), ...filter ? [filter] : []];
  const { level } = owningScope(scope, inputs, node.pos, directArgs);
  const aggregate = {
    name: fn.name,
    slot: { ...scope.newSlot(site.result, fn.name), pos: node.pos },
    create: fn.bind(site),
    strict: fn.strict ?? true,
    distinct: node.distinct ?? false,
    // DISTINCT hands the values over in their order, which means nothing to a count.
    args: node.distinct && ("routine" in fn || fn.name !== "count")
      ? args.map((arg) => inDefaultOrder(scope, arg))
      : args,
    directArgs,
    order,
    filter,
  };
  const known = level.aggregates.find((other) => sameAggregate(other, aggregate));
  const varies = [...directArgs, ...inputs].some(isVolatile);
  if (known && level.shares(aggregate.slot.slot, known.slot.slot, varies)) return known.slot;
  level.aggregates.push(aggregate);
  return aggregate.slot;
}

/** The call of a set-returning function, still without slots. */
export function setCall(node: Call, { fn, args, site }: ResolvedCall): SetCall | undefined {
  if (fn.kind !== "set") return undefined;
  return {
    name: fn.name,
    run: bind(fn, site, node, []),
    strict: fn.strict ?? true,
    volatile: fn.volatility === "volatile",
    args,
    slots: [],
  };
}

function setCallInTargets(scope: Scope, node: Call, resolved: ResolvedCall): Expr {
  checkAllowed(scope, "set-returning", node.pos);
  const slot = scope.newSlot(resolved.site.result, resolved.fn.name);
  const known = scope.level.setCalls.find(({ name, args }) =>
    name === resolved.fn.name && sameExprs(args, resolved.args)
  );
  const added = { ...setCall(node, resolved)!, slots: [slot.slot] };
  const varies = added.volatile || added.args.some(isVolatile);
  if (known && scope.level.shares(slot.slot, known.slots[0]!, varies)) {
    return { ...slot, slot: known.slots[0]! };
  }
  scope.level.setCalls.push(added);
  return slot;
}

export function buildCall(scope: Scope, node: Call, resolved: ResolvedCall): Expr {
  const { fn, args, site } = resolved;
  if (fn.volatility === "volatile") scope.analysis.hasVolatileCall = true;
  if (node.over || fn.kind === "window") return windowCall(scope, node, resolved);
  if (fn.kind === "aggregate") return aggregateCall(scope, node, fn, resolved);
  if (fn.kind === "set") return setCallInTargets(scope, node, resolved);
  const print = (texts: string[]) => callText(scope.backend, node, fn, texts);
  // Only these functions see a domain as such.
  const run = bind(
    fn,
    fn.name === "pg_typeof" || fn.name === "pg_collation_for"
      ? { ...site, args: [args[0]!.type] }
      : site,
    node,
    null,
  );
  const result = call(site.result, args, {
    id: `function ${fn.routine?.oid ?? fn.name}`,
    run,
    strict: fn.strict ?? true,
    volatility: scope.backend.version >= (fn.immutableSince ?? Infinity)
      ? undefined
      : fn.volatility,
    routine: fn.routine?.oid,
    print,
  });
  // The standard's forms, such as TRIM, are printed without the implicit casts of their arguments.
  return node.standard ? { ...result, syntax: node } : result;
}

export function analyzeCall(scope: Scope, node: Call): Expr {
  if (node.json) {
    if (node.name.name === "is_json") return jsonPredicate(scope, node, node.json);
    const resolved = resolveCall(scope, node);
    return { ...buildCall(scope, node, resolved), typmod: resolved.fn.typmod };
  }
  const resolved = resolveCallOrCast(scope, node);
  return "fn" in resolved ? buildCall(scope, node, resolved) : resolved.cast;
}

/** A call with one argument may be a cast to the type of its name, or a field of a row. */
export function resolveCallOrCast(scope: Scope, node: Call): ResolvedCall | { cast: Expr } {
  if (node.args.length !== 1 || node.json || node.withinGroup) return resolveCall(scope, node);

  const arg = scope.analyzeExpr(node.args[0]!);
  const type = castByName(scope, node, arg);
  if (type) return { cast: callOfCast(scope, arg, type) };

  try {
    return resolveCall(scope, node, [arg]);
  } catch (error) {
    // Without such a function, `id(t)` is the field `t.id`.
    const { schema, name } = node.name;
    const isPlain = !schema && !node.argNames?.[0] && CLAUSES.every(({ clause }) => !node[clause]);
    const isMissing = error instanceof SqlError && error.code === "42883";
    if (!isMissing || !isPlain || !hasField(scope, arg, name)) throw error;
    return { cast: selectPart(scope, arg, name) };
  }
}

/** Where PostgreSQL has a function for a cast, as `date(timestamp)`, it prints the call as written. */
function callOfCast(scope: Scope, arg: Expr, type: t.Type): Expr {
  const expr = coerce(scope, arg, type, "explicit");
  const cast = builtins().findCast(arg.type, type);
  if (expr.kind !== "call" || !cast || (!cast.convert && type.category !== "N")) return expr;
  if (cast.functionName) return expr;

  const { cast: _, ...plain } = expr;
  const name = () =>
    type.extension ? scope.backend.names.printType(type) : quoteIdentifier(type.name);
  return { ...plain, print: ([text]) => `${name()}(${text})` };
}
