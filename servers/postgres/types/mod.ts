/**
 * PostgreSQL's data types: their text and binary forms, order and hash keys. Internal to the engine.
 * Casts and operators are in `../functions/`.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { arrayOf, int4 } from "./mod.ts";
 *
 * assertEquals(arrayOf(int4).sqlName, "integer[]");
 * ```
 *
 * @module
 */
export { arrayOf } from "./array.ts";
export * from "./builtin.ts";
export { BUILTIN_TYPES } from "./builtin_list.ts";
export { inCategory } from "./categories.ts";
export { deriveCollation, hasOwnOrder, isLenient } from "./collation.ts";
export { compositeType } from "./row.ts";
export { canonicalSetting } from "./settings.ts";
export { enumType } from "./text.ts";
export * from "./type.ts";
