import type { Relation } from "../analyzer/relations.ts";
import { fieldsOf } from "../analyzer/rows.ts";
import type { Scope } from "../analyzer/scope.ts";
import type { Names } from "../catalog/names.ts";
import type { Plan } from "../planner/plan.ts";
import type { Field, Value } from "../types/mod.ts";
import { Compiler } from "./compiler.ts";
import { Effects } from "./effects.ts";
import type { Execution, Registers, Row } from "./runtime.ts";

/** A column of a result, with the table and column index that it comes from. */
export interface ResultField extends Field {
  readonly origin?: readonly [number, number] | undefined;
}

/** The snapshot of the innermost query that each session is running. */
const snapshots = new WeakMap<object, Execution["snapshot"] | undefined>();

/** An analyzed statement, optimized and compiled for one session. */
export class CompiledQuery {
  readonly fields: ResultField[];
  readonly plan: Plan;
  readonly compiler: Compiler;
  readonly #names: Names;
  readonly #collect: (r: Registers) => Value[][];

  constructor(scope: Scope, { plan, columns }: Relation, counted = false) {
    const exprs = columns.map(({ expr }) => expr);
    this.#names = scope.backend.names;
    this.fields = fieldsOf(columns).map((field, i) => ({
      ...field,
      origin: exprs[i]!.kind === "slot" ? exprs[i]!.origin : undefined,
    }));
    this.compiler = new Compiler(scope, [plan, ...exprs]);
    if (counted) this.compiler.counts = new Map();
    this.plan = this.compiler.optimizer.optimize(plan);
    this.#collect = this.compiler.collector(this.plan, this.compiler.row(exprs));
  }

  /** Whether definitions, settings and table sizes are still those that it was planned for. */
  get isCurrent(): boolean {
    return this.#names === this.compiler.backend.names &&
      !this.compiler.optimizer.estimates.isStale();
  }

  run(params: Row = []): Value[][] {
    const { backend, locks, writes, denial } = this.compiler.scope.analysis;
    const { transaction } = backend;
    if (writes) backend.checkWritable(writes);
    if (denial) throw denial;
    for (const [table, mode] of locks) transaction.lockTable(table, mode);
    const effects = new Effects(backend);
    const outer = snapshots.get(backend);
    // A stable or immutable function sees the database as the query that calls it does.
    const snapshot = outer && backend.routine && backend.routine.volatility !== "volatile"
      ? outer
      : transaction.snapshot();
    snapshots.set(backend, snapshot);
    transaction.running.push(locks);
    try {
      const rows = this.#collect(
        this.compiler.registers({ params, effects, snapshot }),
      );
      effects.finish();
      if (transaction.running.length === 1 && locks.length > 0) transaction.checkSerializable();
      return rows;
    } finally {
      transaction.running.pop();
      snapshots.set(backend, outer);
    }
  }
}
