/** The import map of a clone, for programs beside it and for where JSR cannot be reached. */
import { join } from "@std/path";
import { readConfig, ROOT } from "../_project.ts";

export const IMPORT_MAP = "import_map.json";

/** Returns the text that the map should have: its facades of `@std`, and the exports of `deno.json`. */
export function importMapText(): string {
  const { name, exports } = readConfig();
  const { imports } = JSON.parse(Deno.readTextFileSync(join(ROOT, IMPORT_MAP)));
  const facades = Object.entries(imports).filter(([specifier]) => specifier.startsWith("@std/"));
  const own = Object.entries(exports).map(([entry, path]) => [name + entry.slice(1), path]);
  return `${JSON.stringify({ imports: Object.fromEntries([...facades, ...own]) }, null, 2)}\n`;
}
