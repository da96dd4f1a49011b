/**
 * Lets a user's bundler leave out the constants and functions of a chunk that the program does not use.
 *
 * A bundler keeps a top-level statement that might have an effect, and all that it names. It suspects
 * every call, spread and property access, so one table of options can keep a whole parser. Only what
 * is known to have no effect is marked here. Any other call needs a mark in the source.
 */
import ts from "npm:typescript@5.9.3";
import { parseScript } from "./rewrite.ts";

type Call = ts.CallExpression | ts.NewExpression;
type Edit = [start: number, end: number, text: string];

const MARK = "/*@__PURE__*/";
const STREAM_CLASS = /^(?:Readable|Transform|Writable)Stream$/;
const NAMING = /^__name\((?<own>[\w$]+), (?<rest>"[\w$]+"\);)$/;

/** Functions and classes that only return a value. */
const PURE_FUNCTIONS: ReadonlySet<string> = new Set([
  ...["Array", "BigInt", "DataView", "Map", "Number", "Proxy", "RegExp", "Set", "String", "Symbol"],
  ...["Float64Array", "Int32Array", "Uint8Array", "Uint16Array", "Uint32Array"],
  ...["AsyncLocalStorage", "TextDecoder", "TextEncoder", "URL", "WeakMap", "parseInt"],
  // Rules for options.
  ...["either", "guarding", "integer", "numeric", "oneOf", "whole"],
  // Calls that `rewrite.ts` has added.
  ...["moduleUrl", "withIteratorMethods"],
]);

/** Methods of built-ins that change nothing. */
const PURE_METHODS: ReadonlySet<string> = new Set([
  ...["charCodeAt", "create", "encode", "entries", "filter", "flatMap", "for", "from"],
  ...["fromEntries", "join", "keys", "map", "of", "raw", "reduce", "repeat", "split", "values"],
]);

/** The position of the argument that a method calls. */
const CALLBACKS: Readonly<Record<string, number>> = {
  filter: 0,
  flatMap: 0,
  from: 1,
  map: 0,
  reduce: 0,
};

function isCall(node: ts.Node): node is Call {
  return ts.isCallExpression(node) || ts.isNewExpression(node);
}

function isMarked(node: ts.Node): boolean {
  return node.getSourceFile().text.slice(node.pos, node.getStart()).includes("@__PURE__");
}

/** Returns the nodes that are evaluated with an expression, which leaves out the bodies of functions. */
function evaluatedIn(node: ts.Node, found: ts.Node[] = []): ts.Node[] {
  found.push(node);
  if (!ts.isFunctionLike(node)) ts.forEachChild(node, (child) => void evaluatedIn(child, found));
  else if (node.name && ts.isComputedPropertyName(node.name)) evaluatedIn(node.name, found);
  return found;
}

function isPureCallee(callee: ts.Expression, parameters: readonly ts.Expression[]): boolean {
  // Rolldown numbers the names that clash.
  if (ts.isIdentifier(callee)) return PURE_FUNCTIONS.has(callee.text.replace(/\$\d+$/, ""));
  if (!ts.isPropertyAccessExpression(callee)) return false;

  const method = callee.name.text;
  // These two change an object, so it has to be a new one.
  if (method === "fill") return ts.isNewExpression(callee.expression);
  if (method === "freeze") {
    return parameters.every((value) =>
      ts.isObjectLiteralExpression(value) || ts.isArrayLiteralExpression(value)
    );
  }
  if (!PURE_METHODS.has(method)) return false;

  const callback = parameters[CALLBACKS[method] ?? -1];
  if (callback === undefined) return true;
  return ts.isArrowFunction(callback) ? isPure(callback.body) : isPureCallee(callback, []);
}

function hasEffect(node: ts.Node): boolean {
  if (isCall(node)) return !isMarked(node) && !isPureCallee(node.expression, node.arguments ?? []);
  if (ts.isTaggedTemplateExpression(node)) return !isPureCallee(node.tag, []);
  if (ts.isBinaryExpression(node)) {
    const { kind } = node.operatorToken;
    return kind >= ts.SyntaxKind.FirstAssignment && kind <= ts.SyntaxKind.LastAssignment;
  }
  if (ts.isPrefixUnaryExpression(node) || ts.isPostfixUnaryExpression(node)) {
    return [ts.SyntaxKind.PlusPlusToken, ts.SyntaxKind.MinusMinusToken].includes(node.operator);
  }
  // A class would also lose the name that it has from its variable.
  return ts.isAwaitExpression(node) || ts.isDeleteExpression(node) || ts.isClassLike(node);
}

function isPure(node: ts.Node): boolean {
  return !evaluatedIn(node).some(hasEffect);
}

/** Tells whether a bundler suspects a node of calling a getter, an iterator or `valueOf()`. */
function mayRunCode(node: ts.Node): boolean {
  if (ts.isPropertyAccessExpression(node)) {
    return !isCall(node.parent) || node.parent.expression !== node;
  }
  if (ts.isBinaryExpression(node)) return evaluatedIn(node).some(ts.isIdentifier);
  return ts.isElementAccessExpression(node) || ts.isSpreadElement(node) ||
    ts.isSpreadAssignment(node) || ts.isTemplateExpression(node) ||
    ts.isTaggedTemplateExpression(node) || ts.isComputedPropertyName(node);
}

function wrap(value: ts.Node): Edit {
  return [value.pos, value.end, ` ${MARK}(() => (${value.getFullText().trimStart()}))()`];
}

/** A mark covers the callee but not the arguments, so some values are put into a marked function. */
function markValue(value: ts.Expression): Edit[] {
  if (!isPure(value)) return [];

  const nodes = evaluatedIn(value);
  const unmarked = nodes.filter((node) => isCall(node) && !isMarked(node));
  if (!nodes.some(mayRunCode) && unmarked.every((call) => call === value)) {
    return unmarked.map((call) => [call.getStart(), call.getStart(), MARK]);
  }
  return [wrap(value)];
}

/** A bundler also keeps a class that extends a global which it does not know. */
function markBase({ heritageClauses }: ts.ClassExpression): Edit[] {
  const base = heritageClauses?.[0]?.types[0];
  return base !== undefined && STREAM_CLASS.test(base.getText()) ? [wrap(base)] : [];
}

function markVariables({ declarationList }: ts.VariableStatement): Edit[] {
  return declarationList.declarations.flatMap(({ name, initializer }) => {
    if (!ts.isIdentifier(name) || initializer === undefined) return [];
    return ts.isClassExpression(initializer) ? markBase(initializer) : markValue(initializer);
  });
}

/**
 * A chunk starts with calls that restore the names of renamed functions. Each becomes a constant that
 * holds its function, so the function can still be used before the place where it was declared.
 */
function joinWithName(statement: ts.Statement, file: ts.SourceFile): Edit[] {
  const { own, rest } = NAMING.exec(statement.getText())?.groups ?? {};
  if (own === undefined) return [];
  const declaration = file.statements.filter(ts.isFunctionDeclaration)
    .find(({ name }) => name?.text === own);
  if (declaration === undefined) return [];

  const unnamed = declaration.getText().replace(`${own}(`, "(");
  return [
    [statement.getStart(), statement.end, `const ${own} = ${MARK}__name(${unnamed}, ${rest}`],
    [declaration.getStart(), declaration.end, ""],
  ];
}

/** Returns the code of a chunk with the marks. It behaves as before. */
export function withPureMarks(code: string): string {
  const file = parseScript(code);
  const edits = file.statements.flatMap((statement) =>
    ts.isVariableStatement(statement) ? markVariables(statement) : joinWithName(statement, file)
  ).sort(([one], [other]) => one - other);

  const parts: string[] = [];
  let position = 0;
  for (const [start, end, text] of edits) {
    parts.push(code.slice(position, start), text);
    position = end;
  }
  return parts.join("") + code.slice(position);
}
