// Two lateral functions that are joined by keys. The side that is hashed may spare the other its
// call, so where a call is volatile, the choice is PostgreSQL's.
import type { Expr } from "../plan/expr.ts";
import { filter, freeSlots, isVolatile, join, type Plan } from "../plan/plan.ts";
import type { JoinStep } from "./join_order.ts";
import { DEFAULT_FUNCTION_ROWS, expectedRows } from "./small/mod.ts";

/**
 * Whether a lateral function is joined by keys to a function that does not supply its arguments.
 * One hash table then serves all rows of that other function.
 */
export function pairsFunctions(previous: JoinStep | undefined, { access }: JoinStep): boolean {
  const { operand, equalities } = access;
  const other = previous?.access.operand;
  return other?.plan.kind === "functions" && operand.plan.kind === "functions" &&
    operand.isCorrelated &&
    equalities.keys.length > 0 &&
    !freeSlots(operand.plan).some((slot) => other.outputs.includes(slot));
}

function isOrdinality(key: Expr, functions: Plan): boolean {
  return key.kind === "slot" && key.slot === functions.slots[0];
}

/** Rearranges the hash join of a pair on `conditions`, where PostgreSQL starts with the second. */
export function inCallOrder(pair: Plan, conditions: Expr[]): Plan {
  const [outer, table] = pair.inputs as [Plan, Plan];
  if (outer.kind !== "join" || outer.type !== "inner" || table.kind !== "hash") return pair;

  const [rows, first] = outer.inputs as [Plan, Plan];
  const second = table.inputs[0]!;
  if (first.kind !== "functions" || second.kind !== "functions") return pair;
  if (!isVolatile(first) && !isVolatile(second)) return pair;

  // A loop joins a single row with a few, and calls both functions whatever their keys are.
  const [firstSize, secondSize] = [expectedRows(first), expectedRows(second)];
  if (secondSize === 1 && firstSize < DEFAULT_FUNCTION_ROWS) {
    return join("inner", outer, filter(second, conditions));
  }

  // Two long results are merged, starting with the one that needs no sort.
  const goesFirst = secondSize < DEFAULT_FUNCTION_ROWS ||
    (isOrdinality(table.keys[0]!, second) && !isOrdinality(table.probes[0]!, first));
  if (!goesFirst || secondSize > firstSize) return pair;
  return join("inner", rows, join("inner", first, { ...table, isBuiltFirst: true }));
}
