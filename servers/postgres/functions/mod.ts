/**
 * PostgreSQL's built-in functions, operators, casts and aggregates. Internal to the engine. Those that
 * read the catalog are in `../system/`.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { builtins } from "./mod.ts";
 *
 * assertEquals(builtins().functions.get("initcap")?.[0]?.result.name, "text");
 * ```
 *
 * @module
 */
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
export { quoteLiteral } from "./quote.ts";
export * from "./registry.ts";
