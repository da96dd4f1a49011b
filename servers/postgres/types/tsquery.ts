/** `tsquery`: lexemes combined by Boolean and phrase operators (PostgreSQL 15, section 8.11.2). */
import { binaryForm, invalidBinary, type Reader, type Writer } from "./binary.ts";
import { invalidParameter, tooDeep } from "./errors.ts";
import { identity } from "./identity.ts";
import { compareText } from "./text.ts";
import { LexemeScanner, MAX_POSITION, quoteLexeme, WEIGHTS } from "./tsvector.ts";
import type { CallContext, Type } from "./type.ts";

export interface Term {
  readonly kind: "term";
  readonly lexeme: string;
  readonly isPrefix: boolean;
  /** One bit for each weight that matches; 0 for all. */
  readonly weights: number;
}

export interface Operation {
  readonly kind: "not" | "and" | "or" | "phrase";
  /** One for `not`, else two. */
  readonly operands: readonly QueryNode[];
  /** How many positions the second operand of a phrase follows the first. */
  readonly distance: number;
  readonly depth: number;
}

export type QueryNode = Term | Operation;

/** A query without a root matches nothing. */
export interface TsQuery {
  readonly root: QueryNode | undefined;
}

const MAX_DEPTH = 1_000;
const PRECEDENCE = { or: 1, and: 2, phrase: 3, not: 4 };
/** The operators in the order of their codes in the binary form, which start at 1. */
const CODES = ["not", "and", "or", "phrase"] as const;

export function operation(
  kind: Operation["kind"],
  operands: readonly QueryNode[],
  distance = 1,
): Operation {
  const depth = 1 + Math.max(...operands.map((node) => node.kind === "term" ? 0 : node.depth));
  if (depth > MAX_DEPTH) throw tooDeep();
  if (distance < 0 || distance > MAX_POSITION + 1) {
    throw invalidParameter(
      "distance in phrase operator must be an integer value between zero and 16384 inclusive",
    );
  }
  return { kind, operands, distance, depth };
}

/** All nodes in the order of the binary form: each before its operands, the second operand first. */
export function nodesOf({ root }: TsQuery): QueryNode[] {
  const nodes: QueryNode[] = [];
  const pending: QueryNode[] = [];
  for (let node = root; node !== undefined; node = pending.pop()) {
    nodes.push(node);
    if (node.kind !== "term") pending.push(...node.operands);
  }
  return nodes;
}

export function termsOf(query: TsQuery): Term[] {
  return nodesOf(query).filter((node) => node.kind === "term");
}

function readOperand(scanner: LexemeScanner, depth: number): QueryNode {
  if (depth > MAX_DEPTH) throw tooDeep();
  if (scanner.skipSpace().done) throw scanner.error("no operand");
  if (scanner.accept("!")) return operation("not", [readOperand(scanner, depth + 1)]);
  if (scanner.accept("(")) {
    const inner = readExpression(scanner, 0, depth + 1);
    if (!scanner.accept(")")) throw scanner.error();
    return inner;
  }
  const end = /[\s:!&|()<]/;
  if (end.test(scanner.peek()!)) throw scanner.error();
  const lexeme = scanner.lexeme(end);
  const flags = scanner.match(/:[a-d*]*/iy)?.[0].toUpperCase() ?? "";
  const weights = [...WEIGHTS].reduce((bits, name, i) => bits | +flags.includes(name) << i, 0);
  return { kind: "term", lexeme, isPrefix: flags.includes("*"), weights };
}

function readExpression(scanner: LexemeScanner, above: number, depth: number): QueryNode {
  let left = readOperand(scanner, depth);
  while (true) {
    const next = scanner.skipSpace().peek();
    const kind = next === "&" ? "and" : next === "|" ? "or" : "phrase";
    const symbol = PRECEDENCE[kind] > above && scanner.match(/[&|]|<(?:-|(\d+))>(?!$)/y);
    if (!symbol) return left;
    const right = readExpression(scanner, PRECEDENCE[kind], depth + 1);
    left = operation(kind, [left, right], Number(symbol[1] ?? 1));
  }
}

export function emptyQuery(text: string, context: CallContext): TsQuery {
  context.notice("NOTICE", "00000", `text-search query doesn't contain lexemes: "${text}"`);
  return { root: undefined };
}

function formatNode(node: QueryNode, least: number): string {
  if (node.kind === "term") {
    const weights = [...WEIGHTS].filter((_, i) => node.weights >> i & 1).reverse().join("");
    const flags = (node.isPrefix ? "*" : "") + weights;
    return quoteLexeme(node.lexeme) + (flags && `:${flags}`);
  }
  const { kind, operands: [left, right], distance } = node;
  const precedence = PRECEDENCE[kind];
  if (kind === "not") return `!${formatNode(left!, precedence)}`;
  const symbol = { and: "&", or: "|", phrase: `<${distance === 1 ? "-" : distance}>` }[kind];
  const second = formatNode(right!, precedence + Number(kind === "phrase"));
  const text = `${formatNode(left!, precedence)} ${symbol} ${second}`;
  return precedence < least ? `( ${text} )` : text;
}

export function formatQuery({ root }: TsQuery): string {
  return root === undefined ? "" : formatNode(root, 0);
}

function receiveNode(reader: Reader, context: CallContext, depth: number): QueryNode {
  if (depth > MAX_DEPTH) throw tooDeep();
  const [tag, code] = [reader.int(1), reader.int(1)];
  if (tag === 1 && code >> 4 === 0) {
    return {
      kind: "term",
      weights: code,
      isPrefix: reader.int(1) !== 0,
      lexeme: reader.cstring(context),
    };
  }
  const kind = CODES[code - 1];
  if (tag !== 2 || kind === undefined) throw invalidBinary();
  const distance = kind === "phrase" ? reader.int(2) : 1;
  const last = receiveNode(reader, context, depth + 1);
  const operands = kind === "not" ? [last] : [receiveNode(reader, context, depth + 1), last];
  return operation(kind, operands, distance);
}

function sendNodes(writer: Writer, query: TsQuery, context: CallContext): void {
  const nodes = nodesOf(query);
  writer.int(4, nodes.length);
  for (const node of nodes) {
    if (node.kind === "term") {
      writer.int(1, 1).int(1, node.weights).int(1, +node.isPrefix).cstring(node.lexeme, context);
    } else writer.int(1, 2).int(1, CODES.indexOf(node.kind) + 1);
    if (node.kind === "phrase") writer.int(2, node.distance);
  }
}

/** Equality goes by shape and lexemes, not by weights and prefixes. */
function hashKey(query: TsQuery): string {
  return nodesOf(query).map((node) =>
    node.kind === "term" ? quoteLexeme(node.lexeme) : node.kind + node.distance
  ).join();
}

export const tsquery: Type<TsQuery> = {
  ...identity("tsquery", [3615, 3645], "U", -1),
  parse(text, context) {
    const scanner = new LexemeScanner(text, "tsquery", context.readsStored);
    if (scanner.skipSpace().done) return emptyQuery(text, context);
    const root = readExpression(scanner, 0, 0);
    if (!scanner.done) throw scanner.error();
    return { root };
  },
  format: formatQuery,
  ...binaryForm<TsQuery>(
    (reader, context) => ({
      root: reader.int(4) === 0 ? undefined : receiveNode(reader, context, 0),
    }),
    sendNodes,
  ),
  compare: (a, b) => nodesOf(a).length - nodesOf(b).length || compareText(hashKey(a), hashKey(b)),
  hashKey,
};
