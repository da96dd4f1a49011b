// What PostgreSQL charges for one evaluation of an expression, in operators, as the COST of CREATE
// FUNCTION is. The figures are those of `pg_proc.procost` and of the costs that EXPLAIN shows.
import { SYSTEM_COLUMNS } from "../../analyzer/system_columns.ts";
import type { Routine } from "../../catalog/objects.ts";
import { baseType, type Expr, sameExpr, unchanged } from "../../plan/expr.ts";
import { isObservable } from "../../plan/observable.ts";
import { expressionsOf, isCorrelated, type Plan } from "../../plan/plan.ts";
import { taskOf } from "../../state/wait.ts";
import type { Of } from "../../syntax/ast.ts";
import * as t from "../../types/mod.ts";
import type { Planner } from "../planner.ts";
import { isConstant, isFoldable, tryEvaluate } from "../folding.ts";
import { listLength, ROUTINE_COST } from "../small/guesses.ts";
import { isInlinedOnlyByPostgres } from "./sql_bodies.ts";

type Call = Of<Expr, "call">;

/** The bounds of a cost. They differ where it depends on a plan or on the value of a parameter. */
export interface CostRange {
  readonly min: number;
  readonly max: number;
}

const FREE = exactly(0);
const UNKNOWN = { min: 0, max: Infinity };
const ROW_COST = 4;
const PAGE_COST = 400;
/** A list of constants of this length is hashed, which costs two operators. */
const MIN_HASHED_ITEMS = 9;
const UNKNOWN_LIST_COST = 5;

const FREE_OPERATIONS =
  /^(?:IS (?!DISTINCT$)|not$|array$|(?:whole )?row$|field |\[|default |COLLATE )/;
/** `CURRENT_DATE` and its kin are one operation in PostgreSQL, whatever they are computed from here. */
const VALUE_KEYWORDS = /^(?:CURRENT_|LOCALTIME|SESSION_USER$|USER$)/;
const BUILTIN_COSTS: [ids: RegExp, cost: CostRange][] = [
  [/^function (?:\w*to_ts(?:vector|query)|ts_headline|ts_rewrite|\w+_to_xml\w*)$/, exactly(100)],
  [/^function (?:(?:col|obj|shobj)_description|pg_\w+_actual_version)$/, exactly(100)],
  [/^function (?:pg_\w+_is_(?:visible|updatable)|has_any_column_privilege)$/, exactly(10)],
  // Some overloads of these are written in SQL, and are replaced by two or three calls.
  [/^function (?:age|bit_length|date_part|overlaps|quote_\w+|xpath\w*)$/, { min: 1, max: 4 }],
];

function exactly(cost: number): CostRange {
  return { min: cost, max: cost };
}

function sum(costs: CostRange[]): CostRange {
  return costs.reduce((a, b) => ({ min: a.min + b.min, max: a.max + b.max }), FREE);
}

/** Whether PostgreSQL computes it while planning. A lifted literal is a constant there. */
function isKnown(planner: Planner, expr: Expr): boolean {
  return isFoldable(expr, planner.hasClientParameters ? "const" : "param");
}

function isInteger(type: t.Type): boolean {
  return type === t.int2 || type === t.int4 || type === t.int8;
}

function castCost(planner: Planner, { run, type, args, isThroughText }: Call): CostRange {
  const source = baseType(args[0]!.type);
  const isBetweenJson = [source, type].every((one) => one === t.json || one === t.jsonb);
  if (isThroughText || (isBetweenJson && source !== type)) return exactly(2);
  if (type.element && source.element && source.oid !== type.oid) return UNKNOWN;
  if (type.base) {
    return {
      min: Math.min(1, planner.backend.catalog.children(type.oid, "constraint").length),
      max: 1,
    };
  }
  if (run !== unchanged) return type.element || type.fields || taskOf(run) ? UNKNOWN : exactly(1);

  // These casts change nothing in JavaScript, but are functions in PostgreSQL.
  const isFunction = source.oid !== type.oid &&
    ((isInteger(source) && isInteger(type)) || type === t.float8 || type === t.float4 ||
      source === t.name || (source === t.oid && type === t.int8));
  return exactly(Number(isFunction));
}

/** On average, half of a list is searched. */
function searchCost(planner: Planner, left: Expr, list: Expr): CostRange {
  if (list.kind === "call" && list.cast) return searchCost(planner, left, list.args[0]!);

  const length = listLength(list);
  const ofConstants = length < MIN_HASHED_ITEMS ? length / 2 : 2;
  const isListed = list.kind === "const" || (list.kind === "call" && list.id === "array");
  if (isListed && isKnown(planner, list)) return exactly(ofConstants);
  if (!isListed) {
    return { min: isFoldable(list, "param") ? 0 : UNKNOWN_LIST_COST, max: UNKNOWN_LIST_COST };
  }
  if (isFoldable(list, "param")) return { min: ofConstants, max: length / 2 };
  // An IN with such calls is already split into its comparisons.
  if (isObservable(left) || isObservable(list)) return exactly(length / 2);

  // IN makes a comparison for each item that reads a column, and computes its left side for each.
  return { min: ofConstants, max: length * (1 + costRangeOf(planner, left).max) };
}

/** `flag = true` is simplified to `flag`. */
function flagTestCost(planner: Planner, { id, args }: Call): CostRange | undefined {
  if ((id !== "=" && id !== "<>") || args[0]!.type !== t.bool) return undefined;
  if (args.some((arg) => isKnown(planner, arg))) return FREE;
  return args.some((arg) => isFoldable(arg, "param")) ? { min: 0, max: 1 } : undefined;
}

/** The cost of a call without that of its arguments. */
function callCost(planner: Planner, call: Call): CostRange {
  const { id, args } = call;
  if (call.cast) return castCost(planner, call);
  if (call.routine !== undefined) {
    const routine = planner.backend.catalog.get<Routine>(call.routine);
    if (isInlinedOnlyByPostgres(planner.backend, routine, call)) return UNKNOWN;
    const isCompiled = routine.language === "c" || routine.language === "internal";
    return exactly(routine.cost ?? (isCompiled ? 1 : ROUTINE_COST));
  }

  if (id.startsWith("operator ")) return UNKNOWN;
  if (/ A(?:NY|LL)$/.test(id)) return searchCost(planner, args[0]!, args[1]!);
  if (FREE_OPERATIONS.test(id) || SYSTEM_COLUMNS.has(id)) return FREE;
  // `a = a` may become `a IS NOT NULL`.
  if (id === "=" && sameExpr(args[0], args[1])) return { min: 0, max: 1 };
  if (id === "@@" && args[0]!.type === t.text) return exactly(ROUTINE_COST);
  if (id === "||" && args[0]!.type.oid !== args[1]!.type.oid) return { min: 1, max: 3 };
  return flagTestCost(planner, call) ?? BUILTIN_COSTS.find(([ids]) => ids.test(id))?.[1] ??
    exactly(1);
}

function isEmpty(plan: Plan): boolean {
  if (plan.kind === "project") return isEmpty(plan.inputs[0]!);
  return plan.kind === "filter" &&
    plan.conditions.some((test) => isConstant(test) && tryEvaluate(test) !== true);
}

/** The cost of one run of a subquery. With `mayStop`, it is charged only for a share of its rows. */
function planCost(planner: Planner, plan: Plan, mayStop: boolean): CostRange {
  if (plan.kind === "scan") return { min: mayStop ? ROW_COST : PAGE_COST, max: Infinity };

  if (isEmpty(plan)) return { min: 0, max: ROW_COST };

  // An aggregate may be `min()` or `max()`, which reads one row of an index.
  const inputMayStop = mayStop || plan.kind === "limit" || plan.kind === "aggregate";
  const below = sum(plan.inputs.map((input) => planCost(planner, input, inputMayStop)));
  const { min, max } = sum([
    plan.inputs.length === 0 ? exactly(ROW_COST) : below,
    ...expressionsOf(plan).map((expr) => costRangeOf(planner, expr)),
  ]);
  if (plan.kind === "aggregate") return { min, max: max + ROW_COST + plan.calls.length };

  const addsNoRows = plan.kind === "project" || plan.kind === "filter" ||
    (plan.kind === "values" && plan.rows.length === 1);
  return { min, max: addsNoRows ? max : Infinity };
}

/** Whether the test of ANY is an equality for each column, which a hash table answers. */
function isHashed({ kind, args, ...test }: Expr): boolean {
  return kind === "and" ? args.every(isHashed) : "id" in test && test.id === "=";
}

function subqueryCost(planner: Planner, subquery: Of<Expr, "subquery">): CostRange {
  const { mode, plan, args: [test] } = subquery;
  const runsOnce = mode !== "all" && (mode !== "any" || isHashed(test!)) && !isCorrelated(plan);
  if (runsOnce) return FREE;

  const cost = planCost(planner, plan, mode === "exists");
  // A search is charged for half of the rows.
  return mode === "any" || mode === "all" ? { min: cost.min / 2, max: cost.max + 1 } : cost;
}

/** The bounds of the cost of one evaluation. */
export function costRangeOf(planner: Planner, expr: Expr): CostRange {
  if (expr.args.length === 0 && expr.kind !== "call") return FREE;
  if (expr.isUncharged || isKnown(planner, expr)) return FREE;
  if (expr.kind === "call" && VALUE_KEYWORDS.test(expr.id)) return exactly(1);

  const cost = sum([
    expr.kind === "call" ? callCost(planner, expr) : FREE,
    expr.kind === "subquery" ? subqueryCost(planner, expr) : FREE,
    expr.chargedFields ? exactly(expr.chargedFields - 1) : FREE,
    ...expr.args.map((arg) => costRangeOf(planner, arg)),
  ]);
  // A plan for the values of the parameters has computed it already, and a generic plan has not.
  return isFoldable(expr, "param") ? { min: 0, max: cost.max } : cost;
}
