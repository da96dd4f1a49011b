import { assignValue, isRow } from "../analyzer/coercion.ts";
import { assignPart, selectPart } from "../analyzer/constructors.ts";
import { recordOf } from "../analyzer/rows.ts";
import { Analysis, type Parameters, Scope, type VariableConflict } from "../analyzer/scope.ts";
import { type Based, Basis } from "../executor/basis.ts";
import { Prepared } from "../executor/prepared.ts";
import { CompiledQuery } from "../executor/query.ts";
import type { Result } from "../executor/result.ts";
import type { Expr } from "../plan/expr.ts";
import { SINGLE_ROW } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { placeWithin, SqlError } from "../sql_error.ts";
import { sessionOf } from "../state/running_session.ts";
import type { Task } from "../state/wait.ts";
import type { ColumnTarget, Indirection } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { parseStatements } from "../syntax/statements.ts";
import * as t from "../types/mod.ts";
import type { BoundCursor, Source } from "./ast.ts";
import type { PlpgsqlContext } from "./context.ts";
import { addStatement } from "./error_context.ts";

/** A variable. One of type `record` takes on the fields of what is assigned to it. */
export interface Variable extends t.Field {
  label?: string | undefined;
  constant?: boolean;
  notNull?: boolean;
  cursor?: BoundCursor;
  /** For an alias, the index of the variable that it stands for. */
  target?: number;
}

export type Typed = [value: t.Value, type: t.Type];

/** An assignment to a field or an element, compiled. */
interface PartAssignment {
  variables: Variable[];
  partType: t.Type;
  query: CompiledQuery;
}

/** The plans of a routine, each with the variables' types that it was made for. */
export class RoutinePlans {
  readonly statements = new Map<Statement, { prepared: Prepared; variables: Variable[] }>();
  readonly assignments = new Map<ColumnTarget, Based<PartAssignment>>();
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

function lookUp(variables: readonly Variable[], name: string, label?: string): number {
  for (let index = variables.length - 1; index >= 0; index--) {
    const one = variables[index]!;
    if (one.name === name && (label === undefined || one.label === label)) {
      return one.target ?? index;
    }
  }
  return -1;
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
    readonly conflict: VariableConflict,
  ) {
    this.backend = sessionOf(owner);
  }

  declare(variable: Variable, value: t.Value = null): number {
    this.variables.push(variable);
    this.store(this.variables.length - 1, [value, variable.type], true);
    return this.variables.length - 1;
  }

  alias(name: string, original: string | number): void {
    const target = typeof original === "string" ? this.indexOf(original) : original - 1;
    if (!this.variables[target]) {
      throw new SqlError("42704", `variable "$${original}" does not exist`);
    }
    this.declare({ name, type: t.text, typmod: -1, target });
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

  indexOf(name: string): number {
    const index = name[0] === "$" && /^\$\d+$/.test(name)
      ? Number(name.slice(1)) - 1
      : lookUp(this.variables, name);
    if (!this.variables[index]) throw syntaxError(`"${name}" is not a known variable`);
    return index;
  }

  store(index: number, [given, source]: Typed, initial = false): void {
    const variable = this.variables[index]!;
    if (variable.constant && !initial) {
      throw new SqlError("22005", `variable "${variable.name}" is declared CONSTANT`);
    }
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

  assign(target: ColumnTarget, typed: Typed): void {
    const [index, path] = this.#locate(target);
    this.store(
      index,
      path.length === 0
        ? typed
        : [this.#withPart(target, index, path, typed), this.variables[index]!.type],
    );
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
  assignRow(targets: ColumnTarget[], fields: readonly t.Field[], row: Row = []): void {
    const at = (i: number): Typed => [row[i] ?? null, fields[i]?.type ?? t.text];
    const [index, path] = this.#locate(targets[0]!), { type } = this.variables[index]!;
    if (targets.length > 1 || path.length > 0 || !isRow(type)) {
      return targets.forEach((target, i) => this.assign(target, at(i)));
    }
    const wanted = type.oid === t.record.oid ? fields : type.fields!;
    this.assign(targets[0]!, [
      new t.SqlRow(wanted, wanted.map((field, i) => assignValue(this.backend, ...at(i), field))),
      type,
    ]);
  }

  query(statement: Statement, text?: string): Task<Result> {
    return this.#prepared(statement).runNested(this.values, text);
  }

  /** If `wrap` is given, it transforms the statement before it runs. */
  *run(source: Source, wrap?: (statement: Statement) => Statement): Task<Result> {
    if ("statement" in source) {
      if (!wrap) return yield* this.query(source.statement);
      const parameters = this.#parameters(this.variables);
      return yield* new Prepared(this.backend, wrap(source.statement), parameters).runNested(
        this.values,
      );
    }
    const text = yield* this.evaluateAs(source.text, t.text);
    if (text === null) throw new SqlError("22004", "query string argument of EXECUTE is null");
    const { fields = [], rows: [params = []] = [] } = source.using
      ? yield* this.query(source.using)
      : {};
    // A parameter of EXECUTE has the default collation.
    const types = fields.map(({ type }) =>
      type.collation ? this.backend.catalog.type(type.oid) : type
    );
    let result: Result = { command: "", rows: [] };
    try {
      for (const statement of parseStatements(text, this.backend.version)) {
        const prepared = new Prepared(this.backend, wrap?.(statement) ?? statement, { types });
        result = yield* prepared.runNested(params, text);
      }
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      placeWithin(error, text);
      if (!wrap) addStatement(error, text);
      throw error;
    }
    return result;
  }

  *evaluate(expression: Statement): Task<Typed> {
    const prepared = this.#prepared(expression);
    const known = prepared.computeNested(this.values);
    if (known?.fields.length === 1) return [known.row[0]!, known.fields[0]!.type];

    const { fields = [], rows } = yield* prepared.runNested(this.values);
    if (fields.length !== 1) throw syntaxError(`query returned ${fields.length} columns`);
    if (rows.length > 1) throw new SqlError("21000", "query returned more than one row");
    return [rows[0]?.[0] ?? null, fields[0]!.type];
  }

  *evaluateAs<T extends t.Value>(
    expression: Statement,
    type: t.Type<T>,
    typmod = -1,
  ): Task<T | null> {
    return assignValue(this.backend, ...yield* this.evaluate(expression), { type, typmod }) as
      | T
      | null;
  }

  *holds(condition: Statement | undefined): Task<boolean> {
    return !condition || (yield* this.evaluateAs(condition, t.bool)) === true;
  }

  /** Whether the variables still have the types that they had when a plan was made. */
  #hasTypesOf(variables: readonly Variable[]): boolean {
    for (let i = 0; i < variables.length; i++) {
      if (!sameType(variables[i]!.type, this.variables[i]?.type)) return false;
    }
    return true;
  }

  #prepared(statement: Statement): Prepared {
    const known = this.plans.statements.get(statement);
    if (known && this.#hasTypesOf(known.variables)) return known.prepared;

    const variables = [...this.variables];
    const prepared = new Prepared(this.owner, statement, this.#parameters(variables));
    this.plans.statements.set(statement, { variables, prepared });
    return prepared;
  }

  /** The variable of a target, which may start with the label of its block, and the path within it. */
  #locate({ name, path }: ColumnTarget): [number, Indirection[]] {
    const index = typeof path[0] === "string" ? lookUp(this.variables, path[0], name) : -1;
    return index < 0 ? [this.indexOf(name), path] : [index, path.slice(1)];
  }

  #parameters(variables: Variable[]): Parameters {
    return {
      types: variables.map(({ type }) => type),
      conflict: this.conflict,
      variable(name, label) {
        const index = lookUp(variables, name, label);
        return index < 0
          ? undefined
          : { kind: "param", index, type: variables[index]!.type, args: [] };
      },
    };
  }

  /** The value of a variable with a field or an element replaced. */
  #withPart(target: ColumnTarget, index: number, path: Indirection[], typed: Typed): t.Value {
    const { backend, plans: { assignments } } = this;
    let known = assignments.get(target);
    if (!known?.basis.holdsIn(backend.names) || !this.#hasTypesOf(known.value.variables)) {
      known = Basis.record(backend, (shared) => this.#compileAssignment(shared, index, path));
      assignments.set(target, known);
    }

    const { variables, partType, query } = known.value;
    const params = this.values.slice(0, variables.length);
    params.push(assignValue(backend, ...typed, { type: partType, typmod: -1 }));
    return (query.isFormula ? query.compute(params) : query.run(params)[0]!)[0]!;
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
