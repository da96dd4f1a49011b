/**
 * Naming and renaming files on every system. `node:path` is loaded at the first call, whereas
 * `@std/path` would bring its files for both systems into every start and every bundle.
 */
import { requireBuiltIn } from "../built_in.ts";
import { isWindows } from "../platform_rules.ts";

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

/**
 * The absolute path of a file, with `/` between its parts on every system: `C:/data/x` on Windows.
 * A relative one is resolved now, so that it stays the same file after a change of directory.
 */
export function absolutePath(path: string | URL): string {
  const absolute = resolve(typeof path === "string" ? path : fileOf(path));
  return isWindows() ? absolute.replaceAll("\\", "/") : absolute;
}

function fileOf(url: URL): string {
  if (url.protocol !== "file:") throw new TypeError(`Not the URL of a file: ${url.href}`);
  const path = decodeURIComponent(url.pathname);
  if (!isWindows()) return path;
  return url.host === "" ? path.replace(/^\/(?=[A-Za-z]:)/, "") : `//${url.host}${path}`;
}

const HELD = new Set(["EPERM", "EACCES", "EBUSY"]);
const REPLACE_TRIES = 12;

/**
 * Renames a file over one that may exist. On Windows a virus scanner or an indexer may have either
 * open for a moment: there it tries again, for four seconds at most.
 */
export function renamePatiently(rename: () => void): void {
  for (let attempt = 1;; attempt++) {
    try {
      return rename();
    } catch (error) {
      const held = HELD.has((error as { code?: string }).code ?? "");
      if (!held || !isWindows() || attempt === REPLACE_TRIES) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Math.min(2 ** attempt, 500));
  }
}
