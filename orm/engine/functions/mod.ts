/** PostgreSQL's built-in functions, operators, casts and aggregates. */
export { accumulateArrays } from "./array.ts";
export {
  arrayElement,
  arraySlice,
  arrayWithElement,
  arrayWithSlice,
  stackArrays,
} from "./array_subscripts.ts";
export { builtins } from "./builtins.ts";
export { jsonbAssign, jsonbSubscript } from "./jsonb_edit.ts";
export { quoteIdentifier, quoteLiteral } from "./quote.ts";
export * from "./registry.ts";
