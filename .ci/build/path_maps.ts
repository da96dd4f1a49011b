/** The files that follow from the exports of `deno.json` and the table of moved paths. */
import { join } from "@std/path";
import { relative } from "@std/path/posix";
import { MOVED_PATHS, releasedPathOf } from "../../_internal/testing/moved_paths.ts";
import { isOlderName, readConfig, ROOT } from "../_project.ts";

/** The import map of a clone, for programs beside it and for where JSR can't be reached. */
const IMPORT_MAP = "import_map.json";
/** Its copy at the released path, which printed systemd units and `.ci/std.ts` name. */
const RELEASED_MAP = ".ci/std_npm.json";
const GUIDE = "docs/guides/upgrading.md";
/** A program that release 0.5.0 did not export, but that `deno run` starts. */
const UNEXPORTED_PROGRAM = "servers/s3/cli.ts";

const IMPORTS_OF_CONFIG = /(?<=^ {2}"imports": )\{.*?\}/ms;
const TABLE_OF_GUIDE = /^\| In 0\.5\.0 .*\n(?:\|.*\n)+/m;

const config = readConfig();

function read(path: string): string {
  return Deno.readTextFileSync(join(ROOT, path));
}

/** Returns the current file for the released path of each entry file that has moved. */
export function movedEntryFiles(): Record<string, string> {
  const files = Object.entries(config.exports)
    .filter(([name, path]) => isOlderName(name, path))
    .map(([, path]) => path.slice("./".length));
  const pairs = [...files, UNEXPORTED_PROGRAM].map((path) => [
    `./${releasedPathOf(path)}`,
    `./${path}`,
  ]);
  return Object.fromEntries(pairs.sort());
}

/** Writes the import map for a file in `folder`. The facades of `@std` are edited in the root's. */
function importMapText(folder: string): string {
  const { imports }: { imports: Record<string, string> } = JSON.parse(read(IMPORT_MAP));
  const facades = Object.entries(imports).filter(([name]) => name.startsWith("@std/"));
  const own = Object.entries(config.exports)
    .map(([name, path]) => [`${config.name}${name.slice(1)}`, path]);

  const fromFolder = (text: string): string =>
    text.startsWith("./") ? relative(`/${folder}`, `/${text}`).replace(/^(?!\.\.\/)/, "./") : text;
  const pairs = [...facades, ...own, ...Object.entries(movedEntryFiles())]
    .map((pair) => pair.map(fromFolder));
  return `${JSON.stringify({ imports: Object.fromEntries(pairs) }, null, 2)}\n`;
}

function configText(): string {
  const packages = Object.entries(config.imports).filter(([name]) => name.startsWith("@std/"));
  const imports = { ...Object.fromEntries(packages), ...movedEntryFiles() };
  const text = JSON.stringify(imports, null, 2).replaceAll("\n", "\n  ");
  return read("deno.json").replace(IMPORTS_OF_CONFIG, text);
}

function guideText(): string {
  const moves = MOVED_PATHS.filter(([released]) => !released.includes("/_"))
    .map((pair) => pair.map((path) => `\`${path}\``));
  const head = ["In 0.5.0", "Now"];
  const widths = head.map((_, column) => Math.max(...moves.map((row) => row[column]!.length)));

  const rows = [head, widths.map((width) => "-".repeat(width)), ...moves];
  const table = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)))
    .map((cells) => `| ${cells.join(" | ")} |\n`).join("");

  const guide = read(GUIDE);
  if (!TABLE_OF_GUIDE.test(guide)) throw new Error(`${GUIDE} lacks its table of moved paths`);
  return guide.replace(TABLE_OF_GUIDE, table);
}

/** Returns the text that each of these files should have, by its path from the root. */
export function mapTexts(): Map<string, string> {
  return new Map([
    [IMPORT_MAP, importMapText("")],
    [RELEASED_MAP, importMapText(".ci")],
    ["deno.json", configText()],
    [GUIDE, guideText()],
  ]);
}
