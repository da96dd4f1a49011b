import { systemClock } from "../../../_internal/time.ts";
import type { Scope } from "../analyzer/scope.ts";
import type { Expr, Slot } from "../plan/expr.ts";
import { isObservable } from "../plan/observable.ts";
import { outerSlots, type Plan, slotsWithin } from "../plan/plan.ts";
import { isRow, type Row } from "../plan/rows.ts";
import { Optimizer } from "../planner/optimizer.ts";
import type { Value } from "../types/mod.ts";
import { type Code, CodeBuilder } from "./code_builder.ts";
import type { ExecutorContext } from "./context.ts";
import { compileExpr, compileTest } from "./expressions.ts";
import { Rescans } from "./rescans.ts";

/** The code of a plan node. Each part is emitted once, so a pipeline of nodes becomes one loop. */
export interface Operator {
  /** Statements that start it, or start it again. */
  open: Code;
  /** Statements that fill its slots with the next row, or else run `end`, which jumps to a label. */
  next(end: Code): Code;
  /** For a hash table that is built first, an expression that builds it and tests its size. */
  isEmpty?: Code;
}

/** The measurements of a node, for EXPLAIN ANALYZE. */
export interface Usage {
  loops: number;
  rows: number;
  /** The time in the node and those below it. */
  ms: number;
  peakBytes: number;
  diskBytes: number;
}

/** Compiles the plans and expressions of one statement. */
export class Compiler extends CodeBuilder {
  readonly backend: ExecutorContext;
  readonly optimizer: Optimizer;
  readonly usage = new Map<Plan, Usage>();
  /** The plan of each subquery, and a function that emits its evaluation. */
  readonly subqueries = new Map<Expr, { plan: Plan; emit(isTest: boolean): Code }>();
  /** For the set-returning calls of a select list, the volatile columns before and after them. */
  readonly besideSets: Map<Plan, { before: Code; after: Code }> = new Map();
  /** Whether the loops, rows and time of each node are counted. */
  counts = false;
  /** Whether the code is that of a generator. */
  canPause = true;
  /** Whether the code may run more than once in an execution. */
  isRepeated = false;
  readonly rescans: Rescans = new Rescans(() => `x.memos[${this.#memos++}]`);
  /** The variables of the expressions that the operator being compiled computes once. */
  readonly #keptValues = new Map<Expr, Code>();
  #memos = 0;

  constructor(readonly scope: Scope<ExecutorContext>) {
    super();
    this.backend = scope.backend;
    this.optimizer = new Optimizer(scope.backend, (type) => scope.newSlot(type));
  }

  /** The slots of `plan` that the code so far reads. */
  live(plan: Plan): number[] {
    return [...new Set(slotsWithin(plan).filter((slot) => this.isRead(slot)))];
  }

  expr(expr: Expr): Code {
    const code = this.withTemporaries(() => compileExpr(this, expr));
    const kept = this.#keptValues.get(expr);
    return kept ? `(${kept} !== undefined ? ${kept} : ${kept} = ${code})` : code;
  }

  /** Builds an operator that computes each of `values` at most once after it is opened. */
  keeping(values: readonly Expr[], build: () => Operator): Operator {
    for (const value of values) this.#keptValues.set(value, this.local());
    const forget = values.map((value) => `${this.#keptValues.get(value)} = undefined;`);

    const operator = build();
    for (const value of values) this.#keptValues.delete(value);
    return { ...operator, open: forget.join("") + operator.open };
  }

  /** An array of the values of expressions and slots. */
  row(items: readonly (Expr | number)[]): Code {
    return `[${items.map((item) => typeof item === "number" ? this.read(item) : this.expr(item))}]`;
  }

  /** A test that all conditions are true. */
  test(conditions: readonly (Expr | undefined)[]): Code {
    return `(${
      conditions.flatMap((one) => one ? compileTest(this, one) : []).join(" && ") || true
    })`;
  }

  /** Counts work, and lets others run when their turn has come. */
  tick(units: Code | number = 1): Code {
    // `yield*` would take V8 several times as long to compile.
    return `if ((x.scheduler.fuel -= ${units}) < 0 && x.scheduler.isDue()) { yield x.scheduler.turn(); x.scheduler.isDue(); }`;
  }

  plan(plan: Plan): Operator {
    const node = this.backend.compileNode(this, plan);
    const step = this.rescans.step(plan);
    const operator: Operator = step
      ? { ...node, next: (end) => `${node.next(end)} ${step};` }
      : node;
    if (!this.counts) return operator;
    const usage = this.constant(this.#usageOf(plan));
    const now = this.js`${systemClock}.monotonic()`;
    const [start, stop] = [`${usage}.ms -= ${now};`, `${usage}.ms += ${now};`];
    return {
      ...operator,
      open: `${usage}.loops++; ${start} ${operator.open} ${stop}`,
      next: (end) => `${start} ${operator.next(`{ ${stop} ${end} }`)} ${stop} ${usage}.rows++;`,
    };
  }

  repeated<T>(compile: () => T): T {
    const { isRepeated } = this;
    this.isRepeated = true;
    const result = compile();
    this.isRepeated = isRepeated;
    return result;
  }

  /** The empty workspace of a node, or one of its own for anything else. */
  workspace(plan?: Plan): Code {
    return this.js`x.workspace(${this.#usageOf(plan)})`;
  }

  /** Runs `body` for each row of a plan. */
  forEach(plan: Plan, body: Code): Code {
    const { open, next } = this.plan(plan);
    const loop = this.label();
    return `${open} ${loop}: for (;;) { ${next(`break ${loop};`)} ${body} }`;
  }

  yieldEach(plan: Plan, items: readonly (Expr | number)[]): Code {
    return this.forEach(plan, `yield ${this.row(items)};`);
  }

  /** A `RowStream` of `items` for each row of a plan. */
  stream(plan: Plan, items: readonly (Expr | number)[]): Code {
    return this.call(this.subroutine(() => this.yieldEach(plan, items)));
  }

  /** The operator that reads a `RowStream` into slots, skipping `from` values of each row. */
  reader(stream: Code, slots: readonly number[], from = 0): Operator {
    const source = this.local(), row = this.local();
    const load = this.load(slots, row, from);
    return {
      open: `${source} = ${stream};`,
      next: (end) =>
        this.js`${this.tick()}
        while (!${isRow}(${row} = ${source}.next().value)) {
          if (${row} === undefined) { ${end} }
          yield ${row};
        }
        ${load}`,
    };
  }

  /**
   * Compiles the body of a function whose result is reused within one run, for as long as the outer
   * values that it reads stay the same. `finish` makes the result from its generator. Returns a function
   * that emits a use of it. If the plan `source` is observable, each new outer row ends the reuse.
   */
  memoized(
    build: () => Code,
    { finish = (call: Code): Code => `yield* ${call}`, source }: {
      finish?: (call: Code) => Code;
      source?: Plan;
    } = {},
  ): () => Code {
    const routine = this.subroutine(build);
    const result = `x.memos[${this.#memos++}]`;
    const counters = source && this.isRepeated && isObservable(source)
      ? this.rescans.countersOf(outerSlots(source))
      : [];
    const kept = [...routine.inputs, ...counters].map(() => `x.memos[${this.#memos++}]`);
    return () => {
      const inputs = routine.inputs.map((slot) => this.read(slot)).concat(counters);
      const same = inputs.map((input, i) => ` && Object.is(${kept[i]}, ${input})`).join("");
      const keep = inputs.map((input, i) => `${kept[i]} = ${input}, `).join("");
      return `(${result} !== undefined${same} ? ${result}
        : (${keep}${result} = ${finish(this.call(routine))}))`;
    };
  }

  /** An expression that reads no slots, and is evaluated at most once in a run. */
  once(code: Code): Code {
    return `(x.memos[${this.#memos++}] ??= ${code})`;
  }

  #usageOf(plan: Plan | undefined): Usage {
    const usage = (plan && this.usage.get(plan)) ??
      { loops: 0, rows: 0, ms: 0, peakBytes: 0, diskBytes: 0 };
    if (plan) this.usage.set(plan, usage);
    return usage;
  }
}

/** Compiles expressions without subqueries into a function of the values of `inputs`. */
export function rowFunction(
  scope: Scope<ExecutorContext>,
  inputs: readonly Slot[],
  exprs: readonly Expr[],
): (row: Row) => Value[] {
  const slots = inputs.map(({ slot }) => slot);
  const picked = exprs.map((expr) => expr.kind === "slot" ? slots.indexOf(expr.slot) : -1);
  if (!picked.includes(-1)) return (row) => picked.map((index) => row[index]!);
  const c = new Compiler(scope);
  c.canPause = false;
  const routine = c.subroutine(() => {
    const result = c.row(exprs);
    return `${c.assign(slots, (i) => `x[${i}] ?? null`)} return ${result};`;
  }, "function");

  // Migrations define many checks and indexes that never see a row.
  let compute = (row: Row): Value[] => {
    compute = c.link(routine);
    return compute(row);
  };
  return (row) => compute(row);
}
