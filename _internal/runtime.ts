/** Which runtime this is. It imports nothing, since Deno takes 30 ms to load its `node:` modules. */

/** The version of Deno that is fetched where there is none as new. */
export const DENO_VERSION = "2.9.6";

/** The lowest version of Deno on which the command, its preload and the libraries work. */
export const LOWEST_DENO_VERSION = "2.9.0";

/**
 * Tells whether a version, such as `2.10.1`, comes before another. A preload gets this function's
 * text, so it calls no method that the build redirects to a helper, such as `find()`.
 */
export function isOlder(version: string, other: string): boolean {
  const parts = version.split(".");
  for (const [index, part] of other.split(".").entries()) {
    const difference = parseInt(parts[index]!) - parseInt(part);
    if (difference !== 0) return difference < 0;
  }
  return false;
}

/** Whether this is Deno, and not Node.js or Bun. */
export function isDeno(): boolean {
  return "Deno" in globalThis;
}

/** Whether this is Cloudflare's workerd. */
export function isWorkerd(): boolean {
  return "WebSocketPair" in globalThis;
}

/** Returns the name and the version of the runtime, such as `Node.js 20.20.2`. */
export function runtimeName(): string {
  const { bun, deno, node } = globalThis.process.versions;
  return deno !== undefined ? `Deno ${deno}` : bun !== undefined ? `Bun ${bun}` : `Node.js ${node}`;
}

/** Returns the path of the runtime's executable. */
export function runtimePath(): string {
  return globalThis.process.execPath;
}

/** Says why SQLite cannot be used, if the runtime has no `node:sqlite`, or too old a one. */
export function whyNoSqlite(): string | undefined {
  if (isDeno()) return undefined;

  const sqlite = globalThis.process.getBuiltinModule?.("node:sqlite");
  const hasSqlite = sqlite !== undefined && "aggregate" in sqlite.DatabaseSync.prototype;
  return hasSqlite ? undefined : "SQLite needs Deno or Node.js 22.16";
}
