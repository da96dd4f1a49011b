/** Modules of Node.js for code that also runs where there are none, as in a browser or on workerd. */

/** The modules that portable code can do without, and those that are loaded only when needed. */
interface BuiltIns {
  "node:async_hooks": typeof import("node:async_hooks");
  "node:buffer": typeof import("node:buffer");
  "node:child_process": typeof import("node:child_process");
  "node:cluster": { readonly isWorker: boolean };
  "node:crypto": typeof import("node:crypto");
  "node:diagnostics_channel": typeof import("node:diagnostics_channel");
  "node:dns": typeof import("node:dns");
  "node:dns/promises": typeof import("node:dns/promises");
  "node:events": typeof import("node:events");
  "node:fs": typeof import("node:fs");
  "node:net": typeof import("node:net");
  "node:os": typeof import("node:os");
  "node:path": typeof import("node:path");
  "node:stream": typeof import("node:stream");
  "node:tls": typeof import("node:tls");
  "node:tty": typeof import("node:tty");
  "node:url": typeof import("node:url");
  "node:util": typeof import("node:util");
  "node:v8": typeof import("node:v8");
  "node:vm": typeof import("node:vm");
  "node:worker_threads": typeof import("node:worker_threads");
  "node:zlib": typeof import("node:zlib");
}

let fallback: ((name: string) => unknown) | undefined;

/** Supplies the modules on Node.js before 20.16, which lacks `process.getBuiltinModule()`. */
export function loadBuiltInsWith(load: (name: string) => unknown): void {
  fallback = load;
}

/** Returns a `node:` module if the host has it. Unlike an import, it is invisible to bundlers. */
export function builtIn<Name extends keyof BuiltIns>(name: Name): BuiltIns[Name] | undefined {
  const found: unknown = globalThis.process?.getBuiltinModule?.(name) ?? fallback?.(name);
  return found as BuiltIns[Name] | undefined;
}

/**
 * Returns a `node:` module for a task that cannot be done without it.
 *
 * @throws {TypeError} If the host lacks it.
 */
export function requireBuiltIn<Name extends keyof BuiltIns>(
  name: Name,
  task: string,
): BuiltIns[Name] {
  const found = builtIn(name);
  if (found === undefined) throw new TypeError(`Cannot ${task}: this runtime has no ${name}`);
  return found;
}
