import type { Relation } from "../analyzer/relations.ts";
import { fieldsOf } from "../analyzer/rows.ts";
import type { Scope } from "../analyzer/scope.ts";
import type { BuiltinBasis } from "../catalog/builtin_basis.ts";
import type { Names } from "../catalog/names.ts";
import type { Plan } from "../plan/plan.ts";
import type { Row, RowStream } from "../plan/rows.ts";
import { evaluate, unfoldedParts } from "../planner/folding.ts";
import type { Task } from "../state/wait.ts";
import { Compiler } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import type { Execution } from "./execution.ts";
import { QueryRun } from "./query_run.ts";
import type { ResultField } from "./result.ts";

/** An analyzed statement, optimized and compiled for one session. */
export class CompiledQuery {
  readonly fields: ResultField[];
  readonly plan: Plan;
  readonly compiler: Compiler;
  /** Whether it neither changes nor locks rows, and so may be left unfinished. */
  readonly isStreamable: boolean;
  /** If present, the plan outlasts the definitions that leave this as it is. */
  basis: BuiltinBasis | undefined;
  #names: Names;
  readonly #start: (execution: Execution) => RowStream;

  constructor(scope: Scope<ExecutorContext>, { plan, columns }: Relation, counted = false) {
    const exprs = columns.map(({ expr }) => expr);
    this.#names = scope.backend.names;
    this.fields = fieldsOf(columns).map((field, i) => ({
      ...field,
      origin: exprs[i]!.kind === "slot" ? exprs[i]!.origin : undefined,
    }));
    this.isStreamable = scope.analysis.locks.every(([, mode]) => mode === "access share");
    const c = this.compiler = new Compiler(scope);
    c.counts = counted;
    this.plan = c.optimizer.optimize(plan);
    if (this.plan.kind === "project") {
      this.plan.exprs = this.plan.exprs.map((expr) => c.optimizer.fold(expr));
      c.optimizer.unfolded.push(...unfoldedParts(this.plan.exprs));
    }
    this.#start = c.link(c.subroutine(() => c.yieldEach(this.plan, exprs)));
  }

  /** Whether definitions, settings and table sizes are still those that it was planned for. */
  get isCurrent(): boolean {
    const { backend: { names }, optimizer } = this.compiler;
    if (names !== this.#names && !this.basis?.holdsIn(names)) return false;
    this.#names = names;
    return !optimizer.estimates.isStale() && !this.compiler.scope.analysis.hasDetachingPartition;
  }

  /** Throws the error of a constant such as `1 / 0`, which PostgreSQL reports before execution. */
  checkConstants(): void {
    for (const expr of this.compiler.optimizer.unfolded) evaluate(expr);
  }

  open(params: Row = []): QueryRun {
    this.checkConstants();
    return new QueryRun(this.compiler.scope.analysis, this.#start, params);
  }

  execute(params?: Row): Task<Row[]> {
    return this.open(params).fetch(Infinity);
  }

  /** For callers that cannot be suspended. */
  run(params?: Row): Row[] {
    return this.compiler.backend.complete(this.execute(params));
  }
}
