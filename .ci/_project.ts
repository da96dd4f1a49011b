/** What the scripts of the gate share: the package's description and its source files. */
// Not `@std/path`: the lint plug-in loads this file, and `deno lint` takes no import map.
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import config from "../deno.json" with { type: "json" };

/** The folder that holds `deno.json`. */
export const ROOT: string = fileURLToPath(new URL("..", import.meta.url));

/** Matches the paths of tests, and of the helpers and data that only tests use. */
export const TEST_CODE = /_test\.ts$|\/_test_[^/]*$|\/testdata\/|^servers\/postgres\/conformance\//;

/** The console's code for browsers. It has the DOM's types in place of Deno's, and a `deno.json` that says so. */
export const BROWSER_FOLDER = "cloud/console/browser/";

/** An example with a `deno.json` of its own, which imports the packages from JSR. The install check runs it. */
export const DENO_APP_FOLDER = "web/examples/board/";

export interface Config {
  name: string;
  version: string;
  exports: Record<string, string>;
  imports: Record<string, string>;
  [field: string]: unknown;
}

/** The generated entry points and declarations of a linked clone, which `deno task types` writes. */
export const TYPES_FOLDER = ".types";

const GENERATED_ENTRY = /^\.\/\.types\/(?<stem>.+)\.js$/;

/** Returns `deno.json` without what `deno task types` adds, so that each export is a source file. */
export function readConfig(): Config {
  const exports = Object.entries(config.exports)
    .map(([name, path]) => [name, path.replace(GENERATED_ENTRY, "./$<stem>.ts")]);
  const imports = Object.entries(config.imports).filter(([name]) => !name.startsWith(config.name));
  return {
    ...structuredClone(config),
    exports: Object.fromEntries(exports),
    imports: Object.fromEntries(imports),
  };
}

/** The paths of the package's entry points. */
export const EXPORTED: ReadonlySet<string> = new Set(
  Object.values(readConfig().exports).map((path) => path.replace("./", "")),
);

/** Turns an absolute path into one from the root, with forward slashes. */
export function pathFromRoot(path: string): string {
  return relative(ROOT, path).replaceAll("\\", "/");
}

/** Folders whose files are generated, or not the project's own. */
const SKIPPED: ReadonlySet<string> = new Set([
  ".git",
  ".soak",
  ".suites",
  TYPES_FOLDER,
  "node_modules",
  "dist",
]);

/** Every file of the tree by its path from the root, sorted; `.git` and installed packages left out. */
export function listFiles(folder = ROOT): string[] {
  const files: string[] = [];
  const pending = [folder];
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    for (const entry of Deno.readDirSync(path)) {
      if (SKIPPED.has(entry.name)) continue;
      const child = join(path, entry.name);
      if (entry.isDirectory) pending.push(child);
      else if (entry.isFile) files.push(pathFromRoot(child));
    }
  }
  return files.sort();
}

/** Tells whether a file belongs to the package. */
export function isPublished(path: string): boolean {
  const holds = (name: string) => path.startsWith(name);
  return config.publish.include.some(holds) && !config.publish.exclude.some(holds) &&
    !/_(?:test|bench)\.ts$|\/_test_[^/]*\.ts$|\/testdata\//.test(path);
}

/** The files that belong to the package. */
export function listPublished(): string[] {
  return listFiles().filter(isPublished);
}

/** Runs `deno` in the root, with what it prints passed through; true where it succeeded. */
export async function deno(args: string[], options: Deno.CommandOptions = {}): Promise<boolean> {
  const { success } = await new Deno.Command(Deno.execPath(), {
    args,
    cwd: ROOT,
    stdin: "null",
    stdout: "inherit",
    stderr: "inherit",
    ...options,
  }).spawn().status;
  return success;
}
