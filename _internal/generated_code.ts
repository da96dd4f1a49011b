/**
 * Compilation of generated JavaScript that the garbage collector can free.
 *
 * V8's compilation cache holds what `new Function` compiles until the heap is nearly full, so a server that compiles its
 * clients' scripts grows by a gigabyte. The cache leaves out code that has a scope of its own around it.
 *
 * @module
 */

const SCOPE = Object.create(null);
/** Within that scope, any other global name is looked up on each use. */
const PRELUDE = `"use strict";
  const { Array, Infinity, Math, NaN, Number, Object, Symbol, Uint8Array, undefined } = globalThis;`;

let isForbidden = false;

/**
 * Like `new Function(...parameters, body)` in strict mode, and no more of a sandbox. In `body`, `void 0` is faster than
 * `undefined`. Each call first binds the global names, so let `body` return the function that is called often.
 *
 * @throws {EvalError} Where the process forbids code generation.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(compileFunction(["a"], "return a + 1")(2), 3);
 * ```
 */
export function compileFunction<T>(parameters: string[], body: string): (...args: unknown[]) => T {
  // Loaded on first use, since that takes 50 ms on Deno. Node.js before 20.16 has no way to do so.
  const vm = globalThis.process?.getBuiltinModule?.("node:vm");
  if (vm === undefined) return compileLastingFunction(parameters, body);
  // `node:vm` ignores the prohibition.
  new Function();
  return vm.compileFunction(PRELUDE + body, parameters, { contextExtensions: [SCOPE] }) as () => T;
}

/**
 * Like {@linkcode compileFunction}, but V8 may keep the code, and `node:vm` is not loaded. It is for
 * what a program compiles once, such as its routes.
 */
export function compileLastingFunction<T>(
  parameters: string[],
  body: string,
): (...args: unknown[]) => T {
  return new Function(...parameters, PRELUDE + body) as () => T;
}

/**
 * Whether `compile` works now. Do not keep a `true`: workerd allows code generation while a worker
 * starts, and forbids it in requests.
 */
export function canGenerateCode(compile: typeof compileFunction = compileFunction): boolean {
  if (isForbidden) return false;
  try {
    compile([], "return true");
  } catch {
    // An EvalError, or workerd's error that `node:vm` is not implemented.
    isForbidden = true;
  }
  return !isForbidden;
}

/** Like {@linkcode compileFunction}, but returns `undefined` where code generation is forbidden. */
export function tryCompileFunction<T>(
  parameters: string[],
  body: string,
): ((...args: unknown[]) => T) | undefined {
  if (isForbidden) return undefined;
  try {
    return compileFunction<T>(parameters, body);
  } catch (error) {
    if (canGenerateCode()) throw error;
    return undefined;
  }
}
