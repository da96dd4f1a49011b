/** Loads modules with a bug planted in one file. */
import { dirname } from "@std/path";

export interface Mutant {
  name: string;
  /** Relative to `raft/`. */
  file: string;
  from: string;
  to: string;
}

export const SOURCES = new URL("..", import.meta.url);
const ROOT = new URL("..", SOURCES);
/** No bug is planted there, and it imports nothing else. */
const FLOOR = new URL("_internal/", ROOT);
const RELATIVE_IMPORT = /(?<=from ")\.[^"]+/g;

/** Returns the files that a module needs at run time, each with those that import it. */
function importersIn(entry: string): Map<string, string[]> {
  const importers = new Map<string, string[]>([[entry, []]]);
  for (const file of importers.keys()) {
    const text = Deno.readTextFileSync(new URL(file)).replaceAll(/^(im|ex)port type [^;]*;/gm, "");
    for (const path of text.match(RELATIVE_IMPORT) ?? []) {
      const { href } = new URL(path, file);
      if (!href.startsWith(FLOOR.href)) importers.set(href, [...importers.get(href) ?? [], file]);
    }
  }
  return importers;
}

/**
 * Imports a module by its path from `raft/`. Only the changed file and those that lead to it are copied
 * into the folder, since the others are compiled already.
 */
export function importMutant(path: string, mutant: Mutant, folder: string) {
  const [entry, changed] = [new URL(path, SOURCES).href, new URL(mutant.file, SOURCES).href];
  const copyOf = (file: string) => `${folder}/${file.slice(ROOT.href.length)}`;
  const importers = importersIn(entry);
  const copied = new Set([changed]);
  for (const file of copied) for (const importer of importers.get(file)!) copied.add(importer);
  for (const file of copied) {
    let text = Deno.readTextFileSync(new URL(file));
    if (file === changed) text = text.replace(mutant.from, () => mutant.to);
    text = text.replaceAll(RELATIVE_IMPORT, (path) => {
      const { href } = new URL(path, file);
      return copied.has(href) ? path : href;
    });
    const copy = copyOf(file);
    Deno.mkdirSync(dirname(copy), { recursive: true });
    Deno.writeTextFileSync(copy, text);
  }
  return import(`file://${copyOf(entry)}`);
}
