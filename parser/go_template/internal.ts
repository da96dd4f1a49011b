/** Go's templates: the syntax, the values and the predefined functions. Each user has its own interpreter. */
export {
  BUILT_IN_FUNCTIONS,
  compare,
  escapeQuery,
  float,
  index,
  list,
  text,
  title,
  wrongType,
} from "./functions.ts";
export { type Branch, type Node, type Operand, type Pipeline, TemplateParser } from "./syntax.ts";
export { durationValue, timeValue } from "./time.ts";
export {
  checkLength,
  fail,
  formatFloat,
  isTrue,
  type Method,
  print,
  sortedEntries,
  Struct,
  TemplateError,
  typeOf,
  type Value,
} from "./values.ts";
