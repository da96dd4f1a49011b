/** Modules of Node.js for code that also runs where there are none, as in a browser or on workerd. */

/** The modules that portable code can do without. */
interface BuiltIns {
  "node:async_hooks": typeof import("node:async_hooks");
  "node:buffer": typeof import("node:buffer");
  "node:crypto": typeof import("node:crypto");
  "node:fs": typeof import("node:fs");
  "node:util": typeof import("node:util");
  "node:zlib": typeof import("node:zlib");
}

let fallback: ((name: string) => unknown) | undefined;

/** Supplies the modules on Node.js before 20.16, which lacks `process.getBuiltinModule()`. */
export function loadBuiltInsWith(load: (name: string) => unknown): void {
  fallback = load;
}

/** Returns a `node:` module if the host has it. Unlike an import, it is invisible to bundlers. */
export function builtIn<Name extends keyof BuiltIns>(name: Name): BuiltIns[Name] | undefined {
  const found = globalThis.process?.getBuiltinModule?.(name) ?? fallback?.(name);
  return found as BuiltIns[Name] | undefined;
}
