/** The templates in the labels and annotations of alerts. */
import { messageOf } from "../../../_internal/message_of.ts";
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
import type { LabelList, NativeHistogram } from "../../series/internal.ts";
import { FUNCTIONS, mapOf, sampleValue, type TemplateContext } from "./_template_functions.ts";

const VARIABLES = {
  $labels: "Labels",
  $value: "Value",
  $externalLabels: "ExternalLabels",
  $externalURL: "ExternalURL",
} as const;
const MAX_STEPS = 100_000, MAX_CALL_DEPTH = 100;

/** The variables in sight, the innermost last. The dot is one of them. */
type Scope = [name: string, value: Value][];
type Jump = "break" | "continue" | undefined;

export class Template {
  readonly #nodes: readonly Node[];
  readonly #definitions: ReadonlyMap<string, readonly Node[]>;

  /** @throws {TemplateError} If it is malformed, or names an unknown function or variable. */
  constructor(readonly source: string) {
    const isFunction = (name: string) => Object.hasOwn(FUNCTIONS, name) || isLogical(name);
    const parser = new TemplateParser(source, Object.keys(VARIABLES), isFunction);
    this.#nodes = parser.parse();
    this.#definitions = parser.definitions;
  }

  get isConstant(): boolean {
    return !this.source.includes("{{");
  }

  /** A failure becomes the result, as in Prometheus: a broken message must not hide an alert. */
  async expand(
    labels: LabelList,
    value: number | NativeHistogram,
    context: TemplateContext,
  ): Promise<string> {
    if (this.isConstant) return this.source;
    const members = {
      Labels: mapOf(labels),
      ExternalLabels: mapOf(context.externalLabels),
      ExternalURL: context.externalUrl,
      Value: sampleValue(value),
    };
    const text = () => `{${Object.values(members).map(print).join(" ")}}`;
    const data = new Struct("alert", members, text), scope: Scope = [["$", data], [".", data]];
    for (const [name, field] of Object.entries(VARIABLES)) scope.push([name, members[field]]);
    const expansion = new Expansion(this.#definitions, context);
    try {
      await expansion.run(this.#nodes, scope);
      return expansion.output.toWellFormed();
    } catch (error) {
      return `<error expanding template: ${messageOf(error)}>`;
    }
  }
}

function isLogical(name: string): boolean {
  return name === "and" || name === "or";
}

function entriesOf(value: Value): [key: Value, item: Value][] {
  if (value instanceof Map) return sortedEntries(value);
  if (Array.isArray(value)) return value.map((item, i) => [BigInt(i), item]);
  if (value === undefined) return [];
  if (typeof value !== "bigint" || value > MAX_STEPS) fail(`cannot range over ${print(value)}`);
  return Array.from({ length: Number(value) }, (_, i) => [BigInt(i), BigInt(i)]);
}

function fieldOf(owner: Value, name: string, args: Value[]): Value {
  if (owner instanceof Map && args.length === 0) return owner.get(name) ?? "";
  if (owner instanceof Struct && Object.hasOwn(owner.members, name)) {
    const member = owner.members[name];
    checkCount(name, typeof member === "function" ? member.length : 0, args);
    return typeof member === "function" ? member(...args) : member;
  }
  fail(`can't evaluate field ${name} in type ${typeOf(owner)}`);
}

function checkCount(name: string, wanted: number, args: Value[]): void {
  if (args.length === wanted) return;
  fail(`wrong number of args for ${name}: want ${wanted} got ${args.length}`);
}

class Expansion {
  output = "";
  readonly #definitions: ReadonlyMap<string, readonly Node[]>;
  readonly #context: TemplateContext;
  #steps = 0;
  #depth = 0;

  constructor(definitions: ReadonlyMap<string, readonly Node[]>, context: TemplateContext) {
    this.#definitions = definitions;
    this.#context = context;
  }

  async run(nodes: readonly Node[], scope: Scope): Promise<Jump> {
    if ((this.#steps += nodes.length + 1) > MAX_STEPS) fail(`it takes over ${MAX_STEPS} steps`);
    for (const node of nodes) {
      if (node.kind === "text") this.output += node.text;
      else if (node.kind === "action") {
        const value = await this.#pipeline(node.pipeline, scope);
        if (node.pipeline.variables.length === 0) this.output += print(value ?? "<no value>");
      } else if (node.kind === "template") {
        const body = this.#definitions.get(node.name) ?? fail(`no such template "${node.name}"`);
        const value = node.pipeline && await this.#pipeline(node.pipeline, scope);
        if (++this.#depth > MAX_CALL_DEPTH) fail("exceeded maximum template depth");
        await this.run(body, [["$", value], [".", value]]);
        this.#depth--;
      } else {
        const jump = "body" in node ? await this.#branch(node, [...scope]) : node.kind;
        if (jump) return jump;
      }
      checkLength(this.output.length);
    }
  }

  async #branch({ kind, pipeline, body, otherwise }: Branch, scope: Scope): Promise<Jump> {
    const value = await this.#pipeline(pipeline, scope);
    if (kind !== "range") {
      if (!isTrue(value)) return await this.run(otherwise, scope);
      return await this.run(body, kind === "with" ? [...scope, [".", value]] : scope);
    }
    const entries = entriesOf(value), { variables } = pipeline;
    for (const entry of entries) {
      variables.forEach((name, i) => find(scope, name)[1] = entry.at(i - variables.length));
      if (await this.run(body, [...scope, [".", entry[1]]]) === "break") break;
    }
    return entries.length === 0 ? await this.run(otherwise, scope) : undefined;
  }

  async #pipeline({ variables, isAssignment, commands }: Pipeline, scope: Scope): Promise<Value> {
    let piped: Value[] = [];
    for (const command of commands) piped = [await this.#command(command, piped, scope)];
    for (const name of variables) {
      if (isAssignment) find(scope, name)[1] = piped[0];
      else scope.push([name, piped[0]]);
    }
    return piped[0];
  }

  async #command(command: readonly Operand[], piped: Value[], scope: Scope): Promise<Value> {
    const first = command[0]!, args: Value[] = [];
    const logic = first.kind === "function" && isLogical(first.name) ? first.name : undefined;
    for (const operand of command.slice(1)) {
      args.push(await this.#command([operand], [], scope));
      if (logic && isTrue(args.at(-1)) === (logic === "or")) return args.at(-1);
    }
    args.push(...piped);
    if (logic) return args.length > 0 ? args.at(-1) : fail(`${logic} needs an argument`);
    const { fields } = first, ownArgs = fields.length === 0 ? args : [];
    let value: Value;
    if (first.kind === "function") value = await this.#call(first.name, ownArgs);
    else if (ownArgs.length > 0) fail("can't give argument to non-function");
    else if (first.kind === "constant") value = first.value;
    else if (first.kind === "pipeline") value = await this.#pipeline(first.pipeline, scope);
    else value = find(scope, first.name)[1];
    return fields.reduce<Value>(
      (owner, name, i) => fieldOf(owner, name, i === fields.length - 1 ? args : []),
      value,
    );
  }

  async #call(name: string, args: Value[]): Promise<Value> {
    const run = FUNCTIONS[name]!;
    if (run.length > 0) checkCount(name, run.length, args);
    try {
      const result = await run.apply(this.#context, args);
      if (typeof result === "string") checkLength(result.length);
      return result;
    } catch (error) {
      fail(`error calling ${name}: ${messageOf(error)}`);
    }
  }
}

function find(scope: Scope, name: string): Scope[number] {
  return scope.findLast(([known]) => known === name) ?? fail(`undefined variable "${name}"`);
}
