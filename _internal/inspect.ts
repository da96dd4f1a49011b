import { builtIn } from "./built_in.ts";

/** Writes a value for people to read: with the runtime's inspector, or as JSON where it has none. */
export function inspect(value: unknown, options: { depth?: number } = {}): string {
  const inspector = globalThis.Deno?.inspect ?? builtIn("node:util")?.inspect;
  if (inspector !== undefined) return inspector(value, options);
  if (typeof value !== "object") return String(value);

  try {
    return JSON.stringify(value);
  } catch {
    // It has a circle, or a bigint.
    return Object.prototype.toString.call(value);
  }
}
