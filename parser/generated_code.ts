/**
 * Compilation of generated code.
 *
 * @deprecated These are the package's own helpers. They keep working, but get no additions.
 * @internal
 * @module
 */
export { compileFunction } from "../_internal/generated_code.ts";
