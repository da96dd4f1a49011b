// The plans that PostgreSQL would weigh, with its costs under the default settings.
import { withoutDefaultOrder } from "../../analyzer/collations.ts";
import { type Expr, sameExpr, withoutRelabeling } from "../../plan/expr.ts";
import { freeSlots, type Plan, sort, type SortKey } from "../../plan/plan.ts";
import { inIndexOrder } from "../indexes.ts";
import type { Planner } from "../planner.ts";

export const ROW_COST = 0.01;
export const OPERATOR_COST = 0.0025;
/** The default of `cursor_tuple_fraction`. */
const CURSOR_FRACTION = 0.1;
/** Costs within this factor count as equal. */
const FUZZ = 1.01;
/** Between those, any difference decides that is more than an error of rounding. */
const ROUNDING = 1 + 1e-10;

export interface Candidate {
  /** The cost until the first row. */
  startup: number;
  total: number;
  rows: number;
  /** The keys by which PostgreSQL knows the rows to be sorted. */
  order: readonly SortKey[];
  /** The part of `startup` that a second run saves. */
  setup?: number;
  /** A plan of the engine that gives the rows in the same order. */
  build(): Plan;
}

export function wholeRows(rows: number): number {
  return Math.max(1, Math.round(rows));
}

function isCheaper(a: Candidate, b: Candidate): boolean {
  if (a.total > b.total * ROUNDING) return false;
  return b.total > a.total * ROUNDING || b.startup > a.startup * ROUNDING;
}

export function cheapest(candidates: readonly Candidate[]): Candidate {
  return candidates.reduce((best, one) => isCheaper(one, best) ? one : best);
}

/** Expressions that have the same value. */
interface ValueClass {
  members: Expr[];
  constant?: Expr | undefined;
}

/** The known facts about the values of a query: which are the same, and which are constant. */
export class Equivalences {
  readonly #projected = new Map<number, Expr>();
  readonly #classes: ValueClass[] = [];
  /** The answers of `classOf()` since the facts last changed. A join search asks thousands of times. */
  readonly #known = new Map<Expr, ValueClass>();

  project(slots: readonly number[], exprs: readonly Expr[]): void {
    this.#known.clear();
    for (const [i, expr] of exprs.entries()) {
      // A grouping keeps the slot of a key that is a column.
      const isKept = expr.kind === "slot"
        ? expr.slot === slots[i]
        : freeSlots(expr).includes(slots[i]!);
      if (!isKept) this.#projected.set(slots[i]!, expr);
    }
  }

  /** The expression over the columns of tables that one stands for. */
  resolve(expr: Expr): Expr {
    const bare = withoutRelabeling(withoutDefaultOrder(expr));
    const source = bare.kind === "slot" && this.#projected.get(bare.slot);
    return source ? this.resolve(source) : bare;
  }

  classOf(expr: Expr): ValueClass {
    return this.#known.get(expr) ?? this.#findClass(expr);
  }

  #findClass(expr: Expr): ValueClass {
    const bare = this.resolve(expr);
    let found = this.#classes.find(({ members }) => members.some((one) => sameExpr(one, bare)));
    if (!found) {
      found = { members: [bare] };
      this.#classes.push(found);
    }
    this.#known.set(expr, found);
    return found;
  }

  equate(a: Expr, b: Expr): void {
    const [kept, merged] = [this.classOf(a), this.classOf(b)];
    if (kept === merged) return;
    kept.members.push(...merged.members.splice(0));
    kept.constant ??= merged.constant;
    this.#known.clear();
  }

  /** Runs a search, and then forgets which constants it has found for `exprs`. */
  keepingConstants<T>(exprs: readonly Expr[], search: () => T): T {
    const constants = exprs.map((expr) => this.classOf(expr).constant);
    const result = search();
    exprs.forEach((expr, i) => this.classOf(expr).constant = constants[i]);
    return result;
  }

  /** The keys that can tell rows apart. */
  essential(keys: readonly SortKey[]): readonly SortKey[] {
    if (keys.length === 0) return keys;
    if (keys.length === 1) return this.classOf(keys[0]!.expr).constant ? [] : keys;

    const classes = keys.map(({ expr }) => this.classOf(expr));
    return keys.filter((_, i) => !classes[i]!.constant && classes.indexOf(classes[i]!) === i);
  }

  /** Whether rows in the order `given` are also in the order `wanted`. */
  satisfies(given: readonly SortKey[], wanted: readonly SortKey[]): boolean {
    if (wanted.length === 0 || given === wanted) return true;

    const known = this.essential(given);
    return this.essential(wanted).every(({ expr, descending, nullsFirst }, i) =>
      known[i]?.descending === descending && known[i].nullsFirst === nullsFirst &&
      this.classOf(known[i].expr) === this.classOf(expr)
    );
  }
}

/** The state of the search for one query. */
export class Search {
  readonly values = new Equivalences();
  /** The number of rows that LIMIT and OFFSET read, if there is a limit. */
  limit: number | undefined;
  /** Whether only the first rows are expected to be read. */
  isOfCursor = false;

  constructor(readonly planner: Planner) {}

  /** The candidate that is chosen for the whole query. */
  best(candidates: readonly Candidate[]): Candidate {
    if (!this.isOfCursor) return cheapest(candidates);
    return cheapest(candidates.map((one) => (
      { ...one, total: one.startup + CURSOR_FRACTION * (one.total - one.startup) }
    )));
  }

  /** Drops each candidate that an earlier or a later one beats in both cost and order. */
  prune(candidates: readonly Candidate[]): Candidate[] {
    let kept: Candidate[] = [];
    for (const candidate of candidates) {
      if (this.#isBeaten(candidate, kept)) continue;
      kept = kept.filter((old) => !this.#beats(candidate, old));
      kept.push(candidate);
    }
    return kept;
  }

  #isBeaten(candidate: Candidate, others: readonly Candidate[]): boolean {
    for (const other of others) if (this.#beats(other, candidate)) return true;
    return false;
  }

  /** The candidate in the order of `keys`. The engine makes sure of it, so that no result depends on the model. */
  sorted(input: Candidate, keys: readonly SortKey[], bound = Infinity): Candidate {
    if (this.values.satisfies(input.order, keys)) {
      const build = (): Plan => {
        const plan = input.build();
        return inIndexOrder(this.planner, plan, [...keys]) ??
          { kind: "sort", inputs: [plan], slots: [], keys: [...keys], stable: true };
      };
      return { ...input, build };
    }
    const rows = Math.max(input.rows, 2);
    const startup = input.total + 2 * OPERATOR_COST * rows * Math.log2(Math.min(rows, 2 * bound));
    const build = () => sort(input.build(), [...keys]);
    return { startup, total: startup + OPERATOR_COST * rows, rows: input.rows, order: keys, build };
  }

  /** The candidates that are in an order already, and the cheapest one with a sort. */
  allSorted(inputs: readonly Candidate[], keys: readonly SortKey[], bound?: number): Candidate[] {
    const best = cheapest(inputs);
    return inputs.filter((one) => one === best || this.values.satisfies(one.order, keys))
      .map((one) => this.sorted(one, keys, bound));
  }

  #beats(a: Candidate, b: Candidate): boolean {
    if (a.total > b.total * FUZZ || !this.values.satisfies(a.order, b.order)) return false;
    const startsLater = a.startup > b.startup * FUZZ;
    if (b.total > a.total * FUZZ) {
      return !startsLater || (this.limit === undefined && !this.isOfCursor);
    }
    if (startsLater) return false;
    return b.startup > a.startup * FUZZ || !this.values.satisfies(b.order, a.order) ||
      !isCheaper(b, a);
  }
}
