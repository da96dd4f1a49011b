// The rule that computes constant expressions while planning.
import { expressionsOf, isPartitionScan, isVolatile, type Plan } from "../plan/plan.ts";
import { taskOf } from "../state/wait.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { dayOf, isInfinite, timeOf, type Timestamp } from "../types/calendar.ts";
import { builtins } from "../functions/mod.ts";
import * as t from "../types/mod.ts";
import { constant, contains, type Expr, junction, rewrite } from "../plan/expr.ts";
import { isObservable } from "../plan/observable.ts";

/** Whether it consists of immutable built-in functions of constants and of leaves of one more kind. */
export function isComputable(expr: Expr, leaf: "const" | "param" | "slot"): boolean {
  if (expr.kind !== "call") return expr.kind === "const" || expr.kind === leaf;
  return !expr.volatility && !expr.type.base && !taskOf(expr.run) &&
    expr.args.every((arg) => isComputable(arg, leaf));
}

/** Whether it consists of immutable calls, a user's too, of constants and of leaves of one more kind. */
export function isFoldable(expr: Expr, leaf: "const" | "param"): boolean {
  if (expr.kind === "const" || expr.kind === leaf) return true;
  if (expr.kind === "slot") return expr.boundTo !== undefined && isFoldable(expr.boundTo, leaf);
  if (expr.kind === "param" || expr.kind === "subquery") return false;
  return !(expr.kind === "call" && expr.volatility) &&
    expr.args.every((arg) => isFoldable(arg, leaf));
}

export function isConstant(expr: Expr): boolean {
  return isComputable(expr, "const");
}

/** Interprets calls of constants and parameters. */
export function evaluate(expr: Expr, params: readonly t.Value[] = []): t.Value {
  if (expr.kind === "const") return expr.value;
  if (expr.kind !== "call") return params[(expr as Of<Expr, "param">).index]!;
  const values = expr.args.map((arg) => evaluate(arg, params));
  return expr.strict && values.includes(null) ? null : expr.run(...values);
}

/** `undefined` if it fails. The error is left to the execution, which may never get there. */
export function attempt<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (!(error instanceof SqlError) || error.code.startsWith("57")) throw error;
  }
}

export function tryEvaluate(expr: Expr): t.Value | undefined {
  return attempt(() => evaluate(expr));
}

/** The errors that may only mean that the engine lacks a feature, or a part of a pattern's or of XPath's syntax. */
const UNCERTAIN_CODES = ["0A000", "2201B", "XX000"];

/** Throws the error of a computation, unless PostgreSQL may have a value for it. */
export function throwIfCertain(compute: () => unknown): void {
  try {
    compute();
  } catch (error) {
    if (!(error instanceof SqlError && UNCERTAIN_CODES.includes(error.code))) throw error;
  }
}

/** Whether it compares a date with a parameter that may be a midnight. */
export function mayNarrow({ args: [left, right] }: Expr): boolean {
  return left?.type === t.date && right?.type === t.timestamp && right.kind === "param";
}

/** Compares a date with a midnight as with a date, which an index can do and which needs no cast. */
function narrowed(expr: Of<Expr, "call">, context: t.CallContext): Expr {
  const [left, right] = expr.args;
  if (
    left?.type !== t.date || right?.type !== t.timestamp || right.kind !== "const" ||
    !/^(?:[<>]=?|=)$/.test(expr.id) || taskOf(expr.run)
  ) return expr;
  const value = right.value as Timestamp | null;
  if (value === null || isInfinite(value) || timeOf(value) !== 0) return expr;
  const { args, result, bind } = builtins().operators.get(expr.id)!.find(({ args }) =>
    args.every((type) => type === t.date)
  )!;
  const run = bind({ args, result, context });
  return { ...expr, run, args: [left, constant(t.date, dayOf(value))] };
}

function foldJunction(kind: "and" | "or", args: readonly Expr[]): Expr {
  const is = (arg: Expr, value: boolean) => arg.kind === "const" && arg.value === value;
  const rest = args.filter((arg) => !is(arg, kind === "and"));
  if (rest.length === 0) return constant(t.bool, kind === "and");
  return rest.find((arg) => is(arg, kind === "or")) ?? junction(kind, rest);
}

/** Drops the branches that a constant condition rules out. */
function foldCase(expr: Expr, context: t.CallContext): Expr {
  const args: Expr[] = [];
  let otherwise = expr.args.at(-1)!;
  for (let i = 0; i + 1 < expr.args.length; i += 2) {
    const when = fold(expr.args[i]!, context);
    if (when.kind !== "const") args.push(when, fold(expr.args[i + 1]!, context));
    else if (when.value === true) {
      otherwise = expr.args[i + 1]!;
      break;
    }
  }
  return withChoices(expr, [...args, fold(otherwise, context)]);
}

function foldCoalesce(expr: Expr, context: t.CallContext): Expr {
  const args: Expr[] = [];
  for (const given of expr.args) {
    const arg = fold(given, context);
    if (isNull(arg)) continue;
    args.push(arg);
    if (arg.kind === "const") break;
  }
  return args.length === 0 ? constant(expr.type, null) : withChoices(expr, args);
}

function withChoices(expr: Expr, args: Expr[]): Expr {
  if (args.length === 1 && args[0]!.type === expr.type) return args[0]!;
  return expr.args.every((arg, i) => arg === args[i]) ? expr : { ...expr, args };
}

function isNull(expr: Expr): boolean {
  return expr.kind === "const" && expr.value === null;
}

export function fold(expr: Expr, context: t.CallContext): Expr {
  if (expr.kind === "subquery" || expr.args.length === 0) return expr;
  if (expr.kind === "case") return foldCase(expr, context);
  if (expr.kind === "coalesce") return foldCoalesce(expr, context);

  const args = expr.args.map((arg) => fold(arg, context));
  if (expr.kind === "let" && args[0]!.kind === "const") {
    const inline = (part: Expr) =>
      part.kind === "slot" && part.slot === expr.slot ? args[0] : undefined;
    return fold(rewrite(args[1]!, inline), context);
  }
  if ((expr.kind === "and" || expr.kind === "or") && args.some(({ kind }) => kind === "const")) {
    return foldJunction(expr.kind, args);
  }
  const folded = args.every((arg, i) => arg === expr.args[i]) ? expr : { ...expr, args };
  if (folded.kind !== "call") return folded;
  if (folded.strict && args.some(isNull) && isObservable(folded)) return constant(expr.type, null);

  const isKnown = args.every(({ kind }) => kind === "const") && isConstant(folded);
  const value = isKnown ? tryEvaluate(folded) : undefined;
  return value === undefined ? narrowed(folded, context) : constant(expr.type, value);
}

function isConstantCall(expr: Expr): boolean {
  return expr.kind === "call" && isConstant(expr);
}

/** Whether a plan fills a slot with values that cannot be known before it runs. */
function isReadFromRows(slot: number, plan: Plan): boolean {
  const at = plan.slots.indexOf(slot);
  if (at < 0) return plan.inputs.some((input) => isReadFromRows(slot, input));
  if (plan.kind === "project") return needsRows(plan.exprs[at]!, plan.inputs[0]!);
  if (plan.kind === "values") return plan.rows.length > 1;
  if (plan.kind === "functions") {
    return plan.calls.every((call) => builtins().functions.get(call.name)?.[0]?.kind === "set");
  }
  return plan.kind === "scan" || plan.kind === "aggregate" || plan.kind === "window" ||
    isPartitionScan(plan);
}

/** Whether PostgreSQL is sure not to know a value while it plans, even from parameters or SQL functions. */
function needsRows(expr: Expr, input: Plan): boolean {
  const varies = (arg: Expr) => needsRows(arg, input);
  if (expr.kind === "slot") {
    return expr.boundTo ? varies(expr.boundTo) : isReadFromRows(expr.slot, input);
  }
  if (expr.kind === "and" || expr.kind === "or") return expr.args.every(varies);
  if (expr.kind === "case" || expr.kind === "coalesce") return varies(expr.args[0]!);
  if (expr.kind !== "call") return expr.kind === "subquery";

  const unknown = expr.args.filter((arg) => arg.kind !== "const" || arg.value === null);
  return !taskOf(expr.run) && unknown.every(varies) &&
    (unknown.length > 0 || expr.volatility === "volatile");
}

/** The parts of a CASE or COALESCE up to the first test that may rule out the others. */
function reachedParts({ kind, args }: Expr, input: Plan): readonly Expr[] {
  const isTest = (index: number) => kind === "coalesce" || (kind === "case" && index % 2 === 0);
  const last = args.findIndex((arg, i) => isTest(i) && !needsRows(arg, input));
  return last < 0 ? args : args.slice(0, last + 1);
}

/** The nodes of a query's own select list and aggregates. */
export function listNodesOf(plan: Plan): Plan[] {
  let list = plan;
  while (["with", "limit", "lock", "distinct", "sort"].includes(list.kind)) list = list.inputs[0]!;
  if (list.kind !== "project") return [];

  let source = list.inputs[0]!;
  while (source.kind === "filter" || source.kind === "sort") source = source.inputs[0]!;
  return source.kind === "aggregate" ? [list, source] : [list];
}

/** Whether an expression computes a slot's value whatever its constants and parameters are. */
function alwaysReads(expr: Expr, slot: number): boolean {
  if (expr.kind === "slot") return expr.slot === slot;
  return expr.kind === "call" && expr.args.some((arg) => alwaysReads(arg, slot));
}

/** The expressions of one of the `listNodesOf()` that remain in PostgreSQL's plan for `list`. */
export function plannedExprs(node: Plan, list: Plan): Expr[] {
  if (node.kind !== "aggregate") return expressionsOf(node);

  const outputs = expressionsOf(list);
  const calls = node.calls.filter(({ slot }) =>
    outputs.some((expr) => alwaysReads(expr, slot.slot))
  );
  return expressionsOf({ ...node, calls });
}

/**
 * The constant calls within folded expressions. PostgreSQL computes them while it plans, so they fail even
 * if no row is read. Those that a parameter or another constant may guard are left to the execution.
 */
export function unfoldedParts(exprs: readonly Expr[], input?: Plan): Expr[] {
  const parts = [];
  for (const expr of exprs) {
    if (isConstantCall(expr)) parts.push(expr);
    else if (expr.type === t.bool && isFoldable(expr, "param")) break;
    else if (expr.kind === "call" || expr.kind === "and" || expr.kind === "or") {
      parts.push(...unfoldedParts(expr.args, input));
    } else if (input && expr.kind !== "subquery" && contains(expr, isConstantCall)) {
      parts.push(...reachedParts(expr, input).flatMap((part) => unfoldedParts([part], input)));
    }
  }
  return parts;
}

/** Whether PostgreSQL merges a query with this FROM clause into the query around it. */
function isMergeable(input: Plan): boolean {
  if (input.kind === "filter") return isMergeable(input.inputs[0]!);
  if (input.kind === "functions") return !input.inSelectList;
  return input.kind !== "aggregate" && input.kind !== "window" && input.kind !== "sort" &&
    input.kind !== "limit";
}

/** The outputs of a plan that such subqueries fill with a constant expression. */
function constantOutputs(plan: Plan): [slot: number, Expr][] {
  if (plan.kind === "filter" || (plan.kind === "join" && plan.type === "inner")) {
    return plan.inputs.flatMap(constantOutputs);
  }
  if (plan.kind === "join" && plan.type === "left") return constantOutputs(plan.inputs[0]!);
  if (plan.kind !== "project" || !isMergeable(plan.inputs[0]!)) return [];
  const exprs = withConstantsOf(plan.inputs[0]!, plan.exprs);
  if (!exprs.some(isConstant) || exprs.some(isVolatile)) return [];
  return exprs.flatMap((expr, i) => isConstant(expr) ? [[plan.slots[i]!, expr]] : []);
}

function withConstantsOf(input: Plan, exprs: readonly Expr[]): readonly Expr[] {
  const constants = new Map(constantOutputs(input));
  if (constants.size === 0) return exprs;
  return exprs.map((expr) =>
    rewrite(expr, (part) => part.kind === "slot" ? constants.get(part.slot) : undefined)
  );
}

/** The calls that are constant, and fail, once the constant columns of the subqueries in `input` are known. */
export function failingOver(input: Plan, exprs: readonly Expr[], context: t.CallContext): Expr[] {
  const merged = withConstantsOf(input, exprs);
  return merged === exprs ? [] : unfoldedParts(merged.map((expr) => fold(expr, context)));
}
