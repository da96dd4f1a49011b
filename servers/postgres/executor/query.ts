import type { Relation } from "../analyzer/relations.ts";
import { fieldsOf } from "../analyzer/rows.ts";
import type { Analysis, Scope } from "../analyzer/scope.ts";
import { contains, type Expr } from "../plan/expr.ts";
import { freeSlots, type Plan, SINGLE_ROW } from "../plan/plan.ts";
import type { Row, RowStream } from "../plan/rows.ts";
import { estimatedOperands } from "../planner/estimated_operands.ts";
import {
  evaluate,
  listNodesOf,
  plannedExprs,
  throwIfCertain,
  unfoldedParts,
} from "../planner/folding.ts";
import { findsOneRow } from "../planner/indexes.ts";
import { withImpliedValues } from "../planner/policy_values.ts";
import { withoutUnusedJoins } from "../planner/unused_joins.ts";
import { type Task, taskOf } from "../state/wait.ts";
import { Compiler } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import type { Execution } from "./execution.ts";
import { QueryRun } from "./query_run.ts";
import type { ResultField } from "./result.ts";
import { mapExpressions } from "../plan/map_expressions.ts";
import { tablesSurelyRead } from "../planner/removable.ts";
import { FIRST_USER_OID, type Table } from "../catalog/objects.ts";

const SINGLE_ROW_KINDS = new Set(["project", "filter", "values", "modify", "lock", "limit"]);

function isFixed(plan: Plan): boolean {
  if (plan.kind === "scan") return findsOneRow(plan);
  return SINGLE_ROW_KINDS.has(plan.kind) && plan.inputs.every(isFixed);
}

/** Whether it may read tables, wait or have effects. */
function needsRun(expr: Expr): boolean {
  return expr.kind === "subquery" ||
    (expr.kind === "call" && (expr.volatility === "volatile" || taskOf(expr.run) !== undefined));
}

/** The expressions of a query without FROM, if they can be computed without an execution. */
function formulaOf(plan: Plan, columns: Expr[]): { slots: number[]; exprs: Expr[] } | undefined {
  const [source, slots, exprs] = plan.kind === "project"
    ? [plan.inputs[0]!, plan.slots, plan.exprs]
    : [plan, [], []];
  const isSingle = source.kind === "values" && source.rows.length === 1 &&
    source.slots.length === 0;
  return isSingle && ![...exprs, ...columns].some((expr) => contains(expr, needsRun))
    ? { slots, exprs }
    : undefined;
}

function* rowOf(formula: Formula, execution: Execution): RowStream {
  yield formula(execution);
}

type Formula = (execution: Pick<Execution, "params">) => Row;

export function resultFields(columns: Relation["columns"]): ResultField[] {
  return fieldsOf(columns).map((field, i) => {
    const { expr } = columns[i]!;
    return { ...field, origin: expr.kind === "slot" ? expr.origin : undefined };
  });
}

/** An analyzed statement, optimized and compiled. */
export class CompiledQuery {
  readonly fields: ResultField[];
  readonly plan: Plan;
  /** The columns of the result, over the slots of the plan. */
  readonly outputs: readonly Expr[];
  readonly compiler: Compiler;
  /** Whether it neither changes nor locks rows, and so may be left unfinished. */
  readonly isStreamable: boolean;
  readonly changesRows: boolean;
  /** Whether it reads no rows, or one by a unique key, which is the best plan for any values and sizes. */
  readonly #isFixed: boolean;
  /** Whether the plan is as good for other values of its lifted literals as a plan for those values would be. */
  readonly isGeneric: boolean;
  readonly #formula: Formula | undefined;
  /** Computes the stable operands that PostgreSQL estimates with, in a statement with policies. */
  readonly #estimates: CompiledQuery | undefined;
  readonly #start: (execution: Execution) => RowStream;

  constructor(scope: Scope<ExecutorContext>, { plan: naive, columns }: Relation, counted = false) {
    if (scope.analysis.refusal) throw scope.analysis.refusal;
    const exprs = columns.map(({ expr }) => expr);
    this.outputs = exprs;
    this.fields = resultFields(columns);
    this.isStreamable = scope.analysis.locks.every(([, mode]) => mode === "access share");
    this.changesRows = scope.analysis.locks.some(([, mode]) => mode === "row exclusive");
    const c = this.compiler = new Compiler(scope);
    c.counts = counted;
    c.optimizer.isKept = !scope.analysis.isExplained;
    c.optimizer.isOfCursor = scope.analysis.isOfCursor;
    c.optimizer.hasClientParameters = !scope.analysis.lifted;

    const { hasPolicies } = scope.analysis;
    let plan = naive;
    if (hasPolicies) {
      plan = withoutUnusedJoins(c.optimizer, plan, exprs.flatMap(freeSlots));
      plan = withImpliedValues(c.optimizer, plan);
    }
    const operands = hasPolicies ? estimatedOperands(c.optimizer, plan, exprs) : [];
    this.plan = c.optimizer.optimize(plan);
    const listNodes = listNodesOf(this.plan);
    for (const node of listNodes) {
      Object.assign(node, mapExpressions(node, (expr) => c.optimizer.fold(expr)));
      c.optimizer.unfolded.push(
        ...unfoldedParts(plannedExprs(node, listNodes[0]!), node.inputs[0]),
      );
    }

    const parts = counted ? undefined : formulaOf(this.plan, exprs);
    if (parts) {
      c.canPause = false;
      const formula = this.#formula = c.link<Formula>(c.subroutine(() => {
        const row = c.row(exprs);
        return `${c.assign(parts.slots, (i) => c.expr(parts.exprs[i]!))} return ${row};`;
      }, "function"));
      this.#start = (execution) => rowOf(formula, execution);
    } else this.#start = c.link(c.subroutine(() => c.yieldEach(this.plan, exprs)));
    this.#isFixed = c.subqueries.size === 0 && isFixed(this.plan);
    const { lifted, denial } = scope.analysis;
    const needsValues = c.optimizer.needsValues ||
      (!this.#isFixed && c.optimizer.estimates.hasLargeTable);
    this.isGeneric = !denial && lifted?.isComplete === true && !(lifted.hasCompared && needsValues);

    if (operands.length > 0) {
      const columns = operands.map((expr) => ({ name: "", expr }));
      this.#estimates = new CompiledQuery(scope, { plan: SINGLE_ROW, columns });
    }
  }

  get analysis(): Analysis<ExecutorContext> {
    return this.compiler.scope.analysis;
  }

  /**
   * Whether a routine's loop computes its rows only as it needs them, since that decides how often a
   * function runs. System catalogs are read at once, as the loop's body may change them.
   */
  get isLazyInLoop(): boolean {
    const { hasVolatileCall, locks } = this.analysis;
    return (hasVolatileCall || this.locksOnDemand) &&
      locks.every(([{ oid }]) => oid >= FIRST_USER_OID);
  }

  /** Whether it leaves the rows that are not fetched to other workers. It never waits, so it needs no rerun. */
  get locksOnDemand(): boolean {
    return this.analysis.skipsLocked === true && !this.changesRows;
  }

  /** The tables that PostgreSQL is sure to keep open between the fetches of a cursor or a loop. */
  get openTables(): Table[] {
    // A query that changes rows has run to its end before the first row is returned.
    if (this.changesRows) return [];
    return tablesSurelyRead(this.plan, this.outputs, !this.analysis.lifted);
  }

  /** Whether the tables, as a session sees them, are still of the sizes that it was planned for. */
  suits(backend: ExecutorContext): boolean {
    return !this.analysis.hasDetachingPartition &&
      (this.#isFixed || !this.compiler.optimizer.estimates.isStale(backend));
  }

  /** Throws the error of a constant such as `1 / 0`, which PostgreSQL reports before execution. */
  checkConstants(): void {
    for (const expr of this.compiler.optimizer.unfolded) throwIfCertain(() => evaluate(expr));
  }

  /** Throws the error of a stable operand, such as a tenant's setting, as planning would. */
  #checkEstimates(params: Row): void {
    const estimates = this.#estimates;
    // A NULL may rule out a table before anything is estimated.
    if (estimates === undefined || params.includes(null)) return;
    throwIfCertain(() => estimates.isFormula ? estimates.compute(params) : estimates.run(params));
  }

  /** Whether it only computes one row from its parameters, as most expressions of PL/pgSQL do. */
  get isFormula(): boolean {
    return this.#formula !== undefined && !this.analysis.denial;
  }

  /** The row of a formula. It takes no snapshot, restart point or generator, which cost ten times as much. */
  compute(params: Row): Row {
    this.checkConstants();
    this.analysis.loadLibraries();
    return this.#formula!({ params });
  }

  /** With `mayReusePlan`, PostgreSQL may run the statement without planning it again. */
  open(params: Row = [], mayReusePlan = false): QueryRun {
    this.checkConstants();
    this.analysis.loadLibraries();
    if (!mayReusePlan) this.#checkEstimates(params);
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
