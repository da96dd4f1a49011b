/**
 * Absolute paths for the runtime. Loading `node:path` would double the time that it takes to start,
 * and `@std/path` would make it depend on a cache of packages.
 */

/** Joins parts to a path from `/`, without `.` and `..`. */
export function joinPath(...parts: string[]): string {
  const names: string[] = [];
  for (const name of parts.join("/").split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  return `/${names.join("/")}`;
}

export function resolvePath(path: string, base?: string): string {
  return path.startsWith("/") ? joinPath(path) : joinPath(base ?? Deno.cwd(), path);
}

export function parentOf(path: string): string {
  return joinPath(path, "..");
}

export function nameOf(path: string): string {
  return joinPath(path).split("/").at(-1)!;
}
