/** Go's templates: the interpreter, the values and the predefined functions. */
export { CompiledTemplate, type Functions } from "./compiled_template.ts";
export { durationOf, durationValue } from "./duration.ts";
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
export { loadLocation } from "./location.ts";
export { Time, timeOf, timeValue } from "./time.ts";
export {
  checkLength,
  fail,
  formatFloat,
  isTrue,
  type Method,
  print,
  Struct,
  TemplateError,
  type Value,
} from "./values.ts";
