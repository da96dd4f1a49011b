/**
 * Monkey: the language of "Writing An Interpreter In Go" and "Writing A Compiler In Go" (Thorsten Ball), with what a usable
 * language needs beside it, and five ways to run it that agree.
 *
 * Programs have no network, processes or files, except through what the host hands over.
 *
 * @example
 * ```ts
 * import { runMonkey } from "@groundwork/std/parser/monkey";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(runMonkey("let double = fn(x) { x * 2 }; double(21)", { maxSteps: 1000 }), 42);
 * ```
 *
 * @module
 */
export { childrenOf, depthOf, MAX_TREE_DEPTH } from "./ast.ts";
export type {
  ArrayNode,
  AssignNode,
  BlockNode,
  BooleanNode,
  BreakNode,
  CallNode,
  ContinueNode,
  Expression,
  ExpressionStatementNode,
  FloatNode,
  ForNode,
  FunctionNode,
  HashNode,
  HoleNode,
  IdentifierNode,
  IfNode,
  ImportNode,
  IndexNode,
  InfixNode,
  InfixOperator,
  IntegerNode,
  LetNode,
  LogicalNode,
  MacroNode,
  MonkeyNode,
  NodeBase,
  NullNode,
  PrefixNode,
  ProgramNode,
  QuoteNode,
  ReturnNode,
  Statement,
  StringNode,
  TemplateNode,
  WhileNode,
} from "./ast.ts";
export * from "./debugger.ts";
export * from "./errors.ts";
export { formatMonkey } from "./format.ts";
export type { HostInput, HostValue } from "./host.ts";
export * from "./lexer.ts";
export * from "./monkey.ts";
export * from "./parser.ts";
export { formatFloat, formatProgram, printNode, quoteString } from "./print.ts";
export * from "./repl.ts";
export { checkTypes } from "./types.ts";
export {
  type HashKey,
  inspect,
  MonkeyArray,
  MonkeyBuiltin,
  MonkeyErrorValue,
  MonkeyFloat,
  MonkeyFunction,
  MonkeyHash,
  MonkeyQuote,
  typeName,
  type Value,
} from "./values.ts";
export { MONKEY_BUILTINS, type MonkeyFiles } from "./_builtins.ts";
export {
  type Diagnostic,
  type DiagnosticLabel,
  type EditorPosition,
  type EditorRange,
  Lexer,
  type LexerOptions,
  type Severity,
  type SourcePosition,
  SourceText,
  type Span,
  TokenBuffer,
  type TokenRule,
} from "../mod.ts";
