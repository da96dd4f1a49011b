import type { Routine } from "../catalog/objects.ts";
import { resultValue } from "../executor/routines.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { addContext, needsContext } from "../state/frames.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import type { TypeCollation } from "../types/type.ts";
import { CASE_SUBJECT, type Step } from "./ast.ts";
import { ERROR_VARIABLES } from "./checks.ts";
import { catches } from "./conditions.ts";
import { openCursor, useCursor } from "./cursors.ts";
import { CURRENT_ITEMS, STACKED_ITEMS } from "./diagnostics.ts";
import type { Environment, Typed } from "./environment.ts";
import { describePlace, describeQuery, type Place } from "./error_context.ts";
import { passesOf } from "./loops.ts";
import { assert, raise } from "./raise.ts";
import { checkStructure, requireRow } from "./results.ts";
import { returnedQueries, runStatement } from "./statements.ts";
import { aliasOf, variableOf } from "./variables.ts";

/** A transfer of control that is on its way out to its target. */
type Jump = { kind: "exit" | "continue" | "return"; label?: string | undefined } | void;

const WRONG_RECORD = "returned record type does not match expected record type";
const WRONG_TRIGGER_ROW =
  "returned row structure does not match the structure of the triggering table";

/** One call of a PL/pgSQL routine. */
export class Interpreter {
  readonly #results: t.Value[] = [];
  /** The index of FOUND, which is the last variable before those of the body. */
  readonly #found: number;
  /** The value of RETURN, which is converted once the body has been left. */
  #returned: Typed | undefined;
  #place: Place = "";
  /** The error that is being handled. */
  #error: SqlError | undefined;
  /** The number of blocks with handlers whose bodies are running. */
  #guardedBlocks = 0;

  /** `outputs` are the variables of the OUT parameters, and `collation` is that of the call. */
  constructor(
    readonly env: Environment,
    readonly routine: Routine,
    readonly resultType: t.Type,
    readonly outputs: number[],
    readonly collation: TypeCollation | undefined,
  ) {
    this.#found = env.variables.length - 1;
  }

  /** Runs the body, and returns the routine's values. */
  *call(root: Step): Task<t.Value[]> {
    const { frames } = this.env.backend;
    frames.push(() => this.#describe());
    try {
      const jump = yield* this.#run([root]);
      return this.#finish(jump ? jump.kind : undefined);
    } catch (error) {
      this.#locate(error);
      throw error;
    } finally {
      frames.pop();
    }
  }

  *#run(steps: Step[]): Task<Jump> {
    const { scheduler } = this.env.backend, outer = this.#place;
    if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();

    // An error leaves the place as it is, for whoever catches it.
    let jump: Jump = undefined;
    for (let i = 0; i < steps.length && !jump; i++) {
      jump = yield* this.#step(this.#place = steps[i]!);
    }
    this.#place = outer;
    return jump;
  }

  #describe(): string {
    const { backend, activity: { query, isQueryShown } } = this.env;
    const place = describePlace(backend.names, this.routine, this.#place);
    return query && isQueryShown ? `${describeQuery(query, backend.version)}\n${place}` : place;
  }

  #locate(thrown: unknown): void {
    const { env } = this;
    if (needsContext(env.backend, thrown)) {
      env.placeInQuery(thrown);
      addContext(env.backend, thrown);
    }
    env.leave();
  }

  #finish(jump: string | undefined): t.Value[] {
    const { routine, resultType } = this, isTrigger = routine.returns === t.trigger.oid;
    const mayEndItself = routine.returnsSet || resultType === t.voidType || this.outputs.length > 0;
    if (jump !== "return" && (jump || !mayEndItself)) {
      const kind = isTrigger ? "trigger procedure" : "function";
      throw new SqlError("2F005", `control reached end of ${kind} without RETURN`);
    }
    if (routine.returnsSet) return this.#results;
    if (resultType === t.voidType) return [""];

    this.#place = isTrigger
      ? "during function exit"
      : "while casting return value to function's return type";
    if (!this.#returned) this.#emitOutputs();
    else this.#emitValue(this.#returned, isTrigger ? WRONG_TRIGGER_ROW : WRONG_RECORD);
    return this.#results;
  }

  /** Returns the current values of the OUT parameters. */
  #emitOutputs(): void {
    const { variables, values } = this.env;
    const fields = this.outputs.map((i) => variables[i]!);
    const row = this.outputs.map((i) => values[i]!);
    if (this.routine.kind !== "procedure") return this.#emit(fields, row);

    // A procedure returns a row of its outputs, even if the only one is itself a row.
    this.#emit([{ name: "", type: t.record, typmod: -1 }], [new t.SqlRow(fields, row)]);
  }

  /** `mismatch` is the message for a row of other types. */
  #emitValue([value, type]: Typed, mismatch: string): void {
    const { resultType } = this;
    if (value instanceof t.SqlRow && resultType.fields) {
      checkStructure(this.env.backend, value.fields, resultType, mismatch);
    }
    this.#emit([{ name: "", type: value === null ? resultType : type, typmod: -1 }], [value]);
  }

  #emit(fields: readonly t.Field[], row: Row): void {
    this.env.backend.countWritten(row);
    this.#results.push(resultValue(this.env.backend, fields, row, this.resultType));
  }

  #setFound(isFound: boolean | undefined): void {
    if (isFound !== undefined) this.env.values[this.#found] = isFound;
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
        return env.assign(step.target, yield* env.evaluate(step.value), step.value);
      case "exit":
      case "continue":
        return (yield* env.holds(step.condition)) ? step : undefined;
      case "return":
      case "returnNext":
        return yield* this.#return(step);
      case "returnQuery":
        return yield* this.#returnQuery(step);
      case "raise":
        return yield* raise(env, step, this.#error);
      case "assert":
        return yield* assert(env, step);
      case "sql":
        return this.#setFound(yield* runStatement(env, step));
      case "open":
        return void (yield* openCursor(env, step));
      case "useCursor":
        return yield* this.#useCursor(step);
      case "commit":
      case "rollback":
        return yield* this.#endTransaction(step);
      case "diagnostics":
        return this.#diagnostics(step);
    }
  }

  *#return({ kind, value: expression }: Of<Step, "return" | "returnNext">): Task<Jump> {
    const typed = expression && (yield* this.env.evaluate(expression));
    if (typed) requireRow(typed[0], this.resultType);
    if (kind === "return") {
      this.#returned = typed;
      return { kind };
    }

    if (!typed) return this.#emitOutputs();
    const isVariable = /^\w+$/.test(expression.text);
    this.#emitValue(typed, isVariable ? "wrong record type supplied in RETURN NEXT" : WRONG_RECORD);
  }

  *#returnQuery({ source }: Of<Step, "returnQuery">): Task {
    const { env } = this, mismatch = "structure of query does not match function result type";
    let count = 0;
    for (const [query, { fields, rows, command }] of yield* returnedQueries(env, source)) {
      env.enter(query);
      if (!fields) throw syntaxError(`${command} query does not return tuples`);
      checkStructure(env.backend, fields, this.resultType, mismatch);
      env.leave();

      for (const row of rows) this.#emit(fields, row);
      count += rows.length;
    }
    env.activity.rowCount = count;
    this.#setFound(count > 0);
  }

  *#useCursor(step: Of<Step, "useCursor">): Task {
    const { fields, rows, count } = yield* useCursor(this.env, step);
    if (count === undefined) return;

    if (step.into) this.env.assignRow(step.into, fields!, rows[0]);
    this.env.activity.rowCount = count;
    this.#setFound(count > 0);
  }

  #endTransaction({ kind, chain }: Of<Step, "commit" | "rollback">): Task {
    if (this.env.writingLoops > 0) {
      throw new SqlError(
        "55000",
        "cannot perform transaction commands inside a cursor loop that is not read-only",
      );
    }
    return this.env.backend.endTransactionInRoutine(kind, chain, this.#guardedBlocks);
  }

  *#block(block: Of<Step, "block">): Task<Jump> {
    const { env, env: { backend, variables } } = this, { label } = block, outer = this.#place;
    for (const declaration of block.declarations) {
      this.#place = declaration;
      if (declaration.kind === "alias") {
        env.declare(aliasOf(variables, declaration, label));
        continue;
      }

      const variable = variableOf(backend, variables, declaration, label, this.collation);
      const { type, typmod } = variable, { initial, cursor, name } = declaration;
      if (!initial) backend.checkDomain(type, null);
      // From version 16 on, a bound cursor gets a unique name when it is opened.
      const unset = cursor && backend.version < 16 ? name : null;
      env.declare(variable, initial ? yield* env.evaluateAs(initial, type, typmod) : unset);
    }
    this.#place = outer;

    const jump = block.handlers.length > 0
      ? yield* this.#guarded(block)
      : yield* this.#run(block.body);
    if (!(jump?.kind === "exit" && label && jump.label === label)) return jump;
  }

  *#guarded({ body, handlers }: Of<Step, "block">): Task<Jump> {
    const { env, env: { backend } } = this;
    const rollback = backend.transaction.mark(), place = this.#place;
    let error: SqlError;
    this.#guardedBlocks++;
    try {
      return yield* backend.atomically(this.#run(body));
    } catch (thrown) {
      if (!(thrown instanceof SqlError) || backend.scheduler.ended) throw thrown;
      error = thrown;
    } finally {
      this.#guardedBlocks--;
    }

    const handler = handlers.find(({ conditions }) =>
      conditions.some((one) => catches(one, error))
    );
    if (!handler) throw error;
    this.#locate(error);
    this.#place = place;
    rollback();

    const outer = this.#error;
    env.declare(ERROR_VARIABLES[0]!, error.code);
    env.declare(ERROR_VARIABLES[1]!, error.message);
    try {
      this.#error = error;
      return yield* this.#run(handler.body);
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
    return yield* this.#run(body);
  }

  *#loop({ label, iteration, body }: Of<Step, "loop">): Task<Jump> {
    let hasRun = false, outward: Jump = undefined;
    for (const pause of passesOf(this.env, iteration, label)) {
      if (pause instanceof Promise) {
        yield pause;
        continue;
      }

      hasRun = true;
      const jump = yield* this.#run(body);
      if (!jump) continue;
      if (jump.kind === "return" || (jump.label && jump.label !== label)) outward = jump;
      if (outward || jump.kind === "exit") break;
    }

    if (iteration.kind !== "while") this.#setFound(hasRun);
    return outward;
  }

  #diagnostics({ stacked, items }: Of<Step, "diagnostics">): void {
    const { env } = this, error = this.#error;
    if (stacked && !error) {
      const message = "GET STACKED DIAGNOSTICS cannot be used outside an exception handler";
      throw new SqlError("0Z002", message);
    }

    for (const [target, item] of items) {
      const current = CURRENT_ITEMS.get(item)?.(env, this.routine.oid);
      env.assign(target, current ?? [STACKED_ITEMS.get(item)!(error!) ?? "", t.text]);
    }
  }
}
