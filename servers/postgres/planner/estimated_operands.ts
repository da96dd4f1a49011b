// To estimate a condition such as `org = current_setting('app.org')::uuid`, PostgreSQL computes its
// stable operand while it plans. An error there fails the statement whether or not a row is tested.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import {
  comparisons,
  conjuncts,
  constant,
  contains,
  type Expr,
  hasSubquery,
  junction,
  sameExpr,
  type Slot,
} from "../plan/expr.ts";
import {
  expressionsOf,
  freeSlots,
  isCorrelated,
  isPartitionScan,
  isSecurityBarrier,
  isVolatile,
  outerSlots,
  outputsOf,
  type Plan,
} from "../plan/plan.ts";
import { bool } from "../types/mod.ts";
import { inlined, isJoined } from "./calls/mod.ts";
import { factor, isAlwaysNull, isNeverTrue, readsAny, readsOnly } from "./conditions.ts";
import { equatedBy } from "./equivalence_classes.ts";
import { isFoldable, listNodesOf, plannedExprs } from "./folding.ts";
import type { Planner } from "./planner.ts";
import { keepsPartition } from "./pruning.ts";
import {
  constantSlots,
  hasPartitionScan,
  isJoinedByKey,
  mayExcludePartitions,
  neededInputs,
  subqueriesOf,
} from "./removable.ts";
import {
  fateIfUnused,
  isFlattened,
  joinsTables,
  remainingInputs,
  scannedTable,
} from "./unused_joins.ts";

const COMPARISON = /^(?:=|<>|[<>]=?|IS DISTINCT)(?: ANY| ALL)?$/;

function slotsOf(expr: Expr): Slot[] {
  if (expr.kind === "slot") return [expr];
  const slots = expr.args.flatMap(slotsOf);
  return expr.kind === "let" ? slots.filter(({ slot }) => slot !== expr.slot) : slots;
}

function hasStableCall(expr: Expr): boolean {
  return contains(expr, (part) => part.kind === "call" && part.volatility === "stable");
}

function isStableValue(expr: Expr): boolean {
  return hasStableCall(expr) && slotsOf(expr).length === 0 && !hasSubquery(expr) &&
    !isVolatile(expr);
}

/** The stable values that a condition compares with one of the `columns` of a table. */
function operandsIn(test: Expr, columns: readonly number[]): Expr[] {
  const isNegation = test.kind === "call" && test.id === "not";
  if (test.kind === "and" || test.kind === "or" || isNegation) {
    return test.args.flatMap((arg) => operandsIn(arg, columns));
  }
  if (test.kind !== "call" || test.routine !== undefined || !COMPARISON.test(test.id)) return [];

  const [column, ...others] = slotsOf(test);
  const isOfTable = column?.origin && others.length === 0 && columns.includes(column.slot);
  return isOfTable && !hasSubquery(test) ? test.args.filter(isStableValue) : [];
}

/** Whether a column is also equated with another value. PostgreSQL estimates only one of them. */
function hasRival(test: Expr, tests: readonly Expr[]): boolean {
  const columnOf = (expr: Expr) =>
    expr.kind === "call" && expr.id === "=" ? slotsOf(expr)[0]?.slot : undefined;
  const column = columnOf(test);
  return column !== undefined &&
    tests.some((other) => columnOf(other) === column && !sameExpr(other, test));
}

function comparesValues(test: Expr): boolean {
  return test.kind === "call" && test.id === "=" && freeSlots(test).length === 0;
}

/** Whether a gate compares the value of an equality with another, which is estimated instead. */
function isComparedFirst(test: Expr, testsAbove: readonly Expr[]): boolean {
  const compared = testsAbove
    .filter(comparesValues)
    .map(({ args }) => args[0]);
  return equatedBy(test).some((side) => compared.some((value) => sameExpr(value, side)));
}

/** Whether it equates a column with a constant or a parameter. */
function fixesValue(test: Expr): boolean {
  return comparisons(test).some(({ left, operator, right }) =>
    operator === "=" && left.kind === "slot" && isFoldable(right, "param")
  );
}

/** Whether the column of an equality is also equated with a value from the `outer` rows. */
function hasOuterRival(test: Expr, tests: readonly Expr[], outer: readonly number[]): boolean {
  const column = equatedBy(test).find(({ kind }) => kind === "slot");
  return column !== undefined &&
    tests.flatMap(comparisons).some(({ left, operator, right }) =>
      operator === "=" && sameExpr(left, column) && readsAny(right, outer) &&
      readsOnly(right, outer)
    );
}

/** The columns that the lateral subqueries of a query read from the rows before them. */
function lateralSlots(plan: Plan): number[] {
  const ofJoin = plan.kind === "join" ? outerSlots(plan.inputs[1]!) : [];
  return ofJoin.concat(plan.inputs.flatMap(lateralSlots));
}

/** The operands, each of which is computed only if a condition holds. */
function onlyIf(condition: Expr, operands: Expr[]): Expr[] {
  if (condition.kind === "const") return condition.value ? operands : [];
  return operands.map((operand) => {
    const { type } = operand;
    return { kind: "case", type, args: [condition, operand, constant(type, null)] };
  });
}

/**
 * Whether the tests on a filter's columns may rule out each other, or a NOT NULL constraint. In an
 * inner join, two values for one column count only after the tables have been estimated.
 */
function mayContradict(
  { backend }: Planner,
  plan: Plan,
  tests: readonly Expr[],
  isInJoin: boolean,
): boolean {
  const source = plan.inputs[0]!;
  const local = tests.filter((test) => readsAny(test, outputsOf(plan)));
  const fixed = isInJoin ? [] : local.filter(fixesValue);
  const isImpossible = (test: Expr) =>
    test.kind === "call" && test.id === "IS NULL" && backend.version >= 17 &&
    slotsOf(test).some(({ slot }) =>
      scannedTable(source)?.columns[source.slots.indexOf(slot)]?.notNull
    );
  return fixed.some((test) => hasRival(test, fixed)) || local.some(isImpossible);
}

/** Whether a condition, or a part of it, may be decided before PostgreSQL estimates anything. */
function mayBeDecided(test: Expr, constants: readonly number[]): boolean {
  if (test.kind === "const") return test.value !== true;
  if (test.kind === "subquery" || isStableValue(test)) return false;

  if (isAlwaysNull(test)) return true;
  if (!hasSubquery(test) && slotsOf(test).every(({ slot }) => constants.includes(slot))) {
    return true;
  }
  return test.args.some((arg) => arg.type === bool && mayBeDecided(arg, constants));
}

/** Whether PostgreSQL may replace an expression by a constant. */
function mayBeFolded(expr: Expr, constants: readonly number[]): boolean {
  const isKnown = (arg: Expr) => mayBeFolded(arg, constants);
  switch (expr.kind) {
    case "const":
    case "param":
      return true;
    case "slot":
      return expr.boundTo ? isKnown(expr.boundTo) : constants.includes(expr.slot);
    case "subquery":
      return false;
    case "call":
      return mayLoseArguments(expr, constants) || (!expr.volatility && expr.args.every(isKnown));
    case "let":
      return isKnown(expr.args[1]!);
    case "case":
    case "coalesce":
      return isKnown(expr.args[0]!);
    default:
      return expr.args.some(isKnown);
  }
}

/** Whether a constant argument may make the others needless. */
function mayLoseArguments(expr: Expr, constants: readonly number[]): boolean {
  return expr.args.some((arg, i) => {
    if (expr.kind === "call") {
      const hasValue = arg.kind === "param" || (arg.kind === "const" && arg.value !== null);
      return expr.strict && !hasValue && mayBeFolded(arg, constants);
    }
    const isLast = i === expr.args.length - 1;
    const isChoice = !isLast && (expr.kind === "coalesce" || (expr.kind === "case" && i % 2 === 0));
    return (isChoice || expr.kind === "and" || expr.kind === "or") && mayBeFolded(arg, constants);
  });
}

function hasZeroLimit(planner: Planner, plan: Plan): boolean {
  const count = plan.kind === "limit" ? planner.foldStored(plan.count) : undefined;
  return (count?.kind === "const" && count.value === 0) ||
    plan.inputs.some((input) => hasZeroLimit(planner, input));
}

function isOneQuery(plan: Plan): boolean {
  return plan.kind === "scan" || plan.kind === "values" ||
    (isFlattened(plan) && plan.inputs.every(isOneQuery));
}

function hasFixedValue(plan: Plan): boolean {
  const tests = "conditions" in plan ? plan.conditions.flatMap(conjuncts) : [];
  return tests.some((test) => test.policyLevel === undefined && fixesValue(test)) ||
    plan.inputs.some(hasFixedValue);
}

/** The source of a filter's rows, without the policies in between. */
function underBarriers(plan: Plan): Plan {
  return plan.kind === "filter" || isSecurityBarrier(plan) ? underBarriers(plan.inputs[0]!) : plan;
}

/** The scan of a query's first table, unless an outer join may replace its rows by NULLs. */
function preservedScans(plan: Plan): Plan[] {
  if (plan.kind === "scan") return [plan];
  return isFlattened(plan) && plan.kind !== "fullJoin" ? preservedScans(plan.inputs[0]!) : [];
}

function hasTable(plan: Plan): boolean {
  return scannedTable(plan) !== undefined || (plan.inputs.length > 0 && hasTable(plan.inputs[0]!));
}

/** The search of one query for its operands. Each subquery in an expression has its own. */
class OperandSearch {
  readonly #planner: Planner;
  readonly #constants: number[];
  /** The query's own select list and aggregates. Those of a subquery in FROM may be left out. */
  readonly #lists: Plan[];
  /** The slots of the common tables that planned nodes read, and whether those filter the rows. */
  readonly #commonTables: Map<number, boolean>;
  /** Whether a column of the query, or of one around it, may have a value that prunes partitions. */
  readonly #fixesValues: boolean;
  /** The columns that are parameters in PostgreSQL's plan for the query or for a part of it. */
  readonly #outerSlots: number[];
  readonly #mayNeverRun: boolean;
  /** The scans that the nodes searched so far have put in an inner join with another table. */
  readonly #joinedScans = new Set<Plan>();
  readonly #emptiness = new Map<Plan, boolean>();

  constructor(planner: Planner, root: Plan, outer?: OperandSearch) {
    this.#planner = planner;
    this.#constants = constantSlots(root).concat(outer ? outer.#constants : []);
    this.#lists = listNodesOf(root.kind === "modify" ? root.inputs[0]! : root);
    this.#commonTables = outer ? outer.#commonTables : new Map();
    this.#fixesValues = this.#constants.length > 0 || hasFixedValue(root) ||
      (outer !== undefined && outer.#fixesValues);
    this.#outerSlots = outerSlots(root).concat(lateralSlots(root));
    this.#mayNeverRun = outer !== undefined || this.#hasEmptyPart(root) ||
      hasZeroLimit(planner, root);
  }

  /** `above` are the expressions that read the plan's rows; `testsAbove` also filter them. */
  inPlan(plan: Plan, above: readonly Expr[], testsAbove: readonly Expr[] = []): Expr[] {
    const isWanted = (slot: number) => above.some((expr) => readsAny(expr, [slot]));
    const computed = expressionsOf(plan)
      .filter((_, i) => plan.kind !== "project" || isWanted(plan.slots[i]!))
      .map((expr) => this.#planner.foldStored(expr));
    const tests = "conditions" in plan ? computed.flatMap(conjuncts).flatMap(factor) : [];

    const inSubqueries = (expr: Expr) => {
      const isOfQuery = plan.kind === "filter" && expr.policyLevel === undefined && isJoined(expr);
      return this.#inSubqueries(expr, isOfQuery ? testsAbove.filter(comparesValues) : []);
    };
    const operands = this.#inTests(plan, tests, testsAbove)
      .concat(this.#keptExpressions(plan, computed).flatMap(inSubqueries));
    if (plan.kind === "join" && plan.type === "inner" && plan.inputs.every(hasTable)) {
      for (const scan of plan.inputs.flatMap(preservedScans)) this.#joinedScans.add(scan);
    }
    if (plan.kind === "cteScan") this.#commonTables.set(plan.source.slot, testsAbove.length > 0);

    const readers = this.#mayBeEmpty(plan) ? above : [...above, ...computed];
    const filters = plan.kind === "project"
      ? testsAbove.map((test) => inlined(test, plan))
      : [...testsAbove, ...tests];
    for (const input of plan.inputs) {
      if (this.#isEstimated(plan, input, above, testsAbove.length > 0)) {
        operands.push(...this.inPlan(input, readers, filters));
      } else if ("conditions" in plan) operands.push(...this.#inPolicies(input));
    }
    return operands;
  }

  #inTests(plan: Plan, tests: readonly Expr[], testsAbove: readonly Expr[]): Expr[] {
    if (plan.kind !== "filter" || !tests.some(hasStableCall) || this.#hasEmptyPart(plan)) return [];

    const source = underBarriers(plan);
    const conditions = [...tests, ...testsAbove];
    if (mayContradict(this.#planner, plan, conditions, this.#joinedScans.has(source))) return [];

    // A rival above only puts the error off until the query starts to run.
    const rivals = this.#mayNeverRun ? [...tests, ...testsAbove.filter(fixesValue)] : tests;
    const isEstimated = (test: Expr) => !isComparedFirst(test, testsAbove);
    const operands = tests
      .filter((test) => isEstimated(test) && !hasRival(test, rivals.filter(isEstimated)))
      .filter((test) => !hasOuterRival(test, testsAbove, this.#outerSlots))
      .flatMap((test) => operandsIn(test, outputsOf(plan)));

    if (operands.length === 0 || !scannedTable(source)?.partitionKey) return operands;

    // A partitioned table has no estimates but those of the partitions that remain. ONLY has none.
    if (!isPartitionScan(source) || mayExcludePartitions(source, conditions)) return [];
    if (this.#fixesValues && isJoinedByKey(this.#planner, source, conditions)) return [];
    return onlyIf(keepsPartition(this.#planner, source, conditions), operands);
  }

  #inSubqueries(expr: Expr, testsAbove: Expr[] = []): Expr[] {
    if (!hasSubquery(expr) || mayLoseArguments(expr, this.#constants)) return [];
    if (expr.kind !== "subquery") return expr.args.flatMap((arg) => this.#inSubqueries(arg));

    const search = new OperandSearch(this.#planner, expr.plan, this);
    return search.inPlan(expr.plan, expr.mode === "exists" ? [] : expr.args, testsAbove);
  }

  /** The subqueries of a table's policies are planned even if the table is then left out. */
  #inPolicies(plan: Plan): Expr[] {
    if (!isFlattened(plan)) return [];
    return [
      ...this.#policiesOf(plan).flatMap((policy) => this.#inSubqueries(policy)),
      ...plan.inputs.flatMap((input) => this.#inPolicies(input)),
    ];
  }

  /** The policies that a node tests. A constant in one does not simplify the others. */
  #policiesOf(plan: Plan): Expr[] {
    const conditions = plan.kind === "filter" ? plan.conditions : [];
    const levels = new Set(conditions.flatMap(({ policyLevel }) => policyLevel ?? []));
    return Array.from(levels, (level) => {
      const parts = conditions.filter(({ policyLevel }) => policyLevel === level);
      return this.#planner.foldStored(junction("and", parts));
    });
  }

  /** The expressions of a node whose subqueries are planned. */
  #keptExpressions(plan: Plan, computed: Expr[]): Expr[] {
    if (plan.kind === "modify") {
      return computed.concat(
        plan.unusedChecks?.map((test) => this.#planner.foldStored(test)) ?? [],
      );
    }
    if (plan === this.#lists[1]) return plannedExprs(plan, this.#lists[0]!);
    if (!("conditions" in plan)) return plan === this.#lists[0] ? computed : [];

    const policies = this.#policiesOf(plan);
    if (policies.length > 0) return policies;
    if (!this.#mayBeEmpty(plan)) return computed;

    // An IN has become a join before the constants beside it count.
    const isList = (test: Expr) => isJoined(test) && !subqueriesOf(test).some(isCorrelated);
    return plan.kind === "filter" && hasTable(plan) ? plan.conditions.filter(isList) : [];
  }

  /** Whether PostgreSQL is sure to estimate an input. Those before it have been searched. */
  #isEstimated(plan: Plan, input: Plan, above: readonly Expr[], isFiltered: boolean): boolean {
    const isFirst = input === plan.inputs[0];
    if (plan.kind === "limit" || (plan.kind === "with" && plan.writes)) return true;
    if (plan.kind === "with" && plan.mayInline) {
      const [slot] = plan.slots as [number];
      const mayBePruned = this.#commonTables.get(slot) && hasPartitionScan(input);
      return isFirst || (this.#commonTables.has(slot) && !mayBePruned);
    }

    const isLeftJoin = plan.kind === "join" && plan.type === "left";
    if (this.#mayBeEmpty(plan) && !this.#isEmptiedLate(plan)) return isLeftJoin && isFirst;
    return neededInputs(plan, above, isFiltered).includes(input) ||
      (isLeftJoin && fateIfUnused(this.#planner, plan) === "kept");
  }

  /** Whether FALSE counts only after the estimates, as in a join, and in version 15 on a table. */
  #isEmptiedLate(plan: Plan): boolean {
    const isFalse = (test: Expr) => isNeverTrue(test) || isAlwaysNull(test);
    if (!expressionsOf(plan).some((test) => isFalse(this.#planner.foldStored(test)))) return false;
    if (plan.kind === "fullJoin" || (plan.kind === "join" && plan.type === "left")) return true;
    if (this.#planner.backend.version < 16 && isOneQuery(plan)) return true;

    const joined = plan.kind === "filter" ? plan.inputs[0]! : plan;
    return joined.kind === "join" && joined.inputs.every(hasTable) &&
      (joined.type === "inner" || fateIfUnused(this.#planner, joined) === "kept");
  }

  #mayBeEmpty(plan: Plan): boolean {
    return getOrInsert(this.#emptiness, plan, () => this.#hasDecidedTest(plan));
  }

  #hasDecidedTest(plan: Plan): boolean {
    // The tables of a join are estimated before the values of their columns are compared.
    if (plan.kind === "filter" && plan.isGate && joinsTables(plan)) return false;

    // Version 15 still estimates the other policies of a table for which one is false.
    const goesOn = this.#planner.backend.version < 16 && plan.inputs[0]?.kind === "scan";
    return "conditions" in plan &&
      plan.conditions.some((test) =>
        !(goesOn && test.kind === "const" && test.policyLevel !== undefined) &&
        mayBeDecided(this.#planner.foldStored(test), this.#constants)
      );
  }

  #hasEmptyPart(plan: Plan): boolean {
    return this.#mayBeEmpty(plan) ||
      remainingInputs(plan).some((input) => this.#hasEmptyPart(input));
  }
}

/** Whether a filter at any depth may have a stable call, once its functions are inlined. */
function mayHaveOperands(plan: Plan): boolean {
  const isCandidate = (part: Expr) =>
    part.kind === "subquery"
      ? mayHaveOperands(part.plan)
      : plan.kind === "filter" && part.kind === "call" && part.volatility !== undefined;
  const unused = plan.kind === "modify" ? plan.unusedChecks ?? [] : [];
  return plan.inputs.some(mayHaveOperands) ||
    expressionsOf(plan).concat(unused).some((expr) => contains(expr, isCandidate));
}

/** The operands that any plan of PostgreSQL computes, if no parameter is NULL. */
export function estimatedOperands(planner: Planner, root: Plan, outputs: readonly Expr[]): Expr[] {
  if (!mayHaveOperands(root)) return [];

  const operands = new OperandSearch(planner, root).inPlan(root, outputs);
  return operands.filter((expr, i) => !operands.slice(0, i).some((seen) => sameExpr(seen, expr)));
}
