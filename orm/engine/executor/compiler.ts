import type { Scope } from "../analyzer/scope.ts";
import { type Expr, junction, type Slot } from "../planner/expr.ts";
import { Optimizer } from "../planner/optimizer.ts";
import { freeSlots, liveSlots, outputsOf, type Plan } from "../planner/plan.ts";
import type { Backend } from "../session/backend.ts";
import type { Value } from "../types/mod.ts";
import { compileExpr } from "./expressions.ts";
import {
  evaluateAll,
  type Evaluator,
  type Execution,
  load,
  type Operator,
  type Registers,
  type Row,
  save,
} from "./runtime.ts";

/** The rough sizes by which stored rows count against the memory limit. */
const ROW_BYTES = 48, VALUE_BYTES = 16;

export function rowBytes(row: Row): number {
  let bytes = ROW_BYTES;
  for (const value of row) bytes += VALUE_BYTES + (typeof value === "string" ? value.length : 0);
  return bytes;
}

/** Compiles the plans and expressions of one statement into closures. */
export class Compiler {
  readonly backend: Backend;
  readonly optimizer: Optimizer;
  /** Set by EXPLAIN ANALYZE to have the loops and rows of each node counted. */
  counts: Map<Plan, { loops: number; rows: number }> | undefined;
  readonly #read: Set<number>;

  /** `roots` is everything that will be compiled. */
  constructor(readonly scope: Scope, roots: readonly (Plan | Expr)[]) {
    this.backend = scope.backend;
    this.optimizer = new Optimizer(scope.backend);
    this.#read = liveSlots(roots);
  }

  isRead(slot: number): boolean {
    return this.#read.has(slot);
  }

  /** The slots that a node must keep to reproduce a row of `plan`. */
  live(plan: Plan): number[] {
    return outputsOf(plan).filter((slot) => this.isRead(slot));
  }

  registers(execution: Execution | null): Registers {
    const r = new Array<Value>(this.scope.analysis.slotCount).fill(null);
    r[0] = execution;
    return r;
  }

  expr(expr: Expr): Evaluator {
    return compileExpr(this, expr);
  }

  row(exprs: readonly Expr[]): (r: Registers) => Value[] {
    const evaluators = exprs.map((expr) => this.expr(expr));
    return (r) => evaluateAll(evaluators, r);
  }

  /** A test that all conditions are true. */
  test(...conditions: (Expr | undefined)[]): Evaluator {
    return this.expr(junction("and", conditions.filter((one) => one !== undefined)));
  }

  plan(plan: Plan): Operator {
    const open = this.backend.stages.compileNode(this, plan);
    if (!this.counts) return open;
    const count = { loops: 0, rows: 0 };
    this.counts.set(plan, count);
    return (r) => {
      count.loops++;
      const next = open(r);
      return () => next() && ++count.rows > 0;
    };
  }

  /** Returns a function that stores up to `limit` rows of a plan. */
  collector(
    plan: Plan,
    read: (r: Registers) => Value[],
    limit = Infinity,
  ): (r: Registers) => Value[][] {
    const open = this.plan(plan);
    return (r) => {
      const rows = [];
      for (let next = open(r), bytes = 0; rows.length < limit && next();) {
        const row = read(r);
        this.backend.checkMemory(bytes += rowBytes(row));
        rows.push(row);
      }
      return rows;
    };
  }

  /** Reuses a result within one run for as long as the outer values that `node` reads stay the same. */
  memoized<T>(node: Plan | Expr, compute: (r: Registers) => T): (r: Registers) => T {
    const inputs = freeSlots(node);
    const home = this.scope.analysis.slotCount++;
    return (r) => {
      const known = r[home] as { inputs: Row; result: T } | null;
      if (
        known &&
        (inputs.length === 0 || inputs.every((slot, i) => Object.is(r[slot], known.inputs[i])))
      ) return known.result;
      const result = compute(r);
      r[home] = { inputs: save(r, inputs), result };
      return result;
    };
  }
}

/** Compiles expressions without subqueries into a function of the values of `inputs`. */
export function rowFunction(
  scope: Scope,
  inputs: readonly Slot[],
  exprs: readonly Expr[],
): (row: Row) => Value[] {
  const slots = inputs.map(({ slot }) => slot);
  const picked = exprs.map((expr) => expr.kind === "slot" ? slots.indexOf(expr.slot) : -1);
  if (!picked.includes(-1)) return (row) => save(row as Registers, picked);
  const compiler = new Compiler(scope, exprs);
  const evaluate = compiler.row(exprs);
  return (row) => {
    const r = compiler.registers(null);
    load(r, slots, row);
    return evaluate(r);
  };
}
