// The bounds on index keys that follow from a condition. They may admit more rows than it does.
import {
  baseType,
  call,
  comparisons,
  conjuncts,
  constant,
  type Expr,
  familyOf,
  sameExpr,
  withoutRelabeling,
} from "../plan/expr.ts";
import { NULL_KEY } from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";

/** `operator` is a comparison, `@>`, or `any` if `right` is a list. */
export interface Restriction {
  left: Expr;
  operator: string;
  right: Expr;
  condition: Expr;
}
type Bound = Omit<Restriction, "condition">;

/** More than any zone's offset from UTC. */
const MARGIN_MICROS = 2 * 86_400_000_000;
const TIME_TYPES: t.Type[] = [t.date, t.timestamp, t.timestamptz];

function derived(
  id: string,
  type: t.Type,
  args: Expr[],
  run: (...values: t.Value[]) => t.Value,
): Expr {
  return args.every((arg) => arg.kind === "const")
    ? constant(type, run(...args.map(({ value }) => value)))
    : call(type, args, { id, run, strict: false, print: (texts) => `${id}(${texts})` });
}

/** `a = 1 OR a = 2` gives a list, and `a < x OR (a = x AND …)`, the form of a row comparison, a bound. */
function ofDisjunction({ args }: Expr): Bound[] {
  const arms = args.map((arm) => conjuncts(arm).flatMap(comparisons));
  return arms[0]!.flatMap(({ left, operator, right }): Bound[] => {
    const others = arms.map((arm) => arm.filter((one) => sameExpr(one.left, left)));
    const values = others.map((arm) => arm.find((one) => one.operator === "=")?.right);
    if (values.every((value) => value !== undefined)) {
      const list = derived("list", right.type, values, (...all) => new t.SqlArray(all));
      return [{ left, operator: "any", right: list }];
    }
    const implies = (one: Bound) =>
      (one.operator === "=" || one.operator[0] === operator[0]) && sameExpr(one.right, right);
    return operator !== "=" && others.every((arm) => arm.some(implies))
      ? [{ left, operator, right }]
      : [];
  });
}

/** The strings with a prefix are adjacent only in the order of code points. */
function ofPattern(left: Expr, pattern: Expr): Bound[] {
  const isOrdered = familyOf(left.type) === t.text;
  if (!isOrdered || pattern.kind !== "const" || typeof pattern.value !== "string") return [];
  const [prefix] = /^[^%_\\\ud7ff-\uffff]*/.exec(pattern.value)!;
  if (prefix === "") return [];
  const next = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return [
    { left, operator: ">=", right: constant(t.text, prefix) },
    { left, operator: "<=", right: constant(t.text, next) },
  ];
}

/** A timestamp compared with another type of time. The bounds hold in every time zone. */
function ofTimes(left: Expr, operator: string, right: Expr): Bound[] {
  if (left.type === t.date || left.type === right.type) return [];
  const unit = right.type === t.date ? 86_400_000_000 : 1;
  const margin = left.type === t.timestamptz || right.type === t.timestamptz ? MARGIN_MICROS : 0;
  return [">", "<"].filter((side) => operator === "=" || operator[0] === side).map((side) => ({
    left,
    operator: `${side}=`,
    right: derived(`bound${side}`, left.type, [right], (value) => {
      if (value === null) return null;
      const micros = Number(value) * unit + (side === ">" ? -margin : margin);
      return Number.isSafeInteger(micros) ? micros : side === ">" ? -Infinity : Infinity;
    }),
  }));
}

function ofCall(condition: Of<Expr, "call">): Bound[] {
  const { id, operator = "", args } = condition;
  const [left, right] = args.map(withoutRelabeling) as [Expr, Expr];
  if (id === "= ANY") {
    const isComparable = familyOf(left.type).oid === familyOf(args[1]!.type.element!).oid;
    return isComparable ? [{ left, operator: "any", right: args[1]! }] : [];
  }
  if (id === "IS NULL") {
    // A row whose fields are all NULL counts as NULL too.
    const isScalar = !familyOf(left.type).fields && left.type !== t.record;
    return isScalar ? [{ left, operator: "=", right: constant(left.type, NULL_KEY) }] : [];
  }
  if ((operator === "@>" || operator === "<@") && !condition.routine) {
    const [whole, part] = operator === "@>" ? [left, right] : [right, left];
    const isAlike = baseType(left.type) === baseType(right.type);
    return isAlike ? [{ left: whole, operator: "@>", right: part }] : [];
  }
  if (operator === "~~") return ofPattern(left, right);
  const found = comparisons(condition);
  if (found.length > 0 || !/^(?:[<>]=?|=)$/.test(operator)) return found;
  if (![left, right].every(({ type }) => TIME_TYPES.includes(type))) return [];
  const commuted = operator === "=" ? "=" : operator[0] === "<" ? ">" : "<";
  return [...ofTimes(left, operator, right), ...ofTimes(right, commuted, left)];
}

export function restrictions(condition: Expr): Restriction[] {
  const bounds = condition.kind === "call"
    ? ofCall(condition)
    : condition.kind === "or"
    ? ofDisjunction(condition)
    : [];
  return bounds.map((bound) => ({ ...bound, condition }));
}
