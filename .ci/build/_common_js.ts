/** The CommonJS files of the npm package. They hold no code of its modules, and call `load_chunks.ts`. */
import { basename, dirname, join } from "@std/path/posix";
import { createHash } from "node:crypto";
import { type Chunk, FILE_URL } from "./_bundle.ts";
import { NODE_FOLDER, relativeSpecifier } from "./rewrite.ts";

export const LOADER = `${NODE_FOLDER}/load_chunks`;

/** A program that starts with V8's code cache. */
interface Program {
  path: RegExp;
  /** An expression that is true where it runs as an ES module after all. */
  isModule?: string;
  /** Whether its first argument decides what it loads, and so names a cache of its own. */
  hasVariants?: boolean;
}

/** These runtimes have code caches of their own. */
const IS_NOT_NODE = "process.versions.deno || process.versions.bun";

const PROGRAMS: readonly Program[] = [
  { path: /^cloud\/drivers\/_server_worker\.js$/, hasVariants: true },
  { path: /^cloud\/stack\/thread\/_worker\.js$/, isModule: IS_NOT_NODE, hasVariants: true },
  { path: /^cloud\/docker\/_(?:docker|daemon)_main\.js$/, isModule: IS_NOT_NODE },
  {
    path: /^cloud\/_bin\.js$/,
    // The user's models import the package as ES modules, and must get the same classes.
    isModule: `${IS_NOT_NODE} || process.argv.some((word) => word.startsWith("--models"))`,
    hasVariants: true,
  },
];

function programAt(path: string): Program | undefined {
  return PROGRAMS.find((program) => program.path.test(path));
}

/** Makes the modules start those programs by their CommonJS files, and returns the programs' paths. */
export function redirectPrograms(scripts: Map<string, string>): string[] {
  for (const [path, code] of scripts) {
    const redirect = (text: string, target: string): string =>
      programAt(join(dirname(path), target)) ? text.replace(/js"$/, 'cjs"') : text;
    scripts.set(path, code.replaceAll(FILE_URL, redirect));
  }
  return [...scripts.keys()].filter(programAt);
}

function loaderFrom(path: string): string {
  return `require("${relativeSpecifier(path, `${LOADER}.cjs`)}")`;
}

function exportFile(path: string, { exports }: Chunk): string {
  // Jest calls a set-up file's `module.exports`.
  const member = exports.includes("default") ? ".default" : "";
  const file = `__dirname + "/${basename(path)}"`;
  return `module.exports = ${loaderFrom(path)}.requireModule(${file}, require)${member};\n`;
}

function programFile(path: string, { isModule, hasVariants }: Program, hash: string): string {
  const root = `__dirname + "/${relativeSpecifier(path, ".")}"`;
  const variant = hasVariants ? ' + "-" + process.argv[2]' : "";
  const name = `"${path.replace(/\.js$/, "")}-${hash}"${variant}`;
  const choice = isModule ? `if (${isModule}) import("./${basename(path)}");\nelse ` : "";
  return `#!/usr/bin/env node\n${choice}${
    loaderFrom(path)
  }.runWithCache(${root}, "${path}", ${name});\n`;
}

/** Returns the text of each file by its path: one for each of these exports, and one for each program. */
export function commonJsFiles(
  chunks: ReadonlyMap<string, Chunk>,
  exported: readonly string[],
): Map<string, string> {
  const digest = createHash("sha256");
  for (const { code } of chunks.values()) digest.update(code);
  const hash = digest.digest("hex").slice(0, 16);

  const files = new Map<string, string>();
  for (const [path, chunk] of chunks) {
    const program = programAt(path);
    const target = path.replace(/js$/, "cjs");
    if (program !== undefined) files.set(target, programFile(path, program, hash));
    else if (exported.includes(path)) files.set(target, exportFile(path, chunk));
  }
  return files;
}
