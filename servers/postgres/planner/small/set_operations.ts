// How PostgreSQL would run UNION, INTERSECT and EXCEPT: by sorting or by hashing.
import { inDefaultOrder } from "../../analyzer/collations.ts";
import type { Expr } from "../../plan/expr.ts";
import { type Plan, sort, type SortKey } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { partition } from "../conditions.ts";
import { ascending } from "../ordering.ts";
import { isLeakproof, pushThrough, type Split } from "../pushdown.ts";
import { type Candidate, cheapest, OPERATOR_COST, ROW_COST } from "./candidates.ts";
import { type JoinContext, restricted } from "./joins.ts";

type SetOperation = Of<Plan, "union" | "intersect" | "except">;

const APPENDED_ROW_COST = ROW_COST / 2;

interface Operand {
  cheapest: Candidate;
  /** The cheapest way to get its rows in the order of its columns. Only its costs are used. */
  sorted: Candidate;
  /** The number of different rows. */
  groups: number;
}

export function isSetOperation(plan: Plan): plan is SetOperation {
  return plan.kind === "union" || plan.kind === "intersect" || plan.kind === "except";
}

function sumOf<T>(items: T[], valueOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + valueOf(item), 0);
}

function orderOf({ search }: JoinContext, exprs: Expr[]): SortKey[] {
  return ascending(exprs.map((expr) => inDefaultOrder(search.planner, expr)));
}

function keysOf({ slots, columns }: SetOperation): Expr[] {
  return slots.map((slot, i) => (
    { kind: "slot", slot, name: "?column?", type: columns[0]![i]!.type, args: [] }
  ));
}

/** Whether an operand may be planned for the order that its parent wants. */
function sortsOperands({ search }: JoinContext, plan: SetOperation): boolean {
  const { version } = search.planner.backend;
  return plan.kind === "union" ? version >= 17 && !plan.all : version >= 18;
}

function operandOf(
  context: JoinContext,
  plan: SetOperation,
  at: number,
  conditions: Expr[],
): Operand | undefined {
  const { search, guesses } = context;
  const columns = plan.columns[at]!;
  const order = sortsOperands(context, plan) ? orderOf(context, columns) : [];
  const found = context.candidatesOf(plan.inputs[at]!, conditions, order);
  if (!found) return undefined;

  const best = cheapest(found);
  return {
    cheapest: best,
    sorted: cheapest(search.allSorted(found, order)),
    groups: guesses.groupCount(columns.map((expr) => search.values.resolve(expr)), best.rows),
  };
}

function appended(plan: SetOperation, operands: Operand[]): Candidate {
  const inputs = operands.map(({ cheapest }) => cheapest);
  const rows = sumOf(inputs, ({ rows }) => rows);
  return {
    startup: inputs[0]!.startup,
    total: sumOf(inputs, ({ total }) => total) + APPENDED_ROW_COST * rows,
    rows,
    order: [],
    build: () => ({ ...plan, inputs: inputs.map((one) => one.build()) }),
  };
}

/** The ways to run a UNION. PostgreSQL expects that it has no duplicates. */
function united(context: JoinContext, plan: SetOperation, operands: Operand[]): Candidate[] {
  const input = appended({ ...plan, all: true }, operands);
  if (plan.all) return [input];

  const keys = keysOf(plan);
  const distinct = (below: Plan): Of<Plan, "distinct"> => (
    { kind: "distinct", inputs: [below], slots: [], keys }
  );
  const work = OPERATOR_COST * keys.length * input.rows;

  const ordered = context.search.sorted(input, orderOf(context, keys));
  const sorted: Candidate = {
    ...ordered,
    total: ordered.total + work,
    build: () => ({ ...distinct(ordered.build()), sorted: true }),
  };
  const hashed: Candidate = {
    ...input,
    startup: input.total + work,
    total: input.total + work + ROW_COST * input.rows,
    build: () => ({ ...distinct(input.build()), expectedGroups: input.rows }),
  };
  // Before version 17, the smallest difference in cost decides.
  if (!sortsOperands(context, plan)) return [cheapest([sorted, hashed])];

  const comparisons = 2 * OPERATOR_COST * Math.log2(operands.length);
  const heapCost = comparisons * operands.length;
  const merged: Candidate = {
    ...sorted,
    startup: heapCost + sumOf(operands, ({ sorted }) => sorted.startup),
    total: heapCost + sumOf(operands, ({ sorted }) => sorted.total) + work +
      (comparisons + APPENDED_ROW_COST) * input.rows,
  };
  return context.search.prune([hashed, sorted, merged]);
}

/** The ways to run INTERSECT or EXCEPT. A hash table holds the rows of the first operand. */
function compared(context: JoinContext, given: SetOperation, found: Operand[]): Candidate[] {
  const swaps = given.kind === "intersect" && found[0]!.groups > found[1]!.groups;
  const plan = swaps ? { ...given, columns: given.columns.toReversed() } : given;
  const operands = swaps ? found.toReversed() : found;

  const input = appended(plan, operands);
  const rows = operands[0]!.groups;
  const order = orderOf(context, keysOf(plan));
  const work = OPERATOR_COST * order.length * input.rows;
  const hashed = { rows, order: [], build: () => ({ ...input.build(), expectedGroups: rows }) };
  const sorted = { rows, order, build: () => sort(input.build(), order) };

  if (!sortsOperands(context, plan)) {
    const sorting = context.search.sorted(input, order);
    return [cheapest([
      { ...sorted, startup: sorting.startup, total: sorting.total + work },
      { ...hashed, startup: input.total + work, total: input.total + work + ROW_COST * rows },
    ])];
  }

  const filling = sumOf(operands, ({ cheapest }) => cheapest.total) + work;
  const output = OPERATOR_COST * rows;
  return context.search.prune([
    { ...hashed, startup: filling, total: filling + output },
    {
      ...sorted,
      startup: sumOf(operands, ({ sorted }) => sorted.startup),
      total: sumOf(operands, ({ sorted }) => sorted.total) + work + output,
    },
  ]);
}

/** A condition goes below the removal of duplicates only if it treats equal values alike. */
function splitConditions(plan: SetOperation, conditions: Expr[]): Split {
  if (plan.kind !== "union" || plan.all) return pushThrough(plan, conditions);

  const [comparisons, others] = partition(conditions, isLeakproof);
  const { kept, pushed } = pushThrough({ ...plan, all: true }, comparisons);
  return { kept: [...kept, ...others], pushed };
}

/** The candidates for the rows of a set operation that meet the conditions. */
export function combined(
  context: JoinContext,
  plan: SetOperation,
  conditions: Expr[],
): Candidate[] | undefined {
  const isUnion = plan.kind === "union";
  const { kept, pushed } = splitConditions(plan, conditions);

  // Only UNION ALL can stop early, so the others ignore a limit above them.
  const { search } = context;
  const { limit } = search;
  if (!isUnion || !plan.all) search.limit = undefined;
  const operands = plan.inputs.map((_, at) => operandOf(context, plan, at, pushed[at] ?? []));
  const isModeled = operands.every((operand) => operand !== undefined);
  const found = isModeled ? (isUnion ? united : compared)(context, plan, operands) : undefined;
  search.limit = limit;
  if (!found) return undefined;

  context.guesses.addSource(plan.slots, found[0]!.rows);
  return found.map((one) => restricted(context, one, kept));
}
