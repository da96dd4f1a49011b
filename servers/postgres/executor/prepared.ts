import { analyzePlannable } from "../analyzer/modifications.ts";
import { type Analysis, type Parameters, Scope } from "../analyzer/scope.ts";
import type { Row } from "../plan/rows.ts";
import { placeWithin, SqlError, unsupported } from "../sql_error.ts";
import { sessionOf, switchSession } from "../state/running_session.ts";
import { type Fingerprint, fingerprint } from "../state/statement_statistics.ts";
import type { Task } from "../state/wait.ts";
import type { Plannable } from "../syntax/ast.ts";
import type { Written } from "../syntax/statements.ts";
import { type Type, unknown } from "../types/mod.ts";
import { analysisOf, AnalyzedQuery, copyParameters } from "./analyzed_query.ts";
import type { Based, Basis } from "./basis.ts";
import { bulkDeletion, deleteInBulk } from "./bulk_delete.ts";
import type { ExecutorContext } from "./context.ts";
import { CompiledQuery } from "./query.ts";
import type { Result, ResultField } from "./result.ts";
import { tracked } from "./tracking.ts";

/** EXECUTE is counted as the statement that it runs. */
const UNTRACKED = new Set(["prepare", "execute", "deallocate"]);
/** By the syntax tree, which all runs of a repeated text share. */
const fingerprints = new WeakMap<Written, Fingerprint>();

export function noteCutNames(backend: ExecutorContext, { cutNames = [] }: Written): void {
  for (const { uncut, text } of cutNames) {
    backend.notice("NOTICE", "42622", `identifier "${uncut}" will be truncated to "${text}"`);
  }
}

export function compileQuery(
  scope: Scope<ExecutorContext>,
  query: Plannable,
  counted = false,
): CompiledQuery {
  return new CompiledQuery(scope, analyzePlannable(scope, query), counted);
}

/** A plan, and the values of the literals that it takes as parameters. */
export interface BoundPlan {
  readonly plan: Based<CompiledQuery>;
  readonly literals: Row | undefined;
}

/** A client's text, whose plan other sessions may already have made. */
export interface PlanSource {
  /** The syntax tree with this text's own literals. */
  readonly query: Plannable;
  cachedPlan(parameters: Parameters, mayLift: boolean): BoundPlan | undefined;
  /** Finds or makes a plan. `analyzed` is a current analysis of `query`, which spares another. */
  plan(parameters: Parameters, mayLift: boolean, analyzed?: AnalyzedQuery): BoundPlan;
}

function isValid(bound: BoundPlan | undefined, backend: ExecutorContext): boolean {
  return bound !== undefined && bound.plan.basis.holdsIn(backend.names) &&
    bound.plan.value.suits(backend);
}

function returnsRows(query: Plannable): boolean {
  return !("table" in query) || Boolean(query.returning);
}

function sameTypes(a: readonly ResultField[], b: readonly ResultField[]): boolean {
  return a.length === b.length &&
    a.every(({ name, type, typmod }, i) =>
      name === b[i]!.name && type.oid === b[i]!.type.oid && typmod === b[i]!.typmod &&
      type.collation?.name === b[i]!.type.collation?.name
    );
}

/** Learns the columns of a query that has its locks and has passed the checks of privileges. */
export type StartListener = (fields: readonly ResultField[]) => void;

/** PostgreSQL plans so many runs of a statement with parameters anew (PREPARE in its manual). */
const CUSTOM_PLANS = 5;

/** A parsed statement with its cached plan. */
export class Prepared {
  /** The text. This and the next three are what `pg_prepared_statements` shows. */
  sql = "";
  preparedMicros = 0;
  isFromSql = false;
  runs = 0;
  /** Whether the client keeps it under a name. Its literals then keep their values when settings change. */
  isNamed = false;
  /** The basis of the cached routine that it is part of, until its first plan has been counted there. */
  keeper: Basis | undefined;
  /** The number of its runs that have got past planning. */
  #starts = 0;
  #bound: BoundPlan | undefined;
  /** Takes the place of the plan while the statement has only been described. */
  #analyzed: AnalyzedQuery | undefined;
  /** Whether `#analyzed` has the values of literals from an earlier analysis. */
  #hasEarlierLiterals = false;
  /** In a routine that sessions share, the plan of each for its own temporary objects. */
  #temporaryPlans: WeakMap<ExecutorContext, BoundPlan> | undefined;
  /** The columns that the client has been told. */
  #promised: readonly ResultField[] | undefined;

  /**
   * `statement` is absent for an empty query. With a `source`, its literals may be those of another text. A
   * routine that sessions share gives the stand-in as `backend`.
   */
  constructor(
    readonly backend: ExecutorContext,
    readonly statement: Written | undefined,
    readonly parameters: Parameters = { types: [] },
    readonly source?: PlanSource,
  ) {}

  /** Its plan, once it has one. */
  get compiled(): CompiledQuery | undefined {
    return this.#bound?.plan.value;
  }

  /** Whether it is an INSERT, an UPDATE, a DELETE or a MERGE. */
  get isWrite(): boolean {
    return this.statement?.kind === "plannable" && "table" in this.statement.query;
  }

  get #analysis(): Analysis<ExecutorContext> | undefined {
    return (this.#analyzed ?? this.compiled)?.analysis;
  }

  /** The values that a new analysis must give its literals, whose plan then serves nobody else. */
  get #keptLiterals(): Analysis["literals"] {
    return this.isNamed ? this.#analysis?.literals : undefined;
  }

  /** Makes the next run read the clock again for literals such as `'now'`. */
  forgetClock(): void {
    if (this.compiled?.analysis.hasClockLiteral) this.#bound = this.#temporaryPlans = undefined;
  }

  /** The types of the parameters, once it has been described. */
  get parameterTypes(): Type[] {
    const types: Type[] = [];
    for (const type of this.parameters.types) {
      if (!type) {
        const number = types.length + 1;
        throw new SqlError("42P18", `could not determine data type of parameter $${number}`);
      }
      types.push(this.backend.catalog.findType(type.oid) ?? type);
    }
    return types;
  }

  /** Analyzes the statement, whose text is `sql`. From now on its columns must stay the same. */
  fix(sql: string): void {
    this.sql = sql;
    this.preparedMicros = this.backend.statementMicros;
    this.#promised = this.describe();
    // Reading them refuses a parameter whose type is unknown.
    if (this.#analysis) void this.parameterTypes;
  }

  /** The columns of the result, if the statement returns rows. It makes no plan. */
  describe(): readonly ResultField[] | undefined {
    const { statement } = this;
    const backend = sessionOf(this.backend);
    this.#checkState(backend);
    if (statement?.kind !== "plannable") {
      return statement && backend.describeUtility(this.#scope(backend), statement);
    }

    const isKnown = this.#analyzed?.isCurrent(backend) ?? isValid(this.#bound, backend);
    if (!isKnown) this.#analyze(backend, statement.query);
    return returnsRows(statement.query) ? (this.#analyzed ?? this.compiled!).fields : undefined;
  }

  /** Like `describe()`, for a statement that is about to run, and so needs a valid plan. */
  plan(): readonly ResultField[] | undefined {
    const { statement } = this;
    if (statement?.kind !== "plannable") return this.describe();
    const backend = sessionOf(this.backend);
    this.#checkState(backend);

    if (!isValid(this.#bound, backend)) {
      const kept = this.#temporaryPlans?.get(backend);
      this.#adopt(kept && isValid(kept, backend) ? kept : this.#plan(backend, statement.query));
    }
    return returnsRows(statement.query) ? this.compiled!.fields : undefined;
  }

  /** Takes the locks that its run will need, once it has been described. */
  lockTables(): void {
    for (const [table, mode] of this.#analysis?.locks ?? []) {
      this.backend.transaction.lockTable(table, mode);
    }
  }

  /** Throws what PostgreSQL would when it plans the statement. It follows `plan()`. */
  checkPlan(): void {
    this.compiled?.checkConstants();
  }

  /**
   * A query that only reads may stop after `maxRows`, and then its result has `more`. One that
   * changes no rows calls `started` before it computes the first, and again if it has to start
   * anew.
   */
  execute(params: Row = [], maxRows = Infinity, started?: StartListener): Task<Result> {
    const { statement, backend } = this;
    const task = this.#run(params, maxRows, started && ((fields) => fields && started(fields)));
    if (statement?.cutNames && !(this.isNamed && this.runs > 0)) noteCutNames(backend, statement);
    this.runs++;
    if (!backend.catalog.tracksStatements || !statement?.source || UNTRACKED.has(statement.kind)) {
      return task;
    }
    if (!fingerprints.has(statement)) {
      fingerprints.set(statement, fingerprint(statement.source, statement.kind === "plannable"));
    }
    return tracked(backend, fingerprints.get(statement)!, task);
  }

  /** Whether PostgreSQL may have kept a plan from an earlier run. */
  #mayReusePlan(backend: ExecutorContext): boolean {
    if (this.#starts === 0) return false;
    if (!this.isNamed) {
      // SQL functions keep their plans since version 18.
      const { routine, version } = backend;
      return routine !== undefined && (routine.language !== "sql" || version >= 18);
    }
    return this.#starts >= CUSTOM_PLANS || this.parameters.types.length === 0 ||
      backend.setting("plan_cache_mode") === "force_generic_plan";
  }

  /** `onStart` gets the columns of a query that changes no rows. */
  *#run(
    params: Row,
    maxRows: number | "loop",
    onStart?: (fields?: readonly ResultField[]) => void,
  ): Task<Result> {
    const { statement } = this;
    const backend = sessionOf(this.backend);
    if (!statement) return { command: "", rows: [] };
    for (const point = backend.restartPoint();;) {
      try {
        if (statement.kind !== "plannable") {
          this.#checkState(backend);
          return yield* backend.runUtility(this.#scope(backend), statement, params);
        }
        const fields = this.plan(), compiled = this.compiled!;
        const limit = maxRows !== "loop" ? maxRows : compiled.isLazyInLoop ? 1 : Infinity;
        const values = this.#bound!.literals ?? params;
        const run = compiled.open(values, this.#mayReusePlan(backend));
        this.#starts++;
        onStart?.(compiled.changesRows ? undefined : fields);
        const bulk = !fields && bulkDeletion(compiled);
        const count = bulk ? yield* deleteInBulk(compiled, bulk, values) : undefined;
        if (count !== undefined) return { command: "DELETE", count, rows: [] };
        const mayPause = compiled.isStreamable || (maxRows === "loop" && compiled.locksOnDemand);
        const rows = yield* run.fetch(mayPause ? limit : Infinity, !fields);
        return {
          command: "table" in statement.query ? statement.query.kind.toUpperCase() : "SELECT",
          count: rows.length + run.discarded,
          fields,
          rows,
          more: run.isDone ? undefined : run,
          query: compiled,
        };
      } catch (error) {
        yield* backend.restart(point, error);
      }
    }
  }

  /** Its one row, if it has been planned before and needs no run; see {@linkcode CompiledQuery.compute}. */
  computeNested(params: Row): { fields: readonly ResultField[]; row: Row } | undefined {
    if (!this.compiled?.isFormula) return undefined;
    this.plan();
    const compiled = this.compiled;
    return compiled.isFormula
      ? { fields: compiled.fields, row: compiled.compute(params) }
      : undefined;
  }

  /**
   * Runs it within a function, where positions would refer to the wrong text unless that is given.
   * `onStart` is called once a query has been planned.
   */
  *runNested(
    params: Row,
    text?: string,
    stopsAtFirstRow: boolean | "resumable" | "loop" = false,
    onStart?: () => void,
  ): Task<Result> {
    const kind = this.statement?.kind;
    if (kind === "transaction") throw unsupported("transaction control in a routine");
    const readsClient = this.statement?.kind === "copyFrom" && this.statement.file === undefined;
    if (readsClient || kind === "copyTo") throw unsupported("COPY with the client in a routine");
    const { scheduler } = this.backend;
    // Planning and definitions count no work of their own, and may take milliseconds.
    if (!this.#bound || --scheduler.fuel < 0) yield* scheduler.pause();
    try {
      // The body of a loop may assign the variables that its query reads.
      if (stopsAtFirstRow === "loop") return yield* this.#run([...params], "loop", onStart);

      const result = yield* this.#run(params, stopsAtFirstRow ? 1 : Infinity, onStart);
      if (stopsAtFirstRow !== "resumable") result.more?.close();
      return result;
    } catch (error) {
      if (error instanceof SqlError) placeWithin(error, text);
      throw error;
    }
  }

  /** Learns the columns and the types of the parameters from a cached plan, or else by analysis. */
  #analyze(backend: ExecutorContext, query: Plannable): void {
    const earlier = this.#keptLiterals;
    const cached = earlier ? undefined : this.#cachedPlan(backend);
    if (cached) return this.#adopt(cached);

    const analyzed = this.#newAnalysis(backend, query, copyParameters(this.parameters));
    this.#accept(analyzed);
    this.#analyzed = analyzed;
    this.#hasEarlierLiterals = earlier !== undefined;
    this.#bound = undefined;
  }

  #newAnalysis(backend: ExecutorContext, query: Plannable, parameters: Parameters): AnalyzedQuery {
    const earlier = this.#keptLiterals;
    const literals = earlier && new Map(earlier);
    return new AnalyzedQuery(backend, this.source?.query ?? query, parameters, { literals });
  }

  #cachedPlan(backend: ExecutorContext): BoundPlan | undefined {
    // A Describe message comes between statements, and reading a literal may run the check of a domain.
    const outer = switchSession(backend);
    try {
      return this.source?.cachedPlan(this.parameters, !this.isNamed);
    } finally {
      switchSession(outer);
    }
  }

  #plan(backend: ExecutorContext, query: Plannable): BoundPlan {
    const { source, parameters, isNamed } = this;
    const analyzed = this.#analyzed?.isCurrent(backend) ? this.#analyzed : undefined;
    const isPrivate = analyzed ? this.#hasEarlierLiterals : this.#keptLiterals !== undefined;
    if (!source || isPrivate) {
      backend.database.plans.compilations.uncached++;
      const plan = (analyzed ?? this.#newAnalysis(backend, query, parameters)).compile(backend);
      const bound = { plan, literals: undefined };
      this.keeper?.grow(plan.basis.sizeBytes);
      this.keeper = undefined;
      if (backend !== this.backend && plan.basis.involvesTemporary(backend.catalog)) {
        (this.#temporaryPlans ??= new WeakMap()).set(backend, bound);
      }
      return bound;
    }

    const outer = switchSession(backend);
    try {
      const mayLift = !isNamed && !analyzed?.isSingleUse;
      return source.plan(analyzed?.declared ?? parameters, mayLift, analyzed);
    } finally {
      switchSession(outer);
    }
  }

  #adopt(bound: BoundPlan): void {
    this.#accept(bound.plan.value);
    this.#bound = bound;
    this.#analyzed = undefined;
  }

  /** Checks that the columns are as promised, and takes over the inferred types of parameters. */
  #accept({ fields, analysis }: AnalyzedQuery | CompiledQuery): void {
    if (this.#promised && !sameTypes(this.#promised, fields)) {
      throw new SqlError("0A000", "cached plan must not change result type", {
        routine: "RevalidateCachedQuery",
      });
    }
    analysis.parameters.types.forEach((type, i) => this.parameters.types[i] = type);
  }

  #scope(backend: ExecutorContext): Scope<ExecutorContext> {
    return new Scope(analysisOf(backend, this.parameters));
  }

  #checkState({ state }: ExecutorContext): void {
    const { statement } = this;
    if (state !== "failed" || !statement) return;
    if (
      statement.kind === "transaction" &&
      ["commit", "rollback", "rollbackTo", "prepare transaction"].includes(statement.control.kind)
    ) return;
    throw new SqlError(
      "25P02",
      "current transaction is aborted, commands ignored until end of transaction block",
    );
  }
}

/** The parameters of a statement that is being prepared, which are inferred where `types` has none. */
export function openParameters(types: (Type | undefined)[]): Parameters {
  return { types: types.map((type) => type === unknown ? undefined : type), open: true };
}

export function refuseSeveral(statements: readonly unknown[]): void {
  if (statements.length <= 1) return;
  throw new SqlError("42601", "cannot insert multiple commands into a prepared statement", {
    routine: "exec_parse_message",
  });
}

/** Analyzes a statement whose parameters are inferred where `types` has none. */
export function prepare(
  backend: ExecutorContext,
  statements: Written[],
  sql: string,
  types: (Type | undefined)[] = [],
): Prepared {
  refuseSeveral(statements);
  const prepared = new Prepared(backend, statements[0], openParameters(types));
  prepared.fix(sql);
  return prepared;
}
