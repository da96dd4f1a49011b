/** The syntax of Go's templates, for those who run them. */
export type { Dialect } from "./dialect.ts";
export { parseTemplate } from "./parser.ts";
export type {
  ActionNode,
  BranchNode,
  CallNode,
  Node,
  Operand,
  ParsedTemplate,
  Pipe,
  TextNode,
} from "./tree.ts";
