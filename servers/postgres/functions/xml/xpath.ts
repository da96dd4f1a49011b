/** Compiles XPath 1.0 to closures. It lacks the `namespace` axis and `id()`. */
import { SqlError } from "../../sql_error.ts";
import { raise } from "../../types/errors.ts";
import { Scanner } from "../../types/scanner.ts";
import type { CallContext } from "../../types/type.ts";
import type { XmlNode } from "../../types/xml.ts";
import { isDeclaration, isText, localName, namespaceOf, subtree, XML_NAMESPACE } from "./nodes.ts";
import {
  asBoolean,
  asNodes,
  asNumber,
  CORE_FUNCTIONS,
  type Focus,
  inDocumentOrder,
  invalidPath,
  OPERATORS,
  type PathValue,
} from "./xpath_values.ts";

type Evaluator = (focus: Focus) => PathValue;
type Axis = (node: XmlNode) => XmlNode[];

const MAX_DEPTH = 200;
const NAME = String.raw`[\p{L}_][\p{L}\p{M}\d_.-]*`;
const TOKEN = new RegExp(
  String.raw`"[^"]*"|'[^']*'|\d+\.?\d*|\.\d+|${NAME}(?::(?:${NAME}|\*))?|//|::|\.\.|[!<>]=|.`,
  "suy",
);

function ancestors(node: XmlNode): XmlNode[] {
  const found = [];
  for (let at: XmlNode | undefined = node; at; at = at.parent) found.push(at);
  return found;
}

const siblings = (node: XmlNode) => node.kind === "attribute" ? [] : node.parent?.children ?? [];
const later: Axis = (node) => siblings(node).filter(({ order }) => order > node.order);
const earlier: Axis = (node) => siblings(node).filter(({ order }) => order < node.order).reverse();

/** Each lists its nodes from the nearest. */
const AXES = new Map(Object.entries<Axis>({
  self: (node) => [node],
  child: ({ children }) => children,
  parent: ({ parent }) => parent ? [parent] : [],
  attribute: ({ attributes }) => attributes.filter((one) => !isDeclaration(one)),
  descendant: (node) => subtree(node).slice(1),
  "descendant-or-self": subtree,
  ancestor: (node) => ancestors(node).slice(1),
  "ancestor-or-self": ancestors,
  "following-sibling": later,
  "preceding-sibling": earlier,
  following: (node) => ancestors(node).flatMap(later).flatMap(subtree),
  preceding: (node) => ancestors(node).flatMap(earlier).flatMap((one) => subtree(one).reverse()),
}));

const KIND_TESTS = new Map(Object.entries<(node: XmlNode) => boolean>({
  node: () => true,
  text: isText,
  comment: ({ kind }) => kind === "comment",
  "processing-instruction": ({ kind }) => kind === "instruction",
}));

class PathCompiler {
  readonly #tokens: string[] = [];
  #at = 0;
  #depth = 0;

  constructor(
    source: string,
    readonly namespaces: ReadonlyMap<string, string>,
    readonly context: CallContext,
  ) {
    for (const scanner = new Scanner(source); !scanner.skipSpace().done;) {
      this.#tokens.push(scanner.match(TOKEN)![0]);
    }
  }

  whole(): Evaluator {
    const evaluate = this.#expression();
    return this.#at === this.#tokens.length ? evaluate : raise(invalidPath());
  }

  #peek(ahead = 0): string {
    return this.#tokens[this.#at + ahead] ?? "";
  }

  #next(): string {
    return this.#tokens[this.#at++] ?? raise(invalidPath());
  }

  #accept(token: string): boolean {
    return this.#peek() === token && ++this.#at > 0;
  }

  #expect(token: string): void {
    if (!this.#accept(token)) throw invalidPath();
  }

  #expression(level = 0): Evaluator {
    if (++this.#depth > MAX_DEPTH * OPERATORS.length) {
      throw new SqlError("54001", "the XPath expression is nested too deeply");
    }
    const evaluate = this.#operation(level);
    this.#depth--;
    return evaluate;
  }

  #operation(level: number): Evaluator {
    const operators = OPERATORS[level];
    if (!operators) return this.#path();
    if ("|" in operators && this.#accept("-")) {
      const operand = this.#expression(level);
      return (focus) => -asNumber(operand(focus));
    }
    const first = this.#expression(level + 1);
    const rest: [(typeof operators)[string], Evaluator][] = [];
    while (Object.hasOwn(operators, this.#peek())) {
      rest.push([operators[this.#next()]!, this.#expression(level + 1)]);
    }
    if (rest.length === 0) return first;
    return (focus) => rest.reduce((left, [run, right]) => run(left, right(focus)), first(focus));
  }

  #primary(): Evaluator | undefined {
    const token = this.#peek();
    if (/^(?:["'].|\.?\d)/s.test(this.#peek())) {
      const value = /^["']/.test(this.#next()) ? token.slice(1, -1) : Number(token);
      return () => value;
    }
    if (this.#accept("(")) {
      const inner = this.#expression();
      this.#expect(")");
      return inner;
    }
    if (this.#peek(1) !== "(" || KIND_TESTS.has(token)) return undefined;
    const [least, most, run] = CORE_FUNCTIONS.get(token) ?? raise(invalidPath());
    const args: Evaluator[] = [];
    for (this.#at += 2; !this.#accept(")"); args.push(this.#expression())) {
      if (args.length > 0) this.#expect(",");
    }
    if (args.length < least || args.length > most) throw invalidPath();
    if (args.length === 0) args.push(({ node }) => [node]);
    return (focus) => run(focus, ...args.map((arg) => arg(focus)));
  }

  #path(): Evaluator {
    const atSlash = () => this.#peek() === "/" || this.#peek() === "//";
    let start = this.#primary();
    if (start && this.#peek() === "[") {
      const [all, filter] = [start, this.#predicates()];
      start = (focus) => filter(asNodes(all(focus)));
    }
    if (start && !atSlash()) return start;
    const steps: Axis[] = [];
    if (!start && atSlash()) {
      start = ({ node }) => ancestors(node).slice(-1);
      if (!/^[\p{L}_.*@]/u.test(this.#peek(1)) && this.#accept("/")) return start;
    } else if (!start) steps.push(this.#step());
    while (atSlash()) {
      if (this.#next() === "//") steps.push(subtree);
      steps.push(this.#step());
    }
    return (focus) =>
      steps.reduce(
        (nodes, step) => inDocumentOrder(nodes.flatMap(step)),
        start ? asNodes(start(focus)) : [focus.node],
      );
  }

  #step(): Axis {
    if (this.#accept(".")) return AXES.get("self")!;
    if (this.#accept("..")) return AXES.get("parent")!;
    let name = this.#accept("@") ? "attribute" : "child";
    if (this.#peek(1) === "::") [name] = [this.#next(), this.#next()];
    const axis = AXES.get(name) ?? raise(invalidPath());
    const test = this.#nodeTest(name === "attribute" ? name : "element");
    const filter = this.#predicates();
    return (node) => {
      this.context.checkInterrupt();
      return filter(axis(node).filter(test));
    };
  }

  #nodeTest(kind: XmlNode["kind"]): (node: XmlNode) => boolean {
    const token = this.#next();
    if (this.#accept("(")) {
      const test = KIND_TESTS.get(token) ?? raise(invalidPath());
      const target = this.#peek() === ")" ? undefined : this.#next().slice(1, -1);
      this.#expect(")");
      return (node) => test(node) && (target === undefined || node.name === target);
    }
    if (token === "*") return (node) => node.kind === kind;
    if (!/^[\p{L}_]/u.test(token)) throw invalidPath();
    const [local, prefix] = token.split(":").reverse();
    const uri = prefix === "xml" ? XML_NAMESPACE : prefix ? this.namespaces.get(prefix) : "";
    if (uri === undefined) throw invalidPath();
    return (node) =>
      node.kind === kind && (local === "*" || localName(node) === local) &&
      namespaceOf(node) === uri;
  }

  #predicates(): (nodes: XmlNode[]) => XmlNode[] {
    const tests: Evaluator[] = [];
    while (this.#accept("[")) {
      tests.push(this.#expression());
      this.#expect("]");
    }
    return (all) =>
      tests.reduce((nodes, test) =>
        nodes.filter((node, i) => {
          const value = test({ node, position: i + 1, size: nodes.length });
          return typeof value === "number" ? value === i + 1 : asBoolean(value);
        }), all);
  }
}

/** `namespaces` has the URI of each prefix that the path may use. */
export function compilePath(
  source: string,
  namespaces: ReadonlyMap<string, string>,
  context: CallContext,
): (node: XmlNode) => PathValue {
  if (source === "") throw new SqlError("22000", "empty XPath expression");
  const evaluate = new PathCompiler(source, namespaces, context).whole();
  return (node) => evaluate({ node, position: 1, size: 1 });
}
