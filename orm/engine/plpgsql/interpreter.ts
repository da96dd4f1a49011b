import { isRow } from "../analyzer/coercion.ts";
import { checkCollation } from "../analyzer/expressions.ts";
import { rootScope } from "../analyzer/stored.ts";
import { withCollation } from "../catalog/collations.ts";
import { findTable } from "../catalog/find_table.ts";
import { columnIndex } from "../catalog/names.ts";
import type { Routine } from "../catalog/objects.ts";
import type { Result } from "../executor/result.ts";
import { resultValue } from "../executor/routines.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError, toName } from "../syntax/parser.ts";
import { withImplicitCollation } from "../types/collation.ts";
import * as t from "../types/mod.ts";
import type { TypeCollation } from "../types/type.ts";
import { CASE_SUBJECT, type Declaration, type Step } from "./ast.ts";
import { catches, conditionCode } from "./conditions.ts";
import { openCursor, useCursor } from "./cursors.ts";
import type { Environment, Typed } from "./environment.ts";
import { addContext, addStatement, describeFrames, describeStep } from "./error_context.ts";
import { passesOf } from "./loops.ts";

/** A transfer of control that is on its way out to its target. */
type Jump = { kind: "exit" | "continue" | "return"; label?: string | undefined } | void;

/** One call of a PL/pgSQL routine. */
export class Interpreter {
  readonly results: t.Value[] = [];
  readonly #found: number;
  #rowCount = 0;
  /** The innermost statement that has started. */
  #current: Step | undefined;
  /** The error that is being handled. */
  #error: SqlError | undefined;
  /** The latest error that has this call in its context. */
  #located: SqlError | undefined;

  /** `outputs` are the variables of the OUT parameters, and `collation` is that of the call. */
  constructor(
    readonly env: Environment,
    readonly routine: Routine,
    readonly resultType: t.Type,
    readonly outputs: number[],
    readonly collation: TypeCollation | undefined,
  ) {
    this.#found = env.declare({ name: "found", type: t.bool, typmod: -1 }, false);
  }

  *run(steps: Step[]): Task<Jump> {
    const { scheduler } = this.env.backend;
    if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
    for (const step of steps) {
      const outer = this.#current;
      try {
        if (step.pos !== undefined) this.#current = step;
        const jump = yield* this.#step(step);
        if (jump) return jump;
      } catch (error) {
        if (error instanceof SqlError && step.pos !== undefined) this.#locate(error, step);
        throw error;
      } finally {
        this.#current = outer;
      }
    }
  }

  /** The lines of a context for the statement that is running. */
  describePlace(): string {
    const step = this.#current;
    if (!step) return `PL/pgSQL function ${this.routine.name}`;
    const place = describeStep(this.env.backend.names, this.routine, step);
    return step.kind === "sql" && step.sql ? `SQL statement "${step.sql}"\n${place}` : place;
  }

  /** Names the innermost statement only. An error that RAISE throws again keeps its first place. */
  #locate(error: SqlError, step: Step): void {
    if (
      error === this.#located || error === this.#error || error === this.env.backend.scheduler.ended
    ) return;
    this.#located = error;
    addContext(error, describeStep(this.env.backend.names, this.routine, step));
  }

  /** Returns the current values of the OUT parameters. */
  emitOutputs(): void {
    const { variables, values } = this.env;
    if (this.outputs.length === 0) {
      throw new SqlError("2F005", "control reached end of function without RETURN");
    }
    this.#emit(this.outputs.map((i) => variables[i]!), this.outputs.map((i) => values[i]!));
  }

  #emit(fields: readonly t.Field[], row: Row): void {
    this.env.backend.countWritten(row);
    this.results.push(resultValue(this.env.backend, fields, row, this.resultType));
  }

  #note(result: Result, setsFound = true): Result {
    this.#rowCount = result.count ?? 0;
    if (setsFound && result.count !== undefined) this.env.values[this.#found] = result.count > 0;
    return result;
  }

  *#step(step: Step): Task<Jump> {
    const { env } = this;
    switch (step.kind) {
      case "block":
        return yield* env.scoped(this.#block(step));
      case "branch":
        return yield* env.scoped(this.#branch(step));
      case "loop":
        return yield* env.scoped(this.#loop(step));
      case "assign":
        return env.assign(step.target, yield* env.evaluate(step.value));
      case "exit":
      case "continue":
        return (yield* env.holds(step.condition)) ? step : undefined;
      case "return":
      case "returnNext":
        return yield* this.#return(step);
      case "raise":
        return yield* this.#raise(step);
      case "sql":
        return yield* this.#sql(step);
      case "open":
        return void (yield* openCursor(env, step));
      case "assert":
        if (env.backend.setting("plpgsql.check_asserts") === "off") return;
        return yield* this.#step(step.check);
      case "commit":
      case "rollback":
        if (env.writingLoops > 0) {
          throw new SqlError(
            "55000",
            "cannot perform transaction commands inside a cursor loop that is not read-only",
          );
        }
        return yield* env.backend.endTransactionInRoutine(step.kind);
      case "diagnostics":
        return step.items.forEach(([target, item]) => env.assign(target, this.#diagnostic(item)));
      case "returnQuery": {
        const { fields, rows } = this.#note(yield* env.run(step.source));
        if (!isRow(this.resultType) && fields!.length !== 1) {
          throw new SqlError("42804", "structure of query does not match function result type", {
            detail: `The query gives ${fields!.length} columns, and the function returns one.`,
          });
        }
        for (const row of rows) this.#emit(fields!, row);
      }
    }
  }

  *#return({ kind, value: expression }: Of<Step, "return" | "returnNext">): Task<Jump> {
    if (expression) {
      const [value, type] = yield* this.env.evaluate(expression);
      this.#emit([{ name: "", type: value === null ? this.resultType : type, typmod: -1 }], [
        value,
      ]);
    } else if (kind === "returnNext") this.emitOutputs();
    if (kind === "return") return { kind };
  }

  #declaredType({ type }: Declaration): Omit<t.Field, "name"> {
    const { env, env: { backend } } = this;
    if (!Array.isArray(type)) return rootScope(backend).type(type);
    if (type.length === 1) return env.variables[env.indexOf(type[0]!)]!;
    const table = findTable(backend, toName(type.slice(0, -1)), "table", "view", "composite");
    return backend.catalog.field(table.columns[columnIndex(table, type.at(-1)!)]!);
  }

  *#block(block: Of<Step, "block">): Task<Jump> {
    for (const declaration of block.declarations) {
      if (declaration.aliasFor !== undefined) {
        this.env.alias(declaration.name, declaration.aliasFor);
        continue;
      }
      const { type: declared, typmod } = this.#declaredType(declaration);
      checkCollation(this.env.backend, declaration.collation, declared);
      const type = declaration.collation === undefined
        ? withImplicitCollation(declared, this.collation)
        : withCollation(this.env.backend, declared, declaration.collation);
      if (!declaration.initial) this.env.backend.checkDomain(type, null);
      this.env.declare(
        { ...declaration, type, typmod, label: block.label },
        declaration.cursor
          ? declaration.name
          : declaration.initial && (yield* this.env.evaluateAs(declaration.initial, type, typmod)),
      );
    }
    const jump = block.handlers.length > 0
      ? yield* this.#guarded(block)
      : yield* this.run(block.body);
    if (!(jump?.kind === "exit" && block.label && jump.label === block.label)) return jump;
  }

  *#guarded({ body, handlers }: Of<Step, "block">): Task<Jump> {
    const rollback = this.env.backend.transaction.mark();
    const outer = this.#error;
    try {
      return yield* this.env.backend.atomically(this.run(body));
    } catch (error) {
      if (!(error instanceof SqlError) || this.env.backend.scheduler.ended) throw error;
      const handler = handlers.find(({ conditions }) =>
        conditions.some((one) => catches(one, error))
      );
      if (!handler) throw error;
      rollback();
      this.#error = error;
      this.env.declare({ name: "sqlstate", type: t.text, typmod: -1 }, error.code);
      this.env.declare({ name: "sqlerrm", type: t.text, typmod: -1 }, error.message);
      return yield* this.run(handler.body);
    } finally {
      this.#error = outer;
    }
  }

  *#branch({ subject, conditions, bodies, otherwise }: Of<Step, "branch">): Task<Jump> {
    if (subject) {
      const [value, type] = yield* this.env.evaluate(subject);
      this.env.declare({ name: CASE_SUBJECT, type, typmod: -1 }, value);
    }
    let index = 0;
    while (index < bodies.length && !(yield* this.env.holds(conditions[index]))) index++;
    const body = bodies[index] ?? otherwise;
    if (!body) {
      throw new SqlError("20000", "case not found", {
        hint: "Add an ELSE branch for the remaining values.",
      });
    }
    return yield* this.run(body);
  }

  *#loop({ label, iteration, body }: Of<Step, "loop">): Task<Jump> {
    let hasRun = false;
    for (const pause of passesOf(this.env, iteration)) {
      if (pause instanceof Promise) {
        yield pause;
        continue;
      }
      hasRun = true;
      const jump = yield* this.run(body);
      if (!jump) continue;
      if (jump.kind === "return" || (jump.label && jump.label !== label)) return jump;
      if (jump.kind === "exit") break;
    }
    if (iteration.kind !== "while") this.env.values[this.#found] = hasRun;
  }

  *#sql({ source, into, strict, discard, count, sql }: Of<Step, "sql">): Task {
    const given = "statement" in source ? source.statement : undefined;
    const task = given?.kind === "fetch" || given?.kind === "close"
      ? useCursor(this.env, given, count)
      : given
      ? this.env.query(given, sql)
      : this.env.run(source);
    let result: Result;
    try {
      result = yield* task;
    } catch (error) {
      if (error instanceof SqlError && sql) addStatement(error, sql);
      throw error;
    }
    const { fields, rows, command, outputs } = this.#note(result, "statement" in source);
    if (outputs && given && !into) return this.#assignOutputs(outputs, fields!, rows[0]!);
    if (fields && !into && !discard) throw syntaxError("query has no destination for result data");
    if (!into) return;
    if (!fields) throw syntaxError("INTO used with a command that cannot return data");
    if (strict && rows.length === 0) throw new SqlError("P0002", "query returned no rows");
    if (rows.length > 1 && (strict || (!discard && command !== "SELECT"))) {
      const hint = given && "Narrow the query to one row, or add LIMIT 1.";
      throw new SqlError("P0003", "query returned more than one row", { hint });
    }
    this.env.assignRow(into, fields, rows[0]);
  }

  #assignOutputs(args: NonNullable<Result["outputs"]>, fields: readonly t.Field[], row: Row): void {
    args.forEach((arg, i) => {
      if (arg?.kind !== "column") return;
      const [name, ...path] = arg.names;
      this.env.assign({ name: name!, pos: arg.pos, path }, [row[i]!, fields[i]!.type]);
    });
  }

  *#raise({ level, condition, format, args, options }: Of<Step, "raise">): Task {
    const { env, env: { backend } } = this;
    if (!condition && format === undefined && options.length === 0) {
      throw this.#error ??
        new SqlError(
          "0Z002",
          "RAISE without parameters cannot be used outside an exception handler",
        );
    }
    const given = args && (yield* env.query(args));
    const texts = given?.rows[0]?.map((value, i) =>
      value === null ? "<NULL>" : given.fields![i]!.type.format(value, backend)
    );
    const settings: Record<string, string | undefined> = {
      message: format?.replace(/%%?/g, (mark) => mark === "%" ? texts?.shift() ?? "" : "%"),
      errcode: condition,
    };
    for (const [name, value] of options) {
      const text = yield* env.evaluateAs(value, t.text);
      if (text === null) throw new SqlError("22004", "RAISE statement option cannot be null");
      if (settings[name] !== undefined) {
        throw new SqlError("42601", `RAISE option already specified: ${name.toUpperCase()}`);
      }
      settings[name] = text;
    }

    const { message, errcode, datatype: dataType, ...rest } = settings;
    const code = errcode
      ? conditionCode(errcode)
      : level === "exception"
      ? "P0001"
      : level === "warning"
      ? "01000"
      : "00000";
    const report = [code, message ?? errcode ?? code, {
      ...rest,
      dataType,
      routine: code === "P0004" ? "exec_stmt_assert" : "exec_stmt_raise",
    }] as const;
    if (level === "exception") throw new SqlError(...report);
    backend.notice(level.toUpperCase(), ...report);
  }

  #diagnostic(item: string): Typed {
    if (item === "row_count") return [this.#rowCount, t.int8];
    if (item === "pg_context") return [describeFrames(this.env.backend.frames)!, t.text];
    const { code, message, fields } = this.#error ?? {};
    const items = new Map(Object.entries({
      returned_sqlstate: code,
      message_text: message,
      pg_exception_detail: fields?.detail,
      pg_exception_hint: fields?.hint,
      pg_exception_context: fields?.where,
      column_name: fields?.column,
      constraint_name: fields?.constraint,
      pg_datatype_name: fields?.dataType,
      table_name: fields?.table,
      schema_name: fields?.schema,
    }));
    if (!items.has(item)) throw unsupported(`diagnostics item ${item.toUpperCase()}`);
    if (!code) {
      throw new SqlError(
        "0Z002",
        "GET STACKED DIAGNOSTICS cannot be used outside an exception handler",
      );
    }
    return [items.get(item) ?? "", t.text];
  }
}
