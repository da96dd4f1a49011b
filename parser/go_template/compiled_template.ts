/** Runs Go's templates. Some run for every line of a log, so they are compiled to closures. */
import { messageOf } from "../../_internal/message_of.ts";
import { parse } from "./parse.ts";
import type { BranchNode, Node, Operand, Pipe } from "./syntax/internal.ts";
import {
  checkLength,
  fail,
  isTrue,
  print,
  sortedEntries,
  TemplateError,
  typeOf,
} from "./values.ts";
import type { Struct, Value } from "./values.ts";

/** A function needs as many arguments as it names, and takes more only if it names none. */
export type Functions<Self> = Readonly<Record<string, (this: Self, ...args: Value[]) => Value>>;

interface State {
  readonly self: never;
  readonly template: CompiledTemplate<never>;
  /** The variables in sight, the innermost last. The dot is one of them. */
  variables: { readonly name: string; value: Value }[];
  output: string;
  steps: number;
  depth: number;
}

type Term = (state: State, args: Value[]) => Value;
type Step = (state: State) => "break" | "continue" | void;

const MAX_CALL_DEPTH = 100;

function variable({ variables }: State, name: string) {
  return variables.findLast((it) => it.name === name) ?? fail(`undefined variable "${name}"`);
}

function call(
  name: string,
  run: (this: never, ...args: Value[]) => Value,
  self: never,
  args: Value[],
) {
  if (run.length > 0 && args.length !== run.length) {
    fail(`wrong number of args for ${name}: want ${run.length} got ${args.length}`);
  }
  const result = run.apply(self, args);
  if (typeof result === "string") checkLength(result.length);
  return result;
}

/** Maps and lists can have members too. */
function member(owner: Value, name: string, args: Value[]): Value {
  const members = (owner as Partial<Struct> | undefined)?.members;
  if (members && Object.hasOwn(members, name)) {
    const found = members[name];
    return typeof found === "function" ? call(name, found, undefined as never, args) : found;
  }
  if (owner instanceof Map) return owner.get(name) ?? "";
  fail(`can't evaluate field ${name} in type ${typeOf(owner)}`);
}

function compileCall(name: string): Term {
  return ({ template, self }, args) => {
    try {
      return call(name, template.functions[name]!, self, args);
    } catch (error) {
      fail(
        `error calling ${name}: ${messageOf(error)}`,
        error instanceof TemplateError ? error.code : undefined,
      );
    }
  };
}

function compileBase({ base }: Operand): Term {
  switch (base.kind) {
    case "literal":
      return () => base.value as Value;
    case "dot":
      return (state) => variable(state, ".").value;
    case "variable":
      return (state) => variable(state, base.name).value;
    case "function":
      return compileCall(base.name);
    case "pipe":
      return compilePipeline(base.pipe);
  }
}

function compileOperand(operand: Operand): Term {
  return operand.path.reduce<Term>(
    (owner, name) => (state, args) => member(owner(state, []), name, args),
    compileBase(operand),
  );
}

function compileCommand([first, ...rest]: readonly Operand[]): Term {
  const operands = rest.map(compileOperand);
  const { base } = first!;
  if (base.kind !== "function" || (base.name !== "and" && base.name !== "or")) {
    const run = compileOperand(first!);
    return (state, piped) => run(state, [...operands.map((it) => it(state, [])), ...piped]);
  }

  const decisive = base.name === "or";
  return (state, piped) => {
    let value: Value;
    for (const operand of operands) {
      if (isTrue(value = operand(state, [])) === decisive) return value;
    }
    return piped.length > 0 ? piped[0] : value;
  };
}

function compilePipeline({ commands, variables, declares }: Pipe): (state: State) => Value {
  const terms = commands.map(compileCommand);
  return (state) => {
    const [value] = terms.reduce<Value[]>((piped, term) => [term(state, piped)], []);
    for (const name of variables) {
      if (declares) state.variables.push({ name, value });
      else variable(state, name).value = value;
    }
    return value;
  };
}

function compileBranch({ keyword, pipe, body, otherwise }: BranchNode): Step {
  const subject = compilePipeline(pipe), yes = compile(body), no = compile(otherwise);
  const withDot = (state: State, value: Value) => {
    const outer = state.variables.push({ name: ".", value }) - 1, jump = yes(state);
    state.variables.length = outer;
    return jump;
  };
  const run: Step = (state) => {
    const value = subject(state);
    if (!isTrue(value)) return no(state);
    if (keyword !== "range") return keyword === "if" ? yes(state) : withDot(state, value);
    const isCount = typeof value === "bigint" && value <= state.template.maxSteps;
    const items = value instanceof Map
      ? sortedEntries(value)
      : Array.isArray(value)
      ? value.map((item, i) => [BigInt(i), item])
      : isCount
      ? Array.from({ length: Number(value) }, (_, i) => [BigInt(i), BigInt(i)])
      : fail(`range can't iterate over ${typeOf(value)}`);
    for (const item of items) {
      pipe.variables.forEach((name, i, all) =>
        variable(state, name).value = item.at(i - all.length)
      );
      if (withDot(state, item[1]) === "break") break;
    }
  };
  return (state) => {
    const outer = state.variables.length, jump = run(state);
    state.variables.length = outer;
    return jump;
  };
}

function compileInvocation(name: string, pipe: Pipe | undefined): Step {
  const argument = pipe && compilePipeline(pipe);
  return (state) => {
    const body = state.template.definitions.get(name) ?? fail(`no such template "${name}"`);
    const { variables } = state, value = argument?.(state);
    if (++state.depth > MAX_CALL_DEPTH) fail("exceeded maximum template depth");
    state.variables = [{ name: "$", value }, { name: ".", value }];
    body(state);
    state.variables = variables;
    state.depth--;
  };
}

function compileNode(node: Node): Step {
  if (node.kind === "text") return (state) => void (state.output += node.text);
  if (node.kind === "template") return compileInvocation(node.name, node.pipe);
  if (node.kind === "branch") return compileBranch(node);
  if (node.kind === "exit") return () => node.keyword;

  const run = compilePipeline(node.pipe);
  if (node.pipe.variables.length > 0) return (state) => void run(state);
  return (state) => {
    state.output += state.template.print(run(state) ?? "<no value>");
    checkLength(state.output.length);
  };
}

function compile(nodes: readonly Node[]): Step {
  const steps = nodes.map(compileNode);
  return (state) => {
    const { maxSteps } = state.template;
    if ((state.steps += steps.length + 1) > maxSteps) fail(`it takes over ${maxSteps} steps`);
    checkLength(state.output.length);
    for (const step of steps) {
      const jump = step(state);
      if (jump) return jump;
    }
  };
}

export class CompiledTemplate<Self> {
  /** The named templates that it can call: at first, its own. */
  definitions: ReadonlyMap<string, Step>;
  /** Turns the value of an action into its output. */
  print: (value: Value) => string = print;
  readonly #run: Step;

  /** @throws {TemplateError} If it is malformed, or names an unknown function or variable. */
  constructor(
    source: string,
    readonly functions: Functions<Self>,
    readonly variables: string[] = [],
    readonly maxSteps = 100_000,
  ) {
    const isFunction = (it: string) => Object.hasOwn(functions, it) || /^(?:and|or)$/.test(it);
    const parsed = parse(source, variables, isFunction);
    this.#run = compile(parsed.body);
    this.definitions = new Map(Array.from(parsed.definitions, ([it, body]) => [it, compile(body)]));
  }

  /** `values` are those of its variables. Throws if a function fails, or the result is too long. */
  run(data: Value, self: Self, values: readonly Value[] = []): string {
    const variables = [{ name: "$", value: data }, { name: ".", value: data }];
    this.variables.forEach((name, i) => variables.push({ name, value: values[i] }));
    const state = {
      self: self as never,
      template: this,
      variables,
      output: "",
      steps: 0,
      depth: 0,
    };
    this.#run(state);
    return state.output.toWellFormed();
  }

  /** A failure becomes the result, as in Prometheus: a broken message must not hide an alert. */
  runOrExplain(data: Value, self: Self, values?: readonly Value[]): string {
    try {
      return this.run(data, self, values);
    } catch (error) {
      return `<error expanding template: ${messageOf(error)}>`;
    }
  }
}
