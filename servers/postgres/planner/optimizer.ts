// Turns the analyzer's naive plan into one to execute: first the rules that rewrite it, then the
// choices by cost. A hash join is a nested loop whose inner side is a lookup in a hash table, so a
// correlated subquery can use one too.
import { conjuncts, constant, contains, type Expr, hasSubquery, partOf } from "../plan/expr.ts";
import {
  filter,
  freeSlots,
  gate,
  isCorrelated,
  isPartitionScan,
  isVolatile,
  join,
  materialize,
  outputsOf,
  type Plan,
  type ScanOrder,
} from "../plan/plan.ts";
import { PLANNER_SWITCHES, type PlannerSwitch } from "../state/planner_settings.ts";
import type { Of } from "../syntax/ast.ts";
import { memoize } from "../types/memoize.ts";
import * as t from "../types/mod.ts";
import { Access, type JoinMethod, lookupCost, takesJoinConditions } from "./access.ts";
import {
  factor,
  hashKeys,
  isCostly,
  isNeverTrue,
  isPolicyWithValue,
  isRuledOutByNull,
  partition,
  readsAny,
  readsOnly,
  rejectsNulls,
} from "./conditions.ts";
import type { PlannerContext } from "./context.ts";
import { asSemiJoin, joinLists } from "./decorrelation.ts";
import { Estimates } from "./estimates.ts";
import { bestPath, findsOneRow } from "./indexes.ts";
import { failingOver, fold, mayNarrow, unfoldedParts } from "./folding.ts";
import { inlineCommonTables } from "./inlining.ts";
import { CORRELATED_RUNS, JoinOrder, type JoinStep } from "./join_order.ts";
import { ascending, deduplicated, grouped, limited, ordered } from "./ordering.ts";
import { neededOfInput, withPartitions, withSelection } from "./pruning.ts";
import type { Planner } from "./planner.ts";
import { pushThrough } from "./pushdown.ts";
import { mayBeConstant, mayLoseNodes, readsCommonTable } from "./removable.ts";
import { recheckOf } from "./recheck.ts";
import { planAsPostgres, planCatalogsAsPostgres, scanAsPostgres } from "./small/mod.ts";
import { CallRewriter, FunctionInliner, inTestOrder, needsGuard } from "./calls/mod.ts";
import { withLateColumns } from "./late_columns.ts";
import { checkFullJoins, isKeylessFullJoin } from "./full_joins.ts";
import { inCallOrder, pairsFunctions } from "./function_pairs.ts";
import {
  hasPolicy,
  parameterGuards,
  partitionGuards,
  skippedIfDenied,
  startingOperand,
  withFixedLists,
} from "./policy_joins.ts";

type Join = Of<Plan, "join">;

const ZERO = constant(t.int8, 0);
const UNKNOWN = constant(t.bool, null);

/** The switches that have been looked up, for each value of `Names.settings`. */
const switchesUnder = memoize((_settings: string) => new Map<PlannerSwitch, boolean>());

function isInner(plan: Join, conditions: Expr[]): boolean {
  if (plan.type === "inner") return true;
  const right = outputsOf(plan.inputs[1]!);
  return conditions.some((condition) => rejectsNulls(condition, right));
}

/** The operands of nested inner joins. Their conditions are added to `conditions`. */
function flatten(plan: Plan, conditions: Expr[]): Plan[] {
  if (plan.kind !== "join" || !isInner(plan, conditions)) return [plan];
  conditions.push(...plan.conditions);
  return plan.inputs.flatMap((input) => flatten(input, conditions));
}

/** The fastest order of conditions that can neither fail nor have effects. */
function subqueriesLast(conditions: Expr[]): Expr[] {
  const [costly, cheap] = partition(conditions, isCostly);
  const [withSubquery, plain] = partition(cheap, hasSubquery);
  return [...plain, ...withSubquery, ...costly];
}

/** Whether a condition is an operand's only link to the others, as in `a.id = (SELECT … b.x)`. */
function isJoinKey(condition: Expr, operands: Plan[], others: Expr[]): boolean {
  return operands.map(outputsOf).some((slots) => {
    const isLink = (other: Expr) =>
      !isCostly(other) && readsAny(other, slots) && !readsOnly(other, slots);
    return hashKeys([condition], slots).keys.length > 0 && !others.some(isLink);
  });
}

/** The conditions on an outer row alone, if a lookup would compute from that row a key that may fail. */
function outerGuards(plan: Plan, conditions: Expr[]): Expr[] {
  if (conditions.length < 2 || !conditions.some(needsGuard)) return [];

  const outputs = outputsOf(plan);
  if (!hashKeys(conditions, outputs).probes.some(needsGuard)) return [];
  return conditions.filter((test) =>
    !readsOnly(test, outputs) && !readsAny(test, outputs) && !needsGuard(test) && !hasSubquery(test)
  );
}

/** A function or a common table keeps its rows itself, so each loop over them tests them anew. */
function isTestedAgain(plan: Plan): boolean {
  if (plan.kind !== "filter" || !plan.conditions.some(isVolatile)) return false;
  const source = plan.inputs[0]!;
  return source.kind === "cteScan" || (source.kind === "functions" && !source.inSelectList);
}

function isSingleRow(plan: Plan): boolean {
  return plan.kind === "filter"
    ? isSingleRow(plan.inputs[0]!)
    : plan.kind === "scan" && findsOneRow(plan);
}

function isAlwaysTrue(condition: Expr): boolean {
  return condition.kind === "const" && condition.value === true;
}

/** A plan with the outputs of `input` and no rows. */
function withoutRows(input: Plan): Plan {
  return { kind: "limit", inputs: [input], slots: [], count: ZERO, offset: ZERO, ties: undefined };
}

/** The step that leaves the fewest rows, among those after which a condition can be tested. */
function bestStepFor(condition: Expr, steps: readonly JoinStep[]): JoinStep {
  const earliest = steps.findLastIndex(({ access }) => readsAny(condition, access.operand.outputs));
  const candidates = steps.slice(Math.max(0, earliest));
  return candidates.reduce((best, step) => step.rows < best.rows ? step : best);
}

/** Whether a volatile subquery in FROM reads an enclosing query, but not the rows that it is joined to. */
function callsOncePerRun({ operand, conditions }: Access, outer: Plan): boolean {
  const { plan } = operand;
  return operand.isCorrelated && conditions.length === 0 && plan.kind === "project" &&
    isVolatile(plan) &&
    !freeSlots(plan).some((slot) => outputsOf(outer).includes(slot));
}

export class Optimizer implements Planner {
  readonly estimates: Estimates;
  /** The constant expressions that folding has left, since they fail. */
  readonly unfolded: Expr[] = [];
  needsValues = false;
  isKept = true;
  hasClientParameters = true;
  isOfCursor = false;
  readonly #calls = new CallRewriter(this);
  readonly #inliner = new FunctionInliner(this);
  #switches: Map<PlannerSwitch, boolean> | undefined;
  #hasKeylessFullJoin = false;
  /** The first plan. Those that follow are its subqueries. */
  #statement: Plan | undefined;
  #followsPostgres: boolean | undefined;

  constructor(readonly backend: PlannerContext, readonly newSlot: Planner["newSlot"]) {
    this.estimates = new Estimates(backend);
  }

  enabled(name: PlannerSwitch): boolean {
    this.#switches ??= switchesUnder(this.backend.names.settings);
    if (!this.#switches.has(name)) {
      this.#switches.set(name, this.backend.setting(`enable_${name}`) === "on");
    }
    return this.#switches.get(name)!;
  }

  get followsPostgres(): boolean {
    this.#followsPostgres ??= PLANNER_SWITCHES.every((name) => this.enabled(name));
    return this.#followsPostgres;
  }

  scan(plan: Of<Plan, "scan">, conditions: Expr[], order?: ScanOrder): Plan {
    const path = bestPath(this, plan, conditions);
    const isInOrder = findsOneRow(path) || (!path?.range && order?.by === "position");
    return this.filter({ ...plan, ...path, order: isInOrder ? undefined : order }, conditions);
  }

  fold(expr: Expr): Expr {
    const folded = fold(expr, this.backend);
    this.needsValues ||= contains(folded, mayNarrow);
    return folded === expr || this.enabled("constant_folding") ? partOf(expr, folded) : expr;
  }

  foldStored(expr: Expr): Expr {
    return this.fold(this.#inliner.expr(expr));
  }

  optimize(naive: Plan): Plan {
    const statement = this.#statement;
    const plan = this.#inliner.plan(naive, !statement);
    if (!statement) this.#noteFailingOutputs(plan);

    const failuresBefore = this.unfolded.length;
    const rewritten = this.#rewrite(this.#calls.rewrite(withLateColumns(plan)));
    this.#statement ??= rewritten;

    // PostgreSQL reports nothing for a subquery that it has left out.
    const mayLose = (part: Plan) => mayLoseNodes(part, this.hasClientParameters);
    if (statement && this.unfolded.length > failuresBefore && mayLose(statement)) {
      this.unfolded.length = failuresBefore;
    }
    if (this.#hasKeylessFullJoin && ![this.#statement, rewritten].some(mayLose)) {
      checkFullJoins(rewritten);
    }
    return planCatalogsAsPostgres(this, rewritten) ?? this.#plan(rewritten, []);
  }

  /** Adds the failing constants among the values that a statement writes, or else returns. */
  #noteFailingOutputs(plan: Plan): void {
    const isReturning = plan.kind === "project" && plan.inputs[0]!.kind === "modify";
    const top = isReturning ? plan.inputs[0]! : plan;
    if (top.kind !== "modify" && top.kind !== "project") return;

    const outputs = top.kind === "modify"
      ? top.actions.flatMap(({ values }) => [...values.values()])
      : top.exprs;
    this.unfolded.push(...failingOver(top.inputs[0]!, outputs, this.backend));
  }

  /** `needed` returns conditions that a row must meet to be of use. Only partitioned tables ask. */
  #rewrite(given: Plan, needed = (): Expr[] => []): Plan {
    const inlined = inlineCommonTables(given);
    const naive = isPartitionScan(inlined) ? withPartitions(this, inlined, needed()) : inlined;

    const inputs = naive.inputs.map((input, i) => {
      const failuresBefore = this.unfolded.length;
      const rewritten = this.#rewrite(input, () => neededOfInput(naive, i, needed()));
      if (this.unfolded.length > failuresBefore && this.#mayLoseInput(naive, i)) {
        this.unfolded.length = failuresBefore;
      }
      return rewritten;
    });
    const plan = { ...naive, inputs };
    this.estimates.register(plan);

    if ("conditions" in plan) plan.conditions = this.#simplify(plan.conditions, plan);
    this.#hasKeylessFullJoin ||= isKeylessFullJoin(plan);
    if (plan.kind === "lock" || plan.kind === "modify") {
      plan.recheck = recheckOf(plan.inputs[0]!, plan.tuple);
    }

    const skipped = skippedIfDenied(plan);
    if (skipped) return skipped;
    if (plan.kind !== "filter" || plan.isGate) return plan;

    const guards = parameterGuards(plan);
    const conditions = plan.conditions.filter((test) => !guards.includes(test));
    return gate(withFixedLists({ ...plan, conditions }, (rest) => this.#joinLists(rest)), guards);
  }

  #joinLists(plan: Of<Plan, "filter">): Plan {
    return joinLists(plan, (list, test) => {
      const hasLookup = lookupCost(this, plan.inputs[0]!, [test]) < Infinity;
      return hasLookup && this.enabled("decorrelation") ? this.#rewrite(list) : undefined;
    });
  }

  /** Whether PostgreSQL may never plan an input, and so never computes its constants. */
  #mayLoseInput(plan: Plan, index: number): boolean {
    if (plan.kind === "with") return index === 1 && !plan.writes && !readsCommonTable(plan);
    return "conditions" in plan &&
      plan.conditions.some((test) => mayBeConstant(this.fold(test), this.hasClientParameters));
  }

  /** Folds conditions, splits them at AND, and leaves out those that always hold. */
  #simplify(conditions: Expr[], plan: Plan): Expr[] {
    const simplified = conditions
      .flatMap((condition) => conjuncts(this.fold(condition)))
      .flatMap((condition) => factor(condition).map((part) => partOf(condition, part)))
      .filter((condition) => !isAlwaysTrue(condition));

    if (!simplified.some(isNeverTrue)) this.unfolded.push(...unfoldedParts(simplified, plan));
    if (!simplified.some(isRuledOutByNull) || !hasPolicy(plan)) return simplified;

    // No row may be read, since the policy may fail for it.
    return simplified.map((test) => isRuledOutByNull(test) ? partOf(test, UNKNOWN) : test);
  }

  /** A plan for the rows of `plan` that meet the conditions. */
  #plan(plan: Plan, conditions: Expr[]): Plan {
    if (plan.kind === "scan") {
      return scanAsPostgres(this, plan, conditions) ?? this.scan(plan, conditions);
    }

    if (conditions.length === 0) {
      const asPostgres = planAsPostgres(this, plan);
      if (asPostgres) return asPostgres;
    } else if (!this.enabled("pushdown")) {
      return this.filter(this.#plan(plan, []), conditions);
    }

    if (plan.kind === "filter") {
      if (plan.isGate) return gate(this.#plan(plan.inputs[0]!, conditions), plan.conditions);
      return this.#restrict(plan.inputs[0]!, [...plan.conditions, ...conditions]);
    }
    if (plan.kind === "join") {
      return isInner(plan, conditions)
        ? this.#innerJoin(plan, [...conditions])
        : this.#leftJoin(plan, conditions);
    }

    const { kept, pushed } = pushThrough(plan, conditions);
    const node = this.#node(plan, pushed);
    const isPartitioned = isPartitionScan(plan) && isPartitionScan(node);
    return this.filter(isPartitioned ? withSelection(this, node, conditions) : node, kept);
  }

  /** Plans a node other than a scan, filter or join. `pushed` has the conditions of each input. */
  #node(naive: Plan, pushed: Expr[][]): Plan {
    const [first] = naive.inputs;
    if (naive.kind === "distinct" && first?.kind === "sort") {
      const unsorted = this.#plan(first.inputs[0]!, pushed[0] ?? []);
      return deduplicated(this, { ...naive, inputs: [unsorted] }, first.keys);
    }

    const inputs = naive.inputs.map((input, i) => this.#plan(input, pushed[i] ?? []));
    const plan = { ...naive, inputs };
    switch (plan.kind) {
      case "sort":
        return ordered(this, inputs[0]!, plan.keys);
      case "limit":
        return limited(this, plan);
      case "aggregate":
        return grouped(this, plan);
      case "distinct":
        return deduplicated(this, plan, []);
      case "fullJoin": {
        const { keys, probes, rest } = hashKeys(plan.conditions, outputsOf(inputs[1]!));
        return { ...plan, keys, probes, conditions: rest };
      }
      default:
        return plan;
    }
  }

  filter(input: Plan, conditions: Expr[]): Plan {
    if (conditions.length === 0) return input;
    if (conditions.some(isNeverTrue)) return withoutRows(input);

    const tests =
      conditions.length > 1 && (conditions.some(needsGuard) || conditions.some(isPolicyWithValue))
        ? inTestOrder(this, conditions, input)
        : subqueriesLast(conditions);
    const firstCostly = tests.findIndex(isCostly);
    if (firstCostly < 0) return filter(input, tests);

    let plan = filter(input, tests.slice(0, firstCostly));
    for (const condition of tests.slice(firstCostly)) {
      const semiJoin = asSemiJoin(condition);
      plan = semiJoin && this.enabled("decorrelation")
        ? join(semiJoin.type, plan, this.optimize(semiJoin.inner))
        : filter(plan, [condition]);
    }
    return plan;
  }

  withVolatile(input: Plan, conditions: Expr[]): Plan {
    if (!conditions.some(isVolatile)) return input;

    if (input.kind === "join" && (input.type === "semi" || input.type === "anti")) {
      return {
        ...input,
        inputs: input.inputs.with(0, this.withVolatile(input.inputs[0]!, conditions)),
      };
    }

    const tested: Expr[] = [];
    let rows = input;
    while (
      rows.kind === "filter" && !rows.isGate &&
      rows.conditions.every((test) => conditions.includes(test))
    ) {
      tested.push(...rows.conditions);
      rows = rows.inputs[0]!;
    }
    const tests = conditions.filter((test) => isVolatile(test) || tested.includes(test));
    return filter(rows, inTestOrder(this, tests, rows));
  }

  /** Like `#plan` for conditions that may be volatile or read the rows of an outer query. */
  #restrict(plan: Plan, conditions: Expr[]): Plan {
    const guards = outerGuards(plan, conditions).concat(partitionGuards(this, plan, conditions));
    if (guards.length > 0) {
      const rest = conditions.filter((test) => !guards.includes(test));
      return gate(this.#restrict(plan, rest), guards);
    }

    const stable = conditions.filter((condition) => !isVolatile(condition));
    if (!this.#mayHash(plan, stable) || this.#callsBeforeLookup(plan, conditions)) {
      return this.withVolatile(this.#plan(plan, stable), conditions);
    }

    const access = Access.of(this, plan, stable);
    const { method } = access.choose(CORRELATED_RUNS, ["hash"]);

    // A hash table tests its own conditions on all rows, also those that no run asks for.
    const hasCalls = conditions.some(isVolatile);
    const guarded = method === "hash" && !access.conditions.some(needsGuard)
      ? access.operand.conditions.filter((test) => hasCalls || needsGuard(test))
      : [];
    if (guarded.length === 0) return this.withVolatile(this.#inner(access, method), conditions);

    const harmless = Access.of(this, plan, stable.filter((test) => !guarded.includes(test)));
    return this.withVolatile(this.filter(this.#inner(harmless, method), guarded), conditions);
  }

  /** Whether the runs of a correlated subquery may share a hash table of the rows of `plan`. */
  #mayHash(plan: Plan, conditions: Expr[]): boolean {
    if (plan.kind === "join") return false;

    const outputs = outputsOf(plan);
    const correlated = conditions.filter((condition) => !readsOnly(condition, outputs));
    if (correlated.length === 0 || this.#isSmallLookup(plan, correlated)) return false;

    return this.enabled("decorrelation") && this.enabled("hashjoin") && !isVolatile(plan);
  }

  /** Whether a volatile condition is tested before those that a hash table would answer. */
  #callsBeforeLookup(plan: Plan, conditions: Expr[]): boolean {
    if (!conditions.some(isVolatile)) return false;

    const outputs = outputsOf(plan);
    const first = inTestOrder(this, conditions, plan)
      .find((test) => isVolatile(test) || !readsOnly(test, outputs));
    return isVolatile(first!);
  }

  /** Whether an index of a small table finds the rows, whose order is then PostgreSQL's. */
  #isSmallLookup(plan: Plan, conditions: Expr[]): boolean {
    return plan.kind === "scan" && this.followsPostgres && this.estimates.isSmall(plan.table) &&
      lookupCost(this, plan, conditions) < Infinity;
  }

  /** The inner side of a nested loop. */
  #inner({ operand, conditions, equalities }: Access, method: JoinMethod): Plan {
    if (method === "rescan" || (method === "materialize" && isTestedAgain(operand.plan))) {
      // Without an index, the conditions of a join do not spare an operand any of its calls.
      const isLookup = () =>
        takesJoinConditions(operand.plan) && lookupCost(this, operand.plan, conditions) < Infinity;
      if (isVolatile(operand.plan) && !isLookup()) {
        return this.filter(this.#plan(operand.plan, operand.conditions), conditions);
      }
      return this.#plan(operand.plan, [...operand.conditions, ...conditions]);
    }

    const stored = materialize(this.#plan(operand.plan, operand.conditions));
    const { keys, probes, rest } = equalities;
    return method === "hash"
      ? this.filter({ ...stored, keys, probes }, rest)
      : this.filter(stored, conditions);
  }

  #join(type: "inner" | "left", outer: Plan, access: Access, method: JoinMethod): Plan {
    if (method !== "merge" && method !== "hashOuter") {
      return join(type, outer, this.#inner(access, method));
    }

    const { operand, equalities: { keys, probes, rest } } = access;
    const inner = this.#plan(operand.plan, operand.conditions);
    if (method === "hashOuter") {
      const table = { ...materialize(outer), keys: probes, probes: keys };
      return join(type, inner, this.filter(table, rest));
    }

    const inputs = [ordered(this, outer, ascending(probes)), ordered(this, inner, ascending(keys))];
    return { kind: "mergeJoin", type, inputs, slots: [], keys, probes, conditions: rest };
  }

  #leftJoin({ inputs: [left, right], conditions: on }: Join, conditions: Expr[]): Plan {
    const nullable = outputsOf(right!);
    const [after, before] = partition(conditions, (condition) => readsAny(condition, nullable));
    const [volatile, stable] = partition(
      on,
      (condition) => isVolatile(condition) || (readsOnly(condition, []) && isVolatile(right!)),
    );

    const outer = this.#restrict(left!, before);
    const access = Access.of(this, right!, stable);

    const runs = isCorrelated(outer) ? CORRELATED_RUNS : 1;
    const lookups = Math.max(1, runs * this.estimates.rows(outer));
    const mayMerge = runs === 1 && volatile.length === 0;
    const { method } = access.choose(
      lookups,
      mayMerge ? ["hash", "materialize", "merge"] : ["hash", "materialize"],
    );

    const joined = this.#join("left", outer, access, method);
    joined.inputs[1] = filter(joined.inputs[1]!, inTestOrder(this, volatile));
    return this.filter(joined, after);
  }

  /** A costly condition is tested after the join that leaves the fewest rows. */
  #innerJoin(root: Join, conditions: Expr[]): Plan {
    const operands = flatten(root, conditions);
    const [volatile, stable] = partition(conditions, isVolatile);
    const [costly, cheap] = partition(
      stable,
      (condition) => isCostly(condition) && !isJoinKey(condition, operands, stable),
    );

    const steps = new JoinOrder(this, operands, cheap).best(startingOperand(this, operands));
    const costlyByStep = Map.groupBy(costly, (condition) => bestStepFor(condition, steps));

    let plan: Plan | undefined;
    for (const [i, step] of steps.entries()) {
      const { access } = step;
      const isPair = pairsFunctions(steps[i - 1], step) && this.enabled("hashjoin");
      const chosen = isPair ? "hash" : step.method;
      // The side that reads no enclosing query keeps its rows for all runs.
      if (isPair && plan && isVolatile(plan) && !isCorrelated(plan) && isCorrelated(root)) {
        plan = materialize(plan);
      }
      // An operand that is read once in each run of a subquery makes its calls in each run.
      const isReadOnce = !plan || isSingleRow(plan);
      const method = isReadOnce && isVolatile(access.operand.plan)
        ? "rescan"
        : plan && callsOncePerRun(access, plan)
        ? "materialize"
        : chosen;
      const joined = plan ? this.#join("inner", plan, access, method) : this.#inner(access, method);
      plan = this.filter(
        isPair ? inCallOrder(joined, access.conditions) : joined,
        costlyByStep.get(step) ?? [],
      );
    }
    return filter(plan!, inTestOrder(this, volatile));
  }
}
