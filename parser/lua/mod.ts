/**
 * Lua 5.1: a compiler to JavaScript whose programs can be counted, paused and ended.
 *
 * Left out: the C API, bytecode, hooks, finalizers and weak tables.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { Lua } from "@groundwork/std/parser/lua";
 *
 * assertEquals(new Lua({ limits: { maxSteps: 1e6 } }).run("return ('ab'):rep(...)", [2]), ["abab"]);
 * ```
 *
 * @module
 */
export * from "./errors.ts";
export * from "./lua.ts";
export type { LuaFunction } from "./_operators.ts";
export type { LuaLine } from "./_loader.ts";
export { LuaTable } from "./table.ts";
