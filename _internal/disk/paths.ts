/**
 * Paths for code that many programs import and few run. `node:path` is loaded at the first call,
 * whereas `@std/path` brings its files for both systems into every start and every bundle.
 */
import { requireBuiltIn } from "../built_in.ts";

let loaded: typeof import("node:path") | undefined;

function nodePath(): typeof import("node:path") {
  return loaded ??= requireBuiltIn("node:path", "use a file's path");
}

/** Returns the last part of a path. */
export function basename(path: string): string {
  return nodePath().basename(path);
}

/** Returns a path without its last part. */
export function dirname(path: string): string {
  return nodePath().dirname(path);
}

/** Returns the extension of a path with its dot, or an empty string. */
export function extname(path: string): string {
  return nodePath().extname(path);
}

/** Joins the parts of a path, and normalizes it. */
export function join(...parts: string[]): string {
  return nodePath().join(...parts);
}

/** Makes a path absolute, from the working directory. */
export function resolve(path: string): string {
  return nodePath().resolve(path);
}

/** Returns the character between the parts of a path on this system. */
export function separator(): string {
  return nodePath().sep;
}
