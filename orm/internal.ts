/** The parts of `orm` that other units of the package use. Users cannot import this file. */
export { drawBox, printable } from "./shell/box.ts";
export { operationOf } from "./base/spans.ts";
export { quote, quoteText, unquote } from "./sql_text/sql_tokens.ts";
export {
  commentEnd,
  Nesting,
  ScriptReader,
  type ScriptStep,
  splitStatements,
  statementsIn,
  tokenPattern,
} from "./sql_text/statements.ts";
export { drawTree } from "./shell/draw_tree.ts";
export { DatabaseError } from "./errors.ts";
export { preparePassword } from "./wire/saslprep.ts";
export { certificateHash } from "./wire/certificate_hash.ts";
export { MessageWriter } from "./wire/writer.ts";
