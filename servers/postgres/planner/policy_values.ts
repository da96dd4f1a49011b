// A policy such as `org = (SELECT tenant())` also holds for the columns that a query equates with
// `org`. PostgreSQL tests it on their tables too, and compares several such values before it reads
// a row. That decides whether a value that fails is computed. The rules here only add conditions
// that follow from the others, and leave each policy in place.
import { conjuncts, constant, type Expr, hasSubquery, partOf, sameExprs } from "../plan/expr.ts";
import {
  expressionsOf,
  filter,
  freeSlots,
  gate,
  isPartitionScan,
  isSecurityBarrier,
  isVolatile,
  outputsOf,
  type PartitionScan,
  type Plan,
} from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { bool } from "../types/mod.ts";
import { inlined, isJoined, isMerged, withMatchesOnly } from "./calls/mod.ts";
import { factor, isNeverTrue, partition, readsAny } from "./conditions.ts";
import {
  equalsPivot,
  equatedBy,
  type EquivalenceClass,
  equivalenceClasses,
  isSameMember,
  pivotOf,
  valuesOf,
} from "./equivalence_classes.ts";
import { isFoldable } from "./folding.ts";
import type { Planner } from "./planner.ts";
import { hasLazyValue, isDenied } from "./policy_joins.ts";
import { keepsPartition } from "./pruning.ts";
import { isFlattened, joinsTables, remainingInputs, scannedTable } from "./unused_joins.ts";

function isPolicy({ policyLevel }: Expr): boolean {
  return policyLevel !== undefined;
}

function isJoinedList(test: Expr): test is Of<Expr, "subquery"> {
  return test.kind === "subquery" && test.mode === "any" && !isPolicy(test) && isJoined(test);
}

function isLeftJoin(plan: Plan): plan is Of<Plan, "join"> {
  return plan.kind === "join" && plan.type === "left";
}

function isInnerNode(plan: Plan): boolean {
  return isFlattened(plan) && plan.kind !== "fullJoin";
}

function isComputedOnce(value: Expr): boolean {
  return value.kind === "subquery" || isFoldable(value, "param");
}

function readsPartitions(plan: Plan): boolean {
  return isInnerNode(plan) ? readsPartitions(plan.inputs[0]!) : isPartitionScan(plan);
}

/** A policy that is written like an earlier one of its table counts once. */
function withoutRepeatedPolicies(conditions: Expr[]): Expr[] {
  const policies = [...Map.groupBy(conditions, ({ policyLevel }) => policyLevel).values()];
  return policies
    .filter((parts) => policies.find((other) => sameExprs(other, parts)) === parts)
    .flat();
}

/** The inner joins of a query, IN among them, whose conditions all hold for each of its rows. */
class InnerJoins {
  readonly #planner: Planner;
  readonly #root: Plan;
  readonly #tests: Expr[] = [];
  /** The select lists of the merged subqueries, from the outside in. */
  readonly #lists: Of<Plan, "project">[] = [];
  readonly #partitionScans: PartitionScan[] = [];
  readonly #hasDemands: boolean;
  readonly #carriesValues: boolean;
  #classes: EquivalenceClass[] = [];
  #hasJoin = false;

  /** `demanded` are equalities without which a row is of no use to the query around. */
  constructor(planner: Planner, root: Plan, demanded: Expr[]) {
    this.#planner = planner;
    this.#root = root;
    this.#collect(root);
    this.#tests.push(...demanded);
    this.#hasDemands = demanded.length > 0;
    this.#hasJoin ||= this.#hasDemands;
    this.#carriesValues = demanded.some(hasSubquery) || (this.#hasJoin && hasLazyValue(root));
  }

  rewrite(): Plan {
    const hasRivals = this.#hasJoin || this.#tests.filter(isPolicy).length > 1;
    const tests = hasRivals ? this.#tests.flatMap((test) => this.#simplified(test)) : [];
    if (tests.some(isNeverTrue) && !joinsTables(this.#root)) return this.#root;

    this.#classes = equivalenceClasses(tests)
      .filter((equals) =>
        (this.#hasDemands || equals.equalities.some(isPolicy)) && pivotOf(equals)
      );
    for (const value of this.#classes.flatMap(valuesOf)) {
      if (value.kind === "subquery") value.isShared = true;
    }
    return gate(this.#restricted(this.#root), this.#startingTests(tests));
  }

  #collect(plan: Plan): void {
    if (isPartitionScan(plan)) this.#partitionScans.push(plan);
    if (!isInnerNode(plan)) return;
    if (plan.kind === "project") this.#lists.push(plan);
    this.#hasJoin ||= plan.kind === "join";
    if (isLeftJoin(plan)) return this.#collect(plan.inputs[0]!);

    for (const input of plan.inputs) this.#collect(input);
    for (const test of "conditions" in plan ? withoutRepeatedPolicies(plan.conditions) : []) {
      if (isJoinedList(test)) {
        this.#hasJoin = true;
        this.#collect(test.plan);
        this.#tests.push(test.args[0]!);
      } else this.#tests.push(test);
    }
  }

  /** The parts of a condition, with the columns of tables in place of those of subqueries. */
  #simplified(test: Expr): Expr[] {
    const resolved = (arg: Expr) =>
      this.#lists.reduce((expr, list) => expr.kind === "slot" ? inlined(expr, list) : expr, arg);
    return conjuncts(this.#planner.foldStored(test)).flatMap(factor)
      .map((part) => partOf(test, { ...part, args: part.args.map(resolved) }));
  }

  /** The comparisons of values, after the query's own conditions without columns. */
  #startingTests(tests: Expr[]): Expr[] {
    const compared = this.#classes.filter(({ equalities }) => equalities.length > 1).flatMap((
      equals,
    ) =>
      valuesOf(equals).filter((value) => value !== pivotOf(equals))
        .map((value) => equalsPivot(equals, value))
    );
    if (compared.length === 0) return [];

    const pruning = this.#partitionScans.map((scan) => keepsPartition(this.#planner, scan, tests));
    const isEmpty = [...tests, ...pruning].some(isNeverTrue) || isDenied(this.#root) ||
      tests.some((test) => this.#refutesPartitions(test));
    if (isEmpty) {
      return [constant(bool, false), ...compared];
    }

    // Without a join, each partition compares the values after its policies without columns.
    const isOfPartitions = !joinsTables(this.#root) && readsPartitions(this.#root);
    const guards = tests.filter((test) =>
      (isOfPartitions || !isPolicy(test)) && test.kind !== "const" &&
      freeSlots(test).length === 0 && !isVolatile(test)
    );
    const [known, computed] = partition(compared, (test) => isFoldable(test, "param"));
    return [...pruning.filter(({ kind }) => kind !== "const"), ...known, ...guards, ...computed];
  }

  /** Whether it asks for NULL in a column of partitions that must also equal a value. */
  #refutesPartitions(test: Expr): boolean {
    return test.kind === "call" && test.id === "IS NULL" &&
      this.#classOf(test.args[0]!) !== undefined &&
      this.#partitionScans.some(({ slots }) => readsAny(test, slots));
  }

  #restricted(plan: Plan): Plan {
    if (scannedTable(plan)) return filter(plan, this.#carriedTo(plan));
    if (!isInnerNode(plan)) return withPolicyValues(this.#planner, plan, this.#impliedFor(plan));

    if (plan.kind === "filter" && plan.conditions.some(isPolicy)) {
      const carried = this.#carriedTo(plan).map((test) => ({ ...test, policyLevel: 0 }));
      return { ...plan, conditions: plan.conditions.concat(carried) };
    }
    if (isLeftJoin(plan)) {
      const [left, kept] = remainingInputs(plan);
      const right = kept && withPolicyValues(this.#planner, kept, this.#carriedOver(plan));
      return { ...plan, inputs: [this.#restricted(left!), right ?? plan.inputs[1]!] };
    }

    const inputs = plan.inputs.map((input) => this.#restricted(input));
    if (!("conditions" in plan)) return { ...plan, inputs };

    const conditions = plan.conditions.map((test) =>
      isJoinedList(test) ? this.#restrictedList(test) : test
    );
    return { ...plan, inputs, conditions };
  }

  #restrictedList(list: Of<Expr, "subquery">): Expr {
    const plan = this.#restricted(list.plan);
    if (!this.#carriesValues || equatedBy(list.args[0]!).length === 0) return { ...list, plan };

    const [side] = this.#simplified(list.args[0]!).flatMap(equatedBy);
    const equals = side && this.#classOf(side);
    const pivot = equals && pivotOf(equals);
    return { ...list, plan, onlyMatch: pivot && isComputedOnce(pivot) ? pivot : undefined };
  }

  #classOf(member: Expr): EquivalenceClass | undefined {
    return this.#classes.find(({ members }) =>
      members.some((other) => isSameMember(other, member))
    );
  }

  /** The equalities for the columns of `rows` to which no policy of their own gives a value. */
  #impliedFor(rows: Plan): Expr[] {
    return this.#classes.flatMap((equals) => {
      const ofPolicies = equals.equalities.filter(isPolicy).flatMap(equatedBy);
      return equals.members
        .filter((member) => readsAny(member, outputsOf(rows)))
        .filter((column) => !ofPolicies.some((side) => isSameMember(side, column)))
        .map((column) => equalsPivot(equals, column));
    });
  }

  /** The implied equalities that may decide whether a policy fails. */
  #carriedTo(table: Plan): Expr[] {
    if (!this.#carriesValues) return [];

    // A call runs for each row, which pays only if it may spare the table's own policy.
    return this.#impliedFor(table).filter(({ args }) =>
      isComputedOnce(args[1]!) || hasLazyValue(table)
    );
  }

  /** The equalities that a row on the right side of a left join must meet to find a partner. */
  #carriedOver({ inputs, conditions }: Of<Plan, "join">): Expr[] {
    if (this.#classes.length === 0) return [];

    return conditions.flatMap((test) => this.#simplified(test)).map(equatedBy).flatMap((sides) => {
      const column = sides.find((side) => readsAny(side, outputsOf(inputs[1]!)));
      const partner = sides.find((side) => !readsAny(side, outputsOf(inputs[1]!)));
      const equals = partner && this.#classOf(partner);
      return column && equals ? [equalsPivot(equals, column)] : [];
    });
  }
}

function withPolicyValues(planner: Planner, plan: Plan, demanded: Expr[] = []): Plan {
  const below = (node: Plan, tests: Expr[] = []): Plan => (
    { ...node, inputs: node.inputs.map((input) => withPolicyValues(planner, input, tests)) }
  );

  if (plan.inputs.length === 0 || (plan.kind === "filter" && plan.isGate)) return plan;
  if (plan.kind === "project" && isMerged(plan)) {
    const ofInput = (test: Expr) => (
      { ...test, args: test.args.with(0, inlined(test.args[0]!, plan)) }
    );
    return below(plan, demanded.map(ofInput).filter((test) => equatedBy(test).length > 0));
  }
  if (isInnerNode(plan)) return new InnerJoins(planner, plan, demanded).rewrite();
  if (isSecurityBarrier(plan)) return below(plan, demanded);
  return below(plan.kind === "modify" ? withMatchesOnly(plan) : plan);
}

/** Rewrites the subqueries that are not joined. One may occur twice, so it must stay one object. */
function rewriteSubqueries(planner: Planner, plan: Plan): void {
  const visit = (expr: Expr): void => {
    expr.args.forEach(visit);
    if (expr.kind === "subquery") expr.plan = withImpliedValues(planner, expr.plan);
  };

  for (const input of plan.inputs) rewriteSubqueries(planner, input);
  for (const expr of expressionsOf(plan)) {
    if ("conditions" in plan && isJoinedList(expr)) rewriteSubqueries(planner, expr.plan);
    else visit(expr);
  }
}

/** Adds the conditions that follow from the equalities of a query and of its policies. */
export function withImpliedValues(planner: Planner, plan: Plan): Plan {
  rewriteSubqueries(planner, plan);
  return withPolicyValues(planner, plan);
}
