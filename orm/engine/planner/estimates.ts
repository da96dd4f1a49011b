import type { Backend } from "../session/backend.ts";
import { scan } from "../storage/btree.ts";
import { heapOf } from "../storage/versions.ts";
import { comparisons, type Expr } from "./expr.ts";
import type { Plan } from "./plan.ts";

const SAMPLE_ROWS = 256;
/** The guess for functions, common tables and system catalogs. */
const DEFAULT_ROWS = 100;

/** Row counts for one plan, from the exact sizes of tables and a sample of their rows. */
export class Estimates {
  readonly #sizes = new Map<number, number>();
  readonly #known = new Map<Plan, number>();
  readonly #distinct = new Map<string, number>();

  constructor(readonly backend: Backend) {}

  /** Whether a table has grown or shrunk so much that the plan should be made again. */
  isStale(): boolean {
    for (const [oid, then] of this.#sizes) {
      const now = this.#heap(oid)?.size ?? 0;
      if (Math.max(now, then) > 4 * Math.min(now, then) + 16) return true;
    }
    return false;
  }

  rows(plan: Plan): number {
    if (!this.#known.has(plan)) this.#known.set(plan, this.#rows(plan));
    return this.#known.get(plan)!;
  }

  /** The share of rows that meet all conditions. */
  selectivity(conditions: readonly Expr[]): number {
    return conditions.reduce((share, condition) => {
      const [found] = comparisons(condition);
      if (found?.operator !== "=") return share / 3;
      return share /
        (Math.max(this.#distinctValues(found.left), this.#distinctValues(found.right)) || 10);
    }, 1);
  }

  #heap(oid: number) {
    return this.backend.transaction.latest(heapOf(oid));
  }

  /** 0 if unknown. */
  #distinctValues(expr: Expr): number {
    if (expr.kind !== "slot" || !expr.origin) return 0;
    const key = expr.origin.join();
    if (!this.#distinct.has(key)) {
      const heap = this.#heap(expr.origin[0]);
      const values = new Set();
      let sampled = 0;
      for (let next = scan(heap), tuple; sampled < SAMPLE_ROWS && (tuple = next()); sampled++) {
        values.add(tuple.values[expr.origin[1]]);
      }
      this.#distinct.set(
        key,
        values.size * 8 <= sampled ? values.size : values.size / sampled * heap!.size,
      );
    }
    return this.#distinct.get(key)!;
  }

  #keyed(rows: number, keys: readonly Expr[]): number {
    return keys.reduce((left, key) => left / (this.#distinctValues(key) || 10), rows);
  }

  #rows(plan: Plan): number {
    const [first = DEFAULT_ROWS, second = 0] = plan.inputs.map((input) => this.rows(input));
    switch (plan.kind) {
      case "scan": {
        const size = this.#heap(plan.table.oid)?.size ?? 0;
        this.#sizes.set(plan.table.oid, size);
        return plan.range ? size * this.selectivity(plan.range.conditions) : size || DEFAULT_ROWS;
      }
      case "values":
        return plan.rows.length;
      case "functions":
      case "recursive":
        return first * DEFAULT_ROWS;
      case "filter": {
        const input = plan.inputs[0]!;
        return first *
          this.selectivity(
            plan.conditions.filter((one) =>
              input.kind !== "scan" || !input.range?.conditions.includes(one)
            ),
          );
      }
      case "hash":
        return this.#keyed(first, plan.keys);
      case "join":
        return first *
          Math.max(plan.type === "left" ? 1 : 0, second * this.selectivity(plan.conditions));
      case "aggregate":
        return plan.keys.length === 0 ? 1 : Math.min(first, 1 / this.#keyed(1, plan.keys));
      case "fullJoin":
      case "union":
        return first + second;
      default:
        return first;
    }
  }
}
