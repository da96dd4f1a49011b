// The order of inner joins. From each possible start, the operand that is cheapest to add comes next.
import { Access, type JoinMethod, Operand } from "./access.ts";
import { impliedBy } from "./conditions.ts";
import type { Expr } from "../plan/expr.ts";
import type { Planner } from "./planner.ts";
import { outerSlots, outputsOf, type Plan } from "../plan/plan.ts";

/** Between these numbers of operands, starts other than the smallest are tried if that may pay off. */
const MIN_STARTS = 3, MAX_STARTS = 10;
const SEARCH_COST = 20_000;
/** The assumed cost of a row in the joins that follow. */
const CARRIED_ROW_COST = 40;
const METHODS: readonly JoinMethod[] = ["hash", "materialize", "hashOuter", "merge"];
/** A plan that runs for each row of an outer query uses only methods whose work its runs can share. */
const REUSABLE_METHODS: readonly JoinMethod[] = METHODS.slice(0, 2);
/** The guess for the number of those runs. */
export const CORRELATED_RUNS = 100;

/** `rows` and `cost` include the steps before. */
export interface JoinStep {
  access: Access;
  method: JoinMethod;
  rows: number;
  cost: number;
}

/** An operand, and the indexes of the others that it or its conditions need. */
interface Vertex {
  operand: Operand;
  needs: number[];
  edges: { condition: Expr; needs: number[] }[];
  /** By the conditions that apply. */
  accesses: Map<string, Access>;
}

export class JoinOrder {
  readonly #providers = new Map<number, number>();
  readonly #vertices: Vertex[];
  #runs = 1;

  constructor(readonly planner: Planner, plans: Plan[], conditions: Expr[]) {
    plans.forEach((plan, i) => outputsOf(plan).forEach((slot) => this.#providers.set(slot, i)));
    const local = plans.map((): Expr[] => []), edges = plans.map((): Vertex["edges"] => []);
    for (const condition of conditions) {
      const sources = this.#sources(condition), needs = sources.filter((i) => i >= 0);
      for (const i of needs.length > 0 ? needs : [0]) {
        if (sources.every((source) => source === i)) local[i]!.push(condition);
        else {
          edges[i]!.push({ condition, needs });
          for (const implied of impliedBy(condition, outputsOf(plans[i]!))) {
            local[i]!.push(implied);
            planner.estimates.noteImplied(condition, implied);
          }
        }
      }
    }
    this.#vertices = plans.map((plan, i) => ({
      operand: new Operand(planner, plan, local[i]!),
      needs: this.#sources(plan).filter((source) => source >= 0),
      edges: edges[i]!,
      accesses: new Map(),
    }));
  }

  /** `singleRow` is an operand to start with, for whose row the other is read once. */
  best(singleRow?: Plan): JoinStep[] {
    if (!this.planner.enabled("join_reordering")) return this.#from(0);
    if (singleRow && this.#runs === 1) {
      const start = this.#vertices.findIndex(({ operand }) => operand.plan === singleRow);
      return this.#from(start).map((step) => ({ ...step, method: "rescan" }));
    }

    const rowsOf = (i: number) => this.#vertices[i]!.operand.rows;
    const starts = [...this.#vertices.keys()].filter((i) => this.#vertices[i]!.needs.length === 0);
    if (starts.length > MIN_STARTS) {
      const quick = this.#from(starts.reduce((a, b) => rowsOf(b) < rowsOf(a) ? b : a));
      if (starts.length > MAX_STARTS || quick.at(-1)!.cost < SEARCH_COST) return quick;
    }
    return starts.map((start) => this.#from(start)).reduce((best, steps) =>
      steps.at(-1)!.cost < 0.99 * best.at(-1)!.cost ? steps : best
    );
  }

  /** The operands whose slots a node reads; -1 stands for an outer query. */
  #sources(node: Plan | Expr): number[] {
    const slots = outerSlots(node);
    const sources = [...new Set(slots.map((slot) => this.#providers.get(slot) ?? -1))];
    if (sources.includes(-1)) this.#runs = CORRELATED_RUNS;
    return sources;
  }

  #step(index: number, joined: Set<number>, previous: JoinStep | undefined): JoinStep {
    const { operand, edges, accesses } = this.#vertices[index]!;
    const applies = edges.map(({ needs }) => needs.every((i) => i === index || joined.has(i)));
    const key = applies.join();
    if (!accesses.has(key)) {
      accesses.set(
        key,
        new Access(operand, edges.flatMap((one, i) => applies[i] ? one.condition : [])),
      );
    }
    const access = accesses.get(key)!, outer = previous?.rows ?? this.#runs;
    const { method, cost } = previous || this.#runs > 1
      ? access.choose(outer, this.#runs > 1 ? REUSABLE_METHODS : METHODS)
      : { method: "rescan" as const, cost: operand.cost };
    const rows = Math.max(1, Math.min(outer * access.matches, 1e100));
    return { access, method, rows, cost: cost + (previous?.cost ?? 0) };
  }

  /** The operands that can come next: if there are any, only those that make no cross product. */
  #candidates(joined: Set<number>, remaining: number[]): number[] {
    if (!this.planner.enabled("join_reordering")) return [remaining[0]!];
    const ready = remaining.filter((i) => this.#vertices[i]!.needs.every((one) => joined.has(one)));
    const connected = ready.filter((index) =>
      this.#vertices[index]!.edges.some(({ needs }) =>
        needs.every((i) => i === index || joined.has(i))
      )
    );
    return connected.length > 0 ? connected : ready;
  }

  #from(start: number): JoinStep[] {
    const joined = new Set([start]);
    const steps = [this.#step(start, joined, undefined)];
    // Every operand has to be read sooner or later, so that is not held against it.
    const merit = ({ cost, rows, access }: JoinStep) =>
      Math.max(steps.at(-1)!.cost, cost - access.operand.cost) + rows * CARRIED_ROW_COST;
    let remaining = [...this.#vertices.keys()];
    while ((remaining = remaining.filter((i) => !joined.has(i))).length > 0) {
      this.planner.backend.checkInterrupt();
      const { index, step } = this.#candidates(joined, remaining)
        .map((index) => ({ index, step: this.#step(index, joined, steps.at(-1)) }))
        .reduce((best, other) => merit(other.step) < merit(best.step) ? other : best);
      joined.add(index);
      steps.push(step);
    }
    return steps;
  }
}
