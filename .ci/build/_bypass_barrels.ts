/** Leaves out the private declaration files that only pass names on, such as those of `internal.ts`. */
import { dirname, join } from "@std/path/posix";
import { relativeSpecifier } from "./rewrite.ts";

/** An import or an export of one name, as `pruneDeclarations()` writes it. */
const SINGLE =
  /^(?<head>(?:import|export) (?:type )?\{ (?:type )?(?<name>\w+)(?: as \w+)? \} from )"(?<specifier>\.[^"]+)";$/gm;
const FORWARD = /^export (?:type )?\{ (?:type )?(?<name>\w+) \} from "(?<specifier>\.[^"]+)";$/;
const SPECIFIER = /"(\.{1,2}\/[^"]+\.ts)"/g;

/** Returns the file of each name, if a file does nothing but export other files' names. */
function forwardsOf(path: string, text: string): Map<string, string> | undefined {
  const forwards = new Map<string, string>();
  for (const line of text.split("\n").filter((line) => line !== "" && line !== "export {};")) {
    const { name, specifier } = FORWARD.exec(line)?.groups ?? {};
    if (name === undefined) return undefined;
    forwards.set(name, join(dirname(path), specifier!));
  }
  return forwards;
}

/** Has each file take its names from where they are declared, and returns the files that are still needed. */
export function bypassBarrels(
  files: ReadonlyMap<string, string>,
  entries: readonly string[],
): Map<string, string> {
  const barrels = new Map<string, Map<string, string>>();
  for (const [path, text] of files) {
    const forwards = entries.includes(path) ? undefined : forwardsOf(path, text);
    if (forwards !== undefined) barrels.set(path, forwards);
  }

  const redirect = (path: string, text: string): string =>
    text.replace(SINGLE, (line, head, name, specifier) => {
      const target = barrels.get(join(dirname(path), specifier))?.get(name);
      return target === undefined ? line : `${head}"${relativeSpecifier(path, target)}";`;
    });

  const kept = new Map<string, string>();
  const needed = new Set([...files.keys()].filter((path) => !barrels.has(path)));
  for (const path of needed) {
    const text = redirect(path, files.get(path)!);
    kept.set(path, text);
    for (const [, specifier] of text.matchAll(SPECIFIER)) {
      const target = join(dirname(path), specifier!);
      if (barrels.has(target)) needed.add(target);
    }
  }
  return kept;
}
