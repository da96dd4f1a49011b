// Costs, in units of the time that a sequential scan takes for one row.
import type { Estimates } from "./estimates.ts";
import { pathConditions, type Plan } from "../plan/plan.ts";

/** Added for a method that a setting has turned off, which is then used only if there is no other. */
export const DISABLED_COST = 1e10;
export const PROBE_COST = 1.5;
/** Reading a row that has been stored in memory. */
export const STORED_ROW_COST = 4;
export const SPILLED_ROW_COST = 600;
/** The guess for a stored row. */
export const ROW_BYTES = 120;

export function indexCost(tableRows: number, foundRows: number): number {
  return 10 + 4 * Math.log2(tableRows + 1) + (tableRows > 50_000 ? 30 : 12) * foundRows;
}

export function hashCost(rows: number): number {
  return 100 + 15 * rows;
}

export function sortCost(rows: number): number {
  return 100 + rows * (20 + 4 * Math.log2(rows + 1));
}

/** `once` is spent on the first run only, on tables that later runs reuse. */
export interface Cost {
  once: number;
  perRun: number;
}

export function costOf(estimates: Estimates, plan: Plan, inputs: Cost[]): Cost {
  const once = inputs.reduce((sum, input) => sum + input.once, 0);
  const below = inputs.reduce((sum, input) => sum + input.perRun, 0);
  const rows = estimates.rows(plan), inputRows = estimates.rows(plan.inputs[0] ?? plan);
  switch (plan.kind) {
    case "scan":
      return {
        once,
        perRun: pathConditions(plan) ? indexCost(estimates.size(plan.table), rows) : rows,
      };
    case "hash":
      return {
        once: once + below + hashCost(inputRows),
        perRun: PROBE_COST + STORED_ROW_COST * rows,
      };
    case "join":
      return { once, perRun: inputs[0]!.perRun + inputRows * inputs[1]!.perRun };
    case "sort":
      return { once, perRun: below + sortCost(inputRows) };
    case "filter":
    case "project":
    case "limit":
      return { once, perRun: below };
    default:
      return { once, perRun: below + PROBE_COST * inputRows + STORED_ROW_COST * rows };
  }
}
