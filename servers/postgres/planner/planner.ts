import type { Expr, Slot } from "../plan/expr.ts";
import type { Plan, ScanOrder } from "../plan/plan.ts";
import type { PlannerSwitch } from "../state/planner_settings.ts";
import type { Of } from "../syntax/ast.ts";
import type { Type } from "../types/mod.ts";
import type { PlannerContext } from "./context.ts";
import type { Estimates } from "./estimates.ts";

/** The planning of one statement, as its rules see it. */
export interface Planner {
  readonly backend: PlannerContext;
  readonly estimates: Estimates;
  /**
   * Whether small tables are read in PostgreSQL's order. Discouraging any method turns that off.
   */
  readonly followsPostgres: boolean;
  /**
   * Whether a plan for the values of the parameters could be another, whatever the sizes of the
   * tables.
   */
  needsValues: boolean;
  /** Whether the plan may run again later, when tables that are empty now have rows. */
  readonly isKept: boolean;
  /** Whether the parameters are a client's or a routine's, and not literals of the statement. */
  readonly hasClientParameters: boolean;
  /** Whether the plan is for a cursor, which favors a fast start. */
  readonly isOfCursor: boolean;
  enabled(name: PlannerSwitch): boolean;
  newSlot(type: Type): Slot;
  /** Computes the constant parts of an expression. */
  fold(expr: Expr): Expr;
  /** Simplifies an expression of an index or a partition key, so that it equals that of a query. */
  foldStored(expr: Expr): Expr;
  /**
   * The rows of a table that meet the conditions, found in the cheapest way, and in `order` if one
   * is given.
   */
  scan(plan: Of<Plan, "scan">, conditions: Expr[], order?: ScanOrder): Plan;
  /** Applies conditions to a finished plan, those with subqueries last. */
  filter(input: Plan, conditions: Expr[]): Plan;
  /** Adds the volatile conditions of a filter to a finished plan that tests the others. */
  withVolatile(input: Plan, conditions: Expr[]): Plan;
}
