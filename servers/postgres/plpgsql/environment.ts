import { assignValue, isRow } from "../analyzer/coercion.ts";
import { missingField } from "../analyzer/columns.ts";
import { assignPart, selectPart } from "../analyzer/constructors.ts";
import { recordOf } from "../analyzer/rows.ts";
import { Analysis, type Parameters, Scope, type VariableConflict } from "../analyzer/scope.ts";
import {
  StoredRow,
  SYSTEM_COLUMNS,
  systemColumnAssigned,
  VERSION_COLUMN,
} from "../analyzer/system_columns.ts";
import { type Based, Basis } from "../executor/basis.ts";
import { Prepared } from "../executor/prepared.ts";
import { CompiledQuery } from "../executor/query.ts";
import type { Result } from "../executor/result.ts";
import { baseType, type Expr } from "../plan/expr.ts";
import { SINGLE_ROW } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { placeWithin, SqlError } from "../sql_error.ts";
import { sessionOf } from "../state/running_session.ts";
import type { RowVersion } from "../state/transaction.ts";
import type { Task } from "../state/wait.ts";
import type { ColumnTarget, Indirection } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import type { Query, QueryText } from "./ast.ts";
import type { PlpgsqlContext } from "./context.ts";
import { isChecked, reportFinding } from "./extra_checks.ts";
import { locate, lookUp, type Variable } from "./variables.ts";

export type Typed = [value: t.Value, type: t.Type];

/** The settings of a call, of which its body may override some. */
interface CallOptions {
  conflict: VariableConflict;
  printsParameters: boolean | undefined;
}

/** What a call is doing, for the context of a message, and the value of ROW_COUNT. */
interface Activity {
  query: QueryText | undefined;
  isQueryShown: boolean;
  rowCount: number;
}

export interface RunOptions {
  /** Whether PostgreSQL would open a cursor, whose query has no line in a context once it runs. */
  isCursor?: boolean | undefined;
  stopsAtFirstRow?: boolean | "loop" | undefined;
  /** What to run in place of the query's own statement. Its plan is not kept. */
  statement?: Statement | undefined;
}

/**
 * A statement's plan, with the variables that it was made for and the indexes of those that it
 * reads.
 */
interface StatementPlan {
  prepared: Prepared;
  variables: Variable[];
  used: Set<number>;
  /** Whether it is a query that has run, so that `used` is complete. */
  hasRun: boolean;
}

/** An assignment to a field or an element, compiled. */
interface PartAssignment {
  variables: Variable[];
  partType: t.Type;
  query: CompiledQuery;
}

/** The plans of a routine, each with the variables' types that it was made for. */
export class RoutinePlans {
  readonly statements = new Map<Statement, StatementPlan>();
  readonly assignments = new Map<ColumnTarget, Based<PartAssignment>>();

  /** `keeper` is the basis of the routine, towards whose size they count. */
  constructor(readonly keeper: Basis | undefined) {}
}

/** Whether a plan that was made for one type serves the other. A type that was altered is another object. */
function sameType(a: t.Type | undefined, b: t.Type | undefined): boolean {
  if (a === b) return true;
  if (!a || !b || a.oid !== b.oid || a.sqlName !== b.sqlName || a.labels !== b.labels) return false;
  return sameType(a.base, b.base) && sameType(a.element, b.element) &&
    a.fields?.length === b.fields?.length &&
    (a.fields ?? []).every(({ name, type, typmod }, i) =>
      name === b.fields![i]!.name && typmod === b.fields![i]!.typmod &&
      sameType(type, b.fields![i]!.type)
    );
}

/** The variables of one call, innermost last. SQL sees them as its parameters. */
export class Environment {
  readonly variables: Variable[] = [];
  readonly values: t.Value[] = [];
  /** The number of open loops over the rows of a statement that is not a SELECT. */
  writingLoops = 0;
  /** The session that makes the call. */
  readonly backend: PlpgsqlContext;

  /** `owner` is the session that the plans are compiled with, which may be the stand-in. */
  constructor(
    readonly owner: PlpgsqlContext,
    readonly plans: RoutinePlans,
    readonly options: CallOptions,
    readonly activity: Activity = { query: undefined, isQueryShown: false, rowCount: 0 },
  ) {
    this.backend = sessionOf(owner);
  }

  declare(variable: Variable, value: t.Value = null): number {
    this.variables.push(variable);
    this.store(this.variables.length - 1, [value, variable.type]);
    return this.variables.length - 1;
  }

  /** Runs `work`, whose declarations end with it. */
  *scoped<T>(work: Task<T>): Task<T> {
    const { length } = this.variables;
    try {
      return yield* work;
    } finally {
      this.variables.length = this.values.length = length;
    }
  }

  store(index: number, [given, source]: Typed): void {
    const variable = this.variables[index]!;
    if (variable.notNull && given === null) {
      throw new SqlError(
        "22004",
        `null value cannot be assigned to variable "${variable.name}" declared NOT NULL`,
      );
    }
    const value = this.values[index] =
      given instanceof t.SqlRow && variable.type.oid === t.record.oid
        ? given
        : assignValue(this.backend, given, source, variable);
    if (value instanceof t.SqlRow && variable.type.oid === t.record.oid) {
      this.variables[index] = { ...variable, type: recordOf(value.fields) };
    }
  }

  /** `assignment` is the statement, if the target is that of `:=`. */
  assign(target: ColumnTarget, typed: Typed, assignment?: Query): void {
    const [index, path] = this.#locate(target), { type } = this.variables[index]!, [value] = typed;
    if (path.length > 0) {
      this.#checkField(index, path[0]!, assignment);
      return this.store(index, [this.#withPart(target, index, path, typed), type]);
    }

    const isOtherRow = value instanceof t.SqlRow && type.fields && type.oid !== t.record.oid &&
      typed[1].oid !== type.oid;
    this.store(index, isOtherRow ? [this.#convertRow(value, type.fields!), baseType(type)] : typed);
  }

  /** Whether a target is an array, or a field of that type. */
  isArrayVariable(target: ColumnTarget): boolean {
    const [index, path] = this.#locate(target);
    const type = path.reduce<t.Type | undefined>(
      (row, part) => row?.fields?.find(({ name }) => name === part)?.type,
      this.variables[index]!.type,
    );
    return type?.element !== undefined && type.base === undefined;
  }

  /** Assigns a row to one row variable, or its values to a list of variables. */
  assignRow(targets: ColumnTarget[], given: readonly t.Field[], row?: Row): void {
    const hasVersion = given.at(-1)?.name === VERSION_COLUMN;
    const fields = hasVersion ? given.slice(0, -1) : given;
    const [index, path] = this.#locate(targets[0]!), { type } = this.variables[index]!;
    if (targets.length > 1 || path.length > 0 || !isRow(type)) {
      if (row) this.#checkWidth(fields.length, targets.length);
      return targets.forEach((target, i) =>
        this.assign(target, fields[i] ? [row?.[i] ?? null, fields[i].type] : [null, t.text])
      );
    }

    const wanted = type.oid === t.record.oid ? fields : type.fields!;
    const source = row ? new t.SqlRow(fields, row) : new t.SqlRow(wanted, []);
    const record = this.#convertRow(source, wanted);
    const version = hasVersion && row?.at(-1) as RowVersion | null | undefined;
    const value = version ? new StoredRow(wanted, record.values, version) : record;
    this.store(index, [value, baseType(type)]);
  }

  /** Makes a query the one that is being planned or run. An error leaves it so, for its context. */
  enter(query: QueryText, isShown = true): void {
    this.activity.query = query;
    this.activity.isQueryShown = isShown;
  }

  leave(): void {
    this.activity.query = undefined;
  }

  /**
   * An error that points into the current query quotes it in a field of its own, not in the
   * context.
   */
  placeInQuery(error: SqlError): void {
    const { query } = this.activity, { fields } = error;
    placeWithin(error, query?.text);
    if (!query || fields.internalQuery !== query.text) return;

    fields.internalPosition! += query.shift;
    this.leave();
  }

  /** Returns the syntax tree of a query that is about to run, or throws its syntax error. */
  statementOf(query: Query): Statement {
    const { statement } = query;
    if (!(statement instanceof SqlError)) return statement;

    // Sessions share the body, and a thrown error gets the context of its call.
    this.enter(query);
    throw new SqlError(statement.code, statement.message, { ...statement.fields });
  }

  *query(query: Query, options: RunOptions = {}): Task<Result> {
    if (options.statement) {
      const parameters = this.#parameters(this.variables);
      const prepared = new Prepared(this.backend, options.statement, parameters);
      return yield* this.runPrepared(query, prepared, this.values, options);
    }

    const plan = this.#plan(query);
    const result = yield* this.runPrepared(query, plan.prepared, this.values, options);
    // Other statements are analyzed as they run, and may skip parts.
    plan.hasRun = this.statementOf(query).kind === "plannable";
    return result;
  }

  *runPrepared(
    query: QueryText,
    prepared: Prepared,
    params: Row,
    options: RunOptions,
  ): Task<Result> {
    const hide = options.isCursor ? () => this.enter(query, false) : undefined;
    this.enter(query);
    const result = yield* prepared.runNested(params, query.text, options.stopsAtFirstRow, hide);
    this.leave();
    return result;
  }

  /** The variables that a query has read, in the order of their declarations. */
  variablesUsedBy(query: Query): [name: string, Typed][] {
    const { used } = this.#plan(query);
    return this.variables.flatMap(({ name, number, type }, i): [string, Typed][] =>
      used.has(i) ? [[name || number!, [this.values[i]!, type]]] : []
    );
  }

  *evaluate(expression: Query): Task<Typed> {
    const { prepared } = this.#plan(expression), { isSimple, role, text } = expression;
    this.enter(expression, !isSimple);
    const known = prepared.computeNested(this.values);
    this.leave();
    if (known?.fields.length === 1) return [known.row[0]!, known.fields[0]!.type];

    const { fields = [], rows } = yield* this.query(expression, { isCursor: isSimple });
    if (!isSimple) this.activity.rowCount = rows.length;
    if (fields.length !== 1) {
      this.enter(expression);
      const subject = role === "assignment" ? "assignment source" : "query";
      throw syntaxError(`${subject} returned ${fields.length} columns`);
    }
    if (rows.length > 1) {
      throw new SqlError("21000", "query returned more than one row", { where: `query: ${text}` });
    }
    return [rows[0]?.[0] ?? null, fields[0]!.type];
  }

  *evaluateAs<T extends t.Value>(
    expression: Query,
    type: t.Type<T>,
    typmod = -1,
  ): Task<T | null> {
    return assignValue(this.backend, ...yield* this.evaluate(expression), { type, typmod }) as
      | T
      | null;
  }

  *holds(condition: Query | undefined): Task<boolean> {
    return !condition || (yield* this.evaluateAs(condition, t.bool)) === true;
  }

  /** Whether the variables still have the types that they had when a plan was made. */
  #hasTypesOf(variables: readonly Variable[]): boolean {
    for (let i = 0; i < variables.length; i++) {
      if (!sameType(variables[i]!.type, this.variables[i]?.type)) return false;
    }
    return true;
  }

  /**
   * A record that takes other fields must not cost the plans of the statements that do not read it.
   */
  #suits({ variables, used, hasRun }: StatementPlan): boolean {
    if (!hasRun) return this.#hasTypesOf(variables);
    for (const i of used) if (!sameType(variables[i]!.type, this.variables[i]!.type)) return false;
    return true;
  }

  #plan(query: Query): StatementPlan {
    const statement = this.statementOf(query);
    const known = this.plans.statements.get(statement);
    if (known && this.#suits(known)) return known;

    // The analysis reads `$1` without asking for it.
    const variables = [...this.variables];
    const isByNumber = (one: Variable) => one.number && query.text.includes(one.number);
    const used = new Set(variables.flatMap((one, i) => isByNumber(one) ? i : []));
    const prepared = new Prepared(this.owner, statement, this.#parameters(variables, used));
    // One that replaces another takes about the same memory.
    if (!known) prepared.keeper = this.plans.keeper;
    const plan = { variables, prepared, used, hasRun: false };
    this.plans.statements.set(statement, plan);
    return plan;
  }

  /** The checks of the body have found all targets but the arguments of CALL. */
  #locate(target: ColumnTarget): [number, Indirection[]] {
    const found = locate(this.variables, target), variable = this.variables[found[0]];
    if (!variable) throw syntaxError(`"${target.name}" is not a known variable`);
    if (variable.constant) {
      throw new SqlError("22005", `variable "${variable.name}" is declared CONSTANT`);
    }
    return found;
  }

  #parameters(variables: Variable[], used?: Set<number>): Parameters {
    return {
      types: variables.map(({ type }) => type),
      conflict: this.options.conflict,
      variable(name, label) {
        const index = lookUp(variables, name, label);
        if (index < 0) return undefined;

        used?.add(index);
        return { kind: "param", index, type: variables[index]!.type, args: [] };
      },
    };
  }

  #checkField(index: number, field: Indirection, assignment: Query | undefined): void {
    const { name, type } = this.variables[index]!;
    if (typeof field !== "string" || !isRow(type)) return;
    if (type.fields?.some((one) => one.name === field)) return;

    if (assignment) this.enter(assignment);
    throw SYSTEM_COLUMNS.has(field) ? systemColumnAssigned(field) : missingField(name, type, field);
  }

  #checkWidth(sources: number, targets: number): void {
    if (sources === targets || !isChecked(this.backend, "strict_multi_assignment")) return;
    const message = "number of source and target fields in assignment does not match";
    const finding = new SqlError("42804", message, {
      detail: `It assigns ${sources} values to ${targets} targets.`,
      hint: "Give the query one column for each target.",
    });
    reportFinding(this.backend, "strict_multi_assignment", finding);
  }

  /** Takes the values of a row by their places. Those that it lacks are NULL. */
  #convertRow({ fields, values }: t.SqlRow, wanted: readonly t.Field[]): t.SqlRow {
    this.#checkWidth(fields.length, wanted.length);
    const converted = wanted.map((field, i) =>
      fields[i]
        ? assignValue(this.backend, values[i] ?? null, fields[i].type, field)
        : assignValue(this.backend, null, t.text, field)
    );
    return new t.SqlRow(wanted, converted);
  }

  /** The value of a variable with a field or an element replaced. */
  #withPart(target: ColumnTarget, index: number, path: Indirection[], typed: Typed): t.Value {
    const { backend, plans: { assignments } } = this;
    let known = assignments.get(target);
    if (!known?.basis.holdsIn(backend.names) || !this.#hasTypesOf(known.value.variables)) {
      known = Basis.record(backend, (shared) => this.#compileAssignment(shared, index, path));
      if (!assignments.has(target)) this.plans.keeper?.grow(known.basis.sizeBytes);
      assignments.set(target, known);
    }

    const { variables, partType, query } = known.value;
    const params = this.values.slice(0, variables.length);
    params.push(assignValue(backend, ...typed, { type: partType, typmod: -1 }));
    const changed = (query.isFormula ? query.compute(params) : query.run(params)[0]!)[0]!;

    const old = this.values[index];
    return old instanceof StoredRow && changed instanceof t.SqlRow
      ? new StoredRow(changed.fields, changed.values, old.version)
      : changed;
  }

  /** The new part is the parameter after the variables. */
  #compileAssignment(backend: PlpgsqlContext, index: number, path: Indirection[]): PartAssignment {
    const variables = [...this.variables];
    const scope = new Scope(new Analysis(backend, this.#parameters(variables)));
    const old: Expr = { kind: "param", index, type: variables[index]!.type, args: [] };
    const { type } = path.reduce<Expr>(
      (container, step) => selectPart(scope, container, step),
      old,
    );
    const part: Expr = { kind: "param", index: variables.length, type, args: [] };

    const expr = assignPart(scope, variables[index]!, old, path, part);
    const query = new CompiledQuery(scope, { plan: SINGLE_ROW, columns: [{ name: "", expr }] });
    return { variables, partType: type, query };
  }
}
