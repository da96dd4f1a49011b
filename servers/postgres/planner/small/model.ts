// SQL promises no order of rows without ORDER BY, nor among its ties, yet many tests depend on the one that
// PostgreSQL happens to give. Their tables are small and never analyzed, so its choice of a plan follows from the
// definitions alone. This is a model of that choice. It decides only the order of rows, never which rows there are.
// The formulas and constants in this folder are PostgreSQL's: the costs are those of its costsize.c and of its manual
// ("Planner Cost Constants"), and the estimates those of its selfuncs.c and plancat.c.
import { inDefaultOrder, withoutDefaultOrder } from "../../analyzer/collations.ts";
import { type Expr, hasSubquery, sameExpr } from "../../plan/expr.ts";
import {
  gate,
  groupingKeys,
  isCorrelated,
  isPartitionScan,
  isVolatile,
  type Plan,
  SlotUsage,
  type SortKey,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { hasCostlySearch } from "../access.ts";
import { isCostly, isPinned, isPolicyWithValue, partition, runsSubquery } from "../conditions.ts";
import { isConstant, tryEvaluate } from "../folding.ts";
import { bestPath, findsOneRow } from "../indexes.ts";
import type { Planner } from "../planner.ts";
import { ascending, boundedBy } from "../ordering.ts";
import { pushThrough } from "../pushdown.ts";
import { MAX_SMALL_ROWS } from "../statistics.ts";
import {
  type Candidate,
  cheapest,
  OPERATOR_COST,
  ROW_COST,
  Search,
  wholeRows,
} from "./candidates.ts";
import { expanded } from "./functions.ts";
import { Guesses, operatorCount } from "./guesses.ts";
import { withoutIdleJoins } from "./idle_joins.ts";
import { lookUp } from "./join_methods.ts";
import { type JoinContext, JoinSearch } from "./joins.ts";
import { SmallTable } from "./scans.ts";
import { combined, isSetOperation } from "./set_operations.ts";
import { isObservable } from "../../plan/observable.ts";
import { costRangeOf, needsGuard } from "../calls/mod.ts";

/** The guess for a LIMIT that is a parameter. */
const USUAL_LIMIT = 10;
/**
 * PostgreSQL allows 8 kB for each list of an aggregate, and more would not fit its hash table's
 * memory.
 */
const MAX_HASHED_LISTS = 1000;

type Node<Kind extends Plan["kind"]> = Of<Plan, Kind>;

export function leavesOf(plan: Plan): Plan[] {
  return plan.inputs[0] ? plan.inputs.flatMap(leavesOf) : [plan];
}

function readsNoTable(plan: Plan): boolean {
  return leavesOf(plan).every(({ kind }) => kind === "values");
}

/** Whether a plan reads nothing but small tables, short lists and functions. */
function readsLittle(planner: Planner, plan: Plan): boolean {
  return leavesOf(plan).every((leaf) =>
    leaf.kind === "scan"
      ? planner.estimates.isSmall(leaf.table)
      : leaf.kind === "values" && leaf.rows.length <= MAX_SMALL_ROWS
  );
}

function hasNode(plan: Plan, test: (node: Plan) => boolean): boolean {
  return test(plan) || plan.inputs.some((input) => hasNode(input, test));
}

/** The cost of such a subquery is not known here, and a wrong choice of a join would run it more often. */
function hasVolatileExists(node: Plan): boolean {
  return node.kind === "filter" &&
    node.conditions.some((test) =>
      test.kind === "subquery" && test.mode === "exists" && isCorrelated(test.plan) &&
      test.plan.inputs[0]?.kind !== "hash" && isVolatile(test)
    );
}

/** Whether a node finds equal rows, by sorting or by hashing. */
function findsGroups(node: Plan): boolean {
  if (node.kind === "aggregate") return node.keys.length > 0;
  return node.kind === "distinct" || (isSetOperation(node) && !(node.kind === "union" && node.all));
}

/** Whether a volatile condition is tested on a table of a join that can be made in any order. */
function maySpareCalls(node: Plan): boolean {
  const isTested = (part: Plan, source: Plan["kind"]) =>
    part.kind === "filter" && part.inputs[0]!.kind === source && part.conditions.some(isVolatile);
  // The model stores the inner side of a loop, where PostgreSQL reads a function's rows again.
  const isRepeated = (part: Plan) =>
    (part.kind === "functions" && isCorrelated(part)) || isTested(part, "functions");
  return node.kind === "join" && hasNode(node, (part) => isTested(part, "scan")) &&
    !hasNode(node, isRepeated);
}

/**
 * Functions and lists give their rows in the same order under any plan, until these are grouped.
 * The plan may still decide how often a volatile condition is tested.
 */
function hasChoices(plan: Plan): boolean {
  const isComputed = readsNoTable(plan) || hasNode(plan, ({ kind }) => kind === "functions");
  if (!isComputed) return !isLookup(plan);
  return hasNode(plan, findsGroups) || hasNode(plan, maySpareCalls);
}

/** Whether it only reads one table, so that the order of that scan is all there is to choose. */
function isLookup(plan: Plan): boolean {
  return plan.kind === "scan" ||
    ((plan.kind === "project" || plan.kind === "filter") && isLookup(plan.inputs[0]!));
}

function amountOf(expr: Expr, otherwise: number): number | undefined {
  const value = isConstant(expr) ? tryEvaluate(expr) : otherwise;
  return value === null || value === undefined ? undefined : Math.max(0, Number(value));
}

/** The candidates, each with a node on top that costs nothing and keeps the order. */
function under(
  candidates: Candidate[] | undefined,
  wrap: (input: Plan) => Plan,
): Candidate[] | undefined {
  return candidates?.map((one) => ({ ...one, build: () => wrap(one.build()) }));
}

export class Model implements JoinContext {
  readonly search: Search;
  readonly guesses = new Guesses();
  readonly #tables = new Map<Plan, SmallTable>();

  #usage: SlotUsage | undefined;

  constructor(readonly planner: Planner, readonly query: Plan) {
    this.search = new Search(planner);
  }

  get usage(): SlotUsage {
    return this.#usage ??= new SlotUsage().add(this.query);
  }

  tableOf(plan: Plan): SmallTable | undefined {
    if (plan.kind !== "scan") return undefined;
    if (!this.#tables.has(plan)) {
      this.#tables.set(plan, new SmallTable(this.planner, this.search, this.guesses, plan));
    }
    return this.#tables.get(plan);
  }

  filter(plan: Plan, conditions: Expr[]): Plan {
    return this.planner.filter(plan, conditions);
  }

  /** The candidates for the rows of a naive plan that meet the conditions. `wanted` is an order that would help. */
  candidatesOf(
    plan: Plan,
    conditions: Expr[],
    wanted: readonly SortKey[] = [],
  ): Candidate[] | undefined {
    if (/^(?:scan|filter|join|fullJoin)$/.test(plan.kind)) {
      return this.#joined(plan, conditions, wanted);
    }

    if (plan.kind === "functions") return expanded(this, plan, conditions);
    if (isSetOperation(plan)) return combined(this, plan, conditions);

    const { kept, pushed: [pushed = []] } = pushThrough(plan, conditions);
    return under(this.#node(plan, pushed, wanted), (input) => this.filter(input, kept));
  }

  /** A condition with a subquery is tested last, which keeps the order of the other tables. */
  filtered(
    conditions: Expr[],
    find: (early: Expr[]) => Candidate[] | undefined,
  ): Candidate[] | undefined {
    const hasLazyValue = conditions.some(isPolicyWithValue);
    const hasGuarded = hasLazyValue || conditions.some(needsGuard);
    // The list of a policy may spare its value, so the two are put in order together.
    const isLate = (test: Expr) =>
      hasLazyValue && test.policyLevel !== undefined ? isCostly(test) : runsSubquery(test);
    const [late, early] = partition(
      conditions,
      (one) => isVolatile(one) || (hasGuarded ? isLate(one) : hasSubquery(one)),
    );
    const stable = late.filter((condition) => !isVolatile(condition));
    const calls = late.filter(isObservable);

    const found = this.#withCalls(find(early), calls)?.map((input) => ({
      ...input,
      rows: wholeRows(input.rows * this.guesses.share(calls)),
    }));
    return under(
      found,
      (input) => this.planner.withVolatile(this.filter(input, stable), conditions),
    );
  }

  /** The candidates with the cost of computing `exprs` for each row. */
  #withCalls(candidates: Candidate[] | undefined, exprs: Expr[]): Candidate[] | undefined {
    const cost = exprs.reduce(
      (sum, expr) => sum + OPERATOR_COST * costRangeOf(this.planner, expr).min,
      0,
    );
    return candidates?.map((one) => ({ ...one, total: one.total + cost * one.rows }));
  }

  #joined(plan: Plan, conditions: Expr[], wanted: readonly SortKey[]): Candidate[] | undefined {
    if (plan.kind === "filter" && plan.isGate) {
      return under(
        this.candidatesOf(plan.inputs[0]!, conditions, wanted),
        (input) => gate(input, plan.conditions),
      );
    }

    if (plan.kind === "filter") {
      return this.filtered(
        [...plan.conditions, ...conditions],
        (early) => this.candidatesOf(plan.inputs[0]!, early, wanted),
      );
    }

    const isPlain = (node: Plan): boolean => {
      if (
        node.kind !== "join" && node.kind !== "fullJoin" &&
        (node.kind !== "filter" || isPinned(node))
      ) {
        // A function may take its arguments from the tables before it.
        return !isCorrelated(node) || readsNoTable(node);
      }
      const isLeftJoin = node.kind === "join" && node.type === "left";
      return (isLeftJoin || !node.conditions.some(isVolatile)) && node.inputs.every(isPlain);
    };
    if (!isPlain(plan)) return undefined;
    if (
      plan.kind === "join" &&
      (hasCostlySearch(plan) || hasNode(plan, hasVolatileExists))
    ) {
      return undefined;
    }

    // The idle joins still run, last, which keeps the order.
    const { rest, idle } = withoutIdleJoins(this, plan);
    const addIdle = (outer: Plan, { inputs: [, table], conditions }: Node<"join">) =>
      lookUp({ type: "left", conditions }, outer, table!);
    const found = new JoinSearch(this, wanted).candidates(rest, conditions);
    return under(found, (input) => idle.reduceRight(addIdle, input));
  }

  #node(plan: Plan, pushed: Expr[], wanted: readonly SortKey[]): Candidate[] | undefined {
    const input = plan.inputs[0]!;
    switch (plan.kind) {
      case "values":
        this.guesses.addSource(plan.slots, plan.rows.length, { isUnique: true });
        return [{
          startup: 0,
          total: ROW_COST * plan.rows.length,
          rows: plan.rows.length,
          order: [],
          build: () => plan,
        }];
      case "project": {
        this.search.values.project(plan.slots, plan.exprs);
        const calls = this.#isOutermost(plan) ? [] : plan.exprs.filter(isVolatile);
        // Such a subquery is planned apart, so the query around it does not learn of its constants.
        const inputs = this.search.values.keepingConstants(
          calls.length > 0 ? plan.exprs : [],
          () => this.candidatesOf(input, pushed, wanted),
        );
        if (isLookup(plan)) this.guesses.project(plan.slots, plan.exprs);
        return under(this.#withCalls(inputs, calls), (one) => ({ ...plan, inputs: [one] }));
      }
      case "sort": {
        const inputs = this.candidatesOf(input, pushed, plan.keys);
        return inputs &&
          this.search.prune(this.search.allSorted(inputs, plan.keys, this.search.limit));
      }
      case "window": {
        const inputs = this.candidatesOf(input, pushed, [...plan.partition, ...plan.order]);
        return inputs &&
          under([{ ...cheapest(inputs), order: [] }], (one) => ({ ...plan, inputs: [one] }));
      }
      case "limit":
        return this.#limited(plan, pushed);
      case "aggregate":
        return this.#grouped(plan, pushed, wanted);
      case "distinct":
        return this.#deduplicated(plan, pushed);
    }
  }

  /** Whether no join is above a node. */
  #isOutermost(plan: Plan): boolean {
    let node: Plan | undefined = this.query;
    while (node && node !== plan && node.inputs.length === 1) node = node.inputs[0];
    return node === plan;
  }

  #limited(plan: Node<"limit">, pushed: Expr[]): Candidate[] | undefined {
    const count = amountOf(plan.count, USUAL_LIMIT);
    const outer = this.search.limit;
    const limit = this.search.limit = count === undefined
      ? undefined
      : Math.max(1, count + (amountOf(plan.offset, 0) ?? 0));
    const inputs = this.candidatesOf(plan.inputs[0]!, pushed);
    const limited = inputs?.map(({ startup, total, rows, order, build }) => ({
      startup,
      total: startup + (total - startup) * Math.min(1, (limit ?? rows) / rows),
      rows: wholeRows(Math.min(rows, count ?? rows)),
      order,
      build: () => boundedBy({ ...plan, inputs: [build()] }),
    }));
    this.search.limit = outer;
    return limited && this.search.prune(limited);
  }

  #groupCount(keys: readonly SortKey[], input: Candidate): number {
    const exprs = keys.map(({ expr }) => this.search.values.resolve(expr));
    return this.guesses.groupCount(exprs, input.rows);
  }

  /** The keys of a grouping, with those of a wanted order first. */
  #groupOrder(keys: readonly Expr[], wanted: readonly SortKey[]): SortKey[] {
    const { values } = this.search;
    const keyFor = (one: SortKey) =>
      keys.find((key) => values.classOf(key) === values.classOf(one.expr));
    const end = wanted.findIndex((one) => !keyFor(one));
    const leading = wanted.slice(0, end < 0 ? undefined : end).map((one) => ({
      ...one,
      expr: keyFor(one)!,
    }));
    const rest = keys.filter((key) => !leading.some(({ expr }) => expr === key));
    return [...leading, ...ascending(rest)].map((key) => ({
      ...key,
      expr: inDefaultOrder(this.planner, key.expr),
    }));
  }

  /** Groups found by sorting and, unless `hashed` is absent, by hashing. */
  #groups(
    inputs: Candidate[],
    order: SortKey[],
    callCount: number,
    sorted: (input: Plan) => Plan,
    hashed?: (input: Plan, groups: number) => Plan,
  ): Candidate[] {
    const best = cheapest(inputs);
    const rows = this.#groupCount(order, best);
    const work = OPERATOR_COST * (order.length + callCount) * best.rows;
    const found = this.search.allSorted(inputs, order).map((one): Candidate => ({
      ...one,
      total: one.total + work + (callCount > 0 ? ROW_COST * rows : 0),
      rows,
      build: () => sorted(one.build()),
    }));
    const startup = best.total + work;
    // Only a hash table computes its output anew.
    const keys = order.map(({ expr }) => this.search.values.resolve(expr));
    const operators = keys.reduce(
      (sum, key) => sum + (this.guesses.columnOf(key)?.operators ?? 0),
      operatorCount(keys),
    );
    const total = startup + (ROW_COST + OPERATOR_COST * operators) * rows;
    const build = () => hashed!(best.build(), rows);
    return this.search.prune(
      hashed ? [...found, { startup, total, rows, order: [], build }] : found,
    );
  }

  #grouped(
    plan: Node<"aggregate">,
    pushed: Expr[],
    wanted: readonly SortKey[],
  ): Candidate[] | undefined {
    const keys = groupingKeys(plan);
    const isExtreme = plan.calls.length === 1 && /^m(?:in|ax)$/.test(plan.calls[0]!.name) &&
      keys.length === 0;
    if (
      plan.sets.length > 1 || isExtreme || keys.some((key) => isVolatile(key) || hasSubquery(key))
    ) return undefined;

    this.search.values.project(plan.slots, plan.keys);
    const order = this.#groupOrder(keys, wanted);
    const inputs = this.candidatesOf(plan.inputs[0]!, pushed, order);
    const over = (input: Plan): Node<"aggregate"> => ({ ...plan, inputs: [input] });
    if (!inputs || keys.length === 0) {
      return inputs && under([{ ...cheapest(inputs), rows: 1 }], over);
    }

    const lists = plan.calls.filter(({ name }) => name.endsWith("_agg")).length;
    const mayHash = plan.calls.every((call) => !call.distinct && call.order.length === 0) &&
      lists * this.#groupCount(order, cheapest(inputs)) <= MAX_HASHED_LISTS;
    const hashed = (input: Plan, expectedGroups: number) => ({ ...over(input), expectedGroups });
    // A reader that stops early must not cause the calls of later groups.
    const sorted = (input: Plan) => ({ ...over(input), sorted: isVolatile(plan) });
    return this.#groups(inputs, order, plan.calls.length, sorted, mayHash ? hashed : undefined);
  }

  #deduplicated(plan: Node<"distinct">, pushed: Expr[]): Candidate[] | undefined {
    const first = plan.inputs[0]!;
    const [source, wanted] = first.kind === "sort" ? [first.inputs[0]!, first.keys] : [first, []];
    if (source.kind !== "project" || plan.keys.some(isVolatile)) return undefined;

    this.search.values.project(source.slots, source.exprs);
    const isWholeRow = plan.keys.length === source.slots.length;
    const rest = this.#groupOrder(plan.keys, []).filter((key) =>
      !wanted.some(({ expr }) => sameExpr(withoutDefaultOrder(expr), withoutDefaultOrder(key.expr)))
    );
    const order = [...wanted, ...rest];
    const inputs = this.candidatesOf(source, pushed, order);
    if (!inputs) return undefined;

    const sorted = (input: Plan): Plan => ({ ...plan, sorted: true, inputs: [input] });
    // Since version 16, a constant column is not hashed, which changes the order of the rows.
    const varying = plan.keys.filter((key) =>
      key.kind !== "slot" || source.exprs[source.slots.indexOf(key.slot)]?.kind !== "const"
    );
    const keys = this.planner.backend.version >= 16 && varying.length > 0 ? varying : plan.keys;
    const hashed = (input: Plan, expectedGroups: number): Plan => ({
      ...plan,
      keys,
      inputs: [input],
      expectedGroups,
    });
    const found = this.#groups(inputs, order, 0, sorted, isWholeRow ? hashed : undefined);
    if (wanted.length === 0) return found;
    return found.map((one) =>
      one.order.length > 0 ? one : this.search.sorted(one, wanted, this.search.limit)
    );
  }
}

/** A plan that gives its rows in PostgreSQL's order, if the query is over small tables and of a known form. */
export function planAsPostgres(planner: Planner, plan: Plan): Plan | undefined {
  const isModeled = planner.followsPostgres && readsLittle(planner, plan) && hasChoices(plan) &&
    (readsNoTable(plan) || !isCorrelated(plan)) && !hasNode(plan, isPartitionScan);
  if (!isModeled) return undefined;

  const model = new Model(planner, plan);
  model.search.isOfCursor = planner.isOfCursor && isObservable(plan);
  const candidates = model.candidatesOf(plan, []);
  return candidates && model.search.best(candidates).build();
}

/** Like {@linkcode planAsPostgres}, for one table within any query. */
export function scanAsPostgres(
  planner: Planner,
  scan: Node<"scan">,
  conditions: Expr[],
): Plan | undefined {
  if (
    conditions.length === 0 || !planner.followsPostgres || !planner.estimates.isSmall(scan.table)
  ) {
    return undefined;
  }
  if (findsOneRow(bestPath(planner, scan, conditions))) return undefined;
  return cheapest(new Model(planner, scan).tableOf(scan)!.candidates(conditions)).build();
}
