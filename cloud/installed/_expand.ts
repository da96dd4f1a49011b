import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    // It is missing, is a file, or is somebody else's.
    return [];
  }
}

/** Returns the paths below a folder that match a pattern, each of whose parts may have one `*`. */
export function expand(folder: string, pattern: string): string[] {
  let paths = [folder];
  for (const part of pattern.split("/")) {
    const [start = "", end] = part.split("*");
    const isMatch = (name: string) => name.startsWith(start) && name.endsWith(end!);
    paths = paths.flatMap((path) =>
      (end === undefined ? [part] : namesIn(path).filter(isMatch)).map((name) => join(path, name))
    );
  }
  return paths.filter((path) => existsSync(path));
}

/** Returns a path and the folders above it, the nearest first. */
export function ancestorsOf(path: string): string[] {
  const paths = [path];
  while (join(paths.at(-1)!, "..") !== paths.at(-1)) paths.push(join(paths.at(-1)!, ".."));
  return paths;
}
