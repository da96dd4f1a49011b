/**
 * The Go templates of `line_format` and `label_format`. They share their syntax and values with those
 * of alerts, but run for every line, so they are compiled to synchronous closures.
 */
import {
  type Branch,
  checkLength,
  fail,
  isTrue,
  type Node,
  type Operand,
  type Pipeline,
  print,
  sortedEntries,
  Struct,
  TemplateParser,
  typeOf,
  type Value,
} from "../../../parser/go_template/internal.ts";
import type { Line } from "./_line.ts";
import { LINE_FUNCTIONS } from "./_template_functions.ts";

interface State {
  readonly line: Line;
  /** The variables in sight, the innermost last. The dot is one of them. */
  readonly variables: { readonly name: string; value: Value }[];
  output: string;
  steps: number;
}

type Term = (state: State, args: Value[]) => Value;
type Step = (state: State) => "break" | "continue" | void;

const MAX_STEPS = 10_000;

function variable({ variables }: State, name: string) {
  return variables.findLast((it) => it.name === name) ?? fail(`undefined variable "${name}"`);
}

function member(owner: Value, name: string, args: Value[]): Value {
  if (owner instanceof Map) return owner.get(name) ?? "";
  if (!(owner instanceof Struct) || !Object.hasOwn(owner.members, name)) {
    fail(`can't evaluate field ${name} in type ${typeOf(owner)}`);
  }
  const found = owner.members[name];
  return typeof found === "function" ? found(...args) : found;
}

function compileCall(name: string): Term {
  const run = LINE_FUNCTIONS[name]!;
  return (state, args) => {
    if (run.length > 0 && args.length !== run.length) {
      fail(`wrong number of args for ${name}: want ${run.length} got ${args.length}`);
    }
    const result = run.apply(state.line, args);
    if (typeof result === "string") checkLength(result.length);
    return result;
  };
}

function compileOperand(operand: Operand): Term {
  const base: Term = operand.kind === "constant"
    ? () => operand.value
    : operand.kind === "pipeline"
    ? compilePipeline(operand.pipeline)
    : operand.kind === "variable"
    ? (state) => variable(state, operand.name).value
    : compileCall(operand.name);
  return operand.fields.reduce<Term>(
    (owner, name) => (state, args) => member(owner(state, []), name, args),
    base,
  );
}

function compileCommand([first, ...rest]: readonly Operand[]): Term {
  const operands = rest.map(compileOperand);
  if (first!.kind !== "function" || (first!.name !== "and" && first!.name !== "or")) {
    const run = compileOperand(first!);
    return (state, piped) => run(state, [...operands.map((it) => it(state, [])), ...piped]);
  }
  const decisive = first!.name === "or";
  return (state, piped) => {
    let value: Value;
    for (const operand of operands) {
      if (isTrue(value = operand(state, [])) === decisive) return value;
    }
    return piped.length > 0 ? piped[0] : value;
  };
}

function compilePipeline({ commands, variables, isAssignment }: Pipeline): (state: State) => Value {
  const terms = commands.map(compileCommand);
  return (state) => {
    const [value] = terms.reduce<Value[]>((piped, term) => [term(state, piped)], []);
    for (const name of variables) {
      if (isAssignment) variable(state, name).value = value;
      else state.variables.push({ name, value });
    }
    return value;
  };
}

function compileBranch({ kind, pipeline, body, otherwise }: Branch): Step {
  const subject = compilePipeline(pipeline), yes = compile(body), no = compile(otherwise);
  const withDot = (state: State, value: Value) => {
    const outer = state.variables.push({ name: ".", value }) - 1, jump = yes(state);
    state.variables.length = outer;
    return jump;
  };
  const run: Step = (state) => {
    const value = subject(state);
    if (!isTrue(value)) return no(state);
    if (kind !== "range") return kind === "if" ? yes(state) : withDot(state, value);
    const items = value instanceof Map
      ? sortedEntries(value)
      : Array.isArray(value)
      ? value.map((item, i) => [BigInt(i), item])
      : fail(`range can't iterate over ${typeOf(value)}`);
    for (const item of items) {
      pipeline.variables.forEach((name, i, all) =>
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

function compileNode(node: Node): Step {
  if (node.kind === "text") return (state) => void (state.output += node.text);
  if (node.kind === "template") fail("a template cannot call another template");
  if ("body" in node) return compileBranch(node);
  if (node.kind !== "action") return () => node.kind;
  const run = compilePipeline(node.pipeline);
  if (node.pipeline.variables.length > 0) return (state) => void run(state);
  return (state) => checkLength((state.output += print(run(state) ?? "<no value>")).length);
}

function compile(nodes: readonly Node[]): Step {
  const steps = nodes.map(compileNode);
  return (state) => {
    if ((state.steps += steps.length + 1) > MAX_STEPS) fail(`it takes over ${MAX_STEPS} steps`);
    checkLength(state.output.length);
    for (const step of steps) {
      const jump = step(state);
      if (jump) return jump;
    }
  };
}

export class LineTemplate {
  readonly #run: Step;

  /** @throws {TemplateError} If it is malformed, or names an unknown function. */
  constructor(source: string) {
    const isFunction = (name: string) =>
      Object.hasOwn(LINE_FUNCTIONS, name) || /^(?:and|or)$/.test(name);
    this.#run = compile(new TemplateParser(source, [], isFunction).parse());
  }

  /** @throws {Error} If a function fails, or the result is too long. */
  expand(line: Line): string {
    const variables = ["$", "."].map((name) => ({ name, value: line.labels }));
    const state = { line, variables, output: "", steps: 0 };
    this.#run(state);
    return state.output.toWellFormed();
  }
}
