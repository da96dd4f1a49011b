// The names and expressions in the output of EXPLAIN. A plan passes values on through slots,
// whereas PostgreSQL prints every expression over the columns of the relations that it comes from.
import type { CatalogContext } from "../catalog/context.ts";
import { call, comparisons, constant, type Expr, junction, rewrite } from "../plan/expr.ts";
import { type AggregateCall, freeSlots, type Plan, type SortKey } from "../plan/plan.ts";
import { printQualified } from "../plan/print.ts";
import type { Row } from "../plan/rows.ts";
import { attempt, evaluate, isComputable } from "./folding.ts";
import { withoutDefaultOrder } from "../analyzer/collations.ts";

/** An aggregate as an expression, which is only printed. */
function aggregateExpr({ name, slot, args, distinct }: AggregateCall): Expr {
  return call(slot.type, args, {
    id: name,
    strict: false,
    volatility: "volatile",
    run: () => null,
    print: (texts) => `${name}(${distinct ? "DISTINCT " : ""}${texts.join(", ") || "*"})`,
  });
}

/** The expressions whose values a node puts into its slots, in their order. */
function computedBy(plan: Plan): readonly Expr[] {
  if (plan.kind === "project") return plan.exprs;
  if (plan.kind === "aggregate") return [...plan.keys, ...plan.calls.map(aggregateExpr)];
  return plan.kind === "union" && plan.alias === undefined ? plan.columns[0] ?? [] : [];
}

/** Prints the expressions of one statement. */
export class PlanPrinter {
  readonly #backend: CatalogContext;
  readonly #params: Row | undefined;
  readonly #aliases = new Map<Plan, string>();
  readonly #relationOfSlot = new Map<number, string>();
  readonly #exprOfSlot = new Map<number, Expr>();
  readonly #hasSeveralRelations: boolean;
  readonly #isVerbose: boolean;

  /**
   * @param nodes All nodes that are shown.
   * @param onlyPartitions The one scan that stands for a partitioned table, by the union that it
   * replaces.
   * @param params The values to print in place of `$n`, unless the plan is generic.
   * @param isVerbose Whether all columns in conditions and keys have their relation.
   */
  constructor(
    backend: CatalogContext,
    nodes: readonly Plan[],
    onlyPartitions: ReadonlyMap<Plan, Plan>,
    params: Row | undefined,
    isVerbose: boolean,
  ) {
    this.#isVerbose = isVerbose;
    this.#backend = backend;
    this.#params = params;
    for (const node of nodes) {
      computedBy(node).forEach((expr, i) => this.#exprOfSlot.set(node.slots[i]!, expr));
    }

    this.#nameRelations(nodes, onlyPartitions);
    this.#hasSeveralRelations = this.#aliases.size > 1;
  }

  /** The name of the relation that a node reads or changes, which no other in the statement has. */
  aliasOf(plan: Plan): string | undefined {
    return this.#aliases.get(plan) ?? plan.alias;
  }

  /** An expression of a node above the scans. */
  expr(expr: Expr): string {
    return printQualified(
      this.#resolve(expr),
      this.#backend,
      () => this.#isVerbose || this.#hasSeveralRelations,
    );
  }

  /** A column of a node's output. It has parentheses if the node only passes on its value. */
  output(expr: Expr, inputSlots: readonly number[]): string {
    const resolved = this.#resolve(expr);
    const text = printQualified(resolved, this.#backend, () => this.#hasSeveralRelations);
    const isPassed = expr.kind === "slot" && inputSlots.includes(expr.slot);
    return isPassed && resolved.kind !== "slot" && resolved.kind !== "const" ? `(${text})` : text;
  }

  /** A key that the node below has computed, which then has parentheses of its own. */
  key(expr: Expr): string {
    const resolved = withoutDefaultOrder(this.#resolve(expr));
    return resolved.kind === "slot" ? this.expr(expr) : `(${this.expr(expr)})`;
  }

  sortKey({ expr, descending, nullsFirst }: SortKey): string {
    const nulls = Boolean(nullsFirst) === Boolean(descending)
      ? ""
      : ` NULLS ${nullsFirst ? "FIRST" : "LAST"}`;
    return `${this.key(expr)}${descending ? " DESC" : ""}${nulls}`;
  }

  /** The conditions of a scan, whose own columns have no relation before them. */
  scanConditions(conditions: readonly Expr[], scan: Plan): string {
    const isQualified = (slot: number) => this.#isVerbose || !scan.slots.includes(slot);
    return printQualified(this.#resolve(junction("and", conditions)), this.#backend, isQualified);
  }

  /** The same with the index's key on the left of each comparison. */
  indexConditions(conditions: readonly Expr[], scan: Plan): string {
    const readsScan = (expr: Expr) => freeSlots(expr).some((slot) => scan.slots.includes(slot));
    const turned = conditions.map((condition): Expr => {
      const operator = comparisons(condition)[1]?.operator;
      if (condition.kind !== "call" || !operator || readsScan(condition.args[0]!)) return condition;
      return { ...condition, print: ([left, right]) => `(${right} ${operator} ${left})` };
    });
    return this.scanConditions(turned, scan);
  }

  /** Slots are numbered as the statement is read, so that the first use of a name keeps it. */
  #nameRelations(nodes: readonly Plan[], onlyPartitions: ReadonlyMap<Plan, Plan>): void {
    const standIns = new Set(onlyPartitions.values());
    const relations = nodes.flatMap((node) => {
      // The target of UPDATE, DELETE or MERGE is named by its scan.
      const isScanned = node.kind === "modify" &&
        (node.merge || node.actions[0]!.kind !== "insert");
      const { alias } = node;
      return alias === undefined || isScanned || standIns.has(node) ? [] : { node, alias };
    });
    const rankOf = ({ kind, slots }: Plan) => kind === "modify" ? -1 : slots[0] ?? 0;
    relations.sort((a, b) => rankOf(a.node) - rankOf(b.node));

    const taken = new Set<string>();
    const repeats = new Map<string, number>();
    for (const { node, alias } of relations) {
      let name = alias;
      while (taken.has(name)) {
        repeats.set(alias, (repeats.get(alias) ?? 0) + 1);
        name = `${alias}_${repeats.get(alias)}`;
      }
      taken.add(name);

      for (const named of [node, onlyPartitions.get(node) ?? node]) {
        this.#aliases.set(named, name);
        for (const slot of named.slots) this.#relationOfSlot.set(slot, name);
      }
    }
  }

  /**
   * `outer` has the slots that are being replaced, since a node may compute a slot from its earlier
   * value.
   */
  #resolve(expr: Expr, outer: readonly number[] = []): Expr {
    return rewrite(expr, (part) => {
      if (part.kind !== "slot") return this.#boundValue(part);
      if (part.boundTo) return this.#resolve(part.boundTo, outer);

      const relation = this.#relationOfSlot.get(part.slot);
      // The slot `*` identifies a stored row.
      const name = part.name === "*" ? "ctid" : part.name;
      if (relation !== undefined) return { ...part, relation, name };
      const computed = outer.includes(part.slot) ? undefined : this.#exprOfSlot.get(part.slot);
      return computed ? this.#resolve(computed, [...outer, part.slot]) : part;
    });
  }

  /** PostgreSQL plans with the values of parameters, and so computes what depends only on those. */
  #boundValue(expr: Expr): Expr | undefined {
    const params = this.#params;
    if (!params || !isComputable(expr, "param") || isComputable(expr, "const")) return undefined;
    const value = attempt(() => evaluate(expr, params));
    return value === undefined ? undefined : constant(expr.type, value);
  }
}
