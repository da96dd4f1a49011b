/** The parts of `orm` that other units of the package use. Users cannot import this file. */
export { drawBox, printable } from "./_box.ts";
export { operationOf } from "./_spans.ts";
export { quote, quoteText, unquote } from "./_sql_tokens.ts";
export {
  commentEnd,
  Nesting,
  ScriptReader,
  type ScriptStep,
  splitStatements,
  statementsIn,
  tokenPattern,
} from "./_statements.ts";
export { drawTree } from "./draw_tree.ts";
export { DatabaseError } from "./errors.ts";
export { preparePassword } from "./postgres/saslprep.ts";
export { certificateHash } from "./postgres/certificate_hash.ts";
export { MessageWriter } from "./postgres/writer.ts";
