/** Turns what users type into a `tsquery` (PostgreSQL 15, section 12.3.2). */
import { Scanner } from "../types/scanner.ts";
import {
  emptyQuery,
  operation,
  type QueryNode,
  type Term,
  type TsQuery,
  tsquery,
} from "../types/tsquery.ts";
import type { Configuration } from "./tokens.ts";

/** A query without its stop words, and the positions that they took up on either side of it. */
interface Padded {
  readonly node: QueryNode | undefined;
  readonly before: number;
  readonly after: number;
}

type Joint = "and" | "phrase";

function expand(configuration: Configuration, term: Term, joint: Joint): QueryNode | undefined {
  let node: QueryNode | undefined;
  let last = 0;
  for (const { lexeme, position = 0 } of configuration.tokens(term.lexeme)) {
    if (lexeme === undefined) continue;
    const next = { ...term, lexeme };
    node = node ? operation(joint, [node, next], joint === "and" ? 1 : position - last) : next;
    last = position;
  }
  return node;
}

function normalize(configuration: Configuration, node: QueryNode, joint: Joint): Padded {
  if (node.kind === "term") {
    return { node: expand(configuration, node, joint), before: 0, after: 0 };
  }
  const left = normalize(configuration, node.operands[0]!, joint);
  if (node.kind === "not") return { ...left, node: left.node && operation("not", [left.node]) };
  const right = normalize(configuration, node.operands[1]!, joint);
  if (node.kind !== "phrase") {
    if (!left.node || !right.node) return right.node ? right : left;
    return { node: operation(node.kind, [left.node, right.node]), before: 0, after: 0 };
  }
  const gap = left.after + node.distance + right.before;
  return {
    node: left.node && right.node
      ? operation("phrase", [left.node, right.node], gap)
      : left.node ?? right.node,
    before: left.node ? left.before : gap,
    after: right.node ? right.after : gap,
  };
}

function finish(configuration: Configuration, raw: QueryNode, joint: Joint): TsQuery {
  const root = normalize(configuration, raw, joint).node;
  if (root === undefined) {
    const message =
      "text-search query contains only stop words or doesn't contain lexemes, ignored";
    configuration.context.notice("NOTICE", "00000", message);
  }
  return { root };
}

const termOf = (lexeme: string): Term => ({ kind: "term", lexeme, isPrefix: false, weights: 0 });

/** A query in the syntax of `tsquery`. */
export function operatorQuery(configuration: Configuration, text: string): TsQuery {
  const { root } = tsquery.parse(text, configuration.context);
  return root ? finish(configuration, root, "phrase") : { root };
}

/** All words of a text, anywhere or as a phrase. */
export function plainQuery(configuration: Configuration, text: string, joint: Joint): TsQuery {
  if (text === "") return emptyQuery(text, configuration.context);
  return finish(configuration, termOf(text), joint);
}

/** Words, "quoted phrases", `or` and `-`. No text is a syntax error. */
export function webQuery(configuration: Configuration, text: string): TsQuery {
  if (text.trim() === "") return emptyQuery(text, configuration.context);
  const scanner = new Scanner(text);
  const alternatives: QueryNode[][] = [[]];
  while (!scanner.done) {
    const [, signs, quoted, bare] = scanner.match(
      /([\s!&|()<-]*)(?:"([^"]*)"?|(:?[^\s!&|()<":]*))[\s!&|()<]*/y,
    )!;
    let node: QueryNode = termOf(quoted ?? bare!);
    for (const sign of signs!) if (sign === "-") node = operation("not", [node]);
    alternatives.at(-1)!.push(node);
    if (scanner.match(/or(?=[^\p{L}\d_-]\s*\S)/iuy)) alternatives.push([]);
  }
  const join = (kind: "and" | "or", nodes: QueryNode[]) =>
    nodes.reduce((left, right) => operation(kind, [left, right]));
  return finish(configuration, join("or", alternatives.map((all) => join("and", all))), "phrase");
}
