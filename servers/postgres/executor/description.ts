// Plans as EXPLAIN shows them, with PostgreSQL's names for nodes and properties.
import type { Compiler } from "./compiler.ts";
import type { Of } from "../syntax/ast.ts";
import { type Cost, costOf } from "../planner/costs.ts";
import { type Expr, junction, sameExpr } from "../plan/expr.ts";
import {
  expressionsOf,
  freeReferences,
  freeSlots,
  isCorrelated,
  isPartitionScan,
  type PartitionScan,
  pathConditions,
  type Plan,
  slotsWithin,
  type SortKey,
} from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { isComputable } from "../planner/folding.ts";
import { usableIndexes } from "../planner/indexes.ts";
import { PlanPrinter } from "../planner/plan_printer.ts";
import { selectedAtStart } from "./partition_scan.ts";
import { collectOutputs } from "../planner/plan_outputs.ts";

/** A node of `EXPLAIN (FORMAT JSON)`. Rows are those of one loop. */
export interface PlanNode {
  "Node Type": string;
  "Join Type"?: string;
  Strategy?: string;
  Operation?: string;
  "Parent Relationship"?: string;
  "Parallel Aware"?: boolean;
  "Relation Name"?: string;
  "CTE Name"?: string;
  "Function Name"?: string;
  /** With VERBOSE, that of the relation. */
  Schema?: string;
  Alias?: string;
  "Index Name"?: string;
  "Scan Direction"?: "Forward" | "Backward";
  /** With VERBOSE, the columns that the node produces. */
  Output?: string[];
  "Index Cond"?: string;
  /** The equalities by which a join finds its pairs of rows. */
  "Hash Cond"?: string;
  "Merge Cond"?: string;
  /** Its other conditions. */
  "Join Filter"?: string;
  Filter?: string;
  /** The keys of a hash table that a subquery probes. */
  Key?: string;
  "Sort Key"?: string[];
  "Group Key"?: string[];
  "Sort Method"?: string;
  /** It is `false` where no partition is left to read. */
  "One-Time Filter"?: string;
  /** The number of partitions that are left out when the statement starts. */
  "Subplans Removed"?: number;
  "Startup Cost"?: number;
  "Total Cost"?: number;
  "Plan Rows"?: number;
  /** The estimated bytes of a row. */
  "Plan Width"?: number;
  "Rows Scanned"?: number;
  /** In milliseconds. */
  "Actual Startup Time"?: number;
  "Actual Total Time"?: number;
  "Actual Rows"?: number;
  "Actual Loops"?: number;
  /** In kilobytes. */
  "Peak Memory Usage"?: number;
  "Disk Usage"?: number;
  Plans?: PlanNode[];
}

const NODE_TYPES: Record<Plan["kind"], string> = {
  scan: "Seq Scan",
  values: "Result",
  functions: "Function Scan",
  filter: "Result",
  project: "Result",
  join: "Nested Loop",
  mergeJoin: "Merge Join",
  fullJoin: "Hash Join",
  hash: "Hash",
  aggregate: "Aggregate",
  window: "WindowAgg",
  sort: "Sort",
  distinct: "Unique",
  limit: "Limit",
  lock: "LockRows",
  union: "Append",
  intersect: "SetOp Intersect",
  except: "SetOp Except",
  recursive: "Recursive Union",
  with: "With",
  cteScan: "CTE Scan",
  modify: "ModifyTable",
};
const OPERATIONS = { insert: "Insert", update: "Update", delete: "Delete", nothing: "Merge" };
const JOIN_TYPES = { inner: "Inner", left: "Left", semi: "Semi", anti: "Anti" };

type Scan = Of<Plan, "scan">;
type Join = Of<Plan, "join" | "mergeJoin" | "fullJoin">;

function conjunction(texts: string[]): string {
  return texts.length > 1 ? `(${texts.join(" AND ")})` : texts[0]!;
}

function subqueriesIn(expr: Expr): Of<Expr, "subquery">[] {
  return [...expr.kind === "subquery" ? [expr] : [], ...expr.args.flatMap(subqueriesIn)];
}

/** How a join finds the matches of a row: those whose keys equal its probes, and that meet the conditions. */
type Lookup = Pick<Of<Plan, "mergeJoin">, "keys" | "probes" | "conditions">;

/** The lookup of a join's second input, if that is stored rather than run again for each row. */
function lookupOf(plan: Plan): Lookup | undefined {
  if (plan.kind === "hash") return { keys: plan.keys, probes: plan.probes, conditions: [] };
  if (plan.kind === "project") return lookupOf(plan.inputs[0]!);
  if (plan.kind !== "filter") return undefined;
  const below = lookupOf(plan.inputs[0]!);
  return below && { ...below, conditions: [...below.conditions, ...plan.conditions] };
}

/** PostgreSQL's guess for a value of varying length. */
const VARYING_WIDTH = 32;

function widthOf({ length }: Expr["type"]): number {
  return length > 0 ? length : VARYING_WIDTH;
}

/** Whether a node does all its work before its first row. */
function isBlocking({ "Node Type": type, Strategy }: PlanNode): boolean {
  return type === "Sort" || type === "Hash" || type === "Aggregate" && Strategy !== "Sorted";
}

/** The node whose rows a filter or a projection passes on. EXPLAIN shows them as a part of it. */
function shownNodeOf(plan: Plan): Plan {
  return plan.kind === "project" || plan.kind === "filter" ? shownNodeOf(plan.inputs[0]!) : plan;
}

/** The conditions of the filters between a plan and its shown node, innermost first. */
function filtersOf(plan: Plan): Expr[] {
  if (plan.kind === "project") return filtersOf(plan.inputs[0]!);
  return plan.kind === "filter" ? [...filtersOf(plan.inputs[0]!), ...plan.conditions] : [];
}

/** The conditions of a join's second input that belong to the join, as PostgreSQL sees it. */
function joinFiltersOf({ inputs: [outer, inner] }: Plan): Expr[] {
  const stored = lookupOf(inner!);
  if (stored) return stored.conditions;

  // An index scan that depends on the outer row keeps them.
  const outerSlots = slotsWithin(outer!);
  const readsOuter = (expr: Expr) => freeSlots(expr).some((slot) => outerSlots.includes(slot));
  const shown = shownNodeOf(inner!);
  if (shown.kind === "scan" && pathConditions(shown)?.some(readsOuter)) return [];
  return filtersOf(inner!).filter(readsOuter);
}

/** The options of EXPLAIN that concern single nodes. */
export interface DescriptionOptions {
  readonly withCosts: boolean;
  readonly withTimes: boolean;
  /** Whether parameters are shown as `$n`, and leave all partitions in the plan. */
  readonly isGeneric: boolean;
  /** With VERBOSE, the columns of the result. */
  readonly outputs?: readonly Expr[] | undefined;
}

export class PlanDescriber {
  readonly #costs = new Map<Plan, Cost>();
  readonly #described = new Set<Expr>();
  readonly #outputs = new Map<Plan, readonly Expr[]>();
  readonly #printer: PlanPrinter;

  constructor(
    readonly compiler: Compiler,
    readonly root: Plan,
    readonly params: Row,
    readonly options: DescriptionOptions,
  ) {
    const nodes = new Set([root]);
    const onlyPartitions = new Map<Plan, Plan>();
    for (const node of nodes) {
      const shown = isPartitionScan(node) ? this.#shownPartitions(node) : undefined;
      if (shown?.isOnly) onlyPartitions.set(node, shownNodeOf(shown.inputs[0]!));
      for (const input of shown?.inputs ?? node.inputs) nodes.add(input);
      for (const subquery of expressionsOf(node).flatMap(subqueriesIn)) {
        nodes.add(compiler.subqueries.get(subquery)?.plan ?? node);
      }
    }

    const values = options.isGeneric ? undefined : params;
    this.#printer = new PlanPrinter(
      compiler.backend,
      [...nodes],
      onlyPartitions,
      values,
      options.outputs !== undefined,
    );
    if (options.outputs) collectOutputs(root, options.outputs, this.#outputs);
  }

  /**
   * `ofJoin` has the conditions that the join above shows; it also shows the keys of a hash table.
   */
  describe(plan: Plan = this.root, ofJoin?: readonly Expr[]): PlanNode {
    const shown = shownNodeOf(plan);
    const filters = filtersOf(plan).filter((condition) => !ofJoin?.includes(condition));
    const { Plans = [], ...node } = isPartitionScan(shown)
      ? this.#partitions(shown, filters)
      : this.#node(shown, filters, ofJoin !== undefined);

    // The costs of the filters and projections build on that of the node.
    const chain = [];
    for (let part = plan; part !== shown; part = part.inputs[0]!) chain.unshift(part);
    for (const part of chain) {
      Object.assign(node, this.#estimated(part, node), this.#actual(part, node));
      Plans.push(...this.#subplansOf(part));
    }
    // An Append lists no columns, but a client looks for them in the inner input of a join.
    const output = (node["Node Type"] !== "Append" || ofJoin) && this.#output(plan);
    return { ...node, ...output, ...Plans.length > 0 && { Plans } };
  }

  #output(plan: Plan): Partial<PlanNode> | undefined {
    const outputs = this.#outputs.get(plan);
    if (!outputs?.length) return undefined;
    const shown = shownNodeOf(plan);
    const inputSlots = shown.kind === "with" ? [] : shown.inputs.flatMap(slotsWithin);
    return { Output: outputs.map((expr) => this.#printer.output(expr, inputSlots)) };
  }

  #node(plan: Plan, filters: Expr[], isJoined: boolean): PlanNode {
    const inputs = plan.inputs.map((input, i): PlanNode => ({
      ...this.describe(input, plan.kind === "join" && i === 1 ? joinFiltersOf(plan) : undefined),
      "Parent Relationship": plan.kind === "union" ? "Member" : i === 0 ? "Outer" : "Inner",
    }));
    if (plan.kind === "with" && filters.length === 0) return this.#withCommonTable(plan, inputs);

    const node: PlanNode = {
      ...this.#common(plan),
      ...this.#relation(plan),
      ...!(isJoined && plan.kind === "hash") && this.#keys(plan),
      ...this.#specific(plan, inputs),
      ...this.#conditions(plan, filters),
    };
    return {
      ...node,
      ...this.#estimated(plan, node),
      ...this.#actual(plan, node),
      Plans: [...inputs, ...this.#subplansOf(plan)],
    };
  }

  /** A common table is shown as the first child of the query that it belongs to. */
  #withCommonTable(plan: Plan, [body, table]: PlanNode[]): PlanNode {
    const { "Parent Relationship": _, Plans = [], ...node } = body!;
    return {
      ...node,
      ...this.#estimated(plan, node),
      Plans: [
        { ...table!, ...this.#storage(plan, table), "Parent Relationship": "InitPlan" },
        ...Plans,
      ],
    };
  }

  /** PostgreSQL plans for the values of parameters, unless it is told not to. It counts the rest as removed. */
  #shownPartitions(plan: PartitionScan): { inputs: Plan[]; planned: number; isOnly: boolean } {
    const { members } = plan.partitions;
    const planned = this.options.isGeneric
      ? members
      : selectedAtStart(plan, this.params, (arg) => isComputable(arg, "param"));
    const selected = new Set(selectedAtStart(plan, this.params));
    const inputs = plan.inputs.filter((_, i) => selected.has(members[i]!));
    return { inputs, planned: planned.length, isOnly: planned.length === 1 && inputs.length === 1 };
  }

  #partitions(plan: PartitionScan, filters: Expr[]): PlanNode {
    const { order } = plan.partitions;
    const { inputs, planned, isOnly } = this.#shownPartitions(plan);
    // Those that are not shown count towards the cost too.
    const described = new Map(plan.inputs.map((input) => [input, this.describe(input)]));
    const members = inputs.map((input) => described.get(input)!);

    const node: PlanNode = {
      ...this.#common(plan),
      ...order?.merges && { "Node Type": "Merge Append", "Sort Key": this.#sortKeys(order.keys) },
      ...planned === 0 && { "Node Type": "Result", "One-Time Filter": "false" },
      ...planned > inputs.length && { "Subplans Removed": planned - inputs.length },
    };
    const figures = { ...this.#estimated(plan, node), ...this.#actual(plan, node) };
    const shown = isOnly ? members[0]! : {
      ...node,
      ...figures,
      Plans: members.map((member) => ({ ...member, "Parent Relationship": "Member" })),
    };
    if (filters.length === 0) return shown;
    const texts = [shown.Filter, this.#printer.expr(junction("and", filters))].filter(Boolean);
    return { ...shown, Filter: conjunction(texts as string[]) };
  }

  #sortKeys(keys: SortKey[]): string[] {
    return keys.map((key) => this.#printer.sortKey(key));
  }

  #subplansOf(plan: Plan): PlanNode[] {
    return expressionsOf(plan).flatMap(subqueriesIn).flatMap((expr) => this.#subplan(expr));
  }

  #subplan(expr: Expr): PlanNode[] {
    const plan = this.compiler.subqueries.get(expr)?.plan;
    if (!plan || this.#described.has(expr)) return [];
    this.#described.add(expr);
    if (this.options.outputs) {
      const provided = slotsWithin(plan);
      const read = expr.args.flatMap(freeReferences).filter(({ slot }) => provided.includes(slot));
      collectOutputs(plan, read, this.#outputs);
    }
    return [{
      ...this.describe(plan),
      "Parent Relationship": isCorrelated(plan) ? "SubPlan" : "InitPlan",
    }];
  }

  #common(plan: Plan): PlanNode {
    return {
      "Node Type": NODE_TYPES[plan.kind],
      "Parallel Aware": false,
      ..."type" in plan && { "Join Type": JOIN_TYPES[plan.type] },
    };
  }

  #relation(plan: Plan): Partial<PlanNode> | undefined {
    const Alias = this.#printer.aliasOf(plan);
    if (Alias === undefined) return undefined;
    switch (plan.kind) {
      case "scan":
      case "modify": {
        const { catalog } = this.compiler.backend;
        const Schema = catalog.isTemporary(plan.table)
          ? "pg_temp"
          : catalog.get(plan.table.schema).name;
        return { "Relation Name": plan.table.name, ...this.options.outputs && { Schema }, Alias };
      }
      case "cteScan":
        return { "CTE Name": plan.name, Alias };
      case "functions":
        return { ...plan.calls.length === 1 && { "Function Name": plan.calls[0]!.name }, Alias };
    }
  }

  #keys(plan: Plan): Partial<PlanNode> | undefined {
    if (!("keys" in plan) || plan.keys.length === 0) return undefined;
    const printer = this.#printer;
    switch (plan.kind) {
      case "sort":
        return { "Sort Key": this.#sortKeys(plan.keys) };
      case "aggregate":
      case "distinct":
        return {
          "Group Key": plan.keys.map((key) => plan.sorted ? printer.key(key) : printer.expr(key)),
        };
      case "hash":
        return { Key: plan.keys.map((key) => printer.expr(key)).join(", ") };
    }
  }

  #conditions(plan: Plan, filters: Expr[]): Partial<PlanNode> {
    if (plan.kind === "join" || plan.kind === "mergeJoin" || plan.kind === "fullJoin") {
      return this.#joinConditions(plan, filters);
    }
    const rest = plan.kind === "scan" ? this.#withoutIndexed(plan, filters) : filters;
    if (rest.length === 0) return {};
    const isScan = plan.kind === "scan" || plan.kind === "cteScan" || plan.kind === "functions";
    return {
      Filter: isScan
        ? this.#printer.scanConditions(rest, plan)
        : this.#printer.expr(junction("and", rest)),
    };
  }

  #joinConditions(plan: Join, filters: Expr[]): Partial<PlanNode> {
    const print = (expr: Expr) => this.#printer.expr(expr);
    const { keys = [], probes = [] } = plan.kind === "join"
      ? lookupOf(plan.inputs[1]!) ?? {}
      : plan;
    const equalities = keys.map((key, i) => `(${print(probes[i]!)} = ${print(key)})`);

    // Only an outer join has a difference between its conditions and those on its result.
    const isInner = plan.kind !== "fullJoin" && plan.type === "inner";
    const matching = [
      ...plan.conditions,
      ...plan.kind === "join" ? joinFiltersOf(plan) : [],
      ...isInner ? filters : [],
    ];
    return {
      ...keys.length > 0 &&
        { [plan.kind === "mergeJoin" ? "Merge Cond" : "Hash Cond"]: conjunction(equalities) },
      ...matching.length > 0 && { "Join Filter": print(junction("and", matching)) },
      ...!isInner && filters.length > 0 && { Filter: print(junction("and", filters)) },
    };
  }

  /** The scan tests the conditions of its index again, but that says nothing new. */
  #withoutIndexed(scan: Scan, filters: Expr[]): Expr[] {
    const predicate = scan.range?.index.where &&
      usableIndexes(this.compiler.optimizer, scan, filters)
        .find(({ index }) => index.oid === scan.range!.index.oid)?.where;
    const known = [...pathConditions(scan) ?? [], ...predicate || []];
    return filters.filter((condition) => !known.some((other) => sameExpr(other, condition)));
  }

  #indexUse(scan: Scan): Partial<PlanNode> | undefined {
    const conditions = pathConditions(scan);
    const { table, range, union, lookup } = scan;
    const names = lookup
      ? [`${table.name}_${table.columns[lookup.column]!.name}_index`]
      : (range ? [range] : union?.ranges ?? []).map(({ index }) => index.name);
    return conditions && {
      "Node Type": "Index Scan",
      "Scan Direction": range?.backward ? "Backward" : "Forward",
      "Index Name": [...new Set(names)].join(", "),
      ...conditions[0] && { "Index Cond": this.#printer.indexConditions(conditions, scan) },
    };
  }

  #specific(plan: Plan, inputs: PlanNode[]): Partial<PlanNode> | undefined | false {
    switch (plan.kind) {
      case "scan":
        return this.#indexUse(plan);
      case "join":
        return inputs[1]!["Node Type"] === "Hash" && { "Node Type": "Hash Join" };
      case "modify":
        return { Operation: plan.merge ? "Merge" : OPERATIONS[plan.actions[0]!.kind] };
      case "fullJoin":
        return { "Join Type": plan.dropsOuter ? "Right" : "Full" };
      case "hash":
        return plan.keys.length === 0 && { "Node Type": "Materialize" };
      case "aggregate":
        return { Strategy: plan.sorted ? "Sorted" : plan.keys.length > 0 ? "Hashed" : "Plain" };
      case "distinct":
        return !plan.sorted && { "Node Type": "Aggregate", Strategy: "Hashed" };
      case "sort":
        return this.compiler.usage.get(plan)?.diskBytes
          ? { "Sort Method": "external merge" }
          : plan.bound && { "Sort Method": "top-N" };
    }
  }

  #estimated(plan: Plan, node: PlanNode): Partial<PlanNode> {
    if (!this.options.withCosts) return {};
    const { estimates } = this.compiler.optimizer;
    const cost = costOf(estimates, plan, plan.inputs.map((input) => this.#costs.get(input)!));
    const rows = Math.max(1, Math.round(estimates.rows(plan)));
    this.#costs.set(plan, cost);
    const total = Math.round(cost.once + cost.perRun);
    return {
      "Startup Cost": isBlocking(node) ? total : Math.round(cost.once),
      "Total Cost": total,
      "Plan Rows": rows,
      "Plan Width": this.#width(plan),
      ...plan.kind === "scan" && { "Rows Scanned": rows },
    };
  }

  #width(plan: Plan): number {
    const { catalog } = this.compiler.backend;
    const widths = plan.kind === "project"
      ? plan.exprs.map(({ type }) => widthOf(type))
      : plan.kind === "scan"
      ? plan.table.columns.map(({ type }) => widthOf(catalog.type(type)))
      : plan.inputs.map((input) => this.#width(input));
    return widths.reduce((sum, width) => sum + width, 0);
  }

  #actual(plan: Plan, node: PlanNode): Partial<PlanNode> {
    const usage = this.compiler.usage.get(plan);
    if (!usage || !this.compiler.counts) return {};
    const ms = Number((usage.ms / (usage.loops || 1)).toFixed(3));
    return {
      ...this.options.withTimes &&
        { "Actual Startup Time": isBlocking(node) ? ms : 0, "Actual Total Time": ms },
      "Actual Rows": Math.round(usage.rows / (usage.loops || 1)),
      "Actual Loops": usage.loops,
      ...this.#storage(plan),
    };
  }

  /** The memory and the disk space of a plan, added to those of the node that stands for it. */
  #storage(plan: Plan, node?: PlanNode): Partial<PlanNode> {
    const usage = this.compiler.usage.get(plan);
    if (!usage || !this.compiler.counts) return {};

    const memory = Math.ceil(usage.peakBytes / 1024) + (node?.["Peak Memory Usage"] ?? 0);
    const disk = Math.ceil(usage.diskBytes / 1024) + (node?.["Disk Usage"] ?? 0);
    return {
      ...memory > 0 && { "Peak Memory Usage": memory },
      ...disk > 0 && { "Disk Usage": disk },
    };
  }
}
