/** The parts of `parser/json` that other units of the package use. Users cannot import this file. */
export { type CommandIo, JSON_COMMANDS } from "./_cli.ts";
export { JsonPathError } from "./_path_error.ts";
export { type PathDialect, PathEvaluator } from "./_path_eval.ts";
export type { Operator as PathOperator } from "./_path_syntax.ts";
export { treeLines } from "./tree.ts";
export { typeName } from "./tree.ts";
