import { baseType, constant, type Expr, familyOf, sameExpr, sameExprs } from "../plan/expr.ts";
import {
  freeReferences,
  isVolatile,
  type SortKey,
  type WindowBound,
  type WindowCall,
  type WindowFrame,
} from "../plan/plan.ts";
import { withoutImplicitCasts } from "../plan/print.ts";
import { SqlError } from "../sql_error.ts";
import type { Call, Expression, Frame, FrameBound, Window } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { checkAllowed, sameKeys, sortKeys } from "./call_clauses.ts";
import { coerceArgument, condition, findConversion, tryCoerce } from "./coercion.ts";
import type { ResolvedCall } from "./functions.ts";
import { applyOperator } from "./operators.ts";
import type { Scope } from "./scope.ts";
import type { CallSite, Implementation } from "../functions/mod.ts";
import type { AnalyzerContext } from "./context.ts";
import { rootScope } from "./stored.ts";

const DEFAULT_FRAME: Frame = {
  unit: "range",
  start: { side: -1 },
  end: { side: 0 },
  exclude: "no others",
};

function windowError(message: string, position: number | undefined): SqlError {
  return new SqlError("42P20", message, { position });
}

function namedWindow({ level }: Scope, name: string, position: number): Window {
  const named = level.namedWindows.get(name);
  if (named) return named;
  throw new SqlError("42704", `window "${name}" does not exist`, { position });
}

/** A window that builds on another takes each clause from one of the two, and may lose none by that. */
function resolveWindow(scope: Scope, window: Window | string, position: number): Window {
  if (typeof window === "string") return namedWindow(scope, window, position);
  if (window.base === undefined) return window;

  const base = namedWindow(scope, window.base, window.pos);
  const merged = {
    ...window,
    partition: base.partition,
    order: base.order.length > 0 ? base.order : window.order,
  };
  const lost = (["order", "partition"] as const).find((clause) =>
    window[clause].length > 0 && merged[clause] !== window[clause]
  );
  if (!lost && !base.frame) return merged;

  throw windowError(
    lost
      ? `cannot override ${lost.toUpperCase()} BY clause of window "${window.base}"`
      : `cannot copy window "${window.base}" because it has a frame clause`,
    window.pos,
  );
}

export function defineWindow(scope: Scope, name: string, window: Window): void {
  if (scope.level.namedWindows.has(name)) {
    throw windowError(`window "${name}" is already defined`, window.pos);
  }
  const resolved = resolveWindow(scope, window, window.pos);
  scope.level.namedWindows.set(name, resolved);
  // It must be valid even if no call uses it.
  analyzeFrame(scope, resolved, windowKeys(scope, resolved).order);
}

function windowKeys(scope: Scope, window: Window): Record<"partition" | "order", SortKey[]> {
  const inner = scope.in("window definitions", "aggregate");
  const partition = window.partition.map((expr) => ({
    expr,
    descending: false,
    nullsFirst: false,
  }));
  return { partition: sortKeys(inner, partition), order: sortKeys(inner, window.order) };
}

/** An expression that cannot depend on the rows of its query, such as LIMIT. */
export function rowIndependent(scope: Scope, node: Expression, construct: string): Expr {
  const expr = scope.in(construct).analyzeExpr(node);
  const column = freeReferences(expr).find(({ level }) => level === scope.level);
  if (column) {
    throw new SqlError("42P10", `argument of ${construct} must not contain variables`, {
      position: column.pos,
    });
  }
  return expr;
}

/** The types in which a key is moved by an offset without overflowing or wrapping around. */
function rangeTypes(key: t.Type): [key: t.Type, offset: t.Type] | undefined {
  if (familyOf(key) === t.int8) return [t.numeric, t.int8];
  if (key.category === "N") return key === t.numeric ? [key, key] : [t.float8, t.float8];
  if (t.inCategory(key, "datetime", "timespan")) {
    return [key === t.date ? t.timestamp : key === t.time ? t.interval : key, t.interval];
  }
}

function rangeBound(
  scope: Scope,
  side: number,
  given: Expr,
  key: Pick<SortKey, "expr" | "descending">,
): WindowBound {
  const { backend } = scope;
  const refusal =
    `RANGE with offset PRECEDING/FOLLOWING is not supported for column type ${key.expr.type.sqlName}`;
  const [wide, offsetType] = rangeTypes(baseType(key.expr.type)) ?? [];
  const widen = wide && findConversion(backend, key.expr.type, wide, "explicit")?.run;
  if (!widen || !offsetType) throw new SqlError("0A000", refusal, { position: given.pos });

  // An untyped parameter takes the type of an integer key.
  const isOpen = given.kind === "param" && given.type === t.unknown && offsetType === t.int8;
  const written = isOpen ? tryCoerce(scope, given, baseType(key.expr.type), "implicit")! : given;
  const typed = tryCoerce(scope, written, offsetType, "implicit");
  if (!typed) {
    throw new SqlError("0A000", `${refusal} and offset type ${given.type.sqlName}`, {
      position: given.pos,
      hint: "Cast the offset to a type that can be added to the column.",
    });
  }
  const direction = key.descending ? -1 : 1;
  const { run: move, args: [, offset] } = applyOperator(scope, side * direction > 0 ? "+" : "-", [
    constant(wide, null),
    typed,
  ]);
  const nan = wide.category === "N" ? wide.parse("NaN", backend) : null;
  const isNan = (value: t.Value) => nan !== null && wide.compare!(value, nan) === 0;
  const zero = offset!.type.parse("0", backend);
  const locate = (value: t.Value, current: t.Value, distance: t.Value) => {
    if (isNan(distance) || offset!.type.compare!(distance, zero) < 0) {
      throw new SqlError("22013", "invalid preceding or following size in window function");
    }
    const edge = move(widen(current), distance);
    // An infinite offset from the opposite infinity reaches every number.
    if (isNan(edge) && !isNan(widen(current))) return isNan(widen(value)) ? direction : 0;
    return direction * wide.compare!(widen(value), edge);
  };
  return { side, offset, locate };
}

/** `in_range()`: whether a value is on one side of the bound of a RANGE frame. */
export function bindInRange({ args: [type, , offsetType], context }: CallSite): Implementation {
  const scope = rootScope(context as AnalyzerContext);
  const key = { expr: constant(type!, null), descending: false };
  const [preceding, following] = [-1, 1].map((side) =>
    rangeBound(scope, side, constant(offsetType!, null), key)
  );
  const widen =
    findConversion(scope.backend, offsetType!, preceding!.offset!.type, "implicit")!.run;

  return (value, base, offset, subtracts, isLess) => {
    const order = (subtracts ? preceding : following)!.locate!(value, base, widen(offset));
    return isLess ? order <= 0 : order >= 0;
  };
}

function analyzeFrame(
  scope: Scope,
  { frame = DEFAULT_FRAME, pos }: Window,
  order: SortKey[],
): WindowFrame {
  if (frame.unit === "groups" && order.length === 0) {
    throw windowError("GROUPS mode requires an ORDER BY clause", pos);
  }
  const bound = ({ side, offset }: FrameBound): WindowBound => {
    if (!offset) return { side };
    const unit = frame.unit.toUpperCase();
    const expr = rowIndependent(scope, offset, unit);
    if (frame.unit !== "range") return { side, offset: coerceArgument(scope, expr, t.int8, unit) };
    if (order.length !== 1) {
      throw windowError(
        "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column",
        pos,
      );
    }
    const range = rangeBound(scope, side, expr, order[0]!);
    scope.trace?.exprs.set(offset, withoutImplicitCasts(range.offset!));
    return range;
  };
  return { ...frame, start: bound(frame.start), end: bound(frame.end) };
}

function sameCall(a: WindowCall, b: WindowCall): boolean {
  const sameBound = (x: WindowBound, y: WindowBound) =>
    x.side === y.side && sameExpr(x.offset, y.offset);
  return a.name === b.name && sameExprs(a.args, b.args) && sameExpr(a.filter, b.filter) &&
    a.frame.unit === b.frame.unit && a.frame.exclude === b.frame.exclude &&
    sameBound(a.frame.start, b.frame.start) && sameBound(a.frame.end, b.frame.end);
}

export function windowCall(scope: Scope, node: Call, { fn, args, site }: ResolvedCall): Expr {
  checkAllowed(scope, "window", node.pos);
  if (node.distinct || node.order) {
    throw new SqlError(
      "0A000",
      `${
        node.distinct ? "DISTINCT" : "aggregate ORDER BY"
      } is not implemented for window functions`,
      { position: node.pos },
    );
  }
  const { windows, setCalls } = scope.level;
  for (const { slot, pos } of args.flatMap(freeReferences)) {
    if (windows.some(({ calls }) => calls.some((one) => one.slot.slot === slot))) {
      throw windowError("window function calls cannot be nested", pos);
    }
    if (setCalls.some(({ slots }) => slots.includes(slot))) {
      throw new SqlError(
        "0A000",
        "window function calls cannot contain set-returning function calls",
        { position: pos },
      );
    }
  }
  const window = resolveWindow(scope, node.over!, node.pos);
  const { partition, order } = windowKeys(scope, window);
  let group = windows.find((one) =>
    sameKeys(one.partition, partition) && sameKeys(one.order, order)
  );
  if (!group) windows.push(group = { partition, order, calls: [] });
  const added: WindowCall = {
    name: fn.name,
    args,
    slot: scope.newSlot(site.result, fn.name),
    strict: fn.strict ?? true,
    create: fn.kind === "aggregate" ? fn.bind(site) : undefined,
    filter: node.filter && condition(scope.in("FILTER", "aggregate"), node.filter),
    frame: analyzeFrame(scope, window, order),
  };
  const known = group.calls.find((other) => sameCall(other, added));
  const varies = args.concat(added.filter ?? []).some(isVolatile);
  if (known && scope.level.shares(added.slot.slot, known.slot.slot, varies)) return known.slot;
  group.calls.push(added);
  return added.slot;
}
