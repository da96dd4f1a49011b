// The mistakes in a body that PostgreSQL finds when it compiles it, before anything runs.
import { isRow } from "../analyzer/coercion.ts";
import { outputsOf, type Routine } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import type { ColumnTarget, Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { refcursor } from "../types/handles.ts";
import * as t from "../types/mod.ts";
import type { BoundCursor, CursorArgument, Declaration, Iteration, Step } from "./ast.ts";
import type { PlpgsqlContext } from "./context.ts";
import { reportFinding } from "./extra_checks.ts";
import { aliasOf, locate, lookUp, resolveType, type Variable, variableOf } from "./variables.ts";

/** The variables that a handler has. */
export const ERROR_VARIABLES: readonly Variable[] = ["sqlstate", "sqlerrm"].map((name) => ({
  name,
  type: t.text,
  typmod: -1,
  constant: true,
}));

export function isPseudoType(type: t.Type): boolean {
  return t.inCategory(type.element ?? type, "pseudo", "unknown");
}

function checkReturn(
  routine: Routine,
  step: Of<Step, "return" | "returnNext" | "returnQuery">,
): void {
  const hasOutputs = outputsOf(routine).length > 0;
  if (step.kind !== "return" && !routine.returnsSet) {
    const word = step.kind === "returnNext" ? "NEXT" : "QUERY";
    throw new SqlError("42804", `cannot use RETURN ${word} in a non-SETOF function`);
  }
  if (step.kind === "returnQuery") return;
  if (!step.value) {
    const returnsNothing = routine.kind === "procedure" || routine.returnsSet ||
      routine.returns === t.voidType.oid || routine.returns === t.eventTrigger.oid;
    if (hasOutputs || (step.kind === "return" && returnsNothing)) return;
    throw new SqlError("42601", 'missing expression at or near ";"');
  }

  if (step.kind === "returnNext") {
    if (!hasOutputs) return;
    throw new SqlError(
      "42804",
      "RETURN NEXT cannot have a parameter in function with OUT parameters",
    );
  }
  // The routine of a DO block has no OID.
  if (routine.kind === "procedure" && routine.oid !== 0) {
    throw new SqlError("42601", "RETURN cannot have a parameter in a procedure");
  }
  const kind = routine.returnsSet
    ? "returning set"
    : routine.returns === t.voidType.oid
    ? "returning void"
    : hasOutputs && "with OUT parameters";
  if (kind) throw new SqlError("42804", `RETURN cannot have a parameter in function ${kind}`);
}

function checkArguments(cursor: string, { parameters }: BoundCursor, args: CursorArgument[]): void {
  if (parameters.length === 0 !== (args.length === 0)) {
    throw syntaxError(`cursor "${cursor}" has ${args.length > 0 ? "no " : ""}arguments`);
  }
  if (args.length !== parameters.length) {
    const amount = args.length > parameters.length ? "too many" : "not enough";
    throw syntaxError(`${amount} arguments for cursor "${cursor}"`);
  }

  const names = args.map(({ name }, i) => name ?? parameters[i]!.name);
  for (const [i, name] of names.entries()) {
    if (!parameters.some((parameter) => parameter.name === name)) {
      throw syntaxError(`cursor "${cursor}" has no argument named "${name}"`);
    }
    if (names.indexOf(name) < i) {
      throw syntaxError(
        `value for parameter "${name}" of cursor "${cursor}" specified more than once`,
      );
    }
  }
}

class Checker {
  /** The position of the latest statement or declaration. */
  pos = 1;
  readonly #enclosing: { kind: string; label: string | undefined }[];

  /** Only a new routine is checked for variables that hide others. */
  constructor(
    readonly backend: PlpgsqlContext,
    readonly routine: Routine,
    readonly variables: Variable[],
    readonly isNew: boolean,
  ) {
    this.#enclosing = [{ kind: "block", label: routine.name }];
  }

  check(steps: Step[]): void {
    for (const step of steps) {
      const { length } = this.variables;
      this.pos = step.pos;
      this.#step(step);
      this.variables.length = length;
    }
  }

  #step(step: Step): void {
    switch (step.kind) {
      case "block":
        return this.#block(step);
      case "loop":
        this.#iteration(step.iteration, step.label);
        return this.#within(step, step.body);
      case "branch":
        return [...step.bodies, step.otherwise ?? []].forEach((body) => this.check(body));
      case "exit":
      case "continue":
        return this.#jump(step);
      case "return":
      case "returnNext":
      case "returnQuery":
        return checkReturn(this.routine, step);
      case "assign":
        return void this.#target(step.target);
      case "sql":
        return this.#targets(step.into ?? []);
      case "useCursor":
        this.#cursor(step.name);
        return this.#targets(step.into ?? []);
      case "open":
        return this.#open(step);
      case "diagnostics":
        return step.items.forEach(([target]) => this.#scalar(target));
    }
  }

  #within(step: Of<Step, "block" | "loop">, body: Step[]): void {
    this.#enclosing.push(step);
    this.check(body);
    this.#enclosing.pop();
  }

  #block(block: Of<Step, "block">): void {
    const start = this.variables.length;
    for (const declaration of block.declarations) {
      this.#checkName(declaration, start);
      this.variables.push(this.#declared(declaration, block.label));
    }
    this.#within(block, block.body);

    this.variables.push(...ERROR_VARIABLES);
    for (const { body } of block.handlers) this.#within(block, body);
  }

  /** The variables from `start` on have been declared in the same place. */
  #checkName({ name, pos }: { name: string; pos: number }, start: number): void {
    this.pos = pos;
    const index = this.variables.findLastIndex((variable) => variable.name === name);
    if (index >= start) throw syntaxError(`duplicate declaration at or near "${name}"`, pos);
    if (index < 0 || !this.isNew) return;

    const message = `variable "${name}" shadows a previously defined variable`;
    reportFinding(this.backend, "shadowed_variables", new SqlError("42712", message));
  }

  #declared(declaration: Declaration, label: string | undefined): Variable {
    const { backend, variables } = this, { name } = declaration;
    if (declaration.kind === "alias") return aliasOf(variables, declaration, label);

    const variable = variableOf(backend, variables, declaration, label), { type } = variable;
    if (declaration.type.kind === "named" && isPseudoType(type) && type.oid !== t.record.oid) {
      throw new SqlError("0A000", `variable "${name}" has pseudo-type ${type.sqlName}`);
    }
    if (declaration.notNull && !declaration.initial) {
      const message = `variable "${name}" must have a default value, since it's declared NOT NULL`;
      throw new SqlError("22004", message);
    }

    const start = variables.length;
    for (const parameter of declaration.cursor?.parameters ?? []) {
      this.#checkName(parameter, start);
      variables.push({ name: parameter.name, ...resolveType(backend, variables, parameter.type) });
    }
    variables.length = start;
    return variable;
  }

  /** Returns whether it is a whole record. */
  #target(target: ColumnTarget): boolean {
    const [index, path] = locate(this.variables, target), variable = this.variables[index];
    const hasNoFields = variable && !isRow(variable.type) && !isPseudoType(variable.type);
    if (!variable || (hasNoFields && typeof path[0] === "string")) {
      const names = [target.name, ...target.path.filter((part) => typeof part === "string")];
      throw syntaxError(`"${names.join(".")}" is not a known variable`, target.pos);
    }
    if (variable.constant) {
      throw new SqlError("22005", `variable "${variable.name}" is declared CONSTANT`, {
        position: target.pos,
      });
    }
    return path.length === 0 && isRow(variable.type);
  }

  #scalar(target: ColumnTarget): void {
    if (this.#target(target)) {
      throw syntaxError(`"${target.name}" is not a scalar variable`, target.pos);
    }
  }

  /** One record, or a list of other variables. */
  #targets([first, ...rest]: ColumnTarget[]): void {
    if (first && this.#target(first) && rest[0]) {
      throw syntaxError("record variable cannot be part of multiple-item INTO list", rest[0].pos);
    }
    for (const target of rest) this.#scalar(target);
  }

  #cursor(name: string): Variable {
    const variable = this.variables[lookUp(this.variables, name)];
    if (!variable) throw syntaxError(`"${name}" is not a known variable`);
    if (variable.type.oid === refcursor.oid) return variable;
    throw new SqlError("42804", `variable "${name}" must be of type cursor or refcursor`);
  }

  #open({ name, args, source }: Of<Step, "open">): void {
    const { cursor } = this.#cursor(name);
    if (cursor && source) throw syntaxError('syntax error at or near "for"');
    if (cursor) return checkArguments(name, cursor, args);
    if (!source || args.length > 0) {
      throw syntaxError(`syntax error, expected "FOR" at or near "${args[0] ? "(" : ";"}"`);
    }
  }

  #iteration(iteration: Iteration, label: string | undefined): void {
    if (iteration.kind === "while") return;
    const { kind, targets } = iteration, first = targets[0]!;
    if (targets.length > 1) this.#targets(targets);

    if (kind === "range" || kind === "cursor") {
      if (targets.length > 1) {
        const loop = kind === "range" ? "integer" : "cursor";
        throw syntaxError(`${loop} FOR loop must have only one target variable`, first.pos);
      }
      if (iteration.kind === "cursor") this.#cursorLoop(iteration);
      const type = kind === "range" ? t.int4 : t.record;
      return void this.variables.push({ name: first.name, label, type, typmod: -1 });
    }

    if (locate(this.variables, first)[0] >= 0) return void this.#target(first);
    const problem = kind === "query"
      ? "loop over rows must be a record variable or list of scalar variables"
      : "FOREACH must be a known variable or list of variables";
    throw syntaxError(`loop variable of ${problem}`, first.pos);
  }

  #cursorLoop({ name, args }: Of<Iteration, "cursor">): void {
    const { cursor } = this.#cursor(name);
    if (!cursor) throw syntaxError("cursor FOR loop must use a bound cursor variable");
    checkArguments(name, cursor, args);
  }

  #jump({ kind, label }: Of<Step, "exit" | "continue">): void {
    const target = this.#enclosing.findLast((one) =>
      label ? one.label === label : one.kind === "loop"
    );
    if (target?.kind === "loop" || (target && kind === "exit")) return;
    if (target) throw syntaxError(`block label "${label}" cannot be used in CONTINUE`);
    if (label) {
      throw syntaxError(
        `there is no label "${label}" attached to any block or loop enclosing this statement`,
      );
    }
    const unless = kind === "exit" ? ", unless it has a label" : "";
    throw syntaxError(`${kind.toUpperCase()} cannot be used outside a loop${unless}`);
  }
}

/** `variables` are those that exist before the first declaration. */
export function checkProgram(
  backend: PlpgsqlContext,
  routine: Routine,
  root: Step,
  variables: Variable[],
  isNew: boolean,
): void {
  const checker = new Checker(backend, routine, variables, isNew);
  try {
    checker.check([root]);
  } catch (error) {
    if (error instanceof SqlError) error.fields.position ??= checker.pos;
    throw error;
  }
}
