// The model of PostgreSQL's choice of a plan, for queries of the catalogs. The engine's own plans compute far fewer
// of their rows, and give them in the order of creation, as most plans of PostgreSQL do. So the model decides only
// where that is not enough: for a UNION, and for an aggregate that lists the rows of a join.
import type { Expr } from "../../plan/expr.ts";
import {
  type AggregateCall,
  isCorrelated,
  isVolatile,
  type Plan,
  type SortKey,
} from "../../plan/plan.ts";
import type { Planner } from "../planner.ts";
import { type Candidate, cheapest } from "./candidates.ts";
import { factsOf } from "./catalog_facts.ts";
import { leavesOf, Model } from "./model.ts";

/** With more objects, PostgreSQL has long since analyzed its catalogs again. */
const MAX_OBJECTS = 1000;

class CatalogModel extends Model {
  /**
   * A column of a subquery has the statistics of the column that it repeats, or else only a number
   * of rows.
   */
  override candidatesOf(
    plan: Plan,
    conditions: Expr[],
    wanted?: readonly SortKey[],
  ): Candidate[] | undefined {
    const found = super.candidatesOf(plan, conditions, wanted);
    if (!found || plan.kind !== "project") return found;

    this.guesses.addSource(plan.slots, found[0]!.rows);
    for (const [i, slot] of plan.slots.entries()) {
      const known = this.guesses.columnOf(plan.exprs[i]!);
      if (known) this.guesses.columns.set(slot, known);
    }
    return found;
  }
}

function listsRows({ name, order, distinct }: AggregateCall): boolean {
  return name.endsWith("_agg") && order.length === 0 && !distinct;
}

/** Whether the result has the order of a UNION, or has lists in the order of their input. */
function needsModel(plan: Plan, isSorted = false): boolean {
  switch (plan.kind) {
    case "project":
    case "filter":
    case "limit":
    case "sort":
      return needsModel(plan.inputs[0]!, isSorted || plan.kind === "sort");
    case "union":
      return !plan.all && !isSorted;
    case "aggregate":
      return plan.calls.some(listsRows) && leavesOf(plan).length > 1;
    default:
      return false;
  }
}

/** A plan that gives its rows in PostgreSQL's order, if the query reads the catalogs of a small schema. */
export function planCatalogsAsPostgres(planner: Planner, plan: Plan): Plan | undefined {
  if (!needsModel(plan)) return undefined;
  const { catalog } = planner.backend;
  const sources = leavesOf(plan).filter(({ kind }) => kind !== "values");
  const isModeled = sources.length > 0 &&
    sources.every((leaf) => leaf.kind === "scan" && factsOf(catalog, leaf.table)) &&
    planner.followsPostgres && catalog.size <= MAX_OBJECTS &&
    !isCorrelated(plan) && !isVolatile(plan);

  const candidates = isModeled ? new CatalogModel(planner, plan).candidatesOf(plan, []) : undefined;
  return candidates && cheapest(candidates).build();
}
