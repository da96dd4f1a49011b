// Turns the analyzer's naive plan into one to execute. Every join is a nested loop whose inner side is
// a lookup in an index or a hash table where the conditions allow it; so is a correlated subquery.
import type { Backend } from "../session/backend.ts";
import type { Of } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { factor, hashKeys, partition, readsAny, readsOnly, rejectsNulls } from "./conditions.ts";
import { Estimates } from "./estimates.ts";
import { type Expr, hasSubquery, rewrite } from "./expr.ts";
import { bestRange, inIndexOrder } from "./indexes.ts";
import {
  filter,
  freeReferences,
  freeSlots,
  isVolatile,
  join,
  outputsOf,
  type Plan,
} from "./plan.ts";
import { groupBySorting } from "./sorted_grouping.ts";

type Join = Of<Plan, "join">;

function cheapFirst(conditions: Expr[]): Expr[] {
  return partition(conditions, (one) => !hasSubquery(one)).flat();
}

/** Whether a plan reads columns of the rows around it, as opposed to a common table. */
function isCorrelated(plan: Plan): boolean {
  return freeReferences(plan).some(({ type }) => type !== t.any);
}

function isInner(plan: Plan, conditions: Expr[]): boolean {
  if (plan.kind !== "join") return false;
  const right = outputsOf(plan.inputs[1]!);
  return plan.type === "inner" || conditions.some((one) => rejectsNulls(one, right));
}

/** The operands of nested inner joins. Their conditions are added to `conditions`. */
function flatten(plan: Plan, conditions: Expr[]): Plan[] {
  if (plan.kind !== "join" || !isInner(plan, conditions)) return [plan];
  conditions.push(...plan.conditions.flatMap(factor));
  return plan.inputs.flatMap((input) => flatten(input, conditions));
}

export class Optimizer {
  readonly estimates: Estimates;

  constructor(readonly backend: Backend) {
    this.estimates = new Estimates(backend);
  }

  /** A plan for the rows of `plan` that meet the conditions, which are pushed down as far as possible. */
  optimize(plan: Plan, conditions: Expr[] = []): Plan {
    if (plan.kind === "union" && plan.all) return this.#project(plan, plan.columns, conditions);
    switch (plan.kind) {
      case "filter":
        return this.#access(
          plan.inputs[0]!,
          [...plan.conditions.flatMap(factor), ...conditions],
          false,
        );
      case "join":
        return isInner(plan, conditions)
          ? this.#innerJoin(plan, [...conditions])
          : this.#leftJoin(plan, conditions);
      case "project":
        return this.#project(plan, [plan.exprs], conditions);
      case "sort": {
        const sorted = { ...plan, inputs: [this.optimize(plan.inputs[0]!, conditions)] };
        return this.backend.setting("enable_seqscan") === "off"
          ? this.#withoutSort(sorted)
          : sorted;
      }
      default:
        return filter(
          this.#node({
            ...plan,
            inputs: plan.inputs.map((input) => this.optimize(input)),
          }, conditions),
          cheapFirst(conditions),
        );
    }
  }

  #node(plan: Plan, conditions: Expr[]): Plan {
    if (this.backend.setting("enable_hashagg") === "off") plan = groupBySorting(plan);
    if (plan.kind === "limit") return { ...plan, inputs: [this.#withoutSort(plan.inputs[0]!)] };
    if (plan.kind === "fullJoin") {
      const { keys, probes, rest } = hashKeys(plan.conditions, outputsOf(plan.inputs[1]!));
      return { ...plan, keys, probes, conditions: rest };
    }
    if (plan.kind !== "scan") return plan;
    const range = bestRange(this.backend, plan, conditions);
    return range ? { ...plan, range } : plan;
  }

  #withoutSort(plan: Plan): Plan {
    if (plan.kind === "lock") return { ...plan, inputs: [this.#withoutSort(plan.inputs[0]!)] };
    return (plan.kind === "sort" && inIndexOrder(this.backend, plan.inputs[0]!, plan.keys)) || plan;
  }

  /** For a node that computes its slots by `exprs`, a list for each input. */
  #project(plan: Plan, exprs: Expr[][], conditions: Expr[]): Plan {
    const opaque = conditions.length === 0
      ? []
      : plan.slots.filter((_, i) =>
        exprs.some((list) => hasSubquery(list[i]!) || isVolatile(list[i]!))
      );
    const [kept, moved] = partition(conditions, (one) => hasSubquery(one) || readsAny(one, opaque));
    const inlined = (list: Expr[]) =>
      moved.map((one) =>
        rewrite(
          one,
          (part) => part.kind === "slot" ? list[plan.slots.indexOf(part.slot)] : undefined,
        )
      );
    return filter({
      ...plan,
      inputs: plan.inputs.map((input, i) => this.optimize(input, inlined(exprs[i]!))),
    }, kept);
  }

  /** Whether the plan can itself look up rows by the correlated conditions. */
  #looksUp(plan: Plan, conditions: Expr[], keys: Expr[]): boolean {
    if (plan.kind === "join") {
      return isInner(plan, conditions) ||
        keys.some((key) => readsOnly(key, outputsOf(plan.inputs[0]!)));
    }
    if (plan.kind !== "scan") return isCorrelated(plan);
    const range = bestRange(this.backend, plan, conditions);
    const values = keys.length > 0 ? range?.equal : range?.conditions;
    return values?.some((value) => !readsOnly(value, plan.slots)) ?? false;
  }

  /** Like `optimize` for conditions that may read outer rows. `repeated`: it is the inner side of a join. */
  #access(plan: Plan, all: Expr[], repeated: boolean): Plan {
    const [volatile, conditions] = partition(all, isVolatile);
    const outputs = outputsOf(plan);
    const [local, correlated] = partition(conditions, (one) => readsOnly(one, outputs));
    const mayHash = this.backend.setting("enable_hashjoin") === "on" &&
      (repeated || correlated.length === 0 || !isVolatile(plan));
    const { keys, probes, rest } = hashKeys(correlated, mayHash ? outputs : []);
    if ((keys.length === 0 && !repeated) || this.#looksUp(plan, conditions, keys)) {
      return filter(this.optimize(plan, conditions), volatile);
    }
    return filter({ kind: "hash", inputs: [this.optimize(plan, local)], slots: [], keys, probes }, [
      ...cheapFirst(rest),
      ...volatile,
    ]);
  }

  #leftJoin({ inputs: [left, right], conditions: on }: Join, conditions: Expr[]): Plan {
    const nullable = outputsOf(right!);
    const [after, before] = partition(conditions, (one) => readsAny(one, nullable));
    return filter(
      join(
        "left",
        this.#access(left!, before, false),
        this.#access(right!, on.flatMap(factor), true),
      ),
      cheapFirst(after),
    );
  }

  /** Greedily joins next the relation that multiplies the rows least. */
  #innerJoin(root: Join, all: Expr[]): Plan {
    const remaining = new Set(flatten(root, all));
    const providers = new Map(
      [...remaining].flatMap((plan) => outputsOf(plan).map((slot) => [slot, plan] as const)),
    );
    const needs = new Map(
      [...remaining, ...all].map((node) => [
        node,
        freeSlots(node).flatMap((slot) => providers.get(slot) ?? []),
      ]),
    );
    const isReady = (node: Plan | Expr, next: Plan) =>
      needs.get(node)!.every((plan) => plan === next || !remaining.has(plan));
    let [last, pending] = partition(all, isVolatile);
    let result: Plan | undefined;
    while (remaining.size > 0) {
      this.backend.checkInterrupt();
      const choices = [...remaining].filter((plan) => isReady(plan, plan)).map((plan) => {
        const conditions = pending.filter((one) => isReady(one, plan));
        const rows = this.estimates.rows(plan) * this.estimates.selectivity(conditions);
        const isProduct = result && rows > 1 &&
          !conditions.some((one) => needs.get(one)!.some((other) => other !== plan));
        return { plan, conditions, cost: isProduct ? rows * 1e6 : rows };
      });
      const { plan, conditions } = choices.reduce((best, choice) =>
        choice.cost < best.cost ? choice : best
      );
      const next = this.#access(plan, conditions, result !== undefined);
      result = result ? join("inner", result, next) : next;
      pending = pending.filter((one) => !conditions.includes(one));
      remaining.delete(plan);
    }
    return filter(result!, last);
  }
}
